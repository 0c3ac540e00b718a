//! The configurations that the search runs, and each one's share of the CPU time.

use super::guards::{
    ALL_FAULTS, DEPARTURES, Guard, INHERITANCE, JOINING, LATENCY, LEADERS, MESSAGES, ROLLOUT,
    ROSTER, SCHEDULES, TERMS, TURNS,
};
use crate::faults::adversary::Adversary;
use crate::faults::{Fault, Workload};
use crate::run::SECOND;
use crate::world::REGISTRY;

/// One kind of adversarial run.
#[derive(Clone, Copy, Debug)]
pub struct Configuration {
    pub name: &'static str,
    /// The share of the CPU time, in percent.
    pub weight: u32,
    /// A rough estimate of one seed's CPU seconds. It only decides when the next seed starts, so
    /// that a short search does not spend its whole budget on one large cluster.
    pub cost: f64,
    /// Builds the run of a seed.
    pub adversary: fn(u64) -> Adversary,
    /// What must hold for the sum of the configuration's runs.
    pub guards: &'static [&'static [Guard]],
}

const fn row(
    name: &'static str,
    weight: u32,
    cost: f64,
    adversary: fn(u64) -> Adversary,
    guards: &'static [&'static [Guard]],
) -> Configuration {
    Configuration { name, weight, cost, adversary, guards }
}

/// The columns are the name, the weight, the cost, the run and the guards.
pub const TABLE: &[Configuration] = &[
    row("workloads", 9, 2.0, workloads, &[TERMS, LEADERS, MESSAGES, JOINING, INHERITANCE]),
    row("workloads-small", 4, 4.0, workloads_small, &[]),
    row("elections", 5, 0.3, elections, &[TERMS, LEADERS]),
    row("elections-links", 2, 0.1, elections_links, &[TERMS]),
    row("hosts", 4, 0.1, hosts, &[]),
    row("voters", 8, 0.1, voters, &[TURNS]),
    row("jobs", 3, 0.1, jobs, &[TURNS]),
    row("registry", 5, 0.4, registry, &[TERMS]),
    row("dns", 7, 0.1, dns, &[]),
    row("schedules", 3, 0.3, schedules, &[SCHEDULES]),
    row("shared", 4, 0.3, shared, &[INHERITANCE]),
    row("rollouts", 2, 4.0, rollouts, &[ROLLOUT]),
    row("roster", 2, 0.2, roster, &[ROSTER]),
    row("messages", 8, 0.5, messages, &[MESSAGES]),
    row("departures", 1, 0.05, departures, &[DEPARTURES]),
    row("latency", 6, 0.5, latency, &[LATENCY]),
    row("members-5", 5, 0.2, members_5, &[]),
    row("small", 6, 0.8, small, &[]),
    row("limits", 1, 0.2, limits, &[]),
    row("removals", 2, 0.1, removals, &[]),
    row("swarm", 4, 2.0, swarm, &[]),
    row("members-20", 6, 4.0, members_20, &[ALL_FAULTS]),
    row("members-100", 3, 30.0, members_100, &[]),
];

/// A run with these workloads, and 20 faults within 15 s.
fn short(members: usize, workloads: &[Workload]) -> Adversary {
    let (time, faults, workloads) = (15 * SECOND, 20, workloads.to_vec());
    Adversary { members, time, faults, workloads, ..Adversary::default() }
}

fn all_workloads() -> Adversary {
    Adversary { time: 40 * SECOND, ..short(8, &Workload::ALL) }
}

/// All workloads together. A quarter of the runs check the engine's invariants after each step.
pub fn workloads(seed: u64) -> Adversary {
    Adversary { invariants: seed % 8 < 2, ..all_workloads() }.swarm(seed)
}

/// All workloads together, with reduced thresholds.
pub fn workloads_small(seed: u64) -> Adversary {
    Adversary { small: true, invariants: true, ..all_workloads() }.swarm(seed)
}

/// Short runs with the faults that matter most to leader election.
pub fn elections(_seed: u64) -> Adversary {
    use Fault::*;
    let voters = [SplitVoters, Resign, Kill, Restart, Leave, Pause, Rollout, ScaleUp, ScaleDown];
    let only = [&voters[..], &[Partition, CutLink, Loss, Delay, Reordering]].concat();
    Adversary { time: 10 * SECOND, faults: 12, only, ..short(5, &[Workload::Leases]) }
}

/// Three candidates whose links fail, for which the manual allows no second leader.
fn elections_links(_seed: u64) -> Adversary {
    use Fault::*;
    let only = vec![CutLink, Resign, Isolate, Delay, Reordering];
    Adversary { only, ..short(3, &[Workload::Leases]) }
}

/// Restarts and partitions of hosts that are all seeds, where no second leader is allowed.
fn hosts(_seed: u64) -> Adversary {
    short(3, &[Workload::Hosts])
}

/// Scaling and lost hosts, aimed at changes of the voters.
pub fn voters(_seed: u64) -> Adversary {
    short(3, &[Workload::Voters])
}

/// A singleton job that fails, hangs and is partitioned.
pub fn jobs(_seed: u64) -> Adversary {
    Adversary { faults: 4, ..short(3, &[Workload::Jobs]) }
}

