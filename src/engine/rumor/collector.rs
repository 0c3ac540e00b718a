//! Collecting: items of many origins wait at one member until they fill a datagram.
//!
//! [`Collector`] is the queue, and [`Choice`] picks the member. Every member collects on request,
//! so members need not agree on the choice.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::members::member::Member;
use crate::engine::rumor::policy::Policy;
use crate::model::{JoinStage, LifeId, MemberStatus};
use crate::time::Time;

/// Maximum size of all waiting items in bytes. That holds a datagram of each of 870 owners, or
/// 10,000 records of 100 bytes. Further items are left to sync.
const QUEUED_BYTES_MAX: usize = 1 << 20;

/// Number of items for which an empty queue keeps memory: those of a few datagrams.
const CAPACITY_KEPT: usize = 64;

/// Items in the order of their arrival.
#[derive(Debug)]
pub(super) struct Collector<T> {
    /// Each with the life that it is about, and its size in bytes.
    queue: VecDeque<(LifeId, usize, T)>,
    bytes: usize,
    /// Number of items of each life, and its maximum.
    counts: BTreeMap<LifeId, usize>,
    count_max: usize,
    /// Time of the last datagram.
    last: Time,
}

impl<T> Collector<T> {
    /// An empty queue that takes up to `count_max` items of each life.
    pub(super) fn new(count_max: usize) -> Collector<T> {
        let (queue, counts, last) = Default::default();
        Collector { queue, bytes: 0, counts, count_max, last }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    pub(super) fn items(&self) -> impl Iterator<Item = &T> {
        self.queue.iter().map(|(_, _, item)| item)
    }

    /// Adds an item of `size` bytes. Returns false, and drops it, if too many wait.
    pub(super) fn add(&mut self, life: LifeId, size: usize, item: T) -> bool {
        let has_room = self.bytes < QUEUED_BYTES_MAX
            && self.counts.get(&life).is_none_or(|count| *count < self.count_max);
        if has_room {
            *self.counts.entry(life).or_default() += 1;
            self.bytes += size;
            self.queue.push_back((life, size, item));
        }
        has_room
    }

    /// When the next datagram of `room` bytes is due: at once if it is full, and otherwise `gather`
    /// after the last one.
    pub(super) fn due(&self, room: usize, gather: Duration) -> Time {
        match self.bytes {
            _ if self.is_empty() => Time::NEVER,
            bytes if bytes >= room => self.last,
            _ => self.last + gather,
        }
    }

    /// Removes the items that fit `room` bytes, or one larger item.
    pub(super) fn take(&mut self, now: Time, room: usize) -> impl Iterator<Item = T> {
        self.last = now;
        let mut left = None;
        std::iter::from_fn(move || {
            let size = self.queue.front()?.1;
            left = Some(match left {
                None => room.saturating_sub(size),
                Some(left) => usize::checked_sub(left, size)?,
            });
            self.pop()
        })
    }

    fn pop(&mut self) -> Option<T> {
        let (life, size, item) = self.queue.pop_front()?;
        self.bytes -= size;
        match self.counts.entry(life) {
            Entry::Occupied(mut count) if *count.get() > 1 => *count.get_mut() -= 1,
            Entry::Occupied(count) => _ = count.remove(),
            Entry::Vacant(_) => {}
        }
        if self.is_empty() {
            self.queue.shrink_to(CAPACITY_KEPT);
        }
        Some(item)
    }
}

/// The choice of the member that collects.
#[derive(Debug, Default)]
pub(super) struct Choice {
    /// Collectors that have failed, each with the time of its next try.
    avoided: BTreeMap<LifeId, Time>,
}

impl Choice {
    /// The first fit member on the ring of this zone, or else the oldest synced member. This node
    /// if there is none, or if too many have `failed`.
    pub(super) fn choose(&mut self, cx: &Context, policy: &Policy, failed: &[LifeId]) -> LifeId {
        self.avoided.retain(|_, until| *until > cx.now);
        let way = policy.submission.as_ref().filter(|_| failed.len() < policy.failed_max);
        let (Some(way), Some(ring)) = (way, cx.members.local_ring()) else { return cx.me() };
        let untried =
            ring.iter().filter(|life| !failed.contains(life) && !self.avoided.contains_key(life));
        let usable = untried.filter_map(|life| cx.members.get(*life)).filter(|member| {
            member.claim.status == MemberStatus::Alive
                && cx.outbox.routes.reaches(member.claim.address)
        });
        let is_fit = |member: &&Member| !way.needs_established || member.is_established(cx.now);
        // No member of a new cluster is established, and each one announces that it is synced.
        let oldest = || {
            let synced = usable.clone().filter(|member| member.claim.stage == JoinStage::Synced);
            synced.min_by_key(|member| member.claim.life.generation)
        };
        usable.clone().find(is_fit).or_else(oldest).map_or(cx.me(), |member| member.claim.nonce)
    }

    /// Passes over a collector for a while.
    pub(super) fn avoid(&mut self, now: Time, policy: &Policy, collector: LifeId) {
        if let Some(way) = &policy.submission {
            self.avoided.insert(collector, now + way.avoided);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::testing::START;

    const GATHER: Duration = Duration::from_millis(10);

    #[test]
    fn full_datagrams_leave_at_once_and_the_rest_waits() {
        let mut collector = Collector::new(1);
        for (life, size) in [(1, 150), (2, 60), (3, 40), (4, 30)] {
            assert!(collector.add(LifeId(life), size, life));
        }
        for expected in [vec![1], vec![2, 3]] {
            assert!(collector.due(100, GATHER) <= START);
            assert_eq!(collector.take(START, 100).collect::<Vec<_>>(), expected);
        }
        assert_eq!(collector.due(100, GATHER), START + GATHER);
        assert_eq!(collector.take(START, 100).count(), 1);
        assert_eq!(collector.due(100, GATHER), Time::NEVER);
    }

    #[test]
    fn items_are_bounded_for_each_life_and_in_all() {
        let mut collector = Collector::new(2);
        assert_eq!(
            [1, 1, 1, 2].map(|l| collector.add(LifeId(l), 9, ())),
            [true, true, false, true]
        );
        assert_eq!(collector.take(START, 9).count(), 1);
        assert!(collector.add(LifeId(1), QUEUED_BYTES_MAX, ()));
        assert!(!collector.add(LifeId(3), 1, ()));
    }
}
