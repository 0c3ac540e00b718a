//! Applies entries that other members send: which versions count, and which the limits refuse.

use std::time::Duration;

use crate::engine::log::limits::Limits;
use crate::engine::log::pieces::PIECE;
use crate::engine::log::{Applied, Destination, Log};
use crate::error::Result;
use crate::model::LifeId;
use crate::model::keys::is_reserved;
use crate::store::Store;
use crate::store::entries::entry::{ENTRY_OVERHEAD, Entry, EntryHead, Origin};
use crate::time::Time;
use crate::wire::segment::{Segment, WireEntry};

/// Reason to refuse an entry for which there is no memory left.
const FULL: &str = "the entries of all members would exceed max_state_size";

/// Maximum number of tombstones above the watermark while the owner exceeds its limits. It allows
/// some dozen datagrams of deletes behind a lost one, and bounds the memory if the gap never
/// closes.
const UNSETTLED_MAX: usize = 4096;

impl Log {
    /// Applies a segment of another member's entries.
    pub(in crate::engine) fn apply(
        &mut self,
        segment: &Segment<'_>,
        to: &Destination<'_>,
    ) -> Applied {
        let Destination { store, now, .. } = *to;
        let mut done = Applied::default();
        let head = segment.head;
        if head.reset && head.floor < self.floor {
            // The sender does not know the present floor yet, and may list deleted entries.
            return done;
        }
        let before = self.held.clone();
        let is_repair = head.reset && self.is_repairing();
        if is_repair || head.reset && self.held.watermark < head.floor {
            self.reset_step(segment);
        } else if head.reset {
            self.note_omissions(head.end);
        }
        // The sender knows the latest version of each key up to its floor. If everything that is
        // held here is below, the sender is right wherever the two differ.
        let is_newer = head.reset && self.held.end() < head.floor;
        let corrects = is_repair || is_newer;
        for wire in segment.entries() {
            if !is_repair && self.was_superseded(wire.seq) {
                done.known += 1;
                continue;
            }
            // A held number without an entry was overwritten or deleted. Behind the floor only a
            // reset shows what is left.
            let is_outdated = self.held.has(wire.seq)
                || !head.reset && wire.seq <= self.floor && self.held.watermark < self.floor;
            if is_repair && self.stubs.key(wire.seq).is_some() {
                self.remove(wire.seq);
            }
            let different = corrects.then(|| self.remove_different(&wire)).flatten();
            let unwritten = is_newer.then(|| self.remove_false_version(&wire, head.floor, to));
            let wrong = [different, unwritten.flatten()];
            if is_outdated && (!corrects || self.items.contains_key(&wire.seq)) {
                done.known += 1;
            } else {
                self.apply_entry(&wire, &wrong, to, &mut done);
            }
            // Only now, so that readers find the key at all times if it has a right version.
            for wrong in wrong.iter().flatten() {
                if store.entry(wrong.key(), to.life.nonce).is_some_and(|there| there.same(wrong)) {
                    withdraw(wrong, store, now);
                }
            }
        }
        if head.floor > self.floor {
            self.raise_floor(head.floor, store);
        }
        let is_resetting = self.reset.as_ref().is_some_and(|r| !r.is_repair);
        let is_repairing = self.is_repairing();
        if is_resetting
            && !head.reset
            && let Some(reset) = &mut self.reset
        {
            reset.beside.add(head.from.max(self.floor), head.to);
        }
        self.complete_reset();
        // Behind the floor the watermark must not move, but numbers above the floor count.
        if !is_resetting && (self.held.watermark >= self.floor || head.from >= self.floor.max(1)) {
            self.held.add(head.from, head.to);
        }
        self.hold_last();
        self.limit_tombstones(to, segment.count() + PIECE);
        if self.held.watermark >= self.doubts.end {
            self.settle_doubts(store, now);
        }
        self.release_quarantine(store, now);
        store.show_journals(to.life, self.shown_to());
        done.advanced = self.held != before || is_resetting || is_repairing;
        done
    }

