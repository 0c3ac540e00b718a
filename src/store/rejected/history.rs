//! Remembers the versions of shared values that the application has read as a type, so that a
//! reader can keep its last good value when an unusable version arrives.
//!
//! Only the binding knows whether a version fits its reader's type. It reports the versions that do
//! not, so a successful read takes one call.

use crate::collections::hash::HashMap;
use crate::lock::RwLock;
use crate::store::entries::entry::Entry;
use crate::time::Time;

/// Number of versions without a rejection that are kept per key: the last good version, and newer
/// versions that concurrent readers are still converting.
const ACCEPTED_MAX: usize = 3;

/// Number of rejected versions that are kept per key, because they may fit another reader's type.
const REJECTED_MAX: usize = 2;

/// The lowest number of keys at which those without a value are forgotten.
const PRUNE_AT_MIN: usize = 64;

struct Version {
    entry: Entry,
    is_rejected: bool,
}

impl Version {
    /// All defaults have the same timestamp, so the writer tells them apart.
    fn is(&self, other: &Entry) -> bool {
        self.entry.seq() == other.seq() && self.entry.head().life.nonce == other.head().life.nonce
    }
}

#[derive(Default)]
struct Keys {
    /// The versions of each key, newest first.
    versions: HashMap<Box<str>, Vec<Version>>,
    prune_at: usize,
}

/// Only the lock of the shared values' index is taken under this lock.
#[derive(Default)]
pub(super) struct History(RwLock<Keys>);

impl History {
    /// Notes that a reader gets this version. `has_value` tells which keys are worth remembering.
    pub(super) fn note(&self, entry: &Entry, has_value: impl Fn(&str) -> bool) {
        let is_known = |versions: &Vec<Version>| versions.iter().any(|known| known.is(entry));
        if self.0.read().versions.get(entry.key()).is_some_and(is_known) {
            return;
        }
        let mut keys = self.0.write();
        if keys.versions.len() >= keys.prune_at {
            keys.versions.retain(|key, _| has_value(key));
            keys.prune_at = PRUNE_AT_MIN.max(2 * keys.versions.len());
        }
        let versions = keys.versions.entry(entry.key().into()).or_default();
        if is_known(versions) {
            return;
        }
        // A slow reader may note an older version after another reader has noted a newer version.
        let place = versions.partition_point(|known| known.entry.seq() > entry.seq());
        versions.insert(place, Version { entry: entry.clone(), is_rejected: false });
        let (mut accepted, mut rejected) = (0..ACCEPTED_MAX, 0..REJECTED_MAX);
        versions.retain(|version| {
            let room = if version.is_rejected { &mut rejected } else { &mut accepted };
            room.next().is_some()
        });
    }

    /// Forgets a key in which a reader has found no value.
    pub(super) fn forget(&self, key: &str) {
        if self.0.read().versions.contains_key(key) {
            self.0.write().versions.remove(key);
        }
    }

    /// Keeps an unusable version from displacing the last good version.
    pub(super) fn reject(&self, key: &str, seq: u64) {
        let mut keys = self.0.write();
        for version in keys.versions.get_mut(key).into_iter().flatten() {
            version.is_rejected |= version.entry.seq() == seq;
        }
    }

    /// The versions that readers got before `current`, newest first. They end at a good version
    /// whose TTL has passed, because that version had replaced the older ones.
    pub(super) fn before(&self, now: Time, current: &Entry) -> Vec<Entry> {
        let keys = self.0.read();
        let versions = keys.versions.get(current.key()).into_iter().flatten();
        versions
            .filter(|version| !version.is(current))
            .take_while(|version| version.is_rejected || version.entry.is_visible(now))
            .filter(|version| version.entry.is_visible(now))
            .map(|version| version.entry.clone())
            .collect()
    }
}
