//! Decides who may start or renew a term, with seeds and with a registry. [`Evidence`] holds only
//! facts, and [`Evidence::is_quorum`] draws every conclusion. The model checker runs it too.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::engine::members::hosts::rule::{Presence, excludes_rival, keeps_rival_out};
use crate::engine::members::registry::rules::{Permit, Role};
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
    /// The longest lease of any participant.
    pub lease: Duration,
    /// What the registry's answers allow. The default applies without a registry.
    pub permit: Permit,
    /// Without a registry, the lists of hosts by which another side may start an election.
    pub host_lists: Vec<Vec<Presence>>,
    /// The seed hosts, if a majority of them may know nothing of the voters. Otherwise empty.
    pub uncovered_seeds: Vec<Presence>,
}

impl Evidence {
    /// Whether the members that satisfy `grants` can give this node the lease. `has_majority`
    /// tells whether they hold a majority of a set, including delegated votes.
    ///
    /// A majority of each set always can. So can all of its remaining voters, because scaling from
    /// A, B and C down to A must not stop the job. But A cannot tell whether B and C handed over to
    /// D before they terminated. Unless A is already the leader, it therefore also needs a grant
    /// from every participant, and D refuses. In case D is behind a partition, A must also rule out
    /// another side, by the registry or by the host lists.
    pub(super) fn is_quorum(
        &self,
        voters: &Voters,
        is_renewal: bool,
        grants: impl Fn(LifeId) -> bool,
        has_majority: impl Fn(&[LifeId]) -> bool,
    ) -> bool {
        debug_assert!(
            self.permit == Permit::default() || self.host_lists.is_empty(),
            "a registry replaces the host lists"
        );
        let is_accounted_for = |life: &LifeId| grants(*life) || self.terminated.contains(life);
        if !keeps_rival_out(&self.uncovered_seeds)
            || self.permit.role == Role::Unanimous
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
        let is_only_side = self.permit.has_reached_all(self.lease)
            && self.host_lists.iter().all(|hosts| excludes_rival(hosts));
        has_remaining_voters
            && (is_renewal || is_unanimous && is_only_side)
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
