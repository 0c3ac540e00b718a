//! `/metrics`: the observer's metrics, and what the overview shows, so that alerts see it too.

use std::collections::{BTreeMap, BTreeSet};

use axum::extract::{Query, State};
use axum::http::StatusCode;
use axum::response::Response;

use super::connection::Connection;
use super::response::Answer;
use crate::commands::common::exporter::metrics_response;
use crate::health::{Finding, Severity};

/// Maximum number of series per kind and level, so that a mass failure does not flood Prometheus.
const SERIES_MAX: usize = 32;

/// Before the first connection the status is 503, which alerts on `up == 0` rely on. Prometheus
/// discards such a response, so `?always=true` returns the finding with the status 200.
pub async fn scrape(
    State(connection): State<Connection>,
    Query(query): Query<BTreeMap<String, String>>,
) -> Answer<Response> {
    let mut text = String::new();
    let site = connection.site();
    if let Some(site) = &site {
        let snapshot = site.snapshot();
        let (services, groups) = (&snapshot.running.services, &snapshot.groups);
        let mut registered = site.node.services().unwrap_or_default();
        // A service that is down keeps its series, on which its alert depends.
        for (name, _) in services.iter().filter(|(_, service)| service.is_down()) {
            registered.entry(name.clone()).or_default();
        }
        text += &site.node.metrics()?.with_services(registered).to_string();
        let alive = groups.iter().map(|(name, each)| (label("service", name), each.alive));
        text += &gauge("service_members", "Members of a group that are alive and synced", alive);
        let expected = groups.iter().map(|(name, each)| (label("service", name), each.expected));
        text += &gauge("service_members_expected", "Members that a group should have", expected);
    }
    text += &of_findings(&connection.health()?.1);
    let mut response = metrics_response(&text);
    if site.is_none() && query.get("always").is_none_or(|value| value != "true") {
        *response.status_mut() = StatusCode::SERVICE_UNAVAILABLE;
    }
    Ok(response)
}

/// The severity's label is `level`, because alert rules set `severity`.
fn of_findings(findings: &[Finding]) -> String {
    let levels = [
        (Severity::Problem, "problem"),
        (Severity::Warning, "warning"),
        (Severity::Notice, "notice"),
    ];
    let mut counts = Vec::new();
    let mut series = BTreeMap::<_, BTreeSet<String>>::new();
    for (severity, level) in levels {
        let selected = findings.iter().filter(|finding| finding.severity == severity);
        counts.push((label("level", level), selected.clone().count()));
        for Finding { kind, title, culprit, .. } in selected {
            let labels = [
                label("level", level),
                label("kind", kind),
                label("title", title),
                label("culprit", culprit),
            ];
            series.entry((severity, kind)).or_default().insert(labels.join(","));
        }
    }
    let series = series.into_values().flat_map(|all| all.into_iter().take(SERIES_MAX));
    gauge("findings", "Findings on the dashboard", counts.into_iter())
        + &gauge("finding", "1 for each finding on the dashboard", series.map(|labels| (labels, 1)))
}

fn gauge(name: &str, help: &str, series: impl Iterator<Item = (String, usize)>) -> String {
    let name = format!("cluster_gossip_{name}");
    let mut text = format!("# HELP {name} {help}\n# TYPE {name} gauge\n");
    text.extend(series.map(|(labels, value)| format!("{name}{{{labels}}} {value}\n")));
    text
}

fn label(name: &str, value: &str) -> String {
    let value = value.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n");
    format!("{name}=\"{value}\"")
}
