//! Journals of writers that restart, leave or die.

use std::sync::Arc;

use cluster_gossip::model::event::kind;
use cluster_gossip::store::entries::entry::EntryView;
use cluster_gossip::store::events::hub::Filter;
use cluster_gossip::store::events::queue::Queue;
use gossip_sim::checks::journals::JOURNAL;
use gossip_sim::run::{MS, SECOND, at_rest, converge, seeds};
use gossip_sim::world::{Network, Start, World};

use crate::helpers::{listen, lossy, settled, taken};

/// Appends entries, and returns the position of the last one.
fn append(world: &mut World, node: usize, count: usize) -> u64 {
    (0..count).fold(0, |_, _| world.append(node, 100, 8).expect("it runs"))
}

/// Follows the journal of m0 behind a position.
fn follow(world: &World, node: usize, after: u64) -> Arc<Queue> {
    let positions = (after > 0).then(|| ("m0".to_owned(), after)).into_iter().collect();
    let (queue, key, store) = (Queue::new(0), Some(JOURNAL.to_owned()), &world.nodes[node].store);
    let filter =
        Filter { kinds: kind::APPENDED, key, initial: true, positions, ..Filter::default() };
    store.subscribe(world.now, filter, &queue, 100 + store.hub.count() as u64, 0).unwrap();
    queue
}

/// The numbers of entries, with a `!` before each that follows a gap.
fn numbers(views: impl IntoIterator<Item = EntryView>) -> String {
    let text = |v: EntryView| format!("{}{}", if v.gap { "!" } else { "" }, v.entry.value()[0]);
    views.into_iter().map(text).collect::<Vec<_>>().join(" ")
}

fn take(world: &World, queue: &Queue) -> String {
    numbers(taken(world, queue).into_iter().filter_map(|event| event.entry))
}

fn read(world: &World, node: usize, after: u64) -> String {
    numbers(world.nodes[node].store.read_journal(world.now, "m0", JOURNAL, after, 100))
}

/// The node that is cut off has the former life as alive, or as dead. It may have company.
#[test]
fn position_of_a_later_life_replays_nothing() {
    let cases = [(&[2][..], 100 * MS), (&[2], 30 * SECOND), (&[2, 3], 30 * SECOND)];
    for (seed, (side, later)) in seeds(3).into_iter().flat_map(|s| cases.map(|case| (s, case))) {
        let mut world = at_rest(seed, Network::default(), 4);
        append(&mut world, 0, 3);
        world.run(SECOND);
        world.partition(side);
        world.kill(0);
        let again = world.start("m0", &[1], |_| ());
        let position = append(&mut world, again, 2);
        append(&mut world, again, 1);
        world.run(later);
        let queue = follow(&world, 2, position);
        for _ in 0..100 {
            assert_eq!([take(&world, &queue), read(&world, 2, position)], [""; 2], "seed {seed}");
            world.run(100 * MS);
        }
        world.heal();
        world.run(60 * SECOND);
        assert_eq!([take(&world, &queue), read(&world, 2, position)], ["3"; 2], "seed {seed}");
    }
}

#[test]
fn restart_leaves_a_gap_for_those_that_had_not_read_all() {
    let mut world = at_rest(1, Network::default(), 2);
    let first = append(&mut world, 0, 1);
    world.run(SECOND);
    let [slow, fast] = [(); 2].map(|()| follow(&world, 1, 0));
    assert_eq!(take(&world, &slow), "1");
    let last = append(&mut world, 0, 1);
    world.run(SECOND);
    assert_eq!(take(&world, &fast), "1 2");
    // After a crash, no reader can know that it has read everything.
    world.leave(0);
    world.run(SECOND);
    let again = world.start("m0", &[1], |_| ());
    append(&mut world, again, 2);
    world.run(SECOND);
    assert_eq!([take(&world, &slow), read(&world, 1, first)], ["!1 2"; 2]);
    assert_eq!([take(&world, &fast), read(&world, 1, last)], ["1 2"; 2]);
    // A newcomer does not know the former life, nor where its journal has ended.
    for observer in [false, true] {
        let late = world.start(&format!("late-{observer}"), &[1], |s| s.observer = observer);
        let queue = follow(&world, late, last);
        world.run(SECOND);
        assert_eq!([take(&world, &queue), read(&world, late, last)], ["!1 2"; 2], "{observer}");
    }
}

