//! Future events by time: a heap of small items, with their contents in a slab.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::net::SocketAddr;

use cluster_gossip::engine::{Progress, Reached, SendFailure};
use cluster_gossip::model::Listing;
use cluster_gossip::time::Time;

/// An event at a node or at an address.
pub enum SimEvent {
    Datagram {
        to: SocketAddr,
        from: SocketAddr,
        bytes: Vec<u8>,
    },
    Stream {
        to: SocketAddr,
        from: SocketAddr,
        /// Arrival of the first byte.
        began: Time,
        bytes: Vec<u8>,
    },
    /// A datagram that was sent by multicast.
    Beacon {
        node: usize,
        from: SocketAddr,
        bytes: Vec<u8>,
    },
    StreamFailed {
        node: usize,
        to: SocketAddr,
        why: SendFailure,
        error: &'static str,
    },
    /// Bytes of an unfinished message between `node` and `other` have moved.
    Progress {
        node: usize,
        other: usize,
        progress: Progress,
    },
    Connected {
        node: usize,
        to: SocketAddr,
        reached: Reached,
    },
    /// A process has accepted a connection, and has not answered on it.
    GreetingUnanswered {
        node: usize,
        to: SocketAddr,
    },
    /// The expected member has answered on a connection.
    GreetingAnswered {
        node: usize,
        to: SocketAddr,
    },
    /// The wait for an echo has ended.
    Echo {
        node: usize,
        to: SocketAddr,
        is_answered: bool,
    },
    /// The network reports that an address is unreachable.
    Unreachable {
        node: usize,
        to: SocketAddr,
    },
    Resolved {
        node: usize,
        seed: String,
        result: Result<Vec<SocketAddr>, String>,
    },
    Listed {
        node: usize,
        answer: Result<Listing, String>,
    },
    Timer {
        node: usize,
    },
    /// The node continues, because its pause is over or it has finished its work.
    Awake {
        node: usize,
    },
}

#[derive(Default)]
pub struct Agenda {
    heap: BinaryHeap<Reverse<(Time, u64, u32)>>,
    slab: Vec<Option<SimEvent>>,
    free: Vec<u32>,
    order: u64,
    /// Free buffers for the next datagrams.
    buffers: Vec<Vec<u8>>,
}

/// Maximum number of free buffers to keep.
const BUFFERS: usize = 4096;

impl Agenda {
    /// Adds an event at `at`. Events at the same time happen in the order in which they were added.
    pub fn add(&mut self, at: Time, what: SimEvent) {
        let slot = match self.free.pop() {
            Some(slot) => {
                self.slab[slot as usize] = Some(what);
                slot
            }
            None => {
                self.slab.push(Some(what));
                u32::try_from(self.slab.len() - 1).expect("fewer than 2^32 things are to happen")
            }
        };
        self.order += 1;
        self.heap.push(Reverse((at, self.order, slot)));
    }

    /// Time of the next event.
    pub fn next(&self) -> Option<Time> {
        self.heap.peek().map(|item| item.0.0)
    }

    pub fn pop(&mut self) -> Option<(Time, SimEvent)> {
        let Reverse((at, _, slot)) = self.heap.pop()?;
        let what = self.slab[slot as usize].take()?;
        self.free.push(slot);
        Some((at, what))
    }

    pub fn len(&self) -> usize {
        self.heap.len()
    }

    /// Returns a buffer with a copy of `bytes`.
    pub fn buffer(&mut self, bytes: &[u8]) -> Vec<u8> {
        let mut buffer = self.buffers.pop().unwrap_or_default();
        buffer.clear();
        buffer.extend_from_slice(bytes);
        buffer
    }

    pub fn give_back(&mut self, buffer: Vec<u8>) {
        if self.buffers.len() < BUFFERS && buffer.capacity() <= 4096 {
            self.buffers.push(buffer);
        }
    }
}
