//! Multicast for the seed `lan+PORT`: sends and receives beacons on the networks of this host.
//!
//! Beacons leave through the node's own socket, so that their source is its address. They arrive at
//! sockets that share the port with the other nodes of the host. The time to live is the system's
//! default of 1, so no router passes them on.

#![allow(clippy::disallowed_methods, reason = "checks the host's interfaces at intervals")]

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use socket2::{Domain, Protocol, Socket, Type};
use tokio::io::ReadBuf;
use tokio::net::UdpSocket;
use tokio::sync::mpsc;
use tokio::time::{MissedTickBehavior, interval};

use crate::model::{Family, plain};
use crate::runtime::host::fork::{self, FdGuard};
use crate::runtime::host::interfaces::{self, HostAddress};
use crate::runtime::net::inbox::Input;
use crate::runtime::net::stats::Stats;
use crate::runtime::net::udp::Udp;

/// The groups, from the ranges for local use (RFC 2365, RFC 4291). With a link-local IPv6 group the
/// source of each beacon would be link-local too.
const GROUP_V4: Ipv4Addr = Ipv4Addr::new(239, 255, 47, 11);
const GROUP_V6: Ipv6Addr = Ipv6Addr::new(0xff15, 0, 0, 0, 0, 0, 0, 0x4711);

/// Interval at which the interfaces are checked.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Maximum number of interfaces per listener. Linux lets a socket join 20 groups.
const LINKS_PER_SOCKET: usize = 16;

/// Maximum size of a beacon in bytes, with room for further frames.
const BEACON_MAX: usize = 512;

/// Maximum number of beacons that wait to be sent; further ones are lost.
pub(crate) const WAITING_MAX: usize = 8;

/// A network interface that carries beacons.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Link {
    name: String,
    index: u32,
    /// Its IPv4 address, if the node uses that version there.
    v4: Option<Ipv4Addr>,
    /// Whether the node uses IPv6 there.
    has_v6: bool,
    /// Whether beacons are sent there. They are received on all links.
    is_sending: bool,
}

/// The links of a node that is bound to `local`.
fn links(host: &[HostAddress], local: IpAddr, family: Family) -> Vec<Link> {
    // Loopback has a whole network of addresses, and lists one.
    let is_bound = |ip: IpAddr| {
        local.is_unspecified() || ip == local || ip.is_loopback() && local.is_loopback()
    };
    let is_usable =
        |a: &&HostAddress| a.is_up && is_bound(a.ip) && family.reaches(SocketAddr::new(a.ip, 0));
    // The host of containers has a link-local address for each of them, and workers of one host
    // receive each other's beacons on any link. So these two kinds are the last resort.
    let rank = |a: &HostAddress| match a.ip {
        ip if ip.is_loopback() => 2,
        IpAddr::V6(ip) if ip.is_unicast_link_local() => 1,
        _ => 0,
    };
    let mut usable: Vec<&HostAddress> = host.iter().filter(is_usable).collect();
    usable.sort_by_key(|a| (rank(a), a.index));
    let mut links: Vec<Link> = Vec::new();
    for address in &usable {
        let at = links.iter().position(|link| link.index == address.index).unwrap_or_else(|| {
            let (name, index) = (address.interface.clone(), address.index);
            let is_sending = rank(address) == rank(usable[0]);
            links.push(Link { name, index, v4: None, has_v6: false, is_sending });
            links.len() - 1
        });
        match address.ip {
            IpAddr::V4(ip) => links[at].v4 = links[at].v4.or(Some(ip)),
            IpAddr::V6(_) => links[at].has_v6 = true,
        }
    }
    links.retain(|link| link.is_sending || link.v4.is_some());
    links
}

/// A socket that receives beacons, which a forked child closes.
type Listener = (UdpSocket, FdGuard);

