//! The state of the flush with which a leaving node hands off its shared values, journals and bans.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use crate::error::Status;
use crate::lock::Mutex;
use crate::model::event::Level;
use crate::store::Store;

/// Messages are flushed for up to this many times `leave_timeout` while receivers make progress.
/// With the defaults, that is enough for a full send buffer at 20 Mbit/s.
const MESSAGE_TIMEOUTS_MAX: u32 = 30;

/// Unlike the node's state, it changes while the store is frozen, because an exit waits for it.
#[derive(Debug, Default)]
pub(crate) struct FlushState {
    is_running: AtomicBool,
    has_messages: AtomicBool,
    failure: OnceLock<String>,
    message_failure: OnceLock<String>,
    /// The warnings about work that the node did not wait for.
    unfinished: Mutex<Vec<String>>,
}

impl FlushState {
    pub(crate) fn begin(&self) {
        self.is_running.store(true, Ordering::SeqCst);
    }

    pub(crate) fn begin_messages(&self) {
        self.has_messages.store(true, Ordering::SeqCst);
    }

    /// Whether messages are being flushed.
    pub(crate) fn has_messages(&self) -> bool {
        self.has_messages.load(Ordering::SeqCst)
    }

    /// Whether entries or messages are being flushed.
    pub(crate) fn is_running(&self) -> bool {
        // In this order, because the entry flush begins before the message flush ends.
        self.has_messages() || self.has_entries()
    }

    /// Whether entries are being handed off.
    pub(crate) fn has_entries(&self) -> bool {
        self.is_running.load(Ordering::SeqCst)
    }

    /// The warnings about work that the node did not wait for. They do not fail `leave`.
    pub(crate) fn unfinished(&self) -> Vec<String> {
        self.unfinished.lock().clone()
    }

    /// What may be lost and why, if the flush has failed.
    pub(crate) fn failure(&self) -> Option<&str> {
        self.failure.get().or(self.message_failure.get()).map(String::as_str)
    }
}

impl Store {
    /// The longest time that the running flush can take.
    pub(crate) fn flush_time_max(&self) -> Duration {
        let timeouts = if self.flush.has_messages() { MESSAGE_TIMEOUTS_MAX } else { 1 };
        self.settings().leave_timeout * timeouts
    }

    /// Warns of work that outlasts `leave_timeout`. The text is kept, so that it can be written to
    /// standard error if the application reads no warnings.
    pub(crate) fn warn_of_unfinished_work(&self, cause: &str, text: String) {
        self.warn(cause, Level::Warn, Status::Timeout, "engine", &text);
        self.flush.unfinished.lock().push(text);
    }

    /// Like [`Store::end_flush`], for messages.
    pub(crate) fn end_message_flush(&self, failure: Option<String>) {
        if let Some(failure) = failure {
            // A node stops only once.
            let _ = self.flush.message_failure.set(failure);
        }
        self.flush.has_messages.store(false, Ordering::SeqCst);
        self.waker.progress();
    }

    /// Ends the flush, and wakes the callers that wait for it.
    pub(crate) fn end_flush(&self, failure: Option<String>) {
        if let Some(failure) = failure {
            // A node leaves only once.
            let _ = self.flush.failure.set(failure);
        }
        self.flush.is_running.store(false, Ordering::SeqCst);
        self.waker.progress();
    }
}
