//! Recognizes the dead members that have been replaced.
//!
//! A process with a random ID never rejoins under that ID. Without this, a cluster would look
//! broken for `departed_grace` after its supervisor has restarted a crashed process.
//!
//! A crash is repaired when the member has restarted, or when its workload is back at the replica
//! count that it had before. Each update decides this again, because a new member may turn out to
//! be a short job, or the successor of a sibling that leaves later.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use cluster_gossip::Accusation;

use super::comebacks;
use super::history::{Run, Seconds, State};
use super::replicas::{ROLLOUT_TIME, Replicas};
use super::workload::Workload;

/// Time without another death after which a crash loop counts as over.
const STABLE_AFTER: Duration = Duration::from_secs(60);

struct Successor {
    id: String,
    label: String,
}

/// The maps are keyed by the ID of the dead member.
#[derive(Default)]
pub(super) struct Replacements {
    successors: BTreeMap<String, Successor>,
    /// When the workload was last complete, from and until. After [`ROLLOUT_TIME`] the repair is
    /// final, and a lower replica count is a scale-down.
    complete: BTreeMap<String, (Seconds, Seconds)>,
    /// The serving and desired replicas of workloads that recovered and then shrank gracefully.
    shrunk: BTreeMap<String, (usize, usize)>,
    updated: Seconds,
}

impl Replacements {
    pub(super) fn update<'a>(&mut self, runs: impl Iterator<Item = &'a Run>, now: Seconds) {
        let mut runs: Vec<&Run> = runs.collect();
        runs.sort_by(|a, b| a.started.total_cmp(&b.started));
        let mut dead: Vec<&Run> = runs.iter().copied().filter(|r| r.state == State::Dead).collect();
        dead.sort_by(|a, b| a.until.total_cmp(&b.until));
        self.successors.clear();
        self.shrunk.clear();
        self.complete.retain(|id, _| dead.iter().any(|run| run.id == *id));
        let restarts = comebacks::find(&runs);
        let mut groups: BTreeMap<&Workload, Vec<&Run>> = BTreeMap::new();
        for dead in dead {
            if let Some(restart) = restarts.get(&*dead.id) {
                self.insert(dead, restart);
            } else if dead.has_known_past() {
                groups.entry(&dead.workload).or_default().push(dead);
            }
        }
        // A member keeps its place in the count while it restarts.
        let ended = |run: &Run| match restarts.get(&*run.id) {
            Some(restart) if restart.workload == run.workload => restart.started.next_down(),
            _ => run.last_alive(),
        };
        for (workload, dead) in groups {
            let replicas =
                Replicas(runs.iter().copied().filter(|run| run.workload == *workload).collect());
            self.review(dead, &replicas, ended, now);
        }
        self.updated = now;
    }

    /// Finds successors for as many of a workload's dead members as its replica count allows.
    fn review(
        &mut self,
        mut dead: Vec<&Run>,
        replicas: &Replicas,
        ended: impl Fn(&Run) -> Seconds,
        now: Seconds,
    ) {
        let is_final = |run: &&Run| {
            self.complete.get(&run.id).is_some_and(|(from, until)| until - from > ROLLOUT_TIME)
        };
        let mut open: Vec<&Run> = dead.iter().copied().filter(|run| !is_final(run)).collect();
        let desired = open.iter().map(|run| replicas.desired(run, &ended)).max().unwrap_or(0);
        let serving = replicas.serving();
        let missing = desired.saturating_sub(serving);
        for run in open.iter().filter(|_| missing == 0) {
            let ongoing = self.complete.get(&run.id).filter(|(_, until)| *until == self.updated);
            self.complete.insert(run.id.clone(), (ongoing.map_or(now, |(from, _)| *from), now));
        }
        // The latest deaths stay problems, starting with those whose address is still unused.
        let is_reused = |dead: &Run| replicas.0.iter().any(|run| takes_address(run, dead));
        open.sort_by_cached_key(|run| !is_reused(run));
        let unreplaced: BTreeSet<_> = open.iter().rev().take(missing).map(|run| &run.id).collect();
        dead.retain(|run| !unreplaced.contains(&run.id));
        for id in unreplaced {
            // A scale-down looks the same as a new replica that was only a sibling's successor.
            let left = |(from, _): &(Seconds, Seconds)| replicas.left_since(*from);
            if self.complete.get(id).map(left) >= Some(missing) {
                self.shrunk.insert(id.clone(), (serving, desired));
            }
        }
        let mut used = BTreeSet::new();
        for dead in dead {
            let (_, mut later) = replicas.split(dead);
            let rank = |run: &&Run| {
                (used.contains(&run.id), run.state == State::Left, !takes_address(run, dead))
            };
            later.sort_by_cached_key(rank);
            if let Some(successor) = later.first() {
                used.insert(&successor.id);
                self.insert(dead, successor);
            }
        }
    }

    fn insert(&mut self, dead: &Run, successor: &Run) {
        let name = if successor.name.is_empty() { &successor.id } else { &successor.name };
        let label = format!("{name} at {}", successor.address);
        self.successors.insert(dead.id.clone(), Successor { id: successor.id.clone(), label });
    }

    fn predecessor(&self, id: &str) -> Option<&str> {
        self.successors.iter().find(|(_, next)| next.id == id).map(|(dead, _)| dead.as_str())
    }

    /// Whether this member is at least the third in a row to die, and has died just now.
    pub(super) fn is_crash_loop(&self, dead: &Accusation) -> bool {
        let first = self.predecessor(&dead.member).and_then(|id| self.predecessor(id));
        first.is_some() && dead.age < STABLE_AFTER
    }

    /// The serving and desired replicas, if this crash looked repaired until members left.
    pub(super) fn shrunk(&self, id: &str) -> Option<(usize, usize)> {
        self.shrunk.get(id).copied()
    }

    /// Name and address of the member that has replaced this ID.
    pub(super) fn of(&self, id: &str) -> Option<&str> {
        self.successors.get(id).map(|successor| &*successor.label)
    }
}

fn takes_address(run: &Run, dead: &Run) -> bool {
    run.address == dead.address && run.started > dead.started
}

#[cfg(test)]
mod tests;
