//! What an observer answers when its cluster is replaced, its server is gone, or its server refuses
//! values.

use cluster_gossip::model::event::kind;
use cluster_gossip::model::{MemberStatus, NodeState};
use cluster_gossip::store::consensus::{KeyPart, Part, Voters};
use cluster_gossip::store::merge::Merge;
use gossip_sim::checks::observing;
use gossip_sim::run::{MS, SECOND, at_rest, cluster, converge, must, seeds};
use gossip_sim::world::{Latency, Network, Start, World};

use crate::helpers::{has, listen, taken, texts_of};

/// Starts an observer of member 0, and runs until it is synced.
fn observe(world: &mut World) -> usize {
    let observer = world.start("o", &[0], |s| s.observer = true);
    assert!(world.run_until(20 * SECOND, 10 * MS, |w| w.nodes[observer].store.is_synced()));
    observer
}

/// Ends all members, and starts three others. The first one has the address of the seed.
fn replace(world: &mut World, prefix: &str, back_ms: u64) {
    world.members().into_iter().for_each(|n| world.kill(n));
    let seed = world.nodes[0].address;
    for i in 0..3 {
        let (address, seeds) = ((i == 0).then_some(seed), vec![seed.to_string()]);
        let n = world.spawn(Start { id: format!("{prefix}{i}"), address, seeds, back_ms }, |_| ());
        world.set(n, "service", b"new", None);
    }
}

/// With other ids, with the same ones, and with the same ones but clocks that are behind.
#[test]
fn observer_drops_members_that_were_all_replaced() {
    for (seed, members) in seeds(6).into_iter().zip([1, 2, 5, 20, 3, 140]) {
        for (prefix, back_ms) in [("new", 0), ("m", 0), ("m", 3_600_000)] {
            let mut world = World::new(seed, Network::default());
            world.events = 0;
            gossip_sim::run::cluster(&mut world, members);
            world.acquaint();
            (0..members).for_each(|n| _ = world.set(n, "service", b"old", None));
            world.run(SECOND);
            let observer = observe(&mut world);
            let store = world.nodes[observer].store.clone();
            replace(&mut world, prefix, back_ms);
            world.run(5 * SECOND);
            let old = |life| world.nodes[..members].iter().any(|node| node.nonce == life);
            let ghost = store.members.list(false).into_iter().find(|m| old(m.life.nonce));
            assert!(ghost.is_none(), "seed {seed}, {prefix}: {ghost:?}");
            world.run_until(10 * SECOND, 100 * MS, |w| observing::at_rest(w).is_ok());
            must(seed, observing::at_rest(&world));
        }
    }
}

/// The server leaves before the observer can request the records of the others. Member 1 crashes.
#[test]
fn observer_tells_leaves_from_crashes_after_a_full_restart() {
    for (seed, members) in seeds(4).into_iter().zip([3, 5, 20, 50]) {
        // Without reordering: an observer ignores packets that follow its server's own leave.
        let net = Network { latency: Latency::constant(MS), ..Network::default() };
        let mut world = at_rest(seed, net, members);
        let observer = observe(&mut world);
        world.pause(observer, 4 * SECOND);
        for n in 2..members {
            world.leave(n);
            let status = |w: &World| w.nodes[0].store.members.status(w.nodes[n].nonce);
            let has_left = world.run_until(SECOND, MS, |w| status(w) == MemberStatus::Left);
            assert!(has_left, "seed {seed}: member {n}");
        }
        world.kill(1);
        world.leave(0);
        world.run(4 * SECOND);
        (0..members).for_each(|n| world.kill(n));
        replace(&mut world, "new", 0);
        world.run(10 * SECOND);
        for n in 0..members {
            let status = world.nodes[observer].store.members.status(world.nodes[n].nonce);
            let expected = if n == 1 { MemberStatus::Dead } else { MemberStatus::Left };
            assert_eq!(status, expected, "seed {seed}: member {n} of {members}");
        }
    }
}

