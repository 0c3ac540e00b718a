//! The dashboard's event log: membership changes, new leaders, and findings as they come and go.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Instant, SystemTime, UNIX_EPOCH};

use cluster_gossip::{Election, Event};
use serde_json::{Value, json};

use crate::health::{Finding, Severity, Snapshot};
use crate::output::directory::Directory;
use crate::output::events;
use crate::session::guest::is_transient;

/// Enough for a rollout of a large cluster, in a few megabytes.
const EVENTS_MAX: usize = 5000;

#[derive(Default)]
pub struct History {
    /// The newest event is the first.
    events: VecDeque<(Instant, Value)>,
    last_id: u64,
    /// The open findings, by kind, subject and service.
    findings: BTreeMap<(&'static str, String, Option<String>), Finding>,
    /// The services that have been logged as stopped.
    stopped: BTreeSet<String>,
    /// The last term of each election.
    terms: BTreeMap<String, u64>,
}

impl History {
    pub fn rows(&self) -> impl Iterator<Item = Value> {
        self.events.iter().map(|(at, row)| {
            let mut row = row.clone();
            row["age"] = at.elapsed().as_secs_f64().into();
            row
        })
    }

    pub fn add_event(&mut self, event: &Event) {
        if event.member().is_some_and(is_transient) {
            return;
        }
        // These events carry their member's name.
        let directory = Directory::default();
        if let Some((text, json)) =
            events::text(&directory, event).zip(events::json(&directory, event))
        {
            // The kind has its own column.
            let text = text.strip_prefix("warning: ").unwrap_or(&text);
            self.push(
                json!({ "kind": json["event"], "text": text, "member": json["member"]["id"] }),
            );
        }
    }

    /// Logs what has changed since the last diagnosis.
    pub fn track(&mut self, snapshot: &Snapshot) {
        self.track_findings(snapshot);
        self.track_stops(snapshot);
        self.track_leaders(&snapshot.elections);
    }

    fn track_findings(&mut self, snapshot: &Snapshot) {
        let findings = &snapshot.findings;
        let row = |kind: Value, finding: &Finding| {
            json!({
                "kind": kind,
                "text": format!("{}: {}", finding.title, finding.text),
                "remedy": finding.remedy,
                "member": finding.is_about_member().then_some(&finding.subject),
                "election": finding.election_name(),
                "service": finding.service,
                "schedule": finding.schedule,
            })
        };
        let mut before = std::mem::take(&mut self.findings);
        // A death that has only become old must not be logged as cleared.
        let is_logged = |found: &&Finding| {
            found.severity != Severity::Notice || found.kind == "lost" || lifted(found).is_some()
        };
        for finding in findings.iter().filter(is_logged) {
            let key = (finding.kind, finding.subject.clone(), finding.service.clone());
            // It is news if a service whose checks fail loses its endpoints altogether.
            let is_known = |known: Finding| known.service.is_none() || known.title == finding.title;
            if !before.remove(&key).is_some_and(is_known) && !self.findings.contains_key(&key) {
                self.push(row(json!(finding.severity), finding));
            }
            self.findings.insert(key, finding.clone());
        }
        let is_blind = findings.iter().any(|finding| finding.kind == "disconnected");
        for (key, finding) in before {
            // A finding that has only changed its kind, or is out of sight, is not resolved yet.
            let is_open = |open: &Finding| continues(open, &finding);
            if is_blind {
                self.findings.insert(key, finding);
            } else if let Some(kind) = lifted(&finding) {
                let text = format!("{} is {kind}", finding.subject);
                self.push(json!({ "kind": kind, "text": text, "schedule": finding.schedule }));
            } else if !self.findings.values().any(is_open) {
                self.push(match snapshot.is_repaired(&finding) {
                    true => row("cleared".into(), &finding),
                    false => {
                        let text = format!("{}. It is gone, and was not repaired", finding.text);
                        row("ended".into(), &Finding { text, ..finding })
                    }
                });
            }
        }
    }

    fn track_stops(&mut self, snapshot: &Snapshot) {
        let before = std::mem::take(&mut self.stopped);
        for (name, _) in snapshot.running.services.iter().filter(|it| it.1.status() == "stopped") {
            if !before.contains(name) {
                let text = format!("the service \"{name}\" has stopped");
                self.push(json!({ "kind": "stopped", "text": text, "service": name }));
            }
            self.stopped.insert(name.clone());
        }
    }

    fn track_leaders(&mut self, elections: &[Election]) {
        let before = std::mem::take(&mut self.terms);
        for Election { name, leader, .. } in elections {
            let Some((member, term)) = leader else { continue };
            self.terms.insert(name.clone(), *term);
            if before.get(name) != Some(term) {
                let label = Directory::default().label_as(member.id(), member.name());
                let text = format!("{label} leads \"{name}\" in term {term}");
                let member = member.id();
                self.push(
                    json!({ "kind": "leader", "text": text, "member": member, "election": name }),
                );
            }
        }
    }

    fn push(&mut self, mut row: Value) {
        // IDs follow the clock, so that an old link shows no other event after a restart.
        let clock = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        self.last_id = (self.last_id + 1).max(clock.as_millis() as u64);
        row["id"] = self.last_id.to_string().into();
        row["time"] = events::now().into();
        self.events.push_front((Instant::now(), row));
        self.events.truncate(EVENTS_MAX);
    }
}

/// The event that ends an operator's order.
fn lifted(order: &Finding) -> Option<&'static str> {
    match order.kind {
        "drained" => Some("undrained"),
        "schedule_paused" => Some("resumed"),
        _ => None,
    }
}

/// Whether `open` reports the same fault as `ended`.
fn continues(open: &Finding, ended: &Finding) -> bool {
    // A service's finding replaces those of its endpoints when the last healthy endpoint fails.
    let is_merged = open.kind == "service_down" && open.service == ended.service;
    // After `departed_grace`, a partition is a split brain, whose subject is an address.
    let is_partition = !open.sides.is_empty() && !ended.sides.is_empty();
    // A failed job stays a warning for long, and must not hide the recovery of its member.
    // A pause suspends a failing schedule, but an order explains nothing else.
    let is_unrelated = lifted(open).is_some() && ended.kind != "schedule_failing";
    let is_same = !open.subject.is_empty() && open.subject == ended.subject && !is_unrelated;
    // A member's services fail independently, and a schedule may have the name of a service.
    let is_same_part = open.service == ended.service && open.schedule == ended.schedule;
    is_merged || is_partition || is_same && open.election == ended.election && is_same_part
}
