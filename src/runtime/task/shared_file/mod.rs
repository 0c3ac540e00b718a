//! The files of the shared values, in `shared_file` or in the state directory: loads them when a
//! node opens, logs the application's writes at once, and saves everything else in the background.

#![allow(clippy::disallowed_methods, reason = "paces the saves")]

mod disk;
mod log;
mod reader;
mod saver;

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::time::timeout;

use crate::config::settings::Settings;
use crate::error::{Result, Status};
use crate::lock::Mutex;
use crate::model::NodeState;
use crate::model::event::Level;
use crate::runtime::host::blocking::{Job, Outcome};
use crate::runtime::host::clock;
use crate::runtime::task::state_dir::{StateDir, holds_values};
use crate::runtime::task::wait::Signals;
use crate::store::Store;
use crate::store::shared::snapshot;
use disk::Disk;
use log::Log;
use reader::{Reader, Stored, file_error};
use saver::{Files, Saver, TARGET, stored_form};

/// Delay between a change and its save, so that a burst of writes costs one save.
const DELAY: Duration = Duration::from_millis(100);

/// The pause after a save is this many times as long as the save, which bounds the CPU and disk
/// share of saving.
const PAUSE_FACTOR: u32 = 10;

/// Maximum of that pause, because a power failure loses the changes made during it.
const PAUSE_MAX: Duration = Duration::from_secs(5);

/// Interval at which a starting node checks its files. In a reload, an old worker may save a value
/// and exit after the new worker has opened them, and before the two have met.
const STARTING_INTERVAL: Duration = Duration::from_millis(50);

/// Interval at which an idle node checks its files. A crash loses the values only if it follows a
/// deletion of the files within this time. Checking an unchanged file costs one `stat`.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Maximum time for which the start of `wait_saved` blocks for that check.
const CHECK_WAIT: Duration = Duration::from_millis(50);

/// Minimum pause before a failed save is retried.
const RETRY: Duration = Duration::from_secs(1);

/// Time after which a save counts as hanging. Callers, and the end of a node, wait no longer.
const SAVE_WAIT: Duration = Duration::from_secs(10);

/// The same limit at exit. It is shorter, because Docker kills a stopping process after 10 s.
pub(crate) const EXIT_SAVE_WAIT: Duration = Duration::from_secs(5);

/// The saved shared values of one node.
#[derive(Debug)]
pub(crate) struct SharedFile {
    files: Files,
    /// Locked during a save.
    saver: Mutex<Saver>,
    is_closing: AtomicBool,
    /// One exit handler has timed out on the disk, so the next one does not wait again.
    has_exit_timed_out: AtomicBool,
}

impl SharedFile {
    /// Loads the files of `shared_file` if it is set, or else of `state_dir`. No other process may
    /// use `unique` at the same time.
    ///
    /// # Errors
    /// `BadSetting`: a file is not this cluster's, cannot be read or written, or exceeds a limit.
    pub(crate) fn open(
        store: &Store,
        state_dir: Option<Arc<StateDir>>,
        unique: u64,
    ) -> Result<Option<Arc<SharedFile>>> {
        let settings = store.settings();
        let state_dir = state_dir.filter(|_| holds_values(&settings));
        let disk = match &state_dir {
            Some(directory) => Disk::new(&directory.shared_file()),
            None if settings.has_shared_file() => Disk::new(Path::new(&settings.shared_file)),
            None => return Ok(None),
        };
        // Before the read, because another worker renews it once it has dropped outdated values.
        let age = state_dir.as_deref().and_then(StateDir::time_since_use);
        let files = Files { disk, state_dir, log: Mutex::new(Log::new(unique)) };
        files.merge_duplicates(&settings)?;
        let (disk, mut reader) = (&files.disk, Reader::default());
        let stored = reader.read_all(disk, &settings)?;
        check_limits(disk, &stored, &settings)?;
        if let Some(age) = age.filter(|_| !stored.records.is_empty()) {
            store.note_last_use(clock::now(), clock::now().back(age));
        }
        // A full disk is no mistake in the settings. The node runs, and its first save warns.
        if files.state_dir.is_none()
            && let Some(error) = disk.probe(unique).err().filter(|error| !is_full(error))
        {
            let advice = "choose a path in an existing directory that this process may write to";
            let why = format!("cannot be written: {error}; {advice}");
            let failure = file_error(&settings, &disk.path, Status::BadSetting, &why);
            return Err(failure.caused_by(error));
        }
        store.log(Level::Info, TARGET, || {
            format!("shared values: loaded {} keys from {:?}", stored.records.len(), disk.path)
        });
        let saver = Mutex::new(Saver::load(reader, stored, store));
        store.attach_saver();
        let (is_closing, has_exit_timed_out) = Default::default();
        Ok(Some(Arc::new(SharedFile { files, saver, is_closing, has_exit_timed_out })))
    }

    /// The data file.
    pub(crate) fn path(&self) -> &Path {
        &self.files.disk.path
    }

    /// Appends the version of a key that the application has just written, so that it survives the
    /// death of this process. If that fails, the next save tries again and reports the error.
    pub(crate) fn log_write(&self, store: &Store, key: &str) {
        if !store.is_saver_idle()
            && let Some(record) = store.shared_record(clock::now(), clock::wall_us(), key)
        {
            let settings = store.settings();
            let _ = self.files.append(&settings, &stored_form(&settings, vec![record]));
        }
    }

