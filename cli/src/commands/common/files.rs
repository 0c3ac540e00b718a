//! Writes files that contain the cluster's values. Only their owner can read new files.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;
use std::time::UNIX_EPOCH;

use cluster_gossip::{rename_file, sync_file};

/// The permissions of a file that replaces an existing file.
#[derive(Clone, Copy, PartialEq)]
pub enum Mode {
    /// Those of the existing file.
    Keep,
    /// 0600.
    Private,
}

/// Writes a file so that a failure or a crash leaves the previous content intact.
pub fn replace(path: &Path, content: &[u8], mode: Mode) -> io::Result<()> {
    let existing = path.metadata().ok();
    if existing.as_ref().is_some_and(|file| !file.is_file()) {
        // A device or a pipe must not be replaced.
        return fs::write(path, content);
    }
    let path = path.canonicalize().or_else(|_| std::path::absolute(path))?;
    let mut temporary = path.clone().into_os_string();
    // Process IDs repeat in containers, where a crashed run's file would block the next run.
    temporary.push(format!(".{}.tmp", UNIX_EPOCH.elapsed().unwrap_or_default().as_nanos()));
    let mut options = File::options();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    let mut file = options.write(true).create_new(true).open(&temporary)?;
    existing
        .filter(|_| mode == Mode::Keep)
        .map_or(Ok(()), |existing| file.set_permissions(existing.permissions()))
        .and_then(|()| file.write_all(content))
        .and_then(|()| sync_file(&file))
        .and_then(|()| rename_file(temporary.as_ref(), &path))
        .inspect_err(|_| drop(fs::remove_file(&temporary)))?;
    // Not every platform or file system can sync a directory.
    let _ = path.parent().map(|directory| sync_file(&File::open(directory)?));
    Ok(())
}
