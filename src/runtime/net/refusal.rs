//! Tells a closed TCP port from a firewall that rejects connections.
//!
//! Both give `ECONNREFUSED`. But a host reports a closed port with a TCP reset, whereas a firewall
//! usually sends an ICMP error, which Linux adds to the socket's error queue.

#![allow(clippy::disallowed_methods, reason = "times out a connection")]

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use socket2::{Domain, SockRef};
use tokio::net::TcpSocket;

use crate::runtime::host::fork;
use crate::runtime::net::reports;

/// Whether an address that has refused a connection has a closed port, as far as this system can
/// tell. It takes a second connection, because with the error queue turned on, any ICMP error would
/// break a connection that was accepted.
pub(super) async fn is_port_closed(to: SocketAddr, limit: Duration) -> bool {
    !cfg!(target_os = "linux")
        || matches!(tokio::time::timeout(limit, is_reset(to)).await, Ok(Ok(true)))
}

async fn is_reset(to: SocketAddr) -> io::Result<bool> {
    let to = crate::model::plain(to);
    let new = || if to.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() };
    let (guard, socket) = fork::guarded(new)?;
    // A failed connection closes its descriptor, so the queue is read through a copy.
    let (_copy_guard, copy) = fork::guarded(|| SockRef::from(&socket).try_clone())?;
    reports::request(&copy, Domain::for_address(to), false);
    let result = socket.connect(to).await;
    let is_refused = result.is_err_and(|error| error.kind() == io::ErrorKind::ConnectionRefused);
    drop(guard);
    Ok(is_refused && reports::read(&copy).is_err())
}
