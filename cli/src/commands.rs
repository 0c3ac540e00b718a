//! The command line: the list of subcommands and their help. Each subcommand's own arguments are
//! defined next to its implementation.

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::{Parser, Subcommand};
use clap_complete::Shell;

use crate::agent::Agent;
use crate::change::{NewBan, NewEntry, Target};
use crate::lead::Job;
use crate::look::Selection;
use crate::members::MemberFilter;
use crate::options::Options;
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
pub struct Cli {
    #[command(flatten)]
    pub options: Options,
    #[command(subcommand)]
    pub command: Command,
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

#[cfg(test)]
mod tests {
    use super::*;
    use clap::CommandFactory;

    #[test]
    fn definition_is_consistent() {
        Cli::command().debug_assert();
    }
}
