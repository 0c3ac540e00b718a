//! Handoff: shared values, journals and bans outlive a member that leaves or dies.

use std::time::Duration;

use cluster_gossip::config::settings::Settings;
use cluster_gossip::model::MemberStatus;
use cluster_gossip::model::event::{Level, kind};
use cluster_gossip::model::keys::key;
use cluster_gossip::store::SetRequest;
use gossip_sim::checks::journals::JOURNAL;
use gossip_sim::checks::shared::{read, write};
use gossip_sim::run::{MS, SECOND, all_hold, at_rest, cluster, converge, seeds};
use gossip_sim::world::{Latency, Network, World};

use crate::helpers::{deployment, noise, subscribe, texts_of, warnings};

/// A settled cluster whose engines check their invariants after each step. Messages that are under
/// way when their sender ends are lost.
fn settled(seed: u64, members: usize, change: impl FnOnce(&mut Settings)) -> World {
    let mut world = deployment(seed);
    (world.invariants, world.net.shared) = (true, true);
    change(&mut world.base);
    cluster(&mut world, members);
    converge(&mut world, seed, 20 * SECOND);
    world.run(6 * SECOND);
    world
}

fn share(world: &mut World, node: usize, key: &str, size: usize) -> u64 {
    write(world, node, key, Some((&noise(size, size), None))).unwrap()
}

/// Runs until the nodes have left. Returns whether all report success, and the time it took.
fn await_left(world: &mut World, nodes: &[usize]) -> (bool, Duration) {
    let start = world.now;
    let result = |world: &World, node: &usize| world.nodes[*node].store.leave_result();
    assert!(world.run_until(90 * SECOND, MS, |w| nodes.iter().all(|n| result(w, n).is_some())));
    assert_eq!(world.violations, [""; 0]);
    (nodes.iter().all(|node| result(world, node) == Some(true)), world.now.since(start))
}

fn leave(world: &mut World, nodes: &[usize]) -> (bool, Duration) {
    nodes.iter().for_each(|node| world.leave(*node));
    await_left(world, nodes)
}

/// Number of shared keys at a node, whether it is synced or not.
fn stored(world: &World, node: usize) -> usize {
    world.nodes[node].store.shared_size().0
}

#[test]
fn writes_right_before_leaving_reach_all_members() {
    let writes = [(1, 100), (1, 5000), (1, 1_000_000), (300, 1000)];
    for (seed, (count, size)) in seeds(16).into_iter().zip(writes.into_iter().cycle()) {
        let mut world = settled(seed, 3, |s| s.leave_timeout = 30 * SECOND);
        world.net.loss = if seed < 8 { 0.0 } else { 0.1 };
        for n in 0..count {
            share(&mut world, 2, &format!("k{n}"), size);
            world.append(2, 1000, size).unwrap();
        }
        assert!(leave(&mut world, &[2]).0, "seed {seed}");
        world.run(60 * SECOND);
        for node in [0, 1] {
            let journal = world.nodes[node].store.read_journal(world.now, "m2", JOURNAL, 0, 1000);
            assert_eq!((read(&world, node).len(), journal.len()), (count, count), "seed {seed}");
        }
    }
}

#[test]
fn journal_entry_is_flushed_without_any_shared_value() {
    let mut world = settled(0, 3, |s| s.leave_timeout = 30 * SECOND);
    // Without TCP, the transfer takes more round trips than the departure.
    (0..3).for_each(|node| world.nodes[node].tcp_blocked = true);
    world.append(2, 1000, 1_000_000).unwrap();
    assert!(leave(&mut world, &[2]).0);
    world.run(10 * SECOND);
    assert_eq!(world.nodes[0].store.read_journal(world.now, "m2", JOURNAL, 0, 10).len(), 1);
}

