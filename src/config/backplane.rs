//! The defaults and requirements of `backplane=on`, which the framework adapters set.

use super::settings::Settings;
use super::table::Setting;
use crate::error::{Error, Result, Status};

/// Each setting, its default without seeds, and its default with seeds.
const DEFAULTS: [(&str, &str, &str); 2] = [
    // A backplane has no state that an early bootstrap could miss.
    ("bootstrap_timeout", "500ms", "2s"),
    // How long an exiting publisher waits for a stalled worker.
    ("leave_timeout", "5s", "5s"),
];

/// The default that `backplane` gives a setting, if it changes that default.
pub(super) fn default_of(row: &Setting, has_seeds: bool) -> Option<&'static str> {
    let (_, one_host, several_hosts) = DEFAULTS.iter().find(|(name, ..)| *name == row.name())?;
    Some(if has_seeds { several_hosts } else { one_host })
}

/// All backplanes share one port range, so only the cluster name keeps them apart.
pub(super) fn check(settings: &Settings) -> Result<()> {
    if settings.backplane && settings.cluster == Settings::default().cluster {
        let text = "a backplane needs a cluster name other than \"default\", which keeps \
                    applications on one host apart: set cluster, or CLUSTER_GOSSIP_CLUSTER";
        return Err(Error::new(Status::BadSetting, text));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::DEFAULTS;
    use crate::config::Config;

    #[test]
    fn defaults_follow_the_seeds_and_yield_to_explicit_values() {
        for (text, expected) in [
            ("backplane=on", ["500ms", "5s"]),
            ("backplane=on\nseeds=web1\nprofile=wan", ["2s", "5s"]),
            ("seeds=web1\nleave_timeout=1s\nbackplane=on", ["2s", "1s"]),
            ("profile=wan\nbackplane=on\nbackplane=off", ["10s", "3s"]),
        ] {
            let config = Config::from_text(text).unwrap();
            assert_eq!(DEFAULTS.map(|(name, ..)| config.get(name).unwrap()), expected, "{text}");
        }
    }

    #[test]
    fn cluster_name_is_required() {
        let config = Config::new().backplane(true);
        assert!(config.settings().unwrap_err().message().contains("needs a cluster name"));
        config.cluster("chat").settings().unwrap();
    }
}
