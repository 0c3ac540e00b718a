//! The statement: what its sender knows of members and holds of their entries. Scuttlebutt's digest
//! (van Renesse et al., 2008), with gaps.

use super::record::{read_counter, read_status};
use super::{Decoded, Malformed, Put, Reader};
use crate::model::{Held, INTERVALS_MAX, LifeId, MemberStatus};

/// What the sender knows of one member, and holds of its entries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DigestRow {
    /// The member's life.
    pub nonce: LifeId,
    /// Its incarnation, as the sender knows it.
    pub incarnation: u64,
    /// Its status, as the sender knows it.
    pub status: MemberStatus,
    /// Sequence numbers that the sender holds.
    pub held: Held,
    /// Highest collected number that the sender knows.
    pub floor: u64,
    /// How far a reset has come that is under way at the sender.
    pub reset: Option<u64>,
    /// Number of an entry whose value the sender has in part, and the size of that part in bytes.
    pub part: Option<(u64, u64)>,
    /// Do not send the missing entries: the sender has requested them from another member, or keeps
    /// none of this life.
    pub asked: bool,
}

const ROW_PART: u8 = 0x08;
const ROW_ABOVE: u8 = 0x10;
const ROW_RESET: u8 = 0x20;
const ROW_FLOOR: u8 = 0x40;
const ROW_ASKED: u8 = 0x80;

impl DigestRow {
    /// Appends the row to `out`.
    pub fn put(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.nonce.to_le_bytes());
        out.put_varint(self.incarnation);
        let mut flags = self.status.code() as u8;
        flags |= if self.held.above.is_empty() { 0 } else { ROW_ABOVE };
        flags |= if self.part.is_some() { ROW_PART } else { 0 };
        flags |= if self.reset.is_some() { ROW_RESET } else { 0 };
        flags |= if self.floor > 0 { ROW_FLOOR } else { 0 };
        flags |= if self.asked { ROW_ASKED } else { 0 };
        out.push(flags);
        out.put_varint(self.held.watermark);
        if !self.held.above.is_empty() {
            out.push(self.held.above.len() as u8);
            let mut last = self.held.watermark;
            for &(from, to) in &self.held.above {
                out.put_varint(from - last);
                out.put_varint(to - from);
                last = to;
            }
        }
        if let Some(pos) = self.reset {
            out.put_varint(pos);
        }
        if self.floor > 0 {
            out.put_varint(self.floor);
        }
        if let Some((seq, bytes)) = self.part {
            out.put_varint(seq);
            out.put_varint(bytes);
        }
    }

    fn read(r: &mut Reader<'_>) -> Decoded<DigestRow> {
        let nonce = r.life()?;
        let incarnation = read_counter(r)?;
        let flags = r.u8()?;
        let mut held = Held { watermark: r.varint()?, above: Vec::new() };
        if flags & ROW_ABOVE != 0 {
            held.above = read_intervals(r, held.watermark)?;
        }
        let reset = if flags & ROW_RESET != 0 { Some(r.varint()?) } else { None };
        let floor = if flags & ROW_FLOOR != 0 { r.varint()? } else { 0 };
        let part = if flags & ROW_PART != 0 { Some((r.varint()?, r.varint()?)) } else { None };
        if nonce == LifeId::NONE {
            return Err(Malformed);
        }
        let (status, asked) = (read_status(flags & 0x07)?, flags & ROW_ASKED != 0);
        Ok(DigestRow { nonce, incarnation, status, held, floor, reset, part, asked })
    }
}

fn read_intervals(r: &mut Reader<'_>, watermark: u64) -> Decoded<Vec<(u64, u64)>> {
    let n = usize::from(r.u8()?);
    if n == 0 || n > INTERVALS_MAX {
        return Err(Malformed);
    }
    let mut intervals = Vec::with_capacity(n);
    let mut last = watermark;
    for _ in 0..n {
        let from = last.checked_add(r.varint()?).ok_or(Malformed)?;
        let to = from.checked_add(r.varint()?).ok_or(Malformed)?;
        if from == last || to == from {
            return Err(Malformed);
        }
        intervals.push((from, to));
        last = to;
    }
    Ok(intervals)
}

