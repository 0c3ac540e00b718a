//! Rumors alone must reach all members. Sync would hide their faults, so these tests end before it.

use std::time::Duration;

use gossip_sim::run::{MS, SECOND, cluster, converge, seeds};
use gossip_sim::world::{Network, World};

/// Time for some take-overs in a row. Probes find differences too, but each member sends only one
/// in a second.
const WITHIN: Duration = Duration::from_millis(250);

fn with_rare_gossip(seed: u64, members: usize) -> World {
    let mut world = World::new(seed, Network::default());
    world.base.gossip_interval = 10 * SECOND;
    world.tuning.load_peers = 1; // Batches without strain, as in a large cluster.
    world.tuning.fanout_max = 4; // A flat tree has no branches to take over.
    cluster(&mut world, members);
    converge(&mut world, seed, 60 * SECOND);
    world.run(10 * SECOND);
    world
}

#[test]
fn branches_of_lost_hosts_are_taken_over() {
    for seed in seeds(3) {
        let mut world = with_rare_gossip(seed, 30);
        (25..30).for_each(|node| world.lose_host(node));
        // Each owner has another tree, so that some of the lost hosts have a branch.
        (0..25).step_by(5).for_each(|node| _ = world.set(node, "k", b"v", None));
        converge(&mut world, seed, WITHIN);
        assert!(world.sum("rumor_arcs_taken_over") > 0, "seed {seed}");
    }
}

#[test]
fn last_entries_of_a_load_leave_the_collector() {
    for seed in seeds(3) {
        let mut world = with_rare_gossip(seed, 12);
        for round in 0..20 {
            (0..12).for_each(|node| _ = world.set(node, "k", &[round], None));
            world.run(10 * MS);
        }
        assert!(world.sum("batches_started") > 0, "seed {seed}");
        converge(&mut world, seed, WITHIN);
    }
}
