//! An election with a quorum, after PaxosLease: this node requests leases in rounds, and answers
//! those of the others. All times are those of the steady clock.

use std::collections::BTreeSet;
use std::time::Duration;

use rand::Rng;

use crate::engine::context::Context;
use crate::engine::coordination::leases::field::{Field, TURN};
use crate::engine::coordination::leases::granter::{Granter, Request, round_time};
use crate::engine::coordination::leases::office::{Numbers, Office};
use crate::error::shown;
use crate::model::event::Level;
use crate::model::{LifeId, MemberStatus};
use crate::store::leaders::Candidate;
use crate::time::Time;
use crate::wire::frame::{Frame, Lease, LeaseAnswer, LeaseStep, LeaseVerdict};

/// Maximum number of times that a request is sent in one round. With a fifth of the packets lost,
/// all of them fail once in 27,000 rounds.
const TRIES: u32 = 10;

/// One request of this node to all candidates.
#[derive(Debug)]
struct Round {
    request: Request,
    sent: Time,
    repeat_at: Time,
    granted: BTreeSet<LifeId>,
    /// Candidates that grant to nobody yet, and so do not count for the majority.
    starting: BTreeSet<LifeId>,
}

/// This node's part in the election.
#[derive(Debug)]
pub(super) struct Vote {
    granter: Granter,
    round: Option<Round>,
    /// The last round whose grants are not given back.
    unreleased: Option<u64>,
    /// When the grants of a lost tenure are given back.
    release_at: Option<Time>,
    /// The last candidate that has released a round, and that round.
    last_release: Option<(LifeId, u64)>,
}

fn send(cx: &mut Context, to: LifeId, frame: &Frame<'_>) {
    if let Some(to) = cx.members.target(to) {
        cx.send(to, frame);
    }
}

fn lease_frame(office: &Office, step: LeaseStep, round: u64, term: u64) -> Frame<'static> {
    let (quorum, lease_ms) =
        (office.options.quorum as u64, office.options.lease.as_millis() as u64);
    Frame::Lease(Lease { name: office.seat.name.clone(), step, round, term, quorum, lease_ms })
}

fn log(cx: &Context, office: &Office, text: impl FnOnce() -> String) {
    cx.log(Level::Debug, || format!("election {}: {}", shown(&office.seat.name), text()));
}

fn label(cx: &Context, life: LifeId) -> String {
    cx.members.view(life).map_or_else(|| format!("{life:?}"), |view| view.label().to_string())
}

impl Vote {
    pub(super) fn new(now: Time, lease: Duration) -> Vote {
        let granter = Granter::new(now, lease);
        Vote { granter, round: None, unreleased: None, release_at: None, last_release: None }
    }

    /// Handles `LEASE` of a candidate with the same options.
    pub(super) fn on_lease(&mut self, cx: &mut Context, office: &Office, from: LifeId, of: &Lease) {
        debug_assert_eq!(of.quorum, office.options.quorum as u64, "candidates share the quorum");
        if of.step == LeaseStep::Release {
            log(cx, office, || format!("{} releases round {}", label(cx, from), of.round));
            self.last_release = Some((from, of.round));
            return self.granter.on_release(cx.clocks.steady, from, of.round);
        }
        // A renewal that its release has overtaken would make the successor yield for a lease.
        if self.last_release.is_some_and(|(life, round)| life == from && of.round <= round) {
            return;
        }
        let is_renewal = of.step == LeaseStep::Renewal;
        // Of two candidates that ask at once one must yield, or neither may get a quorum.
        if self.round.as_ref().is_some_and(|round| !round.request.is_renewal) {
            let field = Field::read(cx, &office.seat.name);
            let is_before = cx.members.claim(from).is_some_and(|c| field.precedes(cx, &c.contact));
            if is_renewal || is_before {
                self.release(cx, office, &field);
            }
        }
        self.answer(cx, office, Request { from, round: of.round, term: of.term, is_renewal });
    }

    fn answer(&mut self, cx: &mut Context, office: &Office, request: Request) {
        if let Some(verdict) = self.granter.on_request(cx.clocks.steady, request) {
            log(cx, office, || {
                let Request { from, round, term, .. } = request;
                format!("answering round {round}, term {term} of {}: {verdict:?}", label(cx, from))
            });
            let (name, term) = (office.seat.name.clone(), self.granter.highest());
            let answer = LeaseAnswer { name, verdict, round: request.round, term };
            send(cx, request.from, &Frame::LeaseAnswer(answer));
        }
    }

