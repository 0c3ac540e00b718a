//! Addresses at which the network could not deliver a probe a moment ago.
//!
//! A stopped member and a silent TCP server of another program both accept a connection and answer
//! nothing. But the stopped member still has its UDP socket, so its host rejects no datagram.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use crate::time::Time;

/// Time for which a report counts. It covers a connection and the wait for an answer on it.
const KEPT: Duration = Duration::from_secs(2);

/// Time of the last report by address. The number of open probes bounds it.
#[derive(Debug, Default)]
pub(super) struct ClosedPorts(BTreeMap<SocketAddr, Time>);

impl ClosedPorts {
    /// Notes that a probe could not be delivered.
    pub(super) fn note(&mut self, now: Time, address: SocketAddr) {
        self.0.retain(|_, at| now.since(*at) < KEPT);
        self.0.insert(address, now);
    }

    /// Removes the report about an address. Returns whether such a report still counts.
    pub(super) fn take(&mut self, now: Time, address: SocketAddr) -> bool {
        self.0.remove(&address).is_some_and(|at| now.since(at) < KEPT)
    }
}
