//! Compares the settings of an open node with a whole configuration.

use zeroize::Zeroizing;

use super::settings::Settings;
use super::table::ROWS;
use super::{Config, apply_live, write};
use crate::error::{Error, Result, Status};
use crate::model::SealMode;

/// What [`Node::reload`](crate::Node::reload) has found. It has names of settings and no values,
/// because a value may be secret.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Reloaded {
    /// Live settings that have a new value now.
    pub changed: Vec<&'static str>,
    /// Settings that differ, but keep their value until a new node is opened.
    pub not_live: Vec<&'static str>,
}

/// Gives all live settings the values of `config`. A failure changes nothing.
pub(crate) fn reload(settings: &mut Settings, config: &Config) -> Result<Reloaded> {
    let given = config.settings()?;
    // These settings are not live, so the defaults that they choose stay too.
    let kept = config.clone().profile(settings.profile).backplane(settings.backplane);
    let mut wanted = *kept.settings;
    (wanted.profile, wanted.backplane) = (given.profile, given.backplane);
    // The keys follow the file that the node has opened, or stay until it opens one.
    if !settings.keys_file.is_empty() || !wanted.keys_file.is_empty() {
        wanted.keys = settings.keys.clone();
    }
    let (mut changed, mut found) = (settings.clone(), Reloaded::default());
    for row in ROWS {
        let [old, new] = [&*settings, &wanted].map(|each| Zeroizing::new(each.read(row)));
        if old != new && row.live {
            write(&mut changed, row, &new)?;
            found.changed.push(row.name());
        } else if old != new {
            found.not_live.push(row.name());
        }
    }
    let lacks_keys = settings.keys_file.is_empty() && changed.all_keys()?.is_empty();
    if lacks_keys && !wanted.keys_file.is_empty() && wanted.seal != SealMode::Off {
        let mode = wanted.seal.word();
        let text = format!(
            "seal={mode} needs the keys in keys_file, and changing keys_file requires a restart"
        );
        return Err(Error::new(Status::BadSetting, text));
    }
    // Checks the direction of `seal`, and all new values against each other.
    changed.seal = settings.seal;
    apply_live(&mut changed, "seal", wanted.seal.word())?;
    changed.is_seal_explicit = given.is_seal_explicit;
    changed.is_leave_timeout_explicit = given.is_leave_timeout_explicit;
    changed.follows_seal = wanted.follows_seal && !changed.keys.is_empty();
    *settings = changed;
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::value_of;
    use crate::seal::key::KeyRing;

    const KEY: &str = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";
    const OTHER_KEY: &str = "AQECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";

    fn opened(text: &str) -> Settings {
        Config::from_text(text).unwrap().settings().unwrap()
    }

    /// The changed settings, and those that are not live.
    fn reloaded(settings: &mut Settings, text: &str) -> Result<[String; 2]> {
        let found = reload(settings, &Config::from_text(text)?)?;
        Ok([found.changed, found.not_live].map(|names| names.join(" ")))
    }

    #[test]
    fn removed_setting_returns_to_its_default_and_fixed_ones_are_named() {
        let mut settings = opened("id=a\ntags=role=web\ngossip_fanout=5");
        let text = "id=b\ntags=role=db";
        assert_eq!(reloaded(&mut settings, text).unwrap(), ["tags gossip_fanout", "id"]);
        assert_eq!((settings.id.as_str(), settings.gossip_fanout), ("a", 3));
        assert_eq!(reloaded(&mut settings, text).unwrap(), ["", "id"]);
    }

    #[test]
    fn settings_that_bound_each_other_change_together() {
        let mut settings = opened("");
        for text in ["suspicion_min=1m\nsuspicion_silent=2m", ""] {
            let found = reloaded(&mut settings, text).unwrap();
            assert_eq!(found, ["suspicion_min suspicion_silent", ""]);
        }
    }

    #[test]
    fn failure_changes_nothing() {
        let mut settings = opened(&format!("keys={KEY}\nseal=require"));
        for text in ["tags=a=1\nprobe_timeout=2s", &format!("tags=a=1\nkeys={KEY}")] {
            reloaded(&mut settings, text).unwrap_err();
            assert_eq!(value_of(&settings, "tags").unwrap(), "");
        }
    }

    #[test]
    fn sealing_with_a_new_keys_file_needs_a_restart() {
        let error = reloaded(&mut opened(""), "keys_file=/keys\nseal=accept").unwrap_err();
        assert!(error.message().contains("keys_file requires a restart"), "{error}");
    }

    #[test]
    fn other_profile_changes_no_default() {
        assert_eq!(reloaded(&mut opened("profile=local"), "profile=wan").unwrap(), ["", "profile"]);
    }

    #[test]
    fn keys_are_compared_unless_a_file_has_them() {
        let mut settings = opened(&format!("keys={KEY}\nseal=require"));
        let both = format!("keys={KEY},{OTHER_KEY}\nseal=require");
        assert_eq!(reloaded(&mut settings, &both).unwrap(), ["keys", ""]);
        let file = "keys_file=/keys\nseal=require";
        assert_eq!(reloaded(&mut settings, file).unwrap(), ["", "keys_file"]);

        let mut settings = opened(file);
        settings.keys = KeyRing::parse(KEY).unwrap();
        assert_eq!(reloaded(&mut settings, file).unwrap(), ["", ""]);
        assert_eq!(reloaded(&mut settings, &both).unwrap(), ["", "keys_file"]);
        assert!(settings.keys == KeyRing::parse(KEY).unwrap());
    }
}
