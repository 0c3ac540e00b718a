//! messages: sent directly to the members that listen on a topic

use std::borrow::Cow;
use std::ffi::{c_char, c_void};

use super::entries::{GOSSIP_VALUE_BYTES, GOSSIP_VALUE_MESSAGE};
use super::objects::NodeObject;
use super::state::plain;
use super::sub::{GOSSIP_SUB_NO_SELF, subscribe_callback, subscribe_queue};
use super::types::{
    gossip_drop_fn, gossip_event_fn, gossip_node, gossip_queue, gossip_status, gossip_sub,
    gossip_table,
};
use crate::error::{Error, Result};
use crate::ffi::support::guard::{guard_err, guard_err_quick};
use crate::ffi::support::handle;
use crate::ffi::support::input::{self, SHORT_TEXT_MAX, bytes, invalid, optional_text};
use crate::ffi::support::row::Row;
use crate::model::keys::TOPIC_MAX;
use crate::model::{ListenOptions, ListenStart, Listener, To};
use crate::store::events::hub::Filter;
use crate::store::messages::sending::Outgoing;
use crate::wire::value;

/// Flag of a listener: it also receives requests, and answers them with gossip_reply.
pub const GOSSIP_SUB_REPLIES: u32 = 32u32;
/// Flag of a listener: do not wait until the other members know it. It gets a gap if it misses a
/// broadcast meanwhile. For event loops.
pub const GOSSIP_SUB_NO_WAIT: u32 = 64u32;
/// Flag of a listener: like GOSSIP_SUB_NO_WAIT, without that gap. Wait for GOSSIP_WAIT_LISTENING
/// before you rely on the listener.
pub const GOSSIP_SUB_WAIT_LATER: u32 = 128u32;
/// Flag of gossip_send: one listener receives the message, round robin. Members that are suspected
/// or slow are used last.
pub const GOSSIP_SEND_ANY: u32 = 1u32;
/// Flag of gossip_send: skip this node's own listeners.
pub const GOSSIP_SEND_NO_SELF: u32 = 2u32;
/// Flag of gossip_send: if the named member is dead but within its message_grace, queue the message
/// instead of failing. Without backplane=on, that happens even without this flag. A request to a
/// named member or to all listeners is queued too, and waits for these members until its timeout.
pub const GOSSIP_SEND_WITH_GRACE: u32 = 4u32;

const SEND_FLAGS: u32 = GOSSIP_SEND_ANY | GOSSIP_SEND_NO_SELF | GOSSIP_SEND_WITH_GRACE;

/// Reads a topic.
///
/// # Safety
/// As for [`input::key`].
pub(super) unsafe fn topic<'a>(topic: *const c_char, len: usize) -> Result<&'a str> {
    // SAFETY: as promised by the caller.
    unsafe { input::key(topic, len, true) }.map_err(|error| {
        Error::new(error.status(), format!("a topic must be 1 to {TOPIC_MAX} bytes of UTF-8"))
    })
}

/// Reads the receivers of a message.
///
/// # Safety
/// `member` is NULL or ends with a NUL.
pub(super) unsafe fn recipients<'a>(member: *const c_char, flags: u32) -> Result<To<'a>> {
    let with_grace = input::flags(flags, SEND_FLAGS)? & GOSSIP_SEND_WITH_GRACE != 0;
    // SAFETY: as promised by the caller.
    Ok(match (unsafe { input::member(member) }?, flags & !GOSSIP_SEND_WITH_GRACE) {
        (Some(id), 0 | GOSSIP_SEND_ANY) if with_grace => To::MemberWithGrace(id),
        (Some(id), 0 | GOSSIP_SEND_ANY) => To::Member(id),
        (Some(_), _) => {
            return Err(invalid("a message to a named member cannot exclude this node"));
        }
        (None, 0) if with_grace => To::AllWithGrace,
        (None, 0) => To::All,
        (None, GOSSIP_SEND_ANY) => To::Any,
        (None, GOSSIP_SEND_NO_SELF) if with_grace => To::OthersWithGrace,
        (None, GOSSIP_SEND_NO_SELF) => To::Others,
        (None, _) => To::AnyOther,
    })
}

/// Reads the routing key of a message.
///
/// # Safety
/// `key` has the given length, or ends with a NUL.
pub(super) unsafe fn key_owner<'a>(key: *const c_void, len: usize, flags: u32) -> Result<To<'a>> {
    let no_self = input::flags(flags, SEND_FLAGS)? & GOSSIP_SEND_NO_SELF;
    // SAFETY: as promised by the caller.
    let key = unsafe { super::owners::key(key, len) }?;
    Ok(if no_self == 0 { To::Key(key) } else { To::OtherByKey(key) })
}

