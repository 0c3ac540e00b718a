//! A node is synced only through a synced peer or a deliberate bootstrap, and owns no keys before.

use std::net::SocketAddr;
use std::time::Duration;

use cluster_gossip::config::Config;
use cluster_gossip::config::settings::Settings;
use cluster_gossip::model::event::kind;
use cluster_gossip::model::{NodeState, SealMode};
use cluster_gossip::store::members::owners::Choice;
use gossip_sim::checks::shared::{read, write};
use gossip_sim::run::{MS, SECOND, seeds};
use gossip_sim::world::{Firewall, Latency, Start, World};

use crate::helpers::{address_of, deployment, noise, start_with, until_whole, warnings};

fn is_synced(world: &World, node: usize) -> bool {
    world.nodes[node].store.is_synced()
}

/// A cluster of one member, node 0, with one shared value.
fn with_value(seed: u64, value: &[u8]) -> World {
    println!("seed {seed}");
    let mut world = deployment(seed);
    start_with(&mut world, &[]);
    write(&mut world, 0, "flag", Some((value, None))).unwrap();
    world.run(10 * SECOND);
    world
}

/// Runs until all `nodes` are synced, and fails if one of them is synced without the value.
fn until_synced_with_value(world: &mut World, nodes: &[usize], limit: Duration) {
    let is_done = world.run_until(limit, MS, |w| {
        let synced: Vec<&usize> = nodes.iter().filter(|n| is_synced(w, **n)).collect();
        assert!(synced.iter().all(|n| read(w, **n).len() == 1), "synced without the value");
        synced.len() == nodes.len()
    });
    assert!(is_done, "not synced after {limit:?}");
}

fn start_at(world: &mut World, address: SocketAddr, seeds: &[&str]) -> usize {
    let (id, seeds) = (format!("m{}", world.nodes.len()), seeds.iter().map(|s| s.to_string()));
    let start = Start { id, seeds: seeds.collect(), address: Some(address), ..Start::default() };
    world.spawn(start, |_| ())
}

fn owners(world: &World, node: usize) -> usize {
    let all = Choice { count: 99, tag: None, zones: false };
    world.nodes[node].store.owners(b"key", &all).unwrap().len()
}

#[test]
fn plaintext_join_requests_of_members_do_not_delay_a_bootstrap() {
    let mut world = deployment(1);
    let addresses: Vec<SocketAddr> = (0..4).map(address_of).collect();
    world.dns.set("pods", addresses);
    start_with(&mut world, &["pods:4000"]);
    world.base.seal = SealMode::Accept;
    (0..2).for_each(|_| _ = start_with(&mut world, &["pods:4000"]));
    // The fourth address stays silent, so the group waits for the timeout.
    world.run(world.base.bootstrap_timeout + 3 * SECOND);
    assert!(world.sum("dropped_plain") > 0);
    assert!((0..3).all(|node| is_synced(&world, node)));
}

#[test]
fn new_nodes_wait_for_a_paused_seed() {
    for seed in seeds(6) {
        let mut world = with_value(seed, b"on");
        world.dns.set("pods", (0..3).map(address_of).collect());
        world.pause(0, 6 * SECOND);
        let new = [(); 2].map(|()| start_with(&mut world, &["pods:4000"]));
        until_synced_with_value(&mut world, &new, 8 * SECOND);
    }
}

#[test]
fn new_nodes_wait_for_a_transfer_that_outlasts_the_bootstrap_timeout() {
    for seed in seeds(2) {
        let mut world = with_value(seed, &noise(0, 1_000_000));
        (world.net.bandwidth, world.base.bootstrap_timeout) = (100e3, SECOND);
        world.dns.set("pods", (0..3).map(address_of).collect());
        let new = [(); 2].map(|()| start_with(&mut world, &["pods:4000"]));
        world.run(2 * SECOND);
        let progress = world.nodes[1].engine.sync_progress();
        assert!(!is_synced(&world, 1) && progress.contains("m0"), "{progress}");
        until_synced_with_value(&mut world, &new, 60 * SECOND);
    }
}

/// The seeds of the older node have all answered, so only the vote of the other holds it back.
#[test]
fn node_waits_for_the_silent_seed_of_its_peer() {
    for seed in seeds(4) {
        let mut world = with_value(seed, b"on");
        world.pause(0, 5 * SECOND);
        let older = start_with(&mut world, &["10.0.0.2:4000"]);
        world.run(10 * MS);
        let younger = start_with(&mut world, &["10.0.0.1:4000", "10.0.0.0:4000"]);
        until_synced_with_value(&mut world, &[older, younger], 8 * SECOND);
    }
}

