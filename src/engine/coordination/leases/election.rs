//! This node in one election: its current candidacy, and the state that outlives candidacies, so
//! that an application can campaign in a loop of short calls. All times are those of the steady
//! clock.

use std::time::Duration;

use super::claim::Claim;
use super::field::TURN;
use super::granter::round_time;
use super::machine::State;
use super::office::{Numbers, Office};
use super::retirement::Retirement;
use super::saved::Saved;
use super::vote::Vote;
use super::voter::Voter;
use crate::engine::context::Context;
use crate::engine::membership::local;
use crate::engine::telemetry::warnings::WARNING_INTERVAL;
use crate::error::{Error, Result, Status, shown};
use crate::model::keys::voter_key;
use crate::model::{LeaderOptions, LifeId, NodeState, VotersVersion};
use crate::store::leaders::{History, Intent, Rivalry, leader_of};
use crate::time::Time;
use crate::wire::frame::{Lease, LeaseStep, VotersStep};

/// Lease periods without a leader after which a candidate warns. A first election or a failover
/// takes one.
const VACANCY_LEASES: u32 = 2;

/// The last candidacy that was published.
#[derive(Clone, Copy, Debug)]
struct Former {
    options: LeaderOptions,
    ended_at: Time,
    /// It was a try-acquire, whose winner needs the votes of the losers.
    keeps_voting: bool,
}

#[derive(Debug)]
pub(super) struct Election {
    pub voter: Voter,
    /// The current candidacy.
    pub office: Option<Office>,
    /// Time of the next step.
    pub next: Time,
    /// The candidacy is published. That waits until the node is synced and can compare options.
    is_entered: bool,
    former: Option<Former>,
    claim: Claim,
    vote: Vote,
    /// The lease and the history in this node's voter entry, once that is published.
    published: Option<(Duration, History)>,
    /// The configuration that is saved. `None` if the hosts of its voters may have changed.
    saved_version: Option<VotersVersion>,
    /// Until when a lease runs that this node's last term has not released.
    pub abandoned_until: Time,
    /// Since when this candidate knows no leader, not counting the time between its candidacies.
    vacant_since: Option<Time>,
    /// Earliest time of the next warning. One vacant election must not hide that of another.
    warn_at: Time,
}

/// What this node tells the other candidates about its state directory.
fn history(cx: &Context, voter: &Voter) -> History {
    let saved_voters = voter.saved.as_ref().filter(|_| voter.machine.voters().is_empty());
    History {
        disk_id: cx.members.hosts.disk_id,
        is_provisional: false,
        saved_voters: saved_voters.cloned(),
    }
}

impl Election {
    pub(super) fn new(cx: &Context, name: &str, last_round: u64, saved: &Saved) -> Election {
        let mut voter = Voter::new(cx, name, last_round);
        voter.machine.granter.note_term(saved.highest_term(cx), LifeId::NONE);
        voter.saved = saved.voters(cx, name).filter(|_| !cx.settings.has_registry());
        Election {
            voter,
            office: None,
            next: Time::default(),
            is_entered: false,
            former: None,
            claim: Claim::default(),
            vote: Vote::default(),
            published: None,
            saved_version: None,
            abandoned_until: Time::default(),
            vacant_since: None,
            warn_at: Time::default(),
        }
    }

    /// Since when this node has had nothing to do in the election, if it is not a candidate.
    pub(super) fn idle_since(&self) -> Option<Time> {
        let ended_at = self.former.map(|former| former.ended_at).unwrap_or_default();
        self.office.is_none().then(|| ended_at.max(self.voter.machine.granter.free_at()))
    }

    /// Whether this node campaigns, or did a moment ago, and knows no leader.
    pub(super) fn is_vacant(&self, now: Time) -> bool {
        let is_recent = self.former.is_some_and(|f| now < f.ended_at + f.options.lease);
        // An hourly job that has failed for lack of voters must still raise the alert.
        let misses_voters = self.voter.peers.unreachable(self.voter.machine.voters()).count() > 0;
        self.vacant_since.is_some() && (self.office.is_some() || is_recent || misses_voters)
    }

