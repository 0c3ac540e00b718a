//! Leaders: who leads after a crash, a cut or a restart, and that no two leases overlap.

use std::sync::Arc;
use std::time::Duration;

use cluster_gossip::model::JobOptions;
use cluster_gossip::model::event::kind;
use cluster_gossip::store::leaders::Seat;
use cluster_gossip::{ErrorKind, LeaderOptions};
use gossip_sim::run::{MS, SECOND, at_rest, cluster, must, seeds};
use gossip_sim::world::{Latency, Network, World};

use crate::helpers::{listen, taken};

pub(super) const NAME: &str = "cron";

fn options(quorum: usize) -> LeaderOptions {
    LeaderOptions::new().quorum(quorum).lease(SECOND)
}

pub(super) fn check(world: &World) -> Result<(), String> {
    world.violations.first().cloned().map_or(Ok(()), Err)
}

/// A cluster whose members all stand, and its leader.
pub(super) fn elected(seed: u64, count: usize, options: LeaderOptions) -> (World, usize) {
    let mut world = at_rest(seed, Network::default(), count);
    (0..count).for_each(|node| world.stand(node, NAME, options).unwrap());
    world.run(options.lease + SECOND);
    let leader = the_leader(seed, &world);
    (world, leader)
}

pub(super) fn the_leader(seed: u64, world: &World) -> usize {
    must(seed, check(world));
    let leaders = world.leaders(NAME);
    assert_eq!(leaders.len(), 1, "seed {seed}: {leaders:?}");
    leaders[0]
}

/// Runs until another node than `former` leads, and returns how long that took.
pub(super) fn succession(seed: u64, world: &mut World, former: usize) -> Duration {
    let (since, has_other) = (world.now, |w: &World| w.leaders(NAME).iter().any(|n| *n != former));
    assert!(world.run_until(30 * SECOND, MS, has_other), "seed {seed}: nobody leads");
    must(seed, check(world));
    world.now.since(since)
}

/// Starts a candidate whose seeds are the running members.
pub(super) fn newcomer(world: &mut World, options: LeaderOptions) -> usize {
    let node = world.start(&format!("n{}", world.nodes.len()), &world.members(), |_| ());
    world.stand(node, NAME, options).unwrap();
    node
}

#[test]
fn lost_leader_is_replaced_right_after_its_lease() {
    let faults: [fn(&mut World, usize); 4] = [
        World::kill,
        World::lose_host,
        |world, node| world.partition(&[node]),
        |world, node| world.pause(node, 10 * SECOND),
    ];
    for (seed, fault) in seeds(5).into_iter().flat_map(|seed| faults.map(|fault| (seed, fault))) {
        let (mut world, leader) = elected(seed, 5, options(3));
        world.run(MS * 67 * seed as u32);
        fault(&mut world, leader);
        assert!(succession(seed, &mut world, leader) <= SECOND + 100 * MS, "seed {seed}");
        let next = the_leader(seed, &world);
        world.heal();
        world.run(20 * SECOND);
        assert_eq!(the_leader(seed, &world), next, "seed {seed}");
        for node in world.members() {
            let named = world.nodes[node].store.leader(world.now, NAME).unwrap().unwrap();
            assert_eq!(named.id(), world.nodes[next].id, "seed {seed}");
        }
    }
}

#[test]
fn resigning_leader_is_replaced_within_a_few_round_trips() {
    for (seed, quorum) in seeds(6).into_iter().zip([0, 3].into_iter().cycle()) {
        let (mut world, leader) = elected(seed, 5, options(quorum));
        world.resign(leader, NAME);
        assert!(succession(seed, &mut world, leader) <= 10 * MS, "seed {seed}");
        world.run(SECOND);
        let next = the_leader(seed, &world);
        world.leave(next);
        assert!(succession(seed, &mut world, next) <= 10 * MS, "seed {seed}");
    }
}

#[test]
fn leader_stays_while_the_others_restart_a_lease_apart() {
    for (seed, quorum) in seeds(8).into_iter().zip([0, 2, 2, 3].into_iter().cycle()) {
        let count = (2 * quorum).max(4) - 1;
        let (mut world, leader) = elected(seed, count, options(quorum));
        for _ in 0..3 * count {
            let oldest = world.members().into_iter().find(|node| *node != leader).unwrap();
            if seed % 8 < 4 {
                world.kill(oldest)
            } else {
                world.leave(oldest)
            }
            newcomer(&mut world, options(quorum));
            world.run(SECOND);
        }
        assert_eq!(
            (the_leader(seed, &world), world.sum("terms_begun")),
            (leader, 1),
            "seed {seed}"
        );
    }
}

