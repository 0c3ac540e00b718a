//! The metrics of messages and requests. They are atomic, because application threads count too.

use std::sync::atomic::{AtomicU64, Ordering};

use crate::model::metric::{Family, Reading, counters};
use crate::store::Store;

/// A counter that any thread can increase.
#[derive(Debug, Default)]
pub(crate) struct Counter(AtomicU64);

impl Counter {
    pub(crate) fn add(&self, count: usize) {
        self.0.fetch_add(count as u64, Ordering::Relaxed);
    }

    pub(crate) fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

counters! {
    /// Counters since the node was opened.
    #[derive(Debug)]
    pub(crate) struct Counters(Counter, Counter::get);
    own {
        direct_message_gaps: "Times this node told its listeners that messages may be missing",
        direct_message_retransmits: "Message frames retransmitted",
        requests_sent: "Requests that the application sent, counted once for all receivers",
        requests_unanswered: "Receivers of a request that refused it, departed or stayed silent",
    }
    family Family::new("direct_messages", "result", "Direct messages") => {
        direct_messages_sent = "sent": "Messages sent, counted once for all receivers",
        direct_messages_received = "received": "Messages and requests passed to listeners",
        direct_messages_dropped = "dropped": "Messages, requests and replies dropped: a buffer was \
                                              full, or the receiver was gone",
    }
}

impl Store {
    /// The counters and gauges of messages.
    pub(crate) fn message_readings(&self) -> Vec<Reading> {
        let mut all = self.messages.counters.readings();
        all.push(Reading::gauge(
            "direct_message_send_buffer_bytes",
            "Memory of sent messages that are not acknowledged yet",
            self.messages.buffer.used() as u64,
        ));
        all.push(Reading::gauge(
            "direct_message_receive_buffer_bytes",
            "Memory of received messages that are incomplete or unread",
            self.receive_buffer_used() as u64,
        ));
        all
    }
}
