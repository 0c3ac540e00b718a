//! Proofs of writes that are replaced, refused or hidden. The world checks each proof when it is
//! given.

use std::time::Duration;

use cluster_gossip::engine::Outcome;
use cluster_gossip::error::Status;
use cluster_gossip::model::Holders;
use gossip_sim::checks;
use gossip_sim::checks::journals::JOURNAL;
use gossip_sim::checks::proofs::Written;
use gossip_sim::run::{MS, SECOND, at_rest, converge, must, seeds};
use gossip_sim::world::{Latency, Network, World};

use crate::helpers::{forgotten, has, lossy, noise};

fn set(world: &mut World, key: &str, value: &[u8]) -> Written {
    Written::Key(key.to_owned(), world.set(0, key, value, None).expect("it runs"))
}

fn delete(world: &mut World, key: &str) -> Written {
    let last = world.nodes[0].store.last_seq();
    assert!(world.delete(0, key));
    Written::Key(key.to_owned(), last + 1)
}

/// Runs until a wait has ended. Returns its error.
fn ended(world: &mut World, seed: u64, outcome: &Outcome) -> Option<(Status, String)> {
    let has_ended = world.run_until(60 * SECOND, MS, |_| outcome.get().is_some());
    must(seed, world.violations.first().cloned().map_or(Ok(()), Err));
    assert!(has_ended, "seed {seed}: the wait does not end");
    outcome.get().cloned().flatten()
}

fn prove(world: &mut World, seed: u64, written: Written, holders: Holders) {
    let outcome = world.wait_held(0, written, holders);
    assert_eq!(ended(world, seed, &outcome), None, "seed {seed}");
}

/// Sets entries that take a while to arrive.
fn bulk(world: &mut World, round: usize) {
    (0..300).for_each(|n| _ = set(world, &format!("bulk{n}"), &noise(round + n, 3000)));
}

#[test]
fn version_that_a_large_one_replaces_is_proven_by_that_one() {
    for (seed, is_replaced_first) in seeds(4).into_iter().flat_map(|s| [(s, true), (s, false)]) {
        let mut world = at_rest(seed, Network::default(), 3);
        set(&mut world, "k", b"old");
        world.run(SECOND);
        world.net.loss = 1.0;
        bulk(&mut world, 0);
        let written = set(&mut world, "k", b"new");
        let wait = |world: &mut World| world.wait_held(0, written.clone(), Holders::All);
        let early = (!is_replaced_first).then(|| wait(&mut world));
        set(&mut world, "k", &noise(1, 900_000));
        let outcome = early.unwrap_or_else(|| wait(&mut world));
        world.net.loss = 0.0;
        assert_eq!(ended(&mut world, seed, &outcome), None);
    }
}

/// Its successors arrive above a missing number, so that the member shows neither for a moment.
#[test]
fn member_stays_a_holder_of_an_entry_that_its_journal_cuts_off() {
    for seed in seeds(2) {
        let mut world = at_rest(seed, Network::default(), 3);
        world.partition(&[1]);
        let written = Written::Appended(world.append(0, 1, 8).expect("it runs"));
        let outcome = world.wait_held(0, written, Holders::All);
        world.run(100 * MS);
        world.net.loss = 1.0;
        set(&mut world, "missing", b"v");
        // At once, because a later write would wait for the retransmission.
        world.net.loss = 0.0;
        world.append(0, 1, 8);
        let is_empty =
            |w: &World| w.nodes[2].store.read_journal(w.now, "m0", JOURNAL, 0, 9).is_empty();
        assert!(world.run_until(SECOND, MS / 10, |w| is_empty(w)), "seed {seed}");
        world.pause(2, 10 * SECOND);
        world.heal();
        assert_eq!(ended(&mut world, seed, &outcome), None, "seed {seed}");
        assert!(is_empty(&world), "seed {seed}");
    }
}

/// The newcomer is behind the floor if the tombstones are collected.
#[test]
fn member_that_catches_up_holds_no_empty_place() {
    for (seed, grace) in seeds(3).into_iter().flat_map(|s| [(s, SECOND), (s, 3600 * SECOND)]) {
        let mut world = World::new(seed, Network::default());
        world.base.tombstone_grace = grace;
        world.start("m0", &[], |_| ());
        let written = set(&mut world, "k", b"new");
        set(&mut world, "gone", b"v");
        delete(&mut world, "gone");
        bulk(&mut world, 0);
        set(&mut world, "k", b"newer");
        world.run(3 * SECOND);
        world.start("m1", &[0], |_| ());
        prove(&mut world, seed, written, Holders::Count(2));
    }
}

