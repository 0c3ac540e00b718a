//! Rows by life, with an index from each member id to one of its lives.

use std::hash::BuildHasher;
use std::ops::Deref;

use crate::collections::hash::HashState;
use crate::collections::life_map::{HasLife, LifeMap};
use crate::collections::slots::Slots;
use crate::model::LifeId;

/// A row that has the id of its member.
pub(crate) trait HasId: HasLife {
    /// The member id.
    fn id(&self) -> &str;

    /// [`id_hash`] of the id. A row may keep it, so that moving the row reads no text.
    fn id_hash(&self) -> u32 {
        id_hash(self.id())
    }
}

/// Hash of a member id, with the seed of the process.
pub(crate) fn id_hash(id: &str) -> u32 {
    HashState.hash_one(id) as u32
}

/// A [`LifeMap`] whose owner marks the latest life of each id.
#[derive(Debug)]
pub(crate) struct Roster<T> {
    rows: LifeMap<T>,
    by_id: Slots,
}

impl<T> Default for Roster<T> {
    fn default() -> Roster<T> {
        Roster { rows: LifeMap::default(), by_id: Slots::default() }
    }
}

impl<T> Deref for Roster<T> {
    type Target = LifeMap<T>;
    fn deref(&self) -> &LifeMap<T> {
        &self.rows
    }
}

impl<T: HasId> Roster<T> {
    fn latest_slot(&self, id: &str) -> Option<usize> {
        self.by_id.find(widen(id_hash(id)), |at| self.rows.at(at).id() == id)
    }

    /// The row that is marked as the latest of an id.
    pub(crate) fn latest(&self, id: &str) -> Option<&T> {
        self.latest_slot(id).map(|at| self.rows.at(at))
    }

    /// Marks a life as the latest of its id.
    pub(crate) fn mark_latest(&mut self, nonce: LifeId) {
        let Some(slot) = self.rows.slot(nonce) else { return };
        if let Some(former) = self.latest_slot(self.rows.at(slot).id()) {
            self.by_id.remove(hash(self.rows.at(former)), former);
        }
        self.by_id.insert(slot, |at| hash(self.rows.at(at)));
    }

    /// Inserts a row; returns the row that it replaces. The mark stays if the id does.
    pub(crate) fn insert(&mut self, row: T) -> Option<T> {
        if let Some(slot) = self.rows.slot(row.nonce())
            && self.rows.at(slot).id_hash() != row.id_hash()
        {
            self.by_id.remove(hash(self.rows.at(slot)), slot);
        }
        self.rows.insert(row)
    }

    /// Removes a row, and its mark.
    pub(crate) fn remove(&mut self, nonce: LifeId) -> Option<T> {
        let (slot, row) = (self.rows.slot(nonce)?, self.rows.remove(&nonce)?);
        let (last, hash_of) = (self.rows.len(), |at| hash(self.rows.at(at)));
        self.by_id.remove(hash(&row), slot);
        // The last row has moved to the free position.
        if slot < last && self.by_id.remove(hash_of(slot), last) {
            self.by_id.insert(slot, hash_of);
        }
        self.by_id.trim(hash_of);
        Some(row)
    }
}

fn hash(row: &impl HasId) -> u64 {
    widen(row.id_hash())
}

/// The index uses the lowest and the highest bits.
fn widen(hash: u32) -> u64 {
    u64::from(hash) << u32::BITS | u64::from(hash)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, PartialEq)]
    struct Row(u64, String);

    impl HasLife for Row {
        fn nonce(&self) -> LifeId {
            LifeId(self.0)
        }
    }

    impl HasId for Row {
        fn id(&self) -> &str {
            &self.1
        }
    }

    #[test]
    fn rows_beyond_16_bits_are_found_after_moves() {
        let (mut roster, row) = (Roster::default(), |n: u64| Row(n, n.to_string()));
        for n in 0..70_000 {
            roster.insert(row(n));
            roster.mark_latest(LifeId(n));
        }
        for n in 0..70_000 {
            assert_eq!(roster.latest("69000").is_some(), n <= 69_000);
            assert_eq!(roster.latest(&n.to_string()), Some(&row(n)));
            assert_eq!(roster.remove(LifeId(n)), Some(row(n)));
        }
    }

    #[test]
    fn mark_ends_when_the_id_changes() {
        let mut roster = Roster::default();
        roster.insert(Row(1, "a".into()));
        roster.mark_latest(LifeId(1));
        roster.insert(Row(1, "b".into()));
        roster.remove(LifeId(1));
        assert_eq!((roster.latest("a"), roster.latest("b")), (None, None));
    }
}
