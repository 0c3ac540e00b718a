//! Limits on the entries that a member keeps for another one.

use crate::model::keys;
use crate::wire::segment::WireEntry;

/// Limits for one owner, from the settings.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    /// Number of keys that are not deleted.
    pub keys: usize,
    /// Size in bytes of keys, values and type URLs.
    pub bytes: usize,
    /// Size in bytes of one value.
    pub value: usize,
    /// Memory in bytes that the owner's entries may use now. Depends on those of all other members.
    pub memory: usize,
    /// Size in bytes of a value that is too large to be read. The segment has its entry alone, and
    /// without the value. Otherwise 0.
    pub unread: usize,
}

impl Limits {
    /// Whether an owner with this many tombstones, and entries of this much memory, must lose some
    /// tombstones. Twice the limit is allowed, as for keys.
    pub(crate) fn is_over(&self, tombstones: usize, memory: usize) -> bool {
        tombstones > 2 * self.keys || memory > self.memory
    }

    /// Reason to refuse an entry, in words; `None` if it is kept. `size`: number of keys and bytes
    /// that its owner would have with it. `reserved`: the part of them under reserved keys.
    pub(crate) fn refusal(
        &self,
        wire: &WireEntry<'_>,
        size: (usize, usize),
        reserved: impl FnOnce() -> (usize, usize),
    ) -> Option<String> {
        let (length, (mut keys, mut bytes)) = (wire.value.len().max(self.unread), size);
        if keys::is_reserved(wire.key) {
            let max = keys::RESERVED_VALUE;
            return (length > max)
                .then(|| format!("its value is {length} bytes long; the limit is {max}"));
        }
        // The owner keeps its limits. But segments and resets may bring a key before the delete
        // that made room for it, so twice the limit is allowed here. That still bounds an owner
        // that ignores limits. Reserved keys are few and do not count.
        if keys > 2 * self.keys || bytes > 2 * self.bytes {
            let (reserved_keys, reserved_bytes) = reserved();
            (keys, bytes) =
                (keys.saturating_sub(reserved_keys), bytes.saturating_sub(reserved_bytes));
        }
        if length > self.value {
            Some(format!("its value is {length} bytes long; max_value_size is {}", self.value))
        } else if keys > 2 * self.keys {
            Some(format!("its member would have {keys} keys; max_keys_per_member is {}", self.keys))
        } else if bytes > 2 * self.bytes {
            Some(format!(
                "its member would have {bytes} bytes; max_state_size_per_member is {}",
                self.bytes
            ))
        } else {
            None
        }
    }
}
