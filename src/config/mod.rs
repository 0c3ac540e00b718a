//! Settings: the table of all of them, their values as text, and the typed form that other layers
//! use.
//!
//! [`Config::set`] checks a value; [`Config::settings`] also checks values against each other. All
//! higher layers read settings; this one does not know what they do with them. May use `model` and
//! the layers below it. Nothing here locks or waits.

pub mod address;
mod backplane;
mod declare;
pub(crate) mod defaults;
mod discovery;
pub(crate) mod document;
mod dump;
mod form;
mod guessable;
mod list;
pub(crate) mod nearby;
mod parse;
pub mod ports;
mod profile;
mod registry;
pub(crate) mod reload;
mod roster;
mod row;
mod secret;
pub mod seed;
pub mod settings;
mod similar;
pub mod table;
pub(crate) mod text;

use std::collections::BTreeSet;

use zeroize::Zeroizing;

use crate::error::{Error, Result, Status, shown};
pub use crate::model::TAGS_MAX;
use crate::model::{SealMode, ZONE_TAG};
use crate::seal::app_secret::SECRET_MIN;
use crate::seal::key::has_key;
pub use profile::Profile;
pub use roster::RosterRule;
use settings::Settings;
use table::{ROWS, Setting};

/// Maximum length of a value in bytes. The longest useful one, 64 seeds with full DNS names, needs
/// about a quarter of it.
pub const VALUE_LEN_MAX: usize = 64 << 10;

/// Shown in place of a secret value.
const HIDDEN: &str = "(secret)";

/// Maximum length in bytes of an unknown name in an error message: more than the name of any
/// setting, and less than the 43 characters of a key.
const NAME_SHOWN_MAX: usize = 40;

/// The configuration of a node: typed values, or names and texts as in a file. Settings that were
/// not set have their defaults.
///
/// ```
/// use std::time::Duration;
///
/// use cluster_gossip::Config;
///
/// let typed = Config::new().cluster("shop").gossip_interval(Duration::from_millis(1500));
/// assert_eq!(typed.get("gossip_interval")?, "1500ms");
///
/// let mut text = Config::from_text("cluster = shop")?;
/// text.set("gossip_interval", "1.5s")?;
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
#[derive(Clone, Default)]
#[must_use]
pub struct Config {
    /// Boxed, because reading a text keeps several copies, and C threads may have small stacks.
    settings: Box<Settings>,
    /// Names of settings that were set, so that a profile leaves them alone.
    given: BTreeSet<&'static str>,
    /// Doubts about the texts that were read.
    warnings: Vec<String>,
    /// Names of settings that texts and variables do not set.
    skipped: &'static [&'static str],
    /// `CLUSTER_GOSSIP_SEEDS` was set, but listed no seed.
    has_empty_seeds_variable: bool,
}

impl Config {
    /// A configuration with all settings at their defaults.
    pub fn new() -> Config {
        Config::default()
    }

    /// Sets a setting. Unlike in a file, quotes, `#` and `$` are part of the value.
    ///
    /// # Errors
    /// `UnknownSetting`, with the most similar name; `BadSetting`, with the allowed values. A
    /// failure changes nothing.
    pub fn set(&mut self, name: &str, value: &str) -> Result<()> {
        let row = find(name)?;
        write(&mut self.settings, row, value)?;
        self.note_given(row.name());
        if row.name() == "secret" {
            self.warnings.extend(secret::near_miss(value));
        }
        Ok(())
    }

    /// Notes that a setting was set, and updates the defaults that depend on it.
    fn note_given(&mut self, name: &'static str) {
        self.given.insert(name);
        self.settings.is_bind_explicit |= name == "bind";
        self.update_defaults(name);
    }

    /// The value of a setting as text; "(secret)" for a secret that is set.
    ///
    /// # Errors
    /// `UnknownSetting`.
    pub fn get(&self, name: &str) -> Result<String> {
        value_of(&self.settings, name)
    }

    /// Whether a setting was set, even if to its default.
    #[doc(hidden)]
    pub fn is_given(&self, name: &str) -> bool {
        self.given.contains(name)
    }

