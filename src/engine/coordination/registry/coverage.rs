//! Checks that no listed member is hidden from this node.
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
use crate::model::{Endpoint, LifeId, Listing, MemberStatus};
use crate::time::Time;

/// The interval between two probes of an endpoint. A reachable endpoint answers sooner.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);

/// How long a refused connection shows that no member runs there. It spans one lost probe.
const REFUSAL_TIME: Duration = PROBE_INTERVAL.saturating_mul(3);

/// Maximum number of probes after one lookup. Each takes a file descriptor.
const PROBES_MAX: usize = 32;

/// A listed endpoint without a live member.
#[derive(Debug)]
struct Gap {
    /// From when a member may be hidden there. It is in the future after a refused connection, as
    /// from a pod that is still pulling its image.
    doubtful_from: Time,
    probe_at: Time,
}

#[derive(Debug, Default)]
pub(super) struct Coverage {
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

impl Coverage {
    pub(super) fn on_answer(&mut self, cx: &mut Context, listing: &Listing, lag: Duration) {
        let now = cx.now;
        for (endpoint, gap) in &self.gaps {
            if gap.doubtful_from <= now && !listing.endpoints.contains(endpoint) {
                // A member that runs there needs this long to notice that it was dropped.
                self.hidden_until = self.hidden_until.max(now + lag);
            } else if gap.doubtful_from + PROBE_INTERVAL <= now {
                self.hidden_until = self.hidden_until.max(now);
            }
        }
        let occupied = occupied(cx, listing);
        // A dual-stack member is listed twice, and advertises only one of its addresses.
        let versions: BTreeSet<bool> =
            cx.members.iter().map(|(_, member)| member.claim.address.is_ipv4()).collect();
        let mut former = std::mem::take(&mut self.gaps);
        for endpoint in listing.endpoints.difference(&occupied) {
            if versions.contains(&endpoint.address.is_ipv4()) {
                let new = Gap { doubtful_from: now, probe_at: now };
                self.gaps.insert(*endpoint, former.remove(endpoint).unwrap_or(new));
            }
        }
        let has_hidden = self.hidden(now).next().is_some();
        let until = &mut cx.members.registry.incomplete_until;
        let ended = until.map(|until| until.min(now).max(self.hidden_until));
        *until = if has_hidden { Some(Time::NEVER) } else { ended };
    }

    /// The listed endpoints at which a member may run that this node cannot reach.
    pub(super) fn hidden(&self, now: Time) -> impl Iterator<Item = &Endpoint> {
        self.gaps.iter().filter(move |(_, gap)| gap.doubtful_from <= now).map(|(at, _)| at)
    }

    /// For how long no member has been hidden.
    pub(super) fn complete_for(&self, now: Time) -> Option<Duration> {
        self.hidden(now).next().is_none().then(|| now.since(self.hidden_until))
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

    pub(super) fn on_connected(&mut self, cx: &Context, to: SocketAddr, reached: Reached) {
        for (_, gap) in self.gaps.iter_mut().filter(|(endpoint, _)| endpoint.address == to) {
            gap.doubtful_from = match reached {
                Reached::Refused if cx.settings.tcp_probes => cx.now + REFUSAL_TIME,
                _ => gap.doubtful_from.min(cx.now),
            };
        }
    }
}
