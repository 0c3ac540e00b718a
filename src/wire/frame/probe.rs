//! The frames of failure detection: SWIM's (Das, Gupta and Motivala, 2002) with Lifeguard's
//! confirmations (Dadgar, Phillips and Currey, 2018).

use super::record::read_counter;
use super::{Decoded, Put, Reader};
use crate::model::{Cause, LifeId};

/// Body of `PING` and of `ACK`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ping {
    /// Number of the probe. Its `ACK` has the same.
    pub seq: u32,
    /// Digest of the sender: equal digests prove equal knowledge. 0 in an `ACK` if it equals that
    /// of the probe, or if a relay passes it on. 0 is not sent. A probe that needs no proof has
    /// [`Ping::short`] of it, in four bytes.
    pub digest: u64,
}

impl Ping {
    /// The half of a digest that is enough to notice a change. It proves nothing.
    pub fn short(digest: u64) -> u64 {
        digest & u64::from(u32::MAX)
    }

    pub(super) fn read(r: &mut Reader<'_>) -> Decoded<Ping> {
        let seq = r.u32()?;
        let digest = match r.len() {
            0 => 0,
            4 => r.u32()?.into(),
            _ => r.u64()?,
        };
        Ok(Ping { seq, digest })
    }

    pub(super) fn put(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.seq.to_le_bytes());
        match u32::try_from(self.digest) {
            Ok(0) => {}
            Ok(short) => out.extend_from_slice(&short.to_le_bytes()),
            Err(_) => out.extend_from_slice(&self.digest.to_le_bytes()),
        }
    }
}

/// Body of `PING_REQ`: probe a member for the sender.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PingReq {
    /// Number of the sender's probe.
    pub seq: u32,
    /// The member to probe. Not an address, so that no sender can direct probes to any address.
    pub target: LifeId,
    /// The relay answers with `NACK` if the target has not answered within this time, in ms.
    pub within_ms: u16,
}

impl PingReq {
    pub(super) fn read(r: &mut Reader<'_>) -> Decoded<PingReq> {
        Ok(PingReq { seq: r.u32()?, target: r.life()?, within_ms: r.u16()? })
    }

    pub(super) fn put(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.seq.to_le_bytes());
        out.extend_from_slice(&self.target.to_le_bytes());
        out.extend_from_slice(&self.within_ms.to_le_bytes());
    }
}

/// Body of `SUSPECT_QUERY` and of `SUSPECT_VOTE`: a member does not answer the sender.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Accusation {
    /// The suspect.
    pub target: LifeId,
    /// Its incarnation. A higher one refutes the accusation.
    pub incarnation: u64,
    /// What connecting to it has shown.
    pub cause: Cause,
}

impl Accusation {
    pub(super) fn read(r: &mut Reader<'_>) -> Decoded<Accusation> {
        let (target, cause) = (r.life()?, Cause::from_code(r.u8()?));
        Ok(Accusation { target, incarnation: read_counter(r)?, cause })
    }

    pub(super) fn put(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.target.to_le_bytes());
        out.push(self.cause.code() as u8);
        out.put_varint(self.incarnation);
    }
}
