//! The change log: numbers the local changes, and knows the members of the latest ones.
//!
//! A peer that was proven equal at a position holds everything about members whose latest change is
//! not after it. So committed offsets cost O(N) instead of O(N²).

use crate::collections::hash::{HashSet, HashState};
use crate::model::LifeId;

/// Minimum number of members that are kept: four datagrams of rows, which is the longest notice to
/// an observer. A peer that is further behind compares whole tables.
pub(crate) const KEPT: usize = 240;

/// Minimum number of changes between two clean-ups. Each allocates, so a few busy members must not
/// cause one at every change.
const SPARE_MIN: usize = 32;

/// The latest changes.
#[derive(Debug, Default)]
pub(crate) struct ChangeLog {
    /// Position and member, ascending. Outdated rows stay until the vector is full.
    log: Vec<(u64, LifeId)>,
    head: u64,
}

impl ChangeLog {
    /// The position of the latest change.
    pub(crate) fn head(&self) -> u64 {
        self.head
    }

    /// Notes a change of a member. Returns its position.
    pub(crate) fn note(&mut self, life: LifeId) -> u64 {
        if self.log.len() == self.log.capacity() {
            let kept: Vec<_> = self.since(0).take(KEPT).collect();
            self.log.clear();
            self.log.extend(kept.iter().rev());
            self.log.reserve_exact(kept.len().max(SPARE_MIN));
        }
        self.head += 1;
        self.log.push((self.head, life));
        self.head
    }

    /// The latest change of each member that has changed after `position`, latest first.
    pub(super) fn since(&self, position: u64) -> impl Iterator<Item = (u64, LifeId)> + '_ {
        let rows = &self.log[self.log.partition_point(|(at, _)| *at <= position)..];
        let mut seen = HashSet::with_capacity_and_hasher(rows.len(), HashState);
        rows.iter().rev().copied().filter(move |(_, life)| seen.insert(*life))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lives(changes: &ChangeLog, position: u64) -> Vec<u64> {
        changes.since(position).map(|(_, life)| life.0).collect()
    }

    #[test]
    fn since_returns_each_member_once() {
        let mut changes = ChangeLog::default();
        assert_eq!([10, 20, 10].map(|life| changes.note(LifeId(life))), [1, 2, 3]);
        assert_eq!([0, 2, 3].map(|at| lives(&changes, at)), [vec![10, 20], vec![10], vec![]]);
    }

    #[test]
    fn busy_member_displaces_no_other() {
        let mut changes = ChangeLog::default();
        (1..10_000).for_each(|i| _ = changes.note(LifeId(i.min(1000))));
        let latest: Vec<u64> = (1..=1000).rev().take(KEPT).collect();
        assert_eq!(lives(&changes, 0), latest);
        assert!(changes.log.capacity() <= 2 * KEPT);
    }
}
