//! Scheduled jobs in the Rust API. They reuse the loop of leader jobs.

use std::fmt::Display;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::{Duration, SystemTime};

use jiff::tz::{TimeZone, TimeZoneDatabase};

use crate::error::{Error, Result, Status, shown};
use crate::model::keys::{SCHEDULE_PREFIX, check_name};
use crate::model::{Timetable, system_time};
use crate::runtime::api::background;
use crate::runtime::api::leader::Lead;
use crate::runtime::api::leader_job::LeaderJob;
use crate::runtime::api::node::{Node, next_subscription};
use crate::runtime::api::value::Value;
use crate::runtime::api::watch::Watch;
use crate::runtime::host::clock;
use crate::store::leaders::Seat;
use crate::store::leaders::schedule::{Schedule, ScheduleStatus};
use crate::wire::order::Order;

/// The optional arguments of [`Node::schedule`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[must_use]
pub struct ScheduleOptions {
    timezone: String,
    timeout: Duration,
    deadline: Duration,
}

impl ScheduleOptions {
    /// UTC, no timeout and no deadline.
    pub fn new() -> ScheduleOptions {
        ScheduleOptions::default()
    }

    /// The time zone of a cron expression, by its IANA name, such as `Europe/Berlin`.
    pub fn timezone(mut self, name: impl Into<String>) -> ScheduleOptions {
        self.timezone = name.into();
        self
    }

    /// A run that takes longer counts as failed, and its node loses the lease. Zero for no limit.
    pub fn timeout(mut self, timeout: Duration) -> ScheduleOptions {
        self.timeout = timeout;
        self
    }

    /// A slot is skipped if no attempt can start within this time of it. Zero for no limit.
    pub fn deadline(mut self, deadline: Duration) -> ScheduleOptions {
        self.deadline = deadline;
        self
    }
}

/// One run of a scheduled job.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Run<'a> {
    /// The time for which the run was scheduled. A repeated run has the same slot, so use it as an
    /// idempotency key.
    pub slot: SystemTime,
    /// The last successful slot. Missed slots become one run, so cover the time from here to
    /// `slot`.
    pub since: SystemTime,
    /// The lease: its term is a fencing token, and its end tells the run to stop.
    pub lead: Lead<'a>,
}

/// A schedule that runs on its own thread. Dropping it stops the schedule, and waits for a running
/// slot for as long as [`Node::leave`] would.
#[derive(Debug)]
#[must_use = "dropping a scheduled job stops it"]
pub struct ScheduledJob {
    job: Arc<LeaderJob>,
    thread: JoinHandle<()>,
}

impl ScheduledJob {
    /// Requests one extra run on the schedule's leader, even during a pause, and returns its slot.
    /// It does not wait for the run. The run is not retried, and does not advance the schedule.
    ///
    /// # Errors
    /// `Limit`: 16 requested runs have not finished. Those of [`Node::share`].
    pub fn run_now(&self) -> Result<SystemTime> {
        self.job.candidate.node.request_run(&self.job.seat).map(system_time)
    }
}

/// How many milliseconds a panic waits for a schedule's thread, whose run may ignore the stop.
const RELEASE_POLLS: u32 = 2000;

impl Drop for ScheduledJob {
    #[allow(clippy::disallowed_methods, reason = "polls for the end of a thread, with a limit")]
    fn drop(&mut self) {
        self.job.stop();
        if self.thread.thread().id() != std::thread::current().id() {
            self.job.await_work();
            // A panic is reported only if it drops the node's last handle, and the thread has one.
            for _ in 0..RELEASE_POLLS {
                if !std::thread::panicking() || self.thread.is_finished() {
                    break;
                }
                std::thread::sleep(Duration::from_millis(1));
            }
        }
    }
}

