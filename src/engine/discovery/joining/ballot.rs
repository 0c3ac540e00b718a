//! How a group of unsynced members agrees to bootstrap a cluster.
//!
//! Each member reports the result of its own search to one *bootstrapper*: the oldest member with
//! restored values, or else the oldest member. Only that one bootstraps, and the others then sync
//! from it. It needs a recent vote from every present member, because members know different
//! things. For example, A and B are each other's seeds, and only B has met the paused member C.
//! B votes `Expecting`, so A waits until C answers or is declared dead.

use std::time::Duration;

use crate::collections::hash::HashMap;
use crate::engine::context::Context;
use crate::engine::discovery::joining::founding;
use crate::model::LifeId;
use crate::time::Time;
use crate::wire::frame::{BootstrapVote, Frame, Search};

/// Interval at which an unchanged vote is sent again, in case it was lost.
const REPEAT: Duration = Duration::from_millis(200);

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
    /// A vote differs from its predecessor, and has not been counted yet.
    has_news: bool,
}

impl Ballot {
    /// Records the vote of a member.
    pub(super) fn record(&mut self, now: Time, voter: LifeId, vote: BootstrapVote) {
        self.has_news |= self.votes.insert(voter, (vote, now)).is_none_or(|(old, _)| old != vote);
    }

    /// Whether counting now could give another result than the last count.
    pub(super) fn may_have_changed(&self, cx: &Context) -> bool {
        let peers = cx.members.peer_count();
        let agrees = |(vote, _): &(BootstrapVote, Time)| vote.peers == peers as u64;
        self.has_news && self.votes.len() >= peers && self.votes.values().all(agrees)
    }

    /// Votes, or counts the votes if this node is the bootstrapper. `search`: its own result.
    pub(super) fn advance(&mut self, cx: &mut Context, search: Search) {
        debug_assert!(cx.members.synced_peers() == 0, "a group with a synced member does not vote");
        self.has_news = false;
        self.votes.retain(|voter, (_, at)| {
            cx.now < *at + VALID && cx.members.get(*voter).is_some_and(|m| m.is_present())
        });
        let own = BootstrapVote { search, peers: cx.members.peer_count() as u64 };
        let present = cx.members.iter().filter(|(_, m)| m.is_present());
        // The generation is the start time by the member's own clock, so all members agree on it.
        let first = present.min_by_key(|(life, m)| (m.claim.stage, m.claim.life.generation, *life));
        let Some((bootstrapper, _)) = first else { return };
        if self.sent.is_some_and(|(to, ..)| to != bootstrapper) {
            self.retract(cx);
        }
        if bootstrapper == cx.me() {
            self.count(cx, own);
        } else if self.sent.is_none_or(|(_, vote, at)| vote != own || at + REPEAT <= cx.now) {
            send(cx, bootstrapper, own);
            self.sent = Some((bootstrapper, own, cx.now));
        }
    }

    /// Withdraws this node's vote.
    pub(super) fn retract(&mut self, cx: &mut Context) {
        if let Some((to, vote, _)) = self.sent.take() {
            send(cx, to, BootstrapVote { search: Search::Expecting, ..vote });
        }
    }

    fn count(&self, cx: &mut Context, own: BootstrapVote) {
        let votes = || self.votes.values().map(|(vote, _)| *vote).chain([own]);
        if self.votes.len() < cx.members.peer_count()
            || votes().any(|vote| vote.search == Search::Expecting)
        {
            return;
        }
        // A voter that knows more members than this node may know one that is still waiting.
        if votes().all(|vote| vote == BootstrapVote { search: Search::Exhausted, ..own }) {
            founding::bootstrap(cx, "all seeds have answered, and none of them is synced");
        } else if votes().any(|vote| vote.search == Search::TimedOut) {
            founding::bootstrap_after_timeout(cx);
        }
    }
}

fn send(cx: &mut Context, to: LifeId, vote: BootstrapVote) {
    let recipient = cx.members.get(to).filter(|m| m.is_present());
    if let Some(to) = recipient.map(|m| m.claim.target()) {
        cx.send(to, &Frame::BootstrapVote(vote));
    }
}
