//! Rumors of the entries of one owner.
//!
//! 1. A hop sends a segment. The receiver acknowledges with a statement of what it holds.
//! 2. A take-over sends announcements. A member that lacks the entries requests them, and passes
//!    the announcement on when it has them. A member that holds them passes it on at once, because
//!    the silent member may have served only part of its range.
//! 3. The later tries only query the silent member.
//!
//! Entries of any size are pushed ([`push`]), unless their [`route`] is an announcement from the
//! beginning.

use std::sync::Arc;

use crate::engine::context::Context;
use crate::engine::link::outbox::Target;
use crate::engine::members::distance::RTT_UNMEASURED;
use crate::engine::pace::controller::{QUEUE_DELAY_MAX, TREE_FANOUT};
use crate::engine::pace::timeouts::{REQUEST_MIN, Wait};
use crate::engine::rumor::hops::{Encoded, Hop, Hops, Payload, Receipt};
use crate::engine::rumor::meters;
use crate::engine::rumor::policy::{BRANCH_TRIES, Kind, RUMOR_HEAD_BYTES};
use crate::engine::rumor::push::{self, Span};
use crate::engine::rumor::route::{self, Route, Stage};
use crate::engine::rumor::tree::{self, Branch, Shape};
use crate::engine::sync::{SharedEncoding, Sync};
use crate::model::{Held, LifeId, RingRange};
use crate::time::Time;
use crate::wire::frame::{Announcement, Frame, Purpose, Rumor, Statement, kind};
use crate::wire::segment;

/// Approximate cost of an announcement in bytes, with the row that answers it.
const ANNOUNCEMENT_BYTES: usize = 120;

/// An encoded segment, and the time that its ages refer to.
type Timed = (Vec<u8>, Time);

/// What the hops of a rumor send.
#[derive(Debug)]
enum Content {
    /// An announcement.
    Nothing,
    /// A segment that fits a datagram.
    Small(Timed),
    /// A larger segment. It is kept only for fragments, because streams read the log.
    Large(Option<Timed>, SharedEncoding),
}

/// Entries of an owner that go down the tree.
#[derive(Debug)]
pub(super) struct News {
    /// A member that holds the last number needs no rumor.
    span: Span,
    content: Content,
}

impl News {
    /// Only announces the entries of an owner up to a number.
    pub(super) fn announced(owner: LifeId, to: u64) -> News {
        News { span: Span { owner, after: to, to, bytes: 0 }, content: Content::Nothing }
    }

    /// Pushes a segment that fits a datagram.
    pub(super) fn small(span: Span, segment: Timed) -> News {
        News { span, content: Content::Small(segment) }
    }

    /// Pushes a larger segment.
    pub(super) fn large(span: Span, segment: Option<Timed>) -> News {
        let segment = segment.filter(|_| span.bytes <= push::SEGMENT_MAX);
        News { span, content: Content::Large(segment, SharedEncoding::default()) }
    }

    /// Forwards a larger segment of another owner.
    fn relayed(cx: &Context, span: Span, segment: Option<Timed>) -> News {
        match route::choose(cx, span, Stage::Relay) {
            Route::Announcement => News::announced(span.owner, span.to),
            _ => News::large(span, segment),
        }
    }

    /// The round trips until its acknowledgement, without congestion.
    pub(super) fn round_trips(&self) -> u32 {
        if self.span.bytes > push::SEGMENT_MAX { push::STREAM_ROUND_TRIPS } else { 1 }
    }

    fn is_large(&self) -> bool {
        matches!(self.content, Content::Large(..))
    }

    fn announcement(&self, range: RingRange) -> Announcement {
        Announcement { range, owner: self.span.owner, to: self.span.to, pushed_after: None }
    }

