//! The hosts that one seed stands for.

use std::net::IpAddr;
use std::time::Duration;

use crate::config::address::{Host, HostPort};
use crate::config::ports::Ports;
use crate::error::shown;

/// The hosts of a seed, before their names are looked up.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct List {
    pub hosts: Vec<Listed>,
    pub faults: Faults,
    /// The highest TTL of the DNS records, if it is known.
    pub ttl: Option<Duration>,
}

/// A host in a list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Listed {
    pub host: HostPort,
    /// Addresses of its name that came with the list.
    pub ips: Vec<IpAddr>,
}

/// Why hosts are missing. Only the first reason is kept, because a file may have thousands.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Faults {
    first: Option<String>,
    more: usize,
}

impl List {
    /// A list of one host.
    pub(super) fn of(host: HostPort) -> List {
        List { hosts: vec![Listed { host, ips: Vec::new() }], ..List::default() }
    }

    /// Adds the target of an SRV record, given without its final dot.
    pub(super) fn add_srv_target(&mut self, target: &str, port: u16, ips: Vec<IpAddr>) {
        let host = match HostPort::parse(target).map(|parsed| parsed.host) {
            // With the last dot no search domain is tried.
            Ok(Host::Name(name)) => Host::Name(name + "."),
            Ok(host @ Host::Ip(_)) => host,
            _ => {
                let target = shown(&format!("{target}."));
                return self.faults.add(format!("the target {target} is not a valid host"));
            }
        };
        // A service of Kubernetes that names no port has records with port 0.
        let ports = (port > 0).then_some(Ports::one(port));
        self.hosts.push(Listed { host: HostPort { host, ports }, ips });
    }
}

impl Faults {
    /// Adds a reason.
    pub(super) fn add(&mut self, why: String) {
        self.more += usize::from(self.first.is_some());
        self.first.get_or_insert(why);
    }

    /// The reasons as a clause, if there are any.
    pub(super) fn text(self) -> Option<String> {
        let first = self.first?;
        Some(if self.more == 0 { first } else { format!("{first} (and {} more)", self.more) })
    }
}
