//! Rate-limits repeats of the same record to the same peer, so that two peers that disagree do not
//! exchange packets at the rate of their round trip.

use std::hash::BuildHasher;
use std::time::Duration;

use crate::collections::hash::{HashMap, HashState};
use crate::engine::pace::timeouts::WAIT_MAX;
use crate::model::LifeId;
use crate::time::Time;

/// Maximum number of remembered records in each half of the memory: 7/8 of 2,048 buckets.
const RECORDS_MAX: usize = 1792;

/// A message about a life.
#[derive(Clone, Copy, Debug, Hash)]
pub(crate) enum RepeatKey {
    /// Its record: generation, incarnation, status and cause.
    Sent(u64, u64, u8, u8),
    /// A request for its record, because of this incarnation and status.
    Requested(u64, u8),
    /// A request for a proof of its address.
    Proof,
    /// A challenge, because only the life itself can confirm a record.
    Challenge,
    /// A refutation of a claim with an incarnation that this node has never had.
    Refuted,
    /// A request for its entries, because another member has stated a number that is too high.
    Numbers,
    /// Its latest salt, because one of its packets counts as a replay.
    Salt,
}

/// Recently sent records and requests. Keyed by a hash of peer, life and direction; a collision
/// only delays a packet.
#[derive(Debug, Default)]
pub(crate) struct RepeatGuard {
    hasher: HashState,
    last: HashMap<u64, (u64, Time)>,
    /// What `last` held before it was full. A sweep for old records would cost time with each
    /// packet.
    before: HashMap<u64, (u64, Time)>,
}

impl RepeatGuard {
    /// Notes that `key` is sent about `life` to `peer`. Returns false if it was sent within
    /// `interval` before.
    pub(crate) fn allow(
        &mut self,
        now: Time,
        peer: LifeId,
        life: LifeId,
        key: RepeatKey,
        interval: Duration,
    ) -> bool {
        let slot = self.hasher.hash_one((peer, life, std::mem::discriminant(&key)));
        let key = self.hasher.hash_one(key);
        let known = self.last.get(&slot).or_else(|| self.before.get(&slot));
        if known.is_some_and(|(old, at)| *old == key && now.since(*at) < interval) {
            return false;
        }
        if self.last.len() >= RECORDS_MAX {
            std::mem::swap(&mut self.last, &mut self.before);
            self.last.clear();
        }
        self.last.insert(slot, (key, now));
        true
    }

    /// Forgets old records.
    pub(crate) fn prune(&mut self, now: Time) {
        for records in [&mut self.last, &mut self.before] {
            records.retain(|_, (_, at)| now.since(*at) < WAIT_MAX);
            if records.is_empty() {
                *records = HashMap::default();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn allow_refuses_equal_record_within_the_interval() {
        let at = |ms: u64| Time::from_micros((1 << 50) + ms * 1000);
        let interval = Duration::from_millis(100);
        let mut guard = RepeatGuard::default();
        let sent = |incarnation| RepeatKey::Sent(1, incarnation, 1, 0);
        assert!(guard.allow(at(0), LifeId(1), LifeId(2), sent(1), interval));
        assert!(!guard.allow(at(99), LifeId(1), LifeId(2), sent(1), interval));
        assert!(
            guard.allow(at(99), LifeId(1), LifeId(2), RepeatKey::Requested(1, 1), interval),
            "a request is not a record"
        );
        assert!(
            guard.allow(at(99), LifeId(1), LifeId(2), sent(2), interval),
            "news is sent at once"
        );
        assert!(guard.allow(at(99), LifeId(3), LifeId(2), sent(2), interval), "another peer");
        assert!(guard.allow(at(200), LifeId(1), LifeId(2), sent(2), interval));
        for life in 0..100_000 {
            guard.allow(at(300), LifeId(1), LifeId(life), sent(1), interval);
        }
        assert!(guard.last.len() <= RECORDS_MAX && guard.before.len() <= RECORDS_MAX);
        assert!(!guard.allow(at(300), LifeId(1), LifeId(99_000), sent(1), interval));
        guard.prune(at(10_000));
        assert!(guard.last.is_empty() && guard.before.is_empty());
    }
}
