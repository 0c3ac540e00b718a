//! Reads and replaces a small file, so that no reader sees half of it and no other file is harmed.

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

/// Maximum number of symbolic links in a row, as in Linux.
const LINKS_MAX: usize = 40;

/// The first `limit` bytes of a regular file; `None` if there is no file.
pub(crate) fn read(path: &Path, limit: usize) -> io::Result<Option<Vec<u8>>> {
    match fs::metadata(path) {
        Err(e) if e.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(e) => return Err(e),
        Ok(found) if found.is_dir() => return Err(io::Error::other("it is a directory")),
        // Opening a pipe would wait for ever.
        Ok(found) if !found.is_file() => return Err(io::Error::other("it is not a regular file")),
        Ok(_) => {}
    }
    let mut bytes = Vec::new();
    File::open(path)?.take(limit as u64).read_to_end(&mut bytes)?;
    Ok(Some(bytes))
}

/// Replaces the file at `path`. No other process may use `unique` at the same time.
pub(super) fn replace(path: &Path, bytes: &[u8], unique: u64) -> io::Result<()> {
    let path = behind_links(path);
    let temporary = path.with_file_name(format!(".cluster-gossip-{unique:016x}.tmp"));
    let in_place = || {
        let mut file = File::options().write(true).truncate(true).open(&path)?;
        file.write_all(bytes).and_then(|()| file.sync_data())
    };
    // A file that is mounted into a container can only be written in place.
    let mut file = match File::create_new(&temporary) {
        Ok(file) => file,
        Err(e) if is_forbidden(&e) => return in_place().map_err(|_| e),
        Err(e) => return Err(e),
    };
    if let Ok(former) = fs::metadata(&path) {
        // Best effort: some file systems have no permissions.
        let _ = file.set_permissions(former.permissions());
    }
    let written = file.write_all(bytes).and_then(|()| file.sync_data());
    drop(file);
    let result = written.and_then(|()| fs::rename(&temporary, &path));
    if result.is_err() {
        let _ = fs::remove_file(&temporary);
    }
    match result {
        Err(e) if e.kind() == io::ErrorKind::ResourceBusy => in_place(),
        result => result,
    }
}

fn is_forbidden(e: &io::Error) -> bool {
    matches!(e.kind(), io::ErrorKind::PermissionDenied | io::ErrorKind::ReadOnlyFilesystem)
}

/// The file to which a symbolic link leads, whether it exists or not. Renaming would replace the
/// link itself.
pub(crate) fn behind_links(path: &Path) -> PathBuf {
    let mut path = path.to_owned();
    for _ in 0..LINKS_MAX {
        let Ok(target) = fs::read_link(&path) else { break };
        path.pop();
        path.push(target);
    }
    path
}
