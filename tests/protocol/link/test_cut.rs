//! `test_cut` has the same effects as a firewall that drops packets.

use std::time::Duration;

use cluster_gossip::MemberStatus;
use gossip_sim::run::{MS, SECOND, at_rest, converge, seeds, status};
use gossip_sim::world::{Network, World};

const MEMBERS: usize = 5;
const MINORITY: [usize; 2] = [3, 4];

fn other_side(node: usize) -> impl Iterator<Item = usize> {
    (0..MEMBERS).filter(move |other| MINORITY.contains(other) != MINORITY.contains(&node))
}

fn set_cuts(world: &mut World, is_cut: bool) {
    for node in 0..MEMBERS {
        let mut settings = (*world.nodes[node].settings).clone();
        let cut = other_side(node).filter(|_| is_cut);
        settings.test_cut = cut.map(|other| world.nodes[other].address).collect();
        world.call(node, |engine, now| engine.reconfigure(now, settings.into()));
    }
}

/// Runs until each side has declared the other dead, and returns how long that took.
fn detection_time(world: &mut World, seed: u64) -> Duration {
    let is_detected = |world: &World| {
        (0..MEMBERS).all(|node| {
            other_side(node).all(|other| {
                status(world, node, &world.nodes[other].id) == Some(MemberStatus::Dead)
            })
        })
    };
    let start = world.now;
    assert!(world.run_until(60 * SECOND, 10 * MS, is_detected), "seed {seed}: not detected");
    world.now.since(start)
}

#[test]
fn cut_is_detected_like_a_firewall_and_heals() {
    let (mut by_firewall, mut by_cut) = (Duration::ZERO, Duration::ZERO);
    for seed in seeds(5) {
        let mut world = at_rest(seed, Network::default(), MEMBERS);
        world.partition(&MINORITY);
        by_firewall += detection_time(&mut world, seed);

        let mut world = at_rest(seed, Network::default(), MEMBERS);
        world.disturb_all();
        set_cuts(&mut world, true);
        by_cut += detection_time(&mut world, seed);
        assert!(world.sum("connects_silent") > 0, "seed {seed}");
        assert_eq!(
            world.sum("connects_accepted") + world.sum("connects_refused"),
            0,
            "seed {seed}"
        );

        set_cuts(&mut world, false);
        converge(&mut world, seed, 60 * SECOND);
    }
    let ratio = by_cut.as_secs_f64() / by_firewall.as_secs_f64();
    println!("test_cut: {by_cut:?}, firewall: {by_firewall:?}");
    assert!((1.0 / 1.5..1.5).contains(&ratio), "{by_cut:?} instead of {by_firewall:?}");
}
