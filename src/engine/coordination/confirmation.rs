//! Queries peers in rounds until each has confirmed something.
//!
//! This module decides when to query whom, and notices peers whose process has exited. The caller
//! sends the query, and removes a peer when its answer is proof enough. Callers differ only in
//! their row of the policy table below.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::ops::Bound::{Excluded, Unbounded};
use std::time::Duration;

use crate::collections::backoff::Backoff;
use crate::engine::Reached;
use crate::engine::context::Context;
use crate::engine::link::outbox::Target;
use crate::engine::membership::deaths;
use crate::engine::pace::timeouts::{HOP_MIN, Wait};
use crate::model::LifeId;
use crate::time::Time;

/// How a confirmation queries its peers.
#[derive(Debug)]
pub(crate) struct Policy {
    /// Time between two rounds.
    intervals: Backoff,
    /// Maximum number of queries in a round. All peers answer at once, and their answers must fit
    /// the socket buffer.
    pub queries_max: usize,
    /// Whether a silent peer gets a TCP connection, which shows whether its process still runs.
    /// A leaving node cannot wait for the failure detector.
    connects: bool,
}

/// Longer than most round trips, and short enough for many tries within `leave_timeout`.
const STEADY: Backoff = Backoff::new(Duration::from_millis(100)).by(1.0);

/// An acknowledged write. The first interval is about that of a repeated rumor, and the cap bounds
/// the delay after a member has returned.
pub(crate) const WRITE: Policy = Policy {
    intervals: Backoff::new(Duration::from_millis(5)).up_to(Duration::from_secs(1)),
    queries_max: 512,
    connects: false,
};

/// A change of this node's weight or tags, for which the application waits.
pub(crate) const RECORD: Policy = Policy { intervals: STEADY, queries_max: 128, connects: false };

/// A change of the topics or keys that this node serves. Ten queries fit before a peer is late, so
/// that packet loss alone does not get it skipped.
pub(crate) const ROUTING: Policy = Policy {
    intervals: Backoff::new(HOP_MIN).up_to(Duration::from_millis(25)),
    queries_max: 256,
    connects: false,
};

/// The departure of this node, and the handoff of its entries.
pub(crate) const LEAVING: Policy = Policy { intervals: STEADY, queries_max: 128, connects: true };

/// Time after which a [`ROUTING`] confirmation skips a peer, so that a paused process cannot block
/// it.
pub(crate) const LATE: Duration = Duration::from_millis(250);

/// Time that a peer has to answer after its host has refused a TCP connection. A firewall may
/// refuse TCP although the member is alive, so the peer is queried once or twice more.
const REFUSED_TIMEOUT: Duration = Duration::from_millis(150);

/// Maximum number of members that a message names, so that it stays one line of a log.
const NAMED_MAX: usize = 5;

/// A peer that has not confirmed yet.
#[derive(Debug)]
struct Peer {
    to: Target,
    added: Time,
    has_connection: bool,
    /// When its host refused the connection.
    refused: Option<Time>,
}

impl Peer {
    fn last_heard(&self, cx: &Context) -> Time {
        let heard = cx.members.get(self.to.nonce).map(|member| member.peer.contact().heard);
        heard.map_or(self.added, |heard| heard.max(self.added))
    }

    fn has_exited(&self, cx: &Context) -> bool {
        // A peer's last packet and the refusal have the same time if they are handled in one batch.
        self.refused.is_some_and(|at| at + REFUSED_TIMEOUT <= cx.now && self.last_heard(cx) <= at)
    }
}

/// The peers that have yet to confirm, and the schedule of their queries.
#[derive(Debug)]
pub(crate) struct Confirmation {
    policy: &'static Policy,
    missing: BTreeMap<LifeId, Peer>,
    due: Time,
    rounds: u32,
    /// The next round continues after this peer, so that silent peers do not starve the others.
    last_queried: LifeId,
    has_found_exited: bool,
}

impl Confirmation {
    /// A confirmation without peers, whose first round is at `due`.
    pub(crate) fn new(policy: &'static Policy, due: Time) -> Confirmation {
        let missing = BTreeMap::new();
        Confirmation {
            policy,
            missing,
            due,
            rounds: 0,
            last_queried: LifeId::NONE,
            has_found_exited: false,
        }
    }

    /// Waits for a peer that need not be a member.
    pub(crate) fn add(&mut self, now: Time, to: Target) {
        let peer = Peer { to, added: now, has_connection: false, refused: None };
        self.missing.entry(to.nonce).or_insert(peer);
    }

    /// Waits for these members.
    pub(crate) fn add_members(&mut self, cx: &Context, lives: impl IntoIterator<Item = LifeId>) {
        for to in lives.into_iter().filter_map(|life| cx.members.target(life)) {
            self.add(cx.now, to);
        }
    }

    /// Stops waiting for a peer. Returns whether it was missing.
    pub(crate) fn remove(&mut self, life: LifeId) -> bool {
        self.missing.remove(&life).is_some()
    }

    /// Stops waiting for the peers that are not `is_awaited`.
    pub(crate) fn retain(&mut self, mut is_awaited: impl FnMut(LifeId) -> bool) {
        self.missing.retain(|life, _| is_awaited(*life));
    }

    /// Stops waiting for the peers whose process has exited, and returns them.
    pub(crate) fn take_exited(&mut self, cx: &Context) -> Vec<LifeId> {
        let mut exited: Vec<LifeId> = self.missing().collect();
        exited.retain(|life| self.missing[life].has_exited(cx));
        exited.iter().for_each(|life| _ = self.missing.remove(life));
        self.has_found_exited |= !exited.is_empty();
        exited
    }