/// The list is long enough that its changes are batched, and that it needs a slow stream.
#[test]
fn bans_right_before_leaving_reach_all_members() {
    for seed in seeds(2) {
        let mut world = settled(seed, 3, |s| s.leave_timeout = 30 * SECOND);
        let ban = |world: &mut World, n: usize| {
            let id: String = noise(n, 100).iter().map(|byte| format!("{byte:02x}")).collect();
            world.call(2, |engine, now| engine.ban(now, &id)).unwrap();
        };
        (0..100).for_each(|n| ban(&mut world, n));
        world.run(5 * SECOND);
        world.net.bandwidth = 100e3;
        ban(&mut world, 100);
        assert!(leave(&mut world, &[2]).0, "seed {seed}");
        world.run(5 * SECOND);
        assert_eq!([0, 1].map(|n| world.nodes[n].engine.bans().len()), [101; 2], "seed {seed}");
    }
}

/// The application's thread writes and leaves before the node's task has seen the write.
#[test]
fn write_that_the_engine_has_not_seen_yet_is_flushed() {
    for seed in seeds(2) {
        let mut world = settled(seed, 2, |s| s.leave_timeout = 30 * SECOND);
        world.net.bandwidth = 1e6;
        let value = noise(0, 100_000);
        let wall_us = world.nodes[1].clocks(world.now).wall_us;
        world.nodes[1].store.share(world.now, wall_us, "k", SetRequest::bytes(&value)).unwrap();
        assert!(leave(&mut world, &[1]).0, "seed {seed}");
        assert_eq!(stored(&world, 0), 1, "seed {seed}");
    }
}

#[test]
fn flush_waits_for_a_slow_member_although_another_has_the_entries() {
    for seed in seeds(2) {
        let mut world = settled(seed, 3, |s| s.leave_timeout = 30 * SECOND);
        world.pause(1, 150 * MS);
        share(&mut world, 2, "k", 100_000);
        assert!(leave(&mut world, &[2]).0, "seed {seed}");
        assert_eq!([stored(&world, 0), stored(&world, 1)], [1, 1], "seed {seed}");
    }
}

/// Members that are dead only because they are silent may be running behind the partition.
#[test]
fn leave_warns_of_a_write_after_all_members_were_declared_dead() {
    let mut world = settled(0, 3, |_| ());
    world.partition(&[2]);
    assert!(world.run_until(30 * SECOND, 100 * MS, |w| w.nodes[2].store.members.present() == 1));
    share(&mut world, 2, "k", 10);
    assert!(!leave(&mut world, &[2]).0);
    let warned = warnings(&world, 2).concat();
    assert!(warned.contains("1 shared values, journal"), "{warned}");
}

/// The paused member keeps the flush open until the other one has returned.
#[test]
fn flush_queries_a_member_that_returns_from_the_dead() {
    for seed in seeds(4) {
        let mut world = settled(seed, 3, |settings| settings.leave_timeout = 10 * SECOND);
        world.pause(2, 60 * SECOND);
        world.partition(&[1]);
        share(&mut world, 0, "k", 8);
        world.leave(0);
        let lists = |w: &World| w.nodes[0].store.members.status(w.nodes[1].nonce).is_present();
        assert!(world.run_until(8 * SECOND, MS, |w| !lists(w)), "seed {seed}");
        world.heal();
        assert!(await_left(&mut world, &[0]).0, "seed {seed}");
        assert_eq!(stored(&world, 1), stored(&world, 0), "seed {seed}");
    }
}

#[test]
fn flush_on_a_slow_link_completes_or_reports_the_loss() {
    for (seed, timeout) in seeds(3).into_iter().zip([30 * SECOND, SECOND, Duration::ZERO]) {
        let mut world = settled(seed, 3, |s| s.leave_timeout = timeout);
        world.net = Network { latency: Latency::constant(40 * MS), bandwidth: 250e3, ..world.net };
        share(&mut world, 2, "k", 1_000_000);
        let (is_ok, took) = leave(&mut world, &[2]);
        world.run(5 * SECOND);
        let warned = warnings(&world, 2).concat();
        assert_eq!(is_ok, timeout == 30 * SECOND, "seed {seed}: {warned}");
        assert_eq!(is_ok, stored(&world, 0) == 1, "seed {seed}");
        assert_eq!(is_ok, !warned.contains("raise leave_timeout"), "seed {seed}: {warned}");
        assert!(took <= timeout + MS, "seed {seed}: {took:?}");
        assert!(all_hold(&world, "m2", MemberStatus::Left), "seed {seed}");
    }
}

