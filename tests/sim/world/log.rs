//! Prints what each node logs, and each change of its shared values, if `SIM_LOG` is set.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use cluster_gossip::config::Config;
use cluster_gossip::model::event::{Level, kind};
use cluster_gossip::store::Store;
use cluster_gossip::store::events::hub::Filter;
use cluster_gossip::store::events::queue::Queue;
use cluster_gossip::time::Time;

use super::{World, seconds};
use crate::checks::durability::{Versions, versions};

/// The level in `SIM_LOG`.
pub(super) fn level() -> Option<Level> {
    static LEVEL: OnceLock<Option<Level>> = OnceLock::new();
    *LEVEL.get_or_init(|| {
        let (mut config, level) = (Config::new(), std::env::var("SIM_LOG").ok()?);
        config.set("log_level", &level).expect("SIM_LOG must be a log level");
        config.settings().ok()?.log_level
    })
}

/// An ID that no checker's subscription has.
const SUBSCRIPTION: u64 = 1 << 30;

/// A node's unprinted log lines, and its last printed state.
pub(super) struct Log {
    queue: Arc<Queue>,
    is_synced: bool,
    versions: Versions,
}

impl Log {
    /// `None` unless `SIM_LOG` is set.
    pub(super) fn new(store: &Store, now: Time) -> Option<Log> {
        level().map(|_| {
            let (queue, filter) = (Queue::new(0), Filter { kinds: kind::LOG, ..Filter::default() });
            store.subscribe(now, filter, &queue, SUBSCRIPTION, 0).expect("the hub is open");
            Log { queue, is_synced: false, versions: Versions::new() }
        })
    }
}

impl World {
    /// Prints a line about the whole run.
    pub(crate) fn log(&self, text: std::fmt::Arguments<'_>) {
        if level().is_some() {
            println!("{:.4} {text}", self.seconds());
        }
    }

    /// Prints what has happened at a node since the last call.
    pub(super) fn print_log(&mut self, number: usize) {
        let (now, node) = (self.now, &mut self.nodes[number]);
        let Some(mut log) = node.log.take() else { return };
        let prefix = format!("{:.4} {}#{number}:", seconds(now), node.id);
        while let Ok(events) = log.queue.take(0, Some(Duration::ZERO), &|| now) {
            for text in events.iter().filter_map(|event| event.text.as_ref()) {
                println!("{prefix} {text}");
            }
        }
        let former = std::mem::replace(&mut log.versions, versions(node));
        for (key, version) in log.versions.iter().filter(|(key, v)| former.get(*key) != Some(v)) {
            let writer = self.oracle.node(version.1).unwrap_or(number);
            println!("{prefix} has {key:?} at {} of #{writer}", version.0);
        }
        if std::mem::replace(&mut log.is_synced, node.store.is_synced()) != log.is_synced {
            println!("{prefix} synced: {}", log.is_synced);
        }
        node.log = Some(log);
    }
}
