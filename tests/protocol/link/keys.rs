//! Nodes with several keys, keys with equal ids, and observers in the steps of a roll-out.

use cluster_gossip::model::SealMode::{self, Accept, Off, Require};
use cluster_gossip::model::event::kind;
use cluster_gossip::seal::key::Key;
use gossip_sim::faults::swarm::key;
use gossip_sim::run::{MS, SECOND, converge, seeds};
use gossip_sim::world::{Network, World};

use crate::helpers::{has, warnings};
use crate::link::sealing::{reseal, seal};

/// Two keys with one id, which is not that of `key(0)`.
fn twins() -> [String; 2] {
    let id = Key::parse(key(0)).expect("a key").id() ^ 1;
    let mut keys = (0u32..).map(|n| {
        let mut bytes = [0; 32];
        bytes[..4].copy_from_slice(&n.to_le_bytes());
        Key::new(bytes.into())
    });
    [(); 2].map(|()| keys.find(|key| key.id() == id).expect("no end").to_text().to_string())
}

/// Starts a member for each list of keys. The first is the seed.
fn cluster(seed: u64, mode: SealMode, keys: &[&str]) -> World {
    let mut world = World::new(seed, Network::default());
    world.events |= kind::WARNING;
    for (n, keys) in keys.iter().enumerate() {
        let seeds: &[usize] = if n == 0 { &[] } else { &[0] };
        world.start(&format!("m{n}"), seeds, seal(mode, keys));
    }
    converge(&mut world, seed, 5 * SECOND);
    world
}

fn observe(world: &mut World, id: &str, mode: SealMode, keys: &str) -> usize {
    let observer = world.start(id, &[0], |settings| {
        seal(mode, keys)(settings);
        settings.observer = true;
    });
    world.run(SECOND);
    observer
}

#[test]
fn newcomer_and_observer_try_each_key_without_a_warning() {
    let [old, twin] = twins();
    for new in [key(0), &twin] {
        let mut world = cluster(1, Require, &[&old, &old, &old]);
        let keys = format!("{new},{},{old}", key(1));
        world.set(1, "large", &vec![7; 100_000], None);
        let newcomer = world.start("newcomer", &[0], seal(Require, &keys));
        world.set(newcomer, "large", &crate::helpers::noise(1, 100_000), None);
        converge(&mut world, 1, SECOND);
        let observer = observe(&mut world, "observer", Require, &keys);
        assert!(has(&world, observer, "m1", "large"));
        world.run(40 * SECOND);
        assert_eq!(world.sum("suspicions"), 0);
        assert_eq!((0..5).flat_map(|n| warnings(&world, n)).collect::<Vec<_>>(), [""; 0]);
    }
}

#[test]
fn sender_without_a_common_key_is_named_also_with_an_equal_id() {
    let [own, twin] = twins();
    for other in [key(0), &twin] {
        let mut world = cluster(1, Require, &[&own, &own]);
        world.start("stranger", &[0], seal(Require, other));
        world.run(5 * SECOND);
        let warnings = warnings(&world, 0);
        assert!(matches!(&warnings[..], [one] if one.contains("not among")), "{warnings:?}");
        assert_eq!(warnings[0].contains("same id"), other == twin);
    }
}

#[test]
fn sides_that_changed_their_keys_behind_a_partition_merge() {
    let [common, left] = twins();
    let mut world = cluster(1, Require, &[key(0), key(0)]);
    world.partition(&[0]);
    world.run(30 * SECOND);
    for (n, first) in [left.as_str(), key(1)].into_iter().enumerate() {
        let keys = format!("{first},{common}");
        reseal(&mut world, n, Require, &keys).expect("dead members hinder no step");
    }
    world.heal();
    converge(&mut world, 1, 30 * SECOND);
}

#[test]
fn rotation_to_a_key_with_the_same_id_loses_no_member() {
    let [old, new] = twins();
    let (install, used) = (format!("{old},{new}"), format!("{new},{old}"));
    for seed in seeds(3) {
        let mut world = cluster(seed, Require, &[old.as_str(); 5]);
        assert!(reseal(&mut world, 0, Require, &new).is_err(), "the others lack it");
        for (step, keys) in [&install, &used, &new].into_iter().enumerate() {
            for n in 0..5 {
                reseal(&mut world, n, Require, keys).expect("the step before is done");
                world.set(n, "step", &crate::helpers::noise(step, 20_000), None);
                world.run(50 * MS + 700 * MS * (seed % 3) as u32);
                if step == 0 && n < 4 {
                    let why = reseal(&mut world, 0, Require, &new).unwrap_err();
                    assert!(why.contains(&format!("cut off {} members", 4 - n)), "{why}");
                }
            }
        }
        converge(&mut world, seed, 5 * SECOND);
        assert_eq!(world.sum("suspicions"), 0, "seed {seed}");
        assert_eq!(world.violations, Vec::<String>::new());
    }
}

#[test]
fn members_with_other_keys_under_one_id_keep_their_common_key() {
    let [left, right] = twins().map(|own| (format!("{own},{}", key(0)), own));
    let mut world = cluster(1, Require, &[key(0), key(0)]);
    reseal(&mut world, 0, Require, &left.0).unwrap();
    reseal(&mut world, 1, Require, &right.0).unwrap();
    world.run(20 * SECOND);
    assert!(reseal(&mut world, 0, Require, &left.1).unwrap_err().contains("\"m1\""));
    world.set(0, "k", b"v", None);
    converge(&mut world, 1, SECOND);
    assert_eq!(world.sum("suspicions"), 0);
}

#[test]
fn observer_holds_up_steps_until_it_is_ready_or_gone() {
    let [old, twin] = twins();
    for new in [key(0), &twin] {
        let mut world = cluster(1, Accept, &[&old]);
        let [stays, leaves, crashes] =
            ["stays", "leaves", "crashes"].map(|id| observe(&mut world, id, Off, ""));
        assert_eq!(world.nodes[0].metric("members_unsealed"), 3);
        let why = reseal(&mut world, 0, Require, &old).unwrap_err();
        assert!(why.contains("3 observers") && why.contains("\"stays\" at 10."), "{why}");
        world.leave(leaves);
        world.kill(crashes);
        reseal(&mut world, stays, Accept, &old).unwrap();
        world.run(100 * MS);
        let why = reseal(&mut world, 0, Require, &old).unwrap_err();
        assert!(why.contains("1 observers: \"crashes\""), "{why}");
        world.run(6 * SECOND);
        assert_eq!(world.nodes[0].metric("members_unsealed"), 0);
        reseal(&mut world, 0, Require, &old).unwrap();

        reseal(&mut world, 0, Require, &format!("{new},{old}")).unwrap();
        world.run(2 * SECOND);
        assert!(reseal(&mut world, 0, Require, new).unwrap_err().contains("\"stays\""));
        reseal(&mut world, stays, Require, &format!("{old},{new}")).unwrap();
        world.run(100 * MS);
        reseal(&mut world, 0, Require, new).unwrap();
        world.set(0, "k", b"v", None);
        assert!(world.run_until(5 * SECOND, 100 * MS, |w| has(w, stays, "m0", "k")));
    }
}
