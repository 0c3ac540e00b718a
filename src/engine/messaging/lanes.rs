//! The lanes to all peers, and their timers. A lane exists only after two members have exchanged a
//! message.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::coordination::confirmation::names;
use crate::engine::messaging::eviction;
use crate::engine::messaging::receiver::{Memory, Receiver};
use crate::engine::messaging::sender::{LATE, STALLED, Sender};
use crate::error::Status;
use crate::model::{Claim, LifeId, MemberStatus};
use crate::store::messages::buffer::Chunk;
use crate::store::messages::receiving::Delivery;
use crate::time::Time;
use crate::wire::frame::{Frame, Messages, MessagesAck, kind};

/// Minimum time for which a lane outlives its last frame, so that a delayed duplicate is not
/// delivered again. It is TCP's maximum segment lifetime.
const DUPLICATE_TIME: Duration = Duration::from_secs(120);

/// Out-of-order frames and partial messages may each use one part in this many of the buffer.
const INCOMPLETE_PARTS: usize = 4;

/// No lane carries this many bytes. A higher offset comes from a faulty acknowledgement, and must
/// not exhaust the offsets of other lanes.
const OFFSET_PLAUSIBLE: u64 = 1 << 60;

fn is_banned(cx: &Context, claim: &Claim) -> bool {
    cx.members.banned.contains(claim.life.id.as_str())
}

/// Whether a member can receive messages.
pub(super) fn is_reachable(cx: &Context, life: LifeId) -> bool {
    cx.members.get(life).is_some_and(|member| member.is_present() && !is_banned(cx, &member.claim))
}

/// The claim of a sender whose messages are accepted. A member that has left may be flushing.
fn heard_claim(cx: &Context, life: LifeId) -> Option<&Claim> {
    cx.members.claim(life).filter(|claim| {
        (claim.status.is_present() || claim.status == MemberStatus::Left) && !is_banned(cx, claim)
    })
}

/// Tells all local listeners that messages of a member may be missing.
pub(super) fn report_gap(cx: &Context, life: LifeId) {
    if let Some(claim) = cx.members.claim(life) {
        let mut delivery = Delivery::new(&cx.store, cx.now, &claim.life);
        delivery.gap("");
        delivery.finish();
    }
}

#[derive(Debug)]
struct Lane {
    sender: Sender,
    receiver: Receiver,
    /// The lane's time in the agenda.
    due: Time,
    /// What the send buffer was last told about this receiver.
    is_slow: bool,
}

#[derive(Debug, Default)]
pub(super) struct Lanes {
    lanes: BTreeMap<LifeId, Box<Lane>>,
    /// The lanes that have a backlog or owe an acknowledgement, by their next timeout.
    agenda: BTreeSet<(Time, LifeId)>,
    /// The lanes that may have something to send at the end of this call.
    touched: Vec<LifeId>,
    /// The lanes with a backlog for an absent receiver. They send nothing.
    suspended: BTreeSet<LifeId>,
    memory: Memory,
    /// The first offset of new lanes. It exceeds all forgotten lanes, which a peer may remember.
    first_offset: u64,
}

impl Lanes {
    fn touch(&mut self, life: LifeId) -> (&mut Lane, &mut Memory) {
        self.touched.push(life);
        let lane = self.lanes.entry(life).or_insert_with(|| {
            let (sender, receiver) = (Sender::starting_at(self.first_offset), Receiver::default());
            Box::new(Lane { sender, receiver, due: Time::NEVER, is_slow: false })
        });
        (lane, &mut self.memory)
    }

    pub(super) fn touch_busy(&mut self) {
        self.touched.extend(self.agenda.iter().map(|(_, life)| *life));
    }

    pub(super) fn due(&self) -> Time {
        self.agenda.first().map_or(Time::NEVER, |(due, _)| *due)
    }

    /// The open lanes with unacknowledged messages or gap markers, as of the last
    /// [`Lanes::transmit`].
    pub(super) fn busy(&self) -> impl Iterator<Item = (LifeId, &Sender)> {
        let open = self.agenda.iter().filter(|(_, life)| !self.suspended.contains(life));
        let senders = open.map(|(_, life)| (*life, &self.lanes[life].sender));
        senders.filter(|(_, sender)| sender.backlog() > 0)
    }

    /// The open lanes with unacknowledged messages.
    pub(super) fn unacknowledged(&self) -> impl Iterator<Item = (LifeId, &Sender)> {
        self.busy().filter(|(_, sender)| sender.oldest().is_some())
    }

    /// The members within their grace for which messages are queued, each with the number of
    /// envelopes that precede those messages.
    pub(super) fn kept(&self) -> impl Iterator<Item = (LifeId, u64)> {
        let lanes = self.suspended.iter().filter_map(|life| Some((*life, self.lanes.get(life)?)));
        lanes.filter_map(|(life, lane)| Some((life, lane.sender.oldest()?.preceding)))
    }

    /// The receivers that lack messages or a gap marker, each with the end of its lane.
    pub(super) fn unacknowledged_ends(&self) -> impl Iterator<Item = (LifeId, u64)> {
        let behind = self.lanes.iter().filter(|(_, lane)| lane.sender.backlog() > 0);
        behind.map(|(life, lane)| (*life, lane.sender.end()))
    }

