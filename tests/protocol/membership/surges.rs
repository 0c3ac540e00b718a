//! Many members of a large cluster change at once.

use cluster_gossip::model::{Cause, LifeId, MemberStatus, RingRange, SealMode};
use cluster_gossip::seal::key::KeyRing;
use cluster_gossip::wire::frame::{Frame, Group, Record, Vouch};
use cluster_gossip::wire::packet;
use gossip_sim::checks::{self, observers};
use gossip_sim::faults::forge::{Forger, raw, record_of, record_of_nobody};
use gossip_sim::faults::swarm::key;
use gossip_sim::run::{MS, SECOND, all_hold, converge, must, seeds};
use gossip_sim::surges;
use gossip_sim::world::{Network, Regions, World};

/// Members that know each other. Every tenth has an entry.
fn established(mut world: World, n: usize) -> World {
    surges::start(&mut world, n, 0);
    world.acquaint();
    (0..n).step_by(10).for_each(|node| _ = world.set(node, "before", b"1", None));
    world.run(6 * SECOND);
    world
}

fn quiet(seed: u64, n: usize) -> World {
    established(World::new(seed, Network::default()), n)
}

/// Cuts off the members from `first` on, until each side is dead for the other.
fn split(world: &mut World, seed: u64, first: usize) -> surges::Cost {
    let members = world.members();
    let (rest, side) = members.split_at(first);
    world.partition(side);
    must(seed, surges::settle(world, &[rest, side]))
}

/// Checks entries, events and indexes.
fn check(world: &mut World, seed: u64) {
    converge(world, seed, 20 * SECOND);
    must(seed, checks::at_rest(world, &[0]));
    for node in world.members() {
        must(seed, world.nodes[node].engine.check_invariants());
    }
}

#[test]
fn halves_die_in_groups_and_return_with_few_refutations() {
    // The second partition lasts until the entries of the other side are removed.
    for (seed, apart) in [(1, 3 * SECOND), (2, 80 * SECOND)] {
        let mut world = World::new(seed, Network::default());
        world.base.departed_grace = 60 * SECOND;
        let mut world = established(world, 300);
        let cost = split(&mut world, seed, 150);
        assert!(cost.frames["group"] > 2 * cost.frames["claims"], "seed {seed}: {cost:?}");
        world.delete(0, "before");
        world.set(299, "apart", b"2", None);
        world.run(apart);
        world.heal();
        let cost = must(seed, surges::settle_all(&mut world));
        assert!(cost.time <= 5 * SECOND && cost.bytes < 20_000, "seed {seed}: {cost:?}");
        // A list of the other side has 1,800 bytes.
        assert!(cost.frames.get("vouch_query").is_none_or(|bytes| *bytes < 450), "{cost:?}");
        assert!(world.sum("refutations") < 15, "seed {seed}: {}", world.sum("refutations"));
        check(&mut world, seed);
    }
}

#[test]
fn sides_that_move_join_and_die_heal_on_bad_networks() {
    for seed in seeds(4) {
        let mut world = World::new(seed, Network { loss: 0.03, ..Network::default() });
        if seed % 4 >= 2 {
            world.regions = Regions::parse("40,75,60").unwrap();
        }
        let mut world = established(world, 160);
        split(&mut world, seed, if seed % 2 == 0 { 80 } else { 144 });
        surges::renumber(&mut world, &(5..160).step_by(3).collect::<Vec<_>>());
        surges::start(&mut world, 10, 3);
        (6..160).step_by(15).for_each(|node| world.lose_host(node));
        world.run(SECOND);
        world.heal();
        let cost = must(seed, surges::settle_all(&mut world));
        assert!(cost.time <= 20 * SECOND, "seed {seed}: {cost:?}");
        assert!(world.sum("members_revived") > 0, "seed {seed}");
        check(&mut world, seed);
    }
}

#[test]
fn sides_that_have_moved_entirely_heal_by_a_name() {
    for (seed, first) in [(1, 100), (2, 180)] {
        let mut world = World::new(seed, Network::default());
        surges::start_acquainted(&mut world, 200);
        world.run(SECOND);
        split(&mut world, seed, first);
        surges::renumber(&mut world, &(0..200).collect::<Vec<_>>());
        world.run(5 * SECOND);
        world.heal();
        let cost = must(seed, surges::settle_all(&mut world));
        assert!(cost.time <= 10 * SECOND, "seed {seed}: {cost:?}");
        check(&mut world, seed);
    }
}

