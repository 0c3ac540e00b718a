//! The application's work under a lease: when it must stop, and when the lease may be released.
//!
//! This is a state machine without locks or clocks. All times are those of the steady clock.

use std::time::Duration;

use crate::model::JobOptions;
use crate::store::leaders::heartbeat::Heartbeat;
use crate::store::leaders::history::History;
use crate::time::Time;

/// Time in which the application must start a run that is due. If it does not, it hangs.
const START_TIMEOUT: Duration = Duration::from_secs(5);

const DRAINED: &str = "it is drained";

/// What the application needs from the election right now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Intent {
    /// Campaign, or renew the lease.
    Lead {
        /// When the engine must ask again, such as at the watchdog's deadline.
        until: Time,
    },
    /// Vote, but do not campaign. A current term ends for this reason, and its lease runs out.
    Abstain(&'static str),
    /// The work has returned: end the term, release its lease, and stay a candidate.
    Release,
}

/// What a failure of the work means for its job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Failure {
    /// The job campaigns again after this backoff.
    Retried(Duration),
    /// The record of the job's schedule decides when the run is retried.
    Scheduled,
    /// The term was already lost, so the job campaigns again. Canceled work often fails with an
    /// error of its own, such as an aborted query or a rejected fencing token.
    AfterTerm,
    /// The job was stopping anyway.
    WhileStopping,
    /// A drain has canceled the work, and the job campaigns again when the drain ends.
    WhileDrained,
    /// The caller wanted only one term, and gets the error.
    OnlyTerm,
    /// The failure ends a job that was meant to keep running.
    Fatal,
}

/// What the application is asked to run. Times are milliseconds since the Unix epoch.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Offer {
    pub slot: i64,
    /// The last successful slot.
    pub since: i64,
    /// An operator or a program has requested the run.
    pub is_requested: bool,
}

/// A slot of a schedule, from when it is offered to the application until it is recorded.
#[derive(Debug)]
pub(super) struct Attempt {
    pub term: u64,
    pub offer: Offer,
    /// The application has taken it.
    pub has_started: bool,
    /// `None` while it runs, and if it was interrupted.
    pub outcome: Option<Outcome>,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Succeeded,
    /// The application has reported this error.
    Failed(String),
    /// The application has not started or finished the run in time.
    Stalled(&'static str),
}

/// Work that was given a term and has not returned yet.
#[derive(Clone, Copy, Debug)]
struct Running {
    term: u64,
    started_at: Time,
    has_failed: bool,
    /// When the term ended; `Time::NEVER` while it lasts.
    ended_at: Time,
    is_overrun_reported: bool,
}

/// The work of one candidacy. Methods take the term that the engine holds as `held`.
#[derive(Debug, Default)]
pub(super) struct Work {
    pub job: JobOptions,
    /// The application takes the terms one by one. It keeps the lease between two runs, and gets an
    /// error where a repeating job would end or wait.
    pub is_candidate: bool,
    pub lease: Duration,
    /// The job was told to stop for good.
    pub is_stopped: bool,
    /// It was told so because the node is about to leave.
    pub is_node_stopping: bool,
    /// The job is about to be stopped. Running work continues, but no term or slot starts.
    pub is_winding_down: bool,
    /// The candidacy ends without a sign that the work has stopped.
    pub is_abandoned: bool,
    /// Leaving does not wait for the running work, because that work is what leaves.
    pub is_leaver: bool,
    pub history: History,
    pub heartbeat: Heartbeat,
    /// The last term in which a job with the retry option failed or hung, or 0.
    pub failed_term: u64,
    /// The job runs only when a slot is offered, and keeps its lease between the runs.
    pub is_scheduled: bool,
    /// The latest run that the application has started.
    pub latest_run: Option<Offer>,
    /// A drain does not cancel running work, because the application stops that work itself.
    pub outlasts_drain: bool,
    is_drained: bool,
    /// The last term that a drain has ended. It stays over, even if the drain ends first.
    drained_term: Option<u64>,
    attempt: Option<Attempt>,
    running: Option<Running>,
    /// The last term whose job has returned.
    finished: Option<u64>,
    /// The term that the watchdog guards, and the time of its last progress.
    progress: Option<(u64, Time)>,
    /// The term whose watchdog has expired.
    stalled: Option<u64>,
}

impl Work {
    pub(super) fn new(job: JobOptions) -> Work {
        Work { job, ..Work::default() }
    }