/// Opens a socket that receives what is sent to `group` on the links; `None` if no link has its IP
/// version. Fails if it can receive on none.
fn listen(group: SocketAddr, links: &[Link]) -> io::Result<Option<Listener>> {
    let has_version = |link: &&Link| if group.is_ipv4() { link.v4.is_some() } else { link.has_v6 };
    let links: Vec<&Link> = links.iter().filter(has_version).collect();
    if links.is_empty() {
        return Ok(None);
    }
    let domain = Domain::for_address(group);
    let (guard, socket) = fork::guarded(|| Socket::new(domain, Type::DGRAM, Some(Protocol::UDP)))?;
    socket.set_nonblocking(true)?;
    socket.set_reuse_address(true)?;
    // Best effort. Linux otherwise delivers from each link on which any socket has joined.
    #[cfg(target_os = "linux")]
    let _ = match group {
        SocketAddr::V4(_) => socket.set_multicast_all_v4(false),
        SocketAddr::V6(_) => socket.set_multicast_all_v6(false),
    };
    // Bound to the group, it receives no unicast. Windows does not allow that.
    let any: IpAddr =
        if group.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    socket.bind(&if cfg!(windows) { SocketAddr::new(any, group.port()) } else { group }.into())?;
    let join = |link: &&Link| match link.v4.filter(|_| group.is_ipv4()) {
        Some(ip) => socket.join_multicast_v4(&GROUP_V4, &ip),
        None => socket.join_multicast_v6(&GROUP_V6, link.index),
    };
    links.iter().map(join).reduce(Result::or).unwrap_or(Ok(()))?;
    Ok(Some((UdpSocket::from_std(socket.into())?, guard)))
}

/// The multicast of one node, at the ports of its seeds.
#[derive(Debug)]
pub(crate) struct Lan {
    ports: Vec<u16>,
    udp: Arc<Udp>,
    stats: Arc<Stats>,
    links: Vec<Link>,
    listeners: Vec<Listener>,
    /// Why beacons cannot be received, and why the last one could not be sent.
    listen_fault: Option<String>,
    send_fault: Option<String>,
}

impl Lan {
    /// Has no sockets until it runs.
    pub(crate) fn new(ports: Vec<u16>, udp: Arc<Udp>, stats: Arc<Stats>) -> Lan {
        let (links, listeners) = Default::default();
        Lan { ports, udp, stats, links, listeners, listen_fault: None, send_fault: None }
    }

    /// Sends the `beacons` of the node and passes those of others to `inbox`, until one of the
    /// channels is closed.
    pub(crate) async fn run(
        mut self,
        mut beacons: mpsc::Receiver<Vec<u8>>,
        inbox: mpsc::Sender<Input>,
    ) {
        let mut checks = interval(CHECK_INTERVAL);
        checks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        self.check_links();
        let mut reported = None;
        loop {
            let mut input = None;
            let mut has_changed = false;
            tokio::select! {
                _ = checks.tick() => has_changed = self.check_links(),
                beacon = beacons.recv() => match beacon {
                    Some(beacon) => self.send(&beacon),
                    None => return,
                },
                received = self.receive() => input = received,
            }
            let fault = self.send_fault.as_ref().or(self.listen_fault.as_ref());
            if input.is_none() && (has_changed || fault != reported.as_ref()) {
                reported = fault.cloned();
                input = Some(Input::Networks(reported.clone()));
            }
            if let Some(input) = input
                && inbox.send(input).await.is_err()
            {
                return;
            }
        }
    }

    /// Opens the listeners anew if the links have changed, or if that has failed. Returns whether
    /// they have changed.
    fn check_links(&mut self) -> bool {
        let links = links(&interfaces::addresses(), self.udp.ip(), self.udp.addresses().family);
        let has_changed = links != self.links;
        if !has_changed && self.listen_fault.is_none() {
            return false;
        }
        (self.links, self.listen_fault) = (links, None);
        self.listeners.clear();
        for &port in &self.ports {
            let groups = [SocketAddr::from((GROUP_V4, port)), SocketAddr::from((GROUP_V6, port))];
            let before = self.listeners.len();
            let mut error = None;
            let batches = self.links.chunks(LINKS_PER_SOCKET);
            for (group, links) in batches.flat_map(|links| groups.map(|group| (group, links))) {
                match listen(group, links) {
                    Ok(listener) => self.listeners.extend(listener),
                    Err(e) => error = error.or(Some(e)),
                }
            }
            // Most links have IPv6 besides, which may fail without harm.
            let is_taken = |e: &io::Error| e.kind() == io::ErrorKind::AddrInUse;
            self.listen_fault = match error {
                Some(e) if is_taken(&e) => Some(format!(
                    "cannot receive beacons, because another socket on this host is using UDP port \
                     {port}. Choose an unused port"
                )),
                Some(e) if self.listeners.len() == before => {
                    Some(format!("cannot receive beacons: {e}. {NEEDS_MULTICAST}"))
                }
                _ => self.listen_fault.take(),
            };
        }
        has_changed
    }

