//! Batches: under load, the entries of many owners share one rumor.
//!
//! 1. An owner submits its segments to the collector, the first member on the ring of its zone.
//! 2. The collector fills a datagram with segments, and sends it down a tree like any rumor.
//! 3. The owner gets the batch too, and only then sends more ([`Flight`]). Meanwhile newer versions
//!    of its keys replace older ones.
//!
//! A hop is acknowledged, repeated, and then given to another member. Every member collects on
//! request, so members need not agree on the collector.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use crate::collections::token_bucket::TokenBucket;
use crate::engine::context::Context;
use crate::engine::members::member::Member;
use crate::engine::pace::load::QUEUE_TIME_MAX;
use crate::engine::pace::timeouts::Wait;
use crate::engine::rumor::collector::Collector;
use crate::engine::rumor::flight::Flight;
use crate::engine::rumor::tree::{self, Branch, TREE_FANOUT};
use crate::engine::rumor::{BRANCH_TRIES, BURST, COALESCE_TIME, FAILED_MAX, RATE, rumor_room};
use crate::engine::sync::Sync;
use crate::engine::timers::Timer;
use crate::model::{LifeId, MemberStatus, RingRange};
use crate::time::Time;
use crate::wire::frame::{Batch, Frame, Segments, kind};

/// Minimum time that a collector has to acknowledge. The segments of all owners wait there.
const SUBMIT_TIMEOUT_MIN: Duration = Duration::from_millis(30);

/// Number of tries before an owner turns to the next collector.
const SUBMIT_TRIES: u32 = 3;

/// Number of flights that a collector may acknowledge without sending them on.
const LOST_FLIGHTS_MAX: u32 = 2;

/// Maximum number of hops that wait for an acknowledgement. Further ones are not repeated.
const HOPS_MAX: usize = 512;

/// Number of past hops that are remembered.
const REMEMBERED_MAX: usize = 128;

/// Time for which a collector is avoided after it has failed.
const AVOIDED_TIME: Duration = Duration::from_secs(5);

/// Segments on their way.
#[derive(Clone, Debug)]
struct Payload {
    /// Encoded [`Segments`].
    bytes: Arc<[u8]>,
    /// The time that their ages refer to.
    at: Time,
}

/// A batch that waits for its acknowledgement.
#[derive(Debug)]
struct BatchHop {
    peer: LifeId,
    /// [`Branch::Root`]: the peer is to collect the segments.
    branch: Branch,
    payload: Payload,
    /// Time of the first try.
    sent: Time,
    tries: u32,
    /// Members that have not acknowledged in this branch.
    failed: Vec<LifeId>,
}

/// State of the batches: as an owner, as a collector, and as a hop.
#[derive(Debug)]
pub(crate) struct BatchRumors {
    flight: Flight,
    last_collector: LifeId,
    /// Collectors that have failed, each with the time of its next try.
    avoided: Vec<(LifeId, Time)>,
    collector: Collector,
    /// Hops by their id, with the time at which the acknowledgement is due.
    hops: BTreeMap<u32, (Time, BatchHop)>,
    last_id: u32,
    /// Ids of the hops of the last entries that were sent ahead.
    ahead: Vec<u32>,
    /// Hops that were given up, with their time of sending. Late answers show a delay too.
    given_up: VecDeque<((LifeId, u32), Time)>,
    /// Smoothed time until an acknowledgement. Probes are too rare to follow growing queues.
    ack_delay: Duration,
    /// Time of sending of the latest hop that was acknowledged.
    newest_acked: Time,
    /// Received hops, so that their repeats are not passed on.
    seen: VecDeque<(LifeId, u32)>,
    budget: TokenBucket,
}

