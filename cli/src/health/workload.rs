//! Decides which members are replicas of the same service.
//!
//! A wrong match hides a crash, while a missed match only reports it for longer. So only the parts
//! of a name that change with every restart may differ: a process ID, or a generated pod suffix.

use std::collections::BTreeMap;

use crate::output::directory::is_random;
use crate::session::guest::COMMAND_TAG;

/// The characters of the hashes and suffixes that Kubernetes generates.
const POD_ALPHABET: &str = "bcdfghjklmnpqrstvwxz2456789";

/// What all replicas of a service have in common.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Workload {
    name: String,
    pub role: Role,
    tags: Vec<(String, String)>,
}

/// What even a restart at the same address must keep.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Role {
    /// A configured ID survives a restart, so `bob` never replaces `alice`.
    configured_id: Option<String>,
    command: Option<String>,
}

impl Workload {
    pub(super) fn of(id: &str, name: &str, tags: &BTreeMap<String, String>) -> Workload {
        // Default names differ only in the process ID, so only tags tell a host's services apart.
        // A pod runs one service, whose tags may change in a rollout.
        let shares_host = name.rsplit_once('/').is_some_and(|(host, _)| host == stem(name));
        let identifies = |tag: &str| shares_host && tag != "zone";
        Workload {
            name: stem(name).into(),
            role: Role {
                configured_id: (!is_random(id)).then(|| stem(id).into()),
                command: tags.get(COMMAND_TAG).cloned(),
            },
            tags: tags.clone().into_iter().filter(|(tag, _)| identifies(tag)).collect(),
        }
    }
}

/// The template hash in the name of a Deployment's pod.
pub(super) fn revision(name: &str) -> Option<&str> {
    let host = name.split('/').next()?;
    let (hash, pod) = host[stem(host).len()..].strip_prefix('-')?.split_once('-')?;
    (pod.len() == 5 && !pod.contains('-')).then_some(hash)
}

/// The part of a name that survives a restart: no process ID or generated pod suffix.
pub(super) fn stem(name: &str) -> &str {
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
    fn stem_drops_only_generated_parts() {
        let names = ["cart-api-7d9f8b6c54-x2k4q/1", "db1/4242", "ip-10-0-1-5/7"];
        assert_eq!(names.map(stem), ["cart-api", "db1", "ip-10-0-1-5"]);
        let stable = ["cart-api-12", "cart-worker", "db-prd01", "shop/db"];
        assert_eq!(stable.map(stem), stable);
    }

    #[test]
    fn only_pods_of_a_deployment_have_a_revision() {
        let names = ["cart-api-7d9f8b6c54-x2k4q/1", "cart-x2k4q", "cart-12", "ip-10-0-1-5/7"];
        assert_eq!(names.map(revision), [Some("7d9f8b6c54"), None, None, None]);
    }
}
