//! Notices a cluster whose members run different library versions, as after an unfinished upgrade.

use std::collections::BTreeMap;

use cluster_gossip::{Member, Node};

use super::finding::{Finding, NAMES_MAX, Severity, names};
use crate::failure::Outcome;
use crate::output::versions::{PUBLISHED_WITHIN, Versions};
use crate::session::guest::is_transient;

/// Names the members of each version, starting with the rarest version.
pub(super) fn skew(node: &Node, members: &[Member]) -> Outcome<Option<Finding>> {
    let mut versions = Versions::read(node)?;
    let mut groups = BTreeMap::<String, Vec<Member>>::new();
    for member in members.iter().filter(|member| member.is_synced() && !is_transient(member)) {
        let unpublished = || (member.status_age() > PUBLISHED_WITHIN).then(|| "0.1".to_owned());
        if let Some(version) = versions.take(member.id()).or_else(unpublished) {
            groups.entry(version).or_default().push(member.clone());
        }
    }
    if groups.len() < 2 {
        return Ok(None);
    }
    let mut groups = Vec::from_iter(groups);
    groups.sort_by_key(|(_, members)| members.len());
    let parts = groups.iter().map(|(version, members)| format!("{} on {version}", names(members)));
    let text = parts.take(NAMES_MAX).collect::<Vec<_>>().join("; ");
    let remedy = "Finish the upgrade. Until then, use only the features of the oldest version.";
    let finding = Finding::new("version_skew", "Members run different versions", "", text, remedy);
    Ok(Some(finding.with_severity(Severity::Notice)))
}
