//! Shared values across full restarts, defaults, tombstone budgets and refused versions.

use std::sync::Arc;
use std::time::Duration;

use cluster_gossip::config::settings::Settings;
use cluster_gossip::store::SetRequest;
use cluster_gossip::store::events::hub::{Filter, Subject};
use cluster_gossip::store::events::queue::Queue;
use cluster_gossip::time::Time;
use gossip_sim::checks::shared::{carriers, read, write};
use gossip_sim::run::{MS, SECOND, at_rest, cluster, seeds};
use gossip_sim::world::{Disk, Latency, Network, Start, World};

fn share(world: &mut World, node: usize, key: &str, value: &str) {
    write(world, node, key, Some((value.as_bytes(), None))).unwrap();
}

fn share_default(world: &mut World, node: usize, key: &str, value: &str) -> Option<u64> {
    let request = SetRequest::bytes(value.as_bytes());
    let seq = world.nodes[node].store.share_default(world.now, key, request).unwrap();
    world.call(node, |_, _| ());
    seq
}

/// What a node reads, as `key=value` with blanks between.
fn table(world: &World, node: usize) -> String {
    let pair = |(key, value)| format!("{key}={}", String::from_utf8(value).unwrap());
    read(world, node).into_iter().map(pair).collect::<Vec<_>>().join(" ")
}

fn assert_all_read(context: &str, world: &World, expected: &str) {
    for node in world.members() {
        assert_eq!(table(world, node), expected, "{context}, node {node}");
    }
}

/// Starts a node with a file, whose seeds are the running members.
fn start(world: &mut World, disk: Disk) -> usize {
    let seeds = world.members().iter().map(|n| world.nodes[*n].address.to_string()).collect();
    let id = format!("n{}", world.nodes.len());
    world.spawn_from_disk(Start { id, seeds, ..Start::default() }, disk, |_| ())
}

/// The two nodes are equal until the first one bootstraps and publishes its file. Its new stage can
/// overtake an answer that reports this equality.
#[test]
fn equality_from_before_a_bootstrap_does_not_make_a_node_synced() {
    let mut writer = World::new(0, Network::default());
    start(&mut writer, Disk::new());
    writer.run(SECOND);
    share(&mut writer, 0, "k", "v");
    for seed in seeds(300) {
        let latency = Latency::exponential(MS, 60 * MS);
        let mut world = World::new(seed, Network { latency, ..Network::default() });
        (world.base.rumors, world.base.probe_interval) = (false, 100 * MS);
        let stale = world.start("stale", &[], |_| ());
        world.kill(stale);
        let seeds = vec![world.nodes[stale].address.to_string()];
        let first = Start { id: "first".into(), seeds, ..Start::default() };
        let first = world.spawn_from_disk(first, writer.disk(0), |_| ());
        let second = world.start("second", &[stale, first], |_| ());
        assert!(world.run_until(30 * SECOND, MS, |w| w.nodes[second].store.is_synced()));
        if world.nodes[first].store.is_synced() {
            assert_eq!(table(&world, second), "k=v", "seed {seed}");
        }
    }
}

fn forgetful_world(seed: u64) -> World {
    let mut world = World::new(seed, Network::default());
    (world.base.departed_grace, world.base.departed_record) = (20 * SECOND, 120 * SECOND);
    world
}

/// Runs three members that stop one after the other, long apart. Returns their disks.
fn disks_of_three_ages(world: &mut World) -> [Disk; 3] {
    let nodes = [(); 3].map(|()| start(world, Disk::new()));
    world.run(2 * SECOND);
    ["changed", "deleted", "expired", "kept", "back"]
        .into_iter()
        .for_each(|key| share(world, 0, key, "1"));
    nodes.map(|node| {
        if node == 1 {
            share(world, 1, "changed", "2");
            ["back", "deleted"].into_iter().for_each(|key| _ = write(world, 1, key, None).unwrap());
            write(world, 1, "expired", Some((b"2", Some(400 * SECOND)))).unwrap();
        } else if node == 2 {
            ["changed", "back"].into_iter().for_each(|key| share(world, 2, key, "3"));
        }
        world.run(SECOND);
        let disk = world.disk(node);
        world.kill(node);
        world.run(300 * SECOND);
        disk
    })
}

