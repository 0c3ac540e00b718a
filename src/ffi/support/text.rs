//! Returns texts and bytes to C: a pointer, an optional length, and a NUL at the end.

use std::ffi::{CStr, c_char};
use std::sync::OnceLock;

/// A text with a NUL at the end, which does not count.
pub(crate) struct Text(Box<[u8]>);

impl Text {
    /// Copies the text.
    pub(crate) fn new(text: &str) -> Text {
        let mut bytes = Vec::with_capacity(text.len() + 1);
        bytes.extend_from_slice(text.as_bytes());
        bytes.push(0);
        Text(bytes.into())
    }

    /// The text with its NUL.
    pub(crate) fn with_nul(&self) -> &[u8] {
        &self.0
    }
}

/// The result of accessors without a text.
pub(crate) const EMPTY: &[u8] = b"\0";

/// Returns a text that ends with a NUL.
///
/// # Safety
/// `len` is NULL or points to a place for a length.
pub(crate) unsafe fn give(with_nul: &[u8], len: *mut usize) -> *const c_char {
    // SAFETY: as promised by the caller.
    unsafe { put_len(len, with_nul.len().saturating_sub(1)) };
    with_nul.as_ptr().cast()
}

/// Returns bytes; never NULL.
///
/// # Safety
/// `len` is NULL or points to a place for a length.
pub(crate) unsafe fn give_bytes(bytes: &[u8], len: *mut usize) -> *const u8 {
    // SAFETY: as promised by the caller.
    unsafe { put_len(len, bytes.len()) };
    if bytes.is_empty() { EMPTY.as_ptr() } else { bytes.as_ptr() }
}

/// Returns the packed form of a list, which the first call makes. NULL if there is no memory for
/// it; a later call tries again.
///
/// # Safety
/// `len` is NULL or points to a place for a length.
pub(crate) unsafe fn give_packed(
    packed: &OnceLock<Vec<u8>>,
    pack: impl FnOnce() -> Option<Vec<u8>>,
    len: *mut usize,
) -> *const u8 {
    let bytes = packed.get().or_else(|| pack().map(|made| packed.get_or_init(|| made)));
    // SAFETY: as promised by the caller.
    unsafe {
        match bytes {
            Some(bytes) => give_bytes(bytes, len),
            None => {
                put_len(len, 0);
                std::ptr::null()
            }
        }
    }
}

/// Writes a length, unless `len` is NULL.
///
/// # Safety
/// `len` is NULL or points to a place for a length.
pub(crate) unsafe fn put_len(len: *mut usize, value: usize) {
    if !len.is_null() {
        // SAFETY: as promised by the caller.
        unsafe { len.write(value) };
    }
}

/// Returns a static text; NULL for `None`.
pub(crate) fn of_table(text: Option<&'static CStr>) -> *const c_char {
    text.map_or(std::ptr::null(), CStr::as_ptr)
}

/// Writes a message to the buffer: cut at a character, always with a NUL.
///
/// # Safety
/// `errbuf` is NULL or has room for `len` bytes.
pub(super) unsafe fn put_message(errbuf: *mut c_char, len: usize, message: &str) {
    if errbuf.is_null() || len == 0 {
        return;
    }
    let mut end = message.len().min(len - 1);
    while !message.is_char_boundary(end) {
        end -= 1;
    }
    // SAFETY: the buffer has `len` bytes; text and NUL take at most `len`. It does not overlap a
    // string of the library.
    unsafe {
        std::ptr::copy_nonoverlapping(message.as_ptr().cast::<c_char>(), errbuf, end);
        *errbuf.add(end) = 0;
        // A NUL in a message would hide the rest of it.
        for i in 0..end {
            if *errbuf.add(i) == 0 {
                *errbuf.add(i) = b'?' as c_char;
            }
        }
    }
}
