//! Probes: check whether members answer. SWIM's failure detector (Das, Gupta and Motivala, 2002)
//! with Lifeguard's local health (Dadgar, Phillips and Currey, 2018). The cost per member does not
//! depend on the number of members.
//!
//! 1. Each interval a member probes its next live successor on the hash ring, so that every member
//!    is probed each interval. Now and then it probes one more in random order.
//! 2. If the target does not answer directly, other members probe it too, and a TCP connection is
//!    tried. The connection is refused, silent, or accepted by a process that does not answer.
//! 3. [`super`] decides what follows from a failed probe.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use rand::RngExt;

use crate::collections::hash::HashMap;
use crate::engine::Reached;
use crate::engine::context::Context;
use crate::engine::detector::evidence::inquire;
use crate::engine::detector::indirect::{Indirect, request_relayed_probes};
use crate::engine::detector::pings::Pings;
use crate::engine::detector::reason::ProbeReason;
use crate::engine::detector::turns::Turns;
use crate::engine::effects::Effect;
use crate::engine::link::outbox::Target;
use crate::engine::members::member::Member;
use crate::engine::membership::newcomer;
use crate::engine::pace::timeouts::Wait;
use crate::engine::timers::Timer;
use crate::model::{Cause, LifeId, MemberStatus};
use crate::time::Time;
use crate::wire::frame::{Frame, Ping};

/// Maximum share of the direct stage in `probe_timeout`. The rest leaves room for the connection
/// and for one interval of repeats.
const DIRECT_SHARE_MAX: f64 = 0.8;

/// Interval of direct repeats during the indirect stage, as a share of `probe_timeout`. A few of
/// them fit, so that random loss rarely fails a probe.
const REPEAT_SHARE: f64 = 0.2;

/// Share of the remaining time for the connection, so that it times out before the probe.
const CONNECT_SHARE: f64 = 0.95;

/// Maximum time that a relay waits for the target, even if the request states more. It is ten times
/// the default `probe_timeout`, and keeps a broken member from holding the places for long.
const RELAY_TIMEOUT_MAX: Duration = Duration::from_secs(5);

/// Maximum number of open probes. It is far above a sweep, and low enough to scan them.
const PROBES_MAX: usize = 512;

/// Relays may use only half of them, so that this node's own probes always have room.
const RELAYED_MAX: usize = PROBES_MAX / 2;

/// A member needs the record of an unknown prober, and a proof of the address in it.
const INTRODUCTIONS_MAX: u8 = 2;

/// Number of members drawn at once for the random order. It bounds the memory in a large cluster,
/// and covers all members of a smaller one.
const ORDER_LEN: usize = 1024;

/// Maximum number of successors to search for one that is not suspect. It bounds the work of a turn
/// when a large side of a partition is suspect.
const SUCCESSORS_MAX: usize = 1024;

/// Maximum number of open probes in a sweep. Each needs a descriptor for its connection, and many
/// processes may have only 1,024.
const SWEEP_MAX: usize = 64;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Direct,
    Indirect,
}

/// An open probe.
#[derive(Debug)]
pub(super) struct Probe {
    /// The probed member.
    pub target: LifeId,
    /// Why it is probed.
    pub reason: ProbeReason,
    /// Time of sending.
    pub sent: Time,
    /// Head of the change log and digest when it was sent. Half for a successor in another zone.
    pub position: u64,
    pub digest: u64,
    /// It was sent more than once, so its answer does not show the round-trip time (Karn and
    /// Partridge, 1987).
    pub is_repeated: bool,
    /// Number of times that the target has requested this node's record or a proof of its address,
    /// and the probe was repeated behind that. Limited, because a member that rejects the record
    /// requests it each time.
    introductions: u8,
    stage: Stage,
    due: Time,
    ends_at: Time,
    connection: Option<Reached>,
    relays: Vec<LifeId>,
    nacks: usize,
}

impl Probe {
    /// Whether its answer shows the round-trip time. A member that others have missed may be
    /// stopped, and then answers several late probes at once.
    pub(super) fn shows_rtt(&self) -> bool {
        use ProbeReason::*;
        !self.is_repeated
            && !matches!(self.reason, Vote { .. } | Relay { .. } | Overdue | Verify(_))
    }

