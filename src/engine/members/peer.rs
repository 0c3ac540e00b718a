//! State of a member as a peer in exchanges.
//!
//! A node knows thousands of members, and exchanges packets with few of them at a time. So the
//! state is allocated on demand, in two parts. [`PeerContact`] stays until the peer was silent for
//! a minute, unless a round trip was measured or an answer is missing. [`PeerRecent`] stays until
//! the peer has sent no statement for ten seconds. Peers repeat forgotten statements.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::num::NonZeroU32;
use std::time::Duration;

use crate::collections::lazy::{Empty, Lazy};
use crate::engine::link::paths::watch::Sent;
use crate::engine::log::serve::Piece;
use crate::engine::members::brake::Brake;
use crate::engine::members::committed::{COMMITTED_MAX, Committed};
use crate::engine::members::oversized::Oversized;
use crate::model::{ClaimRank, Held, LifeId};
use crate::time::Time;
use crate::wire::frame::DigestRow;

/// A request for a comparison that is not answered yet.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Request {
    /// Number of the request.
    pub id: u32,
    /// Time of sending.
    pub sent: Time,
    /// Head of the change log when it was sent. If the peer proves to be equal, it holds everything
    /// up to it.
    pub position: u64,
    /// Digest when it was sent.
    pub digest: u64,
    /// The second request of an exchange, which carries rows.
    pub with_rows: bool,
    /// ID and send time of the oldest request that this one replaces, or else its own. On a long
    /// path, a joining node replaces every request before its answer arrives.
    pub oldest: (u32, Time),
}

/// What has started a transfer, and may extend it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Trigger {
    /// The peer's row.
    #[default]
    Request,
    /// A rumor. The peer may be getting the entries before and after these from other members.
    Push,
}

/// Entries of one owner that are under way to the peer.
#[derive(Clone, Debug)]
pub(crate) struct InFlight {
    pub trigger: Trigger,
    /// The peer is missing entries below those that have arrived. Their repair waits for the end of
    /// this transfer, so nothing may extend it. For example, B streams A's entries 6 and 7 to C,
    /// and receives 5 late. If each new write extended the transfer, C would never get 5.
    pub is_past_gap: bool,
    /// First number.
    pub first: u64,
    /// Last number.
    pub to: u64,
    /// All numbers up to this one are complete. Less than `to` if a part of its value was sent
    /// last.
    pub after: u64,
    /// Number of the last entry that was sent in parts, and the end of the last part.
    pub part: (u64, u64),
    /// Floor that the peer's reset is to reach.
    pub floor: u64,
    /// Floor of the last piece if it belongs to a reset; otherwise 0.
    pub reset_floor: u64,
    /// Time after which they count as lost.
    pub until: Time,
    /// Unacknowledged pieces on a stream.
    pub pieces: VecDeque<Sent>,
    /// Unacknowledged datagrams that a path may drop for their size.
    pub large: Vec<Sent>,
}

impl InFlight {
    pub(crate) fn is_pushed(&self) -> bool {
        self.trigger != Trigger::Request
    }

    /// Notes that a piece is sent.
    pub(crate) fn add(&mut self, piece: &Piece, now: Time) -> Sent {
        if self.to == 0 {
            self.first = piece.first;
        }
        (self.to, self.reset_floor) = (piece.to, piece.reset_floor);
        if piece.part_end > 0 {
            self.part = (piece.to, piece.part_end);
        }
        if piece.is_whole {
            self.after = piece.to;
        }
        let (to, part_end, reset_floor) = (piece.to, piece.part_end, piece.reset_floor);
        // A peer ignores a part, and the numbers before it, if it already has the value.
        let first = if part_end > 0 { to } else { piece.first };
        Sent { first, to, part_end, reset_floor, bytes: piece.body.len(), at: now }
    }
}

impl Sent {
    /// Whether a peer acknowledges the piece with this row. Its last number alone proves nothing,
    /// because that may belong to a hot key that was sent ahead.
    pub(crate) fn has_arrived(&self, row: &DigestRow) -> bool {
        let has_part = self.part_end > 0
            && row.part.is_some_and(|(seq, bytes)| seq == self.to && bytes >= self.part_end);
        has_part || [self.first, self.to].iter().all(|seq| has_passed(row, *seq, self.reset_floor))
    }

