//! Leaders: hosts stand as candidates under names, and one of them leads under each.
//!
//! docs/protocol/leases.md has the rules, and why no two leases overlap.
//!
//! | file | job |
//! | --- | --- |
//! | this one | the candidacies of this node: their start, their end, their frames |
//! | [`office`] | whether this node leads |
//! | [`field`] | the other candidates, and their turns |
//! | [`claim`] | an election without a quorum |
//! | [`vote`] | an election with one |
//! | [`granter`] | the grants of one candidate |
//!
//! Uses the frames `LEASE` and `LEASE_ANSWER`, and the timer `Leases`. May call membership and the
//! store.

mod claim;
mod field;
mod granter;
mod office;
mod vote;

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::timers::Timer;
use crate::error::{Error, Result, Status, shown};
use crate::model::keys::check_election;
use crate::model::{LeaderOptions, LifeId, NodeState};
use crate::store::leaders::{Intent, Seat, leader_of};
use crate::store::news::News;
use crate::time::Time;
use crate::wire::frame::{Lease, LeaseAnswer};
use claim::Claim;
use field::{Field, TURN, is_plausible};
use office::{Numbers, Office};
use vote::Vote;

/// Maximum number of names under which a node stands. Each costs packets of its own, and owners
/// suit many keys better.
const NAMES_MAX: usize = 64;

/// A shorter lease is lost in the pauses of a busy host; nobody waits longer for a new leader.
const LEASES: RangeInclusive<Duration> = Duration::from_millis(500)..=Duration::from_secs(60);

#[derive(Debug)]
enum Rule {
    Claim(Claim),
    Vote(Box<Vote>),
}

/// This node under one name.
#[derive(Debug)]
struct Candidacy {
    office: Office,
    rule: Rule,
    /// It is published. That waits until the node is synced, and can compare its options.
    is_entered: bool,
    /// Time of the next step, by the steady clock.
    next: Time,
}

/// All candidacies of this node.
#[derive(Debug, Default)]
pub(crate) struct Leases {
    all: BTreeMap<String, Candidacy>,
    numbers: Numbers,
}

fn check_options(cx: &Context, options: LeaderOptions) -> Result<()> {
    let (LeaderOptions { quorum, lease }, most) = (options, cx.settings.max_members);
    let text = if !LEASES.contains(&lease) || lease.subsec_nanos() % 1_000_000 != 0 {
        format!("the lease is {lease:?}; it must be 500 ms to 60 s, in whole milliseconds")
    } else if quorum > most {
        format!(
            "quorum {quorum} can never be reached, because max_members is {most}; choose a \
             majority of the candidates"
        )
    } else {
        return Ok(());
    };
    Err(Error::new(Status::InvalidArgument, text))
}

impl Candidacy {
    /// Takes all steps that are possible now. An error ends the candidacy.
    fn step(&mut self, cx: &mut Context, numbers: &mut Numbers) -> Result<()> {
        let (seat, office) = (self.office.seat.clone(), &mut self.office);
        self.next = Time::NEVER;
        if !cx.is_staying() {
            return Err(cx.store.why_over().unwrap_or_else(|| Status::Left.into()));
        }
        if cx.store.state() == NodeState::Banned {
            match &mut self.rule {
                Rule::Claim(_) => _ = office.lose(cx, "it is banned"),
                Rule::Vote(vote) => vote.lose(cx, office, "it is banned"),
            }
            return Ok(());
        }
        let field = Field::read(cx, &seat.name);
        if !self.is_entered {
            if !cx.store.is_synced() {
                return Ok(());
            }
            if let Some(conflict) = field.conflict(office.options) {
                return Err(Error::new(Status::BadSetting, conflict));
            }
            // Candidates that start together see each other before one of them claims.
            (self.is_entered, office.quiet_until) = (true, cx.clocks.steady + TURN);
            office.publish(cx);
        }
        field.warn(cx, office.options);
        match (seat.intent(cx.clocks.steady), &mut self.rule) {
            (Intent::Abstain(why), Rule::Claim(_)) => _ = office.lose(cx, why),
            (Intent::Abstain(why), Rule::Vote(vote)) => vote.lose(cx, office, why),
            (Intent::Release, rule) => {
                office.step_down(cx);
                office.quiet_until = cx.clocks.steady + TURN;
                if let Rule::Vote(vote) = rule {
                    vote.release(cx, office, &field);
                }
            }
            (Intent::Lead { .. }, _) => {}
        }
        self.next = match &mut self.rule {
            Rule::Claim(claim) => claim.step(cx, (office, numbers), &field),
            Rule::Vote(vote) => vote.step(cx, (office, numbers), &field),
        };
        if let Intent::Lead { until } = seat.intent(cx.clocks.steady) {
            self.next = self.next.min(until);
        }
        Ok(())
    }

