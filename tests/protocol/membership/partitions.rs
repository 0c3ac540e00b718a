//! Partitions heal, and bring back nothing that has ended meanwhile.

use cluster_gossip::error::Status;
use cluster_gossip::model::MemberStatus;
use gossip_sim::checks::{self, bans};
use gossip_sim::run::{MS, SECOND, all_hold, at_rest, cluster, converge, must, seeds, status};
use gossip_sim::world::{Network, Start, World};
use rand::RngExt;

use crate::helpers::{settled, until_all_hold, until_dead, writes};

#[test]
fn returning_dead_member_is_synced_within_a_second() {
    for seed in seeds(8) {
        let mut world = at_rest(seed, Network::default(), 50);
        world.set(7, "k", b"before", None);
        world.run(SECOND);
        let back = world.now + 40 * SECOND;
        world.pause(7, 40 * SECOND);
        until_dead(&mut world, seed, "m7");
        world.set(3, "k", b"meanwhile", None);
        let rest = back.since(world.now);
        world.run(rest);
        let done = world.run_until(SECOND, 10 * MS, |w| {
            w.converged() && all_hold(w, "m7", MemberStatus::Alive)
        });
        let why = checks::difference(&world).unwrap_or_default();
        assert!(done, "seed {seed}: not whole a second after its return: {why}");
        must(seed, checks::order(&mut world));
    }
}

/// Number of pairs on the same side of a partition in which a member does not know the other as
/// alive.
fn false_deaths_within(world: &World, side: &[usize]) -> usize {
    let of_side = |n: usize| side.contains(&n);
    let wrong = |at: usize, of: usize| {
        let held = status(world, at, &world.nodes[of].id);
        matches!(held, Some(MemberStatus::Dead | MemberStatus::Suspect) | None)
    };
    let all = 0..world.nodes.len();
    all.clone()
        .flat_map(|a| all.clone().map(move |b| (a, b)))
        .filter(|(a, b)| of_side(*a) == of_side(*b) && wrong(*a, *b))
        .count()
}

#[test]
fn partition_of_any_length_heals() {
    // Shorter than a suspicion, about as long, longer than the grace, and longer than records are
    // kept.
    for length in [2, 8, 30, 90] {
        for seed in seeds(3) {
            let mut world = World::new(seed, Network::default());
            for i in 0..20 {
                let seeds: Vec<usize> = if i == 0 { vec![] } else { vec![0] };
                world.start(&format!("m{i}"), &seeds, |s| {
                    s.departed_grace = 15 * SECOND;
                    s.departed_record = 60 * SECOND;
                });
            }
            assert!(world.run_until(60 * SECOND, 100 * MS, World::converged), "seed {seed}");
            let side: Vec<usize> = (10..20).collect();
            world.partition(&side);
            world.run(SECOND);
            world.set(2, "k", b"on one side", None);
            world.set(12, "k", b"on the other", None);
            world.run(length * SECOND);
            let false_before = false_deaths_within(&world, &side);
            world.heal();
            let done = world.run_until(120 * SECOND, 100 * MS, World::converged);
            let why = checks::difference(&world).unwrap_or_default();
            assert!(done, "seed {seed}, partition of {length} s: {why}");
            // No member on this side may declare another one dead, neither during the partition nor
            // because of claims from the other side.
            assert_eq!(
                (false_before, false_deaths_within(&world, &side)),
                (0, 0),
                "seed {seed}, {length} s"
            );
            must(seed, checks::order(&mut world));
        }
    }
}

#[test]
fn pair_split_briefly_reconnects_soon() {
    for seed in seeds(12) {
        let mut world = at_rest(seed, Network::default(), 2);
        world.partition(&[0]);
        let apart = |w: &World| {
            all_hold(w, "m0", MemberStatus::Dead) && all_hold(w, "m1", MemberStatus::Dead)
        };
        assert!(world.run_until(20 * SECOND, 10 * MS, apart), "seed {seed}");
        world.run(SECOND);
        world.heal();
        // Members contact each other 1, 3, 7 and 15 s after the death.
        let whole = |w: &World| w.converged() && all_hold(w, "m0", MemberStatus::Alive);
        assert!(
            world.run_until(4 * SECOND, 10 * MS, whole),
            "seed {seed}: not healed 4 s after the partition"
        );
        must(seed, checks::order(&mut world));
    }
}