    /// Handles `LEASE_ANSWER`. The next step counts it.
    pub(super) fn on_answer(&mut self, from: LifeId, answer: &LeaseAnswer) {
        let is_open = |round: &&mut Round| round.request.round == answer.round;
        let Some(round) = self.round.as_mut().filter(is_open) else { return };
        match answer.verdict {
            LeaseVerdict::Granted => _ = round.granted.insert(from),
            LeaseVerdict::Starting => _ = round.starting.insert(from),
            LeaseVerdict::Outdated => self.granter.note_term(answer.term + 1, from),
        }
    }

    /// Gives back all grants. The host must not rely on a lease any more.
    pub(super) fn release(&mut self, cx: &mut Context, office: &Office, field: &Field<'_>) {
        debug_assert!(office.tenure.is_none(), "a leader never releases the grants of its lease");
        (self.round, self.release_at) = (None, None);
        let Some(round) = self.unreleased.take() else { return };
        self.granter.on_release(cx.clocks.steady, cx.me(), round);
        let frame = lease_frame(office, LeaseStep::Release, round, 0);
        field.others.iter().for_each(|other| send(cx, other.life(), &frame));
    }

    /// Ends the tenure and the round. The grants stay for as long as the host was promised.
    pub(super) fn lose(&mut self, cx: &mut Context, office: &mut Office, why: &str) {
        let at = office.lose(cx, why).or(self.release_at).unwrap_or(cx.clocks.steady);
        (self.round, self.release_at, office.quiet_until) = (None, Some(at), at);
    }

    /// Takes all steps that are possible now. Returns the time of the next one.
    pub(super) fn step(
        &mut self,
        cx: &mut Context,
        (office, numbers): (&mut Office, &mut Numbers),
        field: &Field<'_>,
    ) -> Time {
        debug_assert!(office.options.quorum > 0, "only an election with a quorum has rounds");
        let now = cx.clocks.steady;
        field.others.iter().for_each(|other| self.granter.note_term(other.term, other.life()));
        if office.tenure.is_some_and(|tenure| tenure.until <= now) {
            self.lose(
                cx,
                office,
                "too few candidates renewed its lease, or its process was paused",
            );
        }
        if self.release_at.is_some_and(|at| at <= now) {
            self.release(cx, office, field);
        }
        self.count(cx, office, field);
        let start = self.review(cx, office, field);
        if let Some(request) = self.granter.take_due(now) {
            self.answer(cx, office, request);
        }
        if start.unwrap_or_else(|| self.next_start(cx, office, field)) <= now {
            self.begin(cx, office, numbers);
            self.count(cx, office, field);
        }
        let repeat = self.repeat(cx, office, field);
        let times = [office.tenure.map(|tenure| tenure.until), self.release_at, self.granter.due()];
        let next = repeat.unwrap_or_else(|| self.next_start(cx, office, field));
        times.into_iter().flatten().fold(next, Time::min)
    }

    /// Grants that the open round has and needs.
    fn tally(&self, office: &Office, field: &Field<'_>) -> Option<(usize, usize)> {
        let round = self.round.as_ref()?;
        // Suspects do not count, or each restart would need more grants until its death is known.
        let counts = |other: &&Candidate| {
            let is_able = other.member.status == MemberStatus::Alive
                && !round.starting.contains(&other.life());
            is_able || round.granted.contains(&other.life())
        };
        let voters = 1 + field.others.iter().filter(counts).count();
        Some((round.granted.len(), office.options.quorum.max(voters / 2 + 1)))
    }

    /// Takes the lease if the open round has enough grants, and its time is not over.
    fn count(&mut self, cx: &mut Context, office: &mut Office, field: &Field<'_>) {
        let is_won = self.tally(office, field).is_some_and(|(has, needs)| has >= needs);
        let is_open = |round: &mut Round| cx.clocks.steady < round.sent + office.options.lease / 2;
        if let Some(round) = self.round.take_if(|round| is_won && is_open(round)) {
            debug_assert!(round.granted.len() >= office.options.quorum, "a lease needs a quorum");
            log(cx, office, || {
                let Request { round: number, term, .. } = round.request;
                format!("won round {number}, term {term} with {} grants", round.granted.len())
            });
            office.hold(cx, round.request.term, round.sent);
        }
    }

