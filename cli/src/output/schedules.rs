//! Schedules as text and as JSON.

use std::time::SystemTime;

use cluster_gossip::{
    DRAIN_PREFIX, Order, OrderStatus, RunStatus, SCHEDULE_ORDER_PREFIX, SCHEDULE_RECORD_PREFIX,
    ScheduleStatus, ScheduleVariant, Value,
};
use serde_json::json;

use crate::output::directory::Directory;
use crate::output::events::timestamp;
use crate::output::time;

/// Whether a shared value is the record of a schedule, or an order such as a pause or a drain. An
/// application may have values of its own under the same prefixes.
pub fn is_record(key: &str, value: &Value) -> bool {
    let has_fields = |record: serde_json::Value| {
        record["schedule"].is_string() && record["done_ms"].is_u64() && record["next_ms"].is_u64()
    };
    let Value::Json(text) = value else { return false };
    if key.starts_with(SCHEDULE_ORDER_PREFIX) || key.starts_with(DRAIN_PREFIX) {
        return Order::decode(text).is_some();
    }
    key.starts_with(SCHEDULE_RECORD_PREFIX) && serde_json::from_str(text).is_ok_and(has_fields)
}

/// The state that needs the most attention.
pub fn status(schedule: &ScheduleStatus) -> &'static str {
    match schedule {
        _ if schedule.members.is_empty() => "unregistered",
        ScheduleStatus { pause: Some(_), .. } => "paused",
        ScheduleStatus { is_failing: true, .. } => "failing",
        ScheduleStatus { is_overdue: true, .. } => "overdue",
        ScheduleStatus { running_since: Some(_), .. } => "running",
        _ => "waiting",
    }
}

/// The next attempt, or else the next slot. Nothing is due while no member registers the schedule.
pub fn next_run(schedule: &ScheduleStatus) -> Option<SystemTime> {
    schedule.next_attempt.or(schedule.next_run).filter(|_| !schedule.members.is_empty())
}

/// A time for people: `5 min ago`, `in 3 h`.
pub fn relative(at: SystemTime) -> String {
    match at.elapsed() {
        Ok(age) => format!("{} ago", time(age)),
        Err(ahead) => format!("in {}", time(ahead.duration())),
    }
}

/// Like [`relative`] for a time that is awaited, which a run can miss by a moment.
pub fn upcoming(at: SystemTime) -> String {
    if at.elapsed().is_ok_and(|late| late.as_secs() < 3) { "now".into() } else { relative(at) }
}

fn order_json(order: &OrderStatus) -> serde_json::Value {
    let reason = (!order.reason.is_empty()).then_some(&order.reason);
    json!({ "by": order.by, "reason": reason, "at": timestamp(order.at) })
}

fn run_json(run: &RunStatus) -> serde_json::Value {
    json!({
        "slot": timestamp(run.slot),
        "started": timestamp(run.started),
        "ended": run.ended.map(timestamp),
        "outcome": run.outcome,
        "error": (!run.error.is_empty()).then_some(&run.error),
        "member": run.member,
        "requested_by": run.requested_by,
    })
}

pub fn json(directory: &Directory, schedule: &ScheduleStatus) -> serde_json::Value {
    let member = |id: &String| json!({ "id": id, "name": directory.name(id) });
    let variant = |it: &ScheduleVariant| {
        let members = Vec::from_iter(it.members.iter().map(member));
        json!({ "expression": it.expression, "timezone": it.timezone, "members": members })
    };
    let failure = schedule.last_failure.as_ref();
    json!({
        "name": schedule.name,
        "expression": schedule.expression,
        "timezone": schedule.timezone,
        "status": status(schedule),
        "failing": schedule.is_failing,
        "overdue": schedule.is_overdue,
        "members": schedule.members.iter().map(member).collect::<Vec<_>>(),
        "running_since": schedule.running_since.map(timestamp),
        "next_run": next_run(schedule).map(timestamp),
        "last_success": schedule.last_success.map(timestamp),
        "last_failure": failure.map(|(at, _)| timestamp(*at)),
        "error": failure.map(|(_, error)| error),
        "attempts": schedule.attempts,
        "paused": schedule.pause.as_ref().map(order_json),
        "resumed": schedule.resumption.as_ref().map(order_json),
        "requests": Vec::from_iter(schedule.requests.iter().map(order_json)),
        "runs": Vec::from_iter(schedule.runs.iter().map(run_json)),
        "variants": Vec::from_iter(schedule.variants.iter().map(variant)),
    })
}
