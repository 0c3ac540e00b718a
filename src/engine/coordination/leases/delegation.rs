//! Counts the votes of voters that have left. The model checker compiles this file too.
//!
//! Suppose that A, B and C are the voters, B's host is lost, and A leaves before the voters have
//! changed. C alone is no majority, and cannot ignore B. So A delegates its vote to C: from then
//! on, C's grant also counts as A's. C needs no knowledge of that, because the requester does the
//! counting. All times are those of the steady clock.

use std::collections::BTreeMap;

use super::granter::Request;
use super::quorum::is_majority;
use crate::model::{Delegation, LifeId, Voters};
use crate::time::Time;

/// A delegation that this node has received.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Received {
    delegation: Delegation,
    /// The voter's last grant has ended by then.
    grant_end: Time,
}

impl Received {
    fn free_for(&self, requester: LifeId) -> Time {
        if self.delegation.grantee == requester { Time::default() } else { self.grant_end }
    }

    /// Whether the voter could have granted a request when it was sent.
    ///
    /// A grant that ends during the round is not enough. Suppose that A has granted to leader B and
    /// delegated to C, and C grants to D and exits. B renews as the only remaining voter, so D must
    /// not win when A's grant ends.
    fn permits(&self, request: &Request, sent: Time) -> bool {
        self.free_for(request.from) <= sent
            && (request.is_renewal || request.term > self.delegation.highest_term)
    }

    /// The delegate must be in the set. Other nodes may count the voter as terminated and recover
    /// without it, which is safe only because they still need the delegate's grant.
    fn delegate_in(&self, set: &[LifeId]) -> Option<LifeId> {
        self.delegation.delegates.iter().copied().find(|delegate| set.contains(delegate))
    }
}

/// The delegations that this node knows, by voter.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Delegations(BTreeMap<LifeId, Received>);

impl Delegations {
    /// Adds a delegation, and forgets those of members that are not among `voters`.
    pub(super) fn insert(&mut self, now: Time, delegation: Delegation, voters: &Voters) {
        let grant_end = now + delegation.grant_left;
        self.0.entry(delegation.voter).or_insert(Received { delegation, grant_end });
        self.0.retain(|voter, _| voters.contains(*voter));
    }

    /// The delegations of `voters`, to be sent now.
    pub(super) fn report(&self, now: Time, voters: &Voters) -> Vec<Delegation> {
        let current = |received: &Received| Delegation {
            grant_left: received.grant_end.since(now),
            ..received.delegation.clone()
        };
        voters.iter().filter_map(|voter| self.0.get(&voter)).map(current).collect()
    }

    /// Whether the members that have granted a request hold a majority of a set's votes.
    pub(super) fn has_majority(
        &self,
        set: &[LifeId],
        request: &Request,
        sent: Time,
        grants: impl Fn(LifeId) -> bool,
    ) -> bool {
        self.count(set, |received| received.permits(request, sent), grants)
    }

    /// Whether the present members hold a majority of a set's votes once all grants have ended.
    pub(super) fn could_have_majority(
        &self,
        set: &[LifeId],
        is_present: impl Fn(LifeId) -> bool,
    ) -> bool {
        self.count(set, |_| true, is_present)
    }

    fn count(
        &self,
        set: &[LifeId],
        applies: impl Fn(&Received) -> bool,
        grants: impl Fn(LifeId) -> bool,
    ) -> bool {
        let delegate_of = |voter: &LifeId| {
            self.0.get(voter).filter(|received| applies(received))?.delegate_in(set)
        };
        // A delegate may have left too. The limit ends a cycle.
        is_majority(set, |voter| {
            std::iter::successors(Some(voter), delegate_of).take(set.len()).any(&grants)
        })
    }

    /// From when a new request could use a delegation that this request cannot.
    pub(super) fn next_usable(&self, request: &Request, sent: Time) -> Option<Time> {
        let unusable = self.0.values().filter(|received| !received.permits(request, sent));
        unusable.map(|received| received.free_for(request.from)).min()
    }
}
