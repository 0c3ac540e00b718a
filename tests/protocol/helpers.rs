//! Helpers that the tests of several subjects share.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use cluster_gossip::model::event::kind;
use cluster_gossip::model::{LifeId, MemberStatus, SealMode};
use cluster_gossip::seal::key::KeyRing;
use cluster_gossip::store::events::Event;
use cluster_gossip::store::events::hub::Filter;
use cluster_gossip::store::events::queue::Queue;
use cluster_gossip::wire::frame::{self, Record};
use cluster_gossip::wire::packet::{self, Head};
use gossip_sim::checks;
use gossip_sim::faults::forge::{self, record_of_nobody};
use gossip_sim::faults::swarm::KEYS;
use gossip_sim::run::{MS, SECOND, all_hold, cluster, converge, must};
use gossip_sim::world::{Network, Start, World};
use rand::rngs::SmallRng;
use rand::{Rng, RngExt, SeedableRng};

pub(crate) fn equal_cluster(seed: u64, net: Network, n: usize) -> World {
    let mut world = World::new(seed, Network::default());
    gossip_sim::run::cluster(&mut world, n);
    // Compares digests, because comparing all views takes N² look-ups.
    let equal = |w: &World| {
        let digest = |i: usize| w.nodes[i].engine.digest();
        (0..n).all(|i| digest(i) == digest(0)) && w.nodes[0].store.members.present() == n
    };
    assert!(world.run_until(120 * SECOND, 100 * MS, equal), "seed {seed}: not equal");
    world.net = net;
    world.run(5 * SECOND);
    world
}

/// An empty world whose hosts receive warnings. With an odd seed its cluster is sealed.
pub(crate) fn deployment(seed: u64) -> World {
    let mut world = World::new(seed, Network::default());
    world.events = kind::WARNING;
    if seed % 2 == 1 {
        world.base.seal = SealMode::Require;
        world.base.keys = KeyRing::parse(KEYS[0]).expect("a key");
    }
    world
}

/// The address that the node with this number gets.
pub(crate) fn address_of(node: usize) -> SocketAddr {
    ([10, 0, (node >> 8) as u8, node as u8], 4000).into()
}

/// Starts a process with these seeds, and returns its number.
pub(crate) fn start_with(world: &mut World, seeds: &[&str]) -> usize {
    let (id, seeds) = (format!("m{}", world.nodes.len()), seeds.iter().map(|s| s.to_string()));
    world.spawn(Start { id, seeds: seeds.collect(), ..Start::default() }, |_| ())
}

/// Runs until all running members know each other. Fails after `limit`.
pub(crate) fn until_whole(world: &mut World, seed: u64, limit: Duration) {
    let members = world.members();
    let is_whole =
        |w: &World| members.iter().all(|n| w.nodes[*n].store.members.present() == members.len());
    let result = world.run_until(limit, 20 * MS, is_whole).then_some(());
    must(seed, result.ok_or_else(|| format!("not one cluster after {limit:?}")));
}

/// Returns random bytes, which do not compress.
pub(crate) fn noise(seed: usize, n: usize) -> Vec<u8> {
    let mut bytes = vec![0; n];
    SmallRng::seed_from_u64(seed as u64).fill_bytes(&mut bytes);
    bytes
}

pub(crate) fn has(world: &World, node: usize, member: &str, key: &str) -> bool {
    !world.nodes[node].store.get(world.now, Some(member), key, true).is_empty()
}

pub(crate) fn lossy(loss: f64) -> Network {
    Network { loss, ..Network::default() }
}

/// Runs until a member is dead at all others. Returns the time that this took, in seconds.
pub(crate) fn until_dead(world: &mut World, seed: u64, id: &str) -> f64 {
    let start = world.now;
    let known = world.run_until(60 * SECOND, 10 * MS, |w| all_hold(w, id, MemberStatus::Dead));
    assert!(known, "seed {seed}: {id} is not known to be dead everywhere");
    world.now.since(start).as_secs_f64()
}

/// Subscribes to events of these kinds at a node, from now on.
pub(crate) fn listen(world: &World, node: usize, what: u32) -> std::sync::Arc<Queue> {
    let queue = Queue::new(0);
    let filter = Filter { kinds: what, ..Filter::default() };
    world.nodes[node].store.subscribe(world.now, filter, &queue, 1 << 20, 0).unwrap();
    queue
}

pub(crate) fn taken(world: &World, queue: &Queue) -> Vec<Event> {
    let now = world.now;
    queue.take(0, Some(std::time::Duration::ZERO), &move || now).unwrap_or_default()
}

