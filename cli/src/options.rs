//! Arguments of the command.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Parser, Subcommand, ValueEnum};
use clap_complete::Shell;
use cluster_gossip::Config;

use crate::agent::Agent;
use crate::lead::Job;
use crate::members::MemberFilter;
use crate::owners::Question;
use crate::share::NewValue;

const AFTER_HELP: &str = "\
Settings of a node come from --config, then from environment variables such as
CLUSTER_GOSSIP_SEEDS or CLUSTER_GOSSIP_KEYS_FILE, then from the options above.
A later one replaces an earlier one. Only `agent` takes id, name, tags, zone,
weight, port, advertise, state_file and shared_file from the first two: they
belong to a service.

A TIME has a unit, as in 500ms, 5s or 1h30m. A bare number is seconds.

Exit status: 0 success, 1 nothing found, 2 wrong arguments or settings,
3 no access to the cluster, 4 another failure, 5 `check` has found a problem.
`lead` ends with the status of its program.";

/// Looks into a running Cluster Gossip cluster, or runs a member of one.
///
/// The address of one member is enough. The command reads as an observer, which no member notices.
#[derive(Debug, Parser)]
#[command(name = "cluster-gossip", version, after_help = AFTER_HELP)]
pub struct Options {
    #[command(flatten)]
    pub access: Access,
    /// Print JSON: one value, or one in each line for `watch`, `agent` and `lead`.
    #[arg(long, global = true)]
    pub json: bool,
    #[command(subcommand)]
    pub command: Command,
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

#[derive(Debug, Subcommand)]
pub enum Command {
    /// Find crashed, stopped, separated and banned members, and name the remedy.
    ///
    /// Also show leaders and shared values, and find elections that can have two leaders or none.
    /// With several addresses, also check that they belong to one cluster.
    Check,
    /// List the members, ordered by name.
    Members(MemberFilter),
    /// Print entries, or shared values.
    Get(Selection),
    /// Print entries, and then each change of them and of the members.
    Watch {
        #[command(flatten)]
        selection: Selection,
        /// End after this number of lines.
        #[arg(long, value_name = "N")]
        count: Option<usize>,
    },
    /// List the members that own a key, the first one first.
    Owners(Question),
    /// Print the member that leads under a name. Without one, the status is 1.
    Leader {
        /// Name of the election.
        name: String,
    },
    /// Show members, leaders, changing entries and events, live in the terminal.
    Top,
    /// Serve a page about the cluster, metrics and a health check over HTTP.
    ///
    /// Everything is read-only and without a password: who reaches the port can read the state.
    Serve {
        /// Address to listen at.
        #[arg(long, value_name = "IP:PORT", default_value = "127.0.0.1:4780")]
        listen: SocketAddr,
    },
    /// Print a page about the cluster: members, their entries, bans.
    Describe,
    /// Print the metrics of this observer in the text format of Prometheus.
    Metrics,
    /// Write the whole state as a protobuf message (`cluster.gossip.GossipState`), or as JSON.
    Snapshot {
        /// Where to write it. Without it: the standard output.
        file: Option<PathBuf>,
    },
    /// Join as a member, set an entry, and keep it until interrupted.
    ///
    /// An entry belongs to the member that has set it, and goes with it.
    Set(NewEntry),
    /// Write a shared value, which stays when this command has ended.
    ///
    /// It ends when a majority of the members holds the value, and one of them can inherit it.
    Share(NewValue),
    /// Delete a shared value, whoever has written it.
    Unshare {
        /// Key of the value.
        key: String,
    },
    /// Run a program on one host only: while this command leads.
    ///
    /// If the lease is not renewed, the program's process group gets SIGTERM, and SIGKILL before
    /// the lease ends. The command then stands again. When the program ends by itself, the command
    /// resigns and ends with its status. Signals are passed on.
    Lead(Job),
    /// Ban a member, for a time or until the ban is lifted.
    Ban(NewBan),
    /// Lift the ban of a member.
    Unban(Target),
    /// Run a member without a program: as a seed, or beside a program in any language.
    ///
    /// It listens at port 4711 unless the setting bind has another, and needs no address. It logs
    /// events, reloads its settings on SIGHUP, and leaves on SIGTERM and SIGINT.
    Agent(Agent),
    /// List the settings, with their defaults.
    Settings {
        /// Only this one.
        name: Option<String>,
    },
    /// Make a key for a sealed cluster.
    Keygen,
    /// Print the completions for a shell.
    Completions {
        /// Name of the shell.
        shell: Shell,
    },
    /// Print the manual page.
    Man,
}

/// Which entries.
#[derive(Args, Debug)]
pub struct Selection {
    /// Key of the entries. Without it: all.
    pub key: Option<String>,
    /// All keys that begin with KEY.
    #[arg(long, requires = "key")]
    pub prefix: bool,
    /// Only entries of the member with this name, id or short id.
    #[arg(short, long)]
    pub member: Option<String>,
    /// MEMBER is a whole id, even if no member has it now.
    #[arg(long, requires = "member")]
    pub exact_id: bool,
    /// Shared values instead of entries. Each is shown with its last writer.
    #[arg(long, conflicts_with = "member")]
    pub shared: bool,
}

/// The member of `ban` and `unban`.
#[derive(Args, Debug)]
pub struct Target {
    /// Name, id or short id of the member.
    pub member: String,
    /// MEMBER is a whole id, even if no member has it now.
    #[arg(long)]
    pub exact_id: bool,
}

/// The entry of `set`.
#[derive(Args, Debug)]
pub struct NewEntry {
    pub key: String,
    #[arg(allow_hyphen_values = true)]
    pub value: String,
    /// Type of the value, as programs in all languages read it.
    #[arg(short = 't', long = "type", value_enum, default_value = "text")]
    pub kind: Kind,
    /// End after this time, such as 90s or 1h.
    #[arg(long = "for", value_name = "TIME", value_parser = duration)]
    pub time: Option<Duration>,
}

/// The ban of `ban`.
#[derive(Args, Debug)]
pub struct NewBan {
    #[command(flatten)]
    pub target: Target,
    /// A text for people, which all members can read.
    #[arg(long, value_name = "TEXT")]
    pub reason: Option<String>,
    /// End the ban after this time, such as 90s or 1h.
    #[arg(long = "for", value_name = "TIME", value_parser = duration)]
    pub time: Option<Duration>,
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
    use clap::CommandFactory;

    #[test]
    fn definition_is_consistent() {
        Options::command().debug_assert();
    }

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
