//! The dashboard's tables of registered services, their endpoints, and schedules.

use std::time::SystemTime;

use cluster_gossip::ScheduleStatus;
use serde_json::{Value, json};

use super::paging::Params;
use super::response::Answer;
use super::site::Site;
use crate::health::applications::ServiceState;
use crate::output::directory::Directory;
use crate::output::{schedules, services};

/// Statuses in the order of the attention that they need.
const URGENCY: [&str; 12] = [
    "down",
    "dead",
    "failed",
    "unhealthy",
    "unresponsive",
    "failing",
    "overdue",
    "unavailable",
    "degraded",
    "starting",
    "paused",
    "drained",
];

/// Maximum number of replicas that a service's row names.
const REPLICAS_MAX: usize = 8;

fn urgency(status: &str) -> usize {
    let rest = URGENCY.len() + usize::from(matches!(status, "stopped" | "unregistered"));
    URGENCY.iter().position(|word| *word == status).unwrap_or(rest)
}

pub fn services(site: &Site, params: &Params) -> Answer<Value> {
    Ok(params.page_of_json(service_rows(site)?, "key"))
}

pub fn service_rows(site: &Site) -> Answer<Vec<Value>> {
    let directory = Directory::read(&site.node)?;
    let row = |(name, service): (&String, &ServiceState)| {
        let mut replicas = replica_rows(&directory, name, service);
        let total = replicas.len();
        replicas.sort_by_cached_key(|row| (row["urgency"].as_u64(), row["name"].to_string()));
        replicas.truncate(REPLICAS_MAX);
        json!({
            "key": name,
            "status": service.status(),
            "urgency": urgency(service.status()),
            "healthy": service.healthy(),
            "count": service.expected(),
            "reason": service.problem(),
            "replicas": { "total": total, "rows": replicas },
        })
    };
    Ok(site.snapshot().running.services.iter().map(row).collect())
}

/// The endpoints of a service, and the replicas that it has lost.
fn replica_rows(directory: &Directory, name: &str, service: &ServiceState) -> Vec<Value> {
    let present = service.endpoints.iter().map(|endpoint| {
        let mut row = services::endpoint_json(directory, endpoint);
        row["name"] = directory.display_name(&endpoint.member).into();
        row
    });
    let mut rows = Vec::from_iter(present.chain(service.lost.iter().map(services::lost_json)));
    for row in &mut rows {
        row["key"] = name.into();
        row["urgency"] = urgency(row["state"].as_str().unwrap_or_default()).into();
        row["known"] = directory.has(row["member"].as_str().unwrap_or_default()).into();
    }
    rows
}

pub fn endpoints(site: &Site, params: &Params) -> Answer<Value> {
    let (directory, snapshot) = (Directory::read(&site.node)?, site.snapshot());
    let services = snapshot.running.services.iter();
    let mut rows = Vec::from_iter(services.flat_map(|(key, it)| replica_rows(&directory, key, it)));
    rows.retain(|row| params.selects_member(row["member"].as_str().unwrap_or_default()));
    Ok(params.page_of_json(rows, "key"))
}

pub fn schedules(site: &Site, params: &Params) -> Answer<Value> {
    let mut rows = schedule_rows(site)?;
    if let Some(id) = &params.member {
        let is_member = |member: &Value| member["id"] == **id;
        rows.retain(|row| row["members"].as_array().is_some_and(|all| all.iter().any(is_member)));
    }
    Ok(params.page_of_json(rows, "key"))
}

pub fn schedule_rows(site: &Site) -> Answer<Vec<Value>> {
    let (directory, snapshot) = (Directory::read(&site.node)?, site.snapshot());
    // The browser's clock may be wrong.
    let relative = |at: Option<SystemTime>| json!(at.map(schedules::relative));
    let row = |schedule: &ScheduleStatus| {
        let status = snapshot.running.schedule_status(schedule);
        let leader = schedule.leader.as_deref();
        let mut row = snapshot.running.schedule_json(&directory, schedule);
        row["key"] = json!(schedule.name);
        row["urgency"] = urgency(status).into();
        row["leader"] =
            json!(leader.map(|id| json!({ "member": id, "name": directory.display_name(id) })));
        row["is_retry"] = schedule.next_attempt.is_some().into();
        for (i, run) in schedule.runs.iter().enumerate() {
            let duration = run.ended.and_then(|end| end.duration_since(run.started).ok());
            row["runs"][i]["duration"] = json!(duration.map(|time| time.as_secs_f64()));
            row["runs"][i]["relative"] = relative(Some(run.started));
        }
        row["relative"] = json!({
            "running_since": relative(schedule.running_since),
            "next_run": snapshot.running.next_run(schedule).map(schedules::upcoming),
            "last_success": relative(schedule.last_success),
            "last_failure": relative(schedule.last_failure.as_ref().map(|(at, _)| *at)),
        });
        row
    };
    Ok(snapshot.schedules.iter().map(row).collect())
}
