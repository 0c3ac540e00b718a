//! leader jobs: work that runs whenever this node leads

use std::ffi::{c_char, c_void};
use std::time::Duration;

use super::leader::election;
use super::objects::{NodeObject, WatchObject};
use super::types::{gossip_node, gossip_status, gossip_watch, gossip_work_fn};
use super::watch::{GOSSIP_WATCH_BRIEF, add, find, gossip_watch_free};
use crate::error::{Error, Result, Status};
use crate::ffi::support::guard::{guard, guard_err};
use crate::ffi::support::handle;
use crate::ffi::support::input::{self, SETTINGS_MAX, bytes, invalid, out, sized_text, timeout};
use crate::model::JobOptions;
use crate::runtime::host::clock;

/// Flag of a job, for a try-acquire: the job ends after one term, or as soon as another member
/// leads. On a banned node it fails with GOSSIP_ERR_BANNED.
pub const GOSSIP_JOB_ONCE: u32 = 1;

/// Flag of a job: a failure of the work does not end it. The node logs the failure, releases the
/// lease, and campaigns again after a backoff of 1 s that doubles up to 30 s. It has no effect
/// together with GOSSIP_JOB_ONCE. This is the default.
pub const GOSSIP_JOB_RETRY: u32 = 2;

/// Flag of a job: a failure of the work ends it.
pub const GOSSIP_JOB_NO_RETRY: u32 = 256;

fn options(quorum: usize, lease_ms: i32, watchdog_ms: i64, flags: u32) -> Result<JobOptions> {
    let watchdog = u64::try_from(watchdog_ms).map_err(|_| {
        invalid(format!(
            "the watchdog timeout is {watchdog_ms} ms; it must be positive, or 0 for none"
        ))
    })?;
    let flags = input::flags(flags, GOSSIP_JOB_ONCE | GOSSIP_JOB_RETRY | GOSSIP_JOB_NO_RETRY)?;
    Ok(JobOptions {
        election: election(quorum, lease_ms)?,
        watchdog: (watchdog > 0).then(|| Duration::from_millis(watchdog)),
        once: flags & GOSSIP_JOB_ONCE != 0,
        retry: flags & GOSSIP_JOB_NO_RETRY == 0 || flags & GOSSIP_JOB_RETRY != 0,
    })
}

/// Calls `work` on this thread whenever this node leads the election `name`.
///
/// When the work has returned, the node releases the lease and campaigns again, also after a ban is
/// lifted. Returns GOSSIP_OK when the job is over: it was stopped, or the node has left or was
/// closed. The other arguments and errors are those of gossip_watch_job and gossip_term_wait.
///
/// GOSSIP_ERR_FAILED if a failure of the work ends the job; see gossip_term_failed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_run_as_leader(
    node: gossip_node,
    name: *const c_char,
    name_len: usize,
    quorum: usize,
    lease_ms: i32,
    watchdog_ms: i64,
    flags: u32,
    work: gossip_work_fn,
    user: *mut c_void,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes a name as its length says or with a NUL, a function that accepts
    // `user`, and an errbuf with room for errbuf_len bytes, or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let name = sized_text("name", name, name_len, SETTINGS_MAX)?;
            let work = work.ok_or_else(|| invalid("work is NULL; pass the function to run"))?;
            let options = options(quorum, lease_ms, watchdog_ms, flags)?;
            let id = add(node, |object, id| object.node.watch_job(id, name, options))?;
            let job = gossip_watch { id };
            let result = find(job).and_then(|(object, node)| {
                node.node.run_job(object.watch.seat()?, |term| match work(user, job, term) {
                    0 => Ok(()),
                    code => Err(Error::new(Status::Failed, format!("the work returned {code}"))),
                })
            });
            gossip_watch_free(job);
            result
        })
    }
}

/// Starts to campaign for a job, whose terms you take with gossip_term_wait.
///
/// A job holds the lease for as long as its work runs: leaving never releases the lease early.
/// gossip_watch_free declares that the work has stopped, and resigns.
///
/// - name, quorum, lease_ms: as in gossip_watch_leader. Prefer GOSSIP_QUORUM_AUTO.
/// - watchdog_ms: the term ends if gossip_term_progress is not called for this long; 0 for none.
/// - flags: 0, or one of GOSSIP_JOB_*.
///
/// The errors are those of gossip_watch_leader, but a job waits until a ban is lifted.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_watch_job(
    node: gossip_node,
    name: *const c_char,
    name_len: usize,
    quorum: usize,
    lease_ms: i32,
    watchdog_ms: i64,
    flags: u32,
    out: *mut gossip_watch,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes a name as its length says or with a NUL, a place for the result,
    // and an errbuf with room for errbuf_len bytes, or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let place = self::out(out)?;
            let name = sized_text("name", name, name_len, SETTINGS_MAX)?;
            let options = options(quorum, lease_ms, watchdog_ms, flags)?;
            let id = add(node, |object, id| object.node.watch_job(id, name, options))?;
            place.put(gossip_watch { id });
            Ok(())
        })
    }
}

