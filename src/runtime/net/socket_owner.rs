//! Asks the kernel which user owns a socket of this host. Only Linux tells (`sock_diag(7)`).

use std::net::SocketAddr;

use socket2::Protocol;

/// A Unix user ID.
pub(crate) type User = u32;

/// The owner of the socket that receives what `from` sends to `to`. `None` if there is no such
/// socket, or if the system does not tell.
pub(super) fn of_receiver(protocol: Protocol, from: SocketAddr, to: SocketAddr) -> Option<User> {
    lookup()(protocol, from, to)
}

/// Returns [`of_receiver`] for many calls. They share a netlink socket, because opening that costs
/// several times as much as a lookup.
#[cfg(target_os = "linux")]
pub(super) fn lookup() -> impl Fn(Protocol, SocketAddr, SocketAddr) -> Option<User> {
    use std::io::Read;

    use socket2::{Domain, Socket, Type};

    use crate::runtime::host::fork;

    /// Size of `nlmsghdr`, and the offset of `idiag_uid` behind it.
    const HEADER: usize = 16;
    const UID: usize = HEADER + 64;

    // The kernel replies during the send.
    let (kind, diag) = (Type::DGRAM.nonblocking(), Some(libc::NETLINK_SOCK_DIAG.into()));
    let opened = fork::guarded(|| Socket::new(libc::AF_NETLINK.into(), kind, diag));
    // A tuple is dropped in order: the socket before its guard.
    let opened = opened.ok().map(|(guard, socket)| (socket, guard));
    move |protocol, from, to| {
        let mut socket = &opened.as_ref()?.0;
        // For TCP, the request starts with the socket's own end. For UDP, it describes a datagram.
        let ends = if protocol == Protocol::TCP { [to, from] } else { [from, to] };
        socket.send(&request(Domain::for_address(to).into(), protocol.into(), ends)).ok()?;
        let mut reply = [0; 1024];
        let length = socket.read(&mut reply).ok()?;
        let is_found = length >= UID + 4 && reply[4..6] == SOCK_DIAG_BY_FAMILY.to_ne_bytes();
        is_found.then_some(User::from_ne_bytes(*reply[UID..].first_chunk()?))
    }
}

/// Finds no owner: this system does not tell.
#[cfg(not(target_os = "linux"))]
pub(super) fn lookup() -> impl Fn(Protocol, SocketAddr, SocketAddr) -> Option<User> {
    |_, _, _| None
}

#[cfg(target_os = "linux")]
const SOCK_DIAG_BY_FAMILY: u16 = 20;

/// A `nlmsghdr` and an `inet_diag_req_v2` for one socket.
#[cfg(target_os = "linux")]
fn request(family: libc::c_int, protocol: libc::c_int, ends: [SocketAddr; 2]) -> Vec<u8> {
    use std::net::IpAddr;

    const LENGTH: u32 = 72;
    let ip = |end: SocketAddr| match end.ip() {
        IpAddr::V4(ip) => [&ip.octets()[..], &[0; 12]].concat(),
        IpAddr::V6(ip) => ip.octets().to_vec(),
    };
    let (sequence_and_port, all_states, any_interface, no_cookie) =
        ([0; 8], [!0; 4], [0; 4], [!0; 8]);
    [
        &LENGTH.to_ne_bytes()[..],
        &SOCK_DIAG_BY_FAMILY.to_ne_bytes(),
        &(libc::NLM_F_REQUEST as u16).to_ne_bytes(),
        &sequence_and_port,
        &[family as u8, protocol as u8, 0, 0],
        &all_states,
        &ends[0].port().to_be_bytes(),
        &ends[1].port().to_be_bytes(),
        &ip(ends[0]),
        &ip(ends[1]),
        &any_interface,
        &no_cookie,
    ]
    .concat()
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::net::{TcpListener, TcpStream, UdpSocket};
    use std::os::unix::fs::MetadataExt;

    use super::*;

    #[test]
    fn open_sockets_have_their_user_and_closed_ports_have_none() {
        let me = Some(std::fs::metadata("/proc/self").unwrap().uid());
        let udp = UdpSocket::bind("127.0.0.1:0").unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let (at, server) = (udp.local_addr().unwrap(), listener.local_addr().unwrap());
        let client = TcpStream::connect(server).unwrap();
        assert_eq!(of_receiver(Protocol::UDP, server, at), me);
        assert_eq!(of_receiver(Protocol::TCP, at, server), me);
        assert_eq!(of_receiver(Protocol::TCP, server, client.local_addr().unwrap()), me);
        let unused = SocketAddr::from(([127, 9, 9, 9], at.port()));
        assert_eq!(of_receiver(Protocol::UDP, at, unused), None);
    }
}
