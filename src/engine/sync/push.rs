//! Transfers that a rumor starts without a request. They use the same frames, window and failure
//! handling as requested transfers.

use std::sync::OnceLock;

use crate::engine::context::Context;
use crate::engine::link::outbox::{PreparedFrame, Target};
use crate::engine::log::serve::{Piece, Receiver};
use crate::engine::members::member::{ESTABLISHED_AFTER, Member};
use crate::engine::members::peer::{InFlight, Trigger};
use crate::engine::sync::send::{STREAM_TIMEOUT, Stream, new_flight};
use crate::model::{Held, JoinStage, LifeId};
use crate::time::Time;
use crate::wire::compress::compress_frame;
use crate::wire::frame::{Announcement, Frame, kind};

/// The pieces of one rumor, which are encoded and compressed once for all of its receivers.
#[derive(Debug, Default)]
pub(in crate::engine) struct SharedEncoding(OnceLock<(Layout, Vec<EncodedPiece>)>);

/// All that can make the pieces of a rumor differ between two receivers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Layout {
    now: Time,
    /// The number and the part of a value after which the pieces start.
    after: u64,
    part: (u64, u64),
    /// Size of a piece in bytes.
    room: usize,
}

#[derive(Debug)]
struct EncodedPiece {
    piece: Piece,
    compressed: Option<Vec<u8>>,
}

/// Encodes the entries of `writer` that follow `flight` and are missing in `held`.
fn encode(writer: &Member, held: &Held, mut flight: InFlight, layout: Layout) -> Vec<EncodedPiece> {
    let next = || {
        let InFlight { after, part, .. } = flight;
        let receiver = Receiver { held, reset: None, after, part, cuts: true, is_observer: false };
        let piece = writer.log.piece_for(writer.claim.nonce, receiver, layout.room, layout.now)?;
        flight.add(&piece, layout.now);
        Some(EncodedPiece { compressed: compress_frame(piece.kind, &piece.body), piece })
    };
    std::iter::from_fn(next).collect()
}

/// Whether a peer can take `bytes` of an owner's entries after the number `after` on a stream.
pub(in crate::engine) fn may_push(
    cx: &Context,
    peer: LifeId,
    (owner, after): (LifeId, u64),
    bytes: usize,
) -> bool {
    let (Some(receiver), Some(writer)) = (cx.members.get(peer), cx.members.get(owner)) else {
        return false;
    };
    let recent = receiver.peer.recent();
    // A peer drops the entries of an unknown owner, and those that must wait for a reset.
    let is_old = |member: &Member| cx.now.since(member.claim.since) >= ESTABLISHED_AFTER;
    let accepts = match recent.committed.watermark(owner) {
        Some(watermark) => watermark >= writer.log.floor() && !recent.resets.contains_key(&owner),
        None => receiver.peer.contact().proven > 0 || is_old(receiver) && is_old(writer),
    };
    let flight = recent.in_flight.get(&owner).filter(|flight| flight.until > cx.now);
    let is_next = flight.is_none_or(|flight| match flight.trigger {
        Trigger::Request => !flight.pieces.is_empty() && flight.after == after,
        Trigger::Push => flight.to <= after,
    });
    accepts
        && is_next
        && !flight.is_some_and(|flight| flight.is_past_gap)
        && !recent.committed.get(owner).is_some_and(|held| held.is_full())
        && after >= writer.log.floor()
        && receiver.claim.stage == JoinStage::Synced
        && !cx.outbox.paths.lacks_streams(peer)
        && bytes <= Stream::to(cx, receiver).window
}

/// Sends an announcement, and its entries after the number `after`. Returns whether it did.
pub(in crate::engine) fn push(
    cx: &mut Context,
    to: Target,
    after: u64,
    news: Announcement,
    shared: &SharedEncoding,
) -> bool {
    let (now, peer, owner) = (cx.now, to.nonce, news.owner);
    let (Some(receiver), Some(writer)) = (cx.members.get(peer), cx.members.get(owner)) else {
        return false;
    };
    let room = Stream::to(cx, receiver).message;
    let open = receiver.peer.recent().in_flight.get(&owner).filter(|flight| flight.until > now);
    let mut flight = open.cloned().unwrap_or_else(|| new_flight(cx, peer, owner, now));
    let held = &Held::all_except(after, news.to);
    let layout = Layout { now, after: flight.after.max(after), part: flight.part, room };
    let encode = || encode(writer, held, flight.clone(), layout);
    let (shared_layout, shared_pieces) = shared.0.get_or_init(|| (layout, encode()));
    let pieces = if *shared_layout == layout { shared_pieces } else { &encode() };
    for encoded in pieces {
        let sent = flight.add(&encoded.piece, now);
        flight.pieces.push_back(sent);
    }
    let Some(receiver) = cx.members.get_mut(peer).filter(|_| !pieces.is_empty()) else {
        return false;
    };
    (flight.trigger, flight.until) = (Trigger::Push, now + STREAM_TIMEOUT);
    let begin = Frame::TransferBegin(owner, flight.to);
    receiver.peer.recent_mut().in_flight.insert(owner, flight);
    // The datagram shows early whether the peer is alive. The copy on the stream ensures that a
    // peer that acknowledges the entries also knows the range that it must serve.
    let announcement = Frame::Announcement(Announcement { pushed_after: Some(after), ..news });
    cx.send(to, &announcement);
    cx.send(to, &begin);
    cx.counters.segments_sent += pieces.len() as u64;
    let body = &announcement.encode();
    let mut frames = vec![PreparedFrame { kind: announcement.kind(), body, compressed: None }];
    for EncodedPiece { piece, compressed } in pieces {
        if let Some(body) = &piece.log_end {
            frames.push(PreparedFrame { kind: kind::LOG_END, body, compressed: None });
        }
        let compressed = compressed.as_deref();
        frames.push(PreparedFrame { kind: piece.kind, body: &piece.body, compressed });
        cx.send_prepared(to, &frames);
        frames.clear();
    }
    cx.outbox.paths.watch.on_sent(now, peer);
    true
}

/// Handles a peer's request for member records. It has dropped what was pushed of these owners.
pub(in crate::engine) fn cancel_pushes(cx: &mut Context, peer: LifeId, owners: &[LifeId]) {
    if let Some(recent) = cx.members.get_mut(peer).and_then(|m| m.peer.recent_if_any()) {
        recent.in_flight.retain(|owner, flight| !flight.is_pushed() || !owners.contains(owner));
    }
}
