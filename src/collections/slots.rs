//! A hash index over the positions of rows in a vector. Three bytes for each bucket.

use hashbrown::HashTable;

/// Positions by the hash of a key in their rows.
#[derive(Debug, Default)]
pub(super) struct Slots {
    low: HashTable<u16>,
    /// Positions that do not fit 16 bits.
    high: HashTable<usize>,
}

impl Slots {
    /// The position with this hash that satisfies `is`.
    #[inline]
    pub(super) fn find(&self, hash: u64, is: impl Fn(usize) -> bool) -> Option<usize> {
        let low = self.low.find(hash, |slot| is((*slot).into()));
        low.map(|slot| (*slot).into()).or_else(|| self.high.find(hash, |slot| is(*slot)).copied())
    }

    /// Adds a position that is not in the index.
    pub(super) fn insert(&mut self, slot: usize, hash_of: impl Fn(usize) -> u64) {
        match u16::try_from(slot) {
            Ok(low) => _ = self.low.insert_unique(hash_of(slot), low, |at| hash_of((*at).into())),
            Err(_) => _ = self.high.insert_unique(hash_of(slot), slot, |at| hash_of(*at)),
        }
    }

    /// Removes a position. Returns whether it was in the index.
    pub(super) fn remove(&mut self, hash: u64, slot: usize) -> bool {
        match u16::try_from(slot) {
            Ok(low) => self.low.find_entry(hash, |at| *at == low).map(|e| e.remove()).is_ok(),
            Err(_) => self.high.find_entry(hash, |at| *at == slot).map(|e| e.remove()).is_ok(),
        }
    }

    /// Frees memory if most buckets are empty.
    pub(super) fn trim(&mut self, hash_of: impl Fn(usize) -> u64) {
        if self.low.len() * 8 < self.low.capacity() {
            self.low.shrink_to_fit(|at| hash_of((*at).into()));
            self.high.shrink_to_fit(|at| hash_of(*at));
        }
    }
}
