//! `serve`: a page about the cluster, its JSON, metrics and a health check over HTTP.

mod spread;

use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use axum::extract::{Query, Request, State};
use axum::http::uri::Authority;
use axum::http::{StatusCode, header};
use axum::middleware::{Next, from_fn};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Json, Router};
use cluster_gossip::{Changes, Error, Event, Member, Node, NodeState};
use serde::Deserialize;
use serde_json::{Value, json};
use signal_hook::consts::{SIGINT, SIGTERM};

use crate::access::observer;
use crate::activity::Activity;
use crate::failure::{Failure, Outcome};
use crate::look::line;
use crate::options::Options;
use crate::output::{Output, accusation_json, ban_json, entry_json, member_json};
use spread::Spread;

/// Maximum number of entries in one answer, unless the request has a limit.
const ENTRIES_MAX: usize = 1000;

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
        let failed = |e| Failure::Usage(format!("cannot listen at {listen}: {e}"));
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
    let text = format!("{name:?} is no loopback address. --listen serves other addresses too.\n");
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

/// A request that the node cannot answer.
struct Unavailable(Error);

impl From<Error> for Unavailable {
    fn from(error: Error) -> Unavailable {
        Unavailable(error)
    }
}

impl IntoResponse for Unavailable {
    fn into_response(self) -> Response {
        (StatusCode::SERVICE_UNAVAILABLE, format!("{}\n", self.0.message())).into_response()
    }
}

type Answer<T> = Result<T, Unavailable>;

async fn metrics(State(site): State<Arc<Site>>) -> Answer<impl IntoResponse> {
    let kind = "text/plain; version=0.0.4; charset=utf-8";
    Ok(([(header::CONTENT_TYPE, kind)], site.node.metrics()?.to_string()))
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
async fn cluster(State(site): State<Arc<Site>>) -> Answer<Json<Value>> {
    let activity = site.activity();
    let events = activity.events().filter_map(|(at, event)| {
        Some(json!({ "age": at.elapsed().as_secs_f64(), "text": line(false, event)? }))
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

async fn members(State(site): State<Arc<Site>>) -> Answer<Json<Value>> {
    let members = site.node.all_members()?;
    let activity = site.activity();
    let rates = activity.member_rates(Instant::now());
    let rate = |member: &Member| rates.get(member.id()).copied().unwrap_or(0.0);
    Ok(Json(members.iter().map(|m| with_rate(member_json(m), rate(m))).collect()))
}

async fn last_changes(State(site): State<Arc<Site>>) -> Json<Value> {
    Json(site.spread().json(Instant::now()))
}

/// Parameters of `/api/entries`.
#[derive(Deserialize)]
struct Selection {
    /// Only entries with this key.
    key: Option<String>,
    /// Only entries whose keys begin with this.
    prefix: Option<String>,
    /// Only entries of the member with this id.
    member: Option<String>,
    /// Maximum number of entries.
    limit: Option<usize>,
}

/// Entries. Those that change most come first.
async fn entries(
    State(site): State<Arc<Site>>,
    Query(wanted): Query<Selection>,
) -> Answer<Json<Value>> {
    let mut query = match &wanted.key {
        Some(key) => cluster_gossip::Query::key(key),
        None => cluster_gossip::Query::prefix(wanted.prefix.as_deref().unwrap_or_default()),
    };
    if let Some(member) = &wanted.member {
        query = query.member(member);
    }
    let entries = site.node.get(query)?;
    let limit = wanted.limit.unwrap_or(ENTRIES_MAX);
    let entries = site.activity().busiest(entries, limit, Instant::now());
    Ok(Json(entries.iter().map(|(rate, entry)| with_rate(entry_json(entry), *rate)).collect()))
}

fn with_rate(mut object: Value, per_second: f64) -> Value {
    object["changes_per_second"] = per_second.into();
    object
}
