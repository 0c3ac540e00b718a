//! Suspicions: how long a suspect has to refute before it counts as dead.
//!
//! The time depends on the result of a TCP connection to the suspect, and on the number of members
//! that cannot reach it either. Each vote shortens it, as in Lifeguard. The accuser decides. Other
//! members wait a little longer, in case the accuser fails too.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use rand::RngExt;

use crate::collections::hash::HashMap;
use crate::engine::Reached;
use crate::engine::context::Context;
use crate::engine::timers::Timer;
use crate::model::{Cause, LifeId, MemberStatus};
use crate::time::Time;
use crate::wire::frame::Accusation;

/// Extra delay for members that learned of a suspicion second-hand, so that the verdict of the
/// accuser arrives first. Up to the same again is added at random, so that few of them probe if it
/// does not.
const BYSTANDER_DELAY: Duration = Duration::from_secs(1);

/// Interval at which the accuser repeats the connection while the cause is silence, because packets
/// of an earlier one may be lost. TCP itself would repeat them only after a second.
const RECONNECT_INTERVAL: Duration = Duration::from_millis(300);

/// Interval at which the accuser notifies a suspect that accepts connections. The suspect may have
/// missed the accusation, and no member probes a suspect. This is the default rate of probes.
const NOTIFY_INTERVAL: Duration = Duration::from_secs(1);

/// Number of suspects above which the intervals grow. Each connection needs a descriptor, and many
/// processes may have only 1,024.
const RECONNECTS_MAX: usize = 32;

/// Number of suspects up to which a suspicion without any vote requests votes again. With more,
/// this node is probably cut off, and voters would not get the request either.
const UNVOTED_MAX: usize = 4;

/// Number of silent connections that outweigh the accepted one of a probe. A random loss of 20 %
/// causes so many in a row once in 200,000 times.
const SILENCES_MAX: u32 = 12;

/// Maximum number of voters that are remembered: the highest value of `confirmations`.
const VOTES_MAX: usize = 32;

/// A suspicion of one member.
#[derive(Debug)]
struct Suspicion {
    incarnation: u64,
    cause: Cause,
    /// This node's own probe has failed, so this node decides.
    is_own: bool,
    since: Time,
    deadline: Time,
    /// When to contact the suspect next, while its process may run.
    contact_at: Time,
    voters: Vec<LifeId>,
    /// Number of silent connections, while only the probe has shown a stopped process. The host may
    /// have been lost right after it accepted that connection.
    silences: Option<u32>,
}

impl Suspicion {
    /// Whether some votes have arrived, but too few. Requests or votes may have been lost.
    fn lacks_votes(&self, cx: &Context) -> bool {
        (1..cx.settings.confirmations).contains(&self.voters.len())
    }

    /// Whether the suspect may be either a stopped process or a lost host.
    fn is_unclear(&self, cx: &Context) -> bool {
        self.silences.is_some() || self.lacks_votes(cx)
    }

    fn due(&self) -> Time {
        if self.is_own && self.cause <= Cause::Stalled {
            self.deadline.min(self.contact_at)
        } else {
            self.deadline
        }
    }
}

/// Next step of a suspicion.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SuspicionDue {
    /// The suspect has not refuted in time: it is dead.
    Dead(LifeId, Cause),
    /// The accuser has not decided in time: this node must probe the suspect itself.
    Overdue(LifeId),
    /// Try a connection again.
    Reconnect(LifeId),
    /// Send the suspect its accusation again.
    Notify(LifeId),
}

/// Suspicions by member.
#[derive(Debug, Default)]
pub(super) struct Suspicions {
    all: HashMap<LifeId, Suspicion>,
    due: BTreeSet<(Time, LifeId)>,
    /// Some suspects have no suspicion here, because too many were open.
    has_unwatched: bool,
}

impl Suspicions {
    /// When the next suspicion is due.
    pub(super) fn next_timeout(&self) -> Time {
        self.due.first().map_or(Time::NEVER, |(at, _)| *at)
    }

