//! Fingerprints: sums of hashes. Members with the same knowledge have the same sums.

use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::{Held, LifeId};

/// Fingerprints over the present members.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Roots {
    /// Over the held sequence numbers of each member.
    pub state: u64,
    /// Over the members' records.
    pub members: u64,
}

impl Roots {
    /// Both in one number, for packets; a sum as well.
    pub fn digest(self) -> u64 {
        self.state.wrapping_add(self.members)
    }

    /// The sums with one term in place of another.
    pub fn replace(self, old: Roots, new: Roots) -> Roots {
        Roots {
            state: self.state.wrapping_sub(old.state).wrapping_add(new.state),
            members: self.members.wrapping_sub(old.members).wrapping_add(new.members),
        }
    }
}

/// The part of a member's log in the state fingerprint.
pub fn state_term(cluster: u32, nonce: LifeId, held: &Held) -> u64 {
    let seed = u64::from(cluster) << 32 | 1;
    if held.above.is_empty() {
        // The usual case needs no allocation.
        let words = [nonce.to_le_bytes(), held.watermark.to_le_bytes()];
        return xxh3_64_with_seed(words.as_flattened(), seed);
    }
    let mut bytes = Vec::with_capacity(16 + held.above.len() * 16);
    bytes.extend_from_slice(&nonce.to_le_bytes());
    bytes.extend_from_slice(&held.watermark.to_le_bytes());
    for (from, to) in &held.above {
        bytes.extend_from_slice(&from.to_le_bytes());
        bytes.extend_from_slice(&to.to_le_bytes());
    }
    xxh3_64_with_seed(&bytes, seed)
}

/// The part of a member's record in the membership fingerprint.
pub fn member_term(cluster: u32, nonce: LifeId, incarnation: u64) -> u64 {
    let mut bytes = [0; 16];
    bytes[..8].copy_from_slice(&nonce.to_le_bytes());
    bytes[8..].copy_from_slice(&incarnation.to_le_bytes());
    xxh3_64_with_seed(&bytes, u64::from(cluster) << 32 | 2)
}
