//! Values of any size are pushed, in as few hops as the sender's budget allows.

use std::time::Duration;

use cluster_gossip::model::event::kind;
use cluster_gossip::time::Time;
use gossip_sim::run::{MS, SECOND, converge, seeds};
use gossip_sim::world::{Latency, Uplink, World};

use crate::helpers::{deployment, has, noise, until_whole, warnings};

/// 5 Mbit/s in bytes per second.
const SLOW_RATE: f64 = 625e3;

/// A cluster at rest, encrypted if the seed is odd.
fn cluster(seed: u64, members: usize, rtt: Duration) -> World {
    let mut world = deployment(seed);
    world.events |= kind::WARNING;
    world.net.latency = Latency::uniform(rtt / 2, MS / 20);
    for n in 0..members {
        world.start(&format!("m{n}"), &[0][..n.min(1)], |_| ());
    }
    converge(&mut world, seed, 60 * SECOND);
    world.run(10 * SECOND);
    world
}

/// Each of the first `writers` members overwrites one key `count` times.
#[derive(Clone, Copy, Debug)]
struct Writes {
    writers: usize,
    size: usize,
    count: usize,
    gap: Duration,
}

const WRITES: Writes = Writes { writers: 1, size: 4000, count: 20, gap: Duration::from_millis(50) };

#[derive(Debug)]
struct Outcome {
    /// Time until all members have a value or a newer one.
    median: Duration,
    worst: Duration,
    /// All bytes that were sent, divided by one copy for each receiver.
    amplification: f64,
}

impl Writes {
    fn run(self, world: &mut World) -> Outcome {
        self.run_with(world, |_| ())
    }

    /// Calls `between` after each round of writes.
    fn run_with(self, world: &mut World, mut between: impl FnMut(&mut World)) -> Outcome {
        let (start, before, members) = (world.now, world.traffic.bytes(), world.members());
        let (mut open, mut times) = (Vec::<(usize, u64, Time)>::new(), Vec::new());
        let mut round = 0;
        while round < self.count || !open.is_empty() {
            if round < self.count && world.now >= start + self.gap * round as u32 {
                let value = noise(round, self.size);
                for writer in 0..self.writers {
                    open.push((writer, world.set(writer, "k", &value, None).unwrap(), world.now));
                }
                between(world);
                round += 1;
            }
            world.run(MS / 4);
            let has_spread = |(writer, seq, _): &mut (usize, u64, Time)| {
                let entry = |n: usize| world.nodes[n].store.entry("k", world.nodes[*writer].nonce);
                members.iter().all(|n| entry(*n).is_some_and(|entry| entry.seq() >= *seq))
            };
            times.extend(open.extract_if(.., has_spread).map(|(_, _, at)| world.now.since(at)));
            assert!(world.now < start + 60 * SECOND, "{self:?}: values do not arrive");
        }
        world.run(200 * MS);
        assert_eq!(world.violations, [""; 0]);
        times.sort();
        let minimum = times.len() * self.size * (members.len() - 1);
        let amplification = (world.traffic.bytes() - before) as f64 / minimum as f64;
        Outcome { median: times[times.len() / 2], worst: times[times.len() - 1], amplification }
    }
}

#[test]
fn value_after_a_quiet_minute_takes_one_hop_and_no_connection() {
    for seed in seeds(2) {
        let mut world = cluster(seed, 12, 10 * MS);
        for size in [1300, 16 << 10] {
            let messages = world.traffic.messages;
            world.run(60 * SECOND);
            let outcome = Writes { size, count: 5, ..WRITES }.run(&mut world);
            assert!(outcome.worst < 6 * MS, "seed {seed}, {size} B: {outcome:?}");
            assert!(outcome.amplification < 1.3, "seed {seed}, {size} B: {outcome:?}");
            assert_eq!(world.traffic.messages, messages, "seed {seed}, {size} B");
        }
    }
}

