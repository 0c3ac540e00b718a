//! Accounts for every listed address, so that no member can be hidden from this node.
//!
//! Suppose that A is partitioned while a rollout replaces B and C with D and E. To A, B and C are
//! dead and no longer listed, exactly as if their hosts were lost. But D leads by now. The only
//! difference is that the registry lists D and E, and that A cannot reach them.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use crate::engine::Reached;
use crate::engine::context::Context;
use crate::engine::effects::Effect;
use crate::engine::link::outbox::Target;
use crate::model::{Claim, Endpoint, LifeId, Listing, MemberStatus};
use crate::time::Time;

/// The interval between two probes of an endpoint. A reachable endpoint answers sooner.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);

/// How long a refused connection shows that no member runs there. It spans one lost probe.
const REFUSAL_TIME: Duration = PROBE_INTERVAL.saturating_mul(3);

/// Maximum number of probes at once. Each takes a file descriptor.
const PROBES_MAX: usize = 32;

/// A listed endpoint without a live member.
#[derive(Debug)]
struct Gap {
    /// From when a member may be hidden there. It is in the future after a departure, or after a
    /// refused connection, as from a pod that is still pulling its image.
    doubtful_from: Time,
    /// All members that were known there have left. Caches list such an address for another TTL,
    /// after which a new member may have it.
    is_vacated: bool,
    probe_at: Time,
}

#[derive(Debug, Default)]
pub(super) struct Coverage {
    /// The answer whose addresses count.
    listing: Listing,
    gaps: BTreeMap<Endpoint, Gap>,
    /// Until when a hidden member may have led.
    hidden_until: Time,
}

/// The listed endpoints that have a live member.
pub(super) fn occupied(cx: &Context, listing: &Listing) -> BTreeSet<Endpoint> {
    let alive = cx.members.iter().filter(|(life, member)| {
        member.claim.status == MemberStatus::Alive && cx.members.role_of(*life).is_listed()
    });
    alive.flat_map(|(_, member)| listing.covering(member.claim.address)).copied().collect()
}

fn claims_at<'a>(cx: &'a Context, endpoint: &'a Endpoint) -> impl Iterator<Item = &'a Claim> {
    let all = cx.members.others().map(|(_, it)| &*it.claim).chain(cx.members.departed.claims());
    all.filter(|claim| endpoint.covers(claim.address))
}

/// When the last member at an endpoint left. `None` if a member there may still run.
fn vacated_at(cx: &Context, endpoint: &Endpoint) -> Option<Time> {
    let last = claims_at(cx, endpoint).max_by_key(|claim| claim.since)?;
    let may_run = |claim: &Claim| claim.status.is_present() || claim.is_cut_off();
    (last.status == MemberStatus::Left && !claims_at(cx, endpoint).any(may_run))
        .then_some(last.since)
}

impl Coverage {
    /// Starts over, without the addresses of earlier answers.
    pub(super) fn new(now: Time) -> Coverage {
        Coverage { hidden_until: now, ..Coverage::default() }
    }

    pub(super) fn on_answer(&mut self, now: Time, listing: &Listing, lag: Duration) {
        let mut dropped = self.gaps.iter().filter(|(at, _)| !listing.endpoints.contains(at));
        if dropped.any(|(_, gap)| gap.doubtful_from <= now && !gap.is_vacated) {
            // A member that runs there needs this long to notice that it was dropped.
            self.hidden_until = self.hidden_until.max(now + lag);
        }
        self.listing.clone_from(listing);
    }

