//! One run of the program.

use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};
use std::{env, io};

use cluster_gossip::Lead;

use super::guard::Guard;
use super::signals::Signals;
use super::system::{Tree, now};
use crate::commands::lead::health::Health;
use crate::commands::lead::job::Job;
use crate::commands::lead::log::Log;
use crate::commands::lead::reminder::{Reminder, SLOW_STOP, slow_stop_warning};
use crate::commands::lead::schedule::{Cause, LEFTOVER_TIMEOUT, Schedule};
use crate::failure::{Failure, Outcome};

/// The file types that can be started directly.
const EXTENSIONS: [&str; 4] = ["com", "exe", "bat", "cmd"];

/// Searches `PATH`. `Command` would find only `.exe` files, but `npm`, for example, is `npm.cmd`.
fn find(program: &OsStr) -> Option<PathBuf> {
    let path = Path::new(program);
    let is_runnable = |given: &OsStr| EXTENSIONS.iter().any(|e| given.eq_ignore_ascii_case(e));
    let names = match path.extension().is_some_and(is_runnable) {
        true => vec![program.to_owned()],
        false => {
            EXTENSIONS.map(|e| OsString::from_iter([program, ".".as_ref(), e.as_ref()])).into()
        }
    };
    let folders = match path.components().count() {
        1 => env::split_paths(&env::var_os("PATH")?).collect(),
        _ => vec![PathBuf::new()],
    };
    let mut paths = folders.iter().flat_map(|folder| names.iter().map(|name| folder.join(name)));
    paths.find(|path| path.is_file())
}

/// Finds a mistyped program now, and not on the day when this host must take over.
pub fn check(program: &OsStr) -> Outcome {
    find(program).map(drop).ok_or_else(|| {
        Failure::Usage(format!(
            "the program {program:?} is not an executable file in PATH; pass its full path, or use \
             `cmd /C COMMAND` for a shell command"
        ))
    })
}

struct Run {
    tree: Tree,
    /// The first reason to stop.
    cause: Option<Cause>,
    kill_at: Duration,
}

impl Run {
    /// Asks the processes to exit, and has them killed after `timeout`.
    fn stop(&mut self, cause: Cause, timeout: Option<Duration>) {
        // Once the group's leader has exited, Ctrl-Break could reach the whole console instead.
        let is_running = matches!(self.tree.status(), Ok(None));
        let is_new = self.cause.is_none() || cause == Cause::Signaled;
        let timeout = match is_running {
            false => timeout.unwrap_or(LEFTOVER_TIMEOUT),
            // Without a console, the program cannot be asked, so waiting is pointless.
            true if is_new && self.tree.interrupt().is_err() => Duration::ZERO,
            true => timeout.unwrap_or(Duration::MAX),
        };
        self.cause.get_or_insert(cause);
        self.kill_at = self.kill_at.min(now().saturating_add(timeout));
    }
}

/// Runs the program until it and all its descendants have exited. Returns its exit status.
pub fn run(job: &Job, lead: Lead, signals: &mut Signals, log: &mut Log) -> io::Result<(u8, Cause)> {
    let (term, timeout) = (lead.term(), job.stop.stop_timeout);
    let mut command = Command::new(find(&job.program[0]).ok_or(io::ErrorKind::NotFound)?);
    let tree = Tree::spawn(command.args(&job.program[1..]).env("LEADER_TERM", term.to_string()))?;
    let mut schedule = Schedule::new(job.lease, job.lease_grace);
    // The clock is read first, so that a pause between the two reads shortens the deadlines.
    let mut guard = Guard::start(&tree, || schedule.deadlines(now(), lead.left()).kill)?;
    let mut deadlines = schedule.deadlines(now(), lead.left());
    if now() < deadlines.terminate {
        tree.resume()?;
    }
    let mut health = Health::new(&job.health, term, tree.pid() as i32);
    let mut run = Run { tree, cause: None, kill_at: Duration::MAX };
    let mut slow_stop: Option<Reminder> = None;
    loop {
        // Read before the deadlines, so that a kill by the guard is not taken for a normal exit.
        let status = run.tree.status()?;
        if guard.has_exited()? || now() >= deadlines.kill {
            run.stop(Cause::LeaseLost, Some(Duration::ZERO));
        }
        deadlines = schedule.deadlines(now(), lead.left());
        if now() >= deadlines.terminate {
            run.stop(Cause::LeaseLost, Some(deadlines.kill.saturating_sub(now())));
        }
        guard.set_deadline(deadlines.kill.min(run.kill_at));
        let is_signaled = signals.take();
        if is_signaled || lead.is_drained() && !job.once && run.cause.is_none() {
            run.stop(if is_signaled { Cause::Signaled } else { Cause::Drained }, timeout);
            if timeout.is_none() {
                slow_stop.get_or_insert_with(|| Reminder::after(SLOW_STOP));
            }
        }
        if let Some(seconds) = slow_stop.as_mut().and_then(|it| it.take_due(Instant::now())) {
            log.add("warning", Some(term), &slow_stop_warning(seconds));
        }
        match status {
            Some(status) if run.tree.is_empty()? => {
                return Ok((status, run.cause.unwrap_or(Cause::Exited)));
            }
            Some(0) if job.stop.forking && run.cause.is_none() => {}
            Some(_) => run.stop(Cause::Exited, timeout),
            None => {}
        }
        if run.cause.is_some() {
            health = None;
        } else if health.as_mut().is_some_and(|health| !health.poll(log)) {
            run.stop(Cause::Unhealthy, timeout.or(Some(job.lease)));
        }
        if now() >= run.kill_at {
            run.tree.kill();
        }
        log.add_warnings();
        std::thread::sleep(schedule.poll_interval(lead.left()));
    }
}
