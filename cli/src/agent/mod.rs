//! `agent`: a member without a program.
//!
//! The main thread only follows signals and the node's state. Output, input and commands can block,
//! so each has a thread of its own.

mod children;
mod input;
mod log;
mod on_change;
mod settings;
mod signals;

use std::sync::atomic::Ordering;
use std::time::Duration;

use clap::Args;
use cluster_gossip::{EventKinds, Filter, Node, NodeState};

use crate::failure::{Failure, Outcome};
use crate::options::{Options, duration};
use log::Log;
use on_change::OnChange;
use settings::Settings;
use signals::Signals;

/// Interval at which threads look for signals, notes and the end.
const LOOK_INTERVAL: Duration = Duration::from_millis(100);

/// The options of `agent`.
#[derive(Args, Debug)]
pub struct Agent {
    /// Publish this text while the agent runs. May be repeated.
    #[arg(long, value_name = "KEY=VALUE", value_parser = key_and_value)]
    set: Vec<(String, String)>,
    /// Publish lines of the standard input, as {"key":"load","value":0.7}. Leave at its end.
    #[arg(long)]
    stdin: bool,
    /// Run this line of the shell for each change. It reads the change as a line of JSON.
    #[arg(long, value_name = "COMMAND")]
    on_change: Option<String>,
    /// End a run of that command after this time. 0: never.
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = duration)]
    #[arg(requires = "on_change")]
    on_change_timeout: Duration,
    /// Log only entries with this key, and run the command only for them.
    #[arg(long, group = "selection")]
    key: Option<String>,
    /// The same for all keys that begin with PREFIX.
    #[arg(long, group = "selection")]
    prefix: Option<String>,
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
    fn filter(&self, kinds: EventKinds) -> Filter {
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

/// Runs a member until a signal comes, its input or output ends, or its node ends.
pub fn run(options: &Options, agent: &Agent) -> Outcome {
    let signals = Signals::catch()?;
    let mut settings = Settings::read(&options.access)?;
    // The cluster may know this member from here on, so it must leave.
    signals.ends_at_once.store(false, Ordering::SeqCst);
    let node = settings.open()?;
    let kinds = EventKinds::NODE_STATE | EventKinds::SYNCED | EventKinds::WARNING | EventKinds::LOG;
    let log = Log::start(&node, agent.filter(kinds), options.json)?;
    let mut on_change = None;
    let outcome = begin(&node, agent, &log).and_then(|started| {
        on_change = started;
        supervise(&node, agent, &settings, &signals, &log)
    });
    if let Some(on_change) = &on_change {
        on_change.stop();
    }
    if node.state() != NodeState::Failed
        && let Err(error) = node.leave(None)
    {
        log.notes.warn(error.message());
    }
    if let Some(on_change) = on_change {
        on_change.join();
    }
    let closed = node.close();
    log.finish();
    // The message of a failure may block too.
    signals.ends_at_once.store(outcome.is_err(), Ordering::SeqCst);
    outcome.and(closed.map_err(Failure::from))
}

/// Publishes the first entries, and starts to run the command.
fn begin(node: &Node, agent: &Agent, log: &Log) -> Outcome<Option<OnChange>> {
    for (key, value) in &agent.set {
        let failed = |e: cluster_gossip::Error| format!("--set {key:?}: {}", e.message());
        node.set(key, value.as_str()).map_err(|e| Failure::Usage(failed(e)))?;
    }
    let start = |line| OnChange::start(node, agent, line, log.notes.clone());
    agent.on_change.as_deref().map(start).transpose()
}

/// Returns when the agent must end.
fn supervise(
    node: &Node,
    agent: &Agent,
    settings: &Settings,
    signals: &Signals,
    log: &Log,
) -> Outcome {
    let input = agent.stdin.then(|| input::start(node.clone(), log.notes.clone()));
    let why = loop {
        // Fails only if the node has ended, and then with the reason.
        node.wait_for_members(0, Some(Duration::ZERO))?;
        if signals.stop.load(Ordering::SeqCst) {
            break "a signal has come";
        }
        if input.as_ref().is_some_and(|input| input.is_finished()) {
            break "the standard input has ended";
        }
        if log.is_closed() {
            break "the standard output is closed";
        }
        if signals.reload.swap(false, Ordering::SeqCst) {
            settings.reload(node, &log.notes);
        }
        children::reap();
        std::thread::sleep(LOOK_INTERVAL);
    };
    log.notes.add("stopping", why, serde_json::json!({}));
    Ok(())
}
