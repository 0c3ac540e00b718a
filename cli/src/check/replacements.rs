//! Recognizes the member that has taken the place of a dead one.
//!
//! A process with a random ID never rejoins under that ID. Without this, a cluster would look
//! broken for `departed_grace` after its supervisor has restarted a crashed process.

use std::collections::BTreeMap;
use std::time::Duration;

use cluster_gossip::{Accusation, Member, MemberStatus, Node, Query};

use super::finding::label;
use crate::failure::Outcome;
use crate::guest::is_transient;
use crate::output::age;

/// Time without another death after which a crash loop counts as over.
const STABLE_AFTER: Duration = Duration::from_secs(60);

/// The replacements so far. They are remembered, because a rollout may replace them in turn.
#[derive(Default)]
pub(super) struct Replacements(BTreeMap<String, Member>);

impl Replacements {
    pub(super) fn update(&mut self, node: &Node) -> Outcome {
        let mut dead = node.accusations()?;
        dead.retain(|accusation| accusation.status == MemberStatus::Dead);
        self.0.retain(|id, _| dead.iter().any(|accusation| accusation.member == *id));
        dead.retain(|accusation| !self.0.contains_key(&accusation.member));
        if dead.is_empty() {
            return Ok(());
        }
        let mut running = node.members()?;
        running.retain(|member| {
            member.status() == MemberStatus::Alive && member.is_synced() && !is_transient(member)
        });
        // These come first: if A and B die and only A restarts, the new A must not count for B too.
        // All processes of a crash loop at one address are replaced by the one that stays up.
        for accusation in &dead {
            if let Some(restarted) = running.iter().find(|m| m.address() == accusation.address) {
                self.0.insert(accusation.member.clone(), restarted.clone());
            }
        }
        dead.retain(|accusation| !self.0.contains_key(&accusation.member));
        let mut free = running;
        free.retain(|member| self.predecessor(member.id()).is_none());
        // A refuted suspicion resets the status age, but a member writes its version only once.
        let versions = node.get(Query::key("cluster:version").departed())?;
        let ages: BTreeMap<_, _> = versions.iter().map(|e| (e.member(), age(e))).collect();
        let uptime = |m: &Member| m.status_age().max(ages.get(m.id()).copied().unwrap_or_default());
        dead.sort_by_key(|accusation| accusation.age);
        for accusation in &dead {
            let started = ages.get(&*accusation.member).copied();
            let found = free.iter().position(|m| replaces(m, uptime(m), accusation, started));
            if let Some(at) = found {
                self.0.insert(accusation.member.clone(), free.swap_remove(at));
            }
        }
        Ok(())
    }

    fn predecessor(&self, id: &str) -> Option<&str> {
        self.0.iter().find(|(_, member)| member.id() == id).map(|(dead, _)| dead.as_str())
    }

    /// Whether this member is at least the third in a row to die, and has died just now.
    pub(super) fn is_crash_loop(&self, dead: &Accusation) -> bool {
        let first = self.predecessor(&dead.member).and_then(|id| self.predecessor(id));
        first.is_some() && dead.age < STABLE_AFTER
    }

    /// Name and address of the member that has replaced this ID.
    pub(super) fn of(&self, id: &str) -> Option<String> {
        self.0.get(id).map(label)
    }
}

/// A supervisor can restart a process this long before the cluster has declared it dead.
const DETECTION_TIME: Duration = Duration::from_secs(5);

/// A rollout starts a pod up to this long before it stops the old one, which dies instead of
/// leaving if it does not handle SIGTERM. This covers readiness probes and the termination grace.
const ROLLOUT_TIME: Duration = Duration::from_secs(120);

/// `started` is the time since the dead member's start, if it is known.
fn replaces(
    member: &Member,
    uptime: Duration,
    dead: &Accusation,
    started: Option<Duration>,
) -> bool {
    // Default names differ only in the process ID, so only tags tell a host's services apart.
    let is_alike = !dead.name.contains('/') || {
        let is_role = |(name, _): &(&String, &String)| *name != "zone";
        member.tags().iter().filter(is_role).eq(dead.tags.iter().filter(is_role))
    };
    // Replicas that started together do not replace each other, even if one crashes at once.
    let is_later = member.name() == dead.name || started > Some(uptime + DETECTION_TIME);
    let is_new = uptime < dead.age || is_later && uptime < dead.age + DETECTION_TIME;
    let is_rollout = matches!((revision(member.name()), revision(&dead.name)), (Some(new), Some(old)) if new != old)
        && started > Some(uptime)
        && uptime < dead.age + ROLLOUT_TIME;
    workload(member.name()) == workload(&dead.name) && (is_alike && is_new || is_rollout)
}

/// The template hash in the name of a Deployment's pod.
fn revision(name: &str) -> Option<&str> {
    let host = name.split('/').next()?;
    let (hash, pod) = host[workload(host).len()..].strip_prefix('-')?.split_once('-')?;
    (pod.len() == 5 && !pod.contains('-')).then_some(hash)
}

/// The part of a name that replicas share: no process ID, ordinal or generated pod suffix.
fn workload(name: &str) -> &str {
    // Kubernetes generates suffixes of at least five characters, without vowels.
    let is_generated = |part: &str| {
        part.bytes().all(|c| c.is_ascii_digit())
            || part.len() >= 5 && (!part.contains(['a', 'e', 'i', 'o', 'u']))
    };
    let mut name = name.split_once('/').map_or(name, |(host, _)| host);
    while let Some((start, _)) = name.rsplit_once('-').filter(|(_, end)| is_generated(end)) {
        name = start;
    }
    name
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn workload_drops_only_generated_parts() {
        let names = ["cart-api-7d9f8b6c54-x2k4q/1", "cart-api-12", "cart-worker", "db1/4242"];
        assert_eq!(names.map(workload), ["cart-api", "cart-api", "cart-worker", "db1"]);
    }

    #[test]
    fn only_pods_of_a_deployment_have_a_revision() {
        let names = ["cart-api-7d9f8b6c54-x2k4q/1", "cart-x2k4q", "cart-12", "ip-10-0-1-5/7"];
        assert_eq!(names.map(revision), [Some("7d9f8b6c54"), None, None, None]);
    }
}
