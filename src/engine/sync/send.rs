//! Sends entries to a peer that lacks them: few as datagrams, many on a stream. If streams to a
//! peer fail, all entries that fit go as datagrams, as many at a time as it acknowledges together.

use std::collections::VecDeque;
use std::hash::BuildHasher;
use std::time::Duration;

use crate::collections::hash::{HashMap, HashState};
use crate::engine::context::Context;
use crate::engine::effects::Effect;
use crate::engine::link::outbox::Target;
use crate::engine::link::paths::smaller;
use crate::engine::log::Log;
use crate::engine::log::serve::{Piece, Receiver};
use crate::engine::members::distance::RTT_UNMEASURED;
use crate::engine::members::member::Member;
use crate::engine::members::peer::{InFlight, LargeLost, PeerRecent};
use crate::engine::pace::controller::QUEUE_DELAY_MAX;
use crate::engine::pace::timeouts::{REQUEST_MIN, Wait};
use crate::engine::sync::passes::Passes;
use crate::model::{Held, LifeId};
use crate::time::Time;
use crate::wire::frame::{Frame, kind};
use crate::wire::segment::SEGMENT_MAX;

/// Maximum bytes sent to one peer at once as datagrams. They have no congestion control, so it is
/// about the initial window of TCP (RFC 6928). More entries go on a stream.
const DATAGRAM_BYTES_MAX: usize = 16 * 1024;

/// Number of rounds in a row without any large datagram arriving, before their size may be the
/// cause. One short outage can take a round and its repeat.
const LOST_ROUNDS: u32 = 3;

/// Minimum number of datagrams in these rounds. Even 50 % loss takes so many in a row only once in
/// 256 times.
const LOST_DATAGRAMS: usize = 8;

/// Maximum size of a stream message in bytes. Larger values are sent in parts. It trades the cost
/// of each message and its acknowledgement against the time for which applying one delays probes.
pub(super) const MESSAGE_MAX: usize = 256 * 1024;

/// Minimum of that size on slow paths, where a message has as many bytes as arrive in a second.
/// Fewer bytes would go as datagrams.
const MESSAGE_MIN: usize = DATAGRAM_BYTES_MAX;

/// Maximum size in bytes of a message that belongs to a reset. The next one follows only on its
/// acknowledgement, so it is as large as a segment can be.
const RESET_MESSAGE_MAX: usize = SEGMENT_MAX;

/// Maximum number of unacknowledged bytes on streams to one peer. It fills 1 Gbit/s up to a round
/// trip of 33 ms, and bounds the memory of each upload.
pub(super) const WINDOW_MAX: usize = 4 << 20;

/// Window of a peer that has not acknowledged anything quickly: one message travels while the peer
/// applies another. On a slow path, more would be wasted if another member sends them too.
const WINDOW_MIN: usize = 2 * MESSAGE_MAX;

/// Maximum time of an acknowledgement that lets the window grow. It exceeds a round trip between
/// continents, so a slower piece has waited behind others.
pub(super) const ACKED_FAST_MAX: Duration = Duration::from_millis(500);

/// Maximum number of owners that wait for room, for each peer. Each acknowledgement sorts them, so
/// it trades that time against requests: others are served at the next one.
const BACKLOG_MAX: usize = 1024;

/// Time without an acknowledgement after which pieces on a stream count as lost. It equals the time
/// without progress after which the runtime closes a connection.
pub(super) const STREAM_TIMEOUT: Duration = Duration::from_secs(5);

/// Values up to this size are read even if `max_value_size` is smaller, and kept as stubs. A
/// message that is not read would be sent again and again, and its other entries would never
/// arrive. With the rest of a segment, it makes a message of 64 MiB.
const READABLE_MIN: usize = (64 << 20) - SEGMENT_MAX;

/// The largest value in a message that a member with this `max_value_size` reads.
pub fn largest_read(max_value_size: usize) -> usize {
    max_value_size.max(READABLE_MIN)
}

/// Peers that are served on streams.
#[derive(Debug, Default)]
pub(super) struct Uploads {
    /// By peer, with the time until which it counts as served.
    peers: HashMap<LifeId, Time>,
    /// Last time that this node turned to another member in place of a busy one.
    redirected: Time,
    /// Observers that were refused, in order. They cannot turn to another member.
    refused: VecDeque<LifeId>,
    pub passes: Passes,
}

