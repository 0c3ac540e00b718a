//! Addresses whose host has reported a moment ago that no process has the UDP port.
//!
//! A stopped member and a silent TCP server of another program both accept a connection and answer
//! nothing. But the stopped member still has its UDP socket, so its host rejects no datagram.
//!
//! A rejecting firewall sends the same report, but then accepts no connection either. Suppose that
//! A connects to the stopped member B just before or after such a partition. A then has an accepted
//! connection and a report, although B runs. So reports must come both before and after it.

use std::net::SocketAddr;
use std::time::Duration;

use crate::collections::recent::RecentKeys;
use crate::time::Time;

/// Time for which a report is evidence. It covers a connection and the wait for an answer on it.
const KEPT: Duration = Duration::from_secs(2);

/// Maximum number of addresses: as many as there can be open probes.
const ADDRESSES_MAX: usize = 512;

/// The order of an address's reports and accepted connections.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Stage {
    #[default]
    Closed,
    Accepted,
    ClosedAgain,
}

/// The addresses with such a report.
#[derive(Debug)]
pub(super) struct ClosedPorts(RecentKeys<SocketAddr, Stage>);

impl ClosedPorts {
    pub(super) fn new() -> ClosedPorts {
        ClosedPorts(RecentKeys::new(KEPT, ADDRESSES_MAX))
    }

    pub(super) fn on_report(&mut self, now: Time, address: SocketAddr) {
        let stage = self.0.note(now, address);
        if *stage == Stage::Accepted {
            *stage = Stage::ClosedAgain;
        }
    }

    pub(super) fn on_accepted(&mut self, address: SocketAddr) {
        if let Some(stage @ Stage::Closed) = self.0.get_mut(address) {
            *stage = Stage::Accepted;
        }
    }

    /// Handles a connection that got no answer. The accepted one may have passed just before a
    /// firewall came, and may only have been slower than the firewall's first report.
    pub(super) fn on_silent(&mut self, address: SocketAddr) {
        if let Some(stage) = self.0.get_mut(address) {
            *stage = Stage::Closed;
        }
    }

    pub(super) fn has(&self, now: Time, address: SocketAddr) -> bool {
        self.0.has(now, address)
    }

    /// Whether the TCP port accepts connections while the UDP port is closed.
    pub(super) fn has_only_tcp(&self, now: Time, address: SocketAddr) -> bool {
        self.has(now, address) && self.0.get(address) == Some(&Stage::ClosedAgain)
    }

    pub(super) fn remove(&mut self, address: SocketAddr) {
        self.0.remove(address);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn silent_connection_withdraws_an_accepted_one() {
        let (mut ports, now) = (ClosedPorts::new(), Time::default());
        let address = SocketAddr::from(([10, 0, 0, 1], 4000));
        ports.on_report(now, address);
        ports.on_accepted(address);
        ports.on_report(now, address);
        assert!(ports.has_only_tcp(now, address));
        ports.on_silent(address);
        ports.on_report(now, address);
        assert!(!ports.has_only_tcp(now, address));
    }
}
