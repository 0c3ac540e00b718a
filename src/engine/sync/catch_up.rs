//! Detects that a joining node has caught up with a cluster whose members never stop writing.
//!
//! Digests are equal only if no write is in transit. This module needs less: for each member, one
//! moment at which this node was not behind a synced peer. A *round* ends when every member has had
//! such a moment.
//!
//! One round is not enough, because shared values move between members. For example, this node
//! matches the entries of B. Then B overwrites a value of A, and A withdraws its copy. If this node
//! now matches the entries of A, it has seen neither version. A second round brings that of B.
//!
//! Moments with different peers are not enough either. If A and B both republish a value, and
//! neither has the other's copy yet, this node matches B's view of A and A's view of B without it.
//! So a round also waits for the entries that the first peer held. If this node never lists their
//! member, because another peer reports it dead, the rounds start again.

use crate::collections::hash::{HashMap, HashSet};
use crate::engine::context::Context;
use crate::model::keys::key;
use crate::model::{JoinStage, LifeId, MemberStatus, claim_rank};
use crate::wire::frame::{DigestRow, Statement};

/// An inclusive range of instance IDs.
type Span = (LifeId, LifeId);

const ALL: Span = (LifeId::NONE, LifeId::MAX);

/// What one statement shows about a range of members.
#[derive(Debug)]
pub(crate) struct Coverage {
    span: Span,
    /// The members in that range about which the peer has newer information.
    behind: Vec<LifeId>,
    /// For those that have a row, the last sequence number that the peer holds.
    goals: Vec<(LifeId, u64)>,
}

impl Coverage {
    /// `None` if the statement has only some rows of its range. `is_explained`: its rows account
    /// for the whole difference between the digests.
    pub(super) fn of(
        cx: &Context,
        sender: LifeId,
        statement: &Statement,
        is_explained: bool,
    ) -> Option<Coverage> {
        let (rows, claim) = (&statement.rows, cx.members.claim(sender)?);
        // With another incarnation, the sender may have had another stage.
        let is_other =
            |row: &DigestRow| row.nonce == sender && row.incarnation != claim.incarnation;
        if !claim.status.is_present() || rows.iter().any(is_other) {
            return None;
        }
        let span = statement.range.or(statement.digest.filter(|_| is_explained).map(|_| ALL))?;
        let behind = rows.iter().filter(|row| is_behind(cx, row) || predates_mark(cx, row));
        let goals: Vec<_> = behind.map(|row| (row.nonce, row.held.end())).collect();
        let mut behind: Vec<LifeId> = goals.iter().map(|(life, _)| *life).collect();
        if statement.range.is_some() {
            let listed: HashSet<LifeId> = rows.iter().map(|row| row.nonce).collect();
            let present = cx.members.ring.iter().filter(|life| (span.0..=span.1).contains(*life));
            behind.extend(present.filter(|life| !listed.contains(*life)));
        }
        Some(Coverage { span, behind, goals })
    }
}

fn is_behind(cx: &Context, row: &DigestRow) -> bool {
    match cx.members.get(row.nonce).filter(|member| member.is_present()) {
        Some(member) => {
            // If A and B join together, A need not learn first that B has become synced. Otherwise
            // each member that finishes would set back all the others.
            let is_joining =
                member.claim.stage != JoinStage::Synced && row.status == MemberStatus::Alive;
            !row.status.is_present()
                || !is_joining && member.claim.rank() < claim_rank(row.incarnation, row.status)
                || !member.log.held().covers(&row.held)
        }
        None => row.status.is_present(),
    }
}

/// Whether the peer lacked the member's current mark. The statement may then have been sent during
/// a handoff that has ended since, and would not show the republished values.
fn predates_mark(cx: &Context, row: &DigestRow) -> bool {
    row.status.is_present()
        && cx.store.entry(key::SHARES, row.nonce).is_some_and(|mark| !row.held.has(mark.seq()))
}

/// The progress of a joining node.
#[derive(Debug)]
pub(crate) struct CatchUp {
    /// The instance IDs that have not been matched in this round.
    pending: Vec<Span>,
    /// The sequence numbers that this round must reach.
    goals: HashMap<LifeId, u64>,
    is_second_round: bool,
}

