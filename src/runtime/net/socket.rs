//! The sockets of a node: UDP, and a TCP listener on the same port number.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV6, TcpListener, UdpSocket};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use socket2::{Domain, Protocol, Socket, Type};

use crate::config::address::{Host, HostPort};
use crate::config::ports::Ports;
use crate::error::{Error, Result, Status, shown};
use crate::model::Family;
use crate::runtime::host::fork::{self, FdGuard};
use crate::runtime::host::interfaces::{self, HostAddress};
use crate::runtime::net::choose::is_link_local;
use crate::runtime::net::reports;
use crate::runtime::net::{local, own_ports, resolve};

/// Maximum number of attempts to bind. If the system chooses the port, each is at another one,
/// because a port free for UDP may be taken for TCP.
const PORT_TRIES: usize = 50;

/// Maximum time to wait for a given port that is in use. A process that this one is starting has
/// copies of all its sockets, also of a node that was just closed, until it runs its own program.
const IN_USE_MAX: Duration = Duration::from_millis(200);

/// Size in bytes of the UDP receive buffer, for bursts of packets. The system may grant less.
const RECEIVE_BUFFER: usize = 4 << 20;

/// Size in bytes of the UDP send buffer. Datagrams to absent neighbors stay in it for seconds.
const SEND_BUFFER: usize = 256 << 10;

/// Maximum number of connections that wait to be accepted.
const BACKLOG: i32 = 256;

/// Maximum time to wait for the look-up of a name that an interface has too. Enough for the file of
/// hosts and for a name server that works.
const INTERFACE_LOOK_UP_MAX: Duration = Duration::from_secs(2);

/// Converts addresses of members to the form that the sockets of a node take.
#[derive(Clone, Debug)]
pub(crate) struct AddressMap {
    pub family: Family,
    /// Number of the interface that leads to link-local IPv6 addresses; 0 if it is not known.
    link: Arc<AtomicU32>,
}

impl AddressMap {
    /// For sockets that reach `family`.
    pub(crate) fn new(family: Family) -> AddressMap {
        AddressMap { family, link: Arc::default() }
    }

    /// The interface that leads to link-local IPv6 addresses; 0 if it is not known.
    pub(crate) fn link(&self) -> u32 {
        self.link.load(Ordering::Relaxed)
    }

    /// Sets the interface that leads to link-local IPv6 addresses.
    pub(crate) fn set_link(&self, index: u32) {
        self.link.store(index, Ordering::Relaxed);
    }

    /// `address` as the sockets take it; `None` if they cannot reach its IP version.
    pub(crate) fn map(&self, address: SocketAddr) -> Option<SocketAddr> {
        let mut mapped = self.family.map(address)?;
        if let SocketAddr::V6(v6) = &mut mapped
            && v6.ip().is_unicast_link_local()
        {
            v6.set_scope_id(self.link());
        }
        Some(mapped)
    }

    /// Why [`AddressMap::map`] has returned `None`.
    pub(crate) fn refusal(&self) -> String {
        format!("it uses a different IP version: this node is bound to {} only", self.family.word())
    }
}

/// Bound sockets, non-blocking and close-on-exec, not yet registered with an event loop.
#[derive(Debug)]
pub(crate) struct Bound {
    /// For datagrams.
    pub udp: UdpSocket,
    /// For streams, on the same port.
    pub tcp: TcpListener,
    /// The guards of `udp` and `tcp`, which must be kept with them.
    pub guards: [FdGuard; 2],
    /// The address to which both are bound.
    pub local: SocketAddr,
    /// The IP versions that they reach.
    pub family: Family,
}

