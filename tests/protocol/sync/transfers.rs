//! Transfers of large states and values.

use std::collections::BTreeMap;
use std::time::Duration;

use cluster_gossip::model::{Cause, Held, MemberStatus};
use cluster_gossip::wire::frame::{DigestRow, Frame, Purpose, Record, Statement};
use gossip_sim::checks;
use gossip_sim::faults::forge::{Forger, raw, record_of};
use gossip_sim::run::{MS, SECOND, cluster, converge, must, seeds};
use gossip_sim::world::{Latency, Network, Uplink, World};

use crate::helpers::{equal_cluster, has, lossy, noise, settled, until_dead};

#[test]
fn values_of_every_size_arrive() {
    let mut world = World::new(6, Network { loss: 0.05, ..Network::default() });
    cluster(&mut world, 3);
    for (i, size) in [0, 1, 1200, 1400, 5_000, 60_000, 1 << 20, 5 << 20].into_iter().enumerate() {
        world.set(i % 3, &format!("size-{size}"), &vec![i as u8; size], None);
    }
    converge(&mut world, 6, 60 * SECOND);
    must(6, checks::order(&mut world));
}

/// The newcomer knows of the death alone, so its row of that life states no entries.
#[test]
fn entries_of_dead_member_go_to_nobody_who_never_had_it() {
    let mut world = equal_cluster(1, Network::default(), 3);
    world.set(2, "k", &noise(0, 100_000), None);
    world.run(SECOND);
    let (status, cause) = (MemberStatus::Dead, Cause::Refused);
    let death = Record { status, cause, ..record_of(&world, 2) };
    world.kill(2);
    until_dead(&mut world, 1, "m2");
    let newcomer = world.start("newcomer", &[0], |_| ());
    converge(&mut world, 1, 10 * SECOND);
    let (nonce, incarnation, held) = (death.nonce, death.incarnation, Held::default());
    let (floor, reset, part, asked) = Default::default();
    let row = DigestRow { nonce, incarnation, status, held, floor, reset, part, asked };
    let query = Frame::Statement(Statement::of_rows(Purpose::Query, vec![row]));
    let frames = [raw(&Frame::Members(vec![death])), raw(&query)];
    let before = world.traffic.bytes();
    Forger::member(&world, 0).send(&mut world, newcomer, &frames);
    world.run(5 * SECOND);
    let sent = world.traffic.bytes() - before;
    assert!(sent < 100_000, "{sent} bytes");
}

/// Number of entries of `member` that a node has.
pub(crate) fn count(world: &World, node: usize, member: &str) -> usize {
    world.nodes[node].store.get_prefix(world.now, Some(member), "", true).len()
}

pub(crate) fn slow() -> Network {
    Network { bandwidth: 1e6, shared: true, ..Network::default() }
}

/// Sends 6 MB to a newcomer of `n` members. Returns the time and the bytes sent. `end` ends the
/// member that sends most midway. Returns `None` if this member is the owner, because nobody else
/// could complete its entries.
pub(crate) fn serve_newcomer(
    seed: u64,
    n: usize,
    net: Network,
    end: Option<fn(&mut World, usize)>,
) -> Option<(Duration, u64)> {
    let mut world = equal_cluster(seed, lossy(0.0), n);
    for i in 0..6_000 {
        world.set(0, &format!("key-{i}"), &noise(i, 1000), None);
    }
    assert!(world.run_until(20 * SECOND, 500 * MS, |w| (0..n).all(|i| count(w, i, "m0") == 6_000)));
    world.run(10 * SECOND);
    world.net = net;
    let sent_by = |w: &World| {
        (0..n).map(|i| w.nodes[i].engine.counters().message_bytes_sent).collect::<Vec<_>>()
    };
    let (before, by, start) = (world.traffic.bytes(), sent_by(&world), world.now);
    let late = world.start("late", &[1], |_| ());
    if let Some(end) = end {
        assert!(world.run_until(20 * SECOND, 20 * MS, |w| count(w, late, "m0") > 1_500));
        let more: Vec<u64> = sent_by(&world).iter().zip(by).map(|(a, b)| a - b).collect();
        let serves = (0..n).max_by_key(|i| more[*i]).unwrap();
        if serves == 0 {
            return None;
        }
        end(&mut world, serves);
    }
    assert!(
        world.run_until(60 * SECOND, 100 * MS, |w| count(w, late, "m0") == 6_000),
        "seed {seed}"
    );
    Some((world.now.since(start), world.traffic.bytes() - before))
}

