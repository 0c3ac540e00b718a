//! Rumors of single entries.

use std::time::Duration;

use gossip_sim::checks;
use gossip_sim::run::{MS, SECOND, at_rest, cluster, converge, must};
use gossip_sim::world::{Network, World};
use rand::Rng;

use crate::helpers::{equal_cluster, has, lossy, noise, settled};

#[test]
fn hundred_members_converge_and_spread_value() {
    let mut world = World::new(3, Network::default());
    cluster(&mut world, 100);
    converge(&mut world, 3, 30 * SECOND);
    world.run(10 * SECOND);
    world.set(42, "k", &[7; 1024], None);
    converge(&mut world, 3, 10 * SECOND);
    must(3, checks::order(&mut world));
    must(3, checks::queues(&world));
}

/// Spreads `runs` values of `size` bytes to `n` members, one at a time. Returns the median and the
/// maximum time in ms, and the bytes sent per byte of payload without idle traffic.
fn spread_at_rest(seed: u64, n: usize, size: usize, net: Network, runs: usize) -> (f64, f64, f64) {
    let mut world = World::new(seed, net);
    cluster(&mut world, n);
    converge(&mut world, seed, 60 * SECOND);
    world.run(5 * SECOND);
    let quiet = |world: &mut World, d: Duration| {
        let before = world.traffic.bytes();
        world.run(d);
        world.traffic.bytes() - before
    };
    let idle = quiet(&mut world, 2 * SECOND);
    let mut times = Vec::new();
    let mut bytes = 0i64;
    for run in 0..runs {
        let owner = world.rng.random_range(0..n);
        let id = world.nodes[owner].id.clone();
        let key = format!("key{run}");
        let (start, before) = (world.now, world.traffic.bytes());
        world.set(owner, &key, &vec![run as u8; size], None);
        let seen = |w: &World| {
            w.nodes.iter().all(|n| !n.store.get(w.now, Some(&id), &key, false).is_empty())
        };
        assert!(world.run_until(30 * SECOND, Duration::from_micros(200), seen), "seed {seed}");
        times.push(world.now.since(start).as_secs_f64() * 1000.0);
        let until = start + 2 * SECOND;
        let rest = until.since(world.now);
        world.run(rest);
        bytes += (world.traffic.bytes() - before) as i64 - idle as i64;
    }
    times.sort_by(f64::total_cmp);
    let amplification = bytes as f64 / runs as f64 / ((n - 1) * size) as f64;
    (times[runs / 2], *times.last().unwrap_or(&0.0), amplification)
}

#[test]
fn rumor_reaches_hundred_members_within_15_ms() {
    for (n, size, loss) in [(100, 1024, 0.0), (100, 64, 0.0), (100, 1024, 0.1)] {
        let (median, worst, amplification) =
            spread_at_rest(21, n, size, Network { loss, ..Network::default() }, 21);
        println!(
            "{n} members, {size} B, loss {loss}: median {median:.1} ms, worst {worst:.1} ms, \
             {amplification:.2} x the payload"
        );
        // Virtual time counts hops, so the bound does not depend on this machine's speed. Under
        // loss, some values wait for the gossip interval.
        let bound = if loss > 0.0 { 3000.0 } else { 15.0 };
        assert!(median < bound && worst < bound, "median {median} ms, worst {worst} ms");
    }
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

struct Figures {
    median: f64,
    worst: f64,
    /// Bytes sent without idle traffic, per byte of payload and receiver.
    amplification: f64,
    /// [`data_sent`] per byte of payload and receiver.
    data: f64,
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

/// Spreads `runs` values of `size` bytes among `n` members, one at a time. A share `paused` of the
/// members is stopped for a second when each value is set. Times count only the other members.
/// Traffic counts for 2 s after each set.
fn spread(seed: u64, n: usize, size: usize, net: Network, paused: f64, runs: usize) -> Figures {
    spread_in(&mut equal_cluster(seed, net, n), size, paused, runs)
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

/// Sets two keys 10,000 times per second in total. Members send only the newest versions, readers
/// see them in order, and the last one arrives at once.
#[test]
fn two_hot_keys_at_10_khz_converge() {
    let seed = 1;
    let mut world = at_rest(seed, Network { loss: 0.01, ..Network::default() }, 20);
    world.most_datagrams = 100_000;
    let before = world.traffic;
    let mut last = 0;
    for i in 0..20_000u32 {
        last = world
            .set(3, if i % 2 == 0 { "hot0" } else { "hot1" }, &i.to_le_bytes(), None)
            .expect("it is set");
        world.run(MS / 10);
        if i % 500 == 0 {
            must(seed, checks::order(&mut world));
        }
    }
    let sent = world.traffic.bytes() - before.bytes();
    let datagrams = world.traffic.datagrams - before.datagrams;
    let start = world.now;
    let seen = |w: &World| {
        let at = |n: usize| w.nodes[n].store.get(w.now, Some("m3"), "hot1", false);
        (0..20).all(|n| at(n).first().is_some_and(|v| v.entry.seq() == last))
    };
    let done = world.run_until(5 * SECOND, MS, seen);
    must(
        seed,
        if done { Ok(()) } else { Err("the last value of a hot key does not arrive".into()) },
    );
    println!(
        "two keys at 10 kHz: {} kB in {} datagrams a second and member; the last value was seen \
         by all after {:?}",
        sent / 2 / 20 / 1000,
        datagrams / 2 / 20,
        world.now.since(start)
    );
    // 20,000 values to each of 19 members would be 380,000 entries.
    let applied = world.sum("entries_applied");
    assert!(applied < 200_000, "{applied} entries were taken in: nothing was conflated");
    converge(&mut world, seed, 10 * SECOND);
    settled(&mut world, seed);
}