/// Schedules.
impl Node {
    /// Runs `work` on one node of the cluster at each time that `expression` names: an interval
    /// such as `30s`, or a cron expression such as `0 3 * * *`.
    ///
    /// A run that fails or panics is retried. Missed slots become one run, which must cover the
    /// time from [`Run::since`] to [`Run::slot`]. At shutdown no run starts, and a running slot
    /// continues.
    ///
    /// ```no_run
    /// # use cluster_gossip::{Error, Node, ScheduleOptions};
    /// let node = Node::join("shop")?;
    /// let _invoices = node.schedule("invoices", "0 3 * * *", ScheduleOptions::new(), |run| {
    ///     println!("sending the invoices from {:?} to {:?}", run.since, run.slot);
    ///     Ok::<(), Error>(())
    /// })?;
    /// # Ok::<(), Error>(())
    /// ```
    ///
    /// # Errors
    /// `InvalidArgument`, naming the field of the expression or the time zone. Those of
    /// [`Node::leader_job`].
    pub fn schedule<E: Display>(
        &self,
        name: &str,
        expression: &str,
        options: ScheduleOptions,
        mut work: impl FnMut(Run<'_>) -> std::result::Result<(), E> + Send + 'static,
    ) -> Result<ScheduledJob> {
        let watch = self.watch_schedule(next_subscription(), name, expression, &options)?;
        let job = Arc::new(LeaderJob::new(self, watch)?);
        let running = job.clone();
        // The loop fails only if the node has failed or is closed, which its other calls report.
        let run = move || _ = running.run(|lead| work(Run::of(lead)).map_err(failure));
        Ok(ScheduledJob { job, thread: background::spawn("gossip-schedule", run)? })
    }

    /// [`Node::schedule`] for async work. It completes when the node leaves or is closed. A run is
    /// dropped if its lease ends, or if this future is dropped.
    ///
    /// # Errors
    /// Those of [`Node::schedule`].
    pub async fn schedule_async<E: Display>(
        &self,
        name: &str,
        expression: &str,
        options: ScheduleOptions,
        mut work: impl AsyncFnMut(Run<'_>) -> std::result::Result<(), E>,
    ) -> Result<()> {
        let watch = self.watch_schedule(next_subscription(), name, expression, &options)?;
        let job = LeaderJob::new(self, watch)?;
        job.run_async(async move |lead| work(Run::of(lead)).await.map_err(failure)).await
    }

    /// All schedules that have a record or that a present member registers. For the dashboard.
    #[doc(hidden)]
    pub fn schedules(&self) -> Result<Vec<ScheduleStatus>> {
        let (store, now) = (self.current_store(false)?, clock::now());
        store.check_synced()?;
        Ok(store.schedules((now, clock::wall_ms()), store.names_under(now, SCHEDULE_PREFIX)))
    }

    /// The key and the value of a shared value that requests a run. For the CLI.
    #[doc(hidden)]
    pub fn draft_run_request(&self, name: &str, by: &str) -> Result<(String, Order)> {
        self.store()?.draft_run_request((clock::now(), clock::wall_ms()), name, by)
    }

    /// Requests a run of a seat's schedule, and returns its slot.
    pub(crate) fn request_run(&self, seat: &Seat) -> Result<i64> {
        let store = self.store()?;
        store.check_writable()?;
        if !seat.is_active_schedule() {
            let text = format!("{} is not a schedule, or it was stopped", shown(&seat.name));
            return Err(Error::new(Status::Closed, text));
        }
        let (key, order) = self.draft_run_request(&seat.name, &store.settings().name)?;
        let slot = order.at;
        self.share(&key, Value::Json(order.encode())).map(|_| slot)
    }

    /// Starts to campaign for a schedule.
    pub(crate) fn watch_schedule(
        &self,
        id: u64,
        name: &str,
        expression: &str,
        options: &ScheduleOptions,
    ) -> Result<Watch> {
        check_name("schedule", name)?;
        let positive = |time: Duration| Some(time).filter(|time| !time.is_zero());
        let schedule = Schedule {
            timetable: timetable(expression, &options.timezone)?,
            deadline: positive(options.deadline),
            registered: clock::wall_ms(),
        };
        let seat = Seat::for_schedule(id, name, schedule, positive(options.timeout));
        let watch = self.watch_scheduled_seat(seat)?;
        let store = self.store()?;
        if store.is_stopping() {
            store.stop_job(watch.seat()?);
        }
        Ok(watch)
    }
}

impl<'a> Run<'a> {
    fn of(lead: Lead<'a>) -> Run<'a> {
        let seat = lead.candidate.watch.seat().ok();
        let time = |read: fn(&Seat) -> Option<i64>| {
            system_time(seat.and_then(|seat| read(seat)).unwrap_or(0))
        };
        Run { slot: time(Seat::slot), since: time(Seat::since), lead }
    }
}

fn failure(error: impl Display) -> Error {
    Error::new(Status::Failed, error.to_string())
}

fn timetable(expression: &str, zone: &str) -> Result<Timetable> {
    let (prefix, expression) = Timetable::split_zone(expression);
    if let Some(prefix) = prefix.filter(|it| !zone.is_empty() && !it.eq_ignore_ascii_case(zone)) {
        let text = format!(
            "the schedule names the time zone {}, but the time zone option is {}; give only one",
            shown(prefix),
            shown(zone)
        );
        return Err(Error::new(Status::InvalidArgument, text));
    }
    Timetable::parse(expression, time_zone(prefix.unwrap_or(zone))?)
}

/// Prefers the host's time zone database, which its package manager keeps up to date.
fn time_zone(name: &str) -> Result<TimeZone> {
    if name.is_empty() {
        return Ok(TimeZone::UTC);
    }
    let found = TimeZoneDatabase::from_env().get(name);
    found.or_else(|_| TimeZoneDatabase::bundled().get(name)).map_err(|_| {
        let text = format!(
            "the time zone {} is unknown; use an IANA name, such as \"Europe/Berlin\"",
            shown(name)
        );
        Error::new(Status::InvalidArgument, text)
    })
}