impl BatchRumors {
    /// No load yet.
    pub(crate) fn new(now: Time) -> BatchRumors {
        BatchRumors {
            flight: Flight::default(),
            last_collector: LifeId::NONE,
            avoided: Vec::new(),
            collector: Collector::default(),
            hops: BTreeMap::new(),
            last_id: 0,
            ahead: Vec::new(),
            given_up: VecDeque::new(),
            ack_delay: Duration::ZERO,
            newest_acked: now,
            seen: VecDeque::new(),
            budget: TokenBucket::new(now, RATE, BURST),
        }
    }

    /// Time until which entries of this node must wait, unless earlier ones return before.
    pub(super) fn blocked_until(&self, cx: &Context) -> Option<Time> {
        self.flight.blocked_until(cx).filter(|_| are_on(cx))
    }

    /// Sends a segment of this node, whose last number is `to`.
    pub(super) fn send_local(&mut self, cx: &mut Context, segment: &[u8], to: u64) {
        self.flight.add(cx, to);
        if self.flight.lost >= LOST_FLIGHTS_MAX {
            self.flight.lost = 0;
            self.avoid(cx.now, self.last_collector);
        }
        let mut bytes = Vec::new();
        Segments::put(segment, &mut bytes);
        self.submit(cx, Payload { bytes: bytes.into(), at: cx.now }, &[]);
    }

    /// Sends single entries of this node ahead of those before them. In batches of its own, because
    /// their hops do not depend on what a member holds: it counts only a few numbers above a gap.
    pub(super) fn send_ahead(&mut self, cx: &mut Context, seqs: &[u64]) {
        // While no member has acknowledged the last ones, more would only make the queues longer.
        let waits =
            !self.ahead.is_empty() && self.ahead.iter().all(|id| self.hops.contains_key(id));
        if waits || seqs.is_empty() {
            return;
        }
        self.ahead.clear();
        let (log, room) = (&cx.members.local().log, rumor_room(cx));
        let mut batches: Vec<Vec<u8>> = Vec::new();
        for segment in seqs.iter().filter_map(|seq| log.segment_of(cx.me(), *seq, room, cx.now)) {
            if batches.last().is_none_or(|last| last.len() + Segments::size_of(&segment) > room) {
                batches.push(Vec::new());
            }
            Segments::put(&segment, batches.last_mut().expect("there is a batch with room"));
        }
        for bytes in batches {
            let payload = Payload { bytes: bytes.into(), at: cx.now };
            for part in self.split(cx, Branch::Root, &payload, &[]) {
                self.start_hop(cx, part, payload.clone(), &[]);
                self.ahead.push(self.last_id);
            }
        }
    }

    /// Sends segments of this node to the collector, which may be this node.
    fn submit(&mut self, cx: &mut Context, payload: Payload, failed: &[LifeId]) {
        self.avoided.retain(|(_, until)| *until > cx.now);
        let is_fit = |m: &Member| {
            m.claim.status == MemberStatus::Alive
                && cx.outbox.routes.reaches(m.claim.address)
                && !self.avoided.iter().any(|(life, _)| *life == m.claim.nonce)
        };
        let ring = cx.members.local_ring().into_iter().flat_map(|ring| ring.iter());
        let first = ring.copied().find(|life| cx.members.get(*life).is_some_and(is_fit));
        self.last_collector = first.unwrap_or_default();
        if let Some(peer) = first.filter(|life| *life != cx.me()) {
            self.start_hop(cx, (peer, Branch::Root), payload, failed);
        } else if let Ok(segments) = Segments::decode(&payload.bytes) {
            self.collect(cx, cx.me(), &segments, payload.at);
        }
    }

    fn avoid(&mut self, now: Time, collector: LifeId) {
        self.avoided.retain(|(life, _)| *life != collector);
        self.avoided.push((collector, now + AVOIDED_TIME));
    }

    /// Queues the segments of an owner, and sends the batches that are due.
    fn collect(&mut self, cx: &mut Context, owner: LifeId, segments: &Segments<'_>, at: Time) {
        for segment in segments.iter().filter(|segment| segment.head.owner == owner) {
            cx.counters.rumors_held_back += u64::from(!self.collector.add(segment, at));
        }
        self.on_timeout(cx);
    }