/// Neither the member nor the others know the address of the other side.
#[test]
fn lone_member_finds_a_moved_cluster_soon() {
    for seed in seeds(4) {
        let mut world = World::new(seed, Network::default());
        surges::start_acquainted(&mut world, 8);
        world.run(SECOND);
        split(&mut world, seed, 7);
        surges::renumber(&mut world, &(0..8).collect::<Vec<_>>());
        world.heal();
        let cost = must(seed, surges::settle_all(&mut world));
        assert!(cost.time <= 7 * SECOND, "seed {seed}: {cost:?}");
    }
}

/// A member that was stopped still holds lost hosts to be alive.
#[test]
fn outdated_member_revives_no_dead() {
    let mut world = quiet(3, 100);
    world.partition(&[1]);
    world.pause(1, 20 * SECOND);
    (60..100).for_each(|node| world.lose_host(node));
    world.run(20 * SECOND - MS);
    world.heal();
    let before = world.sum("frames_sent_vouch");
    must(3, surges::settle_all(&mut world));
    assert!(world.sum("frames_sent_vouch") > before, "a revival was tried");
    assert_eq!(world.sum("members_revived"), 0);
    check(&mut world, 3);
}

#[test]
fn newcomer_proves_few_members_and_gets_all_entries_at_once() {
    let mut world = quiet(4, 300);
    surges::start(&mut world, 1, 1);
    assert!(must(4, surges::settle_all(&mut world)).time <= 150 * MS);
    assert!(world.nodes[300].metric("frames_sent_prove") < 160);
    check(&mut world, 4);
}

#[test]
fn many_join_while_others_die_with_few_packets() {
    let mut world = quiet(5, 200);
    (160..200).for_each(|node| world.lose_host(node));
    surges::start(&mut world, 300, 3);
    let cost = must(5, surges::settle_all(&mut world));
    assert!(cost.datagrams < 900 && cost.time < 10 * SECOND, "{cost:?}");
    assert_eq!(world.sum("refutations"), 0);
    check(&mut world, 5);
}

/// The liar reads all queries, and vouches for every life. It cannot answer for the witness.
#[test]
fn made_up_lives_of_one_voucher_reach_no_table() {
    let mut world = quiet(6, 8);
    let (liar, victim) = (Forger::member(&world, 1), Forger::stranger().address);
    let witness = Forger::member(&world, 2);
    world.pause(1, SECOND);
    world.pause(2, SECOND);
    let ghost = |n| record_of_nobody(&format!("ghost{n}"), LifeId(n), victim);
    let (range, records) =
        (Some(RingRange { from: 0, to: u64::MAX }), (1..=20).map(ghost).collect());
    world.record = true;
    let group = Frame::Group(Group { id: 1, range, witness: witness.life, records });
    let (sent, mut queries) = (liar.send(&mut world, 0, &[raw(&group)]), 0);
    for _ in 0..500 {
        world.run(10 * MS);
        for bytes in std::mem::take(&mut world.recorded) {
            let (head, frames) = packet::open(&bytes, packet::cluster_tag("default")).unwrap();
            for (kind, body) in frames.map(Result::unwrap).filter(|_| head.target == liar.life) {
                let Ok(Frame::VouchQuery(query)) = Frame::decode(kind, body) else { continue };
                queries += 1;
                for (forger, token) in [(liar, query.token), (witness, query.token + 1)] {
                    let vouch = Frame::Vouch(Vouch { token, alive: u128::MAX });
                    forger.send(&mut world, 0, &[raw(&vouch)]);
                }
            }
        }
        assert!(world.nodes.iter().all(|node| node.store.members.list(true).len() == 8));
    }
    assert!(queries > 0 && world.astray(victim).bytes <= sent as u64);
}

#[test]
fn sealed_sides_with_small_packets_heal_for_observers_too() {
    let mut world = World::new(7, Network::default());
    (world.base.seal, world.base.keys) = (SealMode::Require, KeyRing::parse(key(0)).unwrap());
    world.base.max_packet = 508;
    let mut world = established(world, 140);
    split(&mut world, 7, 70);
    world.heal();
    must(7, surges::settle_all(&mut world));
    let observer = world.start("observer", &[0], |s| s.observer = true);
    world.run(6 * SECOND);
    split(&mut world, 7, 100);
    world.run(5 * SECOND);
    assert_eq!(world.nodes[observer].store.members.present(), 100);
    world.heal();
    assert!(must(7, surges::settle_all(&mut world)).time < 3 * SECOND);
    assert!(world.run_until(2 * SECOND, 100 * MS, observers::converged));
    check(&mut world, 7);
}

