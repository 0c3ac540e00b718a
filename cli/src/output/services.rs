//! Registered services as JSON.

use cluster_gossip::ServiceEndpoint;
use serde_json::{Value, json};

use crate::health::endpoints::{fails_open, is_healthy, is_unhealthy};
use crate::output::directory::Directory;

/// One word for the endpoints of a service. A rollout does not degrade it.
pub fn status(endpoints: &[ServiceEndpoint]) -> &'static str {
    match (endpoints.iter().any(is_healthy), endpoints.iter().any(is_unhealthy)) {
        (true, false) => "healthy",
        (true, true) => "degraded",
        (false, true) => "unhealthy",
        (false, false) => "unavailable",
    }
}

pub fn endpoint_json(directory: &Directory, endpoint: &ServiceEndpoint) -> Value {
    json!({
        "member": endpoint.member,
        "name": directory.name(&endpoint.member),
        "endpoint": endpoint.endpoint,
        "state": endpoint.state.word(),
        "reason": (!endpoint.reason.is_empty()).then_some(&endpoint.reason),
        "since": endpoint.age.as_secs_f64(),
    })
}

pub fn json(directory: &Directory, name: &str, endpoints: &[ServiceEndpoint]) -> Value {
    let rows: Vec<_> = endpoints.iter().map(|each| endpoint_json(directory, each)).collect();
    json!({
        "name": name,
        "status": status(endpoints),
        "fails_open": fails_open(endpoints),
        "endpoints": rows,
    })
}
