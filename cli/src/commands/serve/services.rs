//! The dashboard's tables of registered services, their endpoints, and schedules.

use std::time::SystemTime;

use cluster_gossip::{ScheduleStatus, ServiceEndpoint};
use serde_json::{Value, json};

use super::paging::Params;
use super::response::Answer;
use super::site::Site;
use crate::health::endpoints::{is_healthy, is_unhealthy};
use crate::output::directory::Directory;
use crate::output::{schedules, services};

/// Statuses in the order of the attention that they need. All others come after these.
const URGENCY: [&str; 7] =
    ["unhealthy", "unresponsive", "failing", "overdue", "unavailable", "degraded", "starting"];

fn urgency(status: &str) -> usize {
    URGENCY.iter().position(|word| *word == status).unwrap_or(URGENCY.len())
}

pub fn services(site: &Site, params: &Params) -> Answer<Value> {
    let row = |(name, endpoints): (String, Vec<ServiceEndpoint>)| {
        let status = services::status(&endpoints);
        json!({
            "key": name,
            "status": status,
            "urgency": urgency(status),
            "healthy": endpoints.iter().filter(|each| is_healthy(each)).count(),
            "count": endpoints.len(),
            "reason": endpoints.iter().find(|each| is_unhealthy(each)).map(|each| &each.reason),
        })
    };
    Ok(params.page_of_json(site.node.services()?.into_iter().map(row).collect(), "key"))
}

pub fn endpoints(site: &Site, params: &Params) -> Answer<Value> {
    let (directory, mut rows) = (Directory::read(&site.node)?, Vec::new());
    for (name, endpoints) in site.node.services()? {
        for endpoint in endpoints.iter().filter(|each| params.selects_member(&each.member)) {
            let mut row = services::endpoint_json(&directory, endpoint);
            row["key"] = json!(name);
            row["name"] = directory.display_name(&endpoint.member).into();
            row["urgency"] = urgency(endpoint.state.word()).into();
            rows.push(row);
        }
    }
    Ok(params.page_of_json(rows, "key"))
}

pub fn schedules(site: &Site, params: &Params) -> Answer<Value> {
    let (directory, mut all) = (Directory::read(&site.node)?, site.node.schedules()?);
    if let Some(member) = &params.member {
        all.retain(|schedule| schedule.members.contains(member));
    }
    // The browser's clock may be wrong.
    let relative = |at: Option<SystemTime>| json!(at.map(schedules::relative));
    let row = |schedule: &ScheduleStatus| {
        let mut row = schedules::json(&directory, schedule);
        row["key"] = json!(schedule.name);
        row["urgency"] = urgency(schedules::status(schedule)).into();
        row["relative"] = json!({
            "running_since": relative(schedule.running_since),
            "next_run": relative(schedules::next_run(schedule)),
            "last_success": relative(schedule.last_success),
            "last_failure": relative(schedule.last_failure.as_ref().map(|(at, _)| *at)),
        });
        row
    };
    Ok(params.page_of_json(all.iter().map(row).collect(), "key"))
}
