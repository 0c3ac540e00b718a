//! Collects the tombstones of this node: those that are old, and those that cost more than they
//! save.
//!
//! A tombstone saves a member that has missed the delete from a reset, which sends the entries that
//! are not deleted. So tombstones are worth about as much memory as these entries have.

use std::time::Duration;

use crate::engine::log::Log;
use crate::store::Store;
use crate::store::entries::entry::ENTRY_OVERHEAD;
use crate::time::Time;

/// Number of tombstones that a small state may keep too, about 4 MB. Fewer would save little, and
/// send resets to members that are only a moment behind.
const WORTH_MIN: usize = 20_000;

/// Time within which members usually receive a tombstone: three default gossip intervals. It is
/// kept at least this long, so that the deletion of a large state causes no resets.
const SPREAD_TIME: Duration = Duration::from_secs(1);

impl Log {
    /// Number of tombstones that are worth their memory.
    fn tombstones_worth(&self) -> usize {
        (self.keys + self.bytes / ENTRY_OVERHEAD).max(WORTH_MIN)
    }

    /// Whether there are twice as many tombstones as are worth their memory. Collecting waits for
    /// that, so that a member that receives as fast as keys are deleted can complete a reset.
    pub(crate) fn has_surplus(&self) -> bool {
        self.tombstones.len() / 2 > self.tombstones_worth()
    }

    /// Collects the tombstones that were written `grace` ago, the oldest ones over `keep`, and a
    /// surplus. Returns whether the floor has risen.
    ///
    /// Starts only when a limit is exceeded by an eighth. Each rise restarts the resets that are
    /// under way, so that they would never end with a steady rate of deletes.
    pub(crate) fn collect(
        &mut self,
        now: Time,
        grace: Duration,
        keep: usize,
        store: &Store,
    ) -> bool {
        let Some(oldest) = self.oldest_tombstone() else { return false };
        if oldest > now.back(grace + grace / 8)
            && self.tombstones.len() <= keep.saturating_add(keep / 8)
            && !self.has_surplus()
        {
            return false;
        }
        let worth = if self.has_surplus() { self.tombstones_worth() } else { usize::MAX };
        let mut floor = self.floor;
        for (i, seq) in self.tombstones.iter().enumerate() {
            let left = self.tombstones.len() - i;
            let before = now.back(if left > worth { grace.min(SPREAD_TIME) } else { grace });
            let is_old = self.entry(*seq).is_none_or(|e| e.head().written() <= before);
            if *seq > self.held.watermark || !(left > keep || is_old) {
                break;
            }
            floor = *seq;
        }
        let has_risen = floor > self.floor;
        if has_risen {
            self.raise_floor(floor, store);
        }
        has_risen
    }

    fn oldest_tombstone(&self) -> Option<Time> {
        self.entry(*self.tombstones.first()?).map(|e| e.head().written())
    }
}
