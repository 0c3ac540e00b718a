//! events: what a queue gives and a callback is shown

use std::ffi::c_char;
use std::ptr::NonNull;
use std::sync::OnceLock;

use super::types::{
    EventTexts, gossip_entry, gossip_event, gossip_events, gossip_member, gossip_topology,
};
use crate::ffi::support::guard::guard_or;
use crate::ffi::support::text::{EMPTY, Text, give, give_bytes, give_packed};
use crate::store::events::Event;
use crate::store::export::packed;

/// An entry was set, for the first time or again.
pub const GOSSIP_EVENT_ENTRY_CHANGED: u32 = 0x1u32;
/// An entry was deleted, or its time to live is over.
pub const GOSSIP_EVENT_ENTRY_DELETED: u32 = 0x2u32;
/// A member's entry exceeds the limits of this node and is not stored here; the text says why.
pub const GOSSIP_EVENT_ENTRY_REFUSED: u32 = 0x4u32;
/// A message, which only listeners get. Its entry has the sender, the topic as its key, and the
/// value. The sequence number is the id of a request, or 0. An entry with the gap flag has no
/// value, and means that messages of this sender may be missing here.
pub const GOSSIP_EVENT_MESSAGE: u32 = 0x8u32;
/// A member has joined. Comes before its first entry.
pub const GOSSIP_EVENT_MEMBER_JOINED: u32 = 0x10u32;
/// A member does not answer and may be dead.
pub const GOSSIP_EVENT_MEMBER_SUSPECTED: u32 = 0x20u32;
/// A suspected or dead member is alive.
pub const GOSSIP_EVENT_MEMBER_ALIVE: u32 = 0x40u32;
/// The cluster has given a member up without an announcement of its own.
///
/// However late you read: if a member has come and is gone, you get both events.
pub const GOSSIP_EVENT_MEMBER_DEAD: u32 = 0x80u32;
/// A member has left.
pub const GOSSIP_EVENT_MEMBER_LEFT: u32 = 0x100u32;
/// A member has restarted: same id, new generation.
///
/// Its former process may have been present or not. If it had died or left, subscriptions without
/// this kind get GOSSIP_EVENT_MEMBER_JOINED.
pub const GOSSIP_EVENT_MEMBER_RESTARTED: u32 = 0x200u32;
/// A member's tags, name, address, seal mode or keys have changed.
pub const GOSSIP_EVENT_MEMBER_UPDATED: u32 = 0x400u32;
/// A member was banned. No events of its entries come until the ban is lifted.
pub const GOSSIP_EVENT_MEMBER_BANNED: u32 = 0x800u32;
/// A member is no longer banned. Events of its entries that have changed since the ban follow.
///
/// A subscription made during the ban gets all of them, and may get the deletion of a key that it
/// never saw.
pub const GOSSIP_EVENT_MEMBER_UNBANNED: u32 = 0x1000u32;
/// This node has removed a member's state. Comes after its last entry.
pub const GOSSIP_EVENT_MEMBER_REMOVED: u32 = 0x2000u32;
/// The node's state has changed; the text says why.
///
/// Code: GOSSIP_STATE_*.
pub const GOSSIP_EVENT_NODE_STATE: u32 = 0x10000u32;
/// This node's view is complete: it has matched the view of a synced member, or the node has
/// bootstrapped a new cluster.
///
/// Comes again after the view was lost, as by an observer without a server.
pub const GOSSIP_EVENT_SYNCED: u32 = 0x20000u32;
/// Agreement was reached, has changed its value or was lost.
///
/// Only for subscriptions of gossip_watch_subscribe. Code: GOSSIP_CONSENSUS_*. Entry: one with the
/// agreed value.
pub const GOSSIP_EVENT_CONSENSUS: u32 = 0x40000u32;
/// The set of present members has changed, and has then stayed the same for a second.
///
/// Code: the number of members, this node included. Text: 16 hex digits, the same at every member
/// that sees the same members. gossip_event_topology has the members. If you read late, you get one
/// event with the latest ones. Members that change and change back give an event too.
pub const GOSSIP_EVENT_TOPOLOGY: u32 = 0x80000u32;
/// Something is wrong that would otherwise go unnoticed; the text says what. Rate-limited.
///
/// Code: a status. Subscriptions without this kind get warnings as GOSSIP_EVENT_LOG.
pub const GOSSIP_EVENT_WARNING: u32 = 0x100000u32;
/// A log line, with target and text. See the setting log_level.
///
/// Code: GOSSIP_LOG_*. The newest 256 lines that nobody has received yet, such as those of opening,
/// go to the first subscription that wants them.
pub const GOSSIP_EVENT_LOG: u32 = 0x200000u32;
/// A member has appended an entry to a journal.
///
/// Comes once for each entry, in order. A subscription with GOSSIP_SUB_INITIAL begins with the
/// entries that exist; gossip_subscribe_queue_with continues where you stopped. The entries wait in
/// the journal, not in the queue, so a slow reader misses only what has left the journal
/// (gossip_entry_gap).
pub const GOSSIP_EVENT_APPENDED: u32 = 0x400000u32;
/// The merged value of a key has changed; see gossip_merge_queue.
///
/// The entry has the result. If there is none any more, it has no value (GOSSIP_VALUE_NONE).
pub const GOSSIP_EVENT_MERGED: u32 = 0x800000u32;
/// The condition of a gossip_watch_held or gossip_watch_node holds, or never will.
///
/// Only for subscriptions of gossip_watch_subscribe. Code: GOSSIP_OK, or the status that says why
/// not, with a text.
pub const GOSSIP_EVENT_HELD: u32 = 0x1000000u32;
/// Your program must compute parts of entries for a watch: see gossip_watch_asked.
///
/// Only for subscriptions of gossip_watch_subscribe.
pub const GOSSIP_EVENT_ASKED: u32 = 0x2000000u32;
/// The owners of some keys may have changed.
///
/// Only for subscriptions of gossip_owners_subscribe and gossip_owners_queue.
pub const GOSSIP_EVENT_OWNERS: u32 = 0x4000000u32;
/// The instances of a service have changed. The text is the name of the service.
///
/// Only for subscriptions of gossip_service_subscribe and gossip_service_queue.
pub const GOSSIP_EVENT_SERVICE: u32 = 0x8000u32;
/// This node has begun or ceased to lead; the text says why.
///
/// Only for subscriptions of gossip_watch_subscribe. Code: GOSSIP_LEADER_*. If you read late, you
/// get only the last one, so compare the term of gossip_leads.
pub const GOSSIP_EVENT_LEADER: u32 = 0x8000000u32;
/// Everything that existed when the subscription began has been reported.
///
/// Comes unrequested after GOSSIP_SUB_INITIAL.
pub const GOSSIP_EVENT_INITIAL_DONE: u32 = 0x10000000u32;
/// The last event of a subscription: its node has left, has failed or was closed, or its watch was
/// freed. Comes unrequested.
///
/// Code: GOSSIP_ERR_LEFT, _FAILED or _CLOSED. Subscriptions to GOSSIP_EVENT_WARNING or _LOG last
/// until the node is closed. A ban ends none, because it can be lifted.
pub const GOSSIP_EVENT_CLOSED: u32 = 0x20000000u32;
/// Another queue is ready: see gossip_queue_notify.
///
/// Has the tag of that call, and belongs to no node or subscription.
pub const GOSSIP_EVENT_READY: u32 = 0x40000000u32;
/// Mask: all events of entries.
pub const GOSSIP_EVENTS_ENTRIES: u32 = 0x7u32;
/// Mask: all events of members.
pub const GOSSIP_EVENTS_MEMBERS: u32 = 0x3ff0u32;
/// Mask: all events of the node itself.
pub const GOSSIP_EVENTS_NODE: u32 = 0xf0000u32;
/// Mask for gossip_watch_subscribe: the events after which gossip_watch_wait may have a result.
pub const GOSSIP_EVENTS_WAIT: u32 = 0x9050000u32;
/// Mask: entries, members and node, without warnings and log lines.
pub const GOSSIP_EVENTS_ALL: u32 = 0xfffffu32;