/// An owner, and the copy of its log that is sent before the log itself.
type Source<'a> = (LifeId, Option<&'a Log>);

/// The stream to one peer.
pub(super) struct Stream {
    to: Target,
    /// Bytes that may still be sent.
    pub window: usize,
    /// Size of a message.
    pub message: usize,
    /// Frames gathered for the next message, and their size.
    frames: Vec<(u8, Vec<u8>)>,
    bytes: usize,
}

impl Stream {
    /// An empty message to a member, with what is left of that member's window.
    pub(super) fn to(cx: &Context, member: &Member) -> Stream {
        let recent = member.peer.recent();
        let window = WINDOW_MAX.min(WINDOW_MIN + recent.acked_fast);
        let window = window.saturating_sub(member.peer.streaming(cx.now));
        let message = match recent.rate {
            0 => MESSAGE_MAX,
            rate => rate.clamp(MESSAGE_MIN, MESSAGE_MAX),
        };
        Stream { to: member.claim.target(), window, message, frames: Vec::new(), bytes: 0 }
    }

    fn add(&mut self, cx: &mut Context, piece: Piece) {
        self.window = self.window.saturating_sub(piece.body.len());
        self.bytes += piece.body.len();
        self.frames.extend(piece.log_end.map(|body| (kind::LOG_END, body)));
        self.frames.push((piece.kind, piece.body));
        if self.bytes >= self.message / 2 || self.frames.len() >= cx.settings.gossip_max_send {
            self.flush(cx);
        }
    }

    fn flush(&mut self, cx: &mut Context) {
        if !self.frames.is_empty() {
            cx.send_message(self.to, &self.frames);
            self.frames.clear();
            self.bytes = 0;
        }
    }
}

impl Uploads {
    /// Whether this node may turn to another member now, because a peer is busy.
    pub(super) fn may_redirect(&mut self, now: Time) -> bool {
        let is_allowed = self.redirected + REQUEST_MIN <= now;
        if is_allowed {
            self.redirected = now;
        }
        is_allowed
    }

    /// Sends a peer the entries that it lacks, also those of owners in its backlog. Small logs go
    /// first.
    pub(super) fn send_missing(&mut self, cx: &mut Context, peer: LifeId, owners: Vec<LifeId>) {
        poll_overdue(cx, peer, &owners);
        let mut sized = missing(cx, peer, owners);
        // An owner whose entries never end would take the whole window each time.
        sized.sort_by_key(|(_, owner)| self.passes.began(peer, *owner));
        self.hand_on_place(cx, peer);
        let Some(partner) = cx.members.get(peer).filter(|_| !sized.is_empty()) else { return };
        let to = partner.claim.target();
        let lacks_streams = cx.outbox.paths.lacks_streams(peer);
        let mut datagram_bytes = 0;
        let mut stream = Stream::to(cx, partner);
        let mut waiting = Vec::new();
        for (size, owner) in sized {
            let flight = cx.members.get(peer).and_then(|p| p.peer.recent().in_flight.get(&owner));
            let is_streaming = flight.is_some_and(|f| f.until > cx.now);
            if !is_streaming && datagram_bytes + size <= DATAGRAM_BYTES_MAX {
                self.passes.end(peer, owner);
                datagram_bytes += send_datagrams(cx, (owner, None), to, 2 * DATAGRAM_BYTES_MAX);
            } else if lacks_streams {
                let room = DATAGRAM_BYTES_MAX.saturating_sub(datagram_bytes);
                let source = self.source(cx, peer, owner);
                let sent = send_datagrams(cx, source, to, room);
                datagram_bytes += sent;
                if sent > 0 {
                    cx.send(to, &Frame::TransferBegin(owner, 0));
                }
                if sent > 0 || room == 0 {
                    waiting.push(owner);
                }
            } else if stream.window == 0 || !self.may_serve(cx, peer) {
                waiting.push(owner);
            } else {
                let source = self.source(cx, peer, owner);
                if send_stream(cx, peer, source, &mut stream) {
                    waiting.push(owner);
                }
            }
        }
        stream.flush(cx);
        if waiting.is_empty() {
            return;
        }
        if !lacks_streams && !self.may_serve(cx, peer) {
            redirect(cx, peer, to, &waiting);
        } else if let Some(partner) = cx.members.get_mut(peer) {
            waiting.truncate(BACKLOG_MAX);
            partner.peer.recent_mut().backlog = waiting;
        }
    }

