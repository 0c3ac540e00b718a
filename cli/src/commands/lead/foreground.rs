//! Job control: makes `lead` and the program's process group behave as one job of the shell.

use std::fs::File;
use std::io::{IsTerminal, stdin, stdout};

use nix::unistd::{self, getpgid, getppid};
use rustix::process::{Pid, Signal, getpid, kill_current_process_group};
use rustix::termios::{OptionalActions, Termios, tcgetattr, tcgetpgrp, tcsetattr, tcsetpgrp};

use super::guard::POLL_INTERVAL;
use crate::output::terminal::{self, without_sigttou};

/// Lends the terminal to the program, and takes it back when dropped. Terminal errors are ignored,
/// because they mean that the terminal has been closed.
pub struct Foreground {
    terminal: Option<File>,
    /// The terminal's modes from before it was lent; `None` while it is not lent.
    saved: Option<Termios>,
}

/// `None` if the group's leader is outside this PID namespace.
fn group_of(process: unistd::Pid) -> Option<Pid> {
    Pid::from_raw(getpgid(Some(process)).ok()?.as_raw())
}

fn own_group() -> Option<Pid> {
    group_of(unistd::getpid())
}

impl Foreground {
    pub fn new() -> Foreground {
        Foreground { terminal: terminal::open(), saved: None }
    }

    pub fn is_lent(&self) -> bool {
        self.saved.is_some()
    }

    pub fn has_terminal(&self) -> bool {
        self.terminal.is_some()
    }

    /// Whether another job has the terminal.
    pub fn is_background(&self) -> bool {
        self.terminal.as_ref().is_some_and(|terminal| tcgetpgrp(terminal).ok() != own_group())
    }

    /// Lends the terminal if `lead` is a job by itself. In a pipeline or a script, other processes
    /// need keyboard input too, so the program gets the terminal only when it tries to use it.
    pub fn offer(&mut self, group: Pid) {
        if own_group() == Some(getpid()) && stdin().is_terminal() && stdout().is_terminal() {
            self.lend(group);
        }
    }

    /// Handles a job control signal that has suspended the program. Returns when it may continue.
    pub fn on_suspended(&mut self, group: Pid, signal: Signal) {
        if signal != Signal::TSTP && !self.is_background() {
            return self.lend(group);
        }
        self.reclaim();
        // The shell sees only `lead`. Suspending it also lets another candidate take over.
        let _ = kill_current_process_group(signal);
        // The kernel discards the signal if no shell could resume the job, so avoid a busy loop.
        std::thread::sleep(POLL_INTERVAL);
        self.offer(group);
    }

    /// Handles the program's death by a signal.
    pub fn on_killed(&self, signal: Signal, was_stopped_by_lead: bool) {
        let (Some(terminal), Some(modes)) = (&self.terminal, &self.saved) else { return };
        // A password prompt, for example, had no chance to turn echo back on.
        without_sigttou(|| _ = tcsetattr(terminal, OptionalActions::Now, modes));
        if signal == Signal::INT && !was_stopped_by_lead {
            // Ctrl-C was meant for the whole job, including a script that has called `lead`.
            let _ = kill_current_process_group(signal);
        }
    }

    fn lend(&mut self, group: Pid) {
        if let Some(terminal) = self.terminal.as_ref().filter(|_| !self.is_background()) {
            self.saved = tcgetattr(terminal).ok();
            without_sigttou(|| _ = tcsetpgrp(terminal, group));
        }
    }

    fn reclaim(&mut self) {
        if let (Some(terminal), Some(_)) = (&self.terminal, self.saved.take())
            && let Some(group) = own_group()
            // The shell takes the terminal for itself if `lead` gets SIGSTOP.
            && tcgetpgrp(terminal).ok() != group_of(getppid())
        {
            without_sigttou(|| _ = tcsetpgrp(terminal, group));
        }
    }
}

impl Drop for Foreground {
    fn drop(&mut self) {
        self.reclaim();
    }
}