/// Binds the sockets to the address in the setting `bind`. Without a host: to every address;
/// without a port: to a port that the system chooses. Waits for the look-up of a host name.
pub(crate) fn bind(bind: &str) -> Result<Bound> {
    let bad = |why: String| Error::new(Status::BadSetting, format!("bind: {} {why}", shown(bind)));
    let address = HostPort::parse(bind).map_err(bad)?;
    let host = interfaces::addresses();
    let candidates = candidates(&address, &host).map_err(bad)?;
    if candidates.is_empty() {
        let text = format!("bind: {} {}", shown(bind), unmatched(&address, &host));
        return Err(Error::new(Status::Bind, text));
    }
    if let Some(group) = candidates.iter().find(|a| interfaces::is_broadcast(a.ip(), &host)) {
        let ip = group.ip();
        return Err(bad(format!(
            "refers to all hosts on a network ({ip} is its broadcast address)"
        )));
    }
    first_bound(&candidates, address.ports.unwrap_or(Ports::one(0)), &host)
}

/// Why an interface or subnet has no address to bind, as the end of a sentence.
fn unmatched(address: &HostPort, host: &[HostAddress]) -> String {
    let Some(link) = local::matching(&address.host, host).first().copied() else {
        return format!("matches no address; {}", local::listed(host));
    };
    let (ip, name, ports) = (link.ip, &link.interface, address.ports.unwrap_or(Ports::one(0)));
    let explicit = if ip.is_ipv4() { ip.to_string() } else { format!("[{ip}%{name}]") };
    format!(
        "has only link-local addresses so far. To follow the interface, write bind=:{ports} with \
         advertise={name}; to stay on this link, write bind={explicit}:{ports}"
    )
}

/// The addresses that the setting `bind` may mean, the best first and with port 0. The error is the
/// end of a sentence that begins with the setting.
fn candidates(
    address: &HostPort,
    host: &[HostAddress],
) -> std::result::Result<Vec<SocketAddr>, String> {
    let mut own = local::matching(&address.host, host);
    let is_interface = !own.is_empty();
    // An interface has a link-local address before DHCP answers, and the sockets would keep it.
    own.retain(|a| matches!(address.host, Host::Subnet(..)) || !is_link_local(a.ip));
    let own: Vec<SocketAddr> = own.iter().map(|a| local::socket_address(a, 0)).collect();
    Ok(match &address.host {
        // The second one is for a host without IPv6.
        Host::Any => vec![(Ipv6Addr::UNSPECIFIED, 0).into(), (Ipv4Addr::UNSPECIFIED, 0).into()],
        Host::Ip(ip) => vec![SocketAddr::new(*ip, 0)],
        Host::Scoped(ip, name) => {
            let none =
                || format!("does not name an interface of this host; {}", local::listed(host));
            vec![
                SocketAddrV6::new(*ip, 0, 0, interfaces::scope(name, host).ok_or_else(none)?)
                    .into(),
            ]
        }
        Host::Interface(_) | Host::Subnet(..) => own,
        // Without a port, a mistyped word would pass for a host name.
        Host::Name(name) if address.ports.is_none() && name != "localhost" => {
            if !is_interface {
                let what = "not an IP address, an interface or a host name with a port";
                return Err(format!("is {what}; {}", local::listed(host)));
            }
            own
        }
        Host::Name(name) => {
            let timeout = if is_interface { INTERFACE_LOOK_UP_MAX } else { Duration::MAX };
            let mut found = match resolve::look_up(name).wait(timeout) {
                Some(Ok(found)) => found,
                Some(Err(why)) if !is_interface => {
                    let host = local::listed(host);
                    return Err(format!(
                        "is not an interface, and cannot be resolved: {why}; {host}"
                    ));
                }
                _ => Vec::new(),
            };
            found.retain(|a| !is_interface || local::wins_over_interface(a.ip(), host));
            found.sort_by_key(|a| (a.ip().is_loopback(), a.is_ipv6()));
            [found, own].concat()
        }
    })
}