    /// Ends a round that cannot succeed. Returns the time of the next one if it follows at once.
    fn review(&mut self, cx: &mut Context, office: &mut Office, field: &Field<'_>) -> Option<Time> {
        let (now, time, round) =
            (cx.clocks.steady, round_time(office.options.lease), self.round.as_ref()?);
        let is_over = round.sent + time <= now;
        if round.request.is_renewal {
            return is_over.then_some(now);
        }
        if is_over {
            self.release(cx, office, field);
            office.quiet_until = now + time.mul_f64(cx.rng.random());
            return None;
        }
        // The grants stay, because a later round of the same life takes them over.
        self.granter.is_outdated(round.request.term, cx.me()).then_some(now)
    }

    /// When this node begins a round.
    fn next_start(&self, cx: &Context, office: &Office, field: &Field<'_>) -> Time {
        if self.round.is_some() {
            return Time::NEVER;
        }
        if office.tenure.is_some() {
            return office.renew_at;
        }
        let is_possible = cx.store.is_synced()
            && office.is_ready(cx)
            && 1 + field.others.len() >= office.options.quorum
            && field.conflict(office.options).is_none();
        if !is_possible {
            return Time::NEVER;
        }
        self.granter.free_at().max(office.quiet_until) + field.delay(cx, self.granter.holder())
    }

    /// Begins a round with this node's own grant.
    fn begin(&mut self, cx: &Context, office: &Office, numbers: &mut Numbers) {
        let (now, held) = (cx.clocks.steady, office.tenure.map(|tenure| tenure.term));
        let term = held.unwrap_or_else(|| numbers.next_term(cx, self.granter.highest()));
        let request = Request {
            from: cx.me(),
            round: numbers.next_round(),
            term,
            is_renewal: held.is_some(),
        };
        let is_granted = self.granter.on_request(now, request) == Some(LeaseVerdict::Granted);
        let granted = is_granted.then_some(cx.me()).into_iter().collect();
        log(cx, office, || format!("starting round {}, term {term}", request.round));
        self.unreleased = Some(request.round);
        self.round =
            Some(Round { request, sent: now, repeat_at: now, granted, starting: BTreeSet::new() });
    }

    /// Sends the open round to the candidates that have not granted it, if that is due. Returns
    /// when the round needs the next step.
    fn repeat(&mut self, cx: &mut Context, office: &Office, field: &Field<'_>) -> Option<Time> {
        let (now, time) = (cx.clocks.steady, round_time(office.options.lease));
        let round = self.round.as_mut()?;
        if round.repeat_at <= now {
            round.repeat_at = now + (time / TRIES).max(TURN);
            let Request { round: number, term, is_renewal, .. } = round.request;
            let step = if is_renewal { LeaseStep::Renewal } else { LeaseStep::Request };
            let frame = lease_frame(office, step, number, term);
            let open = field.others.iter().filter(|other| !round.granted.contains(&other.life()));
            open.for_each(|other| send(cx, other.life(), &frame));
        }
        Some(round.repeat_at.min(round.sent + time))
    }

    /// Checks the open round and the grants against the leadership.
    pub(super) fn check_invariants(&self, office: &Office) -> Result<(), &'static str> {
        let term = office.tenure.map(|tenure| tenure.term);
        let request = self.round.as_ref().map(|round| round.request);
        if request.is_some_and(|request| request.is_renewal.then_some(request.term) != term) {
            Err("a round must renew the leader's term, and only a leader renews")
        } else if request.is_some_and(|request| self.unreleased != Some(request.round)) {
            Err("the grants of the open round could not be released")
        } else if term.is_some() && (self.unreleased.is_none() || self.release_at.is_some()) {
            Err("the leader's grants are released, or about to be")
        } else {
            Ok(())
        }
    }

    /// Why this node does not lead, if there are enough candidates and none leads.
    pub(super) fn explain(&self, cx: &Context, office: &Office, field: &Field<'_>) -> String {
        let lease = office.options.lease;
        match self.tally(office, field) {
            Some((has, needs)) => format!("it has {has} of the {needs} votes that it needs"),
            None if self.granter.is_starting(cx.clocks.steady) => {
                format!("a new candidate must wait for one lease period, {lease:?}")
            }
            None => "it is waiting for its turn, or for another lease to expire".to_owned(),
        }
    }
}
