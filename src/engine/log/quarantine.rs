//! Entries of a life that was removed here and has returned.
//!
//! Its log was dropped, tombstones included, and a peer that resends its entries may be older than
//! what was known. Readers would see values again that were replaced or deleted. So entries up to
//! the last known number stay hidden until all of them have arrived.
//!
//! That alone is not enough. B has seen A's key `k` at number 15, and C still has it at number 9.
//! A returns and writes `k` again, at 17. B gets number 9 from C, and then the numbers up to 15
//! from A, where `k` no longer is. If 17 is in a later packet, B would show the value of number 9.
//! So B also remembers which numbers had been superseded, and never accepts those again.

use std::collections::HashMap;
use std::ops::Bound::{Excluded, Unbounded};
use std::ops::RangeInclusive;
use std::sync::Arc;

use crate::engine::log::Log;
use crate::engine::log::pieces::PIECE;
use crate::model::keys::key;
use crate::store::Store;
use crate::store::entries::entry::Entry;
use crate::time::Time;

/// Number of the latest entries of a removed owner whose numbers are remembered. An outdated peer
/// has usually missed only the last few writes. This bounds a departed record to 2 kB more.
const REMEMBERED_MAX: usize = 256;

/// What this node knew of a log that it has dropped.
#[derive(Clone, Debug, Default)]
pub(crate) struct Known {
    /// The highest sequence number, or 0.
    pub highest: u64,
    tail: Option<Arc<Tail>>,
}

/// The end of a log that was held without gaps.
#[derive(Debug)]
struct Tail {
    numbers: RangeInclusive<u64>,
    /// The numbers that still had an entry, descending. All others were overwritten or deleted.
    current: Box<[u64]>,
}

impl Known {
    /// Knows only the highest number.
    pub(crate) fn up_to(highest: u64) -> Known {
        Known { highest, tail: None }
    }
}

/// Hidden entries of one owner.
#[derive(Debug)]
pub(super) struct Quarantine {
    /// Entries up to this number are hidden.
    until: u64,
    tail: Option<Arc<Tail>>,
    /// Entries up to this number were released.
    released: u64,
    /// Number of the hidden entry of each key.
    seqs: HashMap<Box<str>, u64>,
}

impl Quarantine {
    fn hides(&self, entry: &Entry) -> bool {
        self.seqs.get(entry.key()) == Some(&entry.seq())
    }

    /// Forgets an entry that has left the log.
    pub(super) fn forget(&mut self, entry: &Entry) {
        if self.hides(entry) {
            self.seqs.remove(entry.key());
        }
    }
}

impl Log {
    /// Starts a quarantine: the owner has returned, and numbers up to `known` were known before.
    pub(crate) fn quarantine_up_to(&mut self, known: Known) {
        let Known { highest: until, tail } = known;
        let quarantine = || Box::new(Quarantine { until, tail, released: 0, seqs: HashMap::new() });
        self.quarantine = (until > 0).then(quarantine);
    }

    /// Whether the entry with this number was overwritten or deleted before the owner's removal.
    pub(super) fn was_superseded(&self, seq: u64) -> bool {
        let tail = self.quarantine.as_ref().and_then(|quarantine| quarantine.tail.as_ref());
        tail.is_some_and(|tail| {
            tail.numbers.contains(&seq) && tail.current.binary_search_by(|n| seq.cmp(n)).is_err()
        })
    }

    /// Whether some entries are hidden.
    pub(crate) fn is_quarantined(&self) -> bool {
        self.quarantine.is_some()
    }

    /// Number up to which everything is held, and nothing is hidden.
    pub(super) fn shown_to(&self) -> u64 {
        let released = self.quarantine.as_ref().map_or(u64::MAX, |quarantine| quarantine.released);
        self.held.watermark.min(released)
    }

    /// Whether readers do not see this entry yet.
    pub(super) fn is_hidden(&self, entry: &Entry) -> bool {
        self.quarantine.as_ref().is_some_and(|quarantine| quarantine.hides(entry))
    }

    /// What to remember of this log when its owner is removed.
    pub(crate) fn known(&self) -> Known {
        let last = self.items.last_key().unwrap_or(0);
        let hidden = self.quarantine.as_ref().map_or(0, |quarantine| quarantine.until);
        let earlier = self.quarantine.as_ref().and_then(|quarantine| quarantine.tail.clone());
        let earlier = earlier.filter(|tail| *tail.numbers.end() >= self.held.watermark);
        let tail = earlier.or_else(|| self.tail().map(Arc::new));
        Known { highest: self.held.end().max(last).max(hidden), tail }
    }

