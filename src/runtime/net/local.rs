//! The addresses of this host that `bind` or `advertise` names by an interface or a subnet. Pure:
//! the caller supplies the host's addresses.

use std::net::{IpAddr, SocketAddr, SocketAddrV6};

use crate::config::address::Host;
use crate::runtime::host::interfaces::{self, HostAddress};
use crate::runtime::net::choose::{is_link_local, is_on_loopback};

/// Maximum number of this host's addresses in an error, which must fit the buffer of a C caller.
const SHOWN_MAX: usize = 8;

/// The addresses at an interface or in a subnet, the best first. A name counts as an interface.
pub(crate) fn matching<'a>(named: &Host, host: &'a [HostAddress]) -> Vec<&'a HostAddress> {
    let is_named = |a: &&HostAddress| match named {
        Host::Name(name) | Host::Interface(name) => a.interface == *name,
        Host::Subnet(network, prefix) => is_within(a.ip, *network, *prefix),
        Host::Any | Host::Ip(_) | Host::Scoped(..) => false,
    };
    let mut found: Vec<&HostAddress> = host.iter().filter(is_named).collect();
    found.sort_by_key(|a| rank(a, host));
    found
}

/// Lower for addresses that more members reach. An address without a network is often a virtual one
/// that several hosts share. It counts last, because some clouds give a host no other IPv4 address.
pub(crate) fn rank(a: &HostAddress, host: &[HostAddress]) -> impl Ord + use<> {
    let is_single = a.prefix == if a.ip.is_ipv4() { 32 } else { 128 };
    let scope = (a.ip.is_loopback(), is_link_local(a.ip), is_on_loopback(a, host));
    (scope, !a.is_up, a.ip.is_ipv6(), is_single)
}

/// Whether a host name with this address wins over an interface of the same name. Any other answer
/// may come from a wildcard record in a search domain.
pub(crate) fn wins_over_interface(ip: IpAddr, host: &[HostAddress]) -> bool {
    !ip.is_loopback() && host.iter().any(|a| a.ip == ip)
}

/// An address of this host as a socket binds it.
pub(crate) fn socket_address(a: &HostAddress, port: u16) -> SocketAddr {
    match a.ip {
        IpAddr::V6(ip) if is_link_local(a.ip) => SocketAddrV6::new(ip, port, 0, a.index).into(),
        ip => SocketAddr::new(ip, port),
    }
}

fn is_within(ip: IpAddr, network: IpAddr, prefix: u8) -> bool {
    let equal_bits = match (ip, network) {
        (IpAddr::V4(a), IpAddr::V4(b)) => (a.to_bits() ^ b.to_bits()).leading_zeros(),
        (IpAddr::V6(a), IpAddr::V6(b)) => (a.to_bits() ^ b.to_bits()).leading_zeros(),
        _ => return false,
    };
    equal_bits >= prefix.into()
}

/// The addresses of this host with their interfaces, as a clause for an error.
pub(crate) fn listed(host: &[HostAddress]) -> String {
    let mut all: Vec<&HostAddress> = host.iter().collect();
    // A host of containers has a link-local address for each of them.
    all.sort_by_key(|a| (is_link_local(a.ip), a.ip.is_ipv6()));
    let shown = all.iter().take(SHOWN_MAX);
    let shown: Vec<String> =
        shown.map(|a| format!("{}/{} ({})", a.ip, a.prefix, a.interface)).collect();
    match all.len() - shown.len() {
        _ if all.is_empty() => interfaces::failure().unwrap_or("this host has no address".into()),
        0 => format!("this host has {}", shown.join(", ")),
        more => format!("this host has {} and {more} more", shown.join(", ")),
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::config::address::HostPort;

    /// A host with these addresses, as "interface address".
    pub(in crate::runtime::net) fn host(addresses: &[&str]) -> Vec<HostAddress> {
        let read = |text: &&str| {
            let (interface, ip) = text.split_once(' ').unwrap();
            let (ip, prefix) = ip.split_once('/').unwrap_or((ip, "24"));
            HostAddress {
                ip: ip.parse().unwrap(),
                prefix: prefix.parse().unwrap(),
                interface: interface.into(),
                index: 2,
                is_up: interface != "down",
                is_point_to_point: false,
            }
        };
        addresses.iter().map(read).collect()
    }

    #[test]
    fn virtual_addresses_come_last() {
        let best = |text: &str, has: &[&str]| {
            matching(&HostPort::parse(text).unwrap().host, &host(has))[0].ip.to_string()
        };
        for shared in ["lo 10.2.0.1/32", "lo 10.2.0.1", "lo:0 10.2.0.1", "eth0 10.2.0.1/32"] {
            assert_eq!(best("10.0.0.0/8", &["lo 127.0.0.1", shared, "eth0 10.0.0.5"]), "10.0.0.5");
            assert_eq!(best("10.0.0.0/8", &["lo 127.0.0.1", shared]), "10.2.0.1");
        }
        assert_eq!(best("fd00::/8", &["eth0 fd00::1/128", "eth0 fd00::5/64"]), "fd00::5");
        assert_eq!(best("eth0", &["eth0 fd00::5/64", "eth0 10.0.0.5/32"]), "10.0.0.5");
    }

    #[test]
    fn matching_addresses_come_best_first() {
        let host = host(&[
            "lo 127.0.0.1",
            "down 10.9.0.1",
            "eth0 fe80::5",
            "eth0 fd00::5",
            "eth0 10.0.0.5",
            "eth0.7 11.0.0.5",
        ]);
        for (text, expected) in [
            ("eth0", "10.0.0.5:1 [fd00::5]:1 [fe80::5%2]:1"),
            ("eth0.7", "11.0.0.5:1"),
            ("10.0.0.0/8", "10.0.0.5:1 10.9.0.1:1"),
            ("10.0.0.5/32", "10.0.0.5:1"),
            ("10.0.0.4/32", ""),
            ("0.0.0.0/0", "10.0.0.5:1 11.0.0.5:1 10.9.0.1:1 127.0.0.1:1"),
            ("fc00::/7", "[fd00::5]:1"),
            ("interface+eth", ""),
        ] {
            let found = matching(&HostPort::parse(text).unwrap().host, &host);
            let found: Vec<_> = found.iter().map(|a| socket_address(a, 1).to_string()).collect();
            assert_eq!(found.join(" "), expected, "{text}");
        }
    }
}
