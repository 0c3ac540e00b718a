//! Sends a gap marker for a topic that has arrived too late for a broadcast.
//!
//! A sender cannot see how long a topic was in transit. It therefore reports the age of its last
//! broadcast, and the listener decides whether that broadcast has followed its start.
//!
//! With `message_grace`, a topic that is evidently late gets an unconditional gap.
//! Example: B opens a topic during an outage of one second, and stops waiting for A to confirm it.
//! A then broadcasts on that topic, and skips B. Nobody is declared dead, so no reunion follows.
//! The sender reports the gap, because B cannot tell whether a late peer has sent anything.

use std::sync::Arc;
use std::time::Duration;

use crate::collections::hash::HashMap;
use crate::engine::context::Context;
use crate::engine::coordination::confirmation::LATE;
use crate::engine::messaging::lanes::{Lanes, is_reachable, report_gap};
use crate::engine::messaging::merges::synced_at;
use crate::engine::messaging::sender::STALLED;
use crate::model::keys::TOPIC_PREFIX;
use crate::model::{LifeId, MemberStatus};
use crate::store::messages::buffer::Chunk;
use crate::time::Time;

#[derive(Debug, Default)]
pub(super) struct LateTopics {
    /// Recent joins. A member may open a topic before it joins, and is owed nothing until then.
    joined: HashMap<LifeId, Time>,
}

/// Reports the gap in the place of a peer that has left without ever receiving this node's topics.
pub(super) fn on_late_peer_absent(cx: &Context, life: LifeId) {
    let has_left = cx.members.claim(life).is_some_and(|claim| claim.status == MemberStatus::Left);
    if has_left && cx.is_staying() && !cx.settings.message_grace.is_zero() {
        report_gap(cx, life);
    }
}

/// How long a sender remembers a broadcast, which limits the transit time that it can cover.
fn retention(cx: &Context) -> Duration {
    cx.settings.message_grace.max(STALLED)
}

impl LateTopics {
    pub(super) fn on_added(&mut self, cx: &Context, life: LifeId) {
        // A job may broadcast before the first periodic call has started the recording.
        if self.joined.is_empty() {
            self.prune(cx);
        }
        self.joined.insert(life, cx.now.back(cx.pace.health.backlog_time(cx.now)));
    }

    pub(super) fn mark(&self, cx: &Context, lanes: &mut Lanes) {
        for missed in cx.store.messages.broadcasts.take_missed() {
            let life = missed.interest.head().life.nonce;
            // The age of an entry excludes its time in the socket of a paused or starved process. A
            // pause matters only for a broadcast after it.
            let pause = cx.pace.health.queued_time(cx.now);
            let follows_pause = cx.pace.health.woke().back(pause) < missed.last_broadcast;
            let backlog = cx.pace.health.backlog_time(cx.now);
            let queued = if follows_pause { pause + backlog } else { backlog };
            let corrected = |time: Time| time.back(queued);
            let opened = corrected(missed.interest.head().written());
            // During an outage, this node hears of a join long after it has happened.
            let synced = synced_at(cx, life).map(corrected);
            let joined = synced.into_iter().chain(self.joined.get(&life).copied());
            let since = opened.max(joined.min().unwrap_or_default());
            // If the topic is on time, its member is still waiting for the confirmation. It waits
            // for three RTTs, but this node sees neither the transit time nor that member's RTT.
            let wait = LATE.max(2 * cx.members.rtt(life).unwrap_or_default());
            if life == cx.me() || !is_reachable(cx, life) {
                continue;
            }
            let topic = &missed.interest.key()[TOPIC_PREFIX.len()..];
            let is_late = since <= missed.last_broadcast && cx.now.since(since) >= wait;
            let marker = if is_late && !cx.settings.message_grace.is_zero() {
                Chunk::gap(topic)
            } else if missed.wants_age() && opened.back(retention(cx)) <= missed.last_broadcast {
                Chunk::gap_if_older(topic, cx.now.since(missed.last_broadcast))
            } else {
                continue;
            };
            lanes.push(cx.now, life, Arc::new(marker));
        }
    }

    pub(super) fn prune(&mut self, cx: &Context) {
        let age = cx.settings.message_grace.max(LATE);
        cx.store.messages.broadcasts.retain(cx.now, retention(cx));
        self.joined.retain(|_, joined| cx.now < *joined + age);
    }
}
