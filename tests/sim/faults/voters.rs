//! Takes an election through a random history of scaling and lost hosts. Faults come in bursts,
//! which often begin in the middle of a change of the voters, and prefer the voters.
//!
//! The world allows no overlap of leases. [`VoterLog`] judges each change of the voters and each
//! end of a term. Whenever the faults pause, the voters must settle, and a majority must elect.

use std::time::Duration;

use cluster_gossip::LeaderOptions;
use cluster_gossip::model::LifeId;
use cluster_gossip::time::Time;
use rand::RngExt;
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;

use super::adversary::Report;
use super::fleet::{Fleet, NAME};
use crate::checks::voters::{Stops, VoterLog, has_majority};
use crate::run::MS;
use crate::world::World;

/// Covers the slowest failure detection and an election.
const RECOVERY_TIME: Duration = Duration::from_secs(60);

/// Number of leases without a change after which the voters have settled.
const SETTLED_LEASES: u32 = 3;

/// The numbers of workers that a supervisor maintains. Each voter matters most in a small service.
const SIZES: [usize; 8] = [3, 3, 3, 3, 4, 4, 5, 7];

/// The numbers of faults that strike at once.
const BURSTS: [usize; 4] = [1, 1, 2, 3];

const WORKERS_MAX: usize = 9;

#[derive(Clone, Copy, Debug)]
enum Event {
    /// A worker starts, and campaigns.
    Start,
    /// A worker starts that campaigns only later, if at all.
    StartIdle,
    Campaign,
    Resign,
    /// All workers but the leader resign, as between two runs of a job.
    ResignFollowers,
    Leave,
    Kill,
    LoseHost,
}

/// The events that make the leader change the voters.
const CHANGES: [Event; 5] =
    [Event::Start, Event::StartIdle, Event::Campaign, Event::Resign, Event::ResignFollowers];

const FAULTS: [Event; 3] = [Event::Leave, Event::Kill, Event::LoseHost];

/// A term that was running at the last check.
struct Tenure {
    node: usize,
    term: u64,
    seen_at: Time,
}

struct Election {
    fleet: Fleet,
    lease: Duration,
    tenure: Option<Tenure>,
}

/// Runs a history with this many bursts of events.
pub fn run(seed: u64, bursts: usize) -> Result<Report, String> {
    let mut fleet = Fleet::new(seed, 2);
    let lease = MS * fleet.world.rng.random_range(500..1500);
    fleet.world.voter_log = Some(VoterLog::new(NAME, lease));
    let mut election = Election { fleet, lease, tenure: None };
    let result = election.run(bursts);
    election.fleet.finish(result)
}

fn log(world: &World) -> &VoterLog {
    world.voter_log.as_ref().expect("the history records the voters")
}

/// Draws some kinds of event for a whole run, because one kind can hide the effect of another.
fn subset(all: &[Event], rng: &mut SmallRng) -> Vec<Event> {
    let count = rng.random_range(1..=all.len());
    all.sample(rng, count).copied().collect()
}

impl Election {
    fn run(&mut self, bursts: usize) -> Result<(), String> {
        let rng = &mut self.fleet.world.rng;
        let [changes, faults] = [&CHANGES[..], &FAULTS].map(|all| subset(all, rng));
        let size = *SIZES.choose(rng).expect("it has values");
        // Such workers campaign only briefly, so most voters are former candidates.
        let is_periodic_job = rng.random_bool(0.4);
        for burst in 0..bursts {
            // A supervisor replaces the workers that have stopped.
            for _ in self.fleet.workers().len()..size {
                self.apply(Event::Start);
            }
            if burst == 0 {
                self.settle()?;
            }
            if is_periodic_job {
                self.fleet.idle(self.lease / 3)?;
                self.apply(Event::ResignFollowers);
            }
            self.apply_any(&changes);
            if self.wait()? || self.fleet.world.rng.random_bool(0.5) {
                for _ in 0..*BURSTS.choose(&mut self.fleet.world.rng).expect("it has values") {
                    self.apply_any(&faults);
                }
                self.wait()?;
            }
            if self.fleet.world.rng.random_bool(0.3) && !self.settle()? {
                return Ok(());
            }
        }
        self.settle().map(drop)
    }

    /// Runs for a random time, or until the voters begin to change. Returns whether they have.
    fn wait(&mut self) -> Result<bool, String> {
        let world = &mut self.fleet.world;
        let limit = (3 * self.lease).mul_f64(world.rng.random());
        let (is_aimed, before) = (world.rng.random_bool(0.5), log(world).count());
        let is_changing = |world: &World| {
            is_aimed && log(world).count() > before && !log(world).newest().next.is_empty()
        };
        let has_hit = world.run_until(limit, MS, is_changing);
        self.check().map(|()| has_hit)
    }

