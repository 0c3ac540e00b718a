//! The arguments of `lead`.

use std::ffi::OsString;
use std::time::Duration;

use clap::Args;

use crate::options::duration;

/// The options of `lead`.
#[derive(Args, Debug)]
#[cfg_attr(not(unix), allow(dead_code))]
pub struct Job {
    /// Name of the election. All candidates under it need the same quorum and lease.
    pub(super) name: String,
    /// Number of candidates that must agree: more than half of all that ever run at once.
    ///
    /// With 0 there is no vote, and each side of a partition runs the program.
    #[arg(long, value_name = "N", default_value = "0", allow_negative_numbers = true)]
    #[arg(value_parser = quorum)]
    pub(super) quorum: usize,
    /// Time after which a silent leader is replaced: 500ms to 60s.
    #[arg(long, value_name = "TIME", default_value = "3s", value_parser = duration)]
    pub(super) lease: Duration,
    /// The program and its arguments. The variable LEADER_TERM has the term.
    #[arg(last = true, required = true)]
    pub(super) program: Vec<OsString>,
}

fn quorum(text: &str) -> Result<usize, &'static str> {
    text.parse().map_err(|_| "write a whole number: more than half of the candidates, or 0")
}
