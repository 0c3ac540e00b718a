//! Scheduled jobs. The leader of a schedule offers each due slot to the application, and keeps a
//! record of the runs in a shared value. docs/reference/schedules.md has the rules.
//!
//! Only the engine writes the record, in [`Store::step_schedule`], and it does so before it
//! releases the lease.

mod planner;
mod scheduler;
mod status;

use std::time::Duration;

use crate::error::{Status, shown};
use crate::model::event::{Level, leadership};
use crate::model::keys::{SCHEDULE_PREFIX, schedule_record_key};
use crate::model::{Clocks, shown_time};
use crate::store::leaders::work::{Attempt, Outcome};
use crate::store::leaders::{Seat, TARGET};
use crate::store::{SetRequest, Store};
use crate::time::Time;
use crate::wire::schedule::ScheduleRecord;
use crate::wire::value::{self, Plain, type_url};
pub use planner::Schedule;
use planner::{Action, is_from_the_future};
use scheduler::Memory;
pub(super) use scheduler::Scheduler;
pub use status::ScheduleStatus;

/// How long a new leader waits before it reads the record. Its predecessor's last write travels
/// separately from the lease, and this covers a retransmission.
const HANDOVER_DELAY: Duration = Duration::from_secs(1);

/// One step of a seat's schedule.
struct Step<'a> {
    store: &'a Store,
    seat: &'a Seat,
    schedule: &'a Schedule,
    memory: &'a mut Memory,
    now: Time,
    clocks: Clocks,
}

impl Store {
    /// Records the outcome of a run, and offers the next slot if it is due. Returns when to call it
    /// again, by the steady clock.
    pub(crate) fn step_schedule(&self, now: Time, clocks: Clocks, seat: &Seat) -> Time {
        let Some(Scheduler { schedule, memory }) = seat.scheduler.as_deref() else {
            return Time::NEVER;
        };
        let mut step =
            Step { store: self, seat, schedule, memory: &mut memory.lock(), now, clocks };
        let (ended, idle_term) = {
            let mut state = seat.state.lock();
            let held = state.term();
            (state.work.take_attempt(held), held.filter(|term| state.work.is_idle(*term)))
        };
        if let Some(attempt) = ended {
            step.record(attempt);
        }
        idle_term.map_or(Time::NEVER, |term| step.plan(term))
    }

    /// Publishes whether this node has registered the seat's schedule. A candidacy does not show
    /// that, because an ordinary leader job may use the same election.
    pub(crate) fn publish_schedule(&self, now: Time, seat: &Seat, is_registered: bool) {
        let Some(Scheduler { schedule, .. }) = seat.scheduler.as_deref() else { return };
        let (key, timetable) = ([SCHEDULE_PREFIX, &seat.name].concat(), &schedule.timetable);
        let text = format!("{}\n{}", timetable.expression(), timetable.zone_name());
        // Only reports depend on this entry.
        let _ = self.set_reserved_text(now, &key, is_registered.then_some(&text));
    }

    fn schedule_record(&self, now: Time, name: &str) -> Option<ScheduleRecord> {
        let entry = self.get_shared(now, &schedule_record_key(name), false).ok()?.pop()?.entry;
        match value::read(entry.type_url(), entry.value(), false) {
            Plain::Json(text) => ScheduleRecord::decode(text),
            _ => None,
        }
    }
}

impl Step<'_> {
    fn wall_ms(&self) -> i64 {
        (self.clocks.wall_us / 1000).cast_signed()
    }

    /// The shared record, unless this node has written a record that is further along.
    fn latest(&self) -> Option<ScheduleRecord> {
        let stored = self.store.schedule_record(self.now, &self.seat.name);
        let progress = |it: &ScheduleRecord| {
            (
                !is_from_the_future(it, self.wall_ms()),
                it.done,
                it.started.max(it.failed).max(it.succeeded),
            )
        };
        self.memory.written.clone().into_iter().chain(stored).max_by_key(progress)
    }

    fn record(&mut self, attempt: Attempt) {
        let (latest, now) = (self.latest(), self.wall_ms());
        let is_latest = latest.as_ref().is_none_or(|it| it.term == attempt.term.cast_signed());
        let mut record = self.schedule.adopt(latest, now);
        let error = match attempt.outcome {
            Some(Outcome::Succeeded)
                if attempt.slot > record.done || attempt.slot == record.owed =>
            {
                self.schedule.complete(&mut record, attempt.slot);
                record.succeeded = now;
                return self.write(record);
            }
            None | Some(Outcome::Succeeded) => return,
            Some(Outcome::Failed(error)) => error,
            Some(Outcome::Stalled(why)) => {
                self.warn(&format!("failed for {}: {why}", shown_time(attempt.slot)));
                why.to_owned()
            }
        };
        // After a pause, the record may describe a successor's attempt.
        if is_latest {
            record.failed = now;
            record.error = format!("{error} (on {})", self.store.settings().name);
            self.write(record);
        }
    }

    /// Starts or skips a slot that is due. Returns the time of the next step.
    fn plan(&mut self, term: u64) -> Time {
        let (steady, now) = (self.clocks.steady, self.wall_ms());
        if self.memory.term.0 != term {
            self.memory.term = (term, steady + HANDOVER_DELAY);
        }
        if steady < self.memory.term.1 {
            return self.memory.term.1;
        }
        let latest = self.latest();
        if let Some(wrong) = latest.as_ref().filter(|it| is_from_the_future(it, now)) {
            let (then, now) = (shown_time(wrong.done.max(wrong.started)), shown_time(now));
            self.warn(&format!("last ran at {then}, but it is {now}; check the hosts' clocks"));
        }
        let mut record = self.schedule.adopt(latest, now);
        match self.schedule.action(&record, now) {
            Action::Wait { until } => {
                self.write(record);
                steady + Duration::from_millis(until.saturating_sub(now).max(1).unsigned_abs())
            }
            Action::Skip { slot } => {
                let error =
                    format!("skipped {}, because its deadline has passed", shown_time(slot));
                self.warn(&error);
                self.schedule.complete(&mut record, slot);
                self.write(ScheduleRecord { failed: now, error, ..record });
                self.plan(term)
            }
            Action::Start { slot } => {
                self.schedule.start(&mut record, (slot, term), now);
                self.write(record);
                self.seat.state.lock().work.offer(steady, term, slot);
                self.store.report_seat(self.seat, leadership::BEGUN, "a run is due");
                Time::NEVER
            }
        }
    }

    fn write(&mut self, record: ScheduleRecord) {
        let is_new = self.memory.written.replace(record.clone()).as_ref() != Some(&record);
        if self.store.schedule_record(self.now, &self.seat.name).as_ref() == Some(&record) {
            return;
        }
        let (key, text) = (schedule_record_key(&self.seat.name), record.encode());
        let request = SetRequest { type_url: type_url::JSON, ..SetRequest::bytes(text.as_bytes()) };
        if let Err(error) = self.store.share(self.now, self.clocks.wall_us, &key, request)
            && is_new
        {
            self.warn(&format!("cannot record its runs, so another node may repeat one: {error}"));
        }
    }

    fn warn(&self, text: &str) {
        let text = format!("the schedule {} {text}", shown(&self.seat.name));
        self.store.warn("schedule", Level::Warn, Status::Failed, TARGET, &text);
    }
}
