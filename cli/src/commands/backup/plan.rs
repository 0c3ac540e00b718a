//! The changes that a restore makes, validated before the first write.

use std::collections::BTreeMap;

use cluster_gossip::{Config, Entry, ErrorKind, Node, SetOptions, Value};

use super::format::Record;
use super::save::read_values;
use crate::failure::{Failure, Outcome};
use crate::output::schedules::is_record;

/// The settings that decide whether a node accepts a write. The ID is part of a value's header.
const LIMITS: [&str; 5] =
    ["id", "max_shared_size", "max_value_size", "max_keys_per_member", "max_state_size_per_member"];

/// A write, or a deletion if there is no record.
pub struct Change {
    pub key: String,
    pub record: Option<Record>,
    /// The value that the change replaces.
    pub previous: Option<Record>,
}

impl Change {
    /// Returns the sequence number of the change, unless there was nothing to delete.
    pub fn apply(&self, node: &Node) -> cluster_gossip::Result<Option<u64>> {
        match &self.record {
            Some(record) => write(node, &self.key, record).map(Some),
            None => match node.unshare(&self.key) {
                Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
                result => result.map(Some),
            },
        }
    }
}

fn write(node: &Node, key: &str, record: &Record) -> cluster_gossip::Result<u64> {
    // A default cannot replace a value or a deletion, so it then becomes an ordinary write.
    if record.is_default
        && let Some(seq) = node.share_default(key, record.value.clone())?
    {
        return Ok(seq);
    }
    let options = record.ttl.map_or_else(SetOptions::new, |ttl| SetOptions::new().ttl(ttl));
    node.share_with(key, record.value.clone(), options)
}

/// Lists the changes that give the cluster the `wanted` values, in an order that `node` accepts.
/// Other keys are deleted if `is_pruned`. The records of schedules stay as they are.
pub fn plan(
    node: &Node,
    wanted: &BTreeMap<String, Record>,
    is_pruned: impl Fn(&str) -> bool,
) -> Outcome<Vec<Change>> {
    let (current, mut changes) = (read_values(node, "")?, Vec::new());
    let scratch = scratch_node(node)?;
    let rehearse = |key, record| write(&scratch, key, record).map_err(|e| rejected(key, &e));
    for (key, record) in current.iter().filter(|(key, _)| !wanted.contains_key(*key)) {
        if is_pruned(key) && !is_record(key, &record.value) {
            changes.push(Change { key: key.clone(), record: None, previous: Some(record.clone()) });
        } else {
            rehearse(key, record)?;
        }
    }
    for (key, record) in wanted {
        rehearse(key, record)?;
        let old = current.get(key);
        if !old.is_some_and(|old| is_restored(old, record) || is_record(key, &old.value)) {
            let (key, record) = (key.clone(), Some(record.clone()));
            changes.push(Change { key, record, previous: old.cloned() });
        }
    }
    // The result fits the limits. So does every step, if the changes that free space come first.
    changes.sort_by_cached_key(|change| size(&scratch, &change.key) > size(node, &change.key));
    scratch.close()?;
    Ok(changes)
}

fn is_restored(old: &Record, new: &Record) -> bool {
    let is_equal = match (&old.value, &new.value) {
        // With `==`, NaN would differ from itself, and -0.0 would equal 0.0.
        (Value::Double(a), Value::Double(b)) => {
            a.to_bits() == b.to_bits() || a.is_nan() && b.is_nan()
        }
        (a, b) => a == b,
    };
    is_equal && old.ttl.or(new.ttl).is_none() && (new.is_default || !old.is_default)
}

fn size(node: &Node, key: &str) -> Option<usize> {
    let size = |entry: Entry| entry.bytes().len() + entry.type_url().len();
    node.get_shared(key).ok()?.map(size)
}

/// An isolated node with the limits of `node`. Writing the result to it first applies all of the
/// library's rules for keys, values and sizes, without a second copy of them here.
fn scratch_node(node: &Node) -> Outcome<Node> {
    // Members that probe a reused port must not merge with it, so its cluster name is unique.
    let name = format!("restore-{}", std::process::id());
    let mut config = Config::new().cluster(name).bind("127.0.0.1:0");
    for name in LIMITS {
        config.set(name, &node.setting(name)?)?;
    }
    Ok(Node::open(&config)?)
}

fn rejected(key: &str, error: &cluster_gossip::Error) -> Failure {
    let advice = match error.kind() {
        ErrorKind::Limit | ErrorKind::ValueTooLarge => {
            "\nIf the members have higher limits, pass them with --config or --setting."
        }
        _ => "",
    };
    Failure::Usage(format!("key {key:?}: {}; nothing was changed{advice}", error.message()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nan_is_unchanged_and_the_sign_of_zero_is_restored() {
        let record = |number| Record { value: Value::Double(number), ttl: None, is_default: false };
        assert!(is_restored(&record(f64::NAN), &record(f64::NAN)));
        assert!(!is_restored(&record(0.0), &record(-0.0)));
    }
}
