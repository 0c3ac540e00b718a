//! Reports the values that a typed reader cannot use.

use crate::error::Result;
use crate::runtime::host::clock;
use crate::runtime::task::stderr;
use crate::store::Store;

/// Warns once that version `seq` of a shared value is not what the application expects.
pub(crate) fn reject_shared(store: &Store, key: &str, seq: u64, expected: &str) -> Result<()> {
    if let Some(warning) = store.reject_shared(clock::now(), key, seq, expected)? {
        stderr::warn_if_unread(store, &warning);
    }
    Ok(())
}

/// Warns once that version `seq` of a member's entry is not what the application expects.
pub(crate) fn reject_entry(store: &Store, member: &str, key: &str, seq: u64, expected: &str) {
    if let Some(warning) = store.reject_entry(clock::now(), (member, key), seq, expected) {
        stderr::warn_if_unread(store, &warning);
    }
}