#[test]
fn compressible_value_is_sent_compressed() {
    let mut world = equal_cluster(12, lossy(0.0), 2);
    for i in 0..2_000 {
        world.set(0, &format!("key-{i}"), &[b'a'; 1024], None);
    }
    world.run(20 * SECOND);
    let before = world.traffic.bytes();
    let late = world.start("late", &[1], |_| ());
    assert!(world.run_until(10 * SECOND, MS, |w| count(w, late, "m0") == 2_000));
    let bytes = world.traffic.bytes() - before;
    assert!(bytes < 500_000, "{bytes} B");
}

#[test]
fn newcomers_joining_together_serve_each_other() {
    let mut world = equal_cluster(9, lossy(0.0), 3);
    for i in 0..3_000 {
        world.set(0, &format!("key-{i}"), &noise(i, 1000), None);
    }
    world.run(20 * SECOND);
    let late: Vec<usize> =
        (0..12).map(|i| world.start(&format!("late{i}"), &[0], |_| ())).collect();
    assert!(
        world.run_until(60 * SECOND, 50 * MS, |w| late.iter().all(|n| count(w, *n, "m0") == 3_000))
    );
    let refused = world.sum("uploads_refused");
    println!("{refused} times somebody was told to ask another");
    assert!(refused > 0);
    // On average, each newcomer received less than two copies.
    let received: u64 =
        late.iter().map(|n| world.nodes[*n].engine.counters().message_bytes_received).sum();
    assert!(received < 12 * 3_000_000 * 2, "{received} B");
}

#[test]
fn fresh_small_value_overtakes_bulk_transfer() {
    let mut world = equal_cluster(10, lossy(0.01), 5);
    for i in 0..20_000 {
        world.set(0, &format!("key-{i}"), &noise(i, 1000), None);
    }
    assert!(world.run_until(10 * SECOND, MS, |w| count(w, 4, "m0") > 1_000));
    let late = 4;
    assert!(
        count(&world, late, "m0") < 15_000,
        "the transfer is over before anything is beside it"
    );
    let start = world.now;
    world.set(1, "fresh", b"small", None);
    assert!(world.run_until(10 * SECOND, MS, |w| has(w, late, "m1", "fresh")));
    let took = world.now.since(start);
    println!("a fresh value beside a transfer of 20 MB: {took:?}");
    assert!(took < 50 * MS, "{took:?}");
}

/// Like [`serve_newcomer`], at the first of some seeds at which the owner is not the sender.
pub(crate) fn serve_after_death(seed: u64, n: usize, is_host_lost: bool) -> (Duration, u64) {
    // The kernel of a host refuses connections to a dead process. A lost host stays silent.
    let end = if is_host_lost { World::lose_host } else { World::kill };
    let run = (0..19).find_map(|i| serve_newcomer(seed + (i << 32), n, slow(), Some(end)));
    run.expect("the owner serves nearly every newcomer")
}

#[test]
fn transfer_ends_although_its_sender_dies() {
    for is_host_lost in [false, true] {
        serve_after_death(1, 3, is_host_lost);
    }
}

#[test]
fn newcomers_get_50_mb_of_one_member() {
    let seed = 1;
    let mut world = World::new(seed, Network { loss: 0.01, ..Network::default() });
    for i in 0..4 {
        let seeds: Vec<usize> = if i == 0 { vec![] } else { vec![0] };
        world.start(&format!("m{i}"), &seeds, |_| ());
    }
    for i in 0..50 {
        world.set(1, &format!("large{i}"), &vec![i as u8; 1 << 20], None);
    }
    for i in 0..1000 {
        world.set(2, &format!("small{i}"), &[i as u8; 64], None);
    }
    converge(&mut world, seed, 120 * SECOND);
    // Fresh small values must not wait while a newcomer receives the large state.
    let new = world.start("late", &[0], |_| ());
    let mut worst = Duration::ZERO;
    for i in 0..50u8 {
        let start = world.now;
        let seq = world.set(3, "fresh", &[i], None).expect("it is set");
        let seen = |w: &World| {
            let at = |n: usize| w.nodes[n].store.get(w.now, Some("m3"), "fresh", false);
            [0, 2, new].iter().all(|n| at(*n).first().is_some_and(|v| v.entry.seq() >= seq))
        };
        let done = world.run_until(30 * SECOND, MS, seen);
        must(
            seed,
            if done { Ok(()) } else { Err("a fresh value is held up by a large state".into()) },
        );
        worst = worst.max(world.now.since(start));
        world.run(20 * MS);
    }
    converge(&mut world, seed, 120 * SECOND);
    println!("50 MB: a fresh value was seen by all after {worst:?} at worst");
    settled(&mut world, seed);
}

