//! node: open, look, leave, close

use std::collections::BTreeMap;
use std::ffi::c_char;

use super::objects::{ConfigObject, NodeObject};
use super::table::guard_table;
use super::types::{
    gossip_bytes, gossip_config, gossip_members, gossip_node, gossip_status, gossip_table,
};
use crate::config::{Config, VALUE_LEN_MAX};
use crate::error::{Result, node_closed};
use crate::ffi::support::guard::{guard, guard_bytes, guard_err};
use crate::ffi::support::handle;
use crate::ffi::support::input::{
    SETTINGS_MAX, SHORT_TEXT_MAX, invalid, out, sized_text, text, timeout,
};
use crate::ffi::support::json;
use crate::ffi::support::row::Row;
use crate::lock::Mutex;
use crate::runtime::api::join::JOIN_TIMEOUT;
use crate::runtime::api::node::Node;
use crate::runtime::host::clock;
use crate::runtime::host::fork::PerProcess;
use crate::store::goal::Goal;

/// The node is open and has not reached another member yet.
pub const GOSSIP_STATE_STARTING: i32 = 1;
/// The node is in a cluster with other members.
pub const GOSSIP_STATE_JOINED: i32 = 2;
/// The node has no seeds except itself, or has founded a cluster: a cluster of one so far.
pub const GOSSIP_STATE_ALONE: i32 = 3;
/// The node has announced that it leaves, and waits for acknowledgements.
pub const GOSSIP_STATE_LEAVING: i32 = 4;
/// The node has left. It can still be read, but not written.
pub const GOSSIP_STATE_LEFT: i32 = 5;
/// A member has banned the node.
pub const GOSSIP_STATE_BANNED: i32 = 6;
/// The node's task has died, or a later process has taken over its id; the event's text says which.
/// Close the node.
pub const GOSSIP_STATE_FAILED: i32 = 7;

/// The time for which `join` waits until its node is synced.
pub const GOSSIP_JOIN_TIMEOUT_MS: i32 = 15000;

const _: () = assert!(GOSSIP_JOIN_TIMEOUT_MS as u128 == JOIN_TIMEOUT.as_millis());

/// Format: the protobuf message cluster.gossip.GossipState, as Proto.Actor encodes it.
pub const GOSSIP_FORMAT_PROTOBUF: i32 = 1;
/// Format: JSON in UTF-8.
pub const GOSSIP_FORMAT_JSON: i32 = 2;
/// Format: the text format of Prometheus.
pub const GOSSIP_FORMAT_PROMETHEUS: i32 = 3;

/// Value of `wait` in gossip_watch_node: at least `number` members are alive, as in
/// gossip_wait_for_members.
pub const GOSSIP_WAIT_MEMBERS: i32 = 1;
/// Value of `wait`: the node is synced, as in gossip_wait_synced.
pub const GOSSIP_WAIT_SYNCED: i32 = 2;
/// Value of `wait`: the node has left, and enough members have acknowledged it, as in gossip_leave.
pub const GOSSIP_WAIT_LEFT: i32 = 3;
/// Value of `wait`: the members differ from those of the topology with the version `number`, as in
/// gossip_wait_topology.
pub const GOSSIP_WAIT_TOPOLOGY: i32 = 4;
/// Value of `wait`: the roster has another version than `number`; see gossip_roster, whose errors
/// end the wait too. With 0: this node is admitted.
pub const GOSSIP_WAIT_ROSTER: i32 = 5;
/// Value of `wait`: the node no longer leads in the term `number`; see gossip_leads. An error of
/// the wait ends the term too.
pub const GOSSIP_WAIT_TERM_END: i32 = 6;
/// Value of `wait`: the shared values that the node held when the watch began are on disk, as
/// in gossip_wait_saved.
pub const GOSSIP_WAIT_SAVED: i32 = 8;
/// Value of `wait`: all present members have seen the weight, tags and name that the node had when
/// the watch began. To drain a node, set its weight to 0 and wait for this.
pub const GOSSIP_WAIT_ANNOUNCED: i32 = 10;
/// Value of `wait`: at most `number` bytes of messages are unacknowledged. With 0: every message
/// sent before the watch began is acknowledged, or was dropped for a departed or stalled receiver.
pub const GOSSIP_WAIT_SENT: i32 = 7;
/// Value of `wait`: the node is synced, and its peers know every listener that it had when the
/// watch began. A peer that is 250 ms late is skipped until it catches up.
pub const GOSSIP_WAIT_LISTENING: i32 = 9;
/// Value of `wait`: the node is synced, and the send buffer has room for a value of `number` bytes.
pub const GOSSIP_WAIT_SEND_ROOM: i32 = 11;
/// Value of `wait`: the responsive receivers have queued every message sent before the watch began,
/// so it precedes later messages of any member. A receiver that is silent for 250 ms is skipped.
pub const GOSSIP_WAIT_DELIVERED: i32 = 12;
/// Value of `wait`: like GOSSIP_WAIT_DELIVERED, but only for the listeners of the topic `name`.
/// It also skips a receiver that has held up sends for 250 ms, as on a slow link.
pub const GOSSIP_WAIT_ORDERED: i32 = 13;
/// Value of `wait`: the messages sent before the watch began no longer depend on this node. It ends
/// with GOSSIP_ERR_NOT_FOUND if they are dropped for a member that may still run. With `number` 0,
/// it also ends so after an earlier loss that no wait has reported, and if only unreachable members
/// lack the messages. Otherwise it waits for the return of those members.
pub const GOSSIP_WAIT_RECEIVED: i32 = 14;

