//! The options of a job that runs only on the leader.

use std::time::Duration;

use crate::model::election::LeaderOptions;

/// How a leader job campaigns, and how its work is supervised.
///
/// ```
/// # use cluster_gossip::JobOptions;
/// # use std::time::Duration;
/// let options = JobOptions::new().lease(Duration::from_secs(5)).watchdog(Duration::from_secs(60));
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
#[must_use]
pub struct JobOptions {
    /// The quorum and the lease.
    pub election: LeaderOptions,
    /// See [`JobOptions::watchdog()`].
    pub watchdog: Option<Duration>,
    /// See [`JobOptions::once()`].
    pub once: bool,
    /// See [`JobOptions::retry()`] and [`JobOptions::no_retry()`].
    pub retry: bool,
}

impl Default for JobOptions {
    fn default() -> JobOptions {
        LeaderOptions::new().into()
    }
}

impl From<LeaderOptions> for JobOptions {
    fn from(election: LeaderOptions) -> JobOptions {
        JobOptions { election, watchdog: None, once: false, retry: true }
    }
}

impl JobOptions {
    /// The automatic quorum, a lease of 3 s, retries, and no watchdog.
    pub fn new() -> JobOptions {
        JobOptions::default()
    }

    /// See [`LeaderOptions::quorum()`].
    pub fn quorum(mut self, quorum: usize) -> JobOptions {
        self.election.quorum = quorum;
        self
    }

    /// See [`LeaderOptions::lease()`].
    pub fn lease(mut self, lease: Duration) -> JobOptions {
        self.election.lease = lease;
        self
    }

    /// Ends the term if the work reports no progress for this long. The lease then runs out, and
    /// the node does not campaign again until the work has returned. Zero disables the watchdog.
    pub fn watchdog(mut self, timeout: Duration) -> JobOptions {
        self.watchdog = Some(timeout);
        self
    }

    /// Keeps the job running when its work fails or panics. The node logs the failure, releases the
    /// lease, and campaigns again after a backoff of 1 s that doubles up to 30 s. A try-acquire
    /// ignores this option. It is the default.
    pub fn retry(mut self) -> JobOptions {
        self.retry = true;
        self
    }

    /// Ends the job when its work fails.
    pub fn no_retry(mut self) -> JobOptions {
        self.retry = false;
        self
    }

    /// Makes the job a try-acquire: it ends after one term, or as soon as another member leads.
    pub fn once(mut self) -> JobOptions {
        self.once = true;
        self
    }
}
