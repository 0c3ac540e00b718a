//! The cost of the version entry: it spreads once, after the member has joined.

use std::time::Duration;

use cluster_gossip::model::keys::key;
use gossip_sim::run::{MS, SECOND, converge, seeds};
use gossip_sim::world::{Network, World};

use crate::helpers::has;

/// Starts the members 20 ms apart, so that late ones join while versions spread. Returns the time
/// from the first start until all are synced and see each other.
fn cold_start(seed: u64, members: usize, has_version: bool) -> (World, Duration) {
    let mut world = World::new(seed, Network::default());
    world.version = world.version.filter(|_| has_version);
    let start = world.now;
    for node in 0..members {
        world.start(&format!("m{node}"), &[0][..node.min(1)], |_| ());
        world.run(20 * MS);
    }
    let is_ready = |world: &World| {
        world.nodes.iter().all(|n| n.store.is_synced() && n.store.members.present() == members)
    };
    assert!(world.run_until(60 * SECOND, 10 * MS, is_ready), "seed {seed}: not ready");
    let time = world.now.since(start);
    (world, time)
}

fn idle_bytes(world: &mut World, seed: u64) -> u64 {
    converge(world, seed, 60 * SECOND);
    world.run(20 * SECOND);
    let before = world.traffic.bytes();
    world.run(60 * SECOND);
    world.traffic.bytes() - before
}

fn compare(members: usize) {
    for seed in seeds(1) {
        let (mut without, time_without) = cold_start(seed, members, false);
        let (mut with, time_with) = cold_start(seed, members, true);
        let (idle_without, idle_with) =
            (idle_bytes(&mut without, seed), idle_bytes(&mut with, seed));
        println!(
            "start {time_without:?} -> {time_with:?}, idle {idle_without} -> {idle_with} bytes"
        );
        assert!(time_with <= time_without.mul_f64(1.2), "seed {seed}");
        assert!(idle_with <= idle_without + idle_without / 20, "seed {seed}");
        for (node, owner) in (0..members).flat_map(|a| (0..members).map(move |b| (a, b))) {
            assert!(has(&with, node, &with.nodes[owner].id, key::VERSION), "seed {seed}");
        }
    }
}

#[test]
fn version_reaches_all_members_and_adds_no_idle_traffic() {
    compare(10);
}

/// Single rumors would take two datagrams for each pair of members.
#[test]
fn members_that_start_together_share_packets_for_their_versions() {
    const MEMBERS: usize = 40;
    for seed in seeds(1) {
        let [without, with] = [false, true].map(|has_version| {
            let (mut world, _) = cold_start(seed, MEMBERS, has_version);
            world.run(3 * SECOND);
            assert!(world.converged(), "seed {seed}");
            world.traffic.datagrams
        });
        let pairs = (MEMBERS * (MEMBERS - 1)) as u64;
        assert!(
            with < without + pairs,
            "seed {seed}: {with} datagrams, {without} without versions"
        );
    }
}

#[test]
#[ignore = "slow"]
fn version_does_not_delay_a_cold_start_of_100_members() {
    compare(100);
}
