//! Leaving the cluster, and closing a node.

use std::future::{poll_fn, ready};
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use super::Node;
use crate::engine::Engine;
use crate::error::{Error, Result, Status};
use crate::runtime::api::loops::Caller;
use crate::runtime::api::turn::in_turn;
use crate::runtime::host::blocking::Job;
use crate::runtime::host::{clock, worker};
use crate::store::goal::Goal;
use crate::store::leaders::Seat;

/// Leaving and closing.
impl Node {
    /// Leaves the cluster, and waits until enough members have acknowledged the departure and a
    /// member that stays holds this node's shared values, journals and bans.
    /// `timeout` `None` waits as long as the setting `leave_timeout` allows.
    ///
    /// Leader jobs are stopped first. Their work gets 25 s to return, or `leave_timeout` if that is
    /// set; after that its lease runs out instead of being released. The node does not wait for a
    /// [candidate's](Node::candidate) term that the calling thread or task holds.
    ///
    /// Callbacks, loops over [listeners](Node::listen) and this node's open requests then get up to
    /// `leave_timeout` to finish, and can use the whole API meanwhile. A warning counts the
    /// messages that remain. A callback that is still running then gets as long as a job. The node
    /// does not wait for a loop whose latest reader is the calling thread or task. To handle that
    /// backlog, call [`Node::leave_nowait`] and keep reading.
    ///
    /// # Errors
    /// `Timeout`: this node has left, but too few members have acknowledged the departure in time,
    /// or its last writes may be lost.
    pub fn leave(&self, timeout: Option<Duration>) -> Result<()> {
        let timeout = self.leave_after_jobs(timeout)?;
        let result = self.wait_explained(Goal::Left, timeout);
        if result.is_err() {
            // The first error says more.
            let _ = self.on_leave_timeout();
        }
        result
    }

    /// Called when the application stops waiting for the departure.
    pub(crate) fn on_leave_timeout(&self) -> Result<()> {
        self.open_shared()?.with_engine(Engine::on_leave_timeout)
    }

    /// [`Node::leave`] without blocking the thread.
    ///
    /// # Errors
    /// Those of [`Node::leave`].
    pub async fn leave_async(&self) -> Result<()> {
        if self.shared().check().is_ok() {
            self.shared().dispatcher.stop_serving_if_blocked();
            let caller = poll_fn(|context| Poll::Ready(Caller::task(context.waker()))).await;
            self.release_loops(&caller);
        }
        if self.store().is_ok_and(|store| store.stop_jobs()) {
            let node = self.clone();
            // If the thread cannot start, the node leaves below and its leases run out.
            let _ = Job::start(move || Ok(node.leave_after_jobs(None).is_ok())).ended().await;
        }
        in_turn(ready(self.leave_nowait())).await?;
        self.wait_async(Goal::Left).await
    }

    /// Keeps the drain from waiting for the listeners that `leaver` would have to read, and
    /// for the terms that it holds.
    pub(in crate::runtime::api) fn release_loops(&self, leaver: &Caller) {
        self.handles.loops.release_blocked_by(leaver);
        self.release_terms(leaver);
    }

    pub(in crate::runtime::api) fn release_terms(&self, leaver: &Caller) {
        self.handles.holders.release_blocked_by(leaver);
    }

    /// Notes who works in the next term of a candidate.
    pub(in crate::runtime::api) fn note_holder(&self, seat: &Arc<Seat>, holder: Caller) {
        if seat.is_candidate() {
            self.handles.holders.note(seat, holder);
        }
    }

    /// Starts to leave the cluster. The notice is sent before this returns, unless the node must
    /// first withdraw its topics or deliver messages.
    /// [`Event::NodeState`](crate::Event::NodeState) reports the end.
    ///
    /// # Errors
    /// As [`Node::get`].
    pub fn leave_nowait(&self) -> Result<()> {
        let shared = self.open_shared()?;
        shared.store.thaw();
        shared.store.withdraw_services(clock::now());
        let are_jobs_overdue = shared.jobs_deadline.get().is_some_and(|end| *end <= clock::now());
        if are_jobs_overdue && !shared.store.is_leaving() {
            shared.store.warn_of_running_jobs();
        }
        shared.with_engine(|engine, now| engine.leave(now))
    }

    /// Starts to leave, and waits only until a member that stays holds this node's shared values,
    /// journals and bans. Returns at once if there are none. For destructors and exit handlers.
    /// A lease under which work may still be running is not released, but runs out.
    /// Unsaved shared values are saved before it returns.
    ///
    /// # Errors
    /// `Timeout`: they were not handed off within `leave_timeout`, or the last member could not
    /// save them, so they may be lost. The reason is also written to standard error.
    pub fn leave_flush(&self) -> Result<()> {
        self.leave_after_jobs(None)?;
        let shared = self.shared();
        if shared.store.flush.is_running() && worker::serves_nodes() {
            return Err(Status::WouldDeadlock.into());
        }
        shared.wait_flushed();
        // On Windows, no exit hook of the library runs after this.
        if !worker::serves_nodes() {
            shared.save_and_wait();
            shared.report_loss();
        }
        match shared.store.flush.failure().map(str::to_owned).or(shared.store.unsaved_loss()) {
            Some(why) => Err(Error::new(Status::Timeout, why)),
            None if shared.store.flush.is_running() => {
                shared.check().and(Err(Status::Timeout.into()))
            }
            None => Ok(()),
        }
    }

    /// Ends the node, and waits until its tasks, sockets and callbacks have ended. Closing it again
    /// is no error. A subscriber of `tracing` gets the last log lines first, unless it is blocked.
    /// Unacknowledged messages are flushed first.
    ///
    /// # Errors
    /// `WouldDeadlock` inside a callback that this call would wait for, or inside a waker that a
    /// node calls: use [`Node::close_nowait`] there.
    pub fn close(&self) -> Result<()> {
        self.shared().check_process()?;
        if worker::serves_nodes() && !self.shared().has_ended() {
            return Err(Status::WouldDeadlock.into());
        }
        let Some(_waiting) = self.shared().dispatcher.wait_for() else {
            return Err(Status::WouldDeadlock.into());
        };
        self.shared().close();
        // A node on a random port is usually a test or a script, whose values need not last.
        if self.shared().store.settings().bind_ports().is_some() {
            self.shared().report_last_holder();
        }
        Ok(())
    }

    /// [`Node::close`] without blocking the thread. The node ends also if the future is dropped.
    ///
    /// # Errors
    /// `Forked`. `WouldDeadlock` as for [`Node::close`], because a callback that blocks on this
    /// future would wait for itself.
    pub async fn close_async(&self) -> Result<()> {
        self.shared().check_process()?;
        if self.shared().dispatcher.wait_for().is_none() {
            return Err(Status::WouldDeadlock.into());
        }
        self.shared().await_end();
        self.close_nowait()?;
        let shared = self.shared();
        in_turn(shared.signals.wait_async(|| shared.has_ended().then_some(()))).await;
        Ok(())
    }

    /// Whether any handle has closed the node, or has begun to. Also true in the child of a `fork`.
    /// A node that has left or failed is still open: see [`Node::state`].
    pub fn is_closed(&self) -> bool {
        !self.shared().is_own_process() || self.shared().is_closing()
    }

    /// Ends the node without waiting. Works inside callbacks. A node that is leaving first
    /// completes its flush in the background.
    ///
    /// # Errors
    /// `Forked`.
    pub fn close_nowait(&self) -> Result<()> {
        self.shared().check_process()?;
        self.shared().begin_close();
        Ok(())
    }
}
