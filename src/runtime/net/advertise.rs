//! The address that this node advertises, from open to close.
//!
//! [`AddressPolicy`] decides in this order:
//!
//! 1. the setting `advertise`: an address, or something that [`named`] follows;
//! 2. the bound address, if it is not a wildcard;
//! 3. what [`choose`] finds.
//!
//! Finding a route sends no packet, and opening a node waits for no look-up: the node starts with
//! the best address that it can know, and moves as soon as there is a better one. An address found
//! by a route stays as long as the host has it, even if routes change. If the host loses it (DHCP,
//! roaming), the node chooses again.

#![allow(clippy::disallowed_methods, reason = "checks the host's address")]

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::time::sleep;

use crate::collections::hash::HashSet;
use crate::config::address::{Host, HostPort};
use crate::config::nearby::lan_port;
use crate::config::ports::Ports;
use crate::config::settings::Settings;
use crate::error::{Error, Result, Status, shown};
use crate::model::{Family, plain};
use crate::runtime::host::fork::FdGuard;
use crate::runtime::host::interfaces::{self, HostAddress};
use crate::runtime::net::choose::{Choice, Quality, choose, is_link_local, is_on_loopback};
use crate::runtime::net::inbox::Input;
use crate::runtime::net::resolve::{literal, reachable};
use crate::runtime::net::socket::AddressMap;
use crate::runtime::net::tasks::Tasks;
use crate::runtime::net::{local, named};
use crate::store::members::Members;

/// Interval at which the node checks its host's addresses.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Number of checks with a fault until the first warning, because an interface may start
/// together with the node, and from one warning to the next.
const CHECKS_UNTIL_WARNING: u32 = 3;
const CHECKS_BETWEEN_WARNINGS: u32 = 600;

/// Maximum number of seeds whose addresses are kept. The settings may name other ones at any time.
const SEEDS_MAX: usize = 64;

/// Decides which address the node advertises.
#[derive(Clone, Debug)]
pub(crate) struct AddressPolicy {
    address: SocketAddr,
    source: Source,
    map: AddressMap,
    /// The warning that a host name in `bind` has led to loopback, if it has.
    bound_to_loopback: Option<String>,
    /// Whether a seed is `lan+PORT`.
    uses_beacons: bool,
    /// Number of checks in a row that have found a fault of the settings.
    faults: u32,
    /// Number of present members at the last call of [`AddressPolicy::has_new_audience`].
    present: usize,
}

/// Where the address comes from.
#[derive(Clone, Debug)]
enum Source {
    /// The settings.
    Fixed,
    /// This host name in the setting `advertise`, which has had an address.
    Name(String),
    /// The interface or subnet in the setting `advertise`, or a name without an address so far.
    Local {
        named: Host,
        /// Whether it has matched an address of this host.
        has_matched: bool,
    },
    /// The interfaces and routes of this host.
    Host(Chosen),
}

/// State of an address that was chosen from those of this host.
#[derive(Clone, Debug)]
struct Chosen {
    quality: Quality,
    /// Addresses of the seeds, by their names in the settings.
    seeds: Vec<(String, Vec<SocketAddr>)>,
    /// Number of checks that have found no network.
    without_network: u32,
    /// Whether a member on another host has appeared while the quality was `Internet`.
    has_met_host: bool,
}

/// A decision of the policy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Decision {
    /// Advertise this address from now on. The text is the reason.
    Move(SocketAddr, String),
    /// Warn the host.
    Warn(String),
}

