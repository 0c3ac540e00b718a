//! Forged packets: valid in form and false in content, in the name of a stranger or of a member.

use std::net::SocketAddr;

use cluster_gossip::model::{Cause, LifeId, MemberStatus};
use cluster_gossip::wire::compress::compress;
use cluster_gossip::wire::frame::{Frame, Record, kind};
use cluster_gossip::wire::packet::{self, Head};
use cluster_gossip::wire::segment::{SegmentBuilder, SegmentHead, WireEntry};

use crate::world::World;

/// A frame as its number and its body.
pub type RawFrame = (u8, Vec<u8>);

/// Sender that a forged packet names.
#[derive(Clone, Copy, Debug)]
pub struct Forger {
    /// Nonce in the head of its packets.
    pub life: LifeId,
    /// Source address of its packets.
    pub address: SocketAddr,
}

impl Forger {
    /// A process that no member knows.
    pub fn stranger() -> Forger {
        Forger { life: LifeId(4711), address: ([10, 9, 9, 9], 999).into() }
    }

    /// The process of the node `node`, with its nonce and its address.
    pub fn member(world: &World, node: usize) -> Forger {
        Forger { life: world.nodes[node].nonce, address: world.nodes[node].address }
    }

    /// Builds a packet for the process of the node `to`.
    pub fn packet(self, world: &World, to: usize, frames: &[RawFrame]) -> Vec<u8> {
        let cluster = packet::cluster_tag(&world.nodes[to].settings.cluster);
        let head = Head { cluster, sender: self.life, target: world.nodes[to].nonce };
        packet(head, frames)
    }

    /// Delivers the frames to the node `to` as one datagram. Returns its size in bytes.
    pub fn send(self, world: &mut World, to: usize, frames: &[RawFrame]) -> usize {
        let bytes = self.packet(world, to, frames);
        world.inject(to, self.address, &bytes);
        bytes.len()
    }

    /// Delivers the frames to the node `to` as one message on a stream. Returns its size in bytes.
    pub fn stream(self, world: &mut World, to: usize, frames: &[RawFrame]) -> usize {
        let bytes = self.packet(world, to, frames);
        world.inject_stream(to, self.address, &bytes);
        bytes.len()
    }
}

/// Builds a packet with this head.
pub fn packet(head: Head, frames: &[(u8, impl AsRef<[u8]>)]) -> Vec<u8> {
    let mut bytes = packet::begin(head);
    frames.iter().for_each(|(kind, body)| packet::put_frame(&mut bytes, *kind, body.as_ref()));
    packet::finish(&mut bytes);
    bytes
}

/// Encodes a frame.
pub fn raw(frame: &Frame<'_>) -> RawFrame {
    (frame.kind(), frame.encode())
}

/// Compresses frames into one. Valid on a stream only.
pub fn compressed(frames: &[RawFrame]) -> RawFrame {
    let mut plain = Vec::new();
    frames.iter().for_each(|(kind, body)| packet::put_frame(&mut plain, *kind, body));
    (kind::COMPRESSED, compress(&plain).expect("the frames are large and repeat themselves"))
}

/// The record of a life that was never started, with the member id `id`.
pub fn record_of_nobody(id: &str, life: LifeId, address: SocketAddr) -> Record {
    Record {
        id: id.to_owned(),
        generation: 1_700_000_000_000,
        nonce: life,
        incarnation: 1,
        status: MemberStatus::Alive,
        age_ms: 0,
        address,
        versions: (1, 1),
        tags: Default::default(),
        cause: Cause::None,
        accuser: LifeId::NONE,
        name: String::new(),
        sealing: Default::default(),
        stage: Default::default(),
    }
}

/// The record of the process of the node `node`, in its first incarnation.
pub fn record_of(world: &World, node: usize) -> Record {
    let node = &world.nodes[node];
    let life = node.store.members.get(node.nonce).expect("a node knows itself").life.clone();
    let record = record_of_nobody(&node.id, node.nonce, node.address);
    Record { generation: life.generation, ..record }
}

/// A segment with these entries: number, key and value, ascending by number.
pub fn segment(head: SegmentHead, entries: &[(u64, &str, &[u8])]) -> RawFrame {
    let mut segment = SegmentBuilder::new(head.owner, head.floor, head.from, head.reset);
    segment.set_end(head.end);
    for (seq, key, value) in entries.iter().copied() {
        segment.push(&WireEntry {
            seq,
            deleted: false,
            key,
            type_url: "",
            value,
            age_ms: 0,
            ttl_ms: None,
        });
    }
    (kind::SEGMENT, segment.finish(head.to))
}
