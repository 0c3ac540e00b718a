//! Packets that no correct peer sends. No member panics, no queue grows, and the cluster keeps
//! working.

mod liar;
mod limits;
mod out_of_memory;
mod records;
mod sealed;
mod strangers;

use std::net::SocketAddr;
use std::time::Duration;

use cluster_gossip::config::settings::Settings;
use cluster_gossip::model::{LifeId, MemberStatus};
use cluster_gossip::wire::frame::{self, Challenge, Frame, Join, Ping, Record};
use cluster_gossip::wire::packet::{self, Head};
use cluster_gossip::wire::segment::SegmentHead;
use gossip_sim::checks::{self, aftermath};
use gossip_sim::faults::forge::{self, Forger, raw, record_of_nobody, segment};
use gossip_sim::memory;
use gossip_sim::run::{MS, SECOND, at_rest, cluster, must};
use gossip_sim::world::{Network, World};
use proptest::collection::vec;
use proptest::prelude::*;

#[global_allocator]
static ALLOCATOR: memory::Counting = memory::Counting;

/// Maximum memory in bytes of a small cluster after an attack, besides keys and values.
const HELD_MAX: isize = 8 << 20;

/// Checks that an attack has left neither damage nor much memory behind.
fn assert_unharmed(world: &mut World, seed: u64) {
    must(seed, aftermath::unharmed(world));
    let held = memory::held() - world.sum("state_bytes") as isize;
    assert!(held < HELD_MAX, "seed {seed}: {held} bytes are held");
}

/// Starts four members, which set some entries and delete half of them. Tombstones last a second.
fn four_writers(seed: u64, change: impl Fn(&mut Settings)) -> World {
    let mut world = World::new(seed, Network::default());
    world.base.tombstone_grace = SECOND;
    change(&mut world.base);
    cluster(&mut world, 4);
    for i in 0..40 {
        world.set(i % 4, &format!("k{i}"), &[i as u8; 100], None);
        world.run(10 * MS);
    }
    (0..20).for_each(|i| _ = world.delete(i % 4, &format!("k{i}")));
    world
}

/// A packet that an attacker sends to a member.
#[derive(Clone, Debug)]
enum Hostile {
    /// Any bytes.
    Bytes(Vec<u8>),
    /// A packet with a valid header and checksum, and random frames.
    Frames { sender: Sender, target: bool, frames: Vec<(u8, Vec<u8>)> },
    /// A recorded packet with some bytes changed and the checksum corrected.
    Changed { pick: prop::sample::Index, changes: Vec<(prop::sample::Index, u8)> },
}

#[derive(Clone, Copy, Debug)]
enum Sender {
    Member,
    Itself,
    Stranger,
}

