//! Addresses in settings: `:4711`, `10.0.0.7`, `host:4711`, `[::1]:4711`, `fe80::1%eth0`,
//! `10.0.0.0/8:4711-4720`, `interface+eth0`.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use crate::config::ports::Ports;
use crate::error::shown;

/// An address, or the end of a sentence that begins with the setting's name and value.
type Parsed<T> = Result<T, String>;

/// Maximum length of a DNS name as text (RFC 1035).
const HOST_MAX: usize = 253;

/// Maximum length of an interface's name. Linux and the BSDs allow 15 bytes; the rest is a margin
/// for other systems.
const SCOPE_MAX: usize = 64;

/// Marks the name of an interface, so that it is not looked up as that of a host.
const INTERFACE: &str = "interface+";

/// A host, as a setting names it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Host {
    /// No host: every address.
    Any,
    /// An address.
    Ip(IpAddr),
    /// An IPv6 address on one link: the name or the number of the interface.
    Scoped(Ipv6Addr, String),
    /// A name to look up. In `bind` and `advertise` it may be that of an interface instead.
    Name(String),
    /// The name of an interface, in a form that no host name has.
    Interface(String),
    /// The address of this host in a subnet: an address in it, and the bits of its prefix.
    Subnet(IpAddr, u8),
}

/// A host with or without ports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HostPort {
    /// The host.
    pub host: Host,
    /// The port or the range, if there is one.
    pub ports: Option<Ports>,
}

impl HostPort {
    /// Reads an address.
    ///
    /// # Errors
    /// The end of a sentence that begins with the setting's name and value.
    pub fn parse(text: &str) -> Parsed<HostPort> {
        if let Some((scheme, _)) = text.split_once("://") {
            let is_word = scheme.len() < 10 && scheme.bytes().all(|b| b.is_ascii_alphanumeric());
            let scheme = if is_word { scheme } else { "" };
            return Err(format!(
                "contains the URL {}; write host:port without {scheme}://",
                shown(text)
            ));
        }
        let (host, ports) = split(text)?;
        let ports = ports.map(Ports::parse).transpose();
        let ports = ports.map_err(|why| format!("contains {}, where {why}", shown(text)))?;
        Ok(HostPort { host: Host::parse(text, host)?, ports })
    }

    /// Fails if the host is an address that stands for several hosts.
    pub(super) fn check_single(&self) -> Parsed<()> {
        let group = match self.host {
            Host::Ip(ip) if ip.is_multicast() => "multicast",
            Host::Ip(IpAddr::V4(Ipv4Addr::BROADCAST)) => "broadcast",
            Host::Scoped(ip, _) if ip.is_multicast() => "multicast",
            _ => return Ok(()),
        };
        Err(format!("contains a {group} address; use the address of a single host"))
    }
}

impl Host {
    /// Reads the host in `text`.
    fn parse(text: &str, host: &str) -> Parsed<Host> {
        if host.is_empty() && !text.starts_with('[') {
            return Ok(Host::Any);
        }
        if let Ok(ip) = host.parse::<IpAddr>()
            && (ip.is_ipv6() || !text.starts_with('['))
        {
            return Ok(Host::Ip(ip));
        }
        let none = |what: &str| {
            Err(format!("contains {}, where {} is not a valid {what}", shown(text), shown(host)))
        };
        if let Some(name) = host.strip_prefix(INTERFACE) {
            // Windows has names with spaces and brackets, in all languages.
            if name.is_empty() || name.len() > HOST_MAX || name.contains(char::is_control) {
                return none("interface, such as interface+eth0");
            }
            return Ok(Host::Interface(name.to_owned()));
        }
        if let Some((Ok(ip), bits)) = host.split_once('/').map(|(ip, b)| (ip.parse::<IpAddr>(), b))
        {
            let bits_max = if ip.is_ipv4() { 32 } else { 128 };
            return match bits.parse() {
                Ok(prefix) if prefix <= bits_max => Ok(Host::Subnet(ip, prefix)),
                _ => none("subnet, such as 10.0.0.0/8 or fd00::/8"),
            };
        }
        if let Some((ip, scope)) = host.split_once('%') {
            let legal = |c: char| c.is_ascii_graphic() && !"%[]:/,".contains(c);
            let is_scope = (1..=SCOPE_MAX).contains(&scope.len()) && scope.chars().all(legal);
            return match ip.parse::<Ipv6Addr>() {
                Ok(ip) if is_scope => Ok(Host::Scoped(ip, scope.to_owned())),
                _ => none("IPv6 address with an interface name, such as fe80::1%eth0"),
            };
        }
        if host.contains(':') || text.starts_with('[') {
            return none("IPv6 address");
        }
        let legal = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
        if host.len() > HOST_MAX || !host.chars().all(legal) {
            return none("host name or IP address");
        }
        // No host name ends in a number, and a look-up would take long to find that out.
        let last = host.rsplit_once('.').map(|(_, last)| last);
        if last.is_some_and(|last| !last.is_empty() && last.bytes().all(|b| b.is_ascii_digit())) {
            // The interface of a VLAN does, as in eth0.100.
            return match host.starts_with(|c: char| c.is_ascii_alphabetic()) {
                true => Ok(Host::Interface(host.to_owned())),
                false => none("IPv4 address"),
            };
        }
        Ok(Host::Name(host.to_owned()))
    }
}

