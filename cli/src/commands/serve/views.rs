//! The data behind the dashboard's views. These routes are private to the page, and may change.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use axum::Router;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::routing::get;
use cluster_gossip::{DrainState, Election, Listener, MemberStatus, NodeState};
use serde_json::{Value, json};

use super::connection::Connection;
use super::paging::{Params, Rank};
use super::response::{Answer, Json, Refusal};
use super::site::Site;
use super::{internal, overview, services as registered, values};
use crate::commands::members::{Listed, list};
use crate::health::{Finding, groups};
use crate::output::directory::Directory;
use crate::output::elections::{options_text, rules_text};
use crate::session::guest::TRANSIENT_TAG;

/// Member statuses in the order of the attention that they need.
const URGENCY: [&str; 7] = ["dead", "suspect", "banned", "joining", "alive", "unknown", "replaced"];

pub fn routes() -> Router<Connection> {
    Router::new().route("/ui/{view}", get(view))
}

async fn view(
    State(site): State<Arc<Site>>,
    Path(name): Path<String>,
    Query(params): Query<Params>,
) -> Answer<Json> {
    let read = move || match name.as_str() {
        "overview" => overview::overview(&site, &members(&site)?),
        "members" => Ok(params.page_of_json(members(&site)?, "member")),
        "services" => registered::services(&site, &params),
        "endpoints" => registered::endpoints(&site, &params),
        "schedules" => registered::schedules(&site, &params),
        "entries" => values::entries(&site, &params),
        "shared" => values::shared(&site, &params),
        "changes" => values::changes(&site, &params),
        "journals" => values::journals(&site, &params),
        "messages" => values::messages(&site, &params),
        "elections" => elections(&site, &params),
        "candidates" => candidates(&site, &params),
        "topics" => topics(&site, &params),
        "listeners" => listeners(&site, &params),
        "events" => Ok(events(&site, &params)),
        _ => Err(Refusal(StatusCode::NOT_FOUND, format!("there is no view {name:?}"))),
    };
    // Sorting a large table must not delay `/healthz`.
    let result = tokio::task::spawn_blocking(read).await;
    result.map_err(|e| Refusal(StatusCode::INTERNAL_SERVER_ERROR, e.to_string()))?.map(Json)
}

fn members(site: &Site) -> Answer<Vec<Value>> {
    let directory = Directory::read(&site.node)?;
    let snapshot = site.snapshot();
    let mut lost = snapshot.lost_members.clone();
    lost.retain(|death| !directory.has(&death.member));
    let directory = directory.with_departed(&lost);
    let mut listed = list(&site.node)?;
    listed.extend(lost.into_iter().map(Listed::from));
    listed.retain(|member| !member.tags.contains_key(TRANSIENT_TAG));
    let present = site.node.members()?;
    let present: BTreeMap<_, _> = present.iter().map(|member| (member.id(), member)).collect();
    // The most severe finding of a member is inserted last.
    let findings = snapshot.findings.iter().rev().filter(|finding| finding.is_about_member());
    let findings: BTreeMap<_, _> = findings.map(|found| (&found.subject, found)).collect();
    let is_stale = site.node.state() != NodeState::Joined;
    let activity = site.activity();
    let rates = activity.member_rates(Instant::now());
    let row = |member: &Listed| {
        let (live, finding) = (present.get(&*member.id), findings.get(&member.id));
        let is_replaced = finding.is_some_and(|found| found.is_replaced);
        let status = match member.status {
            status if is_stale && status.is_present() => "unknown",
            MemberStatus::Alive if live.is_some_and(|live| !live.is_synced()) => "joining",
            MemberStatus::Dead if is_replaced => "replaced",
            status => status.word(),
        };
        let urgency = URGENCY.iter().position(|word| *word == status).unwrap_or(URGENCY.len());
        let tags = member.tags.iter().map(|(name, value)| format!("{name}={value}"));
        json!({
            "member": member.id,
            "name": directory.display_name(&member.id),
            "status": status,
            "urgency": 2 * urgency + usize::from(finding.is_none()),
            "drain": member.drain.filter(|it| *it != DrainState::Active).map(DrainState::word),
            "finding": finding.filter(|_| !is_replaced).map(|found| found.title),
            "since": member.since.filter(|_| status != "unknown").map(|age| age.as_secs_f64()),
            "address": member.address,
            "group": groups::name(&member.name, &member.tags),
            "zone": member.tags.get("zone"),
            "tags": tags.collect::<Vec<_>>(),
            "version": member.version,
            "seal": live.map(|live| format!("{:?}", live.seal()).to_lowercase()),
            "rate": rates.get(&*member.id).unwrap_or(&0.0),
        })
    };
    Ok(listed.iter().map(row).collect())
}

