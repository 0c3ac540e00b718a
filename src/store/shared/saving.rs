//! Tracks which changes of shared values are on disk. The runtime does the saves; each has a
//! number, and a caller waits for the number of the save that covers its changes.
//!
//! Locks: that of the progress is taken under the index and under the table of goals.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::error::{Error, Result, Status};
use crate::lock::Mutex;
use crate::model::StateDisk;
use crate::store::Store;
use crate::store::news::News;
use crate::store::shared::index::is_placeholder;
use crate::store::shared::snapshot;
use crate::time::Time;
use crate::wire::shared_file::Record;

/// Number of changed keys above which a save takes all keys. It is about the most that the default
/// `max_shared_size` holds.
const CHANGED_KEYS_MAX: usize = 200_000;

#[derive(Debug, Default)]
pub(super) struct Saving {
    /// The index has changed since the last save began.
    is_dirty: AtomicBool,
    /// The keys of those changes; `None` for all keys. No lock is taken under it.
    changed: Mutex<Option<BTreeSet<Box<str>>>>,
    /// This node keeps no copy, because another member has a `shared_file`.
    is_suspended: AtomicBool,
    /// A save has covered all versions of the synced node, and none has failed since.
    is_file_usable: AtomicBool,
    /// The host was warned that its values end with this node.
    has_warned: AtomicBool,
    /// That warning, if no subscription could receive it.
    unread_warning: Mutex<Option<String>>,
    progress: Mutex<Progress>,
}

/// What a save must write.
pub(crate) struct Unsaved {
    /// Ordered by key.
    pub records: Vec<Record>,
    /// These are all versions that the node holds, and not only the changed ones.
    pub is_complete: bool,
}

#[derive(Debug, Default)]
struct Progress {
    /// Numbers of the last save that has begun, that has succeeded, and that a caller waits for.
    begun: u64,
    saved: u64,
    awaited: u64,
    /// The last failure since a success, and the number of the last save that it ends.
    failure: Option<(u64, Error)>,
    /// A runtime does the saves. The simulator only takes snapshots.
    has_saver: bool,
    /// The result of leaving, and the number of the save that it waits for.
    leave: Option<(bool, u64)>,
}

impl Store {
    /// Notes that a task does the saves from now on, and that its files have the present versions.
    pub(crate) fn attach_saver(&self) {
        *self.shared.saving.changed.lock() = Some(BTreeSet::new());
        // The first save creates a missing file, and updates the cluster name in an old one.
        self.shared.saving.is_dirty.store(true, Ordering::SeqCst);
        self.shared.saving.progress.lock().has_saver = true;
    }

    pub(in crate::store) fn has_saver(&self) -> bool {
        self.shared.saving.progress.lock().has_saver
    }

    /// Reports the result of leaving after the next save, because the process may end right then.
    pub(in crate::store) fn report_left_when_saved(&self, acknowledged: bool) {
        let number = self.request_check();
        self.shared.saving.progress.lock().leave = Some((acknowledged, number));
        self.report_saves();
    }

    fn report_saves(&self) {
        self.check_goals();
        let leave = self.shared.saving.progress.lock().leave;
        if let Some((acknowledged, _)) = leave.filter(|(_, at)| self.save_result(*at).is_some()) {
            let loss = self.unsaved_loss();
            self.report_left(acknowledged && loss.is_none(), loss);
        }
    }

    /// Why changes are lost if this node stops now: its last save has failed, and it has no peer.
    pub(crate) fn unsaved_loss(&self) -> Option<String> {
        self.unsaved_warning().filter(|_| self.members.find_address(|_| true).is_none())
    }

    /// The warning for a node that stops after a failed save.
    pub(crate) fn unsaved_warning(&self) -> Option<String> {
        let error = self.save_failure()?;
        Some(format!("its latest shared values may be lost. {}", error.message()))
    }

    /// Notes a change of the index, whose write lock the caller holds.
    pub(super) fn note_unsaved(&self, key: &str) {
        let mut changed = self.shared.saving.changed.lock();
        if let Some(keys) = changed.as_mut().filter(|keys| !keys.contains(key)) {
            keys.insert(key.into());
            // While the disk hangs, keys that come and go must not fill the memory.
            changed.take_if(|keys| keys.len() > CHANGED_KEYS_MAX);
        }
        drop(changed);
        let is_dirty = &self.shared.saving.is_dirty;
        if !is_dirty.load(Ordering::Relaxed) {
            is_dirty.store(true, Ordering::SeqCst);
            self.waker.wake_saver();
        }
    }

