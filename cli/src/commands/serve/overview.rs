//! The data of the first screen: what runs where, and how much the applications store.

use std::time::Instant;

use cluster_gossip::{NodeState, Query};
use serde_json::{Value, json};

use super::response::Answer;
use super::site::Site;
use super::{internal, services};

const RECENT_EVENTS: usize = 6;

/// Maximum number of services, and of schedules. The most urgent ones are shown.
const ROWS_MAX: usize = 12;

/// `members` are the rows of the member list.
pub fn overview(site: &Site, members: &[Value]) -> Answer<Value> {
    let brief = |row: &Value| -> Value {
        let fields = ["member", "name", "status", "drain", "zone", "group"];
        fields.map(|key| (key, row[key].clone())).into_iter().collect()
    };
    let entries = site.node.get(Query::prefix(""))?;
    let entries = entries.iter().filter(|entry| !internal::is_endpoint(entry)).count();
    let entries = (site.node.state() == NodeState::Joined).then_some(entries);
    // These are unknown while the observer is not synced.
    let shared = site.node.get_shared_prefix("").ok();
    let shared = shared.map(|all| all.iter().filter(|entry| !internal::is_record(entry)).count());
    let elections = site.node.elections().ok().map(|all| internal::without_schedules(site, all));
    let leaders = elections.iter().flatten().filter(|each| each.leader.is_some()).count();
    let events: Vec<Value> = site.history().rows().take(RECENT_EVENTS).collect();
    Ok(json!({
        "members": members.iter().map(brief).collect::<Value>(),
        "groups": site.snapshot().groups,
        "services": most_urgent(services::service_rows(site)?),
        "schedules": most_urgent(services::schedule_rows(site)?),
        "entries": entries,
        "shared": shared,
        "elections": elections.map(|all| all.len()),
        "leaders": leaders,
        "events": events,
        "spread": site.spread().json(Instant::now()),
    }))
}

fn most_urgent(mut rows: Vec<Value>) -> Value {
    let total = rows.len();
    rows.sort_by_key(|row| row["urgency"].as_u64());
    rows.truncate(ROWS_MAX);
    json!({ "total": total, "rows": rows })
}