    pub(super) fn intent(&mut self, now: Time, held: Option<u64>) -> Intent {
        let Some(term) = held else {
            if self.is_drained {
                return Intent::Abstain(DRAINED);
            }
            if self.history.is_backing_off() {
                return Intent::Abstain("its job has failed, and is waiting to be retried");
            }
            // A node whose application hangs must not win again, or the job would run nowhere.
            let is_busy = self.running.is_some()
                || self.stalled.is_some()
                || self.is_over()
                || self.is_winding_down
                || self.heartbeat.is_blocked(now);
            return match is_busy {
                true => Intent::Abstain("its application is not ready for a new term"),
                false => Intent::Lead { until: Time::NEVER },
            };
        };
        let is_in_use = self.running_term() == held;
        if !is_in_use {
            // A candidate may work without having taken its term, so its lease must run out.
            if self.is_candidate && self.is_drained_in(term) {
                return Intent::Abstain(DRAINED);
            }
            if !self.may_use(term) {
                return Intent::Release;
            }
            // A leader that outlasts a rival moves directly to a higher term. Its previous work
            // needs time to stop, but must not keep the job from running elsewhere if it hangs.
            if let Some(previous) = &mut self.running {
                previous.ended_at = previous.ended_at.min(now);
                let until = previous.ended_at + self.lease;
                return if now < until { Intent::Lead { until } } else { Intent::Release };
            }
        }
        let (until, why) = self.deadline(now, term);
        if now < until {
            return Intent::Lead { until };
        }
        self.stalled = held;
        if self.retries() {
            self.failed_term = term;
        }
        self.conclude(term, Outcome::Stalled(why));
        Intent::Abstain(why)
    }

    /// When the application loses `term` unless it makes progress, and why.
    fn deadline(&mut self, now: Time, term: u64) -> (Time, &'static str) {
        let Some((watchdog, why)) = self.watchdog() else {
            // Only its timeout ends a scheduled run, because an interrupted run is repeated.
            let until = if self.is_scheduled { Time::NEVER } else { self.heartbeat.deadline() };
            return (until, "its event loop is blocked");
        };
        // Starts at the election, because the application may hang before it takes the term.
        self.progress.take_if(|(guarded, _)| *guarded != term);
        (self.progress.get_or_insert((term, now)).1 + watchdog, why)
    }

    /// The time within which the application must make progress, and what it means if it does not.
    fn watchdog(&self) -> Option<(Duration, &'static str)> {
        let timeout = self.job.watchdog;
        match (self.is_scheduled, self.running) {
            (false, _) => {
                timeout.zip(Some("its work reported no progress within the watchdog timeout"))
            }
            (true, Some(_)) => timeout.zip(Some("the run exceeded its timeout")),
            (true, None) => {
                self.offered().map(|_| (START_TIMEOUT, "the application did not start the run"))
            }
        }
    }

    fn offered(&self) -> Option<&Attempt> {
        self.attempt.as_ref().filter(|attempt| attempt.outcome.is_none())
    }

    /// Whether a slot can be offered in a term that the engine holds.
    pub(super) fn is_idle(&self, term: u64) -> bool {
        self.takes_work(term) && self.attempt.is_none() && self.running.is_none()
    }

    pub(super) fn offer(&mut self, now: Time, term: u64, offer: Offer) {
        self.attempt = Some(Attempt { term, offer, has_started: false, outcome: None });
        self.progress = Some((term, now));
    }

    /// Sets the outcome of the attempt of `term`, unless it has one.
    pub(super) fn conclude(&mut self, term: u64, outcome: Outcome) {
        if let Some(attempt) = self.attempt.as_mut().filter(|attempt| attempt.term == term) {
            attempt.outcome.get_or_insert(outcome);
        }
    }

    /// Removes the attempt if it is over.
    pub(super) fn take_attempt(&mut self, held: Option<u64>) -> Option<Attempt> {
        self.attempt.take_if(|attempt| attempt.outcome.is_some() || held != Some(attempt.term))
    }

    /// Whether work may start in a term that the engine holds.
    pub(super) fn may_start(&self, term: u64) -> bool {
        let is_due = || self.offered().is_some_and(|attempt| attempt.term == term);
        self.takes_work(term) && (!self.is_scheduled || is_due())
    }

    fn takes_work(&self, term: u64) -> bool {
        self.may_use(term) && !self.is_winding_down
    }

    /// Whether work may go on in a term that the engine holds. Stopping a schedule does not cancel
    /// its run, because an interrupted run would have to be repeated.
    pub(super) fn may_continue(&self, term: u64) -> bool {
        match self.is_scheduled {
            true => self.running_term() == Some(term) && self.stalled != Some(term),
            // A single term cannot be handed over, so a drain waits for its work.
            false
                if self.running_term() == Some(term) && (self.outlasts_drain || self.is_once()) =>
            {
                self.is_usable(term)
            }
            false => self.may_use(term),
        }
    }

