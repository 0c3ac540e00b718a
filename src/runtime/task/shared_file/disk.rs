//! The files of the shared values: the data file, its lock, its temporary copy, pending files and
//! damaged originals.
//!
//! The data file is only ever replaced by a rename, so readers need no lock. A *pending file*,
//! `PATH.pending.*`, counts as part of the data until a compaction merges it.

use std::fs::{self, File, Metadata};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::lock::Mutex;
use crate::runtime::host::file_lock::{FileLock, private_file};
use crate::runtime::host::files::{is_writable, rename_file, sync_file};
use crate::runtime::task::state_file::disk::{behind_links, copy_owner, read, sync_directory};
use crate::wire::shared_file::{self, Content, Unreadable};

/// Maximum wait for the lock: about the duration of another worker's save. Its holder may be a
/// stopped process, and a save can append without the lock.
const LOCK_WAIT: Duration = Duration::from_millis(100);

/// What the name of a pending file adds to the path, before its ID.
const PENDING: &str = ".pending.";

/// The extension of a log to which its node still appends, and of one that a compaction has taken.
const LOG: &str = "log";
const SEALED: &str = "sealed";

/// The location of a data file.
#[derive(Debug)]
pub(super) struct Disk {
    /// Absolute, because the process may change its directory, and with symbolic links resolved, so
    /// that all workers use the same lock.
    pub path: PathBuf,
    /// The owner and mode that the data file and its directory had last, to recreate them with.
    file_access: Mutex<Option<Metadata>>,
    directory_access: Mutex<Option<Metadata>>,
}

/// A pending file.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Pending {
    pub path: PathBuf,
    pub kind: Kind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    /// A log that may grow.
    Log,
    /// A log that a compaction has renamed, so that its node starts another.
    Sealed,
    /// A file in the format of the data file.
    Snapshot,
}

/// What tells two states of a file apart without reading it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(clippy::disallowed_types, reason = "it is only compared with the file's other times")]
pub(super) struct Revision {
    pub size: u64,
    modified: Option<std::time::SystemTime>,
    identity: Option<[u64; 2]>,
}

impl Disk {
    pub(super) fn new(given: &Path) -> Disk {
        let path = behind_links(&std::path::absolute(given).unwrap_or_else(|_| given.into()));
        Disk { path, file_access: Mutex::default(), directory_access: Mutex::default() }
    }

    fn sibling(&self, suffix: &str) -> PathBuf {
        let mut name = self.path.clone().into_os_string();
        name.push(suffix);
        name.into()
    }

    /// The pending files, in a stable order.
    pub(super) fn pending(&self) -> io::Result<Vec<Pending>> {
        let prefix = self.sibling(PENDING);
        let prefix = prefix.file_name().unwrap_or_default().as_encoded_bytes();
        let kind_of = |path: &Path| {
            let name = path.file_name()?.as_encoded_bytes().strip_prefix(prefix)?;
            let digits = name.iter().take_while(|byte| byte.is_ascii_hexdigit()).count();
            match str::from_utf8(&name[digits..]).ok()?.split_once('.') {
                Some(("", LOG)) => Some(Kind::Log),
                Some(("", SEALED)) => Some(Kind::Sealed),
                _ => (digits == name.len()).then_some(Kind::Snapshot),
            }
        };
        let mut files = Vec::new();
        let entries = match self.path.parent().map(fs::read_dir).transpose() {
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            entries => entries?,
        };
        for entry in entries.into_iter().flatten() {
            let path = entry?.path();
            files.extend(kind_of(&path).map(|kind| Pending { path, kind }));
        }
        files.sort_unstable();
        Ok(files)
    }

    /// Creates a log. No other process may use `unique` at the same time.
    pub(super) fn create_log(&self, unique: u64, number: u64) -> io::Result<(PathBuf, File)> {
        let path = self.sibling(&format!("{PENDING}{unique:016x}{number:x}.{LOG}"));
        let file = private_file().create_new(true).open(&path)?;
        self.copy_access(&file);
        Ok((path, file))
    }

    /// Renames all logs, so that everything in them can be read before they are deleted.
    pub(super) fn seal_logs(&self, _lock: &FileLock) -> io::Result<()> {
        let mut logs = self.pending()?.into_iter().filter(|file| file.kind == Kind::Log);
        logs.try_for_each(|log| fs::rename(&log.path, log.path.with_extension(SEALED)))
    }

    /// Deletes the data file and the pending files.
    pub(super) fn remove_all(&self, _lock: &FileLock) -> io::Result<()> {
        let pending = self.pending()?.into_iter().map(|file| file.path);
        // The data file goes first, or a crash could leave it without its later deletions.
        let existing = Some(self.path.clone()).filter(|path| path.exists());
        existing.into_iter().chain(pending).try_for_each(fs::remove_file)
    }

