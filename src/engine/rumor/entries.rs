//! Rumors of entries.
//!
//! 1. A hop sends a segment and its range to one member of each part of the range. That member
//!    acknowledges with a statement of what it holds, and serves its part.
//! 2. A hop that is not acknowledged is sent once more. Then the sender serves its range without
//!    that member, by announcements. A member that lacks the entries requests them, and passes the
//!    announcement on when it has them. A member that holds them passes it on at once, because the
//!    silent member may have served only part of its range.
//! 3. The sender queries the silent member itself a few more times.
//!
//! Entries that do not fit a datagram are announced from the beginning, and fetched over a stream.

use std::collections::VecDeque;
use std::hash::BuildHasher;
use std::sync::Arc;
use std::time::Duration;

use crate::collections::hash::{HashMap, HashState};
use crate::collections::token_bucket::TokenBucket;
use crate::engine::context::Context;
use crate::engine::log::serve::Receiver;
use crate::engine::pace::flood::WAITING_BYTES_MAX;
use crate::engine::pace::timeouts::{HOP_MIN, Wait};
use crate::engine::rumor::batches::{self, BatchRumors};
use crate::engine::rumor::pending_acks::PendingAcks;
use crate::engine::rumor::tree::{self, Branch, TREE_FANOUT};
use crate::engine::rumor::window::Window;
use crate::engine::rumor::{BRANCH_TRIES, BURST, COALESCE_TIME, FAILED_MAX, RATE, rumor_room};
use crate::engine::sync::Sync;
use crate::engine::timers::Timer;
use crate::model::{Held, LifeId, RingRange};
use crate::time::Time;
use crate::wire::frame::{Announcement, Frame, Purpose, Rumor, kind};
use crate::wire::segment;

/// Pauses between the tries of a hop, in ack timeouts. The first two tries send the rumor, later
/// ones query what the member holds.
const TRIES: [u32; 7] = [1, 1, 1, 1, 2, 4, 8];

/// A hop whose entries are under way by an exchange is checked again after this time at the latest.
const IN_FLIGHT_MAX: Duration = Duration::from_millis(50);

/// Maximum number of announcements that wait, and of rumors that are remembered.
const NOTED_MAX: usize = 256;

/// An owner is busy if it has sent a rumor within this time. Busy owners leave half of the budget
/// to others.
const BUSY_TIME: Duration = Duration::from_millis(20);

/// Maximum factor by which the pause between this node's rumors grows while other owners write too.
/// Otherwise a sudden load would fill all queues before batches begin.
const COALESCE_FACTOR_MAX: u32 = 16;

/// Approximate cost of an announcement in bytes.
const ANNOUNCEMENT_BYTES: usize = 120;

/// Bytes of a rumor besides its segment.
const RUMOR_HEAD_BYTES: usize = 64;

/// Maximum number of segments of this node's entries sent at one time.
const SEGMENTS_MAX: usize = 64;

/// Payload of a rumor.
#[derive(Clone, Debug)]
enum RumorPayload {
    /// An encoded segment, whose ages are those of this time.
    Segment(Arc<[u8]>, Time),
    /// Notice that entries exist, without the entries.
    Announcement,
}

impl RumorPayload {
    fn cost(&self) -> usize {
        match self {
            RumorPayload::Segment(segment, _) => segment.len() + RUMOR_HEAD_BYTES,
            RumorPayload::Announcement => ANNOUNCEMENT_BYTES,
        }
    }
}

/// Entries of an owner that go down the tree.
#[derive(Clone, Debug)]
struct News {
    owner: LifeId,
    /// Number of the last entry. A member that holds it needs no rumor.
    to: u64,
    payload: RumorPayload,
}

/// A rumor that was sent to a member and waits for its acknowledgement.
#[derive(Clone, Debug)]
struct EntryHop {
    peer: LifeId,
    branch: Branch,
    news: News,
    /// Time of the first try.
    sent: Time,
    tries: u32,
    /// Members that have not acknowledged in this range.
    failed: Vec<LifeId>,
}

