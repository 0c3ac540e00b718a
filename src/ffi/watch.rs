//! watches: conditions of the node, consensus, and proof that members hold an entry

use std::ffi::{c_char, c_void};
use std::sync::Arc;

use super::node::goal;
use super::objects::{NodeObject, WatchObject};
use super::sub::{subscribe_callback, subscribe_queue};
use super::types::{
    EntryViews, gossip_drop_fn, gossip_entries, gossip_event_fn, gossip_node, gossip_queue,
    gossip_status, gossip_sub, gossip_watch,
};
use crate::error::{Result, Status};
use crate::ffi::support::guard::{guard, guard_err};
use crate::ffi::support::handle;
use crate::ffi::support::input::{
    self, SHORT_TEXT_MAX, bytes, invalid, key, optional_text, out, tag, timeout,
};
use crate::model::Holders;
use crate::model::event::kind;
use crate::runtime::api::watch::{self, Watch};
use crate::runtime::host::clock;
use crate::store::consensus::{KeyPart, Part, Voters};
use crate::store::events::hub::Filter;
use crate::store::goal::Goal;

/// Value of `field` in gossip_watch_consensus and gossip_watch_key: your program computes the part
/// that must agree; see gossip_watch_asked.
const COMPUTED: &str = "?";

/// Value of `holders` in gossip_watch_held: all members that are present when the wait ends, and at
/// least GOSSIP_HELD_MAJORITY.
pub const GOSSIP_HELD_ALL: i32 = 0;
/// Value of `holders` in gossip_watch_held: more than half of the present members, and a member on
/// more than half of the hosts, including silent hosts. Only one side of a partition can have that.
pub const GOSSIP_HELD_MAJORITY: i32 = -1;
/// Value of `holders` in gossip_watch_held: all members that are present when the wait ends,
/// however few. A node that is cut off soon needs only itself.
pub const GOSSIP_HELD_PRESENT: i32 = -2;
/// Flag for gossip_watch_wait: waits for the next agreement, one whose entry no gossip_watch_wait
/// for this watch has returned yet. Members agree on another value then, or again.
pub const GOSSIP_WATCH_NEXT: u32 = 1;
/// Flag for gossip_watch_wait: does not explain a timeout, which takes long in a large cluster. For
/// all calls of a loop but the last.
pub const GOSSIP_WATCH_BRIEF: u32 = 2;
/// Code of GOSSIP_EVENT_CONSENSUS: all members agree, and did not before.
pub const GOSSIP_CONSENSUS_REACHED: i32 = 1;
/// Code of GOSSIP_EVENT_CONSENSUS: all members agree on another value than before.
pub const GOSSIP_CONSENSUS_CHANGED: i32 = 2;
/// Code of GOSSIP_EVENT_CONSENSUS: the members do not agree any more.
pub const GOSSIP_CONSENSUS_LOST: i32 = 3;

/// Reads a key and the part of its value that must agree.
///
/// # Safety
///
/// The texts are NULL, have the given length, or end with a NUL.
unsafe fn key_part(key: *const c_char, key_len: usize, field: *const c_char) -> Result<KeyPart> {
    // SAFETY: as promised by the caller.
    let (key, field) = unsafe {
        (self::key(key, key_len, false)?, optional_text("the field", field, SHORT_TEXT_MAX)?)
    };
    let part = match field {
        None | Some("") => Part::Whole,
        Some(COMPUTED) => Part::Host,
        Some(path) => watch::field(path)?,
    };
    Ok(KeyPart { key: key.to_owned(), part })
}

/// Adds the object of a watch that `make` starts with the watch's id.
pub(super) fn add(
    node: gossip_node,
    make: impl FnOnce(&NodeObject, u64) -> Result<Watch>,
) -> Result<u64> {
    let object = handle::get::<NodeObject>(node.id)?;
    let id = handle::reserve::<WatchObject>()?;
    match make(&object, id) {
        Ok(watch) => {
            handle::fill(id, WatchObject { node: node.id, watch, began: clock::now() });
            Ok(id)
        }
        Err(error) => {
            handle::cancel::<WatchObject>(id);
            Err(error)
        }
    }
}

