//! The messages that other tasks send to the task of a node, for the engine.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use crate::engine::{Path, Progress, Reached, SendFailure};
use crate::model::Listing;
use crate::time::Time;

/// Maximum number of waiting inputs; senders wait beyond it.
pub(crate) const INBOX: usize = 64;

/// An input for the engine, other than a datagram.
#[derive(Debug)]
pub(crate) enum Input {
    /// A message arrived on a stream; its first byte came at `began`. Its share of memory is
    /// released once the engine has handled it.
    Stream { from: SocketAddr, began: Time, bytes: Vec<u8>, share: MemoryShare },
    /// Sending failed.
    SendFailed { to: SocketAddr, path: Path, why: SendFailure, error: String },
    /// Bytes of an unfinished message on a stream have moved.
    Progress(Progress),
    /// The look-up of a seed ended. `missing`: why the result lacks hosts of a list.
    Resolved { seed: String, result: Result<Vec<SocketAddr>, String>, missing: Option<String> },
    /// The lookup of the registry ended.
    Listed(Result<Listing, String>),
    /// A part of a list of seeds cannot be used.
    SeedWarning(String),
    /// An attempt to connect ended.
    Connected { to: SocketAddr, reached: Reached },
    /// The address of the name in the setting `advertise`, or why it has none.
    Advertise(Result<IpAddr, String>),
    /// The node at this address cannot reach this one.
    Unreached(SocketAddr),
    /// The socket of this node has this address.
    OwnAddress(SocketAddr),
    /// A process has accepted a connection, and has not answered on it.
    GreetingUnanswered(SocketAddr),
    /// A node of this cluster is at this address.
    Neighbor(SocketAddr),
    /// A datagram arrived by multicast.
    Beacon { from: SocketAddr, bytes: Vec<u8> },
    /// The networks that carry beacons have changed. The text says why they carry none.
    Networks(Option<String>),
    /// The expected member has answered on a connection.
    GreetingAnswered(SocketAddr),
    /// The process at this address has rejected the greeting, and its port's label does not name
    /// another cluster.
    GreetingRejected(SocketAddr),
    /// The wait for an echo of the host of this address ended.
    Echo { to: SocketAddr, is_answered: bool },
    /// The state directory has got this ID.
    DiskId(u64),
    /// It is time to check whether the host still has the advertised address.
    CheckAddress,
}

/// A share of the memory for incoming messages; dropping it releases it.
#[derive(Debug)]
pub(crate) struct MemoryShare {
    used: Arc<AtomicUsize>,
    taken: usize,
}

impl MemoryShare {
    /// An empty share; `used` counts the bytes of all shares.
    pub(crate) fn new(used: Arc<AtomicUsize>) -> MemoryShare {
        MemoryShare { used, taken: 0 }
    }

    /// Takes `more` bytes; returns false if all shares together would exceed `limit`.
    pub(crate) fn grow(&mut self, more: usize, limit: usize) -> bool {
        let take = |used: usize| used.checked_add(more).filter(|&sum| sum <= limit);
        let taken = self.used.try_update(Ordering::AcqRel, Ordering::Acquire, take).is_ok();
        if taken {
            self.taken += more;
        }
        taken
    }
}

impl Drop for MemoryShare {
    fn drop(&mut self) {
        self.used.fetch_sub(self.taken, Ordering::AcqRel);
    }
}
