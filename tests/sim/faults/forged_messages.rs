//! Feeds arbitrary message frames to a simulated member, for the fuzzer and for a seeded test.

use cluster_gossip::To;
use cluster_gossip::wire::frame::{Frame, Messages, kind};

use super::forge::{Forger, raw};
use crate::checks::messages::Messengers;
use crate::run::{MS, SECOND, cluster};
use crate::world::{Network, World};

const BUFFER: usize = 256 << 10;

/// Reads `input` as steps: an operation, a length, and that many bytes. Member 1 is faulty, and
/// member 0 gets its frames. Checks that memory stays bounded, and that 0 still reaches member 2.
pub fn play(input: &[u8]) -> Result<(), String> {
    let mut world = World::new(0, Network::default());
    world.base.max_message_buffer = BUFFER;
    cluster(&mut world, 3);
    let mut apps = Messengers::default();
    (0..3).for_each(|node| apps.listen(&mut world, node));
    world.run(2 * SECOND);
    let (forger, mut rest, mut offset) = (Forger::member(&world, 1), input, 0);
    while let [operation, length, tail @ ..] = rest {
        let (bytes, after) = tail.split_at(tail.len().min(usize::from(*length % 64)));
        let (size, faulty) = (usize::from(*length).pow(2), To::Member("m1"));
        match operation % 7 {
            0 => _ = forger.send(&mut world, 0, &[(kind::MESSAGES, bytes.to_vec())]),
            1 => _ = forger.send(&mut world, 0, &[(kind::MESSAGES_ACK, bytes.to_vec())]),
            // In order, so that the bytes reach the envelope decoder.
            2 | 3 => {
                let frame =
                    Messages { is_urgent: false, serial: offset + 1, base: 0, offset, bytes };
                forger.send(&mut world, 0, &[raw(&Frame::Messages(frame))]);
                offset += bytes.len() as u64;
            }
            4 => _ = apps.send(&mut world, 0, faulty, size),
            5 => _ = apps.request(&mut world, 0, faulty, (size, SECOND)),
            _ => world.run(MS * u32::from(*length)),
        }
        rest = after;
    }
    world.run(3 * SECOND);
    if world.nodes[0].metric("direct_message_send_buffer_bytes") > BUFFER as u64 {
        return Err("messages: the send buffer exceeds max_message_buffer".into());
    }
    crate::checks::quiet(&mut world)?;
    apps.send(&mut world, 0, To::Member("m2"), 8).map_err(|error| format!("messages: {error}"))?;
    world.run(SECOND);
    match world.nodes[2].metric("direct_messages_received") {
        1 => Ok(()),
        count => Err(format!("messages: the healthy member received {count} messages, not 1")),
    }
}