    /// Whether a peer will never acknowledge the piece, because it has too many gaps to record
    /// numbers above another gap.
    pub(crate) fn is_unrecordable(&self, row: &DigestRow) -> bool {
        row.held.is_full() && self.reset_floor == 0 && self.first > row.held.end().saturating_add(1)
    }
}

/// Whether a row states that a number has arrived. A reset lists numbers again that the peer holds,
/// so until the peer has begun or ended the reset these prove nothing.
pub(crate) fn has_passed(row: &DigestRow, seq: u64, reset_floor: u64) -> bool {
    match row.reset {
        Some(pos) => pos >= seq,
        None => row.held.watermark >= reset_floor && row.held.has(seq),
    }
}

/// Large datagrams in a row that were not acknowledged.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LargeLost {
    /// Number of times that several were sent together.
    pub rounds: u32,
    /// Number of all of them.
    pub datagrams: usize,
}

/// The part of a value that a peer states to have.
#[derive(Clone, Copy, Debug)]
pub(crate) struct StatedPart {
    /// Number of the entry, and size of the part in bytes.
    pub part: (u64, u64),
    /// When the peer stated it.
    at: Time,
}

/// Within this time, a lower offset is taken for a reordered packet. Packets are rarely later.
/// After it, the peer must have dropped its part, and the transfer goes back.
const OVERTAKEN_WITHIN: Duration = Duration::from_secs(1);

/// A member as a peer.
#[derive(Debug, Default)]
pub(crate) struct Peer {
    contact: Lazy<PeerContact>,
}

/// State of a peer with which this node has exchanged packets.
#[derive(Debug, Default)]
pub(crate) struct PeerContact {
    srtt_us: Option<NonZeroU32>,
    /// Number of requests in a row without an answer.
    pub unanswered: u8,
    /// The last measured round trip was an outlier and was left out of the average.
    outlier: bool,
    /// The peer has not acknowledged a rumor since its last packet.
    pub missed_ack: bool,
    /// Its hosts cannot read all that it holds of this node, so only `READABLE` proves a delivery.
    pub withholds: bool,
    /// The peer holds everything that this node held at this position of the change log.
    pub proven: u64,
    /// For an observer: head of the change log at its last notice.
    pub notified: u64,
    /// Arrival of its last packet.
    pub heard: Time,
    /// The last request to it, while it is not answered.
    pub request: Option<Box<Request>>,
    /// Watermark of this node's own entries at the peer, kept when the rest is forgotten.
    pub held_of_local: u64,
    recent: Lazy<PeerRecent>,
}

impl Empty for PeerContact {
    fn empty() -> &'static PeerContact {
        static EMPTY: PeerContact = PeerContact {
            srtt_us: None,
            unanswered: 0,
            outlier: false,
            missed_ack: false,
            withholds: false,
            proven: 0,
            notified: 0,
            heard: Time::from_micros(0),
            request: None,
            held_of_local: 0,
            recent: Lazy::new(),
        };
        &EMPTY
    }
}

/// State of a peer that exchanges entries with this node at present.
#[derive(Debug, Default)]
pub(crate) struct PeerRecent {
    /// Time of its last statement.
    last: Time,
    /// What it has stated to hold since it was proven equal. Bounded.
    pub committed: Committed,
    /// Ranks of the claims that it has stated to know, for lives that are tracked. Bounded.
    pub claims: BTreeMap<LifeId, ClaimRank>,
    /// Entries under way to it, by owner.
    pub in_flight: BTreeMap<LifeId, InFlight>,
    /// Pieces of datagram transfers that are in flight on the stream.
    pub oversized: Oversized,
    /// Slows down repeats of entries that did not help it.
    pub brake: Brake,
    /// Owners whose entries are sent to it when there is room.
    pub backlog: Vec<LifeId>,
    /// Large datagrams to it that were lost since one arrived.
    pub large_lost: LargeLost,
    /// Bytes on streams that it acknowledged soon after sending. The window grows by them.
    pub acked_fast: usize,
    /// Bytes on streams that arrive there in a second; 0 if none was sent.
    pub rate: usize,
    /// Last time that it acknowledged pieces on a stream.
    pub streamed: Time,
    /// Last progress of an unfinished message from it.
    pub sending: Time,
    /// Position and floor of its resets, by owner.
    pub resets: BTreeMap<LifeId, (u64, u64)>,
    /// Values that it has in part, by owner.
    pub parts: BTreeMap<LifeId, StatedPart>,
    /// Earliest time of the next request for its record.
    pub record_request_after: Time,
    /// Source address of its packets, if that differs from the advertised address.
    pub source: Option<SocketAddr>,
    /// Time of its last answer to a `PING` that was sent to `source`.
    pub source_proven: Time,
    /// Earliest time at which ranges are sent to it again.
    pub ranges_after: Time,
}

