//! Collects the warnings that operators must be able to see from any member, until the engine
//! publishes them.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::error::{Error, Status};
use crate::lock::Mutex;

/// The causes that are published. The others are expected during routine operations, such as a
/// silent seed, or already follow from the member list.
const CAUSES: &[&str] = &[
    "bans",
    "cluster",
    "job_blocked",
    "job_ended",
    "job_failed",
    "job_returned",
    "journal_limit",
    "key",
    "keys_file",
    "leader_overrun",
    "limit",
    "max_members",
    "memory",
    "mtu",
    "no_leader",
    "plain",
    "refused",
    "registry",
    "replayed",
    "resources",
    "sealed",
    "shared_file",
    "shared_value",
    "slow_listener",
    "stalled_receiver",
    "test_cut",
    "unreached",
    "unsaved",
    "version",
];

/// Maximum number of characters of a message, so that a few of them fit in a datagram.
const TEXT_MAX: usize = 400;

/// At most `chars_max` characters of a text, without line breaks or other control characters.
pub(super) fn one_line(text: &str, chars_max: usize) -> String {
    text.chars().map(|c| if c.is_control() { ' ' } else { c }).take(chars_max).collect()
}

/// One message per cause. No other lock is taken under this one.
#[derive(Default)]
pub(crate) struct Alerts {
    raised: Mutex<BTreeMap<&'static str, String>>,
    is_exposed: AtomicBool,
}

impl Alerts {
    /// Keeps a message as one line, unless its cause already has one or is not published.
    pub(crate) fn raise(&self, cause: &str, text: &str) {
        if let Some(cause) = CAUSES.iter().find(|known| **known == cause) {
            self.raised.lock().entry(cause).or_insert_with(|| one_line(text, TEXT_MAX));
        }
    }

    /// Reports a write that failed because of `max_value_size`.
    pub(super) fn raise_if_too_large(&self, error: &Error) {
        if error.status() == Status::ValueTooLarge {
            self.raise("limit", error.message());
        }
    }

    /// Notes that this is a long-running node whose port other hosts can reach.
    pub(crate) fn note_exposure(&self) {
        self.is_exposed.store(true, Ordering::Relaxed);
    }

    pub(crate) fn is_exposed(&self) -> bool {
        self.is_exposed.load(Ordering::Relaxed)
    }

    /// Removes the messages that were raised since the last call.
    pub(crate) fn take(&self) -> BTreeMap<&'static str, String> {
        std::mem::take(&mut *self.raised.lock())
    }
}
