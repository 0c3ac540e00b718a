//! Seeds that are load balancers, which pass all packets from one port to the same member.

use std::net::SocketAddr;

use gossip_sim::run::{MS, SECOND, converge, seeds};
use gossip_sim::world::{Balancer, Start, World};

use crate::helpers::{address_of, deployment, start_with, until_whole, warnings};

const FRONT: &str = "10.96.0.5:4000";

/// Sets up a balancer for the first `backends` nodes. `flows`: clients and their backends.
fn balance(world: &mut World, masquerades: bool, backends: usize, flows: &[(usize, usize)]) {
    let balancer = Balancer {
        backends: (0..backends).map(address_of).collect(),
        flows: flows.iter().map(|(from, to)| (address_of(*from), address_of(*to))).collect(),
        masquerade: masquerades.then_some([10, 77, 0, 1].into()),
    };
    world.balancers.0.insert(FRONT.parse::<SocketAddr>().unwrap(), balancer);
}

/// Plain and sealed, with and without masquerade.
fn cases() -> impl Iterator<Item = (u64, bool)> {
    seeds(8).into_iter().map(|seed| (seed, seed % 4 < 2))
}

#[test]
fn pod_that_is_pinned_to_itself_or_to_nobody_joins() {
    for (seed, masquerades) in cases() {
        for pinned_to in [1, 7] {
            let mut world = deployment(seed);
            balance(&mut world, masquerades, 2, &[(1, pinned_to)]);
            start_with(&mut world, &[]);
            start_with(&mut world, &[FRONT]);
            until_whole(&mut world, seed, 9 * SECOND);
        }
    }
}

#[test]
fn only_pod_behind_a_balancer_names_it_and_founds() {
    for seed in seeds(2) {
        let mut world = deployment(seed);
        balance(&mut world, true, 1, &[]);
        start_with(&mut world, &[FRONT]);
        world.run(9 * SECOND);
        assert!(!world.nodes[0].store.is_synced());
        let texts = warnings(&world, 0);
        assert!(matches!(&texts[..], [text] if text.contains("is a load balancer")), "{texts:?}");
        world.run(2 * SECOND);
        assert!(world.nodes[0].store.is_synced());
    }
}

#[test]
fn pods_that_are_pinned_in_pairs_become_one_cluster() {
    for (seed, masquerades) in cases() {
        let mut world = deployment(seed);
        balance(&mut world, masquerades, 4, &[(0, 1), (1, 0), (2, 3), (3, 2)]);
        (0..4).for_each(|_| _ = start_with(&mut world, &[FRONT]));
        until_whole(&mut world, seed, 5 * SECOND);
        world.run(200 * SECOND);
        // A balancer may hide further members, so the first bootstrap waits for the timeout.
        let texts: Vec<String> = (0..4).flat_map(|node| warnings(&world, node)).collect();
        assert!(texts.iter().all(|text| text.contains("bootstraps a new")), "{texts:?}");
        let before = world.sum("joins_received");
        world.run(120 * SECOND);
        let joins = world.sum("joins_received") - before;
        assert!(joins <= 4 * 6 * 2, "seed {seed}: {joins} requests at rest");
        assert!((0..4).all(|node| warnings(&world, node).is_empty()), "seed {seed}");
    }
}

/// Only the challenge tells the new life that its clock is behind.
#[test]
fn answer_from_behind_a_balancer_raises_the_generation() {
    let mut world = deployment(0);
    balance(&mut world, true, 1, &[]);
    start_with(&mut world, &[]);
    start_with(&mut world, &[FRONT]);
    until_whole(&mut world, 0, SECOND);
    world.lose_host(1);
    let start = Start { id: "m1".into(), seeds: vec![FRONT.into()], address: None, back_ms: 9000 };
    let node = world.spawn(start, |_| ());
    world.run(100 * MS);
    assert!(world.nodes[node].takes_part() && world.nodes[node].store.is_synced());
    converge(&mut world, 0, 5 * SECOND);
}
