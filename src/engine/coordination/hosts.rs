//! Finds out whether a member may run on the hosts that elections and majorities depend on. The
//! results are in `cx.members.hosts`.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use crate::engine::Reached;
use crate::engine::context::Context;
use crate::engine::effects::Effect;
use crate::engine::link::outbox::Target;
use crate::engine::members::hosts::{Access, EVIDENCE_TTL, Host, Hosts, Watch};
use crate::model::{Claim, LifeId, MemberStatus};
use crate::time::Time;

/// Minimum interval between two probes of a host. Housekeeping, which starts them, runs less often.
const PROBE_INTERVAL: Duration = Duration::from_millis(500);

/// Maximum number of probes at once. Each takes a file descriptor.
const PROBES_MAX: usize = 32;

fn claims(cx: &Context) -> impl Iterator<Item = &Claim> {
    cx.members.others().map(|(_, member)| &*member.claim).chain(cx.members.departed.claims())
}

fn claims_on<'a>(cx: &'a Context, host: &'a Host) -> impl Iterator<Item = &'a Claim> {
    claims(cx).filter(|claim| Host::Ip(claim.address.ip()) == *host)
}

/// Whether a host has silent members, and all of them are banned.
fn is_banned(cx: &Context, host: &Host) -> bool {
    let mut silent = claims_on(cx, host).filter(|claim| !claim.has_exited()).peekable();
    !cx.members.banned.is_empty()
        && silent.peek().is_some()
        && silent.all(|claim| cx.members.banned.contains(claim.life.id.as_str()))
}

/// Whether the last member of a host that is no longer live has exited, instead of falling silent.
fn has_exited(cx: &Context, host: &Host) -> bool {
    claims_on(cx, host).max_by_key(|claim| claim.since).is_some_and(Claim::has_exited)
}

impl Hosts {
    /// Follows the lists and the member table, and probes the hosts that have no live member.
    /// Returns whether a host was found or lost.
    pub(crate) fn review(
        &mut self,
        cx: &mut Context,
        seeds: BTreeMap<Host, Access>,
        others: BTreeSet<SocketAddr>,
    ) -> bool {
        let alive = cx.members.others().filter(|(_, it)| it.claim.status == MemberStatus::Alive);
        self.live = alive.map(|(_, member)| member.claim.address.ip()).collect();
        self.live.insert(cx.members.local().claim.address.ip());
        self.retired.retain(|ip| !self.live.contains(ip));
        let mut has_changed = !self.seeds.iter().eq(seeds.keys());
        self.seeds = seeds.keys().cloned().collect();

        let mut wanted = seeds;
        for address in others {
            wanted.entry(Host::Ip(address.ip())).or_insert(Access::Probe(address));
        }
        let mut former = std::mem::take(&mut self.watches);
        for (host, access) in wanted {
            let is_in = |set: &BTreeSet<IpAddr>| matches!(host, Host::Ip(ip) if set.contains(&ip));
            let is_live = matches!(access, Access::Reached) || is_in(&self.live);
            let mut watch = former.remove(&host).unwrap_or_else(|| Watch::new(cx.now, is_live));
            watch.access = access;
            if !watch.is_live {
                watch.live_since = cx.now;
            }
            if std::mem::replace(&mut watch.is_live, is_live) && !is_live {
                watch.vacant_until = cx.now + EVIDENCE_TTL * u32::from(has_exited(cx, &host));
            }
            watch.is_retired = is_in(&self.retired) || !is_live && is_banned(cx, &host);
            has_changed |= watch.settle(cx);
            self.watches.insert(host, watch);
        }
        debug_assert!(self.retired.is_disjoint(&self.live), "a live host is not retired");
        debug_assert!(
            self.seeds.iter().all(|seed| self.watches.contains_key(seed)),
            "each seed host is watched"
        );
        self.probe(cx);
        has_changed
    }

    fn probe(&mut self, cx: &mut Context) {
        let is_due = |watch: &&mut Watch| !watch.is_live && watch.probe_at <= cx.now;
        let mut due: Vec<_> = self.watches.values_mut().filter(is_due).collect();
        due.sort_by_key(|watch| watch.probe_at);
        for watch in due.into_iter().take(PROBES_MAX) {
            watch.probe_at = cx.now + PROBE_INTERVAL;
            if let (Access::Probe(address), true) = (watch.access, cx.settings.tcp_probes) {
                cx.connect(Target { address, nonce: LifeId::NONE }, cx.settings.probe_timeout);
            }
        }
    }

    /// Handles the result of a TCP probe. Returns whether a host was found or lost.
    pub(crate) fn on_connected(
        &mut self,
        cx: &mut Context,
        to: SocketAddr,
        reached: Reached,
    ) -> bool {
        let is_probed = |watch: &&mut Watch| matches!(watch.access, Access::Probe(at) if at == to);
        let Some(watch) = self.watches.get_mut(&Host::Ip(to.ip())).filter(is_probed) else {
            return false;
        };
        match reached {
            Reached::Refused | Reached::Other => watch.vacant_until = cx.now + EVIDENCE_TTL,
            Reached::Silent | Reached::Proxy => watch.vacant_until = cx.now,
            // Another application may still reject the greeting.
            Reached::Accepted => return false,
        }
        let has_changed = watch.settle(cx);
        watch.is_new = false;
        has_changed
    }

    /// Starts to watch the other hosts anew, if a pause has outlasted the evidence about them.
    pub(crate) fn on_pause(&mut self, now: Time, pause: Duration, own: IpAddr) {
        for (host, watch) in &mut self.watches {
            if pause >= EVIDENCE_TTL && !watch.is_hidden && *host != Host::Ip(own) {
                (watch.since, watch.live_since) = (now, now);
            }
        }
    }

    /// Retires the hosts that an operator names, by address or by the ID of their last member.
    /// Returns whether there were any names.
    pub(crate) fn on_retired(&mut self, cx: &Context, names: &[String]) -> bool {
        let may_run = |ip| claims(cx).any(|it| it.address.ip() == ip && !it.has_exited());
        for name in names {
            let by_id = || {
                let named = claims(cx).find(|claim| claim.life.id.as_str() == name);
                named.map(|claim| claim.address.ip()).filter(|ip| !may_run(*ip))
            };
            self.retired.extend(name.parse().ok().or_else(by_id));
        }
        !names.is_empty()
    }
}

impl Watch {
    fn new(now: Time, is_live: bool) -> Watch {
        Watch {
            access: Access::None,
            is_live,
            live_since: now,
            vacant_until: now,
            is_retired: false,
            has_timed_out: false,
            is_hidden: !is_live,
            since: if is_live { Time::default() } else { now },
            is_new: !is_live,
            probe_at: now,
        }
    }

    /// Updates `is_hidden`, and returns whether it has changed.
    fn settle(&mut self, cx: &mut Context) -> bool {
        let timeout = cx.settings.voter_timeout;
        self.has_timed_out |=
            self.is_hidden && !timeout.is_zero() && self.since + timeout <= cx.now;
        self.has_timed_out &= !self.is_live;
        let is_vacant = self.is_retired || self.has_timed_out || cx.now < self.vacant_until;
        let is_hidden = !self.is_live && !is_vacant;
        if std::mem::replace(&mut self.is_hidden, is_hidden) == is_hidden {
            return false;
        }
        // The first probe adds no delay, so that a first election takes one lease.
        if !std::mem::take(&mut self.is_new) || self.is_live {
            self.since = cx.now;
            if !self.is_live {
                // A member may run at another port of the host, or a name may list another host.
                cx.effects.push(Effect::VoterTerminated);
            }
        }
        true
    }
}
