//! The log of one owner: its entries by sequence number, and which numbers are held here.
//!
//! Merging is idempotent and does not depend on order. A number that is held but has no entry was
//! overwritten or deleted, so an old packet cannot bring it back. Tombstones at or below the floor
//! are collected; members that are behind it catch up by a [`reset`].
//!
//! The log may call the store, where it writes entries for readers. It knows no other member, and
//! has no frames and no timers.

mod apply;
mod collect;
mod item;
pub(in crate::engine) mod limits;
mod partial;
mod pieces;
mod quarantine;
mod readable;
mod reset;
pub(in crate::engine) mod serve;
mod stubs;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::ops::Bound;
use std::time::Duration;

use crate::collections::lazy::{Empty, Lazy};
use crate::collections::seq_map::SeqMap;
use crate::model::{Held, LifeRef};
use crate::store::Store;
use crate::store::entries::dirty::Written;
use crate::store::entries::entry::Entry;
use crate::time::Time;
use item::Item;
use limits::Limits;
use partial::PartialValue;
use pieces::Relabel;
pub(crate) use quarantine::Known;
use quarantine::Quarantine;
use reset::{Doubts, Reset};
use stubs::Stubs;

/// Destination of the entries of a segment.
#[derive(Clone, Copy)]
pub(super) struct Destination<'a> {
    /// Life of their owner.
    pub life: &'a LifeRef,
    /// The store for readers.
    pub store: &'a Store,
    /// Limits for the owner.
    pub limits: &'a Limits,
    /// Time of arrival.
    pub now: Time,
    /// Time at which the packet began to arrive, from which ages count.
    pub began: Time,
}

/// Result of applying a segment.
#[derive(Debug, Default)]
pub(super) struct Applied {
    /// The log holds more than before.
    pub advanced: bool,
    /// Number of new entries.
    pub new: usize,
    /// Number of entries that were known, or older than known ones.
    pub known: usize,
    /// Keys of refused entries, with the reason.
    pub refused: Vec<(String, String)>,
    /// Some were refused only because the entries of all members use too much memory.
    pub is_full: bool,
}

/// Entries of one owner. Every node has a log for every member, so rare state is boxed.
#[derive(Debug, Default)]
pub(super) struct Log {
    items: SeqMap<Item>,
    held: Held,
    /// Tombstones up to this number are collected.
    floor: u64,
    reset: Option<Box<Reset>>,
    /// Entries in doubt after a reset.
    doubts: Doubts,
    /// Hidden entries of an owner that has returned.
    quarantine: Option<Box<Quarantine>>,
    /// A raised generation of the owner that is being adopted.
    relabel: Option<Box<Relabel>>,
    /// A value of which a part has arrived.
    partial: Option<Box<PartialValue>>,
    keys: usize,
    bytes: usize,
    /// Memory in bytes of all entries, tombstones included.
    memory: usize,
    /// Numbers of the tombstones, so that collecting visits nothing else.
    tombstones: BTreeSet<u64>,
    /// Entries with a time to live, by its end.
    expiries: BTreeSet<(Time, u64)>,
    stubs: Lazy<Stubs>,
    /// Entries or tombstones were dropped for lack of memory, and their owner has not sent all of
    /// them again since.
    lacks_entries: bool,
    /// Entries up to this number are not sent to others, because forgotten stubs are among them.
    serve_after: u64,
    /// Highest number that the owner itself has stated.
    stated: u64,
    /// Next expiry as noted in the index of the members.
    pub noted_expiry: Option<Time>,
    /// Position of the owner's latest change in the change log.
    pub noted_position: u64,
    /// Its term in the state fingerprint. `None`: that of an empty log.
    pub noted_term: Option<u64>,
}

impl Empty for Log {
    fn empty() -> &'static Log {
        static EMPTY: Log = Log {
            items: SeqMap::new(),
            held: Held { watermark: 0, above: Vec::new() },
            floor: 0,
            reset: None,
            doubts: Doubts { seqs: BTreeSet::new(), end: 0 },
            quarantine: None,
            relabel: None,
            partial: None,
            keys: 0,
            bytes: 0,
            memory: 0,
            tombstones: BTreeSet::new(),
            expiries: BTreeSet::new(),
            stubs: Lazy::new(),
            lacks_entries: false,
            serve_after: 0,
            stated: 0,
            noted_expiry: None,
            noted_position: 0,
            noted_term: None,
        };
        &EMPTY
    }
}

