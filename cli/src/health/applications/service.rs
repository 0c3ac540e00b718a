//! A registered service as the operator sees it: its endpoints, and what is missing.

use std::time::Duration;

use cluster_gossip::{EndpointState, ServiceEndpoint};

use super::replica_set::{End, Lost};
use crate::health::endpoints::{is_healthy, is_unhealthy};
use crate::health::finding::first_of;
use crate::output::time;

#[derive(Clone, Default)]
pub struct ServiceState {
    pub endpoints: Vec<ServiceEndpoint>,
    /// The replicas that have not been replaced.
    pub lost: Vec<Lost>,
    /// The last replica was not stopped cleanly.
    pub has_failed: bool,
    /// The names of the members that ask for the service in vain.
    pub clients: Vec<String>,
}

impl ServiceState {
    pub fn healthy(&self) -> usize {
        self.endpoints.iter().filter(|each| is_healthy(each)).count()
    }

    /// The replicas that the service should have. A clean stop lowers this number.
    pub fn expected(&self) -> usize {
        let staying = self.endpoints.iter().filter(|each| each.state != EndpointState::Stopping);
        staying.count() + self.lost.len()
    }

    /// Whether clients have nothing to call, although the service is needed.
    pub fn is_down(&self) -> bool {
        self.status() == "down"
    }

    /// One word for the service. A rollout does not degrade it.
    pub fn status(&self) -> &'static str {
        match (self.healthy() > 0, self.endpoints.iter().any(is_unhealthy)) {
            (true, false) if self.lost.is_empty() => "healthy",
            (true, _) => "degraded",
            (false, true) => "unhealthy",
            (false, false) if self.has_failed || !self.clients.is_empty() => "down",
            (false, false) if self.endpoints.is_empty() => "stopped",
            (false, false) => "unavailable",
        }
    }

    /// The main reason why the service is not healthy.
    pub fn problem(&self) -> Option<String> {
        let reason = |endpoint: &ServiceEndpoint| endpoint.reason.clone();
        let unhealthy = self.endpoints.iter().find(|each| is_unhealthy(each)).map(reason);
        let lost = || self.lost.iter().min_by(|a, b| a.age.total_cmp(&b.age)).map(Lost::to_string);
        let withdrawn = || self.endpoints.first().filter(|_| self.healthy() == 0).map(reason);
        unhealthy.or_else(lost).or_else(withdrawn).or_else(|| self.demand())
    }

    pub(super) fn demand(&self) -> Option<String> {
        let is_unmet = !self.clients.is_empty() && self.is_down();
        is_unmet.then(|| format!("clients on {} ask for it", first_of(&self.clients)))
    }
}

impl Lost {
    /// The counterpart of an endpoint's state.
    pub fn state(&self) -> &'static str {
        if self.end == End::Crashed { "dead" } else { "failed" }
    }

    pub fn reason(&self) -> String {
        match &self.end {
            End::Error(error) => format!("exited with an error: {error}"),
            End::Unhealthy(reason) => format!("ended while unhealthy: {reason}"),
            End::Crashed | End::Stopped => "crashed or became unreachable".to_owned(),
        }
    }
}

impl std::fmt::Display for Lost {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let age = time(Duration::from_secs_f64(self.age));
        write!(f, "{age} ago, {} {}", self.name, self.reason())
    }
}
