//! `serve`: a page about the cluster, its JSON, metrics and a health check over HTTP.

mod spread;

use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use axum::Router;
use axum::extract::{Query, Request, State};
use axum::http::uri::Authority;
use axum::http::{StatusCode, header};
use axum::middleware::{Next, from_fn};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use cluster_gossip::{Changes, Entry, Error, Event, Node, NodeState};
use serde::Deserialize;
use serde_json::{Value, json};
use signal_hook::consts::{SIGINT, SIGTERM};

use crate::access::observer;
use crate::activity::Activity;
use crate::directory::Directory;
use crate::elections;
use crate::events;
use crate::failure::{Failure, Outcome};
use crate::members::{Listed, MemberFilter, STATUSES, list};
use crate::options::Options;
use crate::output::{Output, accusation_json, ban_json, entry_json, show};
use crate::text::{clip, escape_lines, escape_metrics, json_text};
use spread::Spread;

/// Maximum number of entries in one answer, unless the request has a limit.
const ENTRIES_MAX: usize = 1000;

/// Maximum number of characters of a value on the page.
const TEXT_MAX: usize = 1000;

/// Serves until a signal arrives.
pub fn serve(options: &Options, out: &mut Output, listen: SocketAddr) -> Outcome {
    let node = observer(&options.access)?;
    let changes = node.changes(Activity::filter())?;
    let now = Instant::now();
    let (activity, spread) = (Mutex::new(Activity::new(now)), Mutex::new(Spread::new(now)));
    let site = Arc::new(Site { node, activity, spread });
    let follower = site.clone();
    std::thread::spawn(move || follower.follow(changes));
    // An observer need not leave. As the first process of a container, this one would ignore the
    // signals without a handler.
    for signal in [SIGINT, SIGTERM] {
        let is_on = Arc::new(AtomicBool::new(true));
        signal_hook::flag::register_conditional_shutdown(signal, 0, is_on).map_err(other)?;
    }
    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build();
    runtime.map_err(other)?.block_on(async {
        let failed = |e| Failure::Usage(format!("cannot listen on {listen}: {e}"));
        let listener = tokio::net::TcpListener::bind(listen).await.map_err(failed)?;
        let address = listener.local_addr().map_err(other)?;
        let url = format!("http://{address}");
        out.result(&url, &json!({ "url": url }))?;
        axum::serve(listener, router(site, address.ip())).await.map_err(other)
    })
}

fn other(error: std::io::Error) -> Failure {
    Failure::Other(error.to_string())
}

fn router(site: Arc<Site>, address: IpAddr) -> Router {
    let file = |kind, text: &'static str| {
        get(move || async move { ([(header::CONTENT_TYPE, kind)], text) })
    };
    let router = Router::new()
        .route("/", file("text/html; charset=utf-8", include_str!("page.html")))
        .route("/page.css", file("text/css", include_str!("page.css")))
        .route("/page.js", file("text/javascript", include_str!("page.js")))
        .route("/metrics", get(metrics))
        .route("/healthz", get(health))
        .route("/api/cluster", get(cluster))
        .route("/api/members", get(members))
        .route("/api/entries", get(entries))
        .route("/api/leaders", get(leaders))
        .route("/api/shared", get(shared))
        .route("/api/spread", get(last_changes))
        .with_state(site);
    if address.is_loopback() { router.layer(from_fn(only_local_names)) } else { router }
}

/// Refuses requests for the name of another host. Otherwise, a page of a stranger could point its
/// own name at this machine, and read the answers in the browser of the user.
async fn only_local_names(request: Request, next: Next) -> Response {
    let host = request.headers().get(header::HOST).and_then(|host| host.to_str().ok());
    let host = host.and_then(|host| host.parse::<Authority>().ok());
    let name = host.as_ref().map_or("", |host| host.host().trim_matches(['[', ']']));
    if name == "localhost" || name.parse().is_ok_and(|ip: IpAddr| ip.is_loopback()) {
        return next.run(request).await;
    }
    let text =
        format!("{name:?} is not a loopback address. Use --listen to serve other addresses.\n");
    (StatusCode::FORBIDDEN, text).into_response()
}

/// What all requests read.
struct Site {
    node: Node,
    activity: Mutex<Activity>,
    spread: Mutex<Spread>,
}

impl Site {
    fn activity(&self) -> MutexGuard<'_, Activity> {
        self.activity.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn spread(&self) -> MutexGuard<'_, Spread> {
        self.spread.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn follow(&self, changes: Changes) {
        for event in changes {
            if let Event::EntryChanged(entry) = &event {
                self.spread().add(entry, Instant::now());
            }
            self.activity().add(event, Instant::now());
        }
    }
}

/// Why a request gets no answer.
struct Refusal(StatusCode, String);

impl From<Error> for Refusal {
    fn from(error: Error) -> Refusal {
        Refusal(StatusCode::SERVICE_UNAVAILABLE, error.message().to_owned())
    }
}

impl From<Failure> for Refusal {
    fn from(failure: Failure) -> Refusal {
        let status = match failure {
            Failure::NotFound(_) => StatusCode::NOT_FOUND,
            _ => StatusCode::BAD_REQUEST,
        };
        let text = failure.text().unwrap_or_default();
        Refusal(status, text.replace("add --exact-id", "add exact_id=true"))
    }
}

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        (self.0, format!("{}\n", escape_lines(&self.1))).into_response()
    }
}

type Answer<T> = Result<T, Refusal>;

/// JSON that is also safe in a terminal.
struct Json(Value);

impl IntoResponse for Json {
    fn into_response(self) -> Response {
        ([(header::CONTENT_TYPE, "application/json")], json_text(&self.0)).into_response()
    }
}

async fn metrics(State(site): State<Arc<Site>>) -> Answer<impl IntoResponse> {
    let kind = "text/plain; version=0.0.4; charset=utf-8";
    Ok(([(header::CONTENT_TYPE, kind)], escape_metrics(&site.node.metrics()?.to_string())))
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
