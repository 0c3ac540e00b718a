//! The input of an `--on-change --snapshot` command: the selected state as one JSON document.

use cluster_gossip::{Entry, Member, Node, Query};
use serde_json::{Value, json};

use super::isolation::Isolation;
use super::options::Agent;
use crate::failure::Outcome;
use crate::output::directory::Directory;
use crate::output::{entry_json, member_json};
use crate::session::guest::is_transient;

/// Reads the state. The document is the same whenever the state is: its lists are sorted, and it
/// has no times or sequence numbers. Refreshing a TTL therefore does not reload a server.
pub fn read(node: &Node, agent: &Agent, isolation: &mut Isolation) -> Outcome<Value> {
    let directory = Directory::read(node)?;
    let prefix = agent.prefix.as_deref().unwrap_or_default();
    let list = |mut entries: Vec<Entry>, fields: &[&str]| -> Value {
        entries.sort_by(|a, b| (a.key(), a.member()).cmp(&(b.key(), b.member())));
        entries.iter().map(|entry| pick(entry_json(&directory, entry), fields)).collect()
    };
    let mut state = json!({});
    if agent.handles_members() {
        let mut members = node.members()?;
        members.retain(|member| !is_transient(member));
        members.sort_by(|a, b| a.id().cmp(b.id()));
        let row = |m: &Member| pick(member_json(m), &["id", "name", "status", "address", "tags"]);
        state["members"] = members.iter().map(row).collect();
    }
    let query = agent.key.as_deref().map_or(Query::prefix(prefix), Query::key);
    let fields = ["key", "value", "type", "member", "name"];
    if !agent.no_entries {
        state["entries"] = list(node.get(query)?, &fields);
    }
    // Checked after reading, so that it covers every death that the lists reflect.
    let is_isolated = isolation.check(node);
    if agent.report_isolation {
        state["isolated"] = is_isolated.into();
        if !agent.no_entries {
            let mut entries = node.get(query.departed())?;
            entries.retain(|entry| isolation.is_unreachable(entry.member()));
            state["unreachable"] = list(entries, &fields);
        }
    }
    if agent.shared {
        let values = match &agent.key {
            Some(key) => Vec::from_iter(node.get_shared(key)?),
            None => node.get_shared_prefix(prefix)?,
        };
        state["shared"] = list(values, &["key", "value", "type"]);
    }
    Ok(state)
}

fn pick(mut object: Value, fields: &[&str]) -> Value {
    fields.iter().map(|&field| (field, object[field].take())).collect()
}