#[test]
fn no_start_order_of_old_disks_reverts_or_revives_a_value() {
    let orders = [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]];
    for (seed, order) in seeds(6).into_iter().zip(orders) {
        let (mut world, context) = (forgetful_world(seed), format!("seed {seed}, {order:?}"));
        let disks = disks_of_three_ages(&mut world);
        for disk in order {
            start(&mut world, disks[disk].clone());
            world.run(200 * SECOND);
        }
        let expected = "back=3 changed=3 kept=1";
        assert_all_read(&context, &world, expected);

        // A new disk learns the deletions, and outlives all that have seen them.
        let (former, fresh) = (world.members(), start(&mut world, Disk::new()));
        world.run(10 * SECOND);
        former.into_iter().for_each(|node| world.kill(node));
        world.run(200 * SECOND);
        start(&mut world, disks[0].clone());
        world.run(100 * SECOND);
        assert_all_read(&context, &world, expected);
        assert_eq!(carriers(&world, fresh, "deleted"), 1, "{context}");
    }
}

#[test]
fn nodes_that_start_together_never_read_an_outdated_file() {
    for seed in seeds(6) {
        let mut world = forgetful_world(seed);
        let mut disks = disks_of_three_ages(&mut world);
        disks.rotate_left(seed as usize % 3);
        let seeds: Vec<String> = (3..6).map(|n| format!("10.0.0.{n}:4000")).collect();
        world.net.loss = if seed < 3 { 0.0 } else { 0.1 };
        for (n, disk) in disks.into_iter().enumerate() {
            let start = Start { id: format!("r{n}"), seeds: seeds.clone(), ..Start::default() };
            world.spawn_from_disk(start, disk, |_| ());
            world.run(5 * MS);
        }
        let all_synced = |world: &World| {
            let synced = (3..6).filter(|node| world.nodes[*node].store.is_synced());
            let tables: Vec<String> = synced.map(|node| table(world, node)).collect();
            assert!(
                tables.iter().all(|t| t == "back=3 changed=3 kept=1"),
                "seed {seed}: {tables:?}"
            );
            tables.len() == 3
        };
        assert!(world.run_until(10 * SECOND, MS, all_synced), "seed {seed}");
    }
}

#[test]
fn newer_file_replaces_outdated_values_without_waiting_for_a_turn() {
    for seed in seeds(2) {
        let mut world = forgetful_world(seed);
        let [old, _, new] = disks_of_three_ages(&mut world);
        (0..4).for_each(|_| _ = start(&mut world, old.clone()));
        world.run(10 * SECOND);
        start(&mut world, new);
        world.run(500 * MS);
        assert_all_read(&format!("seed {seed}"), &world, "back=3 changed=3 kept=1");
    }
}

#[test]
fn keys_that_only_one_file_has_spread_without_waiting_for_a_turn() {
    for seed in seeds(2) {
        let mut world = forgetful_world(seed);
        let [few, many] = [&["x"][..], &["a", "b", "c", "d"]].map(|keys| {
            let node = start(&mut world, Disk::new());
            world.run(SECOND);
            keys.iter().for_each(|key| share(&mut world, node, key, "1"));
            let disk = world.disk(node);
            world.kill(node);
            disk
        });
        (0..4).for_each(|_| _ = start(&mut world, few.clone()));
        world.run(10 * SECOND);
        start(&mut world, many);
        world.run(500 * MS);
        assert_all_read(&format!("seed {seed}"), &world, "a=1 b=1 c=1 d=1 x=1");
    }
}

#[test]
fn newcomer_without_a_file_is_synced_only_with_the_restored_values() {
    for seed in seeds(4) {
        let mut world = at_rest(seed, Network::default(), 1);
        (0..5000).for_each(|n| share(&mut world, 0, &format!("k{n}"), "v"));
        let disk = world.disk(0);
        world.kill(0);
        let restored = start(&mut world, disk);
        assert!(world.nodes[restored].store.has_restored_shared());
        let newcomer = world.start("newcomer", &[restored], |_| ());
        assert!(world.run_until(30 * SECOND, MS, |w| w.nodes[newcomer].store.is_synced()));
        assert_eq!(read(&world, newcomer).len(), 5000, "seed {seed}");
        assert!(!world.nodes[newcomer].store.has_restored_shared());
    }
}