    fn query(&self, cx: &Context) -> Frame<'static> {
        let rows = cx.members.digest_rows(&[self.span.owner]);
        Frame::Statement(Statement::of_rows(Purpose::Query, rows))
    }

    /// Sends a try of a large segment. Returns false if the peer must pull it.
    fn send_large(&self, cx: &mut Context, to: Target, hop: &Hop) -> bool {
        let Content::Large(segment, encoding) = &self.content else { return false };
        let (span, range) = (self.span, hop.range(cx).unwrap_or(RingRange::NONE));
        if hop.tries > 0 {
            let is_polled = push::poll(cx, to, span);
            if is_polled {
                cx.send(to, &self.query(cx));
            }
            return is_polled;
        }
        match (route::choose(cx, span, Stage::Hop(hop.peer)), segment) {
            (Route::Fragments, Some(segment)) => {
                push::send_fragments(cx, to, span, &rumor(cx, range, segment))
            }
            (Route::Stream, _) => {
                push::send_stream(cx, to, span, self.announcement(range), encoding)
            }
            _ => false,
        }
    }

    /// The fanout of a push.
    fn fanout(&self, cx: &Context, branch: Branch) -> usize {
        let Span { owner, bytes, .. } = self.span;
        // With many writers, every member has work, and a narrow tree shares it best.
        if !cx.pushes.has_room() || cx.pace.load.is_high(cx.now) {
            return TREE_FANOUT;
        }
        let receivers = || tree::receivers(cx, branch).filter(|life| *life != owner);
        let must_pull =
            |peer: &LifeId| route::choose(cx, self.span, Stage::Hop(*peer)) == Route::Announcement;
        if self.is_large() && receivers().filter(must_pull).nth(cx.tuning.uploads).is_some() {
            return TREE_FANOUT; // This node would refuse some of their requests.
        }
        let rtt = cx.members.usual_rtt(cx.me()).unwrap_or(RTT_UNMEASURED);
        let copies_max = push::copies_max(bytes).min(cx.tuning.fanout_max);
        cx.pace.controller.fanout(cx.now, receivers().count(), bytes, rtt, copies_max)
    }
}

/// The body of a `RUMOR`. Its entries have aged while they waited here.
fn rumor(cx: &Context, range: RingRange, (segment, at): &Timed) -> Vec<u8> {
    Rumor::encode(range, &segment::aged(segment, cx.now.millis_since(*at)))
}

/// Notes that other members are about to receive a large value of an owner.
fn note_spreading(cx: &mut Context, owner: LifeId, fanout: usize) {
    if cx.members.contains(owner) {
        let until = cx.now
            + cx.timeout(owner, Wait::Request)
            + cx.pace.controller.uplink.queue_allowance(cx.now);
        cx.pushes.note_spreading(owner, until, fanout);
    }
}

impl Payload for News {
    fn kind(&self) -> Kind {
        Kind::Entries
    }

    fn size(&self) -> usize {
        match self.content {
            Content::Small(_) => self.span.bytes + RUMOR_HEAD_BYTES,
            // The push window limits the bytes of large segments, and hops never repeat them.
            Content::Large(..) | Content::Nothing => ANNOUNCEMENT_BYTES,
        }
    }

    fn encode(&self, cx: &Context, hop: &Hop) -> Encoded {
        let range = hop.range(cx).unwrap_or(RingRange::NONE);
        let frame = match &self.content {
            _ if hop.tries >= BRANCH_TRIES => self.query(cx),
            Content::Small(segment) => return (kind::RUMOR, rumor(cx, range, segment)),
            _ => Frame::Announcement(self.announcement(range)),
        };
        (frame.kind(), frame.encode())
    }

    fn send(&self, cx: &mut Context, to: Target, hop: &Hop) {
        if hop.tries > 0 {
            cx.pushes.note_retry((hop.peer, self.span.owner, self.span.to));
        }
        match &self.content {
            Content::Large(..) if self.send_large(cx, to, hop) => return,
            Content::Small(_) if hop.tries == 0 => push::track(cx, hop.peer, self.span, 1, None),
            _ => {}
        }
        let (kind, body) = self.encode(cx, hop);
        cx.send_encoded(to, kind, &body);
    }