    /// Ends the candidacy. With `gives_back`, the next leader need not wait for the lease.
    fn end(mut self, cx: &mut Context, why: &Error, gives_back: bool) {
        self.office.close(cx, why);
        if let Rule::Vote(vote) = &mut self.rule
            && gives_back
            && !self.office.seat.keeps_lease()
        {
            vote.release(cx, &self.office, &Field::read(cx, &self.office.seat.name));
        }
    }
}

impl Leases {
    /// Whether this node is a candidate.
    pub(crate) fn is_active(&self) -> bool {
        !self.all.is_empty()
    }

    /// Stands as a candidate. A failure changes nothing.
    pub(crate) fn add(
        &mut self,
        cx: &mut Context,
        seat: Arc<Seat>,
        options: LeaderOptions,
    ) -> Result<()> {
        let name = seat.name.clone();
        check_election(&name)?;
        check_options(cx, options)?;
        if !(seat.outlasts_bans() && cx.store.state() == NodeState::Banned) {
            cx.store.check_writable()?;
        }
        if self.all.contains_key(&name) {
            let text =
                format!("this node is already a candidate in {}; resign first", shown(&name));
            return Err(Error::new(Status::InvalidArgument, text));
        }
        if self.all.len() >= NAMES_MAX {
            let text = format!(
                "cannot campaign in {}: a node can be a candidate in at most {NAMES_MAX} \
                 elections; use owners to distribute that many jobs",
                shown(&name)
            );
            return Err(Error::new(Status::Limit, text));
        }
        let rule = match options.quorum {
            0 => Rule::Claim(Claim::default()),
            _ => Rule::Vote(Box::new(Vote::new(cx.clocks.steady, options.lease))),
        };
        let office = Office::new(seat, options);
        let mut candidacy = Candidacy { office, rule, is_entered: false, next: Time::NEVER };
        candidacy.step(cx, &mut self.numbers)?;
        self.all.insert(name, candidacy);
        self.schedule(cx);
        Ok(())
    }

    /// Resigns, because the host has stopped its work. `why` is the error for hosts that wait.
    pub(crate) fn remove(&mut self, cx: &mut Context, seat: &Seat, why: &Error) {
        if self.all.get(&seat.name).is_some_and(|known| known.office.seat.id == seat.id)
            && let Some(candidacy) = self.all.remove(&seat.name)
        {
            candidacy.end(cx, why, true);
        }
    }

    /// Resigns under all names. At exit the leases run out instead, because threads of the host may
    /// still work.
    pub(crate) fn on_leave(&mut self, cx: &mut Context) {
        let why = Error::new(Status::Left, "this node is leaving the cluster");
        let gives_back = !cx.store.is_frozen();
        for candidacy in std::mem::take(&mut self.all).into_values() {
            candidacy.end(cx, &why, gives_back);
        }
    }

    /// Plans a step of all candidacies if the news may concern them.
    pub(crate) fn on_news(&mut self, cx: &mut Context, news: News) {
        if self.is_active() && (news.has(News::CANDIDATES) || news.has(News::VIEW)) {
            self.all.values_mut().for_each(|candidacy| candidacy.next = Time::default());
            cx.timers.hasten(Timer::Leases, cx.now);
        }
    }

    /// Takes the steps that are due. Housekeeping calls it too, because timers are late after the
    /// host has slept.
    pub(crate) fn on_timeout(&mut self, cx: &mut Context) {
        let due = self.all.iter().filter(|(_, candidacy)| candidacy.next <= cx.clocks.steady);
        for name in due.map(|(name, _)| name.clone()).collect::<Vec<_>>() {
            self.step(cx, &name);
        }
        self.schedule(cx);
    }