    /// Checks that saves are permitted, without waiting for the lock. No other process may use
    /// `unique` at the same time.
    pub(super) fn probe(&self, unique: u64) -> io::Result<()> {
        // A trial write at every start would make a file watcher restart the service endlessly. The
        // lock file shows that an earlier trial has succeeded.
        if is_writable(&self.sibling(".lock"))
            && self.path.parent().is_some_and(is_writable)
            && (is_writable(&self.path) || !self.path.exists())
        {
            return self.restore_directory(false);
        }
        // A rename would also replace a file that its owner has made read-only.
        match File::options().write(true).open(&self.path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        let probe = self.sibling(&format!(".{unique:016x}.tmp"));
        File::create_new(&probe)?;
        fs::remove_file(probe)?;
        self.restore_directory(false)?;
        self.try_lock().map(drop)
    }

    fn try_lock(&self) -> io::Result<Option<FileLock>> {
        let lock = FileLock::try_new(&self.sibling(".lock"))?;
        Ok(lock.inspect(|lock| self.copy_access(&lock.file)))
    }

    /// The state of the data file. `None` if it is missing.
    pub(super) fn data_revision(&self) -> Option<Revision> {
        let data = fs::metadata(&self.path).ok()?;
        let revision = Revision {
            size: data.len(),
            modified: data.modified().ok(),
            identity: identity(&data),
        };
        *self.file_access.lock() = Some(data);
        Some(revision)
    }

    /// With `may_create`, creates the directory again if it was deleted after an earlier call had
    /// found it.
    pub(super) fn restore_directory(&self, may_create: bool) -> io::Result<()> {
        let Some(directory) = self.path.parent() else { return Ok(()) };
        if let Ok(found) = fs::metadata(directory) {
            *self.directory_access.lock() = Some(found);
            return Ok(());
        }
        let former = self.directory_access.lock().clone().filter(|_| may_create);
        let Some(former) = former else { return Ok(()) };
        let missing: Vec<&Path> = directory.ancestors().take_while(|path| !path.exists()).collect();
        fs::create_dir_all(directory)?;
        if let Ok(created) = File::open(directory) {
            copy_owner(&former, &created);
            let _ = created.set_permissions(former.permissions());
        }
        missing.into_iter().try_for_each(sync_directory)
    }

    /// Takes the lock that every change of the data file needs. `None` if it stays busy.
    pub(super) fn lock(&self) -> io::Result<Option<FileLock>> {
        let lock = FileLock::wait(&self.sibling(".lock"), LOCK_WAIT)?;
        Ok(lock.inspect(|lock| self.copy_access(&lock.file)))
    }

    /// Gives a file the owner and mode of the data file, so that one run as root does not lock the
    /// service out. Best effort: it needs privileges, and some file systems have no owners.
    fn copy_access(&self, file: &File) {
        let found = fs::metadata(&self.path).ok();
        let Some(data) = found.or_else(|| self.file_access.lock().clone()) else { return };
        copy_owner(&data, file);
        let is_same = file.metadata().is_ok_and(|it| it.permissions() == data.permissions());
        if !is_same && !data.permissions().readonly() {
            let _ = file.set_permissions(data.permissions());
        }
    }

    /// Replaces the file atomically and durably. A failure leaves the old file intact.
    ///
    /// Fails with `NotFound` if the lock file was deleted. Suppose that worker A holds the lock,
    /// the lock file is deleted, and B locks a new one and saves. A's content lacks B's changes.
    pub(super) fn replace(&self, lock: &FileLock, content: &Content) -> io::Result<()> {
        let check_lock = || check_is_at(&lock.file, &self.sibling(".lock"));
        // One fixed name, so that killed workers leave at most one such file behind.
        let temporary = &self.sibling(".tmp");
        let bytes = shared_file::encode(content);
        check_lock()?;
        let _ = fs::remove_file(temporary);
        let mut file = private_file().create_new(true).open(temporary)?;
        self.copy_access(&file);
        let written = file.write_all(&bytes).and_then(|()| sync_file(&file));
        check_lock().and_then(|()| check_is_at(&file, temporary))?;
        drop(file);
        let result = written.and_then(|()| rename_file(temporary, &self.path));
        result.inspect_err(|_| _ = fs::remove_file(temporary))?;
        self.sync_directory()
    }

    /// Makes a rename survive a power failure, where the file system supports that.
    pub(super) fn sync_directory(&self) -> io::Result<()> {
        sync_directory(&self.path)
    }

    /// Copies a damaged file, and returns the path of the copy. The original stays until the data
    /// file is replaced, because a start without it would look like a first start.
    pub(super) fn copy_aside(&self, _lock: &FileLock, damaged: &Path) -> io::Result<PathBuf> {
        let is_taken = |path: &Path| fs::symlink_metadata(path).is_ok();
        let (mut target, mut number) = (self.sibling(".broken"), 1);
        while is_taken(&target) {
            number += 1;
            target = self.sibling(&format!(".broken.{number}"));
        }
        fs::copy(damaged, &target).inspect_err(|_| _ = fs::remove_file(&target))?;
        Ok(target)
    }
}

/// Reads a file in the format of the data file; `None` if it does not exist.
pub(super) fn read_snapshot(path: &Path) -> io::Result<Option<Result<Content, Unreadable>>> {
    let Some(header) = read(path, shared_file::HEADER_SIZE)? else { return Ok(None) };
    if let Err(why) = shared_file::check_header(&header) {
        return Ok(Some(Err(why)));
    }
    Ok(read(path, usize::MAX)?.map(|bytes| shared_file::decode(&bytes)))
}

/// The device and inode numbers. Windows has none here, but it cannot delete a held lock file.
#[cfg_attr(not(unix), allow(unused_variables))]
fn identity(file: &Metadata) -> Option<[u64; 2]> {
    #[cfg(unix)]
    {
        use std::os::unix::fs::MetadataExt;
        Some([file.dev(), file.ino()])
    }
    #[cfg(not(unix))]
    None
}

/// Fails with `NotFound` if `path` no longer names the open `file`.
fn check_is_at(file: &File, path: &Path) -> io::Result<()> {
    let Some(open) = identity(&file.metadata()?) else { return Ok(()) };
    if fs::metadata(path).is_ok_and(|named| identity(&named) == Some(open)) {
        return Ok(());
    }
    Err(io::Error::new(io::ErrorKind::NotFound, format!("{path:?} was deleted during the save")))
}
