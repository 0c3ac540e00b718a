//! Looks up SRV records, and the addresses of a registry, as `/etc/resolv.conf` says. Blocks.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use resolv_conf::ScopedIp;
use simple_dns::rdata::RData;
use simple_dns::{Name, Packet, PacketFlag, RCODE, ResourceRecord, TYPE, header_buffer};

use crate::config::address::{Host, HostPort};
use crate::runtime::host::blocking::Outcome;
use crate::runtime::net::resolve::address_of;
use crate::runtime::net::seeds::dns::{Query, is_same};
use crate::runtime::net::seeds::list::{List, Listed};

const RESOLV_CONF: &str = "/etc/resolv.conf";
const DNS_PORT: u16 = 53;

/// Upper limits of the options `timeout`, in seconds, and `attempts`, as resolv.conf(5) has them.
const TIMEOUT_MAX: u32 = 30;
const ATTEMPTS_MAX: u32 = 5;

/// Maximum number of aliases (CNAME) in a row, because they may form a circle.
const ALIASES_MAX: usize = 8;

/// The name servers of this host, and how to use them.
#[derive(Debug)]
struct Resolver {
    /// The last one that has answered comes first.
    servers: Vec<SocketAddr>,
    config: resolv_conf::Config,
    /// The types of the records that are wanted.
    kinds: &'static [TYPE],
}

/// Why it is unknown whether a name has records.
struct Failure {
    why: String,
    /// Whether all servers have answered SERVFAIL.
    is_server_failure: bool,
}

impl From<String> for Failure {
    fn from(why: String) -> Failure {
        Failure { why, is_server_failure: false }
    }
}

/// The targets of the SRV records of `name`. The error is a clause.
pub(super) fn look_up(name: &str) -> Outcome<List> {
    system_resolver()?.search(name)
}

/// The IP addresses of `name`.
pub(super) fn look_up_addresses(name: &str) -> Outcome<List> {
    Resolver { kinds: &[TYPE::A, TYPE::AAAA], ..system_resolver()? }.search(name)
}

fn system_resolver() -> Outcome<Resolver> {
    let text = match std::fs::read(RESOLV_CONF) {
        Ok(text) => text,
        // Then the name server is on this host.
        Err(e) if e.kind() == io::ErrorKind::NotFound => Vec::new(),
        Err(e) => return Err(format!("cannot read {RESOLV_CONF}: {e}")),
    };
    Ok(Resolver::new(&text))
}

impl Resolver {
    fn new(text: &[u8]) -> Resolver {
        // The system's resolver skips the lines that it does not know, too.
        let (config, _) = resolv_conf::Config::parse_with_errors(text);
        let address = |server: ScopedIp| {
            let mut address = match server {
                ScopedIp::V6(ip, Some(scope)) => address_of(&Host::Scoped(ip, scope))?.ok()?,
                ip => SocketAddr::new(ip.into(), 0),
            };
            address.set_port(DNS_PORT);
            Some(address)
        };
        let servers = config.get_nameservers_or_local().into_iter().filter_map(address).collect();
        Resolver { servers, config, kinds: &[TYPE::SRV] }
    }

    /// The full names that `name` may stand for, in the order of the search.
    fn full_names(&self, name: &str) -> Vec<String> {
        if let Some(full) = name.strip_suffix('.') {
            return vec![full.to_owned()];
        }
        let domains = self.config.get_last_search_or_domain().map(|d| d.trim_matches('.'));
        let mut names: Vec<String> =
            domains.filter(|d| !d.is_empty()).map(|domain| format!("{name}.{domain}")).collect();
        let is_full = name.matches('.').count() >= self.config.ndots as usize;
        names.insert(if is_full { 0 } else { names.len() }, name.to_owned());
        names
    }

    /// The targets of the first full name that has records.
    ///
    /// As in glibc, a search domain that fails with anything but SERVFAIL ends the search list, and
    /// only the bare name is still tried. Otherwise, with `search staging.corp corp`, one timeout
    /// would make a staging node join production.
    fn search(&mut self, name: &str) -> Outcome<List> {
        Name::new(name).map_err(|_| "a label in the name is longer than 63 bytes")?;
        let (mut failure, mut skips_domains) = (None, false);
        for full in self.full_names(name) {
            let has_domain = full.len() > name.len();
            if has_domain && skips_domains {
                continue;
            }
            // With a domain, the name may be too long to exist.
            let Ok(full) = Name::new(&full) else { continue };
            match self.targets(&full.into_owned()) {
                Ok(Some(list)) => return Ok(list),
                Ok(None) => {}
                Err(Failure { why, is_server_failure }) => {
                    skips_domains |= has_domain && !is_server_failure;
                    failure.get_or_insert(why);
                }
            }
        }
        Err(failure.unwrap_or_else(|| "the name has no SRV records".into()))
    }

    /// The targets of a full name; `None` if it has no records.
    fn targets(&mut self, name: &Name<'static>) -> Result<Option<List>, Failure> {
        let mut list = List::default();
        for &kind in self.kinds {
            match self.add_targets(name.clone(), kind, &mut list) {
                // Many servers fail only for AAAA, and the next search domain is another cluster.
                Err(_) if !list.hosts.is_empty() => {}
                result => result?,
            }
        }
        Ok(Some(list).filter(|list| *list != List::default()))
    }

