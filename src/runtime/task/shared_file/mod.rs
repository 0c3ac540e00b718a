//! The shared values file: loads it when a node opens, and saves changes on a thread of their own.
//!
//! Several workers may use one path, so each save locks the file, reads it, and merges into it.
//!
//! A deployment or a cleanup job may delete the file, or put an older copy in its place. A save
//! without changes therefore checks the file, and writes only if saved versions are missing.

#![allow(clippy::disallowed_methods, reason = "paces the saves")]

mod disk;

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::time::timeout;

use crate::config::settings::Settings;
use crate::error::{Error, Result, Status, shown};
use crate::lock::Mutex;
use crate::model::NodeState;
use crate::model::event::Level;
use crate::runtime::host::blocking::{Job, Outcome};
use crate::runtime::host::clock;
use crate::runtime::host::file_lock::FileLock;
use crate::runtime::task::stderr;
use crate::runtime::task::wait::Signals;
use crate::store::Store;
use crate::store::shared::snapshot::{self, Baseline};
use crate::wire::shared_file::{Content, Record, Unreadable, VERSION};
use disk::{Disk, Revision};

/// Part of the library that the log lines name.
const TARGET: &str = "runtime";

/// Delay between a change and its save, so that a burst of writes costs one save.
const DELAY: Duration = Duration::from_millis(100);

/// The pause after a save is this many times as long as the save, which bounds the CPU and disk
/// share of saving.
const PAUSE_FACTOR: u32 = 10;

/// Maximum of that pause, because a crash loses the changes made during it.
const PAUSE_MAX: Duration = Duration::from_secs(5);

/// Interval at which an unsynced node looks for changes by other workers.
const RELOAD_INTERVAL: Duration = Duration::from_millis(50);

/// Interval at which an idle node checks its file. A crash loses the values only if it follows a
/// deletion of the file within this time. A check of an unchanged file costs one `stat`.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Maximum time for which the start of `wait_saved` blocks for that check.
const CHECK_WAIT: Duration = Duration::from_millis(50);

/// Number of attempts of a save whose files are deleted while it runs. A recursive deletion can
/// hit one attempt with the files, and the next with the directory.
const ATTEMPTS: u32 = 3;

/// Minimum pause before a failed save is retried.
const RETRY: Duration = Duration::from_secs(1);

/// Time after which a save counts as hanging. Callers, and the end of a node, wait no longer.
const SAVE_WAIT: Duration = disk::LOCK_WAIT.saturating_mul(2);

/// The same limit at exit. It is shorter, because Docker kills a stopping process after 10 s.
pub(crate) const EXIT_SAVE_WAIT: Duration = Duration::from_secs(5);

/// The shared values file of one node.
#[derive(Debug)]
pub(crate) struct SharedFile {
    disk: Disk,
    /// Locked during a save.
    baseline: Mutex<Baseline>,
    /// The state of the file before it was last loaded.
    loaded: Mutex<Vec<Revision>>,
    /// A state of the data file that is known to hold the baseline.
    verified: Mutex<Option<Revision>>,
    /// Distinguishes this node's pending files from those of other workers.
    unique: u64,
    is_closing: AtomicBool,
    /// One exit handler has timed out on the disk, so the next one does not wait again.
    has_exit_timed_out: AtomicBool,
}

