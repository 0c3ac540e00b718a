//! Which peers make a node synced: its *witnesses*.
//!
//! Newcomers that have met only each other are equal too, and lack the state of the cluster. No
//! packet says whether its sender is synced, so a node judges by the age of a peer, and by what its
//! own seeds may still bring.

use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::time::Duration;

use crate::engine::Nearby;
use crate::engine::context::Context;
use crate::engine::discovery::joining::join::Joining;
use crate::engine::members::member::{ESTABLISHED_AFTER, Member};
use crate::engine::sync::Sync;
use crate::engine::timers::Timer;
use crate::model::{LifeId, MemberStatus};
use crate::time::Time;

/// Members that start within this time are newcomers together. A join takes less, so an older
/// member has had the time to get the state.
const TOGETHER: Duration = Duration::from_secs(1);

/// Interval at which a node looks for a witness, after it was equal to another peer. It is that of
/// a newcomer's comparisons, because the host waits for both.
const INTERVAL: Duration = Duration::from_millis(50);

/// The search of a node that is not synced.
#[derive(Debug)]
pub(crate) struct Witnesses {
    started: Time,
    /// The range of ports that the workers of this host share.
    ports: Option<RangeInclusive<u16>>,
    /// The addresses of the state file.
    remembered: Vec<SocketAddr>,
    /// The last comparison with a witness that this search has requested.
    requested: Option<Time>,
}

impl Witnesses {
    /// For a node that starts now.
    pub(crate) fn new(now: Time, nearby: &Nearby) -> Witnesses {
        let (ports, remembered) = (nearby.ports.clone(), nearby.addresses.clone());
        Witnesses { started: now, ports, remembered, requested: None }
    }

    /// Handles equality with a peer: this node is synced, or looks for a witness.
    pub(crate) fn on_equal(&mut self, cx: &mut Context, joining: &mut Joining, peer: LifeId) {
        let since = self.latest_start(cx, joining);
        let is_witness =
            cx.members.get(peer).is_some_and(|m| self.is_witness(cx, joining, m, since));
        joining.seeds.turns.has_compared = !is_witness;
        if is_witness && !cx.store.may_lack_shared(cx.now) {
            cx.store.set_synced();
            cx.timers.stop(Timer::Witness);
        } else {
            let next = self.requested.map_or(cx.now, |at| cx.now.max(at + INTERVAL));
            cx.timers.hasten(Timer::Witness, next);
        }
    }

    /// Compares with a witness, if there is one by now.
    pub(crate) fn on_timeout(&mut self, cx: &mut Context, joining: &Joining, sync: &mut Sync) {
        if cx.store.is_synced() || !cx.is_staying() {
            return;
        }
        let since = self.latest_start(cx, joining);
        let others = cx.members.others().filter(|(_, m)| m.is_responsive());
        let fit = others.filter(|(_, m)| self.is_witness(cx, joining, m, since));
        // Each node has another order, so that newcomers do not all turn to one member.
        if let Some(peer) = fit.map(|(life, _)| life).min_by_key(|life| life.0 ^ cx.me().0) {
            self.requested = Some(cx.now);
            sync.request(cx, peer);
            sync.bootstrap_later(cx);
        } else if cx.now.since(self.started) < cx.settings.bootstrap_timeout.max(ESTABLISHED_AFTER)
        {
            // After that time probes are enough: each finds the equality again.
            cx.timers.set(Timer::Witness, cx.now + INTERVAL);
        }
    }

    /// The time by which a witness has started.
    fn latest_start(&self, cx: &Context, joining: &Joining) -> Time {
        let established = cx.now.back(ESTABLISHED_AFTER);
        // With a state file the seeds may be gone for good, and all former members are tried at
        // once.
        if self.remembered.is_empty() && joining.may_find_more(cx) {
            return established;
        }
        // Two newcomers may both know an older member, and both lack its entries. It counts even
        // if it misses answers, because many newcomers keep it busy.
        let others = cx.members.others().map(|(_, m)| m);
        let fit = others.filter(|m| {
            m.claim.status == MemberStatus::Alive && !self.is_mere_worker(cx, joining, m)
        });
        let first = fit.map(|m| m.claim.since).min();
        first.map_or(Time::NEVER, |first| established.max(first + TOGETHER))
    }

    fn is_witness(&self, cx: &Context, joining: &Joining, member: &Member, since: Time) -> bool {
        member.claim.since <= since && !self.is_mere_worker(cx, joining, member)
    }

    /// Whether only the range of ports leads to a member, and this node still waits for seeds on
    /// other hosts.
    fn is_mere_worker(&self, cx: &Context, joining: &Joining, member: &Member) -> bool {
        let (at, own) = (member.claim.address, cx.members.local().claim.address.ip());
        let timeout = cx.settings.bootstrap_timeout;
        self.ports.as_ref().is_some_and(|ports| at.ip() == own && ports.contains(&at.port()))
            && (timeout.is_zero() || cx.now.since(self.started) < timeout)
            && !self.remembered.contains(&at)
            && !joining.seeds.lead_to(member.claim.target())
            && joining.seeds.may_lead_beyond(own)
    }
}
