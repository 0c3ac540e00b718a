//! The addresses of this host's network interfaces.

use std::net::{IpAddr, Ipv4Addr};

use if_addrs::{IfAddr, Interface, get_if_addrs};

/// An address of a network interface.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct HostAddress {
    pub ip: IpAddr,
    /// Length of the network's prefix in bits.
    pub prefix: u8,
    /// Name of the interface.
    pub interface: String,
    /// Number of the interface; 0 if it has vanished meanwhile.
    pub index: u32,
    /// Whether the interface is up and has a carrier.
    pub is_up: bool,
    /// Whether the interface leads to a single host, as tunnels do.
    pub is_point_to_point: bool,
}

/// The addresses of this host; empty if the system does not list them.
pub(crate) fn addresses() -> Vec<HostAddress> {
    get_if_addrs().unwrap_or_default().iter().map(HostAddress::new).collect()
}

/// Why the system does not list the addresses, as a clause for an error.
pub(crate) fn failure() -> Option<String> {
    let error = get_if_addrs().err()?;
    let remedy = match cfg!(target_os = "linux") {
        true => "; allow netlink sockets, in systemd with AF_NETLINK in RestrictAddressFamilies",
        false => "",
    };
    Some(format!("this host's addresses cannot be listed: {error}{remedy}"))
}

/// The number of the interface with this name or number.
pub(crate) fn scope(name: &str, host: &[HostAddress]) -> Option<u32> {
    let named = host.iter().find(|a| a.interface == name).map(|a| a.index);
    named.or_else(|| name.parse().ok()).filter(|index| *index > 0)
}

/// Whether `ip` is the broadcast address of a network of this host.
pub(crate) fn is_broadcast(ip: IpAddr, host: &[HostAddress]) -> bool {
    host.iter().any(|a| match (ip, a.ip) {
        // Networks of one or two hosts have no broadcast address (RFC 3021).
        (IpAddr::V4(ip), IpAddr::V4(own)) if a.prefix < 31 => {
            let hosts = u32::MAX.checked_shr(a.prefix.into()).unwrap_or(0);
            ip == Ipv4Addr::from(u32::from(own) | hosts)
        }
        _ => false,
    })
}

impl HostAddress {
    fn new(interface: &Interface) -> HostAddress {
        HostAddress {
            ip: interface.ip(),
            prefix: match &interface.addr {
                IfAddr::V4(a) => a.prefixlen,
                IfAddr::V6(a) => a.prefixlen,
            },
            interface: interface.name.clone(),
            index: interface.index.unwrap_or(0),
            is_up: interface.is_oper_up(),
            is_point_to_point: interface.is_p2p(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn address(ip: &str, prefix: u8, interface: &str, index: u32) -> HostAddress {
        HostAddress {
            ip: ip.parse().unwrap(),
            prefix,
            interface: interface.into(),
            index,
            is_up: true,
            is_point_to_point: false,
        }
    }

    #[test]
    fn addresses_contain_loopback() {
        let all = addresses();
        assert!(
            all.iter().any(|a| a.ip == Ipv4Addr::LOCALHOST && a.is_up && a.index > 0),
            "{all:?}"
        );
    }

    #[test]
    fn broadcast_follows_from_the_networks() {
        let host = [
            address("127.0.0.1", 8, "lo", 1),
            address("10.1.2.3", 24, "eth0", 2),
            address("10.9.0.1", 31, "tun0", 3),
            address("fd00::1", 64, "eth0", 2),
        ];
        for ip in ["127.255.255.255", "10.1.2.255"] {
            assert!(is_broadcast(ip.parse().unwrap(), &host), "{ip}");
        }
        for ip in ["127.0.0.1", "10.1.2.3", "10.1.3.255", "10.9.0.1", "fd00::ffff"] {
            assert!(!is_broadcast(ip.parse().unwrap(), &host), "{ip}");
        }
    }

    #[test]
    fn scope_is_a_name_or_a_number() {
        let host = [address("fe80::1", 64, "eth0", 2)];
        let found = ["eth0", "7", "0", "eth1"].map(|name| scope(name, &host));
        assert_eq!(found, [Some(2), Some(7), None, None]);
    }
}
