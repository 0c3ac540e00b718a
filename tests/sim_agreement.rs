//! Consensus, topology and proof of delivery, with the scenarios of Proto.Actor's gossip tests.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use cluster_gossip::engine::Outcome;
use cluster_gossip::error::Status;
use cluster_gossip::model::{Holders, LifeId, MemberStatus};
use cluster_gossip::store::consensus::{Check, KeyPart, Part, Voters};
use cluster_gossip::time::Time;
use cluster_gossip::wire::fields::FieldPath;
use cluster_gossip::wire::{frame, packet};
use gossip_sim::checks::{self, agreement};
use gossip_sim::faults::forge::Forger;
use gossip_sim::faults::lies::Lie;
use gossip_sim::run::{MS, SECOND, at_rest, cluster, converge, must, seeds};
use gossip_sim::world::{Network, World};
use rand::rngs::SmallRng;
use rand::seq::SliceRandom;
use rand::{Rng, SeedableRng};

const TOPOLOGY: &str = "cluster:topology";

fn field(key: &str, path: &str) -> KeyPart {
    let part = Part::Field(FieldPath::parse(path).expect("a path of numbers"));
    KeyPart { key: key.to_owned(), part }
}

/// A check at each node, on the same key.
fn checks_on(world: &World, key: &KeyPart, is_topology: bool) -> Vec<Arc<Check>> {
    let add = |n: &gossip_sim::world::SimNode| {
        n.store.add_check(world.now, 2, Voters::default(), key.clone(), is_topology)
    };
    world.nodes.iter().map(add).collect()
}

/// Number of the present agreement at each node; 0 without one.
fn rounds(world: &World, checks: &[Arc<Check>]) -> Vec<u64> {
    let round = |(node, check): (&gossip_sim::world::SimNode, &Arc<Check>)| {
        check.agreement(&node.store, world.now, 0).map_or(0, |(round, _)| round)
    };
    world.nodes.iter().zip(checks).map(round).collect()
}

/// `CanGetConsensus` and `CanFallOutOfConsensus`.
#[test]
fn consensus_is_reached_lost_and_reached_again() {
    for seed in seeds(8) {
        let mut world = at_rest(seed, Network { loss: 0.05, ..Network::default() }, 10);
        let key = KeyPart { key: "state".into(), part: Part::Whole };
        let all = checks_on(&world, &key, false);
        for n in 0..10 {
            assert!(rounds(&world, &all).iter().all(|round| *round == 0), "member {n} lacks it");
            world.set(n, "state", b"hello", None);
        }
        let agree = |world: &World, round| rounds(world, &all).iter().all(|r| *r == round);
        assert!(world.run_until(5 * SECOND, 10 * MS, |w| agree(w, 1)), "seed {seed}");
        world.set(0, "state", b"hi", None);
        assert_eq!(rounds(&world, &all)[0], 0, "an own set ends it before it returns");
        assert!(world.run_until(5 * SECOND, 10 * MS, |w| agree(w, 0)), "seed {seed}");
        for n in 1..10 {
            world.set(n, "state", b"hi", None);
        }
        assert!(world.run_until(5 * SECOND, 10 * MS, |w| agree(w, 2)), "seed {seed}");
    }
}

/// `CompositeConsensusWorks`, and both `ExpectUpdatedTopologyConsensusTests`: each member publishes
/// the topology for which it is ready. A newcomer ends the agreement until all are ready again.
#[test]
fn own_key_agrees_with_the_topology_until_a_member_joins() {
    for seed in seeds(4) {
        let mut world = at_rest(seed, Network::default(), 5);
        let ready = field("ready", "1");
        let composite =
            world.nodes[0].store.add_check(world.now, 2, Voters::default(), ready, false);
        composite.add_key(&world.nodes[0].store, world.now, field(TOPOLOGY, "1"));
        let topology = world.nodes[0].store.add_check(
            world.now,
            3,
            Voters::default(),
            field(TOPOLOGY, "1"),
            true,
        );
        let at = |world: &World, check: &Check, after| {
            check.agreement(&world.nodes[0].store, world.now, after).map(|(round, _)| round)
        };
        assert_eq!(at(&world, &topology, 0), Some(1), "seed {seed}");
        assert_eq!(at(&world, &composite, 0), None, "nobody is ready");
        let publish = |world: &mut World| {
            for n in 0..world.nodes.len() {
                let hash = world.nodes[n].store.members.digest().hash;
                let mut message = vec![1 << 3];
                let mut rest = hash;
                while rest >= 0x80 {
                    message.push(rest as u8 | 0x80);
                    rest >>= 7;
                }
                message.push(rest as u8);
                world.set(n, "ready", &message, None);
            }
        };
        publish(&mut world);
        assert!(world.run_until(SECOND, MS, |w| at(w, &composite, 0) == Some(1)), "seed {seed}");
        world.run(5 * SECOND);
        assert_eq!(at(&world, &topology, 1), None, "no update without a change");
        world.start("newcomer", &[0], |_| ());
        assert!(world.run_until(SECOND, MS, |w| at(w, &composite, 0).is_none()), "seed {seed}");
        assert!(world.run_until(5 * SECOND, MS, |w| at(w, &topology, 1) == Some(2)), "seed {seed}");
        publish(&mut world);
        assert!(world.run_until(SECOND, MS, |w| at(w, &composite, 1) == Some(2)), "seed {seed}");
    }
}