/// Binds the sockets to the first address that can be bound, at the first of `ports` that is free.
fn first_bound(candidates: &[SocketAddr], ports: Ports, host: &[HostAddress]) -> Result<Bound> {
    let mut failed = None;
    for mut address in candidates.iter().copied() {
        address.set_port(ports.first());
        match if ports.is_range() { bind_within(address, ports) } else { bind_to(address) } {
            Ok(bound) => return Ok(bound),
            Err(e) => {
                let is_taken = e.kind() == io::ErrorKind::AddrInUse;
                failed = Some((address, e));
                if is_taken {
                    // The others are not what the host meant: it would miss some of its peers.
                    break;
                }
            }
        }
    }
    let Some((address, e)) = failed else {
        return Err(Error::new(Status::BadSetting, "bind: the host name has no address"));
    };
    let status = if is_out_of_descriptors(&e) { Status::NoResources } else { Status::Bind };
    let mut text = format!("cannot bind {address} for UDP and TCP: {e}");
    match e.kind() {
        io::ErrorKind::AddrNotAvailable => text += &format!("; {}", local::listed(host)),
        io::ErrorKind::AddrInUse if ports.is_range() => {
            text = format!(
                "bind: all of the ports {ports} at {} are in use for UDP or TCP: {e}; widen the \
                 range",
                address.ip()
            );
        }
        io::ErrorKind::AddrInUse if ports.first() > 0 => {
            text += "; several processes on one host need a port range, such as :4711-4720";
        }
        _ => {}
    }
    if e.kind() == io::ErrorKind::AddrInUse
        && let Some(advice) = own_ports::advice(address.ip(), ports)
    {
        text += &format!(". However, {advice}");
    }
    Err(Error::new(status, text).caused_by(e))
}

/// Binds the sockets to the first port of a range that is free for both.
#[allow(clippy::disallowed_methods, reason = "waits for other processes")]
fn bind_within(mut address: SocketAddr, ports: Ports) -> io::Result<Bound> {
    let mut last = io::Error::from(io::ErrorKind::AddrInUse);
    for pause in [Duration::ZERO, IN_USE_MAX] {
        std::thread::sleep(pause);
        for port in ports.all() {
            address.set_port(port);
            match bind_pair(address) {
                Err(e) if e.kind() == io::ErrorKind::AddrInUse => last = e,
                // Windows reports so the ports that it has reserved, or that are used exclusively.
                Err(e) if cfg!(windows) && e.kind() == io::ErrorKind::PermissionDenied => {}
                result => return result,
            }
        }
    }
    Err(last)
}

/// Whether file descriptors are used up.
#[cfg(unix)]
pub(crate) fn is_out_of_descriptors(e: &io::Error) -> bool {
    matches!(e.raw_os_error(), Some(libc::EMFILE | libc::ENFILE | libc::ENOBUFS | libc::ENOMEM))
}

/// Whether file descriptors are used up.
#[cfg(not(unix))]
pub(crate) fn is_out_of_descriptors(e: &io::Error) -> bool {
    const WSAEMFILE: i32 = 10024;
    const WSAENOBUFS: i32 = 10055;
    matches!(e.raw_os_error(), Some(WSAEMFILE | WSAENOBUFS))
}

/// Whether a datagram was larger than the path takes.
#[cfg(unix)]
pub(crate) fn is_too_big(e: &io::Error) -> bool {
    e.raw_os_error() == Some(libc::EMSGSIZE)
}

/// Whether a datagram was larger than the path takes.
#[cfg(not(unix))]
pub(crate) fn is_too_big(e: &io::Error) -> bool {
    const WSAEMSGSIZE: i32 = 10040;
    e.raw_os_error() == Some(WSAEMSGSIZE)
}

/// Limits the segments of a stream to the size of packets with a datagram of `datagram_max` bytes.
pub(crate) fn limit_segments(socket: &tokio::net::TcpSocket, datagram_max: usize) {
    // The heads of TCP are 12 bytes longer than those of UDP.
    let segment = datagram_max.saturating_sub(12);
    // Best effort: systems refuse very small and very large ones, and some have no such option.
    #[cfg(unix)]
    if let Ok(segment) = u32::try_from(segment) {
        let _ = socket2::SockRef::from(socket).set_tcp_mss(segment);
    }
    #[cfg(not(unix))]
    let _ = (socket, segment);
}

/// Number of bytes that were written to a stream and not acknowledged by the peer's system. 0 if
/// the system does not know.
#[cfg(target_os = "linux")]
pub(crate) fn unacknowledged(stream: &impl std::os::fd::AsRawFd) -> usize {
    queued(stream, false)
}

