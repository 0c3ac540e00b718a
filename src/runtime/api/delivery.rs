//! Waits until other members hold an entry.

use std::time::Duration;

use crate::error::{Error, Result};
use crate::model::Holders;
use crate::runtime::api::node::{Node, next_subscription};
use crate::runtime::api::turn::in_turn;
use crate::runtime::api::value::Value;
use crate::runtime::api::watch::Watch;

/// Ends a watch when the caller does not wait any more.
struct Waiting<'a> {
    node: &'a Node,
    watch: Watch,
}

impl<'a> Waiting<'a> {
    fn start(node: &'a Node, seq: u64, holders: Holders) -> Result<Waiting<'a>> {
        Ok(Waiting { node, watch: node.watch_held(next_subscription(), seq, holders)? })
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.node.end_watch(&self.watch);
    }
}

/// Proof of delivery.
impl Node {
    /// Waits until members are proven to hold the entry that [`Node::set`] has written with the
    /// sequence number `seq`, or a newer version of it. `timeout` `None` waits without limit.
    ///
    /// `seq` may also come from [`Node::delete`], [`Node::append`] or [`Node::delete_journal_seq`].
    ///
    /// ```
    /// # use cluster_gossip::{Config, Holders, Node};
    /// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
    /// let seq = node.set("schema", 2)?;
    /// node.wait_held(seq, Holders::Majority, None)?;
    /// # Ok::<(), cluster_gossip::Error>(())
    /// ```
    ///
    /// # Errors
    /// `Timeout`: the message names members that are not proven to hold it. `NotFound`: a member in
    /// [`Holders::Members`] is unknown, banned or has left. `InvalidArgument`: this node has not
    /// written `seq`. `Limit`: too many members refuse the entry. `Left`,
    /// `Banned`, `Failed`, `Closed`.
    pub fn wait_held(&self, seq: u64, holders: Holders, timeout: Option<Duration>) -> Result<()> {
        let waiting = Waiting::start(self, seq, holders)?;
        self.wait_watch_explained(&waiting.watch, false, timeout).map(drop)
    }

    /// [`Node::wait_held`] without blocking the thread.
    ///
    /// # Errors
    /// Those of [`Node::wait_held`] but `Timeout`.
    pub async fn wait_held_async(&self, seq: u64, holders: Holders) -> Result<()> {
        in_turn(async {
            let waiting = Waiting::start(self, seq, holders)?;
            self.wait_watch_async(&waiting.watch, false).await.map(drop)
        })
        .await
    }

    /// Sets an entry and waits until members hold it: [`Node::set`], then [`Node::wait_held`].
    /// Returns the sequence number.
    ///
    /// # Errors
    /// Those of both. The entry is set also after a `Timeout`.
    pub fn set_and_wait(
        &self,
        key: &str,
        value: impl TryInto<Value, Error: Into<Error>>,
        holders: Holders,
        timeout: Option<Duration>,
    ) -> Result<u64> {
        let seq = self.set(key, value)?;
        self.wait_held(seq, holders, timeout)?;
        Ok(seq)
    }

    /// [`Node::set_and_wait`] without blocking the thread. The first poll sets the entry, and it
    /// stays set if the future is dropped.
    ///
    /// # Errors
    /// Those of [`Node::set_and_wait`] but `Timeout`.
    pub async fn set_and_wait_async(
        &self,
        key: &str,
        value: impl TryInto<Value, Error: Into<Error>>,
        holders: Holders,
    ) -> Result<u64> {
        in_turn(async {
            let seq = self.set(key, value)?;
            self.wait_held_async(seq, holders).await.map(|()| seq)
        })
        .await
    }
}
