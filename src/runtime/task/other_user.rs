//! Tells the application why it does not meet another user's process with its cluster name.

use std::sync::Arc;

use tokio::sync::watch;

use crate::error::Status;
use crate::model::event::Level;
use crate::runtime::host::blocking::Job;
use crate::runtime::net::users::Refusal;
use crate::runtime::task::node_core::TARGET;
use crate::runtime::task::stderr;
use crate::store::Store;

/// Warns once.
pub(super) async fn announce(store: Arc<Store>, mut refusals: watch::Receiver<Option<Refusal>>) {
    let found = refusals.wait_for(|it| it.as_ref().is_some_and(|it| it.is_same_cluster)).await;
    let Some(Refusal { text, .. }) = found.ok().and_then(|it| it.clone()) else { return };
    store.warn("other_user", Level::Warn, Status::BadSetting, TARGET, &text);
    // Standard error may be a full pipe, which must not block the other nodes' tasks.
    Job::start(move || {
        stderr::warn_if_unread(&store, &text);
        Ok(())
    });
}
