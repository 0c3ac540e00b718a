//! The bootstrap rule as tables. The search began at 0 s, and `bootstrap_timeout` is 20 s.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use super::addresses::State;
use super::decision::Position::{self, LocalGroup, NotASeed, OnlySeed, Seed, SpreadGroup};
use super::decision::{Address, Decision, Facts, Unresolved, decide};
use super::reason::Reason;
use crate::time::Time;
use crate::wire::frame::Search;

const AT: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::new(10, 0, 0, 2)), 4711);
const BOOTSTRAP: Decision = Decision::Bootstrap;
const RESPONDING: State = State::Responding { until: second(5) };

const fn second(seconds: u64) -> Time {
    Time::from_micros(seconds * 1_000_000)
}

fn until(seconds: u64, reason: Reason) -> Decision {
    Decision::Wait { until: second(seconds), reason }
}

fn forever(reason: Reason) -> Decision {
    Decision::Wait { until: Time::NEVER, reason }
}

/// A seed address on a host where no member answers.
fn remote(state: State) -> Address {
    Address { at: AT, state, is_seed: true, is_host_reachable: false, is_udp_closed: false }
}

/// A seed address on this host, or on a member's host.
fn near(state: State) -> Address {
    Address { is_host_reachable: true, ..remote(state) }
}

/// An address in a backplane's port range.
fn port(state: State) -> Address {
    Address { is_seed: false, ..near(state) }
}

fn facts(position: Position, addresses: &[Address]) -> Facts {
    Facts {
        now: second(1),
        since: second(0),
        timeout: Duration::from_secs(20),
        position,
        search_end: second(0),
        worker_deadline: None,
        unresolved: Vec::new(),
        addresses: addresses.to_vec(),
    }
}

/// Checks each row, and that each wait with a deadline ends exactly then.
fn check(adjust: impl Fn(&mut Facts), rows: &[(Position, Address, Decision)]) {
    for (position, address, expected) in rows {
        let mut facts = facts(*position, &[*address]);
        adjust(&mut facts);
        assert_eq!(decide(&facts), *expected, "{facts:?}");
        if let Decision::Wait { until, reason } = expected.clone()
            && until != Time::NEVER
        {
            facts.now = until.back(Duration::from_micros(1));
            assert_eq!(decide(&facts), *expected, "{facts:?}");
            facts.now = until;
            let afterwards = match reason {
                Reason::Searching => BOOTSTRAP,
                reason => Decision::BootstrapDespite(reason),
            };
            assert_eq!(decide(&facts), afterwards, "{facts:?}");
        }
    }
}

#[test]
fn default_settings() {
    let rows = [
        (OnlySeed, near(State::Member), BOOTSTRAP),
        (OnlySeed, port(RESPONDING), BOOTSTRAP),
        (NotASeed, near(State::Refused), forever(Reason::NotASeed)),
        (Seed, near(State::Refused), BOOTSTRAP),
        (Seed, port(State::Paused), BOOTSTRAP),
        (Seed, port(RESPONDING), until(5, Reason::Responding(AT))),
        (Seed, remote(State::Unknown), forever(Reason::Searching)),
        (Seed, remote(State::TcpOnly), forever(Reason::TcpOnly(AT))),
        (Seed, remote(State::Refused), until(20, Reason::Refused(AT))),
        (Seed, remote(State::Silent), until(20, Reason::Silent(AT))),
        (Seed, remote(State::Proxied), until(20, Reason::Silent(AT))),
        (Seed, near(State::Foreign), until(20, Reason::Silent(AT))),
        (Seed, near(State::Paused), until(20, Reason::Silent(AT))),
        (LocalGroup, near(State::Refused), BOOTSTRAP),
        (LocalGroup, remote(State::TcpOnly), forever(Reason::TcpOnly(AT))),
        (LocalGroup, remote(State::Refused), until(20, Reason::Refused(AT))),
        (SpreadGroup, near(State::Member), BOOTSTRAP),
        (SpreadGroup, near(State::Refused), BOOTSTRAP),
        (SpreadGroup, remote(State::Refused), until(20, Reason::Refused(AT))),
        (SpreadGroup, remote(State::Unknown), until(20, Reason::Silent(AT))),
        (SpreadGroup, remote(State::TcpOnly), until(20, Reason::Silent(AT))),
        (SpreadGroup, remote(RESPONDING), until(5, Reason::Responding(AT))),
    ];
    check(|_| (), &rows);
}

#[test]
fn timeout_of_zero() {
    let rows = [
        (OnlySeed, near(State::Member), BOOTSTRAP),
        (Seed, near(State::Refused), forever(Reason::Disabled)),
        (LocalGroup, near(State::Refused), BOOTSTRAP),
        (LocalGroup, remote(State::Silent), forever(Reason::Silent(AT))),
        (SpreadGroup, remote(State::Silent), until(10, Reason::Silent(AT))),
    ];
    check(|facts| facts.timeout = Duration::ZERO, &rows);
}

#[test]
fn backplane_without_listeners() {
    let rows = [
        (OnlySeed, port(State::Unknown), until(30, Reason::Searching)),
        (OnlySeed, port(State::Refused), BOOTSTRAP),
        (OnlySeed, port(State::Foreign), BOOTSTRAP),
        (OnlySeed, Address { is_udp_closed: true, ..port(State::Paused) }, BOOTSTRAP),
        (OnlySeed, port(State::Paused), until(30, Reason::PausedWorker(AT))),
        (OnlySeed, port(RESPONDING), until(30, Reason::Responding(AT))),
        (LocalGroup, port(State::TcpOnly), until(30, Reason::PausedWorker(AT))),
        (Seed, remote(State::Paused), until(30, Reason::PausedWorker(AT))),
        (Seed, remote(State::Silent), until(20, Reason::Silent(AT))),
    ];
    check(|facts| facts.worker_deadline = Some(second(30)), &rows);
}

#[test]
fn hints_or_multicast() {
    let rows = [
        (OnlySeed, near(State::Member), until(2, Reason::Searching)),
        (SpreadGroup, near(State::Member), until(2, Reason::Searching)),
    ];
    check(|facts| facts.search_end = second(2), &rows);
}

#[test]
fn unresolved_seed() {
    let reason = || Reason::Unresolved("db".into());
    for (position, is_first_lookup, expected) in [
        (Seed, true, forever(reason())),
        (Seed, false, until(20, reason())),
        (LocalGroup, true, until(20, reason())),
    ] {
        let seed = || Unresolved { name: "db".into(), is_first_lookup };
        check(|facts| facts.unresolved.push(seed()), &[(position, near(State::Member), expected)]);
    }
}

#[test]
fn vote_follows_the_strongest_reason() {
    let late_response = State::Responding { until: second(40) };
    for (now, states, expected) in [
        (1, [State::Member, State::Member], Search::Exhausted),
        (1, [State::Member, State::Refused], Search::Waiting),
        (1, [State::Silent, State::Refused], Search::Waiting),
        (1, [State::Silent, RESPONDING], Search::Expecting),
        (25, [State::Silent, State::Refused], Search::TimedOut),
        (25, [State::Silent, late_response], Search::Expecting),
    ] {
        let facts = Facts { now: second(now), ..facts(SpreadGroup, &states.map(remote)) };
        assert_eq!(decide(&facts).vote(), expected, "{facts:?}");
    }
}
