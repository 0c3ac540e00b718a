//! When each shared key needs its next look.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::time::Time;

/// At most one time for each key.
#[derive(Debug, Default)]
pub(super) struct Agenda {
    times: BTreeMap<Arc<str>, Time>,
    order: BTreeSet<(Time, Arc<str>)>,
}

impl Agenda {
    /// Lets a key be due at `at` at the latest.
    pub(super) fn hasten(&mut self, key: &str, at: Time) {
        let key = Arc::<str>::from(key);
        let time = self.times.entry(key.clone()).or_insert(Time::NEVER);
        if at < *time {
            self.order.remove(&(std::mem::replace(time, at), key.clone()));
            self.order.insert((at, key));
        }
    }

    /// When the first key is due.
    pub(super) fn next(&self) -> Time {
        self.order.first().map_or(Time::NEVER, |(at, _)| *at)
    }

    /// When a key is due.
    pub(super) fn time_of(&self, key: &str) -> Option<Time> {
        self.times.get(key).copied()
    }

    /// Whether both indexes have the same number of keys.
    pub(super) fn is_consistent(&self) -> bool {
        self.times.len() == self.order.len()
    }

    /// Removes a key that is due.
    pub(super) fn pop(&mut self, now: Time) -> Option<Arc<str>> {
        let (_, key) = (self.next() <= now).then(|| self.order.pop_first())??;
        self.times.remove(&key);
        Some(key)
    }
}
