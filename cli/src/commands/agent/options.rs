//! The arguments of `agent`.

use std::net::SocketAddr;
use std::time::Duration;

use clap::Args;
use cluster_gossip::{EventKinds, Filter};

use crate::options::duration;

/// The options of `agent`.
#[derive(Args, Clone, Debug)]
pub struct Agent {
    /// Publish a string entry while the agent runs. Can be repeated.
    #[arg(long, value_name = "KEY=VALUE", value_parser = key_and_value)]
    pub(super) set: Vec<(String, String)>,
    /// Publish entries from JSON lines on standard input, and leave when the input closes.
    ///
    /// Each line is an object such as {"key":"load","value":0.7}. A null value deletes the entry.
    /// The optional fields are "type", and "ttl" in seconds. With "shared":true the line writes a
    /// shared value, and with "journal":true it appends to a journal.
    #[arg(long)]
    pub(super) stdin: bool,
    /// Run a shell command on every change, with the change as a JSON line on standard input.
    #[arg(long, value_name = "COMMAND")]
    pub(super) on_change: Option<String>,
    /// Kill the --on-change command after this duration. 0 disables the timeout.
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = duration)]
    #[arg(requires = "on_change")]
    pub(super) on_change_timeout: Duration,
    /// Run --on-change once for all pending changes, with one JSON line for each.
    ///
    /// Implies --mark-initial and --ignore-cli.
    #[arg(long, group = "batching", requires = "on_change")]
    pub(super) batch: bool,
    /// Run --on-change with the whole selected state as a JSON document, whenever it has changed.
    ///
    /// The first run waits until the agent is synced. A failed run is retried.
    #[arg(long, group = "batching", requires = "on_change", conflicts_with = "journals")]
    pub(super) snapshot: bool,
    /// Add `isolated` and `unreachable` to the snapshot, to tell a partition from failed members.
    #[arg(long, requires = "snapshot", conflicts_with = "batch")]
    pub(super) report_isolation: bool,
    /// With --batch or --snapshot, collect further changes for this long before each run.
    #[arg(long, value_name = "TIME", default_value = "200ms", value_parser = duration)]
    #[arg(requires = "batching")]
    pub(super) batch_wait: Duration,
    /// Start --on-change once the agent is synced, and end the initial state with `initial_done`.
    #[arg(long, requires = "on_change")]
    mark_initial: bool,
    /// Do not run --on-change when a short-lived command such as `share` joins or leaves.
    #[arg(long, requires = "on_change")]
    ignore_cli: bool,
    /// Also log shared values, and run --on-change for them.
    #[arg(long)]
    pub(super) shared: bool,
    /// Also log journal messages, and run --on-change for them.
    #[arg(long)]
    pub(super) journals: bool,
    /// Log only entries with this key, and run --on-change only for them.
    #[arg(long, group = "selection")]
    pub(super) key: Option<String>,
    /// Like --key, for all keys that start with PREFIX.
    #[arg(long, group = "selection")]
    pub(super) prefix: Option<String>,
    /// Do not log entries, or run --on-change for them.
    #[arg(long, group = "selection")]
    pub(super) no_entries: bool,
    /// Serve Prometheus metrics at /metrics, and readiness at /healthz, on this address.
    #[arg(long, value_name = "IP:PORT")]
    pub(super) metrics_listen: Option<SocketAddr>,
}

fn key_and_value(text: &str) -> Result<(String, String), &'static str> {
    let (key, value) = text.split_once('=').ok_or("expected KEY=VALUE, such as role=web")?;
    Ok((key.to_owned(), value.to_owned()))
}

impl Agent {
    /// Selects the events of `kinds`, of members and of the chosen entries.
    pub(super) fn filter(&self, kinds: EventKinds) -> Filter {
        let kinds = kinds | EventKinds::MEMBERS;
        if self.no_entries {
            return Filter::new(kinds).initial();
        }
        self.select_keys(Filter::new(kinds | EventKinds::ENTRIES).view())
    }

    /// Applies `--key` or `--prefix`.
    pub(super) fn select_keys(&self, filter: Filter) -> Filter {
        match (&self.key, &self.prefix) {
            (Some(key), _) => filter.key(key),
            (_, Some(prefix)) => filter.prefix(prefix),
            _ => filter,
        }
    }

    /// Whether `--on-change` runs for membership changes.
    pub(super) fn handles_members(&self) -> bool {
        self.key.is_none() && self.prefix.is_none()
    }

    pub(super) fn marks_initial(&self) -> bool {
        self.mark_initial || self.batch || self.snapshot
    }

    pub(super) fn ignores_cli(&self) -> bool {
        self.ignore_cli || self.batch || self.snapshot
    }
}