    /// Follows the member table, also while lookups fail.
    pub(super) fn refresh(&mut self, cx: &Context, lag: Duration) {
        let now = cx.now;
        if self.has_silence(now) {
            self.hidden_until = self.hidden_until.max(now);
        }
        let occupied = occupied(cx, &self.listing);
        // A dual-stack member is listed twice, and advertises only one of its addresses.
        let versions: BTreeSet<bool> =
            cx.members.iter().map(|(_, member)| member.claim.address.is_ipv4()).collect();
        let mut former = std::mem::take(&mut self.gaps);
        let empty = self.listing.endpoints.difference(&occupied);
        for endpoint in empty.filter(|it| versions.contains(&it.address.is_ipv4())) {
            let new = Gap { doubtful_from: now, is_vacated: false, probe_at: now };
            let mut gap = former.remove(endpoint).unwrap_or(new);
            if let Some(at) = vacated_at(cx, endpoint).filter(|at| now < *at + lag) {
                gap.doubtful_from = gap.doubtful_from.max(at + lag);
                gap.is_vacated = true;
            }
            // No cache lists an address for this long after it was vacated, so it may be reused.
            gap.is_vacated &= now.since(gap.doubtful_from) < lag;
            self.gaps.insert(*endpoint, gap);
        }
    }

    /// The listed endpoints at which a member may run that this node cannot reach.
    pub(super) fn hidden(&self, now: Time) -> impl Iterator<Item = &Endpoint> {
        self.gaps.iter().filter(move |(_, gap)| gap.doubtful_from <= now).map(|(at, _)| at)
    }

    /// Whether such an endpoint has had the time to answer a probe.
    pub(super) fn has_silence(&self, now: Time) -> bool {
        self.hidden(now.back(PROBE_INTERVAL)).next().is_some()
    }

    /// For how long no member can have been hidden.
    pub(super) fn accounted_for(&self, now: Time) -> Option<Duration> {
        let is_clear = self.hidden(now).next().is_none() && self.hidden_until <= now;
        is_clear.then(|| now.since(self.hidden_until))
    }

    /// The time until members at dropped addresses must have noticed that.
    pub(super) fn wait_left(&self, now: Time) -> Duration {
        self.hidden_until.since(now)
    }

    /// Looks for members at the endpoints that have none.
    pub(super) fn probe(&mut self, cx: &mut Context) {
        let mut due: Vec<_> = self.gaps.iter_mut().filter(|(_, g)| g.probe_at <= cx.now).collect();
        due.sort_by_key(|(_, gap)| gap.probe_at);
        if due.iter().any(|(_, gap)| gap.doubtful_from <= cx.now) {
            // The seeds include the registry, so retrying them joins such a member.
            cx.effects.push(Effect::VoterTerminated);
        }
        for (endpoint, gap) in due.into_iter().take(PROBES_MAX) {
            gap.probe_at = cx.now + PROBE_INTERVAL;
            if cx.settings.tcp_probes {
                let anybody = Target { address: endpoint.address, nonce: LifeId::NONE };
                cx.connect(anybody, cx.settings.probe_timeout);
            }
        }
    }

    pub(super) fn on_connected(
        &mut self,
        cx: &mut Context,
        to: SocketAddr,
        reached: Reached,
        lag: Duration,
    ) {
        for (_, gap) in self.gaps.iter_mut().filter(|(endpoint, _)| endpoint.address == to) {
            match reached {
                Reached::Refused if cx.settings.tcp_probes => {
                    let time = if gap.is_vacated { lag } else { REFUSAL_TIME };
                    gap.doubtful_from = gap.doubtful_from.max(cx.now + time);
                }
                // A new member may have the address, and know of no seed but itself.
                Reached::Accepted if gap.is_vacated => cx.effects.push(Effect::VoterTerminated),
                _ if gap.is_vacated || gap.doubtful_from == Time::NEVER => {}
                _ => gap.doubtful_from = gap.doubtful_from.min(cx.now),
            }
        }
    }

    /// Accounts for the gaps that an operator names, by address or by the ID of their last member.
    /// That lasts until the address is dropped, or has a live member again.
    pub(super) fn on_retired(&mut self, cx: &Context, names: &[String]) {
        for (endpoint, gap) in &mut self.gaps {
            let had_member =
                |name: &str| claims_at(cx, endpoint).any(|it| it.life.id.as_str() == name);
            let is_named = |name: &String| {
                endpoint.is_named(name) || had_member(name) && vacated_at(cx, endpoint).is_some()
            };
            if names.iter().any(is_named) {
                gap.doubtful_from = Time::NEVER;
            }
        }
    }
}
