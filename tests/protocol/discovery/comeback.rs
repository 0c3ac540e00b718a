//! A process that restarts at the address of a member, without seeds that lead to its cluster.

use cluster_gossip::config::settings::Settings;
use cluster_gossip::model::{LifeId, MemberStatus};
use cluster_gossip::seal::key::KeyRing;
use cluster_gossip::wire::frame::{Frame, Record};
use gossip_sim::faults::forge::{Forger, raw, record_of_nobody};
use gossip_sim::faults::swarm::key;
use gossip_sim::run::{MS, SECOND, cluster, converge, seeds};
use gossip_sim::world::{Start, World};

use crate::helpers::{address_of, deployment, forged, start_with, until_whole, warnings};

fn three(seed: u64) -> World {
    three_named(seed, "default")
}

fn three_named(seed: u64, name: &str) -> World {
    let mut world = deployment(seed);
    world.base.cluster = name.into();
    cluster(&mut world, 3);
    until_whole(&mut world, seed, SECOND);
    world.run(3 * SECOND);
    world
}

/// Starts a process at the address of m2.
fn restart(world: &mut World, id: &str, seeds: &[&str], set: impl FnOnce(&mut Settings)) -> usize {
    let seeds = seeds.iter().map(|seed| seed.to_string()).collect();
    world.spawn(Start { id: id.into(), address: Some(address_of(2)), seeds, back_ms: 0 }, set)
}

fn assert_stays_out(world: &mut World, node: usize, case: &str) {
    let before = world.nodes[0].metric("joins_received") + world.nodes[1].metric("joins_received");
    world.run(60 * SECOND);
    let joins = world.nodes[0].metric("joins_received") + world.nodes[1].metric("joins_received");
    assert_eq!(joins, before, "{case}");
    assert!(world.nodes[node].store.members.by_id("m0").is_none(), "{case}");
}

#[test]
fn crashed_member_comes_back_without_seeds() {
    for seed in seeds(2) {
        for (away, limit) in [(0, 4), (5, 6), (100, 14), (1000, 14)] {
            for (id, seeds) in [("m2", &[][..]), ("new", &[]), ("m2", &["10.0.0.9:4000"])] {
                let needs_name = !seeds.is_empty() && seed % 2 == 0;
                let mut world = three_named(seed, if needs_name { "shop" } else { "default" });
                world.kill(2);
                world.run(away * SECOND);
                let node = restart(&mut world, id, seeds, |_| ());
                world.set(node, "key", b"new", None);
                until_whole(&mut world, seed, limit * SECOND);
                converge(&mut world, seed, 5 * SECOND);
            }
        }
    }
}

#[test]
fn rejoin_by_address_warns_on_both_sides_without_a_cluster_name_or_keys() {
    // With an odd seed the cluster is encrypted.
    for (seed, name, seeds, is_warned) in [
        (0, "default", &[][..], true),
        (0, "default", &["10.0.0.0:4000", "10.0.0.1:4000"], false),
        (0, "shop", &[], false),
        (1, "default", &[], false),
    ] {
        let mut world = three_named(seed, name);
        world.kill(2);
        world.run(5 * SECOND);
        let node = restart(&mut world, "other", seeds, |_| ());
        until_whole(&mut world, seed, 15 * SECOND);
        let warns = |n| warnings(&world, n).iter().any(|text| text.ends_with("#default_cluster"));
        assert_eq!([warns(node), warns(0) || warns(1)], [is_warned; 2], "{seed} {name} {seeds:?}");
    }
}

#[test]
fn restarted_member_brings_its_newcomers_along() {
    let mut world = three(0);
    world.kill(2);
    world.run(100 * SECOND);
    restart(&mut world, "m2", &[], |_| ());
    start_with(&mut world, &["10.0.0.2:4000"]);
    until_whole(&mut world, 0, 15 * SECOND);
}

#[test]
fn process_that_does_not_belong_stays_out() {
    let other_key = KeyRing::parse(key(1)).expect("a key");
    for case in ["cluster", "key", "observer", "banned", "left", "seeds"] {
        let mut world = three(1);
        match case {
            "banned" => world.call(0, |engine, now| engine.ban(now, "m2")).unwrap(),
            "left" => world.leave(2),
            // Another deployment has the same cluster name, and gets the address.
            "seeds" => _ = start_with(&mut world, &[]),
            _ => {}
        }
        world.run(SECOND);
        if world.nodes[2].running() {
            world.kill(2);
        }
        world.run(500 * MS);
        let seeds: &[&str] = if case == "seeds" { &["10.0.0.3:4000"] } else { &[] };
        let node = restart(&mut world, "new", seeds, |s| match case {
            "cluster" => s.cluster = "other".into(),
            "key" => s.keys = other_key.clone(),
            "observer" => s.observer = true,
            _ => {}
        });
        assert_stays_out(&mut world, node, case);
    }
}

#[test]
fn process_whose_seeds_may_lead_elsewhere_stays_out() {
    for (name, seeds) in [
        ("shop", &["unknown:4000"][..]),
        ("default", &["unknown:4000"]),
        ("default", &["10.0.0.9:4000"]),
        // It founds a cluster.
        ("default", &["10.0.0.9:4000", "10.0.0.2:4000"]),
    ] {
        let mut world = three_named(0, name);
        world.kill(2);
        world.run(3 * SECOND);
        let node = restart(&mut world, "new", seeds, |_| ());
        assert_stays_out(&mut world, node, &format!("{name} {seeds:?}"));
    }
}

#[test]
fn unproven_caller_gets_no_more_bytes_than_it_sent() {
    let mut world = deployment(0);
    start_with(&mut world, &[]);
    let (caller, former) = (Forger::stranger(), LifeId(77));
    let dead =
        Record { status: MemberStatus::Dead, ..record_of_nobody("m", former, address_of(0)) };
    let frames = [raw(&Frame::Members(vec![dead])), raw(&Frame::MembersRequest(vec![former]))];
    let bytes = forged(caller.life, former, &frames);
    world.inject(0, caller.address, &bytes);
    world.inject(0, caller.address, &forged(caller.life, LifeId::NONE, &[raw(&Frame::Proof(1))]));
    world.run(60 * SECOND);
    let answered = world.astray(caller.address).bytes;
    assert!((1..=bytes.len() as u64).contains(&answered), "{answered} B for {} B", bytes.len());
}