/// The paused member may have met a cluster since its last vote.
#[test]
fn group_does_not_bootstrap_without_a_recent_vote_of_each_member() {
    for seed in seeds(2) {
        let mut world = deployment(seed);
        world.dns.set("pods", (0..4).map(address_of).collect());
        for _ in 0..3 {
            start_with(&mut world, &["pods:4000"]);
            world.run(10 * MS);
        }
        world.run(world.base.bootstrap_timeout - 3 * SECOND);
        world.pause(2, 6 * SECOND);
        let is_any_synced = |w: &World| (0..3).any(|node| is_synced(w, node));
        assert!(!world.run_until(5900 * MS, 100 * MS, is_any_synced), "seed {seed}");
        let are_synced = |w: &World| (0..3).all(|node| is_synced(w, node));
        assert!(world.run_until(15 * SECOND, 100 * MS, are_synced), "seed {seed}");
    }
}

/// The older node's wait times out, but its peer's seed is a full cluster that keeps answering.
#[test]
fn group_does_not_bootstrap_while_one_member_expects_an_answer() {
    for seed in seeds(2) {
        let mut world = deployment(seed);
        world.base.bootstrap_timeout = 2 * SECOND;
        world.start("full", &[], |s| s.max_members = 1);
        let older = start_with(&mut world, &["10.0.0.2:4000", "10.0.0.9:4000"]);
        world.run(10 * MS);
        let younger = start_with(&mut world, &["10.0.0.1:4000", "10.0.0.0:4000"]);
        world.run(8 * SECOND);
        assert!(!is_synced(&world, older) && !is_synced(&world, younger), "seed {seed}");
        world.kill(0);
        let are_synced = |w: &World| is_synced(w, older) && is_synced(w, younger);
        assert!(world.run_until(120 * SECOND, SECOND, are_synced), "seed {seed}");
    }
}

/// The older member is the coordinator, so the ban applies to the coordinator or to a voter.
#[test]
fn group_with_a_banned_member_bootstraps_after_the_timeout() {
    for seed in seeds(2) {
        for (author, banned) in [(1, 0), (0, 1)] {
            let context = format!("seed {seed}, m{banned} is banned");
            let mut world = deployment(seed);
            // The third address stays silent, so the group waits for the timeout.
            world.dns.set("pods", (0..3).map(address_of).collect());
            for _ in 0..2 {
                start_with(&mut world, &["pods:4000"]);
                world.run(500 * MS);
            }
            world.call(author, |engine, now| engine.ban(now, &format!("m{banned}"))).unwrap();
            world.run(world.base.bootstrap_timeout - 2 * SECOND);
            assert!(!is_synced(&world, 0) && !is_synced(&world, 1), "{context}");
            let are_synced = |w: &World| is_synced(w, 0) && is_synced(w, 1);
            assert!(world.run_until(5 * SECOND, 100 * MS, are_synced), "{context}");
            assert_eq!(world.nodes[banned].store.state(), NodeState::Banned, "{context}");
        }
    }
}

/// A firewall that cuts this host off can refuse connections just like a host without a node.
#[test]
fn lone_node_waits_for_a_remote_seed_that_refuses_connections() {
    let mut world = with_value(0, b"on");
    world.partition(&[0]);
    world.cuts.firewall = Firewall::Resets;
    let node = start_with(&mut world, &["10.0.0.0:4000", "10.0.0.1:4000"]);
    world.run(3 * SECOND);
    world.heal();
    until_synced_with_value(&mut world, &[node], 7 * SECOND);
}

/// Starts nodes 1 and 2, which the network policy of node 0 rejects.
fn rejected_pods(seed: u64, settings: &str) -> World {
    let mut world = with_value(seed, b"on");
    let settings = Config::from_text(settings).unwrap().settings().unwrap();
    world.base = Settings { seal: world.base.seal, keys: world.base.keys.clone(), ..settings };
    world.dns.set("pods", (0..3).map(address_of).collect());
    world.partition(&[0]);
    world.cuts.firewall = Firewall::Resets;
    (0..2).for_each(|_| _ = start_with(&mut world, &["pods:4000"]));
    world
}

