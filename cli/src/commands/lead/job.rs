//! The arguments of `lead`.

use std::ffi::OsString;
use std::net::SocketAddr;
use std::time::Duration;

use clap::{Args, ValueEnum, value_parser};
use cluster_gossip::LeaderOptions;
use serde::{Deserialize, Serialize};

use crate::options::{duration, positive_duration};

/// The options of `lead`.
#[derive(Args, Debug)]
pub struct Job {
    /// Name of the election. All of its candidates must use the same quorum.
    pub(super) name: String,
    /// Number of candidates that must agree, or `auto` for a majority that follows the candidates.
    ///
    /// With 0 there is no vote, so each side of a network partition runs the program.
    #[arg(long, value_name = "N", default_value = "auto", allow_negative_numbers = true)]
    #[arg(value_parser = quorum)]
    pub(super) quorum: usize,
    /// Duration of the lease, from 500ms to 60s. A leader that cannot renew it stops the program.
    ///
    /// With a quorum, an unresponsive leader is replaced after this time. Without a quorum, it is
    /// replaced when it is declared dead. Leases may differ between candidates only with `auto`.
    #[arg(long, value_name = "TIME", default_value = "3s", value_parser = positive_duration)]
    pub(super) lease: Duration,
    /// Time between SIGTERM and SIGKILL when the lease is running out; at most 40% of the lease.
    ///
    /// A shorter time tolerates longer outages. The default is 31% of the lease if renewals fail,
    /// and 3% if `lead` is paused.
    #[arg(long, value_name = "TIME", value_parser = duration)]
    pub(super) lease_grace: Option<Duration>,
    #[command(flatten)]
    pub(super) stop: StopPolicy,
    #[command(flatten)]
    pub(super) health: HealthCheck,
    /// Run the program at most once, and skip it if another member leads. For crontabs.
    #[arg(long)]
    pub(super) once: bool,
    /// Exit status when --once skips the program.
    #[arg(long, value_name = "N", default_value = "0", requires = "once")]
    pub(super) skip_status: u8,
    /// Stay leader for at least this long, even if the program exits earlier (5s with --once).
    #[arg(long, value_name = "TIME", value_parser = duration)]
    #[arg(default_value_if("once", "true", "5s"))]
    pub(super) min_hold: Option<Duration>,
    /// Serve Prometheus metrics at /metrics, and readiness at /healthz, on this address.
    #[arg(long, value_name = "IP:PORT")]
    pub(super) metrics_listen: Option<SocketAddr>,
    /// Program to run, and its arguments. It gets the term (a fencing token) in $LEADER_TERM.
    #[arg(last = true, required = true)]
    pub(super) program: Vec<OsString>,
}

/// How the program is stopped while the lease is held.
#[derive(Args, Clone, Copy, Debug, Default, Deserialize, Serialize)]
pub struct StopPolicy {
    /// Send SIGKILL if a graceful stop takes longer than this. By default there is no limit.
    #[arg(long, value_name = "TIME", value_parser = duration)]
    pub(super) stop_timeout: Option<Duration>,
    /// Which processes get SIGTERM first. The others get it if they outlive their parent.
    #[arg(long, value_name = "MODE", default_value = "auto")]
    pub(super) stop_mode: StopMode,
    /// The program daemonizes: if it exits with 0, stay leader until its descendants have exited.
    #[arg(long)]
    pub(super) forking: bool,
    /// Neither stop nor wait for processes that start a session of their own, such as ssh-agent.
    ///
    /// These daemons keep running after the lease has ended. Not supported on Windows.
    #[arg(long, conflicts_with = "forking")]
    pub(super) keep_daemons: bool,
}

/// The first recipients of SIGTERM in a graceful stop.
#[derive(Clone, Copy, Debug, Default, Deserialize, PartialEq, Serialize, ValueEnum)]
pub enum StopMode {
    /// The program and, if it is a shell or ignores the signal, its children.
    #[default]
    Auto,
    /// Only the program.
    Main,
    /// The program and all its descendants.
    All,
}

/// The health check of the program.
#[derive(Args, Debug)]
pub struct HealthCheck {
    /// Shell command that checks the running program. If it keeps failing, `lead` stops the
    /// program, resigns, and campaigns again.
    #[arg(long, value_name = "COMMAND")]
    pub(super) health_cmd: Option<OsString>,
    /// Time before the first health check, and between checks.
    #[arg(long, value_name = "TIME", default_value = "5s", value_parser = positive_duration)]
    #[arg(requires = "health_cmd")]
    pub(super) health_interval: Duration,
    /// Time after which a health check is killed and counts as failed.
    #[arg(long, value_name = "TIME", default_value = "5s", value_parser = positive_duration)]
    #[arg(requires = "health_cmd")]
    pub(super) health_timeout: Duration,
    /// Number of consecutive failed checks that make the program unhealthy.
    #[arg(long, value_name = "N", default_value = "3", value_parser = value_parser!(u32).range(1..))]
    #[arg(requires = "health_cmd")]
    pub(super) health_retries: u32,
    /// Startup time during which failed checks do not count. The first success ends it.
    #[arg(long, value_name = "TIME", default_value = "0s", value_parser = duration)]
    #[arg(requires = "health_cmd")]
    pub(super) health_start_period: Duration,
}

fn quorum(text: &str) -> Result<usize, &'static str> {
    if text == "auto" {
        return Ok(LeaderOptions::QUORUM_AUTO);
    }
    let number = text.parse().ok().filter(|number| *number != LeaderOptions::QUORUM_AUTO);
    number.ok_or("expected `auto`, or a whole number: a majority of the candidates, or 0")
}