    /// Sends the batches of this collector that are due.
    pub(crate) fn on_timeout(&mut self, cx: &mut Context) {
        let room = rumor_room(cx);
        let next = loop {
            let due = self.collector.due(room, self.ack_delay.max(cx.pace.health.lag()));
            if due > cx.now {
                break due;
            }
            // The other half is for repeats, and for the batches of other collectors.
            if !self.budget.spend(cx.now, room * TREE_FANOUT, BURST / 2.0) {
                break cx.now + COALESCE_TIME;
            }
            self.start_batch(cx);
        };
        cx.timers.set(Timer::Batch, next);
    }

    fn start_batch(&mut self, cx: &mut Context) {
        let bytes: Arc<[u8]> = self.collector.take(cx.now, rumor_room(cx)).into();
        if let Ok(segments) = Segments::decode(&bytes) {
            self.note_returned(cx, &segments);
        }
        cx.counters.batches_started += 1;
        for part in tree::split(cx, Branch::Root, |_| false) {
            self.start_hop(cx, part, Payload { bytes: bytes.clone(), at: cx.now }, &[]);
        }
    }

    /// Lets entries of this node and of its queue wait no longer, because it is about to leave.
    pub(crate) fn on_leave(&mut self, cx: &mut Context) {
        (cx.pace.load, cx.pace.flood) = Default::default();
        cx.timers.set(Timer::LocalRumor, cx.now);
        while self.collector.due(0, Duration::ZERO) != Time::NEVER {
            self.start_batch(cx);
        }
    }

    /// Ends the flight if its last segment is in a batch.
    fn note_returned(&mut self, cx: &mut Context, segments: &Segments<'_>) {
        let me = cx.me();
        for segment in segments.iter().filter(|segment| segment.head.owner == me) {
            // A collector gets its own segments back without any queue.
            self.flight.on_returned(cx, segment.head.to, self.ack_delay * 2);
        }
    }

    /// Handles `BATCH`: passes it on or collects it, and applies its entries.
    pub(crate) fn on_batch(
        &mut self,
        cx: &mut Context,
        sync: &mut Sync,
        sender: LifeId,
        batch: &Batch<'_>,
    ) {
        // A leaving node may not stay long enough. Without an answer the sender turns to another.
        let Some(to) = cx.members.target(sender).filter(|_| cx.is_staying()) else { return };
        if batch.id != Batch::NO_ACK {
            cx.send(to, &Frame::BatchAck(batch.id));
            if self.seen.contains(&(sender, batch.id)) {
                return;
            }
            remember(&mut self.seen, (sender, batch.id));
        }
        if let Some(range) = batch.range {
            self.pass_on(cx, range, &batch.segments);
            self.note_returned(cx, &batch.segments);
        } else {
            self.collect(cx, sender, &batch.segments, cx.began);
        }
        apply(cx, sync, sender, batch);
    }

    /// Sends a batch that has arrived to the members of its range.
    fn pass_on(&mut self, cx: &mut Context, range: RingRange, segments: &Segments<'_>) {
        if tree::is_leaf(cx, cx.me(), range) {
            return;
        }
        let payload = Payload { bytes: segments.bytes().into(), at: cx.began };
        for part in self.split(cx, Branch::Local(range), &payload, &[]) {
            self.start_hop(cx, part, payload.clone(), &[]);
        }
    }

    /// Splits a branch, without members that have failed to acknowledge. Returns the parts that the
    /// budget allows.
    fn split(
        &mut self,
        cx: &mut Context,
        branch: Branch,
        payload: &Payload,
        failed: &[LifeId],
    ) -> Vec<(LifeId, Branch)> {
        let mut parts = tree::split(cx, branch, |life| failed.contains(&life));
        let count = parts.len();
        parts.retain(|_| self.budget.spend(cx.now, payload.bytes.len(), 0.0));
        cx.counters.rumors_held_back += (count - parts.len()) as u64;
        parts
    }