    /// Returns `None` if no number at the end of the log is superseded.
    fn tail(&self) -> Option<Tail> {
        let end = self.held.watermark;
        let below = |seq: &u64| self.items.last_key_to(seq.checked_sub(1)?);
        let current = std::iter::successors(self.items.last_key_to(end), below);
        let current: Box<[u64]> = current.take(REMEMBERED_MAX).collect();
        let start = current.get(REMEMBERED_MAX - 1).copied().unwrap_or(1);
        (end >= start + current.len() as u64).then_some(Tail { numbers: start..=end, current })
    }

    /// Notes the last number that the owner itself states. A higher known number was wrong. Returns
    /// whether entries were released.
    pub(crate) fn note_end(&mut self, end: u64, store: &Store, now: Time) -> bool {
        let Some(quarantine) = &mut self.quarantine else { return false };
        quarantine.until = quarantine.until.min(end);
        quarantine.tail.take_if(|tail| *tail.numbers.end() > end);
        self.release_quarantine(store, now)
    }

    /// Notes a received entry. Returns whether it stays hidden.
    pub(super) fn hide(&mut self, key: &str, seq: u64) -> bool {
        let Some(quarantine) = &mut self.quarantine else { return false };
        let is_hidden = seq > quarantine.released && seq <= quarantine.until;
        if is_hidden {
            quarantine.seqs.insert(key.into(), seq);
        } else {
            quarantine.seqs.remove(key);
        }
        is_hidden
    }

    /// Number of keys that are remembered as hidden.
    #[cfg(test)]
    pub(crate) fn hidden_keys(&self) -> usize {
        self.quarantine.as_ref().map_or(0, |quarantine| quarantine.seqs.len())
    }

    /// Number and size in bytes of hidden entries under reserved keys.
    pub(super) fn hidden_reserved(&self) -> (usize, usize) {
        let found =
            key::ALL.iter().filter_map(|key| self.hidden(key)).filter(|e| !e.head().deleted);
        found.fold((0, 0), |(keys, bytes), entry| (keys + 1, bytes + entry.size()))
    }

    /// The hidden entry of a key.
    pub(super) fn hidden(&self, key: &str) -> Option<Entry> {
        self.entry(*self.quarantine.as_ref()?.seqs.get(key)?).cloned()
    }

    /// Whether everything has arrived that could replace or delete hidden entries.
    pub(super) fn is_releasable(&self) -> bool {
        let is_resetting = self.reset.as_ref().is_some_and(|r| !r.is_repair);
        let is_complete = |quarantine: &Quarantine| quarantine.until <= self.held.watermark;
        !is_resetting
            && self.doubts.seqs.is_empty()
            && self.quarantine.as_deref().is_some_and(is_complete)
    }

    /// Shows the next hidden entries, if they are releasable. Returns whether no hidden one is
    /// left.
    pub(super) fn release_quarantine(&mut self, store: &Store, now: Time) -> bool {
        let quarantine = self.quarantine.as_ref().filter(|_| self.is_releasable());
        let Some(released) = quarantine.map(|quarantine| quarantine.released) else { return false };
        let next = self.items.range((Excluded(released), Unbounded)).take(PIECE);
        let seqs: Vec<u64> = next.map(|(seq, _)| *seq).collect();
        for seq in &seqs {
            if !self.entry(*seq).is_some_and(|entry| self.is_hidden(entry)) {
                continue;
            }
            // To readers the entry has just arrived.
            let Some(entry) = self.remove(*seq).map(|entry| entry.received_at(now)) else {
                continue;
            };
            store.apply(&entry, now);
            self.insert(entry);
        }
        let is_over = |quarantine: &mut Box<Quarantine>| {
            quarantine.released = seqs.last().copied().unwrap_or(released);
            debug_assert!(seqs.len() == PIECE || quarantine.seqs.is_empty(), "hidden entries stay");
            seqs.len() < PIECE || quarantine.seqs.is_empty()
        };
        let is_over = self.quarantine.take_if(is_over).is_some();
        self.show_journals(store);
        is_over
    }
}
