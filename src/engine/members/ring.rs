//! The hash ring: present members in the order of a hash of their nonces, equal at all members.

use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::collections::life_map::reserve_one;
use crate::model::LifeId;

/// Present members in order. Their places follow from their nonces and are not kept.
#[derive(Clone, Debug)]
pub(crate) struct Ring {
    cluster: u32,
    lives: Vec<LifeId>,
}

impl Ring {
    /// An empty ring.
    pub(crate) fn new(cluster: u32) -> Ring {
        Ring { cluster, lives: Vec::new() }
    }

    /// An empty ring with the same places.
    pub(crate) fn without_members(&self) -> Ring {
        Ring::new(self.cluster)
    }

    /// Place of a life, whether it is on the ring or not.
    pub(crate) fn place(&self, life: LifeId) -> u64 {
        xxh3_64_with_seed(&life.to_le_bytes(), u64::from(self.cluster) << 32 | 3)
    }

    fn find(&self, life: LifeId) -> Result<usize, usize> {
        self.lives.binary_search_by_key(&(self.place(life), life), |n| (self.place(*n), *n))
    }

    /// Number of members.
    pub(crate) fn len(&self) -> usize {
        self.lives.len()
    }

    /// Whether a member is on the ring.
    pub(crate) fn contains(&self, life: LifeId) -> bool {
        self.find(life).is_ok()
    }

    /// Adds a member. Returns whether it was missing.
    pub(crate) fn insert(&mut self, life: LifeId) -> bool {
        let at = self.find(life);
        if let Err(at) = at {
            reserve_one(&mut self.lives);
            self.lives.insert(at, life);
        }
        at.is_err()
    }

    /// Removes a member. Returns whether it was there.
    pub(crate) fn remove(&mut self, life: LifeId) -> bool {
        let at = self.find(life);
        if let Ok(at) = at {
            self.lives.remove(at);
            if self.lives.len() * 4 < self.lives.capacity() {
                self.lives.shrink_to(self.lives.len() * 2);
            }
        }
        at.is_ok()
    }

    /// All members in order.
    pub(crate) fn members(&self) -> &[LifeId] {
        &self.lives
    }

    /// Number of members before this one.
    pub(crate) fn rank(&self, life: LifeId) -> usize {
        self.find(life).unwrap_or_else(|at| at)
    }

    /// Members from one place to another, both included. `from` must not be after `to`.
    pub(crate) fn between(&self, from: u64, to: u64) -> &[LifeId] {
        let start = self.lives.partition_point(|n| self.place(*n) < from);
        let end = self.lives.partition_point(|n| self.place(*n) <= to);
        &self.lives[start..end.max(start)]
    }

    /// Members after this one, in order and around the ring.
    pub(crate) fn after(&self, life: LifeId) -> impl Iterator<Item = LifeId> + '_ {
        let (next, own) = match self.find(life) {
            Ok(at) => (at + 1, at),
            Err(at) => (at, at),
        };
        self.lives[next..].iter().chain(&self.lives[..own]).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ring_orders_members_by_place() {
        let mut ring = Ring::new(7);
        for life in 1..=100 {
            assert!(ring.insert(LifeId(life)) && !ring.insert(LifeId(life)));
        }
        assert!(ring.remove(LifeId(40)) && !ring.remove(LifeId(40)) && !ring.contains(LifeId(40)));
        let mut expected: Vec<LifeId> = (1..=100).filter(|n| *n != 40).map(LifeId).collect();
        expected.sort_by_key(|n| ring.place(*n));
        assert_eq!(ring.members(), expected);
        assert_eq!(ring.rank(expected[9]), 9);
        let (from, to) = (ring.place(expected[3]), ring.place(expected[8]));
        assert_eq!(ring.between(from, to), &expected[3..=8]);
        assert_eq!(ring.between(0, u64::MAX).len(), 99);
        let around: Vec<LifeId> = ring.after(expected[97]).collect();
        assert_eq!(
            (around.len(), around[0], around[1], around[97]),
            (98, expected[98], expected[0], expected[96])
        );
        // A member that is not on the ring sees all others.
        assert_eq!(ring.after(LifeId(40)).count(), 99);
    }
}