    /// Sends a beacon on each link, by IPv4 if possible.
    fn send(&mut self, beacon: &[u8]) {
        let mut failure = "no network interface of this node is up".to_owned();
        let mut is_sent = false;
        let mut record = |link: &Link, result: io::Result<()>| match result {
            Ok(()) => {
                self.stats.udp_sent_packets.one();
                self.stats.udp_sent_bytes.add(beacon.len());
                is_sent = true;
            }
            Err(e) => {
                self.stats.udp_send_errors.one();
                failure = format!("{}: {e}", link.name);
            }
        };
        for &port in &self.ports {
            let mut unselectable = None;
            for link in self.links.iter().filter(|link| link.is_sending) {
                let v6 = || self.udp.multicast_v6(beacon, GROUP_V6, port, link.index);
                let result = match link.v4 {
                    Some(ip) => (self.udp.select_multicast_v4(ip))
                        .inspect_err(|_| unselectable = Some(link))
                        .and_then(|()| self.udp.multicast_v4(beacon, GROUP_V4, port)),
                    None => v6(),
                };
                let has_both = link.v4.is_some() && link.has_v6;
                let retry = |e| if has_both { v6().map_err(|_| e) } else { Err(e) };
                record(link, result.or_else(retry));
            }
            // On macOS, a dual-stack socket cannot select an IPv4 interface. Members without IPv6
            // can still be reached on the interface that the routing table selects.
            if let Some(link) = unselectable.filter(|_| self.udp.ip().is_unspecified()) {
                record(link, self.udp.multicast_v4(beacon, GROUP_V4, port));
            }
        }
        self.send_fault =
            (!is_sent).then(|| format!("cannot send beacons: {failure}. {NEEDS_MULTICAST}"));
    }

    /// The next datagram of a listener; `None` after an error.
    async fn receive(&self) -> Option<Input> {
        std::future::poll_fn(|context| {
            let mut buffer = [0; BEACON_MAX];
            let mut buffer = ReadBuf::new(&mut buffer);
            for (socket, _) in &self.listeners {
                if let Poll::Ready(from) = socket.poll_recv_from(context, &mut buffer) {
                    let bytes = buffer.filled().to_vec();
                    return Poll::Ready(from.ok().map(|a| Input::Beacon { from: plain(a), bytes }));
                }
            }
            Poll::Pending
        })
        .await
    }
}

/// The remedy if the system refuses multicast.
const NEEDS_MULTICAST: &str = "If the network does not support multicast, use other seeds";

#[cfg(test)]
mod tests {
    use super::*;

    /// The links of a host as "name versions", with a star if beacons are sent there. An interface
    /// in brackets is down.
    fn chosen(host: &[(&str, u32, &str)], local: &str, family: Family) -> Vec<String> {
        let address = |(interface, index, ip): &(&str, u32, &str)| HostAddress {
            ip: ip.parse().unwrap(),
            prefix: 24,
            interface: (*interface).into(),
            index: *index,
            is_up: !interface.starts_with('('),
            is_point_to_point: false,
        };
        let host: Vec<HostAddress> = host.iter().map(address).collect();
        let shown = |link: &Link| {
            let marks = [(link.v4.is_some(), "4"), (link.has_v6, "6"), (link.is_sending, "*")];
            let marks: String = marks.iter().filter(|(is, _)| *is).map(|(_, mark)| *mark).collect();
            format!("{} {marks}", link.name)
        };
        links(&host, local.parse().unwrap(), family).iter().map(shown).collect()
    }

    #[test]
    fn links_follow_the_bound_address_and_prefer_real_networks() {
        let host = [
            ("lo", 1, "127.0.0.1"),
            ("veth7", 5, "fe80::7"),
            ("eth0", 2, "10.0.0.5"),
            ("eth0", 2, "fe80::5"),
            ("eth1", 3, "fd00::5"),
            ("(eth2)", 4, "10.2.0.5"),
        ];
        assert_eq!(chosen(&host, "::", Family::Dual), ["eth0 46*", "eth1 6*", "lo 4"]);
        assert_eq!(chosen(&host, "0.0.0.0", Family::V4), ["eth0 4*", "lo 4"]);
        assert_eq!(chosen(&host, "10.0.0.5", Family::V4), ["eth0 4*"]);
        assert_eq!(chosen(&host, "127.0.0.9", Family::V4), ["lo 4*"]);
        assert_eq!(chosen(&host[..2], "::", Family::Dual), ["veth7 6*", "lo 4"]);
        assert_eq!(chosen(&host[..1], "::", Family::Dual), ["lo 4*"]);
    }
}
