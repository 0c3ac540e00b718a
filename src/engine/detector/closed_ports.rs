//! Addresses whose host has reported a moment ago that no process has the UDP port.
//!
//! A stopped member and a silent TCP server of another program both accept a connection and answer
//! nothing. But the stopped member still has its UDP socket, so its host rejects no datagram.

use std::net::SocketAddr;
use std::time::Duration;

use crate::collections::recent::RecentKeys;

/// Time for which a report is evidence. It covers a connection and the wait for an answer on it.
const KEPT: Duration = Duration::from_secs(2);

/// Maximum number of addresses: as many as there can be open probes.
const ADDRESSES_MAX: usize = 512;

/// The addresses with such a report.
pub(super) type ClosedPorts = RecentKeys<SocketAddr>;

/// No report yet.
pub(super) fn none() -> ClosedPorts {
    RecentKeys::new(KEPT, ADDRESSES_MAX)
}
