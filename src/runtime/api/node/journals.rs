//! Journals, appended and read at a node.

use std::time::Duration;

use super::Node;
use crate::error::{Error, Result};
use crate::runtime::api::entry::Entry;
use crate::runtime::api::value::{Value, check_encoded};
use crate::runtime::host::{clock, signals};
use crate::store::SetRequest;
use crate::store::entries::entry::EntryView;
use crate::store::events::hub::Filter;

/// Time that a call waits for the member of a position of an unknown life. Enough for a round trip
/// between continents.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(500);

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
    /// counts as a key of this node. At `max_keys_per_member` or `max_state_size_per_member`, the
    /// oldest entries are evicted early, with a warning.
    ///
    /// # Errors
    /// Those of [`Node::set`]. The key of a journal has at most 240 bytes.
    pub fn append(
        &self,
        key: &str,
        value: impl TryInto<Value, Error: Into<Error>>,
        keep: usize,
    ) -> Result<u64> {
        let value = Value::convert(value)?;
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
    /// [`Filter::journal`](crate::Filter::journal) also waits for further entries. The first call
    /// with a position of a life that this node does not know waits for the member, 0.5 s at most.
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
        Ok(self.read_journal_raw(member, key, after, max)?.into_iter().map(Entry::new).collect())
    }

    pub(crate) fn read_journal_raw(
        &self,
        member: &str,
        key: &str,
        after: u64,
        max: usize,
    ) -> Result<Vec<EntryView>> {
        self.await_positions(key, &[(member, after)]);
        Ok(self.current_store(false)?.read_journal(clock::now(), member, key, after, max))
    }

    /// Prepares a subscription, so that the entries behind its positions are among the initial
    /// ones.
    pub(super) fn await_positions_of(&self, filter: &Filter) {
        let positions: Vec<_> = filter.positions.iter().map(|(id, at)| (&**id, *at)).collect();
        self.await_positions(filter.key.as_deref().unwrap_or_default(), &positions);
    }

    /// Waits a moment for the answers about positions of unknown lives, if the questions are new.
    fn await_positions(&self, key: &str, positions: &[(&str, u64)]) {
        let Ok(store) = self.store() else { return };
        let asked = |(member, at): &&(&str, u64)| store.ask_about_position(member, key, *at);
        let open: Vec<_> = positions.iter().filter(asked).collect();
        if open.is_empty() {
            return;
        }
        store.wake_engine();
        let is_open = |(member, at): &&(&str, u64)| store.is_position_open(member, key, *at);
        let look = || (!open.iter().any(is_open)).then_some(());
        signals::uncancelled(|| self.shared().signals.wait(Some(ANSWER_TIMEOUT), look));
    }

    /// Deletes a journal of this node with all its entries.
    ///
    /// # Errors
    /// Those of [`Node::delete`].
    pub fn delete_journal(&self, key: &str) -> Result<()> {
        self.delete_journal_seq(key).map(drop)
    }

    /// [`Node::delete_journal`] that returns a sequence number for [`Node::wait_held`].
    ///
    /// # Errors
    /// Those of [`Node::delete`].
    pub fn delete_journal_seq(&self, key: &str) -> Result<u64> {
        self.store()?.delete_journal(clock::now(), key)
    }
}
