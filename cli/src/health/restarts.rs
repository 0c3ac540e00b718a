//! Detects restart loops of members with a fixed ID.
//!
//! Each new process takes over the ID, so the member is never dead and no other finding covers it.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use cluster_gossip::Member;

use super::finding::{Finding, Severity, label};

/// A rollout and its rollback are two restarts, and are not a loop.
const LOOP_RESTARTS: usize = 3;
const WINDOW: Duration = Duration::from_secs(60);

/// The generation and the recent restart times of each present member, by ID.
#[derive(Default)]
pub(super) struct Restarts(BTreeMap<String, (u64, Vec<Instant>)>);

impl Restarts {
    /// Records the present members, and reports those that keep restarting.
    pub(super) fn update(&mut self, members: &[Member]) -> Vec<Finding> {
        let (mut before, mut findings) = (std::mem::take(&mut self.0), Vec::new());
        for member in members {
            let (id, generation) = (member.id(), member.generation());
            let (previous, mut times) = before.remove(id).unwrap_or((generation, Vec::new()));
            times.retain(|time| time.elapsed() < WINDOW);
            times.extend((generation != previous).then(Instant::now));
            if times.len() >= LOOP_RESTARTS {
                findings.push(finding(member, times.len()));
            }
            self.0.insert(id.to_owned(), (generation, times));
        }
        findings
    }
}

fn finding(member: &Member, count: usize) -> Finding {
    let (id, holder) = (member.id(), label(member));
    let text = format!("ID \"{id}\" restarted {count} times in a minute, and is now {holder}");
    let remedy = "Give every process its own `id`. If the ID is unique, check the member's log to \
                  find out why it stops.";
    Finding::new("restarting", "Duplicate ID or restart loop", id, text, remedy)
        .with_severity(Severity::Warning)
}