/// Whether bytes wait because the peer reads none: its system has acknowledged all that were sent.
#[cfg(target_os = "linux")]
pub(crate) fn is_window_closed(stream: &impl std::os::fd::AsRawFd) -> bool {
    let unsent = queued(stream, true);
    unsent > 0 && unsent == unacknowledged(stream)
}

/// Number of bytes of a stream that are not acknowledged, or only those that are not even sent.
#[cfg(target_os = "linux")]
#[allow(unsafe_code)]
fn queued(stream: &impl std::os::fd::AsRawFd, only_unsent: bool) -> usize {
    let request = if only_unsent { libc::SIOCOUTQNSD as libc::Ioctl } else { libc::TIOCOUTQ };
    let mut bytes: libc::c_int = 0;
    // SAFETY: both requests write one `int` to the pointer, which is valid for it.
    let result = unsafe { libc::ioctl(stream.as_raw_fd(), request, &raw mut bytes) };
    if result == 0 { usize::try_from(bytes).unwrap_or(0) } else { 0 }
}

/// Always false: this system does not say why bytes wait.
#[cfg(not(target_os = "linux"))]
pub(crate) fn is_window_closed<T>(_: &T) -> bool {
    false
}

/// Always 0: this system does not say how many bytes are not acknowledged.
#[cfg(not(target_os = "linux"))]
pub(crate) fn unacknowledged<T>(_: &T) -> usize {
    0
}

#[allow(clippy::disallowed_methods, reason = "waits for other processes")]
fn bind_to(address: SocketAddr) -> io::Result<Bound> {
    // The next try is at another port, or after a pause at the same.
    let pause = if address.port() == 0 { Duration::ZERO } else { IN_USE_MAX / PORT_TRIES as u32 };
    let mut last = io::Error::from(io::ErrorKind::AddrInUse);
    let mut next = address;
    for _ in 0..PORT_TRIES {
        match bind_pair(next) {
            Ok(bound) => return Ok(bound),
            #[cfg(windows)]
            Err(e) if address.port() == 0 && super::windows::is_reserved(&e) => {
                next.set_port(super::windows::dynamic_port());
                last = e;
                continue;
            }
            Err(e) if e.kind() == io::ErrorKind::AddrInUse => last = e,
            Err(e) => return Err(e),
        }
        next = address;
        std::thread::sleep(pause);
    }
    Err(last)
}

