//! Global options, and argument types that several subcommands share.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, ValueEnum};
use cluster_gossip::Config;

/// The options that every subcommand accepts.
#[derive(Args, Debug)]
pub struct Options {
    #[command(flatten)]
    pub access: Access,
    /// Print JSON: one value, or one in each line for `watch`, `agent` and `lead`.
    #[arg(long, global = true)]
    pub json: bool,
}

/// How to reach the cluster.
#[derive(Args, Debug)]
pub struct Access {
    /// Address of a member, or another form of a seed such as dnssrv+NAME. May be repeated.
    #[arg(short, long, visible_alias = "seeds", value_name = "HOST:PORT", global = true)]
    pub address: Vec<String>,
    /// Name of the cluster. Without it, the member is asked, unless the cluster is sealed.
    #[arg(short, long, value_name = "NAME", global = true)]
    pub cluster: Option<String>,
    /// File with the keys of a sealed cluster.
    #[arg(long, value_name = "FILE", global = true)]
    pub keys_file: Option<String>,
    /// File with settings, one NAME=VALUE in each line.
    #[arg(long, value_name = "FILE", global = true)]
    pub config: Option<PathBuf>,
    /// Any other setting; `cluster-gossip settings` lists them.
    #[arg(short = 'o', long = "setting", value_name = "NAME=VALUE", global = true)]
    pub settings: Vec<String>,
    /// Give up after this time without progress.
    #[arg(long, value_name = "TIME", default_value = "10", value_parser = duration)]
    #[arg(global = true)]
    pub timeout: Duration,
}

/// Reads a time with a unit, or a number of seconds.
pub fn duration(text: &str) -> Result<Duration, String> {
    let time = match text.trim().parse() {
        Ok(seconds) => Duration::try_from_secs_f64(seconds).ok(),
        Err(_) => Config::parse_duration(text),
    };
    time.ok_or_else(|| "write a time such as 500ms, 5s or 1h30m, or a number of seconds".into())
}

/// Type of a value.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum Kind {
    Text,
    Int,
    Double,
    Bool,
    /// Bytes without a type.
    Bytes,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_has_a_unit_or_is_seconds() {
        let times = ["5", "0.25", "1e1", "5s", "250ms", "1.5s", "1m30s", "2min", "1H", "7d"];
        let millis = [5000, 250, 10_000, 5000, 250, 1500, 90_000, 120_000, 3_600_000, 604_800_000];
        assert_eq!(times.map(|text| duration(text).unwrap().as_millis()), millis);
        for text in ["", "-1", "-1s", "nan", "inf", "soon", "5x"] {
            assert!(duration(text).unwrap_err().contains("such as"), "{text}");
        }
    }
}
