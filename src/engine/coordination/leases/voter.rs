//! Connects the state machine to the network: encodes its requests, and answers those of others.
//! A node does this whether or not it campaigns. All times are those of the steady clock.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use super::fence::Fence;
use super::field::Field;
use super::granter::{Request, round_time};
use super::machine::{Machine, Response, State};
use super::peers::Peers;
use super::selection::Selection;
use crate::engine::context::Context;
use crate::error::shown;
use crate::model::event::Level;
use crate::model::{Delegation, LeaderOptions, LifeId, NodeState, Voters};
use crate::time::Time;
use crate::wire::frame::{
    DelegatedVotes, Frame, Lease, LeaseAnswer, LeaseStep, VotedLease, VotersStep, VotersUpdate,
};
use crate::wire::proto::cluster_gossip::SavedVoters;

/// This node's state in one election that outlives its candidacies.
#[derive(Debug)]
pub(super) struct Voter {
    pub machine: Machine,
    pub field: Field,
    pub peers: Peers,
    pub selection: Selection,
    /// The voters in this node's state directory.
    pub saved: Option<SavedVoters>,
    /// The election has had voters, and live members on a majority of the seed hosts. A member that
    /// starts there later finds the voters in its state directory.
    pub is_established: bool,
    /// The seed hosts with a current or former voter that may still run, and that voter.
    pub voters_by_seed: BTreeMap<IpAddr, LifeId>,
    fence: Fence,
    /// The options of this node's last request. A release must repeat them.
    pub requested: LeaderOptions,
    /// Since when this node has kept a lease only to finish changing the voters.
    pub resigned_at: Option<Time>,
    /// The last candidate that has released a round, and that round.
    last_release: Option<(LifeId, u64)>,
}

fn send(cx: &mut Context, to: impl IntoIterator<Item = LifeId>, frame: &Frame<'_>) {
    let body = frame.encode();
    for life in to {
        if let Some(to) = cx.members.target(life) {
            cx.send_encoded(to, frame.kind(), &body);
        }
    }
}

fn label(cx: &Context, life: LifeId) -> String {
    cx.members.view(life).map_or_else(|| format!("{life:?}"), |view| view.label())
}

impl Voter {
    pub(super) fn new(cx: &Context, name: &str, last_round: u64) -> Voter {
        Voter {
            machine: Machine::new(cx.me(), last_round),
            field: Field::new(name),
            peers: Peers::default(),
            selection: Selection::default(),
            saved: None,
            is_established: false,
            voters_by_seed: BTreeMap::new(),
            fence: Fence::new(cx),
            requested: LeaderOptions::new(),
            resigned_at: None,
            last_release: None,
        }
    }

    pub(super) fn log(&self, cx: &Context, text: impl FnOnce() -> String) {
        cx.log(Level::Debug, || format!("election {}: {}", shown(&self.field.name), text()));
    }

    /// Rereads the candidates and the member table.
    pub(super) fn refresh(&mut self, cx: &Context) {
        self.field.refresh(cx);
        self.peers.refresh(cx, &self.field, self.machine.voters());
        self.selection.forget_departed(&self.peers);
        for other in &self.field.others {
            self.machine.granter.note_term(other.term, other.life());
        }
    }

