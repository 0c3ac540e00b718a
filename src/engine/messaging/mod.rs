//! Carries messages and requests directly between members; see docs/protocol/messages.md.
//!
//! Each pair of members has a *lane*: a reliable byte stream in each direction. The store decides
//! what goes into a lane, and interprets what comes out of it.
//!
//! Frames: `MESSAGES`, `MESSAGES_ACK`. Timer: `Messages`.

mod congestion;
mod eviction;
mod lanes;
mod late_topics;
mod listening;
mod merges;
mod receiver;
mod reunions;
mod sender;
mod shutdown;
mod undelivered;
mod unmet;
mod witness;

use std::sync::Arc;
use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::link::outbox::Target;
use crate::engine::timers::Timer;
use crate::model::{LifeId, MemberStatus};
use crate::store::messages::receipts::Progress;
use crate::time::Time;
use crate::wire::frame::{DigestRow, Frame, Record};
use lanes::{Lanes, is_reachable};
use late_topics::LateTopics;
use listening::Listening;
use merges::Merges;
use reunions::Reunions;
use unmet::Unmet;
use witness::Witness;

/// An application that sends [`LINGER_MESSAGES`] within this time is streaming. Its next messages
/// are collected for as long, because a packet for each would cost more time than it saves.
const LINGER: Duration = Duration::from_millis(1);
const LINGER_MESSAGES: u64 = 32;

/// How messages are sent, which depends on the node's lifecycle.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sending {
    Normal,
    /// The node is stopping, so neither side delays an acknowledgement.
    Urgent,
    /// The flush has ended. A late reply is dropped, because it could be cut off, which would look
    /// like a gap.
    Ended,
}

/// The engine's messaging state.
#[derive(Debug, Default)]
pub(crate) struct Messaging {
    lanes: Lanes,
    late_topics: LateTopics,
    listening: Listening,
    merges: Merges,
    reunions: Reunions,
    unmet: Unmet,
    witness: Witness,
    /// Number of envelopes taken from the send buffer.
    taken: u64,
    /// The start of the current rate measurement, and `taken` at that time.
    interval: (Time, u64),
    /// When to take the messages that have not woken the engine.
    linger_until: Option<Time>,
    /// The last flush ticket for which acknowledgements were requested.
    flush_ticket: u64,
}

impl Messaging {
    /// Handles `MESSAGES` and `MESSAGES_ACK`.
    pub(crate) fn on_frame(&mut self, cx: &mut Context, life: LifeId, frame: &Frame<'_>) {
        match frame {
            Frame::Messages(messages) => self.lanes.on_messages(cx, life, messages),
            Frame::MessagesAck(ack) => self.lanes.on_ack(cx, life, ack),
            _ => {}
        }
    }

    /// Checks the indexes and counters of the lanes.
    pub(crate) fn check_invariants(&self) -> Result<(), String> {
        self.lanes.check_invariants()
    }

    pub(crate) fn on_rows(&mut self, cx: &Context, peer: LifeId, rows: &[DigestRow]) {
        self.listening.on_rows(cx, peer, rows);
    }

    /// Handles a query, whose answer may let the peer leave.
    ///
    /// Example: A's request to B is lost, and B asks whether A knows that B has given up its keys.
    /// The position travels with the answer, so B waits for the retransmission before it leaves.
    pub(crate) fn on_query(&mut self, cx: &mut Context, peer: LifeId) {
        self.lanes.send_position(cx, peer);
    }

    pub(crate) fn on_records(&mut self, peer: LifeId, records: &[Record]) {
        self.witness.on_records(peer, records);
    }

    pub(crate) fn on_unanswered(&mut self, cx: &Context, life: LifeId, since: Time) {
        self.listening.on_unanswered(cx, life, since);
    }

    pub(crate) fn on_added(&mut self, cx: &Context, life: LifeId, was_dead: bool) {
        self.reunions.on_added(cx.now, life, was_dead);
        self.reunions.end_graces_at_address_of(cx, &mut self.lanes, life);
        self.late_topics.on_added(cx, life);
        self.merges.on_added(cx, life);
        self.unmet.on_added(cx.now, life);
    }

    pub(crate) fn on_synced(&mut self, cx: &mut Context) {
        self.merges.on_synced(cx.now);
        reunions::announce_grace(cx);
    }