    /// Sends this node's departure and the end of their lanes to the receivers that lack messages.
    pub(super) fn send_ends(&mut self, cx: &mut Context) {
        let mut departure = Vec::new();
        cx.members.local().claim.to_record(cx.now).put(&mut departure);
        for life in self.unacknowledged().map(|(life, _)| life).collect::<Vec<_>>() {
            if let Some(to) = cx.members.target(life)
                && !cx.outbox.paths.lacks_streams(life)
            {
                cx.send_message(to, &[(kind::MEMBERS, departure.clone())]);
                self.touch(life).0.sender.send_end(cx, to);
            }
        }
    }

    pub(super) fn send_position(&mut self, cx: &mut Context, life: LifeId) {
        if self.lanes.contains_key(&life)
            && let Some(to) = cx.members.target(life).filter(|_| is_reachable(cx, life))
        {
            self.touch(life).0.sender.send_position(cx, to);
        }
    }

    /// Notes the offset at which the stream of a member that has left ends.
    pub(super) fn expect_end(&mut self, now: Time, life: LifeId, end: u64) {
        self.touch(life).0.receiver.expect_end(now, end);
    }

    /// The lanes on which a frame has arrived lately.
    pub(super) fn recent_senders(&self, now: Time) -> impl Iterator<Item = (LifeId, &Receiver)> {
        let all = self.lanes.iter().map(|(life, lane)| (*life, &lane.receiver));
        all.filter(move |(_, receiver)| now < receiver.heard + STALLED)
    }

    pub(super) fn push(&mut self, now: Time, life: LifeId, chunk: Arc<Chunk>) {
        self.touch(life).0.sender.push(now, chunk);
    }

    /// Drops the backlog for a member.
    pub(super) fn reset(&mut self, cx: &Context, life: LifeId) {
        if self.lanes.get(&life).is_some_and(|lane| lane.sender.backlog() > 0) {
            let sender = &mut self.touch(life).0.sender;
            if sender.oldest().is_some() && !cx.members.claim(life).is_some_and(Claim::has_exited) {
                cx.store.messages.buffer.receipts.note_loss();
            }
            sender.reset(cx);
        }
    }

    /// Drops the messages that were queued for a member without knowing whether it listens, unless
    /// it is receiving them. It gets no gap marker, because it may not listen at all.
    pub(super) fn withdraw(&mut self, cx: &Context, life: LifeId, is_loss: bool) {
        if self.lanes.get(&life).is_some_and(|lane| !lane.sender.was_answered()) {
            let sender = &mut self.touch(life).0.sender;
            if is_loss && sender.oldest().is_some() {
                cx.store.messages.buffer.receipts.note_loss();
            }
            sender.clear();
        }
    }

    /// Stops sending to a member that has died, but keeps its backlog.
    pub(super) fn suspend(&mut self, life: LifeId) {
        self.touched.push(life);
    }

    /// Restarts the lane to a member that has returned. Returns whether it has a backlog.
    pub(super) fn resume(&mut self, now: Time, life: LifeId) -> bool {
        let has_backlog = self.lanes.get(&life).is_some_and(|lane| lane.sender.backlog() > 0);
        if has_backlog {
            self.touch(life).0.sender.resume(now);
        }
        has_backlog
    }

    /// Handles `MESSAGES`.
    pub(super) fn on_messages(&mut self, cx: &mut Context, life: LifeId, frame: &Messages<'_>) {
        let Some(claim) = heard_claim(cx, life) else { return };
        let to = claim.target();
        let (lane, memory) = self.touch(life);
        memory.limit = cx.settings.max_message_buffer / INCOMPLETE_PARTS;
        let mut delivery = Delivery::new(&cx.store, cx.now, &claim.life);
        let result = lane.receiver.on_frame(cx.now, frame, memory, &mut delivery);
        if lane.receiver.is_waiting() {
            memory.enqueue(life);
        }
        cx.store.messages.reception.set_incomplete(memory.used());
        delivery.finish();
        cx.counters.dropped_malformed += u64::from(result.is_err());
        // Only a member's address is validated, so others get no more bytes than they sent.
        if !cx.members.contains(life)
            && let Some(ack) = lane.receiver.take_ack()
        {
            cx.answer(to, &Frame::MessagesAck(ack));
        }
        self.serve_waiting(cx);
    }

    /// Passes free reassembly memory to the senders that wait for it, one message each.
    fn serve_waiting(&mut self, cx: &mut Context) {
        for _ in 0..self.memory.waiting() {
            let Some(life) = self.memory.next_turn() else { return };
            let Some(claim) = heard_claim(cx, life) else { continue };
            let (lane, memory) = self.touch(life);
            let mut delivery = Delivery::new(&cx.store, cx.now, &claim.life);
            let result = lane.receiver.take_turn(cx.now, memory, &mut delivery);
            if lane.receiver.is_waiting() {
                memory.enqueue(life);
            }
            cx.store.messages.reception.set_incomplete(memory.used());
            delivery.finish();
            cx.counters.dropped_malformed += u64::from(result.is_err());
        }
    }

