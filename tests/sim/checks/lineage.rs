//! The family tree of an election's terms. A term's parent issued the voter configuration under
//! which the term was won. Only a stated exception can split the tree into branches whose leaders
//! do not know each other, so only terms of different branches are exempt from the lease checks.
//!
//! Example: A leads in term 1. C and D bootstrap behind a partition, and C wins term 2. The leases
//! of terms 1 and 2 may overlap. If D then succeeds C in term 3, terms 2 and 3 must not overlap.

use std::collections::BTreeMap;

/// A term, and the node that leads in it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Term {
    pub number: u64,
    pub node: usize,
}

#[derive(Clone, Copy, Debug)]
struct Origin {
    parent: Option<Term>,
    /// It was won under a stated exception, so it starts a branch.
    is_exception: bool,
    /// Its leader may have counted a running voter as terminated, so each child starts a branch.
    has_dropped_voter: bool,
}

#[derive(Debug, Default)]
pub struct Lineage {
    terms: BTreeMap<Term, Origin>,
    latest: Option<Term>,
    /// Number of terms that were checked against the term that began before them.
    pub terms_checked: u64,
    /// Number of the other terms.
    pub terms_excused: u64,
}

impl Lineage {
    pub fn contains(&self, term: Term) -> bool {
        self.terms.contains_key(&term)
    }

    /// Adds a term. A term without a known parent counts as the successor of the latest term.
    pub fn begin(&mut self, term: Term, parent: Option<Term>, is_exception: bool) {
        let previous = self.latest.replace(term);
        let parent = parent.filter(|parent| self.contains(*parent)).or(previous);
        self.terms.insert(term, Origin { parent, is_exception, has_dropped_voter: false });
        if previous.is_some_and(|previous| self.separates(previous, term)) {
            self.terms_excused += 1;
        } else {
            self.terms_checked += 1;
        }
    }

    /// Notes that the leader of a term may keep its lease without voters that are still running.
    pub fn note_dropped_voter(&mut self, term: Term) {
        self.terms.entry(term).and_modify(|origin| origin.has_dropped_voter = true);
    }

    /// Whether a stated exception lies on the path between two terms.
    pub fn separates(&self, a: Term, b: Term) -> bool {
        let starts_branch = |term: &Term| {
            self.terms.get(term).is_some_and(|origin| {
                origin.is_exception
                    || origin.parent.is_some_and(|parent| self.terms[&parent].has_dropped_voter)
            })
        };
        let branch = |term| self.ancestry(term).find(starts_branch);
        branch(a) != branch(b)
    }

    /// A term, its parent, and so on.
    fn ancestry(&self, term: Term) -> impl Iterator<Item = Term> {
        std::iter::successors(Some(term), |term| self.terms.get(term)?.parent)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exception_separates_only_the_terms_of_different_branches() {
        let [t1, t2, t3, t4, t5] = [1, 2, 3, 4, 5].map(|number| Term { number, node: 0 });
        let mut lineage = Lineage::default();
        lineage.begin(t1, None, false);
        lineage.begin(t2, None, true);
        lineage.begin(t3, Some(t2), false);
        lineage.begin(t4, Some(t1), false);
        assert!(lineage.separates(t1, t2) && lineage.separates(t3, t4));
        assert!(!lineage.separates(t2, t3) && !lineage.separates(t1, t4));
        lineage.note_dropped_voter(t4);
        lineage.begin(t5, Some(t4), false);
        assert!(lineage.separates(t4, t5) && !lineage.separates(t1, t4));
        assert_eq!([lineage.terms_checked, lineage.terms_excused], [2, 3]);
    }
}