/// Watches until a condition of the node holds. Unlike gossip_wait_synced and its kin, a watch
/// has events, and can be waited for in several calls.
///
/// - wait: one of GOSSIP_WAIT_*.
/// - number: as that constant says; otherwise ignored.
/// - name: the topic for GOSSIP_WAIT_ORDERED; otherwise NULL.
///
/// The first result stays until the node is closed, even if the condition ends again.
/// GOSSIP_EVENT_HELD reports a result that comes after the subscription, so subscribe first.
///
/// GOSSIP_ERR_TIMEOUT always means "not yet". So a watch for GOSSIP_WAIT_LEFT ends with
/// GOSSIP_ERR_LEFT if too few members acknowledge within leave_timeout. It does not make the node
/// leave: call gossip_leave_nowait.
///
/// Free the watch with gossip_watch_free. GOSSIP_ERR_INVALID_ARGUMENT.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_watch_node(
    node: gossip_node,
    wait: i32,
    number: u64,
    name: *const c_char,
    out: *mut gossip_watch,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes a C string or NULL, a place for the result, and an errbuf with room
    // for errbuf_len bytes, or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let (place, goal) = (self::out(out)?, goal(wait, number)?);
            let topic = match goal {
                Goal::Ordered => Some(input::text("name", name, SHORT_TEXT_MAX)?),
                _ if name.is_null() => None,
                _ => return Err(invalid("this wait takes no name; pass NULL")),
            };
            let id = add(node, |object, id| object.node.watch_goal(id, goal, topic))?;
            place.put(gossip_watch { id });
            Ok(())
        })
    }
}

/// Watches whether all members agree on the value under a key, or on a part of it.
///
/// Alive and suspected members count, this node included; leaving and banned members do not. All
/// that count must have the entry. The result is what this node sees at one moment; another member
/// may see another result, and any member may change its value right after. A watch costs nothing
/// while nothing changes.
///
/// - key: the key; NULL for the topology: all members see the same members as this node.
/// - field: NULL for the whole value: type and bytes, but JSON compares by value. A path of field
///   numbers, such as "1.3", for a field of a protobuf message: field 3 of the message in field 1.
///   Plain values except JSON have field 1. Fields agree only if they are equal under every schema;
///   see docs/agreement.md. "?" if your program computes the part; see gossip_watch_asked.
/// - members_min: there is no agreement between fewer members.
/// - tag: only members with this tag count, as "role=web"; NULL or "" for all.
///
/// Free the watch with gossip_watch_free. GOSSIP_ERR_INVALID_ARGUMENT, GOSSIP_ERR_INVALID_KEY.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_watch_consensus(
    node: gossip_node,
    key: *const c_char,
    key_len: usize,
    field: *const c_char,
    members_min: usize,
    tag: *const c_char,
    out: *mut gossip_watch,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes texts as their lengths say or with a NUL, or NULL, a place for the
    // result, and an errbuf with room for errbuf_len bytes, or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let place = self::out(out)?;
            let key = if key.is_null() { None } else { Some(key_part(key, key_len, field)?) };
            let tag = self::tag(tag)?.map(|tag| {
                let pair = tag.split_once('=').map(|(name, value)| (name.into(), value.into()));
                pair.ok_or_else(|| invalid("the tag has no \"=\"; write it as \"role=web\""))
            });
            let voters = Voters { min: members_min, tag: tag.transpose()? };
            let id = add(node, |object, id| object.node.watch_consensus(id, voters, key))?;
            place.put(gossip_watch { id });
            Ok(())
        })
    }
}

/// Adds a key to a watch for consensus: the values or parts under all its keys must be the same.
///
/// key and field as in gossip_watch_consensus. Add all keys before you wait or subscribe. For
/// example, a field of your own message must equal the field "1" of "cluster:topology".
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_watch_key(
    watch: gossip_watch,
    key: *const c_char,
    key_len: usize,
    field: *const c_char,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: as in gossip_watch_consensus.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let key = key_part(key, key_len, field)?;
            let (object, node) = find(watch)?;
            object.watch.check()?.add_key(node.node.store()?, clock::now(), key);
            Ok(())
        })
    }
}

