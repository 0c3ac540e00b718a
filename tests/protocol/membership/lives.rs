//! Several lives of one id, and members that return with a large state.

use std::time::Duration;

use cluster_gossip::model::{LifeId, MemberStatus, NodeState};
use cluster_gossip::wire::frame::{Frame, Record};
use cluster_gossip::wire::segment::SegmentHead;
use gossip_sim::checks::{self, membership};
use gossip_sim::faults::forge::{Forger, raw, record_of, segment};
use gossip_sim::run::{MS, SECOND, all_hold, at_rest, cluster, converge, must, seeds, status};
use gossip_sim::world::{Network, Start, World};
use rand::RngExt;

use crate::helpers::{deployment, forgotten, known_record, new_address, settled, tell, until_dead};

const MICROSECOND: Duration = Duration::from_micros(1);

/// Maximum number of entries that one step of an engine may change.
const PIECE: usize = 1024;

#[test]
fn restart_replaces_former_life_at_any_clock() {
    let mut world = World::new(9, Network::default());
    cluster(&mut world, 5);
    world.run(5 * SECOND);
    let first = world.start("again", &[0], |_| ());
    world.set(first, "k", b"first life", None);
    converge(&mut world, 9, 20 * SECOND);
    let generation = world.nodes[0].store.members.by_id("again").unwrap().life.generation;
    world.kill(first);
    let seeds = vec![world.nodes[1].address.to_string()];
    let start = Start { id: "again".into(), seeds, back_ms: 3_600_000, ..Start::default() };
    let second = world.spawn(start, |_| ());
    world.set(second, "k", b"second life", None);
    converge(&mut world, 9, 20 * SECOND);
    assert!(world.nodes[0].store.members.by_id("again").unwrap().life.generation > generation);
    assert!(world.nodes[0].store.entry("k", world.nodes[first].nonce).is_none());
    must(9, checks::order(&mut world));
}

#[test]
fn new_member_at_dead_address_ends_grace() {
    let mut world = at_rest(1, Network::default(), 5);
    let address = world.nodes[3].address;
    world.set(3, "k", b"v", None);
    world.kill(3);
    until_dead(&mut world, 1, "m3");
    assert_eq!(world.nodes[1].store.get(world.now, Some("m3"), "k", true).len(), 1);
    let start = gossip_sim::world::Start {
        id: "other".into(),
        address: Some(address),
        seeds: vec![world.nodes[0].address.to_string()],
        back_ms: 0,
    };
    world.spawn(start, |_| ());
    world.run(3 * SECOND);
    assert!(world.members().iter().all(|n| status(&world, *n, "m3").is_none()));
    assert!(all_hold(&world, "other", MemberStatus::Alive));
}

/// The member starts a new log then. Its deleted and collected entries must stay deleted, even if
/// old segments still arrive.
#[test]
fn raised_generation_keeps_tombstones_collected() {
    let mut world = World::new(1, Network::default());
    world.base.tombstone_grace = SECOND;
    gossip_sim::run::cluster(&mut world, 5);
    let goes = world.set(0, "goes", b"old", None).unwrap();
    world.set(0, "stays", b"s", None);
    converge(&mut world, 1, 10 * SECOND);
    world.delete(0, "goes");
    converge(&mut world, 1, 10 * SECOND);
    world.run(5 * SECOND);
    assert!(world.nodes[0].metric("tombstone_collections") > 0, "the floor did not rise");
    let record = known_record(&world, 1, "m0");
    let generation = record.generation + 5;
    tell(
        &mut world,
        2,
        0,
        &Record { generation, nonce: LifeId(4711), status: MemberStatus::Dead, ..record.clone() },
    );
    let raised =
        |w: &World| w.nodes[1].store.members.by_id("m0").unwrap().life.generation > generation;
    assert!(world.run_until(10 * SECOND, MS / 10, raised), "the generation was not raised");
    // A member that missed the delete would send this segment. It arrives before anything of the
    // new log.
    let owner = record.nonce;
    let head = SegmentHead { owner, reset: false, floor: 0, from: 0, to: goes, end: 0 };
    let late = [segment(head, &[(goes, "goes", b"old")])];
    for to in 1..5 {
        Forger::member(&world, 3).send(&mut world, to, &late);
    }
    world.run(10 * SECOND);
    assert!(world.converged(), "{:?}", checks::difference(&world));
    assert!(
        (0..5).all(|n| world.nodes[n].store.get(world.now, Some("m0"), "goes", true).is_empty())
    );
    must(1, checks::order(&mut world));
}

