//! The signals that `lead` passes on.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use rustix::process::Signal;
use signal_hook::flag;
use signal_hook::iterator;

/// These end the command, once the program has ended.
const ENDING: [Signal; 3] = [Signal::TERM, Signal::INT, Signal::QUIT];

/// These mean something only to the program.
const OTHERS: [Signal; 3] = [Signal::HUP, Signal::USR1, Signal::USR2];

pub struct Signals {
    caught: iterator::Signals,
    is_ending: Arc<AtomicBool>,
    ends_at_once: Arc<AtomicBool>,
}

impl Signals {
    /// Until [`Signals::defer`], a signal to end does so at once, also in process 1.
    pub fn catch() -> io::Result<Signals> {
        let [is_ending, ends_at_once] = [false, true].map(|is_on| Arc::new(AtomicBool::new(is_on)));
        for signal in ENDING.map(Signal::as_raw) {
            flag::register_conditional_shutdown(signal, 0, ends_at_once.clone())?;
            flag::register(signal, is_ending.clone())?;
        }
        let wanted = all().filter(|signal| *signal != Signal::HUP || !is_under_nohup());
        let caught = iterator::Signals::new(wanted.map(Signal::as_raw))?;
        Ok(Signals { caught, is_ending, ends_at_once })
    }

    /// Leaves the end to the caller from now on.
    pub fn defer(&self) {
        self.ends_at_once.store(false, Ordering::SeqCst);
    }

    /// Whether a signal to end has ever come.
    pub fn is_ending(&self) -> bool {
        self.is_ending.load(Ordering::SeqCst)
    }

    /// The signals since the last call, and whether each is one to end.
    pub fn take(&mut self) -> Vec<(Signal, bool)> {
        let signals = self.caught.pending().filter_map(Signal::from_named_raw);
        signals.map(|signal| (signal, ENDING.contains(&signal))).collect()
    }
}

/// All signals that are passed on.
pub fn all() -> impl Iterator<Item = Signal> {
    ENDING.into_iter().chain(OTHERS)
}

/// Whether SIGHUP is ignored. A handler would undo that, also for the program.
fn is_under_nohup() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    mask.and_then(|mask| u128::from_str_radix(mask.trim(), 16).ok()).is_some_and(|m| m & 1 == 1)
}
