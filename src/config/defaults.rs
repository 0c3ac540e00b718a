//! The defaults that depend on other settings.

use super::address::{Host, HostPort};
use super::ports::Ports;
use super::seed::SeedSource;
use super::settings::Settings;
use super::table::{ROWS, Setting};
use super::{Config, backplane};
use crate::error::{Error, Result, Status};

/// The settings on which the defaults of other settings depend.
const SELECTORS: [&str; 11] = [
    "profile",
    "backplane",
    "observer",
    "seeds",
    "registry",
    "advertise",
    "secret",
    "secret_file",
    "keys",
    "keys_file",
    "seal",
];

/// The loopback address that reaches `peer`, if it is on this machine.
pub(crate) fn loopback_for(peer: &str) -> Option<&'static str> {
    let Ok(SeedSource::Host(HostPort { host, .. })) = SeedSource::parse(peer) else { return None };
    match host {
        Host::Ip(ip) if ip.to_canonical().is_loopback() => {
            Some(if ip.to_canonical().is_ipv6() { "[::1]" } else { "127.0.0.1" })
        }
        Host::Name(name) if name.eq_ignore_ascii_case("localhost") => Some("127.0.0.1"),
        _ => None,
    }
}

impl Settings {
    /// The default of a setting, given the values of the [`SELECTORS`].
    pub(crate) fn default_of(&self, row: &Setting) -> String {
        match row.name() {
            "bind" if self.observer => format!("{}:0", self.default_host()),
            "bind" => format!("{}:{}", self.default_host(), Ports::DEFAULT),
            "seal" if self.has_secret() => "require".to_owned(),
            _ => backplane::default_of(row, self.has_seeds())
                .filter(|_| self.backplane)
                .unwrap_or_else(|| row.default_with(self.profile))
                .to_owned(),
        }
    }

    /// The host in the default of `bind`: loopback, unless the settings suggest other hosts. Empty
    /// for all addresses.
    ///
    /// A seed on loopback may be a sidecar that belongs to a networked cluster. Such a cluster has
    /// chosen its encryption, so that choice tells it from a cluster on a laptop.
    fn default_host(&self) -> &'static str {
        let advertised = Some(&self.advertise).filter(|address| !address.is_empty());
        let hosts: Option<Vec<_>> =
            self.seed_names().chain(advertised).map(|peer| loopback_for(peer)).collect();
        let has_keys = self.has_secret() || !self.keys.is_empty() || !self.keys_file.is_empty();
        match hosts.as_deref() {
            Some([]) => "127.0.0.1",
            Some([first, ..]) if !has_keys && !self.is_seal_explicit => first,
            _ => "",
        }
    }
}

impl Config {
    /// Updates the defaults that depend on the setting `name`, which has just been set.
    pub(super) fn update_defaults(&mut self, name: &str) {
        if !SELECTORS.contains(&name) {
            return;
        }
        self.settings.is_seal_explicit = self.is_given("seal");
        let varies = |row: &&Setting| {
            !row.profiles.is_empty()
                || backplane::default_of(row, false).is_some()
                || matches!(row.name(), "bind" | "seal")
        };
        for row in ROWS.iter().filter(varies) {
            if !self.given.contains(row.name()) {
                let default = self.settings.default_of(row);
                self.settings.write(row, &default).expect("all defaults are valid");
            }
        }
    }

    /// Members in the default port range find each other without seeds, so only the cluster name
    /// keeps unrelated programs apart. `bind` and `defaults` choose the ports explicitly.
    pub(crate) fn check_named(&self) -> Result<()> {
        let has_chosen = ["cluster", "bind", "defaults"].iter().any(|name| self.is_given(name));
        if has_chosen || self.settings.observer {
            return Ok(());
        }
        let text = "this node needs a cluster name, which keeps it apart from other programs on \
                    this host: set cluster to the name of your application. To join members that \
                    have no name, set cluster=default";
        Err(Error::new(Status::BadSetting, text))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECRET: &str = "3k9Zq0v7Hh2Lr5Tn8Wc1Yb4Md6Pf0Sg3Ju7Xe9Ai2";

    #[test]
    fn bind_stays_on_loopback_unless_the_settings_suggest_other_hosts() {
        for (text, expected) in [
            ("", "127.0.0.1:4711-4774"),
            (&format!("secret={SECRET}"), "127.0.0.1:4711-4774"),
            ("seeds=127.0.0.1:4711,localhost", "127.0.0.1:4711-4774"),
            ("seeds=[::1]:4711", "[::1]:4711-4774"),
            ("seeds=127.0.0.1\nobserver=on", "127.0.0.1:0"),
            ("seeds=127.0.0.1,web1", ":4711-4774"),
            ("seeds=127.0.0.1\nseal=off", ":4711-4774"),
            ("seeds=127.0.0.1\nkeys_file=/keys", ":4711-4774"),
            (&format!("secret={SECRET}\nseeds=127.0.0.1"), ":4711-4774"),
            ("seeds=file+/seeds", ":4711-4774"),
            ("registry=web", ":4711-4774"),
            ("advertise=10.0.0.7", ":4711-4774"),
            ("seeds=web1\nobserver=on", ":0"),
            ("bind=:1\nseeds=web1", ":1"),
        ] {
            assert_eq!(Config::from_text(text).unwrap().get("bind").unwrap(), expected, "{text}");
        }
    }

    #[test]
    fn default_port_range_needs_a_cluster_name() {
        let check = |text| Config::from_text(text).unwrap().check_named();
        assert!(check("seeds=127.0.0.1").unwrap_err().message().contains("needs a cluster name"));
        for text in ["cluster=shop", "cluster=default", "bind=:0", "defaults=2", "observer=on"] {
            check(text).unwrap();
        }
    }

    #[test]
    fn defaults_setting_changes_no_value_and_refuses_other_values() {
        let [with, without] = ["defaults=2", ""].map(|text| Config::from_text(text).unwrap());
        assert!(Config::names().all(|name| with.get(name) == without.get(name)));
        let error = Config::from_text("cluster=shop\ndefaults=1").unwrap_err();
        assert!(error.message().starts_with("line 2: defaults"), "{error}");
        assert!(error.message().contains("remove this setting"), "{error}");
        assert_eq!(Config::new().defaults(3).settings().unwrap_err().status(), Status::BadSetting);
    }
}
