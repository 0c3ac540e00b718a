//! shared values: they belong to the cluster, and stay when their writer is gone

use std::ffi::{c_char, c_void};

use super::objects::NodeObject;
use super::state::{plain, set_options};
use super::types::{gossip_node, gossip_status};
use crate::Entry;
use crate::error::Result;
use crate::ffi::support::guard::{guard, guard_err, guard_err_quick};
use crate::ffi::support::handle;
use crate::ffi::support::input::{
    SETTINGS_MAX, SHORT_TEXT_MAX, bytes, key, optional_text, out, sized_text, timeout,
};
use crate::runtime::api::node::Node;
use crate::runtime::api::rejection;
use crate::wire::value::{self, Plain};

/// Flag of gossip_share and gossip_share_plain: writes a default, which loses to every real write
/// or deletion of the key, earlier or later. Does nothing if the key has a value or was deleted.
/// A node that is not synced yet accepts the default, and writes it when it is. ttl_ms must be 0.
/// *seq is 0 unless the call has published the value.
pub const GOSSIP_SHARE_DEFAULT: u32 = 2;

/// Writes a value or a default, as the flags say.
fn share(
    node: &Node,
    key: &str,
    (type_url, value): (&str, &[u8]),
    ttl_ms: i64,
    flags: u32,
) -> Result<u64> {
    let options = set_options(ttl_ms, flags & !GOSSIP_SHARE_DEFAULT)?;
    if flags & GOSSIP_SHARE_DEFAULT == 0 {
        return node.share_encoded(key, type_url, value, options);
    }
    node.share_default_encoded(key, type_url, value, options).map(Option::unwrap_or_default)
}

/// Makes a write, and gives its sequence number to the caller.
///
/// # Safety
/// The key is as its length says, or ends with a NUL; `seq` is NULL or a place for a number.
unsafe fn write(
    node: gossip_node,
    (key, key_len): (*const c_char, usize),
    seq: *mut u64,
    write: impl FnOnce(&Node, &str) -> Result<u64>,
) -> Result<()> {
    let node = handle::get::<NodeObject>(node.id)?;
    // SAFETY: as promised by the caller.
    let number = write(&node.node, unsafe { self::key(key, key_len, false) }?)?;
    if !seq.is_null() {
        // SAFETY: as promised by the caller.
        unsafe { seq.write(number) };
    }
    Ok(())
}

/// Writes a shared value; the arguments are those of gossip_set_with. Any member may replace it,
/// and the last writer wins. flags may also have GOSSIP_SHARE_DEFAULT. See docs/shared.md.
///
/// The key has 1 to 246 bytes, and is of another space than those of gossip_set. Read with
/// GOSSIP_GET_SHARED and GOSSIP_SUB_SHARED: the member of such an entry is its writer, and its
/// sequence number the stamp that orders the writes. *seq (may be NULL) is for gossip_wait_held.
///
/// A failure changes nothing: the errors of gossip_set, GOSSIP_ERR_NOT_READY (the node is not
/// synced), GOSSIP_ERR_LIMIT (max_shared_size).
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_share(
    node: gossip_node,
    key: *const c_char,
    key_len: usize,
    type_url: *const c_char,
    value: *const c_void,
    value_len: usize,
    ttl_ms: i64,
    flags: u32,
    seq: *mut u64,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes pointers that are as their lengths say or end with a NUL, and
    // places for the results, or NULL.
    unsafe {
        guard_err_quick(errbuf, errbuf_len, || {
            let type_url = optional_text("type_url", type_url, SHORT_TEXT_MAX)?.unwrap_or("");
            let value = (type_url, bytes("value", value, value_len)?);
            write(node, (key, key_len), seq, |n, key| share(n, key, value, ttl_ms, flags))
        })
    }
}

/// Like gossip_share, for a plain value; the arguments are those of gossip_set_plain.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_share_plain(
    node: gossip_node,
    key: *const c_char,
    key_len: usize,
    value_kind: i32,
    value: *const c_void,
    value_len: usize,
    ttl_ms: i64,
    flags: u32,
    seq: *mut u64,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: as in gossip_share.
    unsafe {
        guard_err_quick(errbuf, errbuf_len, || {
            let (url, value) =
                value::try_encode(plain(value_kind, bytes("value", value, value_len)?)?)?;
            write(node, (key, key_len), seq, |n, key| share(n, key, (url, &value), ttl_ms, flags))
        })
    }
}

