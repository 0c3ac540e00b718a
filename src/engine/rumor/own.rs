//! The entries of this node: when they leave, and whether alone, in a batch, or by sync.
//!
//! Without load, the [`Window`] and the budget set the pace. Under load, flights do. If too many
//! entries wait in either case, there is a flood: only the busy keys go ahead, and sync carries the
//! rest.

use std::sync::Arc;
use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::log::serve::Receiver;
use crate::engine::pace::flood::WAITING_BYTES_MAX;
use crate::engine::pace::timeouts::{HOP_MIN, Wait};
use crate::engine::rumor::batches::{self, BatchRumors};
use crate::engine::rumor::entries::{self, News};
use crate::engine::rumor::hops::{Hops, Payload};
use crate::engine::rumor::meters;
use crate::engine::rumor::policy::{COALESCE_TIME, Kind, rumor_room};
use crate::engine::rumor::push::{self, Span};
use crate::engine::rumor::route::{self, Route, Stage};
use crate::engine::rumor::tree::Branch;
use crate::engine::rumor::versions;
use crate::engine::rumor::window::{self, Window};
use crate::model::Held;
use crate::time::Time;

/// Maximum factor by which the pause between this node's rumors grows while other owners write too.
/// Otherwise a sudden load would fill all queues before batches begin. The longest pause is about
/// the time that entries wait for a batch.
const COALESCE_FACTOR_MAX: u32 = 16;

/// Number of writes per [`COALESCE_TIME`] that are sent without waiting for further writes. Fewer
/// writes would save too few packets to justify the delay.
const IMMEDIATE_WRITES: u32 = 4;

/// Maximum number of segments sent at one time. They hold a little more than may wait without a
/// flood, so that a smaller burst leaves at once.
const SEGMENTS_MAX: usize = 64;

/// Bytes of waiting entries that make a bulk write: enough to fill a stream message.
const BULK_BYTES: usize = 256 << 10;

/// The ways on which entries leave.
pub(super) struct Ways<'a> {
    pub hops: &'a mut Hops,
    pub batches: &'a mut BatchRumors,
}

/// State of the sending of this node's entries.
#[derive(Debug)]
pub(super) struct OwnEntries {
    /// Entries up to this number were sent, or left to sync.
    sent: u64,
    /// Time of the last rumor, and of the next one if entries wait.
    last: Time,
    due: Time,
    /// The last sequence number that was counted towards [`IMMEDIATE_WRITES`].
    counted: u64,
    /// When the counted writes would end if they were spaced at that rate.
    counted_until: Time,
    window: Window,
    /// When the last rumor was started.
    started: Time,
    /// Large entries are announced until this time.
    bulk_until: Time,
}

impl OwnEntries {
    /// No entry yet.
    pub(super) fn new(now: Time) -> OwnEntries {
        OwnEntries {
            sent: 0,
            last: now,
            due: Time::NEVER,
            counted: 0,
            counted_until: now,
            window: Window::default(),
            started: now,
            bulk_until: now,
        }
    }

    /// When entries are due.
    pub(super) fn due(&self) -> Time {
        self.due
    }

    /// Ends the wait of entries at this time, if any wait.
    pub(super) fn resume(&mut self, at: Time) {
        if self.due != Time::NEVER {
            self.due = at;
        }
    }

    /// Sends new entries: at once if writes are sparse, and otherwise a little later together with
    /// further entries.
    pub(super) fn on_written(&mut self, cx: &mut Context, ways: &mut Ways<'_>) {
        self.count_writes(cx);
        if self.due == Time::NEVER {
            let is_dense = self.counted_until > cx.now + COALESCE_TIME;
            let is_contended = contention(cx) > 1 || batches::are_on(cx);
            let coalesces = is_dense || is_contended || is_far(cx) || cx.pushes.is_queueing(cx.now);
            self.due = if coalesces { self.last + pause(cx) } else { cx.now };
        }
        // The busy keys of a flood do not wait for a flight.
        if cx.pace.flood.next_cut().is_some() {
            self.due = cx.now;
        }
        self.send(cx, ways);
    }

    /// Adds the new writes to a leaky bucket, which remembers a burst for one more pause.
    fn count_writes(&mut self, cx: &Context) {
        let end = cx.members.local().log.held().watermark;
        let writes = u32::try_from(end.saturating_sub(self.counted)).unwrap_or(u32::MAX);
        let level = self.counted_until.since(cx.now) + COALESCE_TIME / IMMEDIATE_WRITES * writes;
        self.counted = end;
        self.counted_until = cx.now + level.min(2 * COALESCE_TIME);
    }

