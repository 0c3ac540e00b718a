//! statuses: 0 is success, errors are negative; numbers are never changed or reused

use std::ffi::c_char;

use super::types::gossip_status;
use crate::error::Status;
use crate::ffi::support::guard::guard_or;
use crate::ffi::support::last_error;
use crate::ffi::support::text::of_table;

/// The call succeeded.
pub const GOSSIP_OK: gossip_status = 0;
/// A required argument is NULL, or an argument is not valid UTF-8 or is out of range.
pub const GOSSIP_ERR_INVALID_ARGUMENT: gossip_status = -1;
/// The handle is 0, belongs to a different kind of object, or never existed.
pub const GOSSIP_ERR_INVALID_HANDLE: gossip_status = -2;
/// The object was closed before or during the call.
pub const GOSSIP_ERR_CLOSED: gossip_status = -3;
/// The call timed out.
pub const GOSSIP_ERR_TIMEOUT: gossip_status = -4;
/// The entry, listener or object was not found.
pub const GOSSIP_ERR_NOT_FOUND: gossip_status = -5;
/// The setting does not exist.
pub const GOSSIP_ERR_UNKNOWN_SETTING: gossip_status = -6;
/// The value is invalid for this setting, or conflicts with another setting.
pub const GOSSIP_ERR_BAD_SETTING: gossip_status = -7;
/// The setting cannot change while the node is open.
pub const GOSSIP_ERR_NOT_LIVE: gossip_status = -8;
/// Keys that begin with "cluster:" are reserved for the library.
pub const GOSSIP_ERR_RESERVED_KEY: gossip_status = -9;
/// A key must be 1 to 255 bytes of UTF-8.
pub const GOSSIP_ERR_INVALID_KEY: gossip_status = -10;
/// The value is larger than max_value_size, or the message is larger than 4 MiB.
pub const GOSSIP_ERR_VALUE_TOO_LARGE: gossip_status = -11;
/// A size or count limit would be exceeded; the error message names the limit.
pub const GOSSIP_ERR_LIMIT: gossip_status = -12;
/// Another thread is reading from this queue.
pub const GOSSIP_ERR_BUSY: gossip_status = -13;
/// This blocking call would deadlock inside a callback; use the non-blocking variant.
pub const GOSSIP_ERR_WOULD_DEADLOCK: gossip_status = -14;
/// The handle was created before this process was forked.
pub const GOSSIP_ERR_FORKED: gossip_status = -15;
/// The address could not be bound.
pub const GOSSIP_ERR_BIND: gossip_status = -16;
/// The node found no address to advertise to other members; set advertise.
pub const GOSSIP_ERR_ADVERTISE: gossip_status = -17;
/// A newer process has taken over this node's member id.
pub const GOSSIP_ERR_ID_TAKEN: gossip_status = -18;
/// The node has left the cluster.
pub const GOSSIP_ERR_LEFT: gossip_status = -19;
/// The node is banned from the cluster.
pub const GOSSIP_ERR_BANNED: gossip_status = -20;
/// The value does not have the requested type.
pub const GOSSIP_ERR_WRONG_TYPE: gossip_status = -21;
/// This platform or build does not support the call.
pub const GOSSIP_ERR_NOT_SUPPORTED: gossip_status = -22;
/// Memory, threads or file descriptors are exhausted.
pub const GOSSIP_ERR_NO_RESOURCES: gossip_status = -23;
/// The library hit an internal error; please report this bug.
pub const GOSSIP_ERR_PANIC: gossip_status = -24;
/// The node's task has died, or a newer process took its id; close the node and open a new one.
pub const GOSSIP_ERR_FAILED: gossip_status = -25;
/// The wait was interrupted by another call.
pub const GOSSIP_ERR_INTERRUPTED: gossip_status = -26;
/// The node is an observer: it reads the state of the cluster, but cannot change it.
pub const GOSSIP_ERR_OBSERVER: gossip_status = -27;
/// This node is permanently excluded from the roster; stop all work that depends on the roster.
pub const GOSSIP_ERR_EXCLUDED: gossip_status = -28;
/// The node is not synced yet, or knows fewer owners than owners_min; try again later.
pub const GOSSIP_ERR_NOT_READY: gossip_status = -29;
/// The handler of the request returned an error.
pub const GOSSIP_ERR_REQUEST_FAILED: gossip_status = -30;

/// Number of statuses. Bindings read all of them to make their own errors.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_status_count() -> usize {
    Status::ALL.len()
}

/// The status at an index below gossip_status_count(). 0 past the end; index 0 is GOSSIP_OK.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_status_at(index: usize) -> gossip_status {
    guard_or(GOSSIP_OK, || Status::ALL.get(index).map_or(GOSSIP_OK, |s| s.code()))
}

/// The name of a status, as "GOSSIP_ERR_TIMEOUT". "GOSSIP_ERR_UNKNOWN" for any other number.
/// Static, never NULL.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_status_name(status: gossip_status) -> *const c_char {
    guard_or(c"".as_ptr(), || {
        of_table(Some(Status::from_code(status).map_or(c"GOSSIP_ERR_UNKNOWN", Status::c_name)))
    })
}

/// The meaning of a status, as a sentence. Static, never NULL.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_status_text(status: gossip_status) -> *const c_char {
    let unknown = c"This version of the library does not know the status.";
    guard_or(c"".as_ptr(), || {
        of_table(Some(Status::from_code(status).map_or(unknown, Status::c_text)))
    })
}

/// 1 if the same call may succeed later without a change by the caller, otherwise 0.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_status_can_retry(status: gossip_status) -> i32 {
    guard_or(0, || Status::from_code(status).is_some_and(Status::can_retry).into())
}

/// The error message of this thread's last failed call, whether or not that function has an errbuf.
///
/// Pass the status that the call returned. For any other status, the result is gossip_status_text.
/// Never NULL, and valid until another call fails on this thread or the thread ends.
///
/// gossip_watch_wait and gossip_term_wait explain a timeout only if their errbuf is not NULL; its
/// length may be 0.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_last_error(status: gossip_status) -> *const c_char {
    guard_or(None, || last_error::message(status)).unwrap_or_else(|| gossip_status_text(status))
}