pub(super) fn find(watch: gossip_watch) -> Result<(Arc<WatchObject>, Arc<NodeObject>)> {
    let object = handle::get::<WatchObject>(watch.id)?;
    let node = handle::get::<NodeObject>(object.node)?;
    Ok((object, node))
}

/// The members that must hold an entry.
///
/// # Safety
///
/// `members` is NULL or points to `len` bytes.
unsafe fn holders(count: i32, members: *const c_void, len: usize) -> Result<Holders> {
    if members.is_null() {
        return match count {
            GOSSIP_HELD_ALL => Ok(Holders::All),
            GOSSIP_HELD_MAJORITY => Ok(Holders::Majority),
            GOSSIP_HELD_PRESENT => Ok(Holders::Present),
            1.. => Ok(Holders::Count(count.unsigned_abs() as usize)),
            _ => Err(invalid(format!("holders is {count}; use a number or one of GOSSIP_HELD_*"))),
        };
    }
    // SAFETY: as promised by the caller.
    let bytes = unsafe { bytes("the member ids", members, len) }?;
    let text = std::str::from_utf8(bytes).map_err(|_| invalid("the member ids are not UTF-8"))?;
    match text.strip_suffix('\0') {
        Some(ids) if count == GOSSIP_HELD_ALL => {
            Ok(Holders::Members(ids.split('\0').map(str::to_owned).collect()))
        }
        Some(_) => Err(invalid("with member ids, holders must be GOSSIP_HELD_ALL")),
        None if text.is_empty() => Err(invalid("the list of holders is empty; name a member")),
        None => Err(invalid("each member id must end with a NUL, which counts in members_len")),
    }
}

/// Watches until members are proven to hold an entry of this node, or a newer version of it.
///
/// - seq: the sequence number from gossip_set_with, gossip_delete_seq or gossip_journal_delete_seq,
///   or the position from gossip_append.
/// - holders: a number of members, this node included, or one of GOSSIP_HELD_....
/// - members: NULL, or the ids of the members that must hold it: each ends with a NUL, members_len
///   bytes in all. holders is GOSSIP_HELD_ALL then.
///
/// The proof costs small packets to members that have not acknowledged the entry anyway. A member
/// whose limits refuse the entry is no holder: the watch ends with GOSSIP_ERR_LIMIT if the others
/// are too few.
///
/// Free the watch with gossip_watch_free. GOSSIP_ERR_INVALID_ARGUMENT (also if this node has not
/// written seq).
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_watch_held(
    node: gossip_node,
    seq: u64,
    holders: i32,
    members: *const c_void,
    members_len: usize,
    out: *mut gossip_watch,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: as in gossip_watch_consensus.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let place = self::out(out)?;
            let holders = self::holders(holders, members, members_len)?;
            let id = add(node, |object, id| object.node.watch_held(id, seq, holders))?;
            place.put(gossip_watch { id });
            Ok(())
        })
    }
}

