//! Decides whether a running member can be the successor of a departed member.
//!
//! A wrong match hides a crash, while a missed match only reports it for longer. So only the parts
//! of a name that change with every restart may differ: a process ID, or a generated pod suffix.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use cluster_gossip::{Accusation, Member};

use crate::directory::is_random;

/// A supervisor can restart a process this long before the cluster has declared it dead.
const DETECTION_TIME: Duration = Duration::from_secs(5);

/// A rollout starts a pod up to this long before it stops the old one, which dies instead of
/// leaving if it does not handle SIGTERM. This covers readiness probes and the termination grace.
pub(super) const ROLLOUT_TIME: Duration = Duration::from_secs(120);

/// The characters of the hashes and suffixes that Kubernetes generates.
const POD_ALPHABET: &str = "bcdfghjklmnpqrstvwxz2456789";

/// A member that has died or left.
pub(super) struct Departure {
    pub id: String,
    pub name: String,
    /// Time since the departure.
    pub age: Duration,
    address: SocketAddr,
    tags: BTreeMap<String, String>,
}

impl From<Accusation> for Departure {
    fn from(Accusation { member, name, age, address, tags, .. }: Accusation) -> Departure {
        Departure { id: member, name, age, address, tags }
    }
}

impl Departure {
    pub(super) fn of(member: &Member, age: Duration) -> Departure {
        Departure {
            id: member.id().into(),
            name: member.name().into(),
            age,
            address: member.address(),
            tags: member.tags().clone(),
        }
    }

    /// Whether `member` is a restart at the same address.
    pub(super) fn shares_address(&self, member: &Member) -> bool {
        member.address() == self.address && self.allows_id(member.id())
    }

    /// Whether `member` is a new replica of the same workload. `ages` has the time since each
    /// member's start, where that is known.
    pub(super) fn has_replica(&self, member: &Member, ages: &BTreeMap<&str, Duration>) -> bool {
        let uptime = member.status_age().max(ages.get(member.id()).copied().unwrap_or_default());
        let started = ages.get(&*self.id).copied();
        // Default names differ only in the process ID, so only tags tell a host's services apart.
        let is_alike = !self.name.contains('/') || {
            let is_role = |(name, _): &(&String, &String)| *name != "zone";
            member.tags().iter().filter(is_role).eq(self.tags.iter().filter(is_role))
        };
        // Replicas that started together do not replace each other, even if one crashes at once.
        let is_later = member.name() == self.name || started > Some(uptime + DETECTION_TIME);
        let is_new = uptime < self.age || is_later && uptime < self.age + DETECTION_TIME;
        let revisions = revision(member.name()).zip(revision(&self.name));
        let is_rollout = revisions.is_some_and(|(new, old)| new != old)
            && started > Some(uptime)
            && uptime < self.age + ROLLOUT_TIME;
        workload(member.name()) == workload(&self.name)
            && self.allows_id(member.id())
            && (is_alike && is_new || is_rollout)
    }

    /// A configured ID survives a restart, so `bob` never replaces `alice`.
    fn allows_id(&self, id: &str) -> bool {
        is_random(id) && is_random(&self.id) || workload(id) == workload(&self.id)
    }
}

/// The template hash in the name of a Deployment's pod.
fn revision(name: &str) -> Option<&str> {
    let host = name.split('/').next()?;
    let (hash, pod) = host[workload(host).len()..].strip_prefix('-')?.split_once('-')?;
    (pod.len() == 5 && !pod.contains('-')).then_some(hash)
}

/// The part of a name that survives a restart: no process ID or generated pod suffix.
fn workload(name: &str) -> &str {
    let is_generated =
        |part: &str| part.len() >= 5 && part.chars().all(|c| POD_ALPHABET.contains(c));
    let process = name.rsplit_once('/').filter(|(_, pid)| pid.parse::<u32>().is_ok());
    let mut name = process.map_or(name, |(host, _)| host);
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
        let names = ["cart-api-7d9f8b6c54-x2k4q/1", "db1/4242", "ip-10-0-1-5/7"];
        assert_eq!(names.map(workload), ["cart-api", "db1", "ip-10-0-1-5"]);
        let stable = ["cart-api-12", "cart-worker", "db-prd01", "shop/db"];
        assert_eq!(stable.map(workload), stable);
    }

    #[test]
    fn only_pods_of_a_deployment_have_a_revision() {
        let names = ["cart-api-7d9f8b6c54-x2k4q/1", "cart-x2k4q", "cart-12", "ip-10-0-1-5/7"];
        assert_eq!(names.map(revision), [Some("7d9f8b6c54"), None, None, None]);
    }
}
