//! Finds the registered endpoints that clients cannot use.

use std::collections::BTreeMap;
use std::time::Duration;

use cluster_gossip::{EndpointState, ServiceEndpoint};

use super::finding::{Finding, Severity, first_of};
use crate::output::directory::Directory;

/// An endpoint that takes longer to start is not part of a normal rollout.
const START_TIME: Duration = Duration::from_secs(30);

pub fn is_unhealthy(endpoint: &ServiceEndpoint) -> bool {
    matches!(endpoint.state, EndpointState::Failing | EndpointState::Unresponsive)
}

pub fn is_healthy(endpoint: &ServiceEndpoint) -> bool {
    endpoint.state == EndpointState::Healthy
}

fn are_all_unhealthy(endpoints: &[ServiceEndpoint]) -> bool {
    endpoints.iter().any(is_unhealthy) && !endpoints.iter().any(is_healthy)
}

/// Whether clients use unhealthy endpoints, because there is no other. They never use an endpoint
/// whose check has not passed once.
pub fn fails_open(endpoints: &[ServiceEndpoint]) -> bool {
    are_all_unhealthy(endpoints) && endpoints.iter().any(|it| is_unhealthy(it) && it.was_healthy)
}

pub(super) fn examine(
    directory: &Directory,
    services: &BTreeMap<String, Vec<ServiceEndpoint>>,
) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (name, endpoints) in services {
        let is_down = are_all_unhealthy(endpoints);
        let of_one = |endpoint: &ServiceEndpoint| match is_down && is_unhealthy(endpoint) {
            true => None,
            false => of_endpoint(directory, name, endpoint),
        };
        let down = is_down.then(|| of_service(directory, name, endpoints));
        let found = down.into_iter().chain(endpoints.iter().filter_map(of_one));
        findings.extend(found.map(|finding| Finding { service: Some(name.clone()), ..finding }));
    }
    findings
}

fn of_endpoint(directory: &Directory, service: &str, of: &ServiceEndpoint) -> Option<Finding> {
    let (severity, kind, title, remedy) = match of.state {
        EndpointState::Failing => (
            Severity::Problem,
            "endpoint_failing",
            "Health check fails",
            "Fix the cause that the error names. The endpoint returns when its check passes.",
        ),
        EndpointState::Unresponsive => (
            Severity::Problem,
            "endpoint_unresponsive",
            "Application hangs",
            "Its process is running, but its event loop or health check is blocked. Take a stack \
             dump, and restart it.",
        ),
        EndpointState::Starting if of.age > START_TIME => (
            Severity::Warning,
            "endpoint_starting",
            "Endpoint does not start",
            "Check that the application listens at this address. Behind NAT, turn the probe off.",
        ),
        _ => return None,
    };
    let text = format!(
        "{}: the endpoint {} of \"{service}\" is {}, because {}",
        directory.label(&of.member),
        of.endpoint,
        of.state.word(),
        of.reason
    );
    Some(Finding::new(kind, title, &of.member, text, remedy).with_severity(severity))
}

/// One finding for all unhealthy endpoints of a service, because they probably share a cause.
fn of_service(directory: &Directory, name: &str, endpoints: &[ServiceEndpoint]) -> Finding {
    let mut by_reason = BTreeMap::<&str, Vec<&str>>::new();
    for endpoint in endpoints.iter().filter(|endpoint| is_unhealthy(endpoint)) {
        let members = by_reason.entry(&endpoint.reason).or_default();
        members.push(directory.display_name(&endpoint.member));
    }
    let reasons = by_reason.iter().map(|(why, members)| format!("{} ({why})", first_of(members)));
    let effect = match fails_open(endpoints) {
        true => "so clients fail open and call the unhealthy ones",
        false => "and none has ever been healthy, so clients have nothing to call",
    };
    let text = format!(
        "\"{name}\" has no healthy endpoint, {effect}: {}",
        first_of(&reasons.collect::<Vec<_>>())
    );
    let remedy = match endpoints.iter().any(|each| each.state == EndpointState::Failing) {
        true => {
            "Look for a shared dependency that is down, such as a database. The endpoints return \
             when their checks pass."
        }
        false => {
            "Look for a shared dependency that blocks the application, such as a database. \
             Otherwise take a stack dump, and restart the application."
        }
    };
    Finding::new("service_down", "Service has no healthy endpoint", name, text, remedy)
}
