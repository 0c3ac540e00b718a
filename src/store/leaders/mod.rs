//! Elections as hosts read them: this node's seats, and the entries of all candidates. The engine
//! decides who leads.

pub(super) mod failures;
mod heartbeat;
mod history;
mod jobs;
pub mod schedule;
mod work;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use prost::Message;

use crate::error::{Error, Result, Status};
use crate::lock::Mutex;
use crate::model::event::{kind, leadership};
use crate::model::keys::{LEAD_PREFIX, check_election, lead_key};
use crate::model::{JobOptions, LeaderOptions, LifeId, VOTERS_MAX};
use crate::store::entries::entry::EntryView;
use crate::store::events::queue::Note;
pub use crate::store::leaders::failures::JobFailure;
use crate::store::leaders::schedule::{Schedule, Scheduler};
pub use crate::store::leaders::work::Intent;
use crate::store::leaders::work::Work;
use crate::store::members::MemberView;
use crate::store::news::News;
use crate::store::{SetRequest, Store};
use crate::time::Time;
use crate::wire::frame::COUNTER_LIMIT;
use crate::wire::proto::cluster_gossip as proto;

/// Part of the library that the log lines about jobs name.
const TARGET: &str = "engine";

const TYPE_URL: &str = "type.googleapis.com/cluster_gossip.Candidacy";

/// The time for which this node leads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tenure {
    /// No other tenure of this node has this term, under whatever name.
    pub term: u64,
    /// The end of the lease, by the steady clock.
    pub until: Time,
}

/// This node as a candidate under one name. The engine writes it, and hosts read it.
#[derive(Debug)]
pub struct Seat {
    /// The watch whose subscriptions get its events.
    pub id: u64,
    /// Name of the election.
    pub name: String,
    state: Mutex<SeatState>,
    scheduler: Option<Box<Scheduler>>,
}

/// The tenure and the work share a lock, so that no work starts in a term that is being released.
#[derive(Debug)]
struct SeatState {
    /// An error: this node is no candidate any more.
    pub tenure: Result<Option<Tenure>>,
    pub work: Work,
    has_led: bool,
    /// A schedule of the same name that was registered during this seat's last run.
    successor: Option<Arc<Seat>>,
}

impl SeatState {
    /// The term that the engine holds.
    fn term(&self) -> Option<u64> {
        Some(self.tenure.as_ref().ok()?.as_ref()?.term)
    }

    /// The tenure, unless the work was told to stop.
    fn usable(&self) -> Option<Tenure> {
        self.tenure.as_ref().ok()?.filter(|tenure| self.work.may_continue(tenure.term))
    }
}

impl Seat {
    /// A seat whose terms the application takes one by one.
    pub fn for_candidate(id: u64, name: &str, options: LeaderOptions) -> Seat {
        let mut work = Work::new(JobOptions::from(options).no_retry());
        work.is_candidate = true;
        Seat::with_work(id, name, work)
    }

    /// A seat that holds its lease only while the work of a job runs.
    pub fn for_job(id: u64, name: &str, options: JobOptions) -> Seat {
        Seat::with_work(id, name, Work::new(options))
    }

    /// A seat whose work runs when a slot is due, for at most `timeout`.
    pub fn for_schedule(
        id: u64,
        name: &str,
        schedule: Schedule,
        timeout: Option<Duration>,
    ) -> Seat {
        let mut work = Work::new(JobOptions { watchdog: timeout, ..JobOptions::new() });
        work.is_scheduled = true;
        Seat {
            scheduler: Some(Box::new(Scheduler::new(schedule))),
            ..Seat::with_work(id, name, work)
        }
    }

    /// The slot of the latest scheduled run, in milliseconds since the Unix epoch.
    pub fn slot(&self) -> Option<i64> {
        self.state.lock().work.latest_run.map(|run| run.slot)
    }

    /// The last successful slot before that run.
    pub fn since(&self) -> Option<i64> {
        self.state.lock().work.latest_run.map(|run| run.since)
    }

