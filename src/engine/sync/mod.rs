//! Certainty: members compare what they hold, and send each other what is missing. What a rumor
//! misses, an exchange finds.
//!
//! The room knows which entries were requested ([`requests`], [`gaps`]) and which are under way
//! ([`send`]). What each peer holds is part of the table of members. The room may call those below
//! it, the logs included.
//! Frames: `STATEMENT`, `SEGMENT`, `PART`, `LOG_END`, `TRANSFER_BEGIN`, `BUSY`, `BUCKETS`,
//! `CONTENT`, `CONTENT_ROWS`, `REFUSED`, `ORPHANS`.

mod apply;
pub(in crate::engine) mod catch_up;
mod compare;
mod content;
mod exchange;
mod gaps;
mod hash_budget;
mod holes;
mod offers;
mod own_content;
pub(in crate::engine) mod own_numbers;
mod passes;
mod push;
mod ranges;
mod refused;
mod repair;
mod requests;
mod send;
mod stalls;

use std::net::SocketAddr;

use crate::engine::context::Context;
use crate::engine::membership::{follow, orphans};
use crate::model::LifeId;
use crate::wire::frame::{
    Announcement, Buckets, ContentQuery, ContentRows, DigestRow, Frame, Part, Purpose, Record,
    Refused, Statement,
};
use crate::wire::segment::Segment;
use catch_up::Coverage;
use content::Contents;
use exchange::Exchange;
use gaps::Gaps;
use holes::Holes;
use offers::Offers;
pub(in crate::engine) use push::{SharedEncoding, cancel_pushes, may_push, push};
use refused::Refusals;
use requests::Requests;
pub use send::largest_read;
use send::{STREAM_TIMEOUT, Uploads};

/// State of comparison and transfer.
#[derive(Debug)]
pub(in crate::engine) struct Sync {
    exchange: Exchange,
    requests: Requests,
    gaps: Gaps,
    uploads: Uploads,
    contents: Contents,
    refusals: Refusals,
    offers: Offers,
    pub holes: Holes,
    /// What the last statement has shown to this unsynced node.
    coverage: Option<Coverage>,
}

/// Lives that a packet was about. The sender gets their rows in one answer.
#[derive(Debug, Default)]
pub(in crate::engine) struct Touched {
    /// Lives whose row the sender needs.
    pub lives: Vec<LifeId>,
    /// Owners of rumors. Their rows acknowledge, and need no answer.
    pub rumored: Vec<LifeId>,
    /// Lives whose records the sender requests.
    pub requested: Vec<LifeId>,
}

impl Sync {
    /// Nothing compared or under way yet.
    pub(super) fn new(cx: &mut Context) -> Sync {
        Sync {
            exchange: Exchange::new(cx.now),
            requests: Requests::default(),
            gaps: Gaps::default(),
            uploads: Uploads::default(),
            contents: Contents::new(cx),
            refusals: Refusals::default(),
            offers: Offers::default(),
            holes: Holes::default(),
            coverage: None,
        }
    }

    /// Takes what the last statement has shown, if this node is joining.
    pub(super) fn take_coverage(&mut self) -> Option<Coverage> {
        self.coverage.take()
    }

    /// Applies a segment of a member. Returns whether more is held than before.
    pub(super) fn on_segment(
        &mut self,
        cx: &mut Context,
        sender: LifeId,
        segment: &Segment<'_>,
    ) -> bool {
        if sender == segment.head.owner {
            self.contents.on_segment_of_owner(cx, segment);
        }
        let arrived = apply::apply(cx, &mut self.requests, sender, segment, 0);
        if arrived.lacks_entries {
            self.contents.await_memory(cx);
        }
        self.on_entries(cx, sender, segment.head.owner);
        arrived.is_news
    }

    /// Adds a part of a value. The last part completes its segment.
    pub(super) fn on_part(&mut self, cx: &mut Context, sender: LifeId, part: &Part<'_>) {
        let owner = part.segment.head.owner;
        let Some(member) = cx.members.get(owner) else {
            return cx.request_owner(sender, owner);
        };
        // Only the owner can repair its entries.
        let is_repair = part.segment.head.reset && member.log.is_repairing();
        let is_needed =
            owner != cx.me() && member.log.needs_value(part) && (sender == owner || !is_repair);
        if !is_needed {
            return;
        }
        if part.total > largest_read(cx.settings.max_value_size) as u64 {
            return apply::refuse(cx, &mut self.requests, sender, part);
        }
        if !apply::may_collect(cx, owner, part) {
            return;
        }
        let (now, began) = (cx.now, cx.began);
        let is_own = sender == owner;
        let whole = cx
            .members
            .get_mut(owner)
            .and_then(|m| m.log.get_or_alloc().add_part(now, began, part, is_own).transpose());
        self.requests.on_entries(cx, sender, &part.segment.head);
        let body = match whole {
            Some(Ok(body)) => body,
            Some(Err(_)) => return apply::warn_out_of_memory(cx, owner, part.total),
            None => return,
        };
        if let Ok(segment) = Segment::decode(&body) {
            self.on_segment(cx, sender, &segment);
        }
    }