    /// Whether another save is needed: values have changed, the last save has failed, or a caller
    /// waits for one.
    pub(crate) fn needs_save(&self) -> bool {
        let progress = self.shared.saving.progress.lock();
        self.has_unsaved(&progress) || progress.awaited > progress.begun
    }

    /// Whether a caller waits for a save that has not begun.
    pub(crate) fn is_save_awaited(&self) -> bool {
        let progress = self.shared.saving.progress.lock();
        progress.awaited > progress.begun
    }

    /// Whether a caller has asked for a save that has not succeeded yet.
    pub(crate) fn is_save_owed(&self) -> bool {
        let progress = self.shared.saving.progress.lock();
        progress.awaited > progress.saved
    }

    /// Whether all versions have been saved, and no save is running or due.
    pub(crate) fn is_saver_idle(&self) -> bool {
        let progress = self.shared.saving.progress.lock();
        !self.has_unsaved(&progress) && progress.saved >= progress.begun.max(progress.awaited)
    }

    fn has_unsaved(&self, progress: &Progress) -> bool {
        self.shared.saving.is_dirty.load(Ordering::SeqCst) || progress.failure.is_some()
    }

    /// Returns the number of the save that covers all present versions, and has it start at once.
    pub(crate) fn request_save(&self) -> u64 {
        let progress = self.shared.saving.progress.lock();
        if !self.has_unsaved(&progress) {
            return progress.begun.max(progress.awaited);
        }
        drop(progress);
        self.request_check()
    }

    /// Has another save start at once, and returns its number. If no value has changed, that save
    /// checks that the file is intact.
    pub(crate) fn request_check(&self) -> u64 {
        let mut progress = self.shared.saving.progress.lock();
        progress.awaited = progress.begun + 1;
        self.waker.wake_saver();
        progress.awaited
    }

    /// Notes whether this node keeps no complete copy, because a member has a `shared_file`.
    pub(crate) fn suspend_saving(&self, is_suspended: bool) {
        self.shared.saving.is_suspended.store(is_suspended, Ordering::Relaxed);
    }

