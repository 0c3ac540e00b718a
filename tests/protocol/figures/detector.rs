//! Time until a death is known, and the traffic of idle members.

use std::time::Duration;

use gossip_sim::figures;
use gossip_sim::run::{MS, SECOND, at_rest};
use gossip_sim::world::{Network, World};

use crate::detector::probing::slowest_death;
use crate::helpers::until_dead;

#[test]
#[ignore = "slow"]
fn idle_member_sends_less_than_96_bytes_a_second() {
    figures::check(9, |seed, figures| {
        let mut world = at_rest(seed, Network::default(), 10);
        world.run(20 * SECOND);
        let before = world.traffic.bytes();
        world.run(100 * SECOND);
        figures.below("B/s", (world.traffic.bytes() - before) as f64 / 1000.0, 96.0);
    });
}

#[test]
#[ignore = "large"]
fn crash_is_known_to_all_within_seconds() {
    figures::check(9, |seed, figures| {
        for (n, loss) in [(2, 0.0), (3, 0.0), (20, 0.0), (100, 0.0), (100, 0.05)] {
            for is_host_lost in [false, true] {
                let limit = match (n, is_host_lost) {
                    (2 | 3, true) => 6.5, // at most one other member can confirm
                    (_, true) => 3.3,
                    (_, false) if loss == 0.0 => 1.6,
                    (_, false) => 2.5,
                };
                let name = format!("{n} members, loss {loss}, host lost {is_host_lost}: seconds");
                figures.below(&name, slowest_death(seed, n, loss, is_host_lost), limit);
            }
        }
    });
}

#[test]
#[ignore = "slow"]
fn prober_of_killed_processes_keeps_its_health() {
    figures::check(9, |seed, figures| {
        let mut world = at_rest(seed, Network::default(), 30);
        let kill = |victim| {
            world.kill(victim);
            until_dead(&mut world, seed, &format!("m{victim}"))
        };
        figures.below("seconds of the slowest of 10", (20..30).map(kill).fold(0.0, f64::max), 1.7);
    });
}

#[test]
#[ignore = "large"]
fn lost_host_is_known_to_all_in_seconds_despite_heavy_loss() {
    figures::check(9, |seed, figures| {
        let mut world = at_rest(seed, Network::default(), 100);
        world.net.loss = 0.2;
        let lose = |victim| {
            world.run(3 * SECOND);
            world.lose_host(victim);
            until_dead(&mut world, seed, &format!("m{victim}"))
        };
        let mut times: Vec<f64> = (80..100).map(lose).collect();
        times.sort_by(f64::total_cmp);
        figures.below("seconds, 90th percentile", times[17], 2.9);
    });
}

/// A member that misses every try of the rumor learns of a death only at a later comparison.
#[test]
#[ignore = "large"]
fn rumor_of_death_reaches_all_despite_heavy_loss() {
    figures::check(11, |seed, figures| {
        let mut world = at_rest(seed, Network::default(), 100);
        world.net.loss = 0.2;
        let mut worst: f64 = 0.0;
        for victim in 60..100 {
            world.run(2 * SECOND);
            world.lose_host(victim);
            let life = world.nodes[victim].nonce;
            let is_known = |w: &World| {
                (0..victim).any(|n| !w.nodes[n].store.members.status(life).is_present())
            };
            assert!(world.run_until(60 * SECOND, 10 * MS, is_known), "seed {seed}: m{victim}");
            worst = worst.max(until_dead(&mut world, seed, &format!("m{victim}")));
        }
        figures.below("seconds of the slowest of 40 rumors", worst, 0.6);
    });
}

/// Cuts some members off. Returns the time until they count only each other as present.
fn until_cut_off(world: &mut World, few: &[usize]) -> Duration {
    let start = world.now;
    world.partition(few);
    let know = |w: &World| few.iter().all(|n| w.nodes[*n].store.members.present() == few.len());
    assert!(world.run_until(60 * SECOND, 100 * MS, know));
    world.now.since(start)
}

#[test]
#[ignore = "large"]
fn few_members_that_are_cut_off_know_it_in_seconds() {
    figures::check(9, |seed, figures| {
        let mut world = at_rest(seed, Network::default(), 150);
        figures.below("time", until_cut_off(&mut world, &[7, 8, 9]), 12 * SECOND);
    });
}

/// Random voters are all behind the partition.
#[test]
#[ignore = "large"]
fn members_that_are_cut_off_vote_for_each_other() {
    figures::check(5, |seed, figures| {
        let mut world = at_rest(seed, Network::default(), 300);
        let few: Vec<usize> = (10..16).collect();
        figures.below("time", until_cut_off(&mut world, &few), 11 * SECOND);
        let votes: u64 = few.iter().map(|n| world.nodes[*n].metric("confirmations")).sum();
        figures.above("confirmations", votes, 150);
    });
}

#[test]
#[ignore = "slow"]
fn idle_traffic_per_member_is_same_at_any_size() {
    figures::check(9, |seed, figures| {
        for n in [2, 10, 100] {
            let mut world = at_rest(seed, Network::default(), n);
            world.run(10 * SECOND);
            let before = world.traffic.bytes();
            world.run(60 * SECOND);
            let each = (world.traffic.bytes() - before) / 60 / n as u64;
            figures.below(&format!("{n} members: B/s each"), each, 96);
        }
    });
}
