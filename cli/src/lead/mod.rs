//! `lead`: runs a program only while this command leads.
//!
//! Three processes take part. The command is the candidate. The program is its child, and begins as
//! [`launch`]. The [`guard`] stops the program in time, also if the command is paused or killed.

#[cfg(unix)]
mod candidate;
#[cfg(unix)]
mod guard;
mod job;
#[cfg(unix)]
mod launch;
#[cfg(unix)]
mod program;
#[cfg(unix)]
mod signals;

use crate::failure::Outcome;
#[cfg(unix)]
pub use candidate::run;
pub use job::Job;

/// Does the work of [`guard`] or [`launch`], if `lead` has started this process for that. They are
/// no subcommands, because completions and suggestions would show them.
pub fn run_helper() -> Option<Outcome> {
    #[cfg(unix)]
    match std::env::args_os().skip(1).collect::<Vec<_>>().split_first()? {
        (first, rest) if first == guard::FLAG => return guard::run(rest),
        (first, rest) if first == launch::FLAG => return launch::run(rest),
        _ => {}
    }
    None
}

#[cfg(not(unix))]
pub fn run(_: &crate::options::Options, _: &Job) -> Outcome {
    let text = "lead requires Unix signals and process groups. Use the library's leader election \
                instead.";
    Err(crate::failure::Failure::Usage(text.into()))
}
