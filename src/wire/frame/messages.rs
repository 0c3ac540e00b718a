//! The frames of a lane: the reliable byte stream that carries one member's messages to another.

use std::ops::Range;

use super::{Decoded, Malformed, Put, Reader};

/// Upper bound of offsets and serial numbers, so that adding a length cannot overflow.
const NUMBER_MAX: u64 = 1 << 62;

/// Reads a number that is encoded as its distance from `from`.
fn number_after(r: &mut Reader<'_>, from: u64) -> Decoded<u64> {
    from.checked_add(r.varint()?).filter(|number| *number <= NUMBER_MAX).ok_or(Malformed)
}

/// Body of `MESSAGES`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Messages<'a> {
    /// The receiver must not delay its acknowledgement.
    pub is_urgent: bool,
    /// Counts the lane's frames. A retransmission gets a new number.
    pub serial: u64,
    /// The lowest offset that the sender still has. An envelope starts there.
    pub base: u64,
    /// The offset of `bytes` in the lane; at least `base`.
    pub offset: u64,
    /// Empty in a poll, which only requests an acknowledgement.
    pub bytes: &'a [u8],
}

impl<'a> Messages<'a> {
    /// Maximum size in bytes of the fields before `bytes`.
    pub const HEAD_MAX: usize = 24;
    /// Maximum length of `bytes`, which keeps a packet below 64 KiB.
    pub const BYTES_MAX: usize = 63 << 10;
    /// Maximum distance in bytes from the acknowledged offset to the end of a frame.
    pub const WINDOW: u64 = 1 << 20;

    pub(super) fn read(r: &mut Reader<'a>) -> Decoded<Messages<'a>> {
        let (is_urgent, serial, base) =
            (r.u8()? & 1 != 0, number_after(r, 0)?, number_after(r, 0)?);
        let (offset, bytes) = (number_after(r, base)?, r.bytes(r.len())?);
        let frame = Messages { is_urgent, serial, base, offset, bytes };
        (bytes.len() <= Messages::BYTES_MAX).then_some(frame).ok_or(Malformed)
    }

    pub(crate) fn put(&self, out: &mut Vec<u8>) {
        out.push(self.is_urgent.into());
        out.put_varint(self.serial);
        out.put_varint(self.base);
        out.put_varint(self.offset - self.base);
        out.extend_from_slice(self.bytes);
    }
}

/// Body of `MESSAGES_ACK`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MessagesAck {
    /// The receiver has no memory for the message at `next` yet.
    pub is_full: bool,
    /// The highest [`Messages::serial`] that has arrived.
    pub serial: u64,
    /// All bytes below this offset have arrived.
    pub next: u64,
    /// The first ranges above `next` that have arrived, ascending.
    pub ranges: Vec<Range<u64>>,
}

impl MessagesAck {
    /// Maximum number of ranges. They fit the smallest datagram.
    pub const RANGES_MAX: usize = 32;
    /// Maximum size in bytes. A distance within the window takes up to 3 bytes.
    pub const SIZE_MAX: usize = Messages::HEAD_MAX + 2 * 3 * MessagesAck::RANGES_MAX;

    pub(super) fn read(r: &mut Reader<'_>) -> Decoded<MessagesAck> {
        let (is_full, serial, next) = (r.u8()? & 1 != 0, number_after(r, 0)?, number_after(r, 0)?);
        let (mut ranges, mut end) = (Vec::new(), next);
        for _ in 0..r.count(MessagesAck::RANGES_MAX)? {
            let start = number_after(r, end)?;
            end = number_after(r, start)?;
            ranges.push(start..end);
        }
        Ok(MessagesAck { is_full, serial, next, ranges })
    }

    pub(super) fn put(&self, out: &mut Vec<u8>) {
        out.push(self.is_full.into());
        out.put_varint(self.serial);
        out.put_varint(self.next);
        out.put_varint(self.ranges.len() as u64);
        let mut last = self.next;
        for offset in self.ranges.iter().flat_map(|range| [range.start, range.end]) {
            out.put_varint(offset - std::mem::replace(&mut last, offset));
        }
    }
}
