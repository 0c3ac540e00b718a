//! Latency under sustained load, with one writer and with many.

use std::collections::VecDeque;
use std::time::Duration;

use cluster_gossip::store::SetRequest;
use cluster_gossip::time::Time;
use gossip_sim::figures;
use gossip_sim::run::{MS, SECOND, cluster, converge};
use gossip_sim::world::{Latency, Network, Regions, Uplink, World};
use rand::RngExt;

use crate::helpers::noise;

/// Resolution of the measured latencies.
const STEP: Duration = Duration::from_micros(50);

/// RTT within a data center.
const LAN: Duration = Duration::from_micros(200);

/// Number of keys that the writes cycle through.
const KEYS: usize = 2000;

/// A cluster at rest whose hosts have 1 Gbit/s.
fn network(seed: u64, members: usize, rtt: Duration) -> World {
    let latency = Latency::uniform(rtt / 2, STEP / 5);
    let uplink = Some(Uplink { rate: 125e6, queue: 20 * MS });
    let mut world = World::new(seed, Network { latency, uplink, ..Network::default() });
    world.events = 0;
    // The default limits would mistake these loads for a packet storm.
    world.most_datagrams = 50_000;
    world.most_between_two = 50_000;
    cluster(&mut world, members);
    converge(&mut world, seed, 60 * SECOND);
    world.run(10 * SECOND);
    world
}

/// The first member writes 2 MB at once.
fn burst(world: &mut World) {
    for n in 0..KEYS {
        let store = &world.nodes[0].store;
        store.set(world.now, &format!("burst{n}"), SetRequest::bytes(&noise(n, 1000))).unwrap();
    }
    world.set(0, "burst", b"done", None);
}

/// Writes at random times, by random members among the first `writers`.
#[derive(Clone, Copy, Debug)]
struct Load {
    writers: usize,
    size: usize,
    /// Writes per second of all writers together.
    rate: u32,
}

/// A write that has not reached all members.
struct Pending {
    key: String,
    seq: u64,
    written: Time,
}

#[derive(Debug)]
struct Outcome {
    /// Time until all members have a write.
    p50: Duration,
    p99: Duration,
    /// Packets per write and receiver.
    packets: f64,
    /// All bytes that were sent, divided by one copy for each receiver.
    amplification: f64,
}

impl Load {
    fn write(self, world: &mut World, writer: usize) -> Pending {
        let number = world.nodes[writer].store.last_seq() as usize;
        let key = format!("key{}", number % KEYS);
        let value = noise(number, self.size);
        let seq = world.set(writer, &key, &value, None).expect("the writer is running");
        Pending { key, seq, written: world.now }
    }

    /// A write that has not arrived by the end counts with its age.
    fn run(self, world: &mut World, time: Duration) -> Outcome {
        let before = world.traffic;
        let end = world.now + time;
        let mut pending: Vec<_> = (0..self.writers).map(|_| VecDeque::new()).collect();
        let mut latencies = Vec::new();
        while world.now < end {
            if world.rng.random_bool((STEP * self.rate).as_secs_f64()) {
                let writer = world.rng.random_range(0..self.writers);
                pending[writer].push_back(self.write(world, writer));
            }
            world.run(STEP);
            for (writer, writes) in pending.iter_mut().enumerate() {
                while let Some(write) = writes.front().filter(|w| has_spread(world, writer, w)) {
                    latencies.push(world.now.since(write.written));
                    writes.pop_front();
                }
            }
        }
        assert_eq!(world.violations, [""; 0]);
        latencies.extend(pending.iter().flatten().map(|write| end.since(write.written)));
        latencies.sort_unstable();
        let after = world.traffic;
        let packets = after.datagrams + after.messages - before.datagrams - before.messages;
        let deliveries = latencies.len() * (world.nodes.len() - 1);
        Outcome {
            p50: latencies[latencies.len() / 2],
            p99: latencies[latencies.len() * 99 / 100],
            packets: packets as f64 / deliveries as f64,
            amplification: (after.bytes() - before.bytes()) as f64
                / (deliveries * self.size) as f64,
        }
    }
}

fn has_spread(world: &World, writer: usize, write: &Pending) -> bool {
    let owner = world.nodes[writer].nonce;
    let mut entries = world.nodes.iter().map(|node| node.store.entry(&write.key, owner));
    entries.all(|entry| entry.is_some_and(|entry| entry.seq() >= write.seq))
}

/// A write backlog would add 50 ms.
#[test]
#[ignore = "slow"]
fn steady_writer_is_fast_again_after_a_burst() {
    figures::check(3, |seed, figures| {
        for (size, rate, rtt, limit) in [
            (1000, 900, LAN, MS / 2),
            (1000, 3000, LAN, MS / 2),
            (1000, 10_000, LAN, 3 * MS / 2),
            (4000, 1000, LAN, MS / 2),
            (1000, 3000, 40 * MS, 25 * MS),
        ] {
            let mut world = network(seed, 5, rtt);
            let load = Load { writers: 1, size, rate };
            burst(&mut world);
            load.run(&mut world, SECOND);
            let outcome = load.run(&mut world, SECOND / 4);
            let name = |figure| format!("{size} B, {rate}/s, RTT {rtt:?}: {figure}");
            figures.below(&name("p50"), outcome.p50, limit);
            figures.below(&name("amplification"), outcome.amplification, 1.35);
        }
    });
}