#[test]
fn reader_that_is_cut_off_during_a_restart_gets_the_messages_or_a_gap() {
    for case in 0..16 {
        let [has_left, is_long, has_read, has_same_id] = [1, 2, 4, 8].map(|bit| case & bit != 0);
        let mut world = at_rest(case, Network::default(), 3);
        let queue = follow(&world, 2, 0);
        append(&mut world, 0, has_read.into());
        world.run(SECOND);
        take(&world, &queue);
        world.partition(&[2]);
        world.run(if is_long { 30 * SECOND } else { MS });
        append(&mut world, 0, 1);
        world.run(100 * MS);
        if has_left {
            world.leave(0)
        } else {
            world.kill(0)
        }
        assert!(world.run_until(30 * SECOND, MS, |world| !world.nodes[0].running()));
        let (address, seeds) = (world.nodes[0].address, vec![world.nodes[1].address.to_string()]);
        let id = if has_same_id { "m0" } else { "other" }.to_owned();
        let start = Start { id, seeds, address: Some(address), ..Start::default() };
        let again = world.spawn(start, |_| ());
        world.run(100 * MS);
        append(&mut world, again, has_same_id.into());
        world.heal();
        world.run(120 * SECOND);
        let missed = if has_read { "2" } else { "1" };
        assert_eq!(take(&world, &queue), if has_same_id { "!1" } else { missed }, "case {case}");
    }
}

#[test]
fn reader_that_misses_a_whole_run_of_a_job_with_a_fixed_id_gets_its_messages() {
    let mut world = writer_departs(1, true);
    let queue = follow(&world, 2, 0);
    take(&world, &queue);
    world.partition(&[2]);
    let job = world.start("m0", &[1], |_| ());
    world.run(30 * SECOND);
    append(&mut world, job, 1);
    world.leave(job);
    world.run(30 * SECOND);
    world.heal();
    world.run(120 * SECOND);
    assert_eq!(take(&world, &queue).trim_start_matches('!'), "1");
}

#[test]
fn burst_beyond_the_bound_leaves_a_gap_without_initial_events() {
    let mut world = at_rest(1, Network::default(), 2);
    world.append(0, 2, 8);
    world.run(SECOND);
    let queue = listen(&world, 1, kind::APPENDED);
    world.partition(&[1]);
    (0..4).for_each(|_| _ = world.append(0, 2, 8));
    world.run(100 * MS);
    world.heal();
    world.run(5 * SECOND);
    assert_eq!(take(&world, &queue), "!4 5");
}

/// Starts three members, of which m0 appends three entries, one of them large, and departs.
fn writer_departs(seed: u64, leaves: bool) -> World {
    let mut world = at_rest(seed, Network::default(), 3);
    world.set(0, "k", b"v", None);
    [8, 400_000, 8].into_iter().for_each(|size| _ = world.append(0, 100, size));
    world.run(SECOND);
    if leaves {
        world.leave(0)
    } else {
        world.kill(0)
    }
    world.run(20 * SECOND);
    world
}

#[test]
fn newcomer_gets_the_journal_of_a_departed_writer_and_nothing_else() {
    for (seed, leaves) in seeds(4).into_iter().flat_map(|s| [(s, true), (s, false)]) {
        let mut world = writer_departs(seed, leaves);
        world.net = lossy(if seed % 2 == 0 { 0.0 } else { 0.2 });
        let late = world.start("late", &[1], |_| ());
        let queue = follow(&world, late, 0);
        world.run(if seed % 2 == 0 { 200 * MS } else { 60 * SECOND });
        assert_eq!([take(&world, &queue), read(&world, late, 0)], ["1 2 3"; 2], "seed {seed}");
        let node = &world.nodes[late];
        let is_of_writer = |view: EntryView| view.member() == "m0";
        assert!(!taken(&world, &node.queue).into_iter().filter_map(|e| e.entry).any(is_of_writer));
        assert!(node.store.members.by_id("m0").is_none());
        assert!(node.store.get(world.now, None, "k", true).is_empty());
        // It passes the journal on, to a reader with a position of an unknown life too.
        world.net = Network::default();
        [1, 2].into_iter().for_each(|node| world.leave(node));
        world.run(SECOND);
        let observer = world.start("observer", &[late], |settings| settings.observer = true);
        let later = world.start("later", &[late], |_| ());
        let queue = follow(&world, later, 77 << 40 | 5);
        world.run(5 * SECOND);
        assert_eq!([take(&world, &queue), read(&world, observer, 0)], ["!1 2 3", "1 2 3"]);
        world.run(600 * SECOND);
        assert_eq!(read(&world, later, 0), "", "seed {seed}: the grace is over");
        assert!(world.nodes[later].store.journal_owners().is_empty());
    }
}

