//! The bootstrap rule, as a pure function.
//!
//! Everything that may hide a cluster is a reason to wait, and each reason has a deadline. The node
//! bootstraps when all deadlines have passed. For example, A has the seeds A, B and C. B is an
//! unsynced member, so it hides nothing. C is silent, so A waits for `bootstrap_timeout`.

use std::net::SocketAddr;
use std::time::Duration;

use super::addresses::State;
use super::reason::Reason;
use crate::time::Time;
use crate::wire::frame::Search;

/// The wait of a group that spans several hosts if `bootstrap_timeout` is 0: the setting's default.
const GROUP_TIMEOUT: Duration = Duration::from_secs(10);

/// Everything that the decision depends on.
#[derive(Clone, Debug)]
pub(super) struct Facts {
    pub now: Time,
    /// When the seeds' time to answer began.
    pub since: Time,
    /// The `bootstrap_timeout` setting.
    pub timeout: Duration,
    pub position: Position,
    /// Until when hints or multicast may lead to members.
    pub search_end: Time,
    /// For a backplane node without listeners: until when it waits for paused workers. If it
    /// bootstrapped, it would send to nobody and exit successfully.
    pub worker_deadline: Option<Time>,
    pub unresolved: Vec<Unresolved>,
    pub addresses: Vec<Address>,
}

/// Whether the node is alone, and how it then relates to its seeds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Position {
    /// Alone, with no seed but itself.
    OnlySeed,
    /// Alone, and one of several seeds.
    Seed,
    /// Not among its seeds, and alone or with other workers of its host.
    NotASeed,
    /// With other unsynced members, all on this host.
    LocalGroup,
    /// With unsynced members on other hosts, so this host is not cut off from the network.
    SpreadGroup,
}

/// A seed whose addresses are not all known.
#[derive(Clone, Debug)]
pub(super) struct Unresolved {
    pub name: String,
    pub is_first_lookup: bool,
}

/// An address at which a member may be.
#[derive(Clone, Copy, Debug)]
pub(super) struct Address {
    pub at: SocketAddr,
    pub state: State,
    /// Otherwise it is in a backplane's port range, or has responded.
    pub is_seed: bool,
    /// Its host is this host or a member's, so no firewall is in the way.
    pub is_host_reachable: bool,
    /// The host has reported that no process has the UDP port. A paused worker would have it.
    pub is_udp_closed: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Decision {
    /// Nothing can hide a cluster.
    Bootstrap,
    /// The reason still applies, but its deadline has passed.
    BootstrapDespite(Reason),
    /// `until` is [`Time::NEVER`] if only new facts can end the wait.
    Wait { until: Time, reason: Reason },
}

/// Decides whether a node that knows no synced member may bootstrap.
pub(super) fn decide(facts: &Facts) -> Decision {
    let mut waits = vec![(Reason::Searching, facts.search_end)];
    waits.extend(wait_for_company(facts));
    waits.extend(facts.unresolved.iter().map(|seed| wait_for_lookup(facts, seed)));
    for address in &facts.addresses {
        waits.extend(wait_for_member(facts, address));
        waits.extend(wait_for_worker(facts, address));
    }
    // A search that has ended leaves no doubt, unlike a seed that is still silent.
    waits.retain(|(reason, until)| *reason != Reason::Searching || facts.now < *until);

    if let Some((reason, until)) = waits.iter().filter(|(_, until)| facts.now < *until).min() {
        Decision::Wait { until: *until, reason: reason.clone() }
    } else if let Some((reason, _)) = waits.into_iter().min() {
        Decision::BootstrapDespite(reason)
    } else {
        Decision::Bootstrap
    }
}

/// A reason to wait, and its deadline.
type Wait = (Reason, Time);

fn wait_for_company(facts: &Facts) -> Option<Wait> {
    match facts.position {
        Position::NotASeed => Some((Reason::NotASeed, Time::NEVER)),
        Position::Seed if facts.timeout.is_zero() => Some((Reason::Disabled, Time::NEVER)),
        _ => None,
    }
}

fn wait_for_lookup(facts: &Facts, seed: &Unresolved) -> Wait {
    let must_finish = seed.is_first_lookup && facts.position == Position::Seed;
    let until = if must_finish { Time::NEVER } else { seed_deadline(facts) };
    (Reason::Unresolved(seed.name.clone()), until)
}

fn wait_for_member(facts: &Facts, address: &Address) -> Option<Wait> {
    let at = address.at;
    match (address.state, facts.position) {
        (State::Member, _) | (_, Position::OnlySeed) => None,
        (State::Responding { until }, _) => Some((Reason::Responding(at), until)),
        _ if !address.is_seed => None,
        (State::Unknown, Position::Seed) => Some((Reason::Searching, Time::NEVER)),
        (State::TcpOnly, Position::Seed | Position::LocalGroup) => {
            Some((Reason::TcpOnly(at), Time::NEVER))
        }
        (State::Refused, _) if address.is_host_reachable => None,
        (State::Refused, _) => Some((Reason::Refused(at), seed_deadline(facts))),
        _ => Some((Reason::Silent(at), seed_deadline(facts))),
    }
}

fn wait_for_worker(facts: &Facts, address: &Address) -> Option<Wait> {
    let until = facts.worker_deadline.filter(|_| !address.is_udp_closed)?;
    match address.state {
        State::Unknown => Some((Reason::Searching, until)),
        State::Paused | State::TcpOnly => Some((Reason::PausedWorker(address.at), until)),
        State::Responding { .. } => Some((Reason::Responding(address.at), until)),
        _ => None,
    }
}

fn seed_deadline(facts: &Facts) -> Time {
    match (facts.timeout, facts.position) {
        (Duration::ZERO, Position::SpreadGroup) => facts.since + GROUP_TIMEOUT,
        (Duration::ZERO, _) => Time::NEVER,
        (timeout, _) => facts.since + timeout,
    }
}

impl Decision {
    /// This node's vote in a group. Another member's timeout overrules only `Waiting`.
    pub(super) fn vote(&self) -> Search {
        match self {
            Decision::Bootstrap => Search::Exhausted,
            Decision::BootstrapDespite(_) => Search::TimedOut,
            Decision::Wait {
                reason: Reason::Unresolved(_) | Reason::Silent(_) | Reason::Refused(_),
                ..
            } => Search::Waiting,
            Decision::Wait { .. } => Search::Expecting,
        }
    }
}