    /// Checks the files for a caller that is about to wait for a save.
    ///
    /// It blocks for the check, which usually takes a fraction of a millisecond, so that a wait
    /// with a timeout of zero still succeeds if everything is saved.
    pub(crate) fn check_before_wait(self: &Arc<Self>, store: &Arc<Store>) {
        if !store.is_saver_idle() || self.save(store).wait(CHECK_WAIT) != Some(Ok(true)) {
            store.request_check();
        }
    }

    /// Like [`SharedFile::save`], for a node that closes or exits.
    pub(crate) fn save_last(self: &Arc<Self>, store: &Arc<Store>) -> Job<bool> {
        self.is_closing.store(true, Ordering::Relaxed);
        self.start_save(store, true)
    }

    /// Starts a save, which only checks the files if all changes are saved. The store gets the
    /// result.
    fn save(self: &Arc<Self>, store: &Arc<Store>) -> Job<bool> {
        self.start_save(store, false)
    }

    fn start_save(self: &Arc<Self>, store: &Arc<Store>, is_last: bool) -> Job<bool> {
        let (file, store) = (self.clone(), store.clone());
        Job::start(move || {
            let mut saver = file.saver.lock();
            let is_closing = file.is_closing.load(Ordering::Relaxed);
            // This thread may run after the node has closed, when the files are no longer its own.
            if !is_last && is_closing && !store.needs_save() {
                return Ok(true);
            }
            let is_stopping = is_closing || store.state() == NodeState::Left;
            let result = saver.save(&file.files, &store, is_stopping);
            let is_saved = result.is_ok();
            store.end_save(result);
            Ok(is_saved)
        })
    }

    /// Waits for a save for a limited time, and reports if it hangs or could not run. Returns
    /// whether it has succeeded.
    pub(crate) async fn supervise(&self, store: &Store, save: &Job<bool>) -> bool {
        self.check_outcome(store, timeout(SAVE_WAIT, save.ended()).await.ok(), SAVE_WAIT)
    }

    /// Saves for the last time, and blocks an exit handler for a limited time.
    pub(crate) fn save_at_exit(self: &Arc<Self>, store: &Arc<Store>) {
        if !self.has_exit_timed_out.load(Ordering::Relaxed) {
            let outcome = self.save_last(store).wait(EXIT_SAVE_WAIT);
            self.has_exit_timed_out.store(outcome.is_none(), Ordering::Relaxed);
            self.check_outcome(store, outcome, EXIT_SAVE_WAIT);
        }
    }

    fn check_outcome(&self, store: &Store, outcome: Option<Outcome<bool>>, wait: Duration) -> bool {
        let why = match outcome {
            Some(Ok(is_saved)) => return is_saved,
            Some(Err(why)) => why,
            None => format!("the disk has not responded for {wait:?}"),
        };
        store.fail_saves(u64::MAX, self.files.save_error(&store.settings(), io::Error::other(why)));
        false
    }

    /// Saves changes and checks the files, until the node ends.
    pub(crate) async fn follow(self: Arc<Self>, store: Arc<Store>, signals: Arc<Signals>) {
        let (mut resume, mut was_starting) = (clock::now(), true);
        loop {
            let interval = if was_starting { STARTING_INTERVAL } else { CHECK_INTERVAL };
            if timeout(interval, signals.wait_as_saver(|| store.needs_save())).await.is_ok() {
                let delay = resume.since(clock::now()).max(DELAY.min(interval));
                let _ = timeout(delay, signals.wait_as_saver(|| store.is_save_awaited())).await;
            }
            was_starting = store.is_starting();
            let (began, save) = (clock::now(), self.save(&store));
            let is_saved = self.supervise(&store, &save).await;
            // Waits for a save that hangs, so that threads do not pile up.
            if save.ended().await.is_err() {
                tokio::time::sleep(RETRY).await;
            }
            let pause = (clock::now().since(began) * PAUSE_FACTOR).min(PAUSE_MAX);
            resume = clock::now() + if is_saved { pause } else { pause.max(RETRY) };
        }
    }
}

/// Fails if a limit was lowered below what the files hold. The sides of a partition can together
/// exceed a limit, and the files that they leave must open with the same settings.
fn check_limits(disk: &Disk, stored: &Stored, settings: &Settings) -> Result<()> {
    let Some((_, former)) = &stored.header else { return Ok(()) };
    let (used, max) = (snapshot::usage(&stored.records), snapshot::limits(settings));
    let total = match settings.max_shared_size <= settings.max_state_size_per_member {
        true => "max_shared_size",
        false => "max_state_size_per_member",
    };
    for (used, max, former, unit, name) in [
        (used.bytes, max.bytes, former.bytes, "bytes of values", total),
        (used.keys, max.keys, former.keys, "keys", "max_keys_per_member"),
        (used.value, max.value, former.value, "bytes in one value", "max_value_size"),
    ] {
        if used > max && former > max {
            let why = format!("holds {used} {unit}, but {name} is {max}; raise that limit");
            return Err(file_error(settings, &disk.path, Status::BadSetting, &why));
        }
    }
    Ok(())
}

fn is_full(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}
