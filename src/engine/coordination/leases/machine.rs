//! The state machine of an election with a quorum: PaxosLease, with logless reconfiguration.
//!
//! It holds every rule that keeps leases from overlapping, and is safe whenever and however often
//! its inputs are called. `vote.rs` decides when to call them. `tests/model` compiles this file and
//! tries all orders, so it must not use the engine. All times are those of the steady clock.
//!
//! ```text
//!            campaign                count                expire, step_down, adopt
//! Follower ------------> Requesting -------> Leading ------------------------------> Deposed
//!    ^                       |                  |  ^ renew, reconfigure, count          |
//!    +-----------------------+------------------+---------------------------------------+
//!                                     release
//! ```

use std::collections::BTreeSet;
use std::time::Duration;

use super::delegation::Delegations;
use super::granter::{Granter, Request};
use super::quorum::Evidence;
use crate::model::{Delegation, LifeId, Voters, VotersVersion};
use crate::time::Time;
use crate::wire::frame::LeaseVerdict;

/// How long a leader relies on a lease. The rest covers clock drift, and lets its work stop.
pub(super) fn usable(lease: Duration) -> Duration {
    lease * 9 / 10
}

/// One request of this node, and its answers.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Round {
    pub request: Request,
    pub sent: Time,
    pub granted: BTreeSet<LifeId>,
    /// Candidates that grant to nobody yet, and so do not count for the majority.
    pub starting: BTreeSet<LifeId>,
}

/// This node's role.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum State {
    /// It holds no grants.
    Follower,
    /// It is collecting grants for a new term.
    Requesting(Round),
    /// It has won the request `won`, which it sent at `since`. Without an open round, a quorum has
    /// the current configuration.
    Leading { won: Request, since: Time, round: Option<Round> },
    /// It no longer leads, but keeps its grants because its work may run until then.
    Deposed { until: Time },
}

/// The rule by which a round is counted.
#[derive(Clone, Copy, Debug)]
pub(super) enum Quorum<'a> {
    /// This many grants from any candidates.
    Fixed(usize),
    /// A quorum of the configuration.
    Auto(&'a Evidence),
}

/// The response to another node's request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Response {
    Verdict(LeaseVerdict),
    /// The sender needs this node's newer configuration.
    StaleVoters,
}

/// One node's state in one election. It outlives the node's candidacies.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Machine {
    me: LifeId,
    state: State,
    voters: Voters,
    /// The joint configuration of the last change that this node began.
    proposed: Option<VotersVersion>,
    is_serving: bool,
    delegations: Delegations,
    last_round: u64,
    pub granter: Granter,
}

impl Machine {
    /// A follower whose rounds have numbers above `last_round`.
    pub(super) fn new(me: LifeId, last_round: u64) -> Machine {
        Machine {
            me,
            state: State::Follower,
            voters: Voters::default(),
            proposed: None,
            is_serving: false,
            delegations: Delegations::default(),
            last_round,
            granter: Granter::default(),
        }
    }

    pub(super) fn state(&self) -> &State {
        &self.state
    }

    pub(super) fn voters(&self) -> &Voters {
        &self.voters
    }

    /// Whether this node has taken part in a renewal as a voter, and has been a voter ever since.
    /// Until then, it may have helped to elect a leader under a configuration that omits it.
    pub(super) fn is_serving(&self) -> bool {
        self.is_serving
    }

    pub(super) fn delegations(&self) -> &Delegations {
        &self.delegations
    }

    pub(super) fn last_round(&self) -> u64 {
        self.last_round
    }

    /// The round that is waiting for grants.
    pub(super) fn round(&self) -> Option<&Round> {
        match &self.state {
            State::Requesting(round) | State::Leading { round: Some(round), .. } => Some(round),
            _ => None,
        }
    }

    /// Whether a request was made under an older configuration than this node's.
    pub(super) fn is_stale(&self, request: &Request) -> bool {
        request.version.is_some_and(|version| version < self.voters.version)
    }

    /// Requests the lease for a new term, unless this node has granted it to another.
    pub(super) fn campaign(&mut self, now: Time, term: u64, lease: Duration, is_auto: bool) {
        debug_assert!(term > self.granter.highest(), "a new term exceeds all known terms");
        let is_free = self.granter.free_for(self.me) <= now;
        if is_free && matches!(self.state, State::Follower | State::Requesting(_)) {
            let version = is_auto.then_some(self.voters.version);
            let request =
                Request { from: self.me, round: 0, term, lease, is_renewal: false, version };
            self.state = State::Requesting(self.open_round(now, request));
        }
    }

