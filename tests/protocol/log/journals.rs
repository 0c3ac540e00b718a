//! Journals under faults: every follower gets each entry once, in order, or a gap.

use std::time::Duration;

use cluster_gossip::ErrorKind;
use cluster_gossip::model::event::kind;
use cluster_gossip::store::SetRequest;
use gossip_sim::checks::journals::Follower;
use gossip_sim::faults::forge::Forger;
use gossip_sim::faults::lies::Lie;
use gossip_sim::run::{MS, SECOND, at_rest, cluster, converge, must, seeds};
use gossip_sim::world::{Network, World};
use rand::RngExt;

use crate::helpers::{has, listen, texts_of};

/// Lets followers take events until everything has come.
fn catch_up(world: &mut World, seed: u64, followers: &mut [Follower]) {
    for _ in 0..600 {
        world.run(100 * MS);
        for follower in followers.iter_mut() {
            must(seed, follower.take(world, 0));
        }
        if followers.iter().all(|follower| follower.complete(world).is_ok()) {
            return;
        }
    }
    followers.iter().for_each(|follower| must(seed, follower.complete(world)));
}

/// Some followers are slow, some change to another node, and packets get lost or come late.
#[test]
fn followers_get_each_entry_once_under_faults() {
    for seed in seeds(20) {
        let mut world = World::new(seed, Network::default());
        cluster(&mut world, 5);
        converge(&mut world, seed, 60 * SECOND);
        world.net.loss = 0.1;
        world.net.duplicate = 0.1;
        let keep = if seed % 2 == 0 { 10 } else { 10_000 };
        let mut followers: Vec<Follower> = (0..5).map(|n| Follower::new(&world, n)).collect();
        for step in 0..2000 {
            let owner = world.rng.random_range(0..5);
            for _ in 0..world.rng.random_range(0..4) {
                world.append(owner, keep, 16);
            }
            match step {
                500 => world.partition(&[1, 2]),
                1000 => world.heal(),
                1200 => world.pause(3, 3 * SECOND),
                _ => {}
            }
            let wait = world.rng.random_range(0..5_000);
            world.run(Duration::from_micros(wait));
            let reader = world.rng.random_range(0..5);
            if world.rng.random_bool(0.01) {
                let to = world.rng.random_range(0..5);
                followers[reader].move_to(&world, to);
            }
            must(seed, followers[reader].take(&world, 1 + step % 50));
        }
        world.net = Network::default();
        catch_up(&mut world, seed, &mut followers);
        if keep == 10_000 {
            let missed: u64 = followers.iter().map(|follower| follower.missed).sum();
            assert_eq!(missed, 0, "seed {seed}: the journals had room for all entries");
        }
    }
}

/// Each wrong number of a broken member makes the owner skip up to 2^36 numbers, and a position has
/// 40 bits for them.
#[test]
fn position_holds_after_owner_has_skipped_many_numbers() {
    let mut world = at_rest(1, Network::default(), 3);
    let (life, id) = (world.nodes[0].nonce, world.nodes[0].id.clone());
    let mut last = world.append(0, 100, 16).expect("it runs");
    for _ in 0..40 {
        let issued = world.nodes[0].engine.held()[&id];
        let lie = Lie::Row(issued + (1 << 36));
        Forger::member(&world, 2).send(&mut world, 0, &[lie.frame(life, issued)]);
        world.run(1100 * MS);
        let next = world.append(0, 100, 16).expect("it runs");
        world.run(100 * MS);
        for node in 0..2 {
            let read = world.nodes[node].store.read_journal(world.now, &id, "journal", last, 100);
            let read: Vec<u64> = read.iter().map(|view| view.entry.seq()).collect();
            assert_eq!(read, [next], "member {node}");
        }
        last = next;
    }
    assert!(world.nodes[0].store.last_seq() > 1 << 41);
}

/// A newcomer gets what the bound still holds, and continues where it was before its restart.
#[test]
fn newcomer_gets_what_journal_still_holds() {
    for seed in seeds(5) {
        let mut world = at_rest(seed, Network::default(), 3);
        for _ in 0..250 {
            world.append(0, 100, 16);
            world.run(MS);
        }
        let late = world.start("late", &[1], |_| ());
        let mut followers = [Follower::new(&world, late)];
        catch_up(&mut world, seed, &mut followers);
        assert_eq!(followers[0].missed, 150, "seed {seed}");
        world.kill(late);
        (0..50).for_each(|_| _ = world.append(0, 100, 16));
        let again = world.start("late", &[1], |_| ());
        followers[0].move_to(&world, again);
        catch_up(&mut world, seed, &mut followers);
        assert_eq!(followers[0].missed, 150, "seed {seed}: after the restart");
    }
}

