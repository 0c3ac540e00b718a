//! Sends this node's entries whenever the [controller](crate::engine::pace::controller) permits it.

use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::log::serve::Receiver;
use crate::engine::members::distance::RTT_UNMEASURED;
use crate::engine::pace::controller::{
    Amount, BACKLOG_BYTES, DATAGRAM_BURST_MAX, Permit, SentRumor,
};
use crate::engine::pace::timeouts::Wait;
use crate::engine::rumor::batches::BatchRumors;
use crate::engine::rumor::entries::News;
use crate::engine::rumor::hops::Hops;
use crate::engine::rumor::meters;
use crate::engine::rumor::policy::rumor_room;
use crate::engine::rumor::push::{self, Span};
use crate::engine::rumor::route::{self, Route, Stage};
use crate::engine::rumor::tree::Branch;
use crate::engine::rumor::versions;
use crate::model::{Held, JoinStage, LifeId, RingRange};
use crate::time::Time;
use crate::wire::frame::{Rumor, kind};

/// The ways on which entries leave.
pub(super) struct Ways<'a> {
    pub hops: &'a mut Hops,
    pub batches: &'a mut BatchRumors,
}

/// The position of the sender in this node's log.
#[derive(Debug)]
pub(super) struct OwnEntries {
    /// Entries up to this number were sent or announced.
    sent: u64,
    /// The last sequence number that the controller knows of.
    written: u64,
    /// When the waiting entries leave at the latest.
    due: Time,
    /// The entries of the last rumor that left in datagrams.
    pushed: RangeInclusive<u64>,
}

impl OwnEntries {
    /// No entry yet.
    pub(super) fn new() -> OwnEntries {
        OwnEntries { sent: 0, written: 0, due: Time::NEVER, pushed: 0..=0 }
    }

    /// When entries are due.
    pub(super) fn due(&self) -> Time {
        self.due
    }

    /// Handles new entries in the log.
    pub(super) fn on_written(&mut self, cx: &mut Context, ways: &mut Ways<'_>) {
        if cx.pace.flood.next_cut().is_some() && cx.store.is_draining() {
            return; // The rest of the flush calls again.
        }
        let end = cx.members.local().log.held().watermark;
        cx.pace.controller.on_written(cx.now, end.saturating_sub(self.written));
        self.written = end;
        // A tight loop of writes and deletes is a backlog even if its entries leave at once.
        if cx.members.local().log.has_surplus() {
            meters::note_flood(cx);
        }
        self.due = cx.now;
        self.send(cx, ways);
        if self.due == Time::NEVER {
            return;
        }
        cx.counters.rumors_held_back += 1;
        let waiting = self.waiting_bytes(cx);
        if Permit::Wait(self.due).amount(waiting, rumor_room(cx)) == Amount::Announcement {
            self.announce(cx, ways, waiting);
        } else if cx.pace.flood.next_cut().is_some() {
            self.send_busy(cx, ways);
        }
    }

    /// Sends the waiting entries if the controller permits it.
    pub(super) fn send(&mut self, cx: &mut Context, ways: &mut Ways<'_>) {
        if self.due == Time::NEVER {
            return;
        }
        let end = cx.members.local().log.held().watermark;
        if !is_spreading(cx) || self.sent >= end {
            (self.sent, self.due) = (end, Time::NEVER);
            return;
        }
        let permit = if cx.is_staying() { cx.pace.controller.permit(cx.now) } else { Permit::All };
        if let Permit::Wait(until) = permit {
            self.due = until;
            return;
        }
        self.due = Time::NEVER;
        let waiting = self.waiting_bytes(cx);
        let size = match permit.amount(waiting, rumor_room(cx)) {
            Amount::Datagrams => push::SEGMENT_MAX,
            Amount::Stream => BACKLOG_BYTES,
            Amount::Announcement => return self.announce(cx, ways, waiting),
            Amount::Nothing => return,
        };
        while let Some((segment, to)) = self.next_segment(cx, size) {
            let (log, rest) = (&cx.members.local().log, Held { watermark: to, above: Vec::new() });
            if waiting >= BACKLOG_BYTES && log.missing_bytes(&rest, BACKLOG_BYTES) >= BACKLOG_BYTES
            {
                return self.announce(cx, ways, waiting);
            }
            self.send_segment(cx, ways, segment, to);
        }
        self.sent = end;
    }

