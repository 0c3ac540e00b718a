//! schedules: jobs that run at set times on one member

use std::ffi::c_char;
use std::time::Duration;

use super::objects::WatchObject;
use super::types::{gossip_node, gossip_status, gossip_watch};
use super::watch::{add, find};
use crate::error::Result;
use crate::ffi::support::guard::{guard, guard_err};
use crate::ffi::support::handle;
use crate::ffi::support::input::{SETTINGS_MAX, invalid, out, sized_text, text};
use crate::runtime::api::ScheduleOptions;

fn limit(what: &str, ms: i64) -> Result<Duration> {
    u64::try_from(ms)
        .map(Duration::from_millis)
        .map_err(|_| invalid(format!("the {what} is {ms} ms; it must be positive, or 0 for none")))
}

/// Registers a scheduled job. Run it with the loop of gossip_watch_job: gossip_term_wait returns
/// when this node leads the election `name` and a slot is due, and gossip_term_slot reads the slot.
///
/// The run counts as a success at gossip_term_done or the next gossip_term_wait, unless you have
/// called gossip_term_failed or its term has ended. After gossip_watch_free it is repeated. The
/// node keeps the lease between runs, but gossip_term_wait_end returns at the end of each run.
/// After gossip_job_stop no run starts, and a running slot continues.
///
/// - name: 1 to 200 bytes.
/// - expression: an interval such as "30s", or a cron expression such as "0 3 * * *".
/// - timezone: an IANA name such as "Europe/Berlin", or "" for UTC.
/// - run_timeout_ms: a longer run fails, and its node loses the lease; 0 for no limit.
/// - deadline_ms: a slot is skipped if no attempt can start within this time of it; 0 for no limit.
///
/// GOSSIP_ERR_INVALID_ARGUMENT names the field that is wrong. The other errors are those of
/// gossip_watch_job.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_watch_schedule(
    node: gossip_node,
    name: *const c_char,
    name_len: usize,
    expression: *const c_char,
    timezone: *const c_char,
    run_timeout_ms: i64,
    deadline_ms: i64,
    out: *mut gossip_watch,
    errbuf: *mut c_char,
    errbuf_len: usize,
) -> gossip_status {
    // SAFETY: the caller passes texts as their lengths say or with a NUL, a place for the result,
    // and an errbuf with room for errbuf_len bytes, or NULL.
    unsafe {
        guard_err(errbuf, errbuf_len, || {
            let place = self::out(out)?;
            let name = sized_text("name", name, name_len, SETTINGS_MAX)?;
            let expression = text("expression", expression, SETTINGS_MAX)?;
            let options = ScheduleOptions::new()
                .timezone(text("timezone", timezone, SETTINGS_MAX)?)
                .timeout(limit("timeout", run_timeout_ms)?)
                .deadline(limit("deadline", deadline_ms)?);
            let id =
                add(node, |object, id| object.node.watch_schedule(id, name, expression, &options))?;
            place.put(gossip_watch { id });
            Ok(())
        })
    }
}

/// Reads the slot of the run that gossip_term_wait has last returned, in milliseconds since the
/// Unix epoch. A repeated run has the same slot, so use it as an idempotency key.
///
/// GOSSIP_ERR_INVALID_ARGUMENT: the watch is not a schedule, or has not had a run.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_term_slot(job: gossip_watch, slot_ms: *mut i64) -> gossip_status {
    guard(|| {
        // SAFETY: the caller passes NULL or a place for the result.
        let place = unsafe { out(slot_ms) }?;
        let slot = handle::get::<WatchObject>(job.id)?.watch.seat()?.slot();
        place.put(slot.ok_or_else(|| invalid("this watch has not started a scheduled run"))?);
        Ok(())
    })
}

/// Reads the last successful slot before that run, in milliseconds since the Unix epoch. Missed
/// slots become one run, so a run must cover the time from here to its slot.
///
/// GOSSIP_ERR_INVALID_ARGUMENT: the watch is not a schedule, or has not had a run.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_term_since(job: gossip_watch, since_ms: *mut i64) -> gossip_status {
    guard(|| {
        // SAFETY: the caller passes NULL or a place for the result.
        let place = unsafe { out(since_ms) }?;
        let since = handle::get::<WatchObject>(job.id)?.watch.seat()?.since();
        place.put(since.ok_or_else(|| invalid("this watch has not started a scheduled run"))?);
        Ok(())
    })
}

/// Requests one extra run of a schedule, even during a pause, and returns its slot, which is the
/// current time. It does not wait for the run, which happens on the schedule's leader. The run is
/// not retried, and does not advance the schedule.
///
/// GOSSIP_ERR_CLOSED: the watch is not a schedule, or was stopped. GOSSIP_ERR_LIMIT: 16 requested
/// runs have not finished. The other errors are those of gossip_share.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gossip_schedule_run_now(
    job: gossip_watch,
    slot_ms: *mut i64,
) -> gossip_status {
    guard(|| {
        // SAFETY: the caller passes NULL or a place for the result.
        let place = unsafe { out(slot_ms) }?;
        let (object, node) = find(job)?;
        place.put(node.node.request_run(object.watch.seat()?)?);
        Ok(())
    })
}