    /// What the TCP connection has shown.
    pub(super) fn cause(&self) -> Cause {
        match self.connection {
            Some(Reached::Refused) => Cause::Refused,
            Some(Reached::Other) => Cause::Replaced,
            Some(Reached::Accepted) => Cause::Stalled,
            Some(Reached::Proxy) => Cause::None,
            Some(Reached::Silent) | None => Cause::Silent,
        }
    }

    /// Whether the connection has timed out, or the host has sent no echo in its place. A node that
    /// reads late has no result at all.
    pub(super) fn is_host_silent(&self) -> bool {
        matches!(self.connection, Some(Reached::Silent | Reached::Proxy))
    }

    /// Reports the target to higher modules, which may start a sweep. A sweep reports nothing, so
    /// that it cannot start the next sweep.
    pub(super) fn report_unreachable(&self, cx: &mut Context) {
        if !matches!(self.reason, ProbeReason::Sweep | ProbeReason::Path(_)) {
            cx.effects.push(Effect::Unreachable(self.target));
        }
    }

    /// Number of relays that have not even sent a `NACK`.
    pub(super) fn silent_relays(&self) -> usize {
        self.relays.len().saturating_sub(self.nacks)
    }
}

/// Open probes and the random order.
#[derive(Debug)]
pub(super) struct Probes {
    order: Vec<LifeId>,
    open: HashMap<u32, Probe>,
    due: BTreeSet<(Time, u32)>,
    pub pings: Pings,
    /// When the regular probes start.
    pub turns: Turns,
    /// Members that direct probes may not reach.
    pub indirect: Indirect,
}

impl Probes {
    /// No probe yet.
    pub(super) fn new(cx: &mut Context) -> Probes {
        let probes = Probes {
            turns: Turns::new(cx),
            order: Vec::new(),
            open: HashMap::default(),
            due: BTreeSet::new(),
            pings: Pings::new(cx.rng.random()),
            indirect: Indirect::new(),
        };
        probes.schedule(cx);
        probes
    }

    /// When the next probe starts, or an open one is due.
    pub(super) fn next_timeout(&self) -> Time {
        self.due.first().map_or(Time::NEVER, |(at, _)| *at).min(self.turns.next())
    }

    /// Sets the timer.
    pub(super) fn schedule(&self, cx: &mut Context) {
        debug_assert_eq!(self.due.len(), self.open.len(), "each open probe has one timeout");
        cx.timers.set(Timer::Probe, self.next_timeout());
    }

    /// Closes all probes, and starts no regular one any more.
    pub(super) fn stop(&mut self, cx: &mut Context) {
        self.turns = Turns::NONE;
        self.close_all(cx);
    }

    /// Closes all probes. After a pause or a change of this node's address, missing answers prove
    /// nothing about other members.
    pub(super) fn close_all(&mut self, cx: &mut Context) {
        self.pings.clear();
        self.open.clear();
        self.due.clear();
        self.schedule(cx);
    }

    fn close(&mut self, seq: u32) -> Option<Probe> {
        let probe = self.open.remove(&seq)?;
        self.due.remove(&(probe.due, seq));
        Some(probe)
    }

    fn postpone(&mut self, seq: u32, due: Time) {
        if let Some(probe) = self.open.get_mut(&seq) {
            self.due.remove(&(probe.due, seq));
            probe.due = due;
            self.due.insert((due, seq));
        }
    }

    /// Whether a probe of this member is open whose reason satisfies `is`.
    pub(super) fn any(&self, target: LifeId, is: impl Fn(&ProbeReason) -> bool) -> bool {
        self.open.values().any(|probe| probe.target == target && is(&probe.reason))
    }

    fn is_probed(&self, target: LifeId) -> bool {
        use ProbeReason::*;
        self.any(target, |reason| !matches!(reason, Relay { .. } | Direct { .. } | Path(_)))
    }

    /// Probes the next successor that is neither suspect nor probed already.
    pub(super) fn start_ring(&mut self, cx: &mut Context, reason: ProbeReason) {
        if matches!(reason, ProbeReason::Sweep) && self.open.len() >= SWEEP_MAX {
            return;
        }
        let target = successors(cx).find(|life| !self.is_probed(*life));
        if let Some(target) = target {
            self.start(cx, target, reason);
        }
    }

    /// Probes a member out of turn, unless it is accused or being probed.
    pub(super) fn start_sweep(&mut self, cx: &mut Context, life: LifeId) {
        let can_probe = cx.members.claim(life).is_some_and(|claim| {
            claim.status == MemberStatus::Alive && cx.outbox.routes.reaches(claim.address)
        });
        if can_probe && life != cx.me() && self.open.len() < SWEEP_MAX && !self.is_probed(life) {
            self.start(cx, life, ProbeReason::Sweep);
        }
    }

