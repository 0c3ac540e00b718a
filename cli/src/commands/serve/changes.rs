//! The recent changes of each shared value, with time and writer. The cluster itself keeps only
//! the latest version, and only the ID of its writer.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, SystemTime};

use cluster_gossip::{Entry, Node};

use crate::output::schedules::is_record;
use crate::output::text::clip;
use crate::output::{age, show, type_word};

/// The limit is per key, so that a busy counter does not push out a flag's history.
const CHANGES_MAX: usize = 20;

/// Above this number of keys, the half that changed longest ago is dropped.
const KEYS_MAX: usize = 4096;

/// Maximum number of characters that are kept of a value.
const TEXT_MAX: usize = 500;

pub struct Change {
    pub id: u64,
    pub key: String,
    pub action: &'static str,
    /// The value that was written, or else the value that ended. Empty if that is unknown.
    pub text: String,
    /// The type of that value.
    pub kind: Option<&'static str>,
    /// The writer's ID. `None` if the value expired or was lost.
    pub writer: Option<String>,
    pub time: SystemTime,
    version: u64,
    ttl: Option<Duration>,
}

#[derive(Default)]
pub struct SharedChanges {
    /// The newest change of a key is the first.
    by_key: BTreeMap<String, VecDeque<Change>>,
    last_id: u64,
    /// The writers' names by ID.
    names: BTreeMap<String, String>,
}

impl SharedChanges {
    pub fn add(&mut self, entry: &Entry) {
        let value = entry.value();
        // A record changes with every run, and would bury the changes that people have made.
        if value.as_ref().is_some_and(|value| is_record(entry.key(), value)) {
            return;
        }
        let changes = self.by_key.entry(entry.key().to_owned()).or_default();
        self.last_id += 1;
        let mut change = Change {
            id: self.last_id,
            key: entry.key().to_owned(),
            action: "set",
            text: value
                .as_ref()
                .map(|value| clip(&show(Some(value)), TEXT_MAX))
                .unwrap_or_default(),
            kind: value.as_ref().map(type_word),
            writer: Some(entry.member().to_owned()),
            time: SystemTime::now().checked_sub(age(entry)).unwrap_or(SystemTime::UNIX_EPOCH),
            version: entry.seq(),
            ttl: entry.ttl(),
        };
        match (changes.front(), value) {
            (Some(last), Some(_)) if last.version > change.version => change.action = "rolled back",
            (Some(last), Some(_)) if last.is_same_write(&change) => return,
            (_, Some(_)) => {}
            (None, None) => change.action = "deleted or expired",
            (Some(last), None) => {
                change.action = "deleted";
                (change.text, change.kind) = (last.text.clone(), last.kind);
                // Only a deletion by a member has a version of its own.
                if last.version == change.version {
                    change.action = if last.ttl.is_some() { "expired" } else { "lost" };
                    change.writer = None;
                }
            }
        }
        changes.push_front(change);
        changes.truncate(CHANGES_MAX);
        if self.by_key.len() > KEYS_MAX {
            let mut ids: Vec<u64> = self.by_key.values().map(|changes| changes[0].id).collect();
            ids.sort_unstable();
            self.by_key.retain(|_, changes| changes[0].id >= ids[KEYS_MAX / 2]);
        }
    }

    /// Records the writers' names, before the cluster forgets them.
    pub fn name_writers(&mut self, node: &Node) -> cluster_gossip::Result<()> {
        let changes = self.by_key.values().flatten();
        let writers: BTreeSet<&str> = changes.filter_map(|each| each.writer.as_deref()).collect();
        self.names.retain(|id, _| writers.contains(id.as_str()));
        if self.names.len() < writers.len() {
            let present =
                node.members()?.into_iter().map(|m| (m.id().to_owned(), m.name().to_owned()));
            let departed = node.departures()?.into_iter().map(|each| (each.member, each.name));
            self.names
                .extend(departed.chain(present).filter(|(id, _)| writers.contains(id.as_str())));
        }
        Ok(())
    }

    pub fn writer_name(&self, id: &str) -> Option<&str> {
        self.names.get(id).map(String::as_str).filter(|name| !name.is_empty())
    }

    /// The changes of a key, or else the last change of every key.
    pub fn list(&self, key: Option<&str>) -> Vec<&Change> {
        match key {
            Some(key) => self.by_key.get(key).into_iter().flatten().collect(),
            None => self.by_key.values().filter_map(VecDeque::front).collect(),
        }
    }
}

impl Change {
    /// A write can arrive twice: in the initial state, and as an event.
    fn is_same_write(&self, other: &Change) -> bool {
        self.version == other.version && self.writer == other.writer
    }
}
