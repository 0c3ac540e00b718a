//! Own keys that were written since the engine last took them.
//!
//! The engine takes all of them at one instant, a *cut*, and moves them into its log in the order
//! of their numbers. If it took the keys one by one, a busy key would have a newer number at each
//! turn than the log is complete to, and would never be sent.

use std::cmp::Reverse;

use crate::store::entries::entry::Entry;

/// Number of places that stay allocated after a large cut.
const PLACES_KEPT: usize = 64;

/// The latest version of a key, on its way into the engine's log.
#[derive(Debug)]
pub struct Written {
    /// The version.
    pub entry: Entry,
    /// Sequence number of the key in the log; 0 if the log does not have the key.
    pub replaces: u64,
    /// Number of writes of the key since the cut before.
    pub writes: u32,
    /// A copy, so that sorting reads no entry.
    seq: u64,
}

/// The keys since the last cut. The entry of each names its place, so that a write needs no search.
#[derive(Default)]
pub(super) struct Dirty {
    places: Vec<Option<Written>>,
    free: Vec<usize>,
}

impl Dirty {
    /// The place for the next version of a key whose latest version is `old`.
    pub(super) fn place_after(&self, old: Option<&Entry>) -> usize {
        let waits = |old: &&Entry| matches!(self.places.get(old.head().place()), Some(Some(known)) if known.entry.same(old));
        match old.filter(waits) {
            Some(old) => old.head().place(),
            None => self.free.last().copied().unwrap_or(self.places.len()),
        }
    }

    /// Whether the key at this place has begun since the last cut, so that no member knows it.
    pub(super) fn is_unsent(&self, place: usize) -> bool {
        matches!(self.places.get(place), Some(Some(known)) if known.replaces == 0)
    }

    /// Notes the version after `old`. It names the place from [`Dirty::place_after`].
    pub(super) fn put(&mut self, entry: Entry, old: Option<&Entry>) {
        let (place, seq) = (entry.head().place(), entry.seq());
        let first = |entry| Written { entry, replaces: old.map_or(0, Entry::seq), writes: 1, seq };
        match self.places.get_mut(place) {
            Some(Some(known)) => {
                (known.entry, known.seq) = (entry, seq);
                known.writes = known.writes.saturating_add(1);
            }
            Some(free) => {
                *free = Some(first(entry));
                self.free.pop();
            }
            None => self.places.push(Some(first(entry))),
        }
    }

    /// Forgets the key at a place.
    pub(super) fn remove(&mut self, place: usize) {
        self.places[place] = None;
        self.free.push(place);
    }

    /// Moves all keys into `cut`, which is empty, in constant time. `end`: the last number so far.
    pub(super) fn cut(&mut self, cut: &mut Cut, end: u64) {
        debug_assert!(cut.is_empty(), "cuts enter the log one after the other");
        std::mem::swap(&mut self.places, &mut cut.left);
        self.free.clear();
        self.free.shrink_to(PLACES_KEPT);
        (cut.end, cut.is_sorted) = (end, false);
    }
}

/// The keys of the last cut that are not in the log yet.
#[derive(Default)]
pub(super) struct Cut {
    left: Vec<Option<Written>>,
    /// `left` has no empty place, and ends with the lowest number.
    is_sorted: bool,
    /// The last number at the time of the cut.
    pub end: u64,
}

impl Cut {
    pub(super) fn is_empty(&self) -> bool {
        self.left.is_empty()
    }

    /// Hands up to `max` keys to `take`. Returns the number up to which none is left.
    pub(super) fn hand_over(&mut self, max: usize, take: impl FnMut(Written)) -> u64 {
        if !std::mem::replace(&mut self.is_sorted, true) {
            self.left.retain(Option::is_some);
            self.left.sort_unstable_by_key(|key| Reverse(key.as_ref().map(|key| key.seq)));
        }
        self.left.drain(self.left.len().saturating_sub(max)..).rev().flatten().for_each(take);
        let Some(Some(next)) = self.left.last() else {
            self.left.shrink_to(PLACES_KEPT);
            return self.end;
        };
        next.seq - 1
    }
}
