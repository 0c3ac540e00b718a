//! Memory for buffers whose size a host or a peer determines.
//!
//! Rust aborts the process if an allocation fails. These functions return `NoResources` instead.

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