    /// Probes the next member in random order.
    pub(super) fn start_random(&mut self, cx: &mut Context) {
        for is_redrawn in [false, true] {
            if is_redrawn {
                self.order = cx.members.shuffled_peers(&mut cx.rng, ORDER_LEN);
            }
            while let Some(life) = self.order.pop() {
                let Some(claim) = cx.members.get(life).map(|m| &m.claim) else { continue };
                if claim.status != MemberStatus::Alive {
                    continue;
                }
                if !cx.outbox.routes.reaches(claim.address) {
                    // Again, because the host may not have subscribed when the member joined.
                    let claim = claim.clone();
                    newcomer::warn_if_unreachable(cx, &claim);
                } else if !self.is_probed(life) {
                    return self.start(cx, life, ProbeReason::Random);
                }
            }
        }
    }

    /// Sends a probe, unless too many are open.
    pub(super) fn start(&mut self, cx: &mut Context, target: LifeId, reason: ProbeReason) {
        debug_assert_ne!(target, cx.me(), "a node never probes itself");
        let max =
            if matches!(reason, ProbeReason::Relay { .. }) { RELAYED_MAX } else { PROBES_MAX };
        if self.open.len() >= max {
            return;
        }
        let Some(to) = cx.members.target(target) else { return };
        let (direct, whole) = timeouts(cx, target, &reason);
        let queued = cx.pace.probe_backlog(cx.now);
        // After each change, whole digests to other zones would cost more bytes than the change.
        // Random probes are rare, and bring the proofs.
        let is_short = matches!(reason, ProbeReason::Ring) && cx.members.is_remote(target);
        let digest = if is_short { Ping::short(cx.members.digest()) } else { cx.members.digest() };
        let probe = Probe {
            target,
            reason,
            sent: cx.now,
            position: cx.members.changes.head(),
            digest,
            is_repeated: false,
            introductions: 0,
            stage: Stage::Direct,
            due: cx.now + direct + queued,
            // Each of the two stages may wait in queues.
            ends_at: cx.now + whole + queued * 2,
            connection: None,
            relays: Vec::new(),
            nacks: 0,
        };
        let is_equal =
            cx.members.get(target).is_some_and(|m| m.peer.contact().proven >= probe.position);
        let stated = if is_equal { Ping::short(digest) } else { digest };
        let seq = self.pings.send(cx, to, stated, probe.reason.size());
        self.due.insert((probe.due, seq));
        self.open.insert(seq, probe);
        self.schedule(cx);
        cx.counters.probes_sent += 1;
    }

    /// Continues probes that are due, up to the first that has failed.
    pub(super) fn next_failure(&mut self, cx: &mut Context) -> Option<Probe> {
        let mut failed = None;
        while failed.is_none()
            && let Some(&(_, seq)) = self.due.first().filter(|(at, _)| *at <= cx.now)
        {
            failed = self.on_due(cx, seq);
        }
        self.schedule(cx);
        failed
    }

    fn on_due(&mut self, cx: &mut Context, seq: u32) -> Option<Probe> {
        let probe = self.open.get_mut(&seq)?;
        // Each stage may wait in a queue. A refused connection has passed through it already.
        let stages = if probe.stage == Stage::Direct { 1 } else { 2 };
        let queued = (probe.sent + cx.pace.congestion.allowance(cx.now) * stages).since(cx.now);
        if !queued.is_zero() && probe.cause() < Cause::Refused {
            // In steps, because the congestion may end sooner.
            let step = queued.min(cx.settings.probe_timeout);
            probe.ends_at += step;
            self.postpone(seq, cx.now + step);
            return None;
        }
        let ends_at = probe.ends_at;
        match (probe.stage, &probe.reason) {
            (Stage::Direct, ProbeReason::Relay { asker, seq: theirs, .. }) => {
                let (asker, theirs) = (*asker, *theirs);
                // The probe stays open, so that a late answer is still passed on.
                probe.stage = Stage::Indirect;
                self.postpone(seq, ends_at);
                if let Some(to) = cx.members.target(asker) {
                    cx.send(to, &Frame::Nack(theirs));
                }
            }
            (Stage::Direct, _) => self.start_indirect(cx, seq),
            (Stage::Indirect, reason)
                if cx.now < ends_at && !matches!(reason, ProbeReason::Relay { .. }) =>
            {
                self.repeat(cx, seq);
                let next = cx.now + cx.settings.probe_timeout.mul_f64(REPEAT_SHARE);
                self.postpone(seq, next.min(ends_at));
            }
            (Stage::Indirect, _) => {
                let is_failure = |p: &Probe| {
                    !matches!(p.reason, ProbeReason::Relay { .. }) && cx.members.contains(p.target)
                };
                return self.close(seq).filter(is_failure);
            }
        }
        None
    }

