//! An observer has the shared values of its cluster: no more and no fewer.

use std::sync::Arc;

use cluster_gossip::model::event::view_change::{ADDED, CHANGED, REMOVED};
use cluster_gossip::store::events::hub::{Filter, Subject};
use cluster_gossip::store::events::queue::Queue;
use gossip_sim::checks::shared::{read, write};
use gossip_sim::run::{MS, SECOND, at_rest, cluster, seeds};
use gossip_sim::world::{Network, Start, World};

use crate::helpers::taken;

fn share(world: &mut World, node: usize, key: &str, value: &str) {
    write(world, node, key, Some((value.as_bytes(), None))).unwrap();
}

/// Shares values at m0, and starts an observer with a view that has taken them.
fn observe(world: &mut World, keys: &[&str]) -> (usize, Arc<Queue>) {
    world.run(2 * SECOND);
    keys.iter().for_each(|key| share(world, 0, key, "old"));
    let observer = world.start("observer", &[0], |settings| settings.observer = true);
    world.run(2 * SECOND);
    let (view, filter) = (Queue::new(0), Filter { view: true, ..Filter::of(Subject::Shared) });
    world.nodes[observer].store.subscribe(world.now, filter, &view, 1 << 20, 0).unwrap();
    assert_eq!(Vec::from_iter(changes(world, &view).iter().map(|c| c.1)), vec![ADDED; keys.len()]);
    (observer, view)
}

fn changes(world: &World, view: &Queue) -> Vec<(String, i32)> {
    let events = taken(world, view).into_iter();
    let mut all = Vec::from_iter(events.filter_map(|e| Some((e.entry?.key().to_owned(), e.code))));
    all.sort();
    all
}

/// The new member's clock is behind, so its writes lose to the versions that the observer has.
#[test]
fn observer_follows_a_full_restart() {
    for seed in seeds(4) {
        let mut world = at_rest(seed, Network::default(), 3);
        let (observer, view) = observe(&mut world, &["deleted", "lost", "rewritten"]);
        write(&mut world, 1, "deleted", None).unwrap();
        world.run(SECOND);
        assert_eq!(changes(&world, &view), [("deleted".into(), REMOVED)]);
        let stop = if seed % 2 == 0 { World::kill } else { World::leave };
        (0..3).for_each(|node| stop(&mut world, node));
        world.run(SECOND);
        let (id, address) = ("new".to_owned(), Some(world.nodes[0].address));
        let new = world.spawn(Start { id, address, seeds: Vec::new(), back_ms: 3_600_000 }, |_| ());
        world.run(SECOND);
        ["deleted", "rewritten"].iter().for_each(|key| share(&mut world, new, key, "new"));
        world.run(20 * SECOND);
        assert_eq!(read(&world, observer), read(&world, new), "seed {seed}");
        let expected = [("deleted", ADDED), ("lost", REMOVED), ("rewritten", CHANGED)];
        assert_eq!(changes(&world, &view), expected.map(|(key, code)| (key.to_owned(), code)));
    }
}

#[test]
fn observer_drops_a_value_whose_deletion_the_members_have_forgotten() {
    for seed in seeds(3) {
        let mut world = World::new(seed, Network::default());
        (world.base.departed_grace, world.base.departed_record) = (20 * SECOND, 120 * SECOND);
        cluster(&mut world, 3);
        let (observer, view) = observe(&mut world, &["deleted", "kept"]);
        world.partition(&[observer]);
        write(&mut world, 1, "deleted", None).unwrap();
        world.run(300 * SECOND);
        world.heal();
        world.run(30 * SECOND);
        assert_eq!(read(&world, observer), read(&world, 0), "seed {seed}");
        assert_eq!(changes(&world, &view), [("deleted".into(), REMOVED)], "seed {seed}");
    }
}

/// Half of the members fail together, so that some values wait several turns for a new carrier.
#[test]
fn observer_reports_nothing_during_a_handoff_or_an_outage() {
    for seed in seeds(4) {
        let mut world = at_rest(seed, Network::default(), 12);
        let (observer, view) = observe(&mut world, &["a", "b", "c", "d", "e", "f"]);
        let quiet = |world: &mut World| {
            for _ in 0..60 {
                world.run(SECOND);
                assert_eq!(changes(world, &view), [], "seed {seed}");
            }
        };
        (1..6).for_each(|node| world.lose_host(node));
        world.leave(0);
        quiet(&mut world);
        world.partition(&[observer]);
        quiet(&mut world);
        world.heal();
        quiet(&mut world);
        assert_eq!(read(&world, observer).len(), 6, "seed {seed}");
    }
}

/// A CLI command can join, write and leave between two notifications of the dashboard's server.
#[test]
fn observer_can_name_a_writer_that_it_never_saw_present() {
    for seed in seeds(4) {
        let mut world = at_rest(seed, Network::default(), 3);
        let (observer, _) = observe(&mut world, &["flag"]);
        world.pause(0, 800 * MS);
        let writer = world.start("writer", &[1], |_| ());
        world.run(500 * MS);
        share(&mut world, writer, "flag", "new");
        world.leave(writer);
        world.run(10 * SECOND);
        assert_eq!(read(&world, observer), read(&world, 0), "seed {seed}");
        let departures = world.nodes[observer].engine.departures(world.now);
        assert!(departures.iter().any(|each| each.member == "writer"), "seed {seed}");
    }
}