/// State of the rumors of entries.
#[derive(Debug)]
pub(crate) struct EntryRumors {
    /// This node's entries up to this number were sent, or left to the gossip interval.
    sent: u64,
    /// Time of the last rumor of this node's entries.
    last: Time,
    window: Window,
    pending: PendingAcks<EntryHop>,
    /// Hashes of recent rumors with their range. A copy is not passed on again, because repeats
    /// would multiply down the tree.
    seen: VecDeque<u64>,
    /// Time of the last rumor of each owner that this node has sent.
    passed_on: HashMap<LifeId, Time>,
    budget: TokenBucket,
}

impl EntryRumors {
    /// No rumor yet.
    pub(crate) fn new(now: Time) -> EntryRumors {
        EntryRumors {
            sent: 0,
            last: now,
            window: Window::default(),
            pending: PendingAcks::default(),
            seen: VecDeque::new(),
            passed_on: HashMap::default(),
            budget: TokenBucket::new(now, RATE, BURST),
        }
    }

    /// Sends new entries of this node: at once after a quiet time, otherwise a little later
    /// together with further ones.
    pub(crate) fn on_local_entries(&mut self, cx: &mut Context, batches: &mut BatchRumors) {
        let due = cx.timers.get(Timer::LocalRumor);
        let due = if due == Time::NEVER { cx.now.max(self.last + pause(cx)) } else { due };
        cx.timers.set(Timer::LocalRumor, due);
        // The busy keys of a flood do not wait for a flight.
        if due <= cx.now || cx.pace.flood.next_cut().is_some() {
            self.on_timeout(cx, batches);
        }
    }

    /// Sends this node's new entries.
    pub(crate) fn on_timeout(&mut self, cx: &mut Context, batches: &mut BatchRumors) {
        cx.timers.stop(Timer::LocalRumor);
        self.last = cx.now;
        if cx.pace.flood.next_cut().is_some() && is_spreading(cx) {
            if cx.store.is_draining() {
                return; // The rest of the cut calls again.
            }
            self.skip_flood(cx, batches);
        }
        // A burst of each of many owners would fill all queues before batches begin.
        let changes = cx.pace.load.recent_changes(cx.now);
        for _ in 0..(SEGMENTS_MAX >> changes.saturating_sub(1).min(SEGMENTS_MAX.ilog2())) {
            if !self.send_local(cx, batches) {
                return;
            }
        }
        if self.sent < cx.members.local().log.held().watermark {
            cx.timers.set(Timer::LocalRumor, cx.now + pause(cx));
        }
    }

    /// Sends the next segment of this node's entries. Returns false if nothing is left to send now.
    fn send_local(&mut self, cx: &mut Context, batches: &mut BatchRumors) -> bool {
        let (me, room) = (cx.me(), rumor_room(cx));
        let log = &cx.members.local().log;
        let end = log.held().watermark;
        let is_silent = !is_spreading(cx);
        let sent = Held { watermark: self.sent, above: Vec::new() };
        let next = if end <= self.sent || is_silent {
            None
        } else if let Some(until) = batches.blocked_until(cx) {
            if log.missing_bytes(&sent, room) >= room {
                cx.pace.load.note_demand(cx.now);
            }
            self.hold_back(cx, batches, until);
            return false;
        } else if self.awaits_acks(cx) {
            cx.pace.load.note_strain(cx.now);
            self.hold_back(cx, batches, cx.now + HOP_MIN);
            return false;
        } else {
            log.segment_for(
                me,
                Receiver {
                    held: &sent,
                    reset: None,
                    after: self.sent,
                    part: (0, 0),
                    cuts: false,
                    is_observer: false,
                },
                room,
                cx.now,
            )
        };
        let Some((segment, to)) = next else {
            self.sent = end;
            // Without rumors nothing else shows that hosts are too fast.
            if is_silent && log.has_surplus() {
                cx.note_flood();
            }
            return false;
        };
        let fits = segment.len() <= room;
        if fits && batches::are_on(cx) {
            self.sent = to;
            batches.send_local(cx, &segment, to);
            return true;
        }
        let payload = if fits {
            RumorPayload::Segment(segment.into(), cx.now)
        } else {
            RumorPayload::Announcement
        };
        let cost = payload.cost() * TREE_FANOUT;
        if !self.spend(cx.now, me, cost) {
            let wait = COALESCE_TIME.max(self.budget.wait_for(cost, BURST / 2.0));
            self.hold_back(cx, batches, cx.now + wait);
            return false;
        }
        self.sent = to;
        cx.counters.rumors_started += 1;
        let peers = self.spread(cx, Branch::Root, News { owner: me, to, payload }, &[]);
        self.window.add(cx, to, peers);
        true
    }

