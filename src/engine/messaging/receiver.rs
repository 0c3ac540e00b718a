//! The receiving half of a lane: orders the bytes, splits them into envelopes, and acknowledges.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::time::Duration;

use crate::model::LifeId;
use crate::store::messages::receiving::Delivery;
use crate::time::Time;
use crate::wire::codec::Decoded;
use crate::wire::envelope::Envelope;
use crate::wire::frame::{Messages, MessagesAck};

/// Time for which an acknowledgement waits for further frames, or for a reply to travel with.
pub(super) const ACK_DELAY: Duration = Duration::from_millis(20);

/// Bytes and frames after which it is sent at once, well before the sender's window is full.
const ACK_BYTES: usize = 8 << 10;
const ACK_FRAMES: usize = 32;

/// Memory in bytes of an out-of-order frame besides its data.
const EARLY_OVERHEAD: usize = 64;

/// Maximum number of out-of-order frames in a lane, because each acknowledgement scans them. It
/// covers a whole window on the path with the smallest datagrams.
const EARLY_FRAMES_MAX: usize = 4096;

/// A message is small if this many of its size fit into the limit: 64 KiB by default.
const SMALL_PARTS: usize = 256;

/// The memory in bytes that all lanes hold for incomplete messages.
#[derive(Debug, Default)]
pub(super) struct Memory {
    /// The limit for each of the two uses. They are separate, so that out-of-order frames cannot
    /// block the message that they wait for.
    pub limit: usize,
    early: usize,
    partial: usize,
    /// The senders whose next message waits for memory, in the order of their turns.
    waiting: VecDeque<LifeId>,
}

impl Memory {
    pub(super) fn used(&self) -> usize {
        self.early + self.partial
    }

    /// Whether a lane may start to collect a message. Small messages never wait for large ones.
    fn admits(&self, size: usize) -> bool {
        size <= ACK_BYTES.max(self.limit / SMALL_PARTS)
            || self.partial < self.limit && self.waiting.is_empty()
    }

    pub(super) fn waiting(&self) -> usize {
        self.waiting.len()
    }

    pub(super) fn enqueue(&mut self, sender: LifeId) {
        if !self.waiting.contains(&sender) {
            self.waiting.push_back(sender);
        }
    }

    /// The sender that has waited longest, if there is memory for it.
    pub(super) fn next_turn(&mut self) -> Option<LifeId> {
        if self.partial < self.limit { self.waiting.pop_front() } else { None }
    }
}

/// The incoming byte stream from one member.
#[derive(Debug, Default)]
pub(super) struct Receiver {
    /// The offset of the first missing byte.
    next: u64,
    /// The true value of `next` after [`Receiver::abandon`], until the sender restarts the lane.
    abandoned_at: Option<u64>,
    /// The sender has sent at least the bytes below this offset.
    announced: u64,
    /// Where the stream ends, if the sender's departure has stated it; 0 after its gap.
    end: Option<u64>,
    /// The highest serial number so far; 0 before the first frame.
    serial: u64,
    /// Frames beyond `next`, by offset.
    early: BTreeMap<u64, Vec<u8>>,
    /// The start of the envelope that `next` is in, and that envelope's size once it is known.
    partial: Vec<u8>,
    reserved: usize,
    /// The size of the envelope at `next`, if there was no memory for it.
    refused: usize,
    unacked_bytes: usize,
    unacked_frames: usize,
    ack_at: Option<Time>,
    pub heard: Time,
}

impl Receiver {
    pub(super) fn due(&self) -> Time {
        self.ack_at.unwrap_or(Time::NEVER)
    }

    /// Handles a frame. Malformed contents cause a gap and an error.
    pub(super) fn on_frame(
        &mut self,
        now: Time,
        frame: &Messages<'_>,
        memory: &mut Memory,
        delivery: &mut Delivery<'_>,
    ) -> Decoded<()> {
        if frame.base > self.next {
            if self.serial > 0 {
                delivery.gap("");
            }
            self.skip_to(frame.base, memory);
            (self.serial, self.abandoned_at) = (0, None);
        }
        (self.serial, self.heard) = (self.serial.max(frame.serial), now);
        self.announced = self.announced.max(frame.offset + frame.bytes.len() as u64);
        self.unacked_bytes += frame.bytes.len();
        self.unacked_frames += 1;
        let can_wait = !frame.is_urgent
            && frame.offset == self.next
            && self.early.is_empty()
            && self.unacked_bytes < ACK_BYTES
            && self.unacked_frames < ACK_FRAMES;
        self.ack_at = Some(if can_wait { self.due().min(now + ACK_DELAY) } else { now });
        self.advance(frame, memory, delivery).inspect_err(|_| {
            delivery.gap("");
            self.abandon(memory);
        })
    }

