//! Hands terms to the application's work, and tells the engine when that work starts and stops.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use crate::error::{Error, Result, Status, shown};
use crate::model::HEALTH_TTL;
use crate::model::event::{Level, leadership};
use crate::store::Store;
use crate::store::leaders::{Seat, TARGET, leader_of};
use crate::store::news::News;
use crate::time::Time;

impl Store {
    /// Starts the work of the current term. `Ok(None)`: the job is over. `None`: keep waiting.
    pub fn take_term(&self, now: Time, seat: &Seat) -> Option<Result<Option<u64>>> {
        let (why_over, is_beaten) = (self.why_over(), self.is_beaten(now, seat));
        let mut state = seat.state.lock();
        if state.work.is_over() {
            // A candidate's caller expects a term or an error.
            let stopped = || Error::new(Status::Left, "this node has stopped campaigning");
            return Some(if state.work.is_candidate { Err(stopped()) } else { Ok(None) });
        }
        if let Some(error) = state.tenure.clone().err().or(why_over) {
            drop(state);
            let waits = error.status() == Status::Banned && seat.outlasts_bans();
            return (!waits).then_some(Err(error));
        }
        let held = state.tenure.as_ref().ok().copied().flatten();
        if let Some(tenure) = held.filter(|it| now < it.until && state.work.may_start(it.term)) {
            state.work.start(now, tenure.term);
            return Some(Ok(Some(tenure.term)));
        }
        // A caller that is waiting does not hang, even if it woke too late for a slot.
        if state.work.is_scheduled && !state.work.is_job_running() && state.work.finish() {
            self.news.add(News::CANDIDATES);
        }
        state.work.is_stopped = is_beaten;
        is_beaten.then_some(Ok(None))
    }

    /// Whether the seat tries to acquire the lease only once, and another member leads.
    fn is_beaten(&self, now: Time, seat: &Seat) -> bool {
        let is_trying = {
            let work = &seat.state.lock().work;
            work.is_once() && !work.is_over() && !work.is_job_running()
        };
        is_trying
            && leader_of(&self.candidates(now, &seat.name)).is_some_and(|it| !it.member.is_self)
    }

    /// Notes that the work of `term`, or of any term, has returned. Returns the warning that it has
    /// logged if the work keeps returning immediately.
    pub fn finish_work(&self, now: Time, seat: &Seat, term: Option<u64>) -> Option<String> {
        self.end_work(now, seat, term, self.why_over().is_none())
    }

    /// Notes that no work runs, although it may not have completed.
    pub fn interrupt_work(&self, now: Time, seat: &Seat) {
        self.end_work(now, seat, None, seat.scheduler.is_none());
    }

    /// `may_lead`: nothing but the end of its lease can have told the work to stop.
    fn end_work(
        &self,
        now: Time,
        seat: &Seat,
        term: Option<u64>,
        may_lead: bool,
    ) -> Option<String> {
        self.report_overrun(now, seat);
        let mut state = seat.state.lock();
        if term.is_some() && term != state.work.running_term() {
            return None;
        }
        let held = state.usable().filter(|it| may_lead && now < it.until).map(|it| it.term);
        let returns_early = state.work.record_return(now, held);
        let has_changed = state.work.finish();
        drop(state);
        if has_changed {
            self.on_intent_changed();
        }
        returns_early.then(|| self.warn_of_short_runs(seat))
    }

    fn warn_of_short_runs(&self, seat: &Seat) -> String {
        let text = format!(
            "the work for {} keeps returning immediately, which releases the lease and starts it \
             again; if it starts a scheduler, wait for the end of the term and then stop the \
             scheduler",
            shown(&seat.name)
        );
        self.warn("job_returned", Level::Warn, Status::InvalidArgument, TARGET, &text);
        text
    }

    /// Cancels the work of a job for good. Its lease is renewed until the work has returned.
    pub(crate) fn stop_job(&self, seat: &Seat) {
        let was_stopped = std::mem::replace(&mut seat.state.lock().work.is_stopped, true);
        if !was_stopped {
            // A scheduled run continues.
            if seat.scheduler.is_none() || !seat.is_working() {
                self.report_seat(seat, leadership::ENDED, "the job was stopped");
            }
            self.on_intent_changed();
        }
    }

    /// The stopped seat that still holds the election `name`, unless it has a successor.
    pub(crate) fn stopped_seat(&self, name: &str) -> Option<Arc<Seat>> {
        self.all_seats().into_iter().find(|seat| {
            let state = seat.state.lock();
            let (is_stopped, successor) = (state.work.is_stopped, state.successor.clone());
            drop(state);
            seat.name == name && is_stopped && !successor.is_some_and(|it| it.is_active_schedule())
        })
    }

    /// Makes all jobs hand over their terms and stop campaigning, or lets them campaign again.
    pub(in crate::store) fn drain_seats(&self, is_drained: bool) {
        for seat in self.all_seats() {
            let mut state = seat.state.lock();
            let (held, was_usable) = (state.term(), state.usable().is_some());
            state.work.set_drained(is_drained, held);
            let is_canceled = was_usable && state.usable().is_none();
            drop(state);
            if is_canceled {
                self.report_seat(&seat, leadership::ENDED, "this node is drained");
            }
        }
        self.on_intent_changed();
    }

