//! The command as a candidate: waits until it leads, runs the program, and stands again.

use std::collections::VecDeque;
use std::io::{Write, stderr};
use std::time::Duration;

use cluster_gossip::{Changes, ErrorKind, Event, EventKinds, LeaderOptions, Node};
use serde_json::json;

use super::job::Job;
use super::signals::Signals;
use super::{guard, launch, program};
use crate::access::resident;
use crate::events;
use crate::failure::{Failure, Outcome};
use crate::options::Options;
use crate::output::note;
use crate::text::{escape, json_text};

/// Interval at which a waiting candidate looks for signals.
const LOOK_INTERVAL: Duration = Duration::from_millis(200);

/// Number of reasons for the wait that are not logged again. Some alternate with each failed vote.
const REASONS_MAX: usize = 4;

/// Stands until the program ends by itself, or a signal comes.
pub fn run(options: &Options, job: &Job) -> Outcome {
    launch::check(&job.program[0])?;
    let mut signals = Signals::catch()
        .map_err(|e| Failure::Other(format!("cannot install signal handlers: {e}")))?;
    let node = resident(&options.access)?;
    signals.defer();
    let warnings = node.changes(EventKinds::WARNING)?;
    let mut log = Log { name: &job.name, is_json: options.json, warnings };
    let status = stand(&node, job, &mut signals, &mut log);
    // The status of the program matters more.
    if let Err(error) = node.leave(None)
        && status.is_ok()
    {
        log.add("warning", None, error.message());
    }
    match status? {
        0 => Ok(()),
        status => Err(Failure::Program(status)),
    }
}

/// Returns the exit status. It resigns at its return, when no program runs.
fn stand(node: &Node, job: &Job, signals: &mut Signals, log: &mut Log) -> Outcome<u8> {
    let options = LeaderOptions::new().quorum(job.quorum).lease(job.lease);
    let candidate = node.candidate(&job.name, options)?;
    let mut reasons = VecDeque::new();
    loop {
        let waited = candidate.lead(Some(LOOK_INTERVAL));
        // A later program must not get the signals of this time.
        signals.take();
        if signals.is_ending() {
            return Ok(0);
        }
        log.add_warnings();
        program::reap_orphans();
        let lead = match waited {
            Ok(lead) if lead.left() > job.lease / 2 => lead,
            // Its renewal is late, so the program would be stopped at once.
            Ok(_) => {
                std::thread::sleep(guard::look_interval(job.lease));
                continue;
            }
            Err(error) if error.kind() == ErrorKind::Timeout => {
                if !reasons.iter().any(|reason| reason == error.message()) {
                    reasons.push_front(error.message().to_owned());
                    reasons.truncate(REASONS_MAX);
                    log.add("waiting", None, error.message());
                }
                continue;
            }
            Err(error) => return Err(error.into()),
        };
        let term = lead.term();
        log.add("leading", Some(term), &format!("elected leader of {:?} in term {term}", job.name));
        let end = program::run(job, lead, signals, &mut || log.add_warnings())
            .map_err(|e| Failure::Other(format!("cannot run the program: {e}")))?;
        if !end.is_lost || signals.is_ending() {
            let text = format!("the program exited with status {}", end.status);
            log.add("ended", Some(term), &text);
            return Ok(end.status);
        }
        log.add(
            "lost",
            Some(term),
            "the lease was not renewed in time, so the program was stopped",
        );
        reasons.clear();
    }
}

/// Lines on the standard error, because the standard output is the program's.
struct Log<'a> {
    name: &'a str,
    is_json: bool,
    warnings: Changes,
}

impl Log<'_> {
    fn add(&self, event: &str, term: Option<u64>, text: &str) {
        if !self.is_json {
            return note(&format!("{event}: {}", escape(text)));
        }
        let line = json!({
            "event": event, "time": events::now(), "name": self.name, "term": term, "text": text,
        });
        // One write, because the program writes there too. A closed pipe must not end the command.
        let _ = stderr().write_all(format!("{}\n", json_text(&line)).as_bytes());
    }

    fn add_warnings(&mut self) {
        while let Some(Event::Warning(error)) = self.warnings.next_timeout(Duration::ZERO) {
            self.add("warning", None, error.message());
        }
    }
}