/// The writer's only neighbor misses a burst, so four other zones take all upload slots. Their
/// acknowledgements must not count as late, or the write backlog would never end.
#[test]
#[ignore = "slow"]
fn steady_writer_across_zones_is_fast_again_after_a_burst() {
    figures::check(3, |seed, figures| {
        let mut world = World::new(seed, Network::default());
        world.regions = Regions::parse("30,30,30,30,30,30,30,30,30,30").unwrap();
        (world.events, world.most_datagrams, world.most_between_two) = (0, 50_000, 50_000);
        cluster(&mut world, 6);
        converge(&mut world, seed, 60 * SECOND);
        world.run(10 * SECOND);
        let load = Load { writers: 1, size: 1000, rate: 900 };
        let before = load.run(&mut world, SECOND).p50;
        world.pause(5, 400 * MS);
        burst(&mut world);
        load.run(&mut world, 4 * SECOND);
        let after = load.run(&mut world, SECOND).p50;
        figures.below("growth of p50", after.div_duration_f64(before), 1.5);
    });
}

/// 100 ms of this load go on a stream, whose slow start takes several RTTs, and for a while only
/// the writer's neighbor responds. If either made rumors overdue, the write backlog would not end.
#[test]
#[ignore = "slow"]
fn steady_writer_on_a_wan_is_fast_again_after_a_slow_link() {
    figures::check(3, |seed, figures| {
        for (regions, rate) in [("35,30,20", 1200), ("30,20,35", 2000)] {
            let mut world = World::new(seed, Network::default());
            world.regions = Regions::parse(regions).unwrap();
            (world.events, world.most_datagrams, world.most_between_two) = (0, 50_000, 50_000);
            cluster(&mut world, 4);
            converge(&mut world, seed, 60 * SECOND);
            world.run(10 * SECOND);
            let load = Load { writers: 1, size: 1000, rate };
            let before = load.run(&mut world, SECOND).p50;
            world.net.uplink = Some(Uplink { rate: 450e3, queue: 100 * MS });
            load.run(&mut world, SECOND);
            world.net = Network::default();
            load.run(&mut world, 4 * SECOND);
            let growth = load.run(&mut world, SECOND).p50.div_duration_f64(before);
            figures.below(&format!("{rate}/s: growth of p50"), growth, 1.5);
        }
    });
}

/// The members keep up with the steady load, but 50 ms of it at once would queue at their sockets.
#[test]
#[ignore = "slow"]
fn flushes_do_not_prolong_a_write_backlog_among_busy_members() {
    figures::check(3, |seed, figures| {
        let mut world = network(seed, 12, LAN);
        (1..12).for_each(|node| world.slow(node, MS / 6));
        let load = Load { writers: 1, size: 700, rate: 1500 };
        burst(&mut world);
        load.run(&mut world, SECOND);
        figures.below("p50", load.run(&mut world, SECOND / 2).p50, 5 * MS);
    });
}

#[test]
#[ignore = "slow"]
fn many_writers_batch_only_under_strain() {
    figures::check(3, |seed, figures| {
        let mut world = network(seed, 20, LAN);
        let load = Load { writers: 20, size: 100, rate: 2000 };
        let light = Load { rate: 300, ..load };
        figures.below("300/s: p99", light.run(&mut world, SECOND / 2).p99, MS);
        figures.below("2,000/s: p99", load.run(&mut world, SECOND / 4).p99, MS);
        // Each member handles 3,300 packets per second. Single rumors would need 3,800.
        (0..20).for_each(|node| world.slow(node, 3 * MS / 10));
        load.run(&mut world, SECOND / 4);
        let strained = load.run(&mut world, SECOND / 2);
        figures.below("strained: p99", strained.p99, 20 * MS);
        figures.below("strained: packets", strained.packets, 0.5);
        world.heal();
        light.run(&mut world, 3 * SECOND);
        figures.below("afterwards: p99", light.run(&mut world, SECOND / 2).p99, MS);
    });
}

/// The pause starts batching. If batches carried less than these writers produce, they would cause
/// a write backlog, and keep the latency at 40 ms or more.
#[test]
#[ignore = "slow"]
fn several_fast_writers_stay_fast_after_a_pause() {
    figures::check(3, |seed, figures| {
        for (writers, size, rate, rtt) in
            [(5, 1000, 5000, MS), (10, 1000, 3000, LAN), (5, 400, 10_000, LAN)]
        {
            let mut world = network(seed, writers + 1, rtt);
            let load = Load { writers, size, rate };
            load.run(&mut world, SECOND / 4);
            world.pause(writers, 30 * MS);
            load.run(&mut world, SECOND / 2);
            let p50 = load.run(&mut world, SECOND / 2).p50;
            figures.below(&format!("{writers} writers, {size} B: p50"), p50, 5 * MS);
        }
    });
}

/// The slow member handles a third of the datagrams that the other members acknowledge promptly.
#[test]
#[ignore = "slow"]
fn fast_writer_does_not_flood_a_slow_member() {
    figures::check(3, |seed, figures| {
        let mut world = network(seed, 5, LAN);
        world.slow(4, MS);
        let outcome = Load { writers: 1, size: 1000, rate: 3000 }.run(&mut world, 3 * SECOND);
        figures.below("p50", outcome.p50, 100 * MS);
        figures.below("dropped datagrams", world.traffic.lost, 1);
    });
}

/// 19 copies of each write would need 150 Mbit/s, so the writer must use relays.
#[test]
#[ignore = "slow"]
fn writer_with_a_narrow_uplink_uses_relays() {
    figures::check(3, |seed, figures| {
        let mut world = network(seed, 20, LAN);
        world.net.uplink = Some(Uplink { rate: 12.5e6, queue: 20 * MS });
        let load = Load { writers: 1, size: 1000, rate: 1000 };
        load.run(&mut world, SECOND / 2);
        figures.below("p50", load.run(&mut world, SECOND / 2).p50, 3 * MS);
    });
}
