//! The documented routes, which scripts and monitoring systems rely on.

use std::sync::Arc;
use std::time::Instant;

use axum::extract::{Query, State};
use axum::http::StatusCode;
use axum::response::IntoResponse;
use axum::routing::get;
use axum::{Extension, Router};
use cluster_gossip::{Entry, NodeState};
use serde::Deserialize;
use serde_json::{Value, json};

use super::connection::Connection;
use super::guard::Caller;
use super::response::{Answer, Json};
use super::site::Site;
use crate::commands::members::{Listed, MemberFilter, STATUSES, list};
use crate::failure::Failure;
use crate::health::{Finding, Severity};
use crate::output::directory::Directory;
use crate::output::elections;
use crate::output::events;
use crate::output::text::clip;
use crate::output::{accusation_json, ban_json, entry_json, services, show};

/// Maximum number of entries in one answer, unless the request has a limit.
const ENTRIES_MAX: usize = 1000;

/// Maximum number of characters of the `text` field.
const TEXT_MAX: usize = 1000;

/// The routes that need a connection.
pub fn routes() -> Router<Connection> {
    Router::new()
        .route("/healthz", get(health))
        .route("/api/cluster", get(cluster))
        .route("/api/members", get(members))
        .route("/api/entries", get(entries))
        .route("/api/leaders", get(leaders))
        .route("/api/services", get(all_services))
        .route("/api/schedules", get(all_schedules))
        .route("/api/shared", get(shared))
        .route("/api/spread", get(last_changes))
}

/// The cluster's health, with the findings that explain it.
pub async fn diagnosis(
    State(connection): State<Connection>,
    Extension(caller): Extension<Caller>,
) -> Answer<Json> {
    let (cluster, findings) = connection.health()?;
    let status = match findings.first() {
        Some(Finding { kind: "disconnected", .. }) => "unknown",
        Some(Finding { severity: Severity::Problem, .. }) => "unhealthy",
        Some(Finding { severity: Severity::Warning, .. }) => "degraded",
        _ => "healthy",
    };
    let row = |finding: &Finding| {
        let mut row = json!(finding);
        row["member"] = json!(finding.is_about_member().then_some(&finding.subject));
        row["election"] = json!(finding.election_name());
        if !caller.has_token {
            // They quote the application's endpoints and errors.
            (row["text"], row["remedy"]) = (json!(finding.title), json!(""));
        }
        row
    };
    let rows = Vec::from_iter(findings.iter().map(row));
    Ok(Json(json!({ "cluster": cluster, "status": status, "findings": rows })))
}

/// Succeeds while the observer is connected to the cluster.
async fn health(State(site): State<Arc<Site>>) -> impl IntoResponse {
    let state = site.node.state();
    let status = match state {
        NodeState::Joined => StatusCode::OK,
        _ => StatusCode::SERVICE_UNAVAILABLE,
    };
    (status, format!("{}\n", state.word()))
}

/// The cluster as a whole, and the last events about members.
async fn cluster(State(site): State<Arc<Site>>) -> Answer<Json> {
    let directory = Directory::read(&site.node)?;
    let activity = site.activity();
    let events = activity.events().filter_map(|(at, event)| {
        let text = events::text(&directory, event)?;
        Some(json!({ "age": at.elapsed().as_secs_f64(), "text": text }))
    });
    Ok(Json(json!({
        "cluster": site.node.setting("cluster")?,
        "state": site.node.state().word(),
        "ring": site.node.ring()?,
        "accused": site.node.accusations()?.iter().map(accusation_json).collect::<Vec<_>>(),
        "bans": site.node.bans()?.iter().map(ban_json).collect::<Vec<_>>(),
        "events": events.collect::<Vec<_>>(),
    })))
}

/// Parameters of `/api/members`, as the options of `members`.
#[derive(Deserialize)]
struct WantedMembers {
    status: Option<String>,
    tag: Option<String>,
    name: Option<String>,
    zone: Option<String>,
    member: Option<String>,
}

