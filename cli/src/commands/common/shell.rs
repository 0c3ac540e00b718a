//! Child processes: the shell of a handler, and the orphans that process 1 inherits.

use std::io::{self, Write};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::session::interrupt::POLL_INTERVAL;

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
    /// Starts a [`command`] with `input` on its standard input.
    pub fn start(command: &mut Command, input: Vec<u8>) -> io::Result<Shell> {
        let _alone = CHILDREN.lock().unwrap_or_else(PoisonError::into_inner);
        let mut shell = Shell { child: command.stdin(Stdio::piped()).spawn()?, _alone };
        let mut pipe = shell.child.stdin.take().expect("the input is a pipe");
        // The write blocks or fails if the command does not read, which is not an error.
        std::thread::Builder::new().spawn(move || drop(pipe.write_all(&input)))?;
        Ok(shell)
    }

    /// Waits for the end of the shell. `None` if `gives_up` came first.
    pub fn wait_unless(&mut self, gives_up: impl Fn() -> bool) -> io::Result<Option<ExitStatus>> {
        let start = Instant::now();
        loop {
            match self.child.try_wait()? {
                None if !gives_up() => {}
                status => return Ok(status),
            }
            std::thread::sleep((start.elapsed() / 8).clamp(PAUSE_MIN, POLL_INTERVAL));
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

/// Describes an unsuccessful exit, as the end of a sentence that starts with "the command".
pub fn check(status: ExitStatus) -> Result<(), String> {
    match status.code() {
        Some(0) => Ok(()),
        Some(126) => Err("exited with status 126: not executable".into()),
        Some(127) => Err("exited with status 127: not found".into()),
        Some(code) => Err(format!("exited with status {code}")),
        None => Err(format!("was terminated by {status}")),
    }
}

/// Runs `line` in the platform's shell.
#[cfg(unix)]
pub fn command(line: &str) -> Command {
    use std::os::unix::process::CommandExt;

    let mut command = Command::new("/bin/sh");
    // In its own group, Ctrl-C does not cut a run short, and a timeout ends its children too.
    command.arg("-c").arg(line).process_group(0);
    command
}

#[cfg(windows)]
pub fn command(line: &str) -> Command {
    use std::os::windows::process::CommandExt;

    let mut command = Command::new("cmd");
    command.args(["/D", "/S", "/C"]).raw_arg(format!("\"{line}\""));
    command
}
