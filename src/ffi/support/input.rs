//! Checks arguments from C and converts them to Rust types.

use std::ffi::{c_char, c_void};
use std::time::Duration;

use crate::error::{Error, Result, Status};
use crate::ffi::types::GOSSIP_NUL;

/// Maximum length in bytes of an id, a key, the name of a setting or statistic, and a type URL.
pub(crate) const SHORT_TEXT_MAX: usize = 255;

/// Maximum length in bytes of the settings for gossip_open_text.
pub(crate) const SETTINGS_MAX: usize = 1 << 20;

/// An `InvalidArgument` error.
pub(crate) fn invalid(message: impl Into<String>) -> Error {
    Error::new(Status::InvalidArgument, message)
}

/// The place for a result.
///
/// # Safety
/// `out` is NULL or points to a place for a `T` that nothing else uses during the call.
pub(crate) unsafe fn out<'a, T>(out: *mut T) -> Result<Out<'a, T>> {
    // SAFETY: as promised by the caller. The place may be uninitialised, so it is only written.
    let place = unsafe { out.cast::<std::mem::MaybeUninit<T>>().as_mut() };
    place.map(Out).ok_or_else(|| invalid("the output pointer is NULL"))
}

/// The place for a result, from [`out`].
pub(crate) struct Out<'a, T>(&'a mut std::mem::MaybeUninit<T>);

impl<T> Out<'_, T> {
    /// Writes the result, as the last step of a call.
    pub(crate) fn put(self, value: T) {
        self.0.write(value);
    }
}

/// A text of at most `max` bytes that ends at its NUL; `what` names it in errors.
///
/// # Safety
/// `text` is NULL or points to bytes that end with a NUL and stay as they are during the call.
pub(crate) unsafe fn text<'a>(what: &str, text: *const c_char, max: usize) -> Result<&'a str> {
    // SAFETY: as promised by the caller.
    unsafe { optional_text(what, text, max) }?.ok_or_else(|| invalid(format!("{what} is NULL")))
}

/// Like [`text()`]; `None` for NULL.
///
/// # Safety
/// As [`text()`].
pub(crate) unsafe fn optional_text<'a>(
    what: &str,
    text: *const c_char,
    max: usize,
) -> Result<Option<&'a str>> {
    if text.is_null() {
        return Ok(None);
    }
    // SAFETY: the bytes up to the NUL are valid, and no others are read.
    let bytes = unsafe { until_nul(text, max) }.ok_or_else(|| {
        invalid(format!("{what} is longer than {max} bytes, or is not NUL-terminated"))
    })?;
    utf8(what, bytes).map(Some)
}

/// The bytes before the NUL; `None` if there are more than `max`.
///
/// # Safety
/// `text` points to bytes that end with a NUL and stay as they are during the call.
unsafe fn until_nul<'a>(text: *const c_char, max: usize) -> Option<&'a [u8]> {
    // SAFETY: each byte is read only if those before it were no NUL.
    let len = (0..=max).find(|i| unsafe { *text.add(*i) } == 0)?;
    // SAFETY: `len` bytes were just read.
    Some(unsafe { std::slice::from_raw_parts(text.cast::<u8>(), len) })
}

fn utf8<'a>(what: &str, bytes: &'a [u8]) -> Result<&'a str> {
    std::str::from_utf8(bytes)
        .map_err(|e| invalid(format!("{what} is not UTF-8 at byte {}", e.valid_up_to())))
}

/// Bytes with a length; NULL with length 0 is empty.
///
/// # Safety
/// `data` is NULL or points to `len` bytes that stay as they are during the call.
pub(crate) unsafe fn bytes<'a>(what: &str, data: *const c_void, len: usize) -> Result<&'a [u8]> {
    match (data.is_null(), len) {
        (_, 0) => Ok(&[]),
        (true, _) => Err(invalid(format!("{what} is NULL and its length is {len}"))),
        (_, len) if isize::try_from(len).is_err() => {
            Err(invalid(format!("{what} cannot be {len} bytes long")))
        }
        // SAFETY: not NULL, and of a length that memory can have.
        _ => Ok(unsafe { std::slice::from_raw_parts(data.cast::<u8>(), len) }),
    }
}

