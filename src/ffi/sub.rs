//! subscriptions: each has one sink, a queue or a callback

use std::collections::BTreeMap;
use std::ffi::{c_char, c_void};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use super::events::{
    GOSSIP_EVENT_APPENDED, GOSSIP_EVENT_LOG, GOSSIP_EVENT_WARNING, GOSSIP_EVENTS_ALL, show,
};
use super::objects::{NodeObject, QueueObject, SubObject};
use super::types::{
    gossip_drop_fn, gossip_event, gossip_event_fn, gossip_node, gossip_queue, gossip_status,
    gossip_sub,
};
use crate::error::{Error, Result, Status};
use crate::ffi::support::guard::{guard, guard_err};
use crate::ffi::support::handle;
use crate::ffi::support::input::{SETTINGS_MAX, flags, invalid, key, member, optional_text, out};
use crate::model::event::kind;
use crate::store::events::Event;
use crate::store::events::hub::{Filter, Subject};

/// Flag of a subscription: begin with everything that exists, as events of joined members (banned
/// ones too) and changed entries, followed by GOSSIP_EVENT_INITIAL_DONE. No change is lost or
/// repeated. Entries of a member that is not present come only if it returns.
pub const GOSSIP_SUB_INITIAL: u32 = 1u32;
/// Flag of a subscription: leave out the node's own entries and membership.
pub const GOSSIP_SUB_NO_SELF: u32 = 2u32;
/// Flag of a subscription: the key is a prefix.
pub const GOSSIP_SUB_PREFIX: u32 = 4u32;
/// Flag of a subscription: a view, whose events of entries add up to what gossip_get returns.
///
/// An entry also goes when its owner dies, leaves, is banned or restarts, and comes back with the
/// owner. Implies GOSSIP_SUB_INITIAL, GOSSIP_EVENT_ENTRY_CHANGED and GOSSIP_EVENT_ENTRY_DELETED.
/// The code of these events is GOSSIP_VIEW_*.
pub const GOSSIP_SUB_VIEW: u32 = 8u32;
/// Flag of a subscription: the entries are the shared values; see gossip_share. A key has one row,
/// whoever writes it. Takes no member and no GOSSIP_SUB_NO_SELF. Of the other kinds of event, only
/// those of the node come.
pub const GOSSIP_SUB_SHARED: u32 = 16u32;

/// Code of GOSSIP_EVENT_ENTRY_CHANGED in a view: the entry is new, or its owner is back.
pub const GOSSIP_VIEW_ADDED: i32 = 1;
/// Code of GOSSIP_EVENT_ENTRY_CHANGED in a view: the entry replaces the one of the same member id
/// and key.
pub const GOSSIP_VIEW_CHANGED: i32 = 2;
/// Code of GOSSIP_EVENT_ENTRY_DELETED in a view: the entry is gone. The event has the last one that
/// was delivered, with its value.
pub const GOSSIP_VIEW_REMOVED: i32 = 3;

/// The id of a subscription that is being made; given up unless [`NewSub::keep`] is called.
struct NewSub(Option<u64>);

impl NewSub {
    /// Makes the id before the subscription, because the first event may carry it before the call
    /// returns.
    fn new(node: u64, queue: u64) -> Result<NewSub> {
        let id = handle::insert(SubObject { node, queue })?;
        Ok(NewSub(Some(id)))
    }

    fn id(&self) -> u64 {
        self.0.unwrap_or(0)
    }

    fn keep(mut self) -> gossip_sub {
        gossip_sub { id: self.0.take().unwrap_or(0) }
    }
}

impl Drop for NewSub {
    fn drop(&mut self) {
        if let Some(id) = self.0 {
            SubObject::forget(id);
        }
    }
}

/// Reads the arguments of a subscription.
///
/// # Safety
///
/// The texts are NULL, have the given length, or end with a NUL.
unsafe fn filter(
    kinds: u32,
    member: *const c_char,
    key: *const c_char,
    key_len: usize,
    flags: u32,
) -> Result<Filter> {
    // The masks GOSSIP_EVENTS_NODE and GOSSIP_EVENTS_ALL have the bit of CONSENSUS too.
    if kinds & (kind::HELD | kind::ASKED) != 0 || kinds & kind::NODE == kind::CONSENSUS {
        let text = "consensus and delivery events come only from their own watch; subscribe to \
                    that watch instead";
        return Err(invalid(text));
    }
    // Masks include kinds of later versions; INITIAL_DONE and CLOSED cannot be requested.
    let known = GOSSIP_EVENTS_ALL | GOSSIP_EVENT_WARNING | GOSSIP_EVENT_LOG | GOSSIP_EVENT_APPENDED;
    let unknown = kinds & !known;
    if unknown != 0 {
        return Err(invalid(format!("0x{unknown:x} is not an event kind that can be requested")));
    }
    let kinds = kinds & kind::VALID;
    if kinds == 0 {
        return Err(invalid("no event kind was requested"));
    }
    let known = GOSSIP_SUB_INITIAL | GOSSIP_SUB_NO_SELF | GOSSIP_SUB_PREFIX | GOSSIP_SUB_VIEW;
    let flags = self::flags(flags, known | GOSSIP_SUB_SHARED)?;
    let prefix = flags & GOSSIP_SUB_PREFIX != 0;
    // SAFETY: as promised by the caller.
    let (member, key) = unsafe {
        let key = if key.is_null() { None } else { Some(self::key(key, key_len, prefix)?) };
        (self::member(member)?, key)
    };
    let filter = Filter {
        kinds,
        member: member.map(str::to_owned),
        key: key.map(str::to_owned),
        prefix,
        initial: flags & GOSSIP_SUB_INITIAL != 0,
        no_self: flags & GOSSIP_SUB_NO_SELF != 0,
        view: flags & GOSSIP_SUB_VIEW != 0,
        subject: if flags & GOSSIP_SUB_SHARED != 0 { Subject::Shared } else { Subject::Cluster },
        ..Filter::default()
    };
    filter.check().map(|()| filter)
}

