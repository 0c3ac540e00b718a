//! The arguments of `lead`.

use std::ffi::OsString;
use std::time::Duration;

use clap::Args;

use crate::options::duration;

/// The options of `lead`.
#[derive(Args, Debug)]
#[cfg_attr(not(unix), allow(dead_code))]
pub struct Job {
    /// Name of the election. All of its candidates must use the same quorum and lease.
    pub(super) name: String,
    /// Number of candidates that must agree. Use a majority of your peak candidate count.
    ///
    /// With 0 there is no vote, so each side of a network partition runs the program.
    #[arg(long, value_name = "N", default_value = "0", allow_negative_numbers = true)]
    #[arg(value_parser = quorum)]
    pub(super) quorum: usize,
    /// Time after which an unresponsive leader is replaced, from 500ms to 60s.
    #[arg(long, value_name = "TIME", default_value = "3s", value_parser = duration)]
    pub(super) lease: Duration,
    /// Program to run, and its arguments. It gets the term (a fencing token) in $LEADER_TERM.
    #[arg(last = true, required = true)]
    pub(super) program: Vec<OsString>,
}

fn quorum(text: &str) -> Result<usize, &'static str> {
    text.parse().map_err(|_| "expected a whole number: a majority of the candidates, or 0")
}