    /// Applies the settings that were set in `other`, including secrets.
    #[doc(hidden)]
    pub fn merge(&mut self, other: &Config) -> Result<()> {
        for row in ROWS.iter().filter(|row| other.is_given(row.name())) {
            self.set(row.name(), &Zeroizing::new(other.settings.read(row)))?;
        }
        self.has_empty_seeds_variable |= other.has_empty_seeds_variable;
        Ok(())
    }

    /// Makes `seal` only the initial mode: the node requires encryption when its cluster does, and
    /// admits no plaintext client before it is synced. For the CLI, when it has keys.
    #[doc(hidden)]
    pub fn follow_seal(mut self) -> Config {
        self.settings.follows_seal = true;
        self
    }

    /// Makes the node use the state directory on any port, but not for shared values. For `lead`.
    #[doc(hidden)]
    pub fn save_only_elections(mut self) -> Config {
        self.settings.saves_only_elections = true;
        self
    }

    /// Lets a node without a secret join another user's cluster, if that cluster admits it. For the
    /// CLI.
    #[doc(hidden)]
    pub fn visitor(mut self) -> Config {
        self.settings.is_visitor = true;
        self
    }

    /// Treats the current `bind` as a default. For the CLI, which chooses its own default ports.
    #[doc(hidden)]
    pub fn imply_bind(mut self) -> Config {
        self.settings.is_bind_explicit = false;
        self
    }

    /// Names of all settings.
    pub fn names() -> impl Iterator<Item = &'static str> {
        ROWS.iter().map(Setting::name)
    }

    /// Description of a setting: its purpose, and the effect of zero, lower and higher values.
    ///
    /// # Errors
    /// `UnknownSetting`.
    pub fn describe(name: &str) -> Result<&'static str> {
        Ok(find(name)?.text.to_str().unwrap_or(""))
    }

    /// The settings, each checked, and checked against each other.
    ///
    /// # Errors
    /// `BadSetting`, naming the settings and their values.
    #[doc(hidden)]
    pub fn settings(&self) -> Result<Settings> {
        let mut checked = Settings::clone(&self.settings);
        // Typed values pass through the same text as all others, so that the same bounds hold.
        for row in ROWS {
            // It may be a secret.
            let value = Zeroizing::new(self.settings.read(row));
            write(&mut checked, row, &value)?;
        }
        if checked.tags != self.settings.tags {
            return Err(Error::new(
                Status::BadSetting,
                "tags: a value contains a comma, or begins or ends with a space",
            ));
        }
        checked.is_message_grace_explicit = self.is_given("message_grace");
        checked.is_leave_timeout_explicit = self.is_given("leave_timeout");
        checked.is_require_peer_explicit = self.is_given("require_peer");
        if self.is_given("secret") {
            checked.check_given_secret()?;
        }
        check_relations(&checked)?;
        Ok(checked)
    }
}

/// The value of `name` in `settings` as text; "(secret)" for a secret that is set.
///
/// # Errors
/// `UnknownSetting`.
pub fn value_of(settings: &Settings, name: &str) -> Result<String> {
    let row = find(name)?;
    if row.secret {
        let is_set = !Zeroizing::new(settings.read(row)).is_empty();
        return Ok(if is_set { HIDDEN.into() } else { String::new() });
    }
    Ok(settings.read(row))
}

/// Changes a setting of an open node. A failure changes nothing.
///
/// # Errors
/// `NotLive` for a setting that cannot change after open; otherwise as [`Config::set`] and
/// [`Config::settings`].
pub fn apply_live(settings: &mut Settings, name: &str, value: &str) -> Result<()> {
    let row = find(name)?;
    if !row.live {
        return Err(Error::new(
            Status::NotLive,
            format!("{name} cannot change once the node is open; close it and open a new one"),
        ));
    }
    if name == "keys" && !settings.keys_file.is_empty() {
        let text = "keys: this node reads its keys from keys_file; change them there";
        return Err(Error::new(Status::BadSetting, text));
    }
    let mut changed = settings.clone();
    write(&mut changed, row, value)?;
    changed.is_seal_explicit |= name == "seal";
    changed.is_leave_timeout_explicit |= name == "leave_timeout";
    if !changed.secret.is_empty() && !changed.is_seal_explicit {
        changed.seal = SealMode::Require;
    }
    check_relations(&changed)?;
    if changed.seal < settings.seal {
        // Other members drop plain packets of a node that has sealed.
        return Err(Error::new(
            Status::BadSetting,
            format!(
                "seal: cannot change to {} from {} while the node is open; open a new node",
                changed.seal.word(),
                settings.seal.word()
            ),
        ));
    }
    *settings = changed;
    Ok(())
}

