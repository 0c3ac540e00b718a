//! Subscriptions with the store's own events, used by the C ABI and the Rust API.

use std::result;
use std::sync::Arc;

use super::Node;
use crate::error::{Error, Result, Status};
use crate::model::{ListenOptions, ListenStart};
use crate::runtime::host::{clock, signals, worker};
use crate::runtime::task::dispatcher::Callback;
use crate::store::events::hub::{Filter, Subject, SubscribeError};
use crate::store::events::queue::Queue;
use crate::store::goal::Goal;

impl Node {
    /// Subscribes a queue. Events carry the numbers `subscription` and `tag`.
    ///
    /// # Errors
    /// `Closed`: the node or the queue was closed.
    pub(crate) fn subscribe_queue(
        &self,
        mut filter: Filter,
        queue: &Arc<Queue>,
        subscription: u64,
        tag: u64,
    ) -> Result<()> {
        filter.check()?;
        if filter.is_listener() {
            let waits = self.choose_listen_start(&mut filter);
            self.store()?.listen(clock::now(), filter, queue, (subscription, tag))?;
            self.await_listeners_if(waits);
            return Ok(());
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
        mut filter: Filter,
        subscription: u64,
        callback: Callback,
    ) -> result::Result<(), (Error, Callback)> {
        self.await_positions_of(&filter);
        let shared = match filter.check().and_then(|()| self.open_shared()) {
            Ok(shared) => shared,
            Err(e) => return Err((e, callback)),
        };
        let waits = self.choose_listen_start(&mut filter);
        shared.dispatcher.subscribe(filter, subscription, callback)?;
        self.await_listeners_if(waits);
        Ok(())
    }

    /// Adapts a listener's start to the node and the calling thread. Returns whether to wait.
    fn choose_listen_start(&self, filter: &mut Filter) -> bool {
        let Subject::Topic(ListenOptions { start, .. }) = &mut filter.subject else { return false };
        let is_on_event_loop =
            || worker::serves_nodes() || tokio::runtime::Handle::try_current().is_ok();
        // A node that is still joining does not know its peers, and an exiting one stops serving.
        if !self.store().is_ok_and(|store| store.is_synced() && !store.is_frozen()) {
            *start = ListenStart::WaitLater;
        } else if *start == ListenStart::Wait && is_on_event_loop() {
            *start = ListenStart::NoWait;
        }
        *start == ListenStart::Wait
    }

    fn await_listeners_if(&self, waits: bool) {
        if waits {
            // The engine skips late peers, so the timeout counts only if the node must sync again.
            // If the node ends instead, the listener's last event reports that.
            let timeout = self.shared().store.settings().suspicion_stalled;
            let _ = signals::uncancelled(|| self.wait_for(Goal::Listening, Some(timeout)));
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
