//! The engine in the simulator. A failing run prints its seed. `SIM_SEED=n cargo test --test
//! sim_cluster` repeats it.

use std::time::Duration;

use gossip_sim::checks;
use gossip_sim::faults::adversary::{self, Adversary};
use gossip_sim::run::{MS, SECOND, cluster, converge, must, seeds};
use gossip_sim::world::{Latency, Network, Start, World, pool};
use rand::Rng;

#[test]
fn two_members_see_each_others_values() {
    let mut world = World::new(1, Network::default());
    cluster(&mut world, 2);
    world.set(0, "colour", b"red", None);
    world.set(1, "colour", b"blue", None);
    converge(&mut world, 1, 10 * SECOND);
    let seen = world.nodes[1].store.get(world.now, None, "colour", false);
    assert_eq!(seen.iter().map(|v| v.entry.value()).collect::<Vec<_>>(), [&b"red"[..], b"blue"]);
    must(1, checks::order(&mut world));
    assert!(world.nodes.iter().all(|n| n.store.is_synced()));
}

#[test]
fn equal_seeds_give_equal_runs() {
    let run = |seed| {
        let mut world =
            World::new(seed, Network { loss: 0.1, duplicate: 0.05, ..Network::default() });
        cluster(&mut world, 10);
        for i in 0..50 {
            let node = world.rng.random_range(0..10);
            world.set(node, &format!("k{}", i % 7), &[i], None);
            world.run(37 * MS);
        }
        (world.trace, world.traffic.datagram_bytes)
    };
    assert_eq!(run(7), run(7));
    assert_ne!(run(7), run(8));
}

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

/// Each member proves the address of each other one, which must not delay them.
#[test]
fn three_hundred_members_starting_together_agree_soon() {
    for seed in seeds(2) {
        let mut world = World::new(seed, Network::default());
        cluster(&mut world, 300);
        converge(&mut world, seed, 20 * SECOND);
        let (took, sent) = (world.seconds(), world.traffic.datagrams / 300);
        println!("seed {seed}: after {took:.1} s and {sent} datagrams a member");
        assert!(took < 5.0 && sent < 5_000, "seed {seed}");
    }
}

#[test]
fn quiet_cluster_sends_no_state() {
    let mut world = World::new(4, Network::default());
    cluster(&mut world, 20);
    for n in 0..20 {
        world.set(n, "k", &[n as u8; 100], None);
    }
    converge(&mut world, 4, 30 * SECOND);
    world.run(5 * SECOND);
    let segments = world.sum("segments_sent");
    let bytes = world.traffic.datagram_bytes;
    world.run(10 * SECOND);
    assert_eq!(world.sum("segments_sent"), segments);
    let idle = (world.traffic.datagram_bytes - bytes) / 20 / 10;
    println!("idle: {idle} B/s a member");
    assert!(idle < 300, "{idle} B/s a member while nothing happens");
}

#[test]
fn change_in_large_state_costs_little() {
    let mut world = World::new(5, Network::default());
    cluster(&mut world, 10);
    for i in 0..10_000 {
        world.set(0, &format!("key-{i}"), &[1; 64], None);
    }
    converge(&mut world, 5, 60 * SECOND);
    world.run(5 * SECOND);
    let before = world.traffic.bytes();
    world.set(0, "key-5000", &[2; 64], None);
    converge(&mut world, 5, 10 * SECOND);
    let each = (world.traffic.bytes() - before) / 10;
    println!("one change among 10,000 entries: {each} B a member");
    assert!(each < 2000, "{each} B a member");
}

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

#[test]
fn lost_acknowledgement_commits_nothing() {
    let mut world = World::new(7, Network::default());
    cluster(&mut world, 2);
    converge(&mut world, 7, 10 * SECOND);
    world.run(5 * SECOND);
    // Packets from m0 arrive, but answers of m1 do not.
    world.cuts.one_way(1, 0);
    let seq = world.set(0, "k", b"v", None).expect("it is set");
    world.run(5 * SECOND);
    let offsets: serde_json::Value = world.nodes[0].engine.offsets_json().parse().unwrap();
    assert!(offsets["m1"]["m0"].as_u64().unwrap_or(0) < seq, "{offsets}");
    world.heal();
    // Each member may count the other as dead by now. They reconnect.
    converge(&mut world, 7, 30 * SECOND);
    world.run(3 * SECOND);
    let offsets: serde_json::Value = world.nodes[0].engine.offsets_json().parse().unwrap();
    // m0 has published its topology again too, so the offset may be higher.
    assert!(offsets["m1"]["m0"].as_u64().is_some_and(|offset| offset >= seq), "{offsets}");
    must(7, checks::offsets(&world, &[0, 1], true));
}

#[test]
fn dead_member_stays_dead_and_leaver_is_left() {
    let mut world = World::new(8, Network::default());
    cluster(&mut world, 8);
    converge(&mut world, 8, 20 * SECOND);
    world.leave(3);
    let left = |world: &World| {
        world.members().iter().all(|n| {
            world.nodes[*n].store.members.by_id("m3").is_some_and(|m| m.status.word() == "left")
        })
    };
    assert!(world.run_until(10 * SECOND, 100 * MS, left));
    assert_eq!(world.nodes[3].store.leave_result(), Some(true));
    world.kill(3);
    world.run(700 * SECOND);
    assert!(world.members().iter().all(|n| world.nodes[*n].store.members.by_id("m3").is_none()));
    must(8, checks::order(&mut world));
}