/// Takes the waiting events of a node and returns the texts of its warnings.
pub(crate) fn warnings(world: &World, node: usize) -> Vec<String> {
    let now = world.now;
    let mut texts = Vec::new();
    while let Ok(events) = world.nodes[node].queue.take(0, Some(std::time::Duration::ZERO), &|| now)
    {
        let warned = events.into_iter().filter(|e| e.kind == kind::WARNING).filter_map(|e| e.text);
        texts.extend(warned.map(|text| text.to_string()));
    }
    texts
}

/// Builds a packet that seems to come from `sender`.
pub(crate) fn forged(sender: LifeId, target: LifeId, frames: &[(u8, Vec<u8>)]) -> Vec<u8> {
    forge::packet(Head { cluster: packet::cluster_tag("default"), sender, target }, frames)
}

/// The record of a member, as the member `at` knows it.
pub(crate) fn known_record(world: &World, at: usize, id: &str) -> Record {
    let member = world.nodes[at].store.members.by_id(id).unwrap();
    let record = record_of_nobody(id, member.life.nonce, member.address);
    Record { generation: member.life.generation, ..record }
}

/// Sends a forged record from `sender` to `to`: as a claim for the whole hash ring, and as an
/// answer.
pub(crate) fn tell(world: &mut World, sender: usize, to: usize, record: &Record) {
    let mut members = Vec::new();
    record.put(&mut members);
    let mut claims = [5u64.to_le_bytes(), 4u64.to_le_bytes()].concat(); // the whole ring
    claims.extend_from_slice(&members);
    for frame in [(frame::kind::CLAIMS, claims), (frame::kind::MEMBERS, members)] {
        let bytes = forged(world.nodes[sender].nonce, world.nodes[to].nonce, &[frame]);
        let from = world.nodes[sender].address;
        world.inject(to, from, &bytes);
    }
}

pub(crate) fn until_all_hold(world: &mut World, seed: u64, id: &str, wanted: MemberStatus) {
    let held = world.run_until(20 * SECOND, 10 * MS, |w| all_hold(w, id, wanted));
    assert!(held, "seed {seed}: {id} is not {} everywhere", wanted.word());
}

/// Sets a statistic as the host of m2, which causes a heartbeat.
pub(crate) fn beat(world: &mut World, value: i64) {
    world.nodes[2].store.set_statistic("echo", Some(value)).unwrap();
    world.call(2, |engine, now| engine.handle_dirty(now));
}

pub(crate) fn subscribe(world: &World, node: usize, what: u32) -> Arc<Queue> {
    let queue = Queue::new(0);
    let filter = Filter { kinds: what, initial: true, ..Filter::default() };
    world.nodes[node].store.subscribe(world.now, filter, &queue, 7, 0).unwrap();
    queue
}

/// Takes the texts of all waiting events.
pub(crate) fn texts_of(world: &World, queue: &Queue) -> Vec<String> {
    let events = queue.take(0, Some(Duration::ZERO), &|| world.now).unwrap_or_default();
    events.iter().filter_map(|event| Some(event.text.as_ref()?.to_string())).collect()
}

pub(crate) fn new_address(n: usize) -> SocketAddr {
    ([10, 1, 0, n as u8], 5000).into()
}

/// Starts members that forget departed ones after a second, and cuts off the last for a minute.
pub(crate) fn forgotten(seed: u64, members: usize) -> World {
    let mut world = World::new(seed, Network::default());
    world.base.departed_grace = SECOND;
    cluster(&mut world, members);
    converge(&mut world, seed, 20 * SECOND);
    world.partition(&[members - 1]);
    world.run(60 * SECOND);
    world
}

/// Runs all checks for a cluster at rest, after 5 s without faults or writes.
pub(crate) fn settled(world: &mut World, seed: u64) {
    world.run(5 * SECOND);
    let members = world.members();
    let checked = checks::at_rest(world, &members);
    must(seed, checked);
}

/// Random sets and deletes by all members.
pub(crate) fn writes(world: &mut World, rounds: u32, pause: Duration) {
    for round in 0..rounds {
        let members = world.members();
        let node = members[world.rng.random_range(0..members.len())];
        let key = format!("k{}", world.rng.random_range(0..20));
        if world.rng.random_bool(0.3) {
            world.delete(node, &key);
        } else {
            let size = world.rng.random_range(0..400);
            world.set(node, &key, &vec![round as u8; size], None);
        }
        world.run(pause);
    }
}
