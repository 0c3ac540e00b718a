//! What somebody achieves who knows the name of the cluster, the addresses and the nonces.

use std::net::SocketAddr;

use cluster_gossip::model::MemberStatus::{self, Alive, Dead, Suspect};
use cluster_gossip::model::{LifeId, RingRange};
use cluster_gossip::wire::frame::{Claims, Frame, Join, Purpose, Record, Statement};
use gossip_sim::faults::forge::{Forger, RawFrame, raw, record_of_nobody};
use gossip_sim::run::{MS, SECOND, at_rest, status};
use gossip_sim::world::{Network, Start, World};

use super::{assert_unharmed, memory};

#[test]
fn forged_wrong_target_ends_nobody() {
    let mut world = at_rest(21, Network::default(), 4);
    let forger = Forger { address: world.nodes[1].address, ..Forger::stranger() };
    let gone = [raw(&Frame::WrongTarget(world.nodes[1].nonce, 0))];
    let named = [raw(&Frame::WrongTarget(world.nodes[1].nonce, 77))];
    let before = world.sum("suspicions");
    for _ in 0..1000 {
        for to in [0, 2, 3] {
            forger.send(&mut world, to, &gone);
            forger.send(&mut world, to, &named);
        }
        world.run(8 * MS);
    }
    assert_eq!(world.sum("suspicions"), before);
    assert_unharmed(&mut world, 21);
}

/// Bodies of frames that introduce a life that was never started, at an address without a process.
fn introductions(record: &Record) -> Vec<RawFrame> {
    let (range, records) = (RingRange { from: 5, to: 4 }, vec![record.clone()]);
    vec![
        raw(&Frame::Members(records.clone())),
        raw(&Frame::Claims(Claims { range, records })),
        raw(&Frame::Join(Join { token: 0, record: record.clone() })),
    ]
}

/// A stranger introduces itself with a false address, and others in the names of members.
#[test]
fn made_up_life_gets_one_small_packet() {
    for (seed, status) in [(22, Alive), (23, Suspect), (24, Dead)] {
        let mut world = at_rest(seed, Network::default(), 5);
        let senders = [Forger::stranger(), Forger::member(&world, 1), Forger::member(&world, 2)];
        let mut expected = Vec::new();
        for sender in senders {
            for kind in 0..3 {
                let n = expected.len() as u8;
                let victim = SocketAddr::from(([10, 7, 7, n], 7));
                for life in [sender.life, LifeId(5000 + u64::from(n))] {
                    let record = Record { status, ..record_of_nobody("ghost", life, victim) };
                    let frame = introductions(&record).swap_remove(kind);
                    let sent = sender.send(&mut world, 0, &[frame]);
                    expected.push((victim, sent));
                    world.run(3 * SECOND);
                }
            }
        }
        world.run(60 * SECOND);
        for (victim, _) in &expected {
            let astray = world.astray(*victim);
            let sent: usize = expected.iter().filter(|e| e.0 == *victim).map(|e| e.1).sum();
            assert!(astray.bytes <= sent as u64, "seed {seed}: {astray:?} for {sent} B");
            assert_eq!(astray.connections, 0, "seed {seed}");
        }
        for node in &world.nodes {
            assert_eq!(node.store.members.present(), 5, "seed {seed}: at {}", node.id);
        }
        assert_unharmed(&mut world, seed);
    }
}

/// Thousands of false records fill neither the table of members nor the memory.
#[test]
fn made_up_lives_fill_nothing() {
    let mut world = at_rest(25, Network::default(), 4);
    let sender = Forger::member(&world, 1);
    let memory = memory::of(|| {
        for packet in 0..500 {
            let ghost = |n: u64| {
                let address = ([10, 8, (packet % 250) as u8, n as u8], 7).into();
                record_of_nobody(
                    &format!("ghost-{packet}-{n}"),
                    LifeId(packet * 99 + n + 1),
                    address,
                )
            };
            let records = (0..20).map(ghost).collect();
            sender.send(&mut world, 0, &[raw(&Frame::Members(records))]);
            world.run(5 * MS);
        }
        world.run(5 * SECOND);
    });
    assert!(memory.held < 1 << 20 && memory.peak < 8 << 20, "{memory:?}");
    assert!(world.nodes.iter().all(|n| n.store.members.list(true).len() == 4));
    assert_unharmed(&mut world, 25);
}

