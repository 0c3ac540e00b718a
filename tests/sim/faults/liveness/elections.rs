//! Describes the elections of a run for their progress check.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use cluster_gossip::model::LifeId;
use cluster_gossip::model::event::kind;
use cluster_gossip::store::events::hub::Filter;
use cluster_gossip::store::events::queue::Queue;
use cluster_gossip::time::Time;

use super::survivors;
use crate::checks::auto_quorum::{LEASE_MAX, waits_for_lost_hosts};
use crate::checks::leases::{ELECTIONS, JOB};
use crate::checks::progress::elections::{Election, HostLoss, Quorum, Voter};
use crate::faults::adversary::Run;
use crate::world::{SimNode, World};

/// An ID that no other subscription has.
const SUBSCRIPTION: u64 = 1 << 32;

/// What the applications have seen of their elections since the last fault.
pub(super) struct ElectionWatch {
    /// Until then, a leader may still hold a lease from before the last fault.
    leases_end: Time,
    warnings: BTreeMap<usize, Arc<Queue>>,
    /// The nodes that have logged the `no_leader` warning.
    warned: BTreeSet<usize>,
    /// The elections that were healthy until they lost one host.
    pub host_losses: BTreeMap<&'static str, HostLoss>,
}

impl ElectionWatch {
    pub(super) fn new(world: &World) -> ElectionWatch {
        let mut watch = ElectionWatch {
            leases_end: world.now + LEASE_MAX,
            warnings: BTreeMap::new(),
            warned: BTreeSet::new(),
            host_losses: BTreeMap::new(),
        };
        watch.read_warnings(world);
        watch
    }

    fn read_warnings(&mut self, world: &World) {
        for node in world.members() {
            let queue = self.warnings.entry(node).or_insert_with(|| {
                let store = &world.nodes[node].store;
                let queue = Queue::new(0);
                let filter = Filter { kinds: kind::WARNING, ..Filter::default() };
                store.hub.unsubscribe(SUBSCRIPTION);
                store.subscribe(world.now, filter, &queue, SUBSCRIPTION, 0).expect("it is open");
                // The first subscriber gets earlier warnings. With `SIM_LOG`, that is the log.
                while queue.take(0, Some(Duration::ZERO), &|| world.now).is_ok() {}
                queue
            });
            while let Ok(events) = queue.take(0, Some(Duration::ZERO), &|| world.now) {
                let mut texts = events.iter().filter_map(|event| event.text.as_deref());
                if texts.any(|text| text.ends_with("#no_leader")) {
                    self.warned.insert(node);
                }
            }
        }
    }

    /// `None` if no survivor is a candidate.
    fn describe(&self, world: &World, name: &'static str, job: &[usize]) -> Option<Election> {
        let survivors = survivors(world);
        let is_short_job = name == JOB;
        let mut candidates = if is_short_job { job.to_vec() } else { candidates(world, name) };
        candidates.retain(|node| survivors.contains(node));
        let first = &world.nodes[*candidates.first()?];
        let quorum = match first.seats.iter().find(|(seat, _)| seat.name == name) {
            Some((_, options)) if !options.is_auto_quorum() => Quorum::Fixed(options.quorum),
            _ => Quorum::Auto(voter_sets(world, name, &survivors)),
        };
        let has_run = |node: &SimNode| node.job_runs.last().is_some_and(|at| *at > self.leases_end);
        let has_leader = match is_short_job {
            true => world.nodes.iter().any(has_run),
            false => !world.leaders(name).is_empty(),
        };
        let has_reported = |node: &usize| {
            self.warned.contains(node) && world.nodes[*node].metric("elections_without_leader") > 0
        };
        Some(Election {
            name,
            quorum,
            is_short_job,
            has_leader,
            candidates: candidates.len(),
            lacks_hosts: !has_leader
                && candidates.iter().all(|n| waits_for_lost_hosts(world, &world.nodes[*n], name)),
            silent_candidates: candidates.into_iter().filter(|n| !has_reported(n)).collect(),
            host_loss: self.host_losses.get(name).copied(),
        })
    }
}

/// The members that campaign in an election.
pub(super) fn candidates(world: &World, name: &str) -> Vec<usize> {
    let mut members = world.members();
    members.retain(|node| world.nodes[*node].seats.iter().any(|(seat, _)| seat.name == name));
    members
}

