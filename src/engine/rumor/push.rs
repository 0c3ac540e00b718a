//! Pushes entries that exceed a datagram to one member: in fragments if they are few, and otherwise
//! on a stream, which has congestion control.

use crate::engine::context::Context;
use crate::engine::link::fragments::Outgoing;
use crate::engine::link::outbox::Target;
use crate::engine::link::pushes::Push;
use crate::engine::members::distance::RTT_UNMEASURED;
use crate::engine::pace::controller::DATAGRAM_BURST_MAX;
use crate::engine::pace::timeouts::Wait;
use crate::engine::rumor::policy::RUMOR_HEAD_BYTES;
use crate::engine::sync::{self, SharedEncoding};
use crate::model::{LifeId, RingRange};
use crate::wire::frame::{Announcement, FRAGMENTED_MAX, FragmentNack, Frame, kind};

/// Maximum size in bytes of a segment that is sent in fragments.
pub(super) const SEGMENT_MAX: usize = FRAGMENTED_MAX - RUMOR_HEAD_BYTES;

/// Bytes of a socket buffer that even the smallest datagram takes, with the kernel's overhead.
const DATAGRAM_COST_MIN: usize = 1 << 10;

/// Maximum bytes of the datagrams of one rumor. They must fit this node's socket buffer.
const BURST_MAX: usize = 512 << 10;

/// Maximum number of streams for one rumor: as many connections as the runtime keeps open.
const STREAMS_MAX: usize = 64;

/// Round trips that a stream may need without congestion, for its handshake and slow start.
pub(super) const STREAM_ROUND_TRIPS: u32 = 5;

/// The sequence numbers (after, to] of an owner, and the size of their entries in bytes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Span {
    pub owner: LifeId,
    pub after: u64,
    pub to: u64,
    pub bytes: usize,
}

/// The number of copies that this node's sockets allow.
pub(super) fn copies_max(bytes: usize) -> usize {
    if bytes <= SEGMENT_MAX { BURST_MAX / bytes.max(1) } else { STREAMS_MAX }
}

/// Whether the push window has any room.
pub(super) fn has_room(cx: &Context) -> bool {
    cx.pushes.has_room() && cx.pace.controller.uplink.available() > 0
}

/// Whether a member acknowledges its pushes in time.
pub(super) fn is_keeping_up(cx: &Context, peer: LifeId) -> bool {
    let wait = cx.timeout(peer, Wait::Hop) + cx.pace.controller.uplink.queue_allowance(cx.now);
    cx.members.get(peer).is_some_and(|member| member.acknowledges())
        && !cx.pushes.is_congested(cx.now, peer, wait)
}

/// Whether a member can receive these entries in fragments now.
pub(super) fn accepts_fragments(cx: &Context, peer: LifeId, span: Span) -> bool {
    let Some(member) = cx.members.get(peer) else { return false };
    // A transfer that is in progress may already have these entries.
    let flight = member.peer.recent().in_flight.get(&span.owner);
    let is_transferring =
        flight.is_some_and(|flight| flight.until > cx.now && flight.to >= span.to);
    let buffered = cx.pushes.buffered(cx.now, peer);
    let fits = span.bytes <= SEGMENT_MAX && buffered + span.bytes <= DATAGRAM_BURST_MAX;
    fits && !is_transferring
}

/// Sends the body of a `RUMOR` in fragments. Returns whether it did.
pub(super) fn send_fragments(cx: &mut Context, to: Target, span: Span, rumor: &[u8]) -> bool {
    let room = cx.outbox.room().min(cx.outbox.room_to(to.nonce));
    let Some(frame) = Outgoing::new(cx.now, kind::RUMOR, rumor, room) else { return false };
    frame.fragments(cx.now, u64::MAX).for_each(|fragment| cx.send(to, &Frame::Fragment(fragment)));
    // Otherwise the last fragment would wait behind the copies for all other members.
    cx.outbox.flush(&mut cx.counters);
    track(cx, to.nonce, span, 1, Some(frame));
    true
}

/// Sends an announcement together with its entries on a stream. Returns whether it did.
pub(super) fn send_stream(
    cx: &mut Context,
    to: Target,
    span: Span,
    news: Announcement,
    encoding: &SharedEncoding,
) -> bool {
    let is_sent = sync::push(cx, to, span.after, news, encoding);
    if is_sent {
        track(cx, to.nonce, span, STREAM_ROUND_TRIPS, None);
    }
    is_sent
}

/// Charges a push to the window.
pub(super) fn track(
    cx: &mut Context,
    peer: LifeId,
    Span { owner, after, to, bytes }: Span,
    round_trips: u32,
    fragments: Option<Outgoing>,
) {
    // The delays of a silent member say nothing about this node's link.
    let is_charged = fragments.is_some() || cx.members.get(peer).is_some_and(|m| m.acknowledges());
    let rtt = cx.members.rtt(peer);
    let push = Push {
        after,
        bytes: if is_charged { bytes } else { 0 },
        buffered: if round_trips == 1 { bytes.max(DATAGRAM_COST_MIN) } else { 0 },
        due: cx.now + rtt.unwrap_or(RTT_UNMEASURED) * round_trips,
        is_timed: is_charged && rtt.is_some(),
        is_retried: false,
        fragments,
    };
    cx.pushes.add(cx.now, &mut cx.pace.controller.uplink, (peer, owner, to), push);
}

/// Tells the members that have emptied a full socket what they have missed meanwhile.
pub(super) fn resume(cx: &mut Context) {
    for (peer, owner) in cx.pushes.take_drained() {
        if let (Some(target), Some(writer)) = (cx.members.target(peer), cx.members.get(owner)) {
            let to = writer.log.held().watermark;
            let news = Announcement { range: RingRange::NONE, owner, to, pushed_after: None };
            cx.send(target, &Frame::Announcement(news));
        }
    }
}

/// Asks a member which fragments of a push it is missing. Returns false if it was sent none.
pub(super) fn poll(cx: &mut Context, to: Target, span: Span) -> bool {
    let push = cx.pushes.to(to.nonce).find(|(owner, to, _)| (*owner, *to) == (span.owner, span.to));
    let poll = push.and_then(|(_, _, push)| Some(push.fragments.as_ref()?.poll(cx.now)));
    poll.map(|poll| cx.send(to, &Frame::Fragment(poll))).is_some()
}

/// Handles `FRAGMENT_NACK`: retransmits the missing fragments, or leaves the entries to sync.
pub(super) fn on_nack(cx: &mut Context, sender: LifeId, nack: FragmentNack) {
    let Some(to) = cx.members.target(sender) else { return };
    let Some(push) = cx.pushes.fragmented(sender, nack.id) else { return };
    push.is_retried = true;
    let Some(mut frame) = push.fragments.take() else { return };
    let Some(missing) = frame.on_nack(nack) else { return };
    let bodies: Vec<_> =
        frame.fragments(cx.now, missing).map(|part| Frame::Fragment(part).encode()).collect();
    push.fragments = Some(frame);
    bodies.iter().for_each(|body| cx.send_encoded(to, kind::FRAGMENT, body));
}
