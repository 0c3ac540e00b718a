//! TTLs keep running while a process is paused or its machine sleeps.

use cluster_gossip::model::event::kind;
use cluster_gossip::model::event::view_change::REMOVED;
use cluster_gossip::store::events::hub::{Filter, Subject};
use cluster_gossip::store::events::queue::Queue;
use gossip_sim::checks::shared::{read, write};
use gossip_sim::run::{MS, SECOND, at_rest, seeds};
use gossip_sim::world::Network;

use crate::helpers::{has, listen, taken};

fn shared_view() -> Filter {
    Filter { view: true, ..Filter::of(Subject::Shared) }
}

#[test]
fn values_that_expired_in_the_socket_are_never_visible() {
    for seed in seeds(5) {
        let mut world = at_rest(seed, Network::default(), 3);
        let (entries, shared) = (listen(&world, 2, kind::ENTRY_CHANGED), Queue::new(0));
        world.nodes[2].store.subscribe(world.now, shared_view(), &shared, 1 << 21, 0).unwrap();
        world.pause(2, 3 * SECOND);
        world.set(0, "brief", b"v", Some(2 * SECOND));
        world.set(0, "lasting", b"v", None);
        write(&mut world, 0, "brief", Some((b"v", Some(2 * SECOND)))).unwrap();
        world.run(100 * MS);
        // No tombstone follows the entries.
        world.partition(&[0]);
        world.run(2800 * MS);
        for _ in 0..3000 {
            world.run(MS);
            let events = [taken(&world, &entries), taken(&world, &shared)].into_iter().flatten();
            assert!(events.filter_map(|e| e.entry).all(|e| e.key() != "brief"), "seed {seed}");
        }
        world.heal();
        world.run(30 * SECOND);
        assert!(has(&world, 2, "m0", "lasting"), "seed {seed}");
    }
}

#[test]
fn reader_that_resumes_before_the_engine_gets_no_expired_shared_value() {
    let mut world = at_rest(0, Network::default(), 1);
    let (store, [early, late]) = (world.nodes[0].store.clone(), [(); 2].map(|()| Queue::new(0)));
    write(&mut world, 0, "known", Some((b"old", None))).unwrap();
    store.subscribe(world.now, shared_view(), &early, 1 << 20, 0).unwrap();
    taken(&world, &early);
    for key in ["known", "new"] {
        write(&mut world, 0, key, Some((b"brief", Some(SECOND)))).unwrap();
    }
    world.pause(0, 5 * SECOND);
    world.run(4 * SECOND);
    store.subscribe(world.now, shared_view(), &late, 1 << 21, 0).unwrap();
    let rows = |events: Vec<cluster_gossip::store::events::Event>| -> Vec<(i32, Vec<u8>)> {
        events.into_iter().filter_map(|e| Some((e.code, e.entry?.entry.value().to_vec()))).collect()
    };
    assert_eq!([&early, &late].map(|view| rows(taken(&world, view))), [[], []]);
    world.run(2 * SECOND);
    assert_eq!(rows(taken(&world, &early)), [(REMOVED, b"old".to_vec())]);
    assert_eq!(rows(taken(&world, &late)), []);
    assert!(read(&world, 0).is_empty());
}