/// Level of a log line: a failure that the host should know of.
pub const GOSSIP_LOG_ERROR: i32 = 1;
/// Level of a log line: a problem that the node can work with.
pub const GOSSIP_LOG_WARN: i32 = 2;
/// Level of a log line: opened, joined, left.
pub const GOSSIP_LOG_INFO: i32 = 3;
/// Level of a log line: a decision of the protocol.
pub const GOSSIP_LOG_DEBUG: i32 = 4;
/// Level of a log line: a packet.
pub const GOSSIP_LOG_TRACE: i32 = 5;

/// The event for C; must not outlive `event`.
pub(super) fn show(event: &Event) -> gossip_event {
    gossip_event { event: NonNull::from(event), texts: OnceLock::new() }
}

impl gossip_event {
    fn event(&self) -> &Event {
        // SAFETY: `show` made it from an event that lives longer and does not change.
        unsafe { self.event.as_ref() }
    }

    fn texts(&self) -> &EventTexts {
        self.texts.get_or_init(|| {
            let event = self.event();
            Box::new(EventTexts {
                text: event.text.as_deref().map(Text::new),
                target: event.target.as_deref().map(Text::new),
                member: event.member.clone().map(|view| gossip_member::new(view, event.taken_at)),
                topology: event
                    .topology
                    .clone()
                    .map(|change| gossip_topology::new(change, event.taken_at)),
            })
        })
    }
}

