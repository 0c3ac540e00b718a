//! Memory for buffers whose size a host or a peer determines.
//!
//! Rust aborts the process if an allocation fails. [`check`] turns that into an error before the
//! work on a large value begins. Other threads may take the memory in between, so it prevents most
//! aborts, not all.

use crate::error::{Error, Result, Status};

/// Size in bytes from which memory is checked. Smaller buffers are as likely to fail as every other
/// allocation, and the check would cost as much as copying them.
pub(crate) const LARGE: usize = 64 << 10;

/// Fails with `NoResources` if the system has no `bytes` of memory now.
pub(crate) fn check(bytes: usize) -> Result<()> {
    if bytes < LARGE {
        return Ok(());
    }
    let mut buffer = Vec::<u8>::new();
    let reserved = buffer.try_reserve_exact(bytes);
    // The compiler must not remove the allocation, though nothing is written to it.
    std::hint::black_box(&buffer);
    reserved.map_err(|_| {
        Error::new(Status::NoResources, format!("out of memory: cannot allocate {bytes} bytes"))
    })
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