    /// Gives the place of a peer that never catches up to an observer that waits for one.
    fn hand_on_place(&mut self, cx: &Context, peer: LifeId) {
        if self.refused.is_empty() || !self.peers.contains_key(&peer) || !self.passes.end_turn(peer)
        {
            return;
        }
        self.refused.retain(|observer| !cx.members.role_of(*observer).has_priority());
        if let Some(observer) = self.refused.pop_front() {
            self.peers.remove(&peer);
            self.peers.insert(observer, cx.now + STREAM_TIMEOUT);
        }
    }

    /// Continues the passes of a long transfer, and returns what it sends next.
    fn source(&mut self, cx: &Context, peer: LifeId, owner: LifeId) -> Source<'_> {
        self.passes.advance(cx, (peer, owner), cx.now + STREAM_TIMEOUT);
        (owner, self.passes.copy(peer, owner))
    }

    /// Whether the peer is served on a stream, or may be from now on.
    fn may_serve(&mut self, cx: &Context, peer: LifeId) -> bool {
        let is_busy =
            |peer: &LifeId| cx.members.get(*peer).is_some_and(|m| m.peer.streaming(cx.now) > 0);
        self.peers.retain(|peer, until| *until > cx.now || is_busy(peer));
        // Half of the places are for members alone.
        let has_priority = cx.members.role_of(peer).has_priority();
        let max = if has_priority { cx.tuning.uploads } else { cx.tuning.uploads / 2 };
        let may_serve = self.peers.contains_key(&peer) || self.peers.len() < max;
        if may_serve {
            // A peer counts as served even before its first bytes are under way.
            self.peers.insert(peer, cx.now);
            self.refused.retain(|observer| *observer != peer);
        } else if !has_priority && !self.refused.contains(&peer) {
            self.refused.retain(|observer| !cx.members.role_of(*observer).has_priority());
            self.refused.push_back(peer);
        }
        may_serve
    }
}

/// Bytes that the peer lacks of each owner, ascending. Leaves out owners whose datagrams are under
/// way, or were sent in vain a moment ago.
fn missing(cx: &mut Context, peer: LifeId, mut owners: Vec<LifeId>) -> Vec<(usize, LifeId)> {
    if !cx.outbox.paths.lacks_streams(peer) {
        owners.retain(|owner| !is_queued(cx, peer, *owner));
    }
    if let Some(recent) = cx.members.get_mut(peer).and_then(|p| p.peer.recent_if_any()) {
        owners.append(&mut recent.backlog);
    }
    owners.sort_unstable();
    owners.dedup();
    let Some(partner) = cx.members.get(peer) else { return Vec::new() };
    let recent = partner.peer.recent();
    // A stream continues after the entries under way. Datagrams must be acknowledged first.
    let may_go = |owner: &LifeId| {
        *owner != peer
            && match recent.in_flight.get(owner).filter(|f| f.until > cx.now) {
                Some(flight) => {
                    !flight.pieces.is_empty() && !flight.is_pushed() && !flight.is_past_gap
                }
                None => recent.brake.allows(cx.now, *owner, || need(cx, recent, *owner)),
            }
    };
    let size = |owner: LifeId| {
        let theirs = expected(cx, peer, owner)?;
        let log = &cx.members.get(owner)?.log;
        let is_repair = owner == cx.me() && recent.resets.contains_key(&owner);
        let size = if is_repair {
            log.size().1
        } else {
            log.missing_bytes(&theirs, 2 * DATAGRAM_BYTES_MAX)
        };
        Some((size, owner))
    };
    let mut sized: Vec<_> = owners.into_iter().filter(may_go).filter_map(size).collect();
    sized.sort_unstable();
    sized
}