fn voter_sets(world: &World, name: &str, survivors: &BTreeSet<usize>) -> Vec<Vec<Voter>> {
    let known = survivors.iter().filter_map(|node| world.nodes[*node].engine.voters(name));
    let Some(newest) = known.max_by_key(|voters| voters.version) else { return Vec::new() };
    let ended = |life| world.nodes[world.oracle.node(life)?].ended;
    let has_vanished = |life: &LifeId| describe_voter(world, *life, survivors) == Voter::Vanished;
    let last_loss = newest.iter().filter(has_vanished).filter_map(ended).max();
    // A leaving voter may choose its delegate long before it exits. The checker cannot see it.
    let leave_began = |life| world.nodes[world.oracle.node(life)?].leave_began.or(ended(life));
    // A leaving voter can delegate only to a voter that it reaches.
    let was_isolated = |life| {
        let cut_off = world.oracle.node(life).map_or(&[][..], |n| &world.nodes[n].cut_off_at_leave);
        let mut staying = newest.iter().filter_map(|voter| world.oracle.node(voter));
        !cut_off.is_empty() && staying.all(|n| !survivors.contains(&n) || cut_off.contains(&n))
    };
    let describe = |life: &LifeId| match describe_voter(world, *life, survivors) {
        Voter::Left if leave_began(*life) < last_loss => Voter::LeftBeforeLoss,
        Voter::Left if was_isolated(*life) => Voter::Crashed,
        voter => voter,
    };
    newest.sets().map(|set| set.iter().map(describe).collect()).collect()
}

fn describe_voter(world: &World, life: LifeId, survivors: &BTreeSet<usize>) -> Voter {
    let number = world.oracle.node(life).expect("each voter is a simulated process");
    let node = &world.nodes[number];
    let is_replaced = survivors.iter().any(|other| world.nodes[*other].id == node.id);
    // The others may know only a former address of a node that has moved, where nothing answers.
    let is_silent =
        node.has_moved || world.at(node.address).is_none_or(|at| world.nodes[at].host_lost);
    // The registry releases only a voter that it is known to have listed.
    let mut witnesses = survivors.iter().filter_map(|other| world.registry.witnessed.get(other));
    let is_released = node.settings.has_registry() && witnesses.any(|of| of.contains(&number));
    // A paused survivor may read a voter set from its socket, but not the IDs or addresses in it.
    let has_slept = |other: &usize| world.has_slept_through_life(*other, number);
    let is_later = |other: &usize| node.ended.is_some_and(|at| at <= world.nodes[*other].started);
    let is_unknown =
        survivors.iter().any(has_slept) && survivors.iter().all(|n| has_slept(n) || is_later(n));
    if survivors.contains(&number) {
        Voter::Running
    } else if is_unknown && node.leave_began.is_none() {
        Voter::Vanished
    } else if node.running() || is_replaced || is_silent && is_released {
        Voter::Crashed
    } else if is_silent {
        Voter::Vanished
    } else if node.store.leave_result() == Some(true) && !world.has_slept_through_leave(number) {
        // After `leave_timeout`, a voter leaves without delegating.
        Voter::Left
    } else {
        Voter::Crashed
    }
}

impl Run<'_> {
    pub(super) fn require_leaders(
        &mut self,
        deadline: Time,
        watch: &mut ElectionWatch,
    ) -> Result<(), String> {
        if self.workloads.election.is_none() {
            return Ok(());
        }
        self.idle(watch.leases_end.since(self.world.now))?;
        let observe = |run: &mut Self| {
            watch.read_warnings(&run.world);
            let names = ELECTIONS.into_iter().chain([JOB]);
            let callers = &run.workloads.job_callers;
            names.filter_map(|name| watch.describe(&run.world, name, callers)).collect()
        };
        self.require(deadline, observe).map(drop)
    }
}

#[cfg(test)]
mod tests {
    use cluster_gossip::LeaderOptions;
    use cluster_gossip::model::NodeState;

    use super::*;
    use crate::run::{MS, SECOND, at_rest};
    use crate::world::{Latency, Network};

    /// B can reach only A, and delegates its vote to A. A's host is lost before B exits. C cannot
    /// tell that from a partition in which A leads with two votes.
    #[test]
    fn voter_whose_delegate_vanishes_before_it_exits_has_left_before_the_loss() {
        const NAME: &str = "test";
        let options = LeaderOptions::new().auto_quorum().lease(SECOND);
        let mut world = at_rest(0, Network::default(), 3);
        (0..3).for_each(|node| world.stand(node, NAME, options).unwrap());
        world.run(3 * SECOND);
        let survivor = world.leaders(NAME)[0];
        let [leaver, delegate] = [1, 2].map(|n| (survivor + n) % 3);

        world.net.latency = Latency::exponential(4 * MS, MS);
        world.partition(&[survivor]);
        world.leave(leaver);
        let is_announcing = |w: &World| w.nodes[leaver].store.state() == NodeState::Leaving;
        assert!(world.run_until(SECOND / 2, MS, is_announcing));
        world.lose_host(delegate);
        world.heal();
        world.run(10 * SECOND);

        assert!(world.nodes[leaver].ended > world.nodes[delegate].ended);
        assert!(world.leaders(NAME).is_empty());
        let sets = voter_sets(&world, NAME, &survivors(&world));
        assert!(sets[0].contains(&Voter::LeftBeforeLoss), "{sets:?}");
    }
}