fn bind_pair(address: SocketAddr) -> io::Result<Bound> {
    let domain = Domain::for_address(address);
    // Only the IPv6 wildcard includes IPv4.
    let dual = address.ip() == IpAddr::V6(Ipv6Addr::UNSPECIFIED);
    let new = |kind, protocol| -> io::Result<(FdGuard, Socket)> {
        let (guard, socket) = fork::guarded(|| Socket::new(domain, kind, Some(protocol)))?;
        if domain == Domain::IPV6 {
            socket.set_only_v6(!dual)?;
        }
        socket.set_nonblocking(true)?;
        Ok((guard, socket))
    };

    let (udp_guard, udp) = new(Type::DGRAM, Protocol::UDP)?;
    // Best effort: the system may grant less.
    let _ = udp.set_recv_buffer_size(RECEIVE_BUFFER);
    let _ = udp.set_send_buffer_size(SEND_BUFFER);
    reports::request(&udp, domain, dual);
    // Every node binds UDP first, so this protects both ports. On TCP, the option would block a
    // restart until the former process's connections have ended.
    #[cfg(windows)]
    super::windows::use_exclusively(&udp)?;
    udp.bind(&address.into())?;
    let udp: UdpSocket = udp.into();
    let local = udp.local_addr()?;

    let (tcp_guard, tcp) = new(Type::STREAM, Protocol::TCP)?;
    // Old connections of a former process must not block the port. (On Windows the option would let
    // two processes share the port.)
    #[cfg(unix)]
    tcp.set_reuse_address(true)?;
    tcp.bind(&local.into())?;
    tcp.listen(BACKLOG)?;

    let family = match (domain == Domain::IPV4, dual) {
        (true, _) => Family::V4,
        (false, true) => Family::Dual,
        (false, false) => Family::V6,
    };
    Ok(Bound { udp, tcp: tcp.into(), guards: [udp_guard, tcp_guard], local, family })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bind_gives_both_protocols_one_port() {
        for bind_text in ["127.0.0.1:0", "0.0.0.0:0", ""] {
            let bound = bind(bind_text).unwrap();
            assert_ne!(bound.local.port(), 0);
            assert_eq!(bound.udp.local_addr().unwrap(), bound.local);
            assert_eq!(bound.tcp.local_addr().unwrap(), bound.local);
        }
    }

    #[test]
    fn bind_to_taken_port_names_it() {
        let first = bind("127.0.0.1:0").unwrap();
        let error = bind(&first.local.to_string()).unwrap_err();
        assert_eq!(error.status(), Status::Bind);
        assert!(error.message().contains(&first.local.to_string()), "{error}");
        // A port that is taken for TCP alone cannot be bound either.
        let tcp = TcpListener::bind("127.0.0.1:0").unwrap();
        assert_eq!(
            bind(&tcp.local_addr().unwrap().to_string()).unwrap_err().status(),
            Status::Bind
        );
    }

    #[test]
    fn range_skips_ports_that_are_taken_for_either_protocol() {
        // Other tests use ports too, so the range begins at two neighbours that this one has.
        let (udp, _tcp, first) = std::iter::repeat_with(|| {
            let udp = UdpSocket::bind("127.0.0.1:0").ok()?;
            let first = udp.local_addr().ok().map(|a| a.port()).filter(|port| *port < 65_000)?;
            Some((udp, TcpListener::bind(("127.0.0.1", first + 1)).ok()?, first))
        })
        .flatten()
        .next()
        .unwrap();
        let error = bind(&format!("127.0.0.1:{first}-{}", first + 1)).unwrap_err();
        assert_eq!(error.status(), Status::Bind);
        assert!(error.message().contains(&format!("ports {first}-{}", first + 1)), "{error}");
        let wide = format!("127.0.0.0/8:{first}-{}", first + 200);
        let bound = [bind(&wide).unwrap(), bind(&wide).unwrap()];
        let ports = bound.each_ref().map(|bound| bound.local.port());
        assert!(ports[0] != ports[1] && ports.iter().all(|p| (2..=200).contains(&(p - first))));
        assert_eq!(bound[0].local.ip(), udp.local_addr().unwrap().ip());
    }

    #[test]
    fn bind_by_interface_takes_its_address_or_lists_the_others() {
        let host = interfaces::addresses();
        let name = &host.iter().find(|a| a.ip == Ipv4Addr::LOCALHOST).unwrap().interface;
        for text in [name.clone(), format!("interface+{name}:0")] {
            assert_eq!(bind(&text).unwrap().local.ip(), Ipv4Addr::LOCALHOST, "{text}");
        }
        for text in ["nonsense", "interface+none:0", "0.0.0.1/32"] {
            let error = bind(text).unwrap_err();
            assert!(error.message().contains(&format!("127.0.0.1/8 ({name})")), "{error}");
        }
    }

    #[test]
    fn link_local_address_is_bound_only_if_it_is_named() {
        let host = local::tests::host(&["eth0 fe80::5", "eth1 169.254.0.5"]);
        let parse = |text| HostPort::parse(text).unwrap();
        for text in ["eth0", "interface+eth0:7", "eth1"] {
            assert_eq!(candidates(&parse(text), &host), Ok(vec![]), "{text}");
        }
        for text in ["[fe80::5%eth0]:7", "[fe80::/10]:7", "169.254.0.0/16"] {
            assert_eq!(candidates(&parse(text), &host).unwrap().len(), 1, "{text}");
        }
        let why = unmatched(&parse("eth0:7"), &host);
        assert!(why.contains("bind=:7 with advertise=eth0"), "{why}");
        assert!(why.contains("bind=[fe80::5%eth0]:7"), "{why}");
    }

    #[test]
    fn bind_opens_every_documented_form() {
        let port = bind("127.0.0.1:0").unwrap().local.port();
        let with_port = [":", "127.0.0.1:", "0.0.0.0:", "localhost:"].map(|h| format!("{h}{port}"));
        for text in with_port {
            assert_eq!(bind(&text).unwrap().local.port(), port, "{text}");
        }
        for (text, ip) in
            [("127.0.0.1", "127.0.0.1"), ("0.0.0.0", "0.0.0.0"), ("localhost:0", "127.0.0.1")]
        {
            let bound = bind(text).unwrap();
            assert_eq!(
                (bound.local.ip(), bound.family),
                (ip.parse().unwrap(), Family::V4),
                "{text}"
            );
        }
        assert!(bind(":0").unwrap().local.ip().is_unspecified());
        if UdpSocket::bind("[::1]:0").is_err() {
            eprintln!("skipped in part: this host has no IPv6");
            return;
        }
        for (text, family) in [
            ("::1", Family::V6),
            ("[::1]", Family::V6),
            ("[::1]:0", Family::V6),
            ("::1%lo", Family::V6),
            ("[::]", Family::Dual),
            ("::", Family::Dual),
            ("", Family::Dual),
            (":0", Family::Dual),
        ] {
            assert_eq!(bind(text).unwrap().family, family, "{text}");
        }
    }

    #[test]
    fn bind_to_address_of_another_host_names_those_of_this_one() {
        let error = bind("192.0.2.1:0").unwrap_err();
        assert_eq!(error.status(), Status::Bind);
        assert!(error.message().contains("this host has 127.0.0.1"), "{error}");
    }

    #[test]
    fn bind_to_no_single_address_is_a_bad_setting() {
        for text in ["no-such-host.invalid:1", "127.255.255.255:0", "fe80::1%none", "[::1"] {
            let error = bind(text).unwrap_err();
            assert_eq!(error.status(), Status::BadSetting, "{text}");
            assert!(error.message().contains(text), "{error}");
        }
    }

    #[test]
    fn map_adds_the_interface_to_link_local_addresses() {
        let map = AddressMap::new(Family::Dual);
        map.set_link(3);
        let mapped = |text: &str| map.map(text.parse().unwrap()).unwrap().to_string();
        assert_eq!(mapped("[fe80::1]:4"), "[fe80::1%3]:4");
        assert_eq!(mapped("[fd00::1]:4"), "[fd00::1]:4");
    }

    #[test]
    fn dual_socket_reaches_ipv4() {
        let Ok(bound) = bind("[::]:0") else {
            eprintln!("skipped: this host has no IPv6");
            return;
        };
        let peer = UdpSocket::bind("127.0.0.1:0").unwrap();
        peer.set_read_timeout(Some(std::time::Duration::from_secs(30))).unwrap();
        bound.udp.send_to(b"hello", Family::Dual.map(peer.local_addr().unwrap()).unwrap()).unwrap();
        let mut buffer = [0; 16];
        let (n, from) = peer.recv_from(&mut buffer).unwrap();
        assert_eq!(
            (&buffer[..n], from),
            (&b"hello"[..], SocketAddr::new(Ipv4Addr::LOCALHOST.into(), bound.local.port()))
        );
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn undelivered_names_closed_port() {
        let bound = bind("127.0.0.1:0").unwrap();
        let nobody = {
            let gone = UdpSocket::bind("127.0.0.1:0").unwrap();
            gone.local_addr().unwrap()
        };
        assert_eq!(reports::read(&bound.udp).unwrap_err().kind(), io::ErrorKind::WouldBlock);
        bound.udp.send_to(b"hello", nobody).unwrap();
        // On loopback the report has arrived when `send_to` returns. Elsewhere the test would have
        // to wait.
        assert_eq!(
            reports::read(&bound.udp).unwrap(),
            Some((nobody, crate::engine::Report::PortClosed))
        );
        assert_eq!(reports::read(&bound.udp).unwrap_err().kind(), io::ErrorKind::WouldBlock);
    }
}
