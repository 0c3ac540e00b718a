//! The present members as one set, read at a node.

use std::sync::Arc;
use std::time::Duration;

use super::Node;
use crate::error::Result;
use crate::runtime::api::topology::Topology;
use crate::runtime::host::clock;
use crate::store::events::TopologyChange;
use crate::store::goal::Goal;

/// The topology.
impl Node {
    pub(crate) fn topology_change(&self) -> Result<TopologyChange> {
        let topology = Arc::new(self.current_store(false)?.members.topology());
        Ok(TopologyChange { before: topology.clone(), topology })
    }

    /// The present members. Never older than an event of the topology that you have received.
    ///
    /// # Errors
    /// As [`Node::get`].
    pub fn topology(&self) -> Result<Topology> {
        Ok(Topology::new(self.topology_change()?, clock::now()))
    }

    /// Waits until the present members differ from those of `topology`. Use it to end work that is
    /// only right for these members.
    ///
    /// # Errors
    /// Those of [`Node::wait_for_members`].
    pub fn wait_topology(&self, topology: &Topology, timeout: Option<Duration>) -> Result<()> {
        self.wait_explained(Goal::Topology(topology.version()), timeout)
    }

    /// [`Node::wait_topology`] without blocking the thread.
    ///
    /// # Errors
    /// Those of [`Node::wait_for_members`] but `Timeout`.
    pub async fn wait_topology_async(&self, topology: &Topology) -> Result<()> {
        self.wait_async(Goal::Topology(topology.version())).await
    }
}
