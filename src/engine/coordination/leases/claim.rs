//! An election without a quorum: a candidate claims a term if it sees no leader.
//!
//! When two leaders meet, each publishes how many candidates were on its side, and the leader of
//! the larger side stays. So if A leads B and C, and C elects itself during a short partition, A
//! stays. A then starts a term above C's, because a database may have seen C's fencing token.
//! All times are those of the steady clock.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use super::field::Field;
use super::office::{Numbers, Office};
use crate::engine::context::Context;
use crate::model::LifeId;
use crate::store::leaders::{Candidate, leader_of};
use crate::time::Time;

/// How far a leader looks back for the size of its side. When a partition heals, members return
/// within a few round trips of each other, but possibly ahead of their leader.
const HEALING_TIME: Duration = Duration::from_secs(1);

/// Recent changes of the number of alive candidates, the oldest first.
#[derive(Debug, Default)]
struct Side(VecDeque<(Time, usize)>);

impl Side {
    fn note(&mut self, now: Time, count: usize) {
        if self.0.back().is_none_or(|(_, last)| *last != count) {
            self.0.push_back((now, count));
        }
        while self.0.get(1).is_some_and(|(at, _)| *at + HEALING_TIME <= now) {
            self.0.pop_front();
        }
    }

    fn before_healing(&self) -> u32 {
        self.0.front().map_or(1, |(_, count)| *count as u32)
    }
}

/// This node's part in the election.
#[derive(Debug, Default)]
pub(super) struct Claim {
    highest: u64,
    /// Since when nobody leads.
    vacant_since: Option<Time>,
    side: Side,
    /// Since when each other candidate has been alive without interruption.
    alive_since: BTreeMap<LifeId, Time>,
    /// Since when this leader has seen another.
    contested_since: Option<Time>,
    /// After a pause, this node must learn of a successor before it claims again.
    quiet_until: Time,
}

impl Claim {
    /// Remembers the highest term and the alive candidates, also between two candidacies.
    ///
    /// Suppose that A leads B and C, and C is cut off. C may declare A dead before it has probed B,
    /// but B is not on C's side. So a node that hears no member counts no other candidate.
    pub(super) fn observe(&mut self, cx: &Context, field: &Field) {
        let (now, is_deaf) = (cx.clocks.steady, cx.is_deaf());
        let with_time = |life| (life, self.alive_since.get(&life).copied().unwrap_or(now));
        let alive = field.alive_others().filter(|_| !is_deaf);
        self.alive_since = alive.map(Candidate::life).map(with_time).collect();
        let terms = field.others.iter().map(|other| other.term.max(other.rivalry.highest_term));
        self.highest = terms.fold(self.highest, u64::max);
        if leader_of(&field.others).is_some() {
            self.vacant_since = None;
        }
    }

    /// Takes all steps that are possible now. Returns the time of the next one.
    pub(super) fn step(
        &mut self,
        cx: &mut Context,
        field: &Field,
        office: &mut Office,
        numbers: &mut Numbers,
    ) -> Time {
        debug_assert_eq!(office.options.quorum, 0, "only an election without a quorum has claims");
        let now = cx.clocks.steady;
        let leader = leader_of(&field.others);
        if let Some(tenure) = office.tenure {
            self.side.note(now, 1 + self.alive_since.len());
            if tenure.until <= now {
                office.lose(cx, "its process was paused for longer than the lease");
                self.quiet_until = now + office.options.lease;
            } else if let Some(why) = self.contest(cx, field, office, tenure.term) {
                office.lose(cx, &why);
            } else if leader.is_none() && self.highest > tenure.term {
                // A candidate that saw the election vacant between the two terms would claim it.
                office.end_term(cx, "another leader had a higher term, so a new term must begin");
                return self.claim(cx, office, numbers);
            } else {
                if office.renew_at <= now {
                    office.hold(cx, tenure.term, now);
                }
                return office.renew_at;
            }
        }
        if leader.is_some_and(|leader| leader.term < self.highest) {
            office.report_term(cx, self.highest);
        }
        if leader.is_some() || !office.may_campaign(cx, field) {
            self.vacant_since = None;
            return Time::NEVER;
        }
        let since = *self.vacant_since.get_or_insert(now);
        let earliest = since.max(office.quiet_until).max(self.quiet_until);
        let turn = earliest + field.delay(cx, office.failed_term(), None, |_| true);
        if now < turn {
            return turn;
        }
        self.side = Side([(now, self.initial_side(now))].into());
        self.side.note(now, 1 + self.alive_since.len());
        self.claim(cx, office, numbers)
    }

    /// The side of a new leader, without the candidates that have only just returned.
    ///
    /// Suppose that A leads B, and the partitioned C declares A dead just as the partition heals.
    /// C may then claim while B has returned and A has not. B was on A's side, so it must not count
    /// for C.
    fn initial_side(&self, now: Time) -> usize {
        1 + self.alive_since.values().filter(|since| **since + HEALING_TIME <= now).count()
    }

    fn claim(&mut self, cx: &mut Context, office: &mut Office, numbers: &mut Numbers) -> Time {
        let now = cx.clocks.steady;
        (self.vacant_since, self.contested_since) = (None, None);
        self.highest = numbers.next_term(cx, self.highest);
        office.hold(cx, self.highest, now);
        office.renew_at
    }

    /// Compares this leader with the others. Returns why it must step down, if it must.
    fn contest(
        &mut self,
        cx: &mut Context,
        field: &Field,
        office: &mut Office,
        term: u64,
    ) -> Option<String> {
        let now = cx.clocks.steady;
        if leader_of(&field.others).is_none() {
            self.contested_since = None;
            office.report_side(cx, 0);
            return None;
        }
        let since = *self.contested_since.get_or_insert_with(|| {
            office.report_side(cx, self.side.before_healing());
            now
        });
        let own = office.side();
        let beats = |rival: &Candidate| {
            let is_later = (rival.term, rival.life()) > (term, cx.me());
            let why = match rival.rivalry.side {
                Some(0) if now < since + office.options.lease => None,
                // The rival does not hear this node.
                Some(0) | None => is_later.then_some("has a higher term"),
                Some(1) if own == 1 => (!is_later).then_some("was elected first"),
                // The earlier leader may not have noticed all of its losses yet.
                Some(side) if side == own => is_later.then_some("has a higher term"),
                Some(side) => (side > own).then_some("led the larger side of a partition"),
            };
            why.map(|why| format!("member {} {why}", rival.member.label()))
        };
        field.others.iter().filter(|other| other.term > 0).find_map(beats)
    }
}