    /// Starts a suspicion with the cause that is known. `is_own`: this node's own probe has failed.
    pub(super) fn start(&mut self, cx: &mut Context, life: LifeId, is_own: bool) {
        let Some((incarnation, cause)) =
            cx.members.get(life).map(|m| (m.claim.incarnation, m.claim.cause))
        else {
            return;
        };
        self.remove(life);
        let (since, deadline) = (cx.now, Time::NEVER);
        let suspicion = Suspicion {
            incarnation,
            cause,
            is_own,
            since,
            deadline,
            contact_at: cx.now,
            voters: Vec::new(),
            silences: (is_own && cause == Cause::Stalled).then_some(0),
        };
        self.due.insert((suspicion.due(), life));
        self.all.insert(life, suspicion);
        self.reschedule(cx, life);
    }

    fn remove(&mut self, life: LifeId) {
        if let Some(old) = self.all.remove(&life) {
            self.due.remove(&(old.due(), life));
            if self.all.len() * 8 < self.all.capacity() {
                self.all.shrink_to_fit();
            }
        }
    }

    /// Changes a suspicion and its place in the order. Returns false if there is none.
    fn change(&mut self, life: LifeId, change: impl FnOnce(&mut Suspicion)) -> bool {
        let Some(suspicion) = self.all.get_mut(&life) else { return false };
        self.due.remove(&(suspicion.due(), life));
        change(suspicion);
        self.due.insert((suspicion.due(), life));
        true
    }

    fn schedule(&self, cx: &mut Context) {
        debug_assert_eq!(self.due.len(), self.all.len(), "each suspicion has one timeout");
        cx.timers.set(Timer::Suspicion, self.next_timeout());
    }

    /// Follows a changed claim: starts, strengthens or ends the suspicion of its member.
    pub(super) fn on_status_changed(&mut self, cx: &mut Context, life: LifeId) {
        let claim = cx
            .members
            .get(life)
            .map(|m| &m.claim)
            .filter(|claim| claim.status == MemberStatus::Suspect);
        let Some((incarnation, cause)) = claim.map(|claim| (claim.incarnation, claim.cause)) else {
            self.remove(life);
            return self.schedule(cx);
        };
        // Reserve room for crashed members, because stalled ones stay suspect for long.
        let room = cx.tuning.watched_suspects * if cause < Cause::Refused { 1 } else { 2 };
        match self.all.get(&life) {
            Some(known) if known.incarnation == incarnation && cause > known.cause => {
                self.raise_cause(cx, life, cause)
            }
            Some(known) if known.incarnation == incarnation => {}
            None if self.all.len() >= room => self.has_unwatched = true,
            _ => self.start(cx, life, false),
        }
    }

    /// Starts the suspicions that had to wait, once half of the room is free. Successors on the
    /// ring come first, so that members watch different suspects.
    pub(super) fn watch_more(&mut self, cx: &mut Context) {
        if self.all.len() > cx.tuning.watched_suspects / 2
            || !std::mem::take(&mut self.has_unwatched)
        {
            return;
        }
        let suspects = cx.members.others().filter(|(_, m)| m.claim.status == MemberStatus::Suspect);
        let mut lives: Vec<LifeId> = suspects.map(|(life, _)| life).collect();
        let (ring, own) = (&cx.members.ring, cx.members.ring.place(cx.me()));
        lives.sort_by_cached_key(|life| ring.place(*life).wrapping_sub(own));
        for life in lives.into_iter().take(2 * cx.tuning.watched_suspects + 1) {
            self.on_status_changed(cx, life);
        }
    }

    /// Notes a stronger reason, which may end the suspicion sooner.
    fn raise_cause(&mut self, cx: &mut Context, life: LifeId, cause: Cause) {
        self.change(life, |s| (s.cause, s.silences) = (s.cause.max(cause), None));
        self.reschedule(cx, life);
    }

