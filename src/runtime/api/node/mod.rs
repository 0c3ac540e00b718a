//! [`Node`]: one member of a cluster in this process.
//!
//! Each call checks that the node is open in this process, then reads or writes the store, or
//! drives the engine through `task`. Called by Rust hosts and the C ABI.

mod cluster;
mod ending;
mod entries;
mod events;
mod journals;
mod messages;
mod owners;
pub(crate) mod raw;
mod reloading;
mod reports;
mod requests;
mod roster;
mod shared;
mod signals;
#[cfg(test)]
mod tests;
mod topology;
mod waiting;

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use crate::config::Config;
use crate::error::Result;
use crate::runtime::api::handles::Handles;
pub use crate::runtime::api::node::entries::SetOptions;
use crate::runtime::task::node_core::Shared;
use crate::runtime::task::open;
use crate::store::Store;

/// Numbers for subscriptions and watches of Rust hosts. Those of the C ABI stay below 2^53.
static NEXT_SUBSCRIPTION: AtomicU64 = AtomicU64::new(1 << 60);

pub(in crate::runtime) fn next_subscription() -> u64 {
    NEXT_SUBSCRIPTION.fetch_add(1, Ordering::Relaxed)
}

/// One member of a cluster in this process. Cheap to clone; every thread may use it.
///
/// Reads and writes touch memory only and never wait for the network. Calls that wait block the
/// thread and have a twin whose name ends in `_async`, which works with every async runtime, and
/// often another that ends in `_nowait`.
///
/// [`Node::close`] ends the node. The other members see a crash unless [`Node::leave`] came first.
/// Dropping the last handle announces the departure, flushes shared values, journals and bans in
/// the background, and ends the node. A callback that holds a handle keeps the node open until
/// its subscription ends.
///
/// On Linux and macOS, a node that is open at exit announces its departure and flushes too. Only
/// [`Node::leave`] waits for acknowledgements and repeats a lost notice.
///
/// After `fork`, every call in the child fails with `Forked`. The child may open nodes of its own.
///
/// ```
/// use cluster_gossip::{Config, Node, Value};
///
/// let config = Config::new().cluster("shop").bind("127.0.0.1:0");
/// let first = Node::open(&config)?;
/// let second = Node::open(&config.clone().seeds([first.address()?.to_string()]))?;
/// second.wait_for_members(2, None)?;
///
/// first.set("load", 0.7)?;
/// assert_eq!(first.value(first.id(), "load")?, Some(Value::Double(0.7)));
///
/// second.leave(None)?;
/// second.close()?;
/// first.close()?;
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
#[derive(Clone)]
pub struct Node {
    handles: Arc<Handles>,
}

impl fmt::Debug for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Node").field("id", &self.id()).finish_non_exhaustive()
    }
}

/// Opening.
impl Node {
    /// Opens a node: binds its sockets and starts its threads. Does not wait for peers, and for a
    /// look-up only if the setting `bind` has a host name. Prefer [`Node::join`], which also
    /// selects better defaults.
    ///
    /// # Errors
    /// `BadSetting` (a value out of range, or settings that contradict each other), `Bind`,
    /// `Advertise`, `NoResources`.
    pub fn open(config: &Config) -> Result<Node> {
        Node::open_with_id(config, 0)
    }

    /// Like [`Node::open`]. Raw events carry `id` as their node: the handle of the C ABI.
    #[doc(hidden)]
    pub fn open_with_id(config: &Config, id: u64) -> Result<Node> {
        Ok(Node { handles: Arc::new(Handles::new(open::open(config, id)?)) })
    }

    pub(in crate::runtime) fn shared(&self) -> &Arc<Shared> {
        &self.handles.shared
    }

    pub(super) fn handles(&self) -> &Handles {
        &self.handles
    }

    pub(in crate::runtime) fn open_shared(&self) -> Result<&Arc<Shared>> {
        let shared = self.shared();
        shared.check()?;
        Ok(shared)
    }

    pub(crate) fn store(&self) -> Result<&Store> {
        Ok(&self.open_shared()?.store)
    }

    /// The store, for reading what holds now. `departed`: the caller wants past state too.
    pub(crate) fn current_store(&self, departed: bool) -> Result<&Store> {
        let store = self.store()?;
        if !departed {
            store.check_current()?;
        }
        Ok(store)
    }
}