/// Reads a shared value into `*value` if `pick` accepts it, and warns if `pick` does not.
///
/// # Safety
/// The key is as its length says, or ends with a NUL; `value` is NULL or a place for the result.
unsafe fn read<T>(
    node: gossip_node,
    (key, key_len): (*const c_char, usize),
    value: *mut T,
    expected: &str,
    pick: impl Fn(Plain<'_>) -> Option<T>,
) -> gossip_status {
    guard(|| {
        let node = handle::get::<NodeObject>(node.id)?;
        // SAFETY: as promised by the caller.
        let (place, key) = unsafe { (out(value)?, self::key(key, key_len, false)?) };
        let pick = |entry: &Entry| pick(value::read(entry.type_url(), entry.bytes(), false));
        if let Some(found) = node.node.shared_as(key, expected, pick)? {
            place.put(found);
        }
        Ok(())
    })
}

/// Reads a feature flag: a shared value of kind GOSSIP_VALUE_BOOL, as 0 or 1. Set *value to your
/// default first. Never waits for the network.
///
/// The call keeps the default and returns GOSSIP_OK if the key has no value, or the node is not
/// synced yet. It also accepts 0, 1 and a text that spells the value, such as "false". It reports
/// any other value like gossip_shared_reject, and reads the last good value if there is one.
///
/// GOSSIP_ERR_INVALID_KEY, GOSSIP_ERR_RESERVED_KEY, GOSSIP_ERR_ID_TAKEN.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_shared_bool(
    node: gossip_node,
    key: *const c_char,
    key_len: usize,
    value: *mut i32,
) -> gossip_status {
    let pick = |plain: Plain<'_>| if let Plain::Bool(on) = plain { Some(on.into()) } else { None };
    // SAFETY: the caller passes a key as its length says or with a NUL, and a place or NULL.
    unsafe { read(node, (key, key_len), value, "a boolean", pick) }
}

/// Like gossip_shared_bool, for a number that gossip_entry_int can read.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_shared_int(
    node: gossip_node,
    key: *const c_char,
    key_len: usize,
    value: *mut i64,
) -> gossip_status {
    // SAFETY: as in gossip_shared_bool.
    unsafe { read(node, (key, key_len), value, "an integer", |plain| plain.as_int()) }
}

/// Like gossip_shared_bool, for a number that gossip_entry_double can read.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_shared_double(
    node: gossip_node,
    key: *const c_char,
    key_len: usize,
    value: *mut f64,
) -> gossip_status {
    // SAFETY: as in gossip_shared_bool.
    unsafe { read(node, (key, key_len), value, "a number", |plain| plain.as_double()) }
}

/// Deletes a shared value, whoever has written it. *seq (may be NULL) is for gossip_wait_held.
///
/// GOSSIP_ERR_NOT_FOUND (there is no such value), and the errors of gossip_share.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_unshare(
    node: gossip_node,
    key: *const c_char,
    key_len: usize,
    seq: *mut u64,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: as in gossip_share.
    unsafe {
        guard_err_quick(errbuf, errbuf_len, || write(node, (key, key_len), seq, Node::unshare))
    }
}

/// Waits until the shared values that this node holds now would survive a power failure. Without
/// this call, the node syncs its files shortly after each change, and when it leaves or closes.
///
/// timeout_ms as in gossip_wait_synced. GOSSIP_ERR_TIMEOUT, GOSSIP_ERR_NO_RESOURCES (the save has
/// failed, as on a full disk; the node retries), GOSSIP_ERR_BAD_SETTING (the node has no lasting
/// disk, or another file has taken its file's place); errbuf has the details.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_wait_saved(
    node: gossip_node,
    timeout_ms: i32,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes an errbuf with room for errbuf_len bytes, or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            handle::get::<NodeObject>(node.id)?.node.wait_saved(timeout(timeout_ms)?)
        })
    }
}

/// Reports that you ignore a shared value, because it has the wrong type or cannot be parsed.
///
/// The node warns once per version, so you can call this on every read. The dashboard and the
/// metric shared_values_rejected show the problem until the value is replaced or deleted.
///
/// - seq: that of the entry that you have read. The call does nothing if it is outdated.
/// - expected: completes "the application expects", for example "a port number".
///
/// GOSSIP_ERR_INVALID_KEY, GOSSIP_ERR_RESERVED_KEY.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_shared_reject(
    node: gossip_node,
    key: *const c_char,
    key_len: usize,
    seq: u64,
    expected: *const c_char,
    expected_len: usize,
) -> gossip_status {
    guard(|| {
        let node = handle::get::<NodeObject>(node.id)?;
        // SAFETY: the caller passes a key as its length says, or with a NUL.
        let key = unsafe { self::key(key, key_len, false) }?;
        // SAFETY: the same holds for this text.
        let expected = unsafe { sized_text("expected", expected, expected_len, SETTINGS_MAX) }?;
        rejection::reject_shared(node.node.store()?, key, seq, expected)
    })
}