    /// Extends the time of entries that are being sent to an address.
    pub(super) fn on_sending(&mut self, cx: &mut Context, to: SocketAddr) {
        let until = cx.now + STREAM_TIMEOUT;
        for member in cx.members.iter_mut().filter(|m| m.claim.address == to) {
            self.uploads.passes.extend(member.claim.nonce, until);
            cx.outbox.paths.watch.on_progress(cx.now, member.claim.nonce);
            let Some(recent) = member.peer.recent_if_any() else { continue };
            for flight in recent.in_flight.values_mut().filter(|f| !f.pieces.is_empty()) {
                flight.until = until;
            }
            recent.oversized.extend(until);
        }
    }

    /// Shortens the deadlines that block repairs. Otherwise a request that was lost in a 10 s queue
    /// would still block its owner's entries for 20 s on a healthy network.
    pub(super) fn on_congestion_ended(&mut self, cx: &mut Context) {
        self.requests.shorten_deadlines(cx);
        self.gaps.shorten_deadlines(cx);
        send::shorten_deadlines(cx);
    }

    /// Frees what transfers have left, and looks after those that are quiet.
    pub(super) fn prune(&mut self, cx: &mut Context) {
        stalls::query(cx);
        self.uploads.passes.prune(cx.now);
    }

    /// Extends the time of entries that a peer is sending.
    pub(super) fn on_receiving(&mut self, cx: &mut Context, sender: LifeId) {
        self.requests.on_receiving(cx, sender);
        stalls::report_arriving(cx, sender);
    }

    /// Whether a peer is sending entries on a stream.
    pub(super) fn is_receiving(&self, cx: &Context) -> bool {
        self.requests.arriving(cx).next().is_some()
    }

    /// Handles `REFUSED`.
    pub(super) fn on_refused(&mut self, cx: &mut Context, refused: &Refused) {
        self.refusals.on_refused(cx, refused);
    }

    /// Sends a peer what waited for a change of its path.
    pub(super) fn on_path_changed(&mut self, cx: &mut Context, peer: LifeId) {
        let Some(owners) = cx.members.get(peer).map(|m| m.peer.recent().committed.owners()) else {
            return;
        };
        // The old path explains why entries have not helped, so they need no backoff.
        if let Some(recent) = cx.members.get_mut(peer).and_then(|m| m.peer.recent_if_any()) {
            recent.brake = Default::default();
        }
        self.uploads.send_missing(cx, peer, owners);
    }

    /// Handles `LOG_END`.
    pub(super) fn on_log_end(&self, cx: &mut Context, owner: LifeId, end: u64) {
        let log = cx.members.get_mut(owner).and_then(|member| member.log.get_mut());
        if let Some(log) = log.filter(|log| log.is_plausible(end)) {
            log.note_omissions(end);
        }
    }

    /// Handles `TRANSFER_BEGIN`.
    pub(super) fn on_transfer_begin(
        &mut self,
        cx: &mut Context,
        sender: LifeId,
        owner: LifeId,
        to: u64,
    ) {
        if owner == LifeId::NONE {
            if let Some(to) = cx.members.target(sender) {
                self.on_sending(cx, to.address);
            }
            return;
        }
        self.requests.on_transfer_begin(cx, sender, owner, to);
        if to == 0 {
            // If the last datagrams get lost, nothing else requests them soon.
            self.gaps.defer(cx, sender, owner);
        }
    }

    /// Handles `BUCKETS`.
    pub(super) fn on_buckets(&mut self, cx: &mut Context, sender: LifeId, buckets: &Buckets) {
        ranges::on_buckets(cx, &self.requests, sender, buckets);
    }

    /// Sends a newcomer the rows of all members.
    pub(super) fn send_all_rows(&mut self, cx: &mut Context, peer: LifeId) {
        ranges::send_all(cx, &self.requests, peer);
        self.offers.on_newcomer(cx, peer);
    }

    /// Offers the journals of departed members. Call it at the interval of housekeeping.
    pub(super) fn offer_journals(&mut self, cx: &mut Context) {
        self.offers.repeat(cx);
    }