    /// Starts the indirect stage: requests probes from other members, and tries a connection.
    fn start_indirect(&mut self, cx: &mut Context, seq: u32) {
        let Some(probe) = self.open.get(&seq) else { return };
        let (target, ends_at) = (probe.target, probe.ends_at);
        let Some(to) = cx.members.target(target) else {
            self.close(seq);
            return;
        };
        // A voter uses no relays, because each vote stands for the voter's own probe.
        let relays = if probe.reason.uses_relays() {
            let known = self.indirect.relays(target, cx.settings.indirect_probes);
            request_relayed_probes(cx, (seq, target), ends_at, known)
        } else {
            Vec::new()
        };
        let connects = probe.reason.connects();
        if let Some(probe) = self.open.get_mut(&seq) {
            probe.stage = Stage::Indirect;
            probe.relays = relays;
            probe.connection = (!cx.settings.tcp_probes).then_some(Reached::Proxy);
        }
        let next = cx.now + cx.settings.probe_timeout.mul_f64(REPEAT_SHARE);
        self.postpone(seq, next.min(ends_at));
        self.repeat(cx, seq);
        if connects {
            inquire(cx, to, ends_at.since(cx.now).mul_f64(CONNECT_SHARE));
        }
    }

    /// Sends a probe again, because it or its answer may be lost. A regular turn also tries the
    /// address from which the member sends, because the advertised one may be wrong.
    fn repeat(&mut self, cx: &mut Context, seq: u32) {
        let Some(probe) = self.open.get_mut(&seq) else { return };
        probe.is_repeated = true;
        if let Some(to) = cx.members.target(probe.target) {
            self.pings.retransmit(cx, to, Ping { seq, digest: probe.digest }, probe.reason.size());
        }
        if probe.reason.is_turn()
            && let Some(member) = cx.members.get(probe.target)
            && let Some(address) = member.peer.recent().source
            && address != member.claim.address
        {
            cx.prove(Target { address, nonce: probe.target });
        }
    }

    /// Sends the open probes of a member again, each at most [`INTRODUCTIONS_MAX`] times in this
    /// way.
    pub(super) fn repeat_introduced(&mut self, cx: &mut Context, target: LifeId) {
        let mut open = Vec::new();
        for (seq, probe) in &mut self.open {
            if probe.target == target && probe.introductions < INTRODUCTIONS_MAX {
                probe.introductions += 1;
                open.push(*seq);
            }
        }
        open.sort_unstable();
        open.into_iter().for_each(|seq| self.repeat(cx, seq));
    }

    /// Notes the result of a connection to an address.
    pub(super) fn on_connected(&mut self, cx: &mut Context, to: SocketAddr, reached: Reached) {
        let waits = |probe: &Probe| {
            let is_news = match (probe.connection, reached) {
                (None, _) | (_, Reached::Other) => true,
                // The host has sent an echo, or it was a proxy that has accepted.
                (Some(Reached::Proxy), Reached::Accepted) => true,
                (Some(Reached::Accepted), Reached::Proxy) => true,
                _ => false,
            };
            probe.stage == Stage::Indirect && is_news && probe.reason.connects()
        };
        for seq in self.find(cx, to, waits) {
            let Some(probe) = self.open.get_mut(&seq) else { continue };
            probe.connection = Some(reached);
            if reached == Reached::Accepted {
                self.repeat(cx, seq);
            } else if matches!(reached, Reached::Refused | Reached::Other) {
                probe.report_unreachable(cx);
                // Only an answer that is already on its way can still arrive.
                let way = probe.relays.iter().chain([&probe.target]);
                let rtt = way.filter_map(|life| cx.members.usual_rtt(*life)).max();
                let end = cx.now + cx.pace.timeout(cx.now, Wait::LastAnswer, rtt, || None);
                probe.ends_at = probe.ends_at.min(end);
                let ends_at = probe.ends_at;
                self.postpone(seq, ends_at);
            }
        }
        self.schedule(cx);
    }

