//! merged values: one result for the values of all members under a key

use std::ffi::c_char;

use super::objects::NodeObject;
use super::sub::subscribe_queue;
use super::types::{
    EntryViews, gossip_entries, gossip_node, gossip_queue, gossip_status, gossip_sub,
};
use crate::error::Result;
use crate::ffi::support::guard::{guard_err, guard_quick};
use crate::ffi::support::handle;
use crate::ffi::support::input::{invalid, key, out};
use crate::model::event::kind;
use crate::runtime::host::clock;
use crate::store::events::hub::{Filter, Subject};
use crate::store::merge::Merge;

/// Merges lists: every distinct item of the members' JSON lists, as a JSON list. A text, number or
/// boolean counts as a list of one item. Items compare by value: 1 equals 1.0, and the order of
/// names does not count.
pub const GOSSIP_MERGE_UNION: i32 = 1;
/// Merges numbers: the highest one. The numeric kinds skip all but finite numbers, and warn.
pub const GOSSIP_MERGE_MAX: i32 = 2;
/// Merges numbers: the lowest one.
pub const GOSSIP_MERGE_MIN: i32 = 3;
/// Merges numbers: their sum. It is an exact integer if all of them are whole and it fits in 64
/// bits, and otherwise a floating-point number.
pub const GOSSIP_MERGE_SUM: i32 = 4;
/// Merges numbers: the number of members that have one.
pub const GOSSIP_MERGE_COUNT: i32 = 5;
/// Merges versions, as "1.12.3" or "1.13.0-rc.1": the lowest one by Semantic Versioning, which all
/// members support. There is no result until every present member has set a version. A warning
/// names a value that is no version.
pub const GOSSIP_MERGE_VERSION: i32 = 6;
/// Merges finite numbers, integer or floating-point: the highest one, as a floating-point number.
pub const GOSSIP_MERGE_MAX_REAL: i32 = 7;
/// Merges finite numbers, integer or floating-point: the lowest one, as a floating-point number.
pub const GOSSIP_MERGE_MIN_REAL: i32 = 8;
/// Merges finite numbers, integer or floating-point: their sum, as a floating-point number. It is
/// rounded only once, so all nodes get the same result.
pub const GOSSIP_MERGE_SUM_REAL: i32 = 9;

fn merge(number: i32) -> Result<Merge> {
    let index = usize::try_from(number).ok().and_then(|number| number.checked_sub(1));
    let found = index.and_then(|index| Merge::ALL.into_iter().chain(Merge::REAL).nth(index));
    found.ok_or_else(|| invalid(format!("{number} is not a valid GOSSIP_MERGE_* constant")))
}

/// Merges the values that all present members have under a key. `merge` is one of GOSSIP_MERGE_*.
///
/// The result is an entry of this node. The list is empty if there is no result: the node is not
/// synced, or no member has a value that can be merged so. Other values are skipped, with a warning
/// except in a union. Free *out with gossip_entries_free.
///
/// GOSSIP_ERR_INVALID_KEY.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_merge(
    node: gossip_node,
    key: *const c_char,
    key_len: usize,
    merge: i32,
    out: *mut *mut gossip_entries,
) -> gossip_status {
    guard_quick(|| {
        // SAFETY: the caller passes a place for the result and a key as its length says or with a
        // NUL, or NULL.
        let (place, key) = unsafe { (self::out(out)?, self::key(key, key_len, false)?) };
        let node = handle::get::<NodeObject>(node.id)?;
        let found = node.node.current_store(false)?.merged(clock::now(), key, self::merge(merge)?);
        place.put(gossip_entries::new(EntryViews::from(found)));
        Ok(())
    })
}

/// Subscribes a queue to the result of gossip_merge: the present one, then each that differs from
/// the one before.
///
/// Results come as GOSSIP_EVENT_MERGED, which carries `tag`. Its entry is deleted if there is no
/// result, as while the node is not synced. GOSSIP_EVENT_INITIAL_DONE follows the first one. Values
/// of members that depart fall out. Each change costs a look-up, however many members there are.
///
/// GOSSIP_ERR_INVALID_ARGUMENT, GOSSIP_ERR_INVALID_KEY, GOSSIP_ERR_CLOSED (node or queue); errbuf
/// has the details.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_merge_queue(
    node: gossip_node,
    key: *const c_char,
    key_len: usize,
    merge: i32,
    queue: gossip_queue,
    tag: u64,
    out: *mut gossip_sub,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes places for the results and a key as its length says or with a NUL,
    // or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let (place, key) = (self::out(out)?, self::key(key, key_len, false)?);
            let filter = Filter {
                kinds: kind::MERGED,
                key: Some(key.to_owned()),
                initial: true,
                subject: Subject::Merged(self::merge(merge)?),
                ..Filter::default()
            };
            place.put(subscribe_queue(node, filter, queue, tag)?);
            Ok(())
        })
    }
}