#[test]
fn group_waits_for_a_pod_that_refuses() {
    for settings in ["", "registry=pods:4000"] {
        for seed in seeds(4) {
            let mut world = rejected_pods(seed, settings);
            world.run(7 * SECOND);
            let progress = world.nodes[1].engine.sync_progress();
            let expected = "another 3.0 s to bootstrap, because 10.0.0.0:4000 refuses connections";
            assert!(progress.contains(expected), "{settings}: {progress}");
            world.heal();
            until_synced_with_value(&mut world, &[1, 2], 3 * SECOND);
        }
    }
}

#[test]
fn workers_on_a_partitioned_host_never_bootstrap_with_a_timeout_of_zero() {
    let mut world = with_value(0, b"on");
    world.base.bootstrap_timeout = Duration::ZERO;
    world.partition(&[0]);
    let all = ["10.9.9.9:4711", "10.9.9.9:4712", "10.0.0.0:4000"];
    let workers = [4711, 4712].map(|port| start_at(&mut world, ([10, 9, 9, 9], port).into(), &all));
    world.run(120 * SECOND);
    assert!(workers.iter().all(|n| !is_synced(&world, *n)));
    assert!(world.nodes[workers[0]].engine.sync_progress().contains("no member is synced"));
    world.heal();
    until_synced_with_value(&mut world, &workers, 10 * SECOND);
}

#[test]
fn workers_whose_host_is_no_seed_wait_like_one_node() {
    let mut world = with_value(0, b"on");
    world.partition(&[0]);
    let sibling = "10.9.9.9:4711";
    let first = start_at(&mut world, sibling.parse().unwrap(), &["10.0.0.0:4000"]);
    let second = start_at(&mut world, ([10, 9, 9, 9], 4712).into(), &["10.0.0.0:4000", sibling]);
    world.run(60 * SECOND);
    assert!(!is_synced(&world, first) && !is_synced(&world, second));
}

#[test]
fn seeds_on_two_hosts_wait_the_default_time_for_a_third_with_a_timeout_of_zero() {
    let mut world = deployment(0);
    world.base.bootstrap_timeout = Duration::ZERO;
    world.dns.set("pods", (0..3).map(address_of).collect());
    (0..2).for_each(|_| _ = start_with(&mut world, &["pods:4000"]));
    world.run(9 * SECOND);
    assert!(!is_synced(&world, 0) && !is_synced(&world, 1));
    world.run(2 * SECOND);
    assert!(is_synced(&world, 0) && is_synced(&world, 1));
    let texts = [warnings(&world, 0), warnings(&world, 1)].concat();
    assert_eq!(texts.iter().filter(|text| text.contains("bootstraps a new")).count(), 1);
}

#[test]
fn group_bootstraps_promptly_and_quietly_when_all_seeds_have_answered() {
    for (seed, count) in seeds(6).into_iter().zip([2, 5, 30].into_iter().cycle()) {
        let mut world = deployment(seed);
        world.dns.set("pods", (0..count).map(address_of).collect());
        (0..count).for_each(|_| _ = start_with(&mut world, &["pods:4000"]));
        let all_synced = |w: &World| (0..count).all(|n| is_synced(w, n));
        assert!(world.run_until(2 * SECOND, MS, all_synced), "seed {seed}");
        assert!((0..count).all(|n| warnings(&world, n).is_empty()), "seed {seed}");
    }
}

#[test]
fn lone_node_bootstraps_promptly_if_all_seeds_are_local_and_refuse() {
    let mut world = deployment(0);
    let ports = ["10.9.9.9:4711", "10.9.9.9:4712", "10.9.9.9:4713"];
    let node = start_at(&mut world, ([10, 9, 9, 9], 4711).into(), &ports);
    assert!(world.run_until(SECOND, MS, |w| is_synced(w, node)));
    assert_eq!(warnings(&world, node), Vec::<String>::new());
}

#[test]
fn lone_node_waits_for_a_paused_local_seed() {
    let mut world = deployment(0);
    let ports = ["10.9.9.9:4711", "10.9.9.9:4712", "10.9.9.9:4713"];
    start_at(&mut world, ([10, 9, 9, 9], 4711).into(), &[]);
    write(&mut world, 0, "flag", Some((b"on", None))).unwrap();
    world.pause(0, 6 * SECOND);
    let node = start_at(&mut world, ([10, 9, 9, 9], 4712).into(), &ports);
    until_synced_with_value(&mut world, &[node], 8 * SECOND);
}

