//! Hosts see no state between two steps of one change of the members.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use cluster_gossip::model::event::kind;
use cluster_gossip::model::{BanOptions, MemberStatus, SealMode};
use cluster_gossip::seal::key::KeyRing;
use cluster_gossip::store::events::hub::{Filter, Subject};
use cluster_gossip::store::events::queue::Queue;
use cluster_gossip::store::merge::Merge;
use gossip_sim::checks;
use gossip_sim::faults::swarm::KEYS;
use gossip_sim::run::{MS, SECOND, cluster, converge, must, seeds, status};
use gossip_sim::world::{Network, World};

use crate::helpers::{listen, taken};

/// Members that have a consensus check, and all the same value except the last one.
fn with_dissenter(seed: u64, members: usize) -> World {
    let mut world = World::new(seed, Network::default());
    world.vote = Some("schema");
    cluster(&mut world, members);
    converge(&mut world, seed, 20 * SECOND);
    (0..members).for_each(|n| world.set_int(n, "schema", if n + 1 < members { 2 } else { 1 }));
    world.run(2 * SECOND);
    world
}

/// Subscribes to the consensus check of a node.
fn votes(world: &World, node: usize) -> Arc<Queue> {
    let queue = Queue::new(0);
    let filter = Filter { kinds: kind::CONSENSUS, ..Filter::of(Subject::Watch(1)) };
    world.nodes[node].store.subscribe(world.now, filter, &queue, 9, 0).unwrap();
    queue
}

/// Runs `change` while another thread calls `is_right` all the time. Returns whether it always was.
fn is_always(is_right: impl Fn() -> bool + Sync, change: impl FnOnce()) -> bool {
    struct Ends<'a>(&'a AtomicBool);
    impl Drop for Ends<'_> {
        fn drop(&mut self) {
            self.0.store(true, Ordering::SeqCst);
        }
    }
    let has_ended = AtomicBool::new(false);
    std::thread::scope(|threads| {
        let reader = threads.spawn(|| {
            while !has_ended.load(Ordering::SeqCst) {
                if !is_right() {
                    return false;
                }
            }
            true
        });
        let ends = Ends(&has_ended);
        change();
        drop(ends);
        reader.join().expect("the reader does not panic")
    })
}

#[test]
fn restarts_of_the_member_that_disagrees_show_no_gap() {
    let mut world = with_dissenter(1, 3);
    let (store, now, events) = (world.nodes[0].store.clone(), world.now, votes(&world, 0));
    let is_whole = || {
        let merged = store.merged(now, "schema", Merge::Version);
        store.members.list(false).len() == 3
            && store.members.topology().members.len() == 3
            && merged.is_none_or(|view| view.entry.value().ends_with(b"1"))
    };
    let restarts = || {
        for _ in 0..100 {
            let later = world.start("m2", &[0], |_| ());
            world.set_int(later, "schema", 1);
            world.run(50 * MS);
        }
    };
    assert!(is_always(is_whole, restarts), "a reader has missed the member");
    assert!(taken(&world, &events).is_empty());
    assert!(world.violations.is_empty(), "{:?}", world.violations);
}

/// The third member has missed the rumor of the restart, and learns of it by a comparison.
#[test]
fn late_news_of_a_restart_gives_no_death() {
    for seed in seeds(8) {
        let mut world = with_dissenter(seed, 3);
        let observer = world.start("o", &[0], |s| s.observer = true);
        world.run(SECOND);
        let queues = [1, observer].map(|n| listen(&world, n, kind::MEMBER_DEAD));
        world.partition(&[1, observer]);
        let mut settings = (*world.nodes[0].settings).clone();
        settings.rumors = false;
        world.call(0, |engine, now| engine.reconfigure(now, settings.into()));
        let later = world.start("m2", &[0], |s| s.rumors = false);
        world.run(20 * MS);
        world.pause(later, 400 * MS);
        world.heal();
        world.run(5 * SECOND);
        for (n, queue) in [1, observer].into_iter().zip(&queues) {
            let known = world.nodes[n].store.members.by_id("m2").expect("a member");
            assert_eq!(known.life.nonce, world.nodes[later].nonce, "seed {seed}");
            assert!(taken(&world, queue).is_empty(), "seed {seed}: m2 was dead at node {n}");
        }
    }
}