    /// Counts the highest entry as held, once this log has reached the floor. It may have arrived
    /// while numbers did not count. If it is false, its owner notices that only by its number.
    fn hold_last(&mut self) {
        if self.reset.is_none()
            && self.held.watermark >= self.floor
            && let Some(last) = self.items.last_key()
            && last > self.held.end()
        {
            self.held.add(last - 1, last);
        }
    }

    /// Lets readers see the entries of journals up to the watermark.
    pub(super) fn show_journals(&self, store: &Store) {
        if let Some(entry) = self.entries().next() {
            store.show_journals(&entry.head().life, self.shown_to());
        }
    }

    /// Drops the oldest tombstones over the limits, `count` of them at most.
    ///
    /// No older entry of their keys can arrive up to the watermark, or during a repair up to its
    /// floor. Above that, tombstones are kept unless they are very many.
    fn limit_tombstones(&mut self, to: &Destination<'_>, count: usize) {
        let floor = self.reset.as_ref().map_or(u64::MAX, |reset| reset.floor);
        let settled = floor.min(self.held.watermark);
        for _ in 0..count {
            let Some(seq) = self.tombstones.first().copied() else { break };
            let may_drop = seq <= settled || self.tombstones.len() > UNSETTLED_MAX;
            if !may_drop || !to.limits.is_over(self.tombstones.len(), self.memory) {
                break;
            }
            if self.memory > to.limits.memory {
                self.note_lack();
            }
            if let Some(tombstone) = self.remove(seq) {
                to.store.forget(&tombstone);
                self.insert_stub(seq, tombstone.key());
            }
        }
    }

    /// Removes the entry of this number from the log if it differs from the owner's.
    fn remove_different(&mut self, wire: &WireEntry<'_>) -> Option<Entry> {
        self.entry(wire.seq).filter(|entry| !is_same(wire, entry))?;
        self.remove(wire.seq)
    }

    /// Removes a version of a key from the log that the owner has never written: its number is
    /// higher than that of the latest version up to `floor`.
    fn remove_false_version(
        &mut self,
        wire: &WireEntry<'_>,
        floor: u64,
        to: &Destination<'_>,
    ) -> Option<Entry> {
        let known = self.version(wire.key, to).map(|known| known.seq());
        let latest = known.max(self.stubs.seq(wire.key));
        self.remove(latest.filter(|seq| *seq > wire.seq && *seq <= floor)?)
    }

    /// Drops the version of a key that one with the number `seq` has replaced, although that one
    /// has not arrived.
    pub(in crate::engine) fn drop_before(
        &mut self,
        (key, seq): (&str, u64),
        owner: LifeId,
        store: &Store,
        now: Time,
    ) {
        let is_outdated = |old: &Entry| old.seq() < seq && !self.held.has(seq);
        // Without a tombstone an even older value could return.
        let old = store.entry(key, owner).filter(|old| !old.head().deleted);
        if let Some(old) = old.filter(is_outdated) {
            store.note_outdated(now, &old);
            self.drop_outdated(&old, store, now);
        }
    }

    /// Drops a version whose successor is not kept here. Readers get no value rather than a wrong
    /// one.
    fn drop_outdated(&mut self, old: &Entry, store: &Store, now: Time) {
        self.remove(old.seq());
        withdraw(old, store, now);
    }

    /// The latest version of a key here, tombstones and hidden entries included.
    fn version(&self, key: &str, to: &Destination<'_>) -> Option<Entry> {
        to.store.entry(key, to.life.nonce).or_else(|| self.hidden(key))
    }