/// Whether an owner's entries wait in the queue of a slow stream. Only an unfinished transfer (the
/// backlog) may add to it. New writes stay in the log, where newer versions can still replace them.
fn is_queued(cx: &Context, peer: LifeId, owner: LifeId) -> bool {
    let flight = cx.members.get(peer).and_then(|m| m.peer.recent().in_flight.get(&owner));
    let oldest = flight.filter(|flight| flight.until > cx.now).and_then(|f| f.pieces.front());
    oldest.is_some_and(|piece| {
        piece.at + cx.members.rtt(peer).unwrap_or(RTT_UNMEASURED) + QUEUE_DELAY_MAX <= cx.now
    })
}

/// What a peer will hold of an owner once the fragments in flight have arrived.
fn expected(cx: &Context, peer: LifeId, owner: LifeId) -> Option<Held> {
    let mut held = cx.members.get(peer)?.peer.recent().committed.get(owner)?;
    if held.watermark >= cx.members.get(owner)?.log.floor() {
        let pushes =
            cx.pushes.to(peer).filter(|(of, _, push)| *of == owner && push.fragments.is_some());
        pushes.for_each(|(_, to, push)| _ = held.add(push.after, to));
    }
    Some(held)
}

/// Asks a peer about overdue fragments of owners whose entries it has requested. Otherwise lost
/// fragments would block the repair after their rumor has given up.
fn poll_overdue(cx: &mut Context, peer: LifeId, owners: &[LifeId]) {
    let overdue = cx
        .pushes
        .to(peer)
        .filter(|(owner, _, push)| owners.contains(owner) && push.due + REQUEST_MIN <= cx.now);
    let polls: Vec<_> =
        overdue.filter_map(|(_, _, push)| Some(push.fragments.as_ref()?.poll(cx.now))).collect();
    if let Some(to) = cx.members.target(peer) {
        polls.into_iter().for_each(|poll| cx.send(to, &Frame::Fragment(poll)));
    }
}

/// Hash of what a peer lacks of an owner. Entries that leave it the same were sent in vain.
fn need(cx: &Context, recent: &PeerRecent, owner: LifeId) -> u64 {
    let log = cx.members.get(owner).map(|member| (member.log.held(), member.log.floor()));
    let part = recent.parts.get(&owner).map(|stated| stated.part);
    HashState.hash_one((recent.committed.get(owner), recent.resets.get(&owner), part, log))
}

/// Notes that a transfer of an owner's entries to the peer begins.
fn note_begin(cx: &mut Context, peer: LifeId, owner: LifeId) {
    let ack_timeout = cx.timeout(peer, Wait::Answer);
    let Some(recent) = cx.members.get(peer).map(|partner| partner.peer.recent()) else { return };
    let need = need(cx, recent, owner);
    let now = cx.now;
    if let Some(partner) = cx.members.get_mut(peer) {
        partner.peer.recent_mut().brake.note(now, owner, need, ack_timeout);
    }
}

/// Sends about `bytes_max` of an owner's entries as datagrams. Returns their size.
///
/// An entry that fits no datagram goes on the stream. It is skipped while an earlier round still
/// has entries there, so that repeats and newer versions do not pile up on a slow link.
fn send_datagrams(cx: &mut Context, source: Source<'_>, to: Target, bytes_max: usize) -> usize {
    let (peer, owner) = (to.nonce, source.0);
    note_lost(cx, peer, owner);
    let until = cx.now + cx.timeout(peer, Wait::Answer);
    let mut flight = new_flight(cx, peer, owner, until);
    let limit = cx.outbox.limit_to(peer);
    // On a path of a medium size, those of up to half the limit may arrive.
    let large = smaller(limit).max(limit / 2);
    let Some(log) = cx.members.get(owner).map(|member| &member.log) else { return 0 };
    let room = log.room_beside_log_end(cx.outbox.room_to(peer));
    // A frame that fits no datagram would go on a stream.
    let cuts = cx.outbox.paths.lacks_streams(peer);
    let (mut bytes, mut skipped) = (0, 0);
    let (mut oversized, mut has_datagram) = (Vec::new(), false);
    while bytes + skipped < bytes_max {
        let Some(piece) = next_piece(cx, peer, source, &flight, (room, cuts)) else { break };
        let Some(recent) = cx.members.get(peer).map(|p| p.peer.recent()) else { break };
        let is_oversized = piece.body.len() > room && !cuts;
        let is_reset = piece.reset_floor > 0 || recent.resets.contains_key(&owner);
        // A datagram must not cover the numbers on the stream. If their entries were overwritten,
        // the peer would acknowledge them early, and discard the values when they arrive.
        if let Some(end) = recent.oversized.end(cx.now, owner, piece.reset_floor)
            && !cuts
            && (is_oversized || piece.first <= end)
        {
            if is_reset {
                break; // Its pieces must arrive in order.
            }
            flight.after = if piece.first <= end { end } else { piece.to };
            skipped += piece.body.len();
            continue;
        }
        let sent = flight.add(&piece, cx.now);
        has_datagram |= !is_oversized;
        if is_oversized {
            // A reset needs a piece again if it overtakes a datagram, or if that datagram is lost.
            if !(is_reset && has_datagram) {
                oversized.push(sent);
            }
            cx.outbox.paths.watch.on_sent(cx.now, peer);
        } else if sent.bytes > large {
            flight.large.push(sent);
        }
        bytes += sent.bytes;
        cx.counters.segments_sent += 1;
        let log_end = piece.log_end.as_deref().map(|body| (kind::LOG_END, body));
        cx.send_after(to, log_end, (piece.kind, &piece.body));
        // Datagrams overtake each other. A receiver collects the parts of one value at a time.
        if sent.part_end > 0 && piece.is_whole {
            break;
        }
    }
    if flight.to > 0
        && let Some(partner) = cx.members.get_mut(peer)
    {
        let recent = partner.peer.recent_mut();
        if cuts || !oversized.is_empty() {
            recent.oversized.set(owner, oversized, cx.now + STREAM_TIMEOUT);
        }
        recent.in_flight.insert(owner, flight);
        note_begin(cx, peer, owner);
    }
    bytes
}

