//! Entries: set, deleted and read at a node.

use std::time::Duration;

use super::Node;
use crate::error::{Error, Result};
use crate::runtime::api::entry::Entry;
use crate::runtime::api::query::Query;
use crate::runtime::api::value::{Value, check_encoded};
use crate::runtime::host::clock;
use crate::store::SetRequest;
use crate::store::merge::Merge;

/// Options of [`Node::set_with`].
///
/// ```
/// # use cluster_gossip::{Config, Node, SetOptions};
/// # use std::time::Duration;
/// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
/// node.set_with("lease", "mine", SetOptions::new().ttl(Duration::from_secs(30)))?;
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[must_use]
pub struct SetOptions {
    /// See [`SetOptions::ttl()`].
    pub ttl: Option<Duration>,
    /// See [`SetOptions::if_changed()`].
    pub if_changed: bool,
}

impl SetOptions {
    /// No option set.
    pub fn new() -> SetOptions {
        SetOptions::default()
    }

    /// Readers stop seeing the entry after this time, and it is deleted. Zero means no expiry.
    pub fn ttl(mut self, ttl: Duration) -> SetOptions {
        self.ttl = Some(ttl);
        self
    }

    pub(super) fn effective_ttl(&self) -> Option<Duration> {
        self.ttl.filter(|ttl| !ttl.is_zero())
    }

    /// Does nothing if the entry has this value already and neither has a time to live.
    pub fn if_changed(mut self) -> SetOptions {
        self.if_changed = true;
        self
    }
}

/// Entries.
impl Node {
    /// Sets an entry of this node and returns its sequence number. This node reads it at once, the
    /// others soon.
    ///
    /// `key` has 1 to 255 bytes. The value is a text, `bool`, number of any type, bytes or a
    /// [`Value`], owned or borrowed.
    ///
    /// # Errors
    /// `InvalidKey`, `ReservedKey`, `ValueTooLarge`, `Limit`, `Left`, `Banned`, `IdTaken`;
    /// `InvalidArgument`, as for an integer that does not fit an `i64`; `NoResources` if there is
    /// no memory for a large value.
    pub fn set(&self, key: &str, value: impl TryInto<Value, Error: Into<Error>>) -> Result<u64> {
        self.set_with(key, value, SetOptions::default())
    }

    /// [`Node::set`] with a time to live, or only if the value has changed.
    ///
    /// # Errors
    /// Those of [`Node::set`].
    pub fn set_with(
        &self,
        key: &str,
        value: impl TryInto<Value, Error: Into<Error>>,
        options: SetOptions,
    ) -> Result<u64> {
        let value = Value::convert(value)?;
        value.encoded(|type_url, bytes| self.set_encoded(key, type_url, bytes, options))
    }

    pub(crate) fn set_encoded(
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
        self.store()?.set(clock::now(), key, request)
    }

    /// Deletes an entry of this node and returns the sequence number of the deletion.
    ///
    /// # Errors
    /// `NotFound`, and those of [`Node::set`].
    pub fn delete(&self, key: &str) -> Result<u64> {
        self.store()?.delete(clock::now(), key)
    }

    /// Entries that match a key or a [`Query`], ordered by member id and key.
    ///
    /// # Errors
    /// Only because the node is not open: `Closed`, `Failed`, `Forked`. An unknown member or key
    /// has no entries. Reads of the present entries and members also fail with `IdTaken`.
    pub fn get<'a>(&self, query: impl Into<Query<'a>>) -> Result<Vec<Entry>> {
        let Query { key, is_prefix, member, departed }: Query<'_> = query.into();
        let (store, now) = (self.current_store(departed)?, clock::now());
        let found = if is_prefix {
            store.get_prefix(now, member, key, departed)
        } else {
            store.get(now, member, key, departed)
        };
        Ok(found.into_iter().map(Entry::new).collect())
    }

    /// Entry of one present member under `key`.
    ///
    /// # Errors
    /// As [`Node::get`].
    pub fn entry(&self, member: &str, key: &str) -> Result<Option<Entry>> {
        Ok(self.current_store(false)?.get_of(clock::now(), member, key, false).map(Entry::new))
    }

    /// Value of one present member under `key`.
    ///
    /// # Errors
    /// As [`Node::get`].
    pub fn value(&self, member: &str, key: &str) -> Result<Option<Value>> {
        Ok(self.entry(member, key)?.and_then(|entry| entry.value()))
    }

    /// How the values of all present members under a key merge; `None` if there is no result,
    /// as while the node is not synced. [`Filter::merged`](crate::Filter::merged) reports further
    /// results.
    ///
    /// # Errors
    /// As [`Node::get`].
    pub fn merged(&self, key: &str, merge: Merge) -> Result<Option<Value>> {
        let found = self.current_store(false)?.merged(clock::now(), key, merge);
        Ok(found.and_then(|view| Value::of_view(&view)))
    }

    /// Entry of this node under `key`, also when the node has left or is banned.
    ///
    /// # Errors
    /// As [`Node::get`].
    pub fn get_own(&self, key: &str) -> Result<Option<Entry>> {
        Ok(self.store()?.get_own(clock::now(), key).map(Entry::new))
    }
}