/// Waits until a job or a candidate leads, and returns the term.
///
/// Your work counts as running from then until gossip_term_done, gossip_watch_free or the next call
/// of this function, so only one thread at a time may use it for a watch. While work outlives its
/// term, the node warns and does not campaign.
///
/// - flags: 0 or GOSSIP_WATCH_BRIEF.
/// - term: 0 if the job is over: it was stopped, or the node has left or was closed. See also
///   GOSSIP_JOB_ONCE. Never 0 for gossip_watch_leader, which gets the errors of gossip_watch_wait.
///
/// GOSSIP_ERR_TIMEOUT (errbuf says why, and the node stays a candidate), GOSSIP_ERR_BAD_SETTING,
/// GOSSIP_ERR_FAILED. In an event loop, call it with a timeout of 0 after each GOSSIP_EVENTS_WAIT
/// that arrives while no work is running.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_term_wait(
    watch: gossip_watch,
    flags: u32,
    timeout_ms: i32,
    term: *mut u64,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes a place for the result, and an errbuf with room for errbuf_len
    // bytes, or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let (place, timeout) = (out(term)?, timeout(timeout_ms)?);
            let explains = input::flags(flags, GOSSIP_WATCH_BRIEF)? == 0 && !errbuf.is_null();
            let object = handle::get::<WatchObject>(watch.id)?;
            let seat = object.watch.seat()?;
            let term = match handle::get::<NodeObject>(object.node) {
                Ok(node) => node.node.next_term(seat, timeout, explains)?,
                Err(error) => seat.outcome_of(error)?,
            };
            place.put(term.unwrap_or(0));
            Ok(())
        })
    }
}

/// Waits until the work of a term must stop.
///
/// GOSSIP_ERR_TIMEOUT: the work may go on. Every other status means that it must stop.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_term_wait_end(
    watch: gossip_watch,
    term: u64,
    timeout_ms: i32,
) -> gossip_status {
    guard(|| {
        let (object, node) = find(watch)?;
        node.node.wait_term_end(&object.watch, term, timeout(timeout_ms)?)
    })
}

/// Restarts the watchdog of a job. Does nothing without a watchdog, or after the term.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_term_progress(watch: gossip_watch, term: u64) -> gossip_status {
    guard(|| {
        handle::get::<WatchObject>(watch.id)?.watch.seat()?.report_progress(clock::now(), term);
        Ok(())
    })
}

/// Reports that the event loop that runs a job, a candidate or a schedule is responsive.
///
/// Call it from that loop before the first gossip_term_wait, and then every
/// GOSSIP_CHECK_INTERVAL_MS until it fails. After 10 s without a call, a leader warns and a
/// follower stops campaigning. After 60 s, the term ends, except for a schedule and for a job with
/// a watchdog. Work that runs on a thread of its own does not call it.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_job_heartbeat(watch: gossip_watch) -> gossip_status {
    guard(|| {
        let (object, node) = find(watch)?;
        node.node.store()?.report_heartbeat(clock::now(), object.watch.seat()?);
        Ok(())
    })
}

/// Reports that the work of a term has failed, and learns whether the job should go on.
///
/// `message` is always logged. *goes_on is 1 if the job is retried, and also if the term was
/// already lost, because canceled work often fails with an error of its own. Otherwise it is 0:
/// free the watch, and pass the failure on. Call this before gossip_term_done.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_term_failed(
    watch: gossip_watch,
    term: u64,
    message: *const c_void,
    message_len: usize,
    goes_on: *mut i32,
) -> gossip_status {
    guard(|| {
        // SAFETY: the caller passes a place for the result, and message_len bytes.
        let (place, message) = unsafe { (out(goes_on)?, bytes("message", message, message_len)?) };
        let ((object, node), message) = (find(watch)?, String::from_utf8_lossy(message));
        place.put(node.node.report_failure(object.watch.seat()?, term, &message).into());
        Ok(())
    })
}

/// Declares that the work of a term has stopped. A job then releases the lease and campaigns again;
/// a plain candidate keeps its lease.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_term_done(watch: gossip_watch, term: u64) -> gossip_status {
    guard(|| {
        let (object, node) = find(watch)?;
        node.node.finish_work(object.watch.seat()?, Some(term));
        Ok(())
    })
}

/// Ends a job without waiting. Its work sees the end of its term, but the lease is renewed until
/// the work has stopped. GOSSIP_ERR_INVALID_ARGUMENT: the watch is not a job.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_job_stop(job: gossip_watch) -> gossip_status {
    guard(|| {
        let (object, node) = find(job)?;
        node.node.store()?.stop_job(object.watch.seat()?);
        Ok(())
    })
}

/// Withdraws the endpoints of a node that is about to leave, stops its jobs, and waits for them.
///
/// gossip_leave and gossip_leave_flush do this themselves. Call it before gossip_leave_nowait, so
/// that a successor need not wait for the leases to run out.
///
/// GOSSIP_OK when the work has stopped, or 25 s after the first call; leave_timeout replaces the
/// 25 s if it is set. GOSSIP_ERR_TIMEOUT if timeout_ms passes first.
#[unsafe(no_mangle)]
pub extern "C" fn gossip_stop_jobs(node: gossip_node, timeout_ms: i32) -> gossip_status {
    guard(|| {
        let object = handle::get::<NodeObject>(node.id)?;
        object.node.store()?;
        let is_over = object.node.stop_jobs(timeout(timeout_ms)?);
        if is_over { Ok(()) } else { Err(Status::Timeout.into()) }
    })
}
