//! requests: messages that are answered within a deadline

use std::ffi::{c_char, c_void};
use std::time::Duration;

use super::messages::{GOSSIP_SEND_ANY, encoded, key_owner, recipients, topic};
use super::objects::NodeObject;
use super::types::{gossip_entries, gossip_events, gossip_node, gossip_status, gossip_watch};
use super::watch::{add, find};
use crate::error::Result;
use crate::ffi::support::guard::{guard, guard_err, guard_err_quick};
use crate::ffi::support::handle;
use crate::ffi::support::input::{self, bytes, invalid};
use crate::model::event::kind;
use crate::runtime::host::clock;
use crate::store::events::Event;
use crate::store::messages::requests::Outcome;
use crate::store::messages::sending::Outgoing;

/// The handler replied with a value.
pub const GOSSIP_REPLY_OK: i32 = 0;
/// The handler returned an error.
pub const GOSSIP_REPLY_FAILED: i32 = 2;
/// No handler saw the request, so it is safe to retry.
pub const GOSSIP_REPLY_REFUSED: i32 = 3;
/// The member left, died or was banned before it replied. It may have handled the request.
pub const GOSSIP_REPLY_DEPARTED: i32 = 4;
/// No reply arrived by the deadline. The member may have handled the request.
pub const GOSSIP_REPLY_SILENT: i32 = 5;

fn deadline(ms: i32) -> Result<Duration> {
    let negative =
        |_| invalid(format!("a request's timeout must be from 1 ms to 60 s, got {ms} ms"));
    u64::try_from(ms).map(Duration::from_millis).map_err(negative)
}

/// Sends a request to listeners with GOSSIP_SUB_REPLIES, and watches for their replies. One
/// listener of each receiving member gets it. The arguments up to flags are as in gossip_send.
///
/// The watch ends with GOSSIP_OK when every member has answered or departed, or after deadline_ms
/// (1 to 60,000). Then call gossip_watch_reply or gossip_watch_replies, and gossip_watch_free.
///
/// GOSSIP_ERR_NOT_FOUND (there is no such listener), and the errors of gossip_send.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_watch_request(
    node: gossip_node,
    member: *const c_char,
    topic: *const c_char,
    topic_len: usize,
    value_kind: i32,
    type_url: *const c_char,
    value: *const c_void,
    value_len: usize,
    flags: u32,
    deadline_ms: i32,
    out: *mut gossip_watch,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes pointers that match their lengths or end with a NUL, and places for
    // the results, or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let (place, timeout) = (input::out(out)?, deadline(deadline_ms)?);
            let (type_url, value) = encoded(value_kind, type_url, value, value_len)?;
            let (to, topic) = (recipients(member, flags)?, self::topic(topic, topic_len)?);
            let message = Outgoing { to, topic, type_url, value: &value };
            let id = add(node, |object, id| object.node.watch_request(id, message, timeout))?;
            place.put(gossip_watch { id });
            Ok(())
        })
    }
}

/// Like gossip_watch_request, to the owner of a routing key; see gossip_send_by_key. If the owner
/// closes its listener or leaves before a handler has started the request, the library retries it
/// at the next owner, within the same deadline.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_watch_request_by_key(
    node: gossip_node,
    key: *const c_void,
    key_len: usize,
    topic: *const c_char,
    topic_len: usize,
    value_kind: i32,
    type_url: *const c_char,
    value: *const c_void,
    value_len: usize,
    flags: u32,
    deadline_ms: i32,
    out: *mut gossip_watch,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes pointers that match their lengths or end with a NUL, and places for
    // the results, or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let place = input::out(out)?;
            let timeout = deadline(deadline_ms)?;
            let (type_url, value) = encoded(value_kind, type_url, value, value_len)?;
            let to = key_owner(key, key_len, flags)?;
            let topic = self::topic(topic, topic_len)?;
            let message = Outgoing { to, topic, type_url, value: &value };
            let id = add(node, |object, id| object.node.watch_request(id, message, timeout))?;
            place.put(gossip_watch { id });
            Ok(())
        })
    }
}

/// Reads the outcomes of a request so far: one GOSSIP_EVENT_MESSAGE per receiving member, sorted by
/// id. The event's code is one of GOSSIP_REPLY_*. Its entry has the member and the reply's value,
/// and its text says why there is no value. Free *out with gossip_events_free.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_watch_replies(
    watch: gossip_watch,
    out: *mut *mut gossip_events,
) -> gossip_status {
    guard(|| {
        // SAFETY: the caller passes NULL or a place for the result.
        let place = unsafe { input::out(out) }?;
        let ((object, node), now) = (find(watch)?, clock::now());
        let event = |outcome: Outcome| Event {
            kind: kind::MESSAGE,
            tag: 0,
            node: object.node,
            sub: 0,
            conflated: 1,
            code: outcome.status as i32,
            text: Some(outcome.reason),
            target: None,
            entry: Some(outcome.view),
            member: None,
            topology: None,
            taken_at: now,
        };
        let outcomes = node.node.store()?.outcomes(now, object.watch.request()?);
        place.put(gossip_events::new(outcomes.into_iter().map(event).collect()));
        Ok(())
    })
}

