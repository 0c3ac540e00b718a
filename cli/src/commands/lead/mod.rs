//! `lead`: runs a program only while this process is the leader.
//!
//! ```text
//! lead              campaigns, logs, and handles signals and the terminal
//! └─ guard          stops its descendants in time, even if `lead` is paused or killed
//!    ├─ program     starts as `launch`, in a new process group
//!    └─ sentinel    an idle shell in that group, which reveals the signals that the group gets
//! ```
//!
//! Each run of the health command has a guard of its own.
//!
//! On Windows, a job object takes the place of process groups and signals; see `windows`.

mod candidate;
#[cfg(unix)]
mod foreground;
#[cfg(unix)]
mod guard;
mod health;
mod job;
mod log;
#[cfg(unix)]
mod probe;
#[cfg(unix)]
mod program;
mod reminder;
mod schedule;
#[cfg(unix)]
mod signals;
#[cfg(windows)]
mod windows;

pub use candidate::run;
pub use guard::run_helper;
pub use job::Job;
#[cfg(windows)]
use windows::{guard, probe, program, signals};
