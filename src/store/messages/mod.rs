//! The application's side of messages and requests; see docs/protocol/messages.md.
//!
//! | file | job |
//! | --- | --- |
//! | `interest` | publishes this node's topics, and lists those of all members |
//! | `waits` | remembers which peers have confirmed this node's topics in time |
//! | `sending` | validates a message, chooses its receivers and queues it |
//! | `alone` | reports a publisher that has not found its cluster |
//! | `broadcasts` | finds the listeners whose topic arrived after a broadcast |
//! | `buffer` | holds outgoing messages for the engine, and bounds their memory |
//! | `confirmation` | tells which messages have arrived, and who can still get them |
//! | `receipts` | the engine's report of how far the receivers have acknowledged |
//! | `receiving` | passes incoming envelopes to listeners and requests |
//! | `requests` | tracks open requests in both directions |
//! | `retry` | passes a refused keyed request on to the next owner |
//! | `drain` | tells a leaving node which work is unfinished |
//! | `counters` | metrics |
//!
//! Locks: the interest lock and the routing lock come before all other locks of the store. The send
//! buffer and the request tables take no other lock. A request's answers are locked before the send
//! buffer.

mod alone;
mod broadcasts;
pub(crate) mod buffer;
mod confirmation;
mod counters;
mod drain;
mod interest;
pub(crate) mod receipts;
pub(crate) mod receiving;
pub mod requests;
mod retry;
pub mod sending;
mod waits;

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use crate::collections::allocation::Headroom;
use crate::config::settings::Settings;
use crate::lock::Mutex;
use crate::store::events::queue::Mailboxes;

/// The messaging state of a store.
pub(crate) struct Messages {
    pub(crate) broadcasts: broadcasts::Broadcasts,
    pub(crate) buffer: buffer::SendBuffer,
    pub(crate) interest: interest::Interest,
    pub(crate) requests: requests::Requests,
    pub(crate) reception: receiving::Reception,
    pub(crate) counters: counters::Counters,
    send_headroom: Headroom,
    routing: Mutex<sending::Routing>,
    mailboxes: Arc<Mailboxes>,
    /// The node is draining, so it accepts new messages only while a handler is busy.
    is_limited_to_handlers: AtomicBool,
    discarded: Mutex<drain::Discarded>,
    /// A copy of the `require_peer` setting, so that a send takes no lock for it.
    requires_peer: bool,
    /// This backplane node has seeds, but has neither met a member nor listened so far.
    may_be_lost_job: AtomicBool,
    rejected_by: Mutex<Option<SocketAddr>>,
}

impl Messages {
    pub(super) fn new(settings: &Settings, wake_engine: Box<dyn Fn() + Send + Sync>) -> Messages {
        let (interest, requests, reception, counters, routing) = Default::default();
        let buffer = buffer::SendBuffer::new(settings.max_message_buffer);
        let mailboxes = Arc::new(Mailboxes::new(wake_engine));
        let is_limited_to_handlers = AtomicBool::new(false);
        Messages {
            broadcasts: broadcasts::Broadcasts::default(),
            buffer,
            interest,
            requests,
            reception,
            counters,
            send_headroom: Headroom::default(),
            routing,
            mailboxes,
            is_limited_to_handlers,
            discarded: Mutex::default(),
            requires_peer: settings.require_peer,
            may_be_lost_job: AtomicBool::new(
                settings.backplane && settings.has_seeds() && !settings.is_require_peer_explicit,
            ),
            rejected_by: Mutex::default(),
        }
    }
}