impl Default for CatchUp {
    fn default() -> CatchUp {
        CatchUp { pending: vec![ALL], goals: HashMap::default(), is_second_round: false }
    }
}

impl CatchUp {
    /// Adds the coverage of a synced peer. Returns whether this node has caught up.
    /// `held` returns this node's watermark for a present member.
    pub(crate) fn add(
        &mut self,
        coverage: &Coverage,
        held: impl Fn(LifeId) -> Option<u64>,
    ) -> bool {
        let Coverage { span: (from, to), behind, goals } = coverage;
        if coverage.span == ALL && behind.is_empty() {
            return true; // all members at one moment, which is as good as equal digests
        }
        for (first, last) in std::mem::take(&mut self.pending) {
            self.pending.extend((first < *from).then(|| (first, last.min(LifeId(from.0 - 1)))));
            self.pending.extend((last > *to).then(|| (first.max(to.next()), last)));
            let overlap = first.max(*from)..=last.min(*to);
            self.pending
                .extend(behind.iter().filter(|at| overlap.contains(at)).map(|at| (*at, *at)));
            for (life, goal) in goals.iter().filter(|(life, _)| overlap.contains(life)) {
                self.goals.entry(*life).or_insert(*goal);
            }
        }
        // A faulty peer could otherwise multiply the list by repeating rows.
        self.pending.sort_unstable();
        self.pending.dedup();
        if !self.pending.is_empty() {
            return false;
        }
        // After a partition, each side lists its own holder of a value and has the other one as
        // dead. This node could match each side's view of the other holder, and receive no copy.
        if self.goals.keys().any(|life| held(*life).is_none()) {
            *self = CatchUp::default();
            return false;
        }
        if self.goals.iter().any(|(life, goal)| held(*life) < Some(*goal)) {
            return false;
        }
        self.goals.clear();
        self.pending.push(ALL);
        std::mem::replace(&mut self.is_second_round, true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn coverage(from: u64, to: u64, behind: &[u64]) -> Coverage {
        let behind = behind.iter().copied().map(LifeId).collect();
        Coverage { span: (LifeId(from), LifeId(to)), behind, goals: Vec::new() }
    }

    #[test]
    fn each_member_must_match_once_in_each_of_two_rounds() {
        let mut progress = CatchUp::default();
        let behind = [&[1, 2][..], &[2], &[2, 3], &[1], &[3], &[3, 1], &[1]];
        let results = behind.map(|behind| progress.add(&coverage(0, u64::MAX, behind), |_| None));
        assert_eq!(results, [false, false, false, false, false, false, true]);
    }

    #[test]
    fn lagging_peer_does_not_replace_the_entries_of_the_first_peer() {
        let mut progress = CatchUp { is_second_round: true, ..CatchUp::default() };
        let ahead =
            |life| Coverage { goals: vec![(LifeId(life), 9)], ..coverage(0, u64::MAX, &[life]) };
        assert!(!progress.add(&ahead(1), |_| Some(5)));
        assert!(!progress.add(&ahead(2), |_| Some(5)));
        assert!(progress.add(&ahead(2), |life| Some(if life == LifeId(1) { 9 } else { 5 })));
    }

    #[test]
    fn peers_that_disagree_about_who_is_present_complete_no_round() {
        let mut progress = CatchUp::default();
        let lists =
            |life| Coverage { goals: vec![(LifeId(life), 9)], ..coverage(0, u64::MAX, &[life]) };
        for holder in [1, 2, 1, 2, 1, 2] {
            assert!(!progress.add(&lists(holder), |_| None));
        }
        let results = [1, 2, 1, 2].map(|holder| progress.add(&lists(holder), |_| Some(9)));
        assert_eq!(results, [false, false, false, true]);
    }

    #[test]
    fn lost_part_of_a_table_keeps_the_round_open() {
        let mut progress = CatchUp { is_second_round: true, ..CatchUp::default() };
        assert!(!progress.add(&coverage(0, 9, &[]), |_| None));
        assert!(!progress.add(&coverage(11, u64::MAX, &[]), |_| None));
        assert!(progress.add(&coverage(5, 10, &[7]), |_| None));
    }
}
