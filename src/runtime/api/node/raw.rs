//! Subscriptions with the store's own events, used by the C ABI and the Rust API.

use std::result;
use std::sync::Arc;

use super::Node;
use crate::error::{Error, Result, Status};
use crate::runtime::host::clock;
use crate::runtime::task::dispatcher::Callback;
use crate::store::events::hub::{Filter, SubscribeError};
use crate::store::events::queue::Queue;

impl Node {
    /// Subscribes a queue. Events carry the numbers `subscription` and `tag`.
    ///
    /// # Errors
    /// `Closed`: the node or the queue was closed.
    pub(crate) fn subscribe_queue(
        &self,
        filter: Filter,
        queue: &Arc<Queue>,
        subscription: u64,
        tag: u64,
    ) -> Result<()> {
        filter.check()?;
        if filter.is_listener() {
            return self.store()?.listen(clock::now(), filter, queue, (subscription, tag));
        }
        self.await_positions_of(&filter);
        self.store()?.subscribe(clock::now(), filter, queue, subscription, tag).map_err(|e| {
            let what = match e {
                SubscribeError::HubClosed => "the node was closed",
                SubscribeError::QueueClosed => "the queue was closed",
            };
            Error::new(Status::Closed, what)
        })
    }

    /// Subscribes a callback. On failure it is returned, and was not called.
    pub(crate) fn subscribe_raw_callback(
        &self,
        filter: Filter,
        subscription: u64,
        callback: Callback,
    ) -> result::Result<(), (Error, Callback)> {
        self.await_positions_of(&filter);
        match filter.check().and_then(|()| self.open_shared()) {
            Ok(shared) => shared.dispatcher.subscribe(filter, subscription, callback),
            Err(e) => Err((e, callback)),
        }
    }

    /// The message of [`Node::snapshot`].
    pub(crate) fn snapshot_state(&self) -> Result<crate::wire::proto::gossip::GossipState> {
        self.current_store(false)?.snapshot(clock::now(), clock::wall_ms())
    }

    /// This node's own record.
    pub(crate) fn own_view(&self) -> Result<crate::store::members::MemberView> {
        let shared = self.open_shared()?;
        match shared.me() {
            Some(view) => Ok(view),
            // An observer is not among the members.
            None => shared.with_engine(|engine, _| engine.own_view()),
        }
    }
}

/// Functions that only the C ABI calls.
#[cfg(feature = "capi")]
impl Node {
    /// [`Node::close_nowait`]; `at_end` is called when nothing of the node runs any more.
    ///
    /// # Errors
    /// `Closed` if the node is ending already; `at_end` is not called then.
    pub(crate) fn close_nowait_then(&self, at_end: impl FnOnce() + Send + 'static) -> Result<()> {
        self.shared().check_process()?;
        if !self.shared().begin_close() {
            return Err(crate::error::node_closed());
        }
        // In this thread, because exit handlers call this and the process may end right away.
        self.shared().report_loss();
        self.shared().report_last_holder();
        self.shared().when_ended(Box::new(at_end));
        Ok(())
    }
}