#[test]
fn restart_replaces_former_life_at_any_clock() {
    let mut world = World::new(9, Network::default());
    cluster(&mut world, 5);
    world.run(5 * SECOND);
    let first = world.start("again", &[0], |_| ());
    world.set(first, "k", b"first life", None);
    converge(&mut world, 9, 20 * SECOND);
    let generation = world.nodes[0].store.members.by_id("again").unwrap().life.generation;
    world.kill(first);
    let seeds = vec![world.nodes[1].address.to_string()];
    let start = Start { id: "again".into(), seeds, back_ms: 3_600_000, ..Start::default() };
    let second = world.spawn(start, |_| ());
    world.set(second, "k", b"second life", None);
    converge(&mut world, 9, 20 * SECOND);
    assert!(world.nodes[0].store.members.by_id("again").unwrap().life.generation > generation);
    must(9, checks::order(&mut world));
}

#[test]
fn deleted_and_expired_entries_stay_gone() {
    for seed in seeds(8) {
        let mut world = World::new(
            seed,
            Network {
                loss: 0.1,
                duplicate: 0.1,
                latency: Latency::exponential(MS / 5, 20 * MS),
                ..Network::default()
            },
        );
        for i in 0..8 {
            let seeds: Vec<usize> = if i == 0 { vec![] } else { vec![0] };
            // Members collect tombstones after a second or two, so that others fall behind the
            // floor and need resets.
            world.start(&format!("m{i}"), &seeds, |s| s.tombstone_grace = 300 * MS);
        }
        converge(&mut world, seed, 60 * SECOND);
        for round in 0..20 {
            if round % 5 == 2 {
                world.partition(&[0, 1, 2]);
            }
            if round % 5 == 4 {
                world.heal();
            }
            for n in 0..8 {
                for k in 0..6 {
                    let key = format!("k{k}");
                    match world.rng.random_range(0..4) {
                        0 => _ = world.delete(n, &key),
                        1 => _ = world.set(n, &key, &[round], Some(800 * MS)),
                        _ => _ = world.set(n, &key, &[round], None),
                    }
                }
            }
            world.run(700 * MS);
            must(seed, checks::order(&mut world));
        }
        for n in 0..8 {
            for k in 0..6 {
                world.delete(n, &format!("k{k}"));
            }
        }
        world.heal();
        converge(&mut world, seed, 120 * SECOND);
        must(seed, checks::order(&mut world));
        assert!(
            world.nodes.iter().all(|n| n.store.get_prefix(world.now, None, "", true).is_empty()),
            "seed {seed}"
        );
        assert!(world.sum("resets_received") > 0, "seed {seed}: nobody fell behind a floor");
    }
}

/// Runs the adversarial scenario with `count` seeds. `SIM_SEEDS` changes the number, and `SIM_SEED`
/// selects a single one.
fn adversary(count: u64, how: impl Fn(u64) -> Adversary + Sync) {
    let (first, count) = match std::env::var("SIM_SEED") {
        Ok(seed) => (seed.parse().expect("SIM_SEED is a number"), 1),
        Err(_) => (
            0,
            std::env::var("SIM_SEEDS").map_or(count, |n| n.parse().expect("SIM_SEEDS is a number")),
        ),
    };
    let outcome = pool::seeds(first, count, 8, None, |seed| adversary::run(seed, &how(seed)));
    for failure in &outcome.failures {
        println!(
            "seed {}: {}\nrepeat with: {}",
            failure.seed,
            failure.why,
            how(failure.seed).command(failure.seed)
        );
    }
    let drawn: usize = outcome.done.iter().flat_map(|(_, r)| r.faults.values()).sum();
    let least = outcome.done.iter().map(|(_, r)| r.faults.values().sum::<usize>()).min();
    let slowest = outcome.done.iter().map(|(_, r)| r.agreed_after).max();
    println!(
        "{} seeds: {drawn} faults, at least {least:?} a seed; all agreed {slowest:?} after the \
         last",
        outcome.done.len()
    );
    assert!(
        outcome.failures.is_empty(),
        "{} seeds failed; their repeating commands are above",
        outcome.failures.len()
    );
    // A run of only some kinds of fault may not reach 200.
    assert!(least >= Some(if how(first).only.is_empty() { 200 } else { 1 }), "{least:?} faults");
}

#[test]
fn adversary_with_20_members_ends_in_agreement() {
    adversary(256, |seed| Adversary::default().odd_sealed(seed));
}

/// Few seeds, because each costs more than ten with 20 members. `make sim-soak MEMBERS=100` runs
/// more.
#[test]
fn adversary_with_100_members_ends_in_agreement() {
    let how = Adversary { members: 100, ..Adversary::default() };
    adversary(8, |seed| how.clone().odd_sealed(seed));
}

#[test]
fn adversary_with_drawn_settings_ends_in_agreement() {
    adversary(64, |seed| Adversary::default().swarm(seed));
}

#[test]
fn engine_invariants_hold_after_each_step() {
    adversary(8, |seed| Adversary { invariants: true, ..Adversary::default().swarm(seed) });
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