/// The setting with this name.
///
/// # Errors
/// `UnknownSetting`, with similar names.
pub(crate) fn find(name: &str) -> Result<&'static Setting> {
    table::find(name).ok_or_else(|| {
        let hint = match similar::similar(name).as_slice() {
            [] => String::new(),
            similar => format!("; did you mean {}?", similar.join(" or ")),
        };
        Error::new(
            Status::UnknownSetting,
            format!("there is no setting {}{hint}", shown_unless_secret(name)),
        )
    })
}

/// What stands in place of a setting's name, for an error message. A long text may be a key, as in
/// a line without `=` before it.
fn shown_name(text: &str) -> String {
    if text.len() > NAME_SHOWN_MAX {
        return format!("({} bytes, not shown)", text.len());
    }
    shown(text)
}

/// Like [`shown_name`], for a text that may be a misplaced `secret`, which is shorter than a key.
fn shown_unless_secret(text: &str) -> String {
    if text.len() >= SECRET_MIN {
        return format!("({} bytes, not shown)", text.len());
    }
    shown(text)
}

fn write(settings: &mut Settings, row: &Setting, value: &str) -> Result<()> {
    let bad = |why: String| Error::new(Status::BadSetting, format!("{}: {why}", row.name()));
    if value.len() > VALUE_LEN_MAX {
        return Err(bad(format!(
            "the value is {} bytes long; at most {VALUE_LEN_MAX} are allowed",
            value.len()
        )));
    }
    settings.write(row, value).map_err(|why| refusal(row, value, &why))
}

/// The error for a value. `why` is the end of a sentence that begins with it.
fn refusal(row: &Setting, value: &str, why: &str) -> Error {
    let name = row.name();
    let text = if row.secret {
        format!("{name}: the value {why}")
    } else if has_key(value) {
        // `why` may repeat a part of the value.
        format!(
            "{name}: the value contains an encryption key, so it is not shown; put keys in the \
             keys setting"
        )
    } else if name == "defaults" {
        format!(
            "defaults: {} is not supported, because there is one set of defaults; remove this \
             setting, and follow the upgrade steps in the changelog",
            shown(value)
        )
    } else {
        format!("{name}: {} {why}", shown(value))
    };
    Error::new(Status::BadSetting, text)
}

/// Checks the settings that depend on each other.
fn check_relations(settings: &Settings) -> Result<()> {
    let at_most = [
        ("join_retry", "join_retry_max", settings.join_retry <= settings.join_retry_max),
        ("probe_timeout", "probe_interval", settings.probe_timeout <= settings.probe_interval),
        (
            "heartbeat_interval",
            "heartbeat_expiration",
            settings.heartbeat_expiration.is_zero()
                || settings.heartbeat_interval <= settings.heartbeat_expiration,
        ),
        ("suspicion_min", "suspicion_silent", settings.suspicion_min <= settings.suspicion_silent),
        (
            "max_value_size",
            "max_state_size_per_member",
            settings.max_value_size <= settings.max_state_size_per_member,
        ),
        ("departed_grace", "departed_record", settings.departed_grace <= settings.departed_record),
    ];
    for (small, large, holds) in at_most {
        if !holds {
            let (less, more) = (value_of(settings, small)?, value_of(settings, large)?);
            return Err(Error::new(
                Status::BadSetting,
                format!("{small} ({less}) must not be more than {large} ({more})"),
            ));
        }
    }
    let has_file = !settings.keys_file.is_empty() || !settings.secret_file.is_empty();
    let has_keys = !settings.all_keys()?.is_empty() || has_file;
    if settings.seal != SealMode::Off && !has_keys {
        let mode = settings.seal.word();
        let text = format!("seal={mode} needs keys; set keys or keys_file first, or set secret");
        return Err(Error::new(Status::BadSetting, text));
    }
    if settings.cluster_alias == settings.cluster {
        let name = shown(&settings.cluster);
        let text = format!(
            "cluster and cluster_alias are both {name}; set cluster_alias to the cluster's other \
             name"
        );
        return Err(Error::new(Status::BadSetting, text));
    }
    if settings.observer && !settings.has_seeds() {
        let text = "observer=on needs seeds: the addresses of one or more members";
        return Err(Error::new(Status::BadSetting, text));
    }
    backplane::check(settings)?;
    nearby::check(settings)?;
    check_record(settings)
}

