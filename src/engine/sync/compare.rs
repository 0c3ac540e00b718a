//! Compares a statement with the members and entries that this node knows.

use std::cmp::Ordering;
use std::time::Duration;

use crate::collections::hash::HashSet;
use crate::engine::address::unproven::Stage;
use crate::engine::context::Context;
use crate::engine::effects::Effect;
use crate::engine::link::paths::watch::Sent;
use crate::engine::members::peer::{Commit, LargeLost, PeerRecent, has_passed};
use crate::engine::members::role::Relation;
use crate::engine::membership::changes;
use crate::engine::membership::{follow, orphans, pieces, refute};
use crate::engine::pace::repeat_guard::RepeatKey;
use crate::engine::sync::send::{ACKED_FAST_MAX, STREAM_TIMEOUT, WINDOW_MAX};
use crate::engine::sync::stalls;
use crate::model::{Held, LifeId, MemberStatus, claim_rank};
use crate::time::Time;
use crate::wire::frame::DigestRow;

/// Actions that follow from a statement.
#[derive(Debug)]
pub(super) struct Plan {
    /// What the peer is to this node.
    relation: Relation,
    /// Owners whose entries the peer lacks.
    pub send: Vec<LifeId>,
    /// Owners whose entries this node lacks.
    pub request: Vec<LifeId>,
    /// Lives whose latest record the peer lacks.
    pub send_records: Vec<LifeId>,
    /// Lives whose latest record this node lacks.
    pub request_records: Vec<LifeId>,
}

impl Plan {
    /// No action yet.
    pub(super) fn new(relation: Relation) -> Plan {
        let [send, request, send_records, request_records] = Default::default();
        Plan { relation, send, request, send_records, request_records }
    }

    /// Whether both sides know and hold the same.
    pub(super) fn is_empty(&self) -> bool {
        self.send.is_empty()
            && self.request.is_empty()
            && self.send_records.is_empty()
            && self.request_records.is_empty()
    }

    /// Leaves out what observers do not take part in: only members send entries and records.
    /// Returns the members that the server of this observer does not know.
    pub(super) fn restrict(&mut self) -> Vec<LifeId> {
        match self.relation {
            Relation::Observer => {
                self.request.clear();
                self.request_records.clear();
                Vec::new()
            }
            Relation::Server => {
                self.send.clear();
                std::mem::take(&mut self.send_records)
            }
            _ => Vec::new(),
        }
    }

    /// Compares one row of `sender`, and notes what it states to hold.
    pub(super) fn compare(&mut self, cx: &mut Context, sender: LifeId, row: &DigestRow) {
        if self.relation != Relation::Observer {
            note_owner_state(cx, sender, row);
        }
        if !cx.members.contains(row.nonce) {
            self.compare_unknown(cx, sender, row);
            if cx.members.get(row.nonce).is_some_and(|m| orphans::is_shared(cx, &m.claim)) {
                self.compare_entries(cx, row);
                commit(cx, (sender, self.relation), row);
            }
            return;
        }
        let Some(member) = cx.members.get(row.nonce) else { return };
        let rank = claim_rank(row.incarnation, row.status).cmp(&member.claim.rank());
        match rank {
            // An observer never contradicts its server.
            Ordering::Less if self.relation == Relation::Server => {
                if may_request_record(cx, sender, row) {
                    self.request_records.push(row.nonce);
                }
            }
            Ordering::Less => self.send_records.push(row.nonce),
            Ordering::Equal => follow::agree(cx, row.nonce),
            Ordering::Greater => {}
        }
        let Some(member) = cx.members.get(row.nonce) else { return };
        if orphans::is_shared(cx, &member.claim) {
            self.compare_entries(cx, row);
        }
        if row.nonce == cx.me() && refute::is_beyond_refuting(cx, row.incarnation) {
            self.send_records.push(row.nonce);
        }
        if rank == Ordering::Greater && row.nonce != cx.me() && may_request_record(cx, sender, row)
        {
            self.request_records.push(row.nonce);
        }
        commit(cx, (sender, self.relation), row);
    }

    fn compare_unknown(&mut self, cx: &mut Context, sender: LifeId, row: &DigestRow) {
        let rank = claim_rank(row.incarnation, row.status);
        match cx.members.departed.get(row.nonce).map(|d| d.claim.rank()) {
            Some(known) if known > rank && self.relation != Relation::Server => {
                self.send_records.push(row.nonce);
            }
            Some(known) if known == rank => {}
            None if !row.status.is_present() => {}
            _ if cx.addresses.unproven.is_in(row.nonce, Stage::Candidate) => {}
            _ if may_request_record(cx, sender, row) => self.request_records.push(row.nonce),
            _ => {}
        }
    }

