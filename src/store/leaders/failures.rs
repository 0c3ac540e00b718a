//! Logs, counts and publishes the failures of leader jobs.

use std::collections::VecDeque;
use std::time::Duration;

use crate::error::{Status, shown};
use crate::lock::Mutex;
use crate::model::event::Level;
use crate::model::keys::FAILURE_PREFIX;
use crate::model::metric::Reading;
use crate::store::alerts::one_line;
use crate::store::entries::entry::EntryView;
use crate::store::leaders::work::{Failure, Outcome};
use crate::store::leaders::{Seat, TARGET};
use crate::store::redaction::error_text;
use crate::store::{SetRequest, Store};
use crate::time::Time;
use crate::wire::value::{self, Plain};

/// Maximum number of characters of an application's error, which may quote a whole response.
const ERROR_MAX: usize = 1000;

/// Bounds the ended jobs if an application uses a new election name for each task.
const ENDED_MAX: usize = 64;

/// Maximum number of characters of an error that other members get, so that it fits in a datagram.
const PUBLISHED_MAX: usize = 200;

/// Long enough for an operator to see in the morning what failed at night.
const PUBLISHED_TTL: Duration = Duration::from_secs(24 * 3600);

/// The last failure of a leader job on one member.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct JobFailure {
    /// The name of the election.
    pub name: String,
    /// The ID of the member.
    pub member: String,
    /// Time since the failure.
    pub age: Duration,
    /// The application's error, with credentials masked.
    pub error: String,
}

/// A job that a failure has ended, and that the application has not started again.
struct EndedJob {
    name: String,
    warning: String,
}

#[derive(Default)]
struct State {
    count: u64,
    /// The most recent first.
    ended: VecDeque<EndedJob>,
    /// The jobs whose last failure is published, the most recent first.
    published: VecDeque<String>,
}

/// The failures of this node's jobs. No other lock is taken under this one.
#[derive(Default)]
pub(crate) struct JobFailures(Mutex<State>);

impl JobFailures {
    fn add_ended(&self, name: &str, warning: &str) {
        let ended = &mut self.0.lock().ended;
        ended.push_front(EndedJob { name: name.to_owned(), warning: warning.to_owned() });
        ended.truncate(ENDED_MAX);
    }

    /// Returns the job whose failure must make room.
    fn note_published(&self, name: &str) -> Option<String> {
        let published = &mut self.0.lock().published;
        published.retain(|other| other != name);
        published.push_front(name.to_owned());
        if published.len() > ENDED_MAX { published.pop_back() } else { None }
    }

    pub(super) fn forget_ended(&self, name: &str) {
        self.0.lock().ended.retain(|job| job.name != name);
    }

    /// The warning about the job that has ended most recently.
    pub(crate) fn ended_warning(&self) -> Option<String> {
        self.0.lock().ended.front().map(|job| job.warning.clone())
    }

    pub(crate) fn readings(&self) -> [Reading; 2] {
        let state = self.0.lock();
        [
            Reading::counter("job_failures", "Times the work of a leader job failed", state.count),
            Reading::gauge(
                "jobs_ended",
                "Leader jobs that a failure has ended, and that were not started again",
                state.ended.len() as u64,
            ),
        ]
    }
}

/// The result of [`Store::report_job_failure`].
pub struct FailureReport {
    /// If false, the caller ends the job and passes the error on.
    pub goes_on: bool,
    /// What was logged.
    pub text: String,
}

impl Store {
    /// Reports that the work of `term` has failed, and decides whether the job goes on.
    pub fn report_job_failure(
        &self,
        now: Time,
        seat: &Seat,
        term: u64,
        error: &str,
    ) -> FailureReport {
        let error = error_text(error, ERROR_MAX);
        let is_lost = seat.leads(|| now).is_ok_and(|lead| lead.is_none_or(|lead| lead.0 != term));
        let mut state = seat.state.lock();
        let failure = state.work.fail(now, is_lost);
        if failure == Failure::Scheduled {
            state.work.conclude(term, Outcome::Failed(one_line(&error, PUBLISHED_MAX)));
        }
        let goes_on =
            state.work.retries() || matches!(failure, Failure::AfterTerm | Failure::WhileDrained);
        let is_requested = state.work.latest_run.is_some_and(|run| run.is_requested);
        drop(state);

        let outcome = match failure {
            Failure::Retried(delay) => format!("failed, and is retried in {} s", delay.as_secs()),
            Failure::Scheduled if is_requested => "failed in a requested run".to_owned(),
            Failure::Scheduled => "failed, and its slot is retried".to_owned(),
            Failure::AfterTerm => format!("failed after term {term} had ended"),
            Failure::WhileStopping | Failure::WhileDrained => {
                "failed while it was stopping".to_owned()
            }
            Failure::OnlyTerm => "failed".to_owned(),
            Failure::Fatal => {
                "failed without the retry option, so this node no longer runs the job".to_owned()
            }
        };
        let text = format!("the work for {} {outcome}: {error}", shown(&seat.name));
        // A query that a shutdown aborts must not raise an alert in every rollout.
        if matches!(failure, Failure::WhileStopping | Failure::WhileDrained) {
            self.log(Level::Warn, TARGET, || text.clone());
            return FailureReport { goes_on, text };
        }
        // A schedule has its own record and alerts.
        if seat.scheduler.is_some() {
            self.warn("schedule", Level::Warn, Status::Failed, TARGET, &text);
            return FailureReport { goes_on, text };
        }
        self.job_failures.0.lock().count += 1;
        self.publish_failure(now, &seat.name, &error);
        if failure == Failure::Fatal {
            self.job_failures.add_ended(&seat.name, &text);
            self.warn("job_ended", Level::Error, Status::Failed, TARGET, &text);
        } else {
            self.warn("job_failed", Level::Warn, Status::Failed, TARGET, &text);
        }
        FailureReport { goes_on, text }
    }

    /// Keeps a failure visible, because a job that fails every few minutes mostly looks healthy.
    fn publish_failure(&self, now: Time, name: &str, error: &str) {
        let key = |name: &str| [FAILURE_PREFIX, name].concat();
        let evicted = self.job_failures.note_published(name);
        let (type_url, value) = value::encode(Plain::Text(&one_line(error, PUBLISHED_MAX)));
        let request =
            SetRequest { type_url, value: &value, ttl: Some(PUBLISHED_TTL), if_changed: false };
        // Only reports depend on these entries.
        let _ = evicted.map(|oldest| self.delete_reserved(now, &key(&oldest)));
        let _ = self.set_reserved(now, &key(name), request);
    }

    /// The last failure of each job on each present member.
    pub(crate) fn last_job_failures(&self, now: Time) -> Vec<JobFailure> {
        let read = |view: &EntryView| {
            Some(JobFailure {
                name: view.key()[FAILURE_PREFIX.len()..].to_owned(),
                member: view.entry.head().life.id.as_str().to_owned(),
                age: view.age(),
                error: view.text()?.to_owned(),
            })
        };
        self.get_prefix(now, None, FAILURE_PREFIX, false).iter().filter_map(read).collect()
    }
}
