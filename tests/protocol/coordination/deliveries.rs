//! Proofs that other members hold an entry.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use cluster_gossip::engine::Outcome;
use cluster_gossip::error::Status;
use cluster_gossip::model::{Holders, LifeId};
use cluster_gossip::store::consensus::{KeyPart, Part, Voters};
use cluster_gossip::time::Time;
use gossip_sim::checks::{self, agreement};
use gossip_sim::faults::forge::Forger;
use gossip_sim::faults::lies::Lie;
use gossip_sim::run::{MS, SECOND, at_rest, cluster, converge, must, seeds};
use gossip_sim::world::{Network, World};
use rand::RngExt;

/// A delivery that a host waits for.
struct Pending {
    node: usize,
    seq: u64,
    since: Time,
    outcome: Outcome,
}

fn wait_for(world: &mut World, node: usize, seq: u64, holders: Holders) -> Pending {
    let (outcome, since): (Outcome, Time) = (Arc::new(OnceLock::new()), world.now);
    let (noted, id) = (outcome.clone(), 1000 + seq);
    let added = world.call(node, |engine, now| engine.add_delivery(now, id, (seq, holders), noted));
    added.expect("the number was written");
    Pending { node, seq, since, outcome }
}

fn wait_held(world: &mut World, node: usize, key: &str) -> Option<Pending> {
    let seq = world.set(node, key, b"v", None)?;
    Some(wait_for(world, node, seq, Holders::All))
}

/// Runs until a delivery is proven, and checks that it is so.
fn proven(world: &mut World, seed: u64, pending: &Pending) {
    for _ in 0..600_000 {
        let before = agreement::present(&world.nodes[pending.node]);
        if pending.outcome.get().is_none() {
            world.run(MS / 10);
        }
        if let Some(outcome) = pending.outcome.get() {
            assert_eq!(outcome, &None, "seed {seed}");
            let is_so = agreement::delivery(world, pending.node, ("config", pending.seq), &before);
            return must(seed, is_so);
        }
    }
    panic!("seed {seed}: the delivery is not proven in a minute");
}

/// The other members have removed the node, and hold nothing of it when it continues.
#[test]
fn proofs_from_before_a_suspension_do_not_count() {
    for (grace, slept) in [(20, 120), (3600, 7200)] {
        // Short times: an acknowledgement waits in the socket until the node continues.
        for (waits, before) in [(false, 1000), (true, 1000), (true, 0), (true, 1), (true, 2)] {
            let mut world = World::new(1, Network::default());
            world.base.departed_grace = grace * SECOND;
            cluster(&mut world, 3);
            converge(&mut world, 1, 60 * SECOND);
            if waits {
                world.kill(2);
            }
            let seq = world.set(0, "config", b"v", None).expect("it runs");
            let all_three = |world: &mut World| wait_for(world, 0, seq, Holders::Count(3));
            let pending = waits.then(|| all_three(&mut world));
            world.run(before * MS);
            assert!(pending.iter().all(|pending| pending.outcome.get().is_none()));
            world.partition(&[0]);
            world.pause(0, slept * SECOND);
            world.run(slept * SECOND - MS);
            world.heal();
            if waits {
                world.start("m3", &[1], |_| ());
            }
            world.run(MS);
            let pending = pending.unwrap_or_else(|| all_three(&mut world));
            proven(&mut world, 1, &pending);
        }
    }
}

/// An acknowledgement waits in the socket during the suspension.
#[test]
fn late_acknowledgement_proves_nothing_after_a_suspension() {
    for (grace, slept) in [(20, 120), (3600, 7200)] {
        for before in 0..30 {
            let mut world = World::new(1, Network::default());
            world.base.departed_grace = grace * SECOND;
            cluster(&mut world, 3);
            converge(&mut world, 1, 60 * SECOND);
            world.run(5 * SECOND);
            let pending = wait_held(&mut world, 0, "config").expect("it runs");
            world.run(before * MS / 10);
            if pending.outcome.get().is_some() {
                break;
            }
            world.pause(0, slept * SECOND);
            world.run(5 * MS);
            world.partition(&[0]);
            world.run(slept * SECOND - 6 * MS);
            world.heal();
            proven(&mut world, 1, &pending);
        }
    }
}

#[test]
fn acknowledgment_expires_when_its_sender_may_have_removed_the_entry() {
    for seed in seeds(2) {
        let mut world = World::new(seed, Network::default());
        world.base.departed_grace = SECOND;
        cluster(&mut world, 3);
        converge(&mut world, seed, 60 * SECOND);
        world.pause(2, 2 * SECOND);
        let pending = wait_held(&mut world, 0, "config").expect("it runs");
        world.run(100 * MS);
        world.pause(1, 4 * SECOND);
        world.run(3 * SECOND);
        assert!(pending.outcome.get().is_none(), "seed {seed}");
        proven(&mut world, seed, &pending);
    }
}