    /// Whether this node takes part in a `LEASE` round. A fixed quorum relies on equal options.
    pub(super) fn accepts(&self, lease: &Lease) -> bool {
        let current = self.office.as_ref().filter(|_| self.is_entered).map(|office| office.options);
        let options = current.or(self.former.filter(|f| f.keeps_voting).map(|f| f.options));
        lease.step == LeaseStep::Release
            || options.is_some_and(|own| {
                (own.quorum as u64, own.lease.as_millis() as u64) == (lease.quorum, lease.lease_ms)
                    && !own.is_auto_quorum()
            })
    }

    /// The options of the current or last candidacy.
    pub(super) fn options(&self) -> Option<LeaderOptions> {
        let current = self.office.as_ref().map(|office| office.options);
        current.or(self.former.map(|former| former.options))
    }

    /// Takes all steps that are possible now. An error has ended the candidacy.
    pub(super) fn step(
        &mut self,
        cx: &mut Context,
        numbers: &mut Numbers,
        saved: &mut Saved,
    ) -> Result<()> {
        // News make a step due. Other steps follow a frame, and the cached view is still valid.
        if self.next <= cx.clocks.steady {
            self.voter.refresh(cx);
            self.claim.observe(cx, &self.voter.field);
            self.saved_version = None;
        }
        if self.options().is_some_and(|options| !options.is_auto_quorum()) {
            self.voter.skip_recovery(cx);
        }
        let stepped = self.step_candidacy(cx, numbers);
        if let Err(error) = &stepped {
            self.end_candidacy(cx, error, false);
        }
        let finish_at = self.vote.finish_term(cx, &mut self.voter).unwrap_or(Time::NEVER);
        self.voter.on_timeout(cx);
        if let Some(office) = &mut self.office
            && !matches!(self.voter.machine.state(), State::Deposed { .. })
        {
            office.on_lease_expired(cx);
        }
        self.publish_history(cx);
        self.publish_voter(cx);
        self.save(cx, numbers, saved);
        self.report_vacancy(cx);
        let step_at = *stepped.as_ref().unwrap_or(&Time::NEVER);
        self.next = self.voter.next_timeout().min(step_at).min(finish_at);
        stepped.map(drop)
    }

    fn step_candidacy(&mut self, cx: &mut Context, numbers: &mut Numbers) -> Result<Time> {
        let now = cx.clocks.steady;
        let Some(office) = &mut self.office else { return Ok(Time::NEVER) };
        if !cx.is_staying() {
            return Err(cx.store.why_over().unwrap_or_else(|| Status::Left.into()));
        }
        if cx.store.state() == NodeState::Banned {
            office.lose(cx, "it is banned");
            self.voter.withdraw(cx);
            // The others may have replaced this voter, and need a moment to say so after the ban.
            let interval = round_time(office.options.lease);
            office.quiet_until = now + interval;
            return Ok(now + interval / 2);
        }
        if !self.is_entered && cx.store.is_synced() {
            self.enter(cx)?;
        }
        let Some(office) = self.office.as_mut().filter(|_| self.is_entered) else {
            return Ok(Time::NEVER);
        };
        self.voter.field.warn(cx, office.options);
        if let Some(why) = self.voter.fenced(cx) {
            office.lose(cx, why);
            self.voter.withdraw(cx);
            return Ok(now + round_time(office.options.lease));
        }
        // Before the intent, so that a run is recorded before its lease is released.
        let schedule_at =
            cx.store.step_schedule(cx.now, cx.clocks, &office.seat, cx.is_only_member);
        // This can expire the watchdog, which counts as a failure.
        let intent = office.seat.intent(now);
        office.report_failure(cx);
        match intent {
            Intent::Lead { .. } => {}
            Intent::Abstain(why) => {
                office.abstain(cx, why);
                self.voter.stop_campaigning(cx);
            }
            Intent::Release => {
                office.step_down(cx);
                office.quiet_until = now + TURN;
                self.voter.resign(cx);
            }
        }
        let next = match office.options.quorum {
            0 => self.claim.step(cx, &self.voter.field, office, numbers),
            _ => self.vote.step(cx, &mut self.voter, office, numbers),
        };
        Ok(match office.seat.intent(now) {
            Intent::Lead { until } => next.min(until).min(schedule_at),
            _ => next,
        })
    }

