//! The head of a shared value in the entry of its carrier. The value follows it.

use crate::model::LifeId;
use crate::wire::codec::{Decoded, Malformed, Put, Reader};
use crate::wire::frame::COUNTER_LIMIT;

const DELETED: u8 = 1;
const INHERITED: u8 = 2;

/// The type URL of a tombstone whose value has expired. A deletion has no type URL.
pub const EXPIRED: &str = "expired";

/// The writer of a version that another member carries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Writer<'a> {
    /// Its life.
    pub nonce: LifeId,
    /// Its generation.
    pub generation: u64,
    /// Its member id.
    pub id: &'a str,
}

/// Names one version of a shared value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Head<'a> {
    /// Orders the versions of a key. At least the writer's wall clock in microseconds.
    pub stamp: u64,
    /// The version has no value.
    pub is_deleted: bool,
    /// `None`: the carrier has written it.
    pub writer: Option<Writer<'a>>,
}

impl<'a> Head<'a> {
    /// Maximum size in bytes, besides the writer's id.
    pub const SIZE_MAX: usize = 28;

    /// Splits the value of an entry into head and shared value.
    pub fn split(bytes: &'a [u8]) -> Decoded<(Head<'a>, &'a [u8])> {
        let r = &mut Reader::new(bytes);
        let (flags, stamp) = (r.u8()?, r.u64()?);
        let mut writer = || Ok(Writer { nonce: r.life()?, generation: r.u64()?, id: r.key()? });
        let writer = (flags & INHERITED != 0).then(&mut writer).transpose()?;
        if stamp >= COUNTER_LIMIT {
            return Err(Malformed);
        }
        Ok((Head { stamp, is_deleted: flags & DELETED != 0, writer }, r.bytes(r.len())?))
    }

    /// The value of an entry that carries `value` in this version.
    pub fn join(&self, value: &[u8]) -> Vec<u8> {
        let mut out = Vec::with_capacity(Head::SIZE_MAX + value.len());
        let flag = |flag: u8, is_set: bool| if is_set { flag } else { 0 };
        out.push(flag(DELETED, self.is_deleted) | flag(INHERITED, self.writer.is_some()));
        out.extend_from_slice(&self.stamp.to_le_bytes());
        if let Some(writer) = self.writer {
            out.extend_from_slice(&writer.nonce.to_le_bytes());
            out.extend_from_slice(&writer.generation.to_le_bytes());
            out.put_text(writer.id);
        }
        out.extend_from_slice(value);
        out
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn head_is_read_as_written_and_a_cut_one_is_malformed() {
        let id = "m".repeat(255);
        let writer = Some(Writer { nonce: LifeId(7), generation: 9, id: &id });
        let inherited = Head { stamp: 5, is_deleted: false, writer };
        for head in [inherited, Head { stamp: 1, is_deleted: true, writer: None }] {
            let bytes = head.join(b"value");
            assert_eq!(Head::split(&bytes), Ok((head, &b"value"[..])));
            let size = bytes.len() - 5;
            assert!(size <= Head::SIZE_MAX + id.len());
            assert!((0..size).all(|end| Head::split(&bytes[..end]).is_err()));
        }
        assert!(Head::split(&Head { stamp: u64::MAX, ..inherited }.join(b"")).is_err());
    }
}