#[test]
fn member_away_for_long_revives_no_departed() {
    for seed in seeds(4) {
        let mut world = World::new(seed, Network::default());
        for i in 0..8 {
            let seeds: Vec<usize> = if i == 0 { vec![] } else { vec![0] };
            world.start(&format!("m{i}"), &seeds, |s| {
                s.departed_grace = 15 * SECOND;
                s.departed_record = 60 * SECOND;
            });
        }
        assert!(world.run_until(20 * SECOND, 100 * MS, World::converged), "seed {seed}");
        world.set(5, "k", b"mine", None);
        world.set(3, "k", b"of one that dies", None);
        world.run(2 * SECOND);
        world.pause(5, 300 * SECOND);
        world.run(40 * SECOND);
        world.kill(3);
        world.run(258 * SECOND);
        for _ in 0..400 {
            world.run(100 * MS);
            let back = world
                .members()
                .iter()
                .find(|n| **n != 5 && status(&world, **n, "m3").is_some())
                .copied();
            assert_eq!(back, None, "seed {seed}: m3 is back");
        }
        assert!(world.run_until(20 * SECOND, 100 * MS, World::converged), "seed {seed}");
        assert_eq!(
            world.nodes[0].store.get(world.now, Some("m5"), "k", false).len(),
            1,
            "seed {seed}"
        );
        must(seed, checks::order(&mut world));
    }
}

#[test]
fn forgotten_member_stays_away_until_it_returns() {
    for seed in seeds(6) {
        let mut world = at_rest(seed, Network::default(), 4);
        world.invariants = true;
        world.set(2, "k", b"v", None);
        world.run(SECOND);
        let forget = |world: &mut World| world.call(0, |engine, now| engine.forget(now, "m2"));
        assert_eq!(forget(&mut world).unwrap_err().status(), Status::InvalidArgument);
        world.partition(&[2]);
        until_all_hold(&mut world, seed, "m2", MemberStatus::Dead);
        let has_entry = |w: &World| w.nodes[0].store.get_of(w.now, "m2", "k", true).is_some();
        assert!(has_entry(&world), "seed {seed}");
        forget(&mut world).unwrap();
        let before = world.traffic.datagrams;
        world.run(10 * SECOND);
        assert!(world.traffic.datagrams - before < 500, "seed {seed}: the others keep sending it");
        assert!(!has_entry(&world) && status(&world, 0, "m2").is_none(), "seed {seed}");
        assert_eq!(status(&world, 1, "m2"), Some(MemberStatus::Dead), "seed {seed}");
        world.heal();
        converge(&mut world, seed, 60 * SECOND);
        assert!(has_entry(&world) && world.violations.is_empty(), "seed {seed}");
    }
}

/// A member that was cut off for a moment still lists members that have left meanwhile. The others
/// must remember the departures for longer, however short `departed_record` is.
#[test]
fn left_member_is_not_revived_after_short_partition() {
    for seed in seeds(8) {
        for length in [3, 5, 8, 20] {
            let mut world = World::new(seed, Network::default());
            (world.base.departed_grace, world.base.departed_record) = (SECOND, SECOND);
            cluster(&mut world, 12);
            converge(&mut world, seed, 20 * SECOND);
            must(seed, checks::order(&mut world));
            world.partition(&[11]);
            (3..6).for_each(|n| world.leave(n));
            world.run(length * SECOND);
            world.heal();
            for _ in 0..60 {
                world.run(SECOND);
                must(seed, checks::order(&mut world)); // reports members that come back
            }
            converge(&mut world, seed, 60 * SECOND);
        }
    }
}

/// While members were cut off for longer than departures are remembered, both sides have deleted
/// keys, lifted bans and lost members. None of that may come back.
#[test]
fn members_cut_off_for_very_long_bring_nothing_back() {
    for seed in seeds(6) {
        for side in [&[7][..], &[6, 7]] {
            let mut world = World::new(seed, Network::default());
            (world.base.departed_grace, world.base.departed_record) = (SECOND, SECOND);
            (world.base.suspicion_stalled, world.base.tombstone_grace) = (3 * SECOND, SECOND);
            cluster(&mut world, 8);
            (0..8).for_each(|n| _ = world.set(n, "deleted", b"v", None));
            if side.len() == 1 {
                bans::ban(&mut world, 7, "m1");
                let stands = [bans::Ban { id: "m1".into(), by: "m7".into() }];
                must(seed, bans::until(&mut world, &stands));
            }
            world.partition(side);
            world.run(20 * SECOND);
            bans::unban(&mut world, 0, "m1");
            (0..8).for_each(|n| _ = world.delete(n, "deleted"));
            world.leave(2);
            world.kill(3);
            world.run(100 * SECOND);
            must(seed, checks::order(&mut world));
            world.heal();
            for _ in 0..90 {
                world.run(SECOND);
                must(seed, checks::order(&mut world)); // reports what comes back
                assert_eq!(bans::at(&world.nodes[0]), [], "seed {seed}, {side:?}");
            }
            converge(&mut world, seed, 60 * SECOND);
            must(seed, bans::check(&world, Some(&[])));
        }
    }
}