    /// Whether single rumors must wait for earlier ones. A node that leaves has no time for that.
    fn awaits_acks(&self, cx: &Context) -> bool {
        self.window.is_full(cx) && !batches::are_on(cx) && cx.is_staying()
    }

    /// Lets this node's entries wait, unless they are too many.
    fn hold_back(&mut self, cx: &mut Context, batches: &mut BatchRumors, until: Time) {
        self.skip_flood(cx, batches);
        if cx.pace.flood.next_cut().is_some() {
            self.send_busy(cx, batches);
        }
        cx.counters.rumors_held_back += 1;
        cx.timers.set(Timer::LocalRumor, until);
    }

    /// If many entries of this node wait, sends only the busy keys. Leaves the others to the gossip
    /// interval, or announces them if they only wait for a batch.
    fn skip_flood(&mut self, cx: &mut Context, batches: &mut BatchRumors) {
        let (log, sent) = (&cx.members.local().log, Held { watermark: self.sent, above: vec![] });
        if log.missing_bytes(&sent, WAITING_BYTES_MAX) < WAITING_BYTES_MAX {
            return;
        }
        self.send_busy(cx, batches);
        self.sent = cx.members.local().log.held().watermark;
        if batches::are_on(cx) {
            self.announce(cx, cx.me(), self.sent, Branch::Root);
        }
        cx.note_flood();
    }

    /// Sends the busy keys of the last cut ahead, unless rumors have sent them.
    fn send_busy(&mut self, cx: &mut Context, batches: &mut BatchRumors) {
        let mut busy = cx.pace.flood.take_busy();
        busy.retain(|seq| *seq > self.sent);
        batches.send_ahead(cx, &busy);
    }

    /// Takes bytes out of the budget if enough are left. A busy owner may use only half of it.
    fn spend(&mut self, now: Time, owner: LifeId, bytes: usize) -> bool {
        let is_busy = self.passed_on.get(&owner).is_some_and(|at| *at + BUSY_TIME > now);
        if !is_busy && self.passed_on.len() >= NOTED_MAX {
            self.passed_on.retain(|_, at| *at + BUSY_TIME > now);
        }
        let is_allowed = self.budget.spend(now, bytes, if is_busy { BURST / 2.0 } else { 0.0 });
        if is_allowed {
            self.passed_on.insert(owner, now);
        }
        is_allowed
    }

    /// Sends a rumor down a branch, without members that have failed to acknowledge it. Returns the
    /// members to which it is sent.
    fn spread(
        &mut self,
        cx: &mut Context,
        branch: Branch,
        news: News,
        failed: &[LifeId],
    ) -> Vec<LifeId> {
        let parts = tree::split(cx, branch, |life| life == news.owner || failed.contains(&life));
        let send = |(peer, branch)| {
            let (news, failed) = (news.clone(), failed.to_vec());
            self.send(cx, EntryHop { peer, branch, news, sent: cx.now, tries: 0, failed });
            peer
        };
        parts.into_iter().map(send).collect()
    }

