//! Runs the command of `--on-change` for each change, one run after the other.
//!
//! Changes wait in the node's queue, which has one for each entry at most. So a slow command gets
//! the latest values, and needs no memory for those between.

use std::io::{self, Write};
use std::sync::Arc;
use std::sync::OnceLock;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use cluster_gossip::{Changes, Event, EventKinds, Node};
use serde_json::json;

use super::children::Shell;
use super::log::Notes;
use super::options::Agent;
use super::signals::LOOK_INTERVAL;
use crate::directory::Directory;
use crate::events;
use crate::failure::{Failure, Outcome};
use crate::text::json_text;

/// Time in which a run may finish after the agent has begun to stop.
const STOP_TIMEOUT: Duration = Duration::from_secs(2);

pub struct OnChange {
    stopped: Arc<OnceLock<Instant>>,
    thread: JoinHandle<()>,
}

impl OnChange {
    pub fn start(node: &Node, agent: &Agent, line: &str, notes: Notes) -> Outcome<OnChange> {
        if line.trim().is_empty() {
            return Err(Failure::Usage("--on-change is empty; pass a shell command".into()));
        }
        let changes = node.changes(agent.filter(EventKinds::MEMBERS))?;
        let stopped = Arc::<OnceLock<Instant>>::default();
        let runner = Runner {
            line: line.to_owned(),
            timeout: agent.on_change_timeout,
            wants_members: agent.key.is_none() && agent.prefix.is_none(),
            stopped: stopped.clone(),
            notes,
        };
        let directory = Directory::read(node)?;
        Ok(OnChange { stopped, thread: std::thread::spawn(move || runner.run(changes, directory)) })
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
    line: String,
    /// Zero: no limit.
    timeout: Duration,
    wants_members: bool,
    stopped: Arc<OnceLock<Instant>>,
    notes: Notes,
}

impl Runner {
    fn run(&self, mut changes: Changes, mut directory: Directory) {
        while self.stopped.get().is_none() && !changes.has_ended() {
            let Some(event) = changes.next_timeout(LOOK_INTERVAL) else { continue };
            directory.follow(&event);
            let is_wanted = match event {
                Event::EntryChanged(_) | Event::EntryDeleted(_) => true,
                Event::EntryRefused { .. } => false,
                _ => self.wants_members,
            };
            if is_wanted && self.stopped.get().is_none() {
                self.handle(&directory, &event);
            }
        }
    }

    fn handle(&self, directory: &Directory, event: &Event) {
        let Some(change) = events::json(directory, event) else { return };
        let why = match self.run_once(json_text(&change) + "\n") {
            Ok(None) => return,
            Ok(Some(why)) => why,
            Err(error) => format!("could not be run: {error}"),
        };
        let subject = match event.entry() {
            Some(entry) => format!("{:?} of {}", entry.key(), directory.label(entry.member())),
            None => events::text(directory, event).unwrap_or_default(),
        };
        self.notes.add("command_failed", &format!("the command {why} ({subject})"), json!({}));
    }

    /// Returns what has gone wrong with the command, if anything.
    fn run_once(&self, change: String) -> io::Result<Option<String>> {
        let start = Instant::now();
        let (mut shell, mut input) = Shell::start(&self.line)?;
        // The write blocks or fails if the command does not read, which is no fault.
        std::thread::Builder::new().spawn(move || drop(input.write_all(change.as_bytes())))?;
        let is_late = || !self.timeout.is_zero() && start.elapsed() >= self.timeout;
        let is_stopped = || self.stopped.get().is_some_and(|at| at.elapsed() >= STOP_TIMEOUT);
        let Some(status) = shell.wait_unless(|| is_late() || is_stopped())? else {
            let seconds = start.elapsed().as_secs_f64();
            let cause =
                if is_late() { "by --on-change-timeout" } else { "because the agent is stopping" };
            return Ok(Some(format!("was terminated after {seconds:.1} s {cause}")));
        };
        Ok(match status.code() {
            Some(0) => None,
            Some(126) => Some("exited with status 126: not executable".into()),
            Some(127) => Some("exited with status 127: not found".into()),
            Some(code) => Some(format!("exited with status {code}")),
            None => Some(format!("was terminated by {status}")),
        })
    }
}