/// Purpose of a statement, and what its receiver answers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Purpose {
    /// States what the sender holds now. The receiver sends what is missing there.
    Inform = 0,
    /// Requests a comparison. The receiver answers with `Reply` or `Equal`.
    Request = 1,
    /// Answers the request of the same number: the digests differ.
    Reply = 2,
    /// Acknowledges. What the sender lacks is under way to it, or it requests it later.
    Ack = 3,
    /// Answers the request of the same number: the digests are equal.
    Equal = 4,
    /// Requests the receiver's rows of the same owners.
    Query = 5,
}

impl Purpose {
    fn read(bits: u8) -> Decoded<Purpose> {
        use Purpose::*;
        [Inform, Request, Reply, Ack, Equal, Query]
            .into_iter()
            .find(|p| *p as u8 == bits)
            .ok_or(Malformed)
    }

    /// Whether a number matches requests to their answers.
    pub(super) fn is_numbered(self) -> bool {
        matches!(self, Purpose::Request | Purpose::Reply | Purpose::Equal)
    }
}

/// Body of `STATEMENT`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Statement {
    /// Purpose.
    pub purpose: Purpose,
    /// Number of the request; 0 where the purpose has none.
    pub id: u32,
    /// [`crate::model::Roots::digest`] of the sender.
    pub digest: Option<u64>,
    /// Inclusive range of lives for which the rows are complete: the sender lacks each member
    /// without a row.
    pub range: Option<(LifeId, LifeId)>,
    /// One row for each member.
    pub rows: Vec<DigestRow>,
}

const STATEMENT_DIGEST: u8 = 0x10;
const STATEMENT_RANGE: u8 = 0x20;

impl Statement {
    /// A statement of rows alone.
    pub fn of_rows(purpose: Purpose, rows: Vec<DigestRow>) -> Statement {
        Statement { purpose, id: 0, digest: None, range: None, rows }
    }

    pub(super) fn put(&self, out: &mut Vec<u8>) {
        out.reserve(32 + self.rows.len() * 16);
        let mut flags = self.purpose as u8;
        flags |= if self.digest.is_some() { STATEMENT_DIGEST } else { 0 };
        flags |= if self.range.is_some() { STATEMENT_RANGE } else { 0 };
        out.push(flags);
        if self.purpose.is_numbered() {
            out.extend_from_slice(&self.id.to_le_bytes());
        }
        if let Some(digest) = self.digest {
            out.extend_from_slice(&digest.to_le_bytes());
        }
        if let Some((lo, hi)) = self.range {
            out.extend_from_slice(&lo.to_le_bytes());
            out.extend_from_slice(&hi.to_le_bytes());
        }
        for row in &self.rows {
            row.put(out);
        }
    }

    pub(super) fn read(r: &mut Reader<'_>) -> Decoded<Statement> {
        let flags = r.u8()?;
        if flags & !(0x0f | STATEMENT_DIGEST | STATEMENT_RANGE) != 0 {
            return Err(Malformed);
        }
        let purpose = Purpose::read(flags & 0x0f)?;
        let id = if purpose.is_numbered() { r.u32()? } else { 0 };
        let digest = if flags & STATEMENT_DIGEST != 0 { Some(r.u64()?) } else { None };
        let range = match flags & STATEMENT_RANGE {
            0 => None,
            _ => Some((r.life()?, r.life()?))
                .filter(|(lo, hi)| lo <= hi)
                .map(Some)
                .ok_or(Malformed)?,
        };
        let mut rows = Vec::new();
        while !r.is_empty() {
            rows.push(DigestRow::read(r)?);
        }
        Ok(Statement { purpose, id, digest, range, rows })
    }
}
