//! The adversary with applications that use elections, shared values, the roster and bans.

use gossip_sim::faults::adversary::{Adversary, Report};
use gossip_sim::faults::{Fault, OPERATIONS, Workload};
use gossip_sim::run::SECOND;
use gossip_sim::search::table;

use crate::adversary::{adversary, reports};

/// Short runs of one workload under a few kinds of fault.
fn focused(workload: Workload, members: usize, only: &[Fault]) -> Adversary {
    let (time, faults, workloads, only) = (15 * SECOND, 20, vec![workload], only.to_vec());
    Adversary { members, time, faults, workloads, only, ..Adversary::default() }
}

// The checkers pass a run in which nothing happens. These guards fail if the faults no longer
// provoke what the checkers judge. They skip a single seed, which is the replay of a failure.

/// Requires that leaders changed, and that few terms escaped the checks under an exception.
fn assert_terms_were_checked(runs: &[Report], excused_percent_max: u64) {
    let fixed: usize = runs.iter().map(|run| run.fixed_terms).sum();
    let [checked, excused] =
        [0, 1].map(|at| runs.iter().map(|run| run.auto_terms[at]).sum::<u64>());
    println!("terms: {fixed} with a fixed quorum, {checked} automatic, {excused} more excused");
    if runs.len() > 1 {
        assert!(fixed.min(checked as usize) > 2 * runs.len(), "the faults end too few terms");
        assert!(100 * excused <= excused_percent_max * (checked + excused), "too many excuses");
    }
}

/// Requires a run in which the roster excluded some members, and kept others.
fn assert_roster_decided(runs: &[Report]) {
    let decided = runs.iter().filter(|run| run.exclusions > 0 && run.survivors > 0).count();
    println!("{decided} of {} runs had both exclusions and survivors", runs.len());
    assert!(runs.len() == 1 || decided > 0, "the roster excluded nobody, or everybody");
}

fn assert_values_were_inherited(runs: &[Report]) {
    let inherited: u64 = runs.iter().map(|run| run.coverage.count("shared_inherited")).sum();
    println!("{inherited} shared values were inherited");
    assert!(runs.len() == 1 || inherited > 0, "no shared value changed its holder");
}

#[test]
fn all_workloads_keep_their_guarantees_together() {
    assert_values_were_inherited(&reports(0..4, |seed| Adversary {
        invariants: seed < 2,
        ..table::workloads(seed)
    }));
}

#[test]
fn each_due_slot_runs_or_is_merged_under_all_faults() {
    let runs = reports(0..8, table::schedules);
    let count: usize = runs.iter().map(|run| run.scheduled_runs).sum();
    assert!(runs.len() == 1 || count > 4 * runs.len(), "only {count} runs of the schedule");
}

/// In this run, a member fetches the entries of a leaving writer that it has never listed.
#[test]
#[ignore = "slow"]
fn holder_of_an_orphaned_journal_acknowledges_no_write() {
    adversary(1_000_787..1_000_788, table::workloads_small);
}

#[test]
fn no_two_leases_overlap_when_links_fail() {
    let only = [Fault::CutLink, Fault::Resign, Fault::Isolate, Fault::Delay, Fault::Reordering];
    assert_terms_were_checked(&reports(0..30, |_| focused(Workload::Leases, 3, &only)), 0);
}

#[test]
fn no_two_leases_overlap_when_a_partition_interrupts_a_voter_change() {
    let only = [Fault::SplitVoters, Fault::Resign, Fault::Loss, Fault::Delay, Fault::Reordering];
    assert_terms_were_checked(&reports(0..10, |_| focused(Workload::Leases, 5, &only)), 0);
}

/// The manual states no exception for restarts and rollouts on a healthy network.
#[test]
fn no_two_leases_overlap_when_candidates_are_replaced() {
    let only = [Fault::Restart, Fault::Leave, Fault::Join, Fault::Rollout, Fault::Resign];
    let how = Adversary { faults: 10, ..focused(Workload::Leases, 3, &only) };
    assert_terms_were_checked(&reports(0..8, |_| how.clone()), 0);
}

#[test]
fn no_two_roster_members_drop_each_other() {
    let only = [Fault::Partition, Fault::OneWaySplit, Fault::Restart, Fault::Join, Fault::Pause];
    let how = Adversary { time: 60 * SECOND, faults: 10, ..focused(Workload::Roster, 5, &only) };
    assert_roster_decided(&reports(0..8, |_| how.clone()));
}

#[test]
fn no_observer_drops_a_healthy_roster_member() {
    let only = [Fault::Observe, Fault::StrandSeed, Fault::Restart];
    let how = Adversary { time: 120 * SECOND, faults: 10, ..focused(Workload::Roster, 4, &only) };
    adversary(0..12, |_| how.clone());
}

#[test]
fn routine_operations_lose_no_shared_value() {
    let how = Adversary { faults: 8, ..focused(Workload::Shared, 3, OPERATIONS) };
    assert_values_were_inherited(&reports(0..8, |_| how.clone()));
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

#[test]
fn elections_with_a_registry_survive_any_lost_hosts() {
    adversary(0..4, table::registry);
}

#[test]
fn elections_keep_their_guarantees_while_voters_change() {
    adversary(0..4, table::elections);
}

#[test]
fn shared_values_keep_their_guarantees() {
    adversary(0..2, table::shared);
}