#[test]
fn peer_that_leaves_too_is_not_a_safe_holder() {
    for seed in seeds(24) {
        let mut world = settled(seed, 4, |s| s.leave_timeout = 30 * SECOND);
        // The only member that stays gets nothing for a while.
        world.pause(0, SECOND);
        for node in 1..4 {
            share(&mut world, node, &format!("k{node}"), 100_000);
        }
        for node in 1..4 {
            world.leave(node);
            world.run(MS * (seed * seed) as u32);
        }
        assert!(await_left(&mut world, &[1, 2, 3]).0, "seed {seed}");
        world.run(20 * SECOND);
        assert_eq!(read(&world, 0).len(), 3, "seed {seed}");
    }
}

#[test]
fn nobody_waits_for_the_timeout_if_all_leave_or_one_is_silent() {
    for (seed, members) in seeds(12).into_iter().zip([1, 2, 3, 8].into_iter().cycle()) {
        let mut world = settled(seed, members, |s| s.leave_timeout = 60 * SECOND);
        let all: Vec<usize> = (0..members).collect();
        all.iter().for_each(|node| _ = share(&mut world, *node, &format!("k{node}"), 100_000));
        let (is_ok, took) = leave(&mut world, &all);
        assert!(is_ok && took < SECOND, "seed {seed}: {took:?}");
    }
    let mut world = settled(0, 4, |s| s.leave_timeout = 60 * SECOND);
    world.lose_host(0);
    share(&mut world, 3, "k", 100_000);
    let (is_ok, took) = leave(&mut world, &[3]);
    assert!(is_ok && took < SECOND && stored(&world, 1) == 1, "{took:?}");
}

#[test]
fn leave_warns_only_of_writes_that_no_member_has() {
    for has_new_write in [false, true] {
        let mut world = settled(0, 3, |_| ());
        share(&mut world, 2, "old", 10);
        world.run(5 * SECOND);
        world.partition(&[2]);
        if has_new_write {
            share(&mut world, 2, "new", 10);
        }
        assert!(!leave(&mut world, &[2]).0);
        let warned = warnings(&world, 2).concat();
        assert_eq!(warned.contains("1 shared values, journal"), has_new_write, "{warned}");
    }
}

#[test]
fn leave_reports_a_value_that_the_other_members_refuse() {
    let mut world = settled(0, 1, |s| s.leave_timeout = 60 * SECOND);
    world.start("small", &[0], |s| s.max_value_size = 2000);
    world.run(6 * SECOND);
    share(&mut world, 0, "k", 5000);
    let (is_ok, took) = leave(&mut world, &[0]);
    let warned = warnings(&world, 0).concat();
    assert!(!is_ok && took < SECOND && warned.contains("refuse them"), "{took:?}: {warned}");
}

/// As in a reload of all workers. The new member may know only one of the old members.
#[test]
fn member_that_has_just_joined_gets_all_values_and_bans() {
    for seed in seeds(24) {
        let mut world = settled(seed, 3, |s| {
            (s.leave_timeout, s.departed_grace) = (30 * SECOND, 20 * SECOND);
        });
        for node in 0..3 {
            share(&mut world, node, &format!("k{node}"), 300_000);
            world.call(node, |engine, now| engine.ban(now, &format!("x{node}"))).unwrap();
        }
        world.run(2 * SECOND);
        world.net.bandwidth = 10e6;
        let new = world.start("new", &[0], |_| ());
        let has_joined = |world: &World| world.nodes[new].store.members.present() > 1;
        assert!(world.run_until(SECOND, MS / 10, has_joined));
        world.run(MS / 4 * seed as u32);
        (0..3).for_each(|node| world.leave(node));
        let is_synced = |world: &World| world.nodes[new].store.is_synced();
        assert!(world.run_until(30 * SECOND, MS, is_synced), "seed {seed}");
        assert_eq!(read(&world, new).len(), 3, "seed {seed}");
        await_left(&mut world, &[0, 1, 2]);
        world.run(world.base.departed_grace + 10 * SECOND);
        assert_eq!(world.nodes[new].engine.bans().len(), 3, "seed {seed}");
    }
}