/// Maximum distance between two statements of an owner about its numbers. Other members cannot
/// state higher ones for it, because it continues above each wrong number, and they must never run
/// out. A million writes per second take 19 hours for this.
pub(super) const NUMBER_STEP_MAX: u64 = 1 << 36;

/// Time for which an entry is kept although its owner states a lower number. The statement may be
/// older than the entry. Longer than packets are under way, unless this process was paused.
const LATE_STATEMENT: Duration = Duration::from_secs(5);

/// Maximum number of remembered stubs. Beyond it, the lowest one is forgotten. Each holds a key, so
/// an owner beyond its limits could otherwise fill the memory with refused entries.
const STUBS_MAX: usize = 4096;

impl Log {
    /// Numbers that are held.
    pub(super) fn held(&self) -> &Held {
        &self.held
    }

    /// Highest collected number.
    pub(super) fn floor(&self) -> u64 {
        self.floor
    }

    /// Notes a number that the owner itself has stated.
    pub(super) fn note_stated(&mut self, number: u64) {
        self.stated = self.stated.max(number);
    }

    /// Whether the owner can have issued this number since it has last stated one.
    pub(super) fn is_plausible(&self, number: u64) -> bool {
        number <= self.stated.saturating_add(NUMBER_STEP_MAX)
    }

    /// Starts anew if the numbers held here are so far above `end`, the last one that the owner
    /// itself states, that no late packet explains it. Entries stay until the owner has listed its
    /// own.
    pub(super) fn restart_above(&mut self, end: u64, store: &Store, now: Time) -> bool {
        let highest = end.saturating_add(NUMBER_STEP_MAX);
        if self.held.end().max(self.floor) <= highest {
            self.remove_unissued(end, store, now);
            return false;
        }
        (self.held, self.floor, self.stated) = (Held::default(), 0, end);
        self.reset = None;
        // Entries above the highest number are false.
        let seqs = self.items.range(highest..).map(|(seq, _)| *seq).collect();
        self.doubts = Doubts { seqs, end: 0 };
        self.settle_doubts(store, now);
        true
    }

    /// Removes entries above `end`, the last number that the owner itself states, if this log has
    /// everything up to there. One that is not held either came with a wrong number, which would
    /// prevent each comparison by content, or it comes again. New entries stay for
    /// [`LATE_STATEMENT`].
    fn remove_unissued(&mut self, end: u64, store: &Store, now: Time) {
        if self.reset.is_some() || self.held.watermark < end.max(self.doubts.end) {
            return;
        }
        let above = (Bound::Excluded(end), Bound::Unbounded);
        let seqs: Vec<u64> = self.items.range(above).map(|(seq, _)| *seq).collect();
        let before = self.doubts.seqs.len();
        let is_new =
            |seq| self.entry(seq).is_some_and(|e| e.head().received + LATE_STATEMENT > now);
        let unissued = seqs.into_iter().filter(|seq| !self.held.has(*seq) && !is_new(*seq));
        let unissued: Vec<u64> = unissued.collect();
        self.doubts.seqs.extend(unissued);
        if self.doubts.seqs.len() > before {
            self.settle_doubts(store, now);
        }
    }

    /// Last number of a reset that is under way.
    pub(super) fn reset_pos(&self) -> Option<u64> {
        self.reset.as_ref().map(|r| r.pos)
    }

    /// Number and size in bytes of the entries that are not deleted.
    pub(super) fn size(&self) -> (usize, usize) {
        (self.keys, self.bytes)
    }

    /// Memory in bytes of all entries, tombstones included.
    pub(super) fn memory(&self) -> usize {
        self.memory
    }

    /// Adds an entry of this node in place of the former version of its key.
    pub(super) fn put_own(&mut self, key: Written) {
        self.remove(key.replaces);
        self.insert(key.entry);
    }

    /// Notes that all of this node's entries up to `to` were added. Returns whether the watermark
    /// rose.
    pub(super) fn own_complete(&mut self, to: u64) -> bool {
        let has_advanced = to > self.held.watermark;
        self.held.raise(to);
        has_advanced
    }