    /// Notes the result of a connection for suspects that only a probe has shown as stopped.
    pub(super) fn on_connected(&mut self, cx: &mut Context, to: SocketAddr, reached: Reached) {
        let is_there = |life: &LifeId| cx.members.get(*life).is_some_and(|m| m.claim.address == to);
        let unclear = self.all.iter().filter(|(_, s)| s.silences.is_some()).map(|(life, _)| *life);
        for life in unclear.filter(is_there).collect::<BTreeSet<_>>() {
            self.change(life, |s| {
                s.silences = s.silences.filter(|_| reached == Reached::Silent).map(|n| n + 1);
                if s.silences.take_if(|n| *n >= SILENCES_MAX).is_some() {
                    s.cause = Cause::Silent;
                }
            });
            self.reschedule(cx, life);
        }
    }

    /// Stops taking the suspects at an address for stalled: a proxy has accepted the connections.
    pub(super) fn on_proxy(&mut self, cx: &mut Context, to: SocketAddr) {
        let is_there = |life: &LifeId| cx.members.get(*life).is_some_and(|m| m.claim.address == to);
        let stalled = self.all.iter().filter(|(_, s)| s.is_own && s.cause == Cause::Stalled);
        for life in stalled.map(|(life, _)| *life).filter(is_there).collect::<BTreeSet<_>>() {
            // The time begins again, so that an echo can still show a stopped process.
            self.change(life, |s| (s.cause, s.silences, s.since) = (Cause::None, None, cx.now));
            self.reschedule(cx, life);
        }
    }

    /// Computes the deadline of a suspicion.
    fn reschedule(&mut self, cx: &mut Context, life: LifeId) {
        let Some(suspicion) = self.all.get(&life) else { return };
        let delay = if suspicion.is_own {
            Duration::ZERO
        } else {
            BYSTANDER_DELAY + BYSTANDER_DELAY.mul_f64(cx.rng.random())
        };
        let wait = refutation_time(cx, suspicion.cause, suspicion.voters.len());
        // A stronger cause may put the deadline into the past, where a timer would look like a
        // pause of this process.
        let deadline = (suspicion.since + wait + delay).max(cx.now);
        self.change(life, |s| s.deadline = deadline);
        self.schedule(cx);
    }

    /// The first suspect that is due. Extends the deadlines of suspects whose accusation or
    /// refutation may still wait in a queue, each for the time `queued`.
    fn first_due(&mut self, cx: &mut Context, queued: Duration) -> Option<LifeId> {
        loop {
            let (_, life) = *self.due.first().filter(|(at, _)| *at <= cx.now)?;
            let Suspicion { since, deadline, cause, .. } = *self.all.get(&life)?;
            let remaining = (since + queued * 2).since(cx.now);
            if deadline > cx.now || remaining.is_zero() || cause >= Cause::Refused {
                return Some(life);
            }
            self.change(life, |s| s.deadline = cx.now + remaining.min(cx.settings.probe_timeout));
            self.schedule(cx);
        }
    }

    /// The next suspicion that is due.
    pub(super) fn pop_due(&mut self, cx: &mut Context) -> Option<SuspicionDue> {
        let queued = cx.pace.congestion.allowance(cx.now);
        let life = self.first_due(cx, queued)?;
        let suspicion = self.all.get(&life)?;
        let (is_own, cause) = (suspicion.is_own, suspicion.cause);
        let due = if suspicion.deadline > cx.now {
            let turns = self.all.len().div_ceil(RECONNECTS_MAX) as u32;
            let (interval, due) = match cause {
                Cause::Stalled if suspicion.silences.is_none() => {
                    (NOTIFY_INTERVAL, SuspicionDue::Notify(life))
                }
                // The network loses packets, and each connection may show a stopped process.
                // With many suspects a partition is more likely, and descriptors would run out.
                _ if suspicion.is_unclear(cx) && self.all.len() <= RECONNECTS_MAX / 3 => {
                    (RECONNECT_INTERVAL / 3, SuspicionDue::Reconnect(life))
                }
                _ => (RECONNECT_INTERVAL, SuspicionDue::Reconnect(life)),
            };
            self.change(life, |s| s.contact_at = cx.now + queued.max(interval * turns));
            due
        } else if is_own {
            debug_assert_eq!(
                cx.members.claim(life).map(|claim| claim.incarnation),
                Some(suspicion.incarnation),
                "a member that has refuted is not declared dead"
            );
            self.remove(life);
            SuspicionDue::Dead(life, cause)
        } else {
            self.change(life, |s| s.deadline = cx.now + queued.max(cx.settings.probe_timeout) * 2);
            SuspicionDue::Overdue(life)
        };
        self.schedule(cx);
        Some(due)
    }

