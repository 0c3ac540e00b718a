//! Metrics as the series of Prometheus, and these in its text format.
//!
//! Counters of the same kind form a family with labels. So there are few names, and a query can add
//! up a family. No label changes with a restart, except in the one series about the node itself.
//! The setting `prometheus_flat` chooses [`Series::flat`] instead.

use std::fmt;

use crate::model::metric::{Place, Reading};
use crate::model::{Histogram, Metric};

/// Prefix of all names.
pub(super) const PREFIX: &str = "cluster_gossip";

/// One line of the text, with what the text states about its family.
#[derive(Clone)]
pub(crate) struct Series {
    /// Full name of the family.
    pub(crate) family: String,
    /// What the name of the series adds to that of its family. Only histograms add anything.
    pub(crate) ending: &'static str,
    /// "counter", "gauge" or "histogram".
    pub(crate) kind: &'static str,
    pub(crate) help: &'static str,
    pub(crate) labels: Vec<(&'static str, String)>,
    pub(crate) value: f64,
}

impl Series {
    fn new(kind: &'static str, name: &str, help: &'static str, value: f64) -> Series {
        let total = if kind == "counter" { "_total" } else { "" };
        let (family, help) = (format!("{PREFIX}_{name}{total}"), help.trim_end_matches('.'));
        Series { family, ending: "", kind, help, labels: Vec::new(), value }
    }

    pub(super) fn gauge(name: &str, help: &'static str, value: f64) -> Series {
        Series::new("gauge", name, help, value)
    }

    /// A metric as a family of its own, under its flat name.
    pub(super) fn flat(metric: Metric) -> Series {
        let kind = if metric.gauge { "gauge" } else { "counter" };
        Series::new(kind, metric.name, metric.help, metric.value as f64)
    }

    /// Adds a label.
    pub(super) fn with(mut self, label: &'static str, value: impl ToString) -> Series {
        self.labels.push((label, value.to_string()));
        self
    }
}

/// The series of metrics in their places. Those of a family follow each other, as the format
/// requires.
pub(super) fn families(readings: impl Iterator<Item = Reading>) -> Vec<Series> {
    let mut all = Vec::new();
    for Reading { metric, place } in readings {
        match place {
            Place::Own => all.push(Series::flat(metric)),
            Place::InSeconds(name) => {
                all.push(Series::gauge(name, metric.help, metric.value as f64 / 1e6));
            }
            Place::In(family, value) => {
                let series =
                    Series::flat(Metric { name: family.name, help: family.help, ..metric });
                let labels = family.part.into_iter().chain([(family.label, value)]);
                all.push(labels.fold(series, |series, (label, value)| series.with(label, value)));
            }
            Place::FlatOnly => {}
        }
    }
    all.sort_by(|a, b| a.family.cmp(&b.family));
    all
}

/// The buckets, the sum and the count of a histogram.
pub(super) fn histogram(name: &str, help: &'static str, times: &Histogram) -> Vec<Series> {
    let part = |ending, value| Series { ending, ..Series::new("histogram", name, help, value) };
    let bucket = |bound: String, count: u64| part("_bucket", count as f64).with("le", bound);
    let bounded = times.buckets().map(|(bound, count)| bucket(bound.to_string(), count));
    let rest = [
        bucket("+Inf".into(), times.count()),
        part("_sum", times.sum()),
        part("_count", times.count() as f64),
    ];
    bounded.chain(rest).collect()
}

/// Writes series in the text format. Those of a family must follow each other.
pub(super) fn write(f: &mut fmt::Formatter<'_>, all: &[Series]) -> fmt::Result {
    for of_family in all.chunk_by(|a, b| a.family == b.family) {
        let Series { family, kind, help, .. } = &of_family[0];
        writeln!(f, "# HELP {family} {help}\n# TYPE {family} {kind}")?;
        for Series { ending, labels, value, .. } in of_family {
            let label = |(name, value): &(&str, String)| format!("{name}=\"{}\"", escaped(value));
            match Vec::from_iter(labels.iter().map(label)).join(",").as_str() {
                "" => writeln!(f, "{family}{ending} {value}")?,
                labels => writeln!(f, "{family}{ending}{{{labels}}} {value}")?,
            }
        }
    }
    Ok(())
}

/// A text as the value of a label.
fn escaped(text: &str) -> String {
    text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n")
}