    /// Whether this is a schedule that has not been stopped.
    pub(crate) fn is_active_schedule(&self) -> bool {
        let state = self.state.lock();
        self.scheduler.is_some() && !state.work.is_stopped && state.tenure.is_ok()
    }

    /// Leaves it to the application to stop running work when the node is drained.
    pub(crate) fn outlast_drain(&self) {
        self.state.lock().work.outlasts_drain = true;
    }

    /// Lets `next` campaign as soon as this stopped seat has resigned. Returns false if that can
    /// happen now, because no work is running.
    pub(crate) fn queue_successor(&self, next: &Arc<Seat>) -> bool {
        let mut state = self.state.lock();
        let is_working = state.work.is_job_running();
        state.successor = is_working.then(|| next.clone());
        is_working
    }

    /// The seat that is waiting for this seat to resign, unless it was stopped meanwhile.
    pub(crate) fn take_successor(&self) -> Option<Arc<Seat>> {
        let successor = self.state.lock().successor.take();
        successor.filter(|seat| seat.is_active_schedule())
    }

    pub(crate) fn is_working(&self) -> bool {
        self.state.lock().work.is_job_running()
    }

    fn with_work(id: u64, name: &str, work: Work) -> Seat {
        let state = SeatState { tenure: Ok(None), work, has_led: false, successor: None };
        Seat { id, name: name.to_owned(), state: Mutex::new(state), scheduler: None }
    }

    /// What the engine must do for the application. A change raises `News::CANDIDATES`.
    pub fn intent(&self, steady: Time) -> Intent {
        let mut state = self.state.lock();
        let held = state.term();
        state.work.intent(steady, held)
    }

    /// Whether the lease must run out when the candidacy ends, because work may still be running.
    /// The answer is final only after the seat has ended, because work can start until then.
    pub fn keeps_lease(&self) -> bool {
        let state = self.state.lock();
        state.work.is_job_running() || (state.work.is_abandoned && state.has_led)
    }

    /// Sets whether the candidacy ends without a sign that the work has stopped.
    pub fn set_abandoned(&self, is_abandoned: bool) {
        self.state.lock().work.is_abandoned = is_abandoned;
    }

    /// Whether this is a repeating job, which waits for a ban to be lifted instead of failing.
    pub fn outlasts_bans(&self) -> bool {
        let work = &self.state.lock().work;
        !work.is_candidate && !work.is_once()
    }

    /// Whether this is a try-acquire.
    pub(crate) fn is_once(&self) -> bool {
        self.state.lock().work.is_once()
    }

    /// Keeps a leaving node from waiting for the running work. Its lease then runs out.
    pub(crate) fn stop_awaiting_work(&self) {
        self.state.lock().work.is_leaver = true;
    }

    pub(crate) fn retries(&self) -> bool {
        self.state.lock().work.retries()
    }

    pub(crate) fn failed_term(&self) -> u64 {
        self.state.lock().work.failed_term
    }

    pub(crate) fn is_candidate(&self) -> bool {
        self.state.lock().work.is_candidate
    }

    /// The result of a wait for a term that ends with `error`. A shutdown is a job's normal end.
    pub(crate) fn outcome_of(&self, error: Error) -> Result<Option<u64>> {
        let is_shutdown = matches!(error.status(), Status::Left | Status::Closed);
        if is_shutdown && !self.is_candidate() { Ok(None) } else { Err(error) }
    }

    /// Restarts the watchdog, if the work of `term` is still running.
    pub fn report_progress(&self, steady: Time, term: u64) {
        self.state.lock().work.report_progress(steady, term);
    }

    /// The term, and the time that is left of the lease, if this node leads. `steady` reads the
    /// steady clock.
    ///
    /// # Errors
    /// Why this node is no candidate any more.
    pub fn leads(&self, steady: impl FnOnce() -> Time) -> Result<Option<(u64, Duration)>> {
        let state = self.state.lock();
        state.tenure.as_ref().map_err(Error::clone)?;
        let Some(Tenure { term, until }) = state.usable() else { return Ok(None) };
        let left = until.since(steady());
        Ok((!left.is_zero()).then_some((term, left)))
    }
}

