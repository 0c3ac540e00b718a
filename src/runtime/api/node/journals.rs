//! Journals, appended and read at a node.

use super::Node;
use crate::error::Result;
use crate::runtime::api::entry::Entry;
use crate::runtime::api::value::{Value, check_encoded};
use crate::runtime::host::clock;
use crate::store::SetRequest;

/// Journals: bounded lists to which a member only appends.
///
/// ```
/// # use cluster_gossip::{Config, Event, Filter, Node};
/// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
/// node.append("orders", "first", 100)?;
/// node.append("orders", "second", 100)?;
/// for event in node.changes(Filter::journal("orders"))? {
///     if let Event::Appended(entry) = event {
///         println!("{} {:?} at {}", entry.member(), entry.value(), entry.seq());
///     } else {
///         break;
///     }
/// }
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
impl Node {
    /// Appends an entry to a journal of this node, and returns its position. Journals and entries
    /// under the same key do not affect each other.
    ///
    /// Members keep the newest `keep` entries, up to 65,536. 0 stands for 1,000. Each of them
    /// counts as a key of this node.
    ///
    /// # Errors
    /// Those of [`Node::set`]. The key of a journal has at most 240 bytes.
    pub fn append(&self, key: &str, value: impl Into<Value>, keep: usize) -> Result<u64> {
        let value = value.into();
        value.check()?;
        value.encoded(|type_url, bytes| self.append_encoded(key, type_url, bytes, keep))
    }

    pub(crate) fn append_encoded(
        &self,
        key: &str,
        type_url: &str,
        value: &[u8],
        keep: usize,
    ) -> Result<u64> {
        check_encoded(type_url, value)?;
        let request = SetRequest { type_url, value, ttl: None, if_changed: false };
        self.store()?.append(clock::now(), key, request, keep)
    }

    /// Up to `max` entries of a member's journal behind the position `after`, oldest first. 0
    /// begins with the oldest one.
    ///
    /// [`Filter::journal`](crate::Filter::journal) also waits for further entries.
    ///
    /// # Errors
    /// As [`Node::get`].
    pub fn read_journal(
        &self,
        member: &str,
        key: &str,
        after: u64,
        max: usize,
    ) -> Result<Vec<Entry>> {
        let found = self.store()?.read_journal(clock::now(), member, key, after, max);
        Ok(found.into_iter().map(Entry::new).collect())
    }

    /// Deletes a journal of this node with all its entries.
    ///
    /// # Errors
    /// Those of [`Node::delete`].
    pub fn delete_journal(&self, key: &str) -> Result<()> {
        self.store()?.delete_journal(clock::now(), key)
    }
}