/// The cases of a static quorum: the side with enough candidates leads, and only that.
#[test]
fn only_a_side_with_a_quorum_leads() {
    let cases: [(usize, usize, [u8; 5], Option<u8>); 4] = [
        (3, 2, [0, 0, 1, 0, 0], Some(0)),
        (3, 2, [0, 1, 2, 0, 0], None),
        (5, 3, [0, 0, 1, 1, 1], Some(1)),
        (5, 3, [0, 0, 1, 1, 2], None),
    ];
    for (seed, (count, quorum, sides, winner)) in seeds(8).into_iter().zip(cases.iter().cycle()) {
        let (mut world, _) = elected(seed, *count, options(*quorum));
        // Members that are no candidates do not count.
        (0..3).for_each(|n| _ = world.start(&format!("other{n}"), &[0], |_| ()));
        world.run(SECOND);
        (0..*count).for_each(|node| world.cuts.put(node, sides[node]));
        world.run(40 * SECOND);
        must(seed, check(&world));
        let led: Vec<u8> = world.leaders(NAME).iter().map(|node| sides[*node]).collect();
        assert_eq!(led, Vec::from_iter(*winner), "seed {seed}");
    }
}

#[test]
fn too_many_candidates_get_a_warning_and_need_a_majority() {
    for seed in seeds(4) {
        let mut world = at_rest(seed, Network::default(), 7);
        let warnings = listen(&world, 0, kind::WARNING);
        let short = options(2).lease(500 * MS);
        (0..4).for_each(|node| world.stand(node, NAME, short).unwrap());
        world.run(2 * SECOND);
        let text = taken(&world, &warnings).pop().and_then(|event| event.text).unwrap();
        assert!(text.contains("4 candidates") && text.contains("a quorum of 3"), "{text}");
        let leader = the_leader(seed, &world);
        // The other members relay probes, so that the two pairs stay alive for each other.
        for (a, b) in [(0, 2), (0, 3), (1, 2), (1, 3)] {
            world.cuts.one_way((leader + a) % 4, (leader + b) % 4);
            world.cuts.one_way((leader + b) % 4, (leader + a) % 4);
        }
        world.run(3 * SECOND);
        must(seed, check(&world));
        assert!(world.leaders(NAME).is_empty(), "seed {seed}");
    }
}

#[test]
fn without_a_quorum_each_side_has_a_leader_and_the_larger_side_keeps_it() {
    for seed in seeds(4) {
        let (mut world, leader) = elected(seed, 4, options(0));
        world.partition(&[leader]);
        succession(seed, &mut world, leader);
        world.run(SECOND);
        let others: Vec<usize> = world.leaders(NAME).into_iter().filter(|n| *n != leader).collect();
        assert_eq!((world.leaders(NAME).len(), others.len()), (2, 1), "seed {seed}");
        world.heal();
        world.run(20 * SECOND);
        assert_eq!(the_leader(seed, &world), others[0], "seed {seed}");
        world.pause(others[0], 30 * SECOND);
        succession(seed, &mut world, others[0]);
        let next = the_leader(seed, &world);
        world.run(40 * SECOND);
        assert_eq!(the_leader(seed, &world), next, "seed {seed}");
    }
}

#[test]
fn without_a_quorum_the_incumbent_outlasts_an_isolated_follower_in_a_higher_term() {
    for (seed, count) in seeds(9).into_iter().zip([2, 3, 6].into_iter().cycle()) {
        let (mut world, leader) = elected(seed, count, options(0));
        let follower = (leader + 1) % count;
        world.partition(&[follower]);
        succession(seed, &mut world, leader);
        world.run(3 * SECOND * (seed / 3 % 3) as u32);
        let (rival_term, _) = world.nodes[follower].leads(world.now, NAME).unwrap();
        world.heal();
        world.run(20 * SECOND);
        assert_eq!(the_leader(seed, &world), leader, "seed {seed}");
        assert!(world.nodes[leader].leads(world.now, NAME).unwrap().0 > rival_term, "seed {seed}");
    }
}

#[test]
fn without_a_quorum_an_isolated_follower_does_not_count_the_candidates_that_it_still_lists() {
    for seed in seeds(20) {
        let mut world = World::new(seed, Network::default());
        cluster(&mut world, 5);
        world.run(10 * SECOND);
        (0..5).for_each(|node| world.stand(node, NAME, options(0)).unwrap());
        world.run(2 * SECOND);
        let leader = the_leader(seed, &world);
        let follower = (leader + 1) % 5;
        // After a first outage, the follower distrusts its own probes and accuses members slowly.
        world.partition(&[follower]);
        world.run(1800 * MS);
        world.heal();
        world.run(200 * MS);
        world.partition(&[follower]);
        let leads = |world: &World| world.nodes[follower].leads(world.now, NAME).is_some();
        assert!(world.run_until(300 * SECOND, 10 * MS, leads), "seed {seed}");
        world.run(300 * MS);
        world.heal();
        world.run(20 * SECOND);
        assert_eq!(the_leader(seed, &world), leader, "seed {seed}");
    }
}