/// Bytes that the members send because of a packet to the node 0.
fn caused(world: &mut World, sender: Forger, frames: &[RawFrame]) -> (u64, u64) {
    world.run(10 * SECOND);
    let quiet = world.traffic.bytes();
    world.run(SECOND);
    let before = world.traffic.bytes();
    let sent = sender.send(world, 0, frames);
    world.run(SECOND);
    let idle = before - quiet;
    (sent as u64, (world.traffic.bytes() - before).saturating_sub(idle))
}

/// A packet that repeats a question many times gets one answer.
#[test]
fn repeated_questions_get_one_answer() {
    let mut world = at_rest(26, Network::default(), 5);
    let sender = Forger::member(&world, 1);
    let lives: Vec<LifeId> = world.nodes.iter().map(|node| node.nonce).collect();
    let requests = vec![raw(&Frame::MembersRequest(lives)); 25];
    let compare = |id| {
        let (purpose, digest) = (Purpose::Request, Some(7));
        raw(&Frame::Statement(Statement { purpose, id, digest, range: None, rows: vec![] }))
    };
    let comparisons: Vec<RawFrame> = (0..60).map(compare).collect();
    for frames in [requests, comparisons] {
        let (sent, answered) = caused(&mut world, sender, &frames);
        assert!(answered < sent, "{answered} B for {sent} B of {:?}", frames[0]);
    }
    assert_unharmed(&mut world, 26);
}

/// Seconds until no member holds m1 to be present.
fn until_gone(world: &mut World) -> f64 {
    let start = world.seconds();
    let is_gone = |world: &World| {
        let others =
            world.members().into_iter().filter(|n| world.nodes[*n].store.members.present() > 1);
        others.map(|n| status(world, n, "m1")).all(|s| s.is_none_or(|s| s == MemberStatus::Dead))
    };
    assert!(world.run_until(60 * SECOND, 10 * MS, is_gone), "m1 is still a member");
    world.seconds() - start
}

#[test]
fn member_whose_address_is_taken_at_once_is_dead_soon() {
    for seed in 0..8 {
        for cluster in ["default", "another"] {
            let mut world = at_rest(seed, Network::default(), 5);
            let address = Some(world.nodes[1].address);
            let seeds = vec![world.nodes[0].address.to_string()];
            world.kill(1);
            let start = Start { id: "other".into(), address, seeds, back_ms: 0 };
            world.spawn(start, |s| s.cluster = cluster.into());
            let took = until_gone(&mut world);
            assert!(took < 3.0, "seed {seed}, cluster {cluster}: after {took:.1} s");
        }
    }
}

#[test]
fn silent_server_at_port_is_told_from_stopped_member() {
    for seed in 0..8 {
        let mut world = at_rest(seed, Network::default(), 5);
        world.pause(1, 10 * SECOND);
        world.run(20 * SECOND);
        assert_eq!(world.sum("deaths"), 0, "seed {seed}");
        world.kill(1);
        world.nodes[1].port_taken = true;
        let took = until_gone(&mut world);
        assert!(took < 3.0, "seed {seed}: after {took:.1} s");
    }
}

/// Such an id could add lines to a log, or commands to a terminal.
#[test]
fn id_or_tag_with_control_character_is_malformed() {
    let mut world = at_rest(27, Network::default(), 3);
    let (liar, nobody) = (Forger::member(&world, 1), Forger::stranger());
    for (id, malformed) in [("plain", 0), ("two\nlines", 1), ("\u{1b}[2J", 2), ("\u{9b}2J", 3)] {
        let record = record_of_nobody(id, nobody.life, nobody.address);
        liar.send(&mut world, 0, &[raw(&Frame::Members(vec![record]))]);
        assert_eq!(world.sum("dropped_malformed"), malformed, "{id:?}");
    }
    let mut record = record_of_nobody("plain", nobody.life, nobody.address);
    record.tags.insert("role".into(), "two\nlines".into());
    liar.send(&mut world, 0, &[raw(&Frame::Members(vec![record]))]);
    assert_eq!(world.sum("dropped_malformed"), 4);
    assert_unharmed(&mut world, 27);
}