/// A stopped process wakes up and finds that a later process has its id. That one counts as dead
/// only because it is stopped now.
#[test]
fn mutually_dead_lives_leave_one_alive() {
    for seed in seeds(8) {
        let mut world = at_rest(seed, Network::default(), 8);
        world.pause(4, 60 * SECOND);
        world.run(5 * SECOND);
        let seeds = vec![world.nodes[1].address.to_string()];
        let twin = world.spawn(Start { id: "m4".into(), seeds, ..Start::default() }, |_| ());
        world.run(5 * SECOND);
        let pause = SECOND * world.rng.random_range(40..70);
        world.pause(twin, pause);
        world.run(90 * SECOND);
        must(seed, checks::order(&mut world));
        let running: Vec<usize> =
            [4, twin].into_iter().filter(|n| world.nodes[*n].takes_part()).collect();
        assert_eq!(running.len(), 1, "seed {seed}: one of the two takes part");
        world.set(running[0], "k", b"v", None);
        assert!(world.run_until(30 * SECOND, 100 * MS, World::converged), "seed {seed}");
        must(seed, checks::order(&mut world));
    }
}

/// While a member was cut off, another process with its id came and went. The seed knows a later
/// life, and must send its record, which is larger than the `JOIN`.
#[test]
fn member_returns_after_later_life_has_ended() {
    for moves in [false, true] {
        let mut world = forgotten(2, 3);
        let later = world.start("m2", &[0], |_| ());
        world.run(5 * SECOND);
        world.kill(later);
        world.run(30 * SECOND);
        if moves {
            world.move_to(2, new_address(2));
        }
        world.heal();
        converge(&mut world, 2, 300 * SECOND);
    }
}

/// While m0 is partitioned, another process takes its ID and crashes. m0 then raises its
/// generation, which it must confirm. It has no seed, so it sends a `JOIN` only if m1 challenges
/// it.
#[test]
fn seedless_member_returns_with_raised_generation() {
    for moves in [true, false] {
        for seed in seeds(4) {
            let mut world = deployment(seed);
            world.start("m0", &[], |_| ());
            world.start("m1", &[0], |_| ());
            converge(&mut world, seed, 20 * SECOND);
            world.partition(&[0]);
            world.run(10 * SECOND);
            let later = world.start("m0", &[1], |_| ());
            let listed = |w: &World| w.nodes[1].store.members.by_id("m0").map(|m| m.life.nonce);
            world.run(5 * SECOND);
            assert_eq!(listed(&world), Some(world.nodes[later].nonce), "seed {seed}");
            world.kill(later);
            let is_dead = |w: &World| status(w, 1, "m0") == Some(MemberStatus::Dead);
            assert!(world.run_until(60 * SECOND, 100 * MS, is_dead), "seed {seed}");
            if moves {
                world.move_to(0, new_address(0));
            }
            world.heal();
            let has_contact = |w: &World| status(w, 0, "m1") == Some(MemberStatus::Alive);
            assert!(world.run_until(300 * SECOND, MS, has_contact), "seed {seed}");
            // A few round trips must suffice. Given seconds, m0 would eventually send a packet
            // whose reply budget happens to fit the challenge.
            world.run(100 * MS);
            assert_eq!(listed(&world), Some(world.nodes[0].nonce), "seed {seed}");
            converge(&mut world, seed, 300 * SECOND);
        }
    }
}

/// A member was cut off and forgotten, and a later process has its id. Both meet only through the
/// seed.
#[test]
fn former_life_stops_after_contact_with_seed() {
    for record in [2, 24 * 3600] {
        let mut world = World::new(6, Network::default());
        (world.base.departed_grace, world.base.departed_record) = (SECOND, record * SECOND);
        cluster(&mut world, 2);
        converge(&mut world, 6, 20 * SECOND);
        world.partition(&[1]);
        world.run(120 * SECOND);
        let later = world.start("m1", &[0], |_| ());
        world.run(120 * SECOND);
        world.heal();
        let stopped = |w: &World| w.nodes[1].store.state() == NodeState::Failed;
        assert!(world.run_until(120 * SECOND, 100 * MS, stopped), "the former life goes on");
        assert_eq!(world.nodes[later].store.state(), NodeState::Joined);
    }
}

/// Keys `k0` to `k4999` of a member.
fn keys() -> impl Iterator<Item = String> {
    (0..5000).map(|i| format!("k{i}"))
}

