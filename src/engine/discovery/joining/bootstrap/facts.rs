//! Reads the facts of the bootstrap decision from the seeds, the members and the address table.

use std::net::{IpAddr, SocketAddr};

use super::addresses::{AddressTable, State, is_local};
use super::decision::{Address, Position, Unresolved};
use crate::collections::hash::HashSet;
use crate::engine::context::Context;
use crate::engine::discovery::joining::seed::Seed;

/// Maximum number of a backplane's ports that are searched: the lowest, which workers take first.
const PORTS_MAX: usize = 64;

/// `members`: the addresses of the other present members.
pub(super) fn position(cx: &Context, seeds: &[Seed], members: &HashSet<SocketAddr>) -> Position {
    let own = cx.members.local().claim.address.ip();
    if members.iter().any(|member| member.ip() != own) {
        Position::SpreadGroup
    } else if cx.members.has_company() {
        let is_here = |seed: &Seed| {
            seed.includes_self() || seed.addresses.iter().any(|at| seed.is_local(*at, own))
        };
        let is_outside = !seeds.is_empty() && !seeds.iter().any(is_here);
        if is_outside { Position::NotASeed } else { Position::LocalGroup }
    } else if seeds.iter().all(Seed::is_self) {
        Position::OnlySeed
    } else if seeds.iter().any(Seed::includes_self) {
        Position::Seed
    } else {
        Position::NotASeed
    }
}

pub(super) fn unresolved(seeds: &[Seed]) -> Vec<Unresolved> {
    let incomplete = seeds.iter().filter(|s| s.addresses.is_empty() || s.missing.is_some());
    incomplete
        .map(|s| Unresolved { name: s.name.clone(), is_first_lookup: !s.look_up.has_result() })
        .collect()
}

/// The other addresses in a backplane's port range.
pub(super) fn worker_ports(cx: &Context) -> impl Iterator<Item = SocketAddr> {
    let own = cx.members.local().claim.address;
    let range = cx.settings.backplane.then(|| cx.settings.port_range()).flatten();
    let ports = range.filter(|ports| ports.contains(&own.port())).into_iter().flatten();
    ports.map(move |port| (own.ip(), port).into()).filter(move |at| *at != own).take(PORTS_MAX)
}

/// Every address at which a member may be. `unprobed`: the state of a seed address without a probe.
pub(super) fn addresses(
    cx: &Context,
    seeds: &[Seed],
    members: &HashSet<SocketAddr>,
    table: &AddressTable,
    unprobed: State,
) -> Vec<Address> {
    let own = cx.members.local().claim.address;
    let hosts: HashSet<IpAddr> = members.iter().map(SocketAddr::ip).collect();
    let address = |at: SocketAddr| Address {
        at,
        state: if members.contains(&at) { State::Member } else { table.state(at) },
        is_seed: false,
        is_host_reachable: is_local(cx, at) || hosts.contains(&at.ip()),
        is_udp_closed: table.is_udp_closed(at),
    };
    let seed_address = |seed: &Seed, at: SocketAddr| {
        let known = address(at);
        let is_local = seed.is_local(at, own.ip());
        let state = match known.state {
            _ if at == own || seed.own_addresses.contains(&at) => State::Member,
            _ if seed.is_taken(at, own.ip(), members) => State::Member,
            // A probe could reach this node itself, and more members may be behind the balancer.
            _ if seed.balancers.contains(&at) => State::Silent,
            // For example, `localhost` also resolves to ::1, and the workers use only IPv4.
            _ if is_local && !cx.outbox.routes.family.reaches(at) => State::Refused,
            State::Unknown if !table.is_probing(at) => unprobed,
            state => state,
        };
        let is_host_reachable = known.is_host_reachable || is_local;
        Address { state, is_seed: true, is_host_reachable, ..known }
    };
    let mut all: Vec<Address> = worker_ports(cx).chain(table.responders()).map(address).collect();
    for seed in seeds {
        all.extend(seed.addresses.iter().map(|at| seed_address(seed, *at)));
    }
    all
}