impl AddressPolicy {
    /// Chooses an address for sockets bound to `local`.
    pub(crate) fn new(
        settings: &Settings,
        local: SocketAddr,
        map: AddressMap,
    ) -> Result<AddressPolicy> {
        let own = interfaces::addresses();
        map.set_link(link(settings, local, &own));
        let local = plain(local);
        let mut policy = if local.ip().is_unspecified() {
            AddressPolicy::of_host(settings, local.port(), map)?
        } else {
            AddressPolicy::with(local, Source::Fixed, map)
        };
        policy.uses_beacons = uses_beacons(settings);
        policy.bound_to_loopback = bound_to_loopback(settings, local, &own);
        if settings.advertise.is_empty() {
            return Ok(policy);
        }
        let bad = |why: String| {
            let text = format!("advertise: {} {why}", shown(&settings.advertise));
            Error::new(Status::Advertise, text)
        };
        let HostPort { host, ports } = HostPort::parse(&settings.advertise).map_err(bad)?;
        let port = ports.map(Ports::first).filter(|port| *port > 0).unwrap_or(local.port());
        let family = policy.map.family;
        let matched = named::own_address(&host, &own, family, Some(local.ip()));
        let source = Source::Local { named: host.clone(), has_matched: matched.is_some() };
        let (ip, source) = match (host, matched) {
            (Host::Ip(ip), _) if !ip.is_unspecified() => (ip, Source::Fixed),
            (Host::Scoped(ip, _), _) => (ip.into(), Source::Fixed),
            (_, Some(ip)) => (ip, source),
            // The system would read the number as an address: 4711 as 0.0.18.103.
            (Host::Name(name), None) if name.parse::<u16>().is_ok() => {
                return Err(bad(format!("has a port instead of a host; write HOST:{name}")));
            }
            (Host::Name(_), None) => (policy.address.ip(), source),
            (Host::Interface(_) | Host::Subnet(..), None) => {
                return Err(bad(unmatched(family, &own)));
            }
            (Host::Any | Host::Ip(_), None) => {
                return Err(bad("is not a host that other members can reach".into()));
            }
        };
        Ok(AddressPolicy { address: plain(SocketAddr::new(ip, port)), source, ..policy })
    }

    fn with(address: SocketAddr, source: Source, map: AddressMap) -> AddressPolicy {
        AddressPolicy {
            address,
            source,
            map,
            bound_to_loopback: None,
            uses_beacons: false,
            faults: 0,
            present: 0,
        }
    }

    /// The policy for sockets that are bound to every address.
    fn of_host(settings: &Settings, port: u16, map: AddressMap) -> Result<AddressPolicy> {
        let (mut known, mut refused) = (Vec::new(), Vec::new());
        let seeds: Vec<&String> = settings.seed_names().collect();
        for &seed in &seeds {
            let Some(Ok(addresses)) = literal(seed, settings.seed_ports()) else { continue };
            match reachable(seed, addresses, map.family) {
                Ok(addresses) => known.push((seed.clone(), addresses)),
                Err(why) => refused.push(why),
            }
        }
        if !seeds.is_empty() && refused.len() == seeds.len() {
            let text = format!("this node cannot reach any seed: {}", refused.join("; "));
            return Err(Error::new(Status::Advertise, text));
        }
        let mut chosen = Chosen {
            quality: Quality::Loopback,
            seeds: known,
            without_network: 0,
            has_met_host: false,
        };
        let choice = chosen.choose(&interfaces::addresses(), &[], &map);
        chosen.quality = choice.quality;
        let address = SocketAddr::new(choice.ip, port);
        Ok(AddressPolicy::with(address, Source::Host(chosen), map))
    }

    /// The address to advertise now.
    pub(crate) fn address(&self) -> SocketAddr {
        self.address
    }

    /// Starts the tasks that the policy needs. They send inputs to `inbox`.
    pub(crate) fn start(&self, tasks: &Tasks, inbox: mpsc::Sender<Input>) {
        if let Source::Local { named: Host::Name(name), .. } = &self.source {
            tasks.spawn(named::follow(name.clone(), self.map.family, inbox.clone()));
        }
        if !matches!(self.source, Source::Fixed) || self.bound_to_loopback.is_some() {
            tasks.spawn(async move {
                while inbox.send(Input::CheckAddress).await.is_ok() {
                    sleep(CHECK_INTERVAL).await;
                }
            });
        }
    }

    /// Notes the result of a look-up of the name in the setting `advertise`.
    pub(crate) fn on_looked_up(
        &mut self,
        result: std::result::Result<IpAddr, String>,
    ) -> Option<Decision> {
        let until = format!("the node advertises {} until the lookup succeeds", self.address);
        match (result, &self.source) {
            (Ok(ip), source) => {
                if let Source::Local { named: Host::Name(name), .. } | Source::Name(name) = source {
                    let has_matched = matches!(source, Source::Local { has_matched: true, .. });
                    let own = interfaces::addresses();
                    if (has_matched || is_interface(name, &own))
                        && !local::wins_over_interface(ip, &own)
                    {
                        self.source =
                            Source::Local { named: Host::Name(name.clone()), has_matched };
                        return None;
                    }
                    self.source = Source::Name(name.clone());
                }
                self.address.set_ip(ip);
                let why = "the name in the advertise setting resolves to this address";
                Some(Decision::Move(self.address, why.into()))
            }
            (Err(_), Source::Local { has_matched: true, .. }) => None,
            (Err(why), Source::Local { .. }) => {
                let host = local::listed(&interfaces::addresses());
                let nor = "and no interface with that name has a usable address";
                Some(Decision::Warn(format!("advertise: {why}, {nor} ({host}); {until}")))
            }
            (Err(why), _) => Some(Decision::Warn(format!("advertise: {why}; {until}"))),
        }
    }

