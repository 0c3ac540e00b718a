//! The guard of a subscription with a callback.

use std::fmt;
use std::sync::Arc;

use crate::error::{Error, Result, Status};
use crate::runtime::task::node_core::Shared;

/// A subscription made by [`Node::on_change`](crate::Node::on_change). Dropping it ends the
/// subscription.
///
/// It does not keep the node open.
///
/// ```
/// # use cluster_gossip::{Config, Event, Filter, Node};
/// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
/// let (sender, events) = std::sync::mpsc::channel();
/// let subscription = node.on_change(Filter::entries().key("load"), move |event| {
///     let _ = sender.send(event);
/// })?;
/// node.set("load", 0.7)?;
/// assert!(matches!(events.recv(), Ok(Event::EntryChanged(_))));
/// subscription.end()?; // the callback does not run any more
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
#[must_use = "dropping a subscription ends it; `detach` lets it run until the node is closed"]
pub struct Subscription {
    shared: Arc<Shared>,
    /// `None` once it has ended or was detached.
    id: Option<u64>,
}

impl Subscription {
    pub(in crate::runtime) fn new(shared: Arc<Shared>, id: u64) -> Subscription {
        Subscription { shared, id: Some(id) }
    }

    /// Ends the subscription, and waits until the callback neither runs nor exists any more.
    /// Dropping the subscription does not wait: then a running callback runs to its end.
    ///
    /// # Errors
    /// `WouldDeadlock` inside a callback that would be waited for: the subscription ends after that
    /// callback. `NotFound` if it has ended with its node.
    pub fn end(mut self) -> Result<()> {
        let Some(id) = self.id else { return Ok(()) };
        let ended = unsubscribe(&self.shared, id);
        if ended.is_ok() {
            self.id = None;
        }
        ended
    }

    /// Lets the subscription run until the node is closed.
    pub fn detach(mut self) {
        self.id = None;
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        if !self.shared.is_own_process() {
            // As in `Handles`.
            std::mem::forget(self.shared.clone());
        } else if let Some(id) = self.id {
            // Fails only if the subscription has ended already, or belongs to the parent of a fork.
            let _ = unsubscribe_nowait(&self.shared, id);
        }
    }
}

impl fmt::Debug for Subscription {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Subscription").field("id", &self.id).finish_non_exhaustive()
    }
}

#[cfg(feature = "capi")]
impl crate::runtime::api::node::Node {
    /// Ends a subscription of the C API. With `waits`, waits until its callback was dropped.
    pub(crate) fn end_subscription(&self, id: u64, waits: bool) -> Result<()> {
        if waits { unsubscribe(self.shared(), id) } else { unsubscribe_nowait(self.shared(), id) }
    }
}

/// Ends a subscription by its number, and waits until its callback was dropped.
///
/// # Errors
/// `NotFound`; `WouldDeadlock` inside a callback that would be waited for.
pub(in crate::runtime) fn unsubscribe(shared: &Shared, id: u64) -> Result<()> {
    shared.check_process()?;
    let has_callback = shared.dispatcher.has(id);
    let waiting = if has_callback { shared.dispatcher.wait_for().map(Some) } else { Some(None) };
    let Some(_waiting) = waiting else {
        return Err(Status::WouldDeadlock.into());
    };
    found(shared.dispatcher.unsubscribe(id) || shared.store.hub.unsubscribe(id))
}

/// Ends a subscription by its number. A callback that runs now runs to its end and is dropped then.
///
/// # Errors
/// `NotFound`.
pub(in crate::runtime) fn unsubscribe_nowait(shared: &Shared, id: u64) -> Result<()> {
    shared.check_process()?;
    found(shared.dispatcher.unsubscribe_nowait(id) || shared.store.hub.unsubscribe(id))
}

fn found(found: bool) -> Result<()> {
    if found { Ok(()) } else { Err(Error::new(Status::NotFound, "there is no such subscription")) }
}