    fn add_targets(
        &mut self,
        mut name: Name<'static>,
        kind: TYPE,
        list: &mut List,
    ) -> Result<(), Failure> {
        let mut aliases = 0;
        loop {
            let answer = self.answer(&name, kind)?;
            let packet = Packet::parse(&answer).map_err(|e| e.to_string())?;
            let before = aliases;
            while let Some(next) = alias(&packet, &name) {
                (name, aliases) = (next, aliases + 1);
                if aliases > ALIASES_MAX {
                    return Err("its aliases (CNAME) lead to no records".to_owned().into());
                }
            }
            let of_name = packet.answers.iter().filter(|record| is_same(&record.name, &name));
            let records: Vec<_> = of_name.filter(|r| r.rdata.type_code() == kind).collect();
            if !records.is_empty() {
                add_records(list, &packet, &records);
                return Ok(());
            }
            // A server need not add the records of the name to which an alias leads.
            if aliases == before || packet.rcode() == RCODE::NameError {
                return Ok(());
            }
        }
    }

    /// The answer of the first server that knows whether the name has records.
    fn answer(&mut self, name: &Name<'_>, kind: TYPE) -> Result<Vec<u8>, Failure> {
        let timeout = Duration::from_secs(self.config.timeout.clamp(1, TIMEOUT_MAX).into());
        let attempts = self.config.attempts.clamp(1, ATTEMPTS_MAX);
        let (mut failures, mut is_server_failure) = (Vec::new(), true);
        for attempt in 0..attempts {
            failures.clear();
            for (i, &server) in self.servers.iter().enumerate() {
                // Some firewalls drop EDNS queries or fragmented responses, so retries omit EDNS.
                let query = Query::new(name, kind, attempt == 0).map_err(|e| e.to_string())?;
                let answer = query.send(server, timeout, self.config.use_vc);
                let code = answer.as_ref().ok().and_then(|bytes| header_buffer::rcode(bytes).ok());
                is_server_failure &= code == Some(RCODE::ServerFailure);
                match answer.and_then(conclusive) {
                    Ok(answer) => {
                        self.servers[..=i].rotate_right(1);
                        return Ok(answer);
                    }
                    Err(e) => failures.push(format!("name server {}: {e}", server.ip())),
                }
            }
        }
        if failures.is_empty() {
            return Err(format!(
                "no name server in {RESOLV_CONF} is reachable through an interface of this host"
            )
            .into());
        }
        Err(Failure { why: format!("for {name}, {}", failures.join(", ")), is_server_failure })
    }
}

/// Fails if an answer does not show whether the name has records.
fn conclusive(answer: Vec<u8>) -> io::Result<Vec<u8>> {
    let packet = Packet::parse(&answer).map_err(io::Error::other)?;
    let is_referral = packet.answers.is_empty()
        && !packet.has_flags(PacketFlag::AUTHORITATIVE_ANSWER)
        && !packet.has_flags(PacketFlag::RECURSION_AVAILABLE);
    match packet.rcode() {
        RCODE::NoError if is_referral => Err(io::Error::other("it does not offer recursion")),
        RCODE::NoError | RCODE::NameError => Ok(answer),
        code => Err(io::Error::other(format!("it returned {code:?}"))),
    }
}

/// The name for which `name` is an alias.
fn alias(packet: &Packet<'_>, name: &Name<'_>) -> Option<Name<'static>> {
    packet.answers.iter().find_map(|record| match &record.rdata {
        RData::CNAME(next) if is_same(&record.name, name) => Some(next.0.clone().into_owned()),
        _ => None,
    })
}

/// Adds the hosts of all records. Any member is a good seed, so priority and weight do not count.
fn add_records(list: &mut List, packet: &Packet<'_>, records: &[&ResourceRecord<'_>]) {
    if packet.has_flags(PacketFlag::TRUNCATION) {
        list.faults.add("some records do not fit in a datagram, and TCP to port 53 failed".into());
    }
    for record in records {
        list.ttl = list.ttl.max(Some(Duration::from_secs(record.ttl.into())));
        if let RData::SRV(srv) = &record.rdata {
            let of_target =
                packet.additional_records.iter().filter(|r| is_same(&r.name, &srv.target));
            let ips = of_target.filter_map(ip_of).collect();
            list.add_srv_target(&srv.target.to_string(), srv.port, ips);
        } else if let Some(ip) = ip_of(record) {
            let host = HostPort { host: Host::Ip(ip), ports: None };
            list.hosts.push(Listed { host, ips: Vec::new() });
        }
    }
}

fn ip_of(record: &ResourceRecord<'_>) -> Option<IpAddr> {
    match &record.rdata {
        RData::A(a) => Some(IpAddr::V4(a.address.into())),
        RData::AAAA(a) => Some(IpAddr::V6(a.address.into())),
        _ => None,
    }
}

#[cfg(test)]
mod tests;
