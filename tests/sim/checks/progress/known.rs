//! Violations of the progress checks that the engine is known to commit.
//!
//! A run counts a violation that meets one of these preconditions, and continues. Keep each
//! precondition as narrow as its cause, because it hides every other bug that meets it. Each
//! failure has a scenario in `tests/protocol/progress.rs` that must still fail.

use super::Case;
use super::elections::{Election, Quorum, Voter, is_majority};
use super::joining::Joiner;
use super::latency::{Carrier, Recovery};
use super::messages::Missing;
use super::requests::Call;

/// Write rate in bytes per second from which a write backlog never ends: 64 KiB in 100 ms.
const BACKLOG_RATE: usize = 10 * (64 << 10);

/// A bug that is not fixed yet. Remove its variant together with the bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum KnownFailure {
    /// Nobody leads if a minority of the voters vanishes while others leave cleanly.
    NoLeaderAfterLossAndCleanExit,
    /// Nobody leads after the loss of a host that ran at least half of the candidates.
    NoLeaderAfterLossOfCrowdedHost,
    /// A job that returns at once never adds voters, so it stops with its first winner's host.
    ShortJobStopsWithFirstWinner,
    /// A fast writer that has had a write backlog keeps delaying its writes.
    WriteBacklogNeverEnds,
}

impl KnownFailure {
    pub const ALL: &[KnownFailure] = &[
        KnownFailure::NoLeaderAfterLossAndCleanExit,
        KnownFailure::NoLeaderAfterLossOfCrowdedHost,
        KnownFailure::ShortJobStopsWithFirstWinner,
        KnownFailure::WriteBacklogNeverEnds,
    ];
}

/// Recognizes the known failures among the violations of one check.
pub trait Classify: Case {
    /// The known failure whose precondition this violated case meets.
    fn known_failure(&self) -> Option<KnownFailure> {
        None
    }
}

impl Classify for Call {}

impl Classify for Joiner {}

impl Classify for Election {
    fn known_failure(&self) -> Option<KnownFailure> {
        let Quorum::Auto(sets) = &self.quorum else { return None };
        let is_blocked = |set: &&Vec<Voter>| {
            set.contains(&Voter::Vanished) && !is_majority(set, |voter| voter == Voter::Running)
        };
        let set = sets.iter().find(is_blocked)?;
        if is_majority(set, |voter| matches!(voter, Voter::Running | Voter::Left)) {
            return Some(KnownFailure::NoLeaderAfterLossAndCleanExit);
        }
        let loss = self.host_loss?;
        if self.is_short_job && set.len() < loss.candidates {
            return Some(KnownFailure::ShortJobStopsWithFirstWinner);
        }
        let is_crowded = loss.candidates_lost > 1 && 2 * loss.candidates_lost >= loss.candidates;
        is_crowded.then_some(KnownFailure::NoLeaderAfterLossOfCrowdedHost)
    }
}

impl Classify for Missing {}

impl Classify for Recovery {
    fn known_failure(&self) -> Option<KnownFailure> {
        let is_fast = self.carrier == Carrier::Writes && self.bytes_per_second >= BACKLOG_RATE;
        is_fast.then_some(KnownFailure::WriteBacklogNeverEnds)
    }
}

#[cfg(test)]
mod tests {
    use super::super::elections::HostLoss;
    use super::super::elections::tests::leaderless;
    use super::Voter::{Left, Running, Vanished};
    use super::*;

    #[test]
    fn similar_violations_with_other_causes_are_not_known() {
        let host_loss = Some(HostLoss { hosts: 3, candidates: 3, candidates_lost: 1 });
        for voters in [&[Vanished, Running, Running][..], &[Left, Left, Running], &[Vanished]] {
            let election = Election { host_loss, ..leaderless(voters) };
            assert!(election.is_violated() && election.known_failure().is_none(), "{voters:?}");
        }
    }
}
