//! The `registry` setting, and its role as a seed.

use super::address::{Host, HostPort};
use super::seed::SeedSource;
use super::settings::Settings;

impl Settings {
    /// Whether a registry lists the running members.
    pub fn has_registry(&self) -> bool {
        !self.registry.is_empty()
    }

    pub(crate) fn is_registry_a_file(&self) -> bool {
        matches!(SeedSource::parse(&self.registry), Ok(SeedSource::File(_)))
    }

    /// The seeds, followed by the registry unless it is one of them.
    pub fn seed_names(&self) -> impl Iterator<Item = &String> {
        let is_extra = self.has_registry() && !self.seeds.contains(&self.registry);
        self.seeds.iter().chain(is_extra.then_some(&self.registry))
    }

    /// Whether `seeds` or `registry` is set.
    pub fn has_seeds(&self) -> bool {
        self.seed_names().next().is_some()
    }

    /// The text by which members compare their registries. A DNS name lists whole hosts, so its
    /// port makes no difference.
    pub(crate) fn registry_name(&self) -> String {
        match SeedSource::parse(&self.registry) {
            Ok(SeedSource::Host(HostPort { host: Host::Name(name), .. })) => {
                name.trim_end_matches('.').to_ascii_lowercase()
            }
            _ => self.registry.clone(),
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::config::Config;

    #[test]
    fn registry_is_a_seed_once() {
        for text in ["seeds=a\nregistry=b", "seeds=a,b\nregistry=b"] {
            let settings = Config::from_text(text).unwrap().settings().unwrap();
            assert_eq!(settings.seed_names().collect::<Vec<_>>(), ["a", "b"]);
        }
        Config::new().registry("b").observer(true).settings().unwrap();
        assert_eq!(Config::new().registry("b").get("bind").unwrap(), ":4711-4774");
    }

    #[test]
    fn spellings_of_a_dns_name_are_one_registry() {
        for text in ["shop", "dns+Shop.:4711", "shop:4711-4720"] {
            assert_eq!(Config::new().registry(text).settings().unwrap().registry_name(), "shop");
        }
    }

    #[test]
    fn source_that_cannot_list_members_is_refused() {
        for text in ["10.0.0.1:4711", "lan+4710", "a,b"] {
            let error = Config::new().set("registry", text).unwrap_err();
            assert!(error.message().contains("write one DNS name"), "{error}");
        }
    }

    #[test]
    fn names_of_newer_settings_stay_valid_as_tags() {
        for name in Config::names().skip_while(|name| *name != "registry") {
            for text in [
                format!("tags=a=1 {name}=x"),
                format!("tags=a=1,\n  {name}=x"),
                format!("tags=\n  a=1\n  {name}=x"),
                format!("[tags]\na=1\n{name}=x"),
                format!("{name}:\n  tags:\n    a: 1\n    {name}: x"),
            ] {
                let config = Config::from_text(&text).unwrap();
                assert_eq!(config.get("tags").unwrap(), format!("a=1,{name}=x"), "{text}");
                assert!(!config.is_given(name), "{text}");
            }
        }
    }
}
