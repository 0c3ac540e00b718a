//! Shared values: the last writer wins, and a value stays when its writer is gone.

use cluster_gossip::ErrorKind;
use cluster_gossip::model::MemberStatus;
use gossip_sim::checks::shared::{Sharers, carriers, read, write};
use gossip_sim::run::{MS, SECOND, at_rest, cluster, must, seeds, status};
use gossip_sim::world::{Network, Start, World};

fn share(world: &mut World, node: usize, key: &str, value: &str) {
    write(world, node, key, Some((value.as_bytes(), None))).unwrap();
}

/// Asserts what all members read, as `key=value` with blanks between.
fn assert_all_read(seed: u64, world: &World, expected: &str) {
    for node in world.members() {
        let pair = |(key, value)| format!("{key}={}", String::from_utf8(value).unwrap());
        let pairs: Vec<String> = read(world, node).into_iter().map(pair).collect();
        assert_eq!(pairs.join(" "), expected, "seed {seed}, node {node}");
    }
}

fn join(world: &mut World, id: &str, back_ms: u64) -> usize {
    let seeds = world.members().iter().map(|n| world.nodes[*n].address.to_string()).collect();
    let node = world.spawn(Start { id: id.to_owned(), seeds, back_ms, address: None }, |_| ());
    world.run(SECOND);
    node
}

#[test]
fn write_beats_what_its_writer_has_seen_whatever_its_clock() {
    let mut world = at_rest(0, Network::default(), 2);
    let late = join(&mut world, "late", 3_600_000);
    share(&mut world, 0, "k", "first");
    world.run(SECOND);
    share(&mut world, late, "k", "second");
    world.run(SECOND);
    assert_all_read(0, &world, "k=second");
    let entry = world.nodes[1].store.shared_version("k").unwrap();
    assert_eq!(entry.head().life.id.as_str(), "late");
    write(&mut world, late, "k", None).unwrap();
    world.run(SECOND);
    assert_all_read(0, &world, "");
    assert_eq!(write(&mut world, 0, "k", None).unwrap_err().kind(), ErrorKind::NotFound);
}

#[test]
fn sides_of_a_partition_merge_key_by_key() {
    for seed in seeds(3) {
        let mut world = at_rest(seed, Network::default(), 4);
        ["deleted", "later", "rewritten"].iter().for_each(|key| share(&mut world, 0, key, "old"));
        world.run(SECOND);
        world.partition(&[0, 1]);
        share(&mut world, 2, "later", "b");
        write(&mut world, 2, "rewritten", None).unwrap();
        world.run(30 * SECOND);
        write(&mut world, 3, "deleted", None).unwrap();
        ["later", "rewritten"].iter().for_each(|key| share(&mut world, 1, key, "a"));
        share(&mut world, 0, "tie", "a");
        share(&mut world, 3, "tie", "b");
        world.heal();
        world.run(40 * SECOND);
        let tie = if world.nodes[0].nonce > world.nodes[3].nonce { "a" } else { "b" };
        assert_all_read(seed, &world, &format!("later=a rewritten=a tie={tie}"));
        must(seed, Sharers::default().at_rest(&world));
    }
}

#[test]
fn value_outlives_each_end_of_its_carrier() {
    let ends: [fn(&mut World); 4] = [
        |world| world.leave(2),
        |world| world.lose_host(2),
        |world| (world.kill(2), join(world, "m2", 0)).0,
        |world| world.call(0, |engine, now| engine.ban(now, "m2")).unwrap(),
    ];
    for (seed, end) in seeds(8).into_iter().zip(ends.iter().cycle()) {
        let mut world = at_rest(seed, Network::default(), 3);
        share(&mut world, 2, "k", "v");
        world.run(SECOND);
        end(&mut world);
        world.run(15 * SECOND);
        assert_eq!(world.sum("shared_inherited"), 1, "seed {seed}");
        let _ = world.call(0, |engine, now| engine.forget(now, "m2"));
        let observer = world.start("observer", &[0], |settings| settings.observer = true);
        let newcomer = join(&mut world, "newcomer", 0);
        assert_all_read(seed, &world, "k=v");
        assert_eq!(read(&world, observer), read(&world, newcomer), "seed {seed}");
        let writer = world.nodes[newcomer].store.shared_version("k").unwrap().head().life.nonce;
        assert_eq!(writer, world.nodes[2].nonce, "seed {seed}");
    }
}