    /// Handles the network's report that an address is unreachable. This is no verdict, but the
    /// indirect stage starts at once.
    pub(super) fn on_unreachable(&mut self, cx: &mut Context, to: SocketAddr) {
        let waits = |probe: &Probe| {
            let is_own = !matches!(probe.reason, ProbeReason::Relay { .. });
            probe.stage == Stage::Direct && is_own
        };
        for seq in self.find(cx, to, waits) {
            self.start_indirect(cx, seq);
        }
        self.schedule(cx);
    }

    /// Whether a probe of a member at this address is in its indirect stage.
    pub(super) fn is_overdue(&self, cx: &Context, to: SocketAddr) -> bool {
        !self.find(cx, to, |probe| probe.stage == Stage::Indirect).is_empty()
    }

    /// Open probes of members at an address, in order.
    fn find(&self, cx: &Context, to: SocketAddr, is: impl Fn(&Probe) -> bool) -> Vec<u32> {
        let is_there =
            |probe: &Probe| cx.members.get(probe.target).is_some_and(|m| m.claim.address == to);
        let mut found: Vec<u32> =
            self.open.iter().filter(|(_, p)| is(p) && is_there(p)).map(|(seq, _)| *seq).collect();
        found.sort_unstable();
        found
    }

    /// Closes the probe that `sender` has answered, itself or as a relay.
    pub(super) fn on_ack(&mut self, cx: &mut Context, sender: LifeId, seq: u32) -> Option<Probe> {
        self.pings.on_ack(cx, sender, seq);
        let probe = self.open.get(&seq)?;
        if probe.target != sender && !probe.relays.contains(&sender) {
            return None;
        }
        let probe = self.close(seq);
        self.schedule(cx);
        probe
    }

    /// Handles `NACK`: the target has not answered the relay either, but the relay is there.
    pub(super) fn on_nack(&mut self, sender: LifeId, seq: u32) {
        if let Some(probe) = self.open.get_mut(&seq).filter(|probe| probe.relays.contains(&sender))
        {
            probe.nacks += 1;
        }
    }
}

/// The members that a ring turn may probe, nearest first.
pub(super) fn successors(cx: &Context) -> impl Iterator<Item = LifeId> + '_ {
    let can_probe = |m: &Member| {
        m.claim.status != MemberStatus::Suspect && cx.outbox.routes.reaches(m.claim.address)
    };
    let ring = cx.members.ring.after(cx.me()).take(SUCCESSORS_MAX);
    ring.filter(move |life| cx.members.get(*life).is_some_and(can_probe))
}

/// Length of the direct stage, and of the whole probe.
fn timeouts(cx: &Context, target: LifeId, reason: &ProbeReason) -> (Duration, Duration) {
    let whole = cx.settings.probe_timeout;
    if let ProbeReason::Relay { within, .. } = reason {
        let within = *within.min(&RELAY_TIMEOUT_MAX);
        return (within, whole.max(within));
    }
    let direct = cx.timeout(target, Wait::DirectProbe).min(whole.mul_f64(DIRECT_SHARE_MAX));
    let indirect = cx.timeout(target, Wait::RelayedProbe).min(whole);
    // Lifeguard: a node in bad health gives others more time. Not in a sweep, because a node that
    // is merely slow starts none.
    let is_regular = matches!(reason, ProbeReason::Ring | ProbeReason::Random);
    let factor = if is_regular { cx.pace.health.score() + 1 } else { 1 };
    (direct * factor, whole.max(direct + indirect) * factor)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::settings::Settings;
    use crate::engine::testing::{START, engine, record};

    #[test]
    fn requested_record_repeats_a_probe_twice() {
        let target = LifeId(2);
        let mut engine = engine(Settings::default());
        engine.merge_for_test(START, target, record(target, 1, MemberStatus::Alive));
        engine.detector.probes.start(&mut engine.cx, target, ProbeReason::Ring);
        engine.finish();
        let mut repeats = || {
            while engine.poll_transmit().is_some() {}
            engine.detector.on_introduced(&mut engine.cx, target);
            engine.finish();
            engine.poll_transmit().is_some()
        };
        assert!(repeats(), "the member did not know the sender");
        assert!(repeats(), "the member has asked for a proof");
        assert!(!repeats(), "the member rejects the record");
    }
}
