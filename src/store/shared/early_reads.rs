//! Notices an application that is stuck with a default because it read a shared value too early.
//!
//! Subscriptions get shared values before the node is synced, but reads fail until then. A change
//! callback that reads the key thus gets its default, and is not called again at the sync.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::error::{Status, shown};
use crate::lock::Mutex;
use crate::store::Store;
use crate::time::Time;

#[derive(Debug, Default)]
pub(super) struct EarlyReads {
    /// By key, the version that a failed read would have returned. No lock is taken under it.
    missed: Mutex<BTreeMap<String, u64>>,
    /// Whether `missed` has an entry, so that other reads need no lock.
    has_missed: AtomicBool,
}

impl Store {
    /// Notes a read that has failed because this node is not synced.
    pub(crate) fn note_early_read(&self, now: Time, key: &str, is_prefix: bool) {
        let index = self.shared.index.read();
        if self.is_hiding_shared() {
            return;
        }
        let reads = &self.shared.early_reads;
        for version in index.find(key, is_prefix) {
            if version.is_visible(now) && self.hub.watches_shared(version) {
                reads.missed.lock().insert(version.key().to_owned(), version.seq());
                reads.has_missed.store(true, Ordering::Relaxed);
            }
        }
    }

    /// Notes a successful read, which makes up for an early read of the same keys.
    pub(crate) fn note_synced_read(&self, key: &str, is_prefix: bool) {
        let reads = &self.shared.early_reads;
        if reads.has_missed.load(Ordering::Relaxed) {
            let mut missed = reads.missed.lock();
            missed.retain(|other, _| other != key && !(is_prefix && other.starts_with(key)));
            reads.has_missed.store(!missed.is_empty(), Ordering::Relaxed);
        }
    }

    /// Warns if a value that was read too early has neither changed nor been read again. Returns
    /// the warning.
    pub(crate) fn warn_of_early_reads(&self) -> Option<String> {
        let reads = &self.shared.early_reads;
        reads.has_missed.store(false, Ordering::Relaxed);
        let missed = std::mem::take(&mut *reads.missed.lock());
        let is_current = |(key, seq): &(String, u64)| {
            self.shared_version(key).is_some_and(|version| version.seq() == *seq)
        };
        let (key, _) = missed.into_iter().find(is_current)?;
        let text = format!(
            "the shared value {} was read only before this node was synced, so the application \
             may still use its default; call wait_synced before you subscribe, because change \
             callbacks do not run again at the sync",
            shown(&key)
        );
        self.warn_shared("early_read", Status::NotReady, &text);
        Some(text)
    }
}
