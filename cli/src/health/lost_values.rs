//! Notices shared values that a full restart has lost or rolled back.
//!
//! A deletion leaves a newer version of its key, and so does every write. A key whose version
//! disappears or gets older was therefore lost, and stays lost until somebody writes it again.

use std::collections::BTreeMap;
use std::time::Instant;

use cluster_gossip::{Entry, Member};

use super::finding::{Finding, Severity, first_of};
use crate::output::schedules::is_record;
use crate::output::{age, count_of, time};

struct Known {
    value: Entry,
    read_at: Instant,
}

/// The newest value that each key has had.
#[derive(Default)]
pub(super) struct LostValues {
    current: Vec<Known>,
    lost: BTreeMap<String, Known>,
}

impl LostValues {
    /// `versions` includes the deletions, and is ordered by key.
    pub(super) fn update(&mut self, versions: Vec<Entry>, members: &[Member]) {
        let is_missing = |known: &Known| {
            let Known { value, read_at } = known;
            let found = versions.binary_search_by_key(&value.key(), Entry::key).ok();
            let is_older = |now: &Entry| now.seq() < value.seq() && now.value() != value.value();
            found.is_none_or(|index| is_older(&versions[index]))
                && value.ttl().is_none_or(|ttl| read_at.elapsed() < ttl)
        };
        self.lost.retain(|_, known| is_missing(known));
        // If a member has been running since the write, this observer has only missed a deletion.
        let uptime = members.iter().map(Member::status_age).max().unwrap_or_default();
        for known in self.current.drain(..).filter(is_missing) {
            if uptime < age(&known.value) + known.read_at.elapsed() {
                self.lost.entry(known.value.key().to_owned()).or_insert(known);
            }
        }
        let read_at = Instant::now();
        let values = versions.into_iter().filter(|v| !v.bytes().is_empty() || v.value().is_some());
        // `restore` does not bring a schedule's record back.
        let values = values.filter(|v| !v.value().is_some_and(|value| is_record(v.key(), &value)));
        self.current = values.map(|value| Known { value, read_at }).collect();
    }

    pub(super) fn finding(&self) -> Option<Finding> {
        let last_seen = self.lost.values().map(|known| known.read_at).max()?;
        let keys = first_of(&self.lost.keys().map(String::as_str).collect::<Vec<_>>());
        let text = format!(
            "{keys}: a restart lost or rolled back {} {} ago",
            count_of(self.lost.len() as u64, "shared value"),
            time(last_seen.elapsed())
        );
        let remedy = "Run `cluster-gossip restore`, or write the values again; the dashboard shows \
                      them under Recent changes. Give a member a volume as its `state_dir` to keep \
                      them across restarts. If they are obsolete, restart the dashboard.";
        let finding = Finding::new("values_lost", "Shared values were lost", "", text, remedy);
        Some(finding.with_severity(Severity::Warning).with_culprit(&keys))
    }
}