    /// Waits until the voters stay the same, and somebody leads. Returns whether somebody does.
    fn settle(&mut self) -> Result<bool, String> {
        let deadline = self.fleet.world.now + RECOVERY_TIME;
        loop {
            let before = log(&self.fleet.world).count();
            self.fleet.idle(SETTLED_LEASES * self.lease)?;
            self.check()?;
            let is_settled = log(&self.fleet.world).count() == before;
            if is_settled && (self.tenure.is_some() || !self.is_leader_promised()) {
                return Ok(self.tenure.is_some());
            }
            if deadline <= self.fleet.world.now {
                return Err(match is_settled {
                    true => format!("elections: nobody leads: {}", self.fleet.explain()),
                    false => "voters: they keep changing without a cause".to_owned(),
                });
            }
        }
    }

    /// Whether a candidate runs, and a majority of each of the newest voter sets. Without voters,
    /// a lost host may be a reason to wait.
    fn is_leader_promised(&self) -> bool {
        let (world, stops) = (&self.fleet.world, self.stops());
        let workers = self.fleet.workers().into_iter().map(|node| &world.nodes[node]);
        let known = workers.clone().filter_map(|node| node.engine.voters(NAME));
        let has_quorum = match known.filter(|it| !it.is_empty()).max_by_key(|it| it.version) {
            Some(newest) => newest.sets().all(|set| has_majority(set, &stops)),
            None => world.nodes.iter().all(|node| !node.host_lost),
        };
        has_quorum && workers.clone().any(|node| !node.seats.is_empty())
    }

    fn stops(&self) -> Stops {
        let nodes = self.fleet.world.nodes.iter();
        nodes.filter_map(|node| Some((node.nonce, node.leave_began.or(node.ended)?))).collect()
    }

    fn check(&mut self) -> Result<(), String> {
        self.fleet.idle(Duration::ZERO)?;
        let (world, stops) = (&self.fleet.world, self.stops());
        log(world).check_changes(&stops)?;
        let term_of = |node: usize| Some(world.nodes[node].leads(world.now, NAME)?.0);
        if let Some(Tenure { node, term, seen_at }) = self.tenure
            && world.nodes[node].takes_part()
            && term_of(node) != Some(term)
        {
            log(world).check_lost_term(world.nodes[node].nonce, seen_at, &stops)?;
        }
        let leader = self.fleet.workers().into_iter().find_map(|n| Some((n, term_of(n)?)));
        self.tenure = leader.map(|(node, term)| Tenure { node, term, seen_at: world.now });
        Ok(())
    }

    /// Draws the leader, a voter of the newest set, or any worker.
    fn draw_worker(&mut self) -> Option<usize> {
        let workers = self.fleet.workers();
        let world = &mut self.fleet.world;
        let kind = world.rng.random_range(0..4);
        let newest = log(world).newest();
        let preferred: Vec<LifeId> = match kind {
            0 => vec![newest.version.leader],
            1 | 2 => newest.sets().last().unwrap_or_default().to_vec(),
            _ => Vec::new(),
        };
        let mut choices = workers.clone();
        choices.retain(|node| preferred.contains(&world.nodes[*node].nonce));
        if choices.is_empty() { workers } else { choices }.choose(&mut world.rng).copied()
    }

    fn apply_any(&mut self, events: &[Event]) {
        let event = *events.choose(&mut self.fleet.world.rng).expect("it has values");
        self.apply(event);
    }

    fn apply(&mut self, event: Event) {
        let workers = self.fleet.workers();
        let (worker, host) = (self.draw_worker(), self.fleet.draw_host());
        let world = &mut self.fleet.world;
        world.log(format_args!("event: {event:?}, with worker {worker:?} or host {host}"));
        match (event, worker) {
            (Event::Start | Event::StartIdle, _) if workers.len() >= WORKERS_MAX => {}
            (Event::StartIdle, _) => _ = self.fleet.start_worker(host),
            (Event::Start, _) | (_, None) => {
                let worker = self.fleet.start_worker(host);
                self.campaign(worker);
            }
            (Event::Campaign, _) => {
                let mut idle = workers;
                idle.retain(|node| world.nodes[*node].seats.is_empty());
                idle.choose(&mut world.rng).into_iter().for_each(|node| self.campaign(*node));
            }
            (Event::Resign, Some(worker)) => {
                world.resign(worker, NAME);
                self.tenure.take_if(|tenure| tenure.node == worker);
            }
            (Event::ResignFollowers, _) => {
                let leaders = world.leaders(NAME);
                let followers = workers.into_iter().filter(|node| !leaders.contains(node));
                followers.for_each(|node| world.resign(node, NAME));
            }
            (Event::Leave, Some(worker)) => world.leave(worker),
            (Event::Kill, Some(worker)) => world.kill(worker),
            (Event::LoseHost, Some(worker)) => self.fleet.replace_host_of(worker),
        }
    }

    fn campaign(&mut self, worker: usize) {
        let options = LeaderOptions::new().auto_quorum().lease(self.lease);
        self.fleet.world.stand(worker, NAME, options).expect("a running worker can campaign");
    }
}
