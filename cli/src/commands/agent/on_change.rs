//! Runs the command of `--on-change` for each change, batch or snapshot, one run at a time.
//!
//! Changes wait in the node's queue, which has one for each entry at most. So a slow command gets
//! the latest values, and needs no memory for those between.

use std::io;
use std::sync::Arc;
use std::sync::OnceLock;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use cluster_gossip::{ErrorKind, Event, EventKinds, Node};
use serde_json::json;

use super::feed::{Feed, Update};
use super::isolation::Isolation;
use super::log::Notes;
use super::options::Agent;
use super::signals::LOOK_INTERVAL;
use super::snapshot;
use crate::commands::common::shell::{self, Shell};
use crate::failure::{Failure, Outcome};
use crate::output::count_of;
use crate::output::directory::Directory;
use crate::output::events;
use crate::output::text::json_text;
use crate::session::guest::is_transient;

/// Time in which a run may finish after the agent has begun to stop.
const STOP_TIMEOUT: Duration = Duration::from_secs(2);

/// Backoff after a failed snapshot run: quick for a server that is still starting, and quiet for a
/// command that keeps failing.
const RETRY_MIN: Duration = Duration::from_secs(1);
const RETRY_MAX: Duration = Duration::from_secs(30);

/// Maximum time for taking a batch from the queue, which may never be empty under constant writes.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);

pub struct OnChange {
    stopped: Arc<OnceLock<Instant>>,
    thread: JoinHandle<()>,
}

impl OnChange {
    pub fn start(node: &Node, agent: &Agent, line: &str, notes: Notes) -> Outcome<OnChange> {
        if line.trim().is_empty() {
            return Err(Failure::Usage("--on-change is empty; pass a shell command".into()));
        }
        // An unsynced node's initial state is incomplete, so marking its end needs a later start.
        let feed = (!agent.marks_initial()).then(|| Feed::open(node, agent, EventKinds::MEMBERS));
        let feed = feed.transpose()?;
        let stopped = Arc::<OnceLock<Instant>>::default();
        let mut runner = Runner {
            node: node.clone(),
            agent: agent.clone(),
            line: line.to_owned(),
            directory: Directory::read(node)?,
            isolation: Isolation::default(),
            stopped: stopped.clone(),
            notes,
        };
        let thread = std::thread::spawn(move || {
            if let Some(feed) = feed.or_else(|| runner.subscribe_when_synced()) {
                runner.run(feed);
            }
        });
        Ok(OnChange { stopped, thread })
    }

    /// Starts no further run.
    pub fn stop(&self) {
        self.stopped.get_or_init(Instant::now);
    }

    /// Waits until the last run has finished, or was ended.
    pub fn join(self) {
        // A panic has printed its message.
        let _ = self.thread.join();
    }
}

struct Runner {
    node: Node,
    agent: Agent,
    line: String,
    directory: Directory,
    isolation: Isolation,
    stopped: Arc<OnceLock<Instant>>,
    notes: Notes,
}

impl Runner {
    fn is_running(&self) -> bool {
        self.stopped.get().is_none()
    }

    /// `None` if the node has ended, which the main thread reports.
    fn subscribe_when_synced(&mut self) -> Option<Feed> {
        while let Err(error) = self.node.wait_synced(Some(LOOK_INTERVAL)) {
            if error.kind() != ErrorKind::Timeout || !self.is_running() {
                return None;
            }
        }
        self.directory = Directory::read(&self.node).ok()?;
        Feed::open(&self.node, &self.agent, EventKinds::MEMBERS).ok()
    }

    fn run(mut self, mut feed: Feed) {
        if self.agent.snapshot {
            return self.run_snapshots(feed);
        }
        while self.is_running() && !feed.has_ended() {
            let updates = self.take(&mut feed);
            let subject = match updates.as_slice() {
                [] => {
                    // The recovery time counts from the last check that found the node isolated.
                    self.isolation.has_changed(&self.node);
                    continue;
                }
                [update] => self.subject(&update.event),
                all => format!("a batch of {}", count_of(all.len() as u64, "event")),
            };
            self.isolation.check(&self.node);
            let json = |update: &Update| match update.event {
                Event::InitialDone => {
                    Some(json!({ "event": "initial_done", "time": events::now() }))
                }
                _ => update.json(&self.directory),
            };
            let lines = updates.iter().filter_map(json).map(|line| json_text(&line) + "\n");
            self.handle(lines.collect(), &subject);
        }
    }