impl Empty for PeerRecent {
    fn empty() -> &'static PeerRecent {
        static EMPTY: PeerRecent = PeerRecent {
            last: Time::from_micros(0),
            committed: Committed::empty(),
            claims: BTreeMap::new(),
            in_flight: BTreeMap::new(),
            oversized: Oversized::empty(),
            brake: Brake::empty(),
            backlog: Vec::new(),
            large_lost: LargeLost { rounds: 0, datagrams: 0 },
            acked_fast: 0,
            rate: 0,
            streamed: Time::from_micros(0),
            sending: Time::from_micros(0),
            resets: BTreeMap::new(),
            parts: BTreeMap::new(),
            record_request_after: Time::from_micros(0),
            source: None,
            source_proven: Time::from_micros(0),
            ranges_after: Time::from_micros(0),
        };
        &EMPTY
    }
}

/// Time from a peer's last statement until its statements are forgotten. It outlasts several
/// repeats at the longest timeout. A longer time would keep the offsets of more idle peers.
pub(crate) const RECENT_KEPT: Duration = Duration::from_secs(10);

/// Time from a peer's last packet until its proofs are forgotten. A node that meets one new peer a
/// second keeps this state for 60 members, however large the cluster is.
pub(crate) const CONTACT_KEPT: Duration = Duration::from_secs(60);

/// A round trip is an outlier if it is more than four times the average plus this. In a LAN, one
/// wait for the scheduler exceeds four round trips, and is no outlier.
const OUTLIER_MIN_US: u32 = 10_000;

/// This node's own entries, as peers are pruned.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LocalState {
    /// This node's life.
    pub nonce: LifeId,
    /// Its position in the change log.
    pub position: u64,
    /// Watermark of its entries.
    pub watermark: u64,
}

impl Peer {
    /// State of the contact with it.
    pub(crate) fn contact(&self) -> &PeerContact {
        &self.contact
    }

    /// State of the contact with it, for writing.
    pub(crate) fn contact_mut(&mut self) -> &mut PeerContact {
        self.contact.get_or_alloc()
    }

    /// State of the last ten seconds.
    pub(crate) fn recent(&self) -> &PeerRecent {
        &self.contact.recent
    }

    /// State of the last ten seconds, for writing.
    pub(crate) fn recent_mut(&mut self) -> &mut PeerRecent {
        self.contact.get_or_alloc().recent.get_or_alloc()
    }

    /// State of the last ten seconds, if it is allocated. Enough to remove something from it.
    pub(crate) fn recent_if_any(&mut self) -> Option<&mut PeerRecent> {
        self.contact.get_mut()?.recent.get_mut()
    }

    /// Bytes under way to it on streams.
    pub(crate) fn streaming(&self, now: Time) -> usize {
        let flights = self.recent().in_flight.values().filter(|f| f.until > now);
        flights.flat_map(|f| &f.pieces).map(|piece| piece.bytes).sum()
    }

    /// Removes the last request, if `answered` holds for it.
    pub(crate) fn take_request(
        &mut self,
        answered: impl FnOnce(&Request) -> bool,
    ) -> Option<Box<Request>> {
        self.contact.get_mut()?.request.take_if(|r| answered(r))
    }