    /// Publishes the candidacy, unless it must wait for other candidates to go.
    fn enter(&mut self, cx: &mut Context) -> Result<()> {
        let Some(office) = &mut self.office else { return Ok(()) };
        let (now, options) = (cx.clocks.steady, office.options);
        // In a rollout, the candidates without a quorum keep the election until they have gone.
        if options.is_auto_quorum()
            && self.voter.field.others.iter().any(|it| it.options.quorum == 0)
        {
            return Ok(());
        }
        if let Some(conflict) = self.voter.field.conflict(options) {
            return Err(Error::new(Status::BadSetting, conflict));
        }
        let resumed = self.former.filter(|former| former.options == options);
        if resumed.is_none() {
            self.vote = Vote::new(now, cx.is_only_member && cx.has_no_predecessor);
            self.voter.peers.note_lease(self.voter.field.longest_lease(cx).max(options.lease));
        }
        // A fixed quorum needs a new candidate to wait out the grants of the one that it replaces.
        // A node that campaigns again replaces nobody, unless another has taken its place.
        let is_replaced = |former: Former| {
            self.voter.peers.is_outnumbered(former.ended_at, 2 * options.quorum - 1)
        };
        if options.quorum > 0 && !options.is_auto_quorum() && resumed.is_none_or(is_replaced) {
            self.voter.machine.granter.abstain_until(office.created_at + options.lease);
        }
        // Candidates that start together see each other before one of them claims.
        if (resumed.is_none() || options.quorum == 0) && cx.members.peer_count() > 0 {
            office.quiet_until = office.quiet_until.max(now + TURN);
        }
        let gap = resumed.map(|former| now.since(former.ended_at));
        self.vacant_since = self.vacant_since.zip(gap).map(|(since, gap)| since + gap);
        self.is_entered = true;
        office.history = history(cx, &self.voter);
        cx.store.publish_schedule(cx.now, &office.seat, true);
        office.publish(cx);
        Ok(())
    }

    /// Ends the candidacy. With `releases`, the next leader need not wait for the lease.
    pub(super) fn end_candidacy(&mut self, cx: &mut Context, why: &Error, releases: bool) {
        let Some(mut office) = self.office.take() else { return };
        office.close(cx, why);
        // A lease that an earlier candidacy abandoned must still run out.
        if releases && office.has_led && !office.seat.keeps_lease() {
            self.abandoned_until = Time::default();
            self.voter.resign(cx);
        } else {
            if office.has_led {
                self.abandoned_until = cx.clocks.steady + office.options.lease;
            }
            self.voter.stop_campaigning(cx);
        }
        if std::mem::take(&mut self.is_entered) {
            let keeps_voting = office.seat.is_once();
            let ended_at = cx.clocks.steady;
            self.former = Some(Former { options: office.options, ended_at, keeps_voting });
        }
        self.next = self.next.min(self.voter.next_timeout());
    }

    /// Tells the others that they need not wait for this leaving node, unless its lease still runs.
    /// Then starts to delegate its vote.
    pub(super) fn retire(mut self, cx: &mut Context) -> Retirement {
        self.voter.withdraw(cx);
        let is_auto = self.former.is_some_and(|former| former.options.is_auto_quorum());
        if is_auto && *self.voter.machine.state() == State::Follower {
            self.voter.send_voters(cx, self.voter.present(), VotersStep::Retire);
            self.unpublish_voter(cx);
        }
        Retirement::start(cx, self.voter)
    }

    /// Publishes that this node holds a configuration, so that nobody bootstraps without asking it.
    ///
    /// The entry also covers the lease of the configuration's leader. Suppose that A crashes with a
    /// long lease, C joins with a short lease, and B leaves. Only B can tell C how long to wait.
    fn publish_voter(&mut self, cx: &mut Context) {
        let voters = self.voter.machine.voters();
        let mut options = self.options().unwrap_or_default();
        options.lease = options.lease.max(self.voter.peers.lease_of(voters.version.leader));
        if voters.is_empty() {
            return;
        }
        self.voter.review_seed_hosts(cx);
        let history =
            History { is_provisional: !self.voter.is_established, ..history(cx, &self.voter) };
        let entry = Some((options.lease, history.clone()));
        if self.published == entry {
            return;
        }
        let key = voter_key(&self.voter.field.name);
        if cx
            .store
            .publish_candidacy(cx.now, &key, options, (0, Rivalry::default(), history))
            .is_ok()
        {
            self.published = entry;
            local::drain(cx);
        }
    }

