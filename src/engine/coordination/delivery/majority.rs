//! Decides whether the holders of an entry are a majority that only one side of a partition has.
//!
//! Suppose that A is cut off from B and C, and declares both dead. They may still be running, so
//! they count until they have terminated. Hosts count rather than members, because A may have more
//! workers than B and C together. If A restarts meanwhile, only its seeds still show B and C.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::coordination::confirmation::names;
use crate::engine::members::hosts::rule::Presence;
use crate::engine::membership::{deaths, removal};
use crate::model::{Claim, LifeId};
use crate::time::Time;

/// A host, or a member of a cluster that has only one host.
#[derive(Debug, Default)]
struct Unit {
    holds: bool,
    /// When its last member was declared dead; `Time::NEVER` while a member is present.
    silent_since: Time,
    members: Vec<LifeId>,
}

/// The hosts that count for a majority.
pub(super) struct Hosts {
    units: Vec<Unit>,
    /// "hosts", or "members" if there is only one host.
    noun: &'static str,
    /// The silent seed hosts, if they outnumber the hosts that hold the entry.
    silent_seeds: Vec<String>,
}

/// The dead members that may be running behind a partition.
fn silent<'a>(cx: &'a Context, present: &[&Claim]) -> Vec<&'a Claim> {
    let listed = cx.members.dead.iter().filter_map(|life| cx.members.claim(*life));
    let known = listed.chain(cx.members.departed.claims()).chain(deaths::history(cx));
    let taken: BTreeSet<SocketAddr> = present.iter().map(|claim| claim.address).collect();
    let timeout = cx.settings.voter_timeout;
    let has_terminated = |claim: &Claim| {
        cx.members.banned.contains(claim.life.id.as_str())
            || taken.contains(&claim.address)
            || removal::later_life(cx, claim).is_some()
            || !timeout.is_zero() && claim.since + timeout <= cx.now
    };
    known.filter(|claim| claim.is_cut_off() && !has_terminated(claim)).collect()
}

/// Drops the hosts that a majority has outlived for `grace`, as a leader replaces a lost voter.
/// Otherwise the hosts that a cluster loses one by one would outnumber their replacements.
fn drop_outlived(units: &mut Vec<Unit>, now: Time, grace: Duration) {
    units.sort_by_key(|unit| unit.silent_since);
    while let Some(first) = units.first().filter(|unit| now.since(unit.silent_since) >= grace) {
        let lost = units.partition_point(|unit| unit.silent_since <= first.silent_since + grace);
        if 2 * lost >= units.len() {
            return;
        }
        units.remove(0);
    }
}

/// The silent seed hosts, if there are more than `holding`.
fn silent_seeds(cx: &Context, holding: usize) -> Vec<String> {
    let hosts = &cx.members.hosts;
    let silent = hosts.seeds.iter().filter(|it| hosts.presence(it, cx.now) == Presence::Hidden);
    let silent: Vec<String> = silent.map(ToString::to_string).collect();
    if silent.len() > holding { silent } else { Vec::new() }
}

impl Hosts {
    /// `others`: the other present members. `holds`: whether one of them holds the entry.
    pub(super) fn count(
        cx: &Context,
        others: impl Iterator<Item = LifeId>,
        holds: impl Fn(LifeId) -> bool,
    ) -> Hosts {
        let own = &*cx.members.local().claim;
        let others = others.filter_map(|life| cx.members.claim(life));
        let mut present: Vec<&Claim> = others.chain([own]).collect();
        let silent = silent(cx, &present);
        // A CLI command could otherwise give either side of a partition the deciding vote.
        present.retain(|claim| claim.nonce != own.nonce || cx.settings.weight > 0);

        let ips: BTreeSet<IpAddr> =
            present.iter().chain(&silent).map(|it| it.address.ip()).collect();
        let mut units: BTreeMap<(IpAddr, Option<LifeId>), Unit> = BTreeMap::new();
        let present = present.into_iter().map(|claim| (claim, Time::NEVER));
        for (claim, since) in present.chain(silent.into_iter().map(|claim| (claim, claim.since))) {
            let key = (claim.address.ip(), (ips.len() == 1).then_some(claim.nonce));
            let unit = units.entry(key).or_default();
            unit.holds |= since == Time::NEVER && (claim.nonce == own.nonce || holds(claim.nonce));
            unit.silent_since = unit.silent_since.max(since);
            unit.members.push(claim.nonce);
        }
        let mut units: Vec<Unit> = units.into_values().collect();
        drop_outlived(&mut units, cx.now, cx.settings.departed_grace);
        let holding = if ips.len() == 1 { 1 } else { units.iter().filter(|it| it.holds).count() };
        let silent_seeds = silent_seeds(cx, holding);
        Hosts { units, noun: if ips.len() == 1 { "members" } else { "hosts" }, silent_seeds }
    }

    fn holding(&self) -> usize {
        self.units.iter().filter(|unit| unit.holds).count()
    }

    pub(super) fn has_majority(&self) -> bool {
        self.silent_seeds.is_empty()
            && (self.units.is_empty() || 2 * self.holding() > self.units.len())
    }

    /// Says why there is no majority, and names the members that could complete it.
    pub(super) fn explain(&self, cx: &Context) -> String {
        if !self.silent_seeds.is_empty() && 2 * self.holding() > self.units.len() {
            return format!(
                "the silent seed hosts {} outnumber the hosts that hold the entry; remove a host \
                 that is gone for good from the seeds",
                self.silent_seeds.join(", ")
            );
        }
        let lacking = self.units.iter().filter(|unit| !unit.holds);
        let has_dead = lacking.clone().any(|unit| unit.silent_since != Time::NEVER);
        let remedy = if has_dead { "; retire a dead member that is gone for good" } else { "" };
        format!(
            "{} of {} {} hold the entry, which is no majority; not confirmed by: {}{remedy}",
            self.holding(),
            self.units.len(),
            self.noun,
            names(cx, lacking.flat_map(|unit| unit.members.iter().copied()))
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn silent_hosts_are_dropped_only_if_a_majority_has_outlived_them() {
        let minute = |n: u64| Time::from_micros(n * 60_000_000);
        let remaining = |deaths: &[u64], present: usize| {
            let times = deaths.iter().map(|at| minute(*at)).chain(vec![Time::NEVER; present]);
            let mut units = times.map(|at| Unit { silent_since: at, ..Unit::default() }).collect();
            drop_outlived(&mut units, minute(100), Duration::from_secs(600));
            units.len()
        };
        assert_eq!(remaining(&[10, 30, 50, 70], 3), 3, "each was replaced in turn");
        assert_eq!(remaining(&[95], 2), 3, "it is too recent");
        assert_eq!(remaining(&[10, 11], 1), 3, "this side of a partition is the minority");
        assert_eq!(remaining(&[10, 11, 12], 2), 5);
        assert_eq!(remaining(&[10, 50], 1), 2, "one of two hosts is no majority");
    }
}
