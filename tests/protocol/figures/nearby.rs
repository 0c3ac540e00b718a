//! Time and traffic of finding members without the address of a seed.

use std::time::Duration;

use gossip_sim::figures;
use gossip_sim::run::{MS, SECOND, cluster};
use gossip_sim::world::{Network, World};

use crate::discovery::nearby::{ended_cluster, new_world, on_lan, restart, until_one};

const MEMBERS: usize = 20;

/// Time from the start of one process to that of the next.
const APART: Duration = Duration::from_millis(10);

/// The times until the nodes list each other, and until they are synced. A new cluster bootstraps
/// only when each node has finished its search for an existing cluster.
fn until_found_and_synced(world: &mut World, nodes: &[usize]) -> [Duration; 2] {
    let start = world.now;
    let lists_all = |world: &World, n: usize| world.nodes[n].store.members.present() == nodes.len();
    world.run_until(30 * SECOND, 5 * MS, |world| nodes.iter().all(|n| lists_all(world, *n)));
    let found = world.now.since(start);
    [found, found + until_one(world, nodes, 30 * SECOND)]
}

fn on_one_network(seed: u64, n: usize) -> (World, [Duration; 2]) {
    let mut world = new_world(seed, Network::default());
    let start = |_| {
        world.run(APART);
        on_lan(&mut world, |_| ())
    };
    let nodes: Vec<usize> = (0..n).map(start).collect();
    let time = until_found_and_synced(&mut world, &nodes);
    (world, time)
}

/// The process with the unchanged address starts last.
fn restarted(seed: u64) -> (World, [Duration; 2]) {
    let mut world = new_world(seed, Network::default());
    let old = ended_cluster(&mut world, seed, MEMBERS);
    let start = |former: &usize| {
        world.run(APART);
        restart(&mut world, *former, Some(former) == old.last())
    };
    let nodes: Vec<usize> = old.iter().map(start).collect();
    let time = until_found_and_synced(&mut world, &nodes);
    (world, time)
}

/// Bytes in two minutes, from 20 s after the start on.
fn idle_bytes(mut world: World) -> f64 {
    world.run(20 * SECOND);
    let before = world.traffic.bytes();
    world.run(120 * SECOND);
    (world.traffic.bytes() - before) as f64
}

#[test]
#[ignore = "slow"]
fn twenty_nodes_find_each_other_without_a_seed_soon() {
    figures::check(9, |seed, figures| {
        let [found, synced] = on_one_network(seed, MEMBERS).1;
        figures.below("found by beacons", found, SECOND);
        figures.below("synced by beacons", synced, 2 * SECOND);
        let [found, synced] = restarted(seed).1;
        figures.below("found by state files", found, SECOND);
        // The seed is gone, and a firewall would look the same, so they wait for bootstrap_timeout.
        figures.below("synced by state files", synced, 10 * SECOND + 2 * SECOND);
    });
}

#[test]
#[ignore = "slow"]
fn beacons_and_hints_add_little_to_idle_traffic() {
    figures::check(5, |seed, figures| {
        let usual = |n| {
            let mut world = new_world(seed, Network::default());
            cluster(&mut world, n);
            idle_bytes(world)
        };
        for n in [2, MEMBERS] {
            let factor = idle_bytes(on_one_network(seed, n).0) / usual(n);
            figures.below(&format!("bytes of {n} with beacons / with a seed"), factor, 1.05);
        }
        // Tries of the dead seed are no cost of hints.
        let mut world = restarted(seed).0;
        for node in world.members() {
            let mut settings = (*world.nodes[node].settings).clone();
            settings.seeds.clear();
            world.call(node, |engine, now| engine.reconfigure(now, settings.into()));
        }
        figures.below("bytes with dead hints / without", idle_bytes(world) / usual(MEMBERS), 1.05);
    });
}