    fn start_hop(
        &mut self,
        cx: &mut Context,
        (peer, branch): (LifeId, Branch),
        payload: Payload,
        failed: &[LifeId],
    ) {
        // A suspect may be too slow for the load. It gets only the latest values, by sync.
        if cx.members.get(peer).is_none_or(|m| m.claim.status == MemberStatus::Suspect) {
            return;
        }
        // Skips `Batch::NO_ACK`.
        self.last_id = self.last_id.checked_add(1).unwrap_or(1);
        let (sent, failed) = (cx.now, failed.to_vec());
        let hop = BatchHop { peer, branch, payload, sent, tries: 0, failed };
        self.send(cx, self.last_id, hop);
    }

    fn send(&mut self, cx: &mut Context, id: u32, hop: BatchHop) {
        transmit(cx, id, (hop.peer, hop.branch), &hop.payload);
        if self.hops.len() < HOPS_MAX {
            let due = cx.now + self.ack_timeout(cx, &hop);
            self.hops.insert(id, (due, hop));
            cx.timers.set(Timer::BatchAck, cx.timers.get(Timer::BatchAck).min(due));
        }
    }

    /// Time for the acknowledgement of a hop.
    fn ack_timeout(&self, cx: &Context, hop: &BatchHop) -> Duration {
        let usual = cx.timeout(hop.peer, Wait::Hop);
        if hop.branch == Branch::Root {
            // If one collector after the other is late, all members are probably overloaded.
            let factor = 4u32.pow(hop.failed.len() as u32);
            return usual + SUBMIT_TIMEOUT_MIN * factor + cx.pace.load.queue_time(cx.now) * 2;
        }
        (usual + self.ack_delay * 4) * (hop.tries + 1)
    }

    /// Whether the acknowledgement of a hop may wait in the socket of this node: none has arrived
    /// for a hop that was sent with it or later (as in RACK, RFC 8985).
    fn may_be_queued(&self, cx: &Context, hop: &BatchHop) -> bool {
        self.newest_acked < hop.sent && cx.now < hop.sent + cx.pace.load.repair_delay(cx.now)
    }

    fn next_ack_timeout(&self) -> Time {
        self.hops.values().map(|(due, _)| *due).min().unwrap_or(Time::NEVER)
    }

    /// Handles `BATCH_ACK`.
    pub(crate) fn on_ack(&mut self, cx: &mut Context, sender: LifeId, id: u32) {
        let (sent, is_submit) = match self.hops.entry(id) {
            Entry::Occupied(open) if open.get().1.peer == sender => {
                let (_, hop) = open.remove();
                cx.timers.set(Timer::BatchAck, self.next_ack_timeout());
                (hop.sent, hop.branch == Branch::Root)
            }
            _ => {
                note_late(cx, sender);
                let at = self.given_up.iter().position(|hop| hop.0 == (sender, id));
                let Some((_, sent)) = at.and_then(|at| self.given_up.remove(at)) else { return };
                (sent, false)
            }
        };
        self.newest_acked = self.newest_acked.max(sent);
        let delay = cx.now.since(sent);
        if delay < QUEUE_TIME_MAX && !is_submit && !cx.members.is_remote(sender) {
            // Limit the effect of one delay, because a single member may be slow.
            let delay = delay.min(self.ack_delay * 2 + COALESCE_TIME);
            self.ack_delay = (self.ack_delay * 7 + delay) / 8;
        }
    }

    /// Checks hops whose acknowledgement is due.
    pub(crate) fn on_ack_timeout(&mut self, cx: &mut Context) {
        let (due, open) = std::mem::take(&mut self.hops).into_iter().partition(|h| h.1.0 <= cx.now);
        self.hops = open;
        for (id, (_, hop)) in due {
            // Queues may have grown since it was sent.
            let timeout = self.ack_timeout(cx, &hop);
            if cx.now < hop.sent + timeout || self.may_be_queued(cx, &hop) {
                self.hops.insert(id, (cx.now + timeout / 2, hop));
                continue;
            }
            self.on_hop_failed(cx, id, hop);
        }
        cx.timers.set(Timer::BatchAck, self.next_ack_timeout());
    }

