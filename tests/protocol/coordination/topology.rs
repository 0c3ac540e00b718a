//! The topology that each member publishes.

use cluster_gossip::model::MemberStatus;
use cluster_gossip::model::keys::key;
use cluster_gossip::time::Time;
use gossip_sim::run::{MS, SECOND, at_rest};
use gossip_sim::world::{Network, World};

#[test]
fn topology_version_grows_and_bans_change_it() {
    let mut world = at_rest(1, Network::default(), 5);
    let seen = |world: &World| world.nodes[1].store.members.topology();
    let before = seen(&world);
    world.call(0, |engine, now| engine.ban(now, "m4")).expect("another member");
    world.run(5 * SECOND);
    let after = seen(&world);
    assert!(after.version > before.version && after.hash != before.hash);
    assert_eq!(before.beyond(&after).iter().map(|m| m.id()).collect::<Vec<_>>(), ["m4"]);
    assert_eq!(after.banned.iter().map(|m| m.status).collect::<Vec<_>>(), [MemberStatus::Banned]);
}

#[test]
fn equal_views_publish_equal_topology_hash() {
    let mut world = at_rest(1, Network::default(), 10);
    let hashes = |w: &World| -> Vec<Vec<u8>> {
        let all = w.nodes[0].store.get(w.now, None, key::TOPOLOGY, false);
        all.iter().map(|v| v.entry.value().to_vec()).collect()
    };
    let before = hashes(&world);
    assert_eq!(before.len(), 10);
    assert!(before.windows(2).all(|w| w[0] == w[1]));
    world.kill(7);
    world.run(10 * SECOND);
    let after = hashes(&world);
    assert_eq!(after.len(), 9);
    assert!(after.windows(2).all(|w| w[0] == w[1]) && after[0] != before[0]);
    // Reserved keys are returned only if the prefix names them: a topology, a version and a
    // message grace each.
    assert!(world.nodes[0].store.get_prefix(world.now, None, "", false).is_empty());
    assert_eq!(world.nodes[0].store.get_prefix(world.now, None, "cluster:", false).len(), 3 * 9);
}

#[test]
fn topology_event_comes_despite_constant_tag_changes() {
    let mut world = at_rest(1, Network::default(), 5);
    let hash = |w: &World| {
        w.nodes[1].store.get(w.now, Some("m1"), key::TOPOLOGY, false)[0].entry.value().to_vec()
    };
    let before = hash(&world);
    world.kill(4);
    for i in 0..30 {
        let mut settings = (*world.nodes[2].settings).clone();
        settings.tags.insert("load".into(), i.to_string());
        world.call(2, |engine, now| engine.reconfigure(now, settings.into()));
        world.run(500 * MS);
    }
    assert_ne!(before, hash(&world));
}

/// Times at which each member published its current topology, as seen at a node.
fn topologies(world: &World, at: usize) -> Vec<Time> {
    let all = world.nodes[at].store.get(world.now, None, key::TOPOLOGY, false);
    all.iter().map(|view| view.entry.head().written()).collect()
}

#[test]
fn topology_over_limit_is_withdrawn() {
    for live in [false, true] {
        let mut world = World::new(1, Network::default());
        world.base.topology_members = 5;
        gossip_sim::run::cluster(&mut world, 5);
        assert!(world.run_until(20 * SECOND, 100 * MS, World::converged));
        world.run(5 * SECOND);
        assert_eq!(topologies(&world, 0).len(), 5);
        if live {
            for n in 0..5 {
                let mut settings = (*world.nodes[n].settings).clone();
                settings.topology_members = 4;
                world.call(n, |engine, now| engine.reconfigure(now, settings.into()));
            }
        } else {
            world.start("m5", &[0], |_| ());
        }
        world.run(10 * SECOND);
        assert_eq!(topologies(&world, 0).len(), 0, "the old one is still read");
        if !live {
            world.leave(5);
            world.run(10 * SECOND);
            assert_eq!(topologies(&world, 0).len(), 5, "few enough again");
        }
    }
}

#[test]
fn members_joining_together_spread_topology_updates() {
    let mut world = World::new(1, Network::default());
    world.base.topology_members = 1000;
    gossip_sim::run::cluster(&mut world, 100);
    assert!(world.run_until(60 * SECOND, 100 * MS, World::converged));
    world.run(20 * SECOND);
    let mut times = topologies(&world, 0);
    assert_eq!(times.len(), 100);
    times.sort();
    let most = times
        .iter()
        .map(|from| times.iter().filter(|t| **t >= *from && t.since(*from) < 100 * MS).count())
        .max();
    println!("{most:?} of 100 within 100 ms");
    assert!(most < Some(40), "{most:?} of 100 within 100 ms");
}