fn elections(site: &Site, params: &Params) -> Answer<Value> {
    let directory = Directory::read(&site.node)?;
    let mut elections = site.node.elections()?;
    if params.key.is_none() {
        elections = internal::without_schedules(site, elections);
    }
    elections.retain(|each| each.candidates.iter().any(|(m, _)| params.selects_member(m.id())));
    let row = |election: &Election| {
        let leader = election.leader.as_ref();
        json!({
            "key": election.name,
            "status": if leader.is_some() { "elected" } else { "no leader" },
            "member": leader.map(|(member, _)| member.id()),
            "name": leader.map(|(member, _)| directory.display_name(member.id())),
            "term": leader.map(|(_, term)| term.to_string()),
            "count": election.candidates.len(),
            "options": rules_text(election),
        })
    };
    let is_abandoned = |found: &Finding| {
        found.kind == "abandoned"
            && params.member.is_none()
            && elections.iter().all(|election| election.name != found.subject)
    };
    let abandoned = site.snapshot().findings.clone().into_iter().filter(is_abandoned).map(|found| {
        json!({ "key": found.subject, "status": "no candidates", "count": 0, "options": "" })
    });
    Ok(params.page_of_json(elections.iter().map(row).chain(abandoned).collect(), "key"))
}

fn candidates(site: &Site, params: &Params) -> Answer<Value> {
    let (directory, elections) = (Directory::read(&site.node)?, site.node.elections()?);
    let mut rows = Vec::new();
    for election in elections.iter().filter(|each| params.key.as_ref() == Some(&each.name)) {
        let leader = election.leader.as_ref().map(|(member, _)| member.id());
        rows.extend(election.candidates.iter().map(|(member, options)| {
            json!({
                "key": election.name,
                "member": member.id(),
                "name": directory.display_name(member.id()),
                "status": member.status().word(),
                "role": if leader == Some(member.id()) { "leader" } else { "standby" },
                "options": options_text(*options),
            })
        }));
    }
    Ok(params.page_of_json(rows, "key"))
}

fn topics(site: &Site, params: &Params) -> Answer<Value> {
    let listeners = site.node.listeners(None)?;
    let mut topics = Vec::from_iter(listeners.chunk_by(|a, b| a.topic == b.topic));
    topics.retain(|group| group.iter().any(|listener| params.selects_member(&listener.member)));
    let responders = |group: &[Listener]| group.iter().filter(|each| each.replies).count();
    let rank = |group: &&[Listener]| match params.sort.as_str() {
        "count" => Rank::number(group.len() as f64),
        "responders" => Rank::number(responders(group) as f64),
        _ => Rank::text(&group[0].topic),
    };
    let row = |group: &&[Listener]| {
        let (key, count) = (&group[0].topic, group.len());
        json!({ "key": key, "count": count, "responders": responders(group) })
    };
    Ok(params.page(topics, |group| group[0].topic.clone(), rank, row))
}

fn listeners(site: &Site, params: &Params) -> Answer<Value> {
    let directory = Directory::read(&site.node)?;
    let row = |listener: &Listener| {
        json!({
            "key": listener.topic,
            "member": listener.member,
            "name": directory.display_name(&listener.member),
            "role": if listener.replies { "messages and requests" } else { "messages" },
        })
    };
    let rows = site.node.listeners(params.key.as_deref())?.iter().map(row).collect();
    Ok(params.page_of_json(rows, "key"))
}

fn events(site: &Site, params: &Params) -> Value {
    let is_selected = |row: &Value| params.selects_member(row["member"].as_str().unwrap_or(""));
    let rows = site.history().rows().filter(is_selected).collect();
    params.page_of_json(rows, "id")
}
