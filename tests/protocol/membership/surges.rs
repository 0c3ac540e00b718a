//! Many members of a large cluster change at once.

use std::time::Duration;

use cluster_gossip::model::{Cause, LifeId, MemberStatus, RingRange, SealMode};
use cluster_gossip::seal::key::KeyRing;
use cluster_gossip::wire::frame::{Frame, Group, Record, Vouch};
use cluster_gossip::wire::packet;
use gossip_sim::checks::{self, observers};
use gossip_sim::faults::forge::{Forger, raw, record_of, record_of_nobody};
use gossip_sim::faults::swarm::key;
use gossip_sim::run::{MS, SECOND, all_hold, converge, must, seeds};
use gossip_sim::surges;
use gossip_sim::world::{Network, World};

/// Members that know each other. Every tenth has an entry besides its version.
pub(crate) fn established(mut world: World, n: usize) -> World {
    surges::start(&mut world, n, 0);
    world.acquaint();
    (0..n).step_by(10).for_each(|node| _ = world.set(node, "before", b"1", None));
    world.run(6 * SECOND);
    world
}

pub(crate) fn quiet(seed: u64, n: usize) -> World {
    established(World::new(seed, Network::default()), n)
}

/// Cuts off the members from `first` on, until each side is dead for the other.
pub(crate) fn split(world: &mut World, seed: u64, first: usize) -> surges::Cost {
    let members = world.members();
    let (rest, side) = members.split_at(first);
    world.partition(side);
    must(seed, surges::settle(world, &[rest, side]))
}

/// Checks entries, events and indexes.
pub(crate) fn check(world: &mut World, seed: u64) {
    converge(world, seed, 20 * SECOND);
    must(seed, checks::at_rest(world, &[0]));
    for node in world.members() {
        must(seed, world.nodes[node].engine.check_invariants());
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

/// Splits and heals a sealed cluster twice, the second time with an observer. Returns the time of
/// the second healing.
pub(crate) fn sealed_sides_heal(seed: u64) -> Duration {
    let mut world = World::new(seed, Network::default());
    (world.base.seal, world.base.keys) = (SealMode::Require, KeyRing::parse(key(0)).unwrap());
    world.base.max_packet = 508;
    let mut world = established(world, 140);
    split(&mut world, seed, 70);
    world.heal();
    must(seed, surges::settle_all(&mut world));
    let observer = world.start("observer", &[0], |s| s.observer = true);
    world.run(6 * SECOND);
    split(&mut world, seed, 100);
    world.run(5 * SECOND);
    assert_eq!(world.nodes[observer].store.members.present(), 100);
    world.heal();
    let cost = must(seed, surges::settle_all(&mut world));
    assert!(world.run_until(2 * SECOND, 100 * MS, observers::converged));
    check(&mut world, seed);
    cost.time
}

#[test]
fn sealed_sides_with_small_packets_heal_for_observers_too() {
    sealed_sides_heal(7);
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

/// Starts 100 newcomers, of which ten leave while they wait. Returns the time until all agree.
pub(crate) fn waiting_newcomers_settle(seed: u64) -> Duration {
    let mut world = quiet(seed, 130);
    surges::start(&mut world, 100, 1);
    world.run(20 * MS);
    let waiting: Vec<_> =
        (130..230).filter(|n| world.nodes[*n].store.members.present() == 1).collect();
    assert!(waiting.len() > 50, "{}", waiting.len());
    waiting[..10].iter().for_each(|node| world.leave(*node));
    let cost = must(seed, surges::settle_all(&mut world));
    assert_eq!(world.sum("suspicions"), 0);
    check(&mut world, seed);
    cost.time
}

#[test]
fn newcomers_that_wait_for_admission_join_or_leave() {
    waiting_newcomers_settle(9);
}

/// Lets four members suspect 196 lost hosts, without an accuser. Returns the time until all are
/// dead.
pub(crate) fn many_suspects_die(seed: u64) -> Duration {
    let mut world = quiet(seed, 200);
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
    let cost = must(seed, surges::settle_all(&mut world));
    assert_eq!(world.sum("suspicions"), 0);
    cost.time
}

/// No member probes a suspect, and all survivors first watch the same ones.
#[test]
fn many_suspects_without_an_accuser_all_die() {
    many_suspects_die(10);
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

/// Splits 300 members into halves, and heals them after `apart`. Returns the world, and the costs
/// of both steps.
pub(crate) fn halves_part_and_meet(seed: u64, apart: Duration) -> (World, [surges::Cost; 2]) {
    let mut world = World::new(seed, Network::default());
    world.base.departed_grace = 60 * SECOND;
    let mut world = established(world, 300);
    let parting = split(&mut world, seed, 150);
    world.delete(0, "before");
    world.set(299, "apart", b"2", None);
    world.run(apart);
    world.heal();
    let meeting = must(seed, surges::settle_all(&mut world));
    (world, [parting, meeting])
}

#[test]
fn halves_die_in_groups_and_are_revived() {
    let (mut world, [parting, _]) = halves_part_and_meet(1, 3 * SECOND);
    assert!(parting.frames.contains_key("group"), "{parting:?}");
    assert!(world.sum("members_revived") > 0);
    check(&mut world, 1);
}

/// A tree for each member's stage would cost every member a frame for each of the others.
#[test]
fn members_of_a_new_cluster_announce_their_stages_together() {
    const MEMBERS: u64 = 80;
    for seed in seeds(1) {
        let mut world = World::new(seed, Network::default());
        world.tuning.surge_members = 16;
        gossip_sim::run::cluster(&mut world, MEMBERS as usize);
        converge(&mut world, seed, 30 * SECOND);
        let frames = world.sum("frames_sent_group") / MEMBERS;
        assert!(frames < MEMBERS / 3, "seed {seed}: {frames} frames per member");
    }
}
