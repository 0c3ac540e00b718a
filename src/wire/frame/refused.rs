//! The frame that names entries which its sender cannot pass on.

use super::{Decoded, Put, Reader};
use crate::model::LifeId;

/// Body of `REFUSED`: versions of an owner's keys that the limits of the sender have refused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refused {
    /// The owner.
    pub owner: LifeId,
    /// Sequence number and key of each.
    pub versions: Vec<(u64, String)>,
}

impl Refused {
    /// Maximum size in bytes of a version besides its key.
    pub const VERSION_HEAD: usize = 10 + 1;

    pub(super) fn read(r: &mut Reader<'_>) -> Decoded<Refused> {
        let (owner, mut versions) = (r.life()?, Vec::new());
        while !r.is_empty() {
            versions.push((r.varint()?, r.key()?.to_owned()));
        }
        Ok(Refused { owner, versions })
    }

    pub(super) fn put(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.owner.to_le_bytes());
        for (seq, key) in &self.versions {
            out.put_varint(*seq);
            out.put_text(key);
        }
    }
}