/// A text with a length, or with [`GOSSIP_NUL`] as length.
///
/// # Safety
/// As [`bytes`]; with [`GOSSIP_NUL`] as [`text()`].
pub(crate) unsafe fn sized_text<'a>(
    what: &str,
    data: *const c_char,
    len: usize,
    max: usize,
) -> Result<&'a str> {
    if len == GOSSIP_NUL {
        // SAFETY: as promised by the caller.
        return unsafe { text(what, data, max) };
    }
    // SAFETY: as promised by the caller.
    utf8(what, unsafe { bytes(what, data.cast::<c_void>(), len) }?)
}

/// A key, or with `prefix` the beginning of a key, which may be empty.
///
/// # Safety
/// As [`sized_text`].
pub(crate) unsafe fn key<'a>(data: *const c_char, len: usize, prefix: bool) -> Result<&'a str> {
    let found = if len == GOSSIP_NUL {
        if data.is_null() {
            return Err(invalid("key is NULL"));
        }
        // SAFETY: as promised by the caller, and not NULL.
        unsafe { until_nul(data, SHORT_TEXT_MAX) }
    } else {
        // SAFETY: as promised by the caller.
        Some(unsafe { bytes("key", data.cast::<c_void>(), len) }?)
    };
    let wrong = |message: String| Error::new(Status::InvalidKey, message);
    match found {
        Some(key) if key.len() <= SHORT_TEXT_MAX && (prefix || !key.is_empty()) => {
            std::str::from_utf8(key)
                .map_err(|e| wrong(format!("the key is not UTF-8 at byte {}", e.valid_up_to())))
        }
        Some([]) => Err(wrong("the key is empty".into())),
        Some(key) => Err(wrong(format!(
            "the key is {} bytes long; at most {SHORT_TEXT_MAX} are allowed",
            key.len()
        ))),
        None => Err(wrong(format!(
            "the key is longer than {SHORT_TEXT_MAX} bytes, or is not NUL-terminated"
        ))),
    }
}

/// A member's id; `None` for NULL.
///
/// # Safety
/// As [`text()`].
pub(crate) unsafe fn member<'a>(id: *const c_char) -> Result<Option<&'a str>> {
    // SAFETY: as promised by the caller.
    match unsafe { optional_text("the member id", id, SHORT_TEXT_MAX) }? {
        Some("") => Err(invalid("the member id is empty")),
        id => Ok(id),
    }
}

/// A tag that selects members. NULL and "" select all members, and become `None`.
///
/// # Safety
/// As [`text()`].
pub(crate) unsafe fn tag<'a>(tag: *const c_char) -> Result<Option<&'a str>> {
    // SAFETY: as promised by the caller.
    let tag = unsafe { optional_text("the tag", tag, 2 * SHORT_TEXT_MAX + 1) }?;
    Ok(tag.filter(|tag| !tag.is_empty()))
}

/// A timeout in milliseconds; `None` waits for ever.
pub(crate) fn timeout(ms: i32) -> Result<Option<Duration>> {
    match ms {
        -1 => Ok(None),
        0.. => Ok(Some(Duration::from_millis(u64::from(ms.unsigned_abs())))),
        _ => Err(invalid(format!(
            "timeout_ms is {ms}; use -1 to wait forever, or 0 to return immediately"
        ))),
    }
}

/// A time to live in milliseconds; `None` for 0.
pub(crate) fn ttl(ms: i64) -> Result<Option<Duration>> {
    match u64::try_from(ms) {
        Ok(0) => Ok(None),
        Ok(ms) => Ok(Some(Duration::from_millis(ms))),
        Err(_) => Err(invalid(format!("ttl_ms is {ms}; use 0 for no expiry"))),
    }
}

/// Checks that only the flags in `known` are set.
pub(crate) fn flags(flags: u32, known: u32) -> Result<u32> {
    match flags & !known {
        0 => Ok(flags),
        unknown => {
            Err(invalid(format!("flags contains 0x{unknown:x}, which this version does not know")))
        }
    }
}