    fn run_snapshots(&mut self, mut feed: Feed) {
        let (mut applied, mut retry_at, mut backoff) = (None, None, RETRY_MIN);
        while self.is_running() && !feed.has_ended() {
            // Polled without the option too, because `NODE_ISOLATED` must cover the recovery.
            if self.take(&mut feed).is_empty()
                && !(self.isolation.has_changed(&self.node) && self.agent.report_isolation)
                && retry_at.is_none_or(|at| Instant::now() < at)
            {
                continue;
            }
            let subject = format!("retrying in {} s", backoff.as_secs());
            let state = snapshot::read(&self.node, &self.agent, &mut self.isolation);
            // A failed run may have been half done, so the previous state needs a run too.
            applied = match state.map(|s| json_text(&s) + "\n") {
                Ok(state) if applied.as_ref() == Some(&state) => continue,
                Ok(state) => self.handle(state.clone(), &subject).then_some(state),
                Err(failure) => {
                    let why = failure.text().unwrap_or_default();
                    self.notes.warn(&format!("cannot read the state: {why} ({subject})"));
                    None
                }
            };
            (retry_at, backoff) = match applied {
                Some(_) => (None, RETRY_MIN),
                None => (Some(Instant::now() + backoff), RETRY_MAX.min(backoff * 2)),
            };
        }
    }

    /// Takes the updates for the next run. Returns none if nothing has happened for a moment.
    fn take(&mut self, feed: &mut Feed) -> Vec<Update> {
        let first = feed.next_timeout(LOOK_INTERVAL).filter(|update| self.accept(&update.event));
        let mut updates = Vec::from_iter(first);
        if updates.is_empty() || !(self.agent.batch || self.agent.snapshot) {
            return updates;
        }
        // The wait is not extended by further changes, so constant writes cannot postpone a run.
        let start = Instant::now();
        while self.is_running()
            && let Some(left) = self.agent.batch_wait.checked_sub(start.elapsed())
        {
            std::thread::sleep(left.min(LOOK_INTERVAL));
        }
        let start = Instant::now();
        while (feed.is_listing() || start.elapsed() < DRAIN_TIMEOUT)
            && let Some(update) = feed.next_timeout(Duration::ZERO)
        {
            if self.accept(&update.event) {
                updates.push(update);
            }
        }
        updates
    }

    /// Tracks member names, and returns whether the command is interested in the event.
    fn accept(&mut self, event: &Event) -> bool {
        self.directory.follow(event);
        match (event, event.member()) {
            (Event::InitialDone, _) => self.agent.marks_initial(),
            (Event::EntryRefused { .. }, _) => false,
            (_, Some(member)) if self.agent.ignores_cli() && is_transient(member) => false,
            (_, Some(_)) => self.agent.handles_members(),
            (_, None) => event.entry().is_some(),
        }
    }

    fn subject(&self, event: &Event) -> String {
        match event.entry() {
            Some(entry) => format!("{:?} of {}", entry.key(), self.directory.label(entry.member())),
            None => events::text(&self.directory, event).unwrap_or_else(|| event.name().into()),
        }
    }

    /// Runs the command unless the agent is stopping, and logs a failure. Returns true on success.
    fn handle(&self, input: String, subject: &str) -> bool {
        let log = |why: &String| {
            self.notes.add("command_failed", &format!("the command {why} ({subject})"), json!({}));
        };
        self.is_running() && self.run_once(input).inspect_err(log).is_ok()
    }

    fn run_once(&self, input: String) -> Result<(), String> {
        let (start, timeout) = (Instant::now(), self.agent.on_change_timeout);
        let is_late = || !timeout.is_zero() && start.elapsed() >= timeout;
        let is_stopped = || self.stopped.get().is_some_and(|at| at.elapsed() >= STOP_TIMEOUT);
        let failed = |error| format!("could not be run: {error}");
        let mut command = shell::command(&self.line);
        command.env("NODE_ISOLATED", if self.isolation.is_isolated() { "1" } else { "0" });
        // The agent's standard output has only events, because programs read it.
        let mut shell = Shell::start(command.stdout(io::stderr()), input.into()).map_err(failed)?;
        let Some(status) = shell.wait_unless(|| is_late() || is_stopped()).map_err(failed)? else {
            let seconds = start.elapsed().as_secs_f64();
            let cause =
                if is_late() { "by --on-change-timeout" } else { "because the agent is stopping" };
            return Err(format!("was terminated after {seconds:.1} s {cause}"));
        };
        shell::check(status)
    }
}