/// The goal that one of `GOSSIP_WAIT_*` names.
pub(super) fn goal(wait: i32, number: u64) -> Result<Goal> {
    match wait {
        // No cluster has more members than the address space has bytes.
        GOSSIP_WAIT_MEMBERS => Ok(Goal::Members(usize::try_from(number).unwrap_or(usize::MAX))),
        GOSSIP_WAIT_SYNCED => Ok(Goal::Synced),
        GOSSIP_WAIT_LEFT => Ok(Goal::Left),
        GOSSIP_WAIT_TOPOLOGY => Ok(Goal::Topology(number)),
        GOSSIP_WAIT_ROSTER => Ok(Goal::Roster(number)),
        GOSSIP_WAIT_TERM_END => Ok(Goal::TermEnd(number)),
        GOSSIP_WAIT_SAVED => Ok(Goal::Saved),
        GOSSIP_WAIT_ANNOUNCED => Ok(Goal::Announced),
        GOSSIP_WAIT_SENT => Ok(Goal::Sent(usize::try_from(number).unwrap_or(usize::MAX))),
        GOSSIP_WAIT_DELIVERED => Ok(Goal::Delivered),
        GOSSIP_WAIT_ORDERED => Ok(Goal::Ordered),
        GOSSIP_WAIT_RECEIVED => Ok(Goal::Received { may_wait: number != 0 }),
        GOSSIP_WAIT_LISTENING => Ok(Goal::Listening),
        GOSSIP_WAIT_SEND_ROOM => Ok(Goal::SendRoom(usize::try_from(number).unwrap_or(usize::MAX))),
        _ => Err(invalid(format!("wait is {wait}; use one of GOSSIP_WAIT_*"))),
    }
}

/// Opens a node: binds its sockets and starts to join the cluster, without waiting for a peer.
/// Waits for a look-up only if the setting `bind` has a host name.
///
/// Use gossip_state or gossip_wait_synced to see when it has joined. End the node with gossip_leave
/// and gossip_close. You still own the configuration; later changes of it do not affect the node.
///
/// GOSSIP_ERR_BAD_SETTING (settings contradict each other, or saved values cannot be used),
/// GOSSIP_ERR_BIND, GOSSIP_ERR_ADVERTISE, GOSSIP_ERR_NO_RESOURCES; errbuf has the details.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_open(
    config: gossip_config,
    out: *mut gossip_node,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes a place for the result and an errbuf with room for errbuf_len
    // bytes, or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let place = self::out(out)?;
            let config = handle::get::<ConfigObject>(config.id)?.0.lock().clone();
            place.put(open(&config)?);
            Ok(())
        })
    }
}

