//! The workload of leader election. The world checks after each step that no two leases overlap
//! and that terms grow, so the candidates must meet the conditions of that guarantee.

use std::collections::BTreeSet;
use std::time::Duration;

use cluster_gossip::LeaderOptions;
use rand::RngExt;
use rand::seq::IndexedRandom;

use crate::checks::auto_quorum::{self, LEASE_MAX};
use crate::checks::leases::{AUTO, ELECTIONS, JOB};
use crate::faults::adversary::Run;
use crate::faults::inject::Undo;
use crate::run::MS;
use crate::world::{SimNode, World};

/// The election with a quorum Q. At most 2Q - 1 running processes campaign in it.
const WITH_QUORUM: &str = ELECTIONS[0];

/// The election without a quorum. All members campaign in it.
const WITHOUT_QUORUM: &str = ELECTIONS[1];

/// Interval at which members call `run_if_elected`.
const JOB_INTERVAL: Duration = Duration::from_millis(500);

pub(super) fn draw_options(world: &mut World, members: usize) -> LeaderOptions {
    let quorum = [2, 2, 3, 1, 2, 3, 4][world.rng.random_range(0..7)].min(members.div_ceil(2));
    LeaderOptions::new().quorum(quorum).lease(MS * world.rng.random_range(500..1500))
}

/// Terms grow across restarts only if the candidates' wall clocks differ by less than a lease.
pub(super) fn max_skew(options: LeaderOptions) -> Duration {
    options.lease / 2
}

fn campaigns(node: &SimNode, name: &str) -> bool {
    node.running() && node.seats.iter().any(|(seat, _)| seat.name == name)
}

fn is_eligible(node: &SimNode, options: LeaderOptions) -> bool {
    node.takes_part() && Duration::from_millis(node.back_ms) <= max_skew(options)
}

/// The processes that have campaigned in the election with a fixed quorum.
///
/// The manual counts a process that campaigns repeatedly for as long as it runs. So a process must
/// not return once another has taken its place, or there would be more than 2Q - 1 candidates.
#[derive(Debug, Default)]
pub(super) struct FixedCandidates {
    current: BTreeSet<usize>,
    replaced: BTreeSet<usize>,
}

impl FixedCandidates {
    fn on_campaign(&mut self, world: &World, node: usize) {
        if self.current.insert(node) {
            let (stay, gone) =
                self.current.iter().partition(|n| campaigns(&world.nodes[**n], WITH_QUORUM));
            self.current = stay;
            self.replaced.extend::<BTreeSet<usize>>(gone);
        }
    }
}

