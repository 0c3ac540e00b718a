//! Seeds that are names: their addresses change, are many, or take long to arrive.

use gossip_sim::figures;
use gossip_sim::run::{MS, SECOND, cluster, seeds};

use crate::helpers::{address_of, deployment, start_with, until_whole, warnings};

#[test]
fn pods_meet_soon_after_their_name_is_right() {
    for seed in seeds(12) {
        let mut world = deployment(seed);
        let former = |n: usize| match seed % 3 {
            0 => vec![address_of(50), address_of(51)],
            1 => vec![address_of(n)],
            _ => Vec::new(),
        };
        for n in 0..2 {
            world.dns.set(&format!("pods{n}"), former(n));
            start_with(&mut world, &[&format!("pods{n}:4000")]);
        }
        world.run(SECOND * (5 + 7 * seed as u32));
        world.dns.set("pods0", vec![address_of(0), address_of(1)]);
        until_whole(&mut world, seed, 4 * SECOND);
    }
}

#[test]
fn few_of_many_seeds_admit_a_newcomer() {
    figures::check(7, |seed, figures| {
        let mut world = deployment(seed);
        cluster(&mut world, 20);
        until_whole(&mut world, seed, 10 * SECOND);
        world.run(SECOND);
        world.dns.set("all", (0..20).map(address_of).collect());
        let literals: Vec<String> = (0..20).map(|n| address_of(n).to_string()).collect();
        let literals = literals.iter().map(String::as_str).collect();
        // All literals are tried at once. A seed whose challenge is overtaken by the table of
        // members gets an answer too, like any member that does not know the node.
        for (kind, seeds, limit) in [("name", vec!["all:4000"], 7), ("literals", literals, 10)] {
            let before = world.sum("joins_accepted");
            start_with(&mut world, &seeds);
            until_whole(&mut world, seed, SECOND);
            world.run(10 * SECOND);
            let admissions = world.sum("joins_accepted") - before;
            figures.below(&format!("{kind}: admissions"), admissions, limit);
        }
        assert!(world.members().iter().all(|node| warnings(&world, *node).is_empty()));
    });
}

#[test]
fn one_member_among_thousands_of_addresses_is_found_soon() {
    for seed in seeds(4) {
        let mut world = deployment(seed);
        start_with(&mut world, &[]);
        world.dns.set("range", (0..4000).filter(|n| *n != 1).map(address_of).collect());
        let node = start_with(&mut world, &["range:4000"]);
        until_whole(&mut world, seed, 2 * SECOND);
        assert!(world.nodes[node].largest_burst <= 128, "seed {seed}");
    }
}

#[test]
fn newcomer_unites_all_clusters_among_its_seeds() {
    for seed in seeds(4) {
        let mut world = deployment(seed);
        (0..10).for_each(|_| _ = start_with(&mut world, &[]));
        world.dns.set("all", (0..10).map(address_of).collect());
        let literals: Vec<String> = (0..10).map(|n| address_of(n).to_string()).collect();
        let literals: Vec<&str> = literals.iter().map(String::as_str).collect();
        start_with(&mut world, if seed < 2 { &["all:4000"] } else { &literals });
        until_whole(&mut world, seed, 5 * SECOND);
    }
}

#[test]
fn clusters_that_started_apart_reunite_through_a_name_of_dead_addresses() {
    for seed in seeds(2) {
        let mut world = deployment(seed);
        world.dns.set("range", (0..1000).map(address_of).collect());
        world.partition(&[0, 1, 2]);
        (0..6).for_each(|_| _ = start_with(&mut world, &["range:4000"]));
        world.run(40 * SECOND);
        assert!((0..6).all(|node| world.nodes[node].store.members.present() == 3));
        world.heal();
        until_whole(&mut world, seed, 45 * SECOND);
    }
}

#[test]
fn known_address_is_tried_while_a_look_up_does_not_end() {
    let mut world = deployment(0);
    world.dns.set("seed", vec![address_of(1)]);
    start_with(&mut world, &["seed:4000"]);
    world.run(100 * MS);
    world.dns.delay = 1000 * SECOND;
    world.run(60 * SECOND);
    let texts = warnings(&world, 0);
    assert!(texts.iter().any(|text| text.contains("its lookup has not finished")), "{texts:?}");
    start_with(&mut world, &[]);
    until_whole(&mut world, 0, 7 * SECOND);
}

#[test]
fn first_look_up_that_does_not_end_gives_warning() {
    let mut world = deployment(0);
    world.dns.delay = 25 * SECOND;
    world.dns.set("seed", vec![address_of(1)]);
    start_with(&mut world, &["seed:4000"]);
    start_with(&mut world, &[]);
    world.run(20 * SECOND);
    let texts = warnings(&world, 0);
    assert!(matches!(&texts[..], [text] if text.contains("name server")), "{texts:?}");
    assert!(!world.nodes[0].store.is_synced());
    until_whole(&mut world, 0, 6 * SECOND);
}