#[test]
fn observer_of_an_unsynced_member_is_not_synced() {
    let mut world = with_value(0, b"on");
    world.pause(0, 6 * SECOND);
    let member = start_with(&mut world, &["10.0.0.0:4000"]);
    let observer = world.start("observer", &[member], |s| s.observer = true);
    until_synced_with_value(&mut world, &[member, observer], 10 * SECOND);
}

#[test]
fn joining_node_owns_no_keys_and_its_stage_causes_no_member_event() {
    let mut world = deployment(0);
    world.events = kind::MEMBER_UPDATED;
    start_with(&mut world, &[]);
    write(&mut world, 0, "flag", Some((&noise(0, 500_000), None))).unwrap();
    world.net.bandwidth = 100e3;
    let node = world.start("new", &[0], |s| s.weight = 3);
    until_whole(&mut world, 0, SECOND);
    let tags = |w: &World| w.nodes[0].store.members.by_id("new").unwrap().tags.clone();
    let while_joining = tags(&world);
    assert_eq!((is_synced(&world, node), owners(&world, 0)), (false, 1));
    until_synced_with_value(&mut world, &[node], 20 * SECOND);
    world.run(100 * MS);
    assert_eq!((owners(&world, 0), owners(&world, node)), (2, 2));
    assert_eq!((while_joining.len(), &while_joining), (1, &tags(&world)));
    let now = world.now;
    for node in &world.nodes {
        let events = node.queue.take(0, Some(Duration::ZERO), &|| now).unwrap_or_default();
        assert!(events.iter().all(|event| event.kind != kind::MEMBER_UPDATED));
    }
}

#[test]
fn only_seed_is_found_again_soon_after_a_clean_restart() {
    for (seed, count) in seeds(6).into_iter().zip([1, 2, 12].into_iter().cycle()) {
        let mut world = with_value(seed, b"on");
        (0..count).for_each(|_| _ = start_with(&mut world, &["10.0.0.0:4000"]));
        world.run(60 * SECOND);
        world.leave(0);
        world.run((1 + 20 * (seed % 2) as u32) * SECOND);
        let node = start_at(&mut world, address_of(0), &["10.0.0.0:4000"]);
        assert!(world.run_until(2 * SECOND, MS, |w| read(w, node).len() == 1), "seed {seed}");
    }
}

#[test]
fn announcement_ends_only_when_every_member_has_the_new_weight() {
    for seed in seeds(4) {
        let mut world = with_value(seed, b"on");
        (0..4).for_each(|_| _ = start_with(&mut world, &["10.0.0.0:4000"]));
        world.run(5 * SECOND);
        world.net.loss = 0.1;
        world.pause(4, 2 * SECOND);
        let drained = Settings { weight: 0, ..Settings::clone(&world.nodes[1].settings) };
        let ticket = world.nodes[1].store.request_announcement();
        world.call(1, |engine, now| engine.reconfigure(now, drained.into()));
        world.run(SECOND);
        assert!(!world.nodes[1].store.is_announced(ticket), "seed {seed}");
        assert!(world.nodes[1].engine.announcement_progress().ends_with("from m4"), "seed {seed}");
        assert!(world.run_until(3 * SECOND, MS, |w| w.nodes[1].store.is_announced(ticket)));
        assert!((0..5).all(|node| owners(&world, node) == 4), "seed {seed}");
    }
}

/// The old worker exits at each point of the new workers' handshake with it.
#[test]
fn reload_is_not_delayed_by_a_worker_that_answers_and_exits() {
    let ports = ["10.9.9.9:4711", "10.9.9.9:4712", "10.9.9.9:4713"];
    for step in 0..12 {
        let mut world = deployment(0);
        start_at(&mut world, ([10, 9, 9, 9], 4711).into(), &[]);
        let new = [4712, 4713].map(|p| start_at(&mut world, ([10, 9, 9, 9], p).into(), &ports));
        let has_answered = |w: &World| w.nodes[0].metric("joins_received") > 0;
        assert!(world.run_until(SECOND, MS / 100, has_answered));
        world.run(MS / 5 * step);
        world.leave(0);
        let are_synced = |w: &World| new.iter().all(|node| is_synced(w, *node));
        assert!(world.run_until(5 * SECOND, MS, are_synced), "step {step}");
    }
}