/// Limits the deadlines of unacknowledged datagrams to the current timeouts.
pub(super) fn shorten_deadlines(cx: &mut Context) {
    let receivers = cx.members.iter().filter(|(_, m)| !m.peer.recent().in_flight.is_empty());
    for peer in receivers.map(|(peer, _)| peer).collect::<Vec<_>>() {
        let until = cx.now + cx.timeout(peer, Wait::Answer);
        let Some(member) = cx.members.get_mut(peer) else { continue };
        let flights = member.peer.recent_mut().in_flight.values_mut();
        for flight in flights.filter(|flight| flight.pieces.is_empty()) {
            flight.until = flight.until.min(until);
        }
    }
}

/// Notes the large datagrams with an owner's entries that a peer has not acknowledged in time. If
/// none of many has arrived, their size may be the cause.
fn note_lost(cx: &mut Context, peer: LifeId, owner: LifeId) {
    let Some(recent) = cx.members.get_mut(peer).and_then(|p| p.peer.recent_if_any()) else {
        return;
    };
    let Some(flight) = recent.in_flight.remove(&owner).filter(|f| !f.large.is_empty()) else {
        return;
    };
    recent.large_lost.rounds += 1;
    // Parts are acknowledged cumulatively: if part 1 of 7 is lost, the other six may have arrived.
    let parts = flight.large.iter().filter(|sent| sent.part_end > 0).count();
    recent.large_lost.datagrams += flight.large.len() - parts.saturating_sub(1);
    let LargeLost { rounds, datagrams } = recent.large_lost;
    if rounds >= LOST_ROUNDS && datagrams >= LOST_DATAGRAMS {
        recent.large_lost = LargeLost::default();
        cx.effects.push(Effect::DatagramsLost(peer));
    }
}