/// A broken member tells another one numbers that the owner has never issued.
#[test]
fn false_numbers_prove_no_delivery() {
    for ahead in [50, 1000, 1 << 20] {
        for seed in seeds(4) {
            let mut world = at_rest(seed, Network::default(), 4);
            let (life, id) = (world.nodes[0].nonce, world.nodes[0].id.clone());
            let issued = world.nodes[0].engine.held()[&id];
            for lie in [Lie::Held(issued + ahead), Lie::Floor(issued + ahead)] {
                Forger::member(&world, 2).send(&mut world, 1, &[lie.frame(life, issued)]);
                let pending = wait_held(&mut world, 0, "config").expect("it runs");
                proven(&mut world, seed, &pending);
            }
        }
    }
}

/// A later process has taken the id of the node.
#[test]
fn delivery_ends_when_its_node_is_displaced() {
    let mut world = at_rest(1, Network::default(), 3);
    world.partition(&[0]);
    let seq = world.set(0, "config", b"v", None).expect("it runs");
    let pending = wait_for(&mut world, 0, seq, Holders::Members(vec!["m1".to_owned()]));
    world.run(20 * SECOND);
    world.start("m0", &[1], |_| ());
    world.run(20 * SECOND);
    assert_eq!(pending.outcome.get(), None);
    world.heal();
    let has_ended = |_: &World| pending.outcome.get().is_some();
    assert!(world.run_until(60 * SECOND, 100 * MS, has_ended));
    let outcome = pending.outcome.get().expect("it has ended");
    assert!(matches!(outcome, Some((Status::Failed, _))), "{outcome:?}");
    let queried = world.nodes[0].metric("deliveries_queried");
    world.run(10 * SECOND);
    assert_eq!(world.nodes[0].metric("deliveries_queried"), queried);
}

/// Random votes and deliveries while packets get lost and members come, go and stall. The checks
/// compare each report with what the members hold.
#[test]
fn reports_are_so_under_faults() {
    let (mut agreements, mut proofs) = (0, 0);
    for seed in seeds(12) {
        let mut world = at_rest(seed, Network { loss: 0.1, ..Network::default() }, 8);
        world.vote = Some("k1");
        for node in &mut world.nodes {
            let key = KeyPart { key: "k1".into(), part: Part::Whole };
            let check = node.store.add_check(world.now, 1, Voters::default(), key, false);
            node.consensus = Some(check);
        }
        let mut pending: Vec<Pending> = Vec::new();
        for step in 0..400 {
            let members = world.members();
            let node = members[world.rng.random_range(0..members.len())];
            match world.rng.random_range(0..40) {
                0 if members.len() > 5 => world.kill(node),
                1 => _ = world.start(&format!("n{step}"), &[members[0]], |_| ()),
                2 => world.pause(node, SECOND),
                3 => _ = world.delete(node, "k1"),
                4 => _ = world.set(node, "k1", b"1", Some(200 * MS)),
                5..12 => pending.extend(wait_held(&mut world, node, "config")),
                // Mostly the same value, so that members agree now and then.
                n => _ = world.set(node, "k1", if n == 12 { b"2" } else { b"1" }, None),
            }
            for _ in 0..world.rng.random_range(1..60) {
                let seen = |p: &Pending| agreement::present(&world.nodes[p.node]);
                let before: Vec<Vec<LifeId>> = pending.iter().map(seen).collect();
                world.run(MS);
                for (p, before) in pending.iter().zip(&before) {
                    if p.outcome.get() == Some(&None) && world.nodes[p.node].running() {
                        proofs += 1;
                        must(seed, agreement::delivery(&world, p.node, ("config", p.seq), before));
                    }
                }
                pending.retain(|p| p.outcome.get().is_none());
            }
            must(seed, checks::order(&mut world));
            let counts = |n: &usize| {
                let check = world.nodes[*n].consensus.as_ref().expect("the world votes");
                check.agreement(&world.nodes[*n].store, world.now, 0).is_some()
            };
            agreements += world.members().iter().filter(|n| counts(n)).count();
        }
    }
    assert!(agreements > 100 && proofs > 100, "{agreements} agreements, {proofs} proofs");
}

/// Returns the time until all members hold an entry, and until its owner has the proof.
pub(crate) fn spread_and_proven(seed: u64, members: usize, rumors: bool) -> (Duration, Duration) {
    let mut world = World::new(seed, Network::default());
    (world.vote, world.base.rumors) = (None, rumors);
    cluster(&mut world, members);
    world.run(20 * SECOND);
    assert_eq!(world.sum("deliveries_queried"), 0);
    let pending = wait_held(&mut world, 7, "config").expect("the node runs");
    let nonce = world.nodes[7].nonce;
    let has = |w: &World| {
        w.nodes.iter().all(|n| n.store.entry("config", nonce).is_some_and(|e| !e.head().deleted))
    };
    assert!(world.run_until(SECOND, MS / 10, has));
    let spread = world.now.since(pending.since);
    assert!(world.run_until(SECOND, MS / 10, |_| pending.outcome.get() == Some(&None)));
    let present = agreement::present(&world.nodes[7]);
    assert_eq!(present.len(), members);
    must(seed, agreement::delivery(&world, 7, ("config", pending.seq), &present));
    (spread, world.now.since(pending.since))
}

#[test]
fn delivery_costs_nothing_without_a_wait() {
    for rumors in [true, false] {
        spread_and_proven(1, 20, rumors);
    }
}
