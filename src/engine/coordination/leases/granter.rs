//! The side of a candidate that grants leases: to one life at a time. Knows no engine.

use std::time::Duration;

use crate::model::{LifeId, VotersVersion};
use crate::time::Time;
use crate::wire::frame::LeaseVerdict;

/// Time of one round, and between two renewals. So a leader has two rounds before its lease ends.
pub(super) fn round_time(lease: Duration) -> Duration {
    lease / 3
}

/// A request for a lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Request {
    pub from: LifeId,
    pub round: u64,
    pub term: u64,
    /// The sender leads.
    pub is_renewal: bool,
    pub lease: Duration,
    /// The sender's configuration. `None` with a fixed quorum.
    pub version: Option<VotersVersion>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Grant {
    to: LifeId,
    /// The highest round in which it was granted.
    round: u64,
    until: Time,
    is_given_back: bool,
}

/// All times are those of the steady clock.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Granter {
    /// A former process may have granted a lease that lasts until then.
    ready_at: Time,
    /// The last grant; it may be over.
    grant: Option<Grant>,
    /// The last request that had to wait, and until when its sender wants an answer.
    waiting: Option<(Request, Time)>,
    /// The highest term, and whose it is.
    highest: (u64, LifeId),
}

impl Granter {
    /// Grants nothing before `time`.
    pub(super) fn abstain_until(&mut self, time: Time) {
        self.ready_at = self.ready_at.max(time);
    }

    /// The highest term that is known.
    pub(super) fn highest(&self) -> u64 {
        self.highest.0
    }

    /// Whether a first request of a life for a term would be refused.
    pub(super) fn is_outdated(&self, term: u64, of: LifeId) -> bool {
        term <= self.highest.0 && (term, of) != self.highest
    }

    /// Notes a term in which a member leads.
    pub(super) fn note_term(&mut self, term: u64, of: LifeId) {
        if term > self.highest.0 {
            self.highest = (term, of);
        }
    }

    /// From when a lease can be granted to anybody.
    pub(super) fn free_at(&self) -> Time {
        self.grant.map_or(self.ready_at, |grant| grant.until.max(self.ready_at))
    }

    /// The life that got the last grant.
    pub(super) fn holder(&self) -> Option<LifeId> {
        self.grant.map(|grant| grant.to)
    }

    /// Whether this node is in its first lease as a candidate.
    pub(super) fn is_starting(&self, now: Time) -> bool {
        now < self.ready_at
    }

    /// From when a lease can be granted to a life.
    pub(super) fn free_for(&self, life: LifeId) -> Time {
        if self.holder() == Some(life) { self.ready_at } else { self.free_at() }
    }

    /// Answers a request that has arrived by `now`. Without a grant, it may be answered later.
    pub(super) fn on_request(&mut self, now: Time, request: Request) -> Option<LeaseVerdict> {
        let Request { from, round, term, is_renewal, lease, .. } = request;
        let own = self.grant.filter(|grant| grant.to == from);
        if own.is_some_and(|grant| grant.is_given_back && round <= grant.round) {
            return None;
        }
        let round = own.map_or(round, |grant| grant.round.max(round));
        // A delayed request with a shorter lease must not cut a grant short.
        let held_until = own.map_or(now, |grant| grant.until);
        let grant_for = |time| {
            Some(Grant { to: from, round, until: held_until.max(now + time), is_given_back: false })
        };
        if is_renewal {
            self.note_term(term, from);
        }
        if now < self.free_for(from) {
            // The grant is kept for a leader, so that newcomers do not elect another one.
            if is_renewal && (own.is_some() || self.grant.is_none_or(|grant| grant.until <= now)) {
                self.grant = grant_for(lease);
            }
            self.waiting = Some((request, now + round_time(lease)));
            return self.is_starting(now).then_some(LeaseVerdict::Starting);
        }
        self.waiting.take_if(|(waiting, _)| waiting.from == from);
        // A renewal passes, because a round that has failed must not end a term.
        if !is_renewal && self.is_outdated(term, from) {
            // Reserves the grant for the retry. Otherwise A's and B's turns could each come before
            // the other's retry arrives, and they would outbid each other for ever.
            self.grant = grant_for(round_time(lease));
            return Some(LeaseVerdict::Outdated);
        }
        debug_assert!(
            self.grant.is_none_or(|other| other.to == from || other.until <= now),
            "a candidate grants to one instance at a time"
        );
        self.note_term(term, from);
        self.grant = grant_for(lease);
        Some(LeaseVerdict::Granted)
    }

    /// Ends the grant of a life, unless it is of a later round.
    pub(super) fn on_release(&mut self, now: Time, from: LifeId, round: u64) {
        self.waiting.take_if(|(waiting, _)| waiting.from == from && waiting.round <= round);
        if let Some(grant) = self.grant.as_mut().filter(|g| g.to == from && g.round <= round) {
            *grant = Grant { round, until: grant.until.min(now), is_given_back: true, ..*grant };
        }
    }

    /// When the waiting request can be answered.
    pub(super) fn due(&self) -> Option<Time> {
        let (request, until) = self.waiting?;
        Some(self.free_for(request.from)).filter(|due| *due < until)
    }

    /// The waiting request, if it can be answered now.
    pub(super) fn take_due(&mut self, now: Time) -> Option<Request> {
        self.due().filter(|due| *due <= now)?;
        self.waiting.take().filter(|(_, until)| now < *until).map(|(request, _)| request)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use LeaseVerdict::{Granted, Outdated, Starting};

    const LEASE: Duration = Duration::from_millis(900);

    fn at(ms: u64) -> Time {
        Time::from_micros(ms * 1000)
    }

    fn request(from: u64, round: u64, term: u64) -> Request {
        Request { from: LifeId(from), round, term, is_renewal: false, lease: LEASE, version: None }
    }

    #[test]
    fn grant_waits_for_the_first_lease_and_for_the_former_grant() {
        let mut granter = Granter::default();
        granter.abstain_until(at(900));
        assert_eq!(granter.on_request(at(899), request(1, 1, 5)), Some(Starting));
        assert_eq!(granter.take_due(at(900)), Some(request(1, 1, 5)));
        assert_eq!(granter.on_request(at(900), request(1, 1, 5)), Some(Granted));
        assert_eq!(granter.on_request(at(1799), request(2, 1, 6)), None);
        assert_eq!(granter.due(), Some(at(1800)));
        assert_eq!(granter.on_request(at(1800), request(2, 1, 5)), Some(Outdated));
        assert_eq!(granter.on_request(at(1800), request(2, 2, 6)), Some(Granted));
    }

    #[test]
    fn late_packets_neither_end_nor_revive_a_grant() {
        let mut granter = Granter::default();
        granter.on_request(at(1000), request(1, 2, 5));
        granter.on_request(at(1001), request(1, 1, 5));
        granter.on_release(at(1002), LifeId(1), 1);
        granter.on_release(at(1002), LifeId(2), 9);
        assert_eq!(granter.free_at(), at(1901));
        granter.on_release(at(1003), LifeId(1), 3);
        assert_eq!(granter.on_request(at(1004), request(1, 3, 5)), None);
        assert_eq!(granter.free_at(), at(1003));
    }
}
