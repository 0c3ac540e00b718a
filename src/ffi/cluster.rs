//! cluster: bans, and the host's statistics

use std::ffi::{c_char, c_void};
use std::time::Duration;

use prost::Message;

use super::objects::NodeObject;
use super::table::guard_table;
use super::types::{gossip_bytes, gossip_node, gossip_status, gossip_table};
use crate::error::{Error, Status};
use crate::ffi::support::guard::{guard_bytes, guard_err};
use crate::ffi::support::handle;
use crate::ffi::support::input::{SHORT_TEXT_MAX, bytes, invalid, text};
use crate::ffi::support::json;
use crate::ffi::support::row::Row;
use crate::model::{Ban, BanOptions};
use crate::wire::proto::cluster::MemberHeartbeat;

/// Bans a member id (it ends at its NUL) from the cluster, until a member lifts the ban.
///
/// The ban applies to all lives of the id, at every member that learns of it, and outlives the
/// member that set it. The banned member's entries are hidden (GOSSIP_GET_DEPARTED shows them) and
/// its status is GOSSIP_MEMBER_BANNED. The member itself is in GOSSIP_STATE_BANNED, where
/// gossip_set fails with GOSSIP_ERR_BANNED. A ban stops faulty members, not hostile ones, because
/// every member of the cluster can lift it. Replaces this node's earlier ban of the id.
///
/// GOSSIP_ERR_INVALID_ARGUMENT (no member id, or this node's own), GOSSIP_ERR_LIMIT (this node has
/// set some thousand bans), GOSSIP_ERR_LEFT, GOSSIP_ERR_OBSERVER, GOSSIP_ERR_FAILED.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_ban(
    node: gossip_node,
    member: *const c_char,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes a text with a NUL, and an errbuf with room for errbuf_len bytes, or
    // NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            handle::get::<NodeObject>(node.id)?.node.ban(text("member", member, SHORT_TEXT_MAX)?)
        })
    }
}

/// Bans a member id like gossip_ban, with a reason and a duration.
///
/// All members can read the reason (may be NULL): at most 255 bytes without control characters. The
/// ban ends after duration_ms, also if this node is gone by then; 0 stands for no limit.
///
/// The errors of gossip_ban.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_ban_with(
    node: gossip_node,
    member: *const c_char,
    reason: *const c_char,
    duration_ms: i64,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes texts with a NUL, and an errbuf with room for errbuf_len bytes, or
    // NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let node = handle::get::<NodeObject>(node.id)?;
            let reason =
                if reason.is_null() { "" } else { text("reason", reason, SHORT_TEXT_MAX)? };
            let ms = u64::try_from(duration_ms)
                .map_err(|_| invalid(format!("a ban cannot last {duration_ms} ms")))?;
            let duration = (ms > 0).then(|| Duration::from_millis(ms));
            let options = BanOptions { reason: reason.to_owned(), duration };
            node.node.ban_with(text("member", member, SHORT_TEXT_MAX)?, options)
        })
    }
}

/// Lifts all bans of a member id, whichever member set them. Its present entries become visible
/// again.
///
/// Does nothing if the id is not banned. After a ban for a missing heartbeat
/// (heartbeat_expiration), only another missing heartbeat bans the member again.
///
/// GOSSIP_ERR_INVALID_ARGUMENT (no member id), GOSSIP_ERR_LEFT, GOSSIP_ERR_FAILED.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_unban(
    node: gossip_node,
    member: *const c_char,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes a text with a NUL, and an errbuf with room for errbuf_len bytes, or
    // NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            handle::get::<NodeObject>(node.id)?.node.unban(text("member", member, SHORT_TEXT_MAX)?)
        })
    }
}