    fn shape(&self, cx: &mut Context, branch: Branch) -> Shape {
        let owner = self.span.owner;
        let fanout = match self.content {
            Content::Nothing => TREE_FANOUT,
            _ => self.fanout(cx, branch),
        };
        if self.is_large() {
            note_spreading(cx, owner, fanout);
        }
        // Entries follow a large value down its tree. If they overtook it, members would see a gap
        // and request a second copy.
        match cx.pushes.spreading(cx.now, owner) {
            Some(ahead) => Shape { fanout: fanout.min(ahead), stable_for: Some(owner) },
            None => Shape { fanout, stable_for: None },
        }
    }

    fn receipt(&self, cx: &mut Context, hop: &Hop) -> Receipt {
        let (now, Span { owner, to, .. }) = (cx.now, self.span);
        if peer_holds(cx, hop.peer, owner, to) {
            if owner == cx.me() {
                cx.pace.note_ack(now, hop.peer, to);
            }
            return Receipt::Acknowledged;
        }
        if is_queued(cx, hop, self.span) {
            return Receipt::Expected(now + cx.timeout(hop.peer, Wait::Hop));
        }
        // Each try may wait in a queue.
        let queued = cx.pace.backlog(now).max(cx.pace.controller.uplink.queue_allowance(now));
        let mut earliest = hop.sent + queued * (hop.tries as u32 + 1);
        if self.is_large() && hop.tries > 0 {
            earliest += QUEUE_DELAY_MAX; // A needless take-over would send the value twice.
        }
        if earliest > now {
            return Receipt::Expected(earliest.min(now + cx.pace.backlog(now).max(REQUEST_MIN)));
        }
        if let Some(peer) = cx.members.get(hop.peer).filter(|m| m.is_present())
            && let Some(flight) = peer.peer.recent().in_flight.get(&owner)
            && flight.until > now
            // Unlike a requested transfer, a push does not show that the peer is alive.
            && (!flight.is_pushed() || self.is_large() && peer.peer.contact().heard > hop.sent)
        {
            // The peer has stated what it lacks, and sync is sending that.
            return Receipt::Expected(flight.until.min(now + REQUEST_MIN));
        }
        // An overloaded node reads too few rumors to notice the load, but its hops fail.
        cx.pace.load.note_strain(now);
        meters::note_load(cx, owner);
        Receipt::Missing
    }

    fn skips(&self, cx: &Context, peer: LifeId) -> bool {
        cx.pushes.is_full(cx.now, peer)
    }

    fn owner(&self) -> Option<LifeId> {
        Some(self.span.owner)
    }

    fn substitute(&self) -> Option<Arc<dyn Payload>> {
        Some(Arc::new(News::announced(self.span.owner, self.span.to)))
    }
}