    fn compare_entries(&mut self, cx: &Context, row: &DigestRow) {
        let Some(member) = cx.members.get(row.nonce) else { return };
        let (held, floor) = (member.log.held(), member.log.floor());
        // A peer behind the floor accepts only a reset, and only from a member that is complete up
        // to the highest floor that the peer knows. It would drop other segments, and request them
        // again at once.
        let is_behind = row.held.watermark < floor.max(row.floor);
        // A peer that found differing entries fetches all entries again from their owner.
        let is_repair = row.nonce == cx.me() && row.reset.is_some();
        let is_useful = if is_behind {
            member.log.can_reset(row.floor)
        } else {
            is_repair || !row.held.covers(held)
        };
        if !row.asked && is_useful {
            self.send.push(row.nonce);
        }
        // A peer that is behind the floor itself cannot serve a reset.
        let needs_reset = held.watermark < floor && row.held.watermark >= floor;
        if row.nonce != cx.me() && (needs_reset || !held.covers(&row.held)) {
            self.request.push(row.nonce);
        }
    }

    /// Compares a complete range of lives: the sender lacks the members without a row.
    pub(super) fn compare_absent(
        &mut self,
        cx: &Context,
        (lo, hi): (LifeId, LifeId),
        rows: &[DigestRow],
    ) {
        let listed: HashSet<LifeId> = rows.iter().map(|r| r.nonce).collect();
        let absent = cx
            .members
            .ring
            .iter()
            .filter(|life| (lo..=hi).contains(*life) && !listed.contains(*life));
        // Records only: when the peer has a record, it requests the entries.
        let max =
            if self.relation == Relation::Server { usize::MAX } else { cx.tuning.absent_records };
        let mut records: Vec<LifeId> = absent.copied().take(max).collect();
        records.sort_unstable();
        self.send_records.extend(records);
    }
}

/// Notes what a row states about an owner: a claim about this node, its floor, its last number.
fn note_owner_state(cx: &mut Context, sender: LifeId, row: &DigestRow) {
    if row.nonce == cx.me() {
        refute::refute(cx, row.incarnation, row.status);
        cx.effects.push(Effect::RecordSeen(sender, row.incarnation));
        if row.status == MemberStatus::Left {
            cx.effects.push(Effect::LeaveAcknowledged(sender));
        }
        let log = &cx.members.local().log;
        let highest = row.held.end().max(row.floor);
        if highest > log.held().watermark || row.floor > log.floor() {
            cx.effects.push(Effect::WrongNumber(sender, highest));
        }
        return;
    }
    if let Some(member) = cx.members.get_mut(row.nonce)
        && let Some(log) = member.log.get_mut()
    {
        log.note_floor(row.floor, &cx.store);
        if sender == row.nonce {
            log.note_stated(row.held.end());
            let before = log.memory();
            let has_restarted = log.restart_above(row.held.end(), &cx.store, cx.now);
            cx.memory.note(before, log.memory());
            log.note_end(row.held.end(), &cx.store, cx.now);
            if has_restarted {
                changes::touch(cx, row.nonce, Duration::ZERO);
            }
            pieces::add(cx, row.nonce);
        }
    }
}

/// Notes what `sender` states to hold of an owner: its committed offset.
fn commit(cx: &mut Context, (sender, relation): (LifeId, Relation), row: &DigestRow) {
    if row.nonce == cx.me() && cx.is_outdated() {
        return;
    }
    if row.nonce == cx.me() && relation != Relation::Observer {
        cx.times.note_acknowledged(cx.now, row.held.watermark);
        cx.pace.note_ack(cx.now, sender, row.held.end());
    }
    let is_tracked = cx.members.tracked.contains_key(&row.nonce);
    // Skip owners without any entries, here and at the peer.
    let is_empty = row.held == Held::default()
        && cx.members.get(row.nonce).is_none_or(|m| *m.log.held() == row.held);
    cx.pushes.on_row(cx.now, &mut cx.pace.controller.uplink, (sender, row.nonce), &row.held);
    let now = cx.now;
    let Some(member) = cx.members.get_mut(sender) else { return };
    let recent = member.peer.recent_mut();
    let is_streamed = acknowledge(recent, now, row) | recent.oversized.acknowledge(row);
    if row.asked {
        recent.backlog.retain(|owner| *owner != row.nonce);
    }
    if is_tracked {
        recent.note_claim(now, row.nonce, claim_rank(row.incarnation, row.status));
    }
    match row.reset {
        Some(pos) => _ = recent.resets.insert(row.nonce, (pos, row.floor)),
        None => _ = recent.resets.remove(&row.nonce),
    }
    recent.note_part(now, row.nonce, row.part);
    stalls::on_row(cx, sender, row, is_streamed);
    let Some(recent) = cx.members.get_mut(sender).map(|m| m.peer.recent_mut()) else { return };
    if is_empty && recent.committed.watermark(row.nonce).is_none() {
        return;
    }
    let commit = recent.commit(now, row.nonce, &row.held);
    if row.nonce == cx.me() {
        cx.effects.push(Effect::Stated(sender));
    }
    match commit {
        Commit::Same => {}
        Commit::More => cx.counters.commits += 1,
        Commit::Less => cx.counters.commit_retreats += 1,
    }
}