/// Splits an address into its host, without brackets, and its port.
fn split(text: &str) -> Parsed<(&str, Option<&str>)> {
    if let Some(rest) = text.strip_prefix('[') {
        let Some((host, after)) = rest.split_once(']') else {
            return Err(format!("contains {}, which has no closing bracket", shown(text)));
        };
        return match after.strip_prefix(':') {
            Some(port) => Ok((host, Some(port))),
            None if after.is_empty() => Ok((host, None)),
            None => {
                Err(format!("contains {}; only :port may follow the closing bracket", shown(text)))
            }
        };
    }
    match text.split_once(':') {
        Some((_, rest)) if rest.contains(':') => {
            let ip = text.split_once(['%', '/']).map_or(text, |(ip, _)| ip);
            if ip.parse::<Ipv6Addr>().is_ok() && !text[ip.len()..].contains(':') {
                return Ok((text, None));
            }
            let why = "an IPv6 address with a port must be in brackets, as in [::1]:4711";
            Err(format!("has {}; {why}", shown(text)))
        }
        Some((host, port)) => Ok((host, Some(port))),
        None => Ok((text, None)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parse_reads_every_form() {
        let name = |name: &str| Host::Name(name.into());
        let ip = |ip: &str| Host::Ip(ip.parse().unwrap());
        let scoped = |ip: &str, scope: &str| Host::Scoped(ip.parse().unwrap(), scope.into());
        let subnet = |ip: &str, prefix| Host::Subnet(ip.parse().unwrap(), prefix);
        for (text, host, port) in [
            (":4711", Host::Any, Some(4711)),
            (":0", Host::Any, Some(0)),
            ("10.0.0.7", ip("10.0.0.7"), None),
            ("10.0.0.7:80", ip("10.0.0.7"), Some(80)),
            ("::1", ip("::1"), None),
            ("[::1]", ip("::1"), None),
            ("[::]:4711", ip("::"), Some(4711)),
            ("fe80::1%eth0", scoped("fe80::1", "eth0"), None),
            ("[fe80::1%2]:80", scoped("fe80::1", "2"), Some(80)),
            ("localhost", name("localhost"), None),
            ("db-1.example:80", name("db-1.example"), Some(80)),
            ("4711", name("4711"), None),
            ("eth0.100:80", Host::Interface("eth0.100".into()), Some(80)),
            ("interface+Ethernet 2:80", Host::Interface("Ethernet 2".into()), Some(80)),
            ("10.0.0.0/8", subnet("10.0.0.0", 8), None),
            ("10.0.0.0/8:80", subnet("10.0.0.0", 8), Some(80)),
            ("fd00::/8", subnet("fd00::", 8), None),
            ("[fd00::/128]:80", subnet("fd00::", 128), Some(80)),
        ] {
            let ports = port.map(Ports::one);
            assert_eq!(HostPort::parse(text), Ok(HostPort { host, ports }), "{text}");
        }
    }

    #[test]
    fn parse_refuses_what_is_no_address() {
        for text in [
            ":",
            ":x",
            ":+1",
            ":65536",
            "[::1",
            "[::1]x",
            "[::1]:",
            "[10.0.0.7]:1",
            "[]:1",
            "1:2:3",
            "10.0.0.300",
            "10.0.0:1",
            "a b",
            "é",
            "fe80::1%",
            "[fe80::1%a/b]:1",
            "10.0.0.7%eth0",
            "[eth0]:1",
            "10.0.0.0/33",
            "10.0.0/8",
            "fd00::/8:80",
            "interface+",
            "udp://db1:80",
        ] {
            assert!(HostPort::parse(text).is_err(), "{text}");
        }
    }

    #[test]
    fn check_single_refuses_groups() {
        let check = |text: &str| HostPort::parse(text).unwrap().check_single();
        for text in ["224.0.0.1:1", "239.1.2.3", "[ff02::1]:1", "ff02::1%eth0", "255.255.255.255"] {
            assert!(check(text).is_err(), "{text}");
        }
        for text in [":1", "10.0.0.255", "::1", "localhost"] {
            assert_eq!(check(text), Ok(()), "{text}");
        }
    }
}