/// Waits until a watched condition holds.
///
/// - flags: 0, or any of GOSSIP_WATCH_NEXT and GOSSIP_WATCH_BRIEF.
/// - entries: receives a list with one entry that has the agreed value: this node's own if it
///   counts. Empty for other watches than those for consensus. May be NULL; otherwise free it with
///   gossip_entries_free.
///
/// GOSSIP_ERR_TIMEOUT: errbuf names the members that disagree, lack the key, or are not proven to
/// hold the entry. For gossip_watch_node it names what is missing, and what the seeds
/// answer. With a timeout_ms of 0 you learn the present state. At once: GOSSIP_ERR_LEFT,
/// GOSSIP_ERR_BANNED or GOSSIP_ERR_FAILED if the node is in that state, GOSSIP_ERR_NOT_FOUND (a
/// member that must hold the entry is unknown, banned or has left), GOSSIP_ERR_LIMIT (the cluster
/// is larger than topology_members), GOSSIP_ERR_WOULD_DEADLOCK (in a callback of the node, if other
/// callbacks compute parts for this watch). A watch for GOSSIP_WAIT_LEFT goes on while the node
/// leaves or is banned.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_watch_wait(
    watch: gossip_watch,
    flags: u32,
    timeout_ms: i32,
    entries: *mut *mut gossip_entries,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes places for the results, or NULL, and an errbuf with room for
    // errbuf_len bytes, or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let (object, node) = find(watch)?;
            let flags = input::flags(flags, GOSSIP_WATCH_NEXT | GOSSIP_WATCH_BRIEF)?;
            let next = flags & GOSSIP_WATCH_NEXT != 0;
            let explains = flags & GOSSIP_WATCH_BRIEF == 0 && !errbuf.is_null();
            let waited = node.node.wait_watch(&object.watch, next, timeout(timeout_ms)?);
            let (round, entry) = match waited {
                Err(error) if error.status() == Status::Timeout && explains => {
                    let age = clock::now().since(object.began);
                    node.node.explain_watch(&object.watch, next, Some(age))?
                }
                result => result?,
            };
            if let Ok(place) = out(entries) {
                object.watch.note_read(round);
                place.put(gossip_entries::new(entry.into()));
            }
            Ok(())
        })
    }
}

/// Reads the entries whose part your program must compute, for a watch with the field "?". Answer
/// each with gossip_watch_answer. Free *out with gossip_entries_free.
///
/// GOSSIP_EVENT_ASKED reports that there are some.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_watch_asked(
    watch: gossip_watch,
    out: *mut *mut gossip_entries,
) -> gossip_status {
    guard(|| {
        // SAFETY: the caller passes NULL or a place for the result.
        let place = unsafe { self::out(out) }?;
        let asked = find(watch)?.0.watch.check()?.asked(clock::now());
        place.put(gossip_entries::new(EntryViews::Many(asked)));
        Ok(())
    })
}

/// Answers with the part of an entry that must agree, as any bytes.
///
/// The entry is the one at `index` of `asked`, a list from gossip_watch_asked. NULL as `part`: the
/// entry has no such part, which prevents agreement. Does nothing if the entry has changed
/// meanwhile.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_watch_answer(
    watch: gossip_watch,
    asked: *const gossip_entries,
    index: usize,
    part: *const c_void,
    part_len: usize,
) -> gossip_status {
    guard(|| {
        // SAFETY: the caller passes a list that was not freed, and part_len bytes, or NULL.
        let (list, part) = unsafe {
            let part = if part.is_null() { None } else { Some(bytes("part", part, part_len)?) };
            (asked.as_ref(), part)
        };
        let view = list.and_then(|list| list.views().get(index));
        let view = view.ok_or_else(|| invalid("there is no entry at that index"))?;
        let (object, node) = find(watch)?;
        object.watch.check()?.answer(node.node.store()?, &view.entry, part);
        Ok(())
    })
}

/// The events of a watch.
fn filter(watch: gossip_watch, kinds: u32) -> Result<Filter> {
    match kinds & !(kind::WATCH | kind::NODE_STATE) {
        0 if kinds != 0 => Ok(watch::events(watch.id, kinds)),
        _ => Err(invalid(
            "a watch supports only the events CONSENSUS, HELD, ASKED, LEADER and NODE_STATE",
        )),
    }
}

/// Completes a subscription to a watch of the node with this id.
fn begin(node: u64, watch: gossip_watch) {
    let Ok(node) = handle::get::<NodeObject>(node) else { return };
    let Ok(store) = node.node.store() else { return };
    match handle::get::<WatchObject>(watch.id) {
        Ok(object) => {
            // The first event may have come before the subscription.
            if let Ok(check) = object.watch.check() {
                check.ask_again(store);
            }
        }
        // Freed meanwhile, maybe before the subscription was there to be ended.
        Err(_) => store.end_watch(watch.id),
    }
}

