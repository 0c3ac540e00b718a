//! How long a first start takes until all nodes are ready, in simulated time.

use std::net::SocketAddr;
use std::time::Duration;

use cluster_gossip::config::Config;
use cluster_gossip::engine::Nearby;
use gossip_sim::run::{MS, SECOND, seeds};
use gossip_sim::world::{Network, Start, World};

use crate::helpers::address_of;

/// Time for the round trips and votes that follow a wait.
const HANDSHAKES: Duration = Duration::from_millis(150);

fn start(world: &mut World, address: SocketAddr, text: &str) {
    let config = Config::from_text(&text.replace(' ', "\n")).unwrap();
    let settings = config.cluster("shop").settings().unwrap();
    let nearby = Nearby { addresses: Vec::new(), ports: settings.port_range() };
    let id = format!("m{}", world.nodes.len());
    let start = Start { id, address: Some(address), ..Start::default() };
    world.spawn_near(start, &nearby, |defaults| *defaults = settings);
}

fn assert_ready_after(world: &mut World, wait: Duration, context: &str) {
    let began = world.now;
    let are_ready = |w: &World| w.members().iter().all(|node| w.nodes[*node].store.is_synced());
    let is_ready = world.run_until(20 * SECOND, MS, are_ready);
    let elapsed = world.now.since(began);
    println!("{context}: ready after {elapsed:?}");
    assert!(is_ready && elapsed <= wait + HANDSHAKES, "{context}: {elapsed:?}");
}

#[test]
fn lone_process_waits_only_for_its_search() {
    for (settings, wait_ms) in [
        ("bind=:4711", 0),
        ("bind=:4711 seeds=127.0.0.1:4711", 0),
        ("bind=:4711 seeds=127.0.0.1:4711,127.0.0.1:4712", 500),
        ("bind=:4711 seeds=127.0.0.1:4711,127.0.0.1:4712 bootstrap_timeout=30s", 500),
        ("cluster=shop", 1000),
        ("bind=:4711-4720", 1000),
        ("backplane=on", 500),
        ("backplane=on seeds=workers:4711", 1000),
        ("seeds=lan+4710", 1500),
    ] {
        for seed in seeds(3) {
            let mut world = World::new(seed, Network::default());
            let local = |port| SocketAddr::from(([127, 0, 0, 1], port));
            world.dns.set("workers", (4711..=4774).map(local).collect());
            start(&mut world, local(4711), settings);
            assert_ready_after(&mut world, wait_ms * MS, &format!("{settings}, seed {seed}"));
        }
    }
}

/// A headless Service lists `count` pods, which refuse connections until a node starts there.
fn listed_pods(seed: u64, count: usize) -> World {
    let mut world = World::new(seed, Network::default());
    world.dns.set("pods", (0..count).map(address_of).collect());
    for pod in 0..count {
        start(&mut world, address_of(pod), "");
        world.kill(pod);
    }
    world
}

const RECIPES: &[&str] = &[
    "bind=:4000 seeds=pods:4000",
    "bind=:4000 registry=pods:4000",
    "bind=:4000 seeds=pods:4000 registry=pods:4000",
];

#[test]
fn new_deployment_is_ready_as_soon_as_its_last_pod_has_started() {
    for settings in RECIPES {
        for (replicas, gap) in [(1, MS), (3, MS), (8, MS), (3, 2 * SECOND)] {
            for seed in seeds(3) {
                let mut world = listed_pods(seed, replicas);
                for pod in 0..replicas {
                    world.run(gap);
                    start(&mut world, address_of(pod), settings);
                }
                let context = format!("{settings}, {replicas} pods {gap:?} apart, seed {seed}");
                // Each pod waits 2 s for members that a cached answer of the registry omits.
                let wait = if settings.contains("registry") { 2 * SECOND } else { Duration::ZERO };
                assert_ready_after(&mut world, wait, &context);
            }
        }
    }
}

#[test]
fn rollout_over_pods_without_a_node_waits_for_one_timeout() {
    for settings in RECIPES {
        for seed in seeds(3) {
            let mut world = listed_pods(seed, 4);
            for (pod, wait) in [10 * SECOND, Duration::ZERO].into_iter().enumerate() {
                start(&mut world, address_of(pod), settings);
                let context = format!("{settings}, surge pod {pod}, seed {seed}");
                assert_ready_after(&mut world, wait, &context);
            }
        }
    }
}