    /// Whether the next message waits for memory.
    pub(super) fn is_waiting(&self) -> bool {
        self.refused > 0
    }

    /// The lane's part of [`Memory::used`].
    pub(super) fn memory_used(&self) -> usize {
        self.reserved + self.early.values().map(|bytes| bytes.len() + EARLY_OVERHEAD).sum::<usize>()
    }

    /// Whether the lane holds memory that other senders may wait for.
    pub(super) fn has_reservation(&self) -> bool {
        self.reserved > 0
    }

    /// Gives the waiting message its memory, and continues with the frames that have arrived.
    pub(super) fn take_turn(
        &mut self,
        now: Time,
        memory: &mut Memory,
        delivery: &mut Delivery<'_>,
    ) -> Decoded<()> {
        if !self.is_waiting() || !self.allocate(self.refused, memory) {
            return Ok(());
        }
        self.ack_at = Some(now);
        self.consume_early(memory, delivery).inspect_err(|_| {
            delivery.gap("");
            self.abandon(memory);
        })
    }

    fn keep_early(&mut self, frame: &Messages<'_>, memory: &mut Memory) {
        let size = frame.bytes.len();
        if frame.offset + size as u64 <= self.next + Messages::WINDOW
            && memory.early + size <= memory.limit
            && self.early.len() < EARLY_FRAMES_MAX
            && self.early.get(&frame.offset).map_or(0, Vec::len) < size
        {
            memory.early += size + EARLY_OVERHEAD;
            let replaced = self.early.insert(frame.offset, frame.bytes.to_vec());
            memory.early -= replaced.map_or(0, |bytes| bytes.len() + EARLY_OVERHEAD);
        }
    }

    /// Stores or consumes a frame, and then consumes the early frames that are in order.
    fn advance(
        &mut self,
        frame: &Messages<'_>,
        memory: &mut Memory,
        delivery: &mut Delivery<'_>,
    ) -> Decoded<()> {
        if frame.offset <= self.next {
            self.consume((frame.offset, frame.bytes), memory, delivery)?;
        }
        if frame.offset + frame.bytes.len() as u64 > self.next {
            self.keep_early(frame, memory);
        }
        self.consume_early(memory, delivery)
    }

    fn consume_early(&mut self, memory: &mut Memory, delivery: &mut Delivery<'_>) -> Decoded<()> {
        while let Some(first) = self.early.first_entry().filter(|first| *first.key() <= self.next) {
            let (offset, bytes) = first.remove_entry();
            memory.early -= bytes.len() + EARLY_OVERHEAD;
            self.consume((offset, &bytes), memory, delivery)?;
            if self.next < offset + bytes.len() as u64 {
                // These bytes were acknowledged, so the sender will not repeat them.
                memory.early += bytes.len() + EARLY_OVERHEAD;
                self.early.insert(offset, bytes);
                break;
            }
        }
        Ok(())
    }

    /// Delivers the envelopes that these bytes complete. Stops at an envelope that has no memory.
    fn consume(
        &mut self,
        (offset, bytes): (u64, &[u8]),
        memory: &mut Memory,
        delivery: &mut Delivery<'_>,
    ) -> Decoded<()> {
        let mut rest = &bytes[(self.next - offset).min(bytes.len() as u64) as usize..];
        while !rest.is_empty() {
            let size =
                Envelope::size_at(if self.partial.is_empty() { rest } else { &self.partial })?;
            let missing = size.map_or(1, |size| size - self.partial.len());
            let (piece, after) = rest.split_at(missing.min(rest.len()));
            if size == Some(piece.len()) {
                // A message that has waited for its turn may be retransmitted in one piece.
                self.take_partial(memory);
                Envelope::decode(piece)?.into_iter().for_each(|envelope| delivery.push(envelope));
            } else if size.is_none_or(|size| self.reserve(size, memory)) {
                self.partial.extend_from_slice(piece);
            } else {
                break;
            }
            (rest, self.next, self.refused) = (after, self.next + piece.len() as u64, 0);
            if size == Some(self.partial.len()) {
                let whole = self.take_partial(memory);
                Envelope::decode(&whole)?.into_iter().for_each(|envelope| delivery.push(envelope));
            }
        }
        Ok(())
    }

