//! Pieces of datagram transfers that fit no datagram, and therefore went on a stream.
//!
//! They outlive their transfer, because the datagram timeout is too short for them. For example, A
//! sends B 2 kB over a slow link, which takes 100 ms. A repeats the transfer after 10 ms, and would
//! queue another copy behind the first each time.

use std::collections::BTreeMap;

use crate::engine::link::paths::watch::Sent;
use crate::model::LifeId;
use crate::time::Time;
use crate::wire::frame::DigestRow;

#[derive(Debug)]
struct Batch {
    /// The unacknowledged pieces, in order. Never empty.
    pieces: Vec<Sent>,
    /// Time after which they count as lost.
    until: Time,
}

/// The last batch of each owner's oversized pieces to one peer.
#[derive(Debug, Default)]
pub(crate) struct Oversized(BTreeMap<LifeId, Batch>);

impl Oversized {
    /// No pieces, as a constant.
    pub(crate) const fn empty() -> Oversized {
        Oversized(BTreeMap::new())
    }

    /// The last number of an owner's batch, if it is still in flight. A new reset ignores the
    /// batch, because the peer will not acknowledge pieces that do not belong to it.
    pub(crate) fn end(&self, now: Time, owner: LifeId, reset_floor: u64) -> Option<u64> {
        let last = self.0.get(&owner).filter(|batch| batch.until > now)?.pieces.last()?;
        (last.reset_floor == reset_floor).then_some(last.to)
    }

    /// Replaces an owner's batch.
    pub(crate) fn set(&mut self, owner: LifeId, pieces: Vec<Sent>, until: Time) {
        if pieces.is_empty() {
            self.0.remove(&owner);
        } else {
            self.0.insert(owner, Batch { pieces, until });
        }
    }

    /// Removes the pieces that a row acknowledges, or that the peer cannot record. Returns whether
    /// any has arrived.
    pub(crate) fn acknowledge(&mut self, row: &DigestRow) -> bool {
        let Some(batch) = self.0.get_mut(&row.nonce) else { return false };
        let has_arrived = batch.pieces.iter().any(|piece| piece.has_arrived(row));
        batch.pieces.retain(|piece| !piece.has_arrived(row) && !piece.is_unrecordable(row));
        if batch.pieces.is_empty() {
            self.0.remove(&row.nonce);
        }
        has_arrived
    }

    /// Moves all deadlines, because the stream is making progress.
    pub(crate) fn extend(&mut self, until: Time) {
        self.0.values_mut().for_each(|batch| batch.until = until);
    }

    /// The first unacknowledged piece of an owner.
    pub(crate) fn first(&self, owner: LifeId) -> Option<Sent> {
        self.0.get(&owner)?.pieces.first().copied()
    }

    /// An owner that has unacknowledged pieces.
    pub(crate) fn any_owner(&self) -> Option<LifeId> {
        self.0.keys().next().copied()
    }

    /// Keeps the owners for which `stays` holds.
    pub(crate) fn retain(&mut self, stays: impl Fn(&LifeId) -> bool) {
        self.0.retain(|owner, _| stays(owner));
    }
}
