//! Evicts the oldest entries of this node's journals when a write would exceed a per-member limit.
//!
//! A journal is bounded by `keep`, which says nothing about bytes. Without eviction, a journal that
//! reaches `max_state_size_per_member` first would block every later `append` and `set`.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::collections::allocation;
use crate::collections::hash::HashMap;
use crate::error::{Result, Status, shown};
use crate::model::event::Level;
use crate::model::keys::journal_of;
use crate::store::entries::ends::Deleted;
use crate::store::entries::writer::Write;
use crate::store::{SetRequest, Store};
use crate::time::Time;

/// Minimum interval between two warnings. A full journal evicts with every append.
const WARNING_INTERVAL: Duration = Duration::from_secs(30);

/// The writer's state of its own journals.
#[derive(Default)]
pub(in crate::store) struct OwnJournals {
    pub(super) deleted: Deleted,
    /// Slots that eviction has emptied, by journal. Reusing them replaces their tombstones.
    pub(super) free_slots: HashMap<Box<str>, BTreeSet<String>>,
    next_warning: Time,
}

impl OwnJournals {
    /// A slot that eviction has emptied, and that no append has reused yet.
    pub(super) fn free_slot(
        &mut self,
        journal: &str,
        is_free: impl Fn(&String) -> bool,
    ) -> Option<String> {
        let slots = self.free_slots.get_mut(journal)?;
        while !is_free(slots.first()?) {
            slots.pop_first();
        }
        slots.first().cloned()
    }
}

impl Store {
    /// Sets an own entry or a journal slot, and evicts journal entries if a limit requires it.
    /// Evicts nothing for a write that would fail anyway.
    pub(super) fn set_evicting(
        &self,
        now: Time,
        key: &str,
        request: SetRequest<'_>,
        own: &mut OwnJournals,
    ) -> Result<u64> {
        let (mut key, journal) = (key.to_owned(), journal_of(key));
        // Repeats if another thread takes the room. Each round evicts at least one entry.
        loop {
            let error = match self.write(now, &key, Write::Set(request)) {
                Err(error) if error.status() == Status::Limit => error,
                result => return result,
            };
            let excess = self.excess(&key, &request);
            let Some(mut victims) = self.hub.journals().evictable(self.own, &key, excess) else {
                self.alerts.raise("limit", error.message());
                return Err(error);
            };
            // Another thread has made room meanwhile.
            let Some(first) = victims.first().cloned() else { continue };
            // Do not evict for a write that has no memory for its two copies of the value.
            allocation::check(2 * request.value.len())?;
            let evicted_from = journal_of(first.key()).unwrap_or_default();
            self.warn_of_eviction(now, own, evicted_from, excess.0 > 0);
            // Overwriting the oldest entry leaves no tombstone, and never empties the journal.
            let is_free = self.entry(&key, self.own).is_none_or(|old| old.head().deleted);
            if is_free && journal == Some(evicted_from) {
                key = victims.remove(0).key().to_owned();
            }
            for victim in victims {
                self.write(now, victim.key(), Write::Delete)?;
                let journal = journal_of(victim.key()).unwrap_or_default();
                own.free_slots.entry(journal.into()).or_default().insert(victim.key().to_owned());
            }
        }
    }

    fn warn_of_eviction(&self, now: Time, own: &mut OwnJournals, journal: &str, for_keys: bool) {
        if now < own.next_warning {
            return;
        }
        own.next_warning = now + WARNING_INTERVAL;
        let settings = self.settings();
        let limit = match for_keys {
            true => format!("max_keys_per_member ({})", settings.max_keys_per_member),
            false => {
                format!("max_state_size_per_member ({} bytes)", settings.max_state_size_per_member)
            }
        };
        let text = format!(
            "evicting the oldest entries of journal {} because this node has reached {limit}; slow \
             readers will see a gap. Lower the journal's keep, or raise the limit on all members",
            shown(journal)
        );
        self.warn("journal_limit", Level::Warn, Status::Limit, "store", &text);
    }
}