    fn publish_history(&mut self, cx: &mut Context) {
        let history = history(cx, &self.voter);
        if let Some(office) = self.office.as_mut().filter(|_| self.is_entered)
            && office.history != history
        {
            office.history = history;
            office.publish(cx);
        }
    }

    /// Saves a new term, and new voters. A registry makes the voters unnecessary.
    fn save(&mut self, cx: &mut Context, numbers: &Numbers, saved: &mut Saved) {
        if !saved.is_enabled() {
            return;
        }
        let voter = &mut self.voter;
        let version = voter.machine.voters().version;
        let is_due = self.saved_version.replace(version) != Some(version)
            && !voter.machine.voters().is_empty()
            && !cx.settings.has_registry();
        let voters = is_due
            .then(|| voter.voters_to_save(cx))
            .filter(|new| voter.saved.replace(new.clone()).as_ref() != Some(new));
        let term = numbers.last_term().max(voter.machine.granter.highest());
        saved.save(cx, &voter.field.name, term, voters);
    }

    pub(super) fn unpublish_voter(&mut self, cx: &mut Context) {
        if self.published.take().is_some() {
            // Fails only if this node has left or failed, and then nobody counts its entries.
            let _ = local::publish(cx, &voter_key(&self.voter.field.name), None);
        }
    }

    /// Warns if the election has had no leader for longer than a failover takes.
    pub(super) fn report_vacancy(&mut self, cx: &mut Context) {
        let now = cx.clocks.steady;
        // A node that never becomes synced never enters, and its job does not run either.
        let is_overdue = |office: &Office| {
            office.created_at + cx.settings.bootstrap_timeout + office.options.lease < now
        };
        let office = self.office.as_ref().filter(|office| self.is_entered || is_overdue(office));
        let leads = office.is_some_and(|office| office.tenure.is_some());
        if leads || leader_of(&self.voter.field.others).is_some() {
            self.vacant_since = None;
        } else if let Some(office) = office {
            let vacancy = now.since(*self.vacant_since.get_or_insert(now));
            if vacancy > self.voter.peers.lease_max().max(office.options.lease) * VACANCY_LEASES
                && self.warn_at <= now
                && cx.warnings.allow_vacancy(cx.now)
            {
                self.warn_at = now + WARNING_INTERVAL;
                let text = format!(
                    "election {} has had no leader for {} s, and this node cannot lead: {}",
                    shown(&self.voter.field.name),
                    vacancy.as_secs(),
                    self.explain(cx)
                );
                cx.warn_now("no_leader", Status::Timeout, text);
            }
        }
    }

    /// Why this node does not lead.
    pub(super) fn explain(&self, cx: &Context) -> String {
        let Some(office) = &self.office else { return "it is not a candidate".to_owned() };
        if !cx.store.is_synced() {
            "it is not synced with its cluster yet".to_owned()
        } else if let Some(leader) = leader_of(&self.voter.field.others) {
            format!("member {} is the leader, in term {}", leader.member.label(), leader.term)
        } else if cx.store.state() == NodeState::Banned {
            "it is banned".to_owned()
        } else if let Some(why) = self.voter.fenced(cx) {
            why.to_owned()
        } else if let Intent::Abstain(why) = office.seat.intent(cx.clocks.steady) {
            why.to_owned()
        } else if let Some(conflict) = self.voter.field.conflict(office.options) {
            conflict
        } else if office.options.quorum > 0 {
            self.vote.explain(cx, &self.voter, office.options)
        } else {
            "it is waiting for its turn".to_owned()
        }
    }

    /// Checks what the application reads against the state machine.
    pub(super) fn check_invariants(&self) -> std::result::Result<(), &'static str> {
        let term_of = |office: &Office| office.tenure.map(|tenure| tenure.term);
        let with_quorum = self.office.as_ref().filter(|office| office.options.quorum > 0);
        let has_resigned = self.voter.resigned_at.is_some();
        let won = match self.voter.machine.state() {
            State::Leading { won, .. } if !has_resigned => Some(won.term),
            _ => None,
        };
        if self.office.as_ref().and_then(term_of).is_some() && !self.is_entered {
            Err("the leader has not published its candidacy")
        } else if with_quorum.and_then(term_of) != won {
            Err("the application and the state machine disagree about the term")
        } else if self.voter.machine.round().is_some() && with_quorum.is_none() && !has_resigned {
            Err("a round is open without a candidacy")
        } else {
            Ok(())
        }
    }
}