    /// Reserves the memory for a whole envelope, so that every started envelope can complete.
    fn reserve(&mut self, size: usize, memory: &mut Memory) -> bool {
        if self.reserved == size {
            return true;
        }
        memory.partial -= std::mem::take(&mut self.reserved);
        self.refused = size;
        memory.admits(size) && self.allocate(size, memory)
    }

    fn allocate(&mut self, size: usize, memory: &mut Memory) -> bool {
        debug_assert_eq!(self.reserved, 0, "a lane has at most one reservation");
        if self.partial.try_reserve_exact(size).is_err() {
            return false;
        }
        self.reserved = size;
        self.refused = 0;
        memory.partial += size;
        true
    }

    fn take_partial(&mut self, memory: &mut Memory) -> Vec<u8> {
        memory.partial -= std::mem::take(&mut self.reserved);
        std::mem::take(&mut self.partial)
    }

    fn skip_to(&mut self, offset: u64, memory: &mut Memory) {
        debug_assert!(offset > self.next, "a stream never rewinds, which would repeat messages");
        self.take_partial(memory);
        let early = std::mem::take(&mut self.early);
        memory.early -= early.values().map(|bytes| bytes.len() + EARLY_OVERHEAD).sum::<usize>();
        (self.next, self.announced, self.refused) = (offset, offset, 0);
    }

    /// Whether some of the sender's messages are known to be missing.
    pub(super) fn is_incomplete(&self) -> bool {
        !self.partial.is_empty() || self.next < self.announced
    }

    /// Notes where the stream ends. The sender may still be flushing, so the wait starts again.
    pub(super) fn expect_end(&mut self, now: Time, end: u64) {
        if self.end.is_none() {
            self.end = Some(end);
            self.heard = now;
        }
    }

    /// Stops waiting for a sender that has departed. Returns whether messages are missing.
    pub(super) fn give_up(&mut self, memory: &mut Memory) -> bool {
        let received = self.abandoned_at.unwrap_or(self.next);
        let lacks_tail = self.end.as_mut().is_some_and(|end| received < std::mem::take(end));
        let is_incomplete = self.is_incomplete();
        if is_incomplete {
            self.abandon(memory);
        }
        lacks_tail || is_incomplete
    }

    /// Discards incomplete messages. The next acknowledgement is beyond anything that the sender
    /// can have sent, which makes it restart the lane with a gap.
    fn abandon(&mut self, memory: &mut Memory) {
        self.abandoned_at = self.abandoned_at.or(Some(self.next));
        self.skip_to(self.next + Messages::WINDOW + 1, memory);
    }

    /// The acknowledgement, if one is owed.
    pub(super) fn take_ack(&mut self) -> Option<MessagesAck> {
        self.ack_at.take()?;
        (self.unacked_bytes, self.unacked_frames) = (0, 0);
        let mut ranges: Vec<Range<u64>> = Vec::new();
        for (offset, bytes) in &self.early {
            let span = self.next.max(*offset)..self.next.max(offset + bytes.len() as u64);
            let is_full = ranges.len() == MessagesAck::RANGES_MAX;
            match ranges.last_mut().filter(|last| span.start <= last.end) {
                Some(last) => last.end = last.end.max(span.end),
                None if is_full => break,
                None => ranges.push(span),
            }
        }
        let is_full = self.is_waiting();
        Some(MessagesAck { is_full, serial: self.serial, next: self.next, ranges })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::testing::START;

    /// A gives up on B's incomplete message during an outage. B queues more for A, and leaves.
    #[test]
    fn departure_after_an_abandoned_message_causes_another_gap() {
        let (mut receiver, mut memory) = (Receiver::default(), Memory::default());
        receiver.announced = 100;
        assert!(receiver.give_up(&mut memory));
        assert!(!receiver.give_up(&mut memory));
        receiver.expect_end(START, 500);
        assert!(receiver.give_up(&mut memory));
        assert!(!receiver.give_up(&mut memory));
    }
}
