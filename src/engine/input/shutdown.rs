//! The three ways in which an application stops its node. All are inputs of the lifecycle.

use crate::engine::Engine;
use crate::engine::lifecycle::transitions::Trigger;
use crate::time::Time;

impl Engine {
    /// Starts to leave. `Store::leave_result` and the node's state show the result. Further calls
    /// do nothing.
    pub fn leave(&mut self, now: Time) {
        self.begin(now);
        self.transition(if self.observes() { Trigger::StopObserving } else { Trigger::Leave });
        self.finish();
    }

    /// Handles the timeout of the application's call of `leave`. The process may exit next, which
    /// would look like a crash. So the node announces its departure now.
    pub fn on_leave_timeout(&mut self, now: Time) {
        self.begin(now);
        self.lifecycle.cut_drain_short(now);
        self.finish();
    }

    /// Leaves because the process exits or has dropped the node. The application notices nothing,
    /// and its handlers are not waited for.
    pub fn exit(&mut self, now: Time) {
        self.cx.store.freeze();
        self.cx.store.refuse_waiting_requests(now);
        self.leave(now);
    }

    /// Stops waiting for the application's handlers. A node that has not started to leave only
    /// flushes its messages. Further calls do nothing.
    pub fn close(&mut self, now: Time) {
        self.begin(now);
        self.cx.store.messages.reception.close();
        self.cx.store.refuse_waiting_requests(now);
        self.transition(Trigger::Close);
        self.finish();
    }

    /// Whether the process exits, so that the engine runs only what the shutdown needs.
    pub(in crate::engine) fn is_exiting(&self) -> bool {
        !self.lifecycle.is_running() && self.cx.store.is_frozen()
    }
}