    /// Sends a hop, or queries whether the member holds the entries.
    fn send(&mut self, cx: &mut Context, hop: EntryHop) {
        let Some(to) = cx.members.target(hop.peer) else { return };
        let range = hop.branch.range(cx);
        match &hop.news.payload {
            _ if hop.tries > 1 => {
                cx.send_rows(to, Purpose::Query, cx.members.digest_rows(&[hop.news.owner]))
            }
            RumorPayload::Segment(segment, at) => {
                // The entries have aged while they waited here for an acknowledgement.
                let aged = segment::aged(segment, cx.now.millis_since(*at));
                cx.send_encoded(to, kind::RUMOR, &Rumor::encode(range, &aged))
            }
            RumorPayload::Announcement => {
                let announcement = Announcement { range, owner: hop.news.owner, to: hop.news.to };
                cx.send(to, &Frame::Announcement(announcement));
            }
        }
        let due = cx.now + cx.timeout(hop.peer, Wait::Hop) * TRIES[hop.tries as usize];
        self.await_ack(cx, due, hop);
    }

    fn await_ack(&mut self, cx: &mut Context, due: Time, hop: EntryHop) {
        self.pending.add(due, hop);
        cx.timers.set(Timer::RumorAck, self.pending.next_timeout());
    }

    /// Checks hops whose acknowledgement is due.
    pub(crate) fn on_ack_timeout(&mut self, cx: &mut Context) {
        while let Some(hop) = self.pending.pop_due(cx.now) {
            self.on_hop_due(cx, hop);
        }
        cx.timers.set(Timer::RumorAck, self.pending.next_timeout());
    }

    fn on_hop_due(&mut self, cx: &mut Context, mut hop: EntryHop) {
        let now = cx.now;
        let holds = peer_holds(cx, hop.peer, hop.news.owner, hop.news.to);
        let earliest = hop.sent + cx.pace.backlog(now) * (hop.tries + 1);
        if !holds && earliest > now {
            return self.await_ack(cx, earliest, hop);
        }
        if let Some(member) = cx.members.get_mut(hop.peer).filter(|m| m.is_present()) {
            if let Some(flight) =
                member.peer.recent().in_flight.get(&hop.news.owner).filter(|f| f.until > now)
            {
                // The peer has stated what it lacks, and an exchange is sending that.
                let due = flight.until.min(now + IN_FLIGHT_MAX);
                self.await_ack(cx, due, hop);
                return;
            }
            let contact = member.peer.contact_mut();
            contact.missed_ack = (contact.missed_ack || hop.tries > 0) && !holds;
        } else {
            // The peer is gone, but the other members of its range still need the entries.
            hop.tries = TRIES.len() as u32 - 1;
        }
        if holds {
            return;
        }
        if !self.spend(now, hop.news.owner, hop.news.payload.cost() * TREE_FANOUT) {
            cx.counters.rumors_held_back += 1;
            return;
        }
        // An overloaded node reads too few rumors to notice the load, but its hops fail.
        cx.pace.load.note_strain(now);
        cx.note_load(hop.news.owner);
        hop.tries += 1;
        if hop.tries > 1 && hop.branch != Branch::NONE {
            let branch = std::mem::replace(&mut hop.branch, Branch::NONE);
            hop.failed.push(hop.peer);
            if hop.failed.len() < FAILED_MAX {
                cx.counters.rumor_arcs_taken_over += 1;
                let news = News { payload: RumorPayload::Announcement, ..hop.news.clone() };
                self.spread(cx, branch, news, &hop.failed);
            }
        }
        // Under load, later entries show a member its gaps without queries.
        let tries_max = if cx.pace.load.is_high(now) { BRANCH_TRIES } else { TRIES.len() as u32 };
        if hop.tries < tries_max {
            cx.counters.rumors_repeated += 1;
            self.send(cx, hop);
        }
    }