    /// Notes the addresses of a seed.
    pub(crate) fn on_seed(&mut self, seed: &str, addresses: &[SocketAddr]) -> Option<Decision> {
        // Only the setting names the interface of a link-local address.
        if let Some(index) = named_link(seed) {
            self.map.set_link(index);
        }
        let Source::Host(chosen) = &mut self.source else { return None };
        chosen.seeds.retain(|(name, _)| name != seed);
        chosen.seeds.truncate(SEEDS_MAX - 1);
        chosen.seeds.insert(0, (seed.to_owned(), addresses.to_vec()));
        if chosen.quality == Quality::Route {
            return None;
        }
        let choice = chosen.choose(&interfaces::addresses(), &[], &self.map);
        self.improve(choice)
    }

    /// Notes the address of a node that a hint or a beacon has led to. It counts as that of a seed.
    pub(crate) fn on_neighbor(&mut self, at: SocketAddr) -> Option<Decision> {
        // Workers of this host answer from each of its addresses.
        if is_here(at.ip()) { None } else { self.on_seed("", &[at]) }
    }

    /// Handles the report of the node at `by` that it cannot reach this one. Unless the address is
    /// that of a route to a seed or member, chooses the address of the route to `by`.
    pub(crate) fn on_unreached(&mut self, by: SocketAddr) -> Option<Decision> {
        let Source::Host(chosen) = &mut self.source else { return None };
        let (before, ip) = (self.address.ip(), source_towards(by, &self.map)?);
        if chosen.quality == Quality::Route || ip == before || ip.is_loopback() {
            return None;
        }
        chosen.quality = Quality::Route;
        self.address.set_ip(ip);
        Some(Decision::Move(self.address, format!("{by} cannot reach {before}")))
    }

    /// Whether the members have changed while the node advertises loopback because of its seeds. A
    /// check cannot wait then: a short command would leave before other hosts can answer it.
    pub(crate) fn has_new_audience(&mut self, members: &Members) -> bool {
        matches!(&self.source, Source::Host(chosen) if chosen.quality == Quality::Local)
            && std::mem::replace(&mut self.present, members.present()) != self.present
    }

    /// Checks whether the address is still the right one, and whether other hosts can reach it.
    pub(crate) fn check(&mut self, members: &Members) -> Option<Decision> {
        if let Source::Name(name) = &self.source {
            // The interface may get its first address after the look-up.
            let own = interfaces::addresses();
            if is_interface(name, &own) && !local::wins_over_interface(self.address.ip(), &own) {
                self.source = Source::Local { named: Host::Name(name.clone()), has_matched: false };
            }
        }
        let mut fault = self.bound_to_loopback.clone();
        match &mut self.source {
            Source::Host(_) => return self.check_chosen(members),
            Source::Name(name)
                if self.address.ip().is_loopback() && !named::means_loopback(name) =>
            {
                let remedy = "remove the setting, or name an interface or a subnet";
                fault.get_or_insert_with(|| loopback("advertise", name, self.address, remedy));
            }
            Source::Local { named, has_matched } => {
                let (own, current) = (interfaces::addresses(), self.address.ip());
                let found = named::own_address(named, &own, self.map.family, Some(current));
                *has_matched |= found.is_some();
                if let Some(ip) = found.filter(|ip| *ip != current) {
                    self.address.set_ip(ip);
                    let why = "the interface or subnet in the advertise setting has this address";
                    return Some(Decision::Move(self.address, why.into()));
                }
                if found.is_none() && *has_matched {
                    let why = unmatched(self.map.family, &own);
                    let until = format!("the node advertises {} until there is one", self.address);
                    fault = Some(format!("advertise: the interface or subnet {why}; {until}"));
                }
            }
            Source::Fixed | Source::Name(_) => {}
        }
        self.faults = if fault.is_some() { self.faults + 1 } else { 0 };
        fault.filter(|_| is_due(self.faults)).map(Decision::Warn)
    }