    /// Why this node does not save its shared values for good, and what to do about it.
    pub(crate) fn why_unsaved(&self) -> Option<&'static str> {
        let settings = self.settings();
        Some(match settings.state_disk {
            _ if self.shared.saving.is_suspended.load(Ordering::Relaxed) => {
                "another member has a shared_file; set shared_file on this node too"
            }
            _ if settings.saves_for_good() => return None,
            StateDisk::Temporary => {
                "its state directory is in a tmpfs or in a container's own layer; mount a volume, \
                 and set state_dir to it"
            }
            StateDisk::Missing => {
                "it has no writable home directory; set state_dir to a writable directory or volume"
            }
            _ if settings.observer => "it is an observer; save them on a member",
            _ => "it has a random port, or state_dir is off; set state_dir or shared_file",
        })
    }

    /// The result of a wait for the save with this number. `None` until there is one.
    pub(crate) fn saved_for_good(&self, number: u64) -> Option<Result<()>> {
        let Some(why) = self.why_unsaved() else { return self.save_result(number) };
        let text = format!("this node does not save shared values for good: {why}");
        Some(Err(Error::new(Status::BadSetting, text)))
    }

    /// The result of the save with this number, or of a later one. `None` until there is one.
    fn save_result(&self, number: u64) -> Option<Result<()>> {
        let progress = self.shared.saving.progress.lock();
        let failure = progress.failure.as_ref().filter(|(last, _)| number <= *last);
        (number <= progress.saved).then_some(Ok(())).or(failure.map(|(_, why)| Err(why.clone())))
    }

    /// Begins a save that only checks the file. Returns false, and begins nothing, if there are
    /// unsaved versions. If the check fails, [`Store::begin_save`] must follow.
    pub(crate) fn begin_check(&self) -> bool {
        let mut progress = self.shared.saving.progress.lock();
        if self.has_unsaved(&progress) {
            return false;
        }
        // A periodic check takes no number, so that it delays no caller.
        progress.begun = progress.begun.max(progress.awaited);
        true
    }

    /// Begins a save, and returns the changed versions. It returns all versions if `is_complete`,
    /// or if a changed key has no version any more. Saves must not overlap.
    pub(crate) fn begin_save(&self, now: Time, wall_us: u64, is_complete: bool) -> Unsaved {
        let (versions, is_complete) = {
            let index = self.shared.index.read();
            let mut progress = self.shared.saving.progress.lock();
            self.shared.saving.is_dirty.store(false, Ordering::SeqCst);
            progress.begun += 1;
            drop(progress);
            let keys = self.shared.saving.changed.lock().replace(BTreeSet::new());
            let version = |key: &str| index.get(key).filter(|one| !is_placeholder(one)).cloned();
            let keys = keys.filter(|_| !is_complete);
            match keys.and_then(|keys| keys.iter().map(|key| version(key)).collect()) {
                Some(changed) => (changed, false),
                None => (snapshot::versions(&index), true),
            }
        };
        let records = versions.iter().map(|one| snapshot::record(one, now, wall_us)).collect();
        Unsaved { records, is_complete }
    }

    /// Begins a save that writes nothing. The next save still gets the changed keys.
    pub(crate) fn skip_save(&self) {
        let index = self.shared.index.read();
        let mut progress = self.shared.saving.progress.lock();
        progress.begun += 1;
        // Versions that have arrived since the saver's look need another save.
        let is_done = index.size().0 == 0 || self.awaits_recovery();
        self.shared.saving.is_dirty.store(!is_done, Ordering::SeqCst);
    }

    /// Ends the save that has begun last.
    pub(crate) fn end_save(&self, result: Result<()>) {
        let mut progress = self.shared.saving.progress.lock();
        let number = progress.begun;
        match result {
            Ok(()) => (progress.saved, progress.failure) = (number, None),
            Err(error) => {
                drop(progress);
                return self.fail_saves(number, error);
            }
        }
        let is_complete = !self.has_unsaved(&progress);
        drop(progress);
        if is_complete && self.is_synced() {
            self.set_file_usable(true);
        }
        self.report_saves();
    }

    /// Whether other members can rely on this node's `shared_file` instead of their own copies.
    pub(crate) fn is_file_usable(&self) -> bool {
        self.shared.saving.is_file_usable.load(Ordering::Relaxed)
    }

    fn set_file_usable(&self, is_usable: bool) {
        if self.settings().has_shared_file()
            && self.shared.saving.is_file_usable.swap(is_usable, Ordering::Relaxed) != is_usable
        {
            self.news.add(News::SHARED);
            self.wake_engine();
        }
    }

    /// Ends the waits for all saves up to the number `last` with an error, and warns if the error
    /// is new. If a save hangs, `last` is `u64::MAX`, because no later save can begin.
    pub(crate) fn fail_saves(&self, last: u64, error: Error) {
        let former = self.shared.saving.progress.lock().failure.replace((last, error.clone()));
        self.set_file_usable(false);
        if former.is_none_or(|(_, former)| former != error) {
            self.warn_shared("shared_file", error.status(), error.message());
        }
        self.report_saves();
    }

    /// Why the file is not up to date, until a save succeeds.
    pub(crate) fn save_failure(&self) -> Option<Error> {
        self.shared.saving.progress.lock().failure.as_ref().map(|(_, error)| error.clone())
    }

    /// Warns once if this node stops, and shared values end with it.
    pub(crate) fn warn_if_last_holder(&self) {
        let settings = self.settings();
        let count = self.shared.index.read().value_size().0;
        if count == 0 || settings.observer || settings.saves_shared() {
            return;
        }
        let has_peer = self.members.find_address(|_| true).is_some();
        if !has_peer && !self.shared.saving.has_warned.swap(true, Ordering::Relaxed) {
            let text = format!(
                "this node is the last member that holds the shared values (keys: {count}), and \
                 they are lost when it stops: {}",
                self.why_unsaved().unwrap_or_default()
            );
            self.warn_shared("shared_file", Status::BadSetting, &text);
            if self.is_frozen() || !self.hub.has_warning_readers() {
                *self.shared.saving.unread_warning.lock() = Some(text);
            }
        }
    }

    /// Takes the warning of [`Store::warn_if_last_holder`] if the application did not receive it.
    pub(crate) fn take_last_holder_warning(&self) -> Option<String> {
        self.shared.saving.unread_warning.lock().take()
    }
}
