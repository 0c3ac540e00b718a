//! Matches the members that have left gracefully with their successors.
//!
//! Suppose that A dies, and B is then restarted. The new B fills the vacancy of the old B, so it
//! must not count as the replacement of A. The member list cannot show this, because it drops the
//! old B as soon as another member has its address or ID.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use cluster_gossip::Member;

use super::departure::{Departure, ROLLOUT_TIME};

/// One run of a member: its ID and generation.
type Instance = (String, u64);

fn instance(member: &Member) -> Instance {
    (member.id().into(), member.generation())
}

#[derive(Default)]
pub(super) struct Vacancies {
    /// The members of the last update, and when they were last seen.
    present: BTreeMap<Instance, (Member, Instant)>,
    /// A vacancy that nobody fills within [`ROLLOUT_TIME`] was a scale-down.
    open: Vec<(Member, Instant)>,
    successors: BTreeSet<Instance>,
}

impl Vacancies {
    /// Opens a vacancy for each member that is no longer present, unless it is dead.
    pub(super) fn update(&mut self, present: &[Member], dead: &[Departure]) {
        let now = Instant::now();
        let current = present.iter().map(|member| (instance(member), (member.clone(), now)));
        for (key, last) in std::mem::replace(&mut self.present, current.collect()) {
            if !self.present.contains_key(&key) && !dead.iter().any(|each| each.id == key.0) {
                self.open.push(last);
            }
        }
        self.open.retain(|(_, seen)| seen.elapsed() < ROLLOUT_TIME);
        self.successors.retain(|key| self.present.contains_key(key));
    }

    /// Fills vacancies with the `running` members for which `is_free(member, left)` holds, and
    /// removes all successors from `running`.
    pub(super) fn fill(
        &mut self,
        running: &mut Vec<Member>,
        ages: &BTreeMap<&str, Duration>,
        is_free: impl Fn(&Member, &Departure) -> bool,
    ) {
        running.retain(|member| !self.successors.contains(&instance(member)));
        self.open.retain(|(member, seen)| {
            let left = Departure::of(member, seen.elapsed());
            let follows = |m: &Member| left.shares_address(m) || left.has_replica(m, ages);
            let found = running.iter().position(|m| follows(m) && is_free(m, &left));
            self.successors.extend(found.map(|at| instance(&running.swap_remove(at))));
            found.is_none()
        });
    }
}
