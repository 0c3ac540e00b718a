//! Flow control of an owner without load: it starts no more rumors while its last ones are overdue
//! at all members.
//!
//! They wait in queues then, or their acknowledgements do. More rumors would make probes wait too.
//! The fastest member sets the pace, so that a slow one delays no other.

use std::time::Duration;

use crate::collections::recent::Recent;
use crate::engine::context::Context;
use crate::engine::pace::load::QUEUE_TIME_MAX;
use crate::engine::pace::timeouts::{HOP_MIN, Wait};
use crate::engine::rumor::hops::Started;
use crate::time::Time;

/// Number of rumors in a row without any acknowledgement. Loss does not explain so many.
const RUMORS_MAX: usize = 16;

/// Interval at which a full window is looked at: the shortest timeout of a hop. Acknowledgements
/// are statements, which do not wake this room.
pub(super) const LOOK_INTERVAL: Duration = HOP_MIN;

#[derive(Debug)]
struct Sent {
    /// Number of its last entry.
    to: u64,
    /// When the first acknowledgement is due.
    due: Time,
    hops: Vec<Started>,
}

/// The last rumors of this node's entries, the oldest first.
#[derive(Debug, Default)]
pub(super) struct Window(Recent<Sent, RUMORS_MAX>);

impl Window {
    /// Notes a rumor whose last number is `to`.
    pub(super) fn add(&mut self, cx: &Context, to: u64, hops: Vec<Started>) {
        if let Some(timeout) = hops.iter().map(|(peer, _)| cx.timeout(*peer, Wait::Path)).min() {
            self.0.push(Sent { to, due: cx.now + timeout, hops });
        }
    }

    /// Whether the next rumor must wait.
    pub(super) fn is_full(&self, cx: &Context) -> bool {
        let is_overdue =
            |oldest: &Sent| (oldest.due..oldest.due + QUEUE_TIME_MAX).contains(&cx.now);
        if self.0.len() < RUMORS_MAX || !self.0.front().is_some_and(is_overdue) {
            return false;
        }
        // Statements are forgotten when their sender proves equal, so a missing one shows nothing.
        let stated =
            |(peer, _): &Started| cx.members.get(*peer)?.peer.recent().committed.get(cx.me());
        let mut acknowledged = self
            .0
            .iter()
            .flat_map(|rumor| rumor.hops.iter().filter_map(stated).map(|held| held.has(rumor.to)))
            .peekable();
        acknowledged.peek().is_some() && !acknowledged.any(|has| has)
    }
}
