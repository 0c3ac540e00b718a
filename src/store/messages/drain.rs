//! The work that a leaving node has accepted, and what its application may still start.

use std::sync::atomic::Ordering::SeqCst;

use crate::error::{Result, Status};
use crate::store::Store;
use crate::time::Time;

impl Store {
    /// Notes that the application has called `leave`. From now on, work that ends wakes the engine.
    pub(crate) fn begin_leaving(&self) {
        self.flush.begin_messages();
        self.messages.mailboxes.is_leaving.store(true, SeqCst);
    }

    /// Whether the application has called `leave`, even if the departure is not announced yet.
    pub(crate) fn is_leaving(&self) -> bool {
        self.messages.mailboxes.is_leaving.load(SeqCst)
    }

    /// Fails once the application has called `leave`. An exiting process gets no error.
    pub(crate) fn check_not_leaving(&self) -> Result<()> {
        if self.is_leaving() && !self.is_frozen() { Err(Status::Left.into()) } else { Ok(()) }
    }

    /// From now on, messages are accepted only while a handler is busy.
    pub(crate) fn limit_sends_to_handlers(&self) {
        self.messages.is_limited_to_handlers.store(true, SeqCst);
    }

    /// Fails if this node can neither send nor listen.
    pub(super) fn check_messaging(&self, now: Time) -> Result<()> {
        self.check_writable()?;
        if self.messages.is_limited_to_handlers.load(SeqCst) && !self.has_busy_handlers(now) {
            return self.check_not_leaving();
        }
        Ok(())
    }

    pub(crate) fn has_topics(&self) -> bool {
        !self.hub.topics().is_empty()
    }

    /// Whether a received request is unanswered, or a handler has messages to work on.
    pub(crate) fn has_busy_handlers(&self, now: Time) -> bool {
        self.messages.requests.has_incoming(now) || self.hub.has_busy_listener()
    }

    /// Whether the application has yet to read the outcome of a request that it has sent.
    pub(crate) fn has_open_requests(&self) -> bool {
        self.messages.mailboxes.open_requests.load(SeqCst) > 0
    }

    /// Number of unanswered requests, and of messages that wait for a handler.
    pub(crate) fn unhandled_messages(&self, now: Time) -> usize {
        self.messages.requests.count_incoming(now) + self.hub.count_waiting_messages()
    }

    /// Refuses all requests that no handler has started, now and later, so that their callers can
    /// safely try another member.
    pub(crate) fn refuse_waiting_requests(&self, now: Time) {
        self.hub.refuse_requests();
        self.settle_listeners(now);
    }
}
