//! Frames that go down a tree over the hash ring. Each names the range of the ring that its
//! receiver serves.

use std::borrow::Cow;

use super::record::Record;
use super::{Decoded, Malformed, Put, Reader};
use crate::model::{LifeId, RingRange};
use crate::wire::codec::varint_len;
use crate::wire::segment::{self, Segment};

fn read_range(r: &mut Reader<'_>) -> Decoded<RingRange> {
    Ok(RingRange { from: r.u64()?, to: r.u64()? })
}

fn put_range(range: RingRange, out: &mut Vec<u8>) {
    out.extend_from_slice(&range.from.to_le_bytes());
    out.extend_from_slice(&range.to.to_le_bytes());
}

fn read_optional_range(r: &mut Reader<'_>) -> Decoded<Option<RingRange>> {
    match r.u8()? {
        0 => Ok(None),
        1 => read_range(r).map(Some),
        _ => Err(Malformed),
    }
}

fn put_optional_range(range: Option<RingRange>, out: &mut Vec<u8>) {
    out.push(range.is_some().into());
    if let Some(range) = range {
        put_range(range, out);
    }
}

/// Body of `RUMOR`: fresh entries of one owner.
#[derive(Clone, Copy, Debug)]
pub struct Rumor<'a> {
    /// The range that the receiver passes it on in.
    pub range: RingRange,
    /// The entries.
    pub segment: Segment<'a>,
}

impl<'a> Rumor<'a> {
    /// The body for a segment that is encoded already.
    pub fn encode(range: RingRange, segment: &[u8]) -> Vec<u8> {
        let mut out = Vec::with_capacity(16 + segment.len());
        put_range(range, &mut out);
        out.extend_from_slice(segment);
        out
    }

    pub(super) fn read(r: &mut Reader<'a>) -> Decoded<Rumor<'a>> {
        Ok(Rumor { range: read_range(r)?, segment: Segment::decode(r.bytes(r.len())?)? })
    }
}

/// Body of `ANNOUNCEMENT`: the sender holds entries that the receiver requests if it lacks them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Announcement {
    /// The range that the receiver passes it on in.
    pub range: RingRange,
    /// Owner of the entries.
    pub owner: LifeId,
    /// Number of the last of them.
    pub to: u64,
    /// Set if the sender is pushing the entries after this number on a stream.
    pub pushed_after: Option<u64>,
}

impl Announcement {
    pub(super) fn read(r: &mut Reader<'_>) -> Decoded<Announcement> {
        let (range, owner, to) = (read_range(r)?, r.life()?, r.varint()?);
        let pushed_after = r.varint().ok().filter(|after| *after < to);
        Ok(Announcement { range, owner, to, pushed_after })
    }

    pub(super) fn put(&self, out: &mut Vec<u8>) {
        put_range(self.range, out);
        out.extend_from_slice(&self.owner.to_le_bytes());
        out.put_varint(self.to);
        self.pushed_after.into_iter().for_each(|after| out.put_varint(after));
    }
}

/// Body of `CLAIMS`: new records for all members.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Claims {
    /// The range that the receiver passes them on in.
    pub range: RingRange,
    /// The records.
    pub records: Vec<Record>,
}

impl Claims {
    pub(super) fn read(r: &mut Reader<'_>) -> Decoded<Claims> {
        Ok(Claims { range: read_range(r)?, records: Record::read_all(r)? })
    }

    pub(super) fn put(&self, out: &mut Vec<u8>) {
        put_range(self.range, out);
        self.records.iter().for_each(|record| record.put(out));
    }
}

/// Maximum number of records in a group. More do not fit the 1,200 bytes that correct members send.
const GROUP_RECORDS_MAX: usize = 64;

/// Body of `GROUP`: new records of many members.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Group {
    /// Chosen by the sender. The `GROUP_ACK` and a repeat have the same.
    pub id: u32,
    /// The range that the receiver passes them on in. `None`: the receiver collects them.
    pub range: Option<RingRange>,
    /// Another member that knows the records, and so can vouch for them; 0 if there is none.
    pub witness: LifeId,
    /// The records.
    pub records: Vec<Record>,
}

