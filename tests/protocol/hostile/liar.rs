//! A broken member sends valid frames with false content. Others may believe it for a moment, and
//! must not suffer for long. Each test ends with [`recovers`].

use std::time::Duration;

use cluster_gossip::model::{LifeId, MemberStatus, NodeState};
use cluster_gossip::wire::frame::{Challenge, Frame, Record};
use cluster_gossip::wire::packet;
use cluster_gossip::wire::segment::SegmentHead;
use gossip_sim::faults::Fault;
use gossip_sim::faults::adversary::{self, Adversary};
use gossip_sim::faults::forge::{Forger, raw, record_of, record_of_nobody, segment};
use gossip_sim::faults::lies::Lie;
use gossip_sim::faults::script;
use gossip_sim::run::{MS, SECOND, converge, must, seeds};
use gossip_sim::world::World;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use super::{assert_unharmed, four_writers};

/// Four members with some entries of each, some of them deleted and collected. The last one lies.
fn four(seed: u64) -> World {
    let mut world = four_writers(seed, |s| s.content_interval = 10 * SECOND);
    (0..4).for_each(|n| _ = world.set(n, "own", b"true", None));
    converge(&mut world, seed, 20 * SECOND);
    world.run(5 * SECOND);
    world
}

/// The liar among the members of [`four`].
const LIAR: usize = 3;

/// Highest number that a member has issued.
fn issued(world: &World, owner: usize) -> u64 {
    let node = &world.nodes[owner];
    node.engine.held()[&node.id]
}

/// Lets the liar state something about the entries of `owner` to the member `at`.
fn lie(world: &mut World, at: usize, owner: usize, lie: Lie) {
    let frame = lie.frame(world.nodes[owner].nonce, issued(world, owner));
    Forger::member(world, LIAR).send(world, at, &[frame]);
}

/// Checks that the members hold exactly what the owners have, and that no other damage has
/// remained.
fn recovers(world: &mut World, seed: u64, within: Duration) {
    converge(world, seed, within);
    assert_unharmed(world, seed);
    assert!(world.violations.is_empty(), "seed {seed}: {:?}", world.violations);
}

/// One wrong number at one member, of each kind, from the next number to the highest of all.
#[test]
fn wrong_number_mutes_no_owner() {
    for (i, ahead) in [0, 1, 1000, 1 << 36, (1 << 36) + 1, 1 << 60].into_iter().enumerate() {
        for kind in 0..7 {
            let seed = (i * 7 + kind) as u64;
            let mut world = four(seed);
            let wrong = Lie::all(issued(&world, 1) + ahead)[kind];
            lie(&mut world, 0, 1, wrong);
            world.run(SECOND);
            println!("{wrong:?}");
            recovers(&mut world, seed, 10 * SECOND);
        }
    }
}

/// The false floor keeps the numbers of the segment from counting as held. The owner must learn of
/// the false entry all the same, because it hides all later values of its key.
#[test]
fn false_entry_behind_false_floor_mutes_no_key() {
    for reset in [false, true] {
        let mut world = four(1);
        let (owner, floor) = (world.nodes[1].nonce, issued(&world, 1) + 10);
        let head = SegmentHead { owner, reset, floor, from: 1, to: 1000, end: 1000 };
        let frame = segment(head, &[(1000, "own", b"false")]);
        Forger::member(&world, LIAR).send(&mut world, 0, &[frame]);
        recovers(&mut world, 1, 120 * SECOND);
    }
}

/// A member lies for half a minute.
#[test]
fn persistent_liar_mutes_no_owner() {
    for seed in seeds(10) {
        let mut world = four(seed);
        for _ in 0..100 {
            let (at, owner) = (world.rng.random_range(0..3), world.rng.random_range(0..3));
            let issued = issued(&world, owner);
            let wrong = Lie::draw(&mut world.rng, issued);
            lie(&mut world, at, owner, wrong);
            let writer = world.rng.random_range(0..4);
            world.set(writer, "busy", &[0; 10], None);
            let pause = MS * world.rng.random_range(1..600);
            world.run(pause);
        }
        // The owner's pause between two corrections doubles while lies go on to come.
        recovers(&mut world, seed, 180 * SECOND);
    }
}

/// A member claims higher and higher incarnations of another one, each a little less than what
/// others doubt, or the highest of all.
#[test]
fn false_incarnations_end_no_member() {
    const STEP: u64 = 1 << 20;
    for seed in seeds(12) {
        let mut world = four(seed);
        let mut incarnation = 1;
        let step = [1, STEP - 1, STEP + 1, 1 << 32, 1 << 48, 1 << 53][seed as usize % 6];
        for _ in 0..100 {
            incarnation = (incarnation + step).min((1 << 53) - 1);
            use MemberStatus::*;
            let status = [Alive, Suspect, Dead, Left][world.rng.random_range(0..4)];
            let accuser = world.nodes[LIAR].nonce;
            let record = Record { incarnation, status, accuser, ..record_of(&world, 1) };
            // Most of them go to one member, so that it believes a high one.
            let at = if world.rng.random_bool(0.7) { 0 } else { world.rng.random_range(0..3) };
            Forger::member(&world, LIAR).send(
                &mut world,
                at,
                &[raw(&Frame::Members(vec![record]))],
            );
            let pause = MS * world.rng.random_range(0..50);
            world.run(pause);
        }
        recovers(&mut world, seed, 40 * SECOND);
    }
}

