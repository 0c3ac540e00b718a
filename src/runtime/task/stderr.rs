//! Warnings about data loss and application faults that the application would not otherwise see.

use std::io::{Write, stderr};

use crate::model::event::Level;
use crate::runtime::task::tracer;
use crate::store::Store;

/// Writes a warning to standard error, unless `log_level` suppresses it.
pub(crate) fn warn(store: &Store, text: &str) {
    if store.settings().log_level.is_some_and(|level| level >= Level::Warn) {
        // There is nowhere else to report a failed write.
        let _ = stderr().write_all(format!("cluster_gossip: warning: {text}\n").as_bytes());
    }
}

/// Writes a warning that was already logged to standard error, if nobody reads the node's log.
pub(crate) fn warn_if_unread(store: &Store, text: &str) {
    if !store.hub.has_warning_readers() && tracer::subscriber().is_none() {
        warn(store, text);
    }
}
