//! Transfers of large states and values.

use std::time::Duration;

use gossip_sim::checks;
use gossip_sim::run::{MS, SECOND, cluster, converge, must};
use gossip_sim::world::{Network, World};

use crate::helpers::{equal_cluster, has, lossy, noise, settled};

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

/// Number of entries of `member` that a node has.
fn count(world: &World, node: usize, member: &str) -> usize {
    world.nodes[node].store.get_prefix(world.now, Some(member), "", true).len()
}

#[test]
fn newcomer_gets_ten_megabytes_in_few_round_trips() {
    let mut world = equal_cluster(7, lossy(0.0), 3);
    for i in 0..10_000 {
        world.set(0, &format!("key-{i}"), &noise(i, 1024), None);
    }
    world.run(20 * SECOND);
    let before = world.traffic.bytes();
    let start = world.now;
    let late = world.start("late", &[1], |_| ());
    assert!(world.run_until(10 * SECOND, MS, |w| count(w, late, "m0") == 10_000));
    let (took, bytes) = (world.now.since(start), world.traffic.bytes() - before);
    println!("10,000 entries of 1 KiB: {took:?}, {bytes} B");
    // The time is mostly the bandwidth of the simulated stream. Messages one after the other would
    // take 104 ms.
    assert!(took < 300 * MS && bytes < 15_000_000, "{took:?}, {bytes} B");
}

fn slow() -> Network {
    Network { bandwidth: 1e6, shared: true, ..Network::default() }
}

/// Sends 6 MB to a newcomer of `n` members, over a path of 1 MB/s. Returns the time and the bytes
/// sent. With `dies`, the member that sends most ends midway. Returns `None` if this member is the
/// owner, because nobody else could complete its entries.
fn serve_newcomer(seed: u64, n: usize, net: Network, dies: bool) -> Option<(Duration, u64)> {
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
    if dies {
        assert!(world.run_until(20 * SECOND, 20 * MS, |w| count(w, late, "m0") > 1_500));
        let more: Vec<u64> = sent_by(&world).iter().zip(by).map(|(a, b)| a - b).collect();
        let serves = (0..n).max_by_key(|i| more[*i]).unwrap();
        if serves == 0 {
            return None;
        }
        // The kernel of a host refuses connections to a dead process. A lost host stays silent.
        if seed.is_multiple_of(2) { world.lose_host(serves) } else { world.kill(serves) }
    }
    assert!(
        world.run_until(60 * SECOND, 20 * MS, |w| count(w, late, "m0") == 6_000),
        "seed {seed}"
    );
    let figures = (world.now.since(start), world.traffic.bytes() - before);
    println!(
        "seed {seed}, {n} members, shared: {}, one dies: {dies}: {figures:?}",
        world.net.shared
    );
    Some(figures)
}

#[test]
fn newcomer_on_slow_link_is_served_by_one_member() {
    for seed in 1..4 {
        for n in [3, 10] {
            for shared in [true, false] {
                let (took, bytes) = serve_newcomer(seed, n, Network { shared, ..slow() }, false)
                    .expect("nobody dies");
                assert!(bytes < 9_000_000, "{bytes} B in {took:?}");
            }
        }
    }
}

/// On a path of 20 kB/s a message takes longer than any timeout. The newcomer gets each entry twice
/// at most, from the first two members that it has asked.
#[test]
fn newcomer_on_very_slow_link_gets_few_entries_twice() {
    for seed in 1..4 {
        let mut world = equal_cluster(seed, lossy(0.0), 4);
        for i in 0..300 {
            world.set(0, &format!("key-{i}"), &noise(i, 1000), None);
        }
        world.set(0, "large", &noise(0, 400_000), None);
        world.run(20 * SECOND);
        world.net = Network { bandwidth: 20e3, shared: true, ..Network::default() };
        let (before, start) = (world.traffic.bytes(), world.now);
        let late = world.start("late", &[1], |_| ());
        let done = world.run_until(300 * SECOND, 100 * MS, |w| count(w, late, "m0") == 301);
        let (took, bytes) = (world.now.since(start), world.traffic.bytes() - before);
        println!("seed {seed}: 700 kB at 20 kB/s: {took:?}, {bytes} B sent");
        assert!(done && bytes < 1_600_000, "seed {seed}: {bytes} B in {took:?}");
    }
}

/// A value of 4 MB takes 40 s. After an interruption midway, its first half is not sent again.
#[test]
fn interrupted_large_value_resumes_where_it_stopped() {
    for seed in 1..4 {
        let mut world = equal_cluster(seed, lossy(0.0), 3);
        world.set(0, "large", &noise(0, 4_000_000), None);
        world.run(20 * SECOND);
        world.net = Network { bandwidth: 100e3, shared: true, ..Network::default() };
        let before = world.traffic.bytes();
        let late = world.start("late", &[1], |_| ());
        world.run(25 * SECOND);
        world.partition(&[late]);
        world.run(2 * SECOND);
        world.heal();
        let done = world.run_until(300 * SECOND, 100 * MS, |w| count(w, late, "m0") == 1);
        let bytes = world.traffic.bytes() - before;
        println!("seed {seed}: 4 MB with an interruption: {bytes} B sent");
        assert!(done && bytes < 6_000_000, "seed {seed}: {bytes} B");
    }
}

#[test]
fn sender_that_dies_during_transfer_is_replaced() {
    for n in [3, 10] {
        let runs = (1..20).filter_map(|seed| serve_newcomer(seed, n, slow(), true));
        let runs: Vec<_> = runs.take(3).collect();
        assert_eq!(runs.len(), 3, "{n} members: the owner serves nearly every newcomer");
        for (took, bytes) in runs {
            // The payload alone takes 6 s. The newcomer loses what was under way from the dead
            // member.
            assert!(took < 12 * SECOND && bytes < 9_000_000, "{bytes} B in {took:?}");
        }
    }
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

/// Interrupts a transfer of 20,000 entries after more than 8,000. Returns the number of entries
/// that arrive twice.
fn interrupted(seed: u64) -> u64 {
    let mut world = equal_cluster(seed, lossy(0.0), 2);
    for i in 0..20_000 {
        let value = noise(i, 1000);
        world.set(0, &format!("key-{i}"), &value, None);
        if i % 1000 == 0 {
            world.run(MS);
        }
    }
    world.run(20 * SECOND);
    let late = world.start("late", &[0], |_| ());
    let half = |w: &World| count(w, late, "m0") > 8_000;
    assert!(world.run_until(10 * SECOND, 2 * MS, half), "seed {seed}");
    let there = count(&world, late, "m0");
    assert!(there < 19_000, "seed {seed}: it was over before it could be interrupted");
    world.partition(&[late]);
    world.run(2 * SECOND);
    world.heal();
    assert!(
        world.run_until(60 * SECOND, 10 * MS, |w| count(w, late, "m0") == 20_000),
        "seed {seed}"
    );
    let known = world.nodes[late].engine.counters().entries_known;
    println!("seed {seed}: {there} entries were there at the interruption; {known} came twice");
    known
}

#[test]
fn interrupted_transfer_resumes_where_it_stopped() {
    // Entries that were under way at the interruption arrive twice. This can be a fifth of all, so
    // the test takes the mean of several runs.
    let seeds = 1..13;
    let twice: Vec<u64> = seeds.map(interrupted).collect();
    let mean = twice.iter().sum::<u64>() / twice.len() as u64;
    assert!(mean < 3_000, "{mean} entries came twice on average: {twice:?}");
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
