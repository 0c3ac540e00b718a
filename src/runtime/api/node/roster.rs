//! The members that stay after a partition, read at a node.

use std::time::Duration;

use super::Node;
use crate::error::Result;
use crate::runtime::api::entry::Entry;
use crate::runtime::api::roster::Roster;
use crate::runtime::host::clock;
use crate::store::goal::Goal;

/// The roster.
impl Node {
    fn roster(&self) -> Result<Roster> {
        let (version, views) = self.current_store(false)?.roster(clock::now())?;
        Ok(Roster { version, entries: views.into_iter().map(Entry::new).collect() })
    }

    /// Waits until the roster has another version than `after`, and returns it. With 0, waits until
    /// this node is admitted.
    ///
    /// # Errors
    /// `Excluded`: this node must stop the work that needs the roster; the message says why.
    /// `BadSetting`: it has no `roster_key`. Those of [`Node::wait_for_members`].
    pub fn next_roster(&self, after: u64, timeout: Option<Duration>) -> Result<Roster> {
        self.wait_explained(Goal::Roster(after), timeout)?;
        self.roster()
    }

    /// [`Node::next_roster`] without blocking the thread.
    ///
    /// # Errors
    /// Those of [`Node::next_roster`] but `Timeout`.
    pub async fn next_roster_async(&self, after: u64) -> Result<Roster> {
        self.wait_async(Goal::Roster(after)).await?;
        self.roster()
    }
}