#[test]
fn full_journal_evicts_its_oldest_entries_and_starves_no_write() {
    for seed in seeds(4) {
        let mut world = World::new(seed, Network::default());
        let limit = ["max_state_size_per_member", "max_keys_per_member"][seed as usize % 2];
        match seed % 2 {
            0 => world.base.max_state_size_per_member = 64 << 10,
            _ => world.base.max_keys_per_member = 80,
        }
        cluster(&mut world, 3);
        converge(&mut world, seed, 60 * SECOND);
        let warnings = listen(&world, 0, kind::WARNING);
        let mut followers = [Follower::new(&world, 1), Follower::new(&world, 2)];
        for step in 0..1000 {
            let size = world.rng.random_range(8..2000);
            assert!(world.append(0, 1000, size).is_some(), "seed {seed}, step {step}");
            if step % 50 == 49 {
                world.set(0, &format!("k{step}"), &[0; 1000], None);
            }
            world.run(10 * MS);
            must(seed, followers[0].take(&world, 0));
        }
        catch_up(&mut world, seed, &mut followers);
        assert_eq!(followers[0].missed, 0, "seed {seed}");
        assert!((920..990).contains(&followers[1].missed), "seed {seed}");
        assert!((49..1000).step_by(50).all(|step| has(&world, 2, "m0", &format!("k{step}"))));
        let texts = texts_of(&world, &warnings);
        assert!(matches!(&texts[..], [text] if text.contains(limit)), "seed {seed}: {texts:?}");
    }
}

#[test]
fn eviction_spares_other_journals_and_does_nothing_for_a_write_that_cannot_fit() {
    let mut world = World::new(0, Network::default());
    world.base.max_state_size_per_member = 10_500;
    cluster(&mut world, 1);
    let (now, store) = (world.now, &world.nodes[0].store);
    let append = |journal, size| store.append(now, journal, SetRequest::bytes(&vec![0; size]), 0);
    let set = |size| store.set(now, "k", SetRequest::bytes(&vec![0; size]));
    let lengths = || ["a", "b", "c"].map(|key| store.read_journal(now, "m0", key, 0, 99).len());
    (0..7).for_each(|_| _ = append("a", 1000).unwrap());
    (0..50).for_each(|_| _ = append("b", 1000).unwrap());
    assert_eq!(lengths(), [7, 3, 0]);
    // A new journal and an ordinary entry take their room from the largest journal.
    append("c", 1000).unwrap();
    set(2000).unwrap();
    assert_eq!(lengths(), [4, 3, 1]);
    for result in [set(9000), append("b", 9000)] {
        assert_eq!(result.unwrap_err().kind(), ErrorKind::Limit);
    }
    assert_eq!(lengths(), [4, 3, 1]);
    append("b", 6000).unwrap();
    assert_eq!(lengths(), [1, 1, 1]);
}

/// One member appends, without loss. Prints what that costs.
#[test]
#[ignore = "slow"]
fn thousand_appends_a_second_reach_hundred_members() {
    const SIZE: usize = 64;
    let members = 100;
    let mut world = at_rest(1, Network::default(), members);
    let before = world.traffic.bytes();
    world.run(2 * SECOND);
    let idle = world.traffic.bytes() - before;
    let mut followers: Vec<Follower> = (0..members).map(|n| Follower::new(&world, n)).collect();
    let before = world.traffic.bytes();
    for step in 0..2000 {
        world.append(0, 1000, SIZE);
        world.run(MS);
        // The followers read twice a second.
        if step % 500 == 499 {
            followers.iter_mut().for_each(|follower| must(1, follower.take(&world, 0)));
        }
    }
    let sent = world.traffic.bytes() - before - idle;
    catch_up(&mut world, 1, &mut followers);
    assert_eq!(followers.iter().map(|follower| follower.missed).sum::<u64>(), 0);
    let each = sent as f64 / (2000 * (members - 1)) as f64;
    println!("{SIZE} bytes appended 1000 times a second: {each:.0} bytes sent for each member");
}