/// Reads the reply to a request with one receiver, as a list with one entry. Free *out with
/// gossip_entries_free.
///
/// GOSSIP_ERR_REQUEST_FAILED (errbuf has the handler's reason), GOSSIP_ERR_NOT_FOUND (no handler
/// saw the request, so it is safe to retry), GOSSIP_ERR_TIMEOUT (the member is silent or has
/// departed), GOSSIP_ERR_INVALID_ARGUMENT (the request has several receivers).
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_watch_reply(
    watch: gossip_watch,
    out: *mut *mut gossip_entries,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes pointers that match their lengths or end with a NUL, and places for
    // the results, or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let (place, (object, node)) = (input::out(out)?, find(watch)?);
            let reply = node.node.store()?.only_reply(clock::now(), object.watch.request()?)?;
            place.put(gossip_entries::new(Some(reply).into()));
            Ok(())
        })
    }
}

/// Sends a request to one listener, and waits for its reply: gossip_watch_request with
/// GOSSIP_SEND_ANY, gossip_watch_wait and gossip_watch_reply in one call.
///
/// A node's callbacks run one at a time, so a callback cannot get a reply from another callback of
/// the same node.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_request(
    node: gossip_node,
    member: *const c_char,
    topic: *const c_char,
    topic_len: usize,
    value_kind: i32,
    type_url: *const c_char,
    value: *const c_void,
    value_len: usize,
    flags: u32,
    deadline_ms: i32,
    out: *mut *mut gossip_entries,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes pointers that match their lengths or end with a NUL, and places for
    // the results, or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let (place, timeout) = (input::out(out)?, deadline(deadline_ms)?);
            let (type_url, value) = encoded(value_kind, type_url, value, value_len)?;
            let (to, topic) =
                (recipients(member, flags | GOSSIP_SEND_ANY)?, self::topic(topic, topic_len)?);
            let message = Outgoing { to, topic, type_url, value: &value };
            let reply =
                handle::get::<NodeObject>(node.id)?.node.request_encoded(message, timeout)?;
            place.put(gossip_entries::new(Some(reply).into()));
            Ok(())
        })
    }
}

/// Like gossip_request, to the owner of a routing key; see gossip_watch_request_by_key.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_request_by_key(
    node: gossip_node,
    key: *const c_void,
    key_len: usize,
    topic: *const c_char,
    topic_len: usize,
    value_kind: i32,
    type_url: *const c_char,
    value: *const c_void,
    value_len: usize,
    flags: u32,
    deadline_ms: i32,
    out: *mut *mut gossip_entries,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes pointers that match their lengths or end with a NUL, and places for
    // the results, or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let place = input::out(out)?;
            let timeout = deadline(deadline_ms)?;
            let (type_url, value) = encoded(value_kind, type_url, value, value_len)?;
            let to = key_owner(key, key_len, flags)?;
            let topic = self::topic(topic, topic_len)?;
            let message = Outgoing { to, topic, type_url, value: &value };
            let reply =
                handle::get::<NodeObject>(node.id)?.node.request_encoded(message, timeout)?;
            place.put(gossip_entries::new(Some(reply).into()));
            Ok(())
        })
    }
}

/// Answers a request, from any thread. `request` is gossip_entry_seq of the request's event, and
/// the value is as in gossip_send.
///
/// GOSSIP_ERR_TIMEOUT (the deadline has passed, or the request was answered),
/// GOSSIP_ERR_INVALID_ARGUMENT (request is 0). After GOSSIP_ERR_VALUE_TOO_LARGE or
/// GOSSIP_ERR_LIMIT, the request is still open.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_reply(
    node: gossip_node,
    request: u64,
    value_kind: i32,
    type_url: *const c_char,
    value: *const c_void,
    value_len: usize,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes pointers that match their lengths or end with a NUL, and places for
    // the results, or NULL.
    unsafe {
        guard_err_quick(errbuf, errbuf_len, || {
            let (type_url, value) = encoded(value_kind, type_url, value, value_len)?;
            handle::get::<NodeObject>(node.id)?.node.reply_encoded(request, type_url, &value)
        })
    }
}

/// Fails a request. The requester gets the first 1,024 bytes of the reason, with invalid UTF-8
/// replaced. The errors are those of gossip_reply.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_reply_error(
    node: gossip_node,
    request: u64,
    reason: *const c_void,
    reason_len: usize,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes pointers that match their lengths or end with a NUL, and places for
    // the results, or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let reason = String::from_utf8_lossy(bytes("reason", reason, reason_len)?);
            let object = handle::get::<NodeObject>(node.id)?;
            object.node.store()?.reply_error(clock::now(), request, &reason)
        })
    }
}