/// Starts three members that forget a departed one after 10 s. The last one has 5,000 keys, and is
/// cut off.
fn large_state_cut_off() -> World {
    let mut world = World::new(1, Network::default());
    world.base.departed_grace = 10 * SECOND;
    cluster(&mut world, 3);
    keys().for_each(|key| _ = world.set(2, &key, b"v", None));
    converge(&mut world, 1, 20 * SECOND);
    must(1, checks::order(&mut world));
    world.partition(&[2]);
    world
}

/// A large state must not appear or disappear in one step, because no packet and no host is served
/// meanwhile.
#[test]
fn large_state_leaves_and_returns_in_pieces() {
    let mut world = large_state_cut_off();
    let nonce = world.nodes[2].nonce;
    let view = |w: &World| w.nodes[0].store.members.get(nonce);
    let dead = |w: &World| view(w).is_some_and(|m| m.status == MemberStatus::Dead);
    assert!(world.run_until(20 * SECOND, 100 * MS, dead));
    world.run(9 * SECOND);
    assert!(world.run_until(3 * SECOND, MICROSECOND, |w| view(w).is_none()));
    let stored =
        |w: &World| keys().filter(|key| w.nodes[0].store.entry(key, nonce).is_some()).count();
    let seen = |w: &World| w.nodes[0].store.get_prefix(w.now, None, "k", true).len();
    assert_eq!(seen(&world), 0, "a removed member is read");
    assert!(stored(&world) >= 5000 - 2 * PIECE, "{} are left after a step", stored(&world));
    world.run(MS);
    assert_eq!(stored(&world), 0);

    world.heal();
    assert!(world.run_until(60 * SECOND, MICROSECOND, |w| view(w).is_some()));
    let begins = |w: &World| w.nodes[0].store.get_of(w.now, "m2", "k0", true).is_some();
    assert!(world.run_until(10 * SECOND, MICROSECOND, begins));
    assert!(seen(&world) <= 2 * PIECE, "{} have appeared in a step", seen(&world));
    converge(&mut world, 1, 10 * SECOND);
    must(1, checks::order(&mut world));
    must(1, checks::at_rest(&mut world, &[0, 1, 2]));
}

/// A member that returns at once must wait until its old entries are removed in pieces.
#[test]
fn member_returning_at_once_is_removed_in_pieces() {
    let mut world = large_state_cut_off();
    let nonce = world.nodes[2].nonce;
    let is_removed = |w: &World| w.nodes[0].store.members.get(nonce).is_none();
    assert!(
        world.run_until(20 * SECOND, 100 * MS, |w| status(w, 0, "m2") == Some(MemberStatus::Dead))
    );
    world.run(9 * SECOND);
    assert!(world.run_until(3 * SECOND, MICROSECOND, is_removed));
    let record = Record { incarnation: 9, ..record_of(&world, 2) };
    Forger::member(&world, 1).send(&mut world, 0, &[raw(&Frame::Members(vec![record]))]);
    let stored = keys().filter(|key| world.nodes[0].store.entry(key, nonce).is_some()).count();
    assert!(stored >= 5000 - 3 * PIECE, "{stored} are left after a step");
    world.heal();
    converge(&mut world, 1, 60 * SECOND);
    must(1, checks::order(&mut world));
    must(1, checks::at_rest(&mut world, &[0, 1, 2]));
}

/// The same holds for a raised generation, which every entry names.
#[test]
fn raised_generation_reaches_large_state_in_pieces() {
    let mut world = large_state_cut_off();
    world.run(SECOND);
    let later = world.start("m2", &[0], |_| ());
    world.run(5 * SECOND);
    world.leave(later);
    world.run(30 * SECOND);
    let generation = world.nodes[2].store.members.by_id("m2").expect("itself").life.generation;
    world.heal();
    let raised = |w: &World, at: usize| {
        let entries = w.nodes[at].store.get_prefix(w.now, Some("m2"), "k", true);
        entries.iter().filter(|v| v.entry.head().life.generation > generation).count()
    };
    let begins = |w: &World| {
        w.nodes[2].store.members.by_id("m2").is_some_and(|m| m.life.generation > generation)
    };
    assert!(world.run_until(60 * SECOND, MICROSECOND, begins), "the generation is not raised");
    assert!(raised(&world, 2) <= 2 * PIECE, "{} were changed in a step", raised(&world, 2));
    converge(&mut world, 1, 60 * SECOND);
    assert_eq!((raised(&world, 0), raised(&world, 2)), (5000, 5000));
    must(1, checks::order(&mut world));
    must(1, checks::at_rest(&mut world, &[0, 1, 2]));
}

