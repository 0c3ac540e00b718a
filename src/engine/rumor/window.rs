//! Flow control of an owner without load: it starts no more rumors while its last ones are overdue
//! at all members.
//!
//! They wait in queues then, or their acknowledgements do. More rumors would make probes wait too.
//! The fastest member sets the pace, so that a slow one delays no other.

use std::collections::VecDeque;

use crate::engine::context::Context;
use crate::engine::pace::load::QUEUE_TIME_MAX;
use crate::engine::pace::timeouts::Wait;
use crate::model::LifeId;
use crate::time::Time;

/// Number of rumors in a row without any acknowledgement. Loss does not explain so many.
const RUMORS_MAX: usize = 16;

#[derive(Debug)]
struct Started {
    /// Number of its last entry.
    to: u64,
    /// When the first acknowledgement is due.
    due: Time,
    /// Members to which this node has sent it.
    peers: Vec<LifeId>,
}

/// The last rumors of this node's entries, the oldest first.
#[derive(Debug, Default)]
pub(super) struct Window(VecDeque<Started>);

impl Window {
    /// Notes a rumor whose last number is `to`.
    pub(super) fn add(&mut self, cx: &Context, to: u64, peers: Vec<LifeId>) {
        let Some(timeout) = peers.iter().map(|peer| cx.timeout(*peer, Wait::Path)).min() else {
            return;
        };
        if self.0.len() == RUMORS_MAX {
            self.0.pop_front();
        }
        self.0.push_back(Started { to, due: cx.now + timeout, peers });
    }

    /// Whether the next rumor must wait.
    pub(super) fn is_full(&self, cx: &Context) -> bool {
        let is_overdue =
            |oldest: &Started| (oldest.due..oldest.due + QUEUE_TIME_MAX).contains(&cx.now);
        if self.0.len() < RUMORS_MAX || !self.0.front().is_some_and(is_overdue) {
            return false;
        }
        // Statements are forgotten when their sender proves equal, so a missing one shows nothing.
        let stated = |peer: &LifeId| cx.members.get(*peer)?.peer.recent().committed.get(cx.me());
        let mut acknowledged = self
            .0
            .iter()
            .flat_map(|rumor| rumor.peers.iter().filter_map(stated).map(|held| held.has(rumor.to)))
            .peekable();
        acknowledged.peek().is_some() && !acknowledged.any(|has| has)
    }
}