    /// Checks whether the host still has the chosen address, and whether there is a better one.
    fn check_chosen(&mut self, members: &Members) -> Option<Decision> {
        let Source::Host(chosen) = &mut self.source else { return None };
        let current = self.address.ip();
        let is_lost = !current.is_loopback() && !is_here(current);
        if chosen.quality == Quality::Internet && !chosen.has_met_host && !is_lost {
            let find = |is: &dyn Fn(SocketAddr) -> bool| members.find_address(is);
            // A node that is alone need not list the addresses of its host.
            find(&|a| a.ip() != current)?;
            let route = |to| source_towards(to, &self.map);
            let ip = chosen.on_members(current, &interfaces::addresses(), find, route)?;
            self.address.set_ip(ip);
            let why = "the route to the first member on another host uses this address";
            return Some(Decision::Move(self.address, why.into()));
        }
        let is_alone = || members.find_address(|a| !a.ip().is_loopback()).is_none();
        let is_settled = match chosen.quality {
            Quality::Route | Quality::Internet => true,
            Quality::Local => is_alone(),
            Quality::Interface | Quality::LinkLocal | Quality::Loopback => false,
        };
        if is_settled && !is_lost {
            return None;
        }
        let host = interfaces::addresses();
        if self.map.link() == 0 {
            self.map.set_link(first_link(&host, self.uses_beacons));
        }
        let remote = remote_members(&host, |is| members.find_address(is));
        let towards = |members: &[SocketAddr]| chosen.choose(&host, members, &self.map);
        if !is_lost {
            let choice = towards(&remote);
            return self.improve(choice);
        }
        let choice = replacement(current, &remote, towards);
        // Between two networks the host may have no address for a while.
        if choice.quality == Quality::Loopback || choice.ip == current {
            return None;
        }
        chosen.quality = choice.quality;
        self.address.set_ip(choice.ip);
        Some(Decision::Move(self.address, format!("this host has lost the address {current}")))
    }

    /// Adopts an address that is better than the present one.
    fn improve(&mut self, choice: Choice) -> Option<Decision> {
        let Source::Host(chosen) = &mut self.source else { return None };
        let before = self.address.ip();
        if choice.quality > chosen.quality {
            chosen.quality = choice.quality;
            self.address.set_ip(choice.ip);
        }
        if before != self.address.ip() {
            return Some(Decision::Move(
                self.address,
                format!("more members can reach it than {before}"),
            ));
        }
        chosen.warn_without_network(self.address)
    }
}

impl Chosen {
    /// The best address of this host towards the seeds and `members`.
    fn choose(&self, host: &[HostAddress], members: &[SocketAddr], map: &AddressMap) -> Choice {
        let seeds = self.seeds.iter().flat_map(|(_, addresses)| addresses);
        // The ports of a range have one route.
        let mut seen = HashSet::default();
        let peers: Vec<SocketAddr> =
            seeds.chain(members).copied().filter(|a| seen.insert(a.ip())).collect();
        choose(host, &peers, map.family, |to| source_towards(to, map))
    }

    /// The address to take in place of `current`, that of the route to the internet, when the first
    /// member on another host appears. `find` searches the addresses of the members.
    ///
    /// A node that is the only one of its host stays: that member has reached it, or reports that
    /// it cannot. Workers of one host vouch for each other, so nobody may have tried their address.
    /// The quality stays too, so that a seed or a report can still correct the choice.
    fn on_members(
        &mut self,
        current: IpAddr,
        host: &[HostAddress],
        find: impl Fn(&dyn Fn(SocketAddr) -> bool) -> Option<SocketAddr>,
        route: impl Fn(SocketAddr) -> Option<IpAddr>,
    ) -> Option<IpAddr> {
        let is_own = |a: SocketAddr| a.ip().is_loopback() || host.iter().any(|h| h.ip == a.ip());
        let ip = route(find(&|a| !is_own(a) && a.is_ipv4() == current.is_ipv4())?)?;
        self.has_met_host = true;
        (ip != current && find(&is_own).is_some()).then_some(ip)
    }

    /// A warning if the node has been without a network for some time.
    fn warn_without_network(&mut self, address: SocketAddr) -> Option<Decision> {
        let why = match self.quality {
            Quality::Loopback => "no network interface with an address is up",
            Quality::LinkLocal => "this host has only link-local addresses",
            _ => {
                self.without_network = 0;
                return None;
            }
        };
        self.without_network += 1;
        is_due(self.without_network).then(|| {
            Decision::Warn(format!(
                "{why}: other hosts cannot reach this node at its advertised address {address}; it \
                 will switch as soon as a better address appears, or you can set advertise"
            ))
        })
    }
}

