//! The first connection to the cluster. With `--retry`, the page is served before it succeeds.

use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use axum::extract::{FromRef, Request, State};
use axum::http::StatusCode;
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};

use super::response::Refusal;
use super::site::Site;
use crate::failure::{Failure, Outcome};
use crate::health::{Finding, unreachable_cluster};
use crate::options::Access;
use crate::output::note;
use crate::session::guest;

/// Avoids a busy loop when attempts fail immediately.
const RETRY_DELAY: Duration = Duration::from_secs(1);

#[derive(Clone, Default)]
pub struct Connection {
    site: Arc<OnceLock<Arc<Site>>>,
    /// Why there is no site yet.
    cause: Arc<Mutex<String>>,
}

impl Connection {
    /// Connects, or fails after the timeout.
    pub fn open(access: &Access) -> Outcome<Connection> {
        let site = Site::open(access).map_err(|failure| match failure {
            Failure::NoAccess(why) => {
                Failure::NoAccess(format!("{why}\nAdd --retry to start the dashboard anyway."))
            }
            other => other,
        })?;
        Ok(Connection { site: Arc::new(site.into()), ..Connection::default() })
    }

    /// Keeps trying in the background. Fails only if the settings are invalid.
    pub fn retry(access: &Access) -> Outcome<Connection> {
        let seeds = guest::read(access)?.config.get("seeds")?;
        let connection = Connection::default();
        connection.set_cause(&format!("connecting to {seeds}"));
        let (pending, access) = (connection.clone(), access.clone());
        // Each attempt opens a new node, because the cluster name may come from the seeds.
        std::thread::spawn(move || {
            while let Err(failure) = Site::open(&access).map(|site| pending.site.set(site)) {
                let cause = failure.text().unwrap_or_default();
                pending.set_cause(cause);
                note(&format!("warning: {cause}; retrying"));
                std::thread::sleep(RETRY_DELAY);
            }
        });
        Ok(connection)
    }

    /// `None` until the first connection.
    pub fn site(&self) -> Option<&Arc<Site>> {
        self.site.get()
    }

    /// The cluster's name, which is empty until the first connection, and its findings.
    pub fn health(&self) -> cluster_gossip::Result<(String, Vec<Finding>)> {
        if let Some(site) = self.site.get() {
            return Ok((site.node.setting("cluster")?, site.snapshot().findings.clone()));
        }
        let cause = self.cause.lock().unwrap_or_else(PoisonError::into_inner).clone();
        Ok((String::new(), vec![unreachable_cluster(cause)]))
    }

    fn set_cause(&self, cause: &str) {
        *self.cause.lock().unwrap_or_else(PoisonError::into_inner) = cause.to_owned();
    }
}

/// Middleware for the routes that read the [`Site`].
pub async fn require_site(
    State(state): State<Connection>,
    request: Request,
    next: Next,
) -> Response {
    if state.site.get().is_none() {
        let text = "not connected to the cluster yet".into();
        return Refusal(StatusCode::SERVICE_UNAVAILABLE, text).into_response();
    }
    next.run(request).await
}

impl FromRef<Connection> for Arc<Site> {
    fn from_ref(connection: &Connection) -> Arc<Site> {
        connection.site.get().expect("`require_site` has admitted the request").clone()
    }
}
