//! Leaders: who leads after a crash, a cut or a restart, and that no two leases overlap.

use std::ops::Range;
use std::time::Duration;

use cluster_gossip::model::event::kind;
use cluster_gossip::{ErrorKind, LeaderOptions};
use gossip_sim::run::{MS, SECOND, at_rest, must, seeds, seeds_in, variable};
use gossip_sim::world::{Latency, Network, Start, World, pool};
use rand::Rng;
use rand::seq::IndexedRandom;

use crate::helpers::{listen, taken};

const NAME: &str = "cron";

fn options(quorum: usize) -> LeaderOptions {
    LeaderOptions::new().quorum(quorum).lease(SECOND)
}

fn check(world: &World) -> Result<(), String> {
    world.violations.first().cloned().map_or(Ok(()), Err)
}

/// A cluster whose members all stand, and its leader.
fn elected(seed: u64, count: usize, options: LeaderOptions) -> (World, usize) {
    let mut world = at_rest(seed, Network::default(), count);
    (0..count).for_each(|node| world.stand(node, NAME, options).unwrap());
    world.run(options.lease + SECOND);
    let leader = the_leader(seed, &world);
    (world, leader)
}

fn the_leader(seed: u64, world: &World) -> usize {
    must(seed, check(world));
    let leaders = world.leaders(NAME);
    assert_eq!(leaders.len(), 1, "seed {seed}: {leaders:?}");
    leaders[0]
}

/// Runs until another node than `former` leads, and returns how long that took.
fn succession(seed: u64, world: &mut World, former: usize) -> Duration {
    let (since, has_other) = (world.now, |w: &World| w.leaders(NAME).iter().any(|n| *n != former));
    assert!(world.run_until(30 * SECOND, MS, has_other), "seed {seed}: nobody leads");
    must(seed, check(world));
    world.now.since(since)
}

/// Starts a candidate whose seeds are the running members.
fn newcomer(world: &mut World, options: LeaderOptions) -> usize {
    let node = world.start(&format!("n{}", world.nodes.len()), &world.members(), |_| ());
    world.stand(node, NAME, options).unwrap();
    node
}

#[test]
fn lost_leader_is_replaced_right_after_its_lease() {
    let faults: [fn(&mut World, usize); 4] = [
        World::kill,
        World::lose_host,
        |world, node| world.partition(&[node]),
        |world, node| world.pause(node, 10 * SECOND),
    ];
    for (seed, fault) in seeds(5).into_iter().flat_map(|seed| faults.map(|fault| (seed, fault))) {
        let (mut world, leader) = elected(seed, 5, options(3));
        world.run(MS * 67 * seed as u32);
        fault(&mut world, leader);
        assert!(succession(seed, &mut world, leader) <= SECOND + 100 * MS, "seed {seed}");
        let next = the_leader(seed, &world);
        world.heal();
        world.run(20 * SECOND);
        assert_eq!(the_leader(seed, &world), next, "seed {seed}");
        for node in world.members() {
            let named = world.nodes[node].store.leader(world.now, NAME).unwrap().unwrap();
            assert_eq!(named.id(), world.nodes[next].id, "seed {seed}");
        }
    }
}

#[test]
fn resigning_leader_is_replaced_within_a_few_round_trips() {
    for (seed, quorum) in seeds(6).into_iter().zip([0, 3].into_iter().cycle()) {
        let (mut world, leader) = elected(seed, 5, options(quorum));
        world.resign(leader, NAME);
        assert!(succession(seed, &mut world, leader) <= 10 * MS, "seed {seed}");
        world.run(SECOND);
        let next = the_leader(seed, &world);
        world.leave(next);
        assert!(succession(seed, &mut world, next) <= 10 * MS, "seed {seed}");
    }
}

#[test]
fn leader_stays_while_the_others_restart_a_lease_apart() {
    for (seed, quorum) in seeds(8).into_iter().zip([0, 2, 2, 3].into_iter().cycle()) {
        let count = (2 * quorum).max(4) - 1;
        let (mut world, leader) = elected(seed, count, options(quorum));
        for _ in 0..3 * count {
            let oldest = world.members().into_iter().find(|node| *node != leader).unwrap();
            if seed % 8 < 4 {
                world.kill(oldest)
            } else {
                world.leave(oldest)
            }
            newcomer(&mut world, options(quorum));
            world.run(SECOND);
        }
        assert_eq!(
            (the_leader(seed, &world), world.sum("terms_begun")),
            (leader, 1),
            "seed {seed}"
        );
    }
}

