//! Takes a singleton job through a random series of incidents, with each kind of quorum.
//!
//! The job must always resume on exactly one replica. It moves only if it fails or its replica
//! stops, and it returns to a replica on which it has failed only after all others have tried.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use cluster_gossip::model::JobOptions;
use cluster_gossip::store::leaders::Seat;
use cluster_gossip::time::Time;
use rand::RngExt;
use rand::seq::IndexedRandom;

use super::adversary::Report;
use super::fleet::{Fleet, NAME};
use crate::run::{MS, SECOND};
use crate::world::World;

/// Interval at which the applications look at their jobs.
const STEP: Duration = Duration::from_millis(20);

/// Covers the longest backoff, a reunion and an election.
const RECOVERY_TIME: Duration = Duration::from_secs(90);

#[derive(Clone, Copy, Debug)]
enum Incident {
    /// The job fails, or hangs if it has a watchdog, wherever it starts during the next terms.
    Outage,
    /// A replica is cut off for some time.
    Partition,
    /// A replica leaves, and another starts.
    Replace,
}

const INCIDENTS: [Incident; 3] = [Incident::Outage, Incident::Partition, Incident::Replace];

/// A call of the job's function.
struct Work {
    term: u64,
    started_at: Time,
    /// When it returns, once its term has ended.
    returns_at: Option<Time>,
}

struct Replica {
    seat: Arc<Seat>,
    work: Option<Work>,
    has_failed: bool,
}

struct Service {
    fleet: Fleet,
    options: JobOptions,
    replicas: BTreeMap<usize, Replica>,
    /// How long the function runs before it fails, and how long it takes to stop.
    run_time: Duration,
    stop_time: Duration,
    /// Number of the calls that must still fail.
    failures_left: usize,
}

/// Runs a history with this many incidents.
pub fn run(seed: u64, incidents: usize) -> Result<Report, String> {
    let mut fleet = Fleet::new(seed, 3);
    let rng = &mut fleet.world.rng;
    let (count, lease) = (rng.random_range(3..=6), MS * rng.random_range(500..1500));
    let run_time = MS * rng.random_range(1000..5000);
    let auto = JobOptions::new().lease(lease).retry();
    let options = [auto, auto, auto.quorum(count / 2 + 1), auto.quorum(0)][rng.random_range(0..4)];
    let options = if rng.random_bool(0.5) { options.watchdog(run_time) } else { options };
    // The manual expects the work to stop within a lease.
    let stop_time = (lease / 2).mul_f64(rng.random());
    let replicas = BTreeMap::new();
    let mut service = Service { fleet, options, replicas, run_time, stop_time, failures_left: 0 };
    let result = service.run(count, incidents);
    service.fleet.finish(result)
}

impl Service {
    fn run(&mut self, count: usize, incidents: usize) -> Result<(), String> {
        (0..count).for_each(|_| self.start_replica());
        let mut leader = self.settle()?;
        for _ in 0..incidents {
            let world = &mut self.fleet.world;
            let incident = *INCIDENTS.choose(&mut world.rng).expect("it has values");
            let all: Vec<usize> = self.replicas.keys().copied().collect();
            let victim = *all.choose(&mut world.rng).expect("a replica leads");
            world.log(format_args!("event: {incident:?}, with replica {victim}"));
            match incident {
                Incident::Outage => self.outage()?,
                Incident::Partition => self.cut_off(victim)?,
                Incident::Replace => self.replace(victim)?,
            }
            let former = std::mem::replace(&mut leader, self.settle()?);
            if leader != former && victim != former && !matches!(incident, Incident::Outage) {
                return Err(format!("jobs: {leader} has displaced {former} after {incident:?}"));
            }
        }
        Ok(())
    }

    fn start_replica(&mut self) {
        let host = self.fleet.draw_host();
        let node = self.fleet.start_worker(host);
        let seat = self.fleet.world.start_job(node, NAME, self.options);
        self.replicas.insert(node, Replica { seat, work: None, has_failed: false });
    }

