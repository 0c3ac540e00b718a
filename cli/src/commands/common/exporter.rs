//! `--metrics-listen`: serves a member's metrics and readiness over HTTP, and none of its values.

use std::io;
use std::net::{SocketAddr, TcpListener};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use axum::Router;
use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use cluster_gossip::{Node, NodeState};

use crate::failure::{Failure, Outcome};
use crate::output::text::escape_metrics;

/// The metrics until the node exists. `lead` may wait for its cluster indefinitely, and the alert
/// for a node that has not joined must fire then.
const STARTING: &str = "# HELP cluster_gossip_state 1 for the state of this node\n\
                        # TYPE cluster_gossip_state gauge\n\
                        cluster_gossip_state{state=\"starting\"} 1\n";

/// An HTTP server that runs until the process exits.
#[derive(Clone)]
pub struct Exporter {
    pub url: String,
    node: Arc<OnceLock<Node>>,
}

impl Exporter {
    /// Call it before joining, so that a port conflict does not disturb the cluster.
    pub fn start(address: SocketAddr) -> Outcome<Exporter> {
        Exporter::listen(address).map_err(|error| {
            Failure::Usage(format!("--metrics-listen: cannot listen on {address}: {error}"))
        })
    }

    fn listen(address: SocketAddr) -> io::Result<Exporter> {
        let listener = TcpListener::bind(address)?;
        listener.set_nonblocking(true)?;
        let url = format!("http://{}/metrics", listener.local_addr()?);
        let exporter = Exporter { url, node: Arc::default() };
        // axum needs the timer to back off after a failed accept.
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let listener = runtime.block_on(async { tokio::net::TcpListener::from_std(listener) })?;
        let router = Router::new()
            .route("/metrics", get(metrics))
            .route("/healthz", get(health))
            .with_state(exporter.clone());
        std::thread::Builder::new()
            .spawn(move || runtime.block_on(async { axum::serve(listener, router).await }))?;
        Ok(exporter)
    }

    pub fn attach(&self, node: &Node) {
        self.node.get_or_init(|| node.clone());
    }
}

/// A response in the Prometheus text format.
pub fn metrics_response(text: &str) -> Response {
    let kind = "text/plain; version=0.0.4; charset=utf-8";
    ([(header::CONTENT_TYPE, kind)], escape_metrics(text)).into_response()
}

async fn metrics(State(exporter): State<Exporter>) -> Response {
    match exporter.node.get().map(Node::metrics) {
        None => metrics_response(STARTING),
        Some(Ok(metrics)) => metrics_response(&metrics.to_string()),
        Some(Err(_)) => (StatusCode::SERVICE_UNAVAILABLE, "the node has stopped\n").into_response(),
    }
}

async fn health(State(exporter): State<Exporter>) -> (StatusCode, &'static str) {
    let is_ready = |node: &Node| {
        matches!(node.state(), NodeState::Joined | NodeState::Alone)
            && node.wait_synced(Some(Duration::ZERO)).is_ok()
    };
    match exporter.node.get().is_some_and(is_ready) {
        true => (StatusCode::OK, "ready\n"),
        false => (StatusCode::SERVICE_UNAVAILABLE, "not ready\n"),
    }
}