    fn step(&mut self, cx: &mut Context, name: &str) {
        let failure = self.all.get_mut(name).and_then(|one| one.step(cx, &mut self.numbers).err());
        if let Some(error) = failure
            && let Some(candidacy) = self.all.remove(name)
        {
            candidacy.end(cx, &error, false);
        }
    }

    fn schedule(&self, cx: &mut Context) {
        let next = self.all.values().map(|one| one.next).min().filter(|at| *at != Time::NEVER);
        let at = next.map_or(Time::NEVER, |next| cx.now + next.since(cx.clocks.steady));
        cx.timers.set(Timer::Leases, at);
    }

    /// The election in which a frame of a member counts.
    fn vote(&mut self, cx: &Context, from: LifeId, name: &str) -> Option<(&mut Vote, &Office)> {
        let is_banned = cx.store.members.is_banned(from) || cx.store.state() == NodeState::Banned;
        match self.all.get_mut(name).filter(|one| one.is_entered && !is_banned)? {
            Candidacy { rule: Rule::Vote(vote), office, .. } => Some((vote, office)),
            _ => None,
        }
    }

    /// Handles `LEASE`. A candidate with other options gets no grant.
    pub(crate) fn on_lease(&mut self, cx: &mut Context, from: LifeId, lease: &Lease) {
        let Some((vote, office)) = self.vote(cx, from, &lease.name) else { return };
        let own = (office.options.quorum as u64, office.options.lease.as_millis() as u64);
        if own == (lease.quorum, lease.lease_ms) && is_plausible(cx, lease.term) {
            vote.on_lease(cx, office, from, lease);
            self.step(cx, &lease.name);
            self.schedule(cx);
        }
    }

    /// Handles `LEASE_ANSWER`.
    pub(crate) fn on_answer(&mut self, cx: &mut Context, from: LifeId, answer: &LeaseAnswer) {
        let vote = self.vote(cx, from, &answer.name).filter(|_| is_plausible(cx, answer.term));
        let Some((vote, _)) = vote else { return };
        vote.on_answer(from, answer);
        self.step(cx, &answer.name);
        self.schedule(cx);
    }

    /// Checks the state of each candidacy, and that a timer is set for its next step.
    pub(crate) fn check_invariants(&self, cx: &Context) -> std::result::Result<(), String> {
        for (name, Candidacy { office, rule, is_entered, next }) in &self.all {
            let checked = if office.tenure.is_some() && !is_entered {
                Err("the leader has not published its candidacy")
            } else if office.tenure.is_some_and(|tenure| *next > tenure.until) {
                Err("the lease would end before the next step")
            } else if *next != Time::NEVER && cx.timers.get(Timer::Leases) == Time::NEVER {
                Err("a step is planned, and no timer is set")
            } else if let Rule::Vote(vote) = rule {
                vote.check_invariants(office)
            } else {
                Ok(())
            };
            checked.map_err(|why| format!("election {}: {why}", shown(name)))?;
        }
        Ok(())
    }

    /// Why this node does not lead under a name.
    pub(crate) fn explain(&self, cx: &Context, name: &str) -> String {
        let Some(Candidacy { office, rule, .. }) = self.all.get(name) else {
            return "it is not a candidate".to_owned();
        };
        let field = Field::read(cx, name);
        let (present, quorum) = (1 + field.others.len(), office.options.quorum);
        if !cx.store.is_synced() {
            "it is not synced with its cluster yet".to_owned()
        } else if let Some(leader) = leader_of(&field.others) {
            format!("member {} is the leader, in term {}", leader.member.label(), leader.term)
        } else if let Some(conflict) = field.conflict(office.options) {
            conflict
        } else if present < quorum {
            format!("only {present} of the {quorum} candidates needed for a quorum are present")
        } else if let Rule::Vote(vote) = rule {
            vote.explain(cx, office, &field)
        } else {
            "it is waiting for its turn".to_owned()
        }
    }
}
