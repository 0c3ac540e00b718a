//! Relays: members that probe for this node. Also notes members that it reaches only through them,
//! and members that refute again and again.
//!
//! A firewall or a broken route may separate two members that are both alive. Each probe between
//! them would lead to a suspicion, and each suspicion to a refutation, at all members. So the relay
//! that has reached a member is used again. After each refutation more relays are used, until one
//! reaches it. After several, only the predecessor on the ring accuses the member.

use std::time::Duration;

use crate::collections::recent::RecentKeys;
use crate::engine::context::Context;
use crate::engine::members::member::Member;
use crate::model::{LifeId, MemberStatus};
use crate::time::Time;
use crate::wire::frame::{Frame, PingReq};

/// Share of the remaining time that relays have for their probe. The rest covers the way to the
/// relay and back.
const RELAY_SHARE: f64 = 0.6;

/// Time without a sign of separation after which a member is treated like all others. It is long,
/// because a broken route often lasts, and forgetting it costs a false suspicion.
const KEPT: Duration = Duration::from_secs(600);

/// Interval at which a member is probed that only a relay has reached. A few probe intervals, so
/// that a lasting cut costs less than the regular probes.
const RETRY_INTERVAL: Duration = Duration::from_secs(3);

/// Maximum number of such members. Each note scans them, and a node that is cut off from more needs
/// a repair of its network.
const MEMBERS_MAX: usize = 256;

/// Number of refutations after which only the predecessor on the ring accuses a member. A single
/// one may follow from lost packets.
const REFUTATIONS_MAX: u32 = 2;

/// Time after a refutation in which votes on the refuted suspicion may still arrive: several probes
/// of a slow voter. A later vote is news, such as that of a newcomer that cannot reach the member.
const LATE_VOTE_MAX: Duration = Duration::from_secs(10);

/// Maximum number of relays for one probe. More of them find a rare working path sooner, and each
/// costs up to four packets.
const RELAYS_MAX: usize = 32;

/// A member that direct probes may not reach.
#[derive(Clone, Copy, Debug, Default)]
struct Separated {
    /// The relay that has reached it, while this node has not.
    relay: Option<LifeId>,
    /// Number of suspicions that it has refuted.
    refutations: u32,
    /// When it has refuted the last one.
    refuted: Option<Time>,
}

/// Members that direct probes may not reach.
#[derive(Debug)]
pub(super) struct Indirect(RecentKeys<LifeId, Separated>);

impl Indirect {
    /// No such member is known.
    pub(super) fn new() -> Indirect {
        Indirect(RecentKeys::new(KEPT, MEMBERS_MAX))
    }

    /// Notes that a member has refuted a suspicion.
    pub(super) fn on_refuted(&mut self, now: Time, life: LifeId) {
        let known = self.0.note(now, life);
        (known.refutations, known.refuted) = (known.refutations + 1, Some(now));
    }

    /// Notes that a relay has reached a member, and this node has not. Returns whether that is new.
    pub(super) fn on_relayed(&mut self, now: Time, life: LifeId, relay: LifeId) -> bool {
        self.0.note(now, life).relay.replace(relay).is_none()
    }

    /// Notes that a member has answered this node.
    pub(super) fn on_answered(&mut self, life: LifeId) {
        self.0.remove(life);
    }

    /// Whether only a relay has reached a member.
    pub(super) fn is_relayed(&self, life: LifeId) -> bool {
        self.0.get(life).is_some_and(|known| known.relay.is_some())
    }

    /// Number of members that only relays have reached.
    pub(super) fn relayed(&self) -> usize {
        self.all_relayed().count()
    }

    /// The members that only relays have reached.
    pub(super) fn all_relayed(&self) -> impl Iterator<Item = LifeId> {
        self.0.iter().filter(|(_, _, known)| known.relay.is_some()).map(|(life, ..)| life)
    }

    /// The one of them whose direct probe is longest overdue, with its relay. It counts as probed.
    pub(super) fn next_doubted(
        &mut self,
        now: Time,
        is_present: impl Fn(LifeId) -> bool,
    ) -> Option<(LifeId, LifeId)> {
        let relayed =
            self.0.iter().filter_map(|(life, last, known)| Some((last, life, known.relay?)));
        let due =
            relayed.filter(|(last, life, _)| *last + RETRY_INTERVAL <= now && is_present(*life));
        let (_, life, relay) = due.min()?;
        self.0.note(now, life).relay = Some(relay);
        Some((life, relay))
    }

