//! Jobs that run only on the leader, in the Rust API.

use std::fmt::Display;
use std::future::poll_fn;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use crate::error::{Error, Result};
use crate::model::JobOptions;
use crate::runtime::api::job_heartbeat::with_heartbeats;
use crate::runtime::api::leader::{Candidate, Lead};
use crate::runtime::api::node::{Node, next_subscription};
use crate::runtime::api::turn::in_turn;
use crate::runtime::api::watch::Watch;
use crate::store::leaders::Seat;

/// A candidacy that holds the lease for as long as its work runs. Use it instead of
/// [`Node::run_as_leader`] to stop the job from another thread, or to write the loop yourself.
///
/// Only one caller at a time may run the job or take its terms. Dropping it resigns at once.
#[derive(Debug)]
#[must_use]
pub struct LeaderJob {
    pub(super) candidate: Candidate,
    pub(super) seat: Arc<Seat>,
}

/// Leader jobs.
impl Node {
    /// Runs `work` whenever this node leads the election `name`, until the node leaves or is
    /// closed. For periodic work, prefer [`Node::schedule`].
    ///
    /// `work` must return promptly when [`Lead::wait_end`] reports the end of its term. Once it has
    /// returned, the node releases the lease and campaigns again, also after a ban is lifted.
    ///
    /// ```no_run
    /// # use cluster_gossip::{Config, Error, JobOptions, Node};
    /// # use std::time::Duration;
    /// # let node = Node::open(&Config::new().cluster("shop"))?;
    /// node.run_as_leader("cron", JobOptions::new(), |lead| {
    ///     while !lead.wait_end(Some(Duration::from_secs(1))) {
    ///         println!("working in term {}", lead.term());
    ///     }
    ///     Ok::<(), Error>(())
    /// })?;
    /// # Ok::<(), Error>(())
    /// ```
    ///
    /// # Errors
    /// Those of [`Node::leader_job`] and [`LeaderJob::run`].
    pub fn run_as_leader<E: From<Error> + Display>(
        &self,
        name: &str,
        options: JobOptions,
        work: impl FnMut(Lead<'_>) -> std::result::Result<(), E>,
    ) -> std::result::Result<(), E> {
        self.leader_job(name, options)?.run(work)
    }

    /// [`Node::run_as_leader`] for async work, which is dropped when its term ends. Dropping this
    /// future drops the work, and then resigns.
    ///
    /// If this future is not polled for 60 s, because its task or executor is blocked, the node
    /// gives up its term. A job with a [watchdog](JobOptions::watchdog()) is exempt.
    ///
    /// # Errors
    /// Those of [`Node::run_as_leader`].
    pub async fn run_as_leader_async<E: From<Error> + Display>(
        &self,
        name: &str,
        options: JobOptions,
        work: impl AsyncFnMut(Lead<'_>) -> std::result::Result<(), E>,
    ) -> std::result::Result<(), E> {
        self.leader_job(name, options)?.run_async(work).await
    }

    /// Try-acquire: runs `work` once if this node wins the election, and returns its result.
    /// Returns `None` as soon as another member leads. `timeout` limits the wait for the outcome.
    ///
    /// # Errors
    /// Those of [`Node::leader_job`] and [`LeaderJob::next_term`].
    pub fn run_if_elected<T>(
        &self,
        name: &str,
        options: JobOptions,
        timeout: Option<Duration>,
        work: impl FnOnce(Lead<'_>) -> T,
    ) -> Result<Option<T>> {
        Ok(self.leader_job(name, options.once())?.next_term(timeout)?.map(work))
    }

    /// Starts to campaign for a job.
    ///
    /// # Errors
    /// Those of [`Node::candidate`], but `Banned` only with [`JobOptions::once()`].
    pub fn leader_job(&self, name: &str, options: JobOptions) -> Result<LeaderJob> {
        LeaderJob::new(self, self.watch_job(next_subscription(), name, options)?)
    }
}

impl LeaderJob {
    pub(super) fn new(node: &Node, watch: Watch) -> Result<LeaderJob> {
        let seat = watch.seat()?.clone();
        Ok(LeaderJob { candidate: Candidate { node: node.clone(), watch }, seat })
    }

    /// The loop of [`Node::run_as_leader_async`].
    pub(super) async fn run_async<E: From<Error> + Display>(
        &self,
        mut work: impl AsyncFnMut(Lead<'_>) -> std::result::Result<(), E>,
    ) -> std::result::Result<(), E> {
        let terms = async {
            while let Some(lead) = self.next_term_async().await? {
                let run = async { lead.run(work(lead)).await.unwrap_or(Ok(())) };
                self.candidate.node.settle_run(&self.seat, lead.term, catch_panic(run).await)?;
            }
            Ok(())
        };
        with_heartbeats(&self.candidate.node, &self.seat, terms).await
    }

    /// Waits for the work of a job that was stopped.
    pub(super) fn await_work(&self) {
        self.candidate.node.await_work(&self.seat);
    }

    /// The loop of [`Node::run_as_leader`]. The job is over when this returns.
    ///
    /// # Errors
    /// The error of `work`, if the job has [`JobOptions::no_retry()`] and the term was not already
    /// lost. Every such error is logged. Those of [`LeaderJob::next_term`].
    pub fn run<E: From<Error> + Display>(
        &self,
        mut work: impl FnMut(Lead<'_>) -> std::result::Result<(), E>,
    ) -> std::result::Result<(), E> {
        let _release = ReleaseOnDrop(self);
        self.candidate
            .node
            .run_job(&self.seat, |term| work(Lead { candidate: &self.candidate, term }))
    }

    /// Declares that the work of the previous term has stopped, releases its lease, and waits for a
    /// new term. Returns `None` when the job is over: it was stopped, or the node has left or is
    /// closed. See also [`JobOptions::once()`].
    ///
    /// # Errors
    /// `Timeout`: the node stays a candidate. `BadSetting`, `Failed`. With [`JobOptions::once()`],
    /// also `Banned`.
    pub fn next_term(&self, timeout: Option<Duration>) -> Result<Option<Lead<'_>>> {
        let term = self.candidate.node.next_term(&self.seat, timeout, true)?;
        Ok(term.map(|term| Lead { candidate: &self.candidate, term }))
    }

    /// [`LeaderJob::next_term`] without blocking the thread.
    ///
    /// # Errors
    /// Those of [`LeaderJob::next_term`] but `Timeout`.
    pub async fn next_term_async(&self) -> Result<Option<Lead<'_>>> {
        let term = in_turn(self.candidate.node.next_term_async(&self.seat)).await?;
        Ok(term.map(|term| Lead { candidate: &self.candidate, term }))
    }

    /// For a loop that you write yourself: logs and counts a failure of the work, and starts the
    /// backoff of [`JobOptions::retry()`]. Returns whether to take another term. If not, drop the
    /// job and pass the error on.
    #[must_use]
    pub fn report_failure(&self, lead: Lead<'_>, error: impl Display) -> bool {
        self.candidate.node.report_failure(&self.seat, lead.term, &error.to_string())
    }

    /// Ends the job without waiting. The work sees the end of its term, but the lease is renewed
    /// until the work has returned.
    pub fn stop(&self) {
        if let Ok(store) = self.candidate.node.store() {
            store.stop_job(&self.seat);
        }
    }

    /// For `cluster-gossip lead`, which stops its program gracefully: a drain does not end a term
    /// whose work is running. The work must return when [`Lead::is_drained`] is true.
    #[doc(hidden)]
    pub fn outlast_drain(&self) {
        self.seat.outlast_drain();
    }

    /// Ends the candidacy, but lets the lease run out, because the work may still be running.
    pub fn abandon(self) {
        self.candidate.node.resign(&self.seat, true);
    }
}

impl Lead<'_> {
    /// Whether an operator has drained this node.
    #[doc(hidden)]
    pub fn is_drained(&self) -> bool {
        self.candidate.node.store().is_ok_and(|store| store.is_drained())
    }
}

/// [`catch_unwind`] for a future.
async fn catch_panic<T>(future: impl Future<Output = T>) -> std::thread::Result<T> {
    let mut future = pin!(future);
    poll_fn(|cx| match catch_unwind(AssertUnwindSafe(|| future.as_mut().poll(cx))) {
        Ok(poll) => poll.map(Ok),
        Err(panic) => Poll::Ready(Err(panic)),
    })
    .await
}

/// Releases the lease even if the work panics while another thread keeps the job alive.
struct ReleaseOnDrop<'a>(&'a LeaderJob);

impl Drop for ReleaseOnDrop<'_> {
    fn drop(&mut self) {
        self.0.candidate.node.resign(&self.0.seat, false);
    }
}
