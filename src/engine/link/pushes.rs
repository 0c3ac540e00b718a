//! The entries that rumors have pushed to members, until their rows acknowledge them.
//!
//! The table charges them to the [`Uplink`], keeps their fragments for retransmission, and tells
//! anti-entropy what it need not send. It also protects the socket buffer of a slow member.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;

use crate::engine::link::fragments::Outgoing;
use crate::engine::pace::controller::{DATAGRAM_BURST_MAX, QUEUE_DELAY_MAX, Uplink};
use crate::model::{Held, LifeId};
use crate::time::Time;

/// Delay after which a push no longer counts as in flight. Few links queue packets for longer.
const LOST_AFTER: Duration = Duration::from_secs(1);

/// Maximum number of pushes in the table. Further pushes are not tracked.
const PUSHES_MAX: usize = 4096;

/// The receiver, the owner of the entries, and their last sequence number.
type Key = (LifeId, LifeId, u64);

/// Entries that are in flight to one member.
#[derive(Debug)]
pub(in crate::engine) struct Push {
    /// The entries follow this sequence number.
    pub after: u64,
    /// Bytes that count against the window.
    pub bytes: usize,
    /// Bytes that it takes in the member's UDP socket buffer.
    pub buffered: usize,
    /// When the acknowledgement arrives if nothing is queued or lost.
    pub due: Time,
    /// Whether `due` is based on a measured RTT. If not, a delay says nothing about queues.
    pub is_timed: bool,
    /// Whether the hop has timed out, or the receiver has reported missing fragments.
    pub is_retried: bool,
    /// Set while lost fragments can be retransmitted.
    pub fragments: Option<Outgoing>,
}

/// The unacknowledged pushes of this node.
#[derive(Debug, Default)]
pub(in crate::engine) struct Pushes {
    /// Each push, with the bytes that were in flight once it was sent.
    open: BTreeMap<Key, (Push, usize)>,
    /// Members whose socket buffer is full: the push that has filled it, and when that was.
    full: BTreeMap<LifeId, (Key, Time)>,
    /// See [`Pushes::take_drained`].
    drained: Vec<(LifeId, LifeId)>,
    /// For each rumor, the most bytes that were in flight with a copy that needed no retry.
    delivered: BTreeMap<(LifeId, u64), usize>,
    /// Owners with a large value on its way through the cluster: until when, and its fanout here.
    spreading: BTreeMap<LifeId, (Time, usize)>,
    /// See [`Pushes::note_rumor`]. One owner is enough, because many writers use batches.
    last_rumor: (LifeId, Time),
}

fn keys_of(peer: LifeId) -> RangeInclusive<Key> {
    (peer, LifeId::NONE, 0)..=(peer, LifeId(u64::MAX), u64::MAX)
}

impl Pushes {
    /// Whether further pushes can be tracked.
    pub(in crate::engine) fn has_room(&self) -> bool {
        self.open.len() < PUSHES_MAX
    }

    pub(in crate::engine) fn add(&mut self, now: Time, uplink: &mut Uplink, key: Key, push: Push) {
        if !self.has_room() {
            return;
        }
        if self.full.contains_key(&key.0) || self.buffered(now, key.0) >= DATAGRAM_BURST_MAX {
            self.full.insert(key.0, (key, now));
        }
        uplink.charge(push.bytes);
        let replaced = self.open.insert(key, (push, uplink.in_flight()));
        uplink.release(replaced.map_or(0, |(push, _)| push.bytes));
    }

    /// Bytes that probably wait in a member's socket. Those that are still on the path do not.
    pub(in crate::engine) fn buffered(&self, now: Time, peer: LifeId) -> usize {
        let pushes = self.to(peer).map(|(_, _, push)| push);
        pushes.filter(|push| push.due <= now).map(|push| push.buffered).sum()
    }

    /// Whether a member must get no pushes until it has read its socket. One push passes from time
    /// to time, in case that the last one was lost.
    pub(in crate::engine) fn is_full(&self, now: Time, peer: LifeId) -> bool {
        self.full.get(&peer).is_some_and(|(_, since)| now < *since + QUEUE_DELAY_MAX)
    }

    /// Takes the members that have read their full socket, each with the owner of the last push.
    pub(in crate::engine) fn take_drained(&mut self) -> Vec<(LifeId, LifeId)> {
        std::mem::take(&mut self.drained)
    }

    /// Whether an earlier push of the same owner to the same member is unacknowledged.
    pub(in crate::engine) fn has_predecessor(&self, (peer, owner, to): Key) -> bool {
        self.open.range((peer, owner, 0)..(peer, owner, to)).next().is_some()
    }

