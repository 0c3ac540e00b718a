//! A map from the nonce of a life to its row: rows in pages, and a small index.
//!
//! Each node has a row for each member, so a process with many nodes pays each byte of a row
//! members × nodes times.

use std::hash::BuildHasher;

use crate::collections::hash::HashState;
use crate::collections::pages::Pages;
use crate::collections::slots::Slots;
use crate::model::LifeId;

/// A row that belongs to one life.
pub(crate) trait HasLife {
    /// The nonce of the life, which is the key.
    fn nonce(&self) -> LifeId;
}

/// A map from the nonce of a life to its row; iterates in no order.
#[derive(Debug)]
pub(crate) struct LifeMap<T> {
    rows: Pages<T>,
    by_nonce: Slots,
}

impl<T> Default for LifeMap<T> {
    fn default() -> LifeMap<T> {
        LifeMap { rows: Pages::new(), by_nonce: Slots::default() }
    }
}

impl<T: HasLife> LifeMap<T> {
    /// The position of a life's row, valid until the next change.
    #[inline]
    pub(crate) fn slot(&self, nonce: LifeId) -> Option<usize> {
        if self.rows.is_empty() {
            return None;
        }
        self.by_nonce.find(HashState.hash_one(nonce), |at| self.rows[at].nonce() == nonce)
    }

    /// Loads the rows of lives into the processor's cache. No load depends on the row before, so
    /// they overlap.
    pub(crate) fn prefetch(&self, lives: impl Iterator<Item = LifeId>) {
        let slots: Vec<usize> = lives
            .filter_map(|life| self.by_nonce.find(HashState.hash_one(life), |_| true))
            .collect();
        std::hint::black_box(slots.iter().fold(0, |sum, at| sum ^ self.rows[*at].nonce().0));
    }

    /// The row at a position.
    pub(crate) fn at(&self, slot: usize) -> &T {
        &self.rows[slot]
    }

    /// The row at a position, to change; its nonce must stay.
    pub(crate) fn at_mut(&mut self, slot: usize) -> &mut T {
        &mut self.rows[slot]
    }

    /// The row of a life.
    pub(crate) fn get(&self, nonce: &LifeId) -> Option<&T> {
        self.slot(*nonce).map(|at| &self.rows[at])
    }

    /// The row of a life, to change; its nonce must stay.
    pub(crate) fn get_mut(&mut self, nonce: &LifeId) -> Option<&mut T> {
        self.slot(*nonce).map(|at| &mut self.rows[at])
    }

    /// Whether the life has a row.
    pub(crate) fn contains_key(&self, nonce: &LifeId) -> bool {
        self.slot(*nonce).is_some()
    }

    /// Number of rows.
    pub(crate) fn len(&self) -> usize {
        self.rows.len()
    }

    /// All rows.
    pub(crate) fn values(&self) -> impl Iterator<Item = &T> {
        self.rows.iter()
    }

    /// All rows, to change; their nonces must stay.
    pub(crate) fn values_mut(&mut self) -> impl Iterator<Item = &mut T> {
        self.rows.iter_mut()
    }

    /// All rows with their nonces.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (LifeId, &T)> {
        self.rows.iter().map(|row| (row.nonce(), row))
    }

    /// Inserts a row; returns the row of the same life that it replaces.
    pub(crate) fn insert(&mut self, row: T) -> Option<T> {
        if let Some(at) = self.slot(row.nonce()) {
            return Some(std::mem::replace(&mut self.rows[at], row));
        }
        self.rows.push(row);
        self.by_nonce.insert(self.rows.len() - 1, |at| HashState.hash_one(self.rows[at].nonce()));
        None
    }

    /// Removes a row. The last row moves to its position.
    pub(crate) fn remove(&mut self, nonce: &LifeId) -> Option<T> {
        let slot = self.slot(*nonce)?;
        let row = self.rows.swap_remove(slot)?;
        let hash_of = |at: usize| HashState.hash_one(self.rows[at].nonce());
        self.by_nonce.remove(HashState.hash_one(*nonce), slot);
        if slot < self.rows.len() {
            self.by_nonce.remove(hash_of(slot), self.rows.len());
            self.by_nonce.insert(slot, hash_of);
        }
        self.by_nonce.trim(hash_of);
        Some(row)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    struct Row(LifeId, u8);

    impl HasLife for Row {
        fn nonce(&self) -> LifeId {
            self.0
        }
    }

    proptest! {
        #[test]
        fn it_is_a_map(
            steps in proptest::collection::vec((0u64..40, any::<u8>(), any::<bool>()), 0..300),
        ) {
            let (mut rows, mut map) = (LifeMap::default(), BTreeMap::new());
            for (nonce, value, puts) in steps {
                if puts {
                    let former = rows.insert(Row(LifeId(nonce), value)).map(|r| r.1);
                    prop_assert_eq!(former, map.insert(nonce, value));
                } else {
                    prop_assert_eq!(rows.remove(&LifeId(nonce)).map(|r| r.1), map.remove(&nonce));
                }
                prop_assert_eq!(rows.len(), map.len());
                for nonce in 0..40 {
                    let found = rows.get(&LifeId(nonce)).map(|r| r.1);
                    prop_assert_eq!(found, map.get(&nonce).copied());
                }
            }
            let all: BTreeMap<u64, u8> = rows.iter().map(|(nonce, row)| (nonce.0, row.1)).collect();
            prop_assert_eq!(all, map);
        }
    }
}
