//! Time and bytes of single rumors.

use std::time::Duration;

use gossip_sim::figures;
use gossip_sim::run::{MS, SECOND};
use gossip_sim::world::World;

use crate::helpers::{equal_cluster, has, lossy, noise};
use crate::rumor::entries::{spread, spread_in};

#[test]
#[ignore = "slow"]
fn rumor_reaches_hundred_members_within_15_ms() {
    figures::check(9, |seed, figures| {
        // Under loss, a value that waited for sync would take a gossip interval of 300 ms.
        for (size, loss, median, worst) in
            [(1024, 0.0, 15, 15), (64, 0.0, 15, 15), (1024, 0.1, 20, 100)]
        {
            let f = spread(seed, 100, size, lossy(loss), 0.0, 21);
            figures.below(&format!("{size} B, loss {loss}: median"), f.median, median * MS);
            figures.below(&format!("{size} B, loss {loss}: worst"), f.worst, worst * MS);
        }
    });
}

#[test]
#[ignore = "slow"]
fn rumor_costs_little_more_than_its_payload() {
    figures::check(9, |seed, figures| {
        let f = spread(seed, 100, 1024, lossy(0.0), 0.0, 21);
        figures.below("median", f.median, 10 * MS);
        figures.below("worst", f.worst, 15 * MS);
        figures.below("overhead in %", f.overhead, 21.0);
    });
}

#[test]
#[ignore = "large"]
fn rumor_under_loss_does_not_wait_for_gossip_interval() {
    figures::check(9, |seed, figures| {
        let f = spread(seed, 100, 1024, lossy(0.1), 0.0, 101);
        figures.below("median", f.median, 19 * MS);
        figures.below("worst", f.worst, 100 * MS);
        figures.below("overhead of data in %", f.data_overhead, 50.0);
    });
}

#[test]
#[ignore = "large"]
fn rumor_past_stopped_members_is_not_delayed() {
    figures::check(9, |seed, figures| {
        let f = spread(seed, 100, 1024, lossy(0.0), 0.05, 31);
        figures.below("median", f.median, 19 * MS);
        figures.below("worst", f.worst, 60 * MS);
        figures.below("overhead of data in %", f.data_overhead, 30.0);
    });
}

#[test]
#[ignore = "large"]
fn rumor_to_thousand_members_takes_few_more_hops() {
    figures::check(5, |seed, figures| {
        let mut world = equal_cluster(seed, lossy(0.0), 1000);
        let f = spread_in(&mut world, 1024, 0.0, 5);
        figures.below("median", f.median, 10 * MS);
        figures.below("worst", f.worst, 15 * MS);
        figures.below("overhead in %", f.overhead, 21.0);
        world.net = lossy(0.1);
        let f = spread_in(&mut world, 1024, 0.0, 9);
        figures.below("loss: median", f.median, 48 * MS);
        figures.below("loss: worst", f.worst, 300 * MS);
        figures.below("loss: overhead of data in %", f.data_overhead, 50.0);
    });
}

#[test]
#[ignore = "slow"]
fn value_above_packet_size_arrives_despite_loss() {
    figures::check(9, |seed, figures| {
        for (size, limit) in [(5_000, 60 * MS), (100_000, 150 * MS), (1 << 20, SECOND)] {
            let f = spread(seed, 30, size, lossy(0.05), 0.0, 7);
            figures.below(&format!("{size} B: median"), f.median, limit);
            figures.below(&format!("{size} B: overhead in %"), f.overhead, 30.0);
        }
    });
}

#[test]
#[ignore = "slow"]
fn hot_key_is_conflated_and_delays_no_other_key() {
    let tick = Duration::from_micros(100);
    let everywhere = |w: &World, member: &str, key: &str| (0..10).all(|n| has(w, n, member, key));
    let hot = |world: &mut World, n: u32| {
        for i in 0..n {
            for key in ["hot-a", "hot-b"] {
                world.set(0, key, &noise(i as usize, 1024), None);
            }
            world.run(tick);
        }
    };
    figures::check(9, |seed, figures| {
        let mut world = equal_cluster(seed, lossy(0.01), 10);
        hot(&mut world, 5_000);
        let before = world.traffic.bytes();
        let (start, rumors) = (world.now, world.sum("rumors_started"));
        world.set(3, "fresh", b"of another member", None);
        world.set(0, "fresh", b"of the same member", None);
        let mut took = [("m3", None), ("m0", None)];
        for _ in 0..200 {
            hot(&mut world, 10);
            for (member, took) in &mut took {
                if took.is_none() && everywhere(&world, member, "fresh") {
                    *took = Some(world.now.since(start));
                }
            }
        }
        for (member, took) in took {
            let took = took.expect("a fresh key arrives while the keys are hot");
            figures.below(&format!("fresh key of {member}"), took, 100 * MS);
        }
        // The owner set 20,000 versions of 1 KiB per second.
        let seconds = world.now.since(start).as_secs_f64();
        let rumors = (world.sum("rumors_started") - rumors) as f64 / seconds;
        figures.below("rumors a second", rumors, 3_000.0);
        let rate = (world.traffic.bytes() - before) as f64 / 10.0 / seconds;
        figures.below("B/s a member", rate, 10e6);
        world.run(SECOND);
        assert!(world.converged());
    });
}
