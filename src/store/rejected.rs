//! Shared values that the application cannot use, such as the string "true" in a boolean flag.
//!
//! The application falls back to a default, so nothing else would tell the operator that the
//! change has had no effect.

use std::collections::BTreeMap;

use crate::error::{Result, Status, shown};
use crate::lock::Mutex;
use crate::model::event::Level;
use crate::model::metric::Reading;
use crate::store::Store;
use crate::store::alerts::one_line;
use crate::store::entries::entry::{Entry, EntryHead, EntryView};
use crate::time::Time;
use crate::wire::value::{Plain, encode, read};

/// Maximum number of keys that are reported at a time, which bounds both memory and the log.
const KEYS_MAX: usize = 64;

/// Maximum number of characters of what the application expects.
const EXPECTED_MAX: usize = 200;

#[derive(Clone)]
struct Rejection {
    /// The timestamp of the rejected version.
    seq: u64,
    warning: String,
}

/// The rejected values by key. No other lock is taken under this one.
#[derive(Default)]
pub(super) struct Rejected(Mutex<BTreeMap<String, Rejection>>);

impl Store {
    /// Warns once that version `seq` of a shared value is not what the application expects. Returns
    /// the warning if it is new.
    pub(crate) fn reject_shared(
        &self,
        now: Time,
        key: &str,
        seq: u64,
        expected: &str,
    ) -> Result<Option<String>> {
        let Some(entry) = self.shared_if_current(now, key, seq)? else { return Ok(None) };
        let mut all = self.rejected.0.lock();
        if all.get(key).map_or(all.len() >= KEYS_MAX, |known| known.seq == seq) {
            return Ok(None);
        }
        // The value itself stays out of the log, because configuration can hold secrets.
        let warning = format!(
            "the shared value {} is ignored: it is {}, but the application expects {}; correct \
             or delete it",
            shown(key),
            type_of(&entry),
            one_line(expected, EXPECTED_MAX)
        );
        all.insert(key.to_owned(), Rejection { seq, warning: warning.clone() });
        drop(all);
        self.warn("shared_value", Level::Warn, Status::WrongType, "store", &warning);
        Ok(Some(warning))
    }

    /// A shared value as the boolean or number that its text spells.
    pub(crate) fn parse_shared(&self, view: &EntryView) -> Option<EntryView> {
        let (type_url, value) = encode(Plain::Text(view.text()?).parsed()?);
        let stored = view.entry.head();
        let head =
            EntryHead { life: stored.life.clone(), type_url: self.type_url(type_url), ..*stored };
        Some(EntryView { entry: Entry::new(head, view.key(), &value), ..view.clone() })
    }

    /// Forgets the rejected values that have changed, and keeps the others' warning published.
    pub(crate) fn review_rejected_values(&self, now: Time) {
        let all = self.rejected.0.lock().clone();
        for (key, rejection) in all {
            if matches!(self.shared_if_current(now, &key, rejection.seq), Ok(None)) {
                self.rejected.0.lock().retain(|other, it| *other != key || it.seq != rejection.seq);
            } else {
                self.alerts.raise("shared_value", &rejection.warning);
            }
        }
    }

    pub(crate) fn rejected_values_reading(&self) -> Reading {
        Reading::gauge(
            "shared_values_rejected",
            "Shared values that the application has read and cannot use",
            self.rejected.0.lock().len() as u64,
        )
    }

    /// A shared value, if its current version is `seq`.
    fn shared_if_current(&self, now: Time, key: &str, seq: u64) -> Result<Option<Entry>> {
        let current = self.get_shared(now, key, false)?.pop();
        Ok(current.map(|view| view.entry).filter(|entry| entry.seq() == seq))
    }
}

fn type_of(entry: &Entry) -> &'static str {
    match read(entry.type_url(), entry.value(), false) {
        Plain::Text(_) => "a string",
        Plain::Json(_) => "JSON",
        Plain::Bytes(_) => "binary data",
        Plain::Bool(_) => "a boolean",
        Plain::Int(_) => "an integer",
        Plain::Double(_) => "a floating-point number",
        Plain::None | Plain::Message => "a protobuf message",
    }
}
