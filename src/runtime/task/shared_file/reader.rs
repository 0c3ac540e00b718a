//! Reads the data file and the pending files, and afterwards only what was appended to the logs.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use crate::config::settings::Settings;
use crate::error::{Error, Result, Status, shown};
use crate::runtime::host::files::sync_file;
use crate::runtime::task::shared_file::disk::{self, Disk, Kind, Pending, Revision};
use crate::store::shared::snapshot::{self, Baseline};
use crate::wire::shared_file::{Limits, Record, Unreadable};
use crate::wire::shared_log;

/// How far a pending file was read.
#[derive(Debug)]
struct Position {
    kind: Kind,
    /// The end of its last complete frame.
    offset: u64,
    /// Its size at that read.
    size: u64,
    /// It belongs to another cluster, and is left alone.
    is_foreign: bool,
    /// This node has synced the file up to `offset`.
    is_synced: bool,
}

/// Everything that the files hold.
#[derive(Debug, Default)]
pub(super) struct Stored {
    /// The cluster name and the limits in the data file.
    pub header: Option<(String, Limits)>,
    /// The highest version of each key, ordered by key.
    pub records: Vec<Record>,
    /// The pending files have versions that the data file lacks.
    pub has_grown: bool,
    /// The files that are truncated or corrupt. `records` has nothing from them.
    pub damaged: Vec<PathBuf>,
}

/// The state of the files at the last read.
#[derive(Debug, Default)]
pub(super) struct Reader {
    data: Option<Revision>,
    pending: BTreeMap<PathBuf, Position>,
    /// The last read has found all files intact, so the next one can continue from it.
    is_current: bool,
    is_directory_synced: bool,
}

/// An error about the file at `path`.
pub(super) fn file_error(settings: &Settings, path: &Path, status: Status, why: &str) -> Error {
    let setting = if settings.has_shared_file() { "shared_file" } else { "state_dir" };
    Error::new(status, format!("{setting}: {path:?} {why}"))
}

fn read_error(settings: &Settings, path: &Path, error: io::Error) -> Error {
    let why = format!("cannot be read: {error}; check the path and its permissions");
    file_error(settings, path, Status::BadSetting, &why).caused_by(error)
}

fn version_error(settings: &Settings, path: &Path, version: u32) -> Error {
    let why = format!(
        "has format version {version}, which this release cannot read; upgrade the library, or \
         choose another path"
    );
    file_error(settings, path, Status::BadSetting, &why)
}

impl Reader {
    /// Reads all files. An error means that they must be left alone.
    pub(super) fn read_all(&mut self, disk: &Disk, settings: &Settings) -> Result<Stored> {
        // The pending files come first, because a compaction moves their records to the data file.
        let (mut stored, mut pending) = loop {
            // Before the reads, so that a change during them causes another read.
            *self = Reader { data: disk.data_revision(), ..Reader::default() };
            if let Some(found) = self.read_pending(disk, settings)? {
                break found;
            }
        };
        let refuse = |why: &str| Err(file_error(settings, &disk.path, Status::BadSetting, why));
        match disk::read_snapshot(&disk.path).map_err(|e| read_error(settings, &disk.path, e))? {
            None => {}
            Some(Ok(content)) if settings.cluster_names().any(|name| name == content.cluster) => {
                stored.header = Some((content.cluster, content.limits));
                stored.records = content.records;
            }
            Some(Ok(content)) => {
                let other = if settings.has_shared_file() { "path" } else { "state_dir" };
                return refuse(&format!(
                    "belongs to the cluster {}, not {}; choose another {other}, or set \
                     cluster_alias if the cluster was renamed",
                    shown(&content.cluster),
                    shown(&settings.cluster)
                ));
            }
            Some(Err(Unreadable::Version(version))) => {
                return Err(version_error(settings, &disk.path, version));
            }
            Some(Err(Unreadable::Foreign)) if settings.has_shared_file() => {
                let why = "is not a shared values file; choose another path, or restore a backup";
                return refuse(why);
            }
            Some(Err(_)) => stored.damaged.push(disk.path.clone()),
        }
        if !pending.is_empty() {
            pending.sort_by(|a, b| a.key.cmp(&b.key));
            (stored.records, stored.has_grown) =
                snapshot::merge(stored.records, pending, &Baseline::default(), settings);
        }
        self.is_current = stored.damaged.is_empty();
        Ok(stored)
    }

