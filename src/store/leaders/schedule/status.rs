//! The state of the cluster's schedules, for the CLI, the dashboard and the metrics.

use std::collections::BTreeSet;
use std::time::{Duration, SystemTime};

use super::orders::{Orders, PAUSED};
use crate::model::keys::{SCHEDULE_ORDERS_PREFIX, SCHEDULE_PREFIX, SCHEDULE_RECORD_PREFIX};
use crate::model::{Timetable, system_time};
use crate::store::Store;
use crate::store::entries::entry::EntryView;
use crate::store::leaders::leader_of;
use crate::time::Time;
use crate::wire::order::Order;
use crate::wire::schedule::{RunRecord, ScheduleRecord};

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
    /// The ID of the member that leads its election.
    pub leader: Option<String>,
    /// The timetables that the members have registered, the oldest first. They disagree if there
    /// are several.
    pub variants: Vec<ScheduleVariant>,
    /// When the current run started.
    pub running_since: Option<SystemTime>,
    /// The next slot to start, which is in the past if a run is owed. `None` before the first
    /// leader, and during a pause.
    pub next_run: Option<SystemTime>,
    /// When a failed slot is attempted again. `None` unless the schedule is waiting for that.
    pub next_attempt: Option<SystemTime>,
    /// When a scheduled run last succeeded.
    pub last_success: Option<SystemTime>,
    /// When a scheduled run last failed or was interrupted, and its error.
    pub last_failure: Option<(SystemTime, String)>,
    /// Number of attempts since the last success, including the current run.
    pub attempts: u64,
    /// The latest attempts, and some earlier ones that failed or were requested. The newest first.
    pub runs: Vec<RunStatus>,
    /// The pause that is in force.
    pub pause: Option<OrderStatus>,
    /// The end of the last pause.
    pub resumption: Option<OrderStatus>,
    /// The requested runs that have not started yet, the oldest first.
    pub requests: Vec<OrderStatus>,
    /// It is registered, and no run has succeeded since the last failure.
    pub is_failing: bool,
    /// It is registered and not paused, and a slot has been waiting for more than a minute.
    pub is_overdue: bool,
}

/// The members that agree on the timetable of a schedule.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ScheduleVariant {
    /// The interval or cron expression, as one of the members spells it.
    pub expression: String,
    /// The IANA name of the time zone.
    pub timezone: String,
    /// The IDs of the members.
    pub members: Vec<String>,
    /// Time since the first of them registered it.
    pub age: Duration,
}

/// One attempt.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct RunStatus {
    /// Its slot.
    pub slot: SystemTime,
    /// When it started.
    pub started: SystemTime,
    /// When it ended. Unknown for an interrupted run.
    pub ended: Option<SystemTime>,
    /// `running`, `succeeded`, `failed`, `interrupted` or `skipped`.
    pub outcome: String,
    /// Why it failed; otherwise empty.
    pub error: String,
    /// The name of the member that ran it.
    pub member: String,
    /// Who requested it, unless it was scheduled.
    pub requested_by: Option<String>,
}

/// A pause, the end of a pause, or a request for a run.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct OrderStatus {
    /// The author.
    pub by: String,
    /// The author's explanation; may be empty.
    pub reason: String,
    /// When it was given. For a request, this is the slot of its run.
    pub at: SystemTime,
    /// The IDs of the schedule's members that have not confirmed it.
    pub unconfirmed: Vec<String>,
}

fn time(ms: i64) -> Option<SystemTime> {
    (ms > 0).then(|| system_time(ms))
}

fn member_id(view: &EntryView) -> String {
    view.entry.head().life.id.as_str().to_owned()
}

/// Groups the registrations by their slots, so that `1s` and `1000ms` agree.
fn variants(mut registrations: Vec<EntryView>) -> Vec<ScheduleVariant> {
    registrations.sort_by_key(|view| std::cmp::Reverse(view.age()));
    let mut all: Vec<ScheduleVariant> = Vec::new();
    for view in &registrations {
        let Some((expression, zone)) = view.text().and_then(|it| it.split_once('\n')) else {
            continue;
        };
        let is_same = |known: &&mut ScheduleVariant| {
            let parsed = || Timetable::of_peer(expression, zone);
            (&*known.expression, &*known.timezone) == (expression, zone)
                || Timetable::of_peer(&known.expression, &known.timezone)
                    .is_some_and(|known| parsed().is_some_and(|it| it.has_same_slots(&known)))
        };
        match all.iter_mut().find(is_same) {
            Some(known) => known.members.push(member_id(view)),
            None => all.push(ScheduleVariant {
                expression: expression.to_owned(),
                timezone: zone.to_owned(),
                members: vec![member_id(view)],
                age: view.age(),
            }),
        }
    }
    all
}

