//! Child processes: the shell of `--on-change`, and the orphans that process 1 inherits.

use std::io;
use std::process::{Child, ChildStdin, Command, ExitStatus, Stdio};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use super::signals::LOOK_INTERVAL;

/// Time between SIGTERM and SIGKILL.
#[cfg(unix)]
const TERM_TIMEOUT: Duration = Duration::from_secs(1);

/// Shortest pause between two looks at a child. Pauses grow with its age.
const PAUSE_MIN: Duration = Duration::from_micros(500);

/// Held while a shell runs, so that [`reap`] does not take its exit status.
static CHILDREN: Mutex<()> = Mutex::new(());

/// Collects the children that have ended and that nobody waits for.
pub fn reap() {
    if let Ok(_no_shell) = CHILDREN.try_lock() {
        reap_all();
    }
}

fn reap_all() {
    #[cfg(unix)]
    while let Ok(Some(_)) = rustix::process::wait(rustix::process::WaitOptions::NOHANG) {}
}

/// A running line of the shell. If it is dropped while it runs, it ends with its children.
pub struct Shell {
    child: Child,
    _alone: MutexGuard<'static, ()>,
}

impl Shell {
    /// Returns the shell and its standard input.
    pub fn start(line: &str) -> io::Result<(Shell, ChildStdin)> {
        let _alone = CHILDREN.lock().unwrap_or_else(PoisonError::into_inner);
        // The agent's standard output has only events, because programs read it.
        let mut child = command(line).stdin(Stdio::piped()).stdout(io::stderr()).spawn()?;
        let input = child.stdin.take().expect("the input is a pipe");
        Ok((Shell { child, _alone }, input))
    }

    /// Waits for the end of the shell. `None` if `gives_up` came first.
    pub fn wait_unless(&mut self, gives_up: impl Fn() -> bool) -> io::Result<Option<ExitStatus>> {
        let start = Instant::now();
        loop {
            match self.child.try_wait()? {
                None if !gives_up() => {}
                status => return Ok(status),
            }
            std::thread::sleep((start.elapsed() / 8).clamp(PAUSE_MIN, LOOK_INTERVAL));
        }
    }

    #[cfg(unix)]
    fn end(&mut self) {
        use rustix::process::{Pid, Signal, kill_process_group};

        // Each step fails only if the processes have ended already, or belong to another user.
        let group = Pid::from_child(&self.child);
        for signal in [Signal::TERM, Signal::KILL] {
            let _ = kill_process_group(group, signal);
            let start = Instant::now();
            let _ = self.wait_unless(|| start.elapsed() >= TERM_TIMEOUT);
        }
    }

    #[cfg(not(unix))]
    fn end(&mut self) {
        // It fails only if the process has ended already.
        let _ = self.child.kill();
    }
}

impl Drop for Shell {
    fn drop(&mut self) {
        if matches!(self.child.try_wait(), Ok(None)) {
            self.end();
        }
        // In a flood, `reap` never finds the lock free.
        reap_all();
    }
}

#[cfg(unix)]
fn command(line: &str) -> Command {
    use std::os::unix::process::CommandExt;

    let mut command = Command::new("/bin/sh");
    // In its own group, Ctrl-C does not cut a run short, and a timeout ends its children too.
    command.arg("-c").arg(line).process_group(0);
    command
}

#[cfg(windows)]
fn command(line: &str) -> Command {
    use std::os::windows::process::CommandExt;

    let mut command = Command::new("cmd");
    command.args(["/D", "/S", "/C"]).raw_arg(format!("\"{line}\""));
    command
}
