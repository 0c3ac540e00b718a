//! The settings of a node that only visits a cluster.
//!
//! File and variables may be those of a running service. A guest with the id of that service would
//! throw it out, one with its tags would get its work, and its port is taken.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use cluster_gossip::{Config, ErrorKind, Node};

use crate::failure::{Failure, Outcome};
use crate::options::Access;
use crate::sources::{self, has_keys, is_option};

/// The settings that make a service what it is, besides the port of `bind`.
const IDENTITY: [&str; 6] = ["id", "name", "tags", "zone", "advertise", "state_file"];

/// The port of a seed that names none.
const PORT: &str = "4711";

/// The settings of file and variables without the service's identity, and over them the options.
pub fn config(access: &Access) -> Outcome<Config> {
    let mut config = sources::read_leniently(access, &IDENTITY)?;
    let bind = config.get("bind")?;
    config.set("bind", &with_any_port(&bind))?;
    sources::apply_options(&mut config, access)?;
    if let (host, Some(ports)) = split_ports(&bind)
        && ports != "0"
    {
        let seeds = config.get("seeds")?;
        let mut seeds: Vec<_> = seeds.split_terminator(',').map(|s| with_ports(s, ports)).collect();
        // The lines of a file may lack the port too, and this node would try the default one.
        let has_file = access.address.is_empty() && seeds.iter().any(|s| s.starts_with("file+"));
        let is_unsure = has_file && ports != PORT;
        if seeds.is_empty() || is_unsure {
            seeds.push(with_ports(&reachable(host), ports));
        }
        config.set("seeds", &seeds.join(","))?;
    }
    if has_keys(&config)? && config.get("seal")? == "off" {
        // Members that do not seal are reached too.
        config.set("seal", "accept")?;
    }
    if config.get("seeds")?.is_empty() {
        let text = "the address of a member is missing: --address HOST:PORT\n\
                    For `cluster-gossip agent` on this machine: --address 127.0.0.1:4711";
        return Err(Failure::Usage(text.into()));
    }
    Ok(config)
}

/// Opens the node. The host of `bind` may be that of a service on another machine.
pub fn open(config: &Config, access: &Access) -> Outcome<Node> {
    Ok(match Node::open(config) {
        Err(e) if e.kind() == ErrorKind::Bind && !is_option(access, "bind") => {
            Node::open(&config.clone().bind(""))?
        }
        opened => opened?,
    })
}

/// Splits an address that the library has accepted into its host and its port or range.
fn split_ports(address: &str) -> (&str, Option<&str>) {
    match address.rsplit_once(':') {
        Some((host, ports)) if !host.contains(':') || host.ends_with(']') => (host, Some(ports)),
        _ => (address, None),
    }
}

/// A value of the setting `bind` with the port 0, if it has a port.
pub fn with_any_port(bind: &str) -> String {
    match split_ports(bind) {
        (host, Some(_)) => format!("{host}:0"),
        (host, None) => host.to_owned(),
    }
}

/// Gives a seed without a port those of the service's `bind`, as the service does.
fn with_ports(seed: &str, ports: &str) -> String {
    let host = seed.strip_prefix("dns+").unwrap_or(seed);
    match split_ports(host) {
        _ if host.contains('+') => seed.to_owned(),
        (_, Some(_)) => seed.to_owned(),
        _ if host.contains(':') && !host.starts_with('[') => format!("[{host}]:{ports}"),
        _ => format!("{host}:{ports}"),
    }
}

/// The host at which a node with this host in `bind` is reached from its own machine.
fn reachable(host: &str) -> String {
    let ip = match host.trim_matches(['[', ']']).parse() {
        Ok(ip) => Some(ip),
        Err(_) if host.is_empty() => Some(Ipv4Addr::UNSPECIFIED.into()),
        // A zone is part of the address.
        Err(_) if host.contains('%') => None,
        Err(_) => bound_ip(host),
    };
    match ip {
        Some(IpAddr::V4(Ipv4Addr::UNSPECIFIED)) => Ipv4Addr::LOCALHOST.to_string(),
        Some(IpAddr::V6(Ipv6Addr::UNSPECIFIED)) => Ipv6Addr::LOCALHOST.to_string(),
        Some(ip) => ip.to_string(),
        None => host.to_owned(),
    }
}

/// The address that the library chooses for a name, an interface or a subnet. A node without seeds
/// shows it, and contacts nobody.
fn bound_ip(host: &str) -> Option<IpAddr> {
    let node = Node::open(&Config::new().bind(format!("{host}:0"))).ok()?;
    Some(node.setting("bind").ok()?.parse::<SocketAddr>().ok()?.ip())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_port_keeps_the_host() {
        let given = [":4711", "db:4711-4720", "[::1]:4711", "db", "::1", "[::1]"];
        assert_eq!(given.map(with_any_port), [":0", "db:0", "[::1]:0", "db", "::1", "[::1]"]);
    }

    #[test]
    fn only_hosts_without_a_port_get_one() {
        let given = ["db", "dns+db", "fd00::1", "[::1]"].map(|seed| with_ports(seed, "7-9"));
        assert_eq!(given, ["db:7-9", "db:7-9", "[fd00::1]:7-9", "[::1]:7-9"]);
        for seed in ["db:1", "[::1]:1", "dnssrv+db", "file+/seeds", "lan+4710"] {
            assert_eq!(with_ports(seed, "7"), seed);
        }
    }

    #[test]
    fn wildcards_and_subnets_become_addresses() {
        let given = ["", "0.0.0.0", "[::]", "10.0.0.5", "127.0.0.0/8"].map(reachable);
        assert_eq!(given, ["127.0.0.1", "127.0.0.1", "::1", "10.0.0.5", "127.0.0.1"]);
    }
}