/// Reads the bans in force as JSON: a list of objects with "id" and "by". Free *out with
/// gossip_bytes_free.
///
/// "by" is the id of the member that set the ban, or "cluster:heartbeat" for a missing heartbeat
/// (heartbeat_expiration). A ban with a reason has "reason", and one with a duration "left_ms".
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_bans(
    node: gossip_node,
    out: *mut *mut gossip_bytes,
) -> gossip_status {
    guard_bytes(out, || Ok(json::bans(&handle::get::<NodeObject>(node.id)?.node.bans()?)))
}

/// Reads the bans in force as a table. The texts are "id", "by" and "reason" of gossip_bans, and
/// the number is "left_ms", or 0. Free *out with gossip_table_free.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_bans_get(
    node: gossip_node,
    out: *mut *mut gossip_table,
) -> gossip_status {
    guard_table(out, || {
        let bans = handle::get::<NodeObject>(node.id)?.node.bans()?;
        let row = |ban: &Ban| {
            let left_ms = ban.left.map_or(0, |left| left.as_millis() as i64);
            Row::new([&ban.member, &ban.by, &ban.reason], left_ms)
        };
        Ok(bans.iter().map(row).collect())
    })
}

/// Removes a member that is dead or has left, with its entries, before departed_grace is over.
///
/// Affects only this node, which reports GOSSIP_EVENT_MEMBER_REMOVED. A member that was only cut
/// off can return. Does nothing if this node has no member with this id.
///
/// GOSSIP_ERR_INVALID_ARGUMENT (the member is present), GOSSIP_ERR_OBSERVER.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_forget(
    node: gossip_node,
    member: *const c_char,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes a text with a NUL, and an errbuf with room for errbuf_len bytes, or
    // NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            handle::get::<NodeObject>(node.id)?.node.forget(text("member", member, SHORT_TEXT_MAX)?)
        })
    }
}

/// Sets one of this host's statistics: a name (it ends at its NUL, 1 to 255 bytes) and a number.
///
/// All members can read the statistics under the key "cluster:heartbeat", as a message
/// cluster.MemberHeartbeat like Proto.Actor's. Changes are published at most once in each
/// heartbeat_interval.
///
/// GOSSIP_ERR_INVALID_ARGUMENT, GOSSIP_ERR_LIMIT (more than 1,024 names), GOSSIP_ERR_OBSERVER.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_statistic_set(
    node: gossip_node,
    name: *const c_char,
    value: i64,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes a text with a NUL, and an errbuf with room for errbuf_len bytes, or
    // NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            handle::get::<NodeObject>(node.id)?
                .node
                .set_statistic(text("name", name, SHORT_TEXT_MAX)?, Some(value))
        })
    }
}

/// Deletes one of this host's statistics. Does nothing if there is none with this name.
///
/// GOSSIP_ERR_INVALID_ARGUMENT.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_statistic_delete(
    node: gossip_node,
    name: *const c_char,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes a text with a NUL, and an errbuf with room for errbuf_len bytes, or
    // NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            handle::get::<NodeObject>(node.id)?
                .node
                .set_statistic(text("name", name, SHORT_TEXT_MAX)?, None)
        })
    }
}

/// Reads a member's statistics from the value of its entry "cluster:heartbeat", as a table of names
/// and numbers, ordered by name. Free *out with gossip_table_free.
///
/// GOSSIP_ERR_WRONG_TYPE (the value is not a message cluster.MemberHeartbeat).
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_statistics_read(
    heartbeat: *const c_void,
    heartbeat_len: usize,
    out: *mut *mut gossip_table,
) -> gossip_status {
    guard_table(out, || {
        // SAFETY: the caller passes heartbeat_len readable bytes.
        let heartbeat = unsafe { bytes("heartbeat", heartbeat, heartbeat_len) }?;
        let heartbeat =
            MemberHeartbeat::decode(heartbeat).map_err(|_| Error::from(Status::WrongType))?;
        let statistics = heartbeat.actor_statistics.unwrap_or_default().actor_count;
        Ok(statistics.iter().map(|(name, number)| Row::new([name, ""], *number)).collect())
    })
}
