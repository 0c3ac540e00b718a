//! Groups the members by tag or name, as in "checkout: 2 of 3 alive". The groups are unrelated to
//! registered services, and no finding depends on them.

use std::collections::{BTreeMap, BTreeSet};

use cluster_gossip::{Accusation, Member, MemberStatus};
use serde::Serialize;

use super::registry::Registry;
use super::workload::stem;
use crate::session::guest::{COMMAND_TAG, TRANSIENT_TAG, is_transient};

#[derive(Clone, Default, Serialize)]
pub struct Group {
    /// Members that respond and are synced.
    pub alive: usize,
    pub expected: usize,
    /// The registry's addresses at which no member is known.
    pub missing: Vec<String>,
}

/// The `service` or `app` tag, or else the name without its pod suffix, ordinal and process ID.
pub fn name(member: &str, tags: &BTreeMap<String, String>) -> String {
    if let Some(tag) = tags.get("service").or_else(|| tags.get("app")) {
        return tag.clone();
    }
    let mut name = stem(member);
    while let Some((start, _)) = name.rsplit_once('-').filter(|(_, n)| n.parse::<u32>().is_ok()) {
        name = start;
    }
    match tags.get(COMMAND_TAG) {
        Some(command) => format!("{name} ({command})"),
        None if name.is_empty() => "unnamed".to_owned(),
        None => name.to_owned(),
    }
}

/// `dead` are the dead members that have not been replaced.
pub(super) fn count(
    members: &[Member],
    dead: &[Accusation],
    registry: &Registry,
) -> BTreeMap<String, Group> {
    let mut groups = BTreeMap::<String, Group>::new();
    let mut listed = BTreeSet::new();
    for member in members.iter().filter(|member| !is_transient(member)) {
        let name = name(member.name(), member.tags());
        listed.extend(registry.lists(member).then(|| name.clone()));
        let group = groups.entry(name).or_default();
        group.expected += 1;
        group.alive += usize::from(member.status() == MemberStatus::Alive && member.is_synced());
    }
    // A crash loop leaves many deaths at one address.
    let by_address: BTreeMap<_, _> = dead.iter().map(|death| (death.address, death)).collect();
    for death in by_address.values().filter(|death| !death.tags.contains_key(TRANSIENT_TAG)) {
        groups.entry(name(&death.name, &death.tags)).or_default().expected += 1;
    }
    // An address does not reveal its group, unless the registry lists only one group.
    let owner = listed.first().filter(|_| listed.len() == 1).map_or("not joined", String::as_str);
    for endpoint in registry.missing(dead) {
        let group = groups.entry(owner.to_owned()).or_default();
        group.expected += 1;
        group.missing.push(endpoint.to_string());
    }
    groups
}
