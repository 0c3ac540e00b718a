//! The controlling terminal, and how to tell its hangup from a SIGHUP that requests a reload.

use std::ffi::c_int;
use std::fs::File;
use std::process::Command;
use std::time::{Duration, Instant};

use nix::sys::signal::{SigSet, SigmaskHow, Signal};

/// Maximum time between a SIGHUP and the loss of the terminal for both to count as one event.
/// Shells relay the signal, so either can come first.
const HANGUP_WINDOW: Duration = Duration::from_secs(1);

/// Opens the controlling terminal, if there is one.
pub fn open() -> Option<File> {
    File::open("/dev/tty").ok()
}

/// Runs a terminal operation that would otherwise suspend a background process.
pub fn without_sigttou(operation: impl FnOnce()) {
    let previous = SigSet::from(Signal::SIGTTOU).thread_swap_mask(SigmaskHow::SIG_BLOCK);
    operation();
    let _ = previous.and_then(|mask| mask.thread_set_mask());
}

/// Whether SIGHUP is ignored, as under `nohup`. Call this before installing a handler.
pub fn is_sighup_ignored() -> bool {
    is_ignored(Signal::SIGHUP as c_int)
}

/// Whether the parent process has left a signal ignored. Call this before installing a handler.
pub fn is_ignored(signal: c_int) -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    match status.lines().find_map(|line| line.strip_prefix("SigIgn:")) {
        Some(mask) => {
            u128::from_str_radix(mask.trim(), 16).is_ok_and(|mask| (mask >> (signal - 1)) & 1 == 1)
        }
        // A child inherits the disposition. Calling `sigaction` would need unsafe code.
        None => Command::new("/bin/sh")
            .args(["-c", &format!("kill -{signal} $$")])
            .status()
            .is_ok_and(|status| status.success()),
    }
}

/// Detects that the terminal was closed. A disowned process loses its terminal without a SIGHUP,
/// so it keeps running, and a later SIGHUP still means a reload.
pub struct Hangup {
    is_attached: bool,
    lost_at: Option<Instant>,
    signaled_at: Option<Instant>,
}

impl Hangup {
    /// Call this before installing a SIGHUP handler.
    pub fn watch() -> Hangup {
        let is_attached = open().is_some() && !is_sighup_ignored();
        Hangup { is_attached, lost_at: None, signaled_at: None }
    }

    /// Returns true once, at the hangup. Must be called several times per second.
    pub fn poll(&mut self, got_sighup: bool) -> bool {
        let now = Instant::now();
        if got_sighup {
            self.signaled_at = Some(now);
        }
        if self.is_attached && open().is_none() {
            (self.is_attached, self.lost_at) = (false, Some(now));
        }
        let is_recent = |at: Instant| now - at <= HANGUP_WINDOW;
        self.signaled_at.is_some_and(is_recent) && self.lost_at.take().is_some_and(is_recent)
    }
}