    /// Ends the pushes that a peer acknowledges by holding these numbers of an owner.
    pub(in crate::engine) fn on_row(
        &mut self,
        now: Time,
        uplink: &mut Uplink,
        (peer, owner): (LifeId, LifeId),
        held: &Held,
    ) {
        if self.full.get(&peer).is_some_and(|(key, _)| key.1 == owner && key.2 <= held.end()) {
            self.full.remove(&peer);
            self.drained.push((peer, owner));
        }
        let keys = (peer, owner, 0)..=(peer, owner, held.end());
        while let Some((&key, _)) = self.open.range(keys.clone()).find(|(key, _)| held.has(key.2))
            && let Some((push, queued)) = self.open.remove(&key)
        {
            uplink.release(push.bytes);
            let delivered = self.delivered.entry((owner, key.2)).or_default();
            if !push.is_retried {
                *delivered = queued.max(*delivered);
            }
            // A sends copies to B and then to C. If only B needs a retry, the cause is not A's
            // link, whose queue would have delayed or dropped the later copy too.
            let is_random_loss = push.is_retried && queued < *delivered;
            if push.is_timed && !is_random_loss {
                uplink.on_ack(now, queued, now.since(push.due));
            }
        }
    }

    /// Notes that the hop of a push has timed out.
    pub(in crate::engine) fn note_retry(&mut self, key: Key) {
        if let Some((push, _)) = self.open.get_mut(&key) {
            push.is_retried = true;
        }
    }

    /// Stops charging the pushes to a silent peer, so that it cannot delay the other members.
    pub(in crate::engine) fn release(&mut self, uplink: &mut Uplink, peer: LifeId) {
        for (_, (push, _)) in self.open.range_mut(keys_of(peer)) {
            uplink.release(std::mem::take(&mut push.bytes));
        }
    }

    /// The pushes to a peer, each with its owner and its last sequence number.
    pub(in crate::engine) fn to(&self, peer: LifeId) -> impl Iterator<Item = (LifeId, u64, &Push)> {
        self.open.range(keys_of(peer)).map(|((_, owner, to), (push, _))| (*owner, *to, push))
    }

    /// Whether a peer has an overdue push. More pushes would only make its queue longer.
    pub(in crate::engine) fn is_congested(&self, now: Time, peer: LifeId, wait: Duration) -> bool {
        self.to(peer).any(|(_, _, push)| push.due + wait + QUEUE_DELAY_MAX <= now)
    }

    /// The push to a peer whose fragments have this ID.
    pub(in crate::engine) fn fragmented(&mut self, peer: LifeId, id: u32) -> Option<&mut Push> {
        let mut pushes = self.open.range_mut(keys_of(peer)).map(|(_, (push, _))| push);
        pushes.find(|push| push.fragments.as_ref().is_some_and(|frame| frame.id() == id))
    }

    /// Notes that a rumor of an owner has arrived, and that more may follow until a time.
    pub(in crate::engine) fn note_rumor(&mut self, owner: LifeId, until: Time) {
        self.last_rumor = (owner, until);
    }

    /// Whether rumors are delivering an owner's entries to this node.
    pub(in crate::engine) fn is_receiving(&self, now: Time, owner: LifeId) -> bool {
        self.last_rumor.0 == owner && now < self.last_rumor.1
            || self.spreading(now, owner).is_some()
    }

    /// Notes that a large value of an owner is being pushed through the cluster.
    pub(in crate::engine) fn note_spreading(&mut self, owner: LifeId, until: Time, fanout: usize) {
        self.spreading.insert(owner, (until, fanout));
    }

    /// If a large value of an owner may still be on its way to some member, returns its fanout.
    pub(in crate::engine) fn spreading(&self, now: Time, owner: LifeId) -> Option<usize> {
        self.spreading.get(&owner).filter(|(until, _)| *until > now).map(|(_, fanout)| *fanout)
    }

    /// Ends the pushes that count as lost.
    pub(in crate::engine) fn prune(&mut self, now: Time, uplink: &mut Uplink) {
        self.spreading.retain(|_, (until, _)| *until > now);
        self.open.retain(|_, (push, queued)| {
            let is_lost = push.due + LOST_AFTER <= now;
            if is_lost {
                uplink.release(push.bytes);
            }
            if is_lost && push.is_timed {
                uplink.add_sample(*queued, now.since(push.due));
            }
            !is_lost
        });
        let rumors: BTreeSet<_> = self.open.keys().map(|(_, owner, to)| (*owner, *to)).collect();
        self.delivered.retain(|rumor, _| rumors.contains(rumor));
        self.full.retain(|_, (key, _)| self.open.contains_key(key));
    }

    /// Checks that the window counts exactly the bytes of the table.
    pub(in crate::engine) fn check_invariants(&self, uplink: &Uplink) -> Result<(), String> {
        let bytes: usize = self.open.values().map(|(push, _)| push.bytes).sum();
        match uplink.in_flight() {
            counted if counted == bytes => Ok(()),
            counted => Err(format!("the window counts {counted} bytes, but pushes have {bytes}")),
        }
    }
}
