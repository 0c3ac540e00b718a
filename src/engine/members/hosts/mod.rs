//! The hosts on which another side of a partition could elect a leader: those of the seeds, of the
//! candidates, and of the saved voters. Only `coordination/hosts` writes this.

pub(in crate::engine) mod rule;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use crate::time::Time;
use rule::Presence;

/// How long a packet, a refusal or an exit shows that a host is on this side of any partition. It
/// spans one late probe.
pub(crate) const EVIDENCE_TTL: Duration = Duration::from_secs(3);

/// A host, in the order that breaks ties.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Host {
    Ip(IpAddr),
    /// A seed whose name does not resolve.
    Unresolved(String),
}

impl fmt::Display for Host {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Host::Ip(ip) => ip.fmt(f),
            Host::Unresolved(name) => write!(f, "{name:?}"),
        }
    }
}

/// How to find out whether a member runs on a host.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Access {
    /// A live member is known to be there, although it advertises another IP address.
    Reached,
    /// A probe of this address.
    Probe(SocketAddr),
    None,
}

/// What is known about one host.
#[derive(Debug)]
pub(crate) struct Watch {
    pub access: Access,
    pub is_live: bool,
    /// When this node found it live.
    pub live_since: Time,
    pub vacant_until: Time,
    pub is_retired: bool,
    /// It has been hidden for `voter_timeout`.
    pub has_timed_out: bool,
    pub is_hidden: bool,
    /// When `is_hidden` last changed.
    pub since: Time,
    /// No probe has finished yet.
    pub is_new: bool,
    pub probe_at: Time,
}

/// The watched hosts.
#[derive(Debug, Default)]
pub(crate) struct Hosts {
    /// The ID of this node's state directory, which identifies its host across restarts, or 0.
    pub disk_id: u64,
    /// The hosts of the seeds, in order.
    pub seeds: Vec<Host>,
    pub watches: BTreeMap<Host, Watch>,
    /// The hosts with a live member, whether they are watched or not.
    pub live: BTreeSet<IpAddr>,
    /// The hosts that an operator has retired, until they have a live member again.
    pub retired: BTreeSet<IpAddr>,
}

impl Hosts {
    /// Whether a live member advertises this IP address.
    pub(crate) fn is_live(&self, ip: IpAddr) -> bool {
        self.live.contains(&ip)
    }

    /// The state of a host, which counts as hidden if it was at any time after `since`.
    pub(crate) fn presence(&self, host: &Host, since: Time) -> Presence {
        match (self.watches.get(host), host) {
            (Some(watch), _) if watch.is_hidden || since < watch.since => Presence::Hidden,
            (Some(watch), _) if watch.is_live => Presence::Live,
            (Some(_), _) => Presence::Vacant,
            (None, Host::Ip(ip)) if self.is_live(*ip) => Presence::Live,
            (None, _) => Presence::Hidden,
        }
    }

    /// Like [`Hosts::presence`], but a host that has only just become live counts as vacant. A
    /// leader on another side may have renewed its lease on an earlier sign from that host.
    pub(crate) fn lasting_presence(&self, host: &Host, since: Time) -> Presence {
        let is_recent = |watch: &Watch| since < watch.live_since + EVIDENCE_TTL;
        match self.presence(host, since) {
            Presence::Live if self.watches.get(host).is_some_and(is_recent) => Presence::Vacant,
            presence => presence,
        }
    }

    /// The first time after `since` at which a host stopped being hidden.
    pub(crate) fn found_after(&self, since: Time) -> Option<Time> {
        let found = self.watches.values().filter(|watch| !watch.is_hidden);
        found.map(|watch| watch.since).filter(|at| since < *at).min()
    }
}
