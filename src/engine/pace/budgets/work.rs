//! Limits the work that one packet causes, compressed frames included. A message of a correct
//! member stays far below, so only broken members exceed the limit.

use crate::wire::codec::{Decoded, Malformed};
use crate::wire::compress;
use crate::wire::frame::{FRAGMENTED_MAX, Frame};

/// Cost of a frame besides that of its bytes, in bytes. It stands for decoding and dispatch, so
/// that a message of empty frames is not free.
const FRAME_COST: usize = 64;

/// Maximum cost of all frames of a packet. Correct members send at most one segment of
/// [`SEGMENT_MAX`](crate::wire::segment::SEGMENT_MAX) bytes, and few others, in a message.
const COST_MAX: usize = 2 << 20;

/// Cost of a packet, or size of its decompressed frames, that delays other work noticeably. No
/// datagram is larger, so only messages on streams reach it.
const LARGE: usize = 64 << 10;

/// Number of members that cost a byte in a statement about a range of lives, because the receiver
/// looks at all of them. A higher cost would reject the table of a large cluster.
const MEMBERS_PER_BYTE: usize = 128;

/// Budget of the packet that is being handled.
#[derive(Debug, Default)]
pub(crate) struct WorkBudget {
    /// Cost that is left.
    cost: usize,
    /// Decompressed bytes that are left.
    plain: usize,
    /// Bytes that were read.
    read: usize,
}

impl WorkBudget {
    /// Starts with a packet of `size` bytes. `plain`: maximum number of decompressed bytes.
    pub(crate) fn reset(&mut self, size: usize, plain: usize) {
        *self = WorkBudget { cost: COST_MAX, plain, read: size };
    }

    /// Bytes that were read so far: the packet, and what was decompressed.
    pub(crate) fn read(&self) -> usize {
        self.read
    }

    /// Whether the packet has delayed other work noticeably.
    pub(crate) fn is_large(&self) -> bool {
        self.read > LARGE || COST_MAX - self.cost > LARGE
    }

    /// Takes the cost of a frame with a body of `size` bytes. Fails if the packet has cost too
    /// much. `members`: number of members that this node knows.
    pub(crate) fn spend(&mut self, frame: &Frame<'_>, size: usize, members: usize) -> Decoded<()> {
        let cost = match frame {
            // A large value is copied, which is fast. Compressed frames cost when they are read.
            Frame::Segment(segment) if segment.count() <= 1 => 0,
            Frame::Part(_) | Frame::Compressed(_) | Frame::Padding(_) | Frame::Unknown(_) => 0,
            Frame::Statement(statement) if statement.range.is_some() => {
                size + members / MEMBERS_PER_BYTE
            }
            // The first fragment allocates the whole frame.
            Frame::Fragment(fragment) => fragment.size.into(),
            Frame::FragmentNack(_) | Frame::MessagesAck(_) => FRAGMENTED_MAX,
            _ => size,
        };
        self.cost = self.cost.checked_sub(cost + FRAME_COST).ok_or(Malformed)?;
        Ok(())
    }

    /// Decompresses the body of a `COMPRESSED` frame. Fails if all those of the packet have too
    /// many bytes.
    pub(crate) fn decompress(&mut self, body: &[u8]) -> Decoded<Vec<u8>> {
        let plain = compress::decompress(body, self.plain)?;
        self.plain -= plain.len();
        self.read += plain.len();
        Ok(plain)
    }
}
