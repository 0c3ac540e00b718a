//! Values that the application cannot use, such as the string "ture" in a boolean flag.
//!
//! The reader of a shared value keeps its last good value or its default, and the reader of all
//! members' entries omits the entry. So only a warning tells the operator that a write has had no
//! effect.

mod history;

use std::collections::{BTreeMap, BTreeSet};

use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use crate::error::{Result, Status, shown};
use crate::lock::Mutex;
use crate::model::MemberStatus;
use crate::model::event::Level;
use crate::model::keys::check_shared;
use crate::model::metric::Reading;
use crate::store::Store;
use crate::store::alerts::one_line;
use crate::store::entries::entry::{Entry, EntryHead, EntryView};
use crate::time::Time;
use crate::wire::value::{Plain, encode, read};
use history::History;

/// Maximum number of keys that are reported at a time, which bounds both memory and the log.
const KEYS_MAX: usize = 64;

/// Maximum number of warnings about members' entries, for the same reason.
const ENTRY_WARNINGS_MAX: usize = 1024;

/// Maximum number of characters of what the application expects.
const EXPECTED_MAX: usize = 200;

#[derive(Clone)]
struct Rejection {
    /// The timestamp of the rejected version.
    seq: u64,
    warning: String,
}

#[derive(Default)]
pub(super) struct Rejected {
    /// The rejected shared values by key. No other lock is taken under this one.
    shared: Mutex<BTreeMap<String, Rejection>>,
    /// A hash of the key and the type URL of each rejected entry.
    entries: Mutex<BTreeSet<u64>>,
    history: History,
}

impl Store {
    /// Notes the result of reading a shared value as a type.
    pub(crate) fn note_typed_read(&self, now: Time, key: &str, found: Option<&Entry>) {
        let history = &self.rejected.history;
        match found {
            Some(entry) => history.note(entry, |key| self.visible_shared(now, key).is_some()),
            None => history.forget(key),
        }
    }

    /// What a reader may use if it cannot use a shared value as it is, in the order of preference:
    /// the value's conversions, and then the versions that were read earlier, with theirs.
    ///
    /// Like a subscription, this works before the node is synced.
    pub(crate) fn shared_fallbacks(&self, now: Time, key: &str) -> Result<Vec<EntryView>> {
        check_shared(key)?;
        let current = self.visible_shared(now, key);
        self.note_typed_read(now, key, current.as_ref());
        let Some(current) = current else { return Ok(Vec::new()) };
        let earlier = self.rejected.history.before(now, &current);
        let mut fallbacks = Vec::new();
        // The current version comes first, because it may have changed since the caller's read.
        for version in [current].into_iter().chain(earlier) {
            let conversions = read(version.type_url(), version.value(), false).conversions();
            fallbacks.push(version.clone());
            fallbacks.extend(conversions.map(|value| self.with_value(&version, value)));
        }
        let view =
            |entry| EntryView { entry, status: MemberStatus::Left, read_at: now, gap: false };
        Ok(fallbacks.into_iter().map(view).collect())
    }

    /// Warns once that version `seq` of a shared value is not what the application expects. Returns
    /// the warning if it is new.
    pub(crate) fn reject_shared(
        &self,
        now: Time,
        key: &str,
        seq: u64,
        expected: &str,
    ) -> Result<Option<String>> {
        check_shared(key)?;
        self.rejected.history.reject(key, seq);
        let Some(entry) = self.shared_if_current(now, key, seq) else { return Ok(None) };
        let mut all = self.rejected.shared.lock();
        if all.get(key).map_or(all.len() >= KEYS_MAX, |known| known.seq == seq) {
            return Ok(None);
        }
        // The value itself stays out of the log, because configuration can hold secrets.
        let warning = format!(
            "the shared value {} is ignored: it is {}, but the application expects {}; correct \
             or delete it",
            shown(key),
            type_of(&entry, expected),
            one_line(expected, EXPECTED_MAX)
        );
        all.insert(key.to_owned(), Rejection { seq, warning: warning.clone() });
        drop(all);
        self.warn("shared_value", Level::Warn, Status::WrongType, "store", &warning);
        Ok(Some(warning))
    }

    /// Warns that version `seq` of a member's entry is not what the application expects. Returns
    /// the warning if it is the first for this key and type.
    pub(crate) fn reject_entry(
        &self,
        now: Time,
        (member, key): (&str, &str),
        seq: u64,
        expected: &str,
    ) -> Option<String> {
        let entry = self.get_of(now, member, key, true).filter(|it| it.entry.seq() == seq)?.entry;
        let hash = xxh3_64_with_seed(key.as_bytes(), xxh3_64(entry.type_url().as_bytes()));
        let mut warned = self.rejected.entries.lock();
        if warned.len() >= ENTRY_WARNINGS_MAX || !warned.insert(hash) {
            return None;
        }
        drop(warned);
        let warning = format!(
            "the entry {} of member {} is ignored: it is {}, but the application expects {}",
            shown(key),
            shown(member),
            type_of(&entry, expected),
            one_line(expected, EXPECTED_MAX)
        );
        self.warn("wrong_type", Level::Warn, Status::WrongType, "store", &warning);
        Some(warning)
    }

    /// A shared value as the boolean or number that its text spells.
    pub(crate) fn parse_shared(&self, view: &EntryView) -> Option<EntryView> {
        let parsed = Plain::Text(view.text()?).parsed()?;
        Some(EntryView { entry: self.with_value(&view.entry, parsed), ..view.clone() })
    }

    fn with_value(&self, version: &Entry, value: Plain<'_>) -> Entry {
        let ((type_url, value), stored) = (encode(value), version.head());
        let head =
            EntryHead { life: stored.life.clone(), type_url: self.type_url(type_url), ..*stored };
        Entry::new(head, version.key(), &value)
    }

    /// Forgets the rejected values that have changed, and keeps the others' warning published.
    pub(crate) fn review_rejected_values(&self, now: Time) {
        let all = self.rejected.shared.lock().clone();
        for (key, rejection) in all {
            if self.shared_if_current(now, &key, rejection.seq).is_none() {
                let mut rejections = self.rejected.shared.lock();
                rejections.retain(|other, it| *other != key || it.seq != rejection.seq);
            } else {
                self.alerts.raise("shared_value", &rejection.warning);
            }
        }
    }

    pub(crate) fn rejected_values_reading(&self) -> Reading {
        Reading::gauge(
            "shared_values_rejected",
            "Shared values that the application has read and cannot use",
            self.rejected.shared.lock().len() as u64,
        )
    }

    /// A shared value, if its current version is `seq`.
    fn shared_if_current(&self, now: Time, key: &str, seq: u64) -> Option<Entry> {
        self.visible_shared(now, key).filter(|entry| entry.seq() == seq)
    }

    fn visible_shared(&self, now: Time, key: &str) -> Option<Entry> {
        self.shared_version(key).filter(|entry| entry.is_visible(now) && !self.is_hiding_shared())
    }
}

fn type_of(entry: &Entry, expected: &str) -> String {
    let kind = match read(entry.type_url(), entry.value(), false) {
        Plain::Text(_) => "a string",
        Plain::Json(_) => "JSON",
        Plain::Bytes(_) => "binary data",
        Plain::Bool(_) => "a boolean",
        Plain::Int(_) => "an integer",
        Plain::Double(_) => "a floating-point number",
        Plain::Message if entry.type_url().rsplit('/').next() == Some(expected) => "malformed",
        Plain::None | Plain::Message => {
            return format!("a protobuf message of type {}", shown(entry.type_url()));
        }
    };
    kind.to_owned()
}