/// One member on another host for each IP version, so that the order of the member table does not
/// decide which version the node advertises. `find` searches the addresses of the members.
fn remote_members(
    host: &[HostAddress],
    find: impl Fn(&dyn Fn(SocketAddr) -> bool) -> Option<SocketAddr>,
) -> Vec<SocketAddr> {
    // Members on this host do not show at which address others reach it.
    let is_remote = |a: SocketAddr| !a.ip().is_loopback() && !host.iter().any(|h| h.ip == a.ip());
    let v4 = find(&|a| a.is_ipv4() && is_remote(a));
    let v6 = find(&|a| a.is_ipv6() && is_remote(a));
    v4.into_iter().chain(v6).collect()
}

/// The address to advertise in place of `lost`. Members of the other IP version count only as a
/// fallback. For example, one IPv4 member in an IPv6 cluster must not move a node to IPv4 when its
/// IPv6 prefix changes. `towards` chooses an address for the seeds and the given members.
fn replacement(
    lost: IpAddr,
    members: &[SocketAddr],
    towards: impl Fn(&[SocketAddr]) -> Choice,
) -> Choice {
    let same_version: Vec<SocketAddr> =
        members.iter().copied().filter(|a| a.is_ipv4() == lost.is_ipv4()).collect();
    let choice = towards(&same_version);
    if choice.quality == Quality::Route && !is_link_local(choice.ip) {
        choice
    } else {
        towards(members)
    }
}

fn is_interface(name: &str, own: &[HostAddress]) -> bool {
    own.iter().any(|a| a.interface == name)
}

/// Whether a warning is due after this number of checks that have found a fault.
fn is_due(checks: u32) -> bool {
    checks % CHECKS_BETWEEN_WARNINGS == CHECKS_UNTIL_WARNING
}

/// A warning if a host name in `bind` has led to loopback. Debian gives a host's name 127.0.1.1.
fn bound_to_loopback(
    settings: &Settings,
    local: SocketAddr,
    own: &[HostAddress],
) -> Option<String> {
    let Host::Name(name) = HostPort::parse(&settings.bind).ok()?.host else { return None };
    let is_meant = named::means_loopback(&name) || is_interface(&name, own);
    let ports = settings.bind_ports().unwrap_or(Ports::one(0));
    let remedy = format!("write bind=:{ports}, or name an interface or a subnet");
    (local.ip().is_loopback() && !is_meant).then(|| loopback("bind", &name, local, &remedy))
}

fn loopback(setting: &str, name: &str, address: SocketAddr, remedy: &str) -> String {
    format!(
        "{setting}: on this host the name {name} resolves to the loopback address {}, usually \
         through /etc/hosts, so other hosts cannot reach this node; {remedy}",
        address.ip()
    )
}

/// The end of a sentence about an interface or subnet without an address.
fn unmatched(family: Family, own: &[HostAddress]) -> String {
    let (family, own) = (family.word(), local::listed(own));
    format!("matches no {family} address, which this node's bind setting requires; {own}")
}

/// Number of the interface for link-local addresses: from the settings, otherwise the first.
fn link(settings: &Settings, local: SocketAddr, host: &[HostAddress]) -> u32 {
    let named = || settings.seeds.iter().chain([&settings.advertise]).find_map(|t| named_link(t));
    scope(local).or_else(named).unwrap_or_else(|| first_link(host, uses_beacons(settings)))
}

fn uses_beacons(settings: &Settings) -> bool {
    settings.seeds.iter().any(|seed| lan_port(seed).is_some())
}

/// Number of the interface in a text such as `fe80::1%eth0`.
fn named_link(text: &str) -> Option<u32> {
    scope(*literal(text, Ports::DEFAULT)?.ok()?.first()?)
}

fn scope(address: SocketAddr) -> Option<u32> {
    match address {
        SocketAddr::V6(address) => Some(address.scope_id()).filter(|scope| *scope > 0),
        SocketAddr::V4(_) => None,
    }
}

/// The first interface with a link-local IPv6 address; 0 if there is none.
///
/// macOS has such addresses on `lo0`, and on internal interfaces that precede the real network. A
/// node that `uses_beacons` must reply where beacons are sent: on a link with a routable address.
fn first_link(host: &[HostAddress], uses_beacons: bool) -> u32 {
    let is_link = |a: &&HostAddress| match a.ip {
        IpAddr::V6(ip) => a.is_up && ip.is_unicast_link_local() && !is_on_loopback(a, host),
        IpAddr::V4(_) => false,
    };
    let carries_beacons = |a: &HostAddress| {
        !a.is_point_to_point && host.iter().any(|b| b.index == a.index && !is_link_local(b.ip))
    };
    let rank = |a: &&HostAddress| (uses_beacons && !carries_beacons(a), a.index);
    host.iter().filter(is_link).min_by_key(rank).map_or(0, |a| a.index)
}

