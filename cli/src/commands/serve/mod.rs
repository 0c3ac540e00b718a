//! `serve`: a page about the cluster, its JSON, metrics and a health check over HTTP.

mod api;
mod assets;
mod changes;
mod connection;
mod guard;
mod history;
mod internal;
mod metrics;
mod options;
mod overview;
mod paging;
mod response;
mod services;
mod site;
mod spread;
mod values;
mod views;

use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use axum::Router;
use axum::middleware::from_fn_with_state;
use axum::routing::get;
use serde_json::json;
use signal_hook::consts::{SIGINT, SIGTERM};

use crate::failure::{Failure, Outcome};
use crate::options::Options;
use crate::output::Output;
use connection::{Connection, require_site};
use guard::Guard;
pub use options::Server;

/// Maximum number of views that are computed at once. Each may hold a list of all entries.
const VIEW_THREADS: usize = 4;

/// Serves until a signal arrives.
pub fn serve(options: &Options, out: &mut Output, server: &Server) -> Outcome {
    let guard = Guard::new(server)?;
    let listen = server.listen;
    // An observer need not leave. As the first process of a container, this one would ignore the
    // signals without a handler.
    for signal in [SIGINT, SIGTERM] {
        let is_on = Arc::new(AtomicBool::new(true));
        signal_hook::flag::register_conditional_shutdown(signal, 0, is_on).map_err(other)?;
    }
    let connect = if server.retry { Connection::retry } else { Connection::open };
    let connection = connect(&options.access)?;
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .max_blocking_threads(VIEW_THREADS)
        .build();
    runtime.map_err(other)?.block_on(async {
        let failed = |e| Failure::Usage(format!("cannot listen on {listen}: {e}"));
        let listener = tokio::net::TcpListener::bind(listen).await.map_err(failed)?;
        let address = listener.local_addr().map_err(other)?;
        announce(out, address, guard.generated_token())?;
        axum::serve(listener, router(connection, guard)).await.map_err(other)
    })
}

/// Prints the URL to open, which signs in if the token is generated.
fn announce(out: &mut Output, mut address: SocketAddr, token: Option<&str>) -> Outcome {
    let url = format!("http://{address}");
    let Some(token) = token else { return out.result(&url, &json!({ "url": url })) };
    // Browsers refuse to connect to a wildcard address.
    match address {
        _ if !address.ip().is_unspecified() => {}
        SocketAddr::V4(_) => address.set_ip(Ipv4Addr::LOCALHOST.into()),
        SocketAddr::V6(_) => address.set_ip(Ipv6Addr::LOCALHOST.into()),
    }
    let login_url = format!("http://{address}/?token={token}");
    out.result(&login_url, &json!({ "url": url, "login_url": login_url, "token": token }))
}

fn other(error: std::io::Error) -> Failure {
    Failure::Other(error.to_string())
}

fn router(connection: Connection, guard: Guard) -> Router {
    api::routes()
        .merge(views::routes())
        .route_layer(from_fn_with_state(connection.clone(), require_site))
        .route("/api/health", get(api::diagnosis))
        .route("/metrics", get(metrics::scrape))
        .merge(assets::routes())
        .with_state(connection)
        .layer(from_fn_with_state(Arc::new(guard), guard::admit))
}