#[test]
fn without_a_quorum_the_incumbent_has_one_lease_to_restart_its_job() {
    for (seed, stop_time) in seeds(4).into_iter().zip([500 * MS, 3 * SECOND].into_iter().cycle()) {
        let mut world = at_rest(seed, Network::default(), 3);
        let store = world.nodes[0].store.clone();
        let seat = Arc::new(Seat::for_job(1, NAME, JobOptions::new()));
        let steady = |world: &World| world.nodes[0].clocks(world.now).steady;
        let clocks = world.nodes[0].clocks(world.now);
        world.nodes[0].seats.push((seat.clone(), options(0)));
        world.call(0, |engine, now| engine.stand((now, clocks), seat.clone(), options(0))).unwrap();
        world.run(2 * SECOND);
        let first = store.take_term(steady(&world), &seat).unwrap().unwrap();
        (1..3).for_each(|node| world.stand(node, NAME, options(0)).unwrap());
        world.run(2 * SECOND);
        world.partition(&[2]);
        succession(seed, &mut world, 0);
        world.heal();
        let term = |world: &World| world.nodes[0].leads(world.now, NAME).map(|(term, _)| term);
        assert!(world.run_until(20 * SECOND, MS, |world| term(world) != first), "seed {seed}");
        world.run(stop_time);
        store.finish_work(steady(&world), &seat, first);
        world.run(5 * SECOND);
        assert_eq!(the_leader(seed, &world) == 0, stop_time < options(0).lease, "seed {seed}");
    }
}

/// The cut ends just as the follower declares the leader dead, and the leader is slow to refute
/// that. A follower then claims a term while it sees the other follower, but not the leader.
#[test]
fn without_a_quorum_the_incumbent_outlasts_a_claim_during_the_healing() {
    for (seed, head_start) in seeds(12).into_iter().zip([10, 100, 300].into_iter().cycle()) {
        let partitioned = || {
            let (mut world, leader) = elected(seed, 3, options(0).lease(3 * SECOND));
            world.partition(&[(leader + 1) % 3]);
            (world, leader)
        };
        let (mut rehearsal, leader) = partitioned();
        let until_claim = succession(seed, &mut rehearsal, leader);
        let (mut world, _) = partitioned();
        world.run(until_claim - head_start * MS);
        world.pause(leader, (head_start + 200) * MS);
        world.heal();
        world.run(10 * SECOND);
        assert_eq!(the_leader(seed, &world), leader, "seed {seed}");
    }
}

#[test]
fn candidate_that_never_becomes_synced_reports_the_missing_leader() {
    let mut world = at_rest(0, Network::default(), 1);
    world.lose_host(0);
    let node = world.start("new", &[0], |_| ());
    let warnings = listen(&world, node, kind::WARNING);
    world.stand(node, NAME, options(2)).unwrap();
    world.run(world.base.bootstrap_timeout);
    assert_eq!(world.nodes[node].metric("elections_without_leader"), 0);
    world.run(10 * SECOND);
    assert_eq!(world.nodes[node].metric("elections_without_leader"), 1);
    let mut texts = taken(&world, &warnings).into_iter().filter_map(|event| event.text);
    assert!(texts.any(|text| text.contains("cannot lead: it is not synced")));
}

/// The incumbent starts a higher term when the partition heals. Even if its writes arrive one by
/// one, nobody may find the election vacant in between.
#[test]
fn without_a_quorum_only_the_incumbent_starts_a_term_after_a_partition() {
    for seed in seeds(8) {
        let mut world = at_rest(seed, Network::default(), 3);
        // The incumbent is not always the first in turn, so another candidate would claim at once.
        let leader = seed as usize % 3;
        let [follower, other] = [1, 2].map(|n| (leader + n) % 3);
        for node in [leader, follower, other] {
            world.stand(node, NAME, options(0)).unwrap();
            world.run(SECOND);
        }
        world.partition(&[follower]);
        succession(seed, &mut world, leader);
        world.net.latency = Latency::exponential(MS, 2 * MS);
        world.heal();
        world.run(5 * SECOND);
        assert_eq!(the_leader(seed, &world), leader, "seed {seed}");
        assert_eq!(world.sum("terms_begun"), 3, "seed {seed}");
    }
}

#[test]
fn calls_that_are_shorter_than_a_lease_elect_a_leader() {
    for quorum in [2, LeaderOptions::QUORUM_AUTO] {
        let mut world = at_rest(0, Network::default(), 3);
        for node in (0..3).cycle().take(8) {
            world.resign(node, NAME);
            world.stand(node, NAME, options(quorum)).unwrap();
            world.run(200 * MS);
        }
        the_leader(0, &world);
    }
}

