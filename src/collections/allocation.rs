//! Memory for buffers whose size a host or a peer determines.
//!
//! Rust aborts the process if an allocation fails. These functions return `NoResources` instead.

use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;

use crate::error::{Error, Result, Status};

/// Size in bytes from which memory is checked. Smaller buffers are as likely to fail as every other
/// allocation, and the check would cost as much as copying them.
pub(crate) const LARGE: usize = 64 << 10;

#[cold]
pub(crate) fn out_of_memory(bytes: usize) -> Error {
    Error::new(Status::NoResources, format!("out of memory: cannot allocate {bytes} bytes"))
}

/// Makes room for `additional` bytes, so that appending them cannot fail.
pub(crate) fn reserve(buffer: &mut Vec<u8>, additional: usize) -> Result<()> {
    buffer.try_reserve(additional).map_err(|_| out_of_memory(additional))
}

pub(crate) fn with_capacity(bytes: usize) -> Result<Vec<u8>> {
    let mut buffer = Vec::new();
    reserve(&mut buffer, bytes)?;
    Ok(buffer)
}

pub(crate) fn zeroed(bytes: usize) -> Result<Vec<u8>> {
    let mut buffer = with_capacity(bytes)?;
    buffer.resize(bytes, 0);
    Ok(buffer)
}

pub(crate) fn concat(parts: &[&[u8]]) -> Result<Vec<u8>> {
    let mut buffer = with_capacity(parts.iter().map(|part| part.len()).sum())?;
    parts.iter().for_each(|part| buffer.extend_from_slice(part));
    Ok(buffer)
}

/// Checks that `bytes` of memory are available, ahead of code that cannot handle a failure.
///
/// Prefer the functions above, because this one is racy: with 40 MiB free, a check for 16 MiB
/// passes, another thread takes 35 MiB, and the copy still aborts.
pub(crate) fn check(bytes: usize) -> Result<()> {
    if bytes < LARGE {
        return Ok(());
    }
    // The compiler must not remove the allocation, though nothing is written to it.
    std::hint::black_box(with_capacity(bytes)?);
    Ok(())
}

/// Keeps a buffer of many small allocations from taking the last of the process's memory.
///
/// Handling the failure of each allocation would not be enough: once the buffer has taken
/// everything, the next allocation anywhere else aborts the process.
#[derive(Debug, Default)]
pub(crate) struct Headroom {
    /// The smallest size of the buffer since the last successful check.
    checked: AtomicUsize,
}

impl Headroom {
    /// Growth in bytes between two checks. A buffer that is drained promptly is never checked.
    const STEP: usize = 512 << 10;

    /// Memory in bytes that must remain: for the next step, for the packets in flight, and for the
    /// copies of a batch that the application reads.
    const SPARE: usize = 8 << 20;

    /// Fails if the buffer has grown to `used` bytes and little memory remains.
    pub(crate) fn check(&self, used: usize) -> Result<()> {
        let checked = self.checked.load(Relaxed);
        if used >= checked + Headroom::STEP {
            check(Headroom::SPARE)?;
        } else if used >= checked {
            return Ok(());
        }
        self.checked.store(used, Relaxed);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn check_fails_for_more_than_there_is() {
        assert!(check(LARGE).is_ok());
        // More than the address space of a process.
        let error = check(isize::MAX as usize).unwrap_err();
        assert_eq!(error.status(), Status::NoResources);
    }
}
