//! Warnings about data loss that the application would not otherwise see.

use std::io::{Write, stderr};

use crate::model::event::Level;
use crate::store::Store;

/// Writes a warning to standard error, unless `log_level` suppresses it.
pub(super) fn warn(store: &Store, text: &str) {
    if store.settings().log_level.is_some_and(|level| level >= Level::Warn) {
        // There is nowhere else to report a failed write.
        let _ = stderr().write_all(format!("cluster_gossip: warning: {text}\n").as_bytes());
    }
}
