//! The adversary with applications that use elections, shared values, the roster and bans.

use gossip_sim::faults::adversary::Adversary;
use gossip_sim::faults::{Fault, OPERATIONS, Workload};
use gossip_sim::run::SECOND;

use crate::adversary::adversary;

fn all_workloads() -> Adversary {
    let (members, time, faults, workloads) = (8, 40 * SECOND, 20, Workload::ALL.to_vec());
    Adversary { members, time, faults, workloads, ..Adversary::default() }
}

/// The runs of `make sim-workloads`. Odd seeds are encrypted.
fn together(seed: u64) -> Adversary {
    all_workloads().swarm(seed)
}

/// Short runs of one workload under a few kinds of fault.
fn focused(workload: Workload, members: usize, only: &[Fault]) -> Adversary {
    let (time, faults, workloads, only) = (15 * SECOND, 20, vec![workload], only.to_vec());
    Adversary { members, time, faults, workloads, only, ..Adversary::default() }
}

#[test]
fn all_workloads_keep_their_guarantees_together() {
    adversary(0..4, |seed| Adversary { invariants: seed < 2, ..together(seed) });
}

#[test]
#[ignore = "slow"]
fn all_workloads_keep_their_guarantees_at_further_seeds() {
    adversary(4..500, together);
}

/// In this run, a member fetches the entries of a leaving writer that it has never listed.
#[test]
#[ignore = "slow"]
fn holder_of_an_orphaned_journal_acknowledges_no_write() {
    adversary(1_000_787..1_000_788, |seed| {
        Adversary { small: true, ..all_workloads() }.swarm(seed)
    });
}

#[test]
fn no_two_leases_overlap_when_links_fail() {
    let only = [Fault::CutLink, Fault::Resign, Fault::Isolate, Fault::Delay, Fault::Reordering];
    adversary(0..30, |_| focused(Workload::Leases, 3, &only));
}

#[test]
fn no_two_leases_overlap_when_a_partition_interrupts_a_voter_change() {
    let only = [Fault::SplitVoters, Fault::Resign, Fault::Loss, Fault::Delay, Fault::Reordering];
    adversary(0..10, |_| focused(Workload::Leases, 5, &only));
}

#[test]
fn no_two_roster_members_drop_each_other() {
    let only = [Fault::Partition, Fault::OneWaySplit, Fault::Restart, Fault::Join, Fault::Pause];
    let how = Adversary { time: 60 * SECOND, faults: 10, ..focused(Workload::Roster, 5, &only) };
    adversary(0..8, |_| how.clone());
}

#[test]
fn no_observer_drops_a_healthy_roster_member() {
    let only = [Fault::Observe, Fault::StrandSeed, Fault::Restart];
    let how = Adversary { time: 120 * SECOND, faults: 10, ..focused(Workload::Roster, 4, &only) };
    adversary(0..12, |_| how.clone());
}

#[test]
fn routine_operations_lose_no_shared_value() {
    adversary(0..8, |_| Adversary { faults: 8, ..focused(Workload::Shared, 3, OPERATIONS) });
}

#[test]
#[ignore = "slow"]
fn no_shared_value_is_lost_when_twenty_members_are_replaced_five_times() {
    let how = Adversary { faults: 5, ..focused(Workload::Shared, 20, &[Fault::Rollout]) };
    adversary(0..20, |_| Adversary { time: 60 * SECOND, ..how.clone() });
}

/// Messages and requests alone, under the faults and settings that the seed draws.
fn messaging(seed: u64) -> Adversary {
    let workloads = vec![Workload::Messages, Workload::Requests];
    Adversary { members: 6, time: 40 * SECOND, faults: 20, workloads, ..Adversary::default() }
        .swarm(seed)
}

#[test]
fn messages_and_requests_keep_their_guarantees() {
    adversary(0..8, messaging);
}

#[test]
#[ignore = "slow"]
fn messages_and_requests_keep_their_guarantees_at_further_seeds() {
    adversary(8..300, messaging);
}

#[test]
fn clean_exits_lose_no_message() {
    let only = [Fault::CleanExit, Fault::Join, Fault::Loss];
    adversary(0..6, |_| focused(Workload::Messages, 6, &only));
}

#[test]
fn permanent_bans_survive_an_outage() {
    let settings = vec![("departed_grace".to_owned(), "3s".to_owned())];
    let how = Adversary { settings, faults: 3, ..focused(Workload::Bans, 12, &[Fault::Outage]) };
    adversary(0..2, |_| how.clone());
}

/// A member that stops offering a change at its first equal peer leaves others waiting for a probe.
#[test]
fn value_spreads_in_time_without_rumors_and_with_a_fanout_of_one() {
    let settings = [
        ("rumors", "off"),
        ("gossip_fanout", "1"),
        ("gossip_interval", "100ms"),
        ("probe_interval", "2s"),
    ];
    let settings = settings.map(|(name, value)| (name.to_owned(), value.to_owned())).to_vec();
    let (members, time, faults, only) = (12, 2 * SECOND, 1, vec![Fault::HotKey]);
    let how = Adversary { members, time, faults, only, settings, ..Adversary::default() };
    adversary(0..4, |_| how.clone());
}
