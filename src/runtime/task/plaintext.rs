//! Announces that a member accepts plaintext from the network.

#![allow(clippy::disallowed_methods, reason = "waits until the node counts as long-running")]

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use crate::error::Status;
use crate::model::event::Level;
use crate::runtime::host::blocking::Job;
use crate::runtime::task::node_core::TARGET;
use crate::runtime::task::stderr;
use crate::store::Store;

/// Longer than a script or a CLI command takes, because cron mails whatever a job prints.
const DELAY: Duration = Duration::from_secs(10);

/// Warns once. The bound address decides, because the advertised address restricts nobody.
pub(super) async fn announce(store: Arc<Store>, bound: SocketAddr) {
    // An observer admits no clients.
    if bound.ip().to_canonical().is_loopback() || store.settings().observer {
        return;
    }
    tokio::time::sleep(DELAY).await;
    store.alerts.note_exposure();
    if store.settings().needs_plaintext_notice() {
        let text = format!(
            "this node accepts plaintext at {bound}, so anyone who can reach that port can read \
             and write the cluster's data. Set seal=require once all members have the keys"
        );
        store.warn("plaintext", Level::Warn, Status::BadSetting, TARGET, &text);
        print_if_unread(store, text).await;
    }
}

async fn print_if_unread(store: Arc<Store>, text: String) {
    // A short job may still be waiting for its cluster.
    while !store.is_synced() {
        tokio::time::sleep(DELAY).await;
    }
    if store.settings().needs_plaintext_notice() {
        // Standard error may be a full pipe, which must not block the other nodes' tasks.
        Job::start(move || {
            stderr::warn_if_unread(&store, &text);
            Ok(())
        });
    }
}
