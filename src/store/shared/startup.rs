//! Shared values before the first sync: values stay hidden, and defaults wait.
//!
//! Either may be outdated. Node A restores `limit=10` while the running node B has `limit=20`.
//! Subscribers on A must see only 20. Reads fail until the sync too, so an earlier callback that
//! reads the key would get its default, and would not be called again.
//!
//! A node remembers its defaults, and writes one again when the value that has replaced it expires.

use std::sync::atomic::{AtomicBool, Ordering};

use crate::error::{Error, Result, Status, shown};
use crate::lock::Mutex;
use crate::store::entries::entry::Entry;
use crate::store::shared::draft::Draft;
use crate::store::shared::index::{DEFAULT_STAMP, Index, is_expiry};
use crate::store::shared::snapshot::is_loaded_default;
use crate::store::{SetRequest, Store};
use crate::time::Time;
use crate::wire::frame::COUNTER_LIMIT;

/// Changes only under the write lock of the index.
#[derive(Debug, Default)]
pub(super) struct Startup {
    /// The application's first default of each key.
    defaults: Mutex<Index>,
    /// The first sync has happened.
    is_finished: AtomicBool,
    has_restored: AtomicBool,
}

impl Startup {
    /// Notes that versions come from a file.
    pub(super) fn note_restored(&self) {
        self.has_restored.store(true, Ordering::Relaxed);
    }
}

impl Store {
    /// Whether this node has loaded at least one value or tombstone from its file.
    pub fn has_restored_shared(&self) -> bool {
        self.shared.startup.has_restored.load(Ordering::Relaxed)
    }

    /// Whether this node has never been synced.
    pub(crate) fn is_starting(&self) -> bool {
        !self.shared.startup.is_finished.load(Ordering::SeqCst)
    }

    /// The timestamp of the latest write or deletion that this node knows; 0 if there is none.
    pub(crate) fn latest_shared_stamp(&self) -> u64 {
        self.shared.index.read().stamp_max
    }

    /// Whether subscriptions get no shared values yet. The caller holds the lock of the index.
    pub(in crate::store) fn is_hiding_shared(&self) -> bool {
        self.is_starting()
    }

    /// Writes a value that loses to every real write or deletion, unless the key has a value or was
    /// deleted. Before the first sync, the write waits for it. Returns a sequence number as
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
        let remembered = self.remember_default(&version);
        if !self.shared.startup.is_finished.load(Ordering::Relaxed) {
            return remembered.map(|()| None);
        }
        // The defaults of deleted keys may have used up the room, which must not fail this write.
        self.put_default(&mut index, &version)
    }

    fn remember_default(&self, default: &Entry) -> Result<()> {
        let mut defaults = self.shared.startup.defaults.lock();
        if defaults.get(default.key()).is_none() {
            self.check_room(&defaults, default)?;
            defaults.put(default.clone());
        }
        Ok(())
    }

    fn put_default(&self, index: &mut Index, default: &Entry) -> Result<Option<u64>> {
        match index.get(default.key()).cloned() {
            None => self.put_own(index, default).map(Some),
            Some(old) if is_loaded_default(&old) => self.put_own(index, default).map(Some),
            Some(old) if is_expiry(&old) => {
                self.replace_expiry(index, default.head().received, &old, default)
            }
            // Also if it is a default: replacing it would make the value flap in a rollout.
            Some(_) => Ok(None),
        }
    }

    /// Writes `default` with the lowest stamp that beats `expiry`, so that it still loses to a
    /// later write or deletion that this node has not seen.
    fn replace_expiry(
        &self,
        index: &mut Index,
        now: Time,
        expiry: &Entry,
        default: &Entry,
    ) -> Result<Option<u64>> {
        let stamp = expiry.seq() + 1;
        if stamp >= COUNTER_LIMIT {
            return Ok(None);
        }
        let draft = Draft {
            key: default.key(),
            writer: self.own_life(),
            stamp,
            value: Some((default.type_url(), default.value())),
            written: now,
            expires: Time::NEVER,
        };
        self.put_own(index, &self.try_version_of(now, draft)?).map(Some)
    }

    /// Writes this node's default in place of a new winner that is an expiry. Returns whether it
    /// did. Readers then never see the key without a value.
    pub(super) fn restore_default(&self, index: &mut Index, now: Time, winner: &Entry) -> bool {
        let startup = &self.shared.startup;
        let is_due = is_expiry(winner) && startup.is_finished.load(Ordering::Relaxed);
        if !is_due || !self.is_synced() || self.check_writable().is_err() {
            return false;
        }
        let Some(default) = startup.defaults.lock().get(winner.key()).cloned() else {
            return false;
        };
        // A write beyond a limit raises an alert, and the key stays without a value.
        self.replace_expiry(index, now, winner, &default).is_ok_and(|seq| seq.is_some())
    }

    /// Marks the node as synced, and returns whether it was not. At the first sync, also shows the
    /// values to subscriptions and writes the defaults.
    pub(in crate::store) fn sync_shared(&self) -> bool {
        // Under the lock, so that a callback can read the values, and a reader finds the defaults.
        let mut index = self.shared.index.write();
        let has_changed = self.hub.set_synced(true);
        if self.shared.startup.is_finished.swap(true, Ordering::SeqCst) {
            return has_changed;
        }
        let defaults: Vec<Entry> =
            self.shared.startup.defaults.lock().find("", true).cloned().collect();
        let values = index.find("", true).filter(|version| !version.head().deleted);
        values.for_each(|version| self.hub.shared(version, None));
        let failures = defaults.iter().map(|one| self.put_default(&mut index, one));
        let failures: Vec<Error> = failures.filter_map(Result::err).collect();
        drop(index);
        if let Some(first) = failures.first() {
            let text = format!("{} shared defaults were not written: {first}", failures.len());
            self.warn_shared("shared", first.status(), &text);
        }
        has_changed
    }
}
