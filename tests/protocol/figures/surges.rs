//! Time and traffic when many members change at once.

use gossip_sim::run::{MS, SECOND, must};
use gossip_sim::world::{Network, Regions, World};
use gossip_sim::{figures, surges};

use crate::membership::surges::{
    check, established, halves_part_and_meet, many_suspects_die, quiet, sealed_sides_heal, split,
    waiting_newcomers_settle,
};

#[test]
#[ignore = "large"]
fn halves_die_in_groups_and_return_with_few_refutations() {
    figures::check(5, |seed, figures| {
        // The second partition lasts until the entries of the other side are removed.
        for apart in [3 * SECOND, 80 * SECOND] {
            let (mut world, [parting, meeting]) = halves_part_and_meet(seed, apart);
            let name = |what| format!("{apart:?} apart: {what}");
            let factor = parting.frames["group"] as f64 / parting.frames["claims"] as f64;
            figures.above(&name("bytes in groups / in claims"), factor, 2.0);
            figures.below(&name("time"), meeting.time, 5 * SECOND);
            // About 24 kB, including the version entries of the other side after their removal.
            figures.below(&name("bytes"), meeting.bytes, 29_000);
            // A list of the other side has 1,800 bytes.
            let queries = meeting.frames.get("vouch_query").copied().unwrap_or(0);
            figures.below(&name("bytes in queries"), queries, 450);
            figures.below(&name("refutations"), world.sum("refutations"), 15);
            check(&mut world, seed);
        }
    });
}

#[test]
#[ignore = "large"]
fn sides_that_move_join_and_die_heal_on_bad_networks() {
    figures::check(5, |seed, figures| {
        for (has_regions, first) in [(false, 80), (false, 144), (true, 80), (true, 144)] {
            let mut world = World::new(seed, Network { loss: 0.03, ..Network::default() });
            if has_regions {
                world.regions = Regions::parse("40,75,60").unwrap();
            }
            let mut world = established(world, 160);
            split(&mut world, seed, first);
            surges::renumber(&mut world, &(5..160).step_by(3).collect::<Vec<_>>());
            surges::start(&mut world, 10, 3);
            (6..160).step_by(15).for_each(|node| world.lose_host(node));
            world.run(SECOND);
            world.heal();
            let cost = must(seed, surges::settle_all(&mut world));
            figures.below(
                &format!("regions {has_regions}, side of {first}"),
                cost.time,
                20 * SECOND,
            );
            assert!(world.sum("members_revived") > 0, "seed {seed}");
            check(&mut world, seed);
        }
    });
}

#[test]
#[ignore = "large"]
fn sides_that_have_moved_entirely_heal_by_a_name() {
    figures::check(5, |seed, figures| {
        for first in [100, 180] {
            let mut world = World::new(seed, Network::default());
            surges::start_acquainted(&mut world, 200);
            world.run(SECOND);
            split(&mut world, seed, first);
            surges::renumber(&mut world, &(0..200).collect::<Vec<_>>());
            world.run(5 * SECOND);
            world.heal();
            let cost = must(seed, surges::settle_all(&mut world));
            figures.below(&format!("side of {first}"), cost.time, 10 * SECOND);
            check(&mut world, seed);
        }
    });
}

/// Neither the member nor the others know the address of the other side.
#[test]
#[ignore = "slow"]
fn lone_member_finds_a_moved_cluster_soon() {
    figures::check(9, |seed, figures| {
        let mut world = World::new(seed, Network::default());
        surges::start_acquainted(&mut world, 8);
        world.run(SECOND);
        split(&mut world, seed, 7);
        surges::renumber(&mut world, &(0..8).collect::<Vec<_>>());
        world.heal();
        figures.below("time", must(seed, surges::settle_all(&mut world)).time, 7 * SECOND);
    });
}

/// Most runs need about 128 validations, but three in ten need 32 more. The median of nine seeds
/// would land in that group after one in ten engine changes, and that of 41 after one in 300.
#[test]
#[ignore = "large"]
fn newcomer_proves_few_members_and_gets_all_entries_at_once() {
    figures::check(41, |seed, figures| {
        let mut world = quiet(seed, 300);
        surges::start(&mut world, 1, 1);
        figures.below("time", must(seed, surges::settle_all(&mut world)).time, 150 * MS);
        figures.below("proofs", world.nodes[300].metric("frames_sent_prove"), 160);
        check(&mut world, seed);
    });
}

#[test]
#[ignore = "large"]
fn many_join_while_others_die_with_few_packets() {
    figures::check(5, |seed, figures| {
        let mut world = quiet(seed, 200);
        (160..200).for_each(|node| world.lose_host(node));
        surges::start(&mut world, 300, 3);
        let cost = must(seed, surges::settle_all(&mut world));
        // About 980, including the datagrams that carry each member's version entry.
        figures.below("datagrams a member", cost.datagrams, 1200);
        figures.below("time", cost.time, 10 * SECOND);
        assert_eq!(world.sum("refutations"), 0);
        check(&mut world, seed);
    });
}

#[test]
#[ignore = "large"]
fn sides_that_have_forgotten_each_other_heal_by_a_seed() {
    figures::check(5, |seed, figures| {
        let mut world = World::new(seed, Network::default());
        (world.base.departed_grace, world.base.departed_record) = (SECOND, 60 * SECOND);
        surges::start(&mut world, 300, 1);
        must(seed, surges::settle_all(&mut world));
        split(&mut world, seed, 150);
        world.set(299, "apart", b"2", None);
        world.run(70 * SECOND);
        world.heal();
        figures.below("time", must(seed, surges::settle_all(&mut world)).time, 10 * SECOND);
        assert_eq!(world.sum("members_revived"), 0);
        check(&mut world, seed);
    });
}

/// In the sums, the older deaths would make nearly all ranges differ.
#[test]
#[ignore = "large"]
fn older_deaths_stay_out_of_the_sums_of_a_side() {
    figures::check(5, |seed, figures| {
        let mut world = quiet(seed, 230);
        (200..230).for_each(|node| world.lose_host(node));
        world.run(80 * SECOND);
        split(&mut world, seed, 100);
        world.heal();
        let cost = must(seed, surges::settle_all(&mut world));
        figures.below("bytes in queries", cost.frames["vouch_query"], 60 * 12);
        check(&mut world, seed);
    });
}

#[test]
#[ignore = "large"]
fn sealed_sides_with_small_packets_heal_soon() {
    figures::check(5, |seed, figures| figures.below("time", sealed_sides_heal(seed), 3 * SECOND));
}

#[test]
#[ignore = "large"]
fn newcomers_wait_briefly_for_admission() {
    figures::check(9, |seed, figures| {
        figures.below("time", waiting_newcomers_settle(seed), 2 * SECOND);
    });
}

#[test]
#[ignore = "slow"]
fn many_suspects_without_an_accuser_die_soon() {
    figures::check(9, |seed, figures| figures.below("time", many_suspects_die(seed), 25 * SECOND));
}