#[test]
fn subscriber_sees_no_outdated_restored_value_or_default() {
    let mut world = at_rest(0, Network::default(), 1);
    ["changed", "deleted", "kept"].into_iter().for_each(|key| share(&mut world, 0, key, "old"));
    let disk = world.disk(0);
    ["changed", "set"].into_iter().for_each(|key| share(&mut world, 0, key, "new"));
    write(&mut world, 0, "deleted", None).unwrap();
    let (node, queue) = (start(&mut world, disk), Queue::new(0));
    let filter = Filter { view: true, ..Filter::of(Subject::Shared) };
    world.nodes[node].store.subscribe(world.now, filter, &queue, 1 << 31, 0).unwrap();
    for key in ["deleted", "set", "unset"] {
        assert_eq!(share_default(&mut world, node, key, "default"), None);
    }
    let mut seen = Vec::new();
    for _ in 0..2000 {
        let events = queue.take(0, Some(Duration::ZERO), &|| world.now).unwrap_or_default();
        let views = events.iter().filter_map(|event| event.entry.as_ref());
        seen.extend(views.map(|v| format!("{}={}", v.key(), v.entry.value().escape_ascii())));
        world.run(MS);
    }
    seen.sort();
    assert_eq!(seen.join(" "), "changed=new kept=old set=new unset=default");
    assert_all_read("", &world, &seen.join(" "));
}

#[test]
fn default_loses_to_each_write_and_concurrent_defaults_converge() {
    for seed in seeds(4) {
        let mut world = at_rest(seed, Network::default(), 2);
        world.partition(&[0]);
        ["deleted", "written"].into_iter().for_each(|key| share(&mut world, 0, key, "real"));
        write(&mut world, 0, "deleted", None).unwrap();
        ["both", "confirmed"]
            .into_iter()
            .for_each(|key| _ = share_default(&mut world, 0, key, "a").unwrap());
        let (same, wall_us) = (SetRequest::if_changed("", b"a"), 1);
        world.nodes[0].store.share(world.now, wall_us, "confirmed", same).unwrap();
        world.run(SECOND);
        for key in ["both", "confirmed", "deleted", "written"] {
            assert!(share_default(&mut world, 1, key, "b").is_some());
            assert_eq!(share_default(&mut world, 1, key, "again"), None);
        }
        world.heal();
        world.run(30 * SECOND);
        let both = if world.nodes[0].nonce > world.nodes[1].nonce { "a" } else { "b" };
        let expected = format!("both={both} confirmed=a written=real");
        assert_all_read(&format!("seed {seed}"), &world, &expected);
    }
}

#[test]
fn node_with_a_file_keeps_its_values_after_a_long_isolation() {
    let mut world = forgetful_world(0);
    world.start("a", &[], |_| ());
    world.start("b", &[0], |_| ());
    let saver = start(&mut world, Disk::new());
    world.run(2 * SECOND);
    share(&mut world, 0, "common", "v");
    world.run(SECOND);
    world.partition(&[saver]);
    share(&mut world, saver, "only", "v");
    world.run(300 * SECOND);
    world.heal();
    world.run(200 * SECOND);
    assert_all_read("", &world, "common=v only=v");
}

#[test]
fn refused_version_hides_the_old_one_and_it_is_not_handed_on() {
    // The second size is refused at its first part, without being read.
    for (size, writer) in [(2000, 0), (2000, 1), (3 << 20, 0), (3 << 20, 1)] {
        let mut world = at_rest(0, Network::default(), 2);
        let small = world.start("small", &[0], |settings| settings.max_value_size = 1000);
        world.run(2 * SECOND);
        ["k", "other"].into_iter().for_each(|key| share(&mut world, 0, key, "old"));
        world.run(SECOND);
        share(&mut world, writer, "k", &"x".repeat(size));
        world.run(3 * SECOND);
        assert_eq!(table(&world, small), "other=old", "{size} bytes by {writer}");
        assert_eq!(read(&world, 1 - writer)["k"].len(), size);
        [0, 1].into_iter().for_each(|node| world.leave(node));
        world.run(10 * SECOND);
        let newcomer = world.start("newcomer", &[small], |_| ());
        world.run(5 * SECOND);
        assert_all_read(&format!("{size} bytes by {writer}"), &world, "other=old");
        share(&mut world, newcomer, "k", "fits");
        world.run(SECOND);
        assert_all_read(&format!("{size} bytes by {writer}"), &world, "k=fits other=old");
    }
}

