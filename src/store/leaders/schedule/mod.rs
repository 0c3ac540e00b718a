//! Scheduled jobs. The leader of a schedule offers each due slot to the application, and keeps a
//! record of the runs in a shared value. docs/schedules.md has the rules.
//!
//! Only the engine writes the record, in [`Store::step_schedule`], and it does so before it
//! releases the lease.

mod orders;
mod planner;
mod runs;
mod scheduler;
mod status;

use std::time::Duration;

use crate::error::{Status, shown};
use crate::model::event::{Level, leadership};
use crate::model::keys::{SCHEDULE_PREFIX, schedule_record_key};
use crate::model::{Clocks, shown_time};
use crate::store::leaders::work::{Attempt, Offer, Outcome};
use crate::store::leaders::{Seat, TARGET};
use crate::store::{SetRequest, Store};
use crate::time::Time;
use crate::wire::schedule::{RunRecord, ScheduleRecord};
use crate::wire::value::{self, Plain, type_url};
use orders::Orders;
pub use planner::Schedule;
use planner::{Action, is_from_the_future};
use scheduler::Memory;
pub(super) use scheduler::Scheduler;
pub use status::{OrderStatus, RunStatus, ScheduleStatus, ScheduleVariant};

/// How long a new leader waits before it reads the record. Its predecessor's last write travels
/// separately from the lease, and this covers a retransmission.
const HANDOVER_DELAY: Duration = Duration::from_secs(1);

/// One step of a seat's schedule.
struct Step<'a> {
    store: &'a Store,
    seat: &'a Seat,
    schedule: &'a Schedule,
    memory: &'a mut Memory,
    orders: Orders,
    now: Time,
    clocks: Clocks,
}

impl Store {
    /// Records the outcome of a run, and offers the next slot if it is due. Returns when to call it
    /// again, by the steady clock. `is_alone`: no other member has run since this node started.
    pub(crate) fn step_schedule(
        &self,
        now: Time,
        clocks: Clocks,
        seat: &Seat,
        is_alone: bool,
    ) -> Time {
        let Some(Scheduler { schedule, memory }) = seat.scheduler.as_deref() else {
            return Time::NEVER;
        };
        let (memory, orders) = (&mut memory.lock(), self.schedule_orders(now, &seat.name));
        let mut step = Step { store: self, seat, schedule, memory, orders, now, clocks };
        let (ended, idle_term) = {
            let mut state = seat.state.lock();
            let held = state.term();
            (state.work.take_attempt(held), held.filter(|term| state.work.is_idle(*term)))
        };
        if let Some(attempt) = ended {
            step.record(attempt);
        }
        let delay = if is_alone { Duration::ZERO } else { HANDOVER_DELAY };
        let next = idle_term.map_or(Time::NEVER, |term| step.plan(term, delay));
        step.confirm_orders();
        next
    }

