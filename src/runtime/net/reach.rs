//! Detects that a node on loopback has joined a cluster that spans hosts.
//!
//! For example, hosts A and B each run an agent of one cluster, and a worker whose only seed is its
//! local agent. The workers cannot reach each other, so each would elect itself as the leader.

use std::net::{IpAddr, SocketAddr};

use crate::config::settings::Settings;
use crate::runtime::net::advertise::is_here;
use crate::store::members::Members;

/// The check of a member that listens on loopback by default. An explicit `bind` is not checked,
/// because a proxy may carry its traffic.
#[derive(Debug, Default)]
pub(crate) struct LoopbackCheck {
    /// The addresses of this host that members advertise. Finding one out takes system calls.
    local: Vec<IpAddr>,
}

impl LoopbackCheck {
    /// `None` if a node that listens at `bound` needs no check.
    pub(crate) fn new(settings: &Settings, bound: SocketAddr) -> Option<LoopbackCheck> {
        let is_needed =
            bound.ip().is_loopback() && !settings.is_bind_explicit && !settings.observer;
        is_needed.then(LoopbackCheck::default)
    }

    /// Why the node cannot stay in its cluster, if a present member is on another host.
    pub(crate) fn fault(&mut self, members: &Members) -> Option<String> {
        loop {
            let is_new = |at: SocketAddr| !at.ip().is_loopback() && !self.local.contains(&at.ip());
            let address = members.find_address(is_new)?;
            if !is_here(address.ip()) {
                return Some(format!(
                    "the cluster has a member on another host ({address}), but this node listens \
                     only on loopback: set seeds, and either the cluster's secret, or seal=off if \
                     the cluster is not encrypted"
                ));
            }
            self.local.push(address.ip());
        }
    }
}
