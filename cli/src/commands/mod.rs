//! The subcommands. This module lists them with their help texts, and `main.rs` dispatches to them.
//! Each submodule implements one subcommand or a few related ones, and defines their arguments. A
//! subcommand connects through [`crate::session`] and prints through [`crate::output`].

pub mod agent;
pub mod backup;
pub mod bans;
pub mod change;
pub mod check;
mod common;
pub mod completions;
pub mod drain;
pub mod help;
pub mod journals;
pub mod keygen;
pub mod lead;
pub mod leader;
pub mod look;
pub mod man;
pub mod members;
pub mod messages;
pub mod owners;
pub mod retire;
pub mod schedules;
pub mod serve;
pub mod services;
pub mod settings;
pub mod share;
pub mod state;
pub mod top;

use std::path::PathBuf;

use clap::{Parser, Subcommand};
use clap_complete::Shell;

use crate::commands::agent::Agent;
use crate::commands::backup::{Restore, Save};
use crate::commands::change::{NewBan, NewEntry, Target};
use crate::commands::journals::{Append, ReadJournal};
use crate::commands::lead::Job;
use crate::commands::look::{Get, Selection};
use crate::commands::members::MemberFilter;
use crate::commands::messages::{Listen, NewMessage, NewRequest};
use crate::commands::owners::Question;
use crate::commands::share::{NewValue, Saving};
use crate::options::Options;

const AFTER_HELP: &str = "\
Node settings are read from --config, then from environment variables such as
CLUSTER_GOSSIP_SEEDS or CLUSTER_GOSSIP_SECRET, then from the options above.
Later sources override earlier ones. Only `agent` takes its identity (id, name,
tags, zone, weight, port, advertise and the paths of its state) from the file
or the environment, so other commands can safely reuse a service's settings.

A TIME takes a unit, as in 500ms, 5s or 1h30m. A bare number means seconds.

Exit status: 0 success, 1 nothing found, 2 invalid arguments or settings,
3 cannot connect to the cluster, 4 any other failure, 5 `check` found a problem.
`lead` exits with the status of its program.";

