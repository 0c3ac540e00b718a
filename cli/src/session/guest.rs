//! The settings of a node that only visits a cluster.
//!
//! File and variables may be those of a running service. A guest with the id of that service would
//! throw it out, one with its tags would get its work, and its port is taken.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use cluster_gossip::{Config, ErrorKind, Member, Node, SealMode};

use crate::failure::{Failure, Outcome};
use crate::options::Access;
use crate::session::sources::{self, has_keys, is_option};

/// The settings that make a service what it is, besides the port of `bind`.
pub const IDENTITY: [&str; 8] =
    ["id", "name", "tags", "zone", "weight", "advertise", "state_file", "shared_file"];

/// The tag of a member that joins for one command, such as `share`.
pub const TRANSIENT_TAG: &str = "cluster.cli";

/// The tag of a member that runs a lasting command, such as `listen`. Without it, the command would
/// look like a replica of an untagged service on the same host.
pub const COMMAND_TAG: &str = "cluster.command";

/// Whether a member has joined for one command.
pub fn is_transient(member: &Member) -> bool {
    member.tags().contains_key(TRANSIENT_TAG)
}

/// The settings of a visit.
pub struct Guest {
    pub config: Config,
    /// The service's own address, if it was added to other seeds. Nobody has claimed that a member
    /// runs there, so its silence is no problem.
    pub spare: Option<String>,
    /// The service's `bind`, if it has a port and no option overrides it.
    pub unused_bind: Option<String>,
}

/// The settings of file and variables without the service's identity, and over them the options.
pub fn read(access: &Access) -> Outcome<Guest> {
    let (mut spare, mut unused_bind) = (None, None);
    let mut config = sources::read_leniently(access, &IDENTITY)?.visitor();
    let given_bind = config.is_given("bind").then(|| config.get("bind")).transpose()?;
    if let Some(bind) = &given_bind {
        config.set("bind", &with_any_port(bind))?;
    }
    if access.is_candidate && !is_option(access, "state_dir") {
        // Without its terms and voters, a restart behind a partition could give a second leader.
        config = config.save_only_elections();
    } else {
        // A command leaves nothing behind, even if it has a fixed port.
        config.set("state_dir", "off")?;
    }
    sources::apply_options(&mut config, access)?;
    // The default port range says where the workers are, but not where a guest should listen.
    let is_implied = !config.is_given("bind");
    let bind = match is_implied {
        true => config.clone().observer(false).get("bind")?,
        false => given_bind.unwrap_or_default(),
    };
    adopt_registry(&mut config, access, split_ports(&bind).1)?;
    if let (host, Some(ports)) = split_ports(&bind)
        && ports != "0"
    {
        unused_bind = (!is_implied && !is_option(access, "bind")).then(|| bind.clone());
        let seeds = config.get("seeds")?;
        let seeds: Vec<_> = seeds.split_terminator(',').map(|s| with_ports(s, ports)).collect();
        let service = || with_ports(&reachable(host), ports);
        if seeds.is_empty() {
            config.set("seeds", &service())?;
        } else {
            config.set("seeds", &seeds.join(","))?;
            // Without keys, a local cluster of the same name would merge with that of the seeds.
            if access.address.is_empty() && (!is_implied || has_keys(&config)?) {
                spare = add_seed(&mut config, &service())?;
            }
        }
    }
    if has_keys(&config)? && config.get("seal")? == "off" {
        // Such a `lead` may found the cluster, so like an agent it has no mode to follow.
        let may_found = access.is_candidate && is_option(access, "bind");
        if !may_found || config.is_given("seal") {
            // Members that do not seal are reached too.
            config.set("seal", "accept")?;
        } else if access.keys_file.is_some() {
            config.set("seal", "require")?;
        }
        // In a service's file, `off` is a migration step that the cluster may pass at any time.
        if !is_option(access, "seal") {
            config = config.follow_seal();
        }
    }
    if config.get("seeds")?.is_empty() {
        let text = "no member address given: pass --address HOST, or --address HOST:PORT";
        return Err(Failure::Usage(text.into()));
    }
    Ok(Guest { config, spare, unused_bind })
}

/// Makes the registry one of the `seeds`, which the commands diagnose. `ports` are the service's.
fn adopt_registry(config: &mut Config, access: &Access, ports: Option<&str>) -> Outcome {
    let mut registry = config.get("registry")?;
    let is_wanted =
        access.is_candidate || access.registry.is_some() || is_option(access, "registry");
    // The address may belong to another cluster than the service's registry.
    if registry.is_empty() || !access.address.is_empty() && !is_wanted {
        return Ok(config.set("registry", "")?);
    }
    if let Some(ports) = ports.filter(|ports| *ports != "0") {
        registry = with_ports(&registry, ports);
    }
    config.set("registry", &registry)?;
    let seeds = format!("{},{registry}", config.get("seeds")?);
    Ok(config.set("seeds", seeds.trim_start_matches(','))?)
}

/// Adds a seed. Returns it as the library writes it, if it is new.
fn add_seed(config: &mut Config, seed: &str) -> Outcome<Option<String>> {
    let given = config.get("seeds")?;
    // A subnet that this machine is not in names no host.
    if seed.contains('/') || config.set("seeds", &format!("{given},{seed}")).is_err() {
        return Ok(None);
    }
    let is_new = |seed: &&str| given.split(',').all(|other| other != *seed);
    let added = config.get("seeds")?.split(',').find(is_new).map(str::to_owned);
    if added.is_none() {
        config.set("seeds", &given)?;
    }
    Ok(added)
}

/// A value of the setting `seeds` without [`Guest::spare`].
pub fn given_seeds(seeds: &str, spare: Option<&str>) -> String {
    seeds.split(',').filter(|seed| Some(seed.trim()) != spare).collect::<Vec<_>>().join(",")
}

/// Opens the node. The host of `bind` may be that of a service on another machine.
pub fn open(config: &Config, access: &Access) -> cluster_gossip::Result<Node> {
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
    let node = Node::open(&Config::new().bind(format!("{host}:0")).seal(SealMode::Off)).ok()?;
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
