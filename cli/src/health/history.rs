//! Records when each member started, and when it left or died.
//!
//! The member list cannot show this, because it drops a member that has left as soon as another
//! member has its address.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use cluster_gossip::{Accusation, MemberStatus, Node, Query};

use super::candidates::or_empty;
use super::workload::Workload;
use crate::failure::Outcome;
use crate::output::age;
use crate::session::guest::is_transient;

/// A duration, or a time since the history began. Earlier times are negative.
pub(super) type Seconds = f64;

/// A process can crash this long before the cluster first accuses it.
pub(super) const DETECTION_TIME: Seconds = 5.0;

/// A drain sets this tag, which does not make its member a replica of another workload.
const WEIGHT_TAG: &str = "cluster.weight";

/// Bounds the history, which has every run since the oldest death.
const DEATH_AGE_MAX: Duration = Duration::from_secs(24 * 3600);

#[derive(Clone, Copy, PartialEq)]
pub(super) enum State {
    Syncing,
    Serving,
    Left,
    Dead,
    /// Dead, and no longer reported.
    Expired,
}

/// The lifetime of one member.
pub(super) struct Run {
    pub id: String,
    pub name: String,
    pub address: SocketAddr,
    pub workload: Workload,
    pub state: State,
    pub started: Seconds,
    /// When the member was last present or, if it has died, when it was first accused.
    pub until: Seconds,
}

impl Run {
    pub(super) fn has_died(&self) -> bool {
        matches!(self.state, State::Dead | State::Expired)
    }

    pub(super) fn has_ended(&self) -> bool {
        self.has_died() || self.state == State::Left
    }

    /// Whether the history covers the end of this run. If not, the replica count at that time is
    /// unknown, because members may have left unseen.
    pub(super) fn has_known_past(&self) -> bool {
        self.until >= 0.0
    }

    /// The last time at which the process was certainly running.
    pub(super) fn last_alive(&self) -> Seconds {
        if self.has_died() { self.started.max(self.until - DETECTION_TIME) } else { self.until }
    }
}

pub(super) struct History {
    began: Instant,
    updated: Seconds,
    runs: BTreeMap<String, Run>,
    /// A stalled member is suspect for a long time before it is declared dead.
    accused_since: BTreeMap<String, Seconds>,
    /// The IDs of the runs that have been drained.
    drained: BTreeSet<String>,
}

impl History {
    pub(super) fn new() -> History {
        History {
            began: Instant::now(),
            updated: 0.0,
            runs: BTreeMap::new(),
            accused_since: BTreeMap::new(),
            drained: BTreeSet::new(),
        }
    }

    /// Records the node's view and the `lost` members, and returns the current time.
    pub(super) fn update(&mut self, node: &Node, lost: &[Accusation]) -> Outcome<Seconds> {
        // Read first, so that a member that dies during this update is not taken to have left.
        let present = node.members()?;
        let mut accused = node.accusations()?;
        accused.extend(lost.iter().filter(|dead| dead.age < DEATH_AGE_MAX).cloned());
        // A refuted suspicion resets the status age, but a member writes its version only once.
        let versions = node.get(Query::key("cluster:version").departed())?;
        let drains = or_empty(node.drains())?;
        self.drained.extend(drains.into_iter().flat_map(|it| it.members).map(|(id, _)| id));
        let now = self.began.elapsed().as_secs_f64();
        let ago = |age: Duration| now - age.as_secs_f64();
        let starts: BTreeMap<_, _> = versions.iter().map(|e| (e.member(), ago(age(e)))).collect();
        for run in self.runs.values_mut() {
            run.state = if run.has_died() { State::Expired } else { State::Left };
        }
        for member in present.iter().filter(|member| !is_transient(member)) {
            let state = match member.status() {
                MemberStatus::Leaving => State::Left,
                _ if member.is_synced() => State::Serving,
                _ => State::Syncing,
            };
            let published = starts.get(member.id()).copied().unwrap_or(now);
            self.record(Run {
                id: member.id().into(),
                name: member.name().into(),
                address: member.address(),
                workload: self.workload(member.id(), member.name(), member.tags()),
                state,
                started: published.min(ago(member.status_age())),
                until: now,
            });
        }
        let known = std::mem::take(&mut self.accused_since);
        for accusation in accused {
            let Accusation { member: id, name, address, tags, status, age, .. } = accusation;
            let until = known.get(&id).copied().unwrap_or(ago(age));
            self.accused_since.insert(id.clone(), until);
            if status != MemberStatus::Dead {
                continue;
            }
            let seen = self.runs.get(&id).map(|run| run.started);
            // A process that crashes at once can come and go between two updates.
            let unseen = if until < 0.0 { until - DETECTION_TIME } else { until.min(self.updated) };
            let started = seen.or_else(|| starts.get(&*id).copied()).unwrap_or(unseen);
            let workload = self.workload(&id, &name, &tags);
            self.record(Run { id, name, address, workload, state: State::Dead, started, until });
        }
        self.updated = now;
        Ok(now)
    }

    fn workload(&self, id: &str, name: &str, tags: &BTreeMap<String, String>) -> Workload {
        let mut tags = tags.clone();
        tags.retain(|tag, _| tag != WEIGHT_TAG || !self.drained.contains(id));
        Workload::of(id, name, &tags)
    }

    fn record(&mut self, mut run: Run) {
        if let Some(known) = self.runs.get(&run.id) {
            run.started = run.started.min(known.started);
        }
        self.runs.insert(run.id.clone(), run);
    }

    /// Drops the runs that ended over `lookback` before every death, past or future.
    pub(super) fn prune(&mut self, now: Seconds, lookback: Seconds) {
        let dead = self.runs.values().filter(|run| run.state == State::Dead);
        let oldest = dead.map(Run::last_alive).fold(now - DETECTION_TIME, Seconds::min);
        self.runs.retain(|_, run| run.until >= oldest - lookback);
        self.drained.retain(|id| self.runs.contains_key(id));
    }

    pub(super) fn runs(&self) -> impl Iterator<Item = &Run> {
        self.runs.values()
    }
}
