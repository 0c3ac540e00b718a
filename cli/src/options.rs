//! Global options, and argument types that several subcommands share.

use std::path::PathBuf;
use std::sync::OnceLock;
use std::time::Duration;

use clap::{Arg, Args, Command};
use cluster_gossip::Config;

/// The options that every subcommand accepts.
#[derive(Args, Debug)]
// Lists them after the options of a subcommand.
#[command(next_display_order = 100)]
pub struct Options {
    #[command(flatten)]
    pub access: Access,
    /// Print JSON. Streaming commands, such as `watch`, print one value per line.
    #[arg(long, global = true)]
    pub json: bool,
    /// Show protobuf fields by name, using this output of `protoc --descriptor_set_out`. Can be
    /// repeated.
    #[arg(long, value_name = "FILE", global = true)]
    pub descriptor_set: Vec<PathBuf>,
}

/// How to reach the cluster.
#[derive(Args, Clone, Debug)]
pub struct Access {
    /// Host or address of a member, or any other seed such as dnssrv+NAME. Can be repeated. A host
    /// without a port means the ports 4711 to 4774. The default is this machine.
    #[arg(short, long, visible_alias = "seeds", value_name = "HOST[:PORT]", global = true)]
    pub address: Vec<String>,
    /// DNS name, dnssrv+NAME or file+PATH that lists all running members. It is also a seed.
    #[arg(long, value_name = "NAME", global = true)]
    pub registry: Option<String>,
    /// Cluster name. Detected automatically, unless the cluster is encrypted or shares its hosts.
    #[arg(short, long, value_name = "NAME", global = true)]
    pub cluster: Option<String>,
    /// File with the cluster's encryption keys.
    #[arg(long, value_name = "FILE", global = true)]
    pub keys_file: Option<String>,
    /// Settings file, with one NAME=VALUE per line.
    #[arg(long, value_name = "FILE", global = true)]
    pub config: Option<PathBuf>,
    /// Load settings from an application's TOML, YAML, JSON or .env file.
    #[arg(long, value_name = "FILE", global = true)]
    pub load: Option<PathBuf>,
    /// Section of the --load file, such as gossip or tool.gossip. The default is the top level.
    #[arg(long, value_name = "NAME", global = true)]
    pub section: Option<String>,
    /// Format of the --load file: toml, yaml, json or dotenv. The default follows the file name.
    #[arg(long, value_name = "FORMAT", global = true)]
    pub format: Option<String>,
    /// Override a node setting. Can be repeated; see `cluster-gossip settings`.
    #[arg(short = 'o', long = "setting", value_name = "NAME=VALUE", global = true)]
    pub settings: Vec<String>,
    /// Give up after this long without progress. `lead` keeps trying unless this is given.
    #[arg(long, value_name = "TIME", default_value = "10", value_parser = duration)]
    #[arg(global = true)]
    pub timeout: Duration,
    /// Whether `timeout` comes from the command line.
    #[arg(skip)]
    pub is_timeout_given: bool,
    /// Whether the command campaigns, and so needs the service's registry despite `address`.
    #[arg(skip)]
    pub is_candidate: bool,
    /// Whether the command changes the cluster, and so must not guess which one is meant.
    #[arg(skip)]
    pub is_writer: bool,
    /// The cluster that a writer has detected. All its nodes must join the same one.
    #[arg(skip)]
    pub detected_cluster: OnceLock<String>,
}

/// Returns every `-o` value of the command line, in order.
///
/// For a global option, clap keeps only the values after the subcommand, so
/// `-o seal=require agent -o name=a` would lose `seal`. This parses `-o` separately at each level.
pub fn all_settings(command: Command) -> Result<Vec<String>, clap::Error> {
    const ID: &str = "settings";
    fn add_to_subcommands(command: Command, option: &Arg) -> Command {
        command.mut_subcommands(|each| add_to_subcommands(each.arg(option), option))
    }
    let mut option = Arg::default();
    let command = command.mut_arg(ID, |global| {
        option = global.global(false);
        option.clone()
    });
    let matches = add_to_subcommands(command, &option).try_get_matches()?;
    let levels = std::iter::successors(Some(&matches), |level| Some(level.subcommand()?.1));
    Ok(levels.filter_map(|level| level.get_many::<String>(ID)).flatten().cloned().collect())
}

/// Reads a time with a unit, or a number of seconds.
pub fn duration(text: &str) -> Result<Duration, String> {
    let time = match text.trim().parse() {
        Ok(seconds) => Duration::try_from_secs_f64(seconds).ok(),
        Err(_) => Config::parse_duration(text),
    };
    time.ok_or_else(|| {
        "expected a duration such as 500ms, 5s or 1h30m, or a number of seconds".into()
    })
}

/// Like [`duration`], but rejects zero.
pub fn positive_duration(text: &str) -> Result<Duration, String> {
    Some(duration(text)?).filter(|time| !time.is_zero()).ok_or("must be greater than 0".into())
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