    /// Lets entries wait no longer, because this node is about to leave.
    pub(super) fn on_leave(&mut self, cx: &mut Context) {
        (cx.pace.load, cx.pace.flood) = Default::default();
        self.due = cx.now;
    }

    /// Sends the entries that are due.
    pub(super) fn send(&mut self, cx: &mut Context, ways: &mut Ways<'_>) {
        if self.due > cx.now {
            return;
        }
        (self.last, self.due) = (cx.now, Time::NEVER);
        if cx.pace.flood.next_cut().is_some() && is_spreading(cx) {
            if cx.store.is_draining() {
                return; // The rest of the cut calls again.
            }
            self.skip_flood(cx, ways);
        }
        // A burst of each of many owners would fill all queues before batches begin.
        let changes = contention(cx);
        let size = self.segment_size(cx);
        for _ in 0..(SEGMENTS_MAX >> changes.saturating_sub(1).min(SEGMENTS_MAX.ilog2())) {
            if !self.send_next(cx, ways, size) {
                return;
            }
        }
        if self.sent < cx.members.local().log.held().watermark {
            self.due = cx.now + pause(cx);
        }
    }

    /// Maximum bytes per segment. Entries that share a large segment are applied and acknowledged
    /// together, which saves CPU time.
    fn segment_size(&self, cx: &Context) -> usize {
        let is_large = if batches::are_on(cx) || is_far(cx) {
            false
        } else if cx.pace.flood.next_cut().is_some() {
            // Members pull these. A burst of datagrams would cause the queue that prolongs a flood.
            true
        } else {
            // The budget does not limit fragments, so they need a lone writer and no overload.
            let waiting = || cx.members.local().log.missing_bytes(&self.held(), WAITING_BYTES_MAX);
            cx.now < self.started + HOP_MIN
                && cx.pace.load.recent_changes(cx.now) <= 1
                && !cx.pushes.is_queueing(cx.now)
                && cx.pushes.available() > 0
                && waiting() < WAITING_BYTES_MAX
        };
        if is_large { push::SEGMENT_MAX } else { rumor_room(cx) }
    }

    /// Sends the next segment of up to `size` bytes. Returns false if nothing is left to send now.
    fn send_next(&mut self, cx: &mut Context, ways: &mut Ways<'_>, size: usize) -> bool {
        let (me, room) = (cx.me(), rumor_room(cx));
        let end = cx.members.local().log.held().watermark;
        let (is_silent, held) = (!is_spreading(cx), self.held());
        let next = if end <= self.sent || is_silent {
            None
        } else if let Some(until) = self.blocked_until(cx, ways.batches) {
            cx.counters.rumors_held_back += 1;
            self.hold_back(cx, ways, until);
            return false;
        } else if self.awaits_window(cx) {
            cx.counters.rumors_held_back += 1;
            self.due = cx.now + window::LOOK_INTERVAL;
            return false;
        } else {
            let receiver = Receiver {
                held: &held,
                reset: None,
                after: self.sent,
                part: (0, 0),
                cuts: false,
                is_observer: false,
            };
            cx.members.local().log.segment_for(me, receiver, size, cx.now)
        };
        let Some((segment, to)) = next else {
            self.sent = end;
            // Without rumors nothing else shows that hosts are too fast.
            if is_silent && cx.members.local().log.has_surplus() {
                meters::note_flood(cx);
            }
            return false;
        };
        let span = Span { owner: me, after: self.sent, to, bytes: segment.len() };
        let is_bulk = span.bytes > room && self.is_bulk(cx, to);
        let may_wait = versions::may_wait(cx, &segment);
        let news = match route::choose(cx, span, Stage::Owner { is_bulk, may_wait }) {
            Route::Batch => {
                self.sent = to;
                ways.batches.submit(cx, ways.hops, &segment, to);
                return true;
            }
            Route::Datagram => News::small(span, (segment, cx.now)),
            Route::Fragments | Route::Stream => News::large(span, Some((segment, cx.now))),
            Route::Announcement | Route::Sync => News::announced(me, to),
        };
        let size = news.size();
        let Some(started) = ways.hops.spread(cx, Branch::Root, Arc::new(news)) else {
            let wait = ways.hops.budget_wait(cx.now, Kind::Entries, size);
            self.hold_back(cx, ways, cx.now + wait.max(COALESCE_TIME));
            return false;
        };
        (self.sent, self.started) = (to, cx.now);
        cx.counters.rumors_started += 1;
        self.window.add(cx, to, started);
        true
    }

