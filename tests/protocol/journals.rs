//! Journals under faults: every follower gets each entry once, in order, or a gap.

use std::time::Duration;

use gossip_sim::checks::journals::Follower;
use gossip_sim::faults::forge::Forger;
use gossip_sim::faults::lies::Lie;
use gossip_sim::run::{MS, SECOND, at_rest, cluster, converge, must, seeds};
use gossip_sim::world::{Network, World};
use rand::Rng;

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