/// The member that makes the request comes and goes before the observer has fetched its entries.
#[test]
fn observer_learns_of_a_retirement_whose_request_it_has_missed() {
    let grace = 20 * SECOND;
    for (seed, delay) in seeds(2).into_iter().flat_map(|s| [(s, grace / 4), (s, grace * 2)]) {
        let mut world = World::new(seed, Network::default());
        world.base.departed_grace = grace;
        cluster(&mut world, 3);
        converge(&mut world, seed, 20 * SECOND);
        let witness = observe(&mut world);
        world.kill(2);
        world.run(delay);
        // These know the death only as history.
        let newcomer = world.start("newcomer", &[0], |_| ());
        world.run(SECOND);
        let late =
            [0, newcomer].map(|n| world.start(&format!("o{n}"), &[n], |s| s.observer = true));
        world.run(SECOND);
        let observers = [witness, late[0], late[1]];
        let statuses = |world: &mut World| {
            observers.map(|n| {
                let departures = world.call(n, |engine, now| engine.departures(now));
                departures.iter().find(|each| each.member == "m2").map(|each| each.status)
            })
        };
        assert_eq!(statuses(&mut world), [Some(MemberStatus::Dead); 3], "seed {seed}, {delay:?}");

        observers.iter().for_each(|n| world.pause(*n, SECOND));
        let operator = world.start("operator", &[0], |_| ());
        world.run(200 * MS);
        world.call(operator, |engine, now| engine.retire(now, &["m2".to_owned()])).unwrap();
        world.run(200 * MS);
        world.leave(operator);
        world.run(5 * SECOND);
        assert_eq!(statuses(&mut world), [Some(MemberStatus::Left); 3], "seed {seed}, {delay:?}");
    }
}

#[test]
fn retirement_does_not_hide_a_crash_after_the_member_has_returned() {
    for seed in seeds(2) {
        let mut world = at_rest(seed, Network::default(), 3);
        let observer = observe(&mut world);
        let status = |w: &World| w.nodes[observer].store.members.status(w.nodes[2].nonce);
        let expect = |world: &mut World, wanted| {
            let is_seen = world.run_until(120 * SECOND, 100 * MS, |w| status(w) == wanted);
            assert!(is_seen, "seed {seed}: {:?}, not {wanted:?}", status(world));
        };
        world.partition(&[2]);
        expect(&mut world, MemberStatus::Dead);
        world.call(0, |engine, now| engine.retire(now, &["m2".to_owned()])).unwrap();
        expect(&mut world, MemberStatus::Left);
        world.heal();
        expect(&mut world, MemberStatus::Alive);
        replace(&mut world, "new", 0);
        expect(&mut world, MemberStatus::Dead);
    }
}

#[test]
fn observer_that_is_full_of_replaced_members_finds_a_server() {
    let mut world = at_rest(1, Network::default(), 3);
    world.start("o", &[0], |s| (s.observer, s.max_members) = (true, 4));
    world.run(SECOND);
    replace(&mut world, "new", 0);
    world.run(10 * SECOND);
    must(1, observing::at_rest(&world));
}

#[test]
fn observer_without_server_reports_it_and_gives_no_answers() {
    let mut world = at_rest(1, Network::default(), 3);
    (0..3).for_each(|n| world.set_int(n, "schema", 2));
    let observer = observe(&mut world);
    let store = world.nodes[observer].store.clone();
    let key = KeyPart { key: "schema".into(), part: Part::Whole };
    let check = store.add_check(world.now, 2, Voters::default(), key, false);
    let answers = |w: &World| {
        let merged = store.merged(w.now, "schema", Merge::Max).is_some();
        (store.state(), store.is_synced(), check.agreement(&store, w.now, 0).is_some(), merged)
    };
    world.run(5 * SECOND);
    assert_eq!(answers(&world), (NodeState::Joined, true, true, true));
    let events = listen(&world, observer, kind::NODE_STATE | kind::WARNING | kind::SYNCED);
    world.partition(&[observer]);
    world.run(5 * SECOND);
    assert_eq!(answers(&world), (NodeState::Starting, false, false, false));
    let texts = texts_of(&world, &events);
    assert_eq!(texts[0], "no member serves this observer");
    assert!(texts[1].ends_with("#unserved"), "{texts:?}");
    world.heal();
    world.run(20 * SECOND);
    assert_eq!(answers(&world), (NodeState::Joined, true, true, true));
    assert!(taken(&world, &events).iter().any(|event| event.kind == kind::SYNCED));
}