impl gossip_events {
    /// Allocates a batch for C, which frees it with gossip_events_free.
    pub(super) fn new(events: Vec<Event>) -> *mut gossip_events {
        Box::into_raw(Box::new(gossip_events {
            shown: OnceLock::new(),
            events,
            packed: OnceLock::new(),
        }))
    }

    fn shown(&self) -> &[gossip_event] {
        // Made when first read, because bindings only read the packed bytes.
        self.shown.get_or_init(|| self.events.iter().map(show).collect())
    }
}

/// Number of events; 0 for NULL.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_events_len(events: *const gossip_events) -> usize {
    // SAFETY: the caller passes NULL or a batch of ours that was not freed.
    guard_or(0, || unsafe { events.as_ref() }.map_or(0, |batch| batch.events.len()))
}

/// The event at an index; NULL past the end. Valid as long as the batch.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_events_at(
    events: *const gossip_events,
    index: usize,
) -> *const gossip_event {
    guard_or(std::ptr::null(), || {
        // SAFETY: the caller passes NULL or a batch of ours that was not freed.
        let event = unsafe { events.as_ref() }.and_then(|batch| batch.shown().get(index));
        event.map_or(std::ptr::null(), std::ptr::from_ref)
    })
}

/// The whole batch as packed bytes, for bindings; docs/protocol/packed.md has the format. Valid as
/// long as the batch. NULL if there is no memory for them; the batch stays as it is.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_events_packed(
    events: *const gossip_events,
    len: *mut usize,
) -> *const u8 {
    guard_or(EMPTY.as_ptr(), || {
        // SAFETY: the caller passes NULL or a batch of ours that was not freed, and NULL or a place
        // for the length.
        unsafe {
            match events.as_ref() {
                Some(batch) => {
                    give_packed(&batch.packed, || packed::pack_events(&batch.events), len)
                }
                None => give_bytes(&[], len),
            }
        }
    })
}

/// Frees the batch. NULL is allowed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_events_free(events: *mut gossip_events) {
    guard_or((), || {
        if !events.is_null() {
            // SAFETY: the caller gives back a box that a call of ours handed out, and uses it no
            // more.
            drop(unsafe { Box::from_raw(events) });
        }
    });
}

/// Reads a part of an event; `neutral` for NULL.
///
/// # Safety
/// `event` is NULL or valid.
unsafe fn part<'a, T>(
    event: *const gossip_event,
    neutral: T,
    part: impl FnOnce(&'a gossip_event) -> T,
) -> T
where
    T: Copy,
{
    // SAFETY: as promised by the caller.
    guard_or(neutral, || unsafe { event.as_ref() }.map_or(neutral, part))
}

/// The kind of the event: one of GOSSIP_EVENT_*. 0 for NULL. Later versions may add kinds.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_event_kind(event: *const gossip_event) -> u32 {
    // SAFETY: the caller passes NULL or an event that lives.
    unsafe { part(event, 0, |e| e.event().kind) }
}

