//! Waiting for a state of the cluster or of the node.

use std::time::Duration;

use super::Node;
use crate::error::{Error, Result, Status};
use crate::runtime::api::turn::in_turn;
use crate::runtime::api::watch::{Reached, Watch};
use crate::store::goal::Goal;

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

    /// Waits until this node has matched the state of a synced member, or has bootstrapped a new
    /// cluster. A node without seeds bootstraps at once. An observer that has lost its server waits
    /// for the next one.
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

    /// Waits until all present members have seen this node's current weight, tags and name. To
    /// drain a node, set its `weight` to 0 and wait here: afterwards no member assigns a key to it.
    ///
    /// # Errors
    /// Those of [`Node::wait_for_members`]. A timeout names the members that have not confirmed.
    pub fn wait_announced(&self, timeout: Option<Duration>) -> Result<()> {
        self.wait_explained(Goal::Announced, timeout)
    }

    /// [`Node::wait_announced`] without blocking the thread.
    ///
    /// # Errors
    /// Those of [`Node::wait_for_members`] but `Timeout`.
    pub async fn wait_announced_async(&self) -> Result<()> {
        self.wait_async(Goal::Announced).await
    }

    pub(crate) fn wait_explained(&self, goal: Goal, timeout: Option<Duration>) -> Result<()> {
        ended(goal, self.wait_watch_explained(&Watch::of(goal), false, timeout))
    }

    pub(in crate::runtime) async fn wait_async(&self, goal: Goal) -> Result<()> {
        ended(goal, in_turn(self.wait_watch_async(&Watch::of(goal), false)).await)
    }

    /// Waits for a goal. The error of a timeout does not name what is missing.
    pub(in crate::runtime) fn wait_for(&self, goal: Goal, timeout: Option<Duration>) -> Result<()> {
        ended(goal, self.wait_watch(&Watch::of(goal), false, timeout))
    }
}

/// The result of a wait in one call. There, a departure that too few members have acknowledged is
/// a `Timeout`, whether the caller's time is over or `leave_timeout`.
fn ended(goal: Goal, result: Result<Reached>) -> Result<()> {
    result.map(drop).map_err(|error| match (goal, error.status()) {
        (Goal::Left, Status::Left) => Error::new(Status::Timeout, error.message()),
        _ => error,
    })
}
