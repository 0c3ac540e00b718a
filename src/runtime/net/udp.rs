//! The UDP socket of a node.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::atomic::{AtomicBool, Ordering};

use mio::net::UdpSocket;

use crate::engine::Report;
use crate::model::plain;
use crate::runtime::host::fork::FdGuard;
use crate::runtime::host::worker::Seat;
use crate::runtime::net::reports;
use crate::runtime::net::socket::AddressMap;

/// Maximum number of delivery failures read in one turn.
const UNREACHABLES: usize = 64;

/// Maximum number of times that a call is repeated. Each error that the network has reported fails
/// one call, and another one may arrive before the next.
const REPEATS: usize = 3;

/// A UDP socket that also collects reports of undeliverable datagrams.
#[derive(Debug)]
pub(crate) struct Udp {
    socket: UdpSocket,
    _guard: FdGuard,
    addresses: AddressMap,
    /// The address to which it is bound.
    ip: IpAddr,
    /// Whether the system has reports of undeliverable datagrams.
    refused: AtomicBool,
}

impl Udp {
    /// Registers the socket with the worker of `seat`.
    pub(crate) fn new(
        socket: std::net::UdpSocket,
        guard: FdGuard,
        addresses: AddressMap,
        seat: &Seat,
    ) -> io::Result<Udp> {
        let mut socket = UdpSocket::from_std(socket);
        seat.watch(&mut socket)?;
        let ip = plain(socket.local_addr()?).ip();
        let refused = AtomicBool::new(false);
        Ok(Udp { socket, _guard: guard, addresses, ip, refused })
    }

    /// Whether the socket is bound to a loopback address.
    pub(crate) fn is_loopback(&self) -> bool {
        self.ip.is_loopback()
    }

    /// The address to which the socket is bound.
    pub(crate) fn ip(&self) -> IpAddr {
        self.ip
    }

    /// The address to which the socket is bound.
    pub(crate) fn local(&self) -> io::Result<SocketAddr> {
        self.socket.local_addr()
    }

    /// Which addresses the socket reaches.
    pub(crate) fn addresses(&self) -> &AddressMap {
        &self.addresses
    }

    /// Notes that the system may have reports of undeliverable datagrams.
    pub(crate) fn expect_reports(&self) {
        self.refused.store(true, Ordering::Relaxed);
    }

    /// Whether [`Udp::reports`] may return more.
    pub(crate) fn has_reports(&self) -> bool {
        self.refused.load(Ordering::Relaxed)
    }

    /// Some reports of undeliverable datagrams, with their destinations.
    pub(crate) fn reports(&self) -> Vec<(SocketAddr, Report)> {
        let mut all = Vec::new();
        if self.refused.swap(false, Ordering::Relaxed) {
            for _ in 0..UNREACHABLES {
                let Ok(report) = reports::read(&self.socket) else { return all };
                all.extend(report);
            }
            self.expect_reports();
        }
        all
    }

    /// Repeats a call whose error may concern an earlier datagram. One that stays is its own.
    fn repeating<T>(&self, mut call: impl FnMut() -> io::Result<T>) -> io::Result<T> {
        for _ in 0..REPEATS {
            match call() {
                Err(e) if reports::may_be_earlier(&e) => self.expect_reports(),
                result => return result,
            }
        }
        call()
    }

    /// Sends a datagram.
    pub(crate) fn send(&self, bytes: &[u8], to: SocketAddr) -> io::Result<usize> {
        self.repeating(|| self.socket.send_to(bytes, to))
    }

    /// Selects the interface with the address `link` for IPv4 multicast.
    pub(crate) fn select_multicast_v4(&self, link: Ipv4Addr) -> io::Result<()> {
        socket2::SockRef::from(&self.socket).set_multicast_if_v4(&link)
    }

    /// Sends a datagram to a group, on the selected interface.
    pub(crate) fn multicast_v4(&self, bytes: &[u8], group: Ipv4Addr, port: u16) -> io::Result<()> {
        let to = self.addresses.map((group, port).into()).ok_or(io::ErrorKind::Unsupported)?;
        self.send(bytes, to).map(drop)
    }

    /// Sends a datagram to a group, on the interface with the number `link`.
    pub(crate) fn multicast_v6(
        &self,
        bytes: &[u8],
        group: Ipv6Addr,
        port: u16,
        link: u32,
    ) -> io::Result<()> {
        socket2::SockRef::from(&self.socket).set_multicast_if_v6(link)?;
        self.send(bytes, (group, port).into()).map(drop)
    }

    /// Receives a datagram, if there is one.
    pub(crate) fn try_receive(&self, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)> {
        let (n, from) = self.repeating(|| self.socket.recv_from(buffer))?;
        Ok((n, plain(from)))
    }
}
