//! Bounds the marks of keys that came and went while the host took nothing.
//!
//! Such a key is *untold*: no event has named it. Its mark stays while the store has a trace of it,
//! such as a tombstone. After that it is *bygone*, and only a few of those are kept. The end of a
//! key that the host may know is always delivered.

use crate::store::entries::entry::Entry;
use crate::store::events::queue::delivered::{same_key, shrink, widen};
use crate::store::events::queue::mark::{MarkKind, flag};
use crate::store::events::queue::subscription::{Lists, Pending};

/// Maximum number of marks of bygone keys in a subscription. A host that is behind by fewer misses
/// no event at all.
pub(in crate::store::events::queue) const BYGONE_MAX: usize = 1024;

impl Pending {
    /// Follows the store, which keeps nothing of this version any more.
    pub(super) fn forgotten(&mut self, lists: &mut Lists<'_>, entry: &Entry, hash: u32) {
        let is_removed = || self.subscriber.members.get(entry.head().life.nonce).is_none();
        let Some(at) = self.find_entry(lists.slab, hash, entry) else {
            if !self.untold.is_empty() && is_removed() {
                self.take_untold(entry, hash);
            }
            return;
        };
        let MarkKind::Entry(held, flags) = &mut lists.slab.get_mut(at).what else { return };
        let is_untold = *flags & (flag::UNTOLD | flag::FRESH) != 0 && *flags & flag::BYGONE == 0;
        // The end of a visible entry is offered next, unless its owner was removed.
        let is_over = held.head().deleted || *flags & flag::EXPIRED != 0 || is_removed();
        // During the set-up, a mark keeps an older version from being read.
        if !is_untold || !is_over || held.seq() != entry.seq() || self.is_initializing() {
            return;
        }
        if self.bygone < BYGONE_MAX {
            *flags |= flag::BYGONE;
            self.bygone += 1;
        } else {
            self.remove(lists, at);
        }
    }

    /// Remembers an untold key that gets no mark. A host without waiting events is not behind.
    pub(super) fn note_untold(&mut self, entry: &Entry, hash: u32) {
        if self.live > 0 {
            self.untold.insert_unique(widen(hash), (hash, entry.clone()), |(hash, _)| widen(*hash));
        }
    }

    /// Forgets an untold key without a mark. Returns whether it was one.
    pub(super) fn take_untold(&mut self, entry: &Entry, hash: u32) -> bool {
        if self.untold.is_empty() {
            return false;
        }
        let found = self.untold.find_entry(widen(hash), |(_, held)| same_key(held, entry));
        let was_there = found.map(|found| drop(found.remove())).is_ok();
        shrink(&mut self.untold, |(hash, _)| *hash);
        was_there
    }
}
