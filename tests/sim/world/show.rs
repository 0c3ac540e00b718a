//! Prints packets: the first ones of a storm, and those of the time in `SIM_PACKETS`.

use std::net::SocketAddr;
use std::sync::OnceLock;

use cluster_gossip::wire::compress::decompress;
use cluster_gossip::wire::frame::Frame;
use cluster_gossip::wire::segment::{Segment, WireEntry};
use cluster_gossip::wire::{packet, sealed};

use super::World;

/// Maximum size of decompressed frames in bytes.
const PLAIN_MAX: usize = 1 << 30;

/// Whether `SIM_PACKETS=from:to` in the environment asks for the packets of this virtual second.
pub(super) fn is_wanted(seconds: f64) -> bool {
    static WANTED: OnceLock<Option<(f64, f64)>> = OnceLock::new();
    let read = || {
        let wanted = std::env::var("SIM_PACKETS").ok()?;
        let (from, to) = wanted.split_once(':')?;
        Some((from.parse().ok()?, to.parse().ok()?))
    };
    WANTED.get_or_init(read).is_some_and(|(from, to)| (from..to).contains(&seconds))
}

impl World {
    /// Prints a packet.
    pub(super) fn show(&mut self, sender: usize, to: SocketAddr, stream: bool, bytes: &[u8]) {
        if self.shows_storm > 1 {
            self.shows_storm -= 1;
        }
        let way = if stream { "stream" } else { "datagram" };
        let target = self.at(to).map_or("nobody", |n| &self.nodes[n].id);
        println!("{:.6} s, {} to {target}, {way}:", self.seconds(), self.nodes[sender].id);
        if let Some(plain) = self.decrypt(sender, stream, bytes) {
            print(packet::frames(&plain));
        } else if let Ok((_, frames)) = packet::open(bytes, packet::cluster_tag(&self.base.cluster))
        {
            print(frames);
        }
    }

    /// The frames of an encrypted packet, if its sender still has the key.
    fn decrypt(&self, sender: usize, stream: bool, bytes: &[u8]) -> Option<Vec<u8>> {
        let cluster = &self.base.cluster;
        let head = sealed::read_head(bytes, packet::cluster_tag(cluster)).ok();
        let head = head.filter(|_| sealed::is_sealed(bytes))?;
        let key = self.nodes[sender].settings.keys.iter().find(|key| key.id() == head.key)?;
        let (root, mut plain) = (sealed::Root::new(key, cluster), Vec::new());
        let is_open = match stream {
            true => root.open_message(bytes, &mut plain),
            false => {
                sealed::open_datagram(&root.datagrams(head.sender, head.salt), bytes, &mut plain)
            }
        };
        is_open.then_some(plain)
    }
}

fn print(frames: packet::Frames<'_>) {
    for (kind, body) in frames.flatten() {
        match Frame::decode(kind, body) {
            Ok(Frame::Segment(segment)) => println!("  {}", text(&segment)),
            Ok(Frame::Rumor(rumor)) => println!("  rumor, {}", text(&rumor.segment)),
            Ok(Frame::Batch(batch)) => {
                batch.segments.iter().for_each(|segment| println!("  batch, {}", text(segment)))
            }
            Ok(Frame::Part(part)) => {
                let (offset, total) = (part.offset, part.total);
                println!("  part at {offset} of {total}, {}", text(&part.segment));
            }
            Ok(Frame::Compressed(body)) => match decompress(body, PLAIN_MAX) {
                Ok(plain) => print(packet::frames(&plain)),
                Err(_) => println!("  compressed frames of {} bytes", body.len()),
            },
            Ok(frame) => println!("  {frame:x?}"),
            Err(_) => println!("  frame {kind} of {} bytes", body.len()),
        }
    }
}

/// A segment in one line: its head, and the number and key of each entry.
fn text(segment: &Segment<'_>) -> String {
    let entry = |entry: WireEntry<'_>| {
        let sign = if entry.deleted { "-" } else { "" };
        format!("{} {sign}{}", entry.seq, entry.key)
    };
    let entries: Vec<String> = segment.entries().map(entry).collect();
    format!("{:x?}: {}", segment.head, entries.join(", "))
}
