//! Requests that a queue notify another one when it is ready, so that one thread or descriptor can
//! wait for any number of queues.
//!
//! A request is delivered after the lock of its queue was released. So no thread holds the locks of
//! two queues, and queues may form chains and circles. A circle ends because each request is
//! delivered only once.

use std::sync::Weak;

/// A queue, as the requests of other queues see it.
pub(super) trait Notified: Send + Sync {
    /// Adds the event `READY` with this tag. Returns the queue's own request if that is due now.
    fn put_ready(&self, tag: u64) -> Option<Request>;
}

/// Where to send `READY`, and with which tag.
pub(super) struct Request {
    /// Weak, so that the queues of a circle are dropped.
    pub other: Weak<dyn Notified>,
    pub tag: u64,
}

/// Delivers a request that is due, and the requests that become due by that. The caller must not
/// hold the lock of a queue.
pub(super) fn deliver(mut due: Option<Request>) {
    // A loop, because a long chain would overflow the stack.
    while let Some(request) = due {
        due = request.other.upgrade().and_then(|other| other.put_ready(request.tag));
    }
}
