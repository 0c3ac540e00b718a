//! A part of a value that is too large for one packet, so that an interrupted transfer continues
//! where it stopped.

use super::{Decoded, Malformed, Put, Reader};
use crate::collections::allocation;
use crate::error::Result;
use crate::wire::segment::{Segment, SegmentBuilder, WireEntry};

/// Maximum size in bytes of a part besides its segment and its bytes.
pub const PART_HEAD: usize = 30;

/// Body of `PART`.
#[derive(Clone, Copy, Debug)]
pub struct Part<'a> {
    /// Position of the bytes in the value.
    pub offset: u64,
    /// Size of the value in bytes.
    pub total: u64,
    /// A segment with this entry alone, and without its value.
    pub segment: Segment<'a>,
    /// Bytes of the value, at least one.
    pub bytes: &'a [u8],
}

impl<'a> Part<'a> {
    /// The body for a segment that is encoded already.
    pub fn encode(offset: u64, total: u64, segment: &[u8], bytes: &[u8]) -> Vec<u8> {
        let out = Vec::with_capacity(PART_HEAD + segment.len() + bytes.len());
        Part::encode_into(out, offset, total, segment, bytes)
    }

    /// Like [`Part::encode`], but returns `None` if there is no memory.
    pub(crate) fn try_encode(
        offset: u64,
        total: u64,
        segment: &[u8],
        bytes: &[u8],
    ) -> Option<Vec<u8>> {
        let out = allocation::with_capacity(PART_HEAD + segment.len() + bytes.len()).ok()?;
        Some(Part::encode_into(out, offset, total, segment, bytes))
    }

    fn encode_into(
        mut out: Vec<u8>,
        offset: u64,
        total: u64,
        segment: &[u8],
        bytes: &[u8],
    ) -> Vec<u8> {
        out.put_varint(offset);
        out.put_varint(total);
        out.put_varint(segment.len() as u64);
        out.extend_from_slice(segment);
        out.extend_from_slice(bytes);
        out
    }

    pub(super) fn read(r: &mut Reader<'a>) -> Decoded<Part<'a>> {
        let (offset, total) = (r.varint()?, r.varint()?);
        let length = r.count(r.len())?;
        let segment = Segment::decode(r.bytes(length)?)?;
        let bytes = r.bytes(r.len())?;
        let has_value = segment.entries().any(|entry| entry.deleted || !entry.value.is_empty());
        let end = offset.checked_add(bytes.len() as u64).ok_or(Malformed)?;
        if segment.count() != 1 || has_value || bytes.is_empty() || end > total {
            return Err(Malformed);
        }
        Ok(Part { offset, total, segment, bytes })
    }

    /// Number of the entry.
    pub fn seq(&self) -> u64 {
        self.segment.entries().next().map_or(0, |entry| entry.seq)
    }

    /// Age and time to live of the entry, as the sender knew them.
    pub fn times(&self) -> (u64, Option<u64>) {
        self.segment.entries().next().map_or((0, None), |entry| (entry.age_ms, entry.ttl_ms))
    }

    /// The body of the segment with the whole value, its age and its time to live. Fails if there
    /// is no memory for it.
    pub fn with_value(&self, value: &[u8], age_ms: u64, ttl_ms: Option<u64>) -> Result<Vec<u8>> {
        let head = self.segment.head;
        let mut builder = SegmentBuilder::new(head.owner, head.floor, head.from, head.reset);
        builder.set_end(head.end);
        for entry in self.segment.entries() {
            builder.try_push(&WireEntry { value, age_ms, ttl_ms, ..entry })?;
        }
        Ok(builder.finish(head.to))
    }
}
