//! Time and bytes of large transfers.

use gossip_sim::figures;
use gossip_sim::run::{MS, SECOND};
use gossip_sim::world::{Network, World};

use crate::helpers::{equal_cluster, lossy, noise};
use crate::sync::transfers::{count, serve_after_death, serve_newcomer, slow};

#[test]
#[ignore = "slow"]
fn newcomer_gets_ten_megabytes_in_few_round_trips() {
    figures::check(9, |seed, figures| {
        let mut world = equal_cluster(seed, lossy(0.0), 3);
        for i in 0..10_000 {
            world.set(0, &format!("key-{i}"), &noise(i, 1024), None);
        }
        world.run(20 * SECOND);
        let (before, start) = (world.traffic.bytes(), world.now);
        let late = world.start("late", &[1], |_| ());
        assert!(world.run_until(10 * SECOND, MS, |w| count(w, late, "m0") == 10_000));
        // The time is mostly the bandwidth of the simulated stream. Messages one after the other
        // would take 104 ms.
        figures.below("time", world.now.since(start), 300 * MS);
        figures.below("bytes", world.traffic.bytes() - before, 15_000_000);
    });
}

#[test]
#[ignore = "slow"]
fn newcomer_on_slow_link_is_served_by_one_member() {
    figures::check(5, |seed, figures| {
        for (n, shared) in [(3, true), (3, false), (10, true), (10, false)] {
            let net = Network { shared, ..slow() };
            let (_, bytes) = serve_newcomer(seed, n, net, None).expect("nobody dies");
            figures.below(&format!("{n} members, shared {shared}: bytes"), bytes, 9_000_000);
        }
    });
}

/// On a path of 20 kB/s a message takes longer than any timeout. The newcomer gets each entry twice
/// at most, from the first two members that it has asked.
#[test]
#[ignore = "slow"]
fn newcomer_on_very_slow_link_gets_few_entries_twice() {
    figures::check(9, |seed, figures| {
        let mut world = equal_cluster(seed, lossy(0.0), 4);
        for i in 0..300 {
            world.set(0, &format!("key-{i}"), &noise(i, 1000), None);
        }
        world.set(0, "large", &noise(0, 400_000), None);
        world.run(20 * SECOND);
        world.net = Network { bandwidth: 20e3, shared: true, ..Network::default() };
        let before = world.traffic.bytes();
        let late = world.start("late", &[1], |_| ());
        assert!(world.run_until(300 * SECOND, 100 * MS, |w| count(w, late, "m0") == 301));
        figures.below("bytes for 700,000", world.traffic.bytes() - before, 1_600_000);
    });
}

/// A value of 4 MB takes 40 s. After an interruption midway, its first half is not sent again.
#[test]
#[ignore = "slow"]
fn interrupted_large_value_resumes_where_it_stopped() {
    figures::check(9, |seed, figures| {
        let mut world = equal_cluster(seed, lossy(0.0), 3);
        world.set(0, "large", &noise(0, 4_000_000), None);
        world.run(20 * SECOND);
        world.net = Network { bandwidth: 100e3, shared: true, ..Network::default() };
        let before = world.traffic.bytes();
        let late = world.start("late", &[1], |_| ());
        world.run(25 * SECOND);
        world.partition(&[late]);
        world.run(2 * SECOND);
        world.heal();
        assert!(world.run_until(300 * SECOND, 100 * MS, |w| count(w, late, "m0") == 1));
        figures.below("bytes", world.traffic.bytes() - before, 6_000_000);
    });
}

#[test]
#[ignore = "slow"]
fn sender_that_dies_during_transfer_is_replaced() {
    figures::check(5, |seed, figures| {
        for (n, is_host_lost) in [(3, false), (3, true), (10, false), (10, true)] {
            let (took, bytes) = serve_after_death(seed, n, is_host_lost);
            // The payload alone takes 6 s. The newcomer loses what was under way from the dead
            // member.
            let case = format!("{n} members, host lost {is_host_lost}");
            figures.below(&format!("{case}: time"), took, 12 * SECOND);
            figures.below(&format!("{case}: bytes"), bytes, 9_000_000);
        }
    });
}

/// Interrupts a transfer of 20,000 entries after more than 8,000. Returns the number of entries
/// that arrive twice.
fn interrupted(seed: u64) -> u64 {
    let mut world = equal_cluster(seed, lossy(0.0), 2);
    for i in 0..20_000 {
        let value = noise(i, 1000);
        world.set(0, &format!("key-{i}"), &value, None);
        if i % 1000 == 0 {
            world.run(MS);
        }
    }
    world.run(20 * SECOND);
    let late = world.start("late", &[0], |_| ());
    let half = |w: &World| count(w, late, "m0") > 8_000;
    assert!(world.run_until(10 * SECOND, 2 * MS, half), "seed {seed}");
    let there = count(&world, late, "m0");
    assert!(there < 19_000, "seed {seed}: it was over before it could be interrupted");
    world.partition(&[late]);
    world.run(2 * SECOND);
    world.heal();
    assert!(
        world.run_until(60 * SECOND, 10 * MS, |w| count(w, late, "m0") == 20_000),
        "seed {seed}"
    );
    let known = world.nodes[late].engine.counters().entries_known;
    println!("seed {seed}: {there} entries were there at the interruption; {known} came twice");
    known
}

/// Entries that were under way at the interruption arrive twice.
#[test]
#[ignore = "slow"]
fn interrupted_transfer_resumes_where_it_stopped() {
    figures::check(13, |seed, figures| {
        figures.below("entries that came twice", interrupted(seed), 3_000);
    });
}