    /// `None` if a compaction has renamed or deleted one of the files meanwhile.
    fn read_pending(
        &mut self,
        disk: &Disk,
        settings: &Settings,
    ) -> Result<Option<(Stored, Vec<Record>)>> {
        let (mut stored, mut records) = (Stored::default(), Vec::new());
        for file in disk.pending().map_err(|error| read_error(settings, &disk.path, error))? {
            match self.read_one(&file, settings) {
                Ok(Ok(found)) => records.extend(found),
                Ok(Err(Unreadable::Version(version))) => {
                    return Err(version_error(settings, &file.path, version));
                }
                Ok(Err(_)) => stored.damaged.push(file.path),
                Err(error)
                    if error.kind() == io::ErrorKind::NotFound && !file.path.is_symlink() =>
                {
                    return Ok(None);
                }
                Err(error) => return Err(read_error(settings, &file.path, error)),
            }
        }
        Ok(Some((stored, records)))
    }

    /// The records that are new in a pending file.
    fn read_one(
        &mut self,
        Pending { path, kind }: &Pending,
        settings: &Settings,
    ) -> io::Result<std::result::Result<Vec<Record>, Unreadable>> {
        let size = fs::metadata(path)?.len();
        let position = self.pending.entry(path.clone()).or_insert_with(|| {
            self.is_directory_synced = false;
            Position { kind: *kind, offset: 0, size: u64::MAX, is_foreign: false, is_synced: false }
        });
        if size < position.offset {
            return Ok(Err(Unreadable::Corrupt));
        }
        if std::mem::replace(&mut position.size, size) == size {
            return Ok(Ok(Vec::new()));
        }
        let read = if *kind == Kind::Snapshot {
            let content = disk::read_snapshot(path)?.ok_or(io::ErrorKind::NotFound)?;
            content.map(|content| (Some(content.cluster), content.records, size))
        } else {
            let (mut file, mut bytes) = (File::open(path)?, Vec::new());
            file.seek(SeekFrom::Start(position.offset))?;
            file.read_to_end(&mut bytes)?;
            let frames = shared_log::decode(&bytes, position.offset == 0);
            frames.map(|it| (it.cluster, it.records, position.offset + it.length as u64))
        };
        Ok(read.map(|(cluster, records, offset)| {
            let is_foreign = |cluster: String| settings.cluster_names().all(|name| name != cluster);
            position.is_foreign |= cluster.is_some_and(is_foreign);
            (position.offset, position.is_synced) = (offset, false);
            if position.is_foreign { Vec::new() } else { records }
        }))
    }

    /// The records that were appended since the last read. `None` if anything else has changed.
    pub(super) fn read_appended(
        &mut self,
        disk: &Disk,
        settings: &Settings,
    ) -> Option<Vec<Record>> {
        if !std::mem::take(&mut self.is_current) {
            return None;
        }
        let (files, mut records) = (disk.pending().ok()?, Vec::new());
        for file in &files {
            records.extend(self.read_one(file, settings).ok()?.ok()?);
        }
        self.is_current = self.pending.len() == files.len() && self.data == disk.data_revision();
        self.is_current.then_some(records)
    }

    /// Whether there is no file.
    pub(super) fn is_empty(&self) -> bool {
        self.data.is_none() && self.pending.is_empty()
    }

    /// Size of the data file in bytes; `None` if it is missing.
    pub(super) fn data_size(&self) -> Option<u64> {
        self.data.map(|revision| revision.size)
    }

    /// Number of this cluster's pending files, and their size in bytes.
    pub(super) fn pending_size(&self) -> (usize, u64) {
        let own = self.pending.values().filter(|position| !position.is_foreign);
        own.fold((0, 0), |(count, bytes), position| (count + 1, bytes + position.size))
    }

    /// Makes everything that was read survive a power failure. That includes other workers' logs,
    /// because this node does not append the versions that they have.
    pub(super) fn sync(&mut self, disk: &Disk) -> io::Result<()> {
        for (path, position) in self.pending.iter_mut().filter(|(_, it)| !it.is_synced) {
            // Only Windows needs write access, which file watchers elsewhere report as a change.
            sync_file(&File::options().read(true).write(cfg!(windows)).open(path)?)?;
            position.is_synced = true;
        }
        if !self.is_directory_synced && !self.is_empty() {
            disk.sync_directory()?;
            self.is_directory_synced = true;
        }
        Ok(())
    }

    /// Deletes the pending files that the data file has absorbed, and continues from that state.
    /// If a deletion fails, the next compaction merges the file again.
    pub(super) fn end_compaction(&mut self, disk: &Disk, damaged: &[PathBuf]) {
        self.pending.retain(|path, position| {
            let is_merged = position.kind != Kind::Log && !position.is_foreign;
            !((is_merged || damaged.contains(path)) && fs::remove_file(path).is_ok())
        });
        (self.data, self.is_current) = (disk.data_revision(), true);
    }
}