/// Member 0 flushes only its own value, because member 1 stays. Member 1 leaves during that flush.
#[test]
fn partial_flush_does_not_make_a_joining_member_synced() {
    for seed in seeds(12) {
        let mut world = settled(seed, 2, |s| s.leave_timeout = 30 * SECOND);
        share(&mut world, 0, "small", 100_000);
        share(&mut world, 1, "large", 1_000_000);
        world.run(2 * SECOND);
        world.net.bandwidth = 10e6;
        let new = world.start("new", &[0, 1], |_| ());
        assert!(world.run_until(SECOND, MS / 10, |w| w.nodes[new].store.members.present() == 3));
        world.leave(0);
        world.run(MS * (2 + 3 * seed as u32));
        world.leave(1);
        assert!(world.run_until(30 * SECOND, MS, |w| w.nodes[new].store.is_synced()));
        assert_eq!(read(&world, new).len(), 2, "seed {seed}");
    }
}

/// The first successors are dead, so the values and bans have no publisher when the node leaves.
#[test]
fn leaving_member_hands_off_what_it_holds_for_others() {
    for seed in seeds(8) {
        let mut world = settled(seed, 5, |s| s.departed_grace = 3 * SECOND);
        world.partition(&[0]);
        (0..20).for_each(|n| _ = share(&mut world, 4, &format!("k{n}"), 100));
        world.call(4, |engine, now| engine.ban(now, "x")).unwrap();
        world.run(100 * MS);
        [2, 3].into_iter().for_each(|node| world.lose_host(node));
        leave(&mut world, &[4]);
        world.heal();
        assert!(leave(&mut world, &[1]).1 <= SECOND + MS, "seed {seed}");
        world.run(60 * SECOND);
        let kept = (read(&world, 0).len(), world.nodes[0].engine.bans().len());
        assert_eq!(kept, (20, 1), "seed {seed}");
    }
}

#[test]
fn ban_lasts_while_any_member_that_knows_it_runs() {
    for seed in seeds(6) {
        let mut world = settled(seed, 12, |s| s.departed_grace = SECOND);
        for node in 2..12 {
            world.call(node, |engine, now| engine.ban(now, &format!("x{node}"))).unwrap();
        }
        world.run(SECOND);
        (2..12).for_each(|node| if seed < 3 { world.kill(node) } else { world.lose_host(node) });
        let has_gap = |w: &World| [0, 1].iter().any(|n| w.nodes[*n].engine.bans().len() != 10);
        assert!(!world.run_until(90 * SECOND, 50 * MS, has_gap), "seed {seed}");
        let late = world.start("late", &[0], |_| ());
        world.run(SECOND);
        assert_eq!(world.nodes[late].engine.bans().len(), 10, "seed {seed}");
        assert_eq!(world.violations, [""; 0], "seed {seed}");
    }
}

#[test]
fn one_successor_republishes_bans_and_logs_it() {
    let mut world = settled(0, 6, |s| s.log_level = Some(Level::Debug));
    world.call(5, |engine, now| engine.ban(now, "x")).unwrap();
    world.run(SECOND);
    let logs: Vec<_> = (0..5).map(|node| subscribe(&world, node, kind::LOG)).collect();
    world.kill(5);
    world.run(10 * SECOND);
    assert_eq!(world.nodes[0].store.get(world.now, None, key::BANNED, false).len(), 1);
    let lines = logs.iter().flat_map(|log| texts_of(&world, log));
    assert_eq!(lines.filter(|line| line.starts_with("handoff: republished 1 bans")).count(), 1);
}