#[test]
fn observer_knows_when_it_has_the_journals_of_departed_writers() {
    for seed in seeds(12) {
        let mut world = writer_departs(seed, seed % 2 == 0);
        world.net = Network { bandwidth: 50_000.0, ..lossy(0.3) };
        let observer = world.start("observer", &[1], |settings| settings.observer = true);
        let is_complete = |world: &World| world.nodes[observer].metric("journals_pending") == 0;
        assert!(world.run_until(200 * SECOND, 20 * MS, is_complete), "seed {seed}");
        assert_eq!(read(&world, observer, 0), "1 2 3", "seed {seed}");
    }
}

#[test]
fn observer_that_refuses_a_journal_never_counts_as_complete() {
    let mut world = writer_departs(0, true);
    let observer = world.start("observer", &[1], |settings| {
        (settings.observer, settings.departed_grace) = (true, 10 * SECOND);
    });
    let is_complete = |world: &World| world.nodes[observer].metric("journals_pending") == 0;
    assert!(!world.run_until(60 * SECOND, 100 * MS, is_complete));
}

#[test]
fn journal_of_a_departed_writer_gives_way_to_its_return() {
    for restarts in [false, true] {
        let mut world = at_rest(1, Network::default(), 3);
        world.set(0, "k", b"v", None);
        append(&mut world, 0, 2);
        world.run(SECOND);
        world.partition(&[0]);
        world.run(30 * SECOND);
        let late = world.start("late", &[1], |_| ());
        let queue = follow(&world, late, 0);
        world.run(SECOND);
        assert_eq!(take(&world, &queue), "1 2");
        world.heal();
        let mut writer = 0;
        if restarts {
            world.kill(0);
            writer = world.start("m0", &[1], |_| ());
        }
        append(&mut world, writer, 1);
        converge(&mut world, 1, 120 * SECOND);
        settled(&mut world, 1);
        assert_eq!(take(&world, &queue), if restarts { "1" } else { "3" });
        assert_eq!(read(&world, late, 0), if restarts { "1" } else { "1 2 3" });
    }
}

#[test]
fn member_that_has_missed_the_last_entries_of_a_departed_writer_gets_them() {
    let mut world = at_rest(1, Network::default(), 3);
    world.partition(&[2]);
    append(&mut world, 0, 2);
    world.run(100 * MS);
    world.leave(0);
    world.run(30 * SECOND);
    world.heal();
    world.run(120 * SECOND);
    assert_eq!(read(&world, 2, 0), "1 2");
}

#[test]
fn newcomer_gets_no_journal_of_a_banned_writer() {
    let mut world = writer_departs(1, true);
    let early = world.start("early", &[1], |_| ());
    world.run(SECOND);
    world.call(1, |engine, now| engine.ban(now, "m0")).unwrap();
    let late = world.start("late", &[1], |_| ());
    world.run(2 * SECOND);
    assert_eq!([read(&world, early, 0), read(&world, late, 0)], [""; 2]);
}

#[test]
fn synced_subscriber_without_initial_gets_no_history_of_a_departed_writer() {
    for (seed, leaves) in seeds(3).into_iter().flat_map(|s| [(s, true), (s, false)]) {
        let mut world = at_rest(seed, Network::default(), 3);
        (0..100).for_each(|_| _ = world.append(0, 100, 4000));
        world.run(SECOND);
        if leaves {
            world.leave(0)
        } else {
            world.kill(0)
        }
        world.run(20 * SECOND);
        let late = world.start("late", &[1], |_| ());
        let store = world.nodes[late].store.clone();
        assert!(world.run_until(10 * SECOND, MS / 20, |_| store.is_synced()), "seed {seed}");
        let (live, all) = (listen(&world, late, kind::APPENDED), follow(&world, late, 0));
        world.run(10 * SECOND);
        assert_eq!(take(&world, &all).split(' ').count(), 100, "seed {seed}");
        append(&mut world, 1, 1);
        world.run(SECOND);
        assert_eq!(take(&world, &live), "1", "seed {seed}");
    }
}

#[test]
fn late_entries_of_a_departed_writer_are_new_only_if_appended_after_subscribing() {
    let mut world = at_rest(1, Network::default(), 3);
    world.partition(&[2]);
    append(&mut world, 0, 2);
    world.run(SECOND);
    let queue = listen(&world, 2, kind::APPENDED);
    world.run(SECOND);
    append(&mut world, 0, 2);
    world.run(100 * MS);
    world.leave(0);
    world.run(30 * SECOND);
    world.heal();
    world.run(120 * SECOND);
    assert_eq!([take(&world, &queue), read(&world, 2, 0)], ["3 4", "1 2 3 4"]);
}