    /// Whether a suspicion of the member is open here.
    pub(super) fn is_suspect(&self, life: LifeId) -> bool {
        self.all.contains_key(&life)
    }

    /// Whether this node has accused a member at this address.
    pub(super) fn is_accused_at(&self, cx: &Context, to: SocketAddr) -> bool {
        let is_there = |life: LifeId| cx.members.get(life).is_some_and(|m| m.claim.address == to);
        self.all.iter().any(|(life, suspicion)| suspicion.is_own && is_there(*life))
    }

    /// Cause of this node's own accusation of the member, if there is one.
    pub(super) fn own_cause(&self, life: LifeId) -> Option<Cause> {
        self.all.get(&life).filter(|s| s.is_own).map(|s| s.cause)
    }

    /// The accusation of a member if votes were probably lost: some of them, or all. With many
    /// suspects and no vote, this node is more likely cut off.
    pub(super) fn needs_voters(&self, cx: &Context, target: LifeId) -> Option<Accusation> {
        let suspicion = self.all.get(&target)?;
        let Suspicion { incarnation, cause, since, .. } = *suspicion;
        let lacks_all = suspicion.voters.is_empty()
            && since + cx.settings.probe_timeout < cx.now
            && self.all.len() <= UNVOTED_MAX;
        (lacks_all || suspicion.lacks_votes(cx)).then_some(Accusation {
            target,
            incarnation,
            cause,
        })
    }

    /// Members that this node has accused with a weaker cause.
    pub(super) fn accused_below(&self, cause: Cause) -> Vec<LifeId> {
        let weaker = self.all.iter().filter(|(_, s)| s.is_own && s.cause < cause);
        let mut lives: Vec<LifeId> = weaker.map(|(life, _)| *life).collect();
        lives.sort_unstable();
        lives
    }

    /// Counts the vote of a member that cannot reach a suspect of this node either. Returns whether
    /// it counts.
    pub(super) fn on_vote(&mut self, cx: &mut Context, voter: LifeId, vote: Accusation) -> bool {
        let Some(suspicion) = self.all.get_mut(&vote.target) else { return false };
        if !suspicion.is_own || suspicion.incarnation != vote.incarnation {
            return false;
        }
        suspicion.silences.take_if(|_| vote.cause >= Cause::Stalled);
        if !suspicion.voters.contains(&voter) && suspicion.voters.len() < VOTES_MAX {
            suspicion.voters.push(voter);
            cx.counters.confirmations += 1;
        }
        self.reschedule(cx, vote.target);
        true
    }

    /// Takes a suspicion over from an accuser that has not decided: this node's own probe has
    /// failed too.
    pub(super) fn adopt(&mut self, cx: &mut Context, life: LifeId, cause: Cause) {
        let now = cx.now;
        if !self
            .change(life, |s| (s.is_own, s.cause, s.contact_at) = (true, s.cause.max(cause), now))
        {
            return;
        }
        self.reschedule(cx, life);
        // The accuser's time is over. But on a network that loses packets, one silent probe is not
        // enough.
        let deadline_min = now + cx.settings.suspicion_min;
        self.change(life, |s| {
            if s.cause <= Cause::Silent {
                s.deadline = s.deadline.max(deadline_min);
            }
        });
        self.schedule(cx);
    }