async fn members(
    State(site): State<Arc<Site>>,
    Query(WantedMembers { status, tag, name, zone, member }): Query<WantedMembers>,
) -> Answer<Json> {
    let status: Vec<_> = status.iter().flat_map(|all| all.split(',')).map(String::from).collect();
    if let Some(wrong) = status.iter().find(|word| !STATUSES.contains(&word.as_str())) {
        let text = format!("unknown status {wrong:?}; use one of: {}", STATUSES.join(", "));
        return Err(Failure::Usage(text).into());
    }
    let filter = MemberFilter { all: true, status, tag: Vec::from_iter(tag), name, zone, member };
    let directory = Directory::read(&site.node)?;
    let members = filter.apply(&directory, list(&site.node)?)?;
    let is_stale = site.node.state() != NodeState::Joined;
    let activity = site.activity();
    let rates = activity.member_rates(Instant::now());
    let row = |Listed { id, mut json, .. }| {
        json["short_id"] = directory.short(&id).into();
        json["stale"] = is_stale.into();
        with_rate(json, rates.get(id.as_str()).copied().unwrap_or(0.0))
    };
    Ok(Json(members.into_iter().map(row).collect()))
}

async fn last_changes(State(site): State<Arc<Site>>) -> Json {
    Json(site.spread().json(Instant::now()))
}

/// Parameters of `/api/entries`.
#[derive(Deserialize)]
struct Selection {
    /// Only entries with this key.
    key: Option<String>,
    /// Only entries whose keys begin with this.
    prefix: Option<String>,
    /// Only entries of the member with this name, id or short id.
    member: Option<String>,
    /// `member` is a whole id, even if no member has it now.
    #[serde(default)]
    exact_id: bool,
    /// Maximum number of entries.
    limit: Option<usize>,
}

/// Entries. Those that change most come first.
async fn entries(State(site): State<Arc<Site>>, Query(wanted): Query<Selection>) -> Answer<Json> {
    let mut query = match &wanted.key {
        Some(key) => cluster_gossip::Query::key(key),
        None => cluster_gossip::Query::prefix(wanted.prefix.as_deref().unwrap_or_default()),
    };
    let directory = Directory::read(&site.node)?;
    let owner = match wanted.member {
        Some(text) if !wanted.exact_id => Some(directory.resolve(&text)?),
        id => id,
    };
    if let Some(id) = &owner {
        query = query.member(id);
    }
    let entries = site.node.get(query)?;
    let limit = wanted.limit.unwrap_or(ENTRIES_MAX);
    let entries = site.activity().busiest(entries, limit, Instant::now());
    let rows = entries.iter().map(|(rate, entry)| with_rate(entry_row(&directory, entry), *rate));
    Ok(Json(rows.collect()))
}

fn entry_row(directory: &Directory, entry: &Entry) -> Value {
    let mut row = entry_json(directory, entry);
    // JavaScript would round the large integers of `value`.
    row["text"] = clip(&show(entry.value().as_ref()), TEXT_MAX).into();
    row
}

/// All elections, ordered by name.
async fn leaders(State(site): State<Arc<Site>>) -> Answer<Json> {
    Ok(Json(site.node.elections()?.iter().map(elections::json).collect()))
}

/// All registered services, ordered by name.
async fn all_services(State(site): State<Arc<Site>>) -> Answer<Json> {
    let (snapshot, directory) = (site.snapshot(), Directory::read(&site.node)?);
    let all = snapshot.running.services.iter();
    Ok(Json(all.map(|(name, each)| services::json(&directory, name, each)).collect()))
}

/// All schedules, ordered by name.
async fn all_schedules(State(site): State<Arc<Site>>) -> Answer<Json> {
    let (all, directory) = (site.node.schedules()?, Directory::read(&site.node)?);
    let snapshot = site.snapshot();
    Ok(Json(all.iter().map(|it| snapshot.running.schedule_json(&directory, it)).collect()))
}

/// Parameters of `/api/shared`, as those of `/api/entries`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct WantedValues {
    key: Option<String>,
    prefix: Option<String>,
    limit: Option<usize>,
}

/// Shared values, ordered by key.
async fn shared(State(site): State<Arc<Site>>, Query(wanted): Query<WantedValues>) -> Answer<Json> {
    let values = match &wanted.key {
        Some(key) => Vec::from_iter(site.node.get_shared(key)?),
        None => site.node.get_shared_prefix(wanted.prefix.as_deref().unwrap_or_default())?,
    };
    let (directory, limit) = (Directory::read(&site.node)?, wanted.limit.unwrap_or(ENTRIES_MAX));
    Ok(Json(values.iter().take(limit).map(|entry| entry_row(&directory, entry)).collect()))
}

fn with_rate(mut object: Value, per_second: f64) -> Value {
    object["changes_per_second"] = per_second.into();
    object
}