/// Subscribes a callback to events of a node.
///
/// - kinds: the kinds of event, one or more of GOSSIP_EVENT_*.
/// - member: only events about the member with this id; NULL for all members.
/// - key: only events of entries under this key, or with GOSSIP_SUB_PREFIX under keys that begin
///   with it; NULL for all keys. Reserved keys, which begin with "cluster:", need a key that begins
///   so.
/// - flags: GOSSIP_SUB_*.
/// - user: handed to `fn` and `drop`.
/// - drop: called once, after the last call of `fn`, when the subscription or its node has ended.
///   May be NULL. Not called if this function fails.
///
/// `fn` may run before this function returns. If changes come faster than `fn` returns, those of
/// one entry or member become one event. Managed runtimes should use a queue.
///
/// GOSSIP_ERR_INVALID_ARGUMENT, GOSSIP_ERR_INVALID_KEY.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_subscribe(
    node: gossip_node,
    kinds: u32,
    member: *const c_char,
    key: *const c_char,
    key_len: usize,
    flags: u32,
    r#fn: gossip_event_fn,
    user: *mut c_void,
    drop: gossip_drop_fn,
    out: *mut gossip_sub,
) -> gossip_status {
    guard(|| {
        // SAFETY: the caller passes a place for the result, texts as their lengths say or with a
        // NUL, or NULL.
        let (place, filter) =
            unsafe { (self::out(out)?, filter(kinds, member, key, key_len, flags)?) };
        place.put(subscribe_callback(node.id, filter, r#fn, user, drop)?);
        Ok(())
    })
}

/// Subscribes a host's function to events of the node with this id.
pub(super) fn subscribe_callback(
    node: u64,
    filter: Filter,
    call: gossip_event_fn,
    user: *mut c_void,
    drop: gossip_drop_fn,
) -> Result<gossip_sub> {
    let call = call.ok_or_else(|| invalid("the callback is NULL"))?;
    let object = handle::get::<NodeObject>(node)?;
    let new_sub = NewSub::new(node, 0)?;
    object.subs.lock().insert(new_sub.id());

    let taken = Arc::new(AtomicBool::new(true));
    let mut callback = HostCallback { call, user, drop, sub: new_sub.id(), taken: taken.clone() };
    let subscribed = object.node.subscribe_raw_callback(
        filter,
        new_sub.id(),
        Box::new(move |event| callback.run(event)),
    );
    if let Err((error, callback)) = subscribed {
        taken.store(false, Ordering::Release);
        std::mem::drop(callback);
        return Err(error);
    }
    Ok(new_sub.keep())
}

/// A host's function with its user pointer.
struct HostCallback {
    call: unsafe extern "C" fn(*mut c_void, *const gossip_event),
    user: *mut c_void,
    drop: gossip_drop_fn,
    /// The subscription, whose id ends when this is dropped, so that calls can wait for that.
    sub: u64,
    /// False if subscribing failed, so that the host still owns the user pointer.
    taken: Arc<AtomicBool>,
}

// SAFETY: by the contract of gossip_subscribe the library's threads call the functions, one call at
// a time, so `user` must be fit for that.
unsafe impl Send for HostCallback {}

impl HostCallback {
    fn run(&mut self, event: &Event) {
        let shown = show(event);
        // SAFETY: the host's function and pointer are valid until `drop` is called; the event is
        // valid until this returns.
        unsafe { (self.call)(self.user, &raw const shown) };
    }
}

impl Drop for HostCallback {
    fn drop(&mut self) {
        if !self.taken.load(Ordering::Acquire) {
            return;
        }
        if let Some(drop) = self.drop {
            // SAFETY: the host's function and pointer; called once, because this is dropped once,
            // after the last `call`.
            unsafe { drop(self.user) };
        }
        SubObject::forget(self.sub);
    }
}

/// Subscribes a queue to events of a node. kinds, member, key and flags as in gossip_subscribe;
/// each event carries `tag`.
///
/// The queue holds at most one event for each entry and four for each member, so it never outgrows
/// the state, and no latest value is lost. Of keys that came and went unread, and that the node has
/// forgotten, it keeps 1,024. Each subscription costs time at every set that it wants, also if
/// nobody takes its events: end those that you do not read any more.
///
/// GOSSIP_ERR_INVALID_ARGUMENT, GOSSIP_ERR_INVALID_KEY, GOSSIP_ERR_CLOSED (node or queue).
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_subscribe_queue(
    node: gossip_node,
    kinds: u32,
    member: *const c_char,
    key: *const c_char,
    key_len: usize,
    flags: u32,
    queue: gossip_queue,
    tag: u64,
    out: *mut gossip_sub,
) -> gossip_status {
    guard(|| {
        // SAFETY: the caller passes a place for the result, texts as their lengths say or with a
        // NUL, or NULL.
        let (place, filter) =
            unsafe { (self::out(out)?, filter(kinds, member, key, key_len, flags)?) };
        place.put(subscribe_queue(node, filter, queue, tag)?);
        Ok(())
    })
}

/// Like gossip_subscribe_queue, with an errbuf, and positions at which journals continue.
///
/// positions has a line for each member: the position of the last entry that you have handled, a
/// space, and the member's id. It ends at its NUL. Events of a member without a line begin as in
/// gossip_subscribe_queue. May be NULL.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_subscribe_queue_with(
    node: gossip_node,
    kinds: u32,
    member: *const c_char,
    key: *const c_char,
    key_len: usize,
    flags: u32,
    positions: *const c_char,
    queue: gossip_queue,
    tag: u64,
    out: *mut gossip_sub,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes places for the results, texts as their lengths say or with a NUL,
    // or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let place = self::out(out)?;
            let mut filter = filter(kinds, member, key, key_len, flags)?;
            let lines = optional_text("positions", positions, SETTINGS_MAX)?.unwrap_or("");
            filter.positions = self::positions(lines)?;
            place.put(subscribe_queue(node, filter, queue, tag)?);
            Ok(())
        })
    }
}

