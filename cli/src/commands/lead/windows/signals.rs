//! Ctrl-C and Ctrl-Break, which stop the program and then `lead`.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use signal_hook::consts::{SIGBREAK, SIGINT};
use signal_hook::flag;

#[derive(Default)]
pub struct Signals {
    is_pending: Arc<AtomicBool>,
    exits_immediately: Arc<AtomicBool>,
    is_stopping: bool,
}

impl Signals {
    pub fn catch() -> io::Result<Signals> {
        let signals = Signals::default();
        for signal in [SIGINT, SIGBREAK] {
            flag::register_conditional_shutdown(signal, 0, signals.exits_immediately.clone())?;
            flag::register(signal, signals.is_pending.clone())?;
        }
        Ok(signals)
    }

    /// Runs blocking work that needs no cleanup. A signal exits the process meanwhile.
    pub fn exit_during<T>(&mut self, work: impl FnOnce() -> T) -> T {
        self.exits_immediately.store(true, Ordering::SeqCst);
        let result = work();
        self.exits_immediately.store(false, Ordering::SeqCst);
        result
    }

    /// Whether a signal has ever arrived.
    pub fn should_stop(&mut self) -> bool {
        self.take();
        self.is_stopping
    }

    /// Whether a signal has arrived since the last call.
    pub fn take(&mut self) -> bool {
        // Not `is_stopping |= has_arrived`: Rust 1.94 and 1.95 miscompile that when the caller
        // branches on the result (their MIR pass `SimplifyComparisonIntegral`).
        if !self.is_pending.swap(false, Ordering::SeqCst) {
            return false;
        }
        self.is_stopping = true;
        true
    }
}
