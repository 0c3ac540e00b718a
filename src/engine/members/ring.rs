//! The hash ring: members in the order of a hash of their nonces, equal at all members.

use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::model::LifeId;

/// A set of members in order. Their places follow from their nonces and are not kept.
#[derive(Clone, Debug)]
pub(crate) struct Ring {
    cluster: u32,
    /// Ascending by place. No two lives have the same one: XXH3 is a bijection on eight bytes.
    lives: Vec<LifeId>,
}

fn place(cluster: u32, life: LifeId) -> u64 {
    xxh3_64_with_seed(&life.to_le_bytes(), u64::from(cluster) << 32 | 3)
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

    /// Orders the members by the places that another cluster name gives them.
    pub(super) fn set_hash_seed(&mut self, cluster: u32) {
        self.cluster = cluster;
        self.lives.sort_unstable_by_key(|life| place(cluster, *life));
    }

    /// Place of a life, whether it is on the ring or not.
    pub(crate) fn place(&self, life: LifeId) -> u64 {
        place(self.cluster, life)
    }

    /// The rank of a member, or the one that a life would get.
    fn search(&self, life: LifeId) -> Result<usize, usize> {
        self.lives.binary_search_by_key(&self.place(life), |life| self.place(*life))
    }

    /// Number of members.
    pub(crate) fn len(&self) -> usize {
        self.lives.len()
    }

    /// Whether a member is on the ring.
    pub(crate) fn contains(&self, life: LifeId) -> bool {
        self.search(life).is_ok()
    }

    /// Adds a member. Returns whether it was missing.
    pub(crate) fn insert(&mut self, life: LifeId) -> bool {
        let Err(rank) = self.search(life) else { return false };
        self.lives.insert(rank, life);
        true
    }

    /// Removes a member. Returns whether it was there.
    pub(crate) fn remove(&mut self, life: LifeId) -> bool {
        let Ok(rank) = self.search(life) else { return false };
        self.lives.remove(rank);
        true
    }

    /// All members in order.
    pub(crate) fn iter(&self) -> std::slice::Iter<'_, LifeId> {
        self.lives.iter()
    }

    /// The member with this number of members before it.
    pub(crate) fn at(&self, rank: usize) -> Option<LifeId> {
        self.lives.get(rank).copied()
    }

    /// Number of members before this one.
    pub(crate) fn rank(&self, life: LifeId) -> usize {
        self.search(life).unwrap_or_else(|rank| rank)
    }

    /// Members from one place to another, both included.
    pub(crate) fn between(&self, from: u64, to: u64) -> impl Iterator<Item = LifeId> + '_ {
        let first = self.lives.partition_point(|life| self.place(*life) < from);
        self.lives[first..].iter().copied().take_while(move |life| self.place(*life) <= to)
    }

    /// Members after this one, in order and around the ring.
    pub(crate) fn after(&self, life: LifeId) -> impl Iterator<Item = LifeId> + '_ {
        let (before, after) = self.lives.split_at(self.rank(life));
        after.iter().chain(before).copied().filter(move |other| *other != life)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(ring: &Ring, lives: impl Iterator<Item = u64>) {
        let mut expected: Vec<LifeId> = lives.map(LifeId).collect();
        expected.sort_by_key(|life| ring.place(*life));
        assert!(ring.iter().eq(&expected) && ring.len() == expected.len());
        for (rank, &life) in expected.iter().enumerate() {
            assert!(ring.contains(life));
            assert_eq!((ring.rank(life), ring.at(rank)), (rank, Some(life)));
            let (from, to) = (ring.place(expected[rank / 2]), ring.place(life));
            assert!(ring.between(from, to).eq(expected[rank / 2..=rank].iter().copied()));
            assert!(ring.after(life).eq([&expected[rank + 1..], &expected[..rank]].concat()));
        }
        // A member that is not on the ring sees all others.
        assert_eq!(ring.after(LifeId::MAX).count(), expected.len());
    }

    #[test]
    fn ring_orders_members_by_place() {
        let mut ring = Ring::new(7);
        for kept in [500, 2, 0] {
            assert!((0..1000).map(LifeId).all(|life| ring.contains(life) != ring.insert(life)));
            check(&ring, 0..1000);
            assert!((kept..1000).map(LifeId).all(|life| ring.remove(life) && !ring.remove(life)));
            check(&ring, 0..kept);
        }
    }
}