/// The cases of a static quorum: the side with enough candidates leads, and only that.
#[test]
fn only_a_side_with_a_quorum_leads() {
    let cases: [(usize, usize, [u8; 5], Option<u8>); 4] = [
        (3, 2, [0, 0, 1, 0, 0], Some(0)),
        (3, 2, [0, 1, 2, 0, 0], None),
        (5, 3, [0, 0, 1, 1, 1], Some(1)),
        (5, 3, [0, 0, 1, 1, 2], None),
    ];
    for (seed, (count, quorum, sides, winner)) in seeds(8).into_iter().zip(cases.iter().cycle()) {
        let (mut world, _) = elected(seed, *count, options(*quorum));
        // Members that are no candidates do not count.
        (0..3).for_each(|n| _ = world.start(&format!("other{n}"), &[0], |_| ()));
        world.run(SECOND);
        (0..*count).for_each(|node| world.cuts.put(node, sides[node]));
        world.run(40 * SECOND);
        must(seed, check(&world));
        let led: Vec<u8> = world.leaders(NAME).iter().map(|node| sides[*node]).collect();
        assert_eq!(led, Vec::from_iter(*winner), "seed {seed}");
    }
}

#[test]
fn too_many_candidates_get_a_warning_and_need_a_majority() {
    for seed in seeds(4) {
        let mut world = at_rest(seed, Network::default(), 7);
        let warnings = listen(&world, 0, kind::WARNING);
        let short = options(2).lease(500 * MS);
        (0..4).for_each(|node| world.stand(node, NAME, short).unwrap());
        world.run(2 * SECOND);
        let text = taken(&world, &warnings).pop().and_then(|event| event.text).unwrap();
        assert!(text.contains("4 candidates") && text.contains("a quorum of 3"), "{text}");
        let leader = the_leader(seed, &world);
        // The other members relay probes, so that the two pairs stay alive for each other.
        for (a, b) in [(0, 2), (0, 3), (1, 2), (1, 3)] {
            world.cuts.one_way((leader + a) % 4, (leader + b) % 4);
            world.cuts.one_way((leader + b) % 4, (leader + a) % 4);
        }
        world.run(3 * SECOND);
        must(seed, check(&world));
        assert!(world.leaders(NAME).is_empty(), "seed {seed}");
    }
}

#[test]
fn without_a_quorum_each_side_has_a_leader_and_the_higher_term_stays() {
    for seed in seeds(4) {
        let (mut world, leader) = elected(seed, 4, options(0));
        world.partition(&[leader]);
        succession(seed, &mut world, leader);
        world.run(SECOND);
        let others: Vec<usize> = world.leaders(NAME).into_iter().filter(|n| *n != leader).collect();
        assert_eq!((world.leaders(NAME).len(), others.len()), (2, 1), "seed {seed}");
        world.heal();
        world.run(20 * SECOND);
        assert_eq!(the_leader(seed, &world), others[0], "seed {seed}");
        world.pause(others[0], 30 * SECOND);
        succession(seed, &mut world, others[0]);
        let next = the_leader(seed, &world);
        world.run(40 * SECOND);
        assert_eq!(the_leader(seed, &world), next, "seed {seed}");
    }
}

#[test]
fn candidate_with_other_options_is_refused_and_changes_nothing() {
    let (mut world, leader) = elected(0, 3, options(2));
    let late = newcomer(&mut world, options(1));
    world.run(5 * SECOND);
    let error = world.nodes[late].seats[0].0.leads(|| world.now).unwrap_err();
    assert!(error.message().contains("quorum 2 and a lease of 1s"), "{error}");
    let again = world.stand(late, NAME, options(2).lease(2 * SECOND)).unwrap_err();
    assert_eq!((error.kind(), again.kind()), (ErrorKind::BadSetting, ErrorKind::BadSetting));
    assert_eq!(world.nodes[0].store.candidates(world.now, NAME).len(), 3);
    assert_eq!((the_leader(0, &world), world.sum("terms_begun")), (leader, 1));
}

#[test]
fn candidates_that_differ_and_start_at_once_elect_nobody() {
    let mut world = at_rest(0, Network::default(), 2);
    world.stand(0, NAME, options(0)).unwrap();
    world.stand(1, NAME, options(1)).unwrap();
    world.run(5 * SECOND);
    assert_eq!(world.sum("terms_begun"), 0);
    world.resign(0, NAME);
    succession(0, &mut world, 0);
}

#[test]
fn banned_leader_ends_and_keeps_its_promise() {
    for seed in seeds(3) {
        let (mut world, leader) = elected(seed, 3, options(2));
        let id = world.nodes[leader].id.clone();
        world.call((leader + 1) % 3, |engine, now| engine.ban(now, &id)).unwrap();
        world.run(50 * MS);
        assert!(world.leaders(NAME).is_empty(), "seed {seed}");
        succession(seed, &mut world, leader);
    }
}

#[test]
fn leader_of_five_has_under_a_kilobyte_a_second_and_others_none() {
    let bytes = |world: &World, node: usize| {
        ["datagram_bytes_sent", "datagram_bytes_received"].map(|m| world.nodes[node].metric(m))
    };
    let (mut world, leader) = elected(0, 5, LeaderOptions::new().quorum(3));
    let other = world.start("other", &[0], |_| ());
    world.run(10 * SECOND);
    let before: u64 = bytes(&world, leader).iter().sum();
    world.run(60 * SECOND);
    let rate = (bytes(&world, leader).iter().sum::<u64>() - before) / 60;
    assert!((300..1000).contains(&rate), "{rate} B/s");
    assert_eq!(world.nodes[other].metric("frames_received_lease"), 0);
}