/// Handles `RUMOR`: applies the entries and passes them on within the range. `is_large`: it has
/// arrived in fragments.
pub(super) fn on_rumor(
    cx: &mut Context,
    hops: &mut Hops,
    sync: &mut Sync,
    sender: LifeId,
    (rumor, is_large): (&Rumor<'_>, bool),
) {
    let (head, range) = (rumor.segment.head, rumor.range);
    if head.owner == cx.me() {
        return;
    }
    let is_news = sync.on_segment(cx, sender, &rumor.segment);
    cx.pushes.note_rumor(head.owner, cx.now + REQUEST_MIN);
    let bytes = rumor.segment.bytes();
    if is_large {
        note_spreading(cx, head.owner, TREE_FANOUT);
    } else if is_news {
        meters::note_load(cx, head.owner);
    }
    sync.note_gap(cx, sender, head.owner, head.from);
    if tree::is_leaf(cx, cx.me(), range) || !is_first(hops, head.owner, head.to, range) {
        return;
    }
    if is_news {
        let span = Span { owner: head.owner, after: head.from, to: head.to, bytes: bytes.len() };
        let segment = (bytes.to_vec(), cx.began);
        let news = if is_large {
            News::relayed(cx, span, Some(segment))
        } else {
            News::small(span, segment)
        };
        hops.spread(cx, Branch::Local(range), Arc::new(news));
    } else if holds(cx, head.owner, head.to) {
        // The entries came on another path, so other members of the range may still lack them.
        announce(cx, hops, (head.owner, head.to), Branch::Local(range));
    }
}

/// Handles `ANNOUNCEMENT`. The caller sends back this node's row of the owner, which
/// acknowledges the entries or requests them.
pub(super) fn on_announcement(
    cx: &mut Context,
    hops: &mut Hops,
    sync: &mut Sync,
    sender: LifeId,
    announcement: Announcement,
) {
    let Announcement { range, owner, to, .. } = announcement;
    if owner == cx.me() {
        return;
    }
    if !cx.members.contains(owner) {
        return cx.request_owner(sender, owner);
    }
    if !is_first(hops, owner, to, range) {
        return;
    }
    if holds(cx, owner, to) {
        announce(cx, hops, (owner, to), Branch::Local(range));
    } else {
        sync.note_announced(cx, sender, announcement);
    }
}

/// Passes on an announcement whose entries have arrived. Entries that were pushed to this node are
/// new, so they are pushed on. Otherwise the range may already have them.
pub(super) fn pass_on(cx: &mut Context, hops: &mut Hops, announcement: Announcement) {
    let Announcement { range, owner, to, pushed_after } = announcement;
    let news = match pushed_after.zip(cx.members.get(owner)) {
        Some((after, member)) => {
            let segment = member
                .log
                .segment_of(owner, to, push::SEGMENT_MAX, cx.now)
                .filter(|_| after + 1 == to);
            let bytes = member.log.missing_bytes(&Held::all_except(after, to), usize::MAX);
            News::relayed(
                cx,
                Span { owner, after, to, bytes },
                segment.map(|bytes| (bytes, cx.now)),
            )
        }
        None => News::announced(owner, to),
    };
    hops.spread(cx, Branch::Local(range), Arc::new(news));
}

/// Notes a rumor. Returns false if it had come before with the same range.
fn is_first(hops: &mut Hops, owner: LifeId, to: u64, range: RingRange) -> bool {
    hops.is_first(Kind::Entries, (owner, to, range.from, range.to))
}

/// Announces to a branch that this node holds a number of an owner.
fn announce(cx: &mut Context, hops: &mut Hops, (owner, to): (LifeId, u64), branch: Branch) {
    hops.spread(cx, branch, Arc::new(News::announced(owner, to)));
}

/// Whether this node holds a number of an owner.
fn holds(cx: &Context, owner: LifeId, to: u64) -> bool {
    cx.members.get(owner).is_some_and(|m| m.log.held().has(to))
}

/// Whether a hop probably waits in the socket of a member that is still reading earlier pushes.
fn is_queued(cx: &Context, hop: &Hop, Span { owner, to, .. }: Span) -> bool {
    cx.members.get(hop.peer).is_some_and(|member| {
        member.peer.contact().heard > hop.sent
            && cx.pushes.has_predecessor((hop.peer, owner, to))
            && member.peer.recent().committed.get(owner).is_some_and(|held| held.end() < to)
    })
}

/// Whether a peer has stated, or was proven, to hold a number of an owner.
fn peer_holds(cx: &Context, peer: LifeId, owner: LifeId, to: u64) -> bool {
    let Some(member) = cx.members.get(peer) else { return false };
    cx.members.get(owner).is_some_and(|o| o.position() <= member.peer.contact().proven)
        || owner == cx.me() && to <= member.peer.contact().held_of_local
        || member.peer.recent().committed.get(owner).is_some_and(|held| held.has(to))
}
