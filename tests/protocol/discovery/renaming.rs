//! A cluster changes its name by three rolling updates, and nobody notices.

use cluster_gossip::SealMode;
use cluster_gossip::model::event::kind;
use cluster_gossip::seal::key::KeyRing;
use gossip_sim::run::{MS, SECOND, cluster, converge, must, seeds};
use gossip_sim::world::{Network, World};

use crate::helpers::{has, listen, noise, settled, taken};

const MEMBERS: usize = 6;

/// Replaces members one by one with some that have these names, as far as `count`.
fn roll(world: &mut World, seed: u64, (name, alias): (&str, &str), count: usize) {
    for old in world.members().into_iter().take(count) {
        let via = *world.members().last().unwrap();
        let id = format!("m{}", world.nodes.len());
        let new = world
            .start(&id, &[via], |s| (s.cluster, s.cluster_alias) = (name.into(), alias.into()));
        // One value needs a stream.
        world.set(new, "large", &noise(new, 20_000), None);
        let is_ready = world.run_until(3 * SECOND, 10 * MS, |w| w.nodes[new].store.is_synced());
        assert!(is_ready, "seed {seed}: {id} as {name}, {alias} is not synced");
        world.leave(old);
        converge(world, seed, 5 * SECOND);
        let equal = |w: &World| {
            w.members().iter().all(|n| w.nodes[*n].engine.digest() == w.nodes[new].engine.digest())
        };
        assert!(world.run_until(3 * SECOND, 10 * MS, equal), "seed {seed}: seeds of hashes differ");
        for n in world.members() {
            assert!(has(world, n, &id, "large"), "seed {seed}");
            must(seed, world.nodes[n].engine.check_invariants());
            assert_eq!(world.nodes[n].metric("suspicions"), 0, "seed {seed}");
        }
    }
}

fn begin(seed: u64, seal: SealMode) -> World {
    let mut world = World::new(seed, Network::default());
    if seal != SealMode::Off {
        world.base.keys = KeyRing::parse("AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=").unwrap();
        world.base.seal = seal;
    }
    cluster(&mut world, MEMBERS);
    converge(&mut world, seed, 20 * SECOND);
    world
}

/// The seed of the hashes changes with the first member of the new name, or with the last one of
/// the old name, as the names are ordered.
#[test]
fn three_rolling_updates_rename_a_cluster() {
    for seed in seeds(1) {
        for (name, seal) in [("bakery", SealMode::Off), ("shop", SealMode::Require)] {
            let mut world = begin(seed, seal);
            world.call(0, |engine, now| engine.ban(now, "intruder")).unwrap();
            for names in [("default", name), (name, "default"), (name, "")] {
                roll(&mut world, seed, names, MEMBERS);
            }
            let member = world.members()[0];
            assert_eq!(world.nodes[member].engine.bans().len(), 1, "seed {seed}");
            world.call(member, |engine, now| engine.unban(now, "intruder")).unwrap();
            settled(&mut world, seed);

            let events = listen(&world, member, kind::MEMBER_JOINED);
            world.start("stranger", &[member], |_| ());
            world.run(5 * SECOND);
            assert!(taken(&world, &events).is_empty(), "seed {seed}: the old name still counts");
        }
    }
}

#[test]
fn half_a_renaming_can_be_rolled_back() {
    for seed in seeds(1) {
        let mut world = begin(seed, SealMode::Off);
        roll(&mut world, seed, ("default", "bakery"), MEMBERS);
        roll(&mut world, seed, ("bakery", "default"), MEMBERS / 2);
        // The command has one of the names, and no alias.
        for (via, name) in [(0, "default"), (MEMBERS - 1, "bakery")] {
            let via = world.members()[via];
            let observer =
                world.start(name, &[via], |s| (s.cluster, s.observer) = (name.into(), true));
            let is_synced = |w: &World| w.nodes[observer].store.is_synced();
            assert!(world.run_until(3 * SECOND, 10 * MS, is_synced), "seed {seed}: {name}");
            world.kill(observer);
        }
        roll(&mut world, seed, ("default", "bakery"), MEMBERS);
        roll(&mut world, seed, ("default", ""), MEMBERS);
        settled(&mut world, seed);
    }
}
