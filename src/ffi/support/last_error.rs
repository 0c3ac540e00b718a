//! The most recent error of each thread, for gossip_last_error.

use std::cell::Cell;
use std::ffi::c_char;

use crate::error::Error;
use crate::ffi::support::text::put_message;
use crate::ffi::types::{GOSSIP_ERRBUF, gossip_status};

// Neither has a destructor, so both stay usable in exit handlers and thread destructors.
thread_local! {
    static STATUS: Cell<Option<gossip_status>> = const { Cell::new(None) };
    static MESSAGE: Cell<[c_char; GOSSIP_ERRBUF]> = const { Cell::new([0; GOSSIP_ERRBUF]) };
}

/// Replaces this thread's last error.
#[cold]
pub(crate) fn record(error: &Error) {
    STATUS.set(Some(error.code()));
    // SAFETY: the buffer has GOSSIP_ERRBUF bytes, and no reference to its content exists.
    unsafe { put_message(buffer(), GOSSIP_ERRBUF, error.message()) };
}

/// The NUL-terminated message of this thread's last error, if that error had `status`.
pub(crate) fn message(status: gossip_status) -> Option<*const c_char> {
    (STATUS.get() == Some(status)).then(|| buffer().cast_const())
}

fn buffer() -> *mut c_char {
    MESSAGE.with(Cell::as_ptr).cast()
}
