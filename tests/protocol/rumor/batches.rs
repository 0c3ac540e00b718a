//! Many members write at once, so that their entries travel in batches.

use std::time::Duration;

use cluster_gossip::model::{LifeId, RingRange};
use cluster_gossip::wire::frame::{Batch, Segments, kind};
use cluster_gossip::wire::segment::SegmentHead;
use gossip_sim::checks;
use gossip_sim::faults::forge::{Forger, segment};
use gossip_sim::measure::{self, Load};
use gossip_sim::run::{MS, SECOND, at_rest, cluster, converge, must};
use gossip_sim::world::{Network, World};

pub(crate) fn load(
    world: &mut World,
    seed: u64,
    writers: &[usize],
    rate: u32,
    time: Duration,
) -> Load {
    let load = must(seed, measure::load(world, writers, rate, time));
    must(seed, checks::order(world));
    load
}

/// A cluster under load: the world, its collector, and the other members. Simulated members never
/// lack CPU time, so they are tuned to batch without strain, as in a large cluster.
pub(crate) fn loaded(seed: u64, n: usize) -> (World, usize, Vec<usize>) {
    let mut world = World::new(seed, Network::default());
    world.tuning.load_peers = 1;
    cluster(&mut world, n);
    converge(&mut world, seed, 60 * SECOND);
    world.run(5 * SECOND);
    let all = world.members();
    load(&mut world, seed, &all, 50, 200 * MS);
    let (collectors, others): (Vec<_>, _) =
        all.iter().partition(|n| world.nodes[**n].metric("batches_started") > 0);
    assert_eq!(collectors.len(), 1);
    (world, collectors[0], others)
}

#[test]
fn leaving_member_sends_entries_that_wait() {
    let (mut world, _, others) = loaded(1, 20);
    let (leaver, life) = (others[0], world.nodes[others[0]].nonce);
    world.set(leaver, "first", b"1", None);
    world.run(MS / 10);
    world.set(leaver, "last", b"2", None);
    world.leave(leaver);
    world.run(20 * MS);
    for key in ["first", "last"] {
        assert!(world.members().iter().all(|n| world.nodes[*n].store.entry(key, life).is_some()));
    }
}

#[test]
fn large_value_and_newcomer_do_not_wait_for_the_end_of_load() {
    let (mut world, _, others) = loaded(1, 20);
    let (owner, life) = (others[0], world.nodes[others[0]].nonce);
    let all_have = |world: &World| {
        world.members().iter().all(|n| world.nodes[*n].store.entry("large", life).is_some())
    };
    world.set(owner, "in flight", b"1", None);
    world.set(owner, "large", &[7; 100_000], None);
    load(&mut world, 1, &others, 50, 50 * MS);
    assert!(all_have(&world));
    let newcomer = world.start("newcomer", &[0], |_| ());
    load(&mut world, 1, &others, 100, SECOND);
    assert!(all_have(&world) && world.nodes[newcomer].store.is_synced());
}

/// The owner itself passes the false number on. That must not count as its word.
#[test]
fn batch_of_broken_member_mutes_no_owner_and_is_no_load() {
    let mut world = at_rest(1, Network::default(), 10);
    let mut bytes = Vec::new();
    for owner in (100..140).map(LifeId).chain([world.nodes[0].nonce]) {
        let head = SegmentHead { owner, reset: false, floor: 0, from: 0, to: 1 << 60, end: 0 };
        Segments::put(&segment(head, &[]).1, &mut bytes);
    }
    let requests = world.sum("frames_sent_members_request");
    let batch = Batch::encode(1, Some(RingRange { from: 0, to: u64::MAX }), &bytes);
    Forger::member(&world, 1).send(&mut world, 0, &[(kind::BATCH, batch)]);
    world.run(20 * MS);
    assert_eq!(world.sum("numbers_implausible"), 9);
    assert!(world.sum("frames_sent_members_request") - requests <= 10);
    must(1, checks::at_once(&mut world, 0));
    assert_eq!(world.sum("batches_started"), 0);
}

/// Checks that entries travel alone and at once again, soon after a load.
pub(crate) fn assert_batches_end(world: &mut World, seed: u64) {
    world.run(2 * SECOND);
    // A member whose last batch was late, for example through loss, stays in load mode for longer.
    world.run_until(SECOND, 10 * MS, |world| world.sum("load_lag_microseconds") == 0);
    let batches = world.sum("batches_started");
    must(seed, checks::at_once(world, 7));
    assert_eq!((world.sum("batches_started"), world.sum("load_lag_microseconds")), (batches, 0));
}

#[test]
fn batches_pass_loss_and_a_lost_collector_and_end_with_the_load() {
    let (mut world, collector, others) = loaded(1, 20);
    world.net.loss = 0.05;
    load(&mut world, 1, &others, 50, SECOND);
    world.net.loss = 0.0;
    assert_batches_end(&mut world, 1);
    load(&mut world, 1, &others, 50, 200 * MS);
    world.lose_host(collector);
    load(&mut world, 1, &others, 50, 500 * MS);
    assert!(others.iter().any(|n| world.nodes[*n].metric("batches_started") > 0));
}