/// The tag given to gossip_subscribe_queue or gossip_queue_notify; in a callback, the id in the
/// gossip_sub.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_event_tag(event: *const gossip_event) -> u64 {
    // SAFETY: as in gossip_event_kind.
    unsafe { part(event, 0, |e| e.event().tag) }
}

/// The id in the gossip_node from which the event comes.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_event_node(event: *const gossip_event) -> u64 {
    // SAFETY: as in gossip_event_kind.
    unsafe { part(event, 0, |e| e.event().node) }
}

/// The id in the gossip_sub of the event.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_event_sub(event: *const gossip_event) -> u64 {
    // SAFETY: as in gossip_event_kind.
    unsafe { part(event, 0, |e| e.event().sub) }
}

/// Number of changes that the event stands for, at least 1: changes of one entry that were not
/// taken in time become one event with the latest value. A set that expired untaken counts as two.
///
/// Such an event keeps the place of its first change. So two entries may come in another order than
/// they were set in, and a lower sequence number after a higher one. docs/events.md has an example,
/// and says what a slow reader gets of members.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_event_conflated(event: *const gossip_event) -> u64 {
    // SAFETY: as in gossip_event_kind.
    unsafe { part(event, 0, |e| e.event().conflated) }
}

/// The code, for the kinds of event that have one: see GOSSIP_EVENT_NODE_STATE, _WARNING, _LOG,
/// _TOPOLOGY, _CONSENSUS, _HELD and _CLOSED, and GOSSIP_SUB_VIEW. Otherwise 0.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_event_code(event: *const gossip_event) -> i32 {
    // SAFETY: as in gossip_event_kind.
    unsafe { part(event, 0, |e| e.event().code) }
}

/// The event in words, for GOSSIP_EVENT_NODE_STATE, _WARNING, _LOG, _TOPOLOGY, _ENTRY_REFUSED,
/// _HELD and _CLOSED; otherwise empty. Never NULL. *len (may be NULL) does not count the NUL at the
/// end.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_event_text(
    event: *const gossip_event,
    len: *mut usize,
) -> *const c_char {
    // SAFETY: as in gossip_event_kind; `len` is NULL or a place for the length.
    unsafe {
        give(part(event, EMPTY, |e| e.texts().text.as_ref().map_or(EMPTY, Text::with_nul)), len)
    }
}

/// For GOSSIP_EVENT_LOG and _WARNING the part of the library that writes, for
/// GOSSIP_EVENT_ENTRY_REFUSED the key; otherwise empty. Like gossip_event_text.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_event_target(
    event: *const gossip_event,
    len: *mut usize,
) -> *const c_char {
    // SAFETY: as in gossip_event_text.
    unsafe {
        give(part(event, EMPTY, |e| e.texts().target.as_ref().map_or(EMPTY, Text::with_nul)), len)
    }
}

/// The entry; NULL if the kind has none. A deleted entry has no value (GOSSIP_VALUE_NONE). Valid as
/// long as the event.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_event_entry(event: *const gossip_event) -> *const gossip_entry {
    // SAFETY: as in gossip_event_kind.
    unsafe {
        part(event, std::ptr::null(), |e| {
            e.event().entry.as_ref().map_or(std::ptr::null(), gossip_entry::of)
        })
    }
}

/// The member; NULL if the kind has none. Valid as long as the event.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_event_member(event: *const gossip_event) -> *const gossip_member {
    // SAFETY: as in gossip_event_kind.
    unsafe {
        part(event, std::ptr::null(), |e| match e.event().member {
            // Avoids making the other texts.
            None => std::ptr::null(),
            Some(_) => e.texts().member.as_ref().map_or(std::ptr::null(), std::ptr::from_ref),
        })
    }
}

/// The present members; NULL unless the kind is GOSSIP_EVENT_TOPOLOGY. Valid as long as the event.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_event_topology(
    event: *const gossip_event,
) -> *const gossip_topology {
    // SAFETY: as in gossip_event_kind.
    unsafe {
        part(event, std::ptr::null(), |e| match e.event().topology {
            // Avoids making the other texts.
            None => std::ptr::null(),
            Some(_) => e.texts().topology.as_ref().map_or(std::ptr::null(), std::ptr::from_ref),
        })
    }
}