    /// Gives every suspect more time after a pause of this process, because refutations may wait in
    /// the sockets.
    pub(super) fn on_pause(&mut self, cx: &mut Context, pause: Duration) {
        let mut lives: Vec<LifeId> = self.all.keys().copied().collect();
        lives.sort_unstable();
        let now = cx.now;
        for life in lives {
            self.change(life, |s| {
                // Do not restart the whole time: a node that is paused often would never declare a
                // member dead.
                s.since = (s.since + pause).min(now);
                s.voters.clear();
                s.silences = s.silences.map(|_| 0);
                s.contact_at = now;
            });
            self.reschedule(cx, life);
            let deadline_min = now + cx.settings.suspicion_min;
            self.change(life, |s| s.deadline = s.deadline.max(deadline_min));
        }
        self.schedule(cx);
    }

    /// Checks the order against the table.
    pub(super) fn check_invariants(&self, cx: &Context) -> Result<(), String> {
        let is_ordered = |(life, s): (&LifeId, &Suspicion)| self.due.contains(&(s.due(), *life));
        if self.due.len() != self.all.len() || !self.all.iter().all(is_ordered) {
            return Err("the order of suspicions differs from their table".to_owned());
        }
        let is_suspect = |life: &LifeId| {
            cx.members.get(*life).is_some_and(|m| m.claim.status == MemberStatus::Suspect)
        };
        if !self.all.keys().all(is_suspect) {
            return Err("a member is suspected whose claim says otherwise".to_owned());
        }
        cx.timers.expect(Timer::Suspicion, self.next_timeout())
    }
}

