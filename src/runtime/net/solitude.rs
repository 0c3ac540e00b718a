//! Proves that a node on loopback is the only member of its cluster, so that it need not search.
//!
//! A node binds and labels its port before it looks at the others. So of two nodes that start at
//! the same time, at least one sees the other, and searches as usual.

use std::net::SocketAddr;

use socket2::Protocol;

use crate::config::settings::Settings;
use crate::runtime::net::port_label::{count_members, is_of_other_cluster};
use crate::runtime::net::socket_owner::lookup;
use crate::wire::packet;

/// Whether the kernel shows that the node at `local` is alone. Only Linux does.
///
/// Labels reveal members at any address, such as a client on port 0. The ports of the range are
/// checked too, because a sandbox may keep a member from labeling its port.
pub(crate) fn is_alone(settings: &Settings, local: SocketAddr) -> bool {
    let Some(range) = settings.port_range().filter(|_| local.ip().is_loopback()) else {
        return false;
    };
    let owner = lookup();
    let is_open = |at| owner(Protocol::UDP, local, at).is_some();
    let has_no_peer = |cluster| {
        let others = range.clone().filter(|port| *port != local.port());
        let mut others = others.map(|port| SocketAddr::new(local.ip(), port));
        count_members(cluster).is_ok_and(|count| count == 1)
            && others.all(|at| !is_open(at) || is_of_other_cluster(at, cluster))
    };
    !settings.has_seeds()
        && settings.advertise.is_empty()
        && is_open(local)
        && settings.cluster_names().map(packet::cluster_tag).all(has_no_peer)
}