    /// Whether this node holds a term, or work of an ended term is still running.
    pub(in crate::store) fn has_busy_seats(&self) -> bool {
        self.is_leader() || self.all_seats().iter().any(|seat| seat.is_working())
    }

    /// Stops all jobs. Returns whether any work is still running that the node must wait for.
    pub(crate) fn stop_jobs(&self) -> bool {
        self.are_jobs_winding_down.store(false, Ordering::SeqCst);
        for seat in self.all_seats() {
            seat.state.lock().work.is_node_stopping = true;
            self.stop_job(&seat);
        }
        self.awaits_jobs()
    }

    /// Keeps all jobs from starting a term or a slot, without ending them or their work.
    pub(crate) fn wind_down_jobs(&self) {
        self.are_jobs_winding_down.store(true, Ordering::SeqCst);
        self.all_seats().iter().for_each(|seat| self.apply_wind_down(seat));
        self.on_intent_changed();
    }

    /// `seat` must be listed already, or [`Store::stop_jobs`] could miss it and it would never end.
    pub(super) fn apply_wind_down(&self, seat: &Seat) {
        seat.state.lock().work.is_winding_down |= self.are_jobs_winding_down.load(Ordering::SeqCst);
    }

    /// Whether work that [`Store::stop_jobs`] has cancelled is still running.
    pub(super) fn awaits_jobs(&self) -> bool {
        self.all_seats().iter().any(|seat| seat.state.lock().work.is_awaited())
    }

    /// Warns of each job whose work has used up its time to stop.
    pub(crate) fn warn_of_running_jobs(&self) {
        let settings = self.settings();
        let limit = match settings.job_stop_time() {
            time if time == settings.leave_timeout => {
                format!("leave_timeout ({} s)", time.as_secs_f64())
            }
            time => format!("{} s", time.as_secs()),
        };
        for seat in self.all_seats().iter().filter(|it| it.state.lock().work.is_awaited()) {
            let text = format!(
                "the work for {} did not stop within {limit}, so it may \
                 overlap with the next leader; make it stop sooner, or raise leave_timeout",
                shown(&seat.name)
            );
            self.warn_of_unfinished_work("leader_overrun", text);
        }
    }

    /// Reports overruns and blocked event loops, ends backoffs, and wakes the callers whose attempt
    /// to acquire a lease has failed.
    pub(crate) fn review_seats(&self, now: Time, steady: Time) {
        for seat in self.all_seats() {
            self.report_overrun(steady, &seat);
            self.report_blocked_loop(steady, &seat);
            if seat.state.lock().work.history.end_backoff(steady) {
                self.news.add(News::CANDIDATES);
            }
            if self.is_beaten(now, &seat) {
                // Decided here, because a short term may be over before the caller looks.
                let mut state = seat.state.lock();
                state.work.is_stopped |= state.term().is_none();
                drop(state);
                self.report_seat(&seat, leadership::ENDED, "another member is the leader");
            }
        }
    }

    /// Whether work that has outlived its term is still running.
    pub(crate) fn has_overrunning_work(&self) -> bool {
        self.all_seats().iter().any(|seat| seat.state.lock().work.is_overrunning())
    }

    fn report_overrun(&self, now: Time, seat: &Seat) {
        let mut state = seat.state.lock();
        // A successor can start about a tenth of a lease after the term has ended.
        let (held, grace) = (state.term(), state.work.lease / 10);
        let Some((term, late)) = state.work.take_overrun(now, held, grace) else { return };
        drop(state);
        let text = format!(
            "the work for {} was still running {} ms after term {term} ended, so it may overlap \
             with the next leader; make it stop sooner, or use a longer lease",
            shown(&seat.name),
            late.as_millis()
        );
        self.warn("leader_overrun", Level::Warn, Status::Timeout, TARGET, &text);
    }

    /// Notes that the event loop that runs a job is responsive.
    pub(crate) fn report_heartbeat(&self, now: Time, seat: &Seat) {
        let is_news = seat.state.lock().work.heartbeat.beat(now);
        if is_news {
            self.on_intent_changed();
        }
    }

    /// Whether a leader's event loop was reported as blocked, and has not recovered.
    pub(crate) fn has_blocked_loop(&self) -> bool {
        self.all_seats().iter().any(|seat| seat.state.lock().work.heartbeat.is_reported())
    }

    fn report_blocked_loop(&self, now: Time, seat: &Seat) {
        let mut state = seat.state.lock();
        // After a pause of the whole process, the lease has expired, and the loop is not to blame.
        let leads = matches!(state.tenure, Ok(Some(tenure)) if now < tenure.until);
        if !(leads && state.work.heartbeat.take_report(now)) {
            return;
        }
        drop(state);
        let text = format!(
            "the event loop of the job {} was blocked for {} s while this node was its leader; \
             move blocking calls to a thread",
            shown(&seat.name),
            HEALTH_TTL.as_secs()
        );
        self.warn("job_blocked", Level::Warn, Status::Timeout, TARGET, &text);
    }

    fn on_intent_changed(&self) {
        self.news.add(News::CANDIDATES);
        self.waker.wake_engine();
        self.check_goals();
    }

    /// A copy, so that callers hold no lock while they report events.
    fn all_seats(&self) -> Vec<Arc<Seat>> {
        self.seats.lock().clone()
    }
}