    /// Handles the departure of a node that is not in the member table.
    pub(crate) fn on_departure_reported(&mut self, cx: &Context, life: LifeId) {
        self.unmet.on_departure(cx, life);
        self.on_departure(cx, life);
    }

    pub(crate) fn on_own_death(&mut self, cx: &Context, incarnation: u64) {
        self.reunions.on_own_death(cx, incarnation);
    }

    /// Handles the news that another process has had this node's ID. Senders skipped this node
    /// meanwhile, and did not count it as absent.
    pub(crate) fn on_generation_raised(&self, cx: &Context) {
        if cx.store.is_synced() {
            lanes::report_gap(cx, cx.me());
        }
    }

    pub(crate) fn on_displaced(&mut self, life: LifeId) {
        self.reunions.on_displaced(life);
    }

    pub(crate) fn on_member_changed(&mut self, cx: &Context, life: LifeId) {
        if life == cx.me() {
            return;
        }
        if is_reachable(cx, life) {
            return self.reunions.on_present(cx, &mut self.lanes, life);
        }
        self.reunions.on_absent(cx, &mut self.lanes, life);
        cx.store.abandon_requests_to(life);
        self.on_departure(cx, life);
    }

    /// Handles an absent member. If it has left, notes which of its messages this node may lack.
    fn on_departure(&mut self, cx: &Context, life: LifeId) {
        // Another member's list of deaths may name a peer that this node still reaches.
        if !is_reachable(cx, life) {
            if self.listening.is_late(life) {
                late_topics::on_late_peer_absent(cx, life);
            }
            self.listening.on_absent(cx, life);
        }
        self.reunions.note_exit(cx, life);
        let Some(claim) = cx.members.claim(life).filter(|it| it.status == MemberStatus::Left)
        else {
            return;
        };
        self.witness.on_left(cx, claim);
        self.reunions.on_left(cx, &mut self.lanes, life);
        if let Some(end) = undelivered::end_for(&claim.tags, cx.me()) {
            self.lanes.expect_end(cx.now, life, end);
        }
    }

    /// Handles the answer that another process has a member's address. A stopping node cannot wait
    /// for the failure detector's verdict.
    ///
    /// An ICMP "port unreachable" is no such proof. Example: A stops while a firewall rejects its
    /// packets to B for 300 ms. B still runs, and gets A's last messages if A keeps retransmitting.
    pub(crate) fn on_replaced(&mut self, cx: &Context, old: Target) {
        if cx.store.flush.has_messages() && cx.members.target(old.nonce) == Some(old) {
            self.lanes.reset(cx, old.nonce);
        }
    }

    pub(crate) fn on_timeout(&mut self, cx: &Context) {
        self.lanes.on_timeout(cx.now);
        cx.store.expire_requests(cx.now);
    }

    /// The present members whose backlog has not moved for a while.
    pub(crate) fn stalled_receivers(&self, cx: &Context) -> Vec<LifeId> {
        let lanes = self.lanes.unacknowledged().filter(|(life, _)| is_reachable(cx, *life));
        let stalled = lanes.filter(|(life, lane)| lane.is_stuck(cx, *life, sender::STALLED));
        stalled.map(|(life, _)| life).collect()
    }

    /// Does the periodic work. Call it about once a second.
    pub(crate) fn keep_house(&mut self, cx: &mut Context) {
        self.reunions.review_graces(cx, &mut self.lanes);
        self.unmet.review(cx, &mut self.lanes);
        self.review_merges(cx);
        self.lanes.prune(cx);
        self.reunions.prune(cx);
        self.late_topics.prune(cx);
        if cx.is_staying() {
            self.listening.query_late_peers(cx);
            self.witness.repeat(cx);
        }
        cx.store.retry_interests(cx.now);
        cx.store.messages.requests.prune_incoming(cx.now);
    }

    fn review_merges(&mut self, cx: &Context) {
        for life in self.merges.take_merged(cx) {
            reunions::on_merged(cx, &mut self.lanes, life);
        }
    }

