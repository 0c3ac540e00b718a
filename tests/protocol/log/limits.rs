//! Entries above the limits of a receiver.

use cluster_gossip::config::settings::Settings;
use cluster_gossip::error::Status;
use cluster_gossip::model::event::kind;
use cluster_gossip::model::keys::key;
use cluster_gossip::store::SetRequest;
use gossip_sim::checks;
use gossip_sim::run::{MS, SECOND, at_rest, cluster, converge, must, seeds};
use gossip_sim::world::{Network, World};
use rand::RngExt;

use crate::helpers::{beat, listen, settled, taken};

#[test]
fn refused_entries_give_one_log_line_and_all_events() {
    let mut world = at_rest(1, Network::default(), 1);
    let strict = world.start("strict", &[0], |s| s.max_value_size = 100);
    converge(&mut world, 1, 10 * SECOND);
    let queues = [kind::LOG, kind::ENTRY_REFUSED].map(|what| listen(&world, strict, what));
    for i in 0..20 {
        world.set(0, &format!("k{i}"), &[0; 900], None);
        world.run(100 * MS);
    }
    assert_eq!(queues.map(|queue| taken(&world, &queue).len()), [1, 20]);
}

#[test]
fn reserved_keys_do_not_count_against_host_limits() {
    let mut world = World::new(1, Network::default());
    for i in 0..3 {
        let seeds: Vec<usize> = if i == 0 { vec![] } else { vec![0] };
        world.start(&format!("m{i}"), &seeds, |s| {
            (s.max_keys_per_member, s.max_state_size_per_member, s.max_value_size) = (1, 1024, 1);
        });
    }
    assert!(world.run_until(20 * SECOND, 100 * MS, World::converged));
    world.run(5 * SECOND);
    world.call(2, |engine, now| engine.ban(now, "x")).unwrap();
    beat(&mut world, 1);
    assert!(world.set(2, "a", b"1", None).is_some(), "the only key that this host may have");
    assert_eq!(
        world.nodes[2].store.set(world.now, "b", SetRequest::bytes(b"1")).unwrap_err().status(),
        Status::Limit
    );
    assert_eq!(
        world.nodes[2].store.set(world.now, "a", SetRequest::bytes(b"12")).unwrap_err().status(),
        Status::ValueTooLarge
    );
    world.run(5 * SECOND);
    for at in 0..3 {
        for key in ["a", key::TOPOLOGY, key::HEARTBEAT, key::BANNED] {
            let held = world.nodes[at].store.get(world.now, Some("m2"), key, false).len();
            assert_eq!(held, 1, "{key} at m{at}");
        }
    }
    assert_eq!(world.sum("entries_refused"), 0);
}

/// A value above a receiver's limit becomes a stub there and does not delay other entries.
#[test]
fn members_with_different_limits_agree_on_the_rest() {
    for seed in seeds(4) {
        let mut world = World::new(seed, Network { loss: 0.05, ..Network::default() });
        world.oracle.limits_differ = true;
        for i in 0..10 {
            let seeds: Vec<usize> = if i == 0 { vec![] } else { vec![0] };
            world.start(&format!("m{i}"), &seeds, |s| {
                s.max_value_size = if i % 2 == 0 { 1000 } else { 16 << 20 }
            });
        }
        world.run(10 * SECOND);
        world.set(1, "before", b"b", None);
        world.set(1, "large", &[1; 5000], None);
        world.set(1, "after", b"a", None);
        let small = |w: &World, n: usize, key: &str| {
            !w.nodes[n].store.get(w.now, Some("m1"), key, false).is_empty()
        };
        let all = |w: &World| {
            (0..10).all(|n| {
                small(w, n, "before")
                    && small(w, n, "after")
                    && small(w, n, "large") == (n % 2 == 1)
            })
        };
        let done = world.run_until(30 * SECOND, 100 * MS, all);
        must(
            seed,
            if done { Ok(()) } else { Err("a value too large for some blocks others".into()) },
        );
        must(seed, checks::order(&mut world));
    }
}

/// A member that refused a value cannot pass it on. The others must request it from its owner
/// instead of waiting for a chance exchange with it.
#[test]
fn value_refused_by_most_is_fetched_from_owner() {
    for seed in seeds(4) {
        let mut world = World::new(seed, Network { loss: 0.02, ..Network::default() });
        world.base.max_value_size = 1000;
        world.oracle.limits_differ = true;
        cluster(&mut world, 59);
        let owner = world.start("owner", &[0], |s| s.max_value_size = 16 << 20);
        world.run(15 * SECOND);
        let equal =
            |w: &World| w.nodes.iter().all(|n| n.engine.digest() == w.nodes[0].engine.digest());
        assert!(world.run_until(30 * SECOND, 100 * MS, equal), "seed {seed}");
        world.set(owner, "large", &[1; 5000], None);
        assert!(
            world.run_until(5 * SECOND, 100 * MS, equal),
            "seed {seed}: some wait for a value that others refused"
        );
        for (id, limit) in [("late", 1000), ("late-large", 16 << 20)] {
            let late = world.start(id, &[7], |s| s.max_value_size = limit);
            assert!(
                world.run_until(10 * SECOND, 100 * MS, equal),
                "seed {seed}: {id} does not get on"
            );
            let has =
                !world.nodes[late].store.get(world.now, Some("owner"), "large", false).is_empty();
            assert_eq!(has, limit > 5000, "seed {seed}: {id}");
        }
        must(seed, checks::order(&mut world));
    }
}

