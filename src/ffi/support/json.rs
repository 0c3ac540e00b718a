//! Reports of a node as JSON.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use crate::model::Ban;
use crate::runtime::api::report::Metrics;
use crate::wire::proto::gossip::GossipState;
use crate::wire::proto::gossip::gossip_state::GossipMemberState;

/// One object, name to number.
pub(crate) fn metrics(metrics: &Metrics) -> String {
    let all: Map<_, _> =
        metrics.iter().map(|metric| (metric.name.to_owned(), metric.value.into())).collect();
    Value::Object(all).to_string()
}

/// A list of objects with the banned id and who has banned it; reason and time left if any.
pub(crate) fn bans(bans: &[Ban]) -> String {
    let object = |ban: &Ban| {
        let mut object = json!({ "id": ban.member, "by": ban.by });
        if let Some(left) = ban.left {
            object["left_ms"] = (left.as_millis() as u64).into();
        }
        if !ban.reason.is_empty() {
            object["reason"] = ban.reason.as_str().into();
        }
        object
    };
    bans.iter().map(object).collect::<Value>().to_string()
}

/// Member id to owner id to sequence number.
pub(crate) fn offsets(offsets: &BTreeMap<String, BTreeMap<String, u64>>) -> String {
    json!(offsets).to_string()
}

/// Member id to key to sequence number, type URL, value in hexadecimal digits and timestamp.
pub(crate) fn snapshot(state: GossipState) -> String {
    let members: Map<_, _> =
        state.members.into_iter().map(|(id, state)| (id, values(state))).collect();
    json!({ "members": members }).to_string()
}

fn values(state: GossipMemberState) -> Value {
    let values = state.values.into_iter().map(|(key, value)| {
        let any = value.value.unwrap_or_default();
        let hex: String = any.value.iter().map(|byte| format!("{byte:02x}")).collect();
        let value = json!({
            "sequence_number": value.sequence_number,
            "type_url": any.type_url,
            "value_hex": hex,
            "local_timestamp_unix_milliseconds": value.local_timestamp_unix_milliseconds,
        });
        (key, value)
    });
    Value::Object(values.collect())
}