/// `is_running`: the leader that started the latest attempt still leads.
fn runs(record: &ScheduleRecord, is_running: bool) -> Vec<RunStatus> {
    let status = |(age, run): (usize, &RunRecord)| RunStatus {
        slot: system_time(run.slot),
        started: system_time(run.started),
        ended: time(run.ended),
        outcome: match run.is_open() && !(is_running && age == 0) {
            true => RunRecord::INTERRUPTED.to_owned(),
            false => run.outcome.clone(),
        },
        error: run.error.clone(),
        member: run.member.clone(),
        requested_by: Some(run.by.clone()).filter(|by| !by.is_empty()),
    };
    record.runs.iter().rev().enumerate().map(status).collect()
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
        let members: Vec<String> = registrations.iter().map(member_id).collect();
        let variants = variants(registrations);
        let record = self.schedule_record(now, &name).or_else(|| {
            let ScheduleVariant { expression, timezone, .. } = variants.first()?.clone();
            Some(ScheduleRecord { schedule: expression, timezone, ..ScheduleRecord::default() })
        })?;
        let (candidates, orders) = (self.candidates(now, &name), self.schedule_orders(now, &name));
        let leader = leader_of(&candidates);
        let is_running = leader.is_some_and(|leader| leader.term.cast_signed() == record.term);
        let started = record.runs.last().map_or(record.started, |run| run.started);
        let is_active = !variants.is_empty() && orders.pause().is_none();
        let waited = wall_ms.saturating_sub(record.next.max(orders.resumed_at(wall_ms)));
        let (pause, resumption, requests) = self.order_statuses(now, &name, &orders, &members);
        let has_started = |it: &OrderStatus| {
            record.runs.iter().any(|run| run.is_requested() && system_time(run.slot) == it.at)
        };
        Some(ScheduleStatus {
            leader: leader.map(|leader| leader.member.id().to_owned()),
            running_since: time(started).filter(|_| is_running),
            next_run: time(record.next).filter(|_| pause.is_none()),
            next_attempt: time(record.retry).filter(|_| is_active),
            last_success: time(record.succeeded),
            attempts: record.attempts.unsigned_abs(),
            runs: runs(&record, is_running),
            requests: requests.into_iter().filter(|it| !has_started(it)).collect(),
            is_failing: !variants.is_empty() && record.failed > record.succeeded,
            is_overdue: is_active && record.next > 0 && waited > OVERDUE_AFTER_MS,
            last_failure: time(record.failed).map(|at| (at, record.error)),
            expression: record.schedule,
            timezone: record.timezone,
            name,
            members,
            variants,
            pause,
            resumption,
        })
    }

    /// The pause, its end, and the requests.
    fn order_statuses(
        &self,
        now: Time,
        name: &str,
        orders: &Orders,
        members: &[String],
    ) -> (Option<OrderStatus>, Option<OrderStatus>, Vec<OrderStatus>) {
        let key = [SCHEDULE_ORDERS_PREFIX, name].concat();
        let has_line = |id: &str, line: &str| {
            let entry = self.get_of(now, id, &key, false);
            entry.is_some_and(|it| it.text().is_some_and(|text| text.lines().any(|it| it == line)))
        };
        let status = |order: &Order, line: &str, is_wanted: bool| OrderStatus {
            by: order.by.clone(),
            reason: order.reason.clone(),
            at: system_time(order.at),
            unconfirmed: Vec::from_iter(
                members.iter().filter(|id| has_line(id, line) != is_wanted).cloned(),
            ),
        };
        let requests = orders.requests.iter().map(|it| &it.order);
        (
            orders.pause().map(|order| status(order, PAUSED, true)),
            orders.resumption().map(|order| status(order, PAUSED, false)),
            requests.map(|order| status(order, &order.at.to_string(), true)).collect(),
        )
    }
}