#[test]
fn writes_faster_than_the_rtt_all_take_one_hop() {
    for seed in seeds(1) {
        let mut world = cluster(seed, 40, 40 * MS);
        for size in [1000, 4000] {
            let outcome = Writes { size, gap: 15 * MS, ..WRITES }.run(&mut world);
            assert!(outcome.worst < 21 * MS, "seed {seed}, {size} B: {outcome:?}");
            assert!(outcome.amplification < 1.3, "seed {seed}, {size} B: {outcome:?}");
        }
    }
}

/// The writes start before the first probe has measured an RTT.
#[test]
fn young_cluster_on_a_long_path_takes_one_hop() {
    for (seed, members) in seeds(3).into_iter().zip([2, 5, 20]) {
        let [mut world, mut idle] = [(); 2].map(|()| {
            let mut world = deployment(seed);
            world.net.latency = Latency::uniform(100 * MS, MS / 20);
            gossip_sim::run::cluster(&mut world, members);
            until_whole(&mut world, seed, 10 * SECOND);
            world
        });
        let outcome = WRITES.run(&mut world);
        assert!(outcome.median < 101 * MS, "seed {seed}: {outcome:?}");
        // The members are still publishing their own start, with or without the writes.
        let before = idle.traffic.bytes();
        idle.run(world.now.since(idle.now));
        let minimum = WRITES.count * WRITES.size * (members - 1);
        let start = (idle.traffic.bytes() - before) as f64 / minimum as f64;
        println!("{members} members: {outcome:?}, of which {start:.2} is the start");
        assert!(outcome.amplification - start < 1.3, "seed {seed}: {outcome:?}, {start:.2}");
    }
}

/// Probes and exchanges prove an older state equal while newer values are being acknowledged.
#[test]
fn acknowledged_values_are_not_retransmitted_on_a_long_path() {
    for seed in seeds(1) {
        let mut world = cluster(seed, 5, 200 * MS);
        let repeats = |world: &World| ["rumors_repeated", "segments_sent"].map(|n| world.sum(n));
        let before = repeats(&world);
        for _ in 0..3 {
            Writes { size: 100, ..WRITES }.run(&mut world);
        }
        let [rumors, segments] = repeats(&world);
        assert_eq!(rumors, before[0], "seed {seed}");
        assert!(segments - before[1] < 8, "seed {seed}: anti-entropy repeats 3% of 240 deliveries");
    }
}

/// Every simulated stream message pays for a handshake, so a push takes 15 ms and a pull 25 ms.
#[test]
fn large_values_are_pushed_on_streams() {
    for seed in seeds(2) {
        let mut world = cluster(seed, 12, 10 * MS);
        let outcome = Writes { size: 100_000, count: 5, ..WRITES }.run(&mut world);
        assert!(outcome.worst < 18 * MS && outcome.amplification < 1.3, "seed {seed}: {outcome:?}");
    }
}

#[test]
fn compressible_values_are_pushed_compressed_to_every_member() {
    for seed in seeds(2) {
        let mut world = cluster(seed, 8, 10 * MS);
        // The second value needs two pieces.
        for repeats in [100, 400] {
            let key = format!("k{repeats}");
            let value = noise(0, 1000).repeat(repeats);
            let before = world.traffic.bytes();
            world.set(0, &key, &value, None);
            world.run(18 * MS);
            assert!((1..8).all(|node| has(&world, node, "m0", &key)), "seed {seed}: {key}");
            assert!(world.traffic.bytes() - before < value.len() as u64 / 2, "seed {seed}: {key}");
            world.run(SECOND);
            assert!(world.converged(), "seed {seed}: {key}");
        }
    }
}

