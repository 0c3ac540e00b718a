//! Recognizes what the library stores for services and schedules. Those have views of their own, so
//! the other lists and counts leave these records out.

use cluster_gossip::{Election, Entry};

use super::site::Site;
use crate::output::schedules;

pub fn is_endpoint(entry: &Entry) -> bool {
    entry.key().starts_with("service:") && entry.value().is_some_and(|it| it.as_text().is_some())
}

/// Whether a shared value belongs to a schedule.
pub fn is_record(entry: &Entry) -> bool {
    entry.value().is_some_and(|value| schedules::is_record(entry.key(), &value))
}

pub fn without_schedules(site: &Site, mut elections: Vec<Election>) -> Vec<Election> {
    let schedules = &site.snapshot().schedules;
    elections.retain(|election| schedules.iter().all(|it| it.name != election.name));
    elections
}