    /// Whether more than a datagram of entries waits for room in the push window. Newer values
    /// replace them meanwhile, so a slow link carries fewer versions instead of older ones.
    fn awaits_window(&self, cx: &Context) -> bool {
        // If the other members respond promptly, one slow member has filled the window.
        let patience = || cx.timeout(cx.me(), Wait::Request) + cx.pushes.queue_allowance(cx.now);
        let waiting = || cx.members.local().log.missing_bytes(&self.held(), BULK_BYTES);
        cx.pushes.available() == 0
            && cx.is_staying()
            && cx.pace.flood.next_cut().is_none()
            && !batches::are_on(cx)
            && cx.now < self.started + patience()
            && (rumor_room(cx)..BULK_BYTES).contains(&waiting())
    }

    /// Whether the entries up to `to` belong to a bulk write. Members pull those in large messages,
    /// and skip the values that are overwritten meanwhile.
    fn is_bulk(&mut self, cx: &Context, to: u64) -> bool {
        let (log, sent) = (&cx.members.local().log, Held { watermark: to, above: Vec::new() });
        let is_behind = || log.missing_bytes(&sent, BULK_BYTES) >= BULK_BYTES;
        if cx.pace.flood.next_cut().is_some() || cx.pushes.available() == 0 || is_behind() {
            // The pulls also deliver the next entries, so a push would duplicate them.
            self.bulk_until = cx.now + cx.timeout(cx.me(), Wait::Request);
        }
        cx.now < self.bulk_until
    }

    /// What members hold when all rumors so far have arrived.
    fn held(&self) -> Held {
        Held { watermark: self.sent, above: Vec::new() }
    }

    /// Time until which entries must wait for earlier ones, if they must. Notes it as a sign of
    /// load.
    fn blocked_until(&self, cx: &mut Context, batches: &BatchRumors) -> Option<Time> {
        if batches::are_on(cx) {
            let (until, room) = (batches.flight.blocked_until(cx)?, rumor_room(cx));
            let waiting = cx.members.local().log.missing_bytes(&self.held(), room);
            if waiting >= room && meters::is_strained(cx) {
                cx.pace.load.note_demand();
            }
            Some(until)
        } else if cx.is_staying() && self.window.is_full(cx) {
            cx.pace.load.note_strain(cx.now);
            Some(cx.now + window::LOOK_INTERVAL)
        } else {
            None
        }
    }

    /// Lets entries wait, unless they are too many.
    fn hold_back(&mut self, cx: &mut Context, ways: &mut Ways<'_>, until: Time) {
        self.skip_flood(cx, ways);
        if cx.pace.flood.next_cut().is_some() {
            self.send_busy(cx, ways);
        }
        self.due = until;
    }

    /// If many entries wait, sends only the busy keys. Announces the others, so that members
    /// fetch them by sync.
    fn skip_flood(&mut self, cx: &mut Context, ways: &mut Ways<'_>) {
        let log = &cx.members.local().log;
        let bytes = log.missing_bytes(&self.held(), WAITING_BYTES_MAX);
        let waiting = Span { owner: cx.me(), after: self.sent, to: log.held().watermark, bytes };
        if route::choose(cx, waiting, Stage::Delayed) != Route::Sync {
            return;
        }
        self.send_busy(cx, ways);
        self.sent = waiting.to;
        entries::announce(cx, ways.hops, (cx.me(), self.sent), Branch::Root);
        meters::note_flood(cx);
    }

    /// Sends the busy keys of the last cut ahead, unless rumors have sent them.
    fn send_busy(&mut self, cx: &mut Context, ways: &mut Ways<'_>) {
        let mut busy = cx.pace.flood.take_busy();
        busy.retain(|seq| *seq > self.sent);
        ways.batches.send_ahead(cx, ways.hops, &busy);
    }
}

/// Whether this node sends its entries as rumors.
fn is_spreading(cx: &Context) -> bool {
    cx.settings.rumors && cx.members.peer_count() > 0 && cx.is_active()
}

/// Whether the RTT dominates the latency, so that a short pause or extra CPU time hardly matters.
fn is_far(cx: &Context) -> bool {
    cx.members.usual_rtt(cx.me()).is_some_and(|rtt| rtt >= HOP_MIN)
}

/// How many other owners have just written, if the cluster may not keep up with them.
fn contention(cx: &Context) -> u32 {
    if meters::is_strained(cx) { cx.pace.load.recent_changes(cx.now) } else { 0 }
}

/// Minimum time between two rumors of this node.
fn pause(cx: &Context) -> Duration {
    COALESCE_TIME * contention(cx).clamp(1, COALESCE_FACTOR_MAX)
}
