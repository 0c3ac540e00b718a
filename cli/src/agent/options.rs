//! The arguments of `agent`.

use std::time::Duration;

use clap::Args;
use cluster_gossip::{EventKinds, Filter};

use crate::options::duration;

/// The options of `agent`.
#[derive(Args, Debug)]
pub struct Agent {
    /// Publish this text while the agent runs. May be repeated.
    #[arg(long, value_name = "KEY=VALUE", value_parser = key_and_value)]
    pub(super) set: Vec<(String, String)>,
    /// Publish lines of the standard input, as {"key":"load","value":0.7}. Leave at its end.
    #[arg(long)]
    pub(super) stdin: bool,
    /// Run this line of the shell for each change. It reads the change as a line of JSON.
    #[arg(long, value_name = "COMMAND")]
    pub(super) on_change: Option<String>,
    /// End a run of that command after this time. 0: never.
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = duration)]
    #[arg(requires = "on_change")]
    pub(super) on_change_timeout: Duration,
    /// Log only entries with this key, and run the command only for them.
    #[arg(long, group = "selection")]
    pub(super) key: Option<String>,
    /// The same for all keys that begin with PREFIX.
    #[arg(long, group = "selection")]
    pub(super) prefix: Option<String>,
    /// Log no entries, and run the command only for changes of members.
    #[arg(long, group = "selection")]
    no_entries: bool,
}

fn key_and_value(text: &str) -> Result<(String, String), &'static str> {
    let (key, value) = text.split_once('=').ok_or("write KEY=VALUE, as in role=web")?;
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
