//! Cost and speed of spreading data, in the simulator. The figures are counts of hops and bytes in
//! virtual time, so they do not depend on this machine's speed. `cargo test --release --test
//! sim_data_plane -- --nocapture` prints them.

use std::time::Duration;

use cluster_gossip::model::LifeId;
use cluster_gossip::time::Time;
use cluster_gossip::wire::frame::{ContentQuery, Frame};
use cluster_gossip::wire::segment::SegmentHead;
use gossip_sim::checks;
use gossip_sim::faults::forge::{Forger, raw, segment};
use gossip_sim::run::{MS, SECOND, converge};
use gossip_sim::world::{Latency, Network, World};
use rand::rngs::SmallRng;
use rand::{Rng, RngCore, SeedableRng};

fn equal_cluster(seed: u64, net: Network, n: usize) -> World {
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

/// Returns random bytes, which do not compress.
fn noise(seed: usize, n: usize) -> Vec<u8> {
    let mut bytes = vec![0; n];
    SmallRng::seed_from_u64(seed as u64).fill_bytes(&mut bytes);
    bytes
}

/// Bytes of all frames that carry or announce entries, with their headers and an acknowledgement
/// for each rumor. Leaves out suspicions and refutations, which loss causes, not the values.
fn data_sent(world: &World) -> u64 {
    let frame = |kind| {
        world.sum(&format!("frame_bytes_sent_{kind}"))
            + 31 * world.sum(&format!("frames_sent_{kind}"))
    };
    ["segment", "rumor", "announcement"].into_iter().map(frame).sum::<u64>()
        + 42 * world.sum("frames_received_rumor")
}

fn has(world: &World, node: usize, member: &str, key: &str) -> bool {
    !world.nodes[node].store.get(world.now, Some(member), key, true).is_empty()
}

struct Figures {
    median: f64,
    worst: f64,
    /// Bytes sent without idle traffic, per byte of payload and receiver.
    amplification: f64,
    /// [`data_sent`] per byte of payload and receiver.
    data: f64,
}

/// Spreads `runs` values of `size` bytes among `n` members, one at a time. A share `paused` of the
/// members is stopped for a second when each value is set. Times count only the other members.
/// Traffic counts for 2 s after each set.
fn spread(seed: u64, n: usize, size: usize, net: Network, paused: f64, runs: usize) -> Figures {
    spread_in(&mut equal_cluster(seed, net, n), size, paused, runs)
}

fn spread_in(world: &mut World, size: usize, paused: f64, runs: usize) -> Figures {
    let n = world.nodes.len();
    let span = 2 * SECOND;
    let before = world.traffic.bytes();
    world.run(span * 10);
    let idle = (world.traffic.bytes() - before) / 10;
    let data = data_sent(world);
    let mut times = Vec::new();
    let mut bytes = 0.0;
    let counted = |w: &World| {
        w.nodes.iter().fold(Vec::new(), |mut sum: Vec<(&str, u64)>, node| {
            for (i, m) in node.engine.metrics().iter().enumerate() {
                if sum.len() <= i {
                    sum.push((m.name, 0));
                }
                sum[i].1 += m.value;
            }
            sum
        })
    };
    let first = counted(world);
    for run in 0..runs {
        let owner = world.rng.random_range(0..n);
        let stopped: Vec<usize> =
            (0..n).filter(|i| *i != owner && world.rng.random_bool(paused)).collect();
        for &i in &stopped {
            world.pause(i, SECOND);
        }
        let (id, key) = (format!("m{owner}"), format!("key{}", world.now.as_micros()));
        let (start, before) = (world.now, world.traffic.bytes());
        world.set(owner, &key, &noise(run, size), None);
        let mut left: Vec<usize> = (0..n).filter(|i| !stopped.contains(i)).collect();
        let done = world.run_until(30 * SECOND, Duration::from_micros(200), |w| {
            left.retain(|i| !has(w, *i, &id, &key));
            left.is_empty()
        });
        assert!(done, "{left:?} never got {key}");
        times.push(world.now.since(start).as_secs_f64() * 1000.0);
        let rest = (start + span).since(world.now);
        world.run(rest);
        bytes += world.traffic.bytes() as f64 - before as f64 - idle as f64;
    }
    if std::env::var("SIM_KINDS").is_ok() {
        for ((name, a), (_, b)) in first.iter().zip(counted(world)) {
            if b > *a {
                println!("    {name}: {:.1} a value", (b - a) as f64 / runs as f64);
            }
        }
    }
    times.sort_by(f64::total_cmp);
    let amplification = bytes / runs as f64 / ((n - 1) * size) as f64;
    let data = (data_sent(world) - data) as f64 / runs as f64 / ((n - 1) * size) as f64;
    let figures = Figures { median: times[runs / 2], worst: times[runs - 1], amplification, data };
    println!(
        "{n} members, {size} B, loss {}, {paused} stopped: median {:.1} ms, worst {:.1} ms, {:.3} \
         x the payload, {:.3} x in data",
        world.net.loss, figures.median, figures.worst, figures.amplification, figures.data
    );
    checks::order(world).unwrap();
    figures
}

fn lossy(loss: f64) -> Network {
    Network { loss, ..Network::default() }
}

#[test]
fn rumor_costs_little_more_than_its_payload() {
    let f = spread(1, 100, 1024, lossy(0.0), 0.0, 21);
    assert!(f.median < 10.0 && f.worst < 15.0 && f.amplification < 1.2);
}

#[test]
fn rumor_under_loss_does_not_wait_for_gossip_interval() {
    let f = spread(2, 100, 1024, lossy(0.1), 0.0, 101);
    assert!(f.median <= 18.0 && f.worst < 100.0 && f.data <= 1.5);
}

#[test]
fn rumor_past_stopped_members_is_not_delayed() {
    for seed in 1..=6 {
        let f = spread(seed, 100, 1024, lossy(0.0), 0.05, 31);
        assert!(f.median <= 18.0 && f.worst < 60.0 && f.data <= 1.3, "seed {seed}");
    }
}

#[test]
fn rumor_to_thousand_members_takes_few_more_hops() {
    let mut world = equal_cluster(4, lossy(0.0), 1000);
    let f = spread_in(&mut world, 1024, 0.0, 5);
    assert!(f.median < 10.0 && f.worst < 15.0 && f.amplification <= 1.2);
    world.net = lossy(0.1);
    let f = spread_in(&mut world, 1024, 0.0, 9);
    assert!(f.median <= 40.0 && f.worst < 300.0 && f.data <= 1.5);
}

#[test]
fn value_above_packet_size_is_announced_and_fetched() {
    for (size, bound) in [(5_000, 60.0), (100_000, 150.0), (1 << 20, 1000.0)] {
        let f = spread(6, 30, size, lossy(0.05), 0.0, 7);
        assert!(f.median < bound && f.amplification < 1.3, "{size} B");
    }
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

#[test]
fn interrupted_transfer_resumes_where_it_stopped() {
    // Entries that were under way at the interruption arrive twice. This can be a fifth of all, so
    // the test takes the mean of several runs.
    let seeds = 1..13;
    let twice: Vec<u64> = seeds.map(interrupted).collect();
    let mean = twice.iter().sum::<u64>() / twice.len() as u64;
    assert!(mean < 3_000, "{mean} entries came twice on average: {twice:?}");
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
fn difference_missing_in_rows_is_found_by_buckets() {
    const N: usize = 200;
    let mut world = equal_cluster(13, lossy(0.0), N);
    // While m7 is cut off, more owners change than one answer has rows for.
    world.partition(&[7]);
    for i in 0..150 {
        world.set(if i == 7 { 160 } else { i }, "k", b"v", None);
        world.run(20 * MS);
    }
    world.run(SECOND);
    let (before, rows) = (world.traffic.bytes(), world.sum("frame_bytes_sent_statement"));
    world.heal();
    let start = world.now;
    let all =
        |w: &World| (0..150).all(|i| has(w, 7, &format!("m{}", if i == 7 { 160 } else { i }), "k"));
    assert!(world.run_until(30 * SECOND, 10 * MS, all));
    let buckets = world.sum("frames_sent_buckets");
    println!(
        "150 of {N} owners repaired in {:?}, {} B, {} B of them statements, {buckets} times by \
         buckets",
        world.now.since(start),
        world.traffic.bytes() - before,
        world.sum("frame_bytes_sent_statement") - rows,
    );
    assert!(buckets > 0);
}

#[test]
fn hot_key_is_conflated_and_delays_no_other_key() {
    let mut world = equal_cluster(11, lossy(0.01), 10);
    let tick = Duration::from_micros(100);
    let everywhere = |w: &World, member: &str, key: &str| (0..10).all(|n| has(w, n, member, key));
    let hot = |world: &mut World, n: u32| {
        for i in 0..n {
            for key in ["hot-a", "hot-b"] {
                world.set(0, key, &noise(i as usize, 1024), None);
            }
            world.run(tick);
        }
    };
    hot(&mut world, 5_000);
    let before = world.traffic.bytes();
    let (start, rumors) = (world.now, world.sum("rumors_started"));
    world.set(3, "fresh", b"of another member", None);
    world.set(0, "fresh", b"of the same member", None);
    let mut took = [None; 2];
    for _ in 0..200 {
        hot(&mut world, 10);
        for (i, member) in ["m3", "m0"].into_iter().enumerate() {
            if took[i].is_none() && everywhere(&world, member, "fresh") {
                took[i] = Some(world.now.since(start));
            }
        }
    }
    let seconds = world.now.since(start).as_secs_f64();
    let rate = (world.traffic.bytes() - before) as f64 / 10.0 / seconds;
    let rumors = (world.sum("rumors_started") - rumors) as f64 / seconds;
    println!(
        "two keys at 10 kHz: {rumors:.0} rumors and {rate:.0} B a second and member; fresh keys \
         in {took:?}"
    );
    assert!(took.iter().all(|t| t.is_some_and(|t| t < 100 * MS)), "{took:?}");
    // The owner set 20,000 versions of 1 KiB per second.
    assert!(rumors < 3_000.0 && rate < 10e6, "{rumors} rumors, {rate} B/s");
    world.run(SECOND);
    assert!(world.converged());
}

#[test]
fn corrupted_entry_is_fetched_again_from_its_owner() {
    let mut world = equal_cluster(14, lossy(0.0), 5);
    world.set(0, "other", b"value", None);
    world.run(5 * SECOND);
    // Before the owner sets the key, another member sends m1 a wrong value for it, and a key that
    // never existed.
    let held = world.nodes[0].engine.held_json();
    let held: serde_json::Value = held.parse().unwrap();
    let seq = held["m0"].as_u64().unwrap();
    let owner = world.nodes[0].nonce;
    let head = SegmentHead { owner, reset: false, floor: 0, from: seq, to: seq + 2, end: 0 };
    let wrong = segment(head, &[(seq + 1, "never", b"wrong"), (seq + 2, "k", b"wrong")]);
    Forger::member(&world, 3).send(&mut world, 1, &[wrong]);
    world.set(0, "k", b"overwritten", None);
    assert_eq!(world.set(0, "k", b"right", None), Some(seq + 2));
    world.run(30 * SECOND);
    // All digests are equal, although the content differs.
    assert!((1..5).all(|n| world.nodes[n].engine.digest() == world.nodes[0].engine.digest()));
    assert!(!world.converged());
    assert!(
        world.run_until(40 * 60 * SECOND, SECOND, World::converged),
        "{:?}",
        checks::difference(&world)
    );
    assert!(world.sum("content_differences") > 0 && world.sum("contents_compared") > 0);
    // Later comparisons must find no difference.
    world.run(5 * SECOND);
    let found = world.sum("content_differences");
    let compared = world.sum("contents_compared");
    world.run(30 * 60 * SECOND);
    assert_eq!(world.sum("content_differences"), found);
    assert!(world.sum("contents_compared") > compared + 5);
}

#[test]
fn content_comparison_follows_interval_and_its_change() {
    let mut world = World::new(15, lossy(0.0));
    world.base.content_interval = 10 * SECOND;
    gossip_sim::run::cluster(&mut world, 3);
    world.run(120 * SECOND);
    let compared = |w: &World| w.sum("contents_compared");
    let first = compared(&world);
    assert!(
        (24..=48).contains(&first),
        "{first} comparisons of 3 members in 120 s, at one in 10 s"
    );
    let set = |world: &mut World, interval| {
        for n in 0..3 {
            let mut settings = (*world.nodes[n].settings).clone();
            settings.content_interval = interval;
            world.call(n, |engine, now| engine.reconfigure(now, settings.into()));
        }
    };
    set(&mut world, 24 * 3600 * SECOND);
    world.run(600 * SECOND);
    assert!(compared(&world) <= first + 3, "the former interval counts on");
    let before = compared(&world);
    set(&mut world, 5 * SECOND);
    world.run(60 * SECOND);
    assert!(compared(&world) >= before + 24, "a day is waited for");
}

/// A content request is small, but its answer costs a hash of all held entries.
#[test]
fn content_requests_cost_bounded_work() {
    let mut world = equal_cluster(15, lossy(0.0), 3);
    for i in 0..10_000 {
        world.set(0, &format!("key-{i}"), &noise(i, 1024), None);
    }
    world.run(20 * SECOND);
    let answers = |w: &World| {
        w.nodes[1]
            .engine
            .metrics()
            .iter()
            .find(|m| m.name == "frames_sent_content_rows")
            .unwrap()
            .value
    };
    let before = answers(&world);
    let digest = world.nodes[1].engine.digest();
    let query = |sum| ContentQuery { digest, range: (LifeId::NONE, LifeId::MAX), sum };
    let queries: Vec<_> = (0..30).map(|wrong| raw(&Frame::Content(query(wrong)))).collect();
    Forger::member(&world, 2).send(&mut world, 1, &queries);
    let answered = answers(&world) - before;
    assert!(
        (1..8).contains(&answered),
        "{answered} of 30 questions about 10 MB were answered at once"
    );
}

/// A value ends at all members when it ends at its owner, even if it took long to arrive.
#[test]
fn time_to_live_includes_time_on_the_way() {
    let ttl = 20 * SECOND;
    let late = |world: &World, end: Time| {
        let at = &world.nodes[1].store;
        let entry = at.entry("k", world.nodes[0].nonce).expect("it has arrived");
        entry.head().expires.since(end)
    };
    // The transfer takes 5 s.
    let mut world = equal_cluster(1, Network { bandwidth: 100e3, ..Network::default() }, 3);
    let end = world.now + ttl;
    world.set(0, "k", &noise(1, 500_000), Some(ttl));
    assert!(world.run_until(ttl, 10 * MS, |w| has(w, 1, "m0", "k")));
    assert!(late(&world, end) < 50 * MS, "it is seen {:?} too long", late(&world, end));
    // The first datagram is lost. The next one follows after three round trips of 100 ms.
    let mut world =
        World::new(1, Network { latency: Latency::constant(50 * MS), ..Network::default() });
    world.base.gossip_interval = 30 * SECOND;
    gossip_sim::run::cluster(&mut world, 2);
    converge(&mut world, 1, 20 * SECOND);
    world.run(10 * SECOND);
    world.cuts.one_way(0, 1);
    let (end, repeated) = (world.now + ttl, world.sum("rumors_repeated"));
    world.set(0, "k", b"v", Some(ttl));
    world.run(MS);
    world.heal();
    assert!(world.run_until(ttl, MS, |w| has(w, 1, "m0", "k")));
    assert!(world.sum("rumors_repeated") > repeated, "it came in another way");
    assert!(late(&world, end) < 60 * MS, "it is seen {:?} too long", late(&world, end));
}
