//! Applications that run a schedule, and the checks of their runs.
//!
//! A slot is *merged* if a run of a later slot covers it. So each due slot runs or is merged if no
//! record moves past a slot without a successful run, and if runs keep succeeding.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use cluster_gossip::model::keys::schedule_record_key;
use cluster_gossip::model::{JobOptions, Timetable};
use cluster_gossip::store::leaders::Seat;
use cluster_gossip::store::leaders::schedule::Schedule;
use cluster_gossip::time::Time;
use cluster_gossip::wire::schedule::ScheduleRecord;
use rand::RngExt;

use crate::run::{MS, SECOND};
use crate::world::World;

/// The name of the schedule.
pub const NAME: &str = "report";

pub const INTERVAL: Duration = Duration::from_secs(4);

const TIMEOUT: Duration = Duration::from_secs(3);

/// A watch ID that no other seat has.
const WATCH: u64 = 1 << 32;

/// One call of the application's function.
#[derive(Clone, Copy, Debug)]
pub struct Run {
    pub node: usize,
    pub slot: i64,
    pub term: u64,
    pub started: Time,
    /// It has returned without an error, and was not told to stop.
    pub has_succeeded: bool,
}

struct Application {
    seat: Arc<Seat>,
    /// The index of its current run, when that returns, and whether it fails.
    running: Option<(usize, Time, bool)>,
}

/// The applications of all members.
#[derive(Default)]
pub struct Schedulers {
    applications: BTreeMap<usize, Application>,
    /// The times of all registrations, at one of which the first record starts.
    registrations: BTreeSet<i64>,
    /// All runs so far, in the order of their starts.
    pub runs: Vec<Run>,
    /// The probability that a run fails.
    pub error_rate: f64,
    /// The probability that a run exceeds its timeout.
    pub hang_rate: f64,
    /// Applications that neither start nor finish a run.
    pub hung: BTreeSet<usize>,
    /// Since when no further run fails.
    recovered_at: Time,
}

impl Schedulers {
    pub fn unreliable(error_rate: f64, hang_rate: f64) -> Schedulers {
        Schedulers { error_rate, hang_rate, ..Schedulers::default() }
    }

    /// Lets all runs succeed from `now` on.
    pub fn recover(&mut self, now: Time) {
        (self.error_rate, self.hang_rate, self.recovered_at) = (0.0, 0.0, now);
    }

    /// Lets each member register the schedule, finish its run, or start the next one.
    pub fn poll(&mut self, world: &mut World) -> Result<(), String> {
        for node in world.members() {
            if world.is_paused(node) || self.hung.contains(&node) {
                continue;
            }
            if !self.applications.contains_key(&node) {
                self.register(world, node);
            }
            self.finish_run(world, node);
            self.start_run(world, node)?;
            world.after_set(node);
            self.check_record(world, node)?;
        }
        Ok(())
    }

    fn register(&mut self, world: &mut World, node: usize) {
        let clocks = world.nodes[node].clocks(world.now);
        let registered = (clocks.wall_us / 1000).cast_signed();
        let timetable = Timetable::parse("4s", jiff::tz::TimeZone::UTC).expect("a valid interval");
        let schedule = Schedule { timetable, deadline: None, registered };
        let seat = Arc::new(Seat::for_schedule(WATCH, NAME, schedule, Some(TIMEOUT)));
        let options = JobOptions::new().election;
        if world
            .call(node, |engine, now| engine.stand((now, clocks), seat.clone(), options))
            .is_ok()
        {
            self.registrations.insert(registered);
            self.applications.insert(node, Application { seat, running: None });
        }
    }

    fn finish_run(&mut self, world: &World, number: usize) {
        let Some(Application { seat, running }) = self.applications.get_mut(&number) else {
            return;
        };
        let Some((index, ends_at, fails)) = *running else { return };
        let (node, run) = (&world.nodes[number], &mut self.runs[index]);
        let steady = node.clocks(world.now).steady;
        let leads = seat.leads(|| steady).is_ok_and(|it| it.is_some_and(|it| it.0 == run.term));
        if leads && world.now < ends_at {
            return;
        }
        // Work that is canceled often returns without an error.
        if leads && fails {
            node.store.report_job_failure(steady, seat, run.term, "the database is down");
        }
        run.has_succeeded = leads && !fails;
        node.store.finish_work(steady, seat, Some(run.term));
        *running = None;
    }