impl Run<'_> {
    /// Fills the vacant candidacies.
    pub(super) fn campaign(&mut self) {
        let Some(options) = self.workloads.election else { return };
        let world = &mut self.world;
        world.leases.exceptions.review(&world.nodes);
        let mut count = world.nodes.iter().filter(|node| campaigns(node, WITH_QUORUM)).count();
        for node in world.members() {
            if world.is_paused(node) {
                continue;
            }
            // A banned node refuses to campaign. It tries again at the next poll.
            if !campaigns(&world.nodes[node], WITHOUT_QUORUM) {
                let _ = world.stand(node, WITHOUT_QUORUM, options.quorum(0));
            }
            if is_eligible(&world.nodes[node], options) && !campaigns(&world.nodes[node], AUTO) {
                let lease = if world.rng.random_bool(0.2) { LEASE_MAX } else { options.lease };
                let _ = world.stand(node, AUTO, options.auto_quorum().lease(lease));
            }
            if count < 2 * options.quorum - 1
                && is_eligible(&world.nodes[node], options)
                && !campaigns(&world.nodes[node], WITH_QUORUM)
                && !self.workloads.fixed_candidates.replaced.contains(&node)
                && world.stand(node, WITH_QUORUM, options).is_ok()
            {
                count += 1;
                self.workloads.fixed_candidates.on_campaign(world, node);
            }
        }
    }

    /// Lets the callers of the job try to run it, all at the same time, like a cron schedule.
    pub(super) fn call_job(&mut self) {
        let is_due = self.workloads.next_job <= self.world.now;
        let Some(options) = self.workloads.election.filter(|_| is_due) else { return };
        self.workloads.next_job = self.world.now + JOB_INTERVAL;
        for node in self.workloads.job_callers.iter().copied() {
            if self.world.nodes[node].takes_part() {
                let started = self.world.try_job(node, JOB, options.auto_quorum());
                started.expect("a member of a healthy cluster can campaign");
            }
        }
    }

    /// Returns the leader now and then, so that faults strike it more often than other members.
    pub(in crate::faults) fn draw_leader(&mut self) -> Option<usize> {
        if self.workloads.election.is_none() || !self.world.rng.random_bool(0.3) {
            return None;
        }
        let name = [WITH_QUORUM, AUTO][self.draw(2)];
        self.world.leaders(name).pop().filter(|node| self.world.nodes[*node].takes_part())
    }

    /// A candidate resigns and campaigns again at once.
    pub(super) fn resign(&mut self) -> bool {
        let name = ELECTIONS[self.draw(3)];
        let mut candidates = self.world.members();
        candidates.retain(|n| campaigns(&self.world.nodes[*n], name) && !self.world.is_paused(*n));
        let Some(&node) = candidates.choose(&mut self.world.rng) else { return false };
        self.world.resign(node, name);
        self.campaign();
        true
    }

    /// Makes the voter set shrink or grow, and splits the network in the middle of that change.
    pub(super) fn split_voters(&mut self) -> bool {
        let Some(leader) = self.world.leaders(AUTO).pop() else { return false };
        let version = |world: &World| auto_quorum::voters(&world.nodes[leader]).map(|v| v.version);
        for node in self.world.members() {
            if node != leader && !self.world.is_paused(node) && self.world.rng.random_bool(0.7) {
                self.world.resign(node, AUTO);
            }
        }
        if self.world.rng.random_bool(0.5) {
            self.world.run(200 * MS);
            self.campaign();
        }
        for _ in 0..=self.draw(4) {
            let before = version(&self.world);
            self.world.run_until(50 * MS, MS / 10, |world| version(world) != before);
        }
        let mut side = self.world.members();
        side.retain(|node| *node == leader || self.world.rng.random_bool(0.3));
        self.world.partition(&side);
        self.later(500, 6000, Undo::Join);
        true
    }

    /// Starts members until there are enough for a quorum.
    pub(super) fn add_candidates(&mut self) {
        let Some(options) = self.workloads.election else { return };
        let replaced = &self.workloads.fixed_candidates.replaced;
        let nodes = self.world.nodes.iter().enumerate();
        let eligible =
            nodes.filter(|(n, node)| is_eligible(node, options) && !replaced.contains(n)).count();
        (eligible..options.quorum).for_each(|_| _ = self.join());
    }

    /// Checks that each election has exactly one leader. For a cluster at rest.
    pub(super) fn check_leaders(&self) -> Result<(), String> {
        for name in self.workloads.election.iter().flat_map(|_| ELECTIONS) {
            let leaders = self.world.leaders(name);
            let mut candidates = self.world.nodes.iter().filter(|node| campaigns(node, name));
            let is_blocked = name == AUTO
                && leaders.is_empty()
                && candidates.all(|node| {
                    auto_quorum::has_lost_majority(&self.world, node)
                        || auto_quorum::waits_for_lost_hosts(&self.world, node, AUTO)
                });
            if leaders.len() != 1 && !is_blocked {
                return Err(format!("leaders: {name:?} has the leaders {leaders:?}"));
            }
        }
        Ok(())
    }

    pub(super) fn resign_all(&mut self) {
        for node in self.world.members() {
            ELECTIONS.iter().for_each(|name| self.world.resign(node, name));
        }
    }
}