#[test]
fn member_that_leaves_as_sides_meet_is_not_dead() {
    for seed in seeds(3) {
        let mut world = quiet(seed, 80);
        split(&mut world, seed, 40);
        world.heal();
        assert!(world.run_until(20 * SECOND, MS, |w| w.nodes[0].store.members.present() == 80));
        world.leave(0);
        let has_left = |world: &World| all_hold(world, "m0", MemberStatus::Left);
        assert!(world.run_until(20 * SECOND, 100 * MS, has_left), "seed {seed}");
        check(&mut world, seed);
    }
}

#[test]
fn groups_without_news_go_no_further() {
    let mut world = quiet(8, 130);
    let (range, witness) = (Some(RingRange { from: 0, to: u64::MAX }), LifeId::NONE);
    for id in 0..100 {
        let records = (2..22).map(|node| record_of(&world, node)).collect();
        let group = Frame::Group(Group { id, range, witness, records });
        Forger::member(&world, 1).send(&mut world, 0, &[raw(&group)]);
        world.run(MS);
    }
    assert_eq!((world.sum("frames_sent_group_ack"), world.sum("frames_sent_group")), (100, 0));
}

#[test]
fn newcomers_that_wait_for_admission_join_or_leave() {
    let mut world = quiet(9, 130);
    surges::start(&mut world, 100, 1);
    world.run(20 * MS);
    let waiting: Vec<_> =
        (130..230).filter(|n| world.nodes[*n].store.members.present() == 1).collect();
    assert!(waiting.len() > 50, "{}", waiting.len());
    waiting[..10].iter().for_each(|node| world.leave(*node));
    assert!(must(9, surges::settle_all(&mut world)).time < 2 * SECOND);
    assert_eq!(world.sum("suspicions"), 0);
    check(&mut world, 9);
}

/// No member probes a suspect, and all survivors first watch the same ones.
#[test]
fn many_suspects_without_an_accuser_all_die() {
    let mut world = quiet(10, 200);
    let (status, cause) = (MemberStatus::Suspect, Cause::Silent);
    let suspect = |node| Record { status, cause, age_ms: 0, ..record_of(&world, node) };
    let records: Vec<_> = (4..200).map(suspect).collect();
    (4..200).for_each(|node| world.lose_host(node));
    for node in 0..4 {
        for records in records.chunks(16) {
            let frame = Frame::Members(records.to_vec());
            Forger::member(&world, (node + 1) % 4).send(&mut world, node, &[raw(&frame)]);
        }
    }
    assert!(must(10, surges::settle_all(&mut world)).time < 25 * SECOND);
    assert_eq!(world.sum("suspicions"), 0);
}

#[test]
fn sides_that_have_forgotten_each_other_heal_by_a_seed() {
    let mut world = World::new(11, Network::default());
    (world.base.departed_grace, world.base.departed_record) = (SECOND, 60 * SECOND);
    surges::start(&mut world, 300, 1);
    must(11, surges::settle_all(&mut world));
    split(&mut world, 11, 150);
    world.set(299, "apart", b"2", None);
    world.run(70 * SECOND);
    world.heal();
    let cost = must(11, surges::settle_all(&mut world));
    assert!(cost.time <= 10 * SECOND && world.sum("members_revived") == 0, "{cost:?}");
    check(&mut world, 11);
}

/// In the sums, the older deaths would make nearly all ranges differ.
#[test]
fn older_deaths_stay_out_of_the_sums_of_a_side() {
    let mut world = quiet(12, 230);
    (200..230).for_each(|node| world.lose_host(node));
    world.run(80 * SECOND);
    split(&mut world, 12, 100);
    world.heal();
    let cost = must(12, surges::settle_all(&mut world));
    assert!(cost.frames["vouch_query"] < 60 * 12, "{cost:?}");
    check(&mut world, 12);
}

/// An accusation raises the incarnation here, but does not bring the new address.
#[test]
fn member_whose_move_was_missed_is_not_revived_at_its_old_address() {
    let mut world = quiet(13, 80);
    split(&mut world, 13, 40);
    surges::renumber(&mut world, &[79]);
    let (status, cause) = (MemberStatus::Dead, Cause::Silent);
    let record = Record { status, cause, incarnation: 2, ..record_of(&world, 79) };
    let frame = Frame::Members(vec![record]);
    for node in 0..40 {
        Forger::member(&world, (node + 1) % 40).send(&mut world, node, &[raw(&frame)]);
    }
    world.heal();
    must(13, surges::settle_all(&mut world));
    for node in &world.nodes {
        assert_eq!(node.store.members.by_id("m79").unwrap().address, world.nodes[79].address);
    }
}