#[test]
fn restart_with_clock_set_back_replaces_former_life() {
    for seed in seeds(16) {
        let mut world = at_rest(seed, Network { loss: 0.05, ..Network::default() }, 10);
        for life in 0..4u8 {
            let old =
                world.members().into_iter().find(|n| world.nodes[*n].id == "m3").expect("m3 runs");
            world.set(old, "life", &[life], None);
            world.set(old, &format!("only{life}"), &[life], None);
            let pause = MS * world.rng.random_range(1..2000);
            world.run(pause);
            if life % 2 == 0 {
                world.kill(old)
            } else {
                world.lose_host(old)
            }
            let seeds = vec![
                world.nodes[usize::from(life)].address.to_string(),
                world.nodes[5].address.to_string(),
            ];
            let address = (life % 2 == 0).then_some(world.nodes[old].address);
            let start =
                Start { id: "m3".into(), address, seeds, back_ms: 3_600_000 * u64::from(life + 1) };
            let new = world.spawn(start, |_| ());
            world.set(new, "life", &[life + 100], None);
            converge(&mut world, seed, 60 * SECOND);
            let seen = world.nodes[7].store.get(world.now, Some("m3"), "life", false);
            assert_eq!(
                seen.first().map(|v| v.entry.value().to_vec()),
                Some(vec![life + 100]),
                "seed {seed}"
            );
            must(seed, checks::order(&mut world));
        }
        settled(&mut world, seed);
    }
}

/// Of two live processes with the same id, one stays and the other ends, without a packet storm and
/// without flapping.
#[test]
fn two_processes_with_one_id_leave_one() {
    for seed in seeds(16) {
        let mut world = at_rest(seed, Network { duplicate: 0.05, ..Network::default() }, 10);
        let seeds = vec![world.nodes[1].address.to_string()];
        let twin = world.spawn(Start { id: "m4".into(), seeds, ..Start::default() }, |_| ());
        world.run(10 * SECOND);
        must(seed, checks::order(&mut world));
        let running: Vec<usize> =
            [4, twin].into_iter().filter(|n| world.nodes[*n].takes_part()).collect();
        assert_eq!(running.len(), 1, "seed {seed}: one of the two takes part");
        converge(&mut world, seed, 30 * SECOND);
    }
}

/// No life of a member may stay present, not even at members that were cut off while its last life
/// came and went.
#[test]
fn life_missed_in_partition_leaves_no_ghost() {
    for seed in seeds(8) {
        let mut world = at_rest(seed, Network::default(), 10);
        let cut_off = [0, 1, 2, 3];
        world.partition(&cut_off);
        world.kill(9);
        world.run(SECOND);
        let seeds = vec![world.nodes[5].address.to_string()];
        let later = world.spawn(Start { id: "m9".into(), seeds, ..Start::default() }, |_| ());
        world.run(SECOND);
        world.leave(later);
        world.run(SECOND);
        world.heal();
        let over = |w: &World| {
            w.members().iter().all(|n| {
                w.nodes[*n].store.members.by_id("m9").is_none_or(|m| !m.status.is_present())
            })
        };
        assert!(
            world.run_until(60 * SECOND, 100 * MS, over),
            "seed {seed}: somebody holds m9 to be there"
        );
        converge(&mut world, seed, 60 * SECOND);
        must(seed, membership::agreement(&world));
        settled(&mut world, seed);
    }
}

/// The members that have seen the later life no longer probe the former one.
#[test]
fn member_that_missed_a_later_life_probes_the_former_one() {
    for seed in seeds(8) {
        let mut world = at_rest(seed, Network::default(), 10);
        world.partition(&[0]);
        world.pause(0, 500 * MS);
        let seeds = vec![world.nodes[5].address.to_string()];
        let later = world.spawn(Start { id: "m9".into(), seeds, ..Start::default() }, |_| ());
        world.run(200 * MS);
        world.kill(9);
        world.leave(later);
        world.run(200 * MS);
        world.heal();
        let is_gone =
            |w: &World| w.nodes[0].store.members.by_id("m9").is_none_or(|m| !m.status.is_present());
        assert!(world.run_until(8 * SECOND, 100 * MS, is_gone), "seed {seed}: m9 stays");
    }
}
