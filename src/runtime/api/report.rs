//! Reports of a node: a page for people, metrics, bans.

use std::fmt::{self, Write};

use crate::config::table::ROWS;
use crate::config::value_of;
use crate::engine::{Engine, Metric, Times};
use crate::error::Result;
use crate::model::{Histogram, MemberStatus, NodeState};
use crate::runtime::api::{metric_aliases, prometheus};
use crate::runtime::task::node_core::Shared;

/// Counters and gauges of a node. `Display` writes the text format of Prometheus, in the form that
/// [`Config::prometheus_flat`](crate::Config::prometheus_flat) chooses.
///
/// ```
/// # use cluster_gossip::{Config, Node};
/// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
/// let metrics = node.metrics()?;
/// assert_eq!(metrics.get("members_present"), Some(1));
/// assert!(metrics.to_string().contains("cluster_gossip_members{status=\"alive\"} 1"));
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
#[derive(Clone, Debug)]
pub struct Metrics {
    member: String,
    name: String,
    cluster: String,
    is_observer: bool,
    is_flat: bool,
    state: NodeState,
    /// Status of each member.
    statuses: Vec<MemberStatus>,
    all: Vec<Metric>,
    times: Times,
    queue_ages: Histogram,
}

impl Metrics {
    pub(in crate::runtime) fn read(shared: &Shared) -> Result<Metrics> {
        let read = |engine: &mut Engine, _| (engine.metrics(), engine.times().clone());
        let (mut all, times) = shared.with_engine(read)?;
        let sockets = shared.stats.list().into_iter();
        all.extend(sockets.map(|(name, help, value)| Metric { name, help, gauge: false, value }));
        all.push(Metric {
            name: "subscriptions",
            help: "Subscriptions, with callbacks and with queues",
            gauge: true,
            value: shared.store.hub.count() as u64,
        });
        all.push(Metric {
            name: "callbacks",
            help: "Subscriptions with callbacks",
            gauge: true,
            value: shared.dispatcher.count() as u64,
        });
        all.push(Metric {
            name: "log_lines_dropped",
            help: "Log lines that a slow or panicking subscriber of Rust's tracing has missed",
            gauge: false,
            value: shared.tracer.dropped(),
        });
        all.push(Metric {
            name: "state",
            help: "State of the node, by number: 1 starting, 2 joined, 3 alone, 4 leaving, 5 \
                left, 6 banned, 7 failed",
            gauge: true,
            value: shared.store.state() as u64,
        });
        metric_aliases::add(&mut all);
        let settings = shared.store.settings();
        Ok(Metrics {
            member: shared.member.clone(),
            name: settings.name.clone(),
            cluster: settings.cluster.clone(),
            is_observer: settings.observer,
            is_flat: settings.prometheus_flat,
            state: shared.store.state(),
            statuses: shared.store.members.list(true).iter().map(|m| m.status).collect(),
            all,
            times,
            queue_ages: shared.store.hub.queue_ages(),
        })
    }

    /// Value of the metric with this name.
    pub fn get(&self, name: &str) -> Option<u64> {
        self.all.iter().find(|metric| metric.name == name).map(|metric| metric.value)
    }

    /// Sets the counters and gauges of the crate [`metrics`](https://docs.rs/metrics), so that the
    /// exporter of the program has them. Call it at regular intervals. Histograms are left out.
    ///
    /// The names have no id, so record one node per process. The recorder runs in this call alone,
    /// so it cannot delay the node. Needs the feature `metrics`.
    #[cfg(feature = "metrics")]
    pub fn record(&self) {
        for metric in &self.all {
            let name = format!("cluster_gossip_{}", metric.name);
            if metric.gauge {
                metrics::describe_gauge!(name.clone(), metric.help);
                metrics::gauge!(name).set(metric.value as f64);
            } else {
                metrics::describe_counter!(name.clone(), metric.help);
                metrics::counter!(name).absolute(metric.value);
            }
        }
    }

    /// All metrics. The counters of six kinds of frame come twice, under two names; the help of the
    /// second begins with "Alias".
    pub fn iter(&self) -> std::slice::Iter<'_, Metric> {
        self.all.iter()
    }
}

impl<'a> IntoIterator for &'a Metrics {
    type Item = &'a Metric;
    type IntoIter = std::slice::Iter<'a, Metric>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl fmt::Display for Metrics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_flat {
            return prometheus::write_flat(f, &self.member, &self.all);
        }
        let role = if self.is_observer { "observer" } else { "member" };
        let labels = [
            ("id", &*self.member),
            ("name", &*self.name),
            ("cluster", &*self.cluster),
            ("version", env!("CARGO_PKG_VERSION")),
            ("role", role),
        ];
        prometheus::write_info(f, &labels)?;
        let state = |state: NodeState| (state.word(), usize::from(state == self.state));
        let help = ("state", "state", "1 for the state of this node");
        prometheus::write_by_label(f, help, STATES.map(state))?;
        let count = |status: MemberStatus| {
            (status.word(), self.statuses.iter().filter(|found| **found == status).count())
        };
        let help = ("members", "status", "Members as this node sees them, itself included");
        prometheus::write_by_label(f, help, STATUSES.map(count))?;
        prometheus::write_metrics(f, &self.all)?;
        self.all.iter().try_for_each(|metric| prometheus::write_seconds(f, metric))?;
        for (name, help, times) in self.times.list() {
            prometheus::write_histogram(f, name, help, times)?;
        }
        let help = "From the arrival of a changed entry until the host takes its event";
        prometheus::write_histogram(f, "queue_age_seconds", help, &self.queue_ages)
    }
}

/// All states of a node.
const STATES: [NodeState; 7] = [
    NodeState::Starting,
    NodeState::Joined,
    NodeState::Alone,
    NodeState::Leaving,
    NodeState::Left,
    NodeState::Banned,
    NodeState::Failed,
];

/// The statuses that members have in lists.
const STATUSES: [MemberStatus; 5] = [
    MemberStatus::Alive,
    MemberStatus::Suspect,
    MemberStatus::Dead,
    MemberStatus::Left,
    MemberStatus::Banned,
];

/// A page of text for people.
pub(super) fn describe(shared: &Shared) -> Result<String> {
    let mut page = String::new();
    // Writing to a String cannot fail.
    let name = shared.store.settings().name.clone();
    let version = env!("CARGO_PKG_VERSION");
    let _ = writeln!(page, "cluster-gossip {version}, node {name}, member id {}", shared.member);
    let _ = writeln!(page, "listening at {} (UDP and TCP)", shared.local);
    page += &shared.with_engine(|engine, now| engine.describe(now))?;

    let _ = writeln!(page, "settings that are not the default:");
    let settings = shared.settings.lock().clone();
    let mut any = false;
    for row in ROWS {
        // Returns "(secret)" for a secret that is set.
        let value = value_of(&settings, row.name())?;
        if value.as_bytes() != row.default.to_bytes() {
            any = true;
            let _ = writeln!(page, "  {} = {value}", row.name());
        }
    }
    if !any {
        let _ = writeln!(page, "  none");
    }

    let _ = writeln!(page, "subscriptions: {}", shared.store.hub.count());
    let _ = writeln!(page, "sockets:");
    for (_, help, count) in shared.stats.list() {
        if count > 0 {
            let _ = writeln!(page, "  {count} {}", help.trim_end_matches('.'));
        }
    }
    Ok(page)
}
