//! journals: bounded lists to which a member only appends

use std::ffi::{c_char, c_void};

use super::objects::NodeObject;
use super::state::plain;
use super::types::{EntryViews, gossip_entries, gossip_node, gossip_status};
use crate::error::Result;
use crate::ffi::support::guard::{guard_err_quick, guard_quick};
use crate::ffi::support::handle;
use crate::ffi::support::input::{SHORT_TEXT_MAX, bytes, invalid, key, member, optional_text, out};
use crate::wire::value::try_encode;

/// Appends an entry to a journal of this node: type URL and value as in gossip_set.
///
/// Members keep the newest `keep` entries, up to 65536; 0 stands for 1000. Further ones are cut
/// off, the oldest first. Only new entries are sent. Each kept entry counts as a key of this node.
/// At max_keys_per_member or max_state_size_per_member, the oldest entries are evicted early, with
/// a warning. A journal's key has at most 240 bytes. A journal and an entry under the same key do
/// not affect each other.
///
/// *position (may be NULL) receives the position of the entry, below 2^63. Follow a journal with a
/// subscription to GOSSIP_EVENT_APPENDED. Never waits for the network. Fails like gossip_set.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_append(
    node: gossip_node,
    key: *const c_char,
    key_len: usize,
    type_url: *const c_char,
    value: *const c_void,
    value_len: usize,
    keep: usize,
    position: *mut u64,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes pointers that are as their lengths say or end with a NUL, and
    // places for the results, or NULL.
    unsafe {
        guard_err_quick(errbuf, errbuf_len, || {
            let key = self::key(key, key_len, false)?;
            let type_url = optional_text("type_url", type_url, SHORT_TEXT_MAX)?.unwrap_or("");
            append(node, key, type_url, bytes("value", value, value_len)?, keep, position)
        })
    }
}

/// Like gossip_append, for a plain value: value_kind and value as in gossip_set_plain.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_append_plain(
    node: gossip_node,
    key: *const c_char,
    key_len: usize,
    value_kind: i32,
    value: *const c_void,
    value_len: usize,
    keep: usize,
    position: *mut u64,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: as in gossip_append.
    unsafe {
        guard_err_quick(errbuf, errbuf_len, || {
            let key = self::key(key, key_len, false)?;
            let value = bytes("value", value, value_len)?;
            let (type_url, value) = try_encode(plain(value_kind, value)?)?;
            append(node, key, type_url, &value, keep, position)
        })
    }
}

/// # Safety
/// `position` is NULL or points to a place for a number.
unsafe fn append(
    node: gossip_node,
    key: &str,
    type_url: &str,
    value: &[u8],
    keep: usize,
    position: *mut u64,
) -> Result<()> {
    let at = handle::get::<NodeObject>(node.id)?.node.append_encoded(key, type_url, value, keep)?;
    if !position.is_null() {
        // SAFETY: as promised by the caller.
        unsafe { position.write(at) };
    }
    Ok(())
}

/// Reads up to `max` entries of the journal of one member, oldest first, behind the position
/// `after` (0: from the beginning).
///
/// gossip_entry_seq is the position of an entry. Keep the last one to continue behind it, also
/// after a restart of this program or at another node. gossip_entry_gap shows where entries were
/// lost. After a restart of the member, the position stands for the beginning of its new journal.
/// The first call with a position of a life that this node does not know waits for the member,
/// 0.5 s at most. Reads a member that has died or left as long as its state is kept. The list is
/// empty if there is nothing new. Free *out with gossip_entries_free.
///
/// GOSSIP_ERR_INVALID_KEY.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_journal_get(
    node: gossip_node,
    member: *const c_char,
    key: *const c_char,
    key_len: usize,
    after: u64,
    max: usize,
    out: *mut *mut gossip_entries,
) -> gossip_status {
    guard_quick(|| {
        // SAFETY: the caller passes a place for the result, texts as their lengths say or with a
        // NUL, or NULL.
        let (place, member, key) =
            unsafe { (self::out(out)?, self::member(member)?, self::key(key, key_len, false)?) };
        let member = member.ok_or_else(|| invalid("the member id is NULL"))?;
        let node = handle::get::<NodeObject>(node.id)?;
        let found = node.node.read_journal_raw(member, key, after, max)?;
        place.put(gossip_entries::new(EntryViews::Many(found)));
        Ok(())
    })
}

/// Deletes a journal of this node with all its entries. *seq (may be NULL) receives the sequence
/// number of the deletion, for gossip_wait_held.
///
/// GOSSIP_ERR_NOT_FOUND (there is no such journal), and the errors of gossip_delete.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_journal_delete_seq(
    node: gossip_node,
    key: *const c_char,
    key_len: usize,
    seq: *mut u64,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes a key that is as its length says, or ends with a NUL, a place for
    // the number or NULL, and an errbuf with room for errbuf_len bytes, or NULL.
    unsafe {
        guard_err_quick(errbuf, errbuf_len, || {
            let node = handle::get::<NodeObject>(node.id)?;
            let number = node.node.delete_journal_seq(self::key(key, key_len, false)?)?;
            if !seq.is_null() {
                seq.write(number);
            }
            Ok(())
        })
    }
}