    /// Handles `ORPHANS`. The rows of the touched lives request their entries.
    pub(super) fn on_orphans(
        &mut self,
        cx: &mut Context,
        records: &[Record],
        touched: &mut Touched,
    ) {
        self.offers.on_offer();
        let kept = records.iter().filter(|record| orphans::adopt(cx, record));
        touched.lives.extend(kept.map(|record| record.nonce));
    }

    /// Whether this node is an observer that may lack journals of departed members.
    pub(super) fn awaits_journals(&self, cx: &Context) -> bool {
        cx.members.role().follows_server() && !self.offers.is_completed_by(follow::server(cx))
    }

    /// Notes a gap below the entries of a rumor.
    pub(super) fn note_gap(&mut self, cx: &mut Context, peer: LifeId, owner: LifeId, below: u64) {
        self.gaps.add_below(cx, peer, owner, below);
    }

    /// Whether this node knows of missing entries of an owner that no rumor will deliver.
    pub(super) fn has_gap(&self, cx: &Context, owner: LifeId) -> bool {
        cx.members.get(owner).is_none_or(|member| {
            let held = member.log.held();
            !held.above.is_empty()
                || held.watermark < member.log.floor()
                || self.gaps.is_announced(owner, held)
        })
    }

    /// Fetches announced entries that this node lacks.
    pub(super) fn note_announced(&mut self, cx: &mut Context, peer: LifeId, news: Announcement) {
        self.requests.on_announced(cx, news.owner);
        self.gaps.add_announced(cx, peer, news);
    }

    /// Removes the announcements of an owner whose entries have arrived, to pass them on.
    pub(super) fn take_announced(&mut self, cx: &mut Context, owner: LifeId) -> Vec<Announcement> {
        self.gaps.take_announced(cx, owner)
    }

    /// Handles `CONTENT`.
    pub(super) fn on_content(&mut self, cx: &mut Context, sender: LifeId, query: ContentQuery) {
        self.contents.on_query(cx, sender, query);
    }

    /// Handles `CONTENT_ROWS`.
    pub(super) fn on_content_rows(&mut self, cx: &mut Context, sender: LifeId, rows: ContentRows) {
        self.contents.on_rows(cx, sender, rows);
    }

    /// Checks soon that a peer holds the same entries of this node as the node itself.
    pub(super) fn check_own_content(&mut self) {
        self.contents.own.begin();
    }

    /// Goes on with that check. Call it about once a second.
    pub(super) fn look_at_own_content(&mut self, cx: &mut Context) {
        self.contents.look_at_own(cx);
    }

    /// Compares contents with a peer.
    pub(super) fn on_content_timeout(&mut self, cx: &mut Context) {
        self.contents.on_timeout(cx);
    }

    /// Requests differing entries again.
    pub(super) fn on_repair_timeout(&mut self, cx: &mut Context) {
        self.contents.on_repair_timeout(cx);
    }

    /// A new `content_interval` is in force.
    pub(super) fn reschedule_contents(&mut self, cx: &mut Context) {
        self.contents.reschedule(cx);
    }

    /// Answers a packet with the rows of the lives that it was about. The sender notes them as
    /// committed, and sends the entries that are still missing here.
    pub(super) fn acknowledge(&mut self, cx: &mut Context, sender: LifeId, mut touched: Touched) {
        let Some(to) = cx.members.claim(sender).map(|c| c.target()) else { return };
        let mut rows = sorted_rows(cx, &mut touched.lives);
        if !cx.members.was_member(sender) {
            // It left before it was known here, and waits for an answer too.
            if !rows.is_empty() {
                cx.answer(to, &Frame::Statement(Statement::of_rows(Purpose::Inform, rows)));
            }
            return;
        }
        self.requests.mark(cx, sender, &mut rows);
        cx.send_rows(to, Purpose::Inform, rows);
        let rows = sorted_rows(cx, &mut touched.rumored);
        cx.send_rows(to, Purpose::Ack, rows);
    }

    /// Checks timers against the queues that they belong to.
    pub(super) fn check_invariants(&self, cx: &Context) -> Result<(), String> {
        use crate::engine::timers::Timer;
        cx.timers.expect(Timer::Gap, self.gaps.next_timeout())?;
        cx.timers.expect(Timer::Repair, self.contents.next_repair())
    }
}

fn sorted_rows(cx: &Context, lives: &mut Vec<LifeId>) -> Vec<DigestRow> {
    lives.sort_unstable();
    lives.dedup();
    cx.members.digest_rows(lives)
}
