//! Clusters over several regions, each of which is a zone.

use std::sync::Arc;
use std::time::Duration;

use cluster_gossip::config::settings::Settings;
use cluster_gossip::{Config, Profile};
use gossip_sim::measure::{self, Spread};
use gossip_sim::run::{MS, SECOND, cluster, converge, must};
use gossip_sim::world::{Network, Regions, World};

pub(crate) fn regions(seed: u64, text: &str, n: usize, profile: Profile) -> World {
    let mut world = World::new(seed, Network::default());
    world.regions = Regions::parse(text).unwrap();
    world.base = Config::new().profile(profile).settings().unwrap();
    cluster(&mut world, n);
    converge(&mut world, seed, 60 * SECOND);
    world.run(10 * SECOND);
    world
}

pub(crate) fn time(spread: &Spread) -> Duration {
    spread.arrivals.last().unwrap().1
}

/// Without rumors and comparisons at the interval, only probes find the difference.
#[test]
fn probes_find_a_difference_between_zones() {
    let mut world = World::new(1, Network::default());
    world.regions = Regions::parse("40").unwrap();
    (world.base.rumors, world.base.gossip_interval) = (false, 600 * SECOND);
    cluster(&mut world, 2);
    converge(&mut world, 1, 10 * SECOND);
    world.run(5 * SECOND);
    world.set(0, "k", b"v", None);
    converge(&mut world, 1, 3 * SECOND);
}

#[test]
fn zones_of_open_nodes_count_at_once() {
    let mut world = regions(1, "40,75,60", 60, Profile::Lan);
    world.invariants = true;
    for has_zones in [false, true] {
        for n in 0..60 {
            let zone = if has_zones { format!("z{}", world.regions.of(n)) } else { String::new() };
            let settings = Arc::new(Settings { zone, ..(*world.nodes[n].settings).clone() });
            world.call(n, |engine, now| engine.reconfigure(now, settings));
        }
        let before = world.nodes[0].metric("frames_sent_rumor");
        let spread = must(1, measure::spread(&mut world, 0, 1024));
        // With zones, the owner sends to its 19 neighbors and to one member of each other zone.
        let copies = world.nodes[0].metric("frames_sent_rumor") - before;
        assert_eq!(copies <= 21, has_zones, "{copies} copies");
        assert!(time(&spread) < 83 * MS, "{:?}", time(&spread));
    }
    assert_eq!(world.violations, [""; 0]);
}

#[test]
fn loss_between_regions_causes_no_suspicion() {
    let mut world = regions(1, "40,75,60", 90, Profile::Wan);
    world.net.loss = 0.05;
    world.run(600 * SECOND);
    assert_eq!(world.sum("suspicions"), 0);
}

#[test]
fn only_profile_wan_rides_out_an_outage_of_seconds() {
    for (profile, has_deaths) in [(Profile::Lan, true), (Profile::Wan, false)] {
        let mut world = regions(1, "40,75,60", 30, profile);
        world.partition(&(0..30).step_by(3).collect::<Vec<_>>());
        world.run(4 * SECOND);
        world.heal();
        world.run(30 * SECOND);
        assert_eq!(world.sum("deaths") > 0, has_deaths, "{profile:?}");
    }
}