/// A value far above a receiver's limit arrives in one message with other entries. The receiver
/// must still read these.
#[test]
fn oversized_value_of_megabytes_becomes_stub() {
    let seed = 1;
    let mut world = World::new(seed, Network { loss: 0.02, ..Network::default() });
    cluster(&mut world, 1);
    world.base.max_value_size = 1000;
    world.oracle.limits_differ = true;
    let start = |world: &mut World, id: &str| world.start(id, &[0], |_| ());
    start(&mut world, "m1");
    start(&mut world, "m2");
    world.run(10 * SECOND);
    let noise: Vec<u8> = (0..12 << 20).map(|_| world.rng.random()).collect();
    for value in [&noise[..], &[7; 4 << 20]] {
        world.set(0, "before", b"b", None);
        world.set(0, "large", value, None);
        for i in 0..100 {
            world.set(0, &format!("after{i}"), &[1; 900], None);
        }
        let late = format!("late{}", value.len());
        start(&mut world, &late);
        let equal =
            |w: &World| w.nodes.iter().all(|n| n.engine.digest() == w.nodes[0].engine.digest());
        assert!(
            world.run_until(10 * SECOND, 100 * MS, equal),
            "what is too large holds up the rest"
        );
        for node in &world.nodes[1..] {
            assert_eq!(node.store.get_prefix(world.now, Some("m0"), "", false).len(), 101);
        }
        must(seed, checks::order(&mut world));
    }
}

/// A value that a receiver never reads must not be sent to it for ever, neither by its owner nor by
/// others.
#[test]
fn value_too_large_to_read_is_not_repeated() {
    let mut world = World::new(1, Network::default());
    world.oracle.limits_differ = true;
    let large = |s: &mut Settings| {
        (s.max_value_size, s.max_state_size_per_member) = (80 << 20, 200 << 20);
    };
    world.start("m0", &[], large);
    world.start("m1", &[0], large);
    world.start("m2", &[0], |_| ());
    converge(&mut world, 1, 20 * SECOND);
    world.set(0, "large", &vec![7; 64 << 20], None);
    world.set(0, "after", b"v", None);
    let equal = |w: &World| w.nodes.iter().all(|n| n.engine.digest() == w.nodes[0].engine.digest());
    assert!(world.run_until(30 * SECOND, 100 * MS, equal), "m2 waits for the value");
    world.start("late", &[1], |_| ());
    assert!(world.run_until(30 * SECOND, 100 * MS, equal), "a newcomer waits for the value");
    world.run(SECOND);
    let before = world.traffic.bytes();
    world.run(20 * SECOND);
    let sent = world.traffic.bytes() - before;
    assert!(sent < 1 << 20, "{sent} bytes in 20 s");
    must(1, checks::order(&mut world));
}

/// Keys above a receiver's limit become stubs there. After the owner deletes keys, the receiver
/// accepts new ones.
#[test]
fn member_with_lower_key_limit_agrees_on_the_rest() {
    for seed in seeds(4) {
        let mut world = World::new(seed, Network { loss: 0.05, ..Network::default() });
        for i in 0..6 {
            let seeds: Vec<usize> = if i == 0 { vec![] } else { vec![0] };
            world.start(&format!("m{i}"), &seeds, |s| {
                s.max_keys_per_member = if i == 5 { 5 } else { 1000 }
            });
        }
        world.run(10 * SECOND);
        for k in 0..50 {
            world.set(1, &format!("k{k}"), &[1; 10], None);
            world.run(10 * MS);
        }
        let keys =
            |w: &World, n: usize| w.nodes[n].store.get_prefix(w.now, Some("m1"), "k", false).len();
        let all = |w: &World| (0..5).all(|n| keys(w, n) == 50);
        assert!(world.run_until(10 * SECOND, 100 * MS, all), "seed {seed}");
        assert!((1..=10).contains(&keys(&world, 5)), "seed {seed}: {} keys", keys(&world, 5));
        assert!(world.nodes[5].metric("entries_refused") > 0, "seed {seed}");
        must(seed, checks::sizes(&world));
        for k in 0..50 {
            world.delete(1, &format!("k{k}"));
        }
        world.run(5 * SECOND);
        world.set(1, "k0", b"again", None);
        converge(&mut world, seed, 10 * SECOND);
        settled(&mut world, seed);
    }
}