/// The smaller side of a partition reports it, and the other side does not.
#[test]
fn minority_reports_that_it_is_cut_off() {
    let mut world = at_rest(1, Network::default(), 10);
    world.partition(&[0, 1, 2]);
    world.run(20 * SECOND);
    let isolated =
        |w: &World| (0..10).filter(|n| w.nodes[*n].metric("isolated") == 1).collect::<Vec<_>>();
    assert_eq!(isolated(&world), [0, 1, 2]);
    world.heal();
    converge(&mut world, 1, 120 * SECOND);
    world.run(2 * SECOND);
    assert!(isolated(&world).is_empty());
}

/// With default settings, members keep tombstones for an hour and the state of departed members for
/// ten minutes. When the partition ends, each side has forgotten the other one and its own deletes.
#[test]
fn partition_of_an_hour_with_deletes_heals() {
    for seed in seeds(2) {
        let mut world = World::new(seed, Network { loss: 0.01, ..Network::default() });
        // All members have the same two seeds, one on each side.
        for i in 0..20 {
            let seeds = vec!["10.0.0.0:4000".to_owned(), "10.0.0.10:4000".to_owned()];
            world.spawn(Start { id: format!("m{i}"), seeds, ..Start::default() }, |_| ());
        }
        for n in 0..20 {
            for k in 0..10 {
                world.set(n, &format!("k{k}"), &[1; 100], None);
            }
        }
        converge(&mut world, seed, 60 * SECOND);
        let side: Vec<usize> = (0..10).collect();
        world.partition(&side);
        for minute in 0..62 {
            if minute < 20 {
                for n in 0..20 {
                    // Delete early, so that all tombstones are collected before the partition ends.
                    if minute % 2 == 0 && minute < 10 {
                        world.delete(n, &format!("k{}", minute / 2));
                    }
                    world.set(n, &format!("late{}", minute % 3), &[minute; 50], None);
                }
            }
            world.run(60 * SECOND);
            must(seed, checks::order(&mut world));
        }
        for n in 0..20 {
            world.delete(n, "late0");
        }
        world.run(SECOND);
        world.heal();
        converge(&mut world, seed, 120 * SECOND);
        settled(&mut world, seed);
        assert!(
            world.nodes.iter().all(|n| n.store.get(world.now, None, "k0", true).is_empty()),
            "seed {seed}"
        );
    }
}

/// Members contact each other again after any partition, although each side has declared the other
/// one dead.
#[test]
fn quiet_islands_merge() {
    for seed in seeds(16) {
        let mut world = at_rest(seed, Network::default(), 16);
        for _ in 0..3 {
            let side: Vec<usize> = (0..16).filter(|_| world.rng.random_bool(0.5)).collect();
            world.partition(&side);
            let pause = SECOND * world.rng.random_range(5..40);
            writes(&mut world, 20, 10 * MS);
            world.run(pause);
        }
        world.heal();
        converge(&mut world, seed, 90 * SECOND);
    }
}

/// Two halves have declared each other dead and forgotten each other. Only the DNS name of the
/// seeds connects them.
#[test]
fn split_heals_through_seed_name_alone() {
    for seed in seeds(4) {
        let mut world = World::new(seed, Network::default());
        world.dns.set("seeds.test", vec!["10.0.0.0:4000".parse().expect("an address")]);
        for i in 0..12 {
            let seeds = vec!["seeds.test:4000".to_owned()];
            world.spawn(Start { id: format!("m{i}"), seeds, ..Start::default() }, |s| {
                s.departed_grace = 20 * SECOND;
                s.departed_record = 20 * SECOND;
            });
        }
        converge(&mut world, seed, 60 * SECOND);
        world.partition(&[0, 1, 2, 3, 4, 5]);
        // The old seed never returns. The name changes to one member of each side.
        world.run(120 * SECOND);
        world.lose_host(0);
        world.run(120 * SECOND);
        let new = [2, 8].map(|n| world.nodes[n].address).to_vec();
        world.dns.set("seeds.test", new);
        world.heal();
        converge(&mut world, seed, 120 * SECOND);
    }
}