    /// Returns once when the oldest replaced request was sent, if it has this ID.
    pub(crate) fn take_replaced(&mut self, id: u32) -> Option<Time> {
        let request = self.contact.get_mut()?.request.as_mut().filter(|r| r.oldest.0 == id)?;
        Some(std::mem::replace(&mut request.oldest, (request.id, request.sent)).1)
    }

    /// Smoothed round-trip time in µs.
    pub(crate) fn srtt_us(&self) -> Option<u32> {
        self.contact.srtt_us.map(NonZeroU32::get)
    }

    /// Forgets statements about single owners, because the peer was proven equal. Keeps those
    /// about the sorted owners in `newer`, which the proof does not cover.
    pub(crate) fn forget_committed(&mut self, newer: &[LifeId]) {
        if let Some(recent) = self.recent_if_any() {
            recent.committed.retain(|owner| newer.binary_search(&owner).is_ok());
            // A push may be newer than the digest that the peer has matched.
            let flights = std::mem::take(&mut recent.in_flight).into_iter();
            recent.in_flight = flights.filter(|(_, flight)| flight.is_pushed()).collect();
            recent.oversized.retain(|owner| newer.binary_search(owner).is_ok());
        }
    }

    /// Forgets what the peer held of this node, `local`.
    pub(crate) fn forget_local(&mut self, local: LifeId) {
        if let Some(contact) = self.contact.get_mut() {
            (contact.proven, contact.held_of_local) = (0, 0);
        }
        if let Some(recent) = self.recent_if_any() {
            recent.committed.retain(|owner| owner != local);
        }
    }

    /// Forgets old state. The watermark of this node's own entries stays, because hosts wait for
    /// that offset.
    pub(crate) fn prune(&mut self, now: Time, local: &LocalState) {
        let Some(contact) = self.contact.get_mut() else { return };
        if let Some(recent) = contact.recent.get_mut() {
            let limited = recent.record_request_after > now || recent.ranges_after > now;
            let is_needed = recent.last + RECENT_KEPT > now || limited;
            if is_needed
                || !recent.backlog.is_empty()
                || recent.in_flight.values().any(|f| f.until > now)
            {
                return;
            }
            if let Some(watermark) = recent.committed.watermark(local.nonce) {
                contact.held_of_local = watermark;
            }
            contact.recent.take();
        }
        if contact.heard + CONTACT_KEPT <= now && contact.request.is_none() {
            if contact.proven >= local.position {
                contact.held_of_local = local.watermark;
            }
            contact.proven = 0;
            let is_measured = contact.srtt_us.is_some() || contact.outlier;
            let is_late = contact.unanswered > 0 || contact.missed_ack;
            if contact.held_of_local == 0 && !is_measured && !is_late {
                self.contact.take();
            }
        }
    }

    /// Watermark of an owner's entries at the peer, as it has stated. `local` is this node.
    pub(crate) fn offset(&self, owner: LifeId, local: LifeId) -> Option<u64> {
        let held = self.contact.held_of_local;
        self.recent().committed.watermark(owner).or((owner == local && held > 0).then_some(held))
    }

    /// Adds a measured round trip to the average (RFC 6298, alpha 1/8). `expected_us` shows
    /// outliers while there is no average.
    pub(crate) fn add_rtt(&mut self, rtt: Duration, expected_us: Option<u32>) {
        let rtt = u32::try_from(rtt.as_micros()).unwrap_or(u32::MAX);
        // One outlier means that a process was paused, not that the path is long. Two in a row mean
        // the latter.
        let limit = |srtt: u32| srtt.saturating_mul(4).saturating_add(OUTLIER_MIN_US);
        let (old, contact) = (self.srtt_us(), self.contact_mut());
        let outlier = old.or(expected_us).is_some_and(|srtt| rtt > limit(srtt));
        if outlier && !std::mem::replace(&mut contact.outlier, true) {
            return;
        }
        contact.outlier = false;
        // A round trip far below the average means that the average began with an outlier.
        let share = |srtt: u32| if rtt < srtt / 4 { 2 } else { 8 };
        let new = old.map_or(rtt, |srtt| srtt - srtt / share(srtt) + rtt / share(srtt));
        contact.srtt_us = NonZeroU32::new(new.max(1));
    }
}

