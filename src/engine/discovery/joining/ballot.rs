//! How a group of unsynced members agrees to bootstrap a cluster.
//!
//! Each member reports the result of its own search to one *coordinator*: the oldest member with
//! restored values, or else the oldest member. It needs a recent vote from every present member,
//! because members know different things. For example, A and B are each other's seeds, and only B
//! has met the paused member C. B votes `Expecting`, so A waits until C answers or is dead.
//!
//! The coordinator lets the member with the newest shared values bootstrap, and the others then
//! sync from that member. So no application reads a value from an outdated file.

use std::time::Duration;

use crate::collections::backoff::Backoff;
use crate::collections::hash::HashMap;
use crate::engine::context::Context;
use crate::model::LifeId;
use crate::time::Time;
use crate::wire::frame::{BootstrapVote, Frame, Search};

/// Backoff for resending an unchanged vote. The first copy is often lost even on a perfect network:
/// B can learn of the coordinator A before A learns of B, and A drops the votes of unknown nodes.
const REPEAT_MIN: Duration = Duration::from_millis(50);
const REPEAT_MAX: Duration = Duration::from_millis(200);

/// Time for which a vote counts. It spans enough repeats that a large group on a lossy network has
/// all votes at once.
const VALID: Duration = Duration::from_secs(2);

/// The votes that this node has sent and received.
#[derive(Debug, Default)]
pub(super) struct Ballot {
    /// The last vote of each member, and when it arrived.
    votes: HashMap<LifeId, (BootstrapVote, Time)>,
    /// The recipient of this node's last vote, the vote, and when it was sent.
    sent: Option<(LifeId, BootstrapVote, Time)>,
    /// Time from that vote to its next copy.
    repeat_after: Duration,
    /// A vote differs from its predecessor, and has not been counted yet.
    has_news: bool,
    /// The group's result, if the coordinator has told this node to bootstrap.
    decision: Option<Search>,
}

impl Ballot {
    /// Records the vote of a member.
    pub(super) fn record(&mut self, now: Time, voter: LifeId, vote: BootstrapVote) {
        if vote.is_decision {
            let is_coordinator = self.sent.is_some_and(|(to, ..)| to == voter);
            self.decision = is_coordinator.then_some(vote.search);
            return;
        }
        self.has_news |= self.votes.insert(voter, (vote, now)).is_none_or(|(old, _)| old != vote);
    }

    /// Whether counting now could give another result than the last count.
    pub(super) fn may_have_changed(&self, cx: &Context) -> bool {
        let peers = cx.members.peer_count();
        let agrees = |(vote, _): &(BootstrapVote, Time)| vote.peers == peers as u64;
        self.decision.is_some()
            || self.has_news && self.votes.len() >= peers && self.votes.values().all(agrees)
    }

    /// Votes, or counts the votes if this node is the coordinator. `search`: its own result.
    /// Returns the group's result if this node must bootstrap.
    pub(super) fn advance(&mut self, cx: &mut Context, search: Search) -> Option<Search> {
        debug_assert!(cx.members.synced_peers() == 0, "a group with a synced member does not vote");
        if let Some(result) = self.decision.take().filter(|_| search != Search::Expecting) {
            return matches!(result, Search::Exhausted | Search::TimedOut).then_some(result);
        }
        self.has_news = false;
        self.votes.retain(|voter, (_, at)| {
            cx.now < *at + VALID && cx.members.get(*voter).is_some_and(|m| m.is_present())
        });
        let (peers, stamp) = (cx.members.peer_count() as u64, cx.store.latest_shared_stamp());
        let own = BootstrapVote { search, peers, stamp, is_decision: false };
        let present = cx.members.iter().filter(|(_, m)| m.is_present());
        // The generation is the start time by the member's own clock, so all members agree on it.
        let first = present.min_by_key(|(life, m)| (m.claim.stage, m.claim.life.generation, *life));
        let (coordinator, _) = first?;
        if self.sent.is_some_and(|(to, ..)| to != coordinator) {
            self.retract(cx);
        }
        if coordinator == cx.me() {
            return self.count(cx, own);
        }
        if self.sent.is_none_or(|(_, vote, _)| vote != own) {
            self.repeat_after = Duration::ZERO;
        }
        if self.sent.is_none_or(|(.., at)| at + self.repeat_after <= cx.now) {
            self.repeat_after = Backoff::new(REPEAT_MIN).up_to(REPEAT_MAX).after(self.repeat_after);
            send(cx, coordinator, own);
            self.sent = Some((coordinator, own, cx.now));
        }
        None
    }

    /// Withdraws this node's vote.
    pub(super) fn retract(&mut self, cx: &mut Context) {
        if let Some((to, vote, _)) = self.sent.take() {
            send(cx, to, BootstrapVote { search: Search::Expecting, ..vote });
        }
    }

    fn count(&self, cx: &mut Context, own: BootstrapVote) -> Option<Search> {
        let votes = || self.votes.values().map(|(vote, _)| *vote).chain([own]);
        if self.votes.len() < cx.members.peer_count()
            || votes().any(|vote| vote.search == Search::Expecting)
        {
            return None;
        }
        // A voter that knows more members than this node may know one that is still waiting.
        let search = if votes().all(|v| v.search == Search::Exhausted && v.peers == own.peers) {
            Search::Exhausted
        } else if votes().any(|vote| vote.search == Search::TimedOut) {
            Search::TimedOut
        } else {
            return None;
        };
        match self.votes.iter().map(|(voter, (vote, _))| (vote.stamp, *voter)).max() {
            // The next count repeats a lost decision.
            Some((stamp, voter)) if stamp > own.stamp => {
                send(cx, voter, BootstrapVote { search, is_decision: true, ..own });
                None
            }
            _ => Some(search),
        }
    }
}

fn send(cx: &mut Context, to: LifeId, vote: BootstrapVote) {
    let recipient = cx.members.get(to).filter(|m| m.is_present());
    if let Some(to) = recipient.map(|m| m.claim.target()) {
        cx.send(to, &Frame::BootstrapVote(vote));
    }
}