/// A killed member is still among the heirs, so that values wait for its turn.
#[test]
fn synced_newcomer_has_the_versions_that_wait_for_an_heir() {
    for seed in seeds(12) {
        let mut world = at_rest(seed, Network::default(), 3);
        let keys = || (0..20).map(|n| format!("k{n}"));
        keys().for_each(|key| share(&mut world, 0, &key, "old"));
        world.run(100 * MS);
        keys().take(10).for_each(|key| _ = write(&mut world, 2, &key, None).unwrap());
        keys().skip(10).for_each(|key| share(&mut world, 2, &key, "new"));
        world.run(100 * MS);
        let expected = read(&world, 0);
        world.kill(1);
        if seed % 2 == 0 {
            world.leave(2)
        } else {
            world.kill(2)
        }
        for step in 0..6 {
            let oldest = world.members()[0];
            let id = if step == 0 && seed % 4 == 1 { "m2".to_owned() } else { format!("n{step}") };
            let node = world.start(&id, &[oldest], |_| ());
            let is_synced = world.run_until(30 * SECOND, MS, |w| w.nodes[node].store.is_synced());
            assert!(is_synced && read(&world, node) == expected, "seed {seed}, step {step}");
            world.kill(oldest);
        }
    }
}

/// The rumor that ends a handoff can overtake both the values and the answer to a comparison.
#[test]
fn comparison_from_before_the_end_of_a_handoff_makes_nobody_synced() {
    for seed in seeds(200) {
        let mut world = at_rest(seed, Network::default(), 3);
        (0..4).for_each(|n| share(&mut world, 2, &format!("k{n}"), &"v".repeat(600)));
        world.run(100 * MS);
        world.kill(1);
        world.leave(2);
        world.run(100 * MS);
        (world.net.reorder, world.net.reorder_by, world.net.loss) = (0.5, 50 * MS, 0.2);
        let node = world.start("newcomer", &[0], |_| ());
        let is_synced = world.run_until(30 * SECOND, MS, |w| w.nodes[node].store.is_synced());
        assert!(is_synced && read(&world, node) == read(&world, 0), "seed {seed}");
    }
}

/// The join itself starts the handoff, so a late answer to it must not make the member synced.
#[test]
fn restarted_member_is_synced_only_with_the_values_of_its_former_instance() {
    for seed in seeds(200) {
        let mut world = at_rest(seed, Network::default(), 2);
        (0..4).for_each(|n| share(&mut world, 1, &format!("k{n}"), &"v".repeat(600)));
        world.run(100 * MS);
        world.set(0, "large", &[1; 1000], None);
        world.kill(1);
        (world.net.reorder, world.net.reorder_by, world.net.loss) = (0.5, 20 * MS, 0.1);
        let node = world.start("m1", &[0], |_| ());
        let is_synced = world.run_until(30 * SECOND, MS, |w| w.nodes[node].store.is_synced());
        assert!(is_synced && read(&world, node) == read(&world, 0), "seed {seed}");
    }
}

