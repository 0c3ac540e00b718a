//! Shared values before the first sync: restored values stay hidden, and defaults wait.
//!
//! Either may be outdated. Node A restores `limit=10` while the running node B has `limit=20`.
//! Subscribers on A must see only 20.

use std::sync::atomic::{AtomicBool, Ordering};

use crate::error::{Error, Result, Status, shown};
use crate::lock::Mutex;
use crate::store::entries::entry::Entry;
use crate::store::shared::draft::Draft;
use crate::store::shared::index::{DEFAULT_STAMP, Index};
use crate::store::shared::snapshot::is_loaded_default;
use crate::store::{SetRequest, Store};
use crate::time::Time;

/// Changes only under the write lock of the index.
#[derive(Debug)]
pub(super) struct Startup {
    /// The defaults that wait for the first sync; `None` after it.
    defaults: Mutex<Option<Index>>,
    has_restored: AtomicBool,
    is_hiding: AtomicBool,
}

impl Default for Startup {
    fn default() -> Startup {
        let (has_restored, is_hiding) = Default::default();
        Startup { defaults: Mutex::new(Some(Index::default())), has_restored, is_hiding }
    }
}

impl Startup {
    /// Notes that versions come from a file.
    pub(super) fn note_restored(&self) {
        self.has_restored.store(true, Ordering::Relaxed);
        self.is_hiding.store(self.defaults.lock().is_some(), Ordering::Relaxed);
    }
}

impl Store {
    /// Whether this node has loaded at least one value or tombstone from its file.
    pub fn has_restored_shared(&self) -> bool {
        self.shared.startup.has_restored.load(Ordering::Relaxed)
    }

    /// Whether this node has never been synced.
    pub(crate) fn is_starting(&self) -> bool {
        self.shared.startup.defaults.lock().is_some()
    }

    /// The timestamp of the latest write or deletion that this node knows; 0 if there is none.
    pub(crate) fn latest_shared_stamp(&self) -> u64 {
        self.shared.index.read().stamp_max
    }

    /// Whether subscriptions get no shared values yet. The caller holds the lock of the index.
    pub(in crate::store) fn is_hiding_shared(&self) -> bool {
        self.shared.startup.is_hiding.load(Ordering::Relaxed)
    }

    /// Writes a value that loses to every real write or deletion, unless the key has a version.
    /// Before the first sync, the write waits for it. Returns a sequence number as
    /// [`Store::share`] does, if the value was published now.
    ///
    /// # Errors
    /// Those of [`Store::set`]. `InvalidArgument`: the request has a TTL.
    pub fn share_default(
        &self,
        now: Time,
        key: &str,
        request: SetRequest<'_>,
    ) -> Result<Option<u64>> {
        self.check_shared_request(key, &request)?;
        if request.ttl.is_some() {
            let text = format!("the default of {} cannot have a TTL; pass none", shown(key));
            return Err(Error::new(Status::InvalidArgument, text));
        }
        self.check_writable()?;
        let draft = Draft {
            key,
            writer: self.own_life(),
            stamp: DEFAULT_STAMP,
            value: Some((request.type_url, request.value)),
            written: now,
            expires: Time::NEVER,
        };
        let version = self.try_version_of(now, draft)?;
        let mut index = self.shared.index.write();
        let mut defaults = self.shared.startup.defaults.lock();
        let Some(waiting) = defaults.as_mut() else {
            return self.put_default(&mut index, &version);
        };
        if waiting.get(key).is_none() {
            self.check_room(waiting, &version)?;
            waiting.put(version);
        }
        Ok(None)
    }

    fn put_default(&self, index: &mut Index, version: &Entry) -> Result<Option<u64>> {
        // Also if that version is a default: replacing it would make the value flap in a rollout.
        if index.get(version.key()).is_some_and(|winner| !is_loaded_default(winner)) {
            return Ok(None);
        }
        self.put_own(index, version).map(Some)
    }

    /// At the first sync, shows the restored values to subscriptions and writes the defaults.
    pub(in crate::store) fn finish_shared_startup(&self) {
        let mut index = self.shared.index.write();
        let Some(defaults) = self.shared.startup.defaults.lock().take() else { return };
        if self.shared.startup.is_hiding.swap(false, Ordering::Relaxed) {
            let values = index.find("", true).filter(|version| !version.head().deleted);
            values.for_each(|version| self.hub.shared(version, None));
        }
        let failures = defaults.find("", true).map(|one| self.put_default(&mut index, one));
        let failures: Vec<Error> = failures.filter_map(Result::err).collect();
        drop(index);
        if let Some(first) = failures.first() {
            let text = format!("{} shared defaults were not written: {first}", failures.len());
            self.warn_shared("shared", first.status(), &text);
        }
    }
}
