//! The first member of a cluster, which is among its own seeds.

use std::time::Duration;

use cluster_gossip::model::NodeState;
use cluster_gossip::seal::key::KeyRing;
use gossip_sim::faults::swarm::key;
use gossip_sim::run::{MS, SECOND, seeds};
use gossip_sim::world::{Balancer, Start, World};

use crate::helpers::{address_of, deployment, start_with, until_whole, warnings};

fn is_ready(world: &World, node: usize) -> bool {
    world.nodes[node].store.is_synced()
}

/// A name lists the first pod, and three that run no node.
fn first_pod(seed: u64, timeout: Duration) -> World {
    let mut world = deployment(seed);
    world.base.bootstrap_timeout = timeout;
    world.dns.set("pods", (0..4).map(address_of).collect());
    start_with(&mut world, &["pods:4000"]);
    world
}

#[test]
fn first_pod_founds_after_the_timeout_and_blames_no_firewall_for_udp() {
    for (seed, timeout) in seeds(6).into_iter().zip([3, 10, 40].into_iter().cycle()) {
        let mut world = first_pod(seed, timeout * SECOND);
        world.run(timeout * SECOND - 100 * MS);
        assert!(!is_ready(&world, 0), "seed {seed}");
        world.run(200 * MS);
        assert!(is_ready(&world, 0), "seed {seed}");
        assert_eq!(world.nodes[0].store.state(), NodeState::Alone);
        let texts = warnings(&world, 0);
        assert!(
            texts.last().is_some_and(|text| text.contains("bootstraps a new cluster")),
            "{texts:?}"
        );
        assert!(texts.iter().all(|text| !text.contains("UDP is blocked")), "{texts:?}");
        world.run(100 * SECOND);
        assert_eq!(warnings(&world, 0), Vec::<String>::new());
    }
}

#[test]
fn timeout_of_zero_never_founds() {
    let mut world = first_pod(0, Duration::ZERO);
    world.run(300 * SECOND);
    assert!(!is_ready(&world, 0));
    assert!(warnings(&world, 0)[0].contains("bootstrap_timeout=0"));
}

#[test]
fn observer_and_node_that_is_no_seed_never_found() {
    let mut world = deployment(0);
    world.dns.set("pods", vec![address_of(0), address_of(9)]);
    let seeds = vec!["pods:4000".to_owned()];
    world.spawn(Start { id: "observer".into(), seeds, ..Start::default() }, |s| s.observer = true);
    start_with(&mut world, &["10.0.0.9:4000"]);
    world.run(100 * SECOND);
    assert!(!is_ready(&world, 0) && !is_ready(&world, 1));
}

#[test]
fn first_of_a_stateful_set_founds_once_its_own_name_resolves() {
    for seed in seeds(2) {
        let mut world = deployment(seed);
        let names = ["db-0:4000", "db-1:4000", "db-2:4000"];
        start_with(&mut world, &names);
        world.run(30 * SECOND);
        assert!(!is_ready(&world, 0), "it cannot know that it is a seed");
        world.dns.set("db-0", vec![address_of(0)]);
        assert!(world.run_until(15 * SECOND, 100 * MS, |w| is_ready(w, 0)), "seed {seed}");
        start_with(&mut world, &names);
        until_whole(&mut world, seed, SECOND);
    }
}

#[test]
fn pods_that_start_together_meet_and_only_one_founds() {
    for seed in seeds(8) {
        let mut world = deployment(seed);
        world.net.loss = 0.1;
        world.dns.set("pods", (0..40).map(address_of).collect());
        (0..2 + seed).for_each(|_| _ = start_with(&mut world, &["pods:4000"]));
        until_whole(&mut world, seed, 8 * SECOND);
        world.run(20 * SECOND);
        let texts = world.members().into_iter().flat_map(|node| warnings(&world, node));
        assert_eq!(
            texts.filter(|text| text.contains("bootstraps a new")).count(),
            1,
            "seed {seed}"
        );
        assert!(world.members().into_iter().all(|node| is_ready(&world, node)), "seed {seed}");
    }
}

#[test]
fn list_with_a_missing_host_is_not_this_node_alone() {
    for timeout in [Duration::ZERO, 10 * SECOND] {
        let mut world = deployment(0);
        // The test gives the answer, and the next look-up does not end.
        (world.base.bootstrap_timeout, world.dns.delay) = (timeout, 1000 * SECOND);
        start_with(&mut world, &["list:4000"]);
        world.call(0, |engine, now| {
            engine.handle_resolved_in_part(now, "list:4000", vec![address_of(0)], "no db2".into());
        });
        world.run(9 * SECOND);
        assert!(!is_ready(&world, 0));
        assert!(warnings(&world, 0)[0].contains("no db2"));
        world.run(2 * SECOND);
        assert_eq!(is_ready(&world, 0), !timeout.is_zero());
    }
}