/// How a statement about an owner compares with the peer's last one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Commit {
    /// Nothing new.
    Same,
    /// The peer holds more.
    More,
    /// The peer holds less than it had stated.
    Less,
}

impl PeerRecent {
    /// An owner of which pieces on a stream are not acknowledged.
    pub(crate) fn awaited(&self) -> Option<LifeId> {
        let flight = self.in_flight.iter().find(|(_, flight)| !flight.pieces.is_empty());
        flight.map(|(owner, _)| *owner).or(self.oversized.any_owner())
    }

    /// The first unacknowledged piece of an owner's entries on a stream.
    pub(crate) fn first_streamed(&self, owner: LifeId) -> Option<Sent> {
        let first = self.in_flight.get(&owner).and_then(|flight| flight.pieces.front());
        first.copied().or(self.oversized.first(owner))
    }

    /// Notes what the peer states to hold of an owner.
    pub(crate) fn commit(&mut self, now: Time, owner: LifeId, held: &Held) -> Commit {
        self.last = now;
        let commit = match self.committed.get(owner) {
            Some(known) if known == *held => return Commit::Same,
            Some(known) if !held.covers(&known) => Commit::Less,
            _ => Commit::More,
        };
        self.committed.insert(owner, held);
        commit
    }

    /// Notes which part of an owner's value the peer states to have.
    pub(crate) fn note_part(&mut self, now: Time, owner: LifeId, part: Option<(u64, u64)>) {
        let is_older = |known: &StatedPart| {
            part.unwrap_or_default() < known.part && known.at + OVERTAKEN_WITHIN > now
        };
        if self.parts.get(&owner).is_some_and(is_older) {
            return;
        }
        match part {
            Some(part) => _ = self.parts.insert(owner, StatedPart { part, at: now }),
            None => _ = self.parts.remove(&owner),
        }
    }

    /// Notes that pieces on a stream were acknowledged: their size, and when the first was sent.
    pub(crate) fn note_streamed(&mut self, now: Time, bytes: usize, sent: Time) {
        // Before the last acknowledgement, others were on the way.
        let took = now.since(sent.max(self.streamed)).as_secs_f64();
        self.rate = ((bytes as f64 / took.max(0.001)) as usize).max(1);
        self.streamed = now;
    }

