//! Finds out whether a change to shared values has reached the disk of a member.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};
use std::time::{Duration, Instant};

use cluster_gossip::{Entry, Node, Value};

use crate::failure::{Failure, Outcome};
use crate::output::directory::Directory;

/// The entry of each member that saves shared values, with the results of the current requests.
const RECEIPTS_KEY: &str = "cluster:saved";

const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Time after which more members are asked, because the first ones may be paused.
const WIDEN_INTERVAL: Duration = Duration::from_millis(250);

/// Maximum number of members that an error names.
const NAMED_MAX: usize = 3;

/// Waits until one member has saved all writes of `node`. Returns false if no member has a disk.
///
/// Each answer goes to the whole cluster, so it asks one member first, and then doubles the number.
pub fn wait_for_any_disk(node: &Node, timeout: Duration) -> Outcome<bool> {
    let token = format!("{:016x}", RandomState::new().hash_one(node.id()));
    let (start, mut last_request) = (Instant::now(), Instant::now());
    // The error of each member that has been asked, or `None` until it answers.
    let mut asked = BTreeMap::<String, Option<String>>::new();
    loop {
        let savers = node.get(RECEIPTS_KEY)?;
        if savers.is_empty() && asked.is_empty() {
            return Ok(false);
        }
        for saver in &savers {
            match result_of(saver, &token) {
                Some(error) if error.is_empty() => return Ok(true),
                Some(error) => drop(asked.insert(saver.member().to_owned(), Some(error))),
                None => {}
            }
        }
        let (old, new): (Vec<_>, Vec<_>) =
            savers.iter().map(Entry::member).partition(|id| asked.contains_key(*id));
        let is_waiting = old.iter().any(|id| asked[*id].is_none());
        if !is_waiting && new.is_empty() || start.elapsed() >= timeout {
            return Err(unsaved(&Directory::read(node)?, &asked));
        }
        if !new.is_empty() && (!is_waiting || last_request.elapsed() >= WIDEN_INTERVAL) {
            let more = new.into_iter().take(asked.len().max(1));
            asked.extend(more.map(|id| (id.to_owned(), None)));
            node.request_save(&token, &Vec::from_iter(asked.keys().cloned()))?;
            last_request = Instant::now();
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

/// A member's error for this request, which is empty after a success.
fn result_of(receipts: &Entry, token: &str) -> Option<String> {
    let Some(Value::Text(lines)) = receipts.value() else { return None };
    lines.lines().find_map(|line| Some(line.strip_prefix(token)?.trim().to_owned()))
}

fn unsaved(directory: &Directory, asked: &BTreeMap<String, Option<String>>) -> Failure {
    let mut text = "the change is in effect, but no member has saved it, so a restart of all \
                    members would undo it"
        .to_owned();
    for (id, error) in asked.iter().take(NAMED_MAX) {
        text += &format!("\n{}: {}", directory.label(id), error.as_deref().unwrap_or("no answer"));
    }
    if asked.len() > NAMED_MAX {
        text += &format!("\nand {} more", asked.len() - NAMED_MAX);
    }
    Failure::Other(text)
}