#[test]
fn pods_of_a_scale_up_are_not_synced_through_each_other() {
    for (seed, age) in seeds(6).into_iter().zip([2, 20].into_iter().cycle()) {
        let mut world = deployment(seed);
        world.dns.set("pods", (0..23).map(address_of).collect());
        (0..3).for_each(|_| _ = start_with(&mut world, &["pods:4000"]));
        world.set_int(0, "k", 1);
        world.run(age * SECOND);
        (3..23).for_each(|_| _ = start_with(&mut world, &["pods:4000"]));
        let is_done = |w: &World| {
            let ready: Vec<usize> = (3..23).filter(|n| is_ready(w, *n)).collect();
            for node in &ready {
                let held = w.nodes[*node].store.get(w.now, None, "k", false);
                assert!(!held.is_empty(), "seed {seed}: node {node} lacks the key");
            }
            ready.len() == 20
        };
        assert!(world.run_until(4 * SECOND, MS, is_done), "seed {seed}");
    }
}

#[test]
fn founder_behind_a_partition_merges_soon_after_it() {
    for seed in seeds(6) {
        let mut world = first_pod(seed, 10 * SECOND);
        world.partition(&[0]);
        // This one has no seeds, so only the founder can find the other.
        start_with(&mut world, &[]);
        world.run(100 * SECOND);
        assert!(is_ready(&world, 0));
        world.heal();
        until_whole(&mut world, seed, 7 * SECOND);
    }
}

#[test]
fn node_does_not_found_beside_a_member_that_shows_itself() {
    for obstacle in ["full", "advertise", "udp"] {
        let mut world = deployment(0);
        world.base.bootstrap_timeout = 2 * SECOND;
        world.start("member", &[], |s| s.max_members = if obstacle == "full" { 1 } else { 9 });
        world.nodes[0].udp_blocked = obstacle == "udp";
        let node = start_with(&mut world, &["10.0.0.0:4000", "10.0.0.1:4000"]);
        if obstacle == "advertise" {
            world.call(node, |engine, now| engine.handle_address(now, address_of(99)));
            // The notice of the member takes two seconds.
            world.run(SECOND);
        }
        world.run(100 * SECOND);
        assert!(!is_ready(&world, node), "{obstacle}");
        world.kill(0);
        assert!(world.run_until(20 * SECOND, SECOND, |w| is_ready(w, node)), "{obstacle}");
    }
}

#[test]
fn member_without_udp_is_found_among_many_absent_pods() {
    for (seed, pods) in seeds(4).into_iter().zip([10, 20, 60, 300].into_iter().cycle()) {
        let mut world = deployment(seed);
        world.dns.set("pods", (0..pods).map(address_of).collect());
        start_with(&mut world, &[]);
        world.nodes[0].udp_blocked = true;
        let node = start_with(&mut world, &["pods:4000"]);
        world.run(40 * SECOND);
        assert!(!is_ready(&world, node), "seed {seed}");
        let texts = warnings(&world, node);
        assert!(texts.iter().any(|text| text.contains("UDP is blocked")), "{texts:?}");
    }
}

#[test]
fn long_list_of_absent_pods_delays_founding_little() {
    // The wait begins when the first try has come to the address of the node itself.
    for (pods, limit) in [(200, 11 * SECOND), (1000, 12 * SECOND)] {
        let mut world = deployment(0);
        world.dns.set("pods", (0..pods).map(address_of).collect());
        start_with(&mut world, &["pods:4000"]);
        world.run(limit);
        assert!(is_ready(&world, 0), "{pods} pods");
        let connections = world.nodes[0].metric("connects_silent");
        assert!(connections < pods.min(512) as u64 + 20, "{connections} for {pods} pods");
    }
}

#[test]
fn node_does_not_found_beside_a_seed_with_another_key() {
    let mut world = first_pod(1, 10 * SECOND);
    world.base.keys = KeyRing::parse(key(1)).expect("a key");
    start_with(&mut world, &["pods:4000"]);
    world.run(100 * SECOND);
    assert!(!is_ready(&world, 0) && !is_ready(&world, 1));
    world.kill(0);
    assert!(world.run_until(80 * SECOND, SECOND, |w| is_ready(w, 1)));
}

#[test]
fn rejected_packet_from_a_stopped_seed_only_restarts_the_timeout() {
    for stop in [World::kill, World::lose_host] {
        let mut world = first_pod(1, 10 * SECOND);
        world.run(SECOND);
        world.base.keys = KeyRing::parse(key(1)).expect("a key");
        let sender = start_with(&mut world, &["pods:4000"]);
        world.run(100 * MS);
        stop(&mut world, sender);
        assert!(world.run_until(13 * SECOND, 100 * MS, |w| is_ready(w, 0)));
    }
}

/// Debian lists the name of a host at 127.0.1.1, and the host sends there from 127.0.0.1.
#[test]
fn node_knows_its_packet_from_another_address() {
    for seed in seeds(2) {
        let mut world = deployment(seed);
        let (backends, masquerade) = (vec![address_of(0)], Some([127, 0, 0, 1].into()));
        let local = Balancer { backends, masquerade, ..Balancer::default() };
        world.balancers.0.insert(([127, 0, 1, 1], 4000).into(), local);
        start_with(&mut world, &["127.0.1.1:4000"]);
        world.run(20 * MS);
        assert!(is_ready(&world, 0), "seed {seed}");
        world.run(60 * SECOND);
        assert_eq!(warnings(&world, 0), Vec::<String>::new());
    }
}
