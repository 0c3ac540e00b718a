//! The drains of a cluster, for the CLI and the dashboard.

use crate::error::Result;
use crate::runtime::api::node::Node;
use crate::runtime::host::clock;
use crate::store::drains::{DrainState, DrainStatus};

impl Node {
    /// The drains that are in force, ordered by target.
    #[doc(hidden)]
    pub fn drains(&self) -> Result<Vec<DrainStatus>> {
        Ok(self.current_store(false)?.drains(clock::now()))
    }

    /// The IDs and states of the present members that a drain of `target` names or would name.
    #[doc(hidden)]
    pub fn drain_members(&self, target: &str) -> Result<Vec<(String, DrainState)>> {
        Ok(self.current_store(false)?.drain_members(clock::now(), target))
    }
}