#[test]
fn cold_start_needs_few_admissions_for_each_member() {
    let mut world = deployment(0);
    world.dns.set("pods", (0..60).map(address_of).collect());
    for _ in 0..60 {
        start_with(&mut world, &["pods:4000"]);
        world.run(10 * MS);
    }
    assert!(world.run_until(3 * SECOND, MS, |w| (0..60).all(|node| is_synced(w, node))));
    let (admissions, connections) = (world.sum("joins_accepted"), world.sum("connects_accepted"));
    assert!(admissions <= 60 * 8 && connections <= 60, "{admissions} and {connections}");
}

/// Each member writes 100 expiring values a second, and all of them overwrite one key.
fn join_while_all_members_write(seed: u64, members: usize, latency: Duration) {
    let mut world = with_value(seed, b"on");
    (1..members).for_each(|_| _ = start_with(&mut world, &["10.0.0.0:4000"]));
    world.net.latency = Latency::exponential(latency, latency / 2);
    world.run(10 * SECOND);
    let mut written = 0;
    let mut step = |world: &mut World| {
        written += 1;
        let node = written % members;
        write(world, node, &format!("session/{written}"), Some((b"v", Some(SECOND)))).unwrap();
        write(world, node, "contended", Some((b"v", None))).unwrap();
        world.run(10 * MS / members as u32);
    };
    (0..120 * members).for_each(|_| step(&mut world));
    let (new, start) = (start_with(&mut world, &["10.0.0.0:4000"]), world.now);
    while !is_synced(&world, new) {
        assert!(world.now.since(start) < 2 * SECOND, "{members} writers, {latency:?}");
        step(&mut world);
    }
    println!("{members} writers, {latency:?}: synced after {:?}", world.now.since(start));
    let values = read(&world, new);
    assert!(values.contains_key("flag") && values.contains_key("contended"));
}

#[test]
fn several_busy_writers_do_not_delay_a_join() {
    let cases = [(3, MS), (3, 20 * MS), (6, 5 * MS), (12, MS)];
    for (seed, (members, latency)) in seeds(4).into_iter().zip(cases) {
        join_while_all_members_write(seed, members, latency);
    }
}

/// Datagrams until 100 members that start together know each other as synced.
fn datagrams_of_cold_start(seed: u64, seed_count: usize, is_grouped: bool) -> u64 {
    let mut world = deployment(seed);
    if !is_grouped {
        world.tuning.grouped_stage_peers = usize::MAX;
    }
    world.dns.set("pods", (0..seed_count).map(address_of).collect());
    for node in 0..100 {
        start_with(&mut world, &["pods:4000"]);
        world.run(MS * u32::from(node == 0));
    }
    let all = Choice { count: 100, tag: None, zones: false };
    let is_ready = |world: &World| {
        world.nodes.iter().all(|n| n.store.owners(b"k", &all).is_ok_and(|all| all.len() == 100))
    };
    assert!(world.run_until(10 * SECOND, 10 * MS, is_ready), "seed {seed}");
    let (time, frames) = (world.seconds(), gossip_sim::checks::kinds(&world));
    println!("seed {seed}: {} datagrams in {time} s; {frames}", world.traffic.datagrams);
    world.traffic.datagrams
}

#[test]
#[ignore = "slow"]
fn members_that_start_together_share_their_announcements() {
    for (seed, seed_count) in seeds(2).into_iter().zip([1, 100]) {
        let [single, grouped] =
            [false, true].map(|on| datagrams_of_cold_start(seed, seed_count, on));
        // A tree for each member costs 100 * 99 datagrams, and as many acknowledgements.
        assert!(grouped + 100 * 99 < single, "seed {seed}: {grouped} and {single}");
    }
}

/// The writer no longer has the old value, and the other member does not have the new value yet.
#[test]
fn value_that_is_being_overwritten_is_never_missing_at_a_synced_node() {
    for seed in seeds(8) {
        let mut world = with_value(seed, b"old");
        let other = start_with(&mut world, &["10.0.0.0:4000"]);
        world.run(10 * SECOND);
        world.net.bandwidth = 100e3;
        write(&mut world, 0, "flag", Some((&noise(0, 1_000_000), None))).unwrap();
        let new = world.start("new", &[0, other], |_| ());
        until_synced_with_value(&mut world, &[new], 30 * SECOND);
    }
}