impl SharedFile {
    /// Loads the file of the store's settings, if they name one. No other process may use `unique`
    /// at the same time.
    ///
    /// # Errors
    /// `BadSetting`: the file is not this cluster's, cannot be read or written, or exceeds a limit.
    pub(crate) fn open(store: &Store, unique: u64) -> Result<Option<Arc<SharedFile>>> {
        let settings = store.settings();
        if !settings.saves_shared() {
            return Ok(None);
        }
        let disk = Disk::new(&settings.shared_file);
        let loaded = Mutex::new(disk.revision());
        let file = SharedFile {
            disk,
            baseline: Mutex::default(),
            loaded,
            verified: Mutex::default(),
            unique,
            is_closing: AtomicBool::new(false),
            has_exit_timed_out: AtomicBool::new(false),
        };
        file.check_pending(store)?;
        let (_, pending) = file.read_pending(&settings);
        let found = file.read(&settings)?;
        if let Found::Content(content) = &found {
            file.check_limits(content, &settings)?;
        }
        // A full disk is no mistake in the settings. The node runs, and its first save warns.
        if let Some(error) = file.disk.probe(unique).err().filter(|error| !is_full(error)) {
            let advice = "choose a path in an existing directory that this process may write to";
            let why = format!("cannot be written: {error}; {advice}");
            return Err(file.error(Status::BadSetting, &why).caused_by(error));
        }
        let content = match found {
            Found::Content(content) => Some(content),
            Found::Missing => None,
            // Another worker may have replaced it by now. Without the lock, a save tries again.
            Found::Corrupt => match file.disk.lock(|| false) {
                Ok(Some(lock)) => file.read_locked(&lock, store)?,
                Ok(None) | Err(_) => {
                    let why = "is truncated or corrupt, and cannot be locked; the node continues \
                               with the values that running members hold";
                    warn_of_corruption(store, file.error(Status::BadSetting, why).message());
                    None
                }
            },
        };
        let records = content.map(|content| content.records).unwrap_or_default();
        let (records, _) = unite(records, pending, &settings);
        store.log(Level::Info, TARGET, || {
            format!("shared_file: loaded {} keys from {:?}", records.len(), file.disk.path)
        });
        *file.baseline.lock() = Baseline::of(&records);
        store.restore_shared(clock::now(), clock::wall_us(), records);
        store.attach_saver();
        Ok(Some(Arc::new(file)))
    }

    fn error(&self, status: Status, why: &str) -> Error {
        Error::new(status, format!("shared_file: {:?} {why}", self.disk.path))
    }

    fn save_error(&self, error: io::Error) -> Error {
        let why = format!("cannot be saved: {error}; a running node keeps its values and retries");
        self.error(Status::NoResources, &why).caused_by(error)
    }

    /// Reads the file. An error means that it must be left alone.
    fn read(&self, settings: &Settings) -> Result<Found> {
        let why = match self.disk.read() {
            Ok(None) => return Ok(Found::Missing),
            Ok(Some(Err(Unreadable::Corrupt))) => return Ok(Found::Corrupt),
            Ok(Some(Ok(content))) if settings.cluster_names().any(|n| n == content.cluster) => {
                return Ok(Found::Content(content));
            }
            Ok(Some(Ok(content))) => format!(
                "belongs to the cluster {}, not {}; choose another path, or set cluster_alias if \
                 the cluster was renamed",
                shown(&content.cluster),
                shown(&settings.cluster)
            ),
            Ok(Some(Err(Unreadable::Foreign))) => {
                "is not a shared values file; choose another path, or restore a backup".to_owned()
            }
            Ok(Some(Err(Unreadable::Version(version)))) => format!(
                "has format version {version}, but this release reads version {VERSION}; upgrade \
                 the library, or choose another path"
            ),
            Err(error) => {
                let why = format!("cannot be read: {error}; check the path and its permissions");
                return Err(self.error(Status::BadSetting, &why).caused_by(error));
            }
        };
        Err(self.error(Status::BadSetting, &why))
    }

    /// Applies the limits to the pending files, and warns of those that cannot be loaded.
    fn check_pending(&self, store: &Store) -> Result<()> {
        for file in self.disk.pending() {
            match file.read() {
                // Another worker has merged it.
                Ok(None) => {}
                Ok(Some(Ok(content))) => self.check_limits(&content, &store.settings())?,
                Ok(Some(Err(_))) | Err(_) => {
                    let text = format!(
                        "shared_file: {:?} is corrupt or unreadable, so the last writes of a \
                         stopped node may be missing; restore or delete that file",
                        file.path
                    );
                    warn_of_corruption(store, &text);
                }
            }
        }
        Ok(())
    }

    /// The valid pending files of this cluster, and their records. Without the lock, read them
    /// before the data file, because a save moves their records there.
    fn read_pending(&self, settings: &Settings) -> (Vec<Disk>, Vec<Record>) {
        let (mut files, mut records) = (Vec::new(), Vec::new());
        for file in self.disk.pending() {
            if let Ok(Some(Ok(content))) = file.read()
                && settings.cluster_names().any(|name| name == content.cluster)
            {
                records = unite(records, content.records, settings).0;
                files.push(file);
            }
        }
        (files, records)
    }