    /// Takes the application's new messages and sends all that is due. Ends each engine call.
    pub(crate) fn advance(&mut self, cx: &mut Context, sending: Sending) {
        cx.store.settle_listeners(cx.now);
        self.reunions.mark_restored_topics(cx, &mut self.lanes);
        self.late_topics.mark(cx, &mut self.lanes);
        let taken_before = self.taken;
        if cx.store.messages.buffer.is_due() || self.linger_until.is_some_and(|at| at <= cx.now) {
            self.take_messages(cx, sending);
        }
        if let Some(wanted) = cx.store.messages.buffer.take_wanted() {
            self.lanes.make_room(cx, wanted);
        }
        // An application that has waited for its last message will probably wait for this one too.
        // Asking for the acknowledgement now saves a poll.
        let expects_flush =
            self.taken > taken_before && taken_before > 0 && self.flush_ticket == taken_before;
        let flush = cx.store.messages.buffer.receipts.open_flush();
        let is_new_flush = flush.is_some_and(|ticket| ticket > self.flush_ticket);
        if is_new_flush {
            self.flush_ticket = flush.unwrap_or_default().min(self.taken);
            self.lanes.touch_busy();
        }
        let is_urgent = is_new_flush || expects_flush || sending != Sending::Normal;
        if self.lanes.transmit(cx, is_urgent) || is_new_flush {
            self.wake_waiters(cx);
        }
        self.listening.advance(cx);
        let deadline = cx.store.messages.requests.next_deadline();
        let review = cx.store.review_early_broadcasts(cx.now);
        let due = self.lanes.due().min(self.listening.due()).min(deadline).min(review);
        cx.timers.set(Timer::Messages, due.min(self.linger_until.unwrap_or(Time::NEVER)));
    }

    fn take_messages(&mut self, cx: &Context, sending: Sending) {
        let chunks = cx.store.messages.buffer.take(|total| {
            let is_over = self.interval.0 + LINGER <= cx.now;
            let since =
                if is_over && self.linger_until.is_none() { self.taken } else { self.interval.1 };
            let lingers =
                total - since >= LINGER_MESSAGES || !is_over && self.linger_until.is_some();
            if is_over {
                self.interval = (cx.now, total);
            }
            (self.taken, self.linger_until) = (total, lingers.then(|| self.interval.0 + LINGER));
            lingers
        });
        let mut has_dropped = false;
        for (receivers, mut chunk) in chunks {
            chunk.bytes.shrink_to_fit();
            chunk.taken_at = cx.now;
            chunk.receivers_off_host =
                receivers.iter().filter(|life| cx.members.is_off_host(**life)).count();
            let chunk = Arc::new(chunk);
            for life in receivers {
                if sending != Sending::Ended && is_reachable(cx, life) {
                    self.lanes.push(cx.now, life, chunk.clone());
                } else if sending != Sending::Ended && cx.store.members.is_in_grace(life) {
                    self.lanes.push(cx.now, life, chunk.clone());
                    self.unmet.on_kept(cx, life);
                    // A request may have been addressed just before the death.
                    if chunk.has_request() {
                        cx.store.abandon_requests_to(life);
                    }
                } else {
                    cx.store.messages.counters.direct_messages_dropped.add(chunk.count);
                    cx.store.abandon_requests_to(life);
                    has_dropped = true;
                }
            }
        }
        if has_dropped {
            cx.store.check_goals();
        }
    }

    /// Lets the callers that wait for acknowledgements or buffer space check again.
    fn wake_waiters(&self, cx: &Context) {
        let buffer = &cx.store.messages.buffer;
        let has_flushed = buffer.receipts.is_open() && buffer.receipts.confirm(self.progress(cx));
        if buffer.take_watched() || has_flushed {
            cx.store.check_goals();
        }
    }

    fn progress(&self, cx: &Context) -> Progress {
        let mut progress = Progress::up_to(self.taken);
        for (life, lane) in self.lanes.unacknowledged() {
            let acknowledged = lane.oldest().map_or(self.taken, |chunk| chunk.preceding);
            progress.flushed = progress.flushed.min(acknowledged);
            if lane.is_responsive(cx, life) {
                progress.delivered = progress.delivered.min(acknowledged);
                if !lane.is_bottleneck(cx, life) {
                    progress.awaited.push((life, acknowledged));
                }
            }
        }
        progress.kept = self.lanes.kept().min_by_key(|(_, acknowledged)| *acknowledged);
        progress
    }
}
