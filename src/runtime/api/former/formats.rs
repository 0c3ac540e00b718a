//! Reports in a [`Format`], as the C ABI returns them.
//!
//! The JSON is written here without `serde_json`, for the reason in `wire/json/mod.rs`.

use std::collections::BTreeMap;

use crate::error::{Error, Result, Status};
use crate::model::Ban;
use crate::runtime::api::node::Node;
use crate::wire::json::quoted;
use crate::wire::proto::gossip::GossipKeyValue;

/// Format of [`Node::snapshot_as`] and [`Node::metrics_as`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// Snapshots: `cluster.gossip.GossipState`, the message of Proto.Actor.
    Protobuf,
    /// Snapshots: an object of members and keys. Metrics: one object, name to number.
    Json,
    /// Metrics: the text format of Prometheus.
    Prometheus,
}

/// Reports in the formats of the C ABI.
impl Node {
    /// [`Node::snapshot`] as protobuf or JSON.
    ///
    /// # Errors
    /// `InvalidArgument` for another format, and those of [`Node::snapshot`].
    pub fn snapshot_as(&self, format: Format) -> Result<Vec<u8>> {
        match format {
            Format::Protobuf => self.snapshot(),
            Format::Json => {
                let state = self.snapshot_state()?;
                let members = state.members.iter().map(|(id, member)| {
                    (&**id, object(member.values.iter().map(|(key, v)| (&**key, entry(v)))))
                });
                Ok(object([("members", object(members))]).into_bytes())
            }
            Format::Prometheus => {
                Err(wrong("the snapshot format must be protobuf or JSON", format))
            }
        }
    }

    /// [`Node::metrics`] as JSON or as text for Prometheus.
    ///
    /// # Errors
    /// `InvalidArgument` for another format, and those of [`Node::metrics`].
    pub fn metrics_as(&self, format: Format) -> Result<String> {
        let metrics = self.metrics()?;
        match format {
            Format::Json => Ok(object(metrics.iter().map(|m| (m.name, m.value.to_string())))),
            Format::Prometheus => Ok(metrics.to_string()),
            Format::Protobuf => {
                Err(wrong("the metrics format must be JSON or Prometheus text", format))
            }
        }
    }

    /// [`Node::bans`] as JSON, with its errors: a list of objects with the banned `id`, and `by`,
    /// the member that has set the ban.
    pub fn bans_json(&self) -> Result<String> {
        let ban = |ban: &Ban| object([("id", quoted(&ban.member)), ("by", quoted(&ban.by))]);
        Ok(format!("[{}]", self.bans()?.iter().map(ban).collect::<Vec<_>>().join(",")))
    }
}

fn wrong(allowed: &str, format: Format) -> Error {
    Error::new(Status::InvalidArgument, format!("{allowed}, not {format:?}"))
}

fn entry(entry: &GossipKeyValue) -> String {
    let (type_url, bytes) = entry.value.as_ref().map_or(("", &[][..]), |v| (&v.type_url, &v.value));
    let hex: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    object([
        ("sequence_number", entry.sequence_number.to_string()),
        ("type_url", quoted(type_url)),
        ("value_hex", quoted(&hex)),
        ("local_timestamp_unix_milliseconds", entry.local_timestamp_unix_milliseconds.to_string()),
    ])
}

/// An object of names and JSON texts, ordered by name.
fn object<'a>(fields: impl IntoIterator<Item = (&'a str, String)>) -> String {
    let ordered: BTreeMap<_, _> = fields.into_iter().collect();
    let fields = ordered.into_iter().map(|(name, json)| format!("{}:{json}", quoted(name)));
    format!("{{{}}}", fields.collect::<Vec<_>>().join(","))
}