impl Group {
    pub(super) fn read(r: &mut Reader<'_>) -> Decoded<Group> {
        let (id, range, witness) = (r.u32()?, read_optional_range(r)?, r.life()?);
        let records = Record::read_all(r)?;
        if records.len() > GROUP_RECORDS_MAX {
            return Err(Malformed);
        }
        Ok(Group { id, range, witness, records })
    }

    pub(super) fn put(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.id.to_le_bytes());
        put_optional_range(self.range, out);
        out.extend_from_slice(&self.witness.to_le_bytes());
        self.records.iter().for_each(|record| record.put(out));
    }
}

/// Maximum size in bytes of the segments of a batch. Receivers keep them for repeats. Correct
/// members send 1,200 bytes, and a few more as ages grow.
const SEGMENTS_BYTES_MAX: usize = 2048;

/// One or more segments, each behind its length.
#[derive(Clone, Debug)]
pub struct Segments<'a> {
    bytes: &'a [u8],
    all: Vec<Segment<'a>>,
}

impl<'a> Segments<'a> {
    /// Decodes and checks all segments.
    pub fn decode(bytes: &'a [u8]) -> Decoded<Segments<'a>> {
        if !(1..=SEGMENTS_BYTES_MAX).contains(&bytes.len()) {
            return Err(Malformed);
        }
        let (mut r, mut all) = (Reader::new(bytes), Vec::new());
        while !r.is_empty() {
            let len = r.count(r.len())?;
            all.push(Segment::decode(r.bytes(len)?)?);
        }
        Ok(Segments { bytes, all })
    }

    /// Appends an encoded segment to `out`.
    pub fn put(segment: &[u8], out: &mut Vec<u8>) {
        out.put_varint(segment.len() as u64);
        out.extend_from_slice(segment);
    }

    /// Number of bytes that [`Segments::put`] appends.
    pub fn size_of(segment: &[u8]) -> usize {
        varint_len(segment.len() as u64) + segment.len()
    }

    /// The same segments after their entries have aged by `ms`. Returns malformed ones unchanged.
    pub fn aged(bytes: &[u8], ms: u64) -> Cow<'_, [u8]> {
        let segments = if ms > 0 { Segments::decode(bytes).ok() } else { None };
        let Some(segments) = segments else { return bytes.into() };
        let mut out = Vec::new();
        segments.iter().for_each(|s| Segments::put(&segment::aged(s.bytes(), ms), &mut out));
        out.into()
    }

    /// The bytes that they were decoded from.
    pub fn bytes(&self) -> &'a [u8] {
        self.bytes
    }

    /// The segments in order.
    pub fn iter(&self) -> impl Iterator<Item = &Segment<'a>> {
        self.all.iter()
    }
}

/// Body of `BATCH`: fresh entries of one or more owners.
#[derive(Clone, Debug)]
pub struct Batch<'a> {
    /// Chosen by the sender. The `BATCH_ACK` and a repeat have the same.
    pub id: u32,
    /// The range that the receiver passes it on in. `None`: the receiver collects the entries of
    /// the sender for a batch to all members.
    pub range: Option<RingRange>,
    /// The entries.
    pub segments: Segments<'a>,
}

impl<'a> Batch<'a> {
    /// The body for segments that are encoded already.
    pub fn encode(id: u32, range: Option<RingRange>, segments: &[u8]) -> Vec<u8> {
        let mut out = Vec::with_capacity(21 + segments.len());
        out.extend_from_slice(&id.to_le_bytes());
        put_optional_range(range, &mut out);
        out.extend_from_slice(segments);
        out
    }

    pub(super) fn read(r: &mut Reader<'a>) -> Decoded<Batch<'a>> {
        let id = r.u32()?;
        let range = read_optional_range(r)?;
        Ok(Batch { id, range, segments: Segments::decode(r.bytes(r.len())?)? })
    }
}
