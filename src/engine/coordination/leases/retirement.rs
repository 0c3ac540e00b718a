//! How a leaving voter chooses a delegate for its vote, and tells the others.
//!
//! The member list may still show a lost host as alive, so the delegate is the first voter that
//! answers a query. A leaving voter answers no query, so votes move toward the voters that stay.

use std::net::SocketAddr;

use super::voter::Voter;
use crate::engine::Reached;
use crate::engine::context::Context;
use crate::engine::coordination::confirmation::{Confirmation, LEAVING, ROUTING, is_late};
use crate::model::{Delegation, LifeId};
use crate::time::Time;
use crate::wire::frame::{DelegatedVotes, VotersStep, VotersUpdate};

#[derive(Debug)]
enum Phase {
    /// Waits for replies, and has chosen these delegates so far.
    Choosing(Vec<LifeId>),
    /// Repeats the delegation until a member that stays has confirmed it.
    Announcing(Delegation),
}

/// A leaving node's remaining part in one election. It neither requests nor grants.
#[derive(Debug)]
pub(super) struct Retirement {
    voter: Voter,
    phase: Phase,
    awaited: Confirmation,
    /// When the last delegate was chosen, or the announcement began. From then on, silent voters
    /// are skipped: a voter may reply to the query, and yet never confirm a delegation.
    progress_at: Option<Time>,
}

/// Whether this node's vote in a set still needs a delegate. In a set of two, the other voter
/// recovers by itself, unless a registry bars that because it lists a silent address.
fn needs_delegate(cx: &Context, set: &[LifeId], chosen: &[LifeId]) -> bool {
    let voters_min = if cx.settings.has_registry() { 2 } else { 3 };
    set.len() >= voters_min
        && set.contains(&cx.me())
        && !chosen.iter().any(|life| set.contains(life))
}

/// The voters of the sets that still need a delegate.
fn possible_delegates(cx: &Context, voter: &Voter, chosen: &[LifeId]) -> Vec<LifeId> {
    let sets = voter.machine.voters().sets();
    sets.filter(|set| needs_delegate(cx, set, chosen)).flatten().copied().collect()
}

impl Retirement {
    pub(super) fn start(cx: &Context, voter: Voter) -> Retirement {
        let mut awaited = Confirmation::new(&LEAVING, cx.now);
        awaited.add_members(cx, possible_delegates(cx, &voter, &[]));
        Retirement { voter, phase: Phase::Choosing(Vec::new()), awaited, progress_at: None }
    }

    /// When [`Retirement::advance`] must be called, even if no packet arrives.
    pub(super) fn due(&self) -> Time {
        self.awaited.due()
    }

    /// Sends the frames that are due. Returns whether the retirement has ended.
    pub(super) fn advance(&mut self, cx: &mut Context) -> bool {
        if self.voter.is_excluded(cx) {
            return true;
        }
        self.awaited.take_exited(cx);
        self.awaited.retain(|life| {
            self.voter.peers.is_present(life)
                && cx.members.get(life).is_some_and(|member| member.is_present())
                && !self.progress_at.is_some_and(|since| is_late(cx, life, since))
        });
        let to = self.awaited.poll(cx).iter().map(|target| target.nonce).collect();
        match &self.phase {
            Phase::Choosing(chosen) if self.awaited.is_complete() && !chosen.is_empty() => {
                self.announce(cx, chosen.clone());
                return self.advance(cx);
            }
            Phase::Choosing(_) => self.voter.send_voters(cx, to, VotersStep::Query),
            Phase::Announcing(own) => self.voter.send_delegations(cx, &to, Some(own)),
        }
        self.awaited.is_complete()
    }

    fn announce(&mut self, cx: &mut Context, delegates: Vec<LifeId>) {
        // Suppose that A leaves while it replaces C with D, and neither B nor D replies. C has two
        // votes of the old set, but could never finish the change.
        if needs_delegate(cx, &self.voter.machine.voters().next, &delegates) {
            self.voter.roll_back(cx);
        }
        self.voter.log(cx, || format!("delegating this node's vote to {delegates:?}"));
        self.phase = Phase::Announcing(self.voter.machine.delegate(cx.clocks.steady, delegates));
        self.progress_at = Some(cx.now);
        self.awaited = Confirmation::new(&ROUTING, cx.now);
        self.awaited.add_members(cx, self.voter.machine.voters().iter());
    }

    /// Handles `VOTERS`.
    pub(super) fn on_voters(&mut self, cx: &mut Context, from: LifeId, update: &VotersUpdate) {
        if update.step == VotersStep::Query {
            return;
        }
        self.voter.on_voters(cx, from, update);
        self.voter.roll_back_if_stalled(cx);
        let Phase::Choosing(chosen) = &mut self.phase else { return };
        if update.step == VotersStep::Reply
            && chosen.len() < Delegation::DELEGATES_MAX
            && possible_delegates(cx, &self.voter, chosen).contains(&from)
        {
            chosen.push(from);
            self.progress_at = Some(cx.now);
        }
        // The frame may also have brought a newer configuration.
        let possible = possible_delegates(cx, &self.voter, chosen);
        self.awaited.retain(|life| possible.contains(&life));
        self.awaited.add_members(cx, possible);
    }

    /// Handles `DELEGATIONS`.
    pub(super) fn on_delegations(
        &mut self,
        cx: &mut Context,
        from: LifeId,
        frame: &DelegatedVotes,
    ) {
        self.voter.learn_delegations(cx, from, frame);
        let is_confirmed = frame.has_vote_of(cx.me()) && self.voter.peers.is_present(from);
        if is_confirmed || !self.voter.machine.voters().contains(cx.me()) {
            self.awaited.retain(|_| false);
        }
    }

    pub(super) fn on_connected(&mut self, now: Time, to: SocketAddr, reached: Reached) {
        self.awaited.on_connected(now, to, reached);
    }
}
