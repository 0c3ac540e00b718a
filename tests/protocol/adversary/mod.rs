//! Random faults of every kind, drawn from one seed. After the last one, all members must agree.
//! These tests run a few fixed seeds; `make sim-search` runs new seeds.

mod small;
mod workloads;

use std::ops::Range;

use gossip_sim::checks::coverage::Coverage;
use gossip_sim::faults::Fault;
use gossip_sim::faults::adversary::{self, Adversary, Report};
use gossip_sim::run::{MS, cluster, seeds_in, variable};
use gossip_sim::world::{Network, World, pool};
use rand::RngExt;

#[test]
fn equal_seeds_give_equal_runs() {
    let run = |seed| {
        let mut world =
            World::new(seed, Network { loss: 0.1, duplicate: 0.05, ..Network::default() });
        cluster(&mut world, 10);
        for i in 0..50 {
            let node = world.rng.random_range(0..10);
            world.set(node, &format!("k{}", i % 7), &[i], None);
            world.run(37 * MS);
        }
        (world.trace, world.traffic.datagram_bytes)
    };
    assert_eq!(run(7), run(7));
    assert_ne!(run(7), run(8));
}

/// Runs the adversarial scenario with these seeds. `SIM_SEEDS` changes their number. Returns what
/// they have reached.
pub(crate) fn adversary(seeds: Range<u64>, how: impl Fn(u64) -> Adversary + Sync) -> Coverage {
    Coverage::sum(reports(seeds, how).iter().map(|report| &report.coverage))
}

/// Like [`adversary`], but returns the report of each seed.
fn reports(seeds: Range<u64>, how: impl Fn(u64) -> Adversary + Sync) -> Vec<Report> {
    let end = variable("SIM_SEEDS").map_or(seeds.end, |count| seeds.start + count);
    let seeds = seeds_in(seeds.start..end);
    let (first, count) = (seeds.start, seeds.end - seeds.start);
    let outcome = pool::seeds(first, count, 8, None, |seed| adversary::run(seed, &how(seed)));
    for failure in &outcome.failures {
        println!(
            "seed {}: {}\nrepeat with: {}",
            failure.seed,
            failure.why,
            how(failure.seed).command(failure.seed)
        );
    }
    let drawn: usize = outcome.done.iter().flat_map(|(_, r)| r.faults.values()).sum();
    let least = outcome.done.iter().map(|(_, r)| r.faults.values().sum::<usize>()).min();
    let slowest = outcome.done.iter().map(|(_, r)| r.agreed_after).max();
    println!(
        "{} seeds: {drawn} faults, at least {least:?} a seed; all agreed {slowest:?} after the \
         last",
        outcome.done.len()
    );
    assert!(
        outcome.failures.is_empty(),
        "{} seeds failed; their repeating commands are above",
        outcome.failures.len()
    );
    // A run of only some kinds of fault may not reach 200, and a `Split` takes up to a minute.
    let is_full = how(first).only.is_empty() && !how(first).small;
    assert!(least >= Some(if is_full { 200 } else { 1 }), "{least:?} faults");
    outcome.done.into_iter().map(|(_, report)| report).collect()
}

fn usual(seed: u64) -> Adversary {
    Adversary::default().odd_sealed(seed)
}

fn checked(seed: u64) -> Adversary {
    Adversary { invariants: true, ..Adversary::default().swarm(seed) }
}

#[test]
fn adversary_with_20_members_ends_in_agreement() {
    adversary(0..4, usual);
}

/// A member may answer an observer from another address than it advertises.
#[test]
fn observers_of_members_with_two_ip_versions_end_in_agreement() {
    let only = vec![Fault::OneVersion, Fault::Observe, Fault::Move];
    let how = Adversary { members: 5, time: 60_000 * MS, faults: 30, only, ..Adversary::default() };
    adversary(0..8, |_| how.clone());
}

#[test]
fn engine_invariants_hold_after_each_step() {
    adversary(0..4, checked);
}
