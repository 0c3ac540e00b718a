//! Refuses a replica that has no way to find the other replicas. Each would form its own cluster,
//! and would run every leader job and every slot of a schedule.

use super::Config;
use super::address::{Host, HostPort};
use super::ports::Ports;
use crate::error::{Error, Result, Status};

/// The variables that orchestrators set in each container. The replicas that they start never share
/// a loopback interface.
const ORCHESTRATORS: [(&str, &str); 3] = [
    ("KUBERNETES_SERVICE_HOST", "this process runs in a Kubernetes pod without seeds"),
    ("ECS_CONTAINER_METADATA_URI", "this process runs in an ECS task without seeds"),
    ("ECS_CONTAINER_METADATA_URI_V4", "this process runs in an ECS task without seeds"),
];

fn is_on_loopback(bind: &str) -> bool {
    HostPort::parse(bind).is_ok_and(|address| match address.host {
        Host::Ip(ip) => ip.to_canonical().is_loopback(),
        Host::Name(name) | Host::Interface(name) => {
            ["localhost", "lo", "lo0"].contains(&&*name.to_ascii_lowercase())
        }
        _ => false,
    })
}

impl Config {
    /// Checks that a node that is probably one of several replicas has seeds or a registry.
    /// `has_variable` tells whether the process has an environment variable.
    pub(crate) fn check_discovery(&self, has_variable: impl Fn(&str) -> bool) -> Result<()> {
        let settings = &self.settings;
        if settings.has_seeds() || settings.is_bind_explicit && is_on_loopback(&settings.bind) {
            return Ok(());
        }
        let orchestrator = ORCHESTRATORS.iter().find(|(name, _)| has_variable(name));
        let why = match orchestrator {
            _ if self.has_empty_seeds_variable => "CLUSTER_GOSSIP_SEEDS is set but empty",
            Some((_, why)) => why,
            None => return Ok(()),
        };
        let text = format!(
            "{why}, so each replica would form its own cluster and run every job: set seeds \
             (CLUSTER_GOSSIP_SEEDS) or registry. For a single replica or a CI job, set \
             CLUSTER_GOSSIP_BIND=127.0.0.1:{}",
            Ports::DEFAULT
        );
        Err(Error::new(Status::BadSetting, text))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(variables: &[(&str, &str)]) -> Result<()> {
        let mut config = Config::new();
        config.read_variables(variables.iter().copied()).unwrap();
        // As `join` does with the settings that it is given.
        let mut merged = Config::new();
        merged.merge(&config).unwrap();
        merged.check_discovery(|name| variables.iter().any(|(other, _)| *other == name))
    }

    #[test]
    fn replica_needs_seeds_a_registry_or_an_explicit_loopback_address() {
        check(&[]).unwrap();
        for (sign, expected) in [
            (("CLUSTER_GOSSIP_SEEDS", ""), "set but empty"),
            (("CLUSTER_GOSSIP_SEEDS", " "), "set but empty"),
            (("KUBERNETES_SERVICE_HOST", "10.96.0.1"), "Kubernetes"),
            (("ECS_CONTAINER_METADATA_URI_V4", "set"), "ECS"),
        ] {
            let error = check(&[sign]).unwrap_err();
            assert!(error.message().contains(expected), "{error}");
            assert!(error.message().ends_with("CLUSTER_GOSSIP_BIND=127.0.0.1:4711-4774"));
            check(&[sign, ("CLUSTER_GOSSIP_BIND", ":4711")]).unwrap_err();
            check(&[sign, ("CLUSTER_GOSSIP_REGISTRY", "shop")]).unwrap();
            for bind in ["127.0.0.1:4711-4774", "127.0.0.1:0", "[::1]:0", "localhost:1"] {
                check(&[sign, ("CLUSTER_GOSSIP_BIND", bind)]).unwrap();
            }
        }
        check(&[("KUBERNETES_SERVICE_HOST", "10.96.0.1"), ("CLUSTER_GOSSIP_SEEDS", "shop")])
            .unwrap();
    }

    #[test]
    fn empty_list_in_code_is_a_first_member() {
        Config::from_text("seeds=\nbind=:4711").unwrap().check_discovery(|_| false).unwrap();
    }
}
