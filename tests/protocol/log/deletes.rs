//! Deletes, expiry, and resets after tombstones were collected.

use cluster_gossip::store::SetRequest;
use cluster_gossip::time::Time;
use cluster_gossip::wire::segment::SegmentHead;
use gossip_sim::checks;
use gossip_sim::faults::forge::{Forger, segment};
use gossip_sim::run::{MS, SECOND, cluster, converge, must, seeds};
use gossip_sim::world::{Latency, Network, World};
use rand::RngExt;

use crate::helpers::{equal_cluster, has, noise, settled};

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

/// The owner keeps deleting keys, so its floor rises while a newcomer receives all of its entries.
#[test]
fn newcomer_gets_all_while_keys_are_deleted() {
    let seed = 1;
    let mut world = World::new(seed, Network { bandwidth: 2e6, ..Network::default() });
    world.base.tombstone_grace = 40 * SECOND;
    cluster(&mut world, 3);
    for i in 0..6_000u32 {
        let value: Vec<u8> = (0..1000).map(|_| world.rng.random()).collect();
        world.set(0, &format!("key-{i}"), &value, None);
    }
    let sessions = |world: &mut World, range: std::ops::Range<u32>| {
        for i in range {
            world.set(0, &format!("session-{i}"), b"s", None);
            world.delete(0, &format!("session-{}", i.saturating_sub(1)));
            world.run(250 * MS);
        }
    };
    sessions(&mut world, 0..240);
    let before = world.sum("tombstone_collections");
    let late = world.start("late", &[1], |_| ());
    // The transfer takes 3 s, and may restart once.
    sessions(&mut world, 240..280);
    assert!(world.sum("tombstone_collections") > before, "the floor did not rise");
    assert_eq!(
        world.nodes[late].store.get_prefix(world.now, Some("m0"), "key-", true).len(),
        6_000
    );
    assert!(world.nodes[late].store.is_synced());
    converge(&mut world, seed, 10 * SECOND);
    settled(&mut world, seed);
}

/// A member that was away while tombstones were collected receives all entries again, in pieces. If
/// the new version of a key is in a later piece, no event may report the key as deleted before.
#[test]
fn key_overwritten_during_absence_is_not_reported_deleted() {
    for seed in seeds(10) {
        let net =
            Network { latency: Latency::uniform(MS, 100 * MS), loss: 0.05, ..Network::default() };
        let mut world = World::new(seed, net);
        world.base.tombstone_grace = SECOND;
        cluster(&mut world, 5);
        world.set(0, "stays", b"once", None);
        world.set(0, "goes", b"once", None);
        converge(&mut world, seed, 10 * SECOND);
        world.partition(&[4]);
        world.delete(0, "goes");
        world.run(5 * SECOND);
        assert!(world.nodes[0].metric("tombstone_collections") > 0, "the floor did not rise");
        for i in 0..3 + 2 * seed {
            let value: Vec<u8> = (0..1100).map(|_| world.rng.random()).collect();
            world.set(0, &format!("k{i}"), &value, None);
        }
        world.set(0, "stays", b"again", None);
        world.run(SECOND);
        world.heal();
        // Check every millisecond, so that no event is conflated with a later one.
        for _ in 0..20_000 {
            world.run(MS);
            must(seed, checks::order(&mut world));
        }
        converge(&mut world, seed, 20 * SECOND);
        assert!(world.nodes[4].metric("resets_received") > 0, "there was no reset");
        settled(&mut world, seed);
    }
}