/// Removes the entries under way to a peer that its row acknowledges. Returns whether some of them
/// arrived on a stream.
fn acknowledge(recent: &mut PeerRecent, now: Time, row: &DigestRow) -> bool {
    let Some(flight) = recent.in_flight.get_mut(&row.nonce) else { return false };
    let reset_floor = flight.reset_floor;
    let (to, part_end) = flight.part;
    let end = Sent { first: to, to, part_end, reset_floor, bytes: 0, at: now };
    // If the end of a part was sent last, the numbers before it arrived with it or are sent again.
    let has_part = flight.after < flight.to && end.has_arrived(row);
    let is_complete = has_part
        || has_passed(row, flight.first, reset_floor)
            && has_passed(row, flight.to, reset_floor)
            && flight.pieces.back().is_none_or(|last| last.has_arrived(row));
    // Such a peer may never acknowledge a push, which would block its repair until the timeout.
    let needs_repair =
        row.reset.is_some() || row.held.watermark < flight.floor || row.held.is_full();
    // A reset starts again when the floor rises, and drops what was sent before.
    let is_void =
        row.reset.is_some() && row.floor > flight.floor || flight.is_pushed() && needs_repair;
    let has_arrived = |piece: &Sent| is_complete || piece.has_arrived(row);
    let arrived = flight.pieces.iter().filter(|piece| has_arrived(piece));
    let fast = arrived.filter(|piece| now.since(piece.at) < ACKED_FAST_MAX);
    recent.acked_fast =
        (recent.acked_fast + fast.map(|piece| piece.bytes).sum::<usize>()).min(WINDOW_MAX);
    let arrived = flight.pieces.iter().filter(|piece| has_arrived(piece));
    let bytes: usize = arrived.clone().map(|piece| piece.bytes).sum();
    flight.is_past_gap |= row.reset.is_none()
        && arrived.clone().any(|piece| row.held.watermark < piece.to && row.held.has(piece.to));
    let sent = arrived.map(|piece| piece.at).min();
    let large = flight.large.len();
    flight.pieces.retain(|piece| !has_arrived(piece));
    flight.large.retain(|piece| !piece.has_arrived(row));
    if flight.large.len() < large {
        recent.large_lost = LargeLost::default();
    }
    // Waiting for such a piece would block the transfer that fills the gaps.
    let is_unrecordable = flight.pieces.front().is_some_and(|piece| piece.is_unrecordable(row));
    if is_complete || is_void || is_unrecordable || is_declined(row) {
        recent.in_flight.remove(&row.nonce);
    } else if sent.is_some() {
        flight.until = now + STREAM_TIMEOUT;
    }
    if let Some(sent) = sent {
        recent.note_streamed(now, bytes, sent);
    }
    sent.is_some()
}

/// Whether the peer wants no entries of a departed owner. Suppose that C first hears of A when A
/// has left. C keeps no log for A, and drops what B streams. If B went on waiting, it would blame
/// the connection, and send everything again in datagrams.
fn is_declined(row: &DigestRow) -> bool {
    row.asked && !row.status.is_present() && row.held == Held::default() && row.part.is_none()
}

/// Returns whether the record that `row` announces may be requested from `peer`, and notes it
/// as requested. False if it was requested a moment ago.
fn may_request_record(cx: &mut Context, peer: LifeId, row: &DigestRow) -> bool {
    let key = RepeatKey::Requested(row.incarnation, row.status as u8);
    cx.may_repeat_about(peer, row.nonce, key)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::members::peer::{InFlight, Trigger};

    /// Whether a push is still awaited after the peer has answered that it holds nothing.
    fn is_awaited_after(status: MemberStatus, asked: bool) -> bool {
        let (nonce, now, mut recent) = (LifeId(2), Time::default(), PeerRecent::default());
        let piece = Sent { first: 4, to: 4, part_end: 0, reset_floor: 0, bytes: 60_000, at: now };
        let flight = InFlight {
            trigger: Trigger::Push,
            is_past_gap: false,
            first: 4,
            to: 4,
            after: 4,
            part: (0, 0),
            floor: 0,
            reset_floor: 0,
            until: now + STREAM_TIMEOUT,
            pieces: [piece].into(),
            large: Vec::new(),
        };
        recent.in_flight.insert(nonce, flight);
        let (held, reset, part) = Default::default();
        let row = DigestRow { nonce, incarnation: 1, status, held, floor: 0, reset, part, asked };
        assert!(!acknowledge(&mut recent, now, &row));
        recent.awaited().is_some()
    }

    #[test]
    fn stream_is_not_blamed_for_declined_entries_of_a_departed_owner() {
        assert!(!is_awaited_after(MemberStatus::Left, true));
        assert!(is_awaited_after(MemberStatus::Left, false));
        assert!(is_awaited_after(MemberStatus::Alive, true));
    }
}