fn hostile() -> impl Strategy<Value = Hostile> {
    let sender = prop_oneof![Just(Sender::Member), Just(Sender::Itself), Just(Sender::Stranger)];
    let frame = (0u8..10, vec(any::<u8>(), 0..80));
    prop_oneof![
        vec(any::<u8>(), 0..200).prop_map(Hostile::Bytes),
        (sender, any::<bool>(), vec(frame, 0..4))
            .prop_map(|(sender, target, frames)| Hostile::Frames { sender, target, frames }),
        (any::<prop::sample::Index>(), vec((any::<prop::sample::Index>(), any::<u8>()), 1..6))
            .prop_map(|(pick, changes)| Hostile::Changed { pick, changes }),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 128, ..ProptestConfig::default() })]

    #[test]
    fn nothing_panics_and_the_cluster_goes_on(attacks in vec(hostile(), 1..60)) {
        let mut world = World::new(11, Network::default());
        for i in 0..3 {
            let seeds: Vec<usize> = if i == 0 { vec![] } else { vec![0] };
            world.start(&format!("m{i}"), &seeds, |_| ());
        }
        world.record = true;
        for i in 0..20 {
            world.set(i % 3, &format!("k{i}"), &[i as u8; 30], None);
        }
        world.run(Duration::from_secs(2));
        world.record = false;
        let recorded = std::mem::take(&mut world.recorded);
        let cluster = packet::cluster_tag("default");
        let nonce = |world: &World, n: usize| world.nodes[n].nonce;
        let from = SocketAddr::from(([10, 9, 9, 9], 999));
        for attack in attacks {
            let bytes = match attack {
                Hostile::Bytes(bytes) => bytes,
                Hostile::Frames { sender, target, frames } => {
                    let sender = match sender {
                        Sender::Member => nonce(&world, 1),
                        Sender::Itself => nonce(&world, 0),
                        Sender::Stranger => LifeId(4711),
                    };
                    let target = if target { nonce(&world, 0) } else { LifeId::NONE };
                    forge::packet(Head { cluster, sender, target }, &frames)
                }
                Hostile::Changed { pick, changes } => {
                    let mut bytes = recorded[pick.index(recorded.len())].clone();
                    for (at, byte) in changes {
                        let at = packet::HEAD + at.index(bytes.len() - packet::HEAD);
                        bytes[at] = byte;
                    }
                    packet::finish(&mut bytes);
                    bytes
                }
            };
            world.inject(0, from, &bytes);
            world.run(Duration::from_millis(5));
        }
        // Without sealing, members trust well-formed packets, so a forged record may have changed
        // any member. But the engine must still take over and keep what its host sets.
        world.set(0, "after", b"alive", None);
        world.run(Duration::from_secs(1));
        prop_assert!(world.nodes[0].store.get_own(world.now, "after").is_some());
        prop_assert_eq!(checks::queues(&world), Ok(()));
        prop_assert!(world.violations.is_empty(), "{:?}", world.violations);
    }
}

#[test]
fn packets_of_other_cluster_are_counted_and_warned_once() {
    let mut world = World::new(12, Network::default());
    world.start("a", &[], |_| ());
    world.start("b", &[0], |s| s.cluster = "another".into());
    world.run(Duration::from_secs(20));
    assert!(world.sum("dropped_cluster") > 5);
    assert!(world.nodes.iter().all(|n| n.store.members.present() == 1));
    assert_eq!(world.nodes[1].store.state().word(), "starting");
}

/// Builds a packet from `sender` to `target`.
fn packet_of(sender: LifeId, target: LifeId, frames: &[(u8, &[u8])]) -> Vec<u8> {
    forge::packet(Head { cluster: packet::cluster_tag("default"), sender, target }, frames)
}

/// Delivers a packet from the address `from`. Returns the number of bytes that the member sends
/// back to it.
fn answered(world: &mut World, at: usize, from: SocketAddr, bytes: &[u8]) -> usize {
    world.call(at, |engine, now| {
        engine.handle_datagram(now, from, bytes);
        let mut sum = 0;
        while let Some(sent) = engine.poll_transmit() {
            sum += if sent.to == from { sent.bytes.len() } else { 0 };
        }
        sum
    })
}