/// Rounds that Proto.Actor's gossip takes until all members know the entries of all. In each round
/// each member sends to 3 random others up to 50 entries that it has not sent them before.
fn rounds_of_proto_actor(members: usize) -> u32 {
    let mut rng = SmallRng::seed_from_u64(1);
    let mut knows = vec![vec![false; members]; members];
    let mut sent = vec![knows.clone(); members];
    (0..members).for_each(|n| knows[n][n] = true);
    let mut entries: Vec<usize> = (0..members).collect();
    let mut round = 0;
    while knows.iter().flatten().any(|known| !known) {
        round += 1;
        for from in 0..members {
            for _ in 0..3 {
                let to = (from + rng.random_range(1..members)) % members;
                entries.shuffle(&mut rng);
                let is_new = |&&entry: &&usize| knows[from][entry] && !sent[from][to][entry];
                let new: Vec<usize> = entries.iter().filter(is_new).take(50).copied().collect();
                for entry in new {
                    (sent[from][to][entry], knows[to][entry]) = (true, true);
                }
            }
        }
    }
    round
}

/// `Large_cluster_should_get_topology_consensus`, with rumors and with the seed's gossip alone:
/// fan-out 3 at each interval.
#[test]
fn large_cluster_agrees_on_its_topology() {
    println!("300 members of Proto.Actor: {} rounds", rounds_of_proto_actor(300));
    for rumors in [true, false] {
        let mut world = World::new(1, Network::default());
        (world.events, world.vote, world.base.topology_members) = (0, None, 1000);
        (world.base.rumors, world.base.gossip_fanout) = (rumors, 3);
        cluster(&mut world, 300);
        world.acquaint();
        let all = checks_on(&world, &field(TOPOLOGY, "1"), true);
        let start = world.now;
        let agree = |world: &World| rounds(world, &all).iter().all(|round| *round > 0);
        let done = world.run_until(60 * SECOND, 100 * MS, agree);
        // The last member publishes up to 4 s after the last change: a second, and 10 ms for each.
        let took = world.now.since(start + Duration::from_secs(4));
        let rounds = took.as_secs_f64() / world.base.gossip_interval.as_secs_f64();
        println!("300 members, rumors {rumors}: {rounds:.1} rounds after the last was published");
        assert!(done, "rumors {rumors}");
    }
}

/// Proto.Actor's test of `GossipMaxSend`: a member gets all states, a few in each message.
#[test]
fn max_send_limits_the_states_in_a_message() {
    let most_segments = |max_send| {
        let mut world = World::new(1, Network::default());
        (world.base.gossip_max_send, world.base.rumors) = (max_send, false);
        cluster(&mut world, 8);
        converge(&mut world, 1, 60 * SECOND);
        world.partition(&[0]);
        for node in 1..8 {
            // Too large for datagrams. Random, so that messages are not compressed.
            let value: Vec<u8> = (0..20_000).map(|_| world.rng.random()).collect();
            world.set(node, "k", &value, None);
        }
        world.run(SECOND);
        world.heal();
        world.record = true;
        converge(&mut world, 1, 60 * SECOND);
        let segments = |bytes: &Vec<u8>| {
            let frames = packet::frames(&bytes[packet::HEAD..]).flatten();
            frames.filter(|(kind, _)| *kind == frame::kind::SEGMENT).count()
        };
        let messages = world.recorded.iter().filter(|bytes| bytes.len() > world.base.max_packet);
        messages.map(segments).max()
    };
    assert_eq!(most_segments(2), Some(2));
    assert!(most_segments(50) > Some(2));
}

/// A delivery that a host waits for.
struct Pending {
    node: usize,
    seq: u64,
    since: Time,
    outcome: Outcome,
}

fn wait_held(world: &mut World, node: usize, key: &str) -> Option<Pending> {
    let seq = world.set(node, key, b"v", None)?;
    Some(wait_for(world, node, seq, Holders::All))
}

fn wait_for(world: &mut World, node: usize, seq: u64, holders: Holders) -> Pending {
    let (outcome, since): (Outcome, Time) = (Arc::new(OnceLock::new()), world.now);
    let (noted, id) = (outcome.clone(), 1000 + seq);
    let added = world.call(node, |engine, now| engine.add_delivery(now, id, (seq, holders), noted));
    added.expect("the number was written");
    Pending { node, seq, since, outcome }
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

#[test]
fn delivery_is_proven_soon_and_costs_nothing_without_a_wait() {
    for rumors in [true, false] {
        let mut world = World::new(1, Network::default());
        (world.vote, world.base.rumors) = (None, rumors);
        cluster(&mut world, 100);
        world.run(20 * SECOND);
        assert_eq!(world.sum("deliveries_queried"), 0);
        let pending = wait_held(&mut world, 7, "config").expect("the node runs");
        let nonce = world.nodes[7].nonce;
        let has = |w: &World| {
            w.nodes
                .iter()
                .all(|n| n.store.entry("config", nonce).is_some_and(|e| !e.head().deleted))
        };
        assert!(world.run_until(SECOND, MS / 10, has));
        let spread = world.now.since(pending.since);
        assert!(world.run_until(SECOND, MS / 10, |_| pending.outcome.get() == Some(&None)));
        let proven = world.now.since(pending.since);
        println!("100 members, rumors {rumors}: spread {spread:?}, proven after {proven:?}");
        assert!(proven <= spread * 2);
        let present = agreement::present(&world.nodes[7]);
        assert_eq!(present.len(), 100);
        must(1, agreement::delivery(&world, 7, ("config", pending.seq), &present));
    }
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