#[test]
fn delete_is_proven_after_its_tombstone_is_collected_or_replaced() {
    for (seed, is_set_again) in seeds(3).into_iter().flat_map(|s| [(s, true), (s, false)]) {
        let mut world = World::new(seed, Network::default());
        world.base.tombstone_grace = SECOND;
        world.start("m0", &[], |_| ());
        world.start("m1", &[0], |_| ());
        set(&mut world, "k", b"old");
        converge(&mut world, seed, 10 * SECOND);
        world.partition(&[1]);
        let written = delete(&mut world, "k");
        bulk(&mut world, 0);
        if is_set_again {
            set(&mut world, "k", b"again");
        }
        world.run(3 * SECOND);
        world.heal();
        prove(&mut world, seed, written, Holders::Count(2));
    }
}

/// The key changes many times in each round trip, so that no member ever has its latest version.
#[test]
fn wait_on_a_busy_key_ends_and_delays_it_little() {
    for (seed, members) in seeds(3).into_iter().flat_map(|s| [(s, 2), (s, 9)]) {
        let latency = Latency::exponential(5 * MS, 6 * MS);
        let mut world = at_rest(seed, Network { latency, ..lossy(0.02) }, members);
        let written = set(&mut world, "k", b"first");
        set(&mut world, "k", b"second");
        let outcome = world.wait_held(0, written, Holders::All);
        let mut steps = 0;
        while outcome.get().is_none() {
            set(&mut world, "k", b"next");
            world.run(MS / 2);
            steps += 1;
            assert!(steps < 6000, "seed {seed}: no proof in 3 s");
        }
        assert_eq!(ended(&mut world, seed, &outcome), None);
        converge(&mut world, seed, 2 * SECOND);
    }
}

#[test]
fn wait_that_cannot_end_keeps_no_write_back() {
    let mut world = at_rest(1, Network::default(), 4);
    let written = set(&mut world, "k", b"first");
    set(&mut world, "k", b"second");
    world.pause(3, 10 * SECOND);
    world.wait_held(0, written, Holders::Count(4));
    for step in 0..2500 {
        set(&mut world, "k", b"next");
        world.run(2 * MS);
        let entry = world.nodes[1].store.entry("k", world.nodes[0].nonce);
        let age = entry.map_or(step * 2 * MS, |entry| world.now.since(entry.head().written()));
        assert!(age < 1200 * MS, "the key is {age:?} behind");
    }
    world.end_waits(Duration::ZERO);
    converge(&mut world, 1, 20 * SECOND);
}

#[test]
fn member_that_refuses_the_entry_is_no_holder() {
    // In the larger cluster the entry reaches it through others.
    for (seed, members) in seeds(3).into_iter().flat_map(|s| [(s, 2), (s, 20)]) {
        let mut world = at_rest(seed, Network::default(), members);
        world.start("small", &[0], |settings| settings.max_value_size = 100);
        world.run(5 * SECOND);
        let replaced = set(&mut world, "k", b"fits");
        let refused = set(&mut world, "k", &[1; 200]);
        // The first waits meet acknowledgements, the later ones equal digests.
        for _ in 0..2 {
            for written in [&refused, &replaced] {
                let outcome = world.wait_held(0, written.clone(), Holders::All);
                world.run(5 * SECOND);
                // It may have held the replaced version for a moment.
                let Some((status, text)) = ended(&mut world, seed, &outcome) else { continue };
                assert!(status == Status::Limit && text.contains("small"), "{text}");
            }
            world.run(70 * SECOND);
        }
        prove(&mut world, seed, refused.clone(), Holders::Majority);
        prove(&mut world, seed, refused.clone(), Holders::Count(members));
        let other = set(&mut world, "other", b"fits");
        prove(&mut world, seed, other, Holders::All);
        set(&mut world, "k", b"fits again");
        prove(&mut world, seed, refused, Holders::All);
    }
}

/// A member that has removed the owner hides its entries until all of them have arrived again.
#[test]
fn hidden_entry_of_an_owner_that_returns_is_not_held() {
    for seed in seeds(3) {
        let mut world = forgotten(seed, 2);
        world.heal();
        let written = set(&mut world, "k", b"v");
        bulk(&mut world, 0);
        converge(&mut world, seed, 120 * SECOND);
        world.partition(&[1]);
        world.run(60 * SECOND);
        assert!(!has(&world, 1, "m0", "k"));
        world.heal();
        prove(&mut world, seed, written.clone(), Holders::Count(2));
        world.run(5 * SECOND);
        let outcome = world.wait_held(0, written, Holders::All);
        assert_eq!(outcome.get(), Some(&None), "seed {seed}: it needs no query any more");
    }
}

#[test]
fn proof_of_a_former_life_does_not_count_for_the_next() {
    let mut world = at_rest(1, Network::default(), 3);
    world.pause(2, 5 * SECOND);
    bulk(&mut world, 0);
    let written = set(&mut world, "k", b"v");
    let outcome = world.wait_held(0, written, Holders::Members(vec!["m1".into(), "m2".into()]));
    world.run(4900 * MS);
    world.kill(1);
    world.net.bandwidth = 1e6;
    world.start("m1", &[0], |_| ());
    assert_eq!(ended(&mut world, 1, &outcome), None);
}