#[test]
fn reply_to_unproven_address_is_no_larger_than_request() {
    let mut world = World::new(13, Network::default());
    for i in 0..5 {
        let seeds: Vec<usize> = if i == 0 { vec![] } else { vec![0] };
        world.start(&format!("m{i}"), &seeds, |s| {
            // The record of a member is much larger than a request for it.
            s.tags.insert("zone".into(), "x".repeat(250));
            (s.departed_grace, s.departed_record) = (20 * SECOND, 100_000 * SECOND);
        });
    }
    assert!(world.run_until(20 * SECOND, 100 * MS, World::converged));
    let nonces: Vec<LifeId> = world.nodes.iter().map(|n| n.nonce).collect();
    world.kill(4);
    world.run(60 * SECOND);
    world.kill(3);
    world.run(10 * SECOND);
    let mut settings = (*world.nodes[0].settings).clone();
    settings.departed_grace = settings.departed_record;
    world.call(0, |engine, now| engine.reconfigure(now, settings.into()));
    // A present member, a dead one, one with only a record left, and an unknown sender.
    let status = |id: &str| world.nodes[0].store.members.by_id(id).map(|m| m.status);
    assert_eq!((status("m3"), status("m4")), (Some(MemberStatus::Dead), None));
    let senders = [nonces[2], nonces[3], nonces[4], LifeId(4711)];
    let from = SocketAddr::from(([10, 9, 9, 9], 999));
    let record = |nonce: LifeId, id: &str, tags: bool| Record {
        generation: 1,
        tags: if tags { world.nodes[0].settings.tags.clone() } else { Default::default() },
        ..record_of_nobody(id, nonce, from)
    };
    let mut packets = Vec::new();
    for sender in senders {
        for target in [LifeId::NONE, nonces[0], LifeId(12345)] {
            packets.push(packet_of(sender, target, &[]));
            for kind in 0..32 {
                packets.push(packet_of(sender, target, &[(kind, &[])]));
                for body in [
                    &[0u8; 4][..],
                    &[0; 8],
                    &nonces[0].to_le_bytes(),
                    &sender.to_le_bytes(),
                    &[1; 40],
                ] {
                    packets.push(packet_of(sender, target, &[(kind, body)]));
                    packets.push(packet_of(sender, target, &[(kind, body), (kind, body)]));
                }
            }
            let token = |token, generation| {
                frame::Frame::Challenge(Challenge { token, generation, padding: 0 }).encode()
            };
            for body in [token(1, 0), token(7, 1), token(7, 1 << 50)] {
                packets.push(packet_of(sender, target, &[(frame::kind::CHALLENGE, &body)]));
            }
            for id in ["x", "m0", "m2", "m3", "m4"] {
                for tags in [false, true] {
                    let mut body = Vec::new();
                    record(sender, id, tags).put(&mut body);
                    packets.push(packet_of(sender, target, &[(frame::kind::MEMBERS, &body)]));
                    let twice = [&body[..], &body[..]].concat();
                    packets.push(packet_of(sender, target, &[(frame::kind::MEMBERS, &twice)]));
                    let join =
                        frame::Frame::Join(Join { token: 0, record: record(sender, id, tags) })
                            .encode();
                    packets.push(packet_of(sender, target, &[(frame::kind::JOIN, &join)]));
                    packets.push(packet_of(
                        sender,
                        target,
                        &[(frame::kind::JOIN, &join), (frame::kind::CHALLENGE, &token(1, 0))],
                    ));
                }
            }
        }
    }
    let mut answers = 0;
    for bytes in &packets {
        // Long enough that the repeat guard allows each answer again.
        world.run(SECOND);
        let sum = answered(&mut world, 0, from, bytes);
        answers += usize::from(sum > 0);
        assert!(sum <= bytes.len(), "{sum} B for {} B: {bytes:02x?}", bytes.len());
    }
    println!("{answers} of {} packets were answered", packets.len());
    assert!(answers > 50);
    assert!(world.sum("answers_withheld") > 0);
}

#[test]
fn newcomer_with_large_record_joins_by_small_packets() {
    let mut world = World::new(14, Network::default());
    world.start("seed", &[], |s| s.max_packet = 508);
    world.start("m1", &[0], |s| {
        (0..2).for_each(|n| drop(s.tags.insert(format!("t{n}"), "x".repeat(250))));
    });
    assert!(world.run_until(5 * SECOND, 100 * MS, World::converged));
}

#[test]
fn frames_of_stranger_leave_no_trace() {
    let mut world = at_rest(15, Network::default(), 4);
    let stranger = Forger::stranger();
    let owner = world.nodes[1].nonce;
    let lie = SegmentHead { owner, reset: false, floor: 0, from: 0, to: 1 << 60, end: 0 };
    let frames = [
        raw(&Frame::Ping(Ping { seq: 7, digest: 7 })),
        raw(&Frame::Busy(owner)),
        segment(lie, &[(5, "k", b"false")]),
    ];
    let mut sent = 0;
    let memory = memory::of(|| {
        for to in (0..4).cycle().take(4000) {
            sent += stranger.send(&mut world, to, &frames);
            sent += stranger.stream(&mut world, to, &frames);
            world.run(MS);
        }
    });
    assert!(memory.held < 1 << 20 && memory.peak < 1 << 20, "{memory:?}");
    let answered = world.astray(stranger.address);
    assert!(answered.bytes <= sent as u64 && answered.connections == 0, "{answered:?}");
    assert_unharmed(&mut world, 15);
}
