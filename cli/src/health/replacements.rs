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

use super::history::{DETECTION_TIME, Run, Seconds, State};
use super::identity::find_restarts;
use super::replicas::{ROLLOUT_TIME, Replicas};
use super::workload::Workload;

/// Time without another death after which a crash loop counts as over.
const STABLE_AFTER: Duration = Duration::from_secs(60);

struct Successor {
    id: String,
    label: String,
}

/// The latest period in which a workload had all of its replicas after a death.
struct Recovery {
    from: Seconds,
    until: Seconds,
}

impl Recovery {
    /// A shorter recovery may be a stale view that still counts a sibling that has stopped.
    fn is_certain(&self) -> bool {
        self.until - self.from > DETECTION_TIME
    }

    /// Once a recovery is final, a lower replica count is a scale-down.
    fn is_final(&self) -> bool {
        self.until - self.from > ROLLOUT_TIME
    }
}

/// The maps are keyed by the ID of the dead member.
#[derive(Default)]
pub(super) struct Replacements {
    successors: BTreeMap<String, Successor>,
    recoveries: BTreeMap<String, Recovery>,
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
        self.recoveries.retain(|id, _| dead.iter().any(|run| run.id == *id));
        let restarts = find_restarts(&runs);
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
        for (workload, mut dead) in groups {
            let replicas =
                Replicas(runs.iter().copied().filter(|run| run.workload == *workload).collect());
            let unreplaced = self.unreplaced(&dead, &replicas, ended, now);
            dead.retain(|run| !unreplaced.contains(&*run.id));
            self.assign_successors(&dead, &replicas);
        }
        self.updated = now;
    }

    /// Picks one of a workload's dead members for each replica that the workload lacks.
    fn unreplaced<'a>(
        &mut self,
        dead: &[&'a Run],
        replicas: &Replicas,
        ended: impl Fn(&Run) -> Seconds,
        now: Seconds,
    ) -> BTreeSet<&'a str> {
        let is_open = |run: &&Run| !self.recoveries.get(&run.id).is_some_and(Recovery::is_final);
        let mut open: Vec<&Run> = dead.iter().copied().filter(is_open).collect();
        let desired = open.iter().map(|run| replicas.desired(run, &ended)).max().unwrap_or(0);
        let serving = replicas.serving();
        let missing = desired.saturating_sub(serving);
        if missing == 0 {
            open.iter().for_each(|run| self.record_recovery(run, now));
        }
        // The latest deaths stay problems, starting with those whose address is still unused.
        let is_reused = |dead: &Run| replicas.0.iter().any(|run| takes_address(run, dead));
        open.sort_by_cached_key(|run| !is_reused(run));
        let unreplaced: BTreeSet<_> = open.iter().rev().take(missing).map(|run| &*run.id).collect();
        // A scale-down looks the same as a new replica that was only a sibling's successor.
        let has_shrunk = |recovery: &Recovery| {
            recovery.is_certain() && replicas.left_since(recovery.from) >= missing
        };
        for &id in &unreplaced {
            if self.recoveries.get(id).is_some_and(has_shrunk) {
                self.shrunk.insert(id.into(), (serving, desired));
            }
        }
        unreplaced
    }

    /// Extends the recovery of the previous update, or starts a new one.
    fn record_recovery(&mut self, dead: &Run, now: Seconds) {
        let ongoing = self.recoveries.get(&dead.id).filter(|last| last.until >= self.updated);
        let from = ongoing.map_or(now, |recovery| recovery.from);
        self.recoveries.insert(dead.id.clone(), Recovery { from, until: now });
    }

    /// Names a successor for each replaced member. A chain of successors reveals a crash loop.
    fn assign_successors(&mut self, replaced: &[&Run], replicas: &Replicas) {
        let mut used = BTreeSet::new();
        for dead in replaced {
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

    /// The ID of the member that has replaced this ID.
    pub(super) fn successor(&self, id: &str) -> Option<&str> {
        self.successors.get(id).map(|successor| &*successor.id)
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