/// What a present member states as a candidate.
#[derive(Clone, Debug)]
pub struct Candidate {
    /// The member.
    pub member: MemberView,
    /// Its options.
    pub options: LeaderOptions,
    /// The term in which it leads; 0 if it does not.
    pub term: u64,
    /// What decides between it and other candidates.
    pub rivalry: Rivalry,
    /// What it knows of the election's past.
    pub history: History,
}

/// The fields of a candidacy that tell a restart from a first start.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct History {
    /// The ID of the member's state directory, or 0.
    pub disk_id: u64,
    /// The election has not had members on a majority of the seed hosts yet.
    pub is_provisional: bool,
    /// The voters in its state directory, until it has a voter configuration.
    pub saved_voters: Option<proto::SavedVoters>,
}

/// The fields of a candidacy that order the candidates, and that resolve a split brain in an
/// election without a quorum.
#[derive(Clone, Copy, Debug, Default)]
pub struct Rivalry {
    /// Number of candidates on the side of a leader that sees another leader, and otherwise 0.
    /// `None` with a quorum.
    pub side: Option<u32>,
    /// A term that the leader must exceed.
    pub highest_term: u64,
    /// The last term in which the job failed with the retry option, or 0.
    pub failed_term: u64,
}

impl Candidate {
    /// Its life.
    pub fn life(&self) -> LifeId {
        self.member.life.nonce
    }
}

/// The candidate with the highest term, if any leads.
pub fn leader_of(candidates: &[Candidate]) -> Option<&Candidate> {
    candidates.iter().filter(|one| one.term > 0).max_by_key(|one| (one.term, one.life()))
}

impl Store {
    /// A malformed entry makes no candidate.
    fn candidate(&self, view: &EntryView) -> Option<Candidate> {
        let read = proto::Candidacy::decode(view.entry.value()).ok()?;
        let lease = Duration::from_millis(read.lease_ms.into());
        let options = match read.quorum {
            u32::MAX => LeaderOptions::new().auto_quorum().lease(lease),
            quorum => LeaderOptions::new().quorum(quorum as usize).lease(lease),
        };
        let proto::Candidacy { side, highest_term, failed_term, .. } = read;
        let rivalry = Rivalry { side, highest_term, failed_term };
        let proto::Candidacy { disk_id, is_provisional, saved_voters, .. } = read;
        let fits =
            |saved: &proto::SavedVoters| saved.current.len().max(saved.next.len()) <= VOTERS_MAX;
        let history = History { disk_id, is_provisional, saved_voters: saved_voters.filter(fits) };
        let member = self.members.get(view.entry.head().life.nonce)?;
        (read.term < COUNTER_LIMIT).then_some(Candidate {
            member,
            options,
            term: read.term,
            rivalry,
            history,
        })
    }

    /// The present candidates under a name, ordered by member id.
    pub fn candidates(&self, now: Time, name: &str) -> Vec<Candidate> {
        self.candidacies(now, &lead_key(name), false)
    }

    /// Decodes the entries under a candidate key or a voter key.
    pub(crate) fn candidacies(&self, now: Time, key: &str, with_departed: bool) -> Vec<Candidate> {
        let entries = self.get(now, None, key, with_departed);
        entries.iter().filter_map(|view| self.candidate(view)).collect()
    }

    /// The present candidates under all names.
    ///
    /// # Errors
    /// `NotReady`: the node is not synced.
    pub fn elections(&self, now: Time) -> Result<BTreeMap<String, Vec<Candidate>>> {
        self.check_synced()?;
        let mut all: BTreeMap<String, Vec<Candidate>> = BTreeMap::new();
        for view in self.get_prefix(now, None, LEAD_PREFIX, false) {
            if let Some(candidate) = self.candidate(&view) {
                all.entry(view.key()[LEAD_PREFIX.len()..].to_owned()).or_default().push(candidate);
            }
        }
        Ok(all)
    }

