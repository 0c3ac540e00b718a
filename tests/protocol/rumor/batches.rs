//! Many members write at once, so that their entries travel in batches.

use std::time::Duration;

use cluster_gossip::model::{LifeId, RingRange};
use cluster_gossip::wire::frame::{Batch, Segments, kind};
use cluster_gossip::wire::segment::SegmentHead;
use gossip_sim::checks;
use gossip_sim::faults::forge::{Forger, segment};
use gossip_sim::measure::{self, Load};
use gossip_sim::run::{MS, SECOND, at_rest, cluster, converge, must};
use gossip_sim::world::{Network, Regions, World};

fn load(world: &mut World, writers: &[usize], rate: u32, time: Duration) -> Load {
    let load = must(1, measure::load(world, writers, rate, time));
    println!("{rate} sets/s: {load:?}");
    must(1, checks::order(world));
    load
}

/// A cluster under load: the world, its collector, and the other members.
fn loaded(n: usize) -> (World, usize, Vec<usize>) {
    let mut world = at_rest(1, Network::default(), n);
    let all = world.members();
    load(&mut world, &all, 50, 200 * MS);
    let (collectors, others): (Vec<_>, _) =
        all.iter().partition(|n| world.nodes[**n].metric("batches_started") > 0);
    assert_eq!(collectors.len(), 1);
    (world, collectors[0], others)
}

#[test]
fn many_writers_share_packets_until_the_load_ends() {
    let (mut world, ..) = loaded(50);
    let all = world.members();
    let figures = load(&mut world, &all, 100, SECOND);
    assert!(figures.packets < 0.24 && figures.lag < 5 * MS && figures.catch_up < 20 * MS);
    assert!((1000..20_000).contains(&(world.sum("load_lag_microseconds") / 50)));
    world.run(2 * SECOND);
    let batches = world.sum("batches_started");
    must(1, checks::at_once(&mut world, 7));
    assert_eq!((world.sum("batches_started"), world.sum("load_lag_microseconds")), (batches, 0));
}

/// Each member handles 3,300 packets a second. Single rumors would need 100,000.
#[test]
fn overload_ends_within_a_second_and_accuses_nobody() {
    let mut world = at_rest(1, Network::default(), 50);
    let all = world.members();
    all.iter().for_each(|n| world.slow(*n, 3 * MS / 10));
    let figures = load(&mut world, &all, 1000, 2 * SECOND);
    assert!(figures.lag < SECOND && figures.catch_up < SECOND);
    assert_eq!(world.sum("suspicions"), 0);
}

/// Each member handles 670 packets a second. One value of each key takes a second.
#[test]
fn starved_members_slow_down_without_collapse() {
    for (rate, catch_up) in [(5, SECOND / 2), (200, 4 * SECOND)] {
        let mut world = at_rest(1, Network::default(), 50);
        let all = world.members();
        all.iter().for_each(|n| world.slow(*n, 3 * MS / 2));
        assert!(load(&mut world, &all, rate, 2 * SECOND).catch_up < catch_up);
        assert_eq!((world.traffic.lost, world.sum("deaths")), (0, 0));
    }
}

#[test]
fn lost_batches_are_repeated() {
    let (mut world, _, others) = loaded(30);
    world.net.loss = 0.05;
    let figures = load(&mut world, &others, 50, 2 * SECOND);
    assert!(figures.lag < 50 * MS && figures.packets < 0.6);
}

/// Most members submit nothing and send only to leaves, so they need samples to see the loss.
#[test]
fn many_leaves_acknowledge_batches_only_after_losses() {
    let mut world = at_rest(1, Network::default(), 20);
    let writers = &world.members()[..4];
    let frames = |w: &World| (w.sum("frames_sent_batch_ack"), w.sum("frames_sent_batch"));
    for (loss, time, percent) in [(0.0, 4, 0..88), (0.02, 8, 93..101), (0.0, 16, 0..88)] {
        world.net.loss = loss;
        load(&mut world, writers, 200, time * SECOND);
        let before = frames(&world);
        load(&mut world, writers, 200, SECOND);
        let (acks, batches) = (frames(&world).0 - before.0, frames(&world).1 - before.1);
        assert!(percent.contains(&(100 * acks / batches)), "loss {loss}: {acks} of {batches}");
    }
}

/// An owner that misses the batch with its flight would send nothing for 250 ms.
#[test]
fn first_losses_block_no_owner() {
    for seed in 1..=3 {
        let mut world = at_rest(seed, Network::default(), 50);
        let all = world.members();
        load(&mut world, &all, 100, SECOND);
        world.net.loss = 0.01;
        assert!(load(&mut world, &all, 100, SECOND / 2).lag < 15 * MS, "seed {seed}");
    }
}

#[test]
fn lost_collector_is_replaced_before_it_is_dead() {
    let (mut world, collector, others) = loaded(30);
    world.lose_host(collector);
    let figures = load(&mut world, &others, 50, 500 * MS);
    assert!(figures.lag < 250 * MS && figures.catch_up < 100 * MS);
}

/// The member handles 100 packets a second, which is less than arrive, and 1,000 afterwards.
#[test]
fn slow_member_delays_no_other_and_catches_up() {
    for is_collector in [false, true] {
        let (mut world, collector, mut others) = loaded(30);
        let slow = if is_collector { collector } else { others.remove(0) };
        world.slow(slow, 10 * MS);
        load(&mut world, &others, 50, SECOND);
        assert!(load(&mut world, &others, 50, 2 * SECOND).lag < 50 * MS, "{is_collector}");
        world.slow(slow, MS);
        converge(&mut world, 1, 30 * SECOND);
    }
}

#[test]
fn leaving_member_sends_entries_that_wait() {
    let (mut world, _, others) = loaded(20);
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
fn leaving_collector_delays_entries_briefly() {
    let (mut world, collector, others) = loaded(20);
    world.set(others[0], "queued", b"1", None);
    world.run(2 * MS);
    world.leave(collector);
    assert!(load(&mut world, &others, 50, SECOND).lag < 150 * MS);
    assert!(world.converged());
}

#[test]
fn large_value_and_newcomer_do_not_wait_for_the_end_of_load() {
    let (mut world, _, others) = loaded(20);
    let (owner, life) = (others[0], world.nodes[others[0]].nonce);
    let all_have = |world: &World| {
        world.members().iter().all(|n| world.nodes[*n].store.entry("large", life).is_some())
    };
    world.set(owner, "in flight", b"1", None);
    world.set(owner, "large", &[7; 100_000], None);
    load(&mut world, &others, 50, 50 * MS);
    assert!(all_have(&world));
    let newcomer = world.start("newcomer", &[0], |_| ());
    load(&mut world, &others, 100, SECOND);
    assert!(all_have(&world) && world.nodes[newcomer].store.is_synced());
}

#[test]
fn batches_cross_once_to_each_zone() {
    let mut world = World::new(1, Network::default());
    world.regions = Regions::parse("40,75,60").unwrap();
    cluster(&mut world, 30);
    converge(&mut world, 1, 60 * SECOND);
    world.run(5 * SECOND);
    let all = world.members();
    let figures = load(&mut world, &all, 100, 2 * SECOND);
    // Key and numbers add a quarter to each of the two copies.
    assert!(figures.lag < 90 * MS && figures.crossing < 3.5);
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
