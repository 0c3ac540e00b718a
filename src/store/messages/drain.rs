//! The work that a leaving node has accepted, and what its application may still start.

use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use crate::error::{Result, Status};
use crate::store::Store;
use crate::time::Time;

/// The messages that listeners have lately discarded by ending.
#[derive(Default)]
pub(super) struct Discarded {
    count: usize,
    at: Time,
}

impl Discarded {
    fn recent(&self, now: Time, window: Duration) -> usize {
        if now.since(self.at) <= window { self.count } else { 0 }
    }
}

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
        let is_busy = || self.has_busy_handlers(now) || self.hub.has_running_callback();
        if self.messages.is_limited_to_handlers.load(SeqCst) && !is_busy() {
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

    /// Notes the callbacks that are running now. Later callbacks do not count, so that a stream of
    /// events cannot prolong the shutdown.
    pub(crate) fn await_running_callbacks(&self) {
        self.hub.await_running_callbacks(&self.messages.mailboxes);
    }

    /// Whether one of those callbacks is still running.
    pub(crate) fn has_awaited_callbacks(&self) -> bool {
        self.count_awaited_callbacks() > 0
    }

    pub(crate) fn count_awaited_callbacks(&self) -> usize {
        self.messages.mailboxes.running_batches.load(SeqCst)
    }

    /// Whether the application has yet to read the outcome of a request that it has sent.
    pub(crate) fn has_open_requests(&self) -> bool {
        self.messages.mailboxes.open_requests.load(SeqCst) > 0
    }

    /// Number of the application's requests whose outcome is not known yet.
    pub(crate) fn count_requests_in_flight(&self) -> usize {
        self.messages.requests.count_sent()
    }

    /// Number of unanswered requests and unfinished messages. It includes the messages of listeners
    /// that have just ended, because a signal often stops the loops before it closes the node.
    pub(crate) fn unhandled_messages(&self, now: Time) -> usize {
        self.settle_listeners(now);
        let discarded = self.messages.discarded.lock().recent(now, self.settings().leave_timeout);
        discarded
            + self.messages.requests.count_incoming(now)
            + self.hub.count_unfinished_messages()
    }

    pub(super) fn note_discarded(&self, now: Time, count: usize) {
        let window = self.settings().leave_timeout;
        let mut discarded = self.messages.discarded.lock();
        *discarded = Discarded { count: discarded.recent(now, window) + count, at: now };
    }

    /// Refuses all requests that no handler has started, now and later, so that their callers can
    /// safely try another member.
    pub(crate) fn refuse_waiting_requests(&self, now: Time) {
        self.hub.refuse_requests();
        self.settle_listeners(now);
    }
}
