//! Registered services as JSON.

use cluster_gossip::ServiceEndpoint;
use serde_json::{Value, json};

use crate::health::applications::{Lost, ServiceState};
use crate::health::endpoints::fails_open;
use crate::output::directory::Directory;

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

/// A lost replica, with the fields of an endpoint.
pub fn lost_json(lost: &Lost) -> Value {
    json!({
        "member": lost.member,
        "name": lost.name,
        "endpoint": lost.endpoint,
        "state": lost.state(),
        "reason": lost.reason(),
        "since": lost.age,
    })
}

pub fn json(directory: &Directory, name: &str, service: &ServiceState) -> Value {
    let endpoints = service.endpoints.iter().map(|each| endpoint_json(directory, each));
    json!({
        "name": name,
        "status": service.status(),
        "healthy": service.healthy(),
        "expected": service.expected(),
        "fails_open": fails_open(&service.endpoints),
        "endpoints": endpoints.collect::<Value>(),
        "lost": service.lost.iter().map(lost_json).collect::<Value>(),
    })
}
