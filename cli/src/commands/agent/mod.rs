//! `agent`: a member without a program.
//!
//! The main thread only follows signals and the node's state. Output, input and commands can block,
//! so each has a thread of its own.

mod feed;
mod input;
mod isolation;
mod log;
mod on_change;
mod options;
mod settings;
mod signals;
mod snapshot;

use std::sync::atomic::Ordering;
use std::time::Duration;

use cluster_gossip::{EventKinds, Node, NodeState};

use crate::commands::common::exporter::Exporter;
use crate::failure::{Failure, Outcome};
use crate::options::Options;
use feed::Feed;
use log::Log;
use on_change::OnChange;
pub use options::Agent;
use settings::Settings;
use signals::{LOOK_INTERVAL, Signals};

/// Runs a member until a signal comes, its input or output ends, or its node ends.
pub fn run(options: &Options, agent: &Agent) -> Outcome {
    let mut signals = Signals::catch()?;
    let mut settings = Settings::read(&options.access)?;
    let exporter = agent.metrics_listen.map(Exporter::start).transpose()?;
    // The cluster may know this member from here on, so it must leave.
    signals.ends_at_once.store(false, Ordering::SeqCst);
    let node = settings.open()?;
    let kinds = EventKinds::NODE_STATE | EventKinds::SYNCED | EventKinds::WARNING | EventKinds::LOG;
    let log = Log::start(&node, Feed::open(&node, agent, kinds)?, options.json)?;
    if let Some(exporter) = exporter {
        exporter.attach(&node);
        log.notes.add("metrics", &exporter.url, serde_json::json!({}));
    }
    let mut on_change = None;
    let outcome = begin(&node, agent, &log).and_then(|started| {
        on_change = started;
        supervise(&node, agent, &settings, &mut signals, &log)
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
    signals: &mut Signals,
    log: &Log,
) -> Outcome {
    let input = agent.stdin.then(|| input::start(node.clone(), log.notes.clone()));
    let why = loop {
        // Fails only if the node has ended, and then with the reason.
        node.wait_for_members(0, Some(Duration::ZERO))?;
        if signals.stop.load(Ordering::SeqCst) {
            break "received a signal";
        }
        if input.as_ref().is_some_and(|input| input.is_finished()) {
            break "standard input has ended";
        }
        if log.is_closed() {
            break "standard output is closed";
        }
        let got_sighup = signals.reload.swap(false, Ordering::SeqCst);
        #[cfg(unix)]
        if signals.hangup.poll(got_sighup) {
            break "the terminal was closed";
        }
        if got_sighup {
            settings.reload(node, &log.notes);
        }
        crate::commands::common::shell::reap();
        std::thread::sleep(LOOK_INTERVAL);
    };
    log.notes.add("stopping", why, serde_json::json!({}));
    Ok(())
}
