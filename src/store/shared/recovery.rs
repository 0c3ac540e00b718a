//! Decides at the first sync what becomes of saved values that the node cannot rely on.
//!
//! - A *damaged* file is replaced with the values of the peers. Without them, the node refuses to
//!   start, because the application would take an empty cluster for the truth.
//! - An *outdated* state directory was last used before `departed_record`. For example, A stops,
//!   and B deletes a key. After a day, B forgets the deletion. A must not add the key again.

use std::sync::atomic::{AtomicBool, Ordering};

use crate::error::Status;
use crate::lock::Mutex;
use crate::store::Store;
use crate::store::shared::index::{DEFAULT_STAMP, carried_rank, rank};
use crate::time::Time;

#[derive(Debug, Default)]
pub(super) struct Recovery {
    /// Names the damaged file and the way out.
    damage: Mutex<Option<String>>,
    has_refused: AtomicBool,
    /// When an outdated directory was last used.
    outdated_since: Mutex<Option<Time>>,
}

impl Store {
    /// Notes whether the files are damaged. Only the state at the first sync counts.
    pub(crate) fn set_damage(&self, damage: Option<String>) {
        if !self.shared.recovery.has_refused.load(Ordering::Relaxed) {
            *self.shared.recovery.damage.lock() = damage;
        }
    }

    /// Notes that the restored values come from a state directory that was last used at `used`.
    pub fn note_last_use(&self, now: Time, used: Time) {
        let is_outdated = now.since(used) > self.settings().record_time();
        *self.shared.recovery.outdated_since.lock() = is_outdated.then_some(used);
    }

    /// Whether the files must stay as they are until the first sync.
    pub(crate) fn awaits_recovery(&self) -> bool {
        let recovery = &self.shared.recovery;
        self.is_starting()
            && (recovery.damage.lock().is_some() || recovery.outdated_since.lock().is_some())
    }

    /// Why this node refuses to start, once it does.
    pub(crate) fn start_refusal(&self) -> Option<String> {
        let recovery = &self.shared.recovery;
        recovery.has_refused.load(Ordering::Relaxed).then(|| recovery.damage.lock().clone())?
    }

    /// Whether this node may become synced: its files are intact, or its peers have values.
    pub(crate) fn settle_damage(&self) -> bool {
        if !self.is_starting() {
            return true;
        }
        let (recovery, stamp) = (&self.shared.recovery, self.latest_shared_stamp());
        let mut damage = recovery.damage.lock();
        if stamp > DEFAULT_STAMP && !recovery.has_refused.load(Ordering::Relaxed) {
            *damage = None;
        }
        recovery.has_refused.store(damage.is_some(), Ordering::Relaxed);
        damage.is_none()
    }

    /// Drops the outdated versions that no member has, if the cluster has run for long enough to
    /// have forgotten a deletion. Otherwise returns when the outdated directory was last used.
    pub(crate) fn settle_outdated(&self, now: Time) -> Option<Time> {
        let outdated_since = &self.shared.recovery.outdated_since;
        let since = (*outdated_since.lock())?;
        let record_time = self.settings().record_time();
        let has_run = self.marks(now).any(|mark| mark.history + record_time <= now);
        let dropped = if has_run { self.drop_unpublished(now) } else { 0 };
        // Last, because the saver may write as soon as it sees this.
        *outdated_since.lock() = None;
        if dropped > 0 {
            let text = format!(
                "{dropped} shared values in the state directory are dropped, because the running \
                 cluster lacks them, and the directory was last used before departed_record"
            );
            self.warn_shared("state_dir", Status::NotFound, &text);
        }
        (!has_run).then_some(since)
    }

    /// Returns the number of dropped values.
    fn drop_unpublished(&self, now: Time) -> usize {
        let mut dropped = 0;
        for key in self.shared_keys() {
            let Some(version) = self.shared_version(&key) else { continue };
            let copies = self.shared_copies(&key);
            if copies.iter().all(|copy| carried_rank(copy, now) != Some(rank(&version))) {
                dropped += usize::from(!version.head().deleted);
                self.forget_shared(now, &version);
                // The dropped version may have hidden a lower one, such as a default.
                copies.iter().for_each(|copy| self.take_in(now, copy));
            }
        }
        dropped
    }
}
