//! The steps of the leader loop, which the Rust API and the C API share: wait for a term, run the
//! work, and report that it has returned.

use std::fmt::Display;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::time::Duration;

use crate::error::{Error, Result, Status};
use crate::model::JobOptions;
use crate::runtime::api::loops::Caller;
use crate::runtime::api::node::Node;
use crate::runtime::api::watch::Watch;
use crate::runtime::host::{clock, panics, worker};
use crate::runtime::task::stderr;
use crate::store::goal::Goal;
use crate::store::leaders::Seat;

impl Node {
    /// Starts to campaign for a job.
    pub(crate) fn watch_job(&self, id: u64, name: &str, mut options: JobOptions) -> Result<Watch> {
        options.watchdog.take_if(|timeout| timeout.is_zero());
        options.election = options.election.normalized();
        self.watch_seat(Seat::for_job(id, name, options), options.election)
    }

    /// Runs `work` in each term, until the job is over or a failure ends it.
    pub(crate) fn run_job<E: From<Error> + Display>(
        &self,
        seat: &Arc<Seat>,
        mut work: impl FnMut(u64) -> std::result::Result<(), E>,
    ) -> std::result::Result<(), E> {
        while let Some(term) = self.next_term(seat, None, false)? {
            self.settle_run(seat, term, catch_unwind(AssertUnwindSafe(|| work(term))))?;
        }
        Ok(())
    }

    /// Reports the error or panic of a run, and passes it on unless the job goes on.
    pub(crate) fn settle_run<E: Display>(
        &self,
        seat: &Seat,
        term: u64,
        outcome: std::thread::Result<std::result::Result<(), E>>,
    ) -> std::result::Result<(), E> {
        match outcome {
            Ok(Err(error)) if self.report_failure(seat, term, &error.to_string()) => Ok(()),
            Ok(result) => result,
            Err(panic) => {
                let text = format!("panic: {}", panics::text(&*panic));
                // Unlike an error, a panic is not excused by a lost term.
                if self.report_failure(seat, term, &text) && seat.retries() {
                    return Ok(());
                }
                resume_unwind(panic)
            }
        }
    }

    /// Waits until a term has ended. Every result but `Timeout` means that it has.
    pub(crate) fn wait_term_end(
        &self,
        watch: &Watch,
        term: u64,
        timeout: Option<Duration>,
    ) -> Result<()> {
        watch.seat()?;
        match self.wait_for(Goal::TermEnd(term), timeout) {
            // After a pause, the clock shows the end before the engine has run.
            Err(error) if error.status() == Status::Timeout => match self.leads(watch)? {
                Some((held, _)) if held == term => Err(error),
                _ => Ok(()),
            },
            result => result,
        }
    }

    /// Finishes the work of the previous term, and waits for a term. `None`: the job is over. The
    /// error of a timeout names what is missing only with `explains`.
    pub(crate) fn next_term(
        &self,
        seat: &Arc<Seat>,
        timeout: Option<Duration>,
        explains: bool,
    ) -> Result<Option<u64>> {
        self.shared().check_process()?;
        self.finish_work(seat, None);
        // An event loop polls on any thread, so only a blocking wait shows where the work runs.
        if timeout != Some(Duration::ZERO) {
            self.note_holder(seat, Caller::thread());
        }
        self.shared().signals.wait(timeout, || self.take_term(seat)).unwrap_or_else(|| {
            seat.outcome_of(if explains { self.explain_seat(seat) } else { Status::Timeout.into() })
        })
    }

    /// [`Node::next_term`] without blocking the thread.
    pub(crate) async fn next_term_async(&self, seat: &Seat) -> Result<Option<u64>> {
        self.shared().check_process()?;
        self.finish_work(seat, None);
        self.shared().signals.wait_async(|| self.take_term(seat)).await
    }

    fn take_term(&self, seat: &Seat) -> Option<Result<Option<u64>>> {
        let taken = match self.store() {
            Ok(store) => store.take_term(clock::now(), seat)?,
            Err(error) => Err(error),
        };
        Some(taken.or_else(|error| seat.outcome_of(error)))
    }

    /// Notes that the work of `term`, or of any term, has returned.
    pub(crate) fn finish_work(&self, seat: &Seat, term: Option<u64>) {
        if let Ok(store) = self.store()
            && let Some(warning) = store.finish_work(clock::now(), seat, term)
        {
            stderr::warn_if_unread(store, &warning);
        }
    }

    /// Reports that the work of `term` has failed with `error`. Returns whether the job goes on.
    pub(crate) fn report_failure(&self, seat: &Seat, term: u64, error: &str) -> bool {
        let Ok(store) = self.store() else { return false };
        let report = store.report_job_failure(clock::now(), seat, term, error);
        stderr::warn_if_unread(store, &report.text);
        report.goes_on
    }

    /// Stops all jobs, and waits for their work, so that leaving can release their leases. The time
    /// for the work counts from the first call. Returns false if `timeout` passes first.
    pub(crate) fn stop_jobs(&self, timeout: Option<Duration>) -> bool {
        // Clients must not call a node that is only waiting for its jobs.
        if let Ok(store) = self.store() {
            store.withdraw_services(clock::now());
        }
        if timeout != Some(Duration::ZERO) {
            self.release_terms(&Caller::thread());
        }
        let is_idle = || !self.store().is_ok_and(|store| store.stop_jobs());
        // Leases are not renewed while a worker thread waits.
        if is_idle() || worker::serves_nodes() {
            return true;
        }
        let (shared, now) = (self.shared(), clock::now());
        let end =
            shared.jobs_deadline.get_or_init(|| now + shared.store.settings().job_stop_time());
        let left = end.since(now);
        let wait = timeout.map_or(left, |timeout| timeout.min(left));
        shared.signals.wait(Some(wait), || is_idle().then_some(())).is_some() || wait == left
    }

    /// Waits for the work of one stopped job, for as long as [`Node::stop_jobs`] would.
    pub(crate) fn await_work(&self, seat: &Seat) {
        let (shared, now) = (self.shared(), clock::now());
        if shared.check().is_ok() && !worker::serves_nodes() {
            let own_end = now + shared.store.settings().job_stop_time();
            let left = shared.jobs_deadline.get().unwrap_or(&own_end).since(now);
            let is_over = || !seat.is_working() || shared.check().is_err();
            shared.signals.wait(Some(left), || is_over().then_some(()));
        }
    }

    /// Starts to leave once the jobs have stopped. Returns what is left of `timeout`.
    pub(crate) fn leave_after_jobs(&self, timeout: Option<Duration>) -> Result<Option<Duration>> {
        let (began, mut left) = (clock::now(), timeout);
        self.shared().check()?;
        self.shared().dispatcher.stop_serving_if_blocked();
        self.release_loops(&Caller::thread());
        if self.store()?.stop_jobs() {
            self.stop_jobs(timeout);
            left = timeout.map(|timeout| timeout.saturating_sub(clock::now().since(began)));
        }
        self.leave_nowait().map(|()| left)
    }
}
