//! The signals that `lead` forwards to its program.

use std::io;
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::thread;
use std::time::Duration;

use rustix::process::Signal;
use signal_hook::iterator;

use crate::output::terminal::{self, Hangup};

/// These stop the program, and then `lead`.
pub const STOPPING: [Signal; 3] = [Signal::TERM, Signal::INT, Signal::QUIT];

/// These mean something only to the program.
const OTHERS: [Signal; 4] = [Signal::HUP, Signal::USR1, Signal::USR2, Signal::WINCH];

/// Interval at which signals and the terminal are checked during [`Signals::exit_during`].
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Catches the forwarded signals. They and SIGCHLD unpark the calling thread.
pub fn subscribe() -> io::Result<Receiver<Signal>> {
    // A handler would undo `nohup`, for the program too.
    let is_wanted = |signal: &Signal| *signal != Signal::HUP || !terminal::is_sighup_ignored();
    let wanted = STOPPING.into_iter().chain(OTHERS).chain([Signal::CHILD]).filter(is_wanted);
    let mut caught = iterator::Signals::new(wanted.map(Signal::as_raw))?;
    let ((sender, receiver), caller) = (channel(), thread::current());
    thread::Builder::new().spawn(move || {
        // The parent process may have left signals blocked.
        let _ = nix::sys::signal::SigSet::empty().thread_set_mask();
        for signal in caught.forever().filter_map(Signal::from_named_raw) {
            if signal != Signal::CHILD {
                let _ = sender.send(signal);
            }
            caller.unpark();
        }
    })?;
    Ok(receiver)
}

pub struct Signals {
    caught: Receiver<Signal>,
    hangup: Hangup,
    is_stopping: bool,
}

impl Signals {
    pub fn catch() -> io::Result<Signals> {
        let hangup = Hangup::watch();
        Ok(Signals { caught: subscribe()?, hangup, is_stopping: false })
    }

    /// Runs blocking work that needs no cleanup. A stop signal exits the process meanwhile.
    pub fn exit_during<T>(&mut self, work: impl FnOnce() -> T) -> T {
        let (working, done) = channel::<()>();
        thread::scope(|scope| {
            scope.spawn(move || {
                while done.recv_timeout(POLL_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                    if self.should_stop() {
                        std::process::exit(0);
                    }
                }
            });
            let _working = working;
            work()
        })
    }

    /// Whether a stop signal has ever arrived. Discards pending signals, so that a program that
    /// starts later does not get them.
    pub fn should_stop(&mut self) -> bool {
        self.take(false);
        self.is_stopping
    }

    /// The signals since the last call. A terminal hangup adds SIGTERM. While the program is in the
    /// foreground, the terminal's SIGHUP may go only to the program, so none is required.
    pub fn take(&mut self, is_program_in_foreground: bool) -> Vec<Signal> {
        let mut signals: Vec<_> = self.caught.try_iter().collect();
        if self.hangup.poll(is_program_in_foreground || signals.contains(&Signal::HUP)) {
            signals.push(Signal::TERM);
        }
        self.is_stopping |= signals.iter().any(|signal| STOPPING.contains(signal));
        signals
    }
}
