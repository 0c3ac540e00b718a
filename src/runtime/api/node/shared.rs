//! Shared values: written, deleted and read at a node.

use std::time::Duration;

use super::{Node, SetOptions};
use crate::error::{Error, Result, Status};
use crate::runtime::api::entry::Entry;
use crate::runtime::api::rejection;
use crate::runtime::api::value::{Value, check_encoded};
use crate::runtime::host::clock;
use crate::store::SetRequest;
use crate::store::entries::entry::EntryView;
use crate::store::goal::Goal;

/// Shared values.
impl Node {
    /// Writes a value that belongs to the cluster: any member may replace it, the last writer wins,
    /// and it stays when its writer is gone. Returns a sequence number for [`Node::wait_held`].
    ///
    /// When the call returns, the write is in this node's log and on its way to a peer, so it
    /// survives the death of this process. The call waits for neither `fsync` nor the network.
    ///
    /// `key` has 1 to 246 bytes. Shared keys are another space than those of [`Node::set`].
    ///
    /// ```
    /// # use cluster_gossip::{Config, Node};
    /// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
    /// node.share("flags/checkout", true)?;
    /// let flag = node.get_shared("flags/checkout")?;
    /// assert_eq!(flag.and_then(|entry| entry.value()), Some(true.into()));
    /// # Ok::<(), cluster_gossip::Error>(())
    /// ```
    ///
    /// # Errors
    /// Those of [`Node::set`]. `NotReady`: the node is not synced. `Limit`: see
    /// [`max_shared_size`](crate::Config::max_shared_size).
    pub fn share(&self, key: &str, value: impl TryInto<Value, Error: Into<Error>>) -> Result<u64> {
        self.share_with(key, value, SetOptions::default())
    }

    /// [`Node::share`] with a time to live, or only if the value has changed.
    ///
    /// # Errors
    /// Those of [`Node::share`].
    pub fn share_with(
        &self,
        key: &str,
        value: impl TryInto<Value, Error: Into<Error>>,
        options: SetOptions,
    ) -> Result<u64> {
        let value = Value::convert(value)?;
        value.encoded(|type_url, bytes| self.share_encoded(key, type_url, bytes, options))
    }

    pub(crate) fn share_encoded(
        &self,
        key: &str,
        type_url: &str,
        value: &[u8],
        options: SetOptions,
    ) -> Result<u64> {
        check_encoded(type_url, value)?;
        let request = SetRequest {
            type_url,
            value,
            ttl: options.effective_ttl(),
            if_changed: options.if_changed,
        };
        let seq = self.store()?.share(clock::now(), clock::wall_us(), key, request)?;
        self.shared().secure_write(key, seq);
        Ok(seq)
    }

    /// Writes a default: a shared value that loses to every real write or deletion of the key,
    /// earlier or later. Does nothing if the key has a value or was deleted. Of concurrent
    /// defaults, all members keep the same one.
    ///
    /// A node that is not synced yet accepts the default, and writes it when it is. Returns a
    /// sequence number for [`Node::wait_held`] if the call has published the value.
    ///
    /// ```
    /// # use cluster_gossip::{Config, Node};
    /// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
    /// node.share("limits/rate", 20)?;
    /// node.share_default("limits/rate", 10)?;
    /// assert_eq!(node.get_shared("limits/rate")?.and_then(|e| e.value()), Some(20.into()));
    /// # Ok::<(), cluster_gossip::Error>(())
    /// ```
    ///
    /// # Errors
    /// Those of [`Node::share`] but `NotReady`.
    pub fn share_default(
        &self,
        key: &str,
        value: impl TryInto<Value, Error: Into<Error>>,
    ) -> Result<Option<u64>> {
        let (value, options) = (Value::convert(value)?, SetOptions::default());
        value.encoded(|type_url, bytes| self.share_default_encoded(key, type_url, bytes, options))
    }

    pub(crate) fn share_default_encoded(
        &self,
        key: &str,
        type_url: &str,
        value: &[u8],
        options: SetOptions,
    ) -> Result<Option<u64>> {
        check_encoded(type_url, value)?;
        let request =
            SetRequest { type_url, value, ttl: options.effective_ttl(), if_changed: false };
        self.store()?.share_default(clock::now(), key, request)
    }

    /// Waits until the shared values that this node holds now would survive a power failure.
    /// Without this call, the node syncs its files shortly after each change, and when it leaves or
    /// closes. A file that was deleted or damaged is written again.
    ///
    /// # Errors
    /// `Timeout`. `NoResources`: the save has failed, as on a full disk; the node retries.
    /// `BadSetting`: the node has no lasting disk, or another file has taken its file's place.
    /// `Closed`.
    pub fn wait_saved(&self, timeout: Option<Duration>) -> Result<()> {
        self.check_shared_file()?;
        self.wait_explained(Goal::Saved, timeout)
    }

