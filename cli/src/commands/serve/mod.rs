//! `serve`: a page about the cluster, its JSON, metrics and a health check over HTTP.

mod api;
mod assets;
mod connection;
mod history;
mod paging;
mod response;
mod site;
mod spread;
mod values;
mod views;

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use axum::Router;
use axum::extract::Request;
use axum::http::uri::Authority;
use axum::http::{StatusCode, header};
use axum::middleware::{Next, from_fn, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use serde_json::json;
use signal_hook::consts::{SIGINT, SIGTERM};

use crate::failure::{Failure, Outcome};
use crate::options::Options;
use crate::output::Output;
use connection::{Connection, require_site};

/// Maximum number of views that are computed at once. Each may hold a list of all entries.
const VIEW_THREADS: usize = 4;

/// Serves until a signal arrives.
pub fn serve(options: &Options, out: &mut Output, listen: SocketAddr, retry: bool) -> Outcome {
    // An observer need not leave. As the first process of a container, this one would ignore the
    // signals without a handler.
    for signal in [SIGINT, SIGTERM] {
        let is_on = Arc::new(AtomicBool::new(true));
        signal_hook::flag::register_conditional_shutdown(signal, 0, is_on).map_err(other)?;
    }
    let connect = if retry { Connection::retry } else { Connection::open };
    let connection = connect(&options.access)?;
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_io()
        .max_blocking_threads(VIEW_THREADS)
        .build();
    runtime.map_err(other)?.block_on(async {
        let failed = |e| Failure::Usage(format!("cannot listen on {listen}: {e}"));
        let listener = tokio::net::TcpListener::bind(listen).await.map_err(failed)?;
        let address = listener.local_addr().map_err(other)?;
        let url = format!("http://{address}");
        out.result(&url, &json!({ "url": url }))?;
        axum::serve(listener, router(connection, address.ip())).await.map_err(other)
    })
}

fn other(error: std::io::Error) -> Failure {
    Failure::Other(error.to_string())
}

fn router(connection: Connection, address: IpAddr) -> Router {
    let router = api::routes()
        .merge(views::routes())
        .route_layer(from_fn_with_state(connection.clone(), require_site))
        .route("/api/health", get(api::diagnosis))
        .merge(assets::routes())
        .with_state(connection);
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
