//! Frames of the handshake that admits a newcomer, or an observer.

use super::record::{Record, read_counter};
use super::{Decoded, Put, Reader};

/// Body of `JOIN`: a newcomer requests to be admitted by the node at an address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Join {
    /// Token of the `CHALLENGE` that this answers; 0 in the first request.
    pub token: u64,
    /// The newcomer.
    pub record: Record,
}

impl Join {
    pub(super) fn read(r: &mut Reader<'_>) -> Decoded<Join> {
        Ok(Join { token: r.u64()?, record: Record::read(r)? })
    }

    pub(super) fn put(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.token.to_le_bytes());
        self.record.put(out);
    }
}

/// Body of `OBSERVE`: an observer requests to be served by the node at an address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Observe {
    /// Token of the `CHALLENGE` that this answers; 0 in the first request.
    pub token: u64,
    /// The observer was sent here by another member, or has chosen this one itself. The receiver
    /// sends it elsewhere only if it has no room.
    pub is_handed_on: bool,
    /// The observer.
    pub record: Record,
}

impl Observe {
    pub(super) fn read(r: &mut Reader<'_>) -> Decoded<Observe> {
        let (token, flags) = (r.u64()?, r.u8()?);
        Ok(Observe { token, is_handed_on: flags & HANDED_ON != 0, record: Record::read(r)? })
    }

    pub(super) fn put(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.token.to_le_bytes());
        out.push(if self.is_handed_on { HANDED_ON } else { 0 });
        self.record.put(out);
    }
}

/// Flag of [`Observe::is_handed_on`].
const HANDED_ON: u8 = 1;

/// Body of `CHALLENGE`: the answer to a first `JOIN`. Its token proves the newcomer's address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Challenge {
    /// The newcomer returns it in the next `JOIN`.
    pub token: u64,
    /// Highest known generation of another life of the newcomer's id; 0 if there is none.
    pub generation: u64,
    /// Number of zero bytes behind the fields. They make the packet as large as the `JOIN` that it
    /// answers, so that the next `JOIN` may be as large again.
    pub padding: usize,
}

impl Challenge {
    pub(super) fn read(r: &mut Reader<'_>) -> Decoded<Challenge> {
        Ok(Challenge { token: r.u64()?, generation: read_counter(r)?, padding: r.len() })
    }

    pub(super) fn put(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.token.to_le_bytes());
        out.put_varint(self.generation);
        out.resize(out.len() + self.padding, 0);
    }
}