/// The newcomer may hold the suspect dead, and would then never get its entries.
#[test]
fn suspect_carrier_is_replaced_only_when_a_member_comes() {
    for seed in seeds(6) {
        let mut world = at_rest(seed, Network::default(), 3);
        share(&mut world, 2, "k", "v");
        world.run(SECOND);
        world.pause(2, 10 * SECOND);
        world.run(5 * SECOND);
        let is_suspect = |world: &World| status(world, 0, "m2") == Some(MemberStatus::Suspect);
        assert!(is_suspect(&world) && world.sum("shared_inherited") == 0, "seed {seed}");
        let newcomer = world.start("newcomer", &[0], |_| ());
        assert!(world.run_until(4 * SECOND, MS, |w| w.nodes[newcomer].store.is_synced()));
        assert!(is_suspect(&world) && carriers(&world, newcomer, "k") > 0, "seed {seed}");
        assert!(world.sum("shared_inherited") > 0, "seed {seed}");
        world.run(30 * SECOND);
        must(seed, Sharers::default().at_rest(&world));
        assert_all_read(seed, &world, "k=v");
    }
}

#[test]
fn write_of_a_banned_member_counts_once_the_ban_is_lifted() {
    let mut world = at_rest(0, Network::default(), 3);
    world.partition(&[2]);
    world.call(0, |engine, now| engine.ban(now, "m2")).unwrap();
    world.run(200 * MS);
    share(&mut world, 2, "k", "v");
    world.heal();
    world.run(10 * SECOND);
    assert!(read(&world, 0).is_empty() && read(&world, 1).is_empty());
    assert_eq!(write(&mut world, 2, "k", None).unwrap_err().kind(), ErrorKind::Banned);
    world.call(0, |engine, now| engine.unban(now, "m2")).unwrap();
    world.run(5 * SECOND);
    assert_all_read(0, &world, "k=v");
}

/// Starts three members, of which m0 shares a value and m1 is banned.
fn cluster_with_a_ban(seed: u64) -> World {
    let mut world = at_rest(seed, Network::default(), 3);
    world.call(2, |engine, now| engine.ban(now, "m1")).unwrap();
    share(&mut world, 0, "k", "v");
    world.run(SECOND);
    world
}

#[test]
fn newcomer_prefers_any_synced_member_to_a_banned_one() {
    for seed in seeds(4) {
        let mut world = cluster_with_a_ban(seed);
        // Only m1 and m2 still have the value, and m2 cannot republish it yet.
        world.pause(2, SECOND);
        world.leave(0);
        world.run(100 * MS);
        world.kill(0);
        let node = world.start("newcomer", &[1], |_| ());
        assert!(world.run_until(10 * SECOND, MS, |w| w.nodes[node].store.is_synced()));
        assert!(read(&world, node).contains_key("k"), "seed {seed}");
    }
}

/// The newcomer has none of the young member's entries yet, and so cannot tell its release.
#[test]
fn newcomer_prefers_a_young_synced_member_to_a_banned_one() {
    for seed in seeds(4) {
        let mut world = at_rest(seed, Network::default(), 2);
        world.call(0, |engine, now| engine.ban(now, "m1")).unwrap();
        share(&mut world, 0, "k", "v");
        world.run(SECOND);
        let young = world.start("young", &[0], |_| ());
        assert!(world.run_until(10 * SECOND, MS, |w| w.nodes[young].store.is_synced()));
        world.pause(young, SECOND);
        world.leave(0);
        world.run(100 * MS);
        world.kill(0);
        let node = world.start("newcomer", &[1], |_| ());
        assert!(world.run_until(10 * SECOND, MS, |w| w.nodes[node].store.is_synced()));
        assert!(read(&world, node).contains_key("k"), "seed {seed}");
    }
}

#[test]
fn banned_members_alone_do_not_block_a_newcomer() {
    let mut world = cluster_with_a_ban(0);
    world.kill(0);
    world.kill(2);
    world.run(10 * SECOND);
    let node = world.start("newcomer", &[1], |_| ());
    assert!(world.run_until(5 * SECOND, MS, |w| w.nodes[node].store.is_synced()));
    world.call(node, |engine, now| engine.unban(now, "m1")).unwrap();
    world.run(2 * SECOND);
    assert_all_read(0, &world, "k=v");
}

