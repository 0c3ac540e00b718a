//! `Serialize` for what hosts read. Fields have the names of the methods that return them.

use serde_core::ser::{Error as _, SerializeMap, SerializeStruct};
use serde_core::{Serialize, Serializer};

use crate::config::{Profile, RosterRule};
use crate::engine::Accusation;
use crate::error::{Error, ErrorKind};
use crate::model::event::Level;
use crate::model::{Ban, Cause, MemberStatus, Metric, NodeState, SealMode};
use crate::runtime::api::entry::Entry;
use crate::runtime::api::event::Event;
use crate::runtime::api::member::Member;
use crate::runtime::api::report::Metrics;
use crate::runtime::api::topology::Topology;
use crate::runtime::api::value::Value;
use crate::runtime::api::view::ViewChange;
use crate::store::merge::Merge;

macro_rules! as_words {
    ($($type:ty),*) => {
        $(impl Serialize for $type {
            fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
                to.collect_str(self)
            }
        })*
    };
}

as_words!(Cause, ErrorKind, Level, MemberStatus, Merge, NodeState, Profile, RosterRule, SealMode);

/// Serializes a struct with these fields.
macro_rules! record {
    ($to:ident, $name:expr, $($field:ident: $value:expr),*) => {{
        let mut record = $to.serialize_struct($name, [$(stringify!($field)),*].len())?;
        $(record.serialize_field(stringify!($field), &$value)?;)*
        record.end()
    }};
}

macro_rules! records {
    ($($type:ident { $($field:ident $(($($call:tt)*))?),* })*) => {
        $(impl Serialize for $type {
            fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
                record!(to, stringify!($type), $($field: self.$field $(($($call)*))?),*)
            }
        })*
    };
}

records! {
    Accusation { member, name, address, tags, status, age, by, cause }
    Ban { member, by, reason, left }
    Entry {
        member(), member_status(), key(), value(), seq(), generation(), age(), delay(), gap(),
        changes()
    }
    Error { kind(), message() }
    Member {
        id(), name(), generation(), address(), tags(), status(), status_age(), rtt(), seal(),
        has_keys(), is_self()
    }
    Metric { name, help, gauge, value }
    Topology { version(), hash(), members(), joined(), left(), banned() }
}

/// Bytes, which a slice would write as a list.
struct Bytes<'a>(&'a [u8]);

impl Serialize for Bytes<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_bytes(self.0)
    }
}

/// Writes the content alone: JSON as its maps and lists, a message as `type_url` and `bytes`.
impl Serialize for Value {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match self {
            Value::Bytes(bytes) => to.serialize_bytes(bytes),
            Value::Text(text) => to.serialize_str(text),
            Value::Bool(value) => to.serialize_bool(*value),
            Value::Int(value) => to.serialize_i64(*value),
            Value::Double(value) => to.serialize_f64(*value),
            Value::Json(_) => {
                self.parse::<serde_json::Value>().map_err(S::Error::custom)?.serialize(to)
            }
            Value::Message { type_url, bytes } => {
                record!(to, "Message", type_url: type_url, bytes: Bytes(bytes))
            }
        }
    }
}

/// Writes a map from the name of each metric to its value.
impl Serialize for Metrics {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_map(self.iter().map(|metric| (metric.name, metric.value)))
    }
}

/// Writes `kind` (`added`, `changed` or `removed`) and `entry`.
impl Serialize for ViewChange {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let (kind, entry) = match self {
            ViewChange::Added(entry) => ("added", entry),
            ViewChange::Changed(entry) => ("changed", entry),
            ViewChange::Removed(entry) => ("removed", entry),
        };
        record!(to, "ViewChange", kind: kind, entry: entry)
    }
}

/// Writes a map with the [name](Event::name) as `kind`, and `entry`, `member`, `error` or the
/// fields of the variant.
impl Serialize for Event {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        // Some formats need the length of a map first.
        macro_rules! map {
            ($($field:ident),*) => {{
                let mut map = to.serialize_map(Some(["kind", $(stringify!($field)),*].len()))?;
                map.serialize_entry("kind", self.name())?;
                $(map.serialize_entry(stringify!($field), $field)?;)*
                map.end()
            }};
        }
        match self {
            Event::EntryRefused { member, key, reason } => {
                let (key, reason) = (&**key, &**reason);
                map!(member, key, reason)
            }
            Event::NodeState { state, reason } => {
                let reason = &**reason;
                map!(state, reason)
            }
            Event::Topology { topology, .. } => map!(topology),
            Event::Log { level, target, text } => {
                let (target, text) = (&**target, &**text);
                map!(level, target, text)
            }
            Event::Warning(error) | Event::Closed(error) => map!(error),
            _ => match (self.entry(), self.member()) {
                (Some(entry), _) => map!(entry),
                (_, Some(member)) => map!(member),
                _ => map!(),
            },
        }
    }
}
