//! The seeds of the form `lan+PORT`, which stand for no address.

use super::address::HostPort;
use super::seed::SeedSource;
use super::settings::Settings;
use crate::error::{Error, Result, Status};
use crate::model::SealMode;

impl Settings {
    /// The ports of the seeds `lan+PORT`.
    pub fn lan_ports(&self) -> Vec<u16> {
        self.seeds.iter().filter_map(|seed| lan_port(seed)).collect()
    }

    /// The range of ports in `bind`; `None` if it names one port or none.
    pub fn port_range(&self) -> Option<std::ops::RangeInclusive<u16>> {
        self.bound_ports().filter(|ports| ports.start() < ports.end())
    }

    /// Whether the node takes packets of any program that has set neither a name nor keys. Then
    /// only its seeds show which cluster is meant.
    pub(crate) fn is_anonymous(&self) -> bool {
        let default = Settings::default().cluster;
        self.seal != SealMode::Require && self.cluster_names().any(|name| name == default)
    }

    fn bound_ports(&self) -> Option<std::ops::RangeInclusive<u16>> {
        HostPort::parse(&self.bind).ok()?.ports.map(|ports| ports.all())
    }
}

/// The port of a seed `lan+PORT`; `None` for the other forms.
pub(crate) fn lan_port(seed: &str) -> Option<u16> {
    match SeedSource::parse(seed) {
        Ok(SeedSource::Lan(port)) => Some(port),
        _ => None,
    }
}

/// Checks the other settings against the seeds `lan+PORT`.
pub(super) fn check(settings: &Settings) -> Result<()> {
    for port in settings.lan_ports() {
        let why = if settings.cluster == Settings::default().cluster {
            "requires the cluster setting: with the default name, this node would join every other \
             application on the network that also uses the default"
        } else if settings.bound_ports().is_some_and(|ports| ports.contains(&port)) {
            "uses the same port as bind. All nodes on a host share the beacon port, so choose a \
             different one"
        } else {
            continue;
        };
        return Err(Error::new(Status::BadSetting, format!("seeds: lan+{port} {why}")));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use crate::config::Config;

    #[test]
    fn lan_needs_a_name_and_a_port_of_its_own() {
        let checked = |text| Config::from_text(text).and_then(|config| config.settings());
        let error = |text| checked(text).unwrap_err().message().to_owned();
        assert!(error("seeds=db1,lan+4710").contains("cluster setting"));
        assert!(error("cluster=a\nseeds=lan+4710\nbind=:4700-4720").contains("same port as bind"));
        let settings = checked("seeds=db1,lan+4710\nbind=:4711-4720\ncluster=a").unwrap();
        assert_eq!((settings.lan_ports(), settings.port_range()), (vec![4710], Some(4711..=4720)));
    }
}