    pub(super) fn set_drained(&mut self, is_drained: bool, held: Option<u64>) {
        self.is_drained = is_drained;
        self.drained_term = held.filter(|_| is_drained).or(self.drained_term);
    }

    fn is_drained_in(&self, term: u64) -> bool {
        self.is_drained || self.drained_term == Some(term)
    }

    /// Whether the application may work in a term that the engine holds.
    pub(super) fn may_use(&self, term: u64) -> bool {
        self.is_usable(term) && !self.is_drained_in(term)
    }

    fn is_usable(&self, term: u64) -> bool {
        !self.is_over() && self.finished != Some(term) && self.stalled != Some(term)
    }

    /// Whether the job takes no further term.
    pub(super) fn is_over(&self) -> bool {
        self.is_stopped || (self.is_once() && self.finished.is_some())
    }

    pub(super) fn is_once(&self) -> bool {
        self.job.once
    }

    pub(super) fn retries(&self) -> bool {
        self.job.retry && !self.job.once
    }

    pub(super) fn running_term(&self) -> Option<u64> {
        self.running.map(|running| running.term)
    }

    pub(super) fn is_job_running(&self) -> bool {
        self.running.is_some()
    }

    /// Whether a leaving node waits for the work.
    pub(super) fn is_awaited(&self) -> bool {
        self.is_node_stopping && self.is_job_running() && !self.is_leaver
    }

    pub(super) fn is_overrunning(&self) -> bool {
        self.running.is_some_and(|running| running.is_overrun_reported)
    }

    pub(super) fn start(&mut self, now: Time, term: u64) {
        self.running = Some(Running {
            term,
            started_at: now,
            has_failed: false,
            ended_at: Time::NEVER,
            is_overrun_reported: false,
        });
        self.is_leaver = false;
        self.progress = Some((term, now));
        self.attempt.iter_mut().for_each(|attempt| attempt.has_started = true);
        self.latest_run = self.attempt.as_ref().map(|attempt| attempt.offer);
    }

    pub(super) fn report_progress(&mut self, now: Time, term: u64) {
        if self.running_term() == Some(term) && self.stalled.is_none() && !self.is_scheduled {
            self.progress = Some((term, now));
        }
    }

    /// Records that the work has failed. `is_lost`: its term had already ended.
    pub(super) fn fail(&mut self, now: Time, is_lost: bool) -> Failure {
        let mut run_time = Duration::ZERO;
        if let Some(running) = &mut self.running {
            running.has_failed = true;
            run_time = now.since(running.started_at);
        }
        if self.is_scheduled && !is_lost {
            self.failed_term = self.running_term().unwrap_or(self.failed_term);
            Failure::Scheduled
        } else if self.is_stopped {
            Failure::WhileStopping
        } else if self.is_candidate || self.job.once {
            Failure::OnlyTerm
        } else if is_lost && self.running_term().is_some_and(|term| self.is_drained_in(term)) {
            Failure::WhileDrained
        } else if self.retries() && !self.is_scheduled {
            self.failed_term = self.running_term().unwrap_or(self.failed_term);
            Failure::Retried(self.history.back_off(now, run_time))
        } else if is_lost {
            Failure::AfterTerm
        } else {
            Failure::Fatal
        }
    }

    /// Records that a job's work has returned. Returns whether to warn of short runs.
    pub(super) fn record_return(&mut self, now: Time, held: Option<u64>) -> bool {
        let Some(run) = self.running.filter(|run| !self.is_candidate && !run.has_failed) else {
            return false;
        };
        let leads = held == Some(run.term) && self.may_continue(run.term);
        if self.is_scheduled {
            // A run that has lost its lease was told to stop, so its return proves nothing.
            if leads {
                self.conclude(run.term, Outcome::Succeeded);
            }
            return false;
        }
        self.history.record_success(now, now.since(run.started_at), leads)
    }

    /// Notes that no work runs. Returns whether that changes the intent.
    pub(super) fn finish(&mut self) -> bool {
        let term = self.running.take().map(|running| running.term);
        let keeps_term = self.is_candidate
            || self.attempt.as_ref().is_some_and(|it| it.outcome == Some(Outcome::Succeeded));
        if !keeps_term {
            self.finished = term.or(self.finished);
        }
        self.stalled.take().or(term).is_some()
    }

