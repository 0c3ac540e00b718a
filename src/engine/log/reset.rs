//! Resets: how a member catches up after it has fallen behind the floor, where tombstones are
//! collected.
//!
//! The member receives every entry that the owner still has, in order. Entries here that the stream
//! does not list are in doubt: their key is deleted, or has a later number. They are settled when
//! all entries have arrived that could decide it. A repair is a reset of entries that are complete
//! but differ from the owner's.
//!
//! That point can move. Suppose that A's reset skips key K, which now has the number 100, and that
//! A rewrites K as 150 before B has received 100. The segment that covers 100 then omits K too. So
//! it comes with A's last number (`LOG_END`), and B waits for 150 before it treats K as deleted.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Excluded, Included};

use crate::engine::log::Log;
use crate::model::Held;
use crate::store::Store;
use crate::time::Time;
use crate::wire::segment::Segment;

/// Maximum number of segments that wait for an earlier one: more than a burst of datagrams has.
const AHEAD_MAX: usize = 256;

/// A reset that is under way.
#[derive(Debug, Default)]
pub(super) struct Reset {
    /// Floor that the reset must reach.
    pub floor: u64,
    /// Last number of the stream so far.
    pub pos: u64,
    /// The segments that have overtaken another, by their start, each with its end and its doubts.
    pub ahead: BTreeMap<u64, (u64, Doubts)>,
    /// Fetches held entries again, because some differ from the owner's.
    pub is_repair: bool,
    /// Entries were refused for lack of memory since it began.
    pub lacks_entries: bool,
    /// Stubs were forgotten since it began.
    pub has_forgotten: bool,
    /// Entries up to `pos` that the stream did not list.
    pub doubts: Doubts,
    /// Numbers above the floor that have arrived beside the stream. They count when it ends.
    pub beside: Held,
}

impl Reset {
    /// Counts a segment as soon as all earlier ones have arrived.
    fn add(&mut self, from: u64, to: u64, doubts: Doubts) {
        self.ahead.insert(from, (to, doubts));
        while let Some(next) = self.ahead.first_entry().filter(|next| *next.key() <= self.pos) {
            let (to, doubts) = next.remove();
            self.doubts.seqs.extend(doubts.seqs);
            self.doubts.end = self.doubts.end.max(doubts.end);
            self.pos = self.pos.max(to);
        }
        if self.ahead.len() > AHEAD_MAX {
            self.ahead.pop_last();
        }
    }

    /// Follows a higher floor. Entries listed so far may have been deleted and collected since. The
    /// reset begins again, unless all these deletes have arrived beside it.
    pub(super) fn raise_floor(&mut self, floor: u64) {
        let deletes = Held { watermark: 0, above: vec![(self.floor, floor)] };
        if self.beside.covers(&deletes) {
            self.floor = floor;
            return;
        }
        let beside = std::mem::take(&mut self.beside);
        *self = Reset { floor, beside, ..Reset::default() };
    }
}

/// Entries held here that the sender of a reset did not list. Readers see them until they are
/// settled; other members do not receive them.
#[derive(Debug, Default)]
pub(super) struct Doubts {
    /// Their numbers.
    pub seqs: BTreeSet<u64>,
    /// The entries are removed once everything up to this number is held.
    pub end: u64,
}

impl Log {
    /// Starts to fetch all entries again. Returns false if a reset is under way already.
    pub(crate) fn begin_repair(&mut self) -> bool {
        let is_free = self.reset.is_none();
        if is_free {
            self.partial = None; // others may have sent it
            let floor = self.held.watermark;
            self.reset = Some(Box::new(Reset { floor, is_repair: true, ..Reset::default() }));
        }
        is_free
    }

    /// Ends a repair before it is complete.
    pub(crate) fn end_repair(&mut self) {
        self.reset.take_if(|r| r.is_repair);
    }

    /// Whether all entries are being fetched again.
    pub(crate) fn is_repairing(&self) -> bool {
        self.reset.as_ref().is_some_and(|r| r.is_repair)
    }

    /// Whether entries must be fetched again that were refused for lack of memory.
    pub(crate) fn lacks_entries(&self) -> bool {
        self.lacks_entries
    }

    /// Notes that an entry or a tombstone was dropped for lack of memory.
    pub(super) fn note_lack(&mut self) {
        self.lacks_entries = true;
        if let Some(reset) = &mut self.reset {
            reset.lacks_entries = true;
        }
    }

    /// Notes that the next segment omits keys that may have a number up to `end`. That matters
    /// until the doubts of a reset are settled. A log without doubts notes it too, because it lacks
    /// those keys, and may serve the reset of another member.
    pub(crate) fn note_omissions(&mut self, end: u64) {
        let doubts = match &mut self.reset {
            Some(reset) => &mut reset.doubts,
            None if self.held.watermark < self.doubts.end => &mut self.doubts,
            None => return,
        };
        doubts.end = doubts.end.max(end);
    }

    /// Removes the entries in doubt: their keys have not arrived again.
    pub(super) fn settle_doubts(&mut self, store: &Store, now: Time) {
        for seq in std::mem::take(&mut self.doubts).seqs {
            if let Some(entry) = self.remove(seq)
                && store.forget(&entry)
                && entry.is_visible(now)
            {
                store.notify_expired(&entry, now);
            }
        }
    }

    /// Notes entries held here that a segment of the stream does not list.
    pub(super) fn reset_step(&mut self, segment: &Segment<'_>) {
        let head = segment.head;
        let reset = self.reset.get_or_insert_default();
        if head.floor > reset.floor {
            reset.raise_floor(head.floor);
        }
        let from = head.from.max(reset.pos);
        if head.to <= from {
            return;
        }
        let listed: BTreeSet<u64> = segment.entries().map(|e| e.seq).collect();
        let passed = self.items.range((Excluded(from), Included(head.to))).map(|(seq, _)| *seq);
        let seqs = passed.filter(|seq| !listed.contains(seq)).collect();
        reset.add(from, head.to, Doubts { seqs, end: head.end });
    }

    /// Completes a reset that has reached its floor.
    pub(super) fn complete_reset(&mut self) {
        if let Some(reset) = self.reset.take_if(|r| r.pos >= r.floor) {
            if self.held.end() < reset.floor {
                // It has covered all entries, so it alone decides which ones are in doubt.
                self.doubts = Doubts::default();
            }
            self.doubts.end = self.doubts.end.max(reset.doubts.end);
            self.doubts
                .seqs
                .extend(reset.doubts.seqs.iter().filter(|seq| self.items.contains_key(seq)));
            self.held.raise(reset.pos);
            for (from, to) in reset.beside.intervals() {
                self.held.add(from, to);
            }
            if reset.is_repair {
                let is_beyond =
                    self.stubs.iter().next_back().is_some_and(|(seq, _)| seq > reset.pos);
                self.lacks_entries &= reset.lacks_entries || is_beyond;
                if !reset.has_forgotten && self.serve_after <= reset.pos {
                    self.serve_after = 0;
                }
            }
        }
    }
}
