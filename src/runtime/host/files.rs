//! File operations for which the standard library does not suffice on every platform.

use std::fs::{self, File};
use std::io;
use std::path::Path;

/// Writes a file or a directory to disk.
///
/// # Errors
/// Those of the operating system.
pub fn sync_file(file: &File) -> io::Result<()> {
    let result = file.sync_all();
    // On macOS, `sync_all` is `F_FULLFSYNC`, which SMB and some other file systems do not support.
    #[cfg(unix)]
    if cfg!(target_vendor = "apple")
        && let Err(error) = &result
        && matches!(error.raw_os_error(), Some(libc::ENOTSUP | libc::ENOTTY | libc::EINVAL))
    {
        // SAFETY: the descriptor is open, and the call touches no memory.
        let result = unsafe { libc::fsync(std::os::fd::AsRawFd::as_raw_fd(file)) };
        return if result == 0 { Ok(()) } else { Err(io::Error::last_os_error()) };
    }
    result
}

/// Replaces `to` with `from`. Windows cannot sync a directory, so there this call waits until the
/// rename is on disk. Elsewhere, the caller must sync the directory.
///
/// # Errors
/// Those of the operating system.
pub fn rename_file(from: &Path, to: &Path) -> io::Result<()> {
    #[cfg(windows)]
    if move_write_through(from, to) {
        return Ok(());
    }
    // Unlike `MoveFileExW`, this also handles long paths, and a target that a reader has open.
    fs::rename(from, to)?;
    if cfg!(windows) {
        File::options().write(true).open(to)?.sync_all()?;
    }
    Ok(())
}

#[cfg(windows)]
fn move_write_through(from: &Path, to: &Path) -> bool {
    use std::os::windows::ffi::OsStrExt;

    use windows_sys::Win32::Storage::FileSystem::{
        MOVEFILE_REPLACE_EXISTING, MOVEFILE_WRITE_THROUGH, MoveFileExW,
    };

    let wide = |path: &Path| -> Vec<u16> { path.as_os_str().encode_wide().chain([0]).collect() };
    let from = wide(from);
    let to = wide(to);
    let flags = MOVEFILE_REPLACE_EXISTING | MOVEFILE_WRITE_THROUGH;
    // SAFETY: both strings end with a NUL, and outlive the call.
    unsafe { MoveFileExW(from.as_ptr(), to.as_ptr(), flags) != 0 }
}

/// Whether a path is in memory or in a container's own layer, which a reboot or a new container
/// discards.
#[cfg(target_os = "linux")]
pub(crate) fn is_temporary(path: &Path) -> bool {
    /// The magic numbers of tmpfs, ramfs and overlayfs.
    const TEMPORARY: [u32; 3] = [0x0102_1994, 0x8584_58f6, 0x794c_7630];

    let Ok(path) = std::ffi::CString::new(path.as_os_str().as_encoded_bytes()) else {
        return false;
    };
    // SAFETY: the structure has only integers, for which zero is valid.
    let mut found: libc::statfs = unsafe { std::mem::zeroed() };
    // SAFETY: the string ends with a NUL, and both arguments outlive the call.
    let result = unsafe { libc::statfs(path.as_ptr(), &raw mut found) };
    result == 0 && TEMPORARY.contains(&(found.f_type as u32))
}

/// Other systems keep home directories on a disk.
#[cfg(not(target_os = "linux"))]
pub(crate) fn is_temporary(_path: &Path) -> bool {
    false
}

/// Whether the permissions let this process write to a file or a directory. It changes nothing.
#[cfg(unix)]
pub(crate) fn is_writable(path: &Path) -> bool {
    let Ok(path) = std::ffi::CString::new(path.as_os_str().as_encoded_bytes()) else {
        return false;
    };
    // SAFETY: the string ends with a NUL, and outlives the call.
    unsafe { libc::faccessat(libc::AT_FDCWD, path.as_ptr(), libc::W_OK, libc::AT_EACCESS) == 0 }
}

/// Whether the permissions let this process write to a file or a directory. It changes nothing.
#[cfg(windows)]
pub(crate) fn is_writable(path: &Path) -> bool {
    use std::os::windows::fs::OpenOptionsExt;

    use windows_sys::Win32::Storage::FileSystem::FILE_FLAG_BACKUP_SEMANTICS;

    // The flag is required to open a directory.
    File::options().write(true).custom_flags(FILE_FLAG_BACKUP_SEMANTICS).open(path).is_ok()
}
