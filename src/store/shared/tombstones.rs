//! How long a node remembers deleted and expired keys.
//!
//! Tombstones have a budget of their own, so that they never block a write. Over the budget, those
//! with the lowest timestamps go first. That order is the same on every node; otherwise node A
//! would keep republishing what node B has just dropped.

use crate::config::settings::Settings;
use crate::store::Store;
use crate::store::entries::entry::Entry;
use crate::store::shared::index::Index;
use crate::time::Time;

/// A node with a file keeps old tombstones in one part in this many of its capacity.
const LASTING_PART: usize = 4;

/// Number of keys and bytes that all values may have. One last member must be able to carry them.
pub(super) fn capacity(settings: &Settings) -> (usize, usize) {
    (settings.max_keys_per_member, settings.max_shared_size.min(settings.max_state_size_per_member))
}

/// Number of keys and bytes of the tombstones that a file keeps.
pub(super) fn lasting_budget(settings: &Settings) -> (usize, usize) {
    let (keys, bytes) = capacity(settings);
    (keys.div_ceil(LASTING_PART), bytes / LASTING_PART)
}

/// When the tombstone of a key that was deleted at `deleted` expires. With a file it never does,
/// because after any fixed time an even older disk could revive the value.
pub(super) fn expiry(settings: &Settings, deleted: Time) -> Time {
    if settings.saves_shared() { Time::NEVER } else { deleted + settings.record_time() }
}

impl Store {
    /// Drops tombstones until the rest fit their budget. Recent tombstones may use the whole
    /// capacity, so that deleting all values at once drops none before it has spread.
    ///
    /// The engine gets no notice of `added`. It would fetch that tombstone again, without end.
    pub(super) fn trim_tombstones(&self, index: &mut Index, now: Time, added: Option<&Entry>) {
        let settings = self.settings();
        while let Some(oldest) = index.oldest_tombstone().cloned() {
            let is_old = oldest.head().written() + settings.record_time() <= now;
            let is_lasting = is_old && settings.saves_shared();
            let budget = if is_lasting { lasting_budget(&settings) } else { capacity(&settings) };
            let (keys, bytes) = index.tombstone_size();
            if keys <= budget.0 && bytes <= budget.1 {
                return;
            }
            index.remove(oldest.key());
            index.has_trimmed = true;
            if !added.is_some_and(|added| added.same(&oldest)) {
                self.note_shared(oldest.key());
            }
        }
    }
}