/// Reads lines of a position, a space, and a member's id.
fn positions(lines: &str) -> Result<BTreeMap<String, u64>> {
    let read = |line: &str| {
        let (position, member) = line.split_once(' ')?;
        Some((member.to_owned(), position.parse().ok()?))
    };
    let wrong =
        |line| invalid(format!("{line:?} is not a position followed by a space and a member id"));
    let lines = lines.lines().filter(|line| !line.is_empty());
    lines.map(|line| read(line).ok_or_else(|| wrong(line))).collect()
}

/// Subscribes a queue to the events of a filter.
pub(super) fn subscribe_queue(
    node: gossip_node,
    filter: Filter,
    queue: gossip_queue,
    tag: u64,
) -> Result<gossip_sub> {
    let object = handle::get::<NodeObject>(node.id)?;
    let sink = handle::get::<QueueObject>(queue.id)?;
    let new_sub = NewSub::new(node.id, queue.id)?;
    object.subs.lock().insert(new_sub.id());
    sink.subs.lock().insert(new_sub.id());
    object.node.subscribe_queue(filter, &sink.queue, new_sub.id(), tag)?;
    Ok(new_sub.keep())
}

/// Ends a subscription and waits until its callback does not run any more and its drop function has
/// run, also if another call has ended the subscription or its node. No event of it can be taken
/// from its queue afterwards.
///
/// GOSSIP_ERR_CLOSED if another call ended it. GOSSIP_ERR_WOULD_DEADLOCK if the wait would never
/// end: inside a callback of the same node, for a subscription with a callback; or inside a
/// callback of another node that waits for this one. The subscription then continues; use
/// gossip_unsubscribe_nowait there.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_unsubscribe(sub: gossip_sub) -> gossip_status {
    guard(|| end(sub.id, true))
}

/// Ends a subscription without waiting. Works everywhere, also inside callbacks. The callback may
/// still run until its drop function is called.
///
/// GOSSIP_ERR_CLOSED if the subscription has ended before.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_unsubscribe_nowait(sub: gossip_sub) -> gossip_status {
    guard(|| end(sub.id, false))
}

fn end(id: u64, wait: bool) -> Result<()> {
    let sub = handle::get::<SubObject>(id)?;
    let ended = handle::get::<NodeObject>(sub.node).and_then(|object| {
        // A subscription with a queue has no callback to wait for.
        object.node.end_subscription(id, wait && sub.queue == 0)
    });
    let is_over = |error: &Error| matches!(error.status(), Status::Closed | Status::NotFound);
    if sub.queue != 0 && ended.as_ref().err().is_none_or(is_over) {
        SubObject::forget(id);
    }
    ended.map_err(|error| {
        if is_over(&error) {
            Error::new(Status::Closed, "the subscription has ended")
        } else {
            error
        }
    })
}
