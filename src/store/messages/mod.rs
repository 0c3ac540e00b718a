//! The application's side of messages and requests; see docs/protocol/messages.md.
//!
//! | file | job |
//! | --- | --- |
//! | `interest` | publishes this node's topics, and lists those of all members |
//! | `sending` | validates a message, chooses its receivers and queues it |
//! | `buffer` | holds outgoing messages for the engine, and bounds their memory |
//! | `receiving` | passes incoming envelopes to listeners and requests |
//! | `requests` | tracks open requests in both directions |
//! | `counters` | metrics |
//!
//! Locks: the interest lock and the routing lock come before all other locks of the store. The send
//! buffer and the request tables take no other lock.

pub(crate) mod buffer;
mod counters;
mod interest;
pub(crate) mod receiving;
pub mod requests;
pub mod sending;

use std::sync::Arc;

use crate::lock::Mutex;
use crate::store::events::queue::Mailboxes;

/// The messaging state of a store.
pub(crate) struct Messages {
    pub(crate) buffer: buffer::SendBuffer,
    pub(crate) interest: interest::Interest,
    pub(crate) requests: requests::Requests,
    pub(crate) reception: receiving::Reception,
    pub(crate) counters: counters::Counters,
    routing: Mutex<sending::Routing>,
    mailboxes: Arc<Mailboxes>,
}

impl Messages {
    pub(super) fn new(limit: usize, wake_engine: Box<dyn Fn() + Send + Sync>) -> Messages {
        let (interest, requests, reception, counters, routing) = Default::default();
        let buffer = buffer::SendBuffer::new(limit);
        let mailboxes = Arc::new(Mailboxes::new(wake_engine));
        Messages { buffer, interest, requests, reception, counters, routing, mailboxes }
    }
}
