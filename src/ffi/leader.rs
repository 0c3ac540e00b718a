//! leaders: one member does a job

use std::ffi::c_char;
use std::time::Duration;

use super::objects::{NodeObject, WatchObject};
use super::types::{gossip_members, gossip_node, gossip_status, gossip_watch};
use super::watch::add;
use crate::error::{Result, Status};
use crate::ffi::support::guard::{guard, guard_err, guard_quick};
use crate::ffi::support::handle;
use crate::ffi::support::input::{SETTINGS_MAX, invalid, out, sized_text};
use crate::model::LeaderOptions;
use crate::runtime::host::clock;

/// Code of GOSSIP_EVENT_LEADER: this node leads.
pub const GOSSIP_LEADER_BEGUN: i32 = 1;
/// Code of GOSSIP_EVENT_LEADER: this node does not lead any more, or is no candidate any more.
pub const GOSSIP_LEADER_ENDED: i32 = 2;

pub(super) fn election(quorum: usize, lease_ms: i32) -> Result<LeaderOptions> {
    let options = LeaderOptions::new().quorum(quorum);
    match u64::try_from(lease_ms) {
        Ok(ms) => Ok(options.lease(Duration::from_millis(ms))),
        Err(_) => Err(invalid(format!("the lease is {lease_ms} ms; choose 500 to 60000"))),
    }
}

/// Stands as a candidate under a name of 1 to 242 bytes. docs/leader.md has the guarantees.
///
/// - quorum: the number of candidates that must grant a lease, this one included. There are never
///   two leaders while fewer than twice as many run. 0: no vote; each side of a partition has one.
///   GOSSIP_QUORUM_AUTO: a majority of a voter set that follows the candidates.
/// - lease_ms: 500 to 60000; 0 for 3000. With a quorum, a new candidate waits that long.
///
/// Most programs need only gossip_run_as_leader. A candidate is a job without retries that keeps
/// its lease between two runs: take each term with gossip_term_wait. GOSSIP_EVENT_LEADER and
/// GOSSIP_WAIT_TERM_END report its end, and gossip_watch_free resigns. gossip_leave ends the term,
/// and waits for the work unless the calling thread has taken the term.
///
/// GOSSIP_ERR_INVALID_ARGUMENT (also if the node stands under this name already), GOSSIP_ERR_LIMIT
/// (more than 64 names), GOSSIP_ERR_OBSERVER, GOSSIP_ERR_LEFT, GOSSIP_ERR_BANNED.
/// GOSSIP_ERR_BAD_SETTING: another candidate has another quorum or lease. If the node is not synced
/// yet, the wait gives that error.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_watch_leader(
    node: gossip_node,
    name: *const c_char,
    name_len: usize,
    quorum: usize,
    lease_ms: i32,
    out: *mut gossip_watch,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes a name as its length says or with a NUL, a place for the result,
    // and an errbuf with room for errbuf_len bytes, or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let (place, name) =
                (self::out(out)?, sized_text("name", name, name_len, SETTINGS_MAX)?);
            let options = election(quorum, lease_ms)?;
            let id = add(node, |object, id| object.node.watch_leader(id, name, options))?;
            place.put(gossip_watch { id });
            Ok(())
        })
    }
}

/// Reads the term in which this node leads, and the milliseconds for which it surely does. Both are
/// 0 if it does not, also after its node was closed. Reads the clock, so it is right after a pause.
///
/// Terms grow from one leader to the next. Give the term to your database, so that it can refuse
/// the writes of a former leader. GOSSIP_ERR_INVALID_ARGUMENT: the watch is of another kind.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_leads(
    watch: gossip_watch,
    term: *mut u64,
    left_ms: *mut i64,
) -> gossip_status {
    guard_quick(|| {
        // SAFETY: the caller passes NULL or places for the results.
        let places = unsafe { (out(term)?, out(left_ms)?) };
        let object = handle::get::<WatchObject>(watch.id)?;
        let lead = match handle::get::<NodeObject>(object.node) {
            Ok(node) => node.node.leads(&object.watch)?,
            Err(error) if error.status() == Status::Closed => None,
            Err(error) => return Err(error),
        };
        let lead = lead.map(|(term, left)| (term, left.as_millis() as i64));
        let (term, left) = lead.filter(|(_, left)| *left > 0).unwrap_or((0, 0));
        places.0.put(term);
        places.1.put(left);
        Ok(())
    })
}

/// Reads the present member with the highest term under a name, as a list of none or one. Any node
/// or observer may ask. It is a hint: only the leader knows whether its lease still runs. Free *out
/// with gossip_members_free.
///
/// GOSSIP_ERR_NOT_READY (the node is not synced), GOSSIP_ERR_INVALID_ARGUMENT, GOSSIP_ERR_ID_TAKEN.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_leader(
    node: gossip_node,
    name: *const c_char,
    name_len: usize,
    out: *mut *mut gossip_members,
) -> gossip_status {
    guard(|| {
        // SAFETY: the caller passes a place for the result, and a name as its length says or with a
        // NUL, or NULL.
        let (place, name) =
            unsafe { (self::out(out)?, sized_text("name", name, name_len, SETTINGS_MAX)?) };
        let (node, now) = (handle::get::<NodeObject>(node.id)?, clock::now());
        let leader = node.node.current_store(false)?.leader(now, name)?;
        place.put(gossip_members::new(leader.into_iter().collect(), now));
        Ok(())
    })
}