    /// Sends an entry that has not left in datagrams to the nearest responsive successor on the
    /// ring. This copy is neither forwarded nor repeated: the rumor still follows.
    pub(super) fn push_to_one_peer(&self, cx: &mut Context, seq: u64) {
        if !is_spreading(cx) || self.pushed.contains(&seq) {
            return;
        }
        let keeps_it = |life: &LifeId| {
            let member = cx.members.get(*life);
            member.is_some_and(|it| it.acknowledges() && it.claim.stage == JoinStage::Synced)
        };
        let successors = || cx.members.ring.after(cx.me());
        let peer = successors().find(keeps_it).or_else(|| successors().next());
        let Some(to) = peer.and_then(|it| cx.members.target(it)) else { return };
        let log = &cx.members.local().log;
        if let Some(segment) = log.segment_of(cx.me(), seq, rumor_room(cx), cx.now) {
            return cx.send_encoded(to, kind::RUMOR, &Rumor::encode(RingRange::NONE, &segment));
        }
        // More would overflow the peer's socket buffer, and take other packets with it.
        let fits = |bytes: usize| bytes <= DATAGRAM_BURST_MAX;
        if log.entry(seq).is_some_and(|it| fits(it.value().len())) && fits(self.waiting_bytes(cx)) {
            let room = rumor_room(cx).min(cx.outbox.room_to(to.nonce));
            let parts: Vec<_> = log.parts_of(cx.me(), seq, room, cx.now).collect();
            parts.iter().for_each(|part| cx.send_encoded(to, kind::PART, part));
        }
    }

    fn send_segment(&mut self, cx: &mut Context, ways: &mut Ways<'_>, segment: Vec<u8>, to: u64) {
        let span = Span { owner: cx.me(), after: self.sent, to, bytes: segment.len() };
        let may_wait = versions::may_wait(cx, &segment);
        let route = route::choose(cx, span, Stage::Owner { may_wait });
        if matches!(route, Route::Datagram | Route::Fragments) {
            self.pushed = self.sent + 1..=to;
        }
        let news = match route {
            Route::Batch => {
                self.sent = to;
                return ways.batches.submit(cx, ways.hops, &segment, to);
            }
            Route::Datagram => News::small(span, (segment, cx.now)),
            Route::Fragments | Route::Stream => News::large(span, Some((segment, cx.now))),
            Route::Announcement => News::announced(span.owner, to),
        };
        self.spread(cx, ways, news, to);
    }

    /// Starts a rumor of the entries up to `to`, and reports it to the controller.
    fn spread(&mut self, cx: &mut Context, ways: &mut Ways<'_>, news: News, to: u64) {
        self.sent = to;
        cx.counters.rumors_started += 1;
        let round_trips = news.round_trips();
        let hops = ways.hops.spread(cx, Branch::Root, Arc::new(news)).unwrap_or_default();
        let receivers: Vec<LifeId> = hops.into_iter().map(|(peer, _)| peer).collect();
        let timeouts = receivers.iter().map(|peer| cx.timeout(*peer, Wait::Repeat));
        let queued = cx.pace.controller.uplink.queue_allowance(cx.now);
        let timeout = timeouts.max().unwrap_or(Duration::ZERO) + queued;
        let rtt = Some(cx.members.usual_rtt(cx.me()).unwrap_or(RTT_UNMEASURED));
        cx.pace.controller.on_sent(cx.now, SentRumor { to, rtt, round_trips, timeout }, &receivers);
        // Members that have stopped responding must not cost a timeout for each rumor.
        for peer in receivers {
            if !cx.members.get(peer).is_some_and(|member| member.acknowledges()) {
                cx.pace.controller.clock.on_silent(peer);
            }
        }
    }

    /// Sends only the busy keys, and announces the other entries so that members pull them.
    fn announce(&mut self, cx: &mut Context, ways: &mut Ways<'_>, waiting: usize) {
        self.send_busy(cx, ways);
        let end = cx.members.local().log.held().watermark;
        self.spread(cx, ways, News::announced(cx.me(), end), end);
        self.due = Time::NEVER;
        if waiting >= BACKLOG_BYTES {
            meters::note_flood(cx);
        }
    }

    /// Sends the busy keys of the last flush ahead, unless rumors have sent them.
    fn send_busy(&mut self, cx: &mut Context, ways: &mut Ways<'_>) {
        let mut busy = cx.pace.flood.take_busy();
        busy.retain(|seq| *seq > self.sent);
        ways.batches.send_ahead(cx, ways.hops, &busy);
    }

    /// The size of the unsent entries, counted up to [`BACKLOG_BYTES`].
    fn waiting_bytes(&self, cx: &Context) -> usize {
        cx.members.local().log.missing_bytes(&self.held(), BACKLOG_BYTES)
    }

    /// Encodes about `size` bytes of unsent entries, or one larger entry.
    fn next_segment(&self, cx: &Context, size: usize) -> Option<(Vec<u8>, u64)> {
        let receiver = Receiver {
            held: &self.held(),
            reset: None,
            after: self.sent,
            part: (0, 0),
            cuts: false,
            is_observer: false,
        };
        cx.members.local().log.segment_for(cx.me(), receiver, size, cx.now)
    }

    /// What members hold when all rumors so far have arrived.
    fn held(&self) -> Held {
        Held { watermark: self.sent, above: Vec::new() }
    }
}

/// Whether this node sends its entries as rumors.
fn is_spreading(cx: &Context) -> bool {
    cx.settings.rumors && cx.members.peer_count() > 0 && cx.is_active()
}
