//! Counters of the runtime, for metrics.

use std::sync::atomic::{AtomicU64, Ordering};

use crate::model::metric::{Family, counters};

/// A counter that only grows.
#[derive(Debug, Default)]
pub(crate) struct Count(AtomicU64);

impl Count {
    /// Adds one.
    pub(crate) fn one(&self) {
        self.add(1);
    }

    /// Adds `n`.
    pub(crate) fn add(&self, n: usize) {
        self.0.fetch_add(n as u64, Ordering::Relaxed);
    }

    /// The present count.
    pub(crate) fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

const ERRORS: Family = Family::new("socket_errors", "reason", "Socket errors");

counters! {
    /// The counters of a node's sockets.
    #[derive(Debug)]
    pub(crate) struct Stats(Count, Count::get);
    own {
        resolve_errors: "Names that could not be resolved.",
        dropped_other_user: "Datagrams and connections that were refused because they came from \
            another user's process.",
    }
    // The engine's families of datagrams, messages and connects count the same.
    flat_only {
        udp_sent_packets: "Datagrams handed to the operating system.",
        udp_sent_bytes: "Payload bytes of those datagrams.",
        udp_received_packets: "Datagrams received.",
        udp_received_bytes: "Payload bytes of those datagrams.",
        tcp_probes: "TCP connections opened only to check whether an unresponsive member is still \
                     running.",
        tcp_sent_messages: "Messages written to streams.",
        tcp_sent_bytes: "Bytes of those messages, without their length prefix.",
        tcp_received_messages: "Messages received on streams.",
        tcp_received_bytes: "Bytes of those messages, without their length prefix.",
    }
    family ERRORS.with("socket", "udp") => {
        udp_send_dropped = "send_dropped": "Datagrams dropped because the socket's send buffer was \
            full.",
        udp_send_errors = "send_errors": "Datagrams that the operating system refused to send.",
        udp_unreachable = "unreachable": "Datagrams that the network reported as undeliverable.",
        udp_receive_errors = "receive_errors": "Errors while receiving datagrams.",
    }
    family ERRORS.with("socket", "tcp") => {
        tcp_send_dropped = "send_dropped": "Messages dropped because too many bytes were waiting \
            to be sent.",
        tcp_send_errors = "send_errors": "Messages that could not be sent: no connection, or no \
            progress.",
        tcp_receive_errors = "receive_errors": "Connections that closed mid-message, stalled, or \
                                                carried an invalid length.",
        tcp_refused = "refused": "Connections closed because of too many connections or too many \
            unfinished bytes.",
        tcp_accept_errors = "accept_errors": "Connections that could not be accepted.",
    }
}