    fn replace(&mut self, victim: usize) -> Result<(), String> {
        let (world, replica) = (&mut self.fleet.world, self.replicas.remove(&victim));
        let node = &world.nodes[victim];
        let seat = replica.expect("the victim is a replica").seat;
        node.store.interrupt_work(node.clocks(world.now).steady, &seat);
        world.leave(victim);
        self.run_until("the replica has left", |it| !it.fleet.world.nodes[victim].running())?;
        self.start_replica();
        Ok(())
    }

    fn cut_off(&mut self, victim: usize) -> Result<(), String> {
        let world = &mut self.fleet.world;
        let end = world.now + (10 * SECOND).mul_f64(world.rng.random());
        world.partition(&[victim]);
        self.run_until("the partition ends", |it| end <= it.fleet.world.now)?;
        self.fleet.world.heal();
        Ok(())
    }

    fn outage(&mut self) -> Result<(), String> {
        self.failures_left = self.fleet.world.rng.random_range(1..=self.replicas.len());
        while self.failures_left > 0 {
            let left = self.failures_left;
            self.run_until("the job fails", |it| it.failures_left < left)?;
            self.run_until("the job resumes", |it| it.workers().len() == 1)?;
            let node = self.workers()[0];
            let untried = self.replicas.iter().find(|(_, replica)| !replica.has_failed);
            if let Some((other, _)) = untried.filter(|_| self.replicas[&node].has_failed) {
                return Err(format!("jobs: {node} has failed, but gets its turn before {other}"));
            }
        }
        Ok(())
    }

    /// The replicas whose function runs in a current term.
    fn workers(&self) -> Vec<usize> {
        let is_current = |work: &Work| work.returns_at.is_none();
        let current =
            self.replicas.iter().filter(|(_, it)| it.work.as_ref().is_some_and(is_current));
        current.map(|(node, _)| *node).collect()
    }

    /// Waits until all members list each other, and the job runs once. Returns its replica.
    fn settle(&mut self) -> Result<usize, String> {
        let is_whole = |world: &World| {
            let members = world.members();
            members.iter().all(|n| world.nodes[*n].store.members.present() == members.len())
        };
        self.run_until("the members meet", |it| is_whole(&it.fleet.world))?;
        let end = self.fleet.world.now + 3 * self.options.election.lease;
        self.run_until("the job runs once", |it| {
            end <= it.fleet.world.now && it.workers().len() == 1
        })?;
        Ok(self.workers()[0])
    }

    fn run_until(&mut self, goal: &str, is_done: impl Fn(&Service) -> bool) -> Result<(), String> {
        let deadline = self.fleet.world.now + RECOVERY_TIME;
        while !is_done(self) {
            if deadline <= self.fleet.world.now {
                return Err(format!("jobs: waited in vain until {goal}: {}", self.fleet.explain()));
            }
            self.fleet.idle(STEP)?;
            self.fleet.workers().into_iter().for_each(|node| self.poll(node));
        }
        Ok(())
    }

    /// Does what the runtime and the application of a replica do.
    fn poll(&mut self, number: usize) {
        let world = &mut self.fleet.world;
        let (now, node) = (world.now, &world.nodes[number]);
        let (store, steady) = (&node.store, node.clocks(now).steady);
        let Replica { seat, work, has_failed } = self.replicas.get_mut(&number).expect("it runs");
        let Some(Work { term, started_at, returns_at }) = work else {
            let term = store.take_term(steady, seat).and_then(|term| term.ok()?);
            *work = term.map(|term| Work { term, started_at: now, returns_at: None });
            return;
        };
        let is_lost = node.leads(now, NAME).is_none_or(|(held, _)| held != *term);
        let is_due = self.options.watchdog.is_none() && *started_at + self.run_time <= now;
        if returns_at.is_none() && (is_lost || is_due && self.failures_left > 0) {
            if !is_lost {
                store.report_job_failure(steady, seat, *term, "the database is down");
            }
            *returns_at = Some(if is_lost { now + self.stop_time } else { now });
            *has_failed |= self.failures_left > 0;
            self.failures_left = self.failures_left.saturating_sub(1);
        } else if self.failures_left == 0 {
            seat.report_progress(steady, *term);
        }
        if returns_at.is_some_and(|at| at <= now) {
            store.finish_work(steady, seat, Some(*term));
            *work = None;
            world.leases.resign(now, NAME, number);
            world.after_set(number);
        }
    }
}
