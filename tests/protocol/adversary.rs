//! Random faults of every kind, drawn from one seed. After the last one, all members must agree.

use gossip_sim::faults::adversary::{self, Adversary};
use gossip_sim::run::{MS, cluster};
use gossip_sim::world::{Network, World, pool};
use rand::Rng;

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

/// Runs the adversarial scenario with `count` seeds. `SIM_SEEDS` changes the number, and `SIM_SEED`
/// selects a single one.
fn adversary(count: u64, how: impl Fn(u64) -> Adversary + Sync) {
    let (first, count) = match std::env::var("SIM_SEED") {
        Ok(seed) => (seed.parse().expect("SIM_SEED is a number"), 1),
        Err(_) => (
            0,
            std::env::var("SIM_SEEDS").map_or(count, |n| n.parse().expect("SIM_SEEDS is a number")),
        ),
    };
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
    // A run of only some kinds of fault may not reach 200.
    assert!(least >= Some(if how(first).only.is_empty() { 200 } else { 1 }), "{least:?} faults");
}

#[test]
fn adversary_with_20_members_ends_in_agreement() {
    adversary(256, |seed| Adversary::default().odd_sealed(seed));
}

/// Few seeds, because each costs more than ten with 20 members. `make sim-soak MEMBERS=100` runs
/// more.
#[test]
fn adversary_with_100_members_ends_in_agreement() {
    let how = Adversary { members: 100, ..Adversary::default() };
    adversary(8, |seed| how.clone().odd_sealed(seed));
}

#[test]
fn adversary_with_drawn_settings_ends_in_agreement() {
    adversary(64, |seed| Adversary::default().swarm(seed));
}

#[test]
fn engine_invariants_hold_after_each_step() {
    adversary(8, |seed| Adversary { invariants: true, ..Adversary::default().swarm(seed) });
}
