//! Frames with which a member confirms many lives at once.

use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::{Decoded, Put, Reader};
use crate::model::{Contact, LifeId};

/// Body of `VOUCH_QUERY`: lives that the receiver may hold to be alive.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VouchQuery {
    /// Names the query, and proves who answers. Other members cannot guess it.
    pub token: u64,
    /// Each life with its [`VouchQuery::checksum`].
    pub lives: Vec<(LifeId, u32)>,
}

impl VouchQuery {
    /// Maximum number of lives: one for each bit of the answer.
    pub const LIVES_MAX: usize = u128::BITS as usize;

    /// Number of lives that fit a body of `room` bytes.
    pub fn capacity(room: usize) -> usize {
        (room.saturating_sub(10) / 12).clamp(1, VouchQuery::LIVES_MAX)
    }

    /// Checksum of the id, generation and address of a life. `buffer` saves an allocation.
    pub fn checksum(token: u64, contact: &Contact, buffer: &mut Vec<u8>) -> u32 {
        buffer.clear();
        buffer.put_text(contact.life.id.as_str());
        buffer.put_varint(contact.life.generation);
        buffer.put_address(contact.address);
        xxh3_64_with_seed(buffer, token) as u32
    }

    pub(super) fn read(r: &mut Reader<'_>) -> Decoded<VouchQuery> {
        let (token, count) = (r.u64()?, r.count(VouchQuery::LIVES_MAX)?);
        let lives = (0..count).map(|_| Ok((r.life()?, r.u32()?))).collect::<Decoded<_>>()?;
        Ok(VouchQuery { token, lives })
    }

    pub(super) fn put(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.token.to_le_bytes());
        out.put_varint(self.lives.len() as u64);
        for (life, checksum) in &self.lives {
            out.extend_from_slice(&life.to_le_bytes());
            out.extend_from_slice(&checksum.to_le_bytes());
        }
    }
}

/// Body of `SIDE_QUERY`: a query about thousands of lives, as sums over equal ranges of nonces.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SideQuery {
    /// As in a [`VouchQuery`].
    pub token: u64,
    /// For each range two sums of [`SideQuery::term`]: over the side that is dead at the sender,
    /// and over both sides. The receiver may have revived the sender's side already.
    pub sums: Vec<[u32; 2]>,
}

impl SideQuery {
    /// Number of ranges that fit a body of `room` bytes.
    pub fn capacity(room: usize) -> usize {
        (room.saturating_sub(10) / 8).clamp(1, VouchQuery::LIVES_MAX)
    }

    /// The range that has a life, of `ranges` equal ones.
    pub fn range_of(life: LifeId, ranges: usize) -> usize {
        ((u128::from(life.0) * ranges as u128) >> u64::BITS) as usize
    }

    /// The part of a life in a sum. `buffer` saves an allocation.
    pub fn term(token: u64, contact: &Contact, buffer: &mut Vec<u8>) -> u32 {
        buffer.clear();
        buffer.extend_from_slice(&contact.life.nonce.to_le_bytes());
        buffer.extend_from_slice(&contact.life.generation.to_le_bytes());
        buffer.put_address(contact.address);
        xxh3_64_with_seed(buffer, token) as u32
    }

    pub(super) fn read(r: &mut Reader<'_>) -> Decoded<SideQuery> {
        let (token, count) = (r.u64()?, r.count(VouchQuery::LIVES_MAX)?);
        let sums = (0..count).map(|_| Ok([r.u32()?, r.u32()?])).collect::<Decoded<_>>()?;
        Ok(SideQuery { token, sums })
    }

    pub(super) fn put(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.token.to_le_bytes());
        out.put_varint(self.sums.len() as u64);
        out.extend(self.sums.iter().flatten().flat_map(|sum| sum.to_le_bytes()));
    }
}

/// Body of `VOUCH`: the lives of a query that are alive at the sender, with the same checksum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Vouch {
    /// Token of the query.
    pub token: u64,
    /// One bit for each life or range of the query, the lowest for the first.
    pub alive: u128,
}

impl Vouch {
    pub(super) fn read(r: &mut Reader<'_>) -> Decoded<Vouch> {
        let (token, low, high) = (r.u64()?, r.varint()?, r.varint()?);
        Ok(Vouch { token, alive: u128::from(high) << 64 | u128::from(low) })
    }

    /// Varints keep the answer smaller than its query.
    pub(super) fn put(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.token.to_le_bytes());
        out.put_varint(self.alive as u64);
        out.put_varint((self.alive >> 64) as u64);
    }
}