    /// Why the registry keeps this node from leading and granting, if it does.
    pub(super) fn fenced(&self, cx: &Context) -> Option<&'static str> {
        self.fence.reason(cx, &self.peers)
    }

    /// Resumes as soon as this node is listed again. Without a voter set, nobody has replaced it.
    pub(super) fn skip_recovery(&mut self, cx: &Context) {
        if self.machine.voters().is_empty() {
            self.fence = Fence::new(cx);
        }
    }

    /// Whether the others may count this running node as terminated.
    pub(super) fn is_excluded(&self, cx: &Context) -> bool {
        cx.store.state() == NodeState::Banned || self.fenced(cx).is_some()
    }

    /// The current and former candidates that are present.
    pub(super) fn present(&self) -> Vec<LifeId> {
        self.peers.iter().filter(|(_, peer)| peer.is_present()).map(|(life, _)| life).collect()
    }

    pub(super) fn campaign(&mut self, cx: &Context, term: u64, options: LeaderOptions) {
        self.requested = options;
        self.machine.campaign(cx.clocks.steady, term, options.lease, options.is_auto_quorum());
    }

    /// Abandons this node's change of the voters if its round has timed out, or if a node that it
    /// adds has departed. A successor cannot roll it back.
    ///
    /// A healthy change stays. Suppose that a rollout adds D and E, and all old voters leave.
    /// Without votes, D and E would each recover alone if they were partitioned.
    pub(super) fn roll_back_if_stalled(&mut self, cx: &mut Context) {
        let Voters { current, next, .. } = self.machine.voters();
        let mut added = next.iter().filter(|life| **life != cx.me() && !current.contains(life));
        let timeout = self.machine.round().map(|open| open.sent + round_time(open.request.lease));
        let is_stalled = timeout.is_some_and(|at| at <= cx.clocks.steady)
            || added.any(|life| !self.peers.is_present(*life));
        if is_stalled {
            self.roll_back(cx);
        }
    }

    /// Abandons a change of the voters that this node began and has not won.
    pub(super) fn roll_back(&mut self, cx: &mut Context) {
        if self.machine.roll_back() {
            self.log(cx, || "rolling back the change of voters".to_owned());
            // A node that has stepped down sends no round that could carry the configuration.
            self.send_voters(cx, self.present(), VotersStep::Query);
        }
    }

    fn lease_frame(&self, step: LeaseStep, round: u64, term: u64) -> Frame<'static> {
        let lease = Lease {
            name: self.field.name.clone(),
            step,
            round,
            term,
            quorum: self.requested.wire_quorum().into(),
            lease_ms: self.requested.lease.as_millis() as u64,
        };
        if !self.requested.is_auto_quorum() {
            return Frame::Lease(lease);
        }
        Frame::VotedLease(Box::new(VotedLease { lease, voters: self.machine.voters().clone() }))
    }

    /// Sends the open round to the members that have not granted it. With an automatic quorum,
    /// renewals go to the voters only, unless the round needs all grants.
    pub(super) fn send_request(&self, cx: &mut Context) {
        let Some(open) = self.machine.round() else { return };
        debug_assert!(!self.machine.is_stale(&open.request), "a request carries its configuration");
        let Request { round, term, is_renewal, version, .. } = open.request;
        let asks_all = !is_renewal || version.is_none() || cx.members.registry.needs_all();
        let is_asked = |life: &LifeId| {
            !open.granted.contains(life) && (asks_all || self.machine.voters().contains(*life))
        };
        let step = if is_renewal { LeaseStep::Renewal } else { LeaseStep::Request };
        send(cx, self.present().into_iter().filter(is_asked), &self.lease_frame(step, round, term));
    }

    /// Gives up all grants. No work may rely on the lease.
    pub(super) fn release(&mut self, cx: &mut Context) {
        self.resigned_at = None;
        self.roll_back_if_stalled(cx);
        if let Some(round) = self.machine.release(cx.clocks.steady) {
            send(cx, self.present(), &self.lease_frame(LeaseStep::Release, round, 0));
        }
    }

    /// Ends a term whose work has stopped. With an automatic quorum, `Vote::finish_term` releases
    /// the lease.
    pub(super) fn resign(&mut self, cx: &mut Context) {
        if self.requested.is_auto_quorum() && matches!(self.machine.state(), State::Leading { .. })
        {
            self.resigned_at.get_or_insert(cx.clocks.steady);
        } else {
            self.release(cx);
        }
    }

    /// Like [`Voter::withdraw`], but lets a resigned leader finish its term.
    pub(super) fn stop_campaigning(&mut self, cx: &mut Context) {
        if self.resigned_at.is_none() {
            self.withdraw(cx);
        }
    }

    /// Stops requesting and renewing. A lease runs out, because work may still rely on it.
    pub(super) fn withdraw(&mut self, cx: &mut Context) {
        self.roll_back_if_stalled(cx);
        match self.machine.state() {
            State::Requesting(_) => self.release(cx),
            _ if self.resigned_at.is_some() => self.release(cx),
            _ => self.machine.step_down(),
        }
    }

    /// Sends this node's configuration.
    pub(super) fn send_voters(&self, cx: &mut Context, to: Vec<LifeId>, step: VotersStep) {
        if to.is_empty() {
            return;
        }
        let is_sponsor = self.machine.is_serving() && !self.is_excluded(cx);
        for mut update in self.peers.report(cx, &self.field.name, step, self.machine.voters()) {
            update.registry = cx.members.registry.report(&update.identities, is_sponsor);
            send(cx, to.iter().copied(), &Frame::Voters(Box::new(update)));
        }
    }

    /// Sends the delegations that this node knows, and its own if it is leaving.
    pub(super) fn send_delegations(
        &self,
        cx: &mut Context,
        to: &[LifeId],
        own: Option<&Delegation>,
    ) {
        let mut all = self.machine.delegations().report(cx.clocks.steady, self.machine.voters());
        all.extend(own.cloned());
        for chunk in all.chunks(DelegatedVotes::DELEGATIONS_MAX) {
            send(cx, to.iter().copied(), &self.delegations_frame(chunk.to_vec()));
        }
    }

    fn delegations_frame(&self, delegations: Vec<Delegation>) -> Frame<'static> {
        let name = self.field.name.clone();
        let voters = self.machine.voters().clone();
        Frame::Delegations(Box::new(DelegatedVotes { name, voters, delegations }))
    }

    pub(super) fn learn_delegations(
        &mut self,
        cx: &mut Context,
        from: LifeId,
        frame: &DelegatedVotes,
    ) {
        self.adopt(cx, from, &frame.voters);
        for delegation in &frame.delegations {
            self.machine.on_delegation(cx.clocks.steady, delegation, &frame.voters);
        }
    }

    /// Handles `DELEGATIONS`, and confirms the sender's own delegation by returning it.
    pub(super) fn on_delegations(
        &mut self,
        cx: &mut Context,
        from: LifeId,
        frame: &DelegatedVotes,
    ) {
        self.learn_delegations(cx, from, frame);
        if let Some(own) = frame.delegations.iter().find(|delegation| delegation.voter == from) {
            send(cx, [from], &self.delegations_frame(vec![own.clone()]));
        }
    }

    /// Adopts a newer configuration, and asks its sender about the voters that this node would be
    /// unable to judge if their hosts were lost.
    fn adopt(&mut self, cx: &mut Context, from: LifeId, voters: &Voters) {
        if self.machine.adopt(voters) {
            self.log(cx, || format!("adopting {voters:?}"));
            self.peers.refresh(cx, &self.field, voters);
            if self.peers.unreachable(voters).any(|(_, peer)| peer.identity.is_none())
                || voters.iter().any(|life| life != cx.me() && cx.members.registry.lacks(life))
            {
                self.send_voters(cx, vec![from], VotersStep::Query);
            }
        }
    }

    /// Handles `VOTERS`.
    pub(super) fn on_voters(&mut self, cx: &mut Context, from: LifeId, update: &VotersUpdate) {
        let now = cx.clocks.steady;
        self.adopt(cx, from, &update.voters);
        self.peers.merge(now, update);
        match update.step {
            VotersStep::Query => {
                self.send_voters(cx, vec![from], VotersStep::Reply);
                self.send_delegations(cx, &[from], None);
            }
            VotersStep::Reply => {
                self.selection.on_reply(now, from, update.voters.version);
                let is_sponsor = update.registry.is_some_and(|report| report.is_sponsor);
                self.fence.on_reply(cx, &self.peers, from, is_sponsor);
            }
            VotersStep::Retire => {
                self.peers.on_retired(from);
                self.machine.granter.on_release(now, from, u64::MAX);
            }
        }
    }

    /// Handles `LEASE`, or `VOTED_LEASE` with its configuration.
    pub(super) fn on_lease(
        &mut self,
        cx: &mut Context,
        from: LifeId,
        frame: &Lease,
        voters: Option<&Voters>,
    ) {
        let &Lease { step, round, term, lease_ms, .. } = frame;
        let lease = Duration::from_millis(lease_ms);
        self.peers.note_lease(lease);
        voters.into_iter().for_each(|voters| self.adopt(cx, from, voters));
        if step == LeaseStep::Release {
            self.log(cx, || format!("{} releases round {round}", label(cx, from)));
            self.last_release = Some((from, round));
            return self.machine.granter.on_release(cx.clocks.steady, from, round);
        }
        // A renewal that its release has overtaken would make the successor yield for a lease.
        if self.last_release.is_some_and(|(life, released)| life == from && round <= released) {
            return;
        }
        let is_renewal = step == LeaseStep::Renewal;
        let version = voters.map(|voters| voters.version);
        let request = Request { from, round, term, lease, is_renewal, version };
        // Of two candidates that ask at once one must yield, or neither may get a quorum.
        let precedes = || cx.members.claim(from).is_some_and(|c| self.field.precedes(cx, c));
        if matches!(self.machine.state(), State::Requesting(_))
            && !self.machine.is_stale(&request)
            && (is_renewal || precedes())
        {
            self.release(cx);
        }
        self.answer(cx, request);
    }

    fn answer(&mut self, cx: &mut Context, request: Request) {
        if self.fenced(cx).is_some() {
            return;
        }
        let Request { from, round, term, .. } = request;
        let Some(response) = self.machine.on_request(cx.clocks.steady, request) else { return };
        self.log(cx, || {
            format!("answering round {round}, term {term} of {}: {response:?}", label(cx, from))
        });
        match response {
            Response::StaleVoters => self.send_voters(cx, vec![from], VotersStep::Reply),
            Response::Verdict(verdict) => {
                let name = self.field.name.clone();
                let term = self.machine.granter.highest();
                send(cx, [from], &Frame::LeaseAnswer(LeaseAnswer { name, verdict, round, term }));
            }
        }
    }

    /// Handles `LEASE_ANSWER`. The next step counts it.
    pub(super) fn on_answer(&mut self, cx: &Context, from: LifeId, answer: &LeaseAnswer) {
        self.selection.on_answer(cx.clocks.steady, from);
        self.machine.on_answer(from, answer.round, answer.verdict, answer.term);
    }

    /// Releases a lease that has run out, and answers a request that had to wait.
    pub(super) fn on_timeout(&mut self, cx: &mut Context) {
        let now = cx.clocks.steady;
        if matches!(self.machine.state(), State::Deposed { until } if *until <= now) {
            self.release(cx);
        }
        let unconfirmed = self.fence.step(cx, &self.peers, self.machine.voters());
        self.send_voters(cx, unconfirmed, VotersStep::Query);
        if let Some(request) = self.machine.granter.take_due(now) {
            self.answer(cx, request);
        }
    }

    /// When [`Voter::on_timeout`] is due.
    pub(super) fn next_timeout(&self) -> Time {
        let due = self.machine.granter.due().unwrap_or(Time::NEVER).min(self.fence.next_timeout());
        match self.machine.state() {
            State::Deposed { until } => due.min(*until),
            _ => due,
        }
    }
}
