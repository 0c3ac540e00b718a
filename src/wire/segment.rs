//! The segment: the form in which all entries travel, in rumors, exchanges and resets.
//!
//! A segment covers the sequence numbers (from, to] of one owner. It has the latest version of
//! every key that the owner changed in that interval. Numbers without an entry were overwritten or
//! collected.

use std::borrow::Cow;

use super::codec::{Decoded, Malformed, Put, Reader, varint_len};
use crate::collections::allocation;
use crate::model::LifeId;

/// An entry as it travels. Borrows from the packet, or from the store when it is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WireEntry<'a> {
    /// Sequence number.
    pub seq: u64,
    /// A tombstone.
    pub deleted: bool,
    /// The key.
    pub key: &'a str,
    /// Type URL, empty for plain bytes.
    pub type_url: &'a str,
    /// The value.
    pub value: &'a [u8],
    /// Time in ms since the owner wrote it, as far as the sender knows.
    pub age_ms: u64,
    /// Time in ms for which readers may still see it; `None` without a time to live.
    pub ttl_ms: Option<u64>,
}

/// Maximum size in bytes of a segment with several entries. Bounds the time to apply one.
pub const SEGMENT_MAX: usize = 1 << 20;

const DELETED: u8 = 0x80;
const TTL: u8 = 0x40;
/// Type URLs that are written as their index. Only append to them. 15 means that the URL follows.
const TYPES: &[&str] = &[
    "",
    "type.googleapis.com/google.protobuf.StringValue",
    "type.googleapis.com/google.protobuf.BoolValue",
    "type.googleapis.com/google.protobuf.Int64Value",
    "type.googleapis.com/google.protobuf.DoubleValue",
];
const TYPE_INLINE: u8 = 15;

impl WireEntry<'_> {
    /// Appends the entry; `last` is the number of the one before it, or the segment's `from`.
    fn put(&self, last: u64, out: &mut Vec<u8>) {
        out.put_varint(self.seq - last);
        let code = TYPES.iter().position(|t| *t == self.type_url).map_or(TYPE_INLINE, |i| i as u8);
        let ttl = if self.ttl_ms.is_some() { TTL } else { 0 };
        out.push(code | ttl | if self.deleted { DELETED } else { 0 });
        out.put_text(self.key);
        if code == TYPE_INLINE {
            out.put_text(self.type_url);
        }
        out.put_varint(self.age_ms);
        if let Some(ttl) = self.ttl_ms {
            out.put_varint(ttl);
        }
        if !self.deleted {
            out.put_varint(self.value.len() as u64);
            out.extend_from_slice(self.value);
        }
    }

    /// Maximum number of bytes that [`SegmentBuilder`] writes for the entry.
    pub fn size_bound(&self) -> usize {
        let type_url = if TYPES.contains(&self.type_url) { 0 } else { 1 + self.type_url.len() };
        10 + 1
            + 1
            + self.key.len()
            + type_url
            + varint_len(self.age_ms)
            + 10
            + 10
            + self.value.len()
    }
}

/// Head of a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SegmentHead {
    /// Nonce of the owner's life.
    pub owner: LifeId,
    /// The segment is part of a reset.
    pub reset: bool,
    /// Tombstones up to this number are collected.
    pub floor: u64,
    /// Exclusive beginning of the interval.
    pub from: u64,
    /// Inclusive end of the interval.
    pub to: u64,
    /// In a reset, the highest number that the sender holds or knows to lack; otherwise 0. A key
    /// that the sender does not list up to `to` is deleted, or has a number up to this one.
    pub end: u64,
}

impl SegmentHead {
    fn read(r: &mut Reader<'_>) -> Decoded<SegmentHead> {
        let owner = r.life()?;
        let flags = r.u8()?;
        if owner == LifeId::NONE || flags > 1 {
            return Err(Malformed);
        }
        let reset = flags & 1 != 0;
        let floor = r.varint()?;
        let from = r.varint()?;
        let to = from.checked_add(r.varint()?).ok_or(Malformed)?;
        let end = if reset { to.checked_add(r.varint()?).ok_or(Malformed)? } else { 0 };
        Ok(SegmentHead { owner, reset, floor, from, to, end })
    }
}

/// A decoded segment.
#[derive(Clone, Copy, Debug)]
pub struct Segment<'a> {
    /// Its head.
    pub head: SegmentHead,
    bytes: &'a [u8],
    entries: Reader<'a>,
    count: usize,
}

impl<'a> Segment<'a> {
    /// Decodes the body of a frame. Every entry is checked, so that a segment is applied whole or
    /// not at all.
    pub fn decode(body: &'a [u8]) -> Decoded<Segment<'a>> {
        let mut r = Reader::new(body);
        let head = SegmentHead::read(&mut r)?;
        let count = r.count(r.len())?;
        if count > 1 && body.len() > SEGMENT_MAX {
            return Err(Malformed);
        }
        let segment = Segment { head, bytes: body, entries: r, count };
        let mut check = segment.iter();
        for entry in &mut check {
            entry?;
        }
        if !check.reader.is_empty() {
            return Err(Malformed);
        }
        Ok(segment)
    }

    /// The body that it was decoded from.
    pub fn bytes(&self) -> &'a [u8] {
        self.bytes
    }

