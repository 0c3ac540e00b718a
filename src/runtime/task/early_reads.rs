//! Reports shared values that the application has read only before the node was synced.

#![allow(clippy::disallowed_methods, reason = "gives the application time to read again")]

use std::sync::Arc;
use std::time::Duration;

use crate::runtime::host::blocking::Job;
use crate::runtime::task::stderr;
use crate::store::Store;

/// Time after the sync in which an application that retries or polls reads the value again.
const PATIENCE: Duration = Duration::from_secs(2);

/// Checks once, after the first sync.
pub(super) async fn report(store: Arc<Store>) {
    while !store.is_synced() {
        tokio::time::sleep(PATIENCE).await;
    }
    tokio::time::sleep(PATIENCE).await;
    if let Some(text) = store.warn_of_early_reads() {
        // Standard error may be a full pipe, which must not block the other nodes' tasks.
        Job::start(move || {
            stderr::warn_if_unread(&store, &text);
            Ok(())
        });
    }
}