    /// The term of work that has outlived it by more than `grace`, and by how long. Reports each
    /// term once.
    pub(super) fn take_overrun(
        &mut self,
        now: Time,
        held: Option<u64>,
        grace: Duration,
    ) -> Option<(u64, Duration)> {
        let running = self.running.as_mut().filter(|running| Some(running.term) != held)?;
        running.ended_at = running.ended_at.min(now);
        let late = now.since(running.ended_at);
        let is_new = late > grace && !std::mem::replace(&mut running.is_overrun_reported, true);
        is_new.then_some((running.term, late))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);
    const LEAD: Intent = Intent::Lead { until: Time::NEVER };

    fn at(ms: u64) -> Time {
        Time::from_micros(ms * 1000)
    }

    #[test]
    fn stopped_job_renews_its_lease_until_the_work_returns() {
        let mut work = Work::new(JobOptions::new());
        work.start(at(0), 7);
        work.is_stopped = true;
        assert!(!work.may_use(7));
        assert_eq!(work.intent(at(1), Some(7)), LEAD);
        work.finish();
        assert_eq!(work.intent(at(2), Some(7)), Intent::Release);
        assert!(matches!(work.intent(at(3), None), Intent::Abstain(_)));
    }

    #[test]
    fn retried_job_releases_its_lease_and_abstains_during_the_backoff() {
        let mut work = Work::new(JobOptions::new());
        work.start(at(0), 7);
        assert_eq!(work.fail(at(0), false), Failure::Retried(SECOND));
        assert_eq!(work.intent(at(0), Some(7)), LEAD);
        work.record_return(at(0), Some(7));
        work.finish();
        assert_eq!(work.intent(at(0), Some(7)), Intent::Release);
        assert!(!work.history.end_backoff(at(999)));
        assert!(matches!(work.intent(at(999), None), Intent::Abstain(_)));
        assert!(work.history.end_backoff(at(1000)));
        assert_eq!(work.intent(at(1000), None), LEAD);
        work.start(at(1000), 8);
        assert_eq!(work.fail(at(1000), false), Failure::Retried(2 * SECOND));
    }

    fn scheduled(options: JobOptions) -> Work {
        Work { is_scheduled: true, ..Work::new(options) }
    }

    fn outcome(work: &mut Work, held: Option<u64>) -> Option<Outcome> {
        work.take_attempt(held).expect("the attempt is over").outcome
    }

    #[test]
    fn schedule_keeps_its_lease_between_runs_and_finishes_a_run_when_stopped() {
        let mut work = scheduled(JobOptions::new());
        for (slot, is_stopped) in [(1, false), (2, true)] {
            assert_eq!(work.intent(at(0), Some(7)), LEAD);
            assert!(work.is_idle(7) && !work.may_start(7));
            work.offer(at(0), 7, Offer { slot, ..Offer::default() });
            assert!(work.may_start(7));
            work.start(at(0), 7);
            work.is_stopped = is_stopped;
            assert!(work.may_continue(7));
            work.record_return(at(1), Some(7));
            work.finish();
            assert_eq!(outcome(&mut work, Some(7)), Some(Outcome::Succeeded));
        }
        assert_eq!(work.intent(at(2), Some(7)), Intent::Release);
    }

    #[test]
    fn scheduled_run_that_returns_after_its_term_is_not_a_success() {
        let mut work = scheduled(JobOptions::new());
        work.offer(at(0), 7, Offer::default());
        work.start(at(0), 7);
        work.record_return(at(1), None);
        work.finish();
        assert_eq!(outcome(&mut work, None), None);
    }

    #[test]
    fn schedule_loses_its_lease_if_a_run_does_not_start_or_end_in_time() {
        for (starts, limit) in [(false, at(5000)), (true, at(60_000))] {
            let mut work = scheduled(JobOptions::new().watchdog(60 * SECOND));
            work.offer(at(0), 7, Offer::default());
            if starts {
                work.start(at(0), 7);
                work.report_progress(at(1000), 7);
            }
            assert_eq!(work.intent(at(1000), Some(7)), Intent::Lead { until: limit });
            assert!(matches!(work.intent(limit, Some(7)), Intent::Abstain(_)));
            assert!(matches!(outcome(&mut work, None), Some(Outcome::Stalled(_))));
            assert!(matches!(work.intent(limit, None), Intent::Abstain(_)));
        }
    }

    #[test]
    fn drain_cancels_a_job_for_the_rest_of_its_term_and_its_error_is_excused() {
        let mut work = Work::new(JobOptions::new().no_retry());
        work.start(at(0), 7);
        work.set_drained(true, Some(7));
        assert_eq!(work.intent(at(0), Some(7)), LEAD);
        work.set_drained(false, Some(7));
        assert!(!work.may_continue(7));
        assert_eq!(work.fail(at(0), true), Failure::WhileDrained);
        work.finish();
        assert_eq!(work.intent(at(0), Some(7)), Intent::Release);
        assert_eq!(work.intent(at(0), None), LEAD);
    }

