//! *Strays*: values that a merge cannot use, such as a string in a sum. They change or prevent
//! the result, so a warning names them, but not on every read.

use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use crate::collections::hash::HashMap;
use crate::error::shown;
use crate::model::LifeId;
use crate::store::entries::entry::Entry;
use crate::store::merge::Merge;
use crate::wire::value::{Plain, read};

/// Maximum number of values that are named for one key of one life. A member that writes ever new
/// ones has the same fault each time.
const VALUES_MAX: usize = 3;

/// Maximum number of members that one warning names.
const NAMED_MAX: usize = 5;

/// Maximum number of remembered keys of lives; then all are forgotten. It is well above the size of
/// a cluster, so that only members and keys that come and go reach it.
const REMEMBERED_MAX: usize = 1 << 16;

/// A node that warns of strays.
pub(in crate::store) trait Warner: Send + Sync {
    /// Warns of those entries of one key that were not named yet. The caller holds no lock of a
    /// queue.
    fn name_strays(&self, merge: Merge, entries: &[Entry]);
}

/// The strays that a node has named: hashes of the values, by life and hash of the key and of
/// the problem.
#[derive(Debug, Default)]
pub(in crate::store) struct Strays(HashMap<(LifeId, u64), Vec<u64>>);

impl Strays {
    /// The warning for those entries of one key that were not named yet.
    pub(in crate::store) fn warning(&mut self, merge: Merge, entries: &[Entry]) -> Option<String> {
        let (problem, remedy) = match merge {
            Merge::Version => (
                "has no result because a value is not a version",
                "set a string such as \"1.12.3\"",
            ),
            _ => ("skips values that are not finite numbers", "set a number"),
        };
        let mut new: Vec<&Entry> =
            entries.iter().filter(|entry| self.note(entry, problem)).collect();
        new.sort_by(|a, b| a.head().life.id.cmp(&b.head().life.id));
        let key = shown(new.first()?.key());
        let has =
            |entry: &&Entry| format!("{} has {}", entry.head().life.id.as_str(), in_words(entry));
        let mut named = Vec::from_iter(new.iter().take(NAMED_MAX).map(has)).join(", ");
        if new.len() > NAMED_MAX {
            named += &format!(", and {} more members", new.len() - NAMED_MAX);
        }
        Some(format!("the merge of {key} {problem}: {named}; {remedy}"))
    }

    /// Returns whether the entry is to be named.
    fn note(&mut self, entry: &Entry, problem: &str) -> bool {
        if self.0.len() >= REMEMBERED_MAX {
            self.0.clear();
        }
        let value = xxh3_64_with_seed(entry.value(), xxh3_64(entry.type_url().as_bytes()));
        let key = xxh3_64_with_seed(entry.key_bytes(), xxh3_64(problem.as_bytes()));
        let named = self.0.entry((entry.head().life.nonce, key)).or_default();
        let is_new = named.len() < VALUES_MAX && !named.contains(&value);
        named.extend(is_new.then_some(value));
        is_new
    }
}

fn in_words(entry: &Entry) -> String {
    match read(entry.type_url(), entry.value(), false) {
        Plain::Text(text) => shown(text),
        Plain::Json(text) => format!("the JSON {}", shown(text)),
        Plain::Bytes(bytes) => {
            // `shown` cuts the text anyway.
            format!("the bytes {}", shown(&String::from_utf8_lossy(&bytes[..bytes.len().min(200)])))
        }
        Plain::Bool(value) => value.to_string(),
        Plain::Int(number) => format!("the number {number}"),
        Plain::Double(number) => format!("the number {number:?}"),
        Plain::None | Plain::Message => format!("a message of type {}", shown(entry.type_url())),
    }
}