    /// Reads the file, and sets it aside if it is corrupt.
    fn read_locked(&self, lock: &FileLock, store: &Store) -> Result<Option<Content>> {
        match self.read(&store.settings())? {
            Found::Content(content) => Ok(Some(content)),
            Found::Missing => Ok(None),
            Found::Corrupt => {
                let aside = self.disk.set_aside(lock).map_err(|error| self.save_error(error))?;
                let why = format!(
                    "is truncated or corrupt, and was renamed to {aside:?}; the node continues \
                     with the values that running members hold"
                );
                warn_of_corruption(store, self.error(Status::BadSetting, &why).message());
                Ok(None)
            }
        }
    }

    /// Fails if a limit was lowered below what the file holds. The sides of a partition can
    /// together exceed a limit, and the file that they leave must open with the same settings.
    fn check_limits(&self, content: &Content, settings: &Settings) -> Result<()> {
        let (used, max) = (snapshot::usage(&content.records), snapshot::limits(settings));
        let former = content.limits;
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
                return Err(self.error(Status::BadSetting, &why));
            }
        }
        Ok(())
    }

    /// Whether the files still hold the versions of the last save. It takes no lock and writes
    /// nothing, so idle workers that share a file do not disturb each other or a file watcher.
    fn is_intact(&self, settings: &Settings, baseline: &Baseline) -> bool {
        // Before the read, so that a change during the read causes another check.
        let revision = self.disk.data_revision();
        if revision.is_some() && revision == *self.verified.lock() {
            return true;
        }
        let (files, pending) = self.read_pending(settings);
        let records = match self.read(settings) {
            Ok(Found::Content(content)) => content.records,
            Ok(Found::Missing) => Vec::new(),
            Ok(Found::Corrupt) | Err(_) => return false,
        };
        let is_intact = baseline.count_missing(&unite(records, pending, settings).0) == 0;
        *self.verified.lock() = revision.filter(|_| is_intact && files.is_empty());
        is_intact
    }

    /// Merges `held` into the file, and writes it if that changes it.
    fn write(&self, store: &Store, held: Vec<Record>, baseline: &Baseline) -> Result<()> {
        let is_stopping = || {
            self.is_closing.load(Ordering::Relaxed)
                || matches!(store.state(), NodeState::Leaving | NodeState::Left)
        };
        // A deployment that runs `rm -r app; mv app.new app` must not find `app` created again. So
        // a background save only reports a missing directory, and waits for its return.
        let may_create = self.is_closing.load(Ordering::Relaxed) || store.is_save_owed();
        self.disk.restore_directory(may_create).map_err(|error| self.save_error(error))?;
        let lock = self.disk.lock(is_stopping).map_err(|error| self.save_error(error))?;
        let settings = store.settings();
        let (cluster, limits) = (settings.cluster.clone(), snapshot::limits(&settings));
        let Some(lock) = lock else {
            let content = Content { cluster, limits, records: held };
            return self.disk.add_pending(self.unique, &content).map_err(|e| self.save_error(e));
        };
        let existed = self.disk.data_revision().is_some();
        let old = self.read_locked(&lock, store)?;
        // A corrupt file has its own warning.
        let was_corrupt = existed && old.is_none();
        let old = old.unwrap_or_default();
        let (files, pending) = self.read_pending(&settings);
        let (saved, has_grown) = unite(old.records, pending, &settings);
        let missing = baseline.count_missing(&saved);
        let (records, has_changed) = snapshot::merge(saved, held, baseline, &settings);
        let result = if has_grown || has_changed || cluster != old.cluster || limits != old.limits {
            self.disk.replace(&lock, &Content { cluster, limits, records })
        } else {
            // The worker that wrote the file may have been killed right after its rename.
            self.disk.sync_directory()
        };
        result.map_err(|error| self.save_error(error))?;
        files.into_iter().for_each(|file| file.remove(&lock));
        if missing > 0 && has_changed && !was_corrupt {
            let what = if existed { "replaced by an older copy" } else { "deleted" };
            let why = format!(
                "was {what} while the node was running, and has been written again (missing keys: \
                 {missing}); choose a path that deployments and cleanup jobs leave alone"
            );
            let error = self.error(Status::BadSetting, &why);
            store.warn("shared_file", Level::Warn, error.status(), TARGET, error.message());
        }
        Ok(())
    }

    /// Checks the file for a caller that is about to wait for a save.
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

    /// Starts a save, which only checks the file if all changes are saved. The store gets the
    /// result.
    fn save(self: &Arc<Self>, store: &Arc<Store>) -> Job<bool> {
        self.start_save(store, false)
    }

    fn start_save(self: &Arc<Self>, store: &Arc<Store>, is_last: bool) -> Job<bool> {
        let (file, store) = (self.clone(), store.clone());
        Job::start(move || {
            let mut baseline = file.baseline.lock();
            // This thread may run after the node has closed, when the file is no longer its own.
            if !is_last && file.is_closing.load(Ordering::Relaxed) && !store.needs_save() {
                return Ok(true);
            }
            let result = match store.begin_check() && file.is_intact(&store.settings(), &baseline) {
                true => Ok(()),
                false => file.save_versions(&store, &mut baseline),
            };
            let is_saved = result.is_ok();
            store.end_save(result);
            Ok(is_saved)
        })
    }

    fn save_versions(&self, store: &Store, baseline: &mut Baseline) -> Result<()> {
        *self.verified.lock() = None;
        let mut attempt = 1;
        loop {
            let held = store.begin_save(clock::now(), clock::wall_us());
            let next = Baseline::of(&held);
            match self.write(store, held, baseline) {
                Err(error) if attempt < ATTEMPTS && is_caused_by_deletion(&error) => attempt += 1,
                result => return result.map(|()| *baseline = next),
            }
        }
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
        store.fail_saves(u64::MAX, self.save_error(io::Error::other(why)));
        false
    }

    /// Loads what other workers have saved since the last load. The next save reports errors.
    fn reload(&self, store: &Store) {
        let revision = self.disk.revision();
        if std::mem::replace(&mut *self.loaded.lock(), revision.clone()) == revision {
            return;
        }
        let settings = store.settings();
        let (_, mut records) = self.read_pending(&settings);
        if let Ok(Found::Content(content)) = self.read(&settings) {
            records.extend(content.records);
        }
        let baseline = self.baseline.lock();
        records.retain(|record| !baseline.covers(record));
        if !records.is_empty() {
            store.restore_shared(clock::now(), clock::wall_us(), records);
        }
    }

    /// Follows the file until the node is synced. In a reload, an old worker may save a value and
    /// exit after the new worker has opened the file, and before the two have met.
    pub(crate) async fn reload_until_synced(self: Arc<Self>, store: Arc<Store>) {
        let mut is_last = store.is_synced();
        while !is_last {
            tokio::time::sleep(RELOAD_INTERVAL).await;
            is_last = store.is_synced();
            let (file, store) = (self.clone(), store.clone());
            let reload = Job::start(move || {
                file.reload(&store);
                Ok(())
            });
            // Without a thread, the next turn tries again.
            let _ = reload.ended().await;
        }
    }

    /// Saves changes and checks the file, until the node ends.
    pub(crate) async fn follow(self: Arc<Self>, store: Arc<Store>, signals: Arc<Signals>) {
        let mut resume = clock::now();
        loop {
            if timeout(CHECK_INTERVAL, signals.wait_as_saver(|| store.needs_save())).await.is_ok() {
                let delay = resume.since(clock::now()).max(DELAY);
                let _ = timeout(delay, signals.wait_as_saver(|| store.is_save_awaited())).await;
            }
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

/// A file that this node may replace.
enum Found {
    Content(Content),
    Missing,
    Corrupt,
}

/// Keeps the higher version of each key. Also returns whether `more` has changed anything.
fn unite(records: Vec<Record>, more: Vec<Record>, settings: &Settings) -> (Vec<Record>, bool) {
    if more.is_empty() {
        return (records, false);
    }
    snapshot::merge(records, more, &Baseline::default(), settings)
}

/// Without a log subscriber, a single server would otherwise start with no values and no message.
fn warn_of_corruption(store: &Store, text: &str) {
    store.warn("shared_file", Level::Warn, Status::BadSetting, TARGET, text);
    if !store.hub.has_warning_readers() {
        stderr::warn(store, text);
    }
}

fn is_caused_by_deletion(error: &Error) -> bool {
    let cause =
        std::error::Error::source(error).and_then(|cause| cause.downcast_ref::<io::Error>());
    cause.is_some_and(|cause| cause.kind() == io::ErrorKind::NotFound)
}

fn is_full(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}