    /// Applies one entry. `wrong`: entries that the store still has, but the log has given up.
    fn apply_entry(
        &mut self,
        wire: &WireEntry<'_>,
        wrong: &[Option<Entry>],
        to: &Destination<'_>,
        done: &mut Applied,
    ) {
        let Destination { store, now, .. } = *to;
        let is_right = |old: &Entry| !wrong.iter().flatten().any(|wrong| wrong.same(old));
        let old = self.version(wire.key, to).filter(is_right);
        let stub = self.stubs.seq(wire.key);
        let latest = old.as_ref().map(Entry::seq).max(stub);
        if self.items.contains_key(&wire.seq) || latest >= Some(wire.seq) {
            done.known += 1;
            return;
        }
        if let Some(stub) = stub {
            self.remove(stub);
        }
        let is_full = self.is_full(wire, old.as_ref(), to.limits);
        let reason =
            if is_full { Some(FULL.to_owned()) } else { self.refusal(wire, old.as_ref(), to) };
        let is_temporary = is_full || reason.is_none();
        let allocate = || new_entry(wire, to).map_err(|error| error.message().to_owned());
        let entry = match reason.map_or_else(allocate, Err) {
            Ok(entry) => entry,
            Err(reason) => {
                done.is_full |= is_full;
                if is_temporary {
                    self.note_lack();
                }
                if let Some(old) = old {
                    self.drop_outdated(&old, store, now);
                }
                store.note_refused(now, to.life, wire.key, wire.value);
                self.insert_stub(wire.seq, wire.key);
                done.refused.push((wire.key.to_owned(), reason));
                return;
            }
        };
        if !self.hide(wire.key, wire.seq) {
            store.apply(&entry, now);
        }
        if let Some(old) = old {
            self.remove(old.seq());
        }
        self.insert(entry);
        done.new += 1;
    }

    /// Whether an entry would use memory that its owner may not use now. A reserved key, and a new
    /// version that is no larger, always may.
    fn is_full(&self, wire: &WireEntry<'_>, old: Option<&Entry>, limits: &Limits) -> bool {
        let size = wire.key.len() + wire.value.len() + wire.type_url.len();
        let before = old.map_or(0, Entry::memory);
        let after = size + ENTRY_OVERHEAD;
        after > before
            && self.memory + after > limits.memory.saturating_add(before)
            && !wire.deleted
            && !is_reserved(wire.key)
    }

    /// Reason why an entry exceeds the limits, in words; `None` if it does not.
    fn refusal(
        &self,
        wire: &WireEntry<'_>,
        old: Option<&Entry>,
        to: &Destination<'_>,
    ) -> Option<String> {
        if wire.deleted {
            return None;
        }
        let size = wire.key.len() + wire.value.len() + wire.type_url.len();
        let old = old.filter(|entry| !entry.head().deleted);
        let keys = self.keys + usize::from(old.is_none());
        let bytes = self.bytes + size - old.map_or(0, |entry| entry.size().min(self.bytes));
        let reserved = || {
            let (shown, hidden) = (to.store.reserved_size(to.life.nonce), self.hidden_reserved());
            (shown.0 + hidden.0, shown.1 + hidden.1)
        };
        to.limits.refusal(wire, (keys, bytes), reserved)
    }
}

/// Removes an entry from the store, and notifies the readers that have seen it.
fn withdraw(entry: &Entry, store: &Store, now: Time) {
    if store.forget(entry) && entry.is_visible(now) {
        store.notify_expired(entry, now);
    }
}

fn new_entry(wire: &WireEntry<'_>, to: &Destination<'_>) -> Result<Entry> {
    let Destination { life, store, now, began, .. } = *to;
    let head = EntryHead {
        life: life.clone(),
        type_url: store.type_url(wire.type_url),
        seq: wire.seq,
        received: now,
        origin: Origin::received(began.back(Duration::from_millis(wire.age_ms))),
        expires: wire.ttl_ms.map_or(Time::NEVER, |ttl| began + Duration::from_millis(ttl)),
        key_len: wire.key.len() as u8,
        deleted: wire.deleted,
    };
    Entry::try_new(head, wire.key, wire.value)
}

/// Whether a received entry equals a held one.
fn is_same(wire: &WireEntry<'_>, entry: &Entry) -> bool {
    wire.seq == entry.seq()
        && wire.deleted == entry.head().deleted
        && wire.key == entry.key()
        && wire.type_url == entry.type_url()
        && wire.value == entry.value()
}