#[test]
fn loss_costs_only_the_lost_fragments() {
    for seed in seeds(2) {
        for (writers, size, loss) in [(1, 16_000, 0.05), (8, 4000, 0.01)] {
            let mut world = cluster(seed, 8, 10 * MS);
            world.net.loss = loss;
            let outcome = Writes { writers, size, ..WRITES }.run(&mut world);
            assert!(outcome.median < 50 * MS, "seed {seed}, {writers} writers: {outcome:?}");
            assert!(outcome.amplification < 1.2, "seed {seed}, {writers} writers: {outcome:?}");
        }
    }
}

/// The repaired copies are acknowledged last and more than an RTT late, as if they had been queued.
#[test]
fn random_loss_does_not_narrow_the_tree() {
    for seed in seeds(2) {
        let mut world = cluster(seed, 30, 100 * MS);
        world.net.loss = 0.02;
        Writes { size: 12_000, count: 10, gap: SECOND, ..WRITES }.run(&mut world);
        let sent = world.sum("frames_sent_fragment");
        let relayed = sent - world.nodes[0].metric("frames_sent_fragment");
        assert!(relayed < sent / 20, "seed {seed}: relays sent {relayed} of {sent} fragments");
    }
}

/// The pushes overlap, so their transfer never ends by itself.
#[test]
fn endless_pushes_do_not_starve_an_earlier_entry() {
    for seed in seeds(2) {
        let mut world = cluster(seed, 2, 40 * MS);
        world.nodes[1].udp_blocked = true;
        world.set(0, "lost", b"v", None);
        let start = world.now;
        Writes { size: 20_000, count: 50, gap: 20 * MS, ..WRITES }.run_with(&mut world, |world| {
            world.nodes[1].udp_blocked = world.now < start + 30 * MS;
            assert!(world.now < start + 500 * MS || has(world, 1, "m0", "lost"), "seed {seed}");
        });
    }
}

/// The receivers cannot record the pushed number, so they never acknowledge it.
#[test]
fn push_to_a_member_with_too_many_gaps_does_not_block_their_repair() {
    for seed in seeds(2) {
        let mut world = cluster(seed, 4, 200 * MS);
        for n in 0..41 {
            world.net.loss = if n % 2 == 0 { 1.0 } else { 0.0 };
            world.set(0, &format!("s{n}"), b"v", None);
            world.run(2 * MS);
        }
        world.net.loss = 0.0;
        world.set(0, "large", &noise(0, 20_000), None);
        world.run(2 * MS);
        // The retransmissions are lost too, which leaves the gaps to anti-entropy.
        world.net.loss = 1.0;
        world.run(900 * MS);
        world.net.loss = 0.0;
        assert!(world.run_until(2 * SECOND, 50 * MS, |w| w.converged()), "seed {seed}");
    }
}

#[test]
fn fragments_that_exceed_the_path_mtu_are_repaired() {
    for seed in seeds(2) {
        let mut world = cluster(seed, 2, MS);
        world.nodes[1].datagram_max = 600;
        Writes { count: 1, ..WRITES }.run(&mut world);
    }
}

/// One copy for each member would need 12 Mbit/s.
#[test]
fn slow_link_gets_a_narrow_tree_until_it_is_fast_again() {
    for (seed, queue) in seeds(2).into_iter().zip([50 * MS, 500 * MS]) {
        let mut world = cluster(seed, 20, 10 * MS);
        world.net.uplink = Some(Uplink { rate: SLOW_RATE, queue });
        let outcome = Writes { count: 100, ..WRITES }.run(&mut world);
        assert!(outcome.median < 150 * MS && outcome.worst < SECOND, "seed {seed}: {outcome:?}");
        assert!(outcome.amplification < 1.3, "seed {seed}: {outcome:?}");
        world.net.uplink = None;
        let outcome = WRITES.run(&mut world);
        assert!(outcome.median < 6 * MS, "seed {seed}: {outcome:?}");
    }
}