#[test]
fn ban_of_the_node_that_disagrees_gives_it_no_consensus() {
    let mut world = with_dissenter(1, 3);
    let events = votes(&world, 2);
    world.call(0, |engine, now| engine.ban(now, "m2")).unwrap();
    world.run(SECOND);
    assert_eq!(status(&world, 2, "m2"), Some(MemberStatus::Banned));
    assert!(taken(&world, &events).is_empty());
}

/// Both members disagree, and the second is back before the first is banned.
#[test]
fn ban_and_unban_that_arrive_together_give_no_consensus() {
    let mut world = with_dissenter(1, 4);
    world.set_int(2, "schema", 1);
    world.call(0, |engine, now| engine.ban(now, "m3")).unwrap();
    world.run(SECOND);
    let events = votes(&world, 1);
    world.partition(&[1]);
    world.call(0, |engine, now| engine.unban(now, "m3")).unwrap();
    world.call(0, |engine, now| engine.ban_with(now, "m2", BanOptions::new())).unwrap();
    world.run(200 * MS);
    world.heal();
    world.run(3 * SECOND);
    assert_eq!(status(&world, 1, "m2"), Some(MemberStatus::Banned));
    assert!(taken(&world, &events).is_empty());
}

#[test]
fn node_that_forgets_everybody_does_not_agree_with_itself() {
    let mut world = with_dissenter(1, 3);
    let (events, away) = (votes(&world, 2), world.base.departed_record * 2);
    world.partition(&[2]);
    world.call(2, |engine, now| engine.handle_sleep(now, away));
    let store = world.nodes[2].store.clone();
    assert_eq!((store.members.present(), store.is_synced()), (1, false));
    assert!(taken(&world, &events).is_empty());
    world.heal();
    assert!(world.run_until(60 * SECOND, 100 * MS, |_| store.is_synced()));
    assert_eq!(store.members.present(), 3);
}

#[test]
fn members_that_change_and_change_back_give_an_event_of_the_topology() {
    let mut world = with_dissenter(1, 2);
    let events = listen(&world, 0, kind::TOPOLOGY);
    let guest = world.start("guest", &[0], |_| ());
    world.run(300 * MS);
    assert_eq!(world.nodes[0].store.members.present(), 3);
    world.leave(guest);
    world.run(3 * SECOND);
    let version =
        |e: &cluster_gossip::store::events::Event| Some(e.topology.as_ref()?.topology.version);
    let versions: Vec<_> = taken(&world, &events).iter().filter_map(version).collect();
    assert_eq!(versions, [world.nodes[0].store.members.version()]);
    must(1, checks::order(&mut world));
}

#[test]
fn change_of_keys_or_seal_updates_the_member_at_others() {
    let mut world = with_dissenter(1, 2);
    let events = listen(&world, 0, kind::MEMBER_UPDATED);
    let mut settings = (*world.nodes[1].settings).clone();
    settings.keys = KeyRing::parse(KEYS[0]).expect("a key");
    for seal in [SealMode::Off, SealMode::Accept] {
        settings.seal = seal;
        world.call(1, |engine, now| engine.reconfigure(now, settings.clone().into()));
        world.run(SECOND);
        let members = taken(&world, &events).into_iter().filter_map(|event| event.member);
        assert_eq!(members.map(|m| m.sealing).collect::<Vec<_>>(), [settings.sealing()]);
    }
}

#[test]
fn merged_value_waits_for_the_end_of_a_change() {
    let mut world = with_dissenter(1, 2);
    let (store, now, queue) = (world.nodes[0].store.clone(), world.now, Queue::new(0));
    let key = Some("n".to_owned());
    let subject = Subject::Merged(Merge::Count);
    store.subscribe(now, Filter { key, subject, ..Filter::default() }, &queue, 9, 0).unwrap();
    let take = || queue.take(0, Some(Duration::ZERO), &|| now).unwrap_or_default();
    take();
    store.hub.in_one_step(|| {
        world.set_int(0, "n", 1);
        assert!(take().is_empty(), "the change is not complete");
    });
    assert_eq!(take().len(), 1);
}