    /// Number of its entries.
    pub fn count(&self) -> usize {
        self.count
    }

    /// Its entries, ascending by number, all in (from, to].
    pub fn entries(&self) -> impl Iterator<Item = WireEntry<'a>> + use<'a> {
        self.iter().map_while(Result::ok)
    }

    fn iter(&self) -> Entries<'a> {
        Entries { reader: self.entries, left: self.count, last: self.head.from, to: self.head.to }
    }
}

/// The same segment after its entries have aged by `ms`. Returns a malformed one unchanged.
pub fn aged(body: &[u8], ms: u64) -> Cow<'_, [u8]> {
    let segment = if ms > 0 { Segment::decode(body).ok() } else { None };
    let Some(segment) = segment else { return body.into() };
    let SegmentHead { owner, reset, floor, from, to, end } = segment.head;
    let mut builder = SegmentBuilder::new(owner, floor, from, reset);
    builder.set_end(end);
    for entry in segment.entries() {
        let age_ms = entry.age_ms.saturating_add(ms);
        let ttl_ms = entry.ttl_ms.map(|ttl| ttl.saturating_sub(ms));
        builder.push(&WireEntry { age_ms, ttl_ms, ..entry });
    }
    builder.finish(to).into()
}

struct Entries<'a> {
    reader: Reader<'a>,
    left: usize,
    last: u64,
    to: u64,
}

impl<'a> Entries<'a> {
    fn read(&mut self) -> Decoded<WireEntry<'a>> {
        let r = &mut self.reader;
        let step = r.varint()?;
        let seq = self
            .last
            .checked_add(step)
            .filter(|seq| step > 0 && *seq <= self.to)
            .ok_or(Malformed)?;
        let flags = r.u8()?;
        let deleted = flags & DELETED != 0;
        let code = flags & 0x0f;
        // A deleted entry has no type, so that its key is all that it costs.
        if flags & !(DELETED | TTL | 0x0f) != 0 || deleted && flags != DELETED {
            return Err(Malformed);
        }
        let key = r.key()?;
        let type_url = match code {
            TYPE_INLINE => r.text()?,
            code => TYPES.get(usize::from(code)).ok_or(Malformed)?,
        };
        let age_ms = r.varint()?;
        let ttl_ms = if flags & TTL != 0 { Some(r.varint()?) } else { None };
        let value = if deleted {
            &[]
        } else {
            let len = r.count(r.len())?;
            r.bytes(len)?
        };
        Ok(WireEntry { seq, deleted, key, type_url, value, age_ms, ttl_ms })
    }
}

impl<'a> Iterator for Entries<'a> {
    type Item = Decoded<WireEntry<'a>>;

    fn next(&mut self) -> Option<Self::Item> {
        self.left = self.left.checked_sub(1)?;
        let entry = self.read();
        match &entry {
            Ok(e) => self.last = e.seq,
            Err(Malformed) => self.left = 0,
        }
        Some(entry)
    }
}

/// Writes a segment, entry by entry.
#[derive(Debug)]
pub struct SegmentBuilder {
    owner: LifeId,
    reset: bool,
    floor: u64,
    from: u64,
    last: u64,
    end: u64,
    count: u64,
    entries: Vec<u8>,
}

impl SegmentBuilder {
    const HEAD_MAX: usize = 8 + 1 + 10 * 5;

    /// A segment that begins after `from`.
    pub fn new(owner: LifeId, floor: u64, from: u64, reset: bool) -> SegmentBuilder {
        SegmentBuilder {
            owner,
            reset,
            floor,
            from,
            last: from,
            end: 0,
            count: 0,
            entries: Vec::new(),
        }
    }

    /// Sets the highest number that the sender of a reset holds or knows to lack.
    pub fn set_end(&mut self, end: u64) {
        self.end = end;
    }

    /// Maximum size in bytes so far, head included.
    pub fn len(&self) -> usize {
        Self::HEAD_MAX + self.entries.len()
    }

    /// Whether it has no entry yet.
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// Whether some number up to `to` has no entry.
    pub(crate) fn omits_any(&self, to: u64) -> bool {
        self.count < to - self.from
    }

    /// The number of the last entry, or `from`.
    pub fn last(&self) -> u64 {
        self.last
    }

    /// Appends an entry; numbers must ascend.
    pub fn push(&mut self, entry: &WireEntry<'_>) {
        entry.put(self.last, &mut self.entries);
        self.last = entry.seq;
        self.count += 1;
    }