#[test]
fn observer_on_a_long_path_is_synced_while_members_write() {
    let mut world = at_rest(1, Network::default(), 3);
    world.net.latency = Latency::uniform(150 * MS, 160 * MS);
    let observer = world.start("o", &[0], |s| s.observer = true);
    for round in 0..1000 {
        world.set_int(round % 3, "busy", round as i64);
        world.run(10 * MS);
    }
    assert!(world.nodes[observer].store.is_synced());
}

/// A strict member that serves an observer, and an owner of "k" that has room for `observers`.
fn with_strict_server(observers: usize) -> (World, usize) {
    let mut world = World::new(1, Network::default());
    world.base.tombstone_grace = SECOND;
    world.start("strict", &[], |s| s.max_value_size = 100);
    world.start("owner", &[0], |s| s.max_observers = observers);
    world.set(1, "k", b"old", None);
    world.run(SECOND);
    let observer = observe(&mut world);
    assert!(has(&world, observer, "owner", "k"));
    (world, observer)
}

#[test]
fn observer_loses_value_whose_successor_its_server_refuses() {
    let (mut world, observer) = with_strict_server(0);
    let events = listen(&world, observer, kind::ENTRY_DELETED);
    world.set(1, "k", &[1; 500], None);
    world.run(SECOND);
    assert!(!has(&world, observer, "owner", "k"));
    assert_eq!(taken(&world, &events).len(), 1);
    // A later observer needs a reset, which must pass the refused entry.
    world.set(1, "gone", b"v", None);
    world.run(SECOND);
    world.delete(1, "gone");
    world.run(5 * SECOND);
    let late = observe(&mut world);
    world.set(1, "k", b"new", None);
    world.run(SECOND);
    assert!([observer, late].iter().all(|n| has(&world, *n, "owner", "k")));
    must(1, observing::is_current(&world, observer));
}

#[test]
fn observer_turns_to_the_owner_of_more_than_its_server_can_name() {
    let (mut world, observer) = with_strict_server(10);
    world.pause(observer, SECOND);
    world.set(1, "k", &[1; 101], None);
    (0..4200).for_each(|i| _ = world.set(1, &format!("k{i}"), &[1; 101], None));
    world.run(15 * SECOND);
    assert!(has(&world, observer, "owner", "k"));
    must(1, observing::is_current(&world, observer));
}

/// The member and the owner reach each other only through a strict one.
#[test]
fn member_loses_value_whose_successor_its_relay_refuses() {
    for seed in seeds(4) {
        let mut world = World::new(seed, Network::default());
        world.start("relay", &[], |s| s.max_value_size = 100);
        let [owner, reader] = ["owner", "reader"].map(|id| world.start(id, &[0], |_| ()));
        world.set(owner, "k", b"old", None);
        world.run(5 * SECOND);
        let events = listen(&world, reader, kind::ENTRY_DELETED);
        world.cuts.one_way(owner, reader);
        world.cuts.one_way(reader, owner);
        world.set(owner, "k", &[1; 500], None);
        world.run(10 * SECOND);
        assert!(!has(&world, reader, "owner", "k"), "seed {seed}");
        assert_eq!(taken(&world, &events).len(), 1, "seed {seed}");
        world.heal();
        assert!(world.run_until(20 * SECOND, 100 * MS, |w| has(w, reader, "owner", "k")));
        must(seed, observing::is_current(&world, reader));
    }
}