    /// All entries, tombstones included, ascending by number.
    pub(super) fn entries(&self) -> impl Iterator<Item = &Entry> {
        self.items.values().filter_map(|item| match item {
            Item::Entry(entry) => Some(entry),
            Item::Stub => None,
        })
    }

    /// The entries that are not hidden from readers.
    pub(super) fn shown(&self) -> impl Iterator<Item = &Entry> {
        self.entries().filter(|entry| !self.is_hidden(entry))
    }

    /// Number and size in bytes of the hidden entries that are not deleted.
    pub(crate) fn hidden_size(&self) -> (usize, usize) {
        let hidden = self.entries().filter(|entry| self.is_hidden(entry) && !entry.head().deleted);
        hidden.fold((0, 0), |(keys, bytes), entry| (keys + 1, bytes + entry.size()))
    }

    /// The entry with this number.
    pub(super) fn entry(&self, seq: u64) -> Option<&Entry> {
        match self.items.get(&seq)? {
            Item::Entry(entry) => Some(entry),
            Item::Stub => None,
        }
    }

    fn insert(&mut self, entry: Entry) {
        let head = entry.head();
        self.memory += entry.memory();
        if head.deleted {
            self.tombstones.insert(head.seq);
        } else {
            self.keys += 1;
            self.bytes += entry.size();
        }
        if head.expires != Time::NEVER {
            self.expiries.insert((head.expires, head.seq));
        }
        self.items.insert(head.seq, Item::Entry(entry));
    }

    fn remove(&mut self, seq: u64) -> Option<Entry> {
        self.doubts.seqs.remove(&seq);
        let Item::Entry(entry) = self.items.remove(&seq)? else {
            self.stubs.get_mut()?.remove(seq);
            return None;
        };
        if let Some(quarantine) = &mut self.quarantine {
            quarantine.forget(&entry);
        }
        let head = entry.head();
        self.memory -= entry.memory();
        if head.deleted {
            self.tombstones.remove(&seq);
        } else {
            self.keys -= 1;
            self.bytes -= entry.size();
        }
        if head.expires != Time::NEVER {
            self.expiries.remove(&(head.expires, seq));
        }
        Some(entry)
    }

    /// Numbers and keys of the latest versions that are not kept here.
    pub(super) fn refused(&self) -> impl Iterator<Item = (u64, &str)> {
        self.stubs.iter()
    }

    fn insert_stub(&mut self, seq: u64, key: &str) {
        self.items.insert(seq, Item::Stub);
        self.stubs.get_or_alloc().insert(seq, key);
        let lowest = self.stubs.iter().next().map(|(seq, _)| seq);
        if let Some(lowest) = lowest.filter(|_| self.stubs.len() > STUBS_MAX) {
            self.remove(lowest);
            self.serve_after = self.serve_after.max(lowest);
            if let Some(reset) = &mut self.reset {
                reset.has_forgotten = true;
            }
        }
    }

    /// Raises the floor and drops the tombstones up to it.
    fn raise_floor(&mut self, floor: u64, store: &Store) {
        self.floor = floor;
        if let Some(reset) = self.reset.as_mut().filter(|r| !r.is_repair && r.floor < floor) {
            reset.raise_floor(floor);
        }
        while let Some(&seq) = self.tombstones.first().filter(|seq| **seq <= floor) {
            if let Some(entry) = self.remove(seq) {
                store.forget(&entry);
            }
        }
    }

    /// Adopts the floor that another member states, if this log is complete up to it. The log can
    /// then serve resets.
    pub(super) fn note_floor(&mut self, floor: u64, store: &Store) {
        if floor > self.floor && self.held.watermark >= floor {
            self.raise_floor(floor, store);
        }
    }

    /// Lets all members fetch this node's entries again: they fall behind the floor.
    pub(super) fn raise_floor_to_end(&mut self, store: &Store) {
        self.raise_floor(self.held.watermark, store);
    }

    /// When the next entry expires.
    pub(super) fn next_expiry(&self) -> Option<Time> {
        self.expiries.first().map(|(at, _)| *at)
    }

    /// Removes the next expired entry from the order of expiries.
    pub(super) fn pop_expired(&mut self, now: Time) -> Option<Entry> {
        let (at, seq) = *self.expiries.first().filter(|(at, _)| *at <= now)?;
        self.expiries.remove(&(at, seq));
        self.entry(seq).cloned()
    }
}