    /// Appends an entry, or fails if there is no memory for it. Also reserves room for the head.
    pub(crate) fn try_push(&mut self, entry: &WireEntry<'_>) -> crate::error::Result<()> {
        allocation::reserve(&mut self.entries, entry.size_bound() + Self::HEAD_MAX)?;
        self.push(entry);
        Ok(())
    }

    /// Returns the body of the frame. The segment ends at `to`, which is not before its last entry.
    pub fn finish(self, to: u64) -> Vec<u8> {
        debug_assert!(to >= self.last);
        // The head is appended and rotated to the front, so the entries need no second buffer.
        let (size, mut out) = (self.entries.len(), self.entries);
        out.extend_from_slice(&self.owner.to_le_bytes());
        out.push(u8::from(self.reset));
        out.put_varint(self.floor);
        out.put_varint(self.from);
        out.put_varint(to - self.from);
        if self.reset {
            out.put_varint(self.end.saturating_sub(to));
        }
        out.put_varint(self.count);
        out.rotate_left(size);
        out
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::collection::vec;
    use proptest::prelude::*;

    type Owned = (u64, bool, String, String, Vec<u8>, u64, Option<u64>);

    fn entry() -> impl Strategy<Value = Owned> {
        let url = prop_oneof![Just(String::new()), Just(TYPES[3].to_owned()), "[a-z./]{1,40}"];
        (
            1u64..1000,
            any::<bool>(),
            "\\PC{1,40}",
            url,
            vec(any::<u8>(), 0..100),
            any::<u64>(),
            any::<Option<u64>>(),
        )
    }

    /// An encoded segment.
    fn segment() -> impl Strategy<Value = Vec<u8>> {
        (vec(entry(), 0..9), 0u64..1 << 50, any::<bool>()).prop_map(|(entries, from, reset)| {
            let mut builder = SegmentBuilder::new(LifeId(42), 7, from, reset);
            let mut seq = from;
            for (step, deleted, key, type_url, value, age_ms, ttl_ms) in &entries {
                seq += step;
                let (deleted, age_ms, ttl_ms) = (*deleted, *age_ms, *ttl_ms);
                let entry = WireEntry { seq, deleted, key, type_url, value, age_ms, ttl_ms };
                let tombstone = WireEntry { type_url: "", value: &[], ttl_ms: None, ..entry };
                builder.push(if deleted { &tombstone } else { &entry });
            }
            builder.finish(seq + 3)
        })
    }

    proptest! {
        #[test]
        fn a_segment_reads_back(
            entries in vec(entry(), 0..30),
            from in 0u64..1 << 50,
            floor: u64,
            more in 0u64..100,
            reset: bool,
            end in 0u64..1 << 51,
        ) {
            let mut builder = SegmentBuilder::new(LifeId(42), floor, from, reset);
            builder.set_end(end);
            let mut seq = from;
            let mut expected = Vec::new();
            for (step, deleted, key, type_url, value, age_ms, ttl_ms) in &entries {
                seq += step;
                let (type_url, value, ttl_ms) = if *deleted {
                    ("", &[][..], None)
                } else {
                    (type_url.as_str(), &value[..], *ttl_ms)
                };
                let (deleted, age_ms) = (*deleted, *age_ms);
                let entry = WireEntry { seq, deleted, key, type_url, value, age_ms, ttl_ms };
                let before = builder.len();
                builder.push(&entry);
                prop_assert!(builder.len() - before <= entry.size_bound());
                expected.push(entry);
            }
            let body = builder.finish(seq + more);
            let segment = Segment::decode(&body).unwrap();
            prop_assert_eq!(segment.head, SegmentHead {
                owner: LifeId(42), reset, floor, from, to: seq + more,
                end: if reset { end.max(seq + more) } else { 0 }
            });
            prop_assert_eq!(segment.entries().collect::<Vec<_>>(), expected);
        }

        #[test]
        fn aged_changes_only_ages(body in segment(), ms in 1u64..1 << 40) {
            let (before, after) = (Segment::decode(&body).unwrap(), aged(&body, ms));
            let after = Segment::decode(&after).unwrap();
            prop_assert_eq!(after.head, before.head);
            for (old, new) in before.entries().zip(after.entries()) {
                let ttl_ms = old.ttl_ms.map(|ttl| ttl.saturating_sub(ms));
                let age_ms = old.age_ms.saturating_add(ms);
                prop_assert_eq!(new, WireEntry { age_ms, ttl_ms, ..old });
            }
            prop_assert_eq!(after.entries().count(), before.entries().count());
        }

        #[test]
        fn any_bytes_are_read_without_a_panic(bytes in vec(any::<u8>(), 0..300)) {
            if let Ok(segment) = Segment::decode(&bytes) {
                let head = segment.head;
                prop_assert!(segment.entries().all(|e| e.seq > head.from && e.seq <= head.to));
            }
        }
    }
}
