//! Reads and replaces a small file, so that no reader sees half of it and no other file is harmed.

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use crate::runtime::host::files::{rename_file, sync_file};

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
pub(crate) fn replace(path: &Path, bytes: &[u8], unique: u64) -> io::Result<()> {
    let path = behind_links(path);
    let temporary = path.with_file_name(format!(".cluster-gossip-{unique:016x}.tmp"));
    let in_place = || {
        let mut file = File::options().write(true).truncate(true).open(&path)?;
        file.write_all(bytes).and_then(|()| sync_file(&file))
    };
    // A file that is mounted into a container can only be written in place.
    let mut file = match File::create_new(&temporary) {
        Ok(file) => file,
        Err(e) if is_forbidden(&e) => return in_place().map_err(|_| e),
        Err(e) => return Err(e),
    };
    if let Ok(former) = fs::metadata(&path) {
        copy_owner(&former, &file);
        // Best effort: some file systems have no permissions.
        let _ = file.set_permissions(former.permissions());
    }
    let written = file.write_all(bytes).and_then(|()| sync_file(&file));
    drop(file);
    let result = written.and_then(|()| rename_file(&temporary, &path));
    if result.is_err() {
        let _ = fs::remove_file(&temporary);
    }
    match result {
        Err(e) if e.kind() == io::ErrorKind::ResourceBusy => in_place(),
        // Best effort, because a directory may be writable without being readable.
        result => result.inspect(|()| _ = std::path::absolute(&path).map(|p| sync_directory(&p))),
    }
}

/// Keeps a run as root from taking over a service's file. Best effort, because it needs privileges.
#[cfg_attr(not(unix), allow(unused_variables))]
pub(crate) fn copy_owner(former: &fs::Metadata, file: &File) {
    #[cfg(unix)]
    {
        use std::os::unix::fs::{MetadataExt, fchown};
        let Ok(created) = file.metadata() else { return };
        let keeps_user = created.uid() == former.uid();
        // File watchers report even a call that changes nothing.
        if keeps_user && created.gid() == former.gid() {
            return;
        }
        // A seccomp filter such as systemd's `~@privileged` kills the process for the attempt.
        let status = fs::read_to_string("/proc/self/status").ok();
        if status.is_none_or(|status| may_chown(&status, keeps_user, former.gid())) {
            let _ = fchown(file, Some(former.uid()), Some(former.gid()));
        }
    }
}

/// Whether a Linux process with this `/proc/PID/status` may give its own file to `group`, and to
/// another user unless `keeps_user`.
#[cfg(unix)]
fn may_chown(status: &str, keeps_user: bool, group: u32) -> bool {
    const CAP_CHOWN: u64 = 1;
    let field = |name| status.lines().find_map(|line| line.strip_prefix(name)).unwrap_or("").trim();
    let is_privileged =
        u64::from_str_radix(field("CapEff:"), 16).map_or(true, |all| all & CAP_CHOWN != 0);
    let mut groups =
        ["Gid:", "Groups:"].into_iter().flat_map(|name| field(name).split_whitespace());
    // The filter of a hardened service may forbid even a change of the group.
    let is_sandboxed = field("Seccomp:") == "2" && field("NoNewPrivs:") == "1";
    is_privileged || !is_sandboxed && keeps_user && groups.any(|own| own.parse() == Ok(group))
}

/// Makes a rename to the absolute `path` survive a power failure, if the file system supports that.
pub(crate) fn sync_directory(path: &Path) -> io::Result<()> {
    let Some(directory) = path.parent().filter(|_| cfg!(unix)) else { return Ok(()) };
    let unsupported = [io::ErrorKind::InvalidInput, io::ErrorKind::Unsupported];
    match File::open(directory).and_then(|directory| sync_file(&directory)) {
        Err(error) if unsupported.contains(&error.kind()) => Ok(()),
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

#[cfg(unix)]
#[cfg(test)]
mod tests {
    use std::os::unix::fs::{MetadataExt, chown};

    use super::*;

    #[test]
    fn chown_needs_the_capability_or_a_group_of_the_process() {
        let status = |all| format!("Gid:\t7\t7\t7\t7\nGroups:\t20 30 \nCapEff:\t{all:016x}\n");
        assert!(may_chown(&status(0x1ff), false, 99));
        assert!(may_chown(&status(0), true, 7) && may_chown(&status(0), true, 30));
        assert!(!may_chown(&status(0x1fe), true, 99) && !may_chown(&status(0), false, 30));
        assert!(!may_chown(&(status(0) + "NoNewPrivs:\t1\nSeccomp:\t2\n"), true, 30));
    }

    #[test]
    fn replace_keeps_the_owner() {
        let path = std::env::temp_dir().join(format!("gossip-owner-{}", std::process::id()));
        fs::write(&path, "old").unwrap();
        // Only root can give the file away, and only root could take it over.
        let _ = chown(&path, Some(1234), Some(5678));
        let owner = || fs::metadata(&path).map(|file| (file.uid(), file.gid())).unwrap();
        let before = owner();
        replace(&path, b"new", std::process::id().into()).unwrap();
        assert_eq!((owner(), fs::read(&path).unwrap()), (before, b"new".into()));
        fs::remove_file(path).unwrap();
    }
}
