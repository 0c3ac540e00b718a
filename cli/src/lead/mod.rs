//! `lead`: runs a program only while this command leads.
//!
//! Three processes take part. The command is the candidate. The program is its child, and begins as
//! [`launch`]. The [`guard`] stops the program in time, also if the command is paused or killed.

#[cfg(unix)]
mod candidate;
#[cfg(unix)]
mod guard;
#[cfg(unix)]
mod launch;
#[cfg(unix)]
mod program;
#[cfg(unix)]
mod signals;

use std::ffi::OsString;
use std::time::Duration;

use clap::Args;

use crate::failure::Outcome;
use crate::options::duration;
#[cfg(unix)]
pub use candidate::run;

/// The options of `lead`.
#[derive(Args, Debug)]
#[cfg_attr(not(unix), allow(dead_code))]
pub struct Job {
    /// Name of the election. All candidates under it need the same quorum and lease.
    name: String,
    /// Number of candidates that must agree: more than half of all that ever run at once.
    ///
    /// With 0 there is no vote, and each side of a partition runs the program.
    #[arg(long, value_name = "N", default_value = "0", allow_negative_numbers = true)]
    #[arg(value_parser = quorum)]
    quorum: usize,
    /// Time after which a silent leader is replaced: 500ms to 60s.
    #[arg(long, value_name = "TIME", default_value = "3s", value_parser = duration)]
    lease: Duration,
    /// The program and its arguments. The variable LEADER_TERM has the term.
    #[arg(last = true, required = true)]
    program: Vec<OsString>,
}

fn quorum(text: &str) -> Result<usize, &'static str> {
    text.parse().map_err(|_| "write a whole number: more than half of the candidates, or 0")
}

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
    let text = "lead needs the signals and process groups of Unix. Lead in the program instead.";
    Err(crate::failure::Failure::Usage(text.into()))
}