    pub(super) fn on_ack(&mut self, cx: &mut Context, life: LifeId, ack: &MessagesAck) {
        if self.lanes.contains_key(&life) && is_reachable(cx, life) {
            self.touch(life).0.sender.on_ack(cx, life, ack);
        }
    }

    pub(super) fn on_timeout(&mut self, now: Time) {
        let due = self.agenda.iter().take_while(|(due, _)| *due <= now);
        self.touched.extend(due.map(|(_, life)| *life));
    }

    /// Drops the backlogs of absent, stalled or lagging receivers until `wanted` bytes fit.
    pub(super) fn make_room(&mut self, cx: &mut Context, wanted: usize) {
        while !cx.store.messages.buffer.fits(wanted) {
            let all: Vec<_> = self.lanes.iter().map(|(life, lane)| (*life, &lane.sender)).collect();
            let chosen = eviction::choose(cx, &all);
            if chosen.is_empty() {
                return;
            }
            for life in chosen {
                self.evict(cx, life);
            }
        }
    }

    fn evict(&mut self, cx: &mut Context, life: LifeId) {
        let bytes = self.lanes[&life].sender.backlog();
        self.reset(cx, life);
        let name = names(cx, [life]);
        cx.warn("stalled_receiver", Status::Limit, || {
            format!(
                "member {name} does not keep up with messages and max_message_buffer is full, so \
                 {bytes} bytes for it were dropped; its listeners will see a gap"
            )
        });
    }

    /// Sends the frames of all touched lanes. With `is_urgent`, neither side delays an
    /// acknowledgement. Returns whether any lane was touched.
    pub(super) fn transmit(&mut self, cx: &mut Context, is_urgent: bool) -> bool {
        if self.touched.is_empty() {
            return false;
        }
        self.touched.sort_unstable();
        self.touched.dedup();
        for life in self.touched.drain(..) {
            let Some(lane) = self.lanes.get_mut(&life) else { continue };
            let to = cx.members.target(life).filter(|_| cx.is_active());
            let open = to.filter(|_| is_reachable(cx, life));
            if open.is_none() && lane.sender.oldest().is_some() {
                self.suspended.insert(life);
            } else {
                self.suspended.remove(&life);
            }
            let has_sent = open.is_some_and(|to| lane.sender.transmit(cx, to, is_urgent));
            if (has_sent || is_urgent || lane.receiver.due() <= cx.now)
                && let Some((ack, to)) = lane.receiver.take_ack().zip(to)
            {
                cx.send(to, &Frame::MessagesAck(ack));
            }
            let buffer = &cx.store.messages.buffer;
            let is_slow = open.is_some()
                && (lane.sender.backlog() > buffer.backlog_max()
                    || lane.sender.is_stuck(cx, life, LATE));
            if std::mem::replace(&mut lane.is_slow, is_slow) != is_slow {
                buffer.set_slow(life, is_slow);
            }
            let due = lane.receiver.due().min(open.map_or(Time::NEVER, |_| lane.sender.due()));
            if due != lane.due {
                self.agenda.remove(&(std::mem::replace(&mut lane.due, due), life));
                self.agenda.extend((due != Time::NEVER).then_some((due, life)));
            }
        }
        true
    }

    /// Frees unused memory, and the lanes of forgotten members.
    pub(super) fn prune(&mut self, cx: &Context) {
        self.touched.shrink_to_fit();
        self.lanes.retain(|life, lane| {
            lane.sender.shrink();
            let silence = cx.now.since(lane.receiver.heard.max(cx.pace.health.woke()));
            let blocks_others = lane.receiver.has_reservation() && self.memory.waiting() > 0;
            let is_over = silence >= STALLED
                && !is_reachable(cx, *life)
                && (blocks_others || !cx.store.members.is_in_grace(*life));
            if is_over && lane.receiver.give_up(&mut self.memory) {
                report_gap(cx, *life);
            }
            let is_kept = cx.members.claim(*life).is_some()
                || cx.store.members.is_in_grace(*life)
                || silence < DUPLICATE_TIME
                || lane.due != Time::NEVER;
            if !is_kept {
                self.first_offset =
                    self.first_offset.max(lane.sender.end().min(OFFSET_PLAUSIBLE) + 1);
            }
            is_kept
        });
        self.suspended.retain(|life| self.lanes.contains_key(life));
        cx.store.messages.reception.set_incomplete(self.memory.used());
    }

    /// Checks the agenda and the reassembly memory against the lanes.
    pub(super) fn check_invariants(&self) -> Result<(), String> {
        let due = self.lanes.iter().map(|(life, lane)| (lane.due, *life));
        if due.filter(|(due, _)| *due != Time::NEVER).collect::<BTreeSet<_>>() != self.agenda {
            return Err("the agenda differs from the lanes' timeouts".to_owned());
        }
        let used: usize = self.lanes.values().map(|lane| lane.receiver.memory_used()).sum();
        if used != self.memory.used() {
            return Err("the counted reassembly memory differs from the lanes' memory".to_owned());
        }
        Ok(())
    }
}