    /// Starts a round that extends the lease under the current configuration.
    pub(super) fn renew(&mut self, now: Time) {
        self.expire(now);
        if let State::Leading { won, since, .. } = self.state {
            self.is_serving = self.voters.contains(self.me);
            let version = won.version.and(Some(self.voters.version));
            let round = self.open_round(now, Request { is_renewal: true, version, ..won });
            self.state = State::Leading { won, since, round: Some(round) };
        }
    }

    /// Starts to replace the voter set, through a joint configuration of both sets. Does nothing
    /// while a round is open, because a change must start from a configuration that a quorum has.
    pub(super) fn reconfigure(&mut self, now: Time, set: Vec<LifeId>) {
        debug_assert!(!set.is_empty(), "a voter set contains at least the leader");
        self.expire(now);
        if let State::Leading { won, round: None, .. } = self.state {
            self.voters.next = set;
            self.issue_voters(now, won.term);
            self.proposed = Some(self.voters.version);
        }
    }

    fn issue_voters(&mut self, now: Time, term: u64) {
        let old = self.voters.version;
        let changes = if old.term == term { old.changes + 1 } else { 0 };
        self.voters.version = VotersVersion { term, leader: self.me, changes };
        self.renew(now);
    }

    /// Returns to the old voter set if this node began a change and has not won its joint round.
    /// Returns whether it did. An open round is then stale, so a leader must renew or step down.
    ///
    /// Suppose that A adds C to A and B, just as C leaves and B's host is lost. The new set can
    /// never have a majority, but the old set still has one. An inherited change must finish
    /// instead, because an earlier leader may already have issued the new set alone.
    pub(super) fn roll_back(&mut self) -> bool {
        if self.proposed.take() != Some(self.voters.version) {
            return false;
        }
        self.voters.next.clear();
        self.voters.version.changes += 1;
        true
    }

    fn open_round(&mut self, now: Time, request: Request) -> Round {
        self.last_round += 1;
        let request = Request { round: self.last_round, ..request };
        let own = self.granter.on_request(now, request);
        debug_assert_eq!(own, Some(LeaseVerdict::Granted), "a node grants its own requests");
        Round { request, sent: now, granted: [self.me].into(), starting: BTreeSet::new() }
    }

    /// Records an answer. `highest` is the highest term that its sender knows.
    pub(super) fn on_answer(&mut self, from: LifeId, to: u64, verdict: LeaseVerdict, highest: u64) {
        if let State::Requesting(round) | State::Leading { round: Some(round), .. } =
            &mut self.state
            && round.request.round == to
        {
            match verdict {
                LeaseVerdict::Granted => _ = round.granted.insert(from),
                LeaseVerdict::Starting => _ = round.starting.insert(from),
                LeaseVerdict::Outdated => self.granter.note_term(highest + 1, from),
            }
        }
    }

    /// Whether a round has a majority of a set's votes.
    pub(super) fn has_majority(&self, round: &Round, set: &[LifeId]) -> bool {
        let grants = |life| round.granted.contains(&life);
        self.delegations.has_majority(set, &round.request, round.sent, grants)
    }

    /// Whether the present members could elect this node with an automatic quorum.
    pub(super) fn could_win(
        &self,
        evidence: &Evidence,
        is_present: impl Fn(LifeId) -> bool,
    ) -> bool {
        let has_majority = |set: &[LifeId]| self.delegations.could_have_majority(set, &is_present);
        evidence.is_quorum(&self.voters, false, &is_present, has_majority)
    }

    /// Takes the lease if the open round has a quorum, and returns that round. A reconfiguration
    /// then continues with a new round.
    pub(super) fn count(&mut self, now: Time, quorum: Quorum<'_>) -> Option<Round> {
        self.expire(now);
        let round = self.round()?;
        let won = round.request;
        let has_quorum = match quorum {
            Quorum::Fixed(size) => round.granted.len() >= size,
            Quorum::Auto(evidence) => {
                let grants = |life| round.granted.contains(&life);
                let has_majority = |set: &[LifeId]| self.has_majority(round, set);
                evidence.is_quorum(&self.voters, won.is_renewal, grants, has_majority)
            }
        };
        if !has_quorum || self.is_stale(&won) || round.sent + won.lease / 2 <= now {
            return None;
        }
        let round = round.clone();
        self.state = State::Leading { won, since: round.sent, round: None };
        if won.version.is_some() {
            self.advance_voters(now, won);
        }
        Some(round)
    }

    fn advance_voters(&mut self, now: Time, won: Request) {
        if self.voters.is_empty() {
            self.voters.current = vec![self.me];
        } else if !won.is_renewal {
            // A new leader reissues the same sets first. Suppose that A began a change to {A} in
            // term 1, and B a change to {B} in term 2, and neither reached C. If A completed its
            // change in term 3 right away, C would still accept B's configuration, and elect B.
        } else if self.voters.next.is_empty() {
            return;
        } else {
            self.voters.current = std::mem::take(&mut self.voters.next);
        }
        self.issue_voters(now, won.term);
    }