/// Reads a value of any kind, and returns its type URL and encoding.
///
/// # Safety
/// `type_url` is NULL or ends with a NUL, and `value` is NULL or points to `len` bytes.
pub(super) unsafe fn encoded<'a>(
    kind: i32,
    type_url: *const c_char,
    value: *const c_void,
    len: usize,
) -> Result<(&'a str, Cow<'a, [u8]>)> {
    // SAFETY: as promised by the caller.
    let (type_url, value) = unsafe {
        (optional_text("type_url", type_url, SHORT_TEXT_MAX)?, bytes("value", value, len)?)
    };
    match (kind, type_url.unwrap_or("")) {
        (GOSSIP_VALUE_MESSAGE, url) | (GOSSIP_VALUE_BYTES, url @ "") => Ok((url, value.into())),
        (_, "") => {
            let (url, value) = value::try_encode(plain(kind, value)?)?;
            Ok((url, value.into()))
        }
        _ => Err(invalid(format!(
            "value_kind is {kind}, but only GOSSIP_VALUE_MESSAGE has a type URL"
        ))),
    }
}

fn listener(topic: &str, flags: u32) -> Result<Filter> {
    let starts = GOSSIP_SUB_NO_WAIT | GOSSIP_SUB_WAIT_LATER;
    let flags = input::flags(flags, GOSSIP_SUB_NO_SELF | GOSSIP_SUB_REPLIES | starts)?;
    let (no_self, replies) = (flags & GOSSIP_SUB_NO_SELF != 0, flags & GOSSIP_SUB_REPLIES != 0);
    let start = match flags & starts {
        0 => ListenStart::Wait,
        GOSSIP_SUB_NO_WAIT => ListenStart::NoWait,
        _ => ListenStart::WaitLater,
    };
    Ok(Filter::listener(topic, ListenOptions { no_self, replies, start }))
}

/// Listens on a topic of 1 to 246 bytes until gossip_unsubscribe. The queue gets a
/// GOSSIP_EVENT_MESSAGE with `tag` for each message. A sender's messages arrive in order across all
/// topics of one queue. A synced node waits as for GOSSIP_WAIT_LISTENING, usually for one round
/// trip, so the listener gets every message that is sent after this call, or a gap.
///
/// flags: 0, or any of GOSSIP_SUB_NO_SELF, GOSSIP_SUB_REPLIES, GOSSIP_SUB_NO_WAIT and
/// GOSSIP_SUB_WAIT_LATER.
///
/// GOSSIP_ERR_INVALID_KEY (the topic), GOSSIP_ERR_LIMIT (each topic counts against
/// max_keys_per_member), GOSSIP_ERR_OBSERVER, GOSSIP_ERR_LEFT, GOSSIP_ERR_BANNED.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_listen_queue(
    node: gossip_node,
    topic: *const c_char,
    topic_len: usize,
    flags: u32,
    queue: gossip_queue,
    tag: u64,
    out: *mut gossip_sub,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes pointers that match their lengths or end with a NUL, and places for
    // the results, or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let (place, filter) =
                (input::out(out)?, listener(self::topic(topic, topic_len)?, flags)?);
            place.put(subscribe_queue(node, filter, queue, tag)?);
            Ok(())
        })
    }
}

/// Like gossip_listen_queue, with a callback. fn, user and drop are as in gossip_subscribe.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_listen(
    node: gossip_node,
    topic: *const c_char,
    topic_len: usize,
    flags: u32,
    r#fn: gossip_event_fn,
    user: *mut c_void,
    drop: gossip_drop_fn,
    out: *mut gossip_sub,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes pointers that match their lengths or end with a NUL, and places for
    // the results, or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let (place, filter) =
                (input::out(out)?, listener(self::topic(topic, topic_len)?, flags)?);
            place.put(subscribe_callback(node.id, filter, r#fn, user, drop)?);
            Ok(())
        })
    }
}

