//! Time and traffic of joining and of proofs of delivery.

use gossip_sim::figures;
use gossip_sim::run::{SECOND, cluster, converge};
use gossip_sim::world::{Network, World};

use crate::services::deliveries::spread_and_proven;

#[test]
#[ignore = "slow"]
fn delivery_is_proven_soon_and_costs_nothing_without_a_wait() {
    figures::check(9, |seed, figures| {
        for rumors in [true, false] {
            let (spread, proven) = spread_and_proven(seed, 100, rumors);
            let factor = proven.div_duration_f64(spread);
            figures.below(
                &format!("rumors {rumors}: time of the proof / of the spread"),
                factor,
                2.3,
            );
        }
    });
}

/// Each member proves the address of each other one, which must not delay them.
#[test]
#[ignore = "slow"]
fn three_hundred_members_starting_together_agree_soon() {
    figures::check(5, |seed, figures| {
        let mut world = World::new(seed, Network::default());
        cluster(&mut world, 300);
        converge(&mut world, seed, 20 * SECOND);
        figures.below("seconds", world.seconds(), 5.0);
        figures.below("datagrams a member", world.traffic.datagrams / 300, 5_000);
    });
}