    /// Whether a member has just refuted a suspicion, and has not answered this node since.
    pub(super) fn has_refuted(&self, now: Time, life: LifeId) -> bool {
        self.0.get(life).and_then(|known| known.refuted).is_some_and(|at| now < at + LATE_VOTE_MAX)
    }

    /// Whether only the predecessor on the ring accuses a member.
    pub(super) fn is_contested(&self, life: LifeId) -> bool {
        self.0.get(life).is_some_and(|known| known.refutations >= REFUTATIONS_MAX)
    }

    /// The relay that has reached a member before, and the number of relays to use. `usual`: that
    /// number for other members.
    pub(super) fn relays(&self, life: LifeId, usual: usize) -> (Option<LifeId>, usize) {
        let Some(known) = self.0.get(life) else { return (None, usual) };
        let more = usual << known.refutations.min(RELAYS_MAX.ilog2());
        (known.relay, more.min(RELAYS_MAX).max(usual))
    }
}

/// Sends `PING_REQ` to `n` members, and returns them: `known`, a member that has sent a packet
/// lately, and random members.
pub(super) fn request_relayed_probes(
    cx: &mut Context,
    (seq, target): (u32, LifeId),
    ends_at: Time,
    (known, n): (Option<LifeId>, usize),
) -> Vec<LifeId> {
    let within = ends_at.since(cx.now).mul_f64(RELAY_SHARE).as_millis();
    let within_ms = u16::try_from(within).unwrap_or(u16::MAX);
    let routes = &cx.outbox.routes;
    let is_fit =
        |m: &Member| m.claim.status == MemberStatus::Alive && routes.reaches(m.claim.address);
    let known = known.filter(|relay| cx.members.get(*relay).is_some_and(is_fit));
    let mut found: Vec<LifeId> = known.into_iter().collect();
    let is_other = |m: &Member| m.claim.nonce != target && is_fit(m);
    found.extend(cx.members.pick_heard(&mut cx.rng, cx.now, is_other));
    found.extend(cx.members.pick_peers(&mut cx.rng, n + 1, is_fit));
    let mut relays = Vec::new();
    for life in found {
        if relays.len() < n && life != target && !relays.contains(&life) {
            relays.push(life);
        }
    }
    for relay in &relays {
        if let Some(to) = cx.members.target(*relay) {
            cx.send(to, &Frame::PingReq(PingReq { seq, target, within_ms }));
        }
    }
    cx.counters.probes_indirect += relays.len() as u64;
    relays
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: Time = Time::from_micros(1 << 50);
    const LIFE: LifeId = LifeId(7);

    #[test]
    fn refutations_bring_more_relays_until_an_answer() {
        let mut indirect = Indirect::new();
        let mut relays = Vec::new();
        for _ in 0..6 {
            relays.push(indirect.relays(LIFE, 3));
            indirect.on_refuted(START, LIFE);
        }
        assert_eq!(relays.iter().map(|(_, n)| *n).collect::<Vec<_>>(), [3, 6, 12, 24, 32, 32]);
        assert_eq!(indirect.relays(LIFE, 0).1, 0, "the settings allow none");
        assert!(indirect.is_contested(LIFE) && !indirect.is_contested(LifeId(8)));
        assert!(indirect.on_relayed(START, LIFE, LifeId(9)));
        assert!(!indirect.on_relayed(START, LIFE, LifeId(9)));
        assert_eq!((indirect.relays(LIFE, 3).0, indirect.relayed()), (Some(LifeId(9)), 1));
        assert!(indirect.is_relayed(LIFE) && !indirect.is_relayed(LifeId(9)));
        indirect.on_answered(LIFE);
        assert_eq!((indirect.relays(LIFE, 3), indirect.relayed()), ((None, 3), 0));
    }

    #[test]
    fn separated_members_are_forgotten_and_bounded() {
        let mut indirect = Indirect::new();
        (0..1000).for_each(|life| indirect.on_refuted(START, LifeId(life)));
        assert_eq!(indirect.0.iter().count(), MEMBERS_MAX);
        indirect.on_refuted(START + KEPT, LIFE);
        assert_eq!(indirect.0.iter().count(), 1);
    }
}
