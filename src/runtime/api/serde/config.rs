//! [`Config`] as a section of the host's own configuration.
//!
//! A format's own errors quote the value or its line, which may be a key. So each value is first
//! read as whatever it is, and checked only after the end of the section.

use std::collections::BTreeSet;
use std::fmt;

use serde_core::de::{self, MapAccess, SeqAccess, Visitor};
use serde_core::{Deserialize, Deserializer, Serialize, Serializer};
use zeroize::Zeroizing;

use crate::config::table::{Setting, Type};
use crate::config::{self, Config};
use crate::error::{Error, Status};
use crate::seal::key::has_key;

type Text = Zeroizing<String>;

/// A value of any form.
enum Given {
    Nothing,
    Text(Text),
    Bool(bool),
    Float(f64),
    List(Vec<Given>),
    Map(Vec<(Given, Given)>),
}

impl<'de> Deserialize<'de> for Given {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Given, D::Error> {
        from.deserialize_any(AnyForm)
    }
}

struct AnyForm;

macro_rules! visit_as_text {
    ($($method:ident: $type:ty),*) => {
        $(fn $method<E>(self, value: $type) -> Result<Given, E> {
            Ok(Given::Text(value.to_string().into()))
        })*
    };
}

impl<'de> Visitor<'de> for AnyForm {
    type Value = Given;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a string, number, boolean, list or map")
    }

    visit_as_text!(
        visit_str: &str, visit_i64: i64, visit_u64: u64, visit_i128: i128, visit_u128: u128
    );

    fn visit_bool<E>(self, value: bool) -> Result<Given, E> {
        Ok(Given::Bool(value))
    }

    fn visit_f64<E>(self, value: f64) -> Result<Given, E> {
        Ok(Given::Float(value))
    }

    fn visit_unit<E>(self) -> Result<Given, E> {
        Ok(Given::Nothing)
    }

    fn visit_none<E>(self) -> Result<Given, E> {
        Ok(Given::Nothing)
    }

    fn visit_some<D: Deserializer<'de>>(self, from: D) -> Result<Given, D::Error> {
        Given::deserialize(from)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Given, A::Error> {
        let items = std::iter::from_fn(|| items.next_element().transpose());
        items.collect::<Result<_, _>>().map(Given::List)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut pairs: A) -> Result<Given, A::Error> {
        let pairs = std::iter::from_fn(|| pairs.next_entry().transpose());
        pairs.collect::<Result<_, _>>().map(Given::Map)
    }
}

impl Given {
    /// The value of a setting as text. An error is the end of a sentence, and never has the value.
    fn text(&self, row: &Setting) -> Result<Text, &'static str> {
        let items: Result<Vec<Text>, _> = match (self, row.kind()) {
            (Given::Text(text), _) => return Ok(text.clone()),
            (Given::Bool(is_on), Type::Choice) => {
                return Ok(String::from(if *is_on { "on" } else { "off" }).into());
            }
            (Given::Float(number), Type::Integer | Type::Duration | Type::Size) => {
                return Ok(number.to_string().into());
            }
            (Given::List(items), Type::List) => items.iter().map(Given::item).collect(),
            (Given::Map(pairs), _) if row.name() == "tags" => pairs.iter().map(tag).collect(),
            (Given::List(_), _) => Err("is a list, but the setting takes one value"),
            (Given::Map(_), Type::List) => Err("is a map, but the setting takes a list"),
            (Given::Map(_), _) => Err("is a map, but the setting takes one value"),
            (_, Type::Text | Type::List) => Err("is not a string; put it in quotes"),
            (Given::Float(_), _) => Err("is a number, but the setting takes a word"),
            _ => Err("is a boolean, but the setting takes a number"),
        };
        Ok(items?.iter().map(|item| item.as_str()).collect::<Vec<_>>().join(",").into())
    }

    fn item(&self) -> Result<Text, &'static str> {
        match self {
            Given::Text(text) if text.contains(',') => Err("has an item with a comma"),
            Given::Text(text) => Ok(text.clone()),
            Given::Bool(value) => Ok(value.to_string().into()),
            // The format has dropped digits already: the version 1.10 would become 1.1.
            Given::Float(_) => Err("has a decimal number as an item; put it in quotes"),
            Given::Nothing => Err("has an item without a value"),
            Given::List(_) | Given::Map(_) => Err("has a list or a map as an item"),
        }
    }
}

fn tag((name, value): &(Given, Given)) -> Result<Text, &'static str> {
    let (name, value) = (name.item()?, value.item()?);
    if name.contains('=') {
        return Err("has a name that contains =");
    }
    Ok(format!("{}={}", *name, *value).into())
}

fn read(section: Given) -> Result<Config, Error> {
    let bad = |text: String| Error::new(Status::BadSetting, text);
    let no_map = || bad("node settings must be a map from names to values".into());
    let pairs = match section {
        Given::Map(pairs) => pairs,
        Given::Nothing => Vec::new(),
        _ => return Err(no_map()),
    };
    let (mut config, mut seen) = (Config::new(), BTreeSet::new());
    for (name, value) in &pairs {
        let Given::Text(name) = name else { return Err(no_map()) };
        let row = config::find(name)?;
        let name = row.name();
        if !seen.insert(name) {
            return Err(bad(format!("{name} is given twice")));
        }
        if !matches!(value, Given::Nothing) {
            let text = value.text(row).map_err(|why| bad(format!("{name}: the value {why}")))?;
            config.set(name, &text).map_err(|error| match !row.secret && has_key(&text) {
                true => bad(format!(
                    "{name}: the value contains an encryption key; put keys in the keys setting"
                )),
                false => error,
            })?;
        }
    }
    Ok(config)
}

/// Reads a map from names of settings to values. Needs the feature `serde`, and a format that
/// describes itself, such as JSON, TOML or YAML.
///
/// A value is a text as for [`Config::set`], a number, a boolean, a list, or for `tags` a map. A
/// duration without a unit is milliseconds. Null leaves the default. An unknown name is an error.
///
/// ```
/// # use cluster_gossip::Config;
/// let config: Config = serde_json::from_str(
///     r#"{
///         "cluster": "shop",
///         "seeds": ["10.0.0.5:4711", "10.0.0.6:4711"],
///         "tags": {"role": "web", "port": 8080},
///         "gossip_interval": "500ms",
///         "max_members": 100,
///         "lifeguard": true
///     }"#,
/// )?;
/// assert_eq!(config.get("tags")?, "port=8080,role=web");
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
/// No message of this crate shows a key. But a parser may quote a line of the file in its own
/// errors, so prefer `keys_file` to `keys`.
impl<'de> Deserialize<'de> for Config {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Config, D::Error> {
        read(Given::deserialize(from)?).map_err(de::Error::custom)
    }
}

/// Writes the settings that differ from their defaults, as texts. Keys become `(secret)`, which
/// cannot be read back. Needs the feature `serde`.
impl Serialize for Config {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_map(self.dumped_changes())
    }
}