/// The source address of the route to `to`, unless other members could not use it.
fn source_towards(to: SocketAddr, map: &AddressMap) -> Option<IpAddr> {
    let ip = match to {
        SocketAddr::V4(_) => route(to).ok()?,
        SocketAddr::V6(_) => route(map.map(to)?).ok()?,
    };
    let is_loop = ip.is_loopback() && !to.ip().is_loopback() && !to.ip().is_unspecified();
    (!ip.is_unspecified() && !is_loop).then_some(ip)
}

/// Connects a datagram socket, which sends nothing: the system only chooses the route and its
/// source address.
fn route(to: SocketAddr) -> io::Result<IpAddr> {
    let any: IpAddr =
        if to.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    let (_guard, socket) = bind(any)?;
    socket.connect(to)?;
    Ok(plain(socket.local_addr()?).ip())
}

/// Binds a datagram socket to any port. The process may fork at any time, so the guard comes first:
/// variables are dropped in reverse order, and it must end after the socket.
fn bind(ip: IpAddr) -> io::Result<(FdGuard, UdpSocket)> {
    let socket = UdpSocket::bind(SocketAddr::new(ip, 0))?;
    Ok((FdGuard::new(&socket), socket))
}

/// Whether this host has an address. Always true where the system lets sockets bind to foreign
/// addresses.
pub(super) fn is_here(ip: IpAddr) -> bool {
    match bind(ip) {
        Ok((_guard, _socket)) => true,
        // Other errors do not concern the address.
        Err(e) => e.kind() != io::ErrorKind::AddrNotAvailable,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Config;

    fn policy(advertise: &str, seeds: &str, local: &str, family: Family) -> Result<AddressPolicy> {
        let mut settings = Config::new().settings().unwrap();
        settings.advertise = advertise.into();
        settings.seeds = seeds.split(',').filter(|s| !s.is_empty()).map(str::to_owned).collect();
        AddressPolicy::new(&settings, local.parse().unwrap(), AddressMap::new(family))
    }

    #[test]
    fn link_local_replies_skip_the_internal_interfaces_of_macos() {
        let mut host = local::tests::host(&[
            "lo0 127.0.0.1",
            "lo0 fe80::1",
            "anpi0 fe80::4",
            "en0 192.168.1.5",
            "en0 fe80::5",
        ]);
        host.iter_mut().zip([1, 1, 4, 9, 9]).for_each(|(address, index)| address.index = index);
        assert_eq!([first_link(&host, true), first_link(&host, false)], [9, 4]);
    }

    fn address(advertise: &str, seeds: &str, local: &str, family: Family) -> String {
        policy(advertise, seeds, local, family).unwrap().address.to_string()
    }

    fn addresses(all: &[&str]) -> Vec<SocketAddr> {
        all.iter().map(|a| a.parse().unwrap()).collect()
    }

    #[test]
    fn setting_comes_first() {
        assert_eq!(address("10.0.0.7", "", "0.0.0.0:4711", Family::V4), "10.0.0.7:4711");
        assert_eq!(
            address("10.0.0.7:80", "127.0.0.1:1", "127.0.0.1:4711", Family::V4),
            "10.0.0.7:80"
        );
        assert_eq!(address("fd00::7", "", "[::]:4711", Family::Dual), "[fd00::7]:4711");
        assert_eq!(address("[fd00::7]", "", "[::]:4711", Family::Dual), "[fd00::7]:4711");
        assert_eq!(address("[fd00::7]:80", "", "[::]:4711", Family::Dual), "[fd00::7]:80");
        assert_eq!(address("fe80::7%lo", "", "[::]:4711", Family::Dual), "[fe80::7]:4711");
        for advertise in ["0.0.0.0", "[::]:4711", "host:port", ":80", "a:b:80", "[fd00::7", "4711"]
        {
            let error = policy(advertise, "", "0.0.0.0:4711", Family::V4).unwrap_err();
            assert_eq!(error.status(), Status::Advertise, "{advertise}");
            assert!(error.message().contains(advertise), "{error}");
        }
    }

    #[test]
    fn name_without_address_leaves_the_bound_one() {
        let mut policy = policy("no.such.host", "", "127.0.0.1:4711", Family::V4).unwrap();
        let bound: SocketAddr = "127.0.0.1:4711".parse().unwrap();
        assert_eq!(policy.address, bound);
        let Some(Decision::Warn(text)) = policy.on_looked_up(Err("no.such.host is unknown".into()))
        else {
            panic!("no warning");
        };
        assert!(text.contains("no.such.host") && text.contains("127.0.0.1:4711"), "{text}");
        let found: SocketAddr = "10.0.0.7:4711".parse().unwrap();
        let decision = policy.on_looked_up(Ok(found.ip()));
        assert!(matches!(decision, Some(Decision::Move(to, _)) if to == found));
        assert_eq!(policy.address, found);
    }

    #[test]
    fn name_keeps_its_port() {
        let port = |name| policy(name, "", "0.0.0.0:4711", Family::V4).unwrap().address.port();
        assert_eq!(["host.example", "host.example:80"].map(port), [4711, 80]);
    }

    #[test]
    fn interface_wins_over_name_with_foreign_address() {
        let own = interfaces::addresses();
        let name = &own.iter().find(|a| a.ip == Ipv4Addr::LOCALHOST).unwrap().interface;
        let mut policy = policy(name, "", "10.0.0.1:4711", Family::V4).unwrap();
        assert_eq!(policy.address.to_string(), "127.0.0.1:4711");
        assert_eq!(policy.on_looked_up(Err("unknown".into())), None);
        let foreign = IpAddr::from([198, 51, 100, 1]);
        assert_eq!(policy.on_looked_up(Ok(foreign)), None);
        assert_eq!(policy.check(&Members::default()), None);
        assert_eq!(policy.address.to_string(), "127.0.0.1:4711");
        // The look-up has ended before the interface had an address.
        policy.source = Source::Name(name.clone());
        policy.address.set_ip(foreign);
        assert!(matches!(policy.check(&Members::default()), Some(Decision::Move(..))));
        assert_eq!(policy.address.to_string(), "127.0.0.1:4711");
    }

    #[test]
    fn worker_takes_the_route_to_the_first_other_host() {
        let host = local::tests::host(&["nat 10.0.2.15", "eth0 10.7.0.1"]);
        let (nat, common) = (host[0].ip, host[1].ip);
        let meet = |members: &[&str]| {
            let (quality, seeds) = (Quality::Internet, Vec::new());
            let mut chosen = Chosen { quality, seeds, without_network: 0, has_met_host: false };
            let find =
                |is: &dyn Fn(SocketAddr) -> bool| addresses(members).into_iter().find(|a| is(*a));
            (chosen.on_members(nat, &host, find, |_| Some(common)), chosen.has_met_host)
        };
        assert_eq!(meet(&["10.0.2.15:2", "10.7.0.1:3", "[fd00::2]:1"]), (None, false));
        assert_eq!(meet(&["10.0.2.15:2", "10.7.0.2:1"]), (Some(common), true));
        assert_eq!(meet(&["10.7.0.1:2", "10.7.0.2:1"]), (Some(common), true));
        assert_eq!(meet(&["10.7.0.2:1"]), (None, true), "that member has reached it");
    }

    #[test]
    fn dual_stack_node_prefers_ipv4_in_any_member_order() {
        let host = local::tests::host(&["eth0 10.0.0.1", "eth0 fd00::1"]);
        let advertised = |members: &[&str]| {
            let remote =
                remote_members(&host, |is| addresses(members).into_iter().find(|a| is(*a)));
            let route = |to: SocketAddr| Some(host[usize::from(to.is_ipv6())].ip);
            choose(&host, &remote, Family::Dual, route).ip.to_string()
        };
        assert_eq!(advertised(&["[fd00::5]:1", "10.0.0.2:1"]), "10.0.0.1");
        assert_eq!(advertised(&["10.0.0.2:1", "[fd00::5]:1"]), "10.0.0.1");
        assert_eq!(advertised(&["10.0.0.1:2", "[fd00::5]:1"]), "fd00::1");
    }

    #[test]
    fn lost_address_keeps_its_ip_version_if_possible() {
        let members = addresses(&["10.0.0.2:1", "[fd00::5]:1"]);
        let advertised = |lost: &str, remaining: &[&str]| {
            let host = local::tests::host(remaining);
            let route =
                |to: SocketAddr| host.iter().map(|h| h.ip).find(|ip| ip.is_ipv4() == to.is_ipv4());
            let towards = |peers: &[SocketAddr]| choose(&host, peers, Family::Dual, route);
            replacement(lost.parse().unwrap(), &members, towards).ip.to_string()
        };
        assert_eq!(advertised("fd00::9", &["eth0 10.0.0.1", "eth0 fd00::1"]), "fd00::1");
        assert_eq!(advertised("10.0.0.9", &["eth0 10.0.0.1", "eth0 fd00::1"]), "10.0.0.1");
        assert_eq!(advertised("fd00::9", &["eth0 10.0.0.1", "eth0 fe80::1"]), "10.0.0.1");
        assert_eq!(advertised("10.0.0.9", &["eth0 fd00::1"]), "fd00::1");
    }

    #[test]
    fn subnet_without_address_lists_those_of_the_host() {
        assert_eq!(address("127.0.0.0/8:80", "", "0.0.0.0:4711", Family::V4), "127.0.0.1:80");
        for advertise in ["0.0.0.1/32", "interface+none", "::1/128"] {
            let error = policy(advertise, "", "0.0.0.0:4711", Family::V4).unwrap_err();
            assert!(error.message().contains("this host has 127.0.0.1/8"), "{error}");
        }
    }

    #[test]
    fn name_with_loopback_address_warns_unless_it_is_meant() {
        let warnings = |bind: &str, advertise: &str| {
            let settings =
                Settings { bind: bind.into(), advertise: advertise.into(), ..Settings::default() };
            let (local, map) = ("127.0.1.1:7".parse().unwrap(), AddressMap::new(Family::V4));
            let mut policy = AddressPolicy::new(&settings, local, map).unwrap();
            policy.on_looked_up(Ok(local.ip()));
            format!(
                "{:?}",
                Vec::from_iter((0..100).filter_map(|_| policy.check(&Members::default())))
            )
        };
        assert_eq!(warnings("db1:7", "db1").matches("write bind=:7").count(), 1);
        assert!(warnings("127.0.1.1:7", "db1").contains("advertise: on this host the name db1"));
        assert_eq!(warnings("localhost:7", "db1.localhost"), "[]");
    }

    #[test]
    fn bound_address_is_advertised() {
        assert_eq!(address("", "127.0.0.1:1", "10.0.0.7:4711", Family::V4), "10.0.0.7:4711");
        assert_eq!(address("", "", "[::1]:4711", Family::V6), "[::1]:4711");
        assert_eq!(address("", "", "[::ffff:10.0.0.7]:4711", Family::V6), "10.0.0.7:4711");
    }

    #[test]
    fn wildcard_follows_seeds_on_loopback() {
        assert_eq!(address("", "127.0.0.1:1", "0.0.0.0:4711", Family::V4), "127.0.0.1:4711");
        assert_eq!(address("", "127.0.0.1:1", "[::]:4711", Family::Dual), "127.0.0.1:4711");
        // A name may have any address, so the first choice stands until the look-up ends.
        let mut policy = policy("", "seed.example:1", "0.0.0.0:4711", Family::V4).unwrap();
        assert!(!policy.address.ip().is_unspecified());
        policy.on_seed("seed.example:1", &addresses(&["127.0.0.1:1"]));
        assert_eq!(policy.address, "127.0.0.1:4711".parse().unwrap());
        assert_eq!(policy.check(&Members::default()), None);
    }

    #[test]
    fn seeds_of_other_ip_version_only_are_refused() {
        let error = policy("", "[fd00::1]:1", "0.0.0.0:4711", Family::V4).unwrap_err();
        assert_eq!(error.status(), Status::Advertise);
        assert!(error.message().contains("[fd00::1]:1"), "{error}");
        assert!(policy("", "[fd00::1]:1,127.0.0.1:1", "0.0.0.0:4711", Family::V4).is_ok());
    }

    #[test]
    fn node_without_network_opens_and_warns() {
        // Reserved for documentation, so there may be a route to it, but no host.
        let mut policy = policy("", "198.51.100.1:1", "0.0.0.0:4711", Family::V4).unwrap();
        let Source::Host(chosen) = &mut policy.source else { panic!("it is bound to a wildcard") };
        chosen.quality = Quality::Loopback;
        let address = "127.0.0.1:4711".parse().unwrap();
        let warned = (0..CHECKS_BETWEEN_WARNINGS + CHECKS_UNTIL_WARNING)
            .filter_map(|_| chosen.warn_without_network(address))
            .inspect(|d| {
                assert!(matches!(d, Decision::Warn(t) if t.contains("advertise")), "{d:?}")
            });
        assert_eq!(warned.count(), 2);
        chosen.quality = Quality::Interface;
        assert_eq!(chosen.warn_without_network(address), None);
        assert_eq!(chosen.without_network, 0);
    }

    #[test]
    fn is_here_knows_loopback_only() {
        assert!(is_here(Ipv4Addr::LOCALHOST.into()));
        // Reserved for documentation, so no host has it.
        assert!(!is_here(Ipv4Addr::new(198, 51, 100, 1).into()));
    }
}