/// A member in a reset and a member behind the same floor cannot help each other. They must not
/// keep exchanging segments.
#[test]
fn reset_is_not_served_by_member_behind_floor() {
    let seed = 1;
    let mut world = World::new(seed, Network { bandwidth: 2e6, ..Network::default() });
    world.base.tombstone_grace = SECOND;
    cluster(&mut world, 2);
    let (owner, behind) = (0, 1);
    for i in 0..80 {
        world.set(owner, &format!("first{i}"), &[1; 40], None);
    }
    converge(&mut world, seed, 10 * SECOND);
    // m1 misses all later writes and the delete after them.
    let cut = |world: &mut World, a: usize, b: usize| {
        world.cuts.one_way(a, b);
        world.cuts.one_way(b, a);
    };
    cut(&mut world, owner, behind);
    for i in 0..4_000u32 {
        let value: Vec<u8> = (0..1000).map(|_| world.rng.random()).collect();
        world.set(owner, &format!("later{i}"), &value, None);
    }
    world.set(owner, "over", b"", None);
    // Between two flushes of the write backlog, the key would leave no tombstone.
    world.run(200 * MS);
    world.delete(owner, "over");
    world.run(2500 * MS);
    assert!(world.nodes[owner].metric("tombstone_collections") > 0);
    // The newcomer gets the first message of the reset. After that, it can reach only the member
    // behind the floor.
    let late = world.start("late", &[owner, behind], |_| ());
    let began =
        |w: &World| !w.nodes[late].store.get(w.now, Some("m0"), "later500", true).is_empty();
    assert!(world.run_until(20 * SECOND, MS, began), "the reset has not begun");
    cut(&mut world, owner, late);
    let before = world.sum("segments_sent");
    world.run(20 * SECOND);
    let sent = world.sum("segments_sent") - before;
    assert!(sent < 100, "{sent} segments were sent to one that can not use them");
    world.heal();
    converge(&mut world, seed, 60 * SECOND);
    settled(&mut world, seed);
}

#[test]
fn late_copy_does_not_restore_an_entry_whose_tombstone_was_collected() {
    let mut world = World::new(0, Network::default());
    world.base.tombstone_grace = 300 * MS;
    cluster(&mut world, 3);
    let seq = world.set(0, "gone", b"v", None).unwrap();
    converge(&mut world, 0, 10 * SECOND);
    world.delete(0, "gone");
    world.run(10 * SECOND);
    let owner = world.nodes[0].nonce;
    assert!(world.nodes[1].store.entry("gone", owner).is_none(), "the tombstone remains");
    let head = SegmentHead { owner, reset: false, floor: 0, from: seq - 1, to: seq, end: 0 };
    Forger::member(&world, 2).send(&mut world, 1, &[segment(head, &[(seq, "gone", b"v")])]);
    world.run(10 * MS);
    assert!(world.nodes[1].store.entry("gone", owner).is_none());
}

/// Members fall behind the floor of an owner that then rewrites its keys faster than they receive
/// them. They must drop the deleted key meanwhile, and no other.
#[test]
fn reset_under_overload_deletes_only_deleted_keys() {
    const KEYS: usize = 1_000;
    // Several times the size of a reset's message.
    let values: Vec<_> = (0..KEYS).map(|n| noise(n, 4_000)).collect();
    for seed in seeds(4) {
        let network = Network { bandwidth: 4e6, shared: true, ..Network::default() };
        let mut world = World::new(seed, network);
        (world.events, world.base.tombstone_grace) = (0, 300 * MS);
        cluster(&mut world, 2 + seed as usize % 4);
        let (writer, owner) = (world.nodes[0].store.clone(), world.nodes[0].nonce);
        let write = |world: &mut World, n: usize| {
            let (key, value) = (format!("key{}", n % KEYS), &values[n % KEYS]);
            writer.set(world.now, &key, SetRequest::bytes(value)).unwrap();
        };
        (0..KEYS).for_each(|n| write(&mut world, n));
        world.set(0, "deleted", b"v", None);
        world.run(10 * SECOND);
        converge(&mut world, seed, 60 * SECOND);
        let readers = 1..world.nodes.len();
        readers.clone().for_each(|reader| world.cuts.one_way(0, reader));
        world.delete(0, "deleted");
        let is_collected = |_: &World| writer.entry("deleted", owner).is_none();
        assert!(world.run_until(2 * SECOND, 10 * MS, is_collected), "seed {seed}");
        (0..KEYS).for_each(|n| write(&mut world, n));
        readers.clone().for_each(|reader| world.slow(reader, MS / 2));
        world.heal();
        for turn in 0..1_000 {
            (turn * 50..(turn + 1) * 50).for_each(|n| write(&mut world, n));
            world.set(0, "turn", b"v", None);
            world.run(10 * MS);
            for reader in readers.clone() {
                let store = &world.nodes[reader].store;
                let mut sample = (turn % 50..KEYS).step_by(50).map(|n| format!("key{n}"));
                let lost = sample.find(|key| store.entry(key, owner).is_none());
                assert_eq!(lost, None, "seed {seed}: member {reader} in turn {turn}");
            }
        }
        assert!(world.sum("resets_received") > 0, "seed {seed}: nobody fell behind the floor");
        for reader in readers {
            assert!(!has(&world, reader, "m0", "deleted"), "seed {seed}: member {reader}");
        }
    }
}
