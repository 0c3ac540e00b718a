//! Rows by life, with an index from each member id to one of its lives.
//!
//! Both keys are in the claim of a row, so the tables do not store them again.

use std::hash::BuildHasher;

use hashbrown::HashTable;

use crate::collections::hash::HashState;
use crate::model::{Claim, ClaimRef, LifeId};

/// A row about one life.
pub(crate) trait HasClaim {
    /// The claim, with the life and the member id.
    fn claim(&self) -> &ClaimRef;
}

impl HasClaim for ClaimRef {
    fn claim(&self) -> &ClaimRef {
        self
    }
}

/// A map from a life to its row, whose owner marks the latest life of each id.
#[derive(Debug)]
pub(crate) struct Roster<T> {
    rows: HashTable<T>,
    /// The claims of the marked rows, by id.
    latest: HashTable<ClaimRef>,
}

impl<T> Default for Roster<T> {
    fn default() -> Roster<T> {
        Roster { rows: HashTable::new(), latest: HashTable::new() }
    }
}

impl<T: HasClaim> Roster<T> {
    /// The row of a life.
    pub(crate) fn get(&self, life: LifeId) -> Option<&T> {
        self.rows.find(HashState.hash_one(life), |row| row.claim().nonce == life)
    }

    /// The claim about the life that is marked as the latest of an id.
    pub(crate) fn latest(&self, id: &str) -> Option<&ClaimRef> {
        self.latest.find(HashState.hash_one(id), |claim| id_of(claim) == id)
    }

    /// Number of rows.
    pub(crate) fn len(&self) -> usize {
        self.rows.len()
    }

    /// All rows, in no order.
    pub(crate) fn values(&self) -> impl Iterator<Item = &T> {
        self.rows.iter()
    }

    /// Marks a life as the latest of its id.
    pub(crate) fn mark_latest(&mut self, life: LifeId) {
        let Some(claim) = self.get(life).map(|row| row.claim().clone()) else { return };
        let is_rival = |other: &ClaimRef| id_of(other) == id_of(&claim);
        self.latest.entry(id_hash(&claim), is_rival, id_hash).insert(claim);
    }

    /// Inserts a row; returns the row that it replaces. The mark stays if the id does.
    pub(crate) fn insert(&mut self, row: T) -> Option<T> {
        let (claim, life) = (row.claim(), row.claim().nonce);
        let is_latest = self.latest(id_of(claim)).is_some_and(|latest| latest.nonce == life);
        let replaced = self.remove(life);
        let life_hash = |row: &T| HashState.hash_one(row.claim().nonce);
        self.rows.insert_unique(life_hash(&row), row, life_hash);
        if is_latest {
            self.mark_latest(life);
        }
        replaced
    }

    /// Removes a row, and its mark.
    pub(crate) fn remove(&mut self, life: LifeId) -> Option<T> {
        let entry = self.rows.find_entry(HashState.hash_one(life), |row| row.claim().nonce == life);
        let (row, _) = entry.ok()?.remove();
        if let Ok(mark) = self.latest.find_entry(id_hash(row.claim()), |claim| claim.nonce == life)
        {
            mark.remove();
        }
        Some(row)
    }
}

fn id_of(claim: &Claim) -> &str {
    claim.life.id.as_str()
}

fn id_hash(claim: &ClaimRef) -> u64 {
    HashState.hash_one(id_of(claim))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{Contact, Life, LifeRef, MemberId};
    use crate::time::Time;

    fn row(life: u64, id: &str, incarnation: u64) -> ClaimRef {
        let id = MemberId::new(id).unwrap();
        let contact = Contact {
            life: LifeRef::new(Life { id, generation: 1, nonce: LifeId(life) }),
            address: ([10, 0, 0, 1], 1).into(),
            versions: (1, 1),
            tags: Default::default(),
            name: Default::default(),
            sealing: Default::default(),
            stage: Default::default(),
        };
        ClaimRef::new(Claim { incarnation, ..Claim::first(contact.into(), Time::default()) })
    }

    #[test]
    fn mark_follows_its_row() {
        let mut roster = Roster::default();
        let latest = |r: &Roster<ClaimRef>| r.latest("a").map(|c| (c.nonce.0, c.incarnation));
        for life in 1..=2 {
            roster.insert(row(life, "a", 1));
            roster.mark_latest(LifeId(life));
        }
        assert!(roster.insert(row(2, "a", 7)).is_some_and(|replaced| replaced.incarnation == 1));
        roster.insert(row(1, "a", 8));
        assert_eq!((latest(&roster), roster.len()), (Some((2, 7)), 2));
        roster.remove(LifeId(1));
        assert_eq!(latest(&roster), Some((2, 7)));
        roster.remove(LifeId(2));
        assert_eq!((latest(&roster), roster.len()), (None, 0));
    }

    #[test]
    fn mark_ends_when_the_id_changes() {
        let mut roster = Roster::default();
        roster.insert(row(1, "a", 1));
        roster.mark_latest(LifeId(1));
        roster.insert(row(1, "b", 1));
        assert!(roster.latest("a").is_none() && roster.latest("b").is_none());
    }
}
