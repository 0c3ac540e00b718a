//! Changes of a whole log, made in pieces. A log may have a million entries, and changing all of
//! them at once takes a second, in which no packet, timer or call of a host is served.
//!
//! In this way entries adopt a raised generation, leave the store with their member, and leave the
//! [`super::quarantine`].

use std::ops::Bound::{Excluded, Unbounded};

use crate::engine::log::Log;
use crate::engine::log::item::Item;
use crate::model::LifeRef;
use crate::store::Store;
use crate::time::Time;

/// Maximum number of entries in a piece. Packets and hosts wait for a whole piece, and a smaller
/// one needs more wake-ups for a large log.
pub(super) const PIECE: usize = 1024;

/// A raised generation that some entries have not adopted yet.
#[derive(Debug)]
pub(super) struct Relabel {
    life: LifeRef,
    /// Entries up to this number have adopted it.
    done: u64,
}

impl Log {
    /// Begins to adopt a raised generation of the owner. Entries and numbers stay.
    pub(crate) fn raise_generation(&mut self, life: &LifeRef, store: &Store) {
        self.relabel = Some(Box::new(Relabel { life: life.clone(), done: 0 }));
        self.relabel(store);
    }

    fn relabel(&mut self, store: &Store) {
        let Some(mut relabel) = self.relabel.take() else { return };
        let mut count = 0;
        for (seq, item) in self.items.range_mut((Excluded(relabel.done), Unbounded)).take(PIECE) {
            (relabel.done, count) = (*seq, count + 1);
            if let Item::Entry(entry) = item
                && entry.head().life.generation != relabel.life.generation
            {
                let raised = entry.of_life(&relabel.life);
                store.replace_equal(entry, &raised);
                *entry = raised;
            }
        }
        if count == PIECE {
            self.relabel = Some(relabel);
        }
    }

    /// Removes entries from the log and from the store. Returns whether the log is empty.
    pub(crate) fn clear(&mut self, store: &Store) -> bool {
        for _ in 0..PIECE {
            match self.items.pop_first() {
                Some((_, Item::Entry(entry))) => _ = store.forget(&entry),
                Some((_, Item::Stub)) => {}
                None => break,
            }
        }
        let is_empty = self.items.is_empty();
        if is_empty {
            *self = Log::default();
        }
        is_empty
    }

    /// Whether a change has pieces left that can be made now.
    pub(crate) fn has_pieces(&self) -> bool {
        self.relabel.is_some() || self.is_releasable()
    }

    /// Makes the next piece.
    pub(crate) fn next_piece(&mut self, store: &Store, now: Time) {
        self.relabel(store);
        self.release_quarantine(store, now);
    }
}