#[test]
fn writer_that_exceeds_its_link_skips_versions() {
    for seed in seeds(2) {
        let mut world = cluster(seed, 5, 10 * MS);
        world.net.uplink = Some(Uplink { rate: SLOW_RATE, queue: 200 * MS });
        let outcome = Writes { size: 16_000, count: 100, ..WRITES }.run(&mut world);
        assert!(outcome.median < 400 * MS, "seed {seed}: {outcome:?}");
        assert_eq!(world.sum("refutations"), 0, "seed {seed}");
    }
}

/// The link needs 0.8 s for the four copies of each version.
#[test]
fn slow_streams_do_not_queue_outdated_versions() {
    for seed in seeds(2) {
        let mut world = cluster(seed, 5, 10 * MS);
        world.net.uplink = Some(Uplink { rate: SLOW_RATE / 4.0, queue: 200 * MS });
        let outcome = Writes { size: 30_000, count: 400, ..WRITES }.run(&mut world);
        assert!(outcome.median < 4 * SECOND, "seed {seed}: {outcome:?}");
    }
}

/// Requests and transfers that are lost during congestion have deadlines of 20 s and more.
#[test]
fn repairs_resume_when_congestion_ends() {
    for seed in seeds(6) {
        let mut world = deployment(seed);
        for n in 0..3 {
            world.start(&format!("m{n}"), &[0][..n.min(1)], |s| s.rumors = false);
        }
        converge(&mut world, seed, 60 * SECOND);
        for step in 0..200u32 {
            world.net.latency = Latency::uniform(50 * MS * step.min(100), MS);
            world.set(step as usize % 3, "key", &step.to_le_bytes(), None);
            world.run(SECOND);
        }
        // Drains the queue, so that no late response starts another episode.
        world.net.loss = 1.0;
        world.run(6 * SECOND);
        (world.net.latency, world.net.loss) = (Latency::uniform(MS, MS), 0.0);
        converge(&mut world, seed, 8 * SECOND);
    }
}

/// The queue delays every probe far beyond `probe_timeout`.
#[test]
fn cluster_recovers_from_a_deep_queue_that_all_members_share() {
    for seed in seeds(2) {
        let mut world = cluster(seed, 12, 40 * MS);
        world.net.uplink = Some(Uplink { rate: 250e3, queue: 4 * SECOND });
        world.net.shares_uplink = true;
        Writes { size: 30_000, count: 240, ..WRITES }.run(&mut world);
        converge(&mut world, seed, 20 * SECOND);
        assert_eq!(world.sum("deaths"), 0, "seed {seed}");
        let texts = warnings(&world, 0);
        assert!(texts.iter().any(|text| text.contains("congested")), "seed {seed}: {texts:?}");
    }
}

/// A pause of all receivers shrinks the window, and then one receiver's pushes fill it.
#[test]
fn paused_member_delays_no_other() {
    for seed in seeds(2) {
        let mut world = cluster(seed, 5, 10 * MS);
        let owner = world.nodes[0].nonce;
        (1..4).for_each(|node| world.pause(node, 280 * MS));
        world.pause(4, 3 * SECOND);
        for round in 0..30 {
            let seq = world.set(0, "k", &noise(round, 100_000), None);
            world.run(50 * MS);
            let held = |node: usize| world.nodes[node].store.entry("k", owner).map(|e| e.seq());
            assert!(round < 10 || (1..4).all(|n| held(n) == seq), "seed {seed}, round {round}");
        }
    }
}

#[test]
fn pushes_leave_no_idle_traffic() {
    for seed in seeds(1) {
        let mut world = cluster(seed, 5, 10 * MS);
        let idle = |world: &mut World| {
            world.run(10 * SECOND);
            let before = world.traffic.datagrams;
            world.run(60 * SECOND);
            world.traffic.datagrams - before
        };
        let before = idle(&mut world);
        for size in [4000, 40_000] {
            Writes { size, count: 3, ..WRITES }.run(&mut world);
        }
        let after = idle(&mut world);
        assert!(after <= before + before / 20, "seed {seed}: {after} datagrams, {before} before");
    }
}