/// Time that a suspect has to refute, after this many votes against it.
fn refutation_time(cx: &Context, cause: Cause, votes: usize) -> Duration {
    let settings = &cx.settings;
    // A larger cluster needs more time to carry an accusation and its refutation.
    let members = cx.members.peer_count() + 1;
    let factor = ((members as f64).log10() / 2.0).max(1.0);
    let min = settings.suspicion_min.mul_f64(factor);
    let max = settings.suspicion_silent.mul_f64(factor).max(min);
    match cause {
        Cause::Refused | Cause::Replaced => settings.suspicion_refused,
        Cause::Stalled => settings.suspicion_stalled,
        Cause::None | Cause::Silent if !settings.lifeguard => max,
        Cause::None | Cause::Silent => {
            // A small cluster cannot give more votes than it has members.
            let needed = settings.confirmations.min(members.saturating_sub(2));
            let share = match needed {
                0 => 1.0,
                needed => ((votes + 1) as f64).ln() / ((needed + 1) as f64).ln(),
            };
            min + (max - min).mul_f64(1.0 - share.clamp(0.0, 1.0))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::settings::Settings;
    use crate::engine::Action;
    use crate::engine::testing::{START, engine, record};

    #[test]
    fn few_suspicions_without_votes_request_them_again() {
        let mut engine = engine(Settings::default());
        for life in (2..20).map(LifeId) {
            engine.merge_for_test(START, life, record(life, 1, MemberStatus::Alive));
        }
        let (cx, detector, life) = (&mut engine.cx, &mut engine.detector, LifeId(2));
        detector.accuse(cx, life, Cause::Silent);
        assert!(detector.suspicions.needs_voters(cx, life).is_none(), "the voters still probe");
        cx.now += cx.settings.probe_timeout * 2;
        assert!(detector.suspicions.needs_voters(cx, life).is_some());
        (3..10).for_each(|other| detector.accuse(cx, LifeId(other), Cause::Silent));
        assert!(detector.suspicions.needs_voters(cx, life).is_none());
    }

    #[test]
    fn vote_starts_a_probe_only_of_a_silent_member_that_has_not_refuted() {
        let [target, voter] = [2, 3].map(LifeId);
        for (has_refuted, is_heard, probes) in
            [(false, false, 1), (true, false, 0), (false, true, 0)]
        {
            let mut engine = engine(Settings::default());
            for life in [target, voter] {
                engine.merge_for_test(START, life, record(life, 1, MemberStatus::Alive));
            }
            let (cx, detector) = (&mut engine.cx, &mut engine.detector);
            cx.now += cx.settings.probe_interval * 2;
            if has_refuted {
                detector.probes.indirect.on_refuted(cx.now, target);
            }
            if is_heard {
                cx.members.get_mut(target).expect("a member").peer.contact_mut().heard = cx.now;
            }
            let vote = Accusation { target, incarnation: 1, cause: Cause::Silent };
            (0..3).for_each(|_| detector.on_suspect_vote(cx, voter, vote));
            assert_eq!(cx.counters.probes_sent, probes, "{has_refuted}, {is_heard}");
        }
    }

    /// Accuses a member as stopped, then reports connections to it. Returns the cause that counts.
    fn cause_after(connections: &[Reached], vote: Cause) -> Option<Cause> {
        let (mut engine, target) = (engine(Settings::default()), LifeId(2));
        let alive = record(target, 1, MemberStatus::Alive);
        engine.merge_for_test(START, target, alive.clone());
        let (cx, detector) = (&mut engine.cx, &mut engine.detector);
        detector.accuse(cx, target, Cause::Stalled);
        detector.suspicions.on_vote(
            cx,
            LifeId(3),
            Accusation { target, incarnation: 1, cause: vote },
        );
        connections.iter().for_each(|reached| detector.on_connected(cx, alive.address, *reached));
        detector.suspicions.own_cause(target)
    }

    #[test]
    fn host_lost_after_one_connection_counts_as_silent() {
        let (silent, accepted) =
            (&[Reached::Silent; SILENCES_MAX as usize][..], &[Reached::Accepted]);
        assert_eq!(cause_after(silent, Cause::Silent), Some(Cause::Silent));
        assert_eq!(cause_after(&silent[1..], Cause::Silent), Some(Cause::Stalled));
        assert_eq!(cause_after(silent, Cause::Stalled), Some(Cause::Stalled));
        assert_eq!(cause_after(&[accepted, silent].concat(), Cause::Silent), Some(Cause::Stalled));
        assert_eq!(cause_after(&[silent, accepted].concat(), Cause::Silent), Some(Cause::Stalled));
    }

    #[test]
    fn proxy_found_late_takes_back_accepted_connections() {
        let connections = [Reached::Accepted, Reached::Proxy, Reached::Accepted, Reached::Other];
        assert_eq!(cause_after(&connections, Cause::Stalled), Some(Cause::None));
    }

    #[test]
    fn accuser_connects_until_it_finds_the_host_lost() {
        let (mut engine, life) = (engine(Settings::default()), LifeId(2));
        let alive = record(life, 1, MemberStatus::Alive);
        engine.merge_for_test(START, life, alive.clone());
        let (cx, detector) = (&mut engine.cx, &mut engine.detector);
        detector.accuse(cx, life, Cause::Stalled);
        let mut connections = 0;
        while detector.suspicions.is_suspect(life) {
            cx.now = detector.suspicions.next_timeout();
            detector.on_suspicion_timeout(cx);
            while let Some(Action::Connect { .. }) = cx.actions.pop_front() {
                connections += 1;
                detector.on_connected(cx, alive.address, Reached::Silent);
            }
        }
        assert_eq!(connections, SILENCES_MAX);
        assert!(cx.now < START + cx.settings.suspicion_stalled / 4);
        assert_eq!(cx.members.claim(life).map(|claim| claim.cause), Some(Cause::Silent));
    }

    #[test]
    fn stalled_suspect_is_notified_until_its_deadline() {
        let (mut engine, life) = (engine(Settings::default()), LifeId(2));
        engine.merge_for_test(START, life, record(life, 1, MemberStatus::Alive));
        let (cx, detector) = (&mut engine.cx, &mut engine.detector);
        detector.accuse(cx, life, Cause::Stalled);
        detector.on_connected(cx, record(life, 1, MemberStatus::Alive).address, Reached::Accepted);
        let mut notified = 0;
        while detector.suspicions.is_suspect(life) {
            cx.now = detector.suspicions.next_timeout();
            detector.on_suspicion_timeout(cx);
            cx.outbox.flush(&mut cx.counters);
            notified += std::iter::from_fn(|| cx.outbox.pop()).count() as u64;
        }
        assert_eq!(cx.now, START + cx.settings.suspicion_stalled);
        assert_eq!(notified, cx.settings.suspicion_stalled.as_secs());
    }
}