    /// Repeats a hop once. Then serves its branch without that member, and tries the member alone.
    fn on_hop_failed(&mut self, cx: &mut Context, id: u32, mut hop: BatchHop) {
        hop.tries += 1;
        // A repeat only adds to the queue of a member that is late again and again.
        let is_late = cx.members.get(hop.peer).is_none_or(|m| m.peer.contact().missed_ack);
        if hop.branch == Branch::Root {
            if hop.tries >= SUBMIT_TRIES {
                self.avoid(cx.now, hop.peer);
                hop.failed.push(hop.peer);
                if hop.failed.len() < FAILED_MAX {
                    self.submit(cx, hop.payload, &hop.failed);
                }
                return;
            }
        } else if hop.tries >= BRANCH_TRIES || is_late {
            note_late(cx, hop.peer);
            let branch = std::mem::replace(&mut hop.branch, Branch::NONE);
            hop.failed.push(hop.peer);
            if hop.failed.len() < FAILED_MAX && branch != Branch::NONE {
                cx.counters.rumor_arcs_taken_over += 1;
                for part in self.split(cx, branch, &hop.payload, &hop.failed) {
                    self.start_hop(cx, part, hop.payload.clone(), &hop.failed);
                }
            }
            if is_late || hop.tries > BRANCH_TRIES {
                return remember(&mut self.given_up, ((hop.peer, id), hop.sent));
            }
        }
        cx.counters.rumors_repeated += 1;
        self.send(cx, id, hop);
    }

    /// Checks the timer against the hops.
    pub(crate) fn check_invariants(&self, cx: &Context) -> Result<(), String> {
        cx.timers.expect(Timer::BatchAck, self.next_ack_timeout())
    }
}

/// Whether the entries of this node travel in batches.
pub(super) fn are_on(cx: &Context) -> bool {
    cx.pace.load.is_high(cx.now) && cx.is_staying()
}

/// Sends a member the `BATCH` for its branch.
fn transmit(cx: &mut Context, id: u32, (peer, branch): (LifeId, Branch), payload: &Payload) {
    let Some(to) = cx.members.target(peer) else { return };
    let range = (branch != Branch::Root).then(|| branch.range(cx));
    let aged = Segments::aged(&payload.bytes, cx.now.millis_since(payload.at));
    cx.send_encoded(to, kind::BATCH, &Batch::encode(id, range, &aged));
}

/// Applies the entries of a batch.
fn apply(cx: &mut Context, sync: &mut Sync, sender: LifeId, batch: &Batch<'_>) {
    let (me, mut has_unknown) = (cx.me(), false);
    for segment in batch.segments.iter().filter(|segment| segment.head.owner != me) {
        let owner = segment.head.owner;
        // An unknown owner costs a request for its record, and may be made up.
        if !cx.members.contains(owner) && std::mem::replace(&mut has_unknown, true) {
            continue;
        }
        // An owner passes batches on unchecked, so they do not count as its own statement.
        let is_passed_on = owner == sender && batch.range.is_some();
        if sync.on_segment(cx, if is_passed_on { LifeId::NONE } else { sender }, segment) {
            cx.note_load(owner);
            sync.note_gap(cx, sender, owner, segment.head.from);
        }
    }
}

fn remember<T>(past: &mut VecDeque<T>, hop: T) {
    if past.len() >= REMEMBERED_MAX {
        past.pop_front();
    }
    past.push_back(hop);
}

/// Notes that a member has not acknowledged in time, so that trees have it as a leaf.
fn note_late(cx: &mut Context, peer: LifeId) {
    if let Some(member) = cx.members.get_mut(peer) {
        member.peer.contact_mut().missed_ack = true;
    }
}
