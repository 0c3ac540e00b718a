//! Rumors of single entries.

use std::time::Duration;

use cluster_gossip::store::SetRequest;
use gossip_sim::run::{MS, SECOND, at_rest, cluster, converge, must, seeds};
use gossip_sim::world::{Network, SimNode, World};
use gossip_sim::{checks, figures};
use rand::RngExt;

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

/// Sets a value and waits until it has spread. Returns how many rumors the owner has sent.
fn hops_of_owner(world: &mut World, size: usize) -> u64 {
    let sent = |world: &World| world.nodes[0].metric("frames_sent_rumor");
    let (before, value) = (sent(world), noise(0, size));
    world.set(0, "k", &value, None);
    world.run(MS / 20);
    let hops = sent(world) - before;
    world.run(SECOND);
    hops
}

#[test]
fn quiet_owner_sends_a_small_entry_to_each_member_of_a_small_cluster() {
    for seed in seeds(2) {
        let mut world = at_rest(seed, Network::default(), 20);
        let before = world.sum("frames_sent_rumor");
        assert_eq!(hops_of_owner(&mut world, 100), 19, "seed {seed}");
        assert_eq!(world.sum("frames_sent_rumor") - before, 19, "seed {seed}");
        assert_eq!(hops_of_owner(&mut world, 1000), 19, "seed {seed}");
        world.cuts.one_way(0, 7);
        world.cuts.one_way(7, 0);
        hops_of_owner(&mut world, 100);
        world.set(0, "relayed", b"v", None);
        world.run(20 * MS);
        assert!(has(&world, 7, "m0", "relayed"), "seed {seed}");
        assert_eq!(hops_of_owner(&mut world, 100), 18, "seed {seed}: a member does not answer");
    }
}

/// The burst is too much for rumors, and its end comes after the flood has begun.
#[test]
fn short_burst_waits_for_no_long_cut_and_no_gossip_interval() {
    figures::check(3, |seed, figures| {
        let mut world = at_rest(seed, Network::default(), 5);
        let (start, owner) = (world.now, world.nodes[0].nonce);
        for n in 0..3000 {
            let value = noise(n, 100);
            let store = &world.nodes[0].store;
            store.set(world.now, &format!("k{n}"), SetRequest::bytes(&value)).unwrap();
            if n % 1000 == 999 {
                world.set(0, "wakes", &value, None);
                world.run(2 * MS);
            }
        }
        let has_all =
            |node: &SimNode| (0..3000).all(|n| node.store.entry(&format!("k{n}"), owner).is_some());
        assert!(world.run_until(SECOND, 2 * MS, |w| w.nodes.iter().all(has_all)), "seed {seed}");
        figures.below("at all", world.now.since(start), 50 * MS);
    });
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

/// Figures of values that were set one at a time.
pub(crate) struct Spreading {
    pub(crate) median: Duration,
    pub(crate) worst: Duration,
    /// Bytes sent without idle traffic, beyond one copy for each receiver, in percent.
    pub(crate) overhead: f64,
    /// The same for [`data_sent`].
    pub(crate) data_overhead: f64,
}

pub(crate) fn spread_in(world: &mut World, size: usize, paused: f64, runs: usize) -> Spreading {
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
        times.push(world.now.since(start));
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
    times.sort();
    let overhead = |bytes: f64| (bytes / (runs * (n - 1) * size) as f64 - 1.0) * 100.0;
    let data_overhead = overhead((data_sent(world) - data) as f64);
    checks::order(world).unwrap();
    Spreading {
        median: times[runs / 2],
        worst: times[runs - 1],
        overhead: overhead(bytes),
        data_overhead,
    }
}

/// Spreads `runs` values of `size` bytes among `n` members, one at a time. A share `paused` of the
/// members is stopped for a second when each value is set. Times count only the other members.
/// Traffic counts for 2 s after each set.
pub(crate) fn spread(
    seed: u64,
    n: usize,
    size: usize,
    net: Network,
    paused: f64,
    runs: usize,
) -> Spreading {
    spread_in(&mut equal_cluster(seed, net, n), size, paused, runs)
}

/// A value that waited for sync would take a gossip interval of 300 ms.
#[test]
fn rumor_passes_loss_and_stopped_members_without_sync() {
    for seed in seeds(2) {
        for (loss, paused) in [(0.0, 0.0), (0.1, 0.0), (0.0, 0.1)] {
            let f = spread(seed, 30, 1024, lossy(loss), paused, 15);
            assert!(f.median < 40 * MS, "seed {seed}, loss {loss}, {paused} stopped");
        }
    }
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

/// Each value takes another tree, and comes while the request for the last one is still open.
#[test]
fn large_values_in_quick_succession_wait_for_no_timeout() {
    for seed in seeds(3) {
        let mut world = at_rest(seed, Network::default(), 20);
        let (owner, size, count) = (world.nodes[0].nonce, 40_000, 20);
        let before = world.traffic.bytes();
        for n in 0..count {
            let (key, start) = (format!("k{n}"), world.now);
            world.set(0, &key, &noise(n, size), None);
            let has_it = |node: &SimNode| node.store.entry(&key, owner).is_some();
            assert!(world.run_until(SECOND, MS, |w| w.nodes.iter().all(has_it)), "seed {seed}");
            let took = world.now.since(start);
            assert!(took < 25 * MS, "seed {seed}: value {n} took {took:?}");
            world.run(10 * MS);
        }
        let times = (world.traffic.bytes() - before) as f64 / (19 * count * size) as f64;
        assert!(times < 1.1, "seed {seed}: {times} times the minimum");
    }
}