/// Starts or continues a transfer on a stream. Returns whether more is to follow.
fn send_stream(cx: &mut Context, peer: LifeId, source: Source<'_>, stream: &mut Stream) -> bool {
    let (now, owner) = (cx.now, source.0);
    let new = new_flight(cx, peer, owner, now);
    let Some(recent) = cx.members.get_mut(peer).map(|p| p.peer.recent_mut()) else { return false };
    let mut flight = recent.in_flight.remove(&owner).filter(|f| f.until > now).unwrap_or(new);
    let is_repair = owner == cx.members.me
        && cx.members.get(peer).is_some_and(|p| p.peer.recent().resets.contains_key(&owner));
    let held =
        cx.members.get(peer).and_then(|p| p.peer.recent().committed.watermark(owner)).unwrap_or(0);
    let is_reset = is_repair || held < cx.members.get(owner).map_or(0, |member| member.log.floor());
    let is_fast = stream.message == MESSAGE_MAX;
    let room = if is_reset && is_fast { RESET_MESSAGE_MAX } else { stream.message };
    let is_new = flight.to == 0;
    let (mut has_sent, mut has_more) = (false, false);
    // The pieces of a reset must arrive in order, so they go one at a time.
    while !is_reset || flight.pieces.is_empty() {
        if stream.window == 0 {
            has_more = true;
            break;
        }
        let Some(piece) = next_piece(cx, peer, source, &flight, (room, true)) else { break };
        let sent = flight.add(&piece, now);
        flight.until = now + STREAM_TIMEOUT;
        flight.pieces.push_back(sent);
        has_sent = true;
        cx.counters.segments_sent += 1;
        stream.add(cx, piece);
    }
    let end = flight.to;
    if end > 0
        && let Some(partner) = cx.members.get_mut(peer)
    {
        partner.peer.recent_mut().in_flight.insert(owner, flight);
        if has_sent {
            cx.outbox.paths.watch.on_sent(now, peer);
            cx.send(stream.to, &Frame::TransferBegin(owner, end));
            if is_new {
                note_begin(cx, peer, owner);
            }
        }
    }
    has_more
}

pub(super) fn new_flight(cx: &Context, peer: LifeId, owner: LifeId, until: Time) -> InFlight {
    let stated = cx
        .members
        .get(peer)
        .and_then(|m| m.peer.recent().resets.get(&owner))
        .map(|(_, floor)| *floor);
    let floor = stated.or_else(|| cx.members.get(owner).map(|m| m.log.floor())).unwrap_or(0);
    let (pieces, large, trigger) = Default::default();
    let (first, to, after, part, reset_floor) = Default::default();
    InFlight {
        trigger,
        is_past_gap: false,
        first,
        to,
        after,
        part,
        floor,
        reset_floor,
        until,
        pieces,
        large,
    }
}

/// The next entries for the peer after those under way, in about `room` bytes. `cuts`: larger
/// values are sent in parts.
fn next_piece(
    cx: &Context,
    peer: LifeId,
    (owner, copy): Source<'_>,
    flight: &InFlight,
    (room, cuts): (usize, bool),
) -> Option<Piece> {
    let recent = cx.members.get(peer)?.peer.recent();
    let theirs = expected(cx, peer, owner)?;
    let log = &cx.members.get(owner)?.log;
    let (reset, floor) =
        recent.resets.get(&owner).map_or((None, 0), |(pos, floor)| (Some(*pos), *floor));
    if theirs.watermark < floor && !log.can_reset(floor) {
        return None; // The peer accepts only a reset up to its floor.
    }
    // A peer that resets though it is not behind the floor repairs its entries. Only their owner
    // may serve that.
    let may_reset = owner == cx.me() || theirs.watermark < log.floor();
    let reset = reset.filter(|_| may_reset);
    let stated = recent.parts.get(&owner).map_or((0, 0), |stated| stated.part);
    // The peer does not know yet what is under way.
    let is_stated = flight.part.0 == 0 || flight.part.0 == stated.0;
    let part = if is_stated { flight.part.max(stated) } else { flight.part };
    let is_observer = !cx.members.role_of(peer).keeps_refusals();
    let receiver = Receiver { held: &theirs, reset, after: flight.after, part, cuts, is_observer };
    let next = |log: &Log| log.piece_for(owner, receiver, room, cx.now);
    copy.filter(|copy| log.may_serve_from(copy, theirs.watermark))
        .and_then(next)
        .or_else(|| next(log))
}

/// Sends `BUSY` to a peer, with another member that holds the owners' entries if one is known.
fn redirect(cx: &mut Context, peer: LifeId, to: Target, owners: &[LifeId]) {
    cx.counters.uploads_refused += 1;
    let newest =
        owners.iter().filter_map(|o| cx.members.get(*o)).map(|m| m.position()).max().unwrap_or(0);
    let holds = |m: &Member| m.peer.contact().proven >= newest && m.claim.nonce != peer;
    let others = cx.members.pick_peers(&mut cx.rng, 2, holds);
    let other = others.into_iter().find(|life| *life != peer).unwrap_or_default();
    cx.send(to, &Frame::Busy(other));
}
