//! Lag and packets while many members write.

use gossip_sim::figures;
use gossip_sim::run::{MS, SECOND, at_rest, converge};
use gossip_sim::world::Network;

use crate::rumor::batches::{assert_batches_end, load, loaded};

#[test]
#[ignore = "slow"]
fn many_writers_share_packets_until_the_load_ends() {
    figures::check(9, |seed, figures| {
        let (mut world, ..) = loaded(seed, 50);
        let all = world.members();
        let f = load(&mut world, seed, &all, 100, SECOND);
        // Single rumors take 2 packets.
        figures.below("packets a set and member", f.packets, 0.29);
        figures.below("lag", f.lag, 5 * MS);
        figures.below("catching up", f.catch_up, 20 * MS);
        assert!((1000..20_000).contains(&(world.sum("load_lag_microseconds") / 50)));
        assert_batches_end(&mut world, seed);
    });
}

/// Each member handles 3,300 packets a second. Single rumors would need 100,000.
#[test]
#[ignore = "slow"]
fn overload_ends_within_a_second_and_accuses_nobody() {
    figures::check(5, |seed, figures| {
        let mut world = at_rest(seed, Network::default(), 50);
        let all = world.members();
        all.iter().for_each(|n| world.slow(*n, 3 * MS / 10));
        let f = load(&mut world, seed, &all, 1000, 2 * SECOND);
        figures.below("lag", f.lag, SECOND);
        figures.below("catching up", f.catch_up, SECOND);
        assert_eq!(world.sum("suspicions"), 0);
    });
}

/// Each member handles 670 packets a second. One value of each key takes a second.
#[test]
#[ignore = "slow"]
fn starved_members_slow_down_without_collapse() {
    figures::check(9, |seed, figures| {
        for (rate, limit) in [(5, SECOND / 2), (200, 4 * SECOND)] {
            let mut world = at_rest(seed, Network::default(), 50);
            let all = world.members();
            all.iter().for_each(|n| world.slow(*n, 3 * MS / 2));
            let f = load(&mut world, seed, &all, rate, 2 * SECOND);
            figures.below(&format!("{rate} sets/s: catching up"), f.catch_up, limit);
            assert_eq!((world.traffic.lost, world.sum("deaths")), (0, 0));
        }
    });
}

#[test]
#[ignore = "slow"]
fn lost_batches_are_repeated() {
    figures::check(21, |seed, figures| {
        let (mut world, _, others) = loaded(seed, 30);
        world.net.loss = 0.05;
        let f = load(&mut world, seed, &others, 50, 2 * SECOND);
        figures.below("lag", f.lag, 50 * MS);
        figures.below("packets a set and member", f.packets, 0.6);
    });
}

/// An owner that misses the batch with its flight would send nothing for 250 ms.
#[test]
#[ignore = "slow"]
fn first_losses_block_no_owner() {
    figures::check(9, |seed, figures| {
        let mut world = at_rest(seed, Network::default(), 50);
        let all = world.members();
        load(&mut world, seed, &all, 100, SECOND);
        world.net.loss = 0.01;
        figures.below("lag", load(&mut world, seed, &all, 100, SECOND / 2).lag, 15 * MS);
    });
}

#[test]
#[ignore = "slow"]
fn lost_collector_is_replaced_before_it_is_dead() {
    figures::check(9, |seed, figures| {
        let (mut world, collector, others) = loaded(seed, 30);
        world.lose_host(collector);
        let f = load(&mut world, seed, &others, 50, 500 * MS);
        figures.below("lag", f.lag, 250 * MS);
        figures.below("catching up", f.catch_up, 100 * MS);
    });
}

/// The member handles 100 packets a second, which is less than arrive, and 1,000 afterwards.
#[test]
#[ignore = "slow"]
fn slow_member_delays_no_other_and_catches_up() {
    figures::check(9, |seed, figures| {
        for is_collector in [false, true] {
            let (mut world, collector, mut others) = loaded(seed, 30);
            let slow = if is_collector { collector } else { others.remove(0) };
            world.slow(slow, 10 * MS);
            load(&mut world, seed, &others, 50, SECOND);
            let f = load(&mut world, seed, &others, 50, 2 * SECOND);
            figures.below(&format!("collector {is_collector}: lag"), f.lag, 50 * MS);
            world.slow(slow, MS);
            converge(&mut world, seed, 30 * SECOND);
        }
    });
}

#[test]
#[ignore = "slow"]
fn leaving_collector_delays_entries_briefly() {
    figures::check(9, |seed, figures| {
        let (mut world, collector, others) = loaded(seed, 20);
        world.set(others[0], "queued", b"1", None);
        world.run(2 * MS);
        world.leave(collector);
        figures.below("lag", load(&mut world, seed, &others, 50, SECOND).lag, 150 * MS);
        assert!(world.converged());
    });
}