/// A member with weight 0 is about to leave, so its values would soon have to move again.
#[test]
fn one_successor_with_a_weight_republishes_each_value() {
    for seed in seeds(2) {
        let mut world = settled(seed, 5, |_| ());
        let draining = world.start("draining", &[0], |s| s.weight = 0);
        (0..40).for_each(|n| _ = share(&mut world, 4, &format!("k{n}"), 10));
        world.run(3 * SECOND);
        world.kill(4);
        assert!(world.run_until(10 * SECOND, MS, |w| all_hold(w, "m4", MemberStatus::Dead)));
        for time in [200 * MS, 5 * SECOND] {
            world.run(time);
            assert_eq!(world.sum("shared_inherited"), 40, "seed {seed}");
        }
        assert_eq!(world.nodes[draining].metric("shared_inherited"), 0, "seed {seed}");
    }
}

#[test]
fn lone_member_keeps_its_bans_across_a_long_sleep() {
    let mut world = settled(0, 1, |_| ());
    world.call(0, |engine, now| engine.ban(now, "x")).unwrap();
    let slept = 2 * world.base.departed_record;
    world.call(0, |engine, now| engine.handle_sleep(now, slept));
    assert_eq!(world.nodes[0].engine.bans().len(), 1);
}

#[test]
fn expiring_values_do_not_delay_a_join() {
    for seed in seeds(1) {
        let mut world = settled(seed, 5, |_| ());
        let mut written = 0;
        let mut step = |world: &mut World| {
            written += 1;
            write(world, 0, &format!("session/{written}"), Some((b"v", Some(SECOND)))).unwrap();
            world.run(2 * MS);
        };
        (0..1000).for_each(|_| step(&mut world));
        let inherited = |node: usize| world.nodes[node].metric("shared_inherited");
        assert_eq!((1..5).map(inherited).sum::<u64>(), 0, "seed {seed}: only the writer writes");
        for id in ["x", "y", "z"] {
            let new = world.start(id, &[0], |_| ());
            let is_synced = (0..500).any(|_| {
                step(&mut world);
                world.nodes[new].store.is_synced()
            });
            assert!(is_synced, "seed {seed}: {id}");
            world.kill(new);
        }
        assert_eq!(world.violations, [""; 0], "seed {seed}");
    }
}

/// The old workers leave at each point of the new worker's handshake with one of them.
#[test]
fn member_that_appears_during_a_flush_gets_the_last_write_or_the_leave_fails() {
    let mut met = 0;
    for step in 0..120 {
        let mut world = settled(step.into(), 2, |_| ());
        world.net.latency = Latency::exponential(MS, MS);
        let new = world.start("new", &[0], |_| ());
        world.run(MS / 8 * step);
        let knows_new = |world: &World| world.nodes[1].store.members.by_id("new").is_some();
        let knew = knows_new(&world);
        share(&mut world, 1, "k", 5000);
        // A worker that first hears of a node after its departure accepts nothing from it.
        let (is_ok, has_write) = (leave(&mut world, &[0, 1]).0, stored(&world, new) == 1);
        assert!(!is_ok || !knows_new(&world) || has_write, "seed {step}");
        met += usize::from(!knew && has_write);
    }
    assert!(met > 0);
}

/// The last node of a cluster that stops at once may have missed most of the departures.
#[test]
fn flush_succeeds_when_most_members_have_exited_unnoticed() {
    for (seed, staying) in seeds(2).into_iter().zip([0, 1]) {
        let exited = 150;
        let node = exited + staying;
        let mut world = at_rest(seed, Network::default(), node + 1);
        (0..exited).for_each(|n| world.kill(n));
        share(&mut world, node, "k", 100);
        assert!(leave(&mut world, &[node]).0, "seed {seed}, {staying} staying");
        assert!((exited..node).all(|n| stored(&world, n) == 1), "seed {seed}");
    }
}

/// A peer that is shutting down may accept a connection, and exit without answering a query.
#[test]
fn peer_that_exits_after_accepting_a_connection_is_not_awaited() {
    for seed in seeds(8) {
        let mut world = at_rest(seed, Network::default(), 2);
        world.nodes[0].udp_blocked = true;
        share(&mut world, 1, "k", 100);
        world.leave(1);
        world.run(250 * MS);
        assert_eq!(world.nodes[1].store.leave_result(), None, "seed {seed}");
        world.kill(0);
        assert!(await_left(&mut world, &[1]).0, "seed {seed}");
    }
}
