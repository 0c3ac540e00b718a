//! The guard: a helper process that runs a command and stops all its descendants by a deadline.
//!
//! `lead` moves the deadline with each lease renewal. A paused `lead` stops doing so, and a killed
//! `lead` closes the socket. On Linux the guard is a subreaper, so a process remains its descendant
//! even after `setsid` or a double fork.

mod handle;
mod launch;
mod protocol;
mod sentinel;
mod shutdown;
mod supervisor;
mod tree;

pub use handle::{Guard, Streams, reap_children};
pub use launch::check as check_program;
pub use protocol::{Deadlines, Order, POLL_INTERVAL, Report, Spec, now};

use crate::failure::Outcome;

/// Runs a helper, if `lead` has started this process as one. Helpers are not subcommands, because
/// completions and suggestions would show them.
pub fn run_helper() -> Option<Outcome> {
    match std::env::args_os().skip(1).collect::<Vec<_>>().split_first()? {
        (first, []) if first == supervisor::FLAG => supervisor::run(),
        (first, rest) if first == launch::FLAG => launch::run(rest),
        _ => None,
    }
}