/// Subscribes a callback to the events of a watch. The other arguments are as in gossip_subscribe.
///
/// kinds: GOSSIP_EVENT_CONSENSUS, GOSSIP_EVENT_HELD, GOSSIP_EVENT_ASKED and GOSSIP_EVENT_LEADER;
/// also GOSSIP_EVENT_NODE_STATE, because a watch ends early if its node leaves. GOSSIP_EVENTS_WAIT
/// has all that a wait needs. Only changes from now on are reported: read the present state after
/// this call. GOSSIP_ERR_INVALID_ARGUMENT.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_watch_subscribe(
    watch: gossip_watch,
    kinds: u32,
    r#fn: gossip_event_fn,
    user: *mut c_void,
    drop: gossip_drop_fn,
    out: *mut gossip_sub,
) -> gossip_status {
    guard(|| {
        // SAFETY: the caller passes NULL or a place for the result.
        let place = unsafe { self::out(out) }?;
        let node = handle::get::<WatchObject>(watch.id)?.node;
        place.put(subscribe_callback(node, filter(watch, kinds)?, r#fn, user, drop)?);
        begin(node, watch);
        Ok(())
    })
}

/// Subscribes a queue to the events of a watch, as gossip_watch_subscribe; each event carries
/// `tag`. The queue holds only the latest event of each kind.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_watch_subscribe_queue(
    watch: gossip_watch,
    kinds: u32,
    queue: gossip_queue,
    tag: u64,
    out: *mut gossip_sub,
) -> gossip_status {
    guard(|| {
        // SAFETY: the caller passes NULL or a place for the result.
        let place = unsafe { self::out(out) }?;
        let node = handle::get::<WatchObject>(watch.id)?.node;
        place.put(subscribe_queue(gossip_node { id: node }, filter(watch, kinds)?, queue, tag)?);
        begin(node, watch);
        Ok(())
    })
}

/// Frees a watch, also after its node was closed. Calls that wait for it fail with
/// GOSSIP_ERR_CLOSED. Its subscriptions get GOSSIP_CONSENSUS_LOST, or
/// GOSSIP_EVENT_HELD if it had no result, and then end with GOSSIP_EVENT_CLOSED. Their memory stays
/// until gossip_unsubscribe or the node's end.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_watch_free(watch: gossip_watch) -> gossip_status {
    guard(|| {
        let object = handle::remove::<WatchObject>(watch.id)?;
        if let Ok(node) = handle::get::<NodeObject>(object.node) {
            node.node.end_watch(&object.watch);
        }
        Ok(())
    })
}

/// Waits until members are proven to hold an entry of this node: gossip_watch_held and
/// gossip_watch_wait in one call, with their arguments and errors.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_wait_held(
    node: gossip_node,
    seq: u64,
    holders: i32,
    members: *const c_void,
    members_len: usize,
    timeout_ms: i32,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: as in gossip_watch_consensus.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let (holders, timeout) =
                (self::holders(holders, members, members_len)?, timeout(timeout_ms)?);
            handle::get::<NodeObject>(node.id)?.node.wait_held(seq, holders, timeout)
        })
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::config::Config;
    use crate::model::event;
    use crate::runtime::api::node::Node;
    use crate::store::events::queue::Queue;

    #[test]
    fn watch_freed_during_a_subscribe_ends_the_subscription() {
        let node = Node::open(&Config::new().bind("127.0.0.1:0")).unwrap();
        let node_id = handle::insert(NodeObject::new(node.clone())).unwrap();
        let key = KeyPart { key: "k".into(), part: Part::Whole };
        let start =
            |object: &NodeObject, id| object.node.watch_consensus(id, Voters::default(), Some(key));
        let watch = gossip_watch { id: add(gossip_node { id: node_id }, start).unwrap() };
        let filter = filter(watch, kind::CONSENSUS).unwrap();
        // Another thread frees the watch before the subscription is there.
        assert_eq!(gossip_watch_free(watch), 0);
        let queue = Queue::new(0);
        node.subscribe_queue(filter, &queue, 1, 0).unwrap();
        begin(node_id, watch);
        let events = queue.take(1, Some(Duration::from_secs(60)), &clock::now).unwrap();
        assert_eq!(events[0].kind, event::kind::CLOSED);
        handle::remove::<NodeObject>(node_id).unwrap();
        node.close().unwrap();
    }
}