    /// Notes which claim about a life the peer states to know.
    pub(crate) fn note_claim(&mut self, now: Time, life: LifeId, rank: ClaimRank) {
        self.last = now;
        if self.claims.len() >= COMMITTED_MAX && !self.claims.contains_key(&life) {
            self.claims.pop_first();
        }
        self.claims.insert(life, rank);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{MemberStatus, claim_rank};

    fn held(watermark: u64) -> Held {
        Held { watermark, above: vec![] }
    }

    #[test]
    fn first_round_trip_far_above_the_expected_counts_if_repeated() {
        let (mut peer, slow) = (Peer::default(), Duration::from_secs(1));
        peer.add_rtt(slow, Some(1000));
        assert_eq!(peer.srtt_us(), None);
        let local = LocalState { nonce: LifeId(1), position: 4, watermark: 0 };
        peer.prune(Time::from_micros(1 << 50), &local);
        peer.add_rtt(slow, Some(1000));
        assert_eq!(peer.srtt_us(), Some(1_000_000));
    }

    #[test]
    fn commit_follows_the_latest_statement_downwards_too() {
        let mut recent = PeerRecent::default();
        let now = Time::from_micros(1);
        assert_eq!(recent.commit(now, LifeId(1), &held(5)), Commit::More);
        assert_eq!(recent.commit(now, LifeId(1), &held(5)), Commit::Same);
        assert_eq!(recent.commit(now, LifeId(1), &held(3)), Commit::Less);
        assert_eq!(recent.committed.get(LifeId(1)), Some(held(3)));
        for owner in 2..10_000 {
            recent.commit(now, LifeId(owner), &held(1));
        }
        assert_eq!(recent.committed.len(), COMMITTED_MAX);
    }

    #[test]
    fn stated_part_shrinks_only_after_a_while() {
        let (owner, now) = (LifeId(1), Time::from_micros(1 << 50));
        let mut recent = PeerRecent::default();
        let stated = |recent: &PeerRecent| recent.parts.get(&owner).map(|stated| stated.part);
        recent.note_part(now, owner, Some((6, 500)));
        recent.note_part(now, owner, Some((6, 900)));
        for overtaken in [Some((6, 500)), Some((5, 990)), None] {
            recent.note_part(now + OVERTAKEN_WITHIN / 2, owner, overtaken);
            assert_eq!(stated(&recent), Some((6, 900)));
        }
        recent.note_part(now + OVERTAKEN_WITHIN, owner, Some((6, 500)));
        assert_eq!(stated(&recent), Some((6, 500)));
        recent.note_part(now + OVERTAKEN_WITHIN * 2, owner, None);
        assert_eq!(stated(&recent), None);
    }

    #[test]
    fn prune_silent_peer_keeps_its_offset_of_local_entries() {
        let (me, other, start) = (1, 2, Time::from_micros(5));
        let local = LocalState { nonce: LifeId(me), position: 4, watermark: 3 };
        let mut peer = Peer::default();
        peer.recent_mut().commit(start, LifeId(other), &held(7));
        peer.recent_mut().note_claim(start, LifeId(other), claim_rank(1, MemberStatus::Alive));
        peer.prune(start + RECENT_KEPT / 2, &local);
        assert_eq!(peer.recent().committed.get(LifeId(other)), Some(held(7)));
        let later = start + RECENT_KEPT;
        let flight = |until| InFlight {
            trigger: Trigger::Request,
            is_past_gap: false,
            first: 1,
            to: 2,
            after: 2,
            part: (0, 0),
            floor: 0,
            reset_floor: 0,
            until,
            pieces: VecDeque::new(),
            large: Vec::new(),
        };
        peer.recent_mut().in_flight.insert(LifeId(other), flight(later + RECENT_KEPT));
        peer.prune(later, &local);
        assert_eq!(
            peer.recent().committed.get(LifeId(other)),
            Some(held(7)),
            "entries are under way to it"
        );
        assert_eq!(
            (peer.offset(LifeId(other), LifeId(me)), peer.offset(LifeId(me), LifeId(me))),
            (Some(7), None)
        );
        peer.recent_mut().in_flight.insert(LifeId(other), flight(later));
        peer.recent_mut().commit(later, LifeId(me), &held(3));
        peer.prune(later + RECENT_KEPT, &local);
        assert!(!peer.contact.recent.is_allocated());
        assert_eq!(
            (peer.offset(LifeId(other), LifeId(me)), peer.offset(LifeId(me), LifeId(me))),
            (None, Some(3))
        );
        peer.recent_mut().commit(later, LifeId(me), &held(2));
        assert_eq!(
            peer.offset(LifeId(me), LifeId(me)),
            Some(2),
            "its last statement counts, downwards too"
        );
    }

    #[test]
    fn prune_lost_peer_keeps_offset_and_rtt_only() {
        let start = Time::from_micros(1 << 50);
        let local = |watermark| LocalState { nonce: LifeId(1), position: 4, watermark };
        let mut peer = Peer::default();
        peer.contact_mut().heard = start;
        peer.contact_mut().proven = 4;
        peer.prune(start + CONTACT_KEPT / 2, &local(0));
        assert_eq!(peer.contact().proven, 4);
        peer.prune(start + CONTACT_KEPT, &local(0));
        assert!(!peer.contact.is_allocated(), "this node has no entries");
        peer.add_rtt(Duration::from_millis(3), None);
        peer.prune(start + CONTACT_KEPT, &local(0));
        assert_eq!(peer.srtt_us(), Some(3000));
        peer.contact_mut().heard = start;
        peer.contact_mut().proven = 4;
        peer.prune(start + CONTACT_KEPT, &local(9));
        assert_eq!((peer.contact().proven, peer.offset(LifeId(1), LifeId(1))), (0, Some(9)));
    }
}