    /// How many more peers the caller should add once a peer has turned out to have exited, which
    /// shows that the member list is stale. `None` until then.
    ///
    /// Example: 40 members stop at once, and the last one has missed 30 of the departures. At three
    /// members per round, it would time out before it had learned that nobody is left.
    pub(crate) fn sweep_size(&self) -> Option<usize> {
        // Each silent peer costs a TCP connection, so a large cluster is checked in batches.
        self.has_found_exited.then(|| self.policy.queries_max.saturating_sub(self.missing.len()))
    }

    pub(crate) fn missing(&self) -> impl Iterator<Item = LifeId> {
        self.missing.keys().copied()
    }

    pub(crate) fn is_missing(&self, life: LifeId) -> bool {
        self.missing.contains_key(&life)
    }

    pub(crate) fn is_complete(&self) -> bool {
        self.missing.is_empty()
    }

    /// When a missing peer last sent a packet, or was added if that is later.
    pub(crate) fn last_heard(&self, cx: &Context, life: LifeId) -> Option<Time> {
        self.missing.get(&life).map(|peer| peer.last_heard(cx))
    }

    /// Number of rounds so far.
    pub(crate) fn rounds(&self) -> u32 {
        self.rounds
    }

    /// Time of the next round.
    pub(crate) fn due(&self) -> Time {
        self.due
    }

    pub(crate) fn reschedule(&mut self, due: Time) {
        self.due = due;
    }

    /// Starts the next round if it is due, and returns the peers that the caller must query.
    #[must_use]
    pub(crate) fn poll(&mut self, cx: &mut Context) -> Vec<Target> {
        if cx.now < self.due {
            return Vec::new();
        }
        let interval = self.policy.intervals.nth(self.rounds);
        self.due = cx.now + interval;
        self.rounds = self.rounds.saturating_add(1);
        let later = self.missing.range((Excluded(self.last_queried), Unbounded));
        let in_turn = later.chain(self.missing.range(..=self.last_queried));
        let lives: Vec<LifeId> =
            in_turn.map(|(life, _)| *life).take(self.policy.queries_max).collect();
        let mut targets = Vec::with_capacity(lives.len());
        for life in lives {
            let Some(peer) = self.missing.get_mut(&life) else { continue };
            // The member may have moved.
            peer.to = cx.members.target(life).unwrap_or(peer.to);
            let is_silent = peer.last_heard(cx) + interval <= cx.now;
            if self.policy.connects && is_silent && !peer.has_connection {
                peer.has_connection = true;
                cx.connect(peer.to, cx.settings.leave_timeout);
            }
            self.last_queried = life;
            targets.push(peer.to);
        }
        targets
    }

    /// Allows another connection to a peer that has answered the last one, because it may still
    /// exit without confirming. A paused peer does not answer, so its backlog does not fill up.
    pub(crate) fn on_greeting_answered(&mut self, to: SocketAddr) {
        for peer in self.missing.values_mut().filter(|peer| peer.to.address == to) {
            peer.has_connection = false;
        }
    }

    /// Notes the result of a TCP connection.
    pub(crate) fn on_connected(&mut self, now: Time, to: SocketAddr, reached: Reached) {
        if matches!(reached, Reached::Refused | Reached::Other) {
            for peer in self.missing.values_mut().filter(|peer| peer.to.address == to) {
                peer.refused.get_or_insert(now);
            }
        }
    }
}

/// Whether a [`ROUTING`] confirmation must skip a peer that it has awaited since `since`. A pause
/// of this process does not count, and a shorter stall extends the wait, because the peer may share
/// the stalled host.
pub(crate) fn is_late(cx: &Context, life: LifeId, since: Time) -> bool {
    cx.now.since(since.max(cx.pace.health.woke())) >= LATE.max(cx.timeout(life, Wait::Hop))
}

/// Names members for a message, as in "a, b, c, d, e and 3 more".
pub(crate) fn names(cx: &Context, lives: impl IntoIterator<Item = LifeId>) -> String {
    let claims = lives.into_iter().filter_map(|life| deaths::claim(cx, life));
    let mut labels: Vec<String> = claims.map(|claim| claim.label()).collect();
    labels.sort();
    match labels.len().saturating_sub(NAMED_MAX) {
        0 => labels.join(", "),
        more => format!("{} and {more} more", labels[..NAMED_MAX].join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::settings::Settings;
    use crate::engine::testing::{START, engine, record};
    use crate::model::MemberStatus;

    #[test]
    fn peer_that_refuses_a_connection_has_exited_unless_heard_afterwards() {
        let (life, tick) = (LifeId(2), Duration::from_micros(1));
        let refused = START + tick;
        for (heard, has_exited) in [(START, true), (refused, true), (refused + tick, false)] {
            let mut engine = engine(Settings::default());
            engine.merge_for_test(START, life, record(life, 1, MemberStatus::Alive));
            let cx = &mut engine.cx;
            let to = cx.members.target(life).expect("it is a member");
            let mut confirmation = Confirmation::new(&LEAVING, START);
            confirmation.add(START, to);
            confirmation.on_connected(refused, to.address, Reached::Refused);
            cx.members.get_mut(life).expect("it is a member").peer.contact_mut().heard = heard;

            cx.now = START + REFUSED_TIMEOUT;
            assert!(confirmation.take_exited(cx).is_empty(), "it may still answer");
            cx.now = refused + REFUSED_TIMEOUT;
            assert_eq!(confirmation.take_exited(cx) == [life], has_exited, "heard at {heard:?}");
        }
    }
}
