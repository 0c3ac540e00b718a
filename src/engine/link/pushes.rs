//! The entries that rumors have pushed to members, until their rows acknowledge them.
//!
//! The table charges them to the [`PushWindow`], keeps their fragments for retransmission, and
//! tells anti-entropy what it need not send.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;

use crate::engine::link::fragments::Outgoing;
use crate::engine::pace::budgets::push::{PushWindow, QUEUE_DELAY_MAX, QUEUE_GROWTH};
use crate::engine::pace::timeouts::HOP_MIN;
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
    pub bytes: usize,
    /// Bytes that a prompt acknowledgement returns to the rumor budget.
    pub tokens: usize,
    /// When the acknowledgement arrives if nothing is queued or lost.
    pub due: Time,
    /// Whether `due` is based on a measured RTT. If not, a delay says nothing about queues.
    pub is_timed: bool,
    /// Whether the hop has timed out, or the receiver has reported missing fragments.
    pub is_retried: bool,
    /// Set while lost fragments can be retransmitted.
    pub fragments: Option<Outgoing>,
}

impl Push {
    /// Whether its acknowledgement has taken longer than the RTT and wakeups explain.
    fn is_late(&self, now: Time) -> bool {
        now >= self.due + HOP_MIN
    }
}

/// The unacknowledged pushes of this node.
#[derive(Debug, Default)]
pub(in crate::engine) struct Pushes {
    /// Each push, with the bytes that were in flight once it was sent.
    open: BTreeMap<Key, (Push, usize)>,
    in_flight: usize,
    window: PushWindow,
    /// See [`Pushes::take_refund`].
    refund: usize,
    /// Until this time, some member is expected to have a queue of unread pushes.
    backlog_until: Time,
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
    /// The unused bytes of the window.
    pub(in crate::engine) fn available(&self) -> usize {
        match self.open.len() < PUSHES_MAX {
            true => self.window.bytes().saturating_sub(self.in_flight),
            false => 0,
        }
    }

    /// See [`PushWindow::queue_allowance`].
    pub(in crate::engine) fn queue_allowance(&self, now: Time) -> Duration {
        self.window.queue_allowance(now).min(LOST_AFTER)
    }

    /// Whether acknowledgements show a standing queue, on this node's link or at some member.
    pub(in crate::engine) fn is_queueing(&self, now: Time) -> bool {
        now < self.backlog_until || self.queue_allowance(now) >= HOP_MIN * QUEUE_GROWTH
    }

    pub(in crate::engine) fn add(&mut self, key: Key, push: Push) {
        if self.open.len() < PUSHES_MAX {
            self.in_flight += push.bytes;
            let replaced = self.open.insert(key, (push, self.in_flight));
            self.in_flight -= replaced.map_or(0, |(push, _)| push.bytes);
        }
    }

    /// Ends the pushes that a peer acknowledges by holding these numbers of an owner.
    pub(in crate::engine) fn on_row(
        &mut self,
        now: Time,
        peer: LifeId,
        owner: LifeId,
        held: &Held,
    ) {
        let keys = (peer, owner, 0)..=(peer, owner, held.end());
        while let Some((&key, _)) = self.open.range(keys.clone()).find(|(key, _)| held.has(key.2))
            && let Some((push, queued)) = self.open.remove(&key)
        {
            self.in_flight -= push.bytes;
            let delivered = self.delivered.entry((owner, key.2)).or_default();
            if !push.is_retried {
                *delivered = queued.max(*delivered);
            }
            // A lost packet delays one push, but a queue also delays the next push.
            let next = || self.open.range(key..=(peer, owner, u64::MAX)).next();
            if push.is_late(now) && next().is_some_and(|(_, (next, _))| next.is_late(now)) {
                let delay = now.since(push.due).min(QUEUE_DELAY_MAX);
                self.backlog_until = self.backlog_until.max(now + delay);
            }
            // Refunds from the fast members would let this node flood a slow member.
            if !push.is_retried && !push.is_late(now) && now >= self.backlog_until {
                self.refund = self.refund.saturating_add(push.tokens);
            }
            // A sends copies to B and then to C. If only B needs a retry, the cause is not A's
            // link, whose queue would have delayed or dropped the later copy too.
            let is_random_loss = push.is_retried && queued < *delivered;
            if push.is_timed && !is_random_loss {
                self.window.on_ack(now, queued, now.since(push.due));
            }
        }
    }

    /// Takes the tokens of the pushes that were acknowledged without loss or queueing delay.
    pub(in crate::engine) fn take_refund(&mut self) -> usize {
        std::mem::take(&mut self.refund)
    }

    /// Notes that the hop of a push has timed out.
    pub(in crate::engine) fn note_retry(&mut self, key: Key) {
        if let Some((push, _)) = self.open.get_mut(&key) {
            push.is_retried = true;
        }
    }

    /// Stops charging the pushes to a silent peer, so that it cannot delay the other members.
    pub(in crate::engine) fn release(&mut self, peer: LifeId) {
        for (_, (push, _)) in self.open.range_mut(keys_of(peer)) {
            self.in_flight -= std::mem::take(&mut push.bytes);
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
    pub(in crate::engine) fn prune(&mut self, now: Time) {
        self.spreading.retain(|_, (until, _)| *until > now);
        self.open.retain(|_, (push, queued)| {
            let is_lost = push.due + LOST_AFTER <= now;
            if is_lost {
                self.in_flight -= push.bytes;
                self.window.add_sample(*queued, now.since(push.due));
            }
            !is_lost
        });
        let rumors: BTreeSet<_> = self.open.keys().map(|(_, owner, to)| (*owner, *to)).collect();
        self.delivered.retain(|rumor, _| rumors.contains(rumor));
    }
}