/// Opens a node like gossip_open, with settings from a text that ends at its NUL.
///
/// Each line is "name=value", with comments and quotes as docs/configuration.md describes. If a
/// setting is wrong, errbuf begins with the number of its line. Also GOSSIP_ERR_UNKNOWN_SETTING.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_open_text(
    settings: *const c_char,
    out: *mut gossip_node,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes a text with a NUL, a place for the result, and an errbuf with room
    // for errbuf_len bytes, or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let place = self::out(out)?;
            place.put(open(&Config::from_text(text("settings", settings, SETTINGS_MAX)?)?)?);
            Ok(())
        })
    }
}

/// Returns the node that this process has opened under `name`. If there is none, or it was closed,
/// opens a node like gossip_open. Otherwise the settings are ignored.
///
/// This is for threads that cannot share a variable, such as the worker threads of Node.js. Nodes
/// are not reference counted: one gossip_close ends the node for all callers.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_open_once(
    config: gossip_config,
    name: *const c_char,
    out: *mut gossip_node,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes a text with a NUL, a place for the result, and an errbuf with room
    // for errbuf_len bytes, or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let place = self::out(out)?;
            let config = handle::get::<ConfigObject>(config.id)?.0.lock().clone();
            place.put(open_once(&config, text("name", name, SHORT_TEXT_MAX)?)?);
            Ok(())
        })
    }
}

fn open_once(config: &Config, name: &str) -> Result<gossip_node> {
    static NAMED: PerProcess<Mutex<BTreeMap<String, u64>>> = PerProcess::new();
    // Held while the node opens, so that threads that start together get the same node.
    let mut named = NAMED.get(Mutex::default).lock();
    named.retain(|_, id| handle::get::<NodeObject>(*id).is_ok());
    if let Some(&id) = named.get(name) {
        return Ok(gossip_node { id });
    }
    let node = open(config)?;
    named.insert(name.to_owned(), node.id);
    Ok(node)
}

fn open(config: &Config) -> Result<gossip_node> {
    let reserved = Reserved(Some(handle::reserve::<NodeObject>()?));
    let id = reserved.0.unwrap_or(0);
    let node = Node::open_with_id(config, id)?;
    reserved.fill(NodeObject::new(node));
    Ok(gossip_node { id })
}

/// Guard: gives up a reserved id if opening fails or panics.
struct Reserved(Option<u64>);

impl Reserved {
    fn fill(mut self, object: NodeObject) {
        if let Some(id) = self.0.take() {
            handle::fill(id, object);
        }
    }
}

impl Drop for Reserved {
    fn drop(&mut self) {
        if let Some(id) = self.0 {
            handle::cancel::<NodeObject>(id);
        }
    }
}

/// Changes a setting of an open node. Name and value as in gossip_config_set. A failure changes
/// nothing.
///
/// GOSSIP_ERR_NOT_LIVE (the setting can only be set before open), GOSSIP_ERR_UNKNOWN_SETTING,
/// GOSSIP_ERR_BAD_SETTING.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_reconfigure(
    node: gossip_node,
    name: *const c_char,
    value: *const c_char,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes texts with a NUL, and an errbuf with room for errbuf_len bytes, or
    // NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let node = handle::get::<NodeObject>(node.id)?;
            node.node.reconfigure(
                text("name", name, SHORT_TEXT_MAX)?,
                text("value", value, VALUE_LEN_MAX)?,
            )
        })
    }
}

/// Changes several settings of an open node, in whichever order makes them valid.
///
/// `settings` holds alternating names and values, each ended by a NUL, settings_len bytes in all.
/// If some settings are refused, the others still change, and the error is that of the first
/// refused setting, as in gossip_reconfigure.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_reconfigure_many(
    node: gossip_node,
    settings: *const c_char,
    settings_len: usize,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes settings_len bytes, and an errbuf with room for errbuf_len bytes,
    // or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let node = handle::get::<NodeObject>(node.id)?;
            let block = sized_text("settings", settings, settings_len, SETTINGS_MAX)?;
            let strings: Vec<&str> = block.split('\0').collect();
            let (pairs, [""]) = strings.as_chunks::<2>() else {
                return Err(invalid("settings must be name and value pairs, each ended by a NUL"));
            };
            node.node.reconfigure_many(pairs.iter().map(|&[name, value]| (name, value)))
        })
    }
}

