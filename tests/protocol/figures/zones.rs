//! Time and bytes between regions.

use cluster_gossip::Profile;
use gossip_sim::run::{MS, SECOND, cluster, converge, must};
use gossip_sim::world::{Network, Regions, World};
use gossip_sim::{figures, measure};

use crate::rumor::batches::load;
use crate::rumor::zones::{regions, time};

#[test]
#[ignore = "slow"]
fn batches_cross_once_to_each_zone() {
    figures::check(9, |seed, figures| {
        let mut world = World::new(seed, Network::default());
        world.regions = Regions::parse("40,75,60").unwrap();
        cluster(&mut world, 30);
        converge(&mut world, seed, 60 * SECOND);
        world.run(5 * SECOND);
        let all = world.members();
        let f = load(&mut world, seed, &all, 100, 2 * SECOND);
        figures.below("lag beyond the longest path", f.lag.saturating_sub(75 * MS), 15 * MS);
        // Key and numbers add a quarter to each of the two copies.
        figures.below("copies beyond two", f.crossing - 2.0, 1.5);
    });
}

#[test]
#[ignore = "slow"]
fn value_crosses_once_to_each_zone() {
    figures::check(5, |seed, figures| {
        for text in ["40,75,60", "120,70,95/12,5,1"] {
            let mut world = regions(seed, text, 90, Profile::Lan);
            let (mut copies, mut worst) = (0.0, 0.0_f64);
            for owner in 0..36 {
                let spread = must(seed, measure::spread(&mut world, owner, 1024));
                let farthest = (0..90).map(|n| world.regions.between(owner, n)).max().unwrap();
                worst = worst.max(time(&spread).div_duration_f64(farthest));
                copies += spread.crossing / 36.0;
            }
            assert!(copies >= 2.0, "{text}: {copies} copies for two other zones");
            figures.below(
                &format!("{text}: % beyond the longest path"),
                (worst - 1.0) * 100.0,
                10.0,
            );
            figures.below(&format!("{text}: copies beyond two"), copies - 2.0, 1.0);
        }
    });
}

/// Each member probes another zone in the second after a change.
#[test]
#[ignore = "large"]
fn probes_add_little_to_the_bytes_between_far_zones() {
    figures::check(5, |seed, figures| {
        let mut world = regions(seed, "150,150,150", 200, Profile::Lan);
        let crossing = |owner| must(seed, measure::spread(&mut world, owner, 1024)).crossing;
        let copies = (0..20).map(crossing).sum::<f64>() / 20.0;
        figures.below("copies beyond two", copies - 2.0, 1.0);
    });
}

#[test]
#[ignore = "slow"]
fn large_value_is_fetched_once_by_each_zone() {
    figures::check(9, |seed, figures| {
        let mut world = regions(seed, "40,75,60", 30, Profile::Lan);
        let crossing = |owner| must(seed, measure::spread(&mut world, owner, 100_000)).crossing;
        let copies = (0..9).map(crossing).sum::<f64>() / 9.0;
        figures.below("copies beyond two", copies - 2.0, 1.0);
    });
}
