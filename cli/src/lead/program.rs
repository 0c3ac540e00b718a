//! One run of the program, with all processes of its group.

use std::io::{self, IsTerminal};
use std::process::Stdio;
use std::time::{Duration, Instant};

use cluster_gossip::Lead;
use rustix::io::{Errno, retry_on_intr};
use rustix::process::{
    Pid, Signal, WaitOptions, WaitStatus, kill_process, kill_process_group, wait, waitpgid, waitpid,
};

use super::guard::{self, Guard};
use super::job::Job;
use super::launch;
use super::signals::Signals;

/// The variable with the term. With the prefix of settings, a node in the program would refuse it.
const TERM_VARIABLE: &str = "LEADER_TERM";

/// Time for the rest of the group to end after the program, if the lease lasts.
const REST_TIMEOUT: Duration = Duration::from_secs(1);

/// How a run has ended.
pub struct End {
    /// The exit status as a shell has it.
    pub status: u8,
    /// The program was stopped because of the lease.
    pub is_lost: bool,
}

/// The process group of the program. Dropping it kills the processes, and waits for their end.
struct Group {
    id: Pid,
    /// That of the program, once it has ended.
    status: Option<u8>,
}

/// Runs the program until it ends, or the lease does. All its processes are gone at the return.
pub fn run(
    job: &Job,
    lead: Lead,
    signals: &mut Signals,
    idle: &mut dyn FnMut(),
) -> io::Result<End> {
    let mut group = Group::start(job, lead.term())?;
    let mut guard = Guard::start(group.id, job.lease)?;
    let (mut ended, mut is_warned, mut is_lost) = (None, false, false);
    loop {
        // The clock comes first, so that a pause between the two shortens the deadline.
        let (now, left) = (guard::now(), lead.left());
        guard.extend(now + left);
        let is_running = group.reap();
        let is_late = left <= guard::kill_margin(job.lease);
        if ended.is_none() {
            is_lost = guard.has_acted()? || (is_late && group.status.is_none());
        }
        for (signal, is_ending) in signals.take() {
            group.pass_on(signal, is_ending);
            is_warned |= is_ending;
        }
        if group.status.is_some() && ended.is_none() {
            ended = Some(Instant::now());
            if is_running && !is_warned && !is_lost {
                group.pass_on(Signal::TERM, true);
            }
        }
        if !is_running || is_late || ended.is_some_and(|at| at.elapsed() >= REST_TIMEOUT) {
            group.kill();
            return Ok(End { status: group.status.unwrap_or(u8::MAX), is_lost });
        }
        idle();
        std::thread::sleep(guard::look_interval(job.lease));
    }
}

/// Collects processes that have left the group of an earlier run, and have ended since.
pub fn reap_orphans() {
    while let Ok(Some(_)) = wait(WaitOptions::NOHANG) {}
}

fn shell_status(status: WaitStatus) -> Option<u8> {
    let code = status.exit_status().or(status.terminating_signal().map(|signal| 128 + signal));
    u8::try_from(code?).ok()
}

impl Group {
    /// Returns when the process waits for its guard.
    fn start(job: &Job, term: u64) -> io::Result<Group> {
        // Orphans of the program become children of this process, which can then await their end.
        #[cfg(target_os = "linux")]
        rustix::process::set_child_subreaper(Some(rustix::process::getpid()))?;
        let mut command = launch::helper(launch::FLAG)?;
        command.arg(std::process::id().to_string()).args(&job.program);
        // A terminal would pause a reader outside of its foreground group.
        if io::stdin().is_terminal() {
            command.stdin(Stdio::null());
        }
        let id = Pid::from_child(&command.env(TERM_VARIABLE, term.to_string()).spawn()?);
        let mut group = Group { id, status: None };
        group.note(retry_on_intr(|| waitpid(Some(id), WaitOptions::UNTRACED))?);
        Ok(group)
    }

    fn note(&mut self, child: Option<(Pid, WaitStatus)>) {
        if let Some((_, status)) = child.filter(|(id, _)| *id == self.id) {
            self.status = shell_status(status);
        }
    }

    /// Collects the children that have ended. Returns whether a process of the group still runs.
    fn reap(&mut self) -> bool {
        while let Ok(child @ Some(_)) = wait(WaitOptions::NOHANG) {
            self.note(child);
        }
        self.status.is_none() || rustix::process::test_kill_process_group(self.id).is_ok()
    }

    /// A signal to end goes to all processes, as from a terminal. Others, such as SIGHUP for a
    /// reload, would kill children that do not expect them.
    fn pass_on(&self, signal: Signal, is_ending: bool) {
        // Both fail only if the processes have ended already, or belong to another user.
        if is_ending {
            let _ = kill_process_group(self.id, signal);
        } else if self.status.is_none() {
            let _ = kill_process(self.id, signal);
        }
    }

    fn kill(&mut self) {
        self.pass_on(Signal::KILL, true);
        if self.status.is_none() {
            // The program may have moved to another group.
            self.pass_on(Signal::KILL, false);
            let ended = retry_on_intr(|| waitpid(Some(self.id), WaitOptions::empty()));
            self.note(ended.ok().flatten());
        }
        while let Ok(_) | Err(Errno::INTR) = waitpgid(self.id, WaitOptions::empty()) {}
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        if self.status.is_none() {
            self.kill();
        }
    }
}