#[test]
fn age_counts_from_the_write_across_handoffs_and_restarts() {
    let mut world = at_rest(0, Network::default(), 2);
    let written = world.now;
    share(&mut world, 0, "k", "v");
    world.run(100 * SECOND);
    world.leave(0);
    world.run(100 * SECOND);
    let disk = world.disk(1);
    let check = |world: &mut World, seed: usize| {
        let node = world.start(&format!("reader{seed}"), &[seed], |_| ());
        world.run(5 * SECOND);
        let seen = world.nodes[node].store.shared_version("k").unwrap().head().written();
        assert!(seen.since(written).max(written.since(seen)) < SECOND, "{seen:?}, {written:?}");
    };
    check(&mut world, 1);
    world.members().into_iter().for_each(|node| world.kill(node));
    world.run(100 * SECOND);
    let restored = start(&mut world, disk);
    check(&mut world, restored);
}

#[test]
fn expired_and_deleted_keys_never_block_a_write_or_return() {
    for seed in seeds(2) {
        let mut world = World::new(seed, Network::default());
        world.base.max_shared_size = 4096;
        world.start("a", &[], |_| ());
        world.start("b", &[0], |_| ());
        start(&mut world, Disk::new());
        world.run(2 * SECOND);
        share(&mut world, 1, "first", "v");
        world.run(SECOND);
        // The tombstone has to make room before it has left its node.
        write(&mut world, 0, "first", None).unwrap();
        for key in (0..100).map(|n| format!("deleted{n}")) {
            share(&mut world, 0, &key, "v");
            write(&mut world, 0, &key, None).unwrap();
        }
        for n in 0..600 {
            write(&mut world, n % 3, &format!("k{n}"), Some((b"v", Some(100 * MS)))).unwrap();
            world.run(20 * MS);
        }
        share(&mut world, 0, "large", &"x".repeat(3000));
        world.run(60 * SECOND);
        let inherited = world.sum("shared_inherited");
        world.run(60 * SECOND);
        assert_eq!(world.sum("shared_inherited"), inherited, "seed {seed}: no endless handoffs");
        for node in world.members() {
            assert_eq!(Vec::from_iter(read(&world, node).into_keys()), ["large"], "seed {seed}");
            assert!(world.nodes[node].store.shared_size().1 <= 2 * 4096, "seed {seed}");
        }
    }
}

/// Node 0 shares two values. Returns their file as it looks to a clock that is 200 s ahead.
fn disk_for_a_fast_clock(world: &mut World) -> Disk {
    // Its seed is the address of node 2, which starts later.
    let seeds = vec!["10.0.0.0:4000".into(), "10.0.0.2:4000".into()];
    world.spawn(Start { id: "writer".into(), seeds, ..Start::default() }, |_| ());
    world.run(11 * SECOND);
    write(world, 0, "short", Some((b"1", Some(100 * SECOND)))).unwrap();
    write(world, 0, "long", Some((b"1", Some(300 * SECOND)))).unwrap();
    let mut disk = world.disk(0);
    for record in &mut disk {
        record.written_ms -= 200_000;
        record.expires_ms -= 200_000;
    }
    disk
}

#[test]
fn live_copy_beats_an_expiry_that_was_computed_at_load() {
    for seed in seeds(8) {
        let mut world = World::new(seed, Network::default());
        let context = format!("seed {seed}");
        let disk = disk_for_a_fast_clock(&mut world);
        // Without seeds, the node publishes its file before it meets the writer.
        let seeds = Vec::from_iter((seed % 2 == 0).then(|| world.nodes[0].address.to_string()));
        let fast = Start { id: format!("fast{seed}"), seeds, ..Start::default() };
        world.start("reader", &[0], |_| ());
        world.run(10 * SECOND);
        world.spawn_from_disk(fast, disk, |_| ());
        world.run(20 * SECOND);
        assert_all_read(&context, &world, "long=1 short=1");
        world.kill(0);
        world.start("late", &[2], |_| ());
        world.run(265 * SECOND);
        assert_all_read(&context, &world, "long=1");
        world.run(10 * SECOND);
        assert_all_read(&context, &world, "");
    }
}

