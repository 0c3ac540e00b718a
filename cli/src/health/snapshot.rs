//! The result of one diagnosis. The views share it, so that they never contradict the findings.

use std::collections::{BTreeMap, BTreeSet};

use cluster_gossip::{Accusation, Election, ScheduleStatus};

use super::applications::Running;
use super::endpoints::is_healthy;
use super::finding::Finding;
use super::groups::Group;

/// While the cluster is unreachable, only the findings and groups are current.
#[derive(Clone, Default)]
pub struct Snapshot {
    /// The most severe finding is the first.
    pub findings: Vec<Finding>,
    pub elections: Vec<Election>,
    pub schedules: Vec<ScheduleStatus>,
    pub running: Running,
    /// The member groups by name. Empty while the cluster is unreachable.
    pub groups: BTreeMap<String, Group>,
    /// The dead members that are still reported, although the member list has dropped them.
    pub lost_members: Vec<Accusation>,
    /// The IDs of the present members.
    pub present: BTreeSet<String>,
}

impl Snapshot {
    /// Whether a finding that is no longer reported was repaired. Otherwise its subject is gone.
    pub fn is_repaired(&self, ended: &Finding) -> bool {
        if let Some(name) = &ended.service {
            let Some(service) = self.running.services.get(name) else { return false };
            let mut healthy = service.endpoints.iter().filter(|each| is_healthy(each));
            return match ended.kind {
                "service_down" => service.healthy() > 0,
                "service_short" => service.healthy() > 0 && service.lost.is_empty(),
                _ => healthy.any(|each| each.member == ended.subject),
            };
        }
        if let Some(name) = &ended.schedule {
            let schedule = self.schedules.iter().find(|each| each.name == *name);
            // Restarting the members of a failing schedule does not repair its work.
            let still_fails =
                |it: &ScheduleStatus| ended.kind == "schedule_failing" && it.is_failing;
            return schedule.is_some_and(|it| !it.members.is_empty() && !still_fails(it));
        }
        if ended.is_about_election() {
            let election = self.elections.iter().find(|each| each.name == ended.subject);
            return election.is_some_and(|it| it.leader.is_some());
        }
        let is_replaced = |open: &Finding| open.is_replaced && open.subject == ended.subject;
        // Lifting a ban repairs it, whether or not its member is running.
        !ended.is_about_member()
            || ended.kind == "banned"
            || ended.is_replaced
            || self.present.contains(&ended.subject)
            || self.findings.iter().any(is_replaced)
    }
}