#[test]
fn write_of_a_banned_member_counts_if_the_ban_ends_while_it_is_unreachable() {
    let mut world = at_rest(0, Network::default(), 3);
    world.partition(&[2]);
    world.call(0, |engine, now| engine.ban(now, "m2")).unwrap();
    world.run(200 * MS);
    share(&mut world, 2, "k", "v");
    share(&mut world, 1, "other", "v");
    world.heal();
    world.run(10 * SECOND);
    world.partition(&[2]);
    world.run(15 * SECOND);
    world.call(0, |engine, now| engine.unban(now, "m2")).unwrap();
    world.run(SECOND);
    // A holder's departure makes m0 review all keys.
    world.kill(1);
    world.run(3 * SECOND);
    world.heal();
    world.run(40 * SECOND);
    assert_all_read(0, &world, "k=v other=v");
}

#[test]
fn expired_value_revives_no_older_one_and_is_forgotten_at_last() {
    let mut world = World::new(0, Network::default());
    (world.base.departed_grace, world.base.departed_record) = (20 * SECOND, 120 * SECOND);
    cluster(&mut world, 3);
    world.run(2 * SECOND);
    share(&mut world, 2, "k", "old");
    world.run(SECOND);
    world.partition(&[2]);
    write(&mut world, 0, "k", Some((b"brief", Some(20 * SECOND)))).unwrap();
    world.run(SECOND);
    world.leave(0);
    world.run(18 * SECOND);
    assert_eq!(read(&world, 1).len(), 1);
    world.run(10 * SECOND);
    world.heal();
    world.run(40 * SECOND);
    assert_all_read(0, &world, "");
    world.run(100 * SECOND);
    for node in world.members() {
        assert_eq!(
            (world.nodes[node].store.shared_size(), carriers(&world, node, "k")),
            ((0, 0), 0)
        );
    }
}

/// With two members both were alone, and neither can have missed a deletion of the other.
#[test]
fn member_that_was_alone_for_long_revives_nothing_and_loses_nothing() {
    for (seed, count) in seeds(4).into_iter().zip([3, 2].into_iter().cycle()) {
        let mut world = World::new(seed, Network::default());
        (world.base.departed_grace, world.base.departed_record) = (20 * SECOND, 120 * SECOND);
        cluster(&mut world, count);
        world.run(2 * SECOND);
        ["deleted", "kept"].iter().for_each(|key| share(&mut world, 1, key, "v"));
        world.run(SECOND);
        world.partition(&[1]);
        if count == 3 {
            write(&mut world, 0, "deleted", None).unwrap();
        }
        world.run(200 * SECOND);
        share(&mut world, 1, "fresh", "v");
        world.heal();
        world.run(200 * SECOND);
        let expected = if count == 3 { "fresh=v kept=v" } else { "deleted=v fresh=v kept=v" };
        assert_all_read(seed, &world, expected);
        must(seed, Sharers::default().at_rest(&world));
    }
}

#[test]
fn long_pause_drops_only_what_a_running_member_has_deleted() {
    for (seed, count) in seeds(4).into_iter().zip([3, 1].into_iter().cycle()) {
        let mut world = World::new(seed, Network::default());
        (world.base.departed_grace, world.base.departed_record) = (20 * SECOND, 120 * SECOND);
        cluster(&mut world, count);
        world.run(2 * SECOND);
        let last = count - 1;
        ["deleted", "kept"].iter().for_each(|key| share(&mut world, last, key, "v"));
        world.run(SECOND);
        if count == 3 {
            world.pause(last, 200 * SECOND);
            write(&mut world, 0, "deleted", None).unwrap();
            // Its network is back only long after it has woken.
            world.partition(&[last]);
            world.run(290 * SECOND);
            world.heal();
        } else {
            world.call(last, |engine, now| engine.handle_sleep(now, 200 * SECOND));
            join(&mut world, "newcomer", 0);
        }
        world.run(150 * SECOND);
        assert_all_read(seed, &world, if count == 3 { "kept=v" } else { "deleted=v kept=v" });
    }
}

