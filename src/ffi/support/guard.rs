//! Wraps the body of every exported function: catches panics, and turns errors into a status and a
//! message.

use std::ffi::c_char;

use crate::error::{Error, Result, Status};
use crate::ffi::support::input::out;
use crate::ffi::support::last_error;
use crate::ffi::support::text::put_message;
use crate::ffi::types::{GOSSIP_ERRBUF, gossip_bytes, gossip_status};
use crate::runtime::host::{panics, signals};

/// Runs the body of an exported function and returns its status. The thread cannot be cancelled
/// meanwhile.
pub(crate) fn guard(call: impl FnOnce() -> Result<()>) -> gossip_status {
    signals::uncancelled(|| guard_quick(call))
}

/// Like [`guard`], for reads and writes of the state: keeping a cancellation away would take half
/// as long as they do. They make no system call that ends a cancelled thread, except to wake
/// others, which has its own protection.
pub(crate) fn guard_quick(call: impl FnOnce() -> Result<()>) -> gossip_status {
    caught(call).map_or_else(|e| e.code(), |()| Status::Ok.code())
}

/// Like [`guard`], and writes the message of an error to `errbuf`; an empty one on success.
///
/// # Safety
/// `errbuf` is NULL or has room for `len` bytes.
pub(crate) unsafe fn guard_err(
    errbuf: *mut c_char,
    len: usize,
    call: impl FnOnce() -> Result<()>,
) -> gossip_status {
    // SAFETY: as promised by the caller.
    signals::uncancelled(|| unsafe { guard_err_quick(errbuf, len, call) })
}

/// Like [`guard_err`], for the calls of [`guard_quick`].
///
/// # Safety
/// As for [`guard_err`].
pub(crate) unsafe fn guard_err_quick(
    errbuf: *mut c_char,
    len: usize,
    call: impl FnOnce() -> Result<()>,
) -> gossip_status {
    // SAFETY: as promised by the caller.
    unsafe { put_message(errbuf, len, "") };
    match caught(call) {
        Ok(()) => Status::Ok.code(),
        Err(e) => {
            // SAFETY: as promised by the caller.
            unsafe { put_message(errbuf, len.min(GOSSIP_ERRBUF), e.message()) };
            e.code()
        }
    }
}

/// Runs the body of an exported function whose result is bytes or a text.
pub(crate) fn guard_bytes<B: Into<Vec<u8>>>(
    out: *mut *mut gossip_bytes,
    call: impl FnOnce() -> Result<B>,
) -> gossip_status {
    guard(|| {
        // SAFETY: each exported function passes the `out` of its caller, which is NULL or a place
        // for a result.
        let place = unsafe { self::out(out) }?;
        place.put(gossip_bytes::new(call()?));
        Ok(())
    })
}

/// Runs the body of an accessor, which cannot fail; returns `neutral` if it panics.
pub(crate) fn guard_or<T>(neutral: T, call: impl FnOnce() -> T) -> T {
    panics::caught(call).unwrap_or(neutral)
}

fn caught(call: impl FnOnce() -> Result<()>) -> Result<()> {
    // No call uses state that a panic left half changed: shared state is behind locks that are
    // released, or in a table of ids, which runs no foreign code while it changes.
    let result = panics::caught(call).unwrap_or_else(|text| {
        Err(Error::new(Status::Panic, format!("{} ({text})", Status::Panic.text())))
    });
    result.inspect_err(last_error::record)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Status and buffer of `len` bytes after a failed call; checks the bytes behind the buffer.
    fn message_in(len: usize, message: &str) -> (i32, Vec<u8>) {
        let mut buffer = vec![0x55u8; len + 4];
        // SAFETY: there is room for `len` bytes.
        let status = unsafe {
            guard_err(buffer.as_mut_ptr().cast(), len, || Err(Error::new(Status::Limit, message)))
        };
        assert_eq!(&buffer[len..], [0x55; 4], "written beyond the buffer");
        buffer.truncate(len);
        (status, buffer)
    }

    fn text(buffer: &[u8]) -> &str {
        std::str::from_utf8(buffer.split(|b| *b == 0).next().unwrap()).unwrap()
    }

    #[test]
    fn panic_becomes_status_and_message() {
        let mut buffer = [0x55u8; GOSSIP_ERRBUF];
        // SAFETY: the length is the buffer's.
        let status = unsafe {
            guard_err(buffer.as_mut_ptr().cast(), buffer.len(), || panic!("number {}", 7))
        };
        assert_eq!(status, Status::Panic.code());
        assert!(text(&buffer).contains("number 7"), "{}", text(&buffer));
        assert_eq!(guard(|| panic!("static")), Status::Panic.code());
        assert_eq!(guard_or(-1, || panic!("static")), -1);
    }

    #[test]
    fn panic_payload_is_not_dropped() {
        struct Bomb;
        impl Drop for Bomb {
            fn drop(&mut self) {
                panic!("dropped");
            }
        }
        assert_eq!(guard(|| std::panic::panic_any(Bomb)), Status::Panic.code());
        assert_eq!(guard_or(3, || std::panic::panic_any(Bomb)), 3);
    }

    #[test]
    fn message_is_cut_at_a_character_with_nul() {
        let (status, buffer) = message_in(6, "größer");
        assert_eq!((status, text(&buffer)), (Status::Limit.code(), "grö"));
        assert_eq!(text(&message_in(7, "größer").1), "größ");
        assert_eq!(text(&message_in(100, "größer").1), "größer");
        assert_eq!(text(&message_in(1, "größer").1), "");
        assert_eq!(text(&message_in(2000, &"x".repeat(2000)).1).len(), GOSSIP_ERRBUF - 1);
        assert_eq!(text(&message_in(20, "a\0b").1), "a?b");
        message_in(0, "nothing is written");
    }

    #[test]
    fn success_empties_errbuf_and_null_is_allowed() {
        let mut buffer = *b"old";
        // SAFETY: the length is the buffer's.
        assert_eq!(unsafe { guard_err(buffer.as_mut_ptr().cast(), 3, || Ok(())) }, 0);
        assert_eq!(buffer[0], 0);
        let fail = || Err(Status::Limit.into());
        // SAFETY: NULL needs no room.
        assert_eq!(unsafe { guard_err(std::ptr::null_mut(), 0, fail) }, Status::Limit.code());
        // SAFETY: as before.
        assert_eq!(unsafe { guard_err(std::ptr::null_mut(), 10, fail) }, Status::Limit.code());
    }
}