/// Resets a setting of an open node to its default, which may depend on the node's profile.
///
/// The errors are those of gossip_reconfigure.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_setting_reset(
    node: gossip_node,
    name: *const c_char,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes a NUL-terminated name, and an errbuf with room for errbuf_len
    // bytes, or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let node = handle::get::<NodeObject>(node.id)?;
            node.node.reset_setting(text("name", name, SHORT_TEXT_MAX)?)
        })
    }
}

/// Reads the value in force of a setting of an open node; "(secret)" for a secret. Free *out with
/// gossip_bytes_free.
///
/// GOSSIP_ERR_UNKNOWN_SETTING.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_setting_get(
    node: gossip_node,
    name: *const c_char,
    out: *mut *mut gossip_bytes,
) -> gossip_status {
    guard_bytes(out, || {
        // SAFETY: the caller passes a text with a NUL or NULL.
        handle::get::<NodeObject>(node.id)?
            .node
            .setting(unsafe { text("name", name, SHORT_TEXT_MAX) }?)
    })
}

/// Reads the node's state: GOSSIP_STATE_*. GOSSIP_EVENT_NODE_STATE reports its changes.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_state(node: gossip_node, out: *mut i32) -> gossip_status {
    guard(|| {
        // SAFETY: the caller passes NULL or a place for the result.
        let place = unsafe { self::out(out) }?;
        let object = handle::get::<NodeObject>(node.id)?;
        if object.node.is_closed() {
            return Err(node_closed());
        }
        place.put(object.node.state() as i32);
        Ok(())
    })
}

/// Reads whether the node is synced: 1 or 0. Unlike gossip_wait_synced, it also answers for a node
/// that has left or is banned.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_is_synced(node: gossip_node, out: *mut i32) -> gossip_status {
    guard(|| {
        // SAFETY: the caller passes NULL or a place for the result.
        let place = unsafe { self::out(out) }?;
        place.put(i32::from(handle::get::<NodeObject>(node.id)?.node.store()?.is_synced()));
        Ok(())
    })
}

/// Reads the node's own member record, as a list of one: id, address, tags. Free *out with
/// gossip_members_free.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_self(
    node: gossip_node,
    out: *mut *mut gossip_members,
) -> gossip_status {
    guard(|| {
        // SAFETY: the caller passes NULL or a place for the result.
        let place = unsafe { self::out(out) }?;
        let node = handle::get::<NodeObject>(node.id)?;
        place.put(gossip_members::new(vec![node.node.own_view()?], clock::now()));
        Ok(())
    })
}

/// Leaves the cluster: announces the departure, waits for acknowledgements, and flushes: it waits
/// until a member that stays holds the shared values, journals and bans of this node.
///
/// The wait ends after leave_timeout or timeout_ms, whichever is shorter (-1: only leave_timeout,
/// 0: no wait). The node can still be read; close it afterwards. Leader jobs are stopped first, as
/// in gossip_stop_jobs. Open requests and unacknowledged messages delay the announcement, and
/// extend the wait as the setting leave_timeout describes.
///
/// GOSSIP_OK if enough members have acknowledged, or if there is no other member.
/// GOSSIP_ERR_TIMEOUT if not, so that members may hold the node dead, or if the flush has failed;
/// gossip_last_error names the reason.
/// The departure is announced in both cases. GOSSIP_ERR_FAILED.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_leave(node: gossip_node, timeout_ms: i32) -> gossip_status {
    guard(|| {
        let (object, timeout) = (handle::get::<NodeObject>(node.id)?, timeout(timeout_ms)?);
        object.node.leave(timeout)
    })
}

/// Call this after gossip_leave_nowait if your own wait for GOSSIP_WAIT_LEFT has timed out, because
/// the process may exit next. gossip_leave does so itself.
///
/// If the node is still waiting for its handlers, it announces its departure now.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_leave_timed_out(node: gossip_node) -> gossip_status {
    guard(|| handle::get::<NodeObject>(node.id)?.node.on_leave_timeout())
}

/// Leaves the cluster without waiting. GOSSIP_EVENT_NODE_STATE with GOSSIP_STATE_LEFT reports the
/// end.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_leave_nowait(node: gossip_node) -> gossip_status {
    guard(|| handle::get::<NodeObject>(node.id)?.node.leave_nowait())
}