    fn start_run(&mut self, world: &mut World, node: usize) -> Result<(), String> {
        let Some(app) = self.applications.get_mut(&node).filter(|app| app.running.is_none()) else {
            return Ok(());
        };
        let clocks = world.nodes[node].clocks(world.now);
        let Some(Ok(Some(term))) = world.nodes[node].store.take_term(clocks.steady, &app.seat)
        else {
            return Ok(());
        };
        let slot = app.seat.slot().expect("a scheduled run has a slot");
        if slot % INTERVAL.as_millis() as i64 != 0 || slot.unsigned_abs() * 1000 > clocks.wall_us {
            return Err(format!("schedules: {node} runs the slot {slot} at {} µs", clocks.wall_us));
        }
        let hangs = world.rng.random_bool(self.hang_rate);
        let time = if hangs { 60 * SECOND } else { MS * world.rng.random_range(0..2000) };
        let fails = world.rng.random_bool(self.error_rate);
        app.running = Some((self.runs.len(), world.now + time, fails));
        self.runs.push(Run { node, slot, term, started: world.now, has_succeeded: false });
        Ok(())
    }

    /// Checks that a member's record has skipped no slot.
    fn check_record(&self, world: &World, node: usize) -> Result<(), String> {
        let Some(record) = record(world, node) else { return Ok(()) };
        let has_run = |run: &Run| run.slot == record.done && run.has_succeeded;
        // The manual lets a leader start over if the record is over an hour ahead of its clock.
        let is_restarted =
            record.succeeded == 0 && world.nodes.iter().any(|node| node.back_ms >= 3_600_000);
        if is_restarted
            || self.registrations.contains(&record.done)
            || self.runs.iter().rev().any(has_run)
        {
            return Ok(());
        }
        Err(format!("schedules: {node} has the record {record:?}, but that slot has not succeeded"))
    }

    /// The slots of the successful runs that started at or after `since`.
    pub fn succeeded_since(&self, since: Time) -> Vec<i64> {
        let runs = self.runs.iter().filter(|run| run.has_succeeded && run.started >= since);
        runs.map(|run| run.slot).collect()
    }

    /// Checks that a run has succeeded since the recovery. The manual has two exceptions: most
    /// voters or hosts have vanished, or the leader's clock is behind the record.
    pub fn at_rest(&self, world: &World) -> Result<(), String> {
        let members = world.members().into_iter();
        let reasons: Vec<_> =
            members.map(|n| world.nodes[n].engine.explain_candidacy(NAME)).collect();
        let lacks_voters = world.members().into_iter().zip(&reasons).all(|(node, why)| {
            why.contains("cannot be reached")
                || super::auto_quorum::waits_for_lost_hosts(world, &world.nodes[node], NAME)
        });
        let waits_for_clock = world.members().into_iter().any(|number| {
            let node = &world.nodes[number];
            let leader = node.store.leader(world.now, NAME);
            let leads = leader.is_ok_and(|it| it.is_some_and(|it| it.id() == node.id));
            let now = (node.clocks(world.now).wall_us / 1000).cast_signed();
            leads
                && record(world, number).is_some_and(|record| now < record.done.max(record.started))
        });
        if self.succeeded_since(self.recovered_at).is_empty() && !lacks_voters && !waits_for_clock {
            return Err(format!("schedules: no run has succeeded: {reasons:?}"));
        }
        Ok(())
    }

    /// Stops the schedule on all members. Returns the number of runs.
    pub fn stop(self, world: &mut World) -> usize {
        for (node, Application { seat, .. }) in self.applications {
            if world.nodes[node].running() {
                world.nodes[node]
                    .store
                    .interrupt_work(world.nodes[node].clocks(world.now).steady, &seat);
                let why = cluster_gossip::Status::Closed.into();
                world.call(node, |engine, now| engine.resign(now, &seat, &why));
            }
        }
        self.runs.len()
    }
}

/// The record of the schedule, as a member sees it.
pub fn record(world: &World, node: usize) -> Option<ScheduleRecord> {
    let found = world.nodes[node].store.get_shared(world.now, &schedule_record_key(NAME), false);
    ScheduleRecord::decode(str::from_utf8(found.ok()?.pop()?.entry.value()).ok()?)
}