/// Candidates with clocks that differ, of which at most 2Q-1 run at once.
struct Run {
    world: World,
    options: LeaderOptions,
}

impl Run {
    fn spawn(&mut self, id: Option<String>, seeds: &[usize], side: u8) {
        let world = &mut self.world;
        let seeds = seeds.iter().map(|node| world.nodes[*node].address.to_string()).collect();
        let back_ms = world.rng.random_range(0..self.options.lease.as_millis() as u64 / 2);
        let id = id.unwrap_or_else(|| format!("m{}", world.nodes.len()));
        world.cuts.put(world.nodes.len(), side);
        let node = world.spawn(Start { id, seeds, back_ms, address: None }, |_| ());
        world.nodes[node].clock_rate = world.rng.random_range(0.995..1.005);
        world.stand(node, NAME, self.options).expect("a new node may stand");
    }

    /// Draws one fault, mostly for the leader, or ends the cuts.
    fn disturb(&mut self) {
        let (world, lease) = (&mut self.world, self.options.lease);
        let all = world.members();
        let any = *all.choose(&mut world.rng).expect("each ended member is replaced");
        let leader = world.leaders(NAME).pop().filter(|_| world.rng.random_bool(0.5));
        let node = leader.unwrap_or(any);
        let side: Vec<usize> = all.iter().copied().filter(|_| world.rng.random_bool(0.4)).collect();
        match world.rng.random_range(0..14) {
            0 => world.partition(&side),
            1 => world.partition(&[node]),
            2 => side.iter().for_each(|to| world.cuts.one_way(node, *to)),
            3 => side.iter().for_each(|from| world.cuts.one_way(*from, node)),
            4 | 5 => [(node, any), (any, node)].iter().for_each(|w| world.cuts.one_way(w.0, w.1)),
            6 | 7 => world.heal(),
            8 => {
                let time = lease.mul_f64(world.rng.random_range(0.1..3.0));
                world.pause(node, time);
            }
            _ if world.is_paused(node) => {}
            9 | 10 => {
                world.resign(node, NAME);
                world.stand(node, NAME, self.options).expect("it has resigned");
            }
            fault => {
                let id = (fault == 11).then(|| world.nodes[node].id.clone());
                if fault == 12 {
                    world.lose_host(node)
                } else {
                    world.kill(node)
                }
                let (seeds, side) = (world.members(), world.cuts.side(any));
                self.spawn(id, &seeds, side);
            }
        }
    }
}

/// Returns the number of terms.
fn under_random_faults(seed: u64) -> Result<u64, String> {
    let mut world = World::new(seed, Network::default());
    let lease = MS * world.rng.random_range(500..1500);
    let quorum = [2, 2, 3, 1, 2, 3, 4][seed as usize % 7];
    let mut run = Run { world, options: options(quorum).lease(lease) };
    (0..2 * quorum - 1).for_each(|node| run.spawn(None, &[0][..node.min(1)], 0));
    run.world.run(lease);
    // A slow network lets faults fall into rounds.
    let latency = Latency::exponential(MS, lease / run.world.rng.random_range(6..100));
    let (loss, duplicate, reorder, reorder_by) = (0.05, 0.05, 0.1, 2 * lease);
    run.world.net = Network { latency, loss, duplicate, reorder, reorder_by, ..Network::default() };
    for _ in 0..20 {
        let longest = *[0.1, 0.5, 3.0].choose(&mut run.world.rng).expect("three");
        let time = lease.mul_f64(run.world.rng.random_range(0.0..longest));
        run.world.run(time);
        run.disturb();
    }
    let world = &mut run.world;
    (world.net, _) = (Network::default(), world.heal());
    // Newcomers whose seeds have all ended are a cluster of their own.
    world.start("bridge", &world.members(), |_| ());
    let is_led = world.run_until(60 * SECOND, 100 * MS, |w| !w.leaders(NAME).is_empty());
    check(world)?;
    is_led.then_some(world.leases.terms).ok_or_else(|| "nobody leads after the faults".to_owned())
}

fn random_faults(seeds: Range<u64>) {
    let end = variable("SIM_SEEDS").map_or(seeds.end, |count| seeds.start + count);
    let seeds = seeds_in(seeds.start..end);
    let outcome = pool::seeds(seeds.start, seeds.end - seeds.start, 8, None, under_random_faults);
    outcome.failures.iter().for_each(|failure| println!("seed {}: {}", failure.seed, failure.why));
    assert!(outcome.failures.is_empty(), "SIM_SEED repeats one of the seeds above");
    let (runs, terms) =
        (outcome.done.len() as u64, outcome.done.iter().map(|(_, n)| n).sum::<u64>());
    println!("{runs} runs, {terms} terms");
    assert!(runs == 1 || terms > 2 * runs, "the faults end too few terms");
}

#[test]
fn no_two_leases_overlap_under_random_faults() {
    random_faults(0..300);
}

#[test]
#[ignore = "slow"]
fn no_two_leases_overlap_at_further_seeds() {
    random_faults(300..10_000);
}
