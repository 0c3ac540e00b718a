//! How long a first start takes until all nodes are ready, in simulated time.

use std::net::SocketAddr;
use std::time::Duration;

use cluster_gossip::LeaderOptions;
use cluster_gossip::config::Config;
use cluster_gossip::engine::Nearby;
use gossip_sim::run::{MS, SECOND, seeds};
use gossip_sim::world::{Latency, Network, Start, World};

use crate::helpers::address_of;

/// Time for the round trips and votes that follow a wait.
const HANDSHAKES: Duration = Duration::from_millis(150);

fn start(world: &mut World, address: SocketAddr, text: &str) {
    let config = Config::from_text(&text.replace(' ', "\n")).unwrap();
    let settings = config.cluster("shop").settings().unwrap();
    let nearby = Nearby { ports: settings.port_range(), ..Nearby::default() };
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

#[test]
fn newcomer_beside_a_member_waits_for_no_timer() {
    // The default seed of an observer is a whole port range, of which one port is open.
    for settings in ["seeds=127.0.0.1:4711", "seeds=range:4711 observer=on"] {
        for seed in seeds(5) {
            let latency = Latency::exponential(MS / 10, MS / 100);
            let mut world = World::new(seed, Network { latency, ..Network::default() });
            let local = |port| SocketAddr::from(([127, 0, 0, 1], port));
            world.dns.set("range", (4711..=4774).map(local).collect());
            for port in (4711..=4774).rev() {
                start(&mut world, local(port), &format!("bind=:{port}"));
            }
            (0..63).for_each(|node| world.kill(node));
            world.run(SECOND);
            start(&mut world, local(5000), &format!("bind=:5000 {settings}"));
            let is_synced = |w: &World| w.nodes[64].store.is_synced();
            assert!(world.run_until(25 * MS, MS, is_synced), "{settings}, seed {seed}");
        }
    }
}

#[test]
fn lone_process_on_loopback_leads_at_once_unless_a_lease_may_run() {
    // During a pause, another process may have started and led.
    for (has_no_predecessor, is_paused) in [(true, false), (false, false), (true, true)] {
        let mut world = World::new(0, Network::default());
        let settings = Config::new().cluster("shop").settings().unwrap();
        let (addresses, ports) = (Vec::new(), settings.port_range());
        let nearby = Nearby { addresses, ports, is_alone: true, has_no_predecessor };
        let address = Some(SocketAddr::from(([127, 0, 0, 1], 4711)));
        let start = Start { id: "m0".into(), address, ..Start::default() };
        world.spawn_near(start, &nearby, |defaults| *defaults = settings);
        assert!(world.nodes[0].store.is_synced());
        if is_paused {
            world.pause(0, 5 * SECOND);
            world.run(6 * SECOND);
        }
        world.stand(0, "cron", LeaderOptions::new().auto_quorum().lease(SECOND)).unwrap();
        let leads = |w: &World| w.leaders("cron") == [0];
        assert_eq!(world.run_until(HANDSHAKES, MS, leads), has_no_predecessor && !is_paused);
        assert!(world.run_until(2 * SECOND, MS, leads));
    }
}

#[test]
fn newcomer_beside_several_writers_waits_for_no_timer() {
    for seed in seeds(60) {
        let latency = Latency::exponential(MS / 20, MS / 5);
        let mut world = World::new(seed, Network { latency, ..Network::default() });
        for node in 0..3 + seed as usize % 4 {
            world.start(&format!("m{node}"), &[0][..node.min(1)], |_| ());
            world.run(SECOND);
            world.set_int(node, "load", 1);
        }
        (0..2000).for_each(|key| world.set_int(0, &format!("key{key}"), key));
        world.run(15 * SECOND);
        let node = world.start("newcomer", &[0], |_| ());
        assert!(world.run_until(40 * MS, MS, |w| w.nodes[node].store.is_synced()), "seed {seed}");
    }
}