/// Checks the settings that make up the node's record.
fn check_record(settings: &Settings) -> Result<()> {
    let zone = &settings.zone;
    if let Some(tag) = settings.tags.get(ZONE_TAG).filter(|tag| !zone.is_empty() && *tag != zone) {
        let text = format!("zone is {zone:?}, but the zone tag is {tag:?}; set only one of them");
        return Err(Error::new(Status::BadSetting, text));
    }
    let tags = parse::tags_size(&settings.published_tags());
    if tags > TAGS_MAX {
        let text =
            format!("zone, weight and tags take {tags} bytes; at most {TAGS_MAX} are allowed");
        return Err(Error::new(Status::BadSetting, text));
    }
    let needed = settings.smallest_packet();
    if needed > settings.max_packet {
        return Err(Error::new(
            Status::BadSetting,
            format!(
                "max_packet ({}) is too small for this id ({} bytes) and these tags ({} bytes); \
                 they need {needed}",
                settings.max_packet,
                settings.id.len(),
                tags
            ),
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::table::Type;
    use super::*;
    use crate::model::event::Level;

    fn status(result: Result<()>) -> Status {
        result.expect_err("must fail").status()
    }

    #[test]
    fn from_text_reads_lines() {
        let config = Config::from_text(
            "\u{feff}# a comment\r\n\r\n  cluster = shop \r\nseeds=a:1,b:2\ntags=zone=eu\n\
             gossip_interval=1.5s\ncluster=market\n",
        )
        .unwrap();
        let settings = config.settings().unwrap();
        assert_eq!(settings.cluster, "market");
        assert_eq!(settings.seeds, ["a:1", "b:2"]);
        assert_eq!(settings.tags["zone"], "eu");
        assert_eq!(settings.gossip_interval, Duration::from_millis(1500));
    }

    #[test]
    fn profile_changes_only_settings_that_were_not_given() {
        for text in ["profile=wan\nsuspicion_min=1s", "suspicion_min=1s\nprofile=wan"] {
            let settings = Config::from_text(text).unwrap().settings().unwrap();
            let seconds = [settings.suspicion_min, settings.probe_interval].map(|d| d.as_secs());
            assert_eq!(seconds, [1, 2], "{text}");
        }
        let local = Config::new().suspicion_min(Duration::from_secs(1)).profile(Profile::Local);
        assert_eq!(local.settings().unwrap().suspicion_min, Duration::from_secs(1));
        assert_eq!(format!("{:?}", local.profile(Profile::Lan)), "Config");
    }

    #[test]
    fn zone_is_published_as_a_tag_within_their_limit() {
        let config = Config::from_text("zone=eu\ntags=role=web").unwrap();
        let tags = config.settings().unwrap().published_tags();
        assert_eq!(parse::show_tags(&tags), "role=web,zone=eu");
        let error = |config: Config| config.settings().unwrap_err().message().to_owned();
        assert!(error(config.clone().tag("zone", "us")).contains("set only one"));
        let full = ["a", "b", "c"].iter().fold(config, |c, name| c.tag(*name, "x".repeat(194)));
        assert!(error(full).contains("zone, weight and tags take 608 bytes"));
    }

    #[test]
    fn errors_name_line_setting_value_and_bounds() {
        let error = Config::from_text("cluster=a\n\ngossip_fanout=0").unwrap_err();
        assert_eq!(error.status(), Status::BadSetting);
        assert_eq!(error.message(), "line 3: gossip_fanout: \"0\" is outside the range 1 to 100");
        let error = Config::from_text("cluster").unwrap_err();
        assert_eq!(error.message(), "line 1: \"cluster\" is not of the form name=value");
        let error = Config::new().set("gossip-intervall", "1s").unwrap_err();
        assert_eq!(error.status(), Status::UnknownSetting);
        assert_eq!(
            error.message(),
            "there is no setting \"gossip-intervall\"; did you mean gossip_interval?"
        );
        let error = Config::new().set("colour", "red").unwrap_err();
        assert_eq!(error.message(), "there is no setting \"colour\"");
        let error = Config::new().set("log_level", "loud").unwrap_err();
        assert_eq!(
            error.message(),
            "log_level: \"loud\" is not one of: off error warn info debug trace"
        );
        let error = Config::new().set("cluster", &"é".repeat(100)).unwrap_err();
        assert!(error.message().len() < 250, "{}", error.message());
    }

    #[test]
    fn errors_fit_an_errbuf() {
        const ERRBUF: usize = 512;
        // Texts that fill the buffer if an error repeats them, and grow many times when escaped,
        // in every place of a value.
        let long = ["\u{1}", "\u{e0001}", "é", ",", "=", ":", "[", "]", "a", "1", "."]
            .map(|part| part.repeat(ERRBUF));
        let around =
            ["{}", "a:1,{}", "[{}", "[{}]:1", "{}:1", "1:{}", "a={}", "{}=a", "[::1]{}", "1{}"];
        // Each text and list has its own check. The other kinds have one for all their settings,
        // so the row that adds most to a message stands for them.
        let longest = |kind| {
            let rows = ROWS.iter().filter(|row| row.kind() == kind);
            rows.max_by_key(|row| row.name().len() + row.bounds.count_bytes()).unwrap()
        };
        let rows: Vec<_> =
            (ROWS.iter().filter(|row| matches!(row.kind(), Type::Text | Type::List)))
                .chain([Type::Integer, Type::Size, Type::Duration, Type::Choice].map(longest))
                .collect();
        let (mut config, mut errors) = (Config::new(), Vec::new());
        for value in long.iter().flat_map(|text| around.map(|around| around.replace("{}", text))) {
            errors.extend(config.set(&value, "1").err());
            for row in &rows {
                errors.extend(config.set(row.name(), &value).err());
                errors.extend(config.read_text(&format!("{}={value}", row.name())).err());
            }
        }
        assert!(errors.len() > 1000, "{}", errors.len());
        for error in errors {
            assert!(error.message().len() < ERRBUF, "{}: {error}", error.message().len());
        }
    }

    #[test]
    fn typed_values_are_checked_at_open() {
        let status = |config: Config| config.settings().unwrap_err().status();
        assert_eq!(status(Config::new().gossip_fanout(0)), Status::BadSetting);
        assert_eq!(
            status(Config::new().gossip_interval(Duration::from_micros(900))),
            Status::BadSetting
        );
        assert_eq!(status(Config::new().cluster("")), Status::BadSetting);
        assert_eq!(status(Config::new().bind("no where")), Status::BadSetting);
        assert_eq!(status(Config::new().tag("a", "1,b=2")), Status::BadSetting);
        assert_eq!(status(Config::new().seeds(["a:0"])), Status::BadSetting);
        let interval = Duration::from_micros(50_900);
        let config = Config::new()
            .tag("role", "db")
            .seeds(["a:1", "b:2"])
            .gossip_interval(interval)
            .log_level(None);
        let settings = config.settings().unwrap();
        assert_eq!(settings.gossip_interval, Duration::from_millis(50));
        assert_eq!(
            (settings.tags["role"].as_str(), settings.seeds.len(), settings.log_level),
            ("db", 2, None)
        );
    }

    #[test]
    fn words_of_choices_name_their_values() {
        let shown = |config: Config, name| config.get(name).unwrap();
        for mode in SealMode::ALL {
            assert_eq!(shown(Config::new().seal(mode), "seal"), mode.word());
        }
        for profile in Profile::ALL {
            let word = format!("{profile:?}").to_lowercase();
            assert_eq!(shown(Config::new().profile(profile), "profile"), word);
        }
        for level in [Level::Error, Level::Warn, Level::Info, Level::Debug, Level::Trace] {
            let word = format!("{level:?}").to_lowercase();
            assert_eq!(shown(Config::new().log_level(level), "log_level"), word);
        }
    }

    #[test]
    fn failed_set_changes_nothing() {
        let mut config = Config::new();
        config.set("tags", "a=1").unwrap();
        assert_eq!(status(config.set("tags", "b=2,c")), Status::BadSetting);
        assert_eq!(config.get("tags").unwrap(), "a=1");
        assert_eq!(status(config.set("cluster", "")), Status::BadSetting);
        assert_eq!(status(config.set("id", &"x".repeat(VALUE_LEN_MAX + 1))), Status::BadSetting);
    }

    #[test]
    fn settings_checks_relations() {
        let mut config = Config::new();
        config.set("join_retry", "10s").unwrap();
        let error = config.settings().unwrap_err();
        assert_eq!(error.message(), "join_retry (10s) must not be more than join_retry_max (5s)");
        config.set("join_retry_max", "10s").unwrap();
        config.settings().unwrap();
        for (name, value) in [("max_state_size_per_member", "1MiB"), ("departed_grace", "48h")] {
            let mut config = Config::new();
            config.set(name, value).unwrap();
            assert_eq!(config.settings().unwrap_err().status(), Status::BadSetting, "{name}");
        }
    }

    #[test]
    fn settings_checks_that_id_and_tags_fit_a_packet() {
        let mut config = Config::new();
        config.set("max_packet", "508").unwrap();
        config.settings().unwrap();
        let large = format!("a={0},b={0}", "x".repeat(200));
        config.set("tags", &large).unwrap();
        assert_eq!(config.settings().unwrap_err().status(), Status::BadSetting);
        config.set("max_packet", "1400").unwrap();
        config.set("id", &"i".repeat(255)).unwrap();
        config.set("cluster", &"c".repeat(64)).unwrap();
        config.settings().unwrap();
    }

    #[test]
    fn apply_live_changes_live_settings_only() {
        let mut settings = Config::new().settings().unwrap();
        apply_live(&mut settings, "tags", "role=db").unwrap();
        assert_eq!(value_of(&settings, "tags").unwrap(), "role=db");
        assert_eq!(status(apply_live(&mut settings, "bind", "0.0.0.0:1")), Status::NotLive);
        assert_eq!(status(apply_live(&mut settings, "nonsense", "1")), Status::UnknownSetting);
        assert_eq!(
            status(apply_live(&mut settings, "max_state_size_per_member", "1MiB")),
            Status::BadSetting
        );
        assert_eq!(settings.max_state_size_per_member, 256 << 20);
    }

    #[test]
    fn keys_in_the_wrong_place_are_not_shown() {
        let key = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8";
        for line in ["", "keys ", "key: "].map(|before| format!("{before}{key}")) {
            for text in [format!("{line}="), line] {
                let error = Config::from_text(&text).unwrap_err();
                assert!(!error.message().contains(&key[..6]), "{}", error.message());
            }
        }
    }

    #[test]
    fn key_in_place_of_its_file_is_refused_and_not_shown() {
        let key = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";
        for name in ["keys_file", "state_file"] {
            let error = Config::new().set(name, key).unwrap_err();
            assert!(error.message().contains("the keys setting"), "{}", error.message());
            assert!(!error.message().contains(&key[..6]), "{}", error.message());
        }
    }

    #[test]
    fn seal_needs_keys_and_an_open_node_goes_one_way() {
        let key = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";
        let mut config = Config::new();
        config.set("seal", "accept").unwrap();
        assert_eq!(
            config.settings().unwrap_err().message(),
            "seal=accept needs keys; set keys or keys_file first, or set secret"
        );
        config.set("keys", key).unwrap();
        assert_eq!(config.get("keys").unwrap(), "(secret)");
        assert!(!format!("{config:?}").contains(&key[..8]));
        let mut settings = config.settings().unwrap();
        assert!(!format!("{settings:?}").contains(&key[..8]));
        assert_eq!(status(apply_live(&mut settings, "keys", "")), Status::BadSetting);
        apply_live(&mut settings, "seal", "require").unwrap();
        assert_eq!(status(apply_live(&mut settings, "seal", "off")), Status::BadSetting);
        assert_eq!(value_of(&settings, "seal").unwrap(), "require");
        let error = config.set("keys", &format!("{key},{}", &key[1..])).unwrap_err();
        assert!(!error.message().contains(&key[..8]), "{}", error.message());
    }

    #[test]
    fn debug_shows_changed_settings() {
        let mut config = Config::new();
        config.set("cluster", "shop").unwrap();
        assert_eq!(format!("{config:?}"), "Config { cluster: \"shop\" }");
    }
}
