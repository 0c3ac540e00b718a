//! Where journals have ended that are gone: with their life, or because their member has deleted
//! them. Readers thus learn whether they have missed entries.

use std::sync::Arc;

use crate::collections::hash::HashMap;
use crate::collections::recent::Recent;
use crate::model::{LifeId, LifeRef};

/// Maximum number of journals that are remembered. A further one replaces the oldest.
pub(in crate::store) const JOURNALS_MAX: usize = 16_384;

/// Maximum number of lives that are remembered for a journal of a member id, the latest ones.
const LIVES_MAX: usize = 8;

/// The end of a journal of one life.
#[derive(Clone, Debug)]
pub(in crate::store) struct End {
    pub life: LifeRef,
    /// Sequence number of the last entry that this node has had.
    pub seq: u64,
}

/// A member id and the key of a journal.
type Name = (Box<str>, Arc<str>);

/// Ends of the journals of all members.
#[derive(Default)]
pub(super) struct Ends {
    ends: HashMap<Name, Vec<End>>,
    /// The names, oldest first.
    order: Recent<Name, JOURNALS_MAX>,
}

impl Ends {
    /// Notes that a journal has had an entry with this number.
    pub(super) fn note(&mut self, life: &LifeRef, journal: &str, seq: u64) {
        let name: Name = (life.id.as_str().into(), journal.into());
        if !self.ends.contains_key(&name)
            && let Some(oldest) = self.order.push(name.clone())
        {
            self.ends.remove(&oldest);
        }
        let ends = self.ends.entry(name).or_default();
        let known = ends.iter().position(|end| end.life.nonce == life.nonce);
        let seq = known.map_or(seq, |at| ends.remove(at).seq.max(seq));
        let at = ends.partition_point(|end| end.life.rank() < life.rank());
        ends.reserve_exact(1);
        ends.insert(at, End { life: life.clone(), seq });
        if ends.len() > LIVES_MAX {
            ends.remove(0);
        }
    }

    /// The ends of a journal in all lives with the id of `life`, the oldest life first.
    pub(super) fn of(&self, life: &LifeRef, journal: &str) -> &[End] {
        if self.ends.is_empty() {
            return &[];
        }
        self.ends.get(&(life.id.as_str().into(), journal.into())).map_or(&[], Vec::as_slice)
    }

    /// Whether the end of any journal of this life is remembered.
    pub(super) fn has_any(&self, life: LifeId) -> bool {
        self.ends.values().flatten().any(|end| end.life.nonce == life)
    }

    /// The end of a journal in this life, if it is remembered.
    pub(super) fn seq(&self, life: &LifeRef, journal: &str) -> Option<u64> {
        self.of(life, journal).iter().find(|end| end.life.nonce == life.nonce).map(|end| end.seq)
    }
}

/// Ends of the journals that this node has deleted. Apart from [`Ends`], so that those of other
/// members replace none, and because a forgotten one must not hide a loss.
#[derive(Default)]
pub(in crate::store) struct Deleted {
    ends: HashMap<Box<str>, u64>,
    /// The highest end that was forgotten.
    forgotten: u64,
}

impl Deleted {
    /// Notes the number of the last entry of a journal that is deleted.
    pub(super) fn note(&mut self, journal: &str, seq: u64) {
        if self.ends.len() >= JOURNALS_MAX {
            self.forgotten = self.ends.drain().map(|(_, seq)| seq).fold(self.forgotten, u64::max);
        }
        self.ends.insert(journal.into(), seq);
    }

    /// A number that no former entry of a journal exceeds.
    pub(super) fn end(&self, journal: &str) -> u64 {
        self.ends.get(journal).copied().unwrap_or(self.forgotten)
    }

    /// Forgets the end of a journal that has entries again.
    pub(super) fn forget(&mut self, journal: &str) {
        self.ends.remove(journal);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{Life, LifeId, MemberId};

    #[test]
    fn ends_are_bounded_and_ordered_by_life() {
        let life = |generation| {
            let id = MemberId::new("m").unwrap();
            LifeRef::new(Life { id, generation, nonce: LifeId(generation) })
        };
        let mut ends = Ends::default();
        (1..20).rev().for_each(|generation| ends.note(&life(generation), "j", generation));
        ends.note(&life(19), "j", 3);
        let seqs: Vec<u64> = ends.of(&life(1), "j").iter().map(|end| end.seq).collect();
        assert_eq!(seqs, (12..20).collect::<Vec<_>>());
        (0..JOURNALS_MAX).for_each(|n| ends.note(&life(1), &n.to_string(), 1));
        assert_eq!((ends.ends.len(), ends.seq(&life(19), "j")), (JOURNALS_MAX, None));
    }

    #[test]
    fn forgotten_deletion_hides_no_loss() {
        let mut deleted = Deleted::default();
        for seq in 1..=JOURNALS_MAX as u64 + 1 {
            assert_eq!(deleted.end("new"), 0);
            deleted.note(&seq.to_string(), seq);
        }
        assert!(deleted.end("7") >= 7 && deleted.ends.len() == 1);
    }
}
