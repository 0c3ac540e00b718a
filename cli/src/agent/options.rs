//! The arguments of `agent`.

use std::time::Duration;

use clap::Args;
use cluster_gossip::{EventKinds, Filter};

use crate::options::duration;

/// The options of `agent`.
#[derive(Args, Debug)]
pub struct Agent {
    /// Publish a string entry while the agent runs. Can be repeated.
    #[arg(long, value_name = "KEY=VALUE", value_parser = key_and_value)]
    pub(super) set: Vec<(String, String)>,
    /// Publish entries from JSON lines on standard input, and leave when the input closes.
    ///
    /// Each line is an object such as {"key":"load","value":0.7}. A null value deletes the entry.
    /// The optional fields are "type", and "ttl" in seconds.
    #[arg(long)]
    pub(super) stdin: bool,
    /// Run a shell command on every change, with the change as a JSON line on standard input.
    #[arg(long, value_name = "COMMAND")]
    pub(super) on_change: Option<String>,
    /// Kill the --on-change command after this duration. 0 disables the timeout.
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = duration)]
    #[arg(requires = "on_change")]
    pub(super) on_change_timeout: Duration,
    /// Log only entries with this key, and run --on-change only for them.
    #[arg(long, group = "selection")]
    pub(super) key: Option<String>,
    /// Like --key, for all keys that start with PREFIX.
    #[arg(long, group = "selection")]
    pub(super) prefix: Option<String>,
    /// Do not log entries, and run --on-change only for membership events.
    #[arg(long, group = "selection")]
    no_entries: bool,
}

fn key_and_value(text: &str) -> Result<(String, String), &'static str> {
    let (key, value) = text.split_once('=').ok_or("expected KEY=VALUE, such as role=web")?;
    Ok((key.to_owned(), value.to_owned()))
}

impl Agent {
    /// Selects the events of `kinds`, of members and of the chosen entries.
    pub(super) fn filter(&self, kinds: EventKinds) -> Filter {
        let kinds = kinds | EventKinds::MEMBERS;
        let view = Filter::new(kinds | EventKinds::ENTRIES).view();
        match (&self.key, &self.prefix) {
            _ if self.no_entries => Filter::new(kinds).initial(),
            (Some(key), _) => view.key(key),
            (_, Some(prefix)) => view.prefix(prefix),
            _ => view,
        }
    }
}