/// Leaves the cluster, and waits only for the flush of gossip_leave. That takes at most
/// leave_timeout, or longer while receivers of messages make progress. Returns at once if the node
/// has nothing to flush. For destructors and exit handlers. Includes gossip_stop_jobs. Also
/// waits for the last save of the shared values.
///
/// GOSSIP_ERR_TIMEOUT if shared values, journal entries, bans or messages may be lost.
/// GOSSIP_ERR_FAILED.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_leave_flush(node: gossip_node) -> gossip_status {
    guard(|| handle::get::<NodeObject>(node.id)?.node.leave_flush())
}

/// Closes the node and waits for its end, also if another thread or gossip_close_nowait has closed
/// it.
///
/// Ends its sockets and subscriptions, and makes calls that wait for the node fail with
/// GOSSIP_ERR_CLOSED. When it returns, no callback of the node runs any more and every drop
/// function has run. Queues, lists and bytes stay valid. To other members, a node that closes
/// without gossip_leave has crashed. Messages are still flushed, but a running flush of entries is
/// abandoned.
///
/// GOSSIP_ERR_CLOSED if another call closed the node. GOSSIP_ERR_WOULD_DEADLOCK inside a callback
/// of this node, which stays open; use gossip_close_nowait there. A callback may close another
/// node. If callbacks of several nodes close each other's nodes in a ring, the last call fails with
/// GOSSIP_ERR_WOULD_DEADLOCK.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_close(node: gossip_node) -> gossip_status {
    guard(|| {
        let object = handle::get::<NodeObject>(node.id)?;
        object.node.close()?;
        // The id ends after the node, so that a node that cannot be closed here (inside a callback)
        // stays usable. If two threads close at the same time, both wait, and `remove` fails for
        // one of them.
        let ended = handle::remove::<NodeObject>(node.id).map(drop);
        object.end_subs();
        ended
    })
}

/// Closes the node without waiting. Works everywhere, also inside callbacks. Callbacks may still
/// run until their drop functions are called. A node that is leaving first completes its flush in
/// the background. GOSSIP_ERR_CLOSED if the node was closed before.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_close_nowait(node: gossip_node) -> gossip_status {
    guard(|| {
        let object = handle::get::<NodeObject>(node.id)?;
        // The id ends after the node, so that gossip_close and gossip_unsubscribe can still wait
        // for the end. All other calls fail because the node was closed.
        object.node.close_nowait_then(move || {
            if let Ok(object) = handle::remove::<NodeObject>(node.id) {
                object.end_subs();
            }
        })?;
        object.end_queue_subs();
        Ok(())
    })
}

/// Waits until this node sees at least `alive` living members, itself included.
///
/// GOSSIP_ERR_TIMEOUT (gossip_last_error names what is missing), GOSSIP_ERR_CLOSED (the node was
/// closed meanwhile). At once GOSSIP_ERR_LEFT, GOSSIP_ERR_BANNED or GOSSIP_ERR_FAILED if the node
/// is in that state.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_wait_for_members(
    node: gossip_node,
    alive: usize,
    timeout_ms: i32,
) -> gossip_status {
    guard(|| {
        handle::get::<NodeObject>(node.id)?
            .node
            .wait_explained(Goal::Members(alive), timeout(timeout_ms)?)
    })
}

/// Waits until this node's view is complete: it has matched the view of a synced member, or the
/// node has bootstrapped a new cluster. GOSSIP_EVENT_SYNCED reports the same. Fails like
/// gossip_wait_for_members.
///
/// An observer that has lost its server waits for the next one.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_wait_synced(node: gossip_node, timeout_ms: i32) -> gossip_status {
    guard(|| {
        handle::get::<NodeObject>(node.id)?.node.wait_explained(Goal::Synced, timeout(timeout_ms)?)
    })
}

/// Describes the node in a page of text for people: id, addresses, seeds, members, dropped packets
/// by cause. The form may change in any version. Free *out with gossip_bytes_free.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_describe(
    node: gossip_node,
    out: *mut *mut gossip_bytes,
) -> gossip_status {
    guard_bytes(out, || handle::get::<NodeObject>(node.id)?.node.describe())
}

