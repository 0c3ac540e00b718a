//! An exclusive lock between processes, which the system releases when its holder dies.

use std::fs::{File, OpenOptions};
use std::io;
use std::path::Path;
use std::time::Duration;

use crate::runtime::host::clock;
use crate::runtime::host::fork::{self, FdGuard};

/// Interval between attempts to take a lock.
const POLL_INTERVAL: Duration = Duration::from_millis(2);

/// A held lock. Dropping it closes the file, which releases the lock.
#[derive(Debug)]
pub(crate) struct FileLock {
    pub file: File,
    /// A forked child would otherwise hold the lock for as long as it runs.
    _guard: FdGuard,
}

/// Options for a file that only its owner can use, if they create it.
pub(crate) fn private_file() -> OpenOptions {
    let mut options = File::options();
    options.read(true).write(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options
}

impl FileLock {
    /// Like [`FileLock::try_new`], but keeps trying for `timeout`.
    #[allow(clippy::disallowed_methods, reason = "polls for a lock that another process holds")]
    pub(crate) fn wait(path: &Path, timeout: Duration) -> io::Result<Option<FileLock>> {
        let deadline = clock::now() + timeout;
        loop {
            let lock = FileLock::try_new(path)?;
            if lock.is_some() || deadline <= clock::now() {
                return Ok(lock);
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// Locks the file at `path`, and creates it if needed. `None` if the lock has another holder.
    #[cfg(unix)]
    pub(crate) fn try_new(path: &Path) -> io::Result<Option<FileLock>> {
        use std::os::fd::AsRawFd;

        let (guard, file) = fork::guarded(|| private_file().create(true).open(path))?;
        let lock = FileLock { file, _guard: guard };
        // SAFETY: the descriptor is open, and the call touches no memory.
        if unsafe { libc::flock(lock.file.as_raw_fd(), libc::LOCK_EX | libc::LOCK_NB) } == 0 {
            return Ok(Some(lock));
        }
        let error = io::Error::last_os_error();
        if error.kind() == io::ErrorKind::WouldBlock { Ok(None) } else { Err(error) }
    }

    /// Locks the file at `path`, and creates it if needed. `None` if the lock has another holder.
    #[cfg(windows)]
    pub(crate) fn try_new(path: &Path) -> io::Result<Option<FileLock>> {
        use std::os::windows::fs::OpenOptionsExt;

        const ERROR_SHARING_VIOLATION: i32 = 32;
        match fork::guarded(|| private_file().create(true).share_mode(0).open(path)) {
            Ok((guard, file)) => Ok(Some(FileLock { file, _guard: guard })),
            Err(error) if error.raw_os_error() == Some(ERROR_SHARING_VIOLATION) => Ok(None),
            Err(error) => Err(error),
        }
    }
}
