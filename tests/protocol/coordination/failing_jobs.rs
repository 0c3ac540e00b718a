//! A job with the retry option that keeps failing must reach every replica.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use cluster_gossip::model::JobOptions;
use cluster_gossip::store::leaders::Seat;
use gossip_sim::run::{SECOND, seeds};
use gossip_sim::world::World;

use super::leaders::{NAME, succession, the_leader};
use super::lost_hosts::{Service, Shared};

const REPLICAS: usize = 6;

/// Workers on each host. With the automatic quorum, the uneven layout has three non-voters.
const LAYOUTS: [[u8; 3]; 2] = [[2, 2, 2], [4, 1, 1]];

/// Longer than the first backoffs, so that the previous leader is always ready again.
const RUN_TIME: Duration = Duration::from_secs(5);

/// Lets the leader's job hang if it has a watchdog, and otherwise fail. Returns that leader.
fn fail_once(seed: u64, world: &mut World, seats: &[Arc<Seat>], options: JobOptions) -> usize {
    let leader = the_leader(seed, world);
    let (store, seat) = (world.nodes[leader].store.clone(), &seats[leader]);
    let steady = |world: &World| world.nodes[leader].clocks(world.now).steady;
    let term = store.take_term(steady(world), seat).unwrap().unwrap().unwrap();
    world.run(RUN_TIME);
    if options.watchdog.is_some() {
        succession(seed, world, leader);
    } else {
        assert!(store.report_job_failure(steady(world), seat, term, "timeout").goes_on);
    }
    store.finish_work(steady(world), seat, Some(term));
    world.leases.resign(world.now, NAME, leader);
    succession(seed, world, leader);
    leader
}

/// The second round covers an outage on all replicas, from which only some of them recover.
fn assert_replicas_rotate(auto_quorum: JobOptions) {
    for (seed, workers) in seeds(2).into_iter().flat_map(|seed| LAYOUTS.map(|it| (seed, it))) {
        for options in [auto_quorum, auto_quorum.quorum(4), auto_quorum.quorum(0)] {
            let mut world = Service::start(seed, workers, Shared::Address).world;
            let seats: Vec<_> = (0..REPLICAS).map(|n| world.start_job(n, NAME, options)).collect();
            world.run(2 * SECOND);
            for _ in 0..2 {
                let leaders = [(); REPLICAS].map(|()| fail_once(seed, &mut world, &seats, options));
                let distinct = BTreeSet::from(leaders).len();
                assert_eq!(distinct, REPLICAS, "seed {seed}, {options:?}: {leaders:?}");
            }
        }
    }
}

#[test]
fn failing_job_reaches_every_replica_before_it_repeats() {
    assert_replicas_rotate(JobOptions::new().lease(SECOND).retry());
}

#[test]
fn hanging_job_reaches_every_replica_before_it_repeats() {
    assert_replicas_rotate(JobOptions::new().lease(SECOND).retry().watchdog(RUN_TIME));
}

/// A returning non-voter can meet the other voters before the leader, and campaign in vain. Its
/// last grant is then to itself, although it has had no turn.
#[test]
fn non_voter_keeps_its_turn_after_a_vain_campaign() {
    let options = JobOptions::new().lease(SECOND).retry();
    for seed in seeds(4) {
        let mut world = Service::start(seed, [4, 1, 1], Shared::Address).world;
        let seats: Vec<_> = (0..REPLICAS).map(|n| world.start_job(n, NAME, options)).collect();
        world.run(2 * SECOND);
        let mut tried: BTreeSet<_> =
            (2..REPLICAS).map(|_| fail_once(seed, &mut world, &seats, options)).collect();
        let leader = the_leader(seed, &world);
        tried.insert(leader);
        let last = (0..REPLICAS).find(|node| !tried.contains(node)).unwrap();
        world.partition(&[last]);
        world.run(30 * SECOND);
        world.cuts.join();
        world.cuts.one_way(leader, last);
        world.cuts.one_way(last, leader);
        world.run(60 * SECOND);
        world.heal();
        world.run(5 * SECOND);
        assert_eq!(fail_once(seed, &mut world, &seats, options), leader, "seed {seed}");
        assert_eq!(the_leader(seed, &world), last, "seed {seed}");
    }
}
