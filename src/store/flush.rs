//! The state of the flush with which a leaving node hands off its shared values, journals and bans.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::store::Store;

/// Unlike the node's state, it changes while the store is frozen, because an exit waits for it.
#[derive(Debug, Default)]
pub(crate) struct FlushState {
    is_running: AtomicBool,
    failure: OnceLock<String>,
}

impl FlushState {
    pub(crate) fn begin(&self) {
        self.is_running.store(true, Ordering::SeqCst);
    }

    pub(crate) fn is_running(&self) -> bool {
        self.is_running.load(Ordering::SeqCst)
    }

    /// What may be lost and why, if the flush has failed.
    pub(crate) fn failure(&self) -> Option<&str> {
        self.failure.get().map(String::as_str)
    }
}

impl Store {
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