    /// Publishes whether this node has registered the seat's schedule. A candidacy does not show
    /// that, because an ordinary leader job may use the same election.
    pub(crate) fn publish_schedule(&self, now: Time, seat: &Seat, is_registered: bool) {
        let Some(Scheduler { schedule, .. }) = seat.scheduler.as_deref() else { return };
        let (key, timetable) = ([SCHEDULE_PREFIX, &seat.name].concat(), &schedule.timetable);
        let text = format!("{}\n{}", timetable.expression(), timetable.zone_name());
        // Only reports depend on this entry.
        let _ = self.set_reserved_text(now, &key, is_registered.then_some(&text));
        let _ = self.confirm_orders(now, &seat.name, "");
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
                it.runs.last().map(|run| (run.started, !run.is_open())),
            )
        };
        self.memory.written.clone().into_iter().chain(stored).max_by_key(progress)
    }

    fn record(&mut self, Attempt { term, offer, has_started, outcome }: Attempt) {
        let (latest, now, slot) = (self.latest(), self.wall_ms(), offer.slot);
        // After a pause of the process, the record may describe a successor's attempt.
        let is_latest = latest.as_ref().is_none_or(|it| it.term == term.cast_signed());
        let mut record = self.schedule.adopt(latest, now);
        let error = match outcome {
            // The next leader records the interruption.
            None if has_started => return,
            None => return self.retract(record, offer, is_latest),
            Some(Outcome::Succeeded) => None,
            Some(Outcome::Failed(error)) => Some(error),
            Some(Outcome::Stalled(why)) => {
                self.warn(&format!("failed for {}: {why}", shown_time(slot)));
                Some(why.to_owned())
            }
        };
        if offer.is_requested && !has_started {
            return self.retract(record, offer, is_latest);
        }
        runs::end(&mut record, slot, error.as_deref(), now);
        match error {
            None if !offer.is_requested && (slot > record.done || slot == record.owed) => {
                self.schedule.complete(&mut record, slot);
                (record.succeeded, record.since) = (now, record.since.max(slot));
            }
            _ if !is_latest => return,
            Some(error) if !offer.is_requested => {
                record.failed = now;
                record.error = format!("{error} (on {})", self.store.settings().name);
            }
            _ => {}
        }
        self.write(record.clone());
        self.delete_finished_requests(&record);
    }

    /// Takes back an attempt that the application never started, as when a shutdown began first.
    fn retract(&mut self, mut record: ScheduleRecord, offer: Offer, is_latest: bool) {
        if is_latest {
            record.runs.pop_if(|run| run.is_open());
            record.attempts = (record.attempts - i64::from(!offer.is_requested)).max(0);
            self.write(record);
        }
    }

    /// A requested run gets one attempt, because nobody could cancel its retries.
    fn delete_finished_requests(&mut self, record: &ScheduleRecord) {
        let has_run = |slot| record.runs.iter().any(|run| run.is_requested() && run.slot == slot);
        for request in self.orders.requests.extract_if(.., |it| has_run(it.order.at)) {
            // The next step tries again. Until then, the record prevents a second run.
            let _ = self.store.unshare(self.now, self.clocks.wall_us, &request.key);
        }
    }

    fn confirm_orders(&mut self) {
        let text = self.orders.confirmation();
        if text != self.memory.confirmed
            && self.store.confirm_orders(self.now, &self.seat.name, &text).is_ok()
        {
            self.memory.confirmed = text;
        }
    }

    /// Starts a requested run, or starts or skips a slot that is due. Returns the time of the next
    /// step.
    fn plan(&mut self, term: u64, handover_delay: Duration) -> Time {
        let (steady, now) = (self.clocks.steady, self.wall_ms());
        if self.memory.term.0 != term {
            self.memory.term = (term, steady + handover_delay);
        }
        if steady < self.memory.term.1 {
            return self.memory.term.1;
        }
        let mut latest = self.latest();
        if let Some(wrong) = latest.as_ref().filter(|it| is_from_the_future(it, now)) {
            let (then, now) = (shown_time(wrong.done.max(wrong.started)), shown_time(now));
            self.warn(&format!("last ran at {then}, but it is {now}; check the hosts' clocks"));
        }
        // This node holds the lease and is idle, so no earlier attempt can still succeed.
        latest.iter_mut().for_each(runs::interrupt);
        let mut record = self.schedule.adopt(latest, now);
        self.schedule.resume(&mut record, self.orders.resumed_at(now));
        self.delete_finished_requests(&record);
        if let Some(request) = self.orders.requests.first().map(|it| it.order.clone()) {
            record.term = term.cast_signed();
            return self.offer(record, term, request.at, request.by);
        }
        if self.orders.pause().is_some() {
            self.write(record);
            return Time::NEVER;
        }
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
                runs::add(
                    &mut record,
                    RunRecord { ended: now, ..self.run(slot, RunRecord::SKIPPED) },
                );
                self.write(ScheduleRecord { failed: now, error, ..record });
                self.plan(term, handover_delay)
            }
            Action::Start { slot } => {
                self.schedule.start(&mut record, (slot, term), now);
                self.offer(record, term, slot, String::new())
            }
        }
    }

    fn run(&self, slot: i64, outcome: &str) -> RunRecord {
        let (member, outcome) = (self.store.settings().name.clone(), outcome.to_owned());
        RunRecord { slot, started: self.wall_ms(), outcome, member, ..RunRecord::default() }
    }

    /// Records a run and hands it to the application. `by` is empty for a scheduled run.
    fn offer(&mut self, mut record: ScheduleRecord, term: u64, slot: i64, by: String) -> Time {
        let offer = Offer { slot, since: record.since.min(slot), is_requested: !by.is_empty() };
        runs::add(&mut record, RunRecord { by, ..self.run(slot, RunRecord::RUNNING) });
        self.write(record);
        self.seat.state.lock().work.offer(self.clocks.steady, term, offer);
        self.store.report_seat(self.seat, leadership::BEGUN, "a run is due");
        Time::NEVER
    }

    fn write(&mut self, mut record: ScheduleRecord) {
        record.retry = self.schedule.next_attempt(&record);
        runs::trim(&mut record, self.store.settings().max_value_size / 2);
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
