//! shared values: they belong to the cluster, and stay when their writer is gone

use std::ffi::{c_char, c_void};

use super::objects::NodeObject;
use super::state::{plain, set_options};
use super::types::{gossip_node, gossip_status};
use crate::error::Result;
use crate::ffi::support::guard::guard_err_quick;
use crate::ffi::support::handle;
use crate::ffi::support::input::{SHORT_TEXT_MAX, bytes, key, optional_text};
use crate::runtime::api::node::Node;
use crate::wire::value;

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
/// and the last writer wins. docs/shared.md has the rules.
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
            let (value, options) = (bytes("value", value, value_len)?, set_options(ttl_ms, flags)?);
            write(node, (key, key_len), seq, |n, key| {
                n.share_encoded(key, type_url, value, options)
            })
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
            let (url, value) = value::encode(plain(value_kind, bytes("value", value, value_len)?)?);
            let options = set_options(ttl_ms, flags)?;
            write(node, (key, key_len), seq, |n, key| n.share_encoded(key, url, &value, options))
        })
    }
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
