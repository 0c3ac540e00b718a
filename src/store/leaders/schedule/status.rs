//! The state of the cluster's schedules, for the CLI, the dashboard and the metrics.

use std::collections::BTreeSet;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use crate::model::keys::{SCHEDULE_PREFIX, SCHEDULE_RECORD_PREFIX};
use crate::store::Store;
use crate::store::leaders::leader_of;
use crate::time::Time;

/// How late a run may start before it counts as overdue. A failover takes a few seconds.
const OVERDUE_AFTER_MS: i64 = 60_000;

/// A schedule, as any member or observer sees it.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ScheduleStatus {
    /// The name of the schedule and of its election.
    pub name: String,
    /// The interval or cron expression.
    pub expression: String,
    /// The IANA name of the time zone.
    pub timezone: String,
    /// The IDs of the present members that have registered it.
    pub members: Vec<String>,
    /// When the current run started.
    pub running_since: Option<SystemTime>,
    /// The next slot to start, which is in the past if a run is owed. `None` before the first
    /// leader.
    pub next_run: Option<SystemTime>,
    /// When a run last succeeded.
    pub last_success: Option<SystemTime>,
    /// When a run last failed, and its error.
    pub last_failure: Option<(SystemTime, String)>,
    /// Number of attempts since the last success, including the current run.
    pub attempts: u64,
    /// It is registered, and no run has succeeded since the last failure.
    pub is_failing: bool,
    /// It is registered, and a slot has been waiting for more than a minute.
    pub is_overdue: bool,
}

fn time(ms: i64) -> Option<SystemTime> {
    UNIX_EPOCH.checked_add(Duration::from_millis(ms.unsigned_abs())).filter(|_| ms > 0)
}

impl Store {
    /// The schedules that have a record or are in `names`, ordered by name.
    pub fn schedules(
        &self,
        (now, wall_ms): (Time, i64),
        mut names: BTreeSet<String>,
    ) -> Vec<ScheduleStatus> {
        let records = self.get_shared(now, SCHEDULE_RECORD_PREFIX, true).unwrap_or_default();
        names.extend(records.iter().map(|it| it.key()[SCHEDULE_RECORD_PREFIX.len()..].to_owned()));
        names.into_iter().filter_map(|name| self.schedule_status(now, wall_ms, name)).collect()
    }

    fn schedule_status(&self, now: Time, wall_ms: i64, name: String) -> Option<ScheduleStatus> {
        let registrations = self.get(now, None, &[SCHEDULE_PREFIX, &name].concat(), false);
        let registered = registrations.iter().find_map(|it| it.text()?.split_once('\n'));
        let record = match (self.schedule_record(now, &name), registered) {
            (Some(record), _) => record,
            (None, Some((expression, zone))) => crate::wire::schedule::ScheduleRecord {
                schedule: expression.to_owned(),
                timezone: zone.to_owned(),
                ..Default::default()
            },
            (None, None) => return None,
        };
        let is_running = leader_of(&self.candidates(now, &name))
            .is_some_and(|leader| leader.term.cast_signed() == record.term);
        let is_late = record.next > 0 && wall_ms - record.next > OVERDUE_AFTER_MS;
        Some(ScheduleStatus {
            name,
            members: registrations
                .iter()
                .map(|it| it.entry.head().life.id.as_str().into())
                .collect(),
            running_since: time(record.started).filter(|_| is_running),
            next_run: time(record.next),
            last_success: time(record.succeeded),
            attempts: record.attempts.unsigned_abs(),
            is_failing: registered.is_some() && record.failed > record.succeeded,
            is_overdue: registered.is_some() && is_late,
            last_failure: time(record.failed).map(|at| (at, record.error)),
            expression: record.schedule,
            timezone: record.timezone,
        })
    }
}