/// A member makes up other lives of a member's id, and later generations of its present life.
#[test]
fn false_generations_end_no_member() {
    const DAY: u64 = 24 * 3600 * 1000;
    let mut seed = 0;
    for ahead in [1, DAY, 1000 * DAY, u64::MAX] {
        for status in [MemberStatus::Alive, MemberStatus::Dead, MemberStatus::Left] {
            for is_same_life in [false, true] {
                seed += 1;
                let mut world = four(seed);
                let known = record_of(&world, 1);
                let generation = known.generation.saturating_add(ahead).min((1 << 53) - 1);
                let record = if is_same_life {
                    Record { generation, status, incarnation: 2, ..known }
                } else {
                    let nobody = ([10, 9, 9, 9], 999).into();
                    Record { generation, status, ..record_of_nobody("m1", LifeId(4711), nobody) }
                };
                let challenge = Challenge { token: 7, generation, padding: 300 };
                let frames =
                    [raw(&Frame::Members(vec![record])), raw(&Frame::Challenge(challenge))];
                for at in 0..3 {
                    Forger::member(&world, LIAR).send(&mut world, at, &frames);
                    Forger::stranger().send(&mut world, at, &frames);
                }
                world.run(SECOND);
                assert_eq!(world.nodes[1].store.state(), NodeState::Joined, "seed {seed}");
                recovers(&mut world, seed, 20 * SECOND);
                world.kill(1);
                world.start("m1", &[0], |_| ());
                converge(&mut world, seed, 20 * SECOND);
            }
        }
    }
}

/// Packets of members arrive with a few changed bytes and a correct checksum, as if the memory of
/// their sender was faulty.
#[test]
fn changed_packets_do_no_lasting_damage() {
    for seed in seeds(20) {
        let mut world = four(seed);
        world.record = true;
        (0..4).for_each(|n| _ = world.set(n, "k", &[n as u8; 50], None));
        let newcomer = world.start("m4", &[0], |_| ());
        world.run(5 * SECOND);
        world.record = false;
        let recorded = std::mem::take(&mut world.recorded);
        let cluster = packet::cluster_tag(&world.base.cluster);
        for _ in 0..300 {
            let mut bytes = recorded[world.rng.random_range(0..recorded.len())].clone();
            let (head, _) = packet::open(&bytes, cluster).expect("a packet of a member");
            for _ in 0..world.rng.random_range(1..4) {
                let at = world.rng.random_range(packet::HEAD..bytes.len());
                bytes[at] = world.rng.random();
            }
            packet::finish(&mut bytes);
            let number = |life| world.nodes.iter().position(|node| node.nonce == life);
            let (from, to) = (number(head.sender), number(head.target));
            let from = world.nodes[from.unwrap_or(newcomer)].address;
            let to = to.unwrap_or(0);
            world.inject(to, from, &bytes);
            let pause = MS * world.rng.random_range(1..100);
            world.run(pause);
        }
        recovers(&mut world, seed, 120 * SECOND);
    }
}

/// A member lies while processes restart, stop and lose contact.
#[test]
fn lies_among_other_faults_end_in_agreement() {
    use Fault::*;
    for seed in seeds(6) {
        let only = vec![Lie, Restart, Join, Leave, Pause, Partition, Loss, DeleteAll];
        let how =
            Adversary { members: 8, time: 60 * SECOND, faults: 30, only, ..Adversary::default() };
        must(seed, adversary::run(seed, &how));
    }
}

/// The fuzz target `engine`, with random inputs.
#[test]
fn false_frames_of_all_kinds_do_no_lasting_damage() {
    for seed in seeds(200) {
        let mut bytes = [0; 1000];
        SmallRng::seed_from_u64(seed).fill(&mut bytes[..]);
        must(seed, script::play(&bytes));
    }
}

/// Random bytes would match neither the checksum of a frame nor the ID of a push.
#[test]
fn fuzz_script_reaches_reassembly_and_retransmission() {
    let count = |script: &[u8], name| must(1, script::play(script)).nodes[0].metric(name);
    // The third byte selects the step. The last byte is the bitmap of missing fragments.
    let sent = |missing| count(&[0, 0, 7, 0, 0, 0, missing], "frames_sent_fragment");
    assert_eq!(sent(0b11), sent(0b01) + 1);
    // The last byte selects the rumor's owner, and a node ignores rumors of its own entries.
    let received = |owner| count(&[0, 0, 6, 0, 0, 0, 0, owner], "segments_received");
    assert!(received(1) > received(0));
}
