//! Reports of a node: a page for people, metrics, bans.

use std::collections::BTreeMap;
use std::fmt::{self, Write};

use crate::config::table::ROWS;
use crate::config::value_of;
use crate::engine::{Engine, Times};
use crate::error::Result;
use crate::model::metric::{Place, Reading};
use crate::model::{Histogram, MemberStatus, Metric, NodeState};
use crate::runtime::api::app_metrics::AppMetrics;
use crate::runtime::api::prometheus::{self, Series};
use crate::runtime::task::node_core::Shared;
use crate::store::services::ServiceEndpoint;

/// Counters and gauges of a node. `Display` writes the text format of Prometheus, in the form that
/// [`Config::prometheus_flat`](crate::Config::prometheus_flat) chooses.
///
/// ```
/// # use cluster_gossip::{Config, Node};
/// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
/// let metrics = node.metrics()?;
/// assert_eq!(metrics.get("members_present"), Some(1));
/// assert!(metrics.to_string().contains("cluster_gossip_members{status=\"alive\",worker="));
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
    /// Place of each metric. It stands apart, because `iter` lends a slice of metrics.
    places: Vec<Place>,
    times: Times,
    queue_ages: Histogram,
    app: AppMetrics,
    /// The value of the label that tells the workers of a host apart.
    worker: u16,
}

impl Metrics {
    pub(in crate::runtime) fn read(shared: &Shared) -> Result<Metrics> {
        let read = |engine: &mut Engine, _| (engine.readings(), engine.times().clone());
        let (mut all, times) = shared.with_engine(read)?;
        all.extend(shared.stats.readings());
        all.extend([
            Reading::gauge(
                "subscriptions",
                "Subscriptions, with callbacks and with queues",
                shared.store.hub.count() as u64,
            ),
            Reading::gauge(
                "callbacks",
                "Subscriptions with callbacks",
                shared.dispatcher.count() as u64,
            ),
            Reading::counter(
                "log_lines_dropped",
                "Log lines missed by a slow or panicking Rust tracing subscriber",
                shared.tracer.dropped(),
            ),
            Reading::gauge(
                "state",
                "State of the node, by number: 1 starting, 2 joined, 3 alone, 4 leaving, 5 left, \
                 6 banned, 7 failed",
                shared.store.state() as u64,
            )
            .placed(Place::FlatOnly),
        ]);
        let app = AppMetrics::read(&shared.store);
        all.extend(app.readings());
        let settings = shared.store.settings();
        Ok(Metrics {
            member: shared.member.clone(),
            name: settings.name.clone(),
            cluster: settings.cluster.clone(),
            is_observer: settings.observer,
            is_flat: settings.prometheus_flat,
            state: shared.store.state(),
            statuses: shared.store.members.list(true).iter().map(|m| m.status).collect(),
            all: all.iter().map(|reading| reading.metric).collect(),
            places: all.iter().map(|reading| reading.place).collect(),
            times,
            queue_ages: shared.store.hub.queue_ages(),
            app,
            worker: shared.local.port(),
        })
    }

    /// Reports these services instead of those that the node uses. For the dashboard.
    #[doc(hidden)]
    pub fn with_services(mut self, services: BTreeMap<String, Vec<ServiceEndpoint>>) -> Metrics {
        self.app.services = services.into_iter().collect();
        self
    }

    /// Value of the metric with this name.
    pub fn get(&self, name: &str) -> Option<u64> {
        self.all.iter().find(|metric| metric.name == name).map(|metric| metric.value)
    }

    /// Sets the counters and gauges of the crate [`metrics`](https://docs.rs/metrics), so that the
    /// exporter of the program has them. Call it at regular intervals. Histograms are left out.
    ///
    /// It records the flat names. The shipped alert rules and dashboard need the families, which
    /// `Display` writes.
    ///
    /// The names have no id, so record one node per process. The recorder runs in this call alone,
    /// so it cannot delay the node. Needs the feature `metrics`.
    #[cfg(feature = "metrics")]
    pub fn record(&self) {
        for metric in &self.all {
            let name = format!("{}_{}", prometheus::PREFIX, metric.name);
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

    /// The series for Prometheus. Those of a family follow each other.
    pub(crate) fn series(&self) -> Vec<Series> {
        if self.is_flat {
            let flat = |metric: &Metric| Series::flat(*metric).with("member", &self.member);
            return self.all.iter().map(flat).collect();
        }
        let info = Series::gauge("info", "This node and its version", 1.0)
            .with("id", &self.member)
            .with("name", &self.name)
            .with("cluster", &self.cluster)
            .with("version", env!("CARGO_PKG_VERSION"))
            .with("role", if self.is_observer { "observer" } else { "member" });
        let mut all = vec![info];
        all.extend(STATES.map(|state| {
            let value = f64::from(state == self.state);
            Series::gauge("state", "1 for the state of this node", value)
                .with("state", state.word())
        }));
        all.extend(STATUSES.map(|status| {
            let help = "Members as seen by this node, including itself";
            let count = self.statuses.iter().filter(|found| **found == status).count();
            Series::gauge("members", help, count as f64).with("status", status.word())
        }));
        let placed = self.all.iter().zip(&self.places);
        all.extend(prometheus::families(placed.map(|(&metric, &place)| Reading { metric, place })));
        let help = "Time from the arrival of a changed entry until the application takes its event";
        let queue_ages = ("queue_age_seconds", help, &self.queue_ages);
        for (name, help, times) in self.times.list().into_iter().chain([queue_ages]) {
            all.extend(prometheus::histogram(name, help, times));
        }
        all.extend(self.app.series());
        all = all.into_iter().map(|series| series.with("worker", self.worker)).collect();
        all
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
        prometheus::write(f, &self.series())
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
    for Reading { metric, .. } in shared.stats.readings() {
        if metric.value > 0 {
            let _ = writeln!(page, "  {} {}", metric.value, metric.help.trim_end_matches('.'));
        }
    }
    Ok(page)
}
