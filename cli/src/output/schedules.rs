//! Schedules as text and as JSON.

use std::time::SystemTime;

use cluster_gossip::{SCHEDULE_RECORD_PREFIX, ScheduleStatus, Value};
use serde_json::json;

use crate::output::directory::Directory;
use crate::output::events::timestamp;
use crate::output::time;

/// Whether a shared value is the record of a schedule. An application may have values of its own
/// under the same prefix.
pub fn is_record(key: &str, value: &Value) -> bool {
    let has_fields = |record: serde_json::Value| {
        record["schedule"].is_string() && record["done_ms"].is_u64() && record["next_ms"].is_u64()
    };
    key.starts_with(SCHEDULE_RECORD_PREFIX)
        && matches!(value, Value::Json(text) if serde_json::from_str(text).is_ok_and(has_fields))
}

/// The state that needs the most attention.
pub fn status(schedule: &ScheduleStatus) -> &'static str {
    match schedule {
        _ if schedule.members.is_empty() => "unregistered",
        ScheduleStatus { is_failing: true, .. } => "failing",
        ScheduleStatus { is_overdue: true, .. } => "overdue",
        ScheduleStatus { running_since: Some(_), .. } => "running",
        _ => "waiting",
    }
}

/// Nothing is due while no member registers the schedule.
pub fn next_run(schedule: &ScheduleStatus) -> Option<SystemTime> {
    schedule.next_run.filter(|_| !schedule.members.is_empty())
}

/// A time for people: `5 min ago`, `in 3 h`.
pub fn relative(at: SystemTime) -> String {
    match at.elapsed() {
        Ok(age) => format!("{} ago", time(age)),
        Err(ahead) => format!("in {}", time(ahead.duration())),
    }
}

pub fn json(directory: &Directory, schedule: &ScheduleStatus) -> serde_json::Value {
    let member = |id: &String| json!({ "id": id, "name": directory.name(id) });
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
    })
}