    /// Ends a term whose lease has run out.
    pub(super) fn expire(&mut self, now: Time) {
        if let State::Leading { won, since, .. } = self.state
            && since + usable(won.lease) <= now
        {
            self.step_down();
        }
    }

    /// Ends the term, but lets its lease run out.
    pub(super) fn step_down(&mut self) {
        if let State::Leading { won, since, .. } = self.state {
            self.state = State::Deposed { until: since + won.lease };
        }
    }

    /// Gives up all grants, and returns the round to release. No work may rely on the lease.
    ///
    /// The configuration stays. Otherwise a partitioned leader that resigns and campaigns again
    /// would bootstrap an election of its own.
    pub(super) fn release(&mut self, now: Time) -> Option<u64> {
        if std::mem::replace(&mut self.state, State::Follower) == State::Follower {
            return None;
        }
        self.granter.on_release(now, self.me, self.last_round);
        Some(self.last_round)
    }

    /// Adopts a newer configuration, and returns whether it did. Only a later leader can have
    /// issued it, so a leader steps down.
    pub(super) fn adopt(&mut self, voters: &Voters) -> bool {
        let is_newer = voters.version > self.voters.version;
        if is_newer {
            self.voters.clone_from(voters);
            self.is_serving &= voters.contains(self.me);
            self.granter.note_term(voters.version.term, voters.version.leader);
            if matches!(self.state, State::Leading { won, .. } if won.version.is_some()) {
                self.step_down();
            }
        }
        is_newer
    }

    /// Gives this node's vote away, once. It never requests or grants a lease again.
    pub(super) fn delegate(&mut self, now: Time, delegates: Vec<LifeId>) -> Delegation {
        debug_assert!(
            matches!(self.state, State::Follower | State::Deposed { .. }),
            "a node stops campaigning before it delegates"
        );
        let grantee = self.granter.holder().unwrap_or(self.me);
        let grant_left = self.granter.free_at().since(now);
        let highest_term = self.granter.highest();
        self.granter.abstain_until(Time::NEVER);
        Delegation { voter: self.me, delegates, highest_term, grantee, grant_left }
    }

    /// Learns of a delegation from a member with the configuration `voters`. The voter would have
    /// rejected an older configuration, so this node must not count its vote under one.
    pub(super) fn on_delegation(&mut self, now: Time, delegation: &Delegation, voters: &Voters) {
        self.adopt(voters);
        if delegation.voter != self.me {
            self.granter.note_term(delegation.highest_term, delegation.grantee);
            self.delegations.insert(now, delegation.clone(), &self.voters);
        }
    }

    /// Responds to a request whose configuration was passed to [`Machine::adopt`]. There is no
    /// response while the lease is granted to another node.
    pub(super) fn on_request(&mut self, now: Time, request: Request) -> Option<Response> {
        if self.is_stale(&request) {
            return Some(Response::StaleVoters);
        }
        self.is_serving |= request.is_renewal && self.voters.contains(self.me);
        self.granter.on_request(now, request).map(Response::Verdict)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: LifeId = LifeId(1);
    const B: LifeId = LifeId(2);
    const C: LifeId = LifeId(3);

    /// Lets B grant the open round, which is a majority together with A's own grant.
    fn win_round(leader: &mut Machine, now: Time) {
        let Request { round, term, .. } = leader.round().unwrap().request;
        leader.on_answer(B, round, LeaseVerdict::Granted, term);
        assert!(leader.count(now, Quorum::Auto(&Evidence::default())).is_some());
    }

    /// A removes C, forgets the election, and learns the joint configuration from a member that
    /// missed the end of the change. A rollback would give the old set the version of the new set.
    #[test]
    fn roll_back_after_forgetting_the_election_keeps_the_joint_configuration() {
        let now = Time::default();
        let mut leader = Machine::new(A, 0);
        let version = VotersVersion { term: 1, leader: C, changes: 0 };
        leader.adopt(&Voters { version, current: vec![C, A, B], next: Vec::new() });
        leader.campaign(now, 2, Duration::from_secs(1), true);
        win_round(&mut leader, now);
        // A new leader reissues its inherited set before it may change the voters.
        win_round(&mut leader, now);

        leader.reconfigure(now, vec![A, B]);
        let joint = leader.voters().clone();
        assert!(leader.clone().roll_back(), "an unfinished change can be rolled back");
        win_round(&mut leader, now);
        assert_eq!(leader.voters().current, [A, B]);

        let mut forgetful = Machine::new(A, leader.last_round());
        assert!(forgetful.adopt(&joint));
        assert!(!forgetful.roll_back(), "the finished change was rolled back");
        assert_eq!(*forgetful.voters(), joint);
        assert!(forgetful.adopt(leader.voters()));
    }
}