/// Writes twenty values of these sizes in one second, during which every uplink is slow. Returns
/// the most copies of one value that a member sent to one peer over TCP.
fn most_copies_on_a_slow_link(seed: u64, rumors: bool, sizes: &[usize]) -> usize {
    // No jitter, because an acknowledgement that arrives out of order requests a value again.
    let latency = Latency::constant(MS / 2);
    let mut world = World::new(seed, Network { latency, ..Network::default() });
    world.base.rumors = rumors;
    cluster(&mut world, 5);
    converge(&mut world, seed, 20 * SECOND);
    world.run(10 * SECOND);
    world.wiretap = Some(Vec::new());
    world.net.uplink = Some(Uplink { rate: 20e3, queue: 100 * MS });
    let values: Vec<_> = (0..20).map(|i| noise(i, sizes[i % sizes.len()])).collect();
    for (i, value) in values.iter().enumerate() {
        world.set(0, &format!("key-{i}"), value, None);
        world.run(50 * MS);
    }
    world.net.uplink = None;
    converge(&mut world, seed, 60 * SECOND);
    let mut copies = BTreeMap::new();
    for packet in world.wiretap.iter().flatten().filter(|packet| packet.is_stream) {
        for (i, value) in values.iter().enumerate() {
            // Compression leaves random bytes as they are.
            if packet.bytes.windows(16).any(|bytes| bytes == &value[32..48]) {
                *copies.entry((packet.sender, packet.to, i)).or_insert(0) += 1;
            }
        }
    }
    copies.into_values().max().unwrap_or(0)
}

/// TCP retransmits by itself, so repeats only lengthen the queue of a slow link. One more copy is
/// possible, because a bulk transfer starts with the first entry that is not acknowledged.
///
/// With rumors, so is a third: other members may deliver the first and the last entry of a queued
/// transfer. The sender then takes it for complete, and sends the entries between them again.
#[test]
fn copies_of_a_value_do_not_pile_up_on_a_slow_stream() {
    for seed in seeds(3) {
        for rumors in [true, false] {
            for sizes in [&[2000][..], &[100, 2000, 100, 6000]] {
                let copies = most_copies_on_a_slow_link(seed, rumors, sizes);
                let case = format!("seed {seed}, rumors {rumors}, sizes {sizes:?}");
                assert!((1..=2 + usize::from(rumors)).contains(&copies), "{case}: {copies} copies");
            }
        }
    }
}

/// After a lost packet, a server streams entries past a gap that it fills only later. Further
/// writes must not extend that transfer forever.
#[test]
fn observers_get_skipped_entries_while_writes_continue() {
    for seed in seeds(3) {
        let latency = Latency::exponential(25 * MS, MS / 4);
        let mut world = equal_cluster(seed, Network { latency, ..Network::default() }, 3);
        let observers: Vec<_> =
            (0..10).map(|i| world.start(&format!("o{i}"), &[0], |s| s.observer = true)).collect();
        world.run(10 * SECOND);
        world.net.loss = 0.005;
        for i in 0..1500_usize {
            let size = if i % 50 == 0 { 20_000 } else { 100 };
            world.set(0, &format!("key-{i}"), &noise(i, size), None);
            world.run(10 * MS);
            let Some(old) = i.checked_sub(400) else { continue };
            let has_old = |node: &usize| has(&world, *node, "m0", &format!("key-{old}"));
            assert!(observers.iter().all(has_old), "seed {seed}: key-{old} is missing after 4 s");
        }
    }
}

/// The datagrams of the small key must not cover the number of the large value that is in flight.
/// The receiver would discard that value, and its acknowledgement would release the next version.
#[test]
fn large_hot_key_crosses_a_slow_link_beside_a_small_hot_key() {
    for seed in seeds(3) {
        let mut world = World::new(seed, Network::default());
        world.base.rumors = false;
        cluster(&mut world, 2);
        converge(&mut world, seed, 20 * SECOND);
        world.net.uplink = Some(Uplink { rate: 10e3, queue: 100 * MS });
        let mut written = Vec::new();
        for i in 0..400 {
            world.set(0, "small", &noise(i, 8), None);
            written.push(world.set(0, "large", &noise(i, 4000), None).unwrap());
            world.run(50 * MS);
        }
        let seen = world.nodes[1].store.entry("large", world.nodes[0].nonce).map(|e| e.seq());
        assert!(seen >= Some(written[340]), "seed {seed}: version {seen:?} is over 3 s old");
    }
}