    /// Handles `RUMOR`: applies the entries and passes them on within the range.
    pub(crate) fn on_rumor(
        &mut self,
        cx: &mut Context,
        sync: &mut Sync,
        sender: LifeId,
        rumor: &Rumor<'_>,
    ) {
        let (head, range) = (rumor.segment.head, rumor.range);
        if head.owner == cx.me() {
            return;
        }
        let is_news = sync.on_segment(cx, sender, &rumor.segment);
        if is_news {
            cx.note_load(head.owner);
        }
        sync.note_gap(cx, sender, head.owner, head.from);
        if tree::is_leaf(cx, cx.me(), range) || self.note_seen(head.owner, head.to, range) {
            return;
        }
        if !is_news {
            // The entries arrived on another path, so other members of the range may still lack
            // them.
            if holds(cx, head.owner, head.to) {
                self.announce(cx, head.owner, head.to, Branch::Local(range));
            }
            return;
        }
        let payload = RumorPayload::Segment(rumor.segment.bytes().into(), cx.began);
        if self.spend(cx.now, head.owner, payload.cost() * TREE_FANOUT) {
            let news = News { owner: head.owner, to: head.to, payload };
            self.spread(cx, Branch::Local(range), news, &[]);
        } else {
            cx.counters.rumors_held_back += 1;
        }
    }

    /// Handles `ANNOUNCEMENT`. Sends back this node's row of the owner, which acknowledges the
    /// entries or requests them.
    pub(crate) fn on_announcement(
        &mut self,
        cx: &mut Context,
        sync: &mut Sync,
        sender: LifeId,
        announcement: Announcement,
    ) {
        let Announcement { range, owner, to } = announcement;
        if owner == cx.me() {
            return;
        }
        if !cx.members.contains(owner) {
            cx.request_owner(sender, owner);
            return;
        }
        if self.note_seen(owner, to, range) {
            return;
        }
        if holds(cx, owner, to) {
            self.announce(cx, owner, to, Branch::Local(range));
        } else {
            sync.note_announced(cx, sender, announcement);
        }
    }

    /// Notes a rumor. Returns whether it had come before with the same range.
    fn note_seen(&mut self, owner: LifeId, to: u64, range: RingRange) -> bool {
        let hash = HashState.hash_one((owner, to, range.from, range.to));
        let is_known = self.seen.contains(&hash);
        if !is_known {
            if self.seen.len() >= NOTED_MAX {
                self.seen.pop_front();
            }
            self.seen.push_back(hash);
        }
        is_known
    }

    fn announce(&mut self, cx: &mut Context, owner: LifeId, to: u64, branch: Branch) {
        if self.spend(cx.now, owner, ANNOUNCEMENT_BYTES * TREE_FANOUT) {
            let news = News { owner, to, payload: RumorPayload::Announcement };
            self.spread(cx, branch, news, &[]);
        } else {
            cx.counters.rumors_held_back += 1;
        }
    }

    /// Passes on announcements that waited for entries of an owner.
    pub(crate) fn on_entries_arrived(&mut self, cx: &mut Context, sync: &mut Sync, owner: LifeId) {
        for Announcement { range, to, .. } in sync.take_announced(cx, owner) {
            self.announce(cx, owner, to, Branch::Local(range));
        }
    }

    /// Checks timers against the queues that they belong to.
    pub(crate) fn check_invariants(&self, cx: &Context) -> Result<(), String> {
        cx.timers.expect(Timer::RumorAck, self.pending.next_timeout())
    }
}

/// Whether this node sends its entries as rumors.
fn is_spreading(cx: &Context) -> bool {
    cx.settings.rumors && cx.members.peer_count() > 0 && cx.is_active()
}

/// Minimum time between two rumors of this node.
fn pause(cx: &Context) -> Duration {
    COALESCE_TIME * cx.pace.load.recent_changes(cx.now).clamp(1, COALESCE_FACTOR_MAX)
}

/// Whether this node holds a number of an owner.
fn holds(cx: &Context, owner: LifeId, to: u64) -> bool {
    cx.members.get(owner).is_some_and(|m| m.log.held().has(to))
}

/// Whether a peer has stated, or was proven, to hold a number of an owner.
fn peer_holds(cx: &Context, peer: LifeId, owner: LifeId, to: u64) -> bool {
    let Some(member) = cx.members.get(peer) else { return false };
    cx.members.get(owner).is_some_and(|o| o.position() <= member.peer.contact().proven)
        || member.peer.recent().committed.get(owner).is_some_and(|held| held.has(to))
}