#[test]
fn lone_node_without_a_quorum_leads_at_once() {
    let mut world = at_rest(0, Network::default(), 1);
    world.stand(0, NAME, options(0)).unwrap();
    assert_eq!(the_leader(0, &world), 0);
}

#[test]
fn short_jobs_hand_over_at_once_in_growing_terms() {
    for quorum in [0, 2, LeaderOptions::QUORUM_AUTO] {
        let mut world = at_rest(0, Network::default(), 3);
        for node in 0..3 {
            world.nodes[node].back_ms = 60_000 * node as u64;
            world.stand(node, NAME, options(quorum)).unwrap();
        }
        world.run(2 * SECOND);
        let mut last = 0;
        for _ in 0..12 {
            let leader = the_leader(0, &world);
            let (term, _) = world.nodes[leader].leads(world.now, NAME).unwrap();
            assert!(std::mem::replace(&mut last, term) < term, "quorum {quorum}");
            world.resign(leader, NAME);
            world.stand(leader, NAME, options(quorum)).unwrap();
            world.run(150 * MS);
        }
    }
}

/// Only three nodes campaign at any time, but the grant of the fourth is still valid.
#[test]
fn candidate_whose_place_was_taken_waits_for_a_lease_again() {
    let (mut world, leader) = elected(0, 3, options(2));
    let [returning, other] = [1, 2].map(|n| (leader + n) % 3);
    world.resign(returning, NAME);
    let substitute = newcomer(&mut world, options(2));
    world.run(2 * SECOND);
    world.partition(&[returning, other]);
    world.run(30 * SECOND);
    world.resign(substitute, NAME);
    world.stand(returning, NAME, options(2)).unwrap();
    succession(0, &mut world, leader);
}

#[test]
fn two_candidates_elect_a_leader_when_a_round_trip_exceeds_a_turn() {
    for seed in seeds(8) {
        let latency = Latency::exponential(31 * MS, MS / 10);
        let mut world = at_rest(seed, Network { latency, ..Network::default() }, 2);
        world.nodes[0].back_ms = 400;
        for node in 0..2 {
            world.stand(node, NAME, options(2)).unwrap();
            world.run(15 * MS * (seed % 4) as u32);
        }
        assert!(succession(seed, &mut world, usize::MAX) <= 2 * SECOND, "seed {seed}");
    }
}

#[test]
fn candidate_with_other_options_is_refused_and_changes_nothing() {
    let (mut world, leader) = elected(0, 3, options(2));
    let late = newcomer(&mut world, options(1));
    world.run(5 * SECOND);
    let error = world.nodes[late].seats[0].0.leads(|| world.now).unwrap_err();
    assert!(error.message().contains("quorum 2 and a lease of 1s"), "{error}");
    let again = world.stand(late, NAME, options(2).lease(2 * SECOND)).unwrap_err();
    assert_eq!((error.kind(), again.kind()), (ErrorKind::BadSetting, ErrorKind::BadSetting));
    assert_eq!(world.nodes[0].store.candidates(world.now, NAME).len(), 3);
    assert_eq!((the_leader(0, &world), world.sum("terms_begun")), (leader, 1));
}

#[test]
fn candidates_that_differ_and_start_at_once_elect_nobody() {
    let mut world = at_rest(0, Network::default(), 2);
    world.stand(0, NAME, options(0)).unwrap();
    world.stand(1, NAME, options(1)).unwrap();
    world.run(5 * SECOND);
    assert_eq!(world.sum("terms_begun"), 0);
    world.resign(0, NAME);
    succession(0, &mut world, 0);
}

#[test]
fn banned_leader_ends_and_keeps_its_promise() {
    for seed in seeds(3) {
        let (mut world, leader) = elected(seed, 3, options(2));
        let id = world.nodes[leader].id.clone();
        world.call((leader + 1) % 3, |engine, now| engine.ban(now, &id)).unwrap();
        world.run(50 * MS);
        assert!(world.leaders(NAME).is_empty(), "seed {seed}");
        succession(seed, &mut world, leader);
    }
}

#[test]
fn leader_of_five_has_under_a_kilobyte_a_second_and_others_none() {
    let bytes = |world: &World, node: usize| {
        ["datagram_bytes_sent", "datagram_bytes_received"].map(|m| world.nodes[node].metric(m))
    };
    let (mut world, leader) = elected(0, 5, LeaderOptions::new().quorum(3));
    let other = world.start("other", &[0], |_| ());
    world.run(10 * SECOND);
    let before: u64 = bytes(&world, leader).iter().sum();
    world.run(60 * SECOND);
    let rate = (bytes(&world, leader).iter().sum::<u64>() - before) / 60;
    assert!((300..1000).contains(&rate), "{rate} B/s");
    assert_eq!(world.nodes[other].metric("frames_received_lease"), 0);
}
