//! Waiting for a state of the cluster or of the node.

use std::time::Duration;

use super::Node;
use crate::error::{Result, Status};
use crate::runtime::api::goal::{self, Goal};
use crate::runtime::api::turn::in_turn;

/// Waiting.
impl Node {
    /// Waits until `count` members are present, this node included. `timeout` `None` waits without
    /// limit.
    ///
    /// # Errors
    /// `Timeout`: the message says how many members are present, and what the seeds answer.
    /// `Left`, `Banned`, `Failed`: the node is in that state. `Closed`: the node was closed
    /// meanwhile.
    pub fn wait_for_members(&self, count: usize, timeout: Option<Duration>) -> Result<()> {
        self.wait_explained(Goal::Members(count), timeout)
    }

    /// [`Node::wait_for_members`] without blocking the thread.
    ///
    /// # Errors
    /// Those of [`Node::wait_for_members`] but `Timeout`.
    pub async fn wait_for_members_async(&self, count: usize) -> Result<()> {
        self.wait_async(Goal::Members(count)).await
    }

    /// Waits until this node has once held the same state as a peer. Returns at once if it has no
    /// seeds, and after `bootstrap_timeout` if it founds a cluster. An observer that has lost its
    /// server waits for the next one.
    ///
    /// # Errors
    /// Those of [`Node::wait_for_members`].
    pub fn wait_synced(&self, timeout: Option<Duration>) -> Result<()> {
        self.wait_explained(Goal::Synced, timeout)
    }

    /// [`Node::wait_synced`] without blocking the thread.
    ///
    /// # Errors
    /// Those of [`Node::wait_for_members`] but `Timeout`.
    pub async fn wait_synced_async(&self) -> Result<()> {
        self.wait_async(Goal::Synced).await
    }

    pub(in crate::runtime) fn wait_explained(
        &self,
        goal: Goal,
        timeout: Option<Duration>,
    ) -> Result<()> {
        match self.wait_for(goal, timeout) {
            Err(e) if e.status() == Status::Timeout => self.explain(goal, timeout),
            result => result,
        }
    }

    /// Waits for a goal. The error of a timeout does not name what is missing.
    pub(crate) fn wait_for(&self, goal: Goal, timeout: Option<Duration>) -> Result<()> {
        let shared = self.open_shared()?;
        let result = shared.signals.wait(timeout, || self.look(goal));
        result.unwrap_or_else(|| Err(Status::Timeout.into()))
    }

    /// Checks once whether a goal is reached, after a wait of `waited`. The error names what is
    /// missing.
    pub(crate) fn explain(&self, goal: Goal, waited: Option<Duration>) -> Result<()> {
        match self.look(goal) {
            Some(result) => result,
            None => Err(goal::missing(self.open_shared()?, goal, waited)?),
        }
    }

    fn look(&self, goal: Goal) -> Option<Result<()>> {
        let shared = match self.open_shared() {
            Ok(shared) => shared,
            Err(e) => return Some(Err(e)),
        };
        goal::look(&shared.store, goal)
    }

    pub(in crate::runtime) async fn wait_async(&self, goal: Goal) -> Result<()> {
        in_turn(async {
            self.shared().check_process()?;
            self.shared().signals.wait_async(|| self.look(goal)).await
        })
        .await
    }
}