/// Node 2 is away for longer than deletions are remembered, while the others delete one value and
/// are replaced: by a rolling update, or by a new cluster.
fn return_after_redeployment(seed: u64, is_paused: bool, is_rolling: bool) -> World {
    let mut world = World::new(seed, Network::default());
    (world.base.departed_grace, world.base.departed_record) = (20 * SECOND, 120 * SECOND);
    cluster(&mut world, 3);
    world.run(2 * SECOND);
    share(&mut world, 2, "deleted", "v");
    world.run(SECOND);
    world.partition(&[2]);
    if is_paused {
        world.pause(2, 400 * SECOND);
    }
    write(&mut world, 0, "deleted", None).unwrap();
    world.run(150 * SECOND);
    let start = |world: &mut World, id: &str, seed: usize| {
        let seeds = [seed, 2].map(|n| world.nodes[n].address.to_string()).to_vec();
        let node = world.spawn(Start { id: id.to_owned(), seeds, ..Start::default() }, |_| ());
        world.run(2 * SECOND);
        node
    };
    let source = if is_rolling { 0 } else { world.start("founder", &[], |_| ()) };
    let first = start(&mut world, "new0", source);
    start(&mut world, "new1", first);
    (0..2).for_each(|old| world.leave(old));
    world.run(300 * SECOND);
    world.heal();
    world
}

#[test]
fn deleted_value_stays_deleted_if_the_others_were_redeployed_meanwhile() {
    for (seed, is_paused) in seeds(2).into_iter().zip([false, true].into_iter().cycle()) {
        let mut world = return_after_redeployment(seed, is_paused, true);
        world.run(120 * SECOND);
        assert_eq!(world.nodes[2].store.members.present(), 3, "seed {seed}");
        assert_all_read(seed, &world, "");
    }
}

#[test]
fn new_cluster_never_erases_the_only_copy() {
    for (seed, is_paused) in seeds(2).into_iter().zip([false, true].into_iter().cycle()) {
        let mut world = return_after_redeployment(seed, is_paused, false);
        share(&mut world, 3, "new", "v");
        for time in [20 * SECOND, 120 * SECOND] {
            world.run(time);
            assert_all_read(seed, &world, "deleted=v new=v");
        }
    }
}

#[test]
fn many_values_have_a_carrier_soon_after_a_death_and_then_cost_nothing() {
    let mut world = at_rest(0, Network::default(), 5);
    let idle = |world: &mut World| {
        world.run(30 * SECOND);
        let before = world.traffic.bytes();
        world.run(60 * SECOND);
        (world.traffic.bytes() - before) / world.members().len() as u64
    };
    let without = idle(&mut world);
    assert!(world.nodes[0].store.get_prefix(world.now, None, "cluster:s", true).is_empty());
    (0..10_000).for_each(|n| share(&mut world, 4, &format!("k{n}"), "value"));
    assert!(idle(&mut world) * 10 <= without * 11);
    world.leave(4);
    world.run(SECOND);
    assert!((0..10_000).all(|n| carriers(&world, 0, &format!("k{n}")) == 1));
}

/// Some of m2's values are the turn of m1, which has crashed. m0 could wait for its own turn if it
/// stayed, but it may be the last member that has these values.
#[test]
fn leaving_member_republishes_orphans_out_of_turn() {
    let mut world = at_rest(0, Network::default(), 4);
    let keys = || (0..20).map(|n| format!("k{n}"));
    keys().for_each(|key| share(&mut world, 2, &key, "v"));
    world.run(10 * SECOND);
    let republished = |world: &World| {
        let copies = keys().map(|key| world.nodes[3].store.shared_copies(&key));
        copies.filter(|copies| copies.iter().any(|c| c.head().life.id.as_str() != "m2")).count()
    };
    world.kill(1);
    world.leave(2);
    world.run(5 * MS);
    assert!(republished(&world) < 20, "some values wait for m1");
    world.leave(0);
    world.run(20 * MS);
    assert_eq!(republished(&world), 20);
}