    /// The present member with the highest term under a name.
    ///
    /// # Errors
    /// `InvalidArgument`: the name. `NotReady`: the node is not synced.
    pub fn leader(&self, now: Time, name: &str) -> Result<Option<MemberView>> {
        check_election(name)?;
        self.check_synced()?;
        Ok(leader_of(&self.candidates(now, name)).map(|leader| leader.member.clone()))
    }

    /// Publishes this node as a candidate, with its term if it leads.
    pub(crate) fn publish_candidacy(
        &self,
        now: Time,
        key: &str,
        options: LeaderOptions,
        (term, rivalry, history): (u64, Rivalry, History),
    ) -> Result<u64> {
        let Rivalry { side, highest_term, failed_term } = rivalry;
        let (quorum, lease_ms) = (options.wire_quorum(), options.lease.as_millis() as u32);
        let History { disk_id, is_provisional, saved_voters } = history;
        let value = proto::Candidacy {
            quorum,
            lease_ms,
            term,
            side,
            highest_term,
            failed_term,
            disk_id,
            is_provisional,
            saved_voters,
        }
        .encode_to_vec();
        self.set_reserved(now, key, SetRequest::if_changed(TYPE_URL, &value))
    }

    /// Tracks a seat until [`Store::end_seat`].
    pub(crate) fn add_seat(&self, seat: Arc<Seat>, lease: Duration) {
        // Otherwise a loop around a candidate would win new terms while the node waits to leave.
        let is_stopping = self.awaits_jobs();
        let mut state = seat.state.lock();
        (state.work.lease, state.work.is_stopped) = (lease, state.work.is_stopped || is_stopping);
        let held = state.term();
        state.work.set_drained(self.is_drained(), held);
        drop(state);
        if self.is_drained() {
            self.news.add(News::CANDIDATES);
        }
        self.job_failures.forget_ended(&seat.name);
        self.seats.lock().push(seat.clone());
        self.apply_wind_down(&seat);
    }

    /// Whether the application may still work in a term.
    pub(super) fn has_term(&self, term: u64) -> bool {
        let has_it = |seat: &Arc<Seat>| seat.state.lock().usable().is_some_and(|t| t.term == term);
        self.seats.lock().iter().any(has_it)
    }

    /// Whether this node leads in any election.
    pub(crate) fn is_leader(&self) -> bool {
        self.seats.lock().iter().any(|seat| seat.state.lock().term().is_some())
    }

    /// Shows hosts a new or longer tenure, or its end. `why` is the text of the event.
    pub(crate) fn show_tenure(&self, seat: &Seat, tenure: Option<Tenure>, why: &str) {
        self.change_seat(seat, Ok(tenure), why);
    }

    /// Shows hosts that this node is no candidate any more.
    pub(crate) fn end_seat(&self, seat: &Seat, error: &Error) {
        self.change_seat(seat, Err(error.clone()), error.message());
        self.seats.lock().retain(|other| !std::ptr::eq(&**other, seat));
    }

    fn change_seat(&self, seat: &Seat, tenure: Result<Option<Tenure>>, why: &str) {
        let mut state = seat.state.lock();
        if state.tenure.is_err() {
            return;
        }
        let (former, is_over) = (state.term(), tenure.is_err());
        state.tenure = tenure;
        let term = state.term();
        state.has_led |= term.is_some();
        drop(state);
        if former != term || is_over {
            let code = if term.is_some() { leadership::BEGUN } else { leadership::ENDED };
            self.report_seat(seat, code, why);
        }
    }

    /// Sends the seat's event, and wakes the callers that wait.
    pub(super) fn report_seat(&self, seat: &Seat, code: i32, why: &str) {
        if !self.is_frozen() {
            let note = Note { kind: kind::LEADER, code, text: why.into(), ..Note::default() };
            self.hub.watch(seat.id, &note);
            self.check_goals();
        }
    }
}
