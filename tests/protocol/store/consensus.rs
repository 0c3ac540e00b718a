//! Consensus, with the scenarios of Proto.Actor's gossip tests.

use std::sync::Arc;
use std::time::Duration;

use cluster_gossip::store::consensus::{Check, KeyPart, Part, Voters};
use cluster_gossip::wire::fields::FieldPath;
use gossip_sim::run::{MS, SECOND, at_rest, cluster, seeds};
use gossip_sim::world::{Network, World};
use rand::rngs::SmallRng;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};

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
#[ignore = "large"]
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
