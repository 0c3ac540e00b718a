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

#[cfg(unix)]
mod candidate;
#[cfg(unix)]
mod foreground;
#[cfg(unix)]
mod guard;
#[cfg(unix)]
mod health;
mod job;
#[cfg(unix)]
mod log;
#[cfg(unix)]
mod program;
#[cfg(unix)]
mod schedule;
#[cfg(unix)]
mod signals;

#[cfg(not(unix))]
use crate::failure::Outcome;
#[cfg(unix)]
pub use candidate::run;
#[cfg(unix)]
pub use guard::run_helper;
pub use job::Job;

#[cfg(not(unix))]
pub fn run_helper() -> Option<Outcome> {
    None
}

#[cfg(not(unix))]
pub fn run(_: &crate::options::Options, _: &Job) -> Outcome {
    let text = "lead requires Unix signals and process groups. Use the library's leader election \
                instead.";
    Err(crate::failure::Failure::Usage(text.into()))
}
