//! Reports gaps when a member returns after it was considered dead or was banned.
//!
//! Example: A considers B dead, and sends a cache invalidation to all listeners. B is not among
//! them, so no lane loses anything. When B returns, it must still learn that it missed a message,
//! even if A never sends another one. A therefore sends B a gap marker. If A has removed B's
//! entries, it keeps skipping B until they are back, so each of them causes a marker too.

use std::sync::Arc;
use std::time::Duration;

use crate::collections::hash::{HashMap, HashSet};
use crate::engine::context::Context;
use crate::engine::messaging::lanes::{Lanes, is_reachable, report_gap};
use crate::model::keys::TOPIC_PREFIX;
use crate::model::{LifeId, MemberStatus};
use crate::store::entries::entry::Entry;
use crate::store::messages::buffer::Chunk;
use crate::time::Time;

/// Time within which anti-entropy restores the entries of a member that has returned.
const RESYNC_TIME: Duration = Duration::from_secs(300);

#[derive(Debug, Default)]
pub(super) struct Reunions {
    /// Members that cannot receive messages now, but may return.
    absent: HashSet<LifeId>,
    /// Members that have returned recently, with the time.
    returned: HashMap<LifeId, Time>,
}

fn has_sent(cx: &Context) -> bool {
    cx.store.messages.counters.direct_messages_sent.get() > 0
}

fn topic_of(entry: &Entry) -> Option<&str> {
    entry.key().strip_prefix(TOPIC_PREFIX).filter(|_| !entry.head().deleted)
}

impl Reunions {
    pub(super) fn on_absent(&mut self, cx: &Context, life: LifeId) {
        if cx.members.claim(life).is_none_or(|claim| claim.status != MemberStatus::Left) {
            self.absent.insert(life);
        }
    }

    pub(super) fn on_present(&mut self, cx: &Context, lanes: &mut Lanes, life: LifeId) {
        let was_absent = !self.absent.is_empty() && self.absent.remove(&life);
        let Some(member) = cx.members.get(life).filter(|_| was_absent) else { return };
        report_gap(cx, life);
        // A member of an older release has no topic, and so gets no frame.
        let listens = || member.log.shown().any(|entry| topic_of(entry).is_some());
        if !lanes.resume(cx.now, life) && has_sent(cx) && listens() {
            lanes.push(cx.now, life, Arc::new(Chunk::gap("")));
        }
        self.returned.insert(life, cx.now);
        self.mark_restored_topics(cx, lanes);
    }

    /// Sends a gap marker for each topic that has arrived from before its member's return.
    pub(super) fn mark_restored_topics(&self, cx: &Context, lanes: &mut Lanes) {
        if self.returned.is_empty() {
            return;
        }
        for entry in cx.store.messages.interest.take_arrivals(true) {
            let life = entry.head().life.nonce;
            if self.returned.get(&life).is_some_and(|at| entry.head().written() <= *at)
                && has_sent(cx)
                && is_reachable(cx, life)
                && let Some(topic) = topic_of(&entry)
            {
                lanes.push(cx.now, life, Arc::new(Chunk::gap(topic)));
            }
        }
    }

    pub(super) fn prune(&mut self, cx: &Context) {
        // After a very long pause, a node forgets all members until it has joined again.
        if cx.store.is_synced() {
            self.absent.retain(|life| cx.members.claim(*life).is_some());
        }
        self.returned.retain(|_, at| cx.now < *at + RESYNC_TIME);
        self.absent.shrink_to_fit();
        if self.returned.is_empty() {
            self.returned.shrink_to_fit();
            cx.store.messages.interest.take_arrivals(false);
        }
    }
}