/// Inspect and manage a running Cluster Gossip cluster, or run a standalone member.
///
/// Pass the address of any one member with --address. Read-only commands connect as an observer, so
/// they do not appear in the member list.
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
    /// Diagnose problems in the cluster and suggest fixes.
    ///
    /// Reports crashed, stalled, partitioned and banned members, elections that can have two
    /// leaders or none, unhealthy services, and failing jobs. Also lists leaders and shared values.
    /// If you pass several addresses, checks that they belong to the same cluster.
    Check,
    /// List members, sorted by name.
    Members(MemberFilter),
    /// List the endpoints of services, and why any is withdrawn.
    Services {
        /// List only this service.
        name: Option<String>,
    },
    /// List schedules and their runs. Run, pause or resume a schedule.
    Schedules(schedules::Schedules),
    /// Print entries or shared values.
    Get(Get),
    /// Print entries, then stream entry changes and membership events.
    Watch {
        #[command(flatten)]
        selection: Selection,
        /// Exit after printing N lines, not counting warnings.
        #[arg(long, value_name = "N")]
        count: Option<usize>,
    },
    /// List the members that own a sharded key, primary first.
    Owners(Question),
    /// Print the leader of an election. Exits with status 1 if there is none.
    Leader {
        /// Name of the election.
        name: String,
    },
    /// List elections, with their leaders and candidates.
    Elections,
    /// Show members, leaders, entries and events in a live terminal display.
    Top,
    /// Serve a dashboard, metrics and a health check over HTTP.
    ///
    /// The server is read-only. It generates an access token, and prints a URL that signs in.
    /// Metrics and health need no token, unless you pass --token-file.
    Serve(serve::Server),
    /// Print a report on members, their entries, and bans.
    Describe,
    /// Print this observer's metrics in the Prometheus text format.
    Metrics,
    /// Export the members' entries for debugging. This is not a backup.
    ///
    /// The protobuf message is `cluster.gossip.GossipState`. A snapshot has no shared values, and
    /// cannot be restored. To save shared values, use `cluster-gossip backup`.
    Snapshot {
        /// Output file. Defaults to standard output.
        file: Option<PathBuf>,
    },
    /// Publish a temporary entry, which disappears when this command exits.
    ///
    /// An entry exists only as long as the member that set it. Use `share` for a value that remains
    /// after the CLI exits.
    Set(NewEntry),
    /// Write a shared value, which remains after the CLI exits.
    ///
    /// Succeeds once a majority of the members has the value, and one member has saved it if any
    /// member has a disk. An existing key keeps its type. For a new key, a boolean or a number
    /// needs --type.
    Share(NewValue),
    /// Delete a shared value, regardless of which member wrote it.
    Unshare {
        /// Key of the shared value.
        key: String,
        #[command(flatten)]
        saving: Saving,
    },
    /// Save the shared values, with their types and TTLs, as a JSON file.
    Backup(Save),
    /// Write the shared values of a backup to the cluster.
    ///
    /// The whole file is validated first, so a bad file changes nothing. Values in the backup
    /// replace newer values. Other keys are kept unless you pass --prune. The records of
    /// schedules are never changed. The replaced values are saved first, and the command that
    /// undoes the restore is printed.
    Restore(Restore),
    /// Append a message to a journal, which every member retains.
    ///
    /// Succeeds once a majority of the members has the message. New readers get it for half of
    /// departed_grace after the CLI exits, which is 5 minutes by default.
    Append(Append),
    /// Print or follow the messages of a journal, oldest first.
    Journal(ReadJournal),
    /// List the journals that have messages.
    Journals,
    /// Print the messages of a topic until interrupted, and optionally answer its requests.
    ///
    /// Requests are received only with --reply or --exec.
    Listen(Listen),
    /// Send a message to the listeners of a topic.
    ///
    /// Succeeds once the listeners' nodes have the message. Exits with status 1 if nobody listens.
    Send(NewMessage),
    /// Send a request to a listener of a topic, and print the reply.
    ///
    /// Exits with status 1 if nobody answers on the topic, and with 4 if any receiver fails or
    /// stays silent.
    Request(NewRequest),
    /// List topics and their listeners.
    Topics {
        /// List only the topics that start with PREFIX.
        prefix: Option<String>,
    },
    /// Run a program on only one host at a time, using leader election.
    ///
    /// The program runs while this process is the leader. If the lease is not renewed, the
    /// program and its descendants get SIGTERM and then SIGKILL before the lease expires, and
    /// `lead` campaigns again. When the program exits on its own, `lead` resigns and exits with the
    /// same status. Signals are forwarded to the program.
    Lead(Job),
    /// Take a host or a member out of service, while it keeps running and voting.
    ///
    /// Its members withdraw their endpoints, and hand over their jobs and keys. A scheduled run in
    /// progress continues. Succeeds once all of them have finished. The drain survives a restart,
    /// unless its target is a random id. `members` lists the drains.
    Drain(drain::NewDrain),
    /// End a drain.
    Undrain {
        /// The host or member that was drained.
        target: String,
    },
    /// Ban a member, temporarily or until the ban is lifted.
    Ban(NewBan),
    /// Lift a member's ban.
    Unban(Target),
    /// List the bans that are in force.
    Bans,
    /// Count dead members as having left, because their hosts are gone.
    ///
    /// Elections stop waiting for them, and health checks stop reporting them. Unlike after a ban,
    /// their IDs can join again. Retiring a member that still runs behind a network partition can
    /// give an election two leaders.
    Retire(retire::Lost),
    /// Run a standalone member, as a seed node or as a sidecar for an application.
    ///
    /// The agent listens on the first free port from 4711, and does not require --address. Other
    /// hosts can reach it only if it has a secret, or `seal` is set. It logs events, reloads its
    /// settings on SIGHUP, and leaves the cluster on SIGTERM or SIGINT.
    Agent(Agent),
    /// List node settings and their defaults, or validate your own with --effective.
    Settings(settings::Show),
    /// List the directories in which this user's members save shared values, or delete one.
    ///
    /// To start a cluster empty, stop all members, and clear its directory on every host.
    State(state::State),
    /// Generate an encryption key, which can also serve as a secret.
    Keygen {
        /// Print the key that is derived from the `secret` setting, for key rotation.
        #[arg(long)]
        from_secret: bool,
    },
    /// Print a shell completion script.
    Completions {
        /// Shell to generate completions for.
        shell: Shell,
    },
    /// Print the man page.
    Man,
}

impl Command {
    /// Whether the command changes the cluster, sends to it, or takes work from it.
    pub fn is_writer(&self) -> bool {
        use Command::*;
        matches!(self, Set(_) | Share(_) | Unshare { .. } | Restore(_) | Append(_))
            || matches!(self, Send(_) | Request(_) | Listen(_) | Lead(_) | Agent(_))
            || matches!(self, Ban(_) | Unban(_) | Retire(_) | Drain(_) | Undrain { .. })
            || matches!(self, Schedules(args) if args.action.is_some())
    }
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
