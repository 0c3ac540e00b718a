//! Committed offsets: what a peer has stated to hold of each owner. Small and bounded, because
//! after a burst of writes every member gets them from many others.

use crate::model::{Held, LifeId};

/// Maximum number of owners for each peer, which bounds its offsets to 24 kB. A further one
/// replaces another. A forgotten offset only makes this node send entries that the peer holds.
pub(crate) const COMMITTED_MAX: usize = 1024;

#[derive(Clone, Debug, PartialEq, Eq)]
enum Offset {
    /// Everything up to this number. The usual case.
    UpTo(u64),
    /// With intervals above the watermark.
    Pieces(Box<Held>),
}

impl Offset {
    fn of(held: &Held) -> Offset {
        if held.above.is_empty() {
            Offset::UpTo(held.watermark)
        } else {
            Offset::Pieces(Box::new(held.clone()))
        }
    }

    fn held(&self) -> Held {
        match self {
            Offset::UpTo(watermark) => Held { watermark: *watermark, above: Vec::new() },
            Offset::Pieces(held) => (**held).clone(),
        }
    }
}

/// Committed, ascending by owner.
#[derive(Debug, Default)]
pub(crate) struct Committed(Vec<(LifeId, Offset)>);

impl Committed {
    /// No offsets, as a constant.
    pub(crate) const fn empty() -> Committed {
        Committed(Vec::new())
    }

    fn find(&self, owner: LifeId) -> Result<usize, usize> {
        self.0.binary_search_by_key(&owner, |(owner, _)| *owner)
    }

    /// What the peer holds of an owner.
    pub(crate) fn get(&self, owner: LifeId) -> Option<Held> {
        self.find(owner).ok().map(|at| self.0[at].1.held())
    }

    /// Number up to which the peer holds everything of an owner.
    pub(crate) fn watermark(&self, owner: LifeId) -> Option<u64> {
        self.find(owner).ok().map(|at| match &self.0[at].1 {
            Offset::UpTo(watermark) => *watermark,
            Offset::Pieces(held) => held.watermark,
        })
    }

    /// All owners, ascending.
    pub(crate) fn owners(&self) -> Vec<LifeId> {
        self.0.iter().map(|(owner, _)| *owner).collect()
    }

    /// Notes what the peer holds of an owner. Over the bound another owner is forgotten.
    pub(crate) fn insert(&mut self, owner: LifeId, held: &Held) {
        let at = match self.find(owner) {
            Ok(at) => {
                self.0[at].1 = Offset::of(held);
                return;
            }
            Err(at) if self.0.len() < COMMITTED_MAX => at,
            Err(at) => {
                self.0.remove(0);
                at.saturating_sub(1)
            }
        };
        if self.0.len() == self.0.capacity() {
            // There is a vector for each peer, and doubling would leave a third of them empty.
            self.0.reserve_exact(self.0.len() / 8 + 4);
        }
        self.0.insert(at, (owner, Offset::of(held)));
    }

    /// Keeps the owners for which `stays` holds.
    pub(crate) fn retain(&mut self, stays: impl Fn(LifeId) -> bool) {
        self.0.retain(|(owner, _)| stays(*owner));
        self.0.shrink_to_fit();
    }

    /// Number of owners.
    #[cfg(test)]
    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn insert_keeps_the_latest_offsets_within_the_bound() {
        let pieces = Held { watermark: 3, above: vec![(5, 7)] };
        let upto = |watermark| Held { watermark, above: vec![] };
        let mut offsets = Committed::default();
        offsets.insert(LifeId(7), &pieces);
        offsets.insert(LifeId(2), &upto(1));
        offsets.insert(LifeId(2), &upto(4));
        assert_eq!(
            (offsets.get(LifeId(7)), offsets.get(LifeId(2)), offsets.get(LifeId(3))),
            (Some(pieces), Some(upto(4)), None)
        );
        assert_eq!(
            (
                offsets.watermark(LifeId(7)),
                offsets.watermark(LifeId(2)),
                offsets.watermark(LifeId(3))
            ),
            (Some(3), Some(4), None)
        );
        offsets.retain(|owner| owner != LifeId(7));
        assert_eq!((offsets.len(), offsets.get(LifeId(7))), (1, None));
        for owner in 10..10_000 {
            offsets.insert(LifeId(owner), &upto(owner));
        }
        assert_eq!((offsets.len(), offsets.watermark(LifeId(9_999))), (COMMITTED_MAX, Some(9_999)));
        offsets.insert(LifeId(0), &upto(5));
        assert_eq!((offsets.len(), offsets.watermark(LifeId(0))), (COMMITTED_MAX, Some(5)));
        assert_eq!(size_of::<(u64, Offset)>(), 24);
    }
}
