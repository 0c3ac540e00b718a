//! The hosts that the seeds stand for, of which elections need a majority.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use super::Seeds;
use crate::engine::context::Context;
use crate::engine::discovery::joining::seed::Seed;
use crate::engine::members::hosts::{Access, Host};
use crate::model::{Claim, MemberStatus};

impl Seeds {
    /// The seed hosts. A single load balancer says nothing about the hosts, so it yields none.
    pub(crate) fn hosts(&self, cx: &Context) -> BTreeMap<Host, Access> {
        let own = cx.members.local().claim.address.ip();
        let (mut hosts, vacated) = (BTreeMap::new(), vacated_hosts(cx));
        for seed in &self.list {
            let Some(first) = seed.addresses.first() else {
                hosts.insert(Host::Unresolved(seed.name.clone()), Access::None);
                continue;
            };
            if let Some(is_reached) = reaches_indirectly(cx, seed) {
                if self.list.len() > 1 {
                    let access = if is_reached { Access::Reached } else { Access::Probe(*first) };
                    hosts.insert(Host::Ip(first.ip()), access);
                }
                continue;
            }
            if seed.missing.is_some() {
                hosts.insert(Host::Unresolved(seed.name.clone()), Access::None);
            }
            // A dual-stack host is listed twice.
            let has_own_version = seed.addresses.iter().any(|at| at.is_ipv4() == own.is_ipv4());
            let is_list = seed.addresses.last().is_some_and(|last| last.ip() != first.ip());
            let addresses =
                seed.addresses.iter().filter(|at| !(is_list && vacated.contains(&at.ip())));
            for at in addresses.filter(|at| !has_own_version || at.is_ipv4() == own.is_ipv4()) {
                let access =
                    if seed.is_local(*at, own) { Access::Reached } else { Access::Probe(*at) };
                hosts.entry(Host::Ip(seed.advertised(*at, own).ip())).or_insert(access);
            }
        }
        hosts
    }
}

/// The hosts whose members have all left so recently that a cached DNS answer may still list them.
/// After scaling from three pods to one, they would otherwise outnumber the remaining pod.
fn vacated_hosts(cx: &Context) -> BTreeSet<IpAddr> {
    let claims = || cx.members.iter().map(|(_, it)| &*it.claim).chain(cx.members.departed.claims());
    // The longest pause between two lookups.
    let since = cx.now.back(2 * cx.settings.seed_interval);
    let has_left = |claim: &&Claim| claim.status == MemberStatus::Left && since < claim.since;
    let mut hosts: BTreeSet<IpAddr> = claims().filter(has_left).map(|it| it.address.ip()).collect();
    claims().filter(|it| !it.has_exited()).for_each(|it| _ = hosts.remove(&it.address.ip()));
    hosts
}

/// For a seed behind a load balancer or NAT: whether it leads to a live member.
fn reaches_indirectly(cx: &Context, seed: &Seed) -> Option<bool> {
    let answerer = cx.members.claim(seed.answerer);
    let is_alive = answerer.is_some_and(|claim| claim.status == MemberStatus::Alive);
    let own = cx.members.local().claim.address.ip();
    let lists_member = || {
        let is_taken = |at| seed.is_local(at, own) || cx.members.hosts.is_live(at.ip());
        answerer.is_some_and(|claim| seed.has(claim.address))
            || seed.addresses.iter().copied().any(is_taken)
    };
    let is_indirect =
        !seed.balancers.is_empty() || (seed.has_balanced || is_alive) && !lists_member();
    is_indirect.then_some(is_alive || seed.includes_self())
}