#[test]
fn acknowledgment_does_not_survive_a_second_process_with_the_writers_id() {
    for seed in seeds(3) {
        let mut world = at_rest(seed, Network::default(), 2);
        let written = set(&mut world, "k", b"v");
        prove(&mut world, seed, written.clone(), Holders::All);
        let generation = |w: &World| w.nodes[0].store.members.by_id("m0").unwrap().life.generation;
        let first = generation(&world);
        world.partition(&[0]);
        let twin = world.start("m0", &[1], |_| ());
        world.run(200 * MS);
        world.leave(twin);
        world.run(500 * MS);
        world.heal();
        assert!(world.run_until(20 * SECOND, MS / 100, |w| generation(w) > first), "seed {seed}");
        prove(&mut world, seed, written, Holders::All);
    }
}

#[test]
fn appended_entry_is_held_when_readers_get_it() {
    for seed in seeds(8) {
        let mut world = at_rest(seed, lossy(0.2), 3);
        for keep in [100, 1, 100, 2] {
            world.append(0, keep, 20_000);
            let position = world.append(0, keep, 8).expect("it runs");
            world.append(0, keep, 20_000);
            prove(&mut world, seed, Written::Appended(position), Holders::All);
        }
        let seq = world.nodes[0].store.delete_journal(world.now, JOURNAL).expect("there is one");
        let next = world.append(0, 100, 20_000).expect("it runs");
        let (outcome, wanted) = (Outcome::default(), (seq, Holders::Count(3)));
        let added =
            world.call(0, |engine, now| engine.add_delivery(now, 1, wanted, outcome.clone()));
        assert_eq!((added.ok(), ended(&mut world, seed, &outcome)), (Some(()), None));
        for node in &world.nodes {
            let read = node.store.read_journal(world.now, "m0", JOURNAL, 0, 9);
            assert!(read.iter().all(|view| view.seq() == next), "seed {seed}: at {}", node.id);
        }
    }
}

#[test]
fn only_the_larger_side_of_a_partition_has_a_majority() {
    for seed in seeds(2) {
        let mut world = at_rest(seed, Network::default(), 5);
        world.partition(&[0, 1]);
        let written = set(&mut world, "k", b"small side");
        let quorums = [Holders::Count(3), Holders::Majority, Holders::All];
        let small = quorums.clone().map(|holders| world.wait_held(0, written.clone(), holders));
        let seq = world.set(2, "k", b"large side", None).expect("it runs");
        for holders in quorums {
            let large = world.wait_held(2, Written::Key("k".into(), seq), holders);
            assert_eq!(ended(&mut world, seed, &large), None);
        }
        prove(&mut world, seed, written, Holders::Present);
        // Beyond the removal of the dead members.
        world.run(world.base.departed_grace + 60 * SECOND);
        assert!(small.iter().all(|wait| wait.get().is_none()), "seed {seed}");
        world.heal();
        small.iter().for_each(|wait| assert_eq!(ended(&mut world, seed, wait), None));
    }
}

#[test]
fn newcomer_counts_and_names_the_silent_hosts_until_they_are_banned() {
    let mut world = at_rest(1, Network::default(), 3);
    world.partition(&[1, 2]);
    world.run(60 * SECOND);
    let command = world.start("command", &[0], |settings| settings.weight = 0);
    world.run(5 * SECOND);
    let seq = world.set(command, "k", b"v", None).expect("it runs");
    let outcome = Outcome::default();
    let wait = (seq, Holders::Majority);
    world.call(command, |engine, now| engine.add_delivery(now, 1, wait, outcome.clone())).unwrap();
    world.run(5 * SECOND);
    let why = world.call(command, |engine, _| engine.explain_delivery(1)).expect("it is open");
    assert!(why.starts_with("1 of 3 hosts") && why.contains("m1") && why.contains("m2"), "{why}");
    for id in ["m1", "m2"] {
        world.call(0, |engine, now| engine.ban(now, id)).unwrap();
    }
    assert_eq!(ended(&mut world, 1, &outcome), None);
}

#[test]
fn explanation_names_a_node_that_is_not_synced() {
    let mut world = World::new(1, Network::default());
    world.start("seed", &[], |_| ());
    world.kill(0);
    let node = world.start("m1", &[0], |_| ());
    let seq = world.set(node, "k", b"v", None).expect("it runs");
    let explained = world.call(node, |engine, now| {
        engine
            .add_delivery(now, 1, (seq, Holders::All), Outcome::default())
            .expect("it is written");
        engine.explain_delivery(1)
    });
    assert!(explained.as_ref().is_some_and(|text| text.contains("not synced")), "{explained:?}");
}

/// On a long path, many writes happen between a probe and its answer.
#[test]
fn answer_to_a_probe_proves_nothing_about_later_writes() {
    let latency = Latency::constant(80 * MS);
    let mut world = at_rest(0, Network { latency, ..Network::default() }, 2);
    for n in 0..100 {
        world.set(0, "k", &[n], None);
        world.run(70 * MS);
        must(0, checks::offsets(&world, &[0], true));
        world.run(360 * MS);
    }
}