    /// [`Node::wait_saved`] without blocking the thread.
    ///
    /// # Errors
    /// Those of [`Node::wait_saved`] but `Timeout`.
    pub async fn wait_saved_async(&self) -> Result<()> {
        self.check_shared_file()?;
        self.wait_async(Goal::Saved).await
    }

    /// Starts a wait for [`Goal::Saved`]: the file may have been deleted since the last save.
    pub(in crate::runtime::api) fn check_shared_file(&self) -> Result<()> {
        let shared = self.open_shared()?;
        if let Some(file) = &shared.shared_file {
            file.check_before_wait(&shared.store);
        }
        Ok(())
    }

    /// Deletes a shared value, whoever has written it. Returns a sequence number as
    /// [`Node::share`] does.
    ///
    /// # Errors
    /// `NotFound`, and those of [`Node::share`].
    pub fn unshare(&self, key: &str) -> Result<u64> {
        let seq = self.store()?.unshare(clock::now(), clock::wall_us(), key)?;
        self.shared().secure_write(key, seq);
        Ok(seq)
    }

    /// The shared value under `key`. The entry's member is the writer, and its sequence number the
    /// stamp that orders the writes.
    ///
    /// # Errors
    /// `NotReady`: the node is not synced. `InvalidKey`, `ReservedKey`. Those of [`Node::get`].
    pub fn get_shared(&self, key: &str) -> Result<Option<Entry>> {
        Ok(self.read_shared(key, false)?.pop().map(Entry::new))
    }

    /// The application's read of one shared value, or of all with a prefix.
    pub(crate) fn read_shared(&self, key: &str, is_prefix: bool) -> Result<Vec<EntryView>> {
        self.current_store(false)?.get_shared(clock::now(), key, is_prefix)
    }

    /// Reads a shared value, such as a feature flag. Returns `default` if the key has no value, or
    /// the node is not synced yet.
    ///
    /// A text counts as the boolean or number that it spells, and 0 and 1 count as booleans. If the
    /// value still does not convert to `T`, the node warns, and the call returns the last value
    /// that it has read and that does, or else `default`.
    ///
    /// ```
    /// # use cluster_gossip::{Config, Node};
    /// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
    /// assert_eq!(node.shared_value("limits/rate", 10)?, 10);
    /// node.share("limits/rate", 20)?;
    /// assert_eq!(node.shared_value("limits/rate", 10)?, 20);
    /// # Ok::<(), cluster_gossip::Error>(())
    /// ```
    ///
    /// # Errors
    /// Those of [`Node::get_shared`] except `NotReady`.
    pub fn shared_value<T: TryFrom<Value>>(&self, key: &str, default: T) -> Result<T> {
        let convert = |entry: &Entry| entry.value()?.try_into().ok();
        Ok(self.shared_as(key, std::any::type_name::<T>(), convert)?.unwrap_or(default))
    }

    /// The converted shared value, or `None` if the caller's default applies.
    pub(crate) fn shared_as<T>(
        &self,
        key: &str,
        expected: &str,
        convert: impl Fn(&Entry) -> Option<T>,
    ) -> Result<Option<T>> {
        let found = match self.read_shared_typed(key) {
            Err(error) if error.status() == Status::NotReady => None,
            found => found?,
        };
        let Some(entry) = found.map(Entry::new) else { return Ok(None) };
        if let Some(value) = convert(&entry) {
            return Ok(Some(value));
        }
        let store = &self.shared().store;
        let mut fallbacks = store.shared_fallbacks(clock::now(), key)?.into_iter().map(Entry::new);
        let (seq, value) =
            fallbacks.find_map(|other| Some((other.seq(), convert(&other)?))).unzip();
        if seq != Some(entry.seq()) {
            rejection::reject_shared(store, key, entry.seq(), expected)?;
        }
        Ok(value)
    }

    /// Reads a shared value that the application converts to a type, and remembers its version.
    pub(crate) fn read_shared_typed(&self, key: &str) -> Result<Option<EntryView>> {
        let found = self.read_shared(key, false)?.pop();
        let version = found.as_ref().map(|view| &view.entry);
        self.shared().store.note_typed_read(clock::now(), key, version);
        Ok(found)
    }

    /// The shared values whose keys begin with `prefix`, ordered by key.
    ///
    /// # Errors
    /// Those of [`Node::get_shared`].
    pub fn get_shared_prefix(&self, prefix: &str) -> Result<Vec<Entry>> {
        Ok(self.read_shared(prefix, true)?.into_iter().map(Entry::new).collect())
    }
}
