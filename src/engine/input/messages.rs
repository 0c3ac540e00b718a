//! Connects messaging with leaving and closing.

use crate::engine::Engine;
use crate::engine::lifecycle::handoff;
use crate::time::Time;

impl Engine {
    /// Starts to flush the messages of a node that closes. Further calls do nothing.
    pub fn close_messages(&mut self, now: Time) {
        self.begin(now);
        self.cx.store.messages.reception.close();
        self.messaging.stop(&self.cx, false);
        self.finish();
    }

    /// Names the members that have not acknowledged all messages.
    pub fn message_progress(&self) -> String {
        self.messaging.describe(&self.cx)
    }

    /// Sends what is due, and takes the next steps of a shutdown.
    pub(in crate::engine) fn advance_messaging(&mut self) {
        self.messaging.advance(&mut self.cx);
        // A node that closes or exits cannot join any more, so its flush reports the loss instead.
        let is_joining = self.messaging.is_stopping()
            && self.cx.is_staying()
            && !self.cx.store.messages.reception.is_closed()
            && handoff::needs_join(&mut self.cx);
        if is_joining {
            self.settle();
        }
        if self.messaging.end_drain(&mut self.cx, is_joining) {
            self.announce_departure();
            self.settle();
            self.messaging.advance(&mut self.cx);
        }
        if self.messaging.end_flush(&self.cx) {
            self.advance_leaving();
            self.settle();
            self.messaging.advance(&mut self.cx);
        }
    }

    /// Whether the process exits, so that the engine runs only what the flushes need.
    pub(in crate::engine) fn only_flushes(&self) -> bool {
        self.cx.is_exiting() || self.messaging.is_stopping() && self.cx.store.is_frozen()
    }
}