/// Elections with a registry, which must survive the loss of any hosts.
pub fn registry(seed: u64) -> Adversary {
    let settings = vec![("registry".to_owned(), REGISTRY.to_owned())];
    Adversary { settings, ..short(5, &[Workload::Leases]) }.swarm(seed)
}

/// Elections with caching name servers. The seed draws the incident and the size of the cluster.
fn dns(_seed: u64) -> Adversary {
    short(3, &[Workload::Dns])
}

pub fn schedules(seed: u64) -> Adversary {
    Adversary { time: 40 * SECOND, ..short(5, &[Workload::Schedules]) }.swarm(seed)
}

pub fn shared(seed: u64) -> Adversary {
    short(5, &[Workload::Shared]).swarm(seed)
}

/// Twenty members with shared values are replaced five times.
fn rollouts(_seed: u64) -> Adversary {
    let only = vec![Fault::Rollout];
    Adversary { time: 60 * SECOND, faults: 5, only, ..short(20, &[Workload::Shared]) }
}

/// Partitions in which the roster excludes some members and keeps others.
fn roster(_seed: u64) -> Adversary {
    use Fault::*;
    let only = vec![Partition, OneWaySplit, Restart, Join, Pause];
    Adversary { time: 60 * SECOND, faults: 10, only, ..short(5, &[Workload::Roster]) }
}

/// Spends its time on the drills for streams and messages. Half of the runs have default settings.
fn latency(seed: u64) -> Adversary {
    let workloads = [Workload::Latency, Workload::Messages];
    let count = if seed % 8 < 2 { 1 } else { 2 };
    let how = Adversary { time: SECOND, faults: 1, ..short(5, &workloads[..count]) };
    if seed % 16 < 8 { how.swarm(seed) } else { how }
}

fn messages(seed: u64) -> Adversary {
    Adversary { invariants: seed % 8 < 2, ..short(6, &[Workload::Messages, Workload::Requests]) }
        .swarm(seed)
}

/// Senders leave during outages and pauses that are too short for the failure detector.
fn departures(_seed: u64) -> Adversary {
    use Fault::*;
    let only = vec![Partition, Join, Isolate, Leave, Pause];
    Adversary { time: 4 * SECOND, faults: 10, only, ..short(3, &[Workload::Messages]) }
}

/// Short runs of three or five members, in which the faults strike the same members repeatedly.
fn members_5(seed: u64) -> Adversary {
    Adversary { time: 30 * SECOND, faults: 40, ..short(5, &[]) }.swarm(seed)
}

/// Short runs with reduced thresholds. Many draws of thresholds find more than a few long runs.
fn small(seed: u64) -> Adversary {
    let (members, time, faults) = (12, 60 * SECOND, 30);
    Adversary { members, time, faults, small: true, invariants: true, ..Adversary::default() }
        .swarm(seed)
}

/// Members write up to a low limit on their keys or bytes. The default limits are out of reach.
fn limits(seed: u64) -> Adversary {
    let limits: &[_] = match seed % 3 {
        0 => &[("max_keys_per_member", "8")],
        1 => &[("max_state_size_per_member", "2KiB"), ("max_value_size", "1KiB")],
        _ => &[("max_state_size_per_member", "32KiB"), ("max_value_size", "20000")],
    };
    let mut how = members_5(seed);
    how.settings.extend(limits.iter().map(|&(name, value)| (name.to_owned(), value.to_owned())));
    how
}

/// Partitions outlast `departed_grace`, so running members drop each other's state and meet again.
fn removals(_seed: u64) -> Adversary {
    use Fault::*;
    let only = vec![Partition, Isolate, OneWayCut, HotKey, ManyKeys];
    let settings = vec![("departed_grace".to_owned(), "1s".to_owned())];
    Adversary { time: 60 * SECOND, only, settings, ..short(5, &[]) }
}

/// Long runs of up to 20 members, with drawn settings and fault types.
fn swarm(seed: u64) -> Adversary {
    Adversary { invariants: seed % 8 < 2, ..Adversary::default() }.swarm(seed)
}

/// Long runs with the default settings and all the usual fault types.
fn members_20(seed: u64) -> Adversary {
    Adversary::default().odd_sealed(seed)
}

fn members_100(seed: u64) -> Adversary {
    Adversary { members: 100, time: 150 * SECOND, faults: 50, ..Adversary::default() }
        .odd_sealed(seed)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn weights_are_percentages_and_favor_the_workloads() {
        assert_eq!(TABLE.iter().map(|row| row.weight).sum::<u32>(), 100);
        let with_workloads = TABLE.iter().filter(|row| !(row.adversary)(0).workloads.is_empty());
        assert!((65..=75).contains(&with_workloads.map(|row| row.weight).sum::<u32>()));
    }

    #[test]
    fn names_are_unique_and_settings_are_valid() {
        assert_eq!(TABLE.iter().map(|row| row.name).collect::<BTreeSet<_>>().len(), TABLE.len());
        for row in TABLE {
            (0..20).for_each(|seed| (row.adversary)(seed).check().expect(row.name));
        }
    }
}
