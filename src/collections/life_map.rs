//! A map from the nonce of a life to its row: rows in one vector, and an index of four bytes each.
//!
//! Each node has a row for each member, so a process with many nodes pays each byte of a row
//! members × nodes times.

use std::hash::BuildHasher;
use std::ops::Index;

use hashbrown::HashTable;

use crate::collections::hash::HashState;
use crate::model::{Life, LifeId};

/// A row that belongs to one life.
pub(crate) trait HasLife {
    /// The life, whose nonce is the key.
    fn life(&self) -> &Life;
}

/// A map from the nonce of a life to its row; iterates in no order.
#[derive(Debug)]
pub(crate) struct LifeMap<T> {
    rows: Vec<T>,
    hasher: HashState,
    by_nonce: HashTable<u32>,
}

impl<T> Default for LifeMap<T> {
    fn default() -> LifeMap<T> {
        LifeMap { rows: Vec::new(), hasher: HashState, by_nonce: HashTable::new() }
    }
}

/// Reserves space for one more row, an eighth more if the vector is full: doubling would leave a
/// third of all rows empty.
pub(crate) fn reserve_one<T>(rows: &mut Vec<T>) {
    if rows.len() == rows.capacity() {
        rows.reserve_exact((rows.len() / 8).max(4));
    }
}

impl<T: HasLife> LifeMap<T> {
    /// The position of a life's row, valid until the next change.
    pub(crate) fn slot(&self, nonce: LifeId) -> Option<usize> {
        let found = self
            .by_nonce
            .find(self.hasher.hash_one(nonce), |at| self.rows[*at as usize].life().nonce == nonce);
        found.map(|at| *at as usize)
    }

    /// The row at a position.
    pub(crate) fn at(&self, slot: usize) -> &T {
        &self.rows[slot]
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
    pub(crate) fn values(&self) -> std::slice::Iter<'_, T> {
        self.rows.iter()
    }

    /// All rows, to change; their nonces must stay.
    pub(crate) fn values_mut(&mut self) -> std::slice::IterMut<'_, T> {
        self.rows.iter_mut()
    }

    /// All rows with their nonces.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&LifeId, &T)> {
        self.rows.iter().map(|row| (&row.life().nonce, row))
    }

    /// Inserts a row; returns the row of the same life that it replaces.
    pub(crate) fn insert(&mut self, row: T) -> Option<T> {
        let nonce = row.life().nonce;
        if let Some(at) = self.slot(nonce) {
            return Some(std::mem::replace(&mut self.rows[at], row));
        }
        let at = u32::try_from(self.rows.len()).ok()?;
        reserve_one(&mut self.rows);
        self.rows.push(row);
        let (rows, hasher) = (&self.rows, &self.hasher);
        let hash = |at: &u32| hasher.hash_one(rows[*at as usize].life().nonce);
        self.by_nonce.insert_unique(hasher.hash_one(nonce), at, hash);
        None
    }

    /// Removes a row. The last row moves to its position.
    pub(crate) fn remove(&mut self, nonce: &LifeId) -> Option<T> {
        let (rows, hasher) = (&self.rows, &self.hasher);
        let is_it = |at: &u32| rows[*at as usize].life().nonce == *nonce;
        let (slot, _) = self.by_nonce.find_entry(hasher.hash_one(*nonce), is_it).ok()?.remove();
        let row = self.rows.swap_remove(slot as usize);
        if let Some(moved) = self.rows.get(slot as usize) {
            let before = self.rows.len() as u32;
            if let Some(at) =
                self.by_nonce.find_mut(self.hasher.hash_one(moved.life().nonce), |at| *at == before)
            {
                *at = slot;
            }
        }
        if self.rows.len() * 4 < self.rows.capacity() {
            self.rows.shrink_to(self.rows.len() * 2);
            let (rows, hasher) = (&self.rows, &self.hasher);
            self.by_nonce.shrink_to_fit(|at| hasher.hash_one(rows[*at as usize].life().nonce));
        }
        Some(row)
    }
}

impl<T: HasLife> Index<&LifeId> for LifeMap<T> {
    type Output = T;
    fn index(&self, nonce: &LifeId) -> &T {
        self.get(nonce).expect("there is a row of that life")
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;
    use crate::model::MemberId;

    struct Row(Life, u8);

    impl HasLife for Row {
        fn life(&self) -> &Life {
            &self.0
        }
    }

    fn row(nonce: LifeId, value: u8) -> Row {
        Row(Life { id: MemberId::new("m").unwrap(), generation: 1, nonce }, value)
    }

    proptest! {
        #[test]
        fn it_is_a_map(
            steps in proptest::collection::vec((0u64..40, any::<u8>(), any::<bool>()), 0..300),
        ) {
            let (mut rows, mut map) = (LifeMap::default(), BTreeMap::new());
            for (nonce, value, puts) in steps {
                if puts {
                    let former = rows.insert(row(LifeId(nonce), value)).map(|r| r.1);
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
