//! Decides whether a set of grants wins a round. The model checker compiles this file too.

use std::collections::BTreeSet;

use crate::model::{LifeId, Voters};

/// Whether the voters that satisfy `agrees` are more than half of a set, or half of it including
/// its first voter. Any two such groups intersect.
pub(super) fn is_majority(set: &[LifeId], agrees: impl Fn(LifeId) -> bool) -> bool {
    let count = set.iter().filter(|life| agrees(**life)).count();
    2 * count + usize::from(set.first().is_some_and(|first| agrees(*first))) > set.len()
}

/// What this node knows about the other participants of an election with an automatic quorum.
#[derive(Clone, Debug, Default)]
pub(super) struct Evidence {
    /// Members that will never grant a lease again.
    pub terminated: BTreeSet<LifeId>,
    /// Members that may hold a lease or a newer configuration: the present participants, and those
    /// that departed less than a lease ago.
    pub participants: BTreeSet<LifeId>,
    /// Any lease that began before this node joined the election has expired.
    pub may_bootstrap: bool,
    /// The registry or a silent host suggests that the election goes on behind a partition.
    pub bars_recovery: bool,
    /// Another side may elect a leader without the voters, so no number of grants is enough.
    pub bars_majority: bool,
    /// The others may count this node as terminated, so a majority is not enough.
    pub needs_all: bool,
}

impl Evidence {
    /// Whether the members that satisfy `grants` can give this node the lease. `has_majority`
    /// tells whether they hold a majority of a set, including delegated votes.
    ///
    /// A majority of each set always can. So can all of its remaining voters, because scaling from
    /// A, B and C down to A must not stop the job. But A cannot tell whether B and C handed over to
    /// D before they terminated. Unless A is already the leader, it therefore also needs a grant
    /// from every participant, and D refuses.
    pub(super) fn is_quorum(
        &self,
        voters: &Voters,
        is_renewal: bool,
        grants: impl Fn(LifeId) -> bool,
        has_majority: impl Fn(&[LifeId]) -> bool,
    ) -> bool {
        let is_accounted_for = |life: &LifeId| grants(*life) || self.terminated.contains(life);
        if self.bars_majority
            || self.needs_all
                && !voters.sets().flatten().chain(&self.participants).all(is_accounted_for)
        {
            return false;
        }
        if has_majorities(voters, &has_majority) {
            return true;
        }
        let has_remaining_voters =
            voters.sets().all(|set| has_majority(set) || set.iter().all(is_accounted_for));
        let is_unanimous = self.participants.iter().all(|life| grants(*life));
        has_remaining_voters
            && (is_renewal || is_unanimous && !self.bars_recovery)
            && (self.may_bootstrap || !voters.is_empty())
    }
}

/// Whether there is a configuration, and each of its sets satisfies `has_majority`.
pub(super) fn has_majorities(voters: &Voters, has_majority: impl Fn(&[LifeId]) -> bool) -> bool {
    !voters.is_empty() && voters.sets().all(has_majority)
}

/// Whether a node that the registry had dropped may resume, because it has the configuration of a
/// sponsor in each set: a serving voter that is not fenced. A recovery without this node needed all
/// remaining voters, so a sponsor knows its result.
pub(super) fn is_sponsored(voters: &Voters, sponsors: &BTreeSet<LifeId>) -> bool {
    !voters.is_empty() && voters.sets().all(|set| set.iter().any(|life| sponsors.contains(life)))
}