#[test]
fn value_that_expired_in_a_file_still_replaces_earlier_writes() {
    let mut world = World::new(0, Network::default());
    let newer = disk_for_a_fast_clock(&mut world);
    world.kill(0);
    let mut older = newer.clone();
    for record in &mut older {
        record.stamp -= 1;
        record.writer_nonce = u64::MAX;
        record.expires_ms = 0;
    }
    for disk in [older, newer] {
        start(&mut world, disk);
        world.run(5 * SECOND);
    }
    assert_all_read("after both files", &world, "long=1");
}

/// Members 0 and 1 delete a key and forget that, while member 2 is stopped. Returns its disk, and
/// when it stopped.
fn outdate_a_state_directory(world: &mut World) -> (Disk, Time) {
    cluster(world, 3);
    world.run(2 * SECOND);
    ["deleted", "kept", "reset"].iter().for_each(|key| share(world, 0, key, "v"));
    world.run(SECOND);
    let stopped = (world.disk(2), world.now);
    world.kill(2);
    ["deleted", "reset"].iter().for_each(|key| _ = write(world, 0, key, None).unwrap());
    world.run(200 * SECOND);
    share_default(world, 0, "reset", "default").unwrap();
    world.run(SECOND);
    stopped
}

#[test]
fn outdated_state_directory_adds_no_key_to_a_running_cluster() {
    for seed in seeds(4) {
        let mut world = forgetful_world(seed);
        let (disk, last_use) = outdate_a_state_directory(&mut world);
        let seeds = vec![world.nodes[0].address.to_string()];
        let start = Start { id: "back".into(), seeds, ..Start::default() };
        let back = world.spawn_from_state_dir(start, disk, last_use);
        assert!(world.run_until(30 * SECOND, MS, |world| world.nodes[back].store.is_synced()));
        assert_eq!(table(&world, back), "kept=v reset=default", "seed {seed}");
        world.run(100 * SECOND);
        assert_all_read(&format!("seed {seed}"), &world, "kept=v reset=default");
    }
}

#[test]
fn outdated_state_directory_adds_no_key_to_a_cluster_that_it_meets_later() {
    for seed in seeds(4) {
        let mut world = forgetful_world(seed);
        let (mut disk, last_use) = outdate_a_state_directory(&mut world);
        disk.retain(|record| record.key != "reset");
        let start = Start { id: "alone".into(), ..Start::default() };
        let alone = world.spawn_from_state_dir(start, disk, last_use);
        world.run(5 * SECOND);
        assert_eq!(table(&world, alone), "deleted=v kept=v");
        let seeds = vec![world.nodes[0].address.to_string()];
        let settings =
            Arc::new(Settings { seeds, ..(*world.nodes[alone].store.settings()).clone() });
        world.call(alone, |engine, now| engine.reconfigure(now, settings));
        world.run(100 * SECOND);
        assert_all_read(&format!("seed {seed}"), &world, "kept=v reset=default");
    }
}

#[test]
fn outdated_state_directories_keep_their_keys_after_a_long_full_stop() {
    for seed in seeds(4) {
        let mut world = forgetful_world(seed);
        let disks = ["a", "b"].map(|key| {
            let node = start(&mut world, Disk::new());
            world.run(SECOND);
            share(&mut world, node, key, "v");
            let disk = world.disk(node);
            world.kill(node);
            disk
        });
        let last_use = world.now;
        world.run(200 * SECOND);
        for disk in disks {
            let seeds =
                world.members().iter().map(|n| world.nodes[*n].address.to_string()).collect();
            let start = Start { id: format!("n{}", world.nodes.len()), seeds, ..Start::default() };
            world.spawn_from_state_dir(start, disk, last_use);
            world.run(5 * SECOND);
        }
        world.run(100 * SECOND);
        assert_all_read(&format!("seed {seed}"), &world, "a=v b=v");
    }
}

#[test]
fn every_write_of_a_burst_survives_the_kill_of_its_writer() {
    for seed in seeds(8) {
        let mut world = at_rest(seed, Network::default(), 3);
        (0..50).for_each(|number| share(&mut world, 0, &format!("k{number}"), "v"));
        world.kill(0);
        world.run(30 * SECOND);
        assert_eq!([1, 2].map(|node| read(&world, node).len()), [50, 50], "seed {seed}");
    }
}
