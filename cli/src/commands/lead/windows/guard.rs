//! The guard: a helper process that terminates the job unless `lead` keeps moving its deadline.
//!
//! Its standard input has one number per line: the job handle, and then deadlines in microseconds.

use std::io::{self, Read, Write};
use std::os::windows::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{RecvTimeoutError, SyncSender, channel, sync_channel};
use std::thread;
use std::time::Duration;

use windows_sys::Win32::System::Threading::DETACHED_PROCESS;

use super::system::{Tree, kill_shared, now};
use crate::commands::lead::schedule::POLL_INTERVAL;
use crate::failure::Outcome;

/// The only argument of a guard process.
const FLAG: &str = "--lead-guard";

/// Runs the guard, if `lead` has started this process as one.
pub fn run_helper() -> Option<Outcome> {
    if !std::env::args_os().skip(1).eq([FLAG]) {
        return None;
    }
    let (sender, numbers) = channel::<u64>();
    thread::spawn(move || {
        let mut numbers = io::stdin().lines().map_while(|line| line.ok()?.parse().ok());
        numbers.try_for_each(|number| sender.send(number))
    });
    let job = numbers.recv().ok()?;
    // Tells `lead` that the guard is ready.
    let _ = writeln!(io::stdout());
    let mut deadline = Duration::from_micros(numbers.recv().unwrap_or_default());
    loop {
        match numbers.recv_timeout(deadline.saturating_sub(now()).min(POLL_INTERVAL)) {
            Ok(micros) => deadline = Duration::from_micros(micros),
            Err(RecvTimeoutError::Timeout) if now() < deadline => {}
            Err(_) => break,
        }
    }
    kill_shared(job as usize);
    Some(Ok(()))
}

/// A running guard. It exits when this is dropped.
pub struct Guard {
    process: Child,
    deadlines: SyncSender<Duration>,
}

impl Guard {
    /// Returns once the guard is running and has the deadline that `first` computes.
    pub fn start(tree: &Tree, first: impl FnOnce() -> Duration) -> io::Result<Guard> {
        let mut command = Command::new(std::env::current_exe()?);
        // Without a console, Ctrl-C does not reach it.
        command.arg(FLAG).creation_flags(DETACHED_PROCESS).stderr(Stdio::null());
        let mut process = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let mut input = process.stdin.take().expect("the input is a pipe");
        writeln!(input, "{}", tree.share_with(&process)?)?;
        process.stdout.take().expect("the output is a pipe").read_exact(&mut [0])?;
        writeln!(input, "{}", first().as_micros())?;
        // A thread writes the renewals, so that a suspended guard cannot block `lead`.
        let (deadlines, queue) = sync_channel::<Duration>(1);
        thread::Builder::new()
            .spawn(move || queue.iter().try_for_each(|at| writeln!(input, "{}", at.as_micros())))?;
        Ok(Guard { process, deadlines })
    }

    /// A guard that misses a renewal acts too early, which is safe.
    pub fn set_deadline(&self, deadline: Duration) {
        let _ = self.deadlines.try_send(deadline);
    }

    pub fn has_exited(&mut self) -> io::Result<bool> {
        Ok(self.process.try_wait()?.is_some())
    }
}