/// Exports the whole state, as this node sees it. Format: GOSSIP_FORMAT_PROTOBUF or
/// GOSSIP_FORMAT_JSON. Free *out with gossip_bytes_free.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_snapshot(
    node: gossip_node,
    format: i32,
    out: *mut *mut gossip_bytes,
) -> gossip_status {
    guard_bytes(out, || {
        check_format(format, &[GOSSIP_FORMAT_PROTOBUF, GOSSIP_FORMAT_JSON])?;
        let object = handle::get::<NodeObject>(node.id)?;
        if format == GOSSIP_FORMAT_JSON {
            Ok(json::snapshot(object.node.snapshot_state()?).into_bytes())
        } else {
            object.node.snapshot()
        }
    })
}

/// Exports the committed offsets as JSON: for each member and each owner, the sequence number up to
/// which the member is known to hold the owner's state. Free *out with gossip_bytes_free.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_offsets(
    node: gossip_node,
    out: *mut *mut gossip_bytes,
) -> gossip_status {
    guard_bytes(out, || Ok(json::offsets(&handle::get::<NodeObject>(node.id)?.node.offsets()?)))
}

/// Exports the committed offsets as a table: the id of a member, the id of an owner, and the
/// sequence number up to which the member is known to hold the owner's entries. Free *out with
/// gossip_table_free.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_offsets_get(
    node: gossip_node,
    out: *mut *mut gossip_table,
) -> gossip_status {
    guard_table(out, || {
        let offsets = handle::get::<NodeObject>(node.id)?.node.offsets()?;
        let rows = offsets.iter().flat_map(|(member, owners)| {
            owners
                .iter()
                .map(move |(owner, offset)| Row::new([member, owner], offset.cast_signed()))
        });
        Ok(rows.collect())
    })
}

/// Exports counters and gauges. Format: GOSSIP_FORMAT_JSON (one object, name to number) or
/// GOSSIP_FORMAT_PROMETHEUS (see the setting prometheus_flat). Free *out with gossip_bytes_free.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_metrics(
    node: gossip_node,
    format: i32,
    out: *mut *mut gossip_bytes,
) -> gossip_status {
    guard_bytes(out, || {
        check_format(format, &[GOSSIP_FORMAT_JSON, GOSSIP_FORMAT_PROMETHEUS])?;
        let metrics = handle::get::<NodeObject>(node.id)?.node.metrics()?;
        Ok(if format == GOSSIP_FORMAT_JSON { json::metrics(&metrics) } else { metrics.to_string() })
    })
}

/// Exports counters and gauges as a table of names and numbers. Free *out with gossip_table_free.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_metrics_get(
    node: gossip_node,
    out: *mut *mut gossip_table,
) -> gossip_status {
    guard_table(out, || {
        let metrics = handle::get::<NodeObject>(node.id)?.node.metrics()?;
        Ok(metrics
            .iter()
            .map(|metric| Row::new([metric.name, ""], metric.value.cast_signed()))
            .collect())
    })
}

/// Exports the series of GOSSIP_FORMAT_PROMETHEUS as a table, in the order of that text. Free *out
/// with gossip_table_free.
///
/// Columns: 0 name, 1 name of the family, 2 its type ("counter", "gauge" or "histogram"), 3 its
/// help, 4 the value as a decimal number, which may have a fraction. The name and the value of each
/// label follow, without escapes. The number of a row is that of its labels.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_metrics_series(
    node: gossip_node,
    out: *mut *mut gossip_table,
) -> gossip_status {
    guard_table(out, || {
        let all = handle::get::<NodeObject>(node.id)?.node.metrics()?.series();
        let rows = all.iter().map(|series| {
            let (name, value) = (series.family.clone() + series.ending, series.value.to_string());
            let texts = [&name, &series.family, series.kind, series.help, &value];
            let labels = series.labels.iter().flat_map(|(name, value)| [*name, value]);
            Row::new(texts, series.labels.len() as i64).with(labels)
        });
        Ok(rows.collect())
    })
}

fn check_format(format: i32, allowed: &[i32]) -> Result<()> {
    if allowed.contains(&format) {
        Ok(())
    } else {
        Err(invalid(format!("format {format} is not one of {allowed:?}")))
    }
}