/// Sends a message to the listeners of a topic, without waiting for the network. A listener gets it
/// at most once. Lost packets are retransmitted, and any other loss is reported as a gap.
///
/// - member: the id of the receiving member; NULL for all listeners, or one with GOSSIP_SEND_ANY.
/// - value_kind, value: as in gossip_set_plain, with a type_url of NULL or "". For a protobuf
///   message, pass GOSSIP_VALUE_MESSAGE and its type_url. At most 4 MiB.
/// - flags: 0, or any of GOSSIP_SEND_ANY, GOSSIP_SEND_NO_SELF and GOSSIP_SEND_WITH_GRACE.
/// - receivers: receives the number of receiving members, which can be 0. May be NULL.
///
/// A failure sends nothing: GOSSIP_ERR_NOT_READY (the node is not synced), GOSSIP_ERR_NOT_FOUND
/// (the named member does not listen), GOSSIP_ERR_LIMIT (the send buffer is full; wait for
/// GOSSIP_WAIT_SEND_ROOM), and the errors of gossip_set.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_send(
    node: gossip_node,
    member: *const c_char,
    topic: *const c_char,
    topic_len: usize,
    value_kind: i32,
    type_url: *const c_char,
    value: *const c_void,
    value_len: usize,
    flags: u32,
    receivers: *mut usize,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes pointers that match their lengths or end with a NUL, and places for
    // the results, or NULL.
    unsafe {
        guard_err_quick(errbuf, errbuf_len, || {
            let (type_url, value) = encoded(value_kind, type_url, value, value_len)?;
            let (to, topic) = (recipients(member, flags)?, self::topic(topic, topic_len)?);
            let message = Outgoing { to, topic, type_url, value: &value };
            let count = handle::get::<NodeObject>(node.id)?.node.send_encoded(message)?;
            if !receivers.is_null() {
                receivers.write(count);
            }
            Ok(())
        })
    }
}

/// Like gossip_send, to one listener of the member that owns a routing key. The owner is chosen
/// among the topic's listening members, by the hash and weights of gossip_owners.
///
/// - key: any bytes; with GOSSIP_NUL as length, a text that ends at its NUL. It is not sent.
/// - flags: 0 or GOSSIP_SEND_NO_SELF. GOSSIP_SEND_ANY is implied.
/// - receivers: receives 1, or 0 if no member with a weight above 0 listens. May be NULL.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_send_by_key(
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
    receivers: *mut usize,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes pointers that match their lengths or end with a NUL, and places for
    // the results, or NULL.
    unsafe {
        guard_err_quick(errbuf, errbuf_len, || {
            let (type_url, value) = encoded(value_kind, type_url, value, value_len)?;
            let to = key_owner(key, key_len, flags)?;
            let topic = self::topic(topic, topic_len)?;
            let message = Outgoing { to, topic, type_url, value: &value };
            let count = handle::get::<NodeObject>(node.id)?.node.send_encoded(message)?;
            if !receivers.is_null() {
                receivers.write(count);
            }
            Ok(())
        })
    }
}

/// Lists the present members that listen on a topic, or on any topic if it is NULL. Observers can
/// call this too. Each row has the topic in column 0 and the member's id in column 1. Its number
/// is 1 if the member answers requests, otherwise 0. Rows are sorted by topic and member.
///
/// Free *out with gossip_table_free. GOSSIP_ERR_INVALID_KEY.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_listeners(
    node: gossip_node,
    topic: *const c_char,
    topic_len: usize,
    out: *mut *mut gossip_table,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes pointers that match their lengths or end with a NUL, and places for
    // the results, or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let place = input::out(out)?;
            let topic = if topic.is_null() { None } else { Some(self::topic(topic, topic_len)?) };
            let listeners = handle::get::<NodeObject>(node.id)?.node.listeners(topic)?;
            place.put(listener_table(&listeners));
            Ok(())
        })
    }
}

/// Like gossip_listeners for one topic, but includes the dead members for which messages are still
/// queued (the setting message_grace).
///
/// Free *out with gossip_table_free. GOSSIP_ERR_INVALID_KEY.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_listeners_with_grace(
    node: gossip_node,
    topic: *const c_char,
    topic_len: usize,
    out: *mut *mut gossip_table,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes pointers that match their lengths or end with a NUL, and places for
    // the results, or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let place = input::out(out)?;
            let topic = self::topic(topic, topic_len)?;
            let listeners = handle::get::<NodeObject>(node.id)?.node.listeners_with_grace(topic)?;
            place.put(listener_table(&listeners));
            Ok(())
        })
    }
}

fn listener_table(listeners: &[Listener]) -> *mut gossip_table {
    let row = |one: &Listener| Row::new([&one.topic, &one.member], one.replies.into());
    Box::into_raw(Box::new(gossip_table { rows: listeners.iter().map(row).collect() }))
}
