//! Calls that may block without end: look-ups of names, and work with files.
//!
//! Each has a thread of its own, which belongs to no event loop. So no call waits for another one,
//! and neither the end of a node nor that of the process waits for any. The system cannot cancel
//! such a call. To bound the threads, await a [`Job`] before starting the next, or use [`Jobs`].

use std::collections::BTreeMap;
use std::sync::{Arc, Condvar, PoisonError};
use std::time::Duration;

use tokio::sync::Notify;

use crate::lock::Mutex;
use crate::runtime::host::fork::PerProcess;
use crate::runtime::host::panics::caught;
use crate::runtime::host::signals;

/// The result of a job. The error is a text for people.
pub(crate) type Outcome<T> = Result<T, String>;

/// A call that runs, or has ended. Dropping this does not end it.
#[derive(Clone, Debug)]
pub(crate) struct Job<T>(Arc<State<T>>);

#[derive(Debug)]
struct State<T> {
    outcome: Mutex<Option<Outcome<T>>>,
    for_threads: Condvar,
    for_tasks: Notify,
}

impl<T: Clone + Send + 'static> Job<T> {
    /// Starts `work`. The job fails if the system refuses the thread, or if `work` panics.
    pub(crate) fn start(work: impl FnOnce() -> Outcome<T> + Send + 'static) -> Job<T> {
        let job = Job(Arc::new(State {
            outcome: Mutex::new(None),
            for_threads: Condvar::new(),
            for_tasks: Notify::new(),
        }));
        let running = job.clone();
        let run = move || running.end(caught(work).unwrap_or_else(Err));
        let thread = std::thread::Builder::new().name("gossip-blocking".into());
        if let Err(e) = signals::with_quiet_mask(|| thread.spawn(run)) {
            job.end(Err(format!("cannot create a thread: {e}")));
        }
        job
    }

    fn end(&self, outcome: Outcome<T>) {
        *self.0.outcome.lock() = Some(outcome);
        self.0.for_threads.notify_all();
        self.0.for_tasks.notify_waiters();
    }

    /// Whether the call has not returned yet.
    pub(crate) fn is_running(&self) -> bool {
        self.0.outcome.lock().is_none()
    }

    /// The result, if the call has returned.
    pub(crate) fn outcome(&self) -> Option<Outcome<T>> {
        self.0.outcome.lock().clone()
    }

    /// Waits for the result in a task.
    pub(crate) async fn ended(&self) -> Outcome<T> {
        loop {
            // It receives notifications from here on, so none is lost after the check.
            let notified = self.0.for_tasks.notified();
            if let Some(outcome) = self.outcome() {
                return outcome;
            }
            notified.await;
        }
    }

    /// Blocks this thread until there is a result. `None` after `timeout`.
    pub(crate) fn wait(&self, timeout: Duration) -> Option<Outcome<T>> {
        let outcome = self.0.outcome.lock();
        let waited = self.0.for_threads.wait_timeout_while(outcome, timeout, |o| o.is_none());
        waited.unwrap_or_else(PoisonError::into_inner).0.clone()
    }
}

/// The running jobs of one kind in this process, at most one for each key.
pub(crate) struct Jobs<T: Send + 'static>(PerProcess<Mutex<BTreeMap<String, Job<T>>>>);

impl<T: Clone + Send + 'static> Jobs<T> {
    /// No jobs.
    pub(crate) const fn new() -> Jobs<T> {
        Jobs(PerProcess::new())
    }

    /// The running job with this key. If there is none, starts `work` on the key.
    pub(crate) fn join(&'static self, key: &str, work: fn(&str) -> Outcome<T>) -> Job<T> {
        let jobs = self.0.get(Mutex::default);
        let mut running = jobs.lock();
        // A job that had no thread, or has panicked, could not remove itself.
        if let Some(job) = running.get(key).filter(|job| job.is_running()) {
            return job.clone();
        }
        let own = key.to_owned();
        let job = Job::start(move || {
            let outcome = work(&own);
            jobs.lock().remove(&own);
            outcome
        });
        running.insert(key.to_owned(), job.clone());
        job
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::RwLock;
    use std::sync::atomic::{AtomicUsize, Ordering};

    #[tokio::test]
    async fn hanging_jobs_run_once_and_delay_no_other() {
        static JOBS: Jobs<usize> = Jobs::new();
        static GATE: RwLock<()> = RwLock::new(());
        static CALLS: AtomicUsize = AtomicUsize::new(0);
        let hang = |key: &str| {
            CALLS.fetch_add(1, Ordering::SeqCst);
            GATE.read().map(|_| key.len()).map_err(|e| e.to_string())
        };
        let closed = GATE.write().unwrap();
        let slow: Vec<_> = (0..60).map(|i| JOBS.join(&"x".repeat(i % 20), hang)).collect();
        assert_eq!(JOBS.join("good", |_| Ok(7)).wait(Duration::MAX), Some(Ok(7)));
        assert_eq!(slow[0].wait(Duration::ZERO), None);
        drop(closed);
        for (i, job) in slow.iter().enumerate() {
            assert_eq!(job.ended().await, Ok(i % 20));
        }
        assert_eq!(CALLS.load(Ordering::SeqCst), 20);
        assert_eq!(JOBS.join("good", |_| Ok(8)).ended().await, Ok(8), "no result is kept");
    }
}