    #[test]
    fn drain_waits_for_a_run_and_a_try_acquire_and_releases_no_lease_of_a_candidate() {
        for mut work in [scheduled(JobOptions::new()), Work::new(JobOptions::new().once())] {
            work.start(at(0), 7);
            work.set_drained(true, Some(7));
            assert!(work.may_continue(7));
            work.finish();
            assert_eq!(work.intent(at(0), Some(7)), Intent::Release);
            assert_eq!(work.intent(at(0), None), Intent::Abstain(DRAINED));
        }
        let mut work = Work { is_candidate: true, ..Work::new(JobOptions::new()) };
        work.set_drained(true, Some(7));
        assert_eq!(work.intent(at(0), Some(7)), Intent::Abstain(DRAINED));
    }

    #[test]
    fn try_acquire_is_never_retried() {
        let mut work = Work::new(JobOptions::new().once());
        work.start(at(0), 7);
        assert_eq!(work.fail(at(0), false), Failure::OnlyTerm);
        assert!(!work.retries());
    }

    #[test]
    fn only_progress_in_the_current_term_defers_the_watchdog() {
        let mut work = Work::new(JobOptions::new().watchdog(SECOND));
        work.start(at(0), 7);
        work.report_progress(at(500), 7);
        work.report_progress(at(900), 6);
        assert_eq!(work.intent(at(1499), Some(7)), Intent::Lead { until: at(1500) });
        assert!(matches!(work.intent(at(1500), Some(7)), Intent::Abstain(_)));
    }

    #[test]
    fn watchdog_ends_a_term_that_the_application_never_takes() {
        let mut work = Work::new(JobOptions::new().watchdog(SECOND));
        assert_eq!(work.intent(at(5000), Some(7)), Intent::Lead { until: at(6000) });
        assert!(matches!(work.intent(at(6000), Some(7)), Intent::Abstain(_)));
        assert!(matches!(work.intent(at(9000), None), Intent::Abstain(_)));
        assert!(work.finish());
        assert_eq!(work.intent(at(9000), None), LEAD);
    }

    #[test]
    fn blocked_event_loop_is_reported_and_then_loses_its_term() {
        let mut work = Work::new(JobOptions::new());
        work.heartbeat.beat(at(0));
        work.start(at(0), 7);
        assert!(!work.heartbeat.beat(at(2000)));
        assert!(!work.heartbeat.take_report(at(11_999)));
        assert!(work.heartbeat.take_report(at(12_000)));
        assert!(!work.heartbeat.take_report(at(13_000)));
        assert_eq!(work.intent(at(61_999), Some(7)), Intent::Lead { until: at(62_000) });
        assert!(matches!(work.intent(at(62_000), Some(7)), Intent::Abstain(_)));
        assert!(work.heartbeat.beat(at(70_000)));
        assert!(!work.may_use(7));
        work.finish();
        assert_eq!(work.intent(at(70_000), None), LEAD);
    }

    #[test]
    fn follower_with_a_blocked_event_loop_does_not_campaign() {
        let mut work = Work::new(JobOptions::new());
        work.heartbeat.beat(at(0));
        assert_eq!(work.intent(at(9999), None), LEAD);
        assert!(matches!(work.intent(at(10_000), None), Intent::Abstain(_)));
    }

    #[test]
    fn blocked_event_loop_ends_neither_a_scheduled_run_nor_a_term_with_a_watchdog() {
        let guarded = Work::new(JobOptions::new().watchdog(600 * SECOND));
        for (mut work, until) in
            [(scheduled(JobOptions::new()), Time::NEVER), (guarded, at(600_000))]
        {
            work.heartbeat.beat(at(0));
            work.start(at(0), 7);
            assert_eq!(work.intent(at(300_000), Some(7)), Intent::Lead { until });
        }
    }

    #[test]
    fn overrun_is_reported_once_after_the_grace_period() {
        let mut work = Work::new(JobOptions::new());
        work.start(at(0), 7);
        assert_eq!(work.take_overrun(at(5000), Some(7), SECOND), None);
        assert_eq!(work.take_overrun(at(6000), None, SECOND), None);
        assert_eq!(work.take_overrun(at(8000), None, SECOND), Some((7, 2 * SECOND)));
        assert_eq!(work.take_overrun(at(9000), None, SECOND), None);
    }
}
