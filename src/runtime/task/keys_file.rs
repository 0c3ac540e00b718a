//! Reads the keys of a sealed cluster from a file, and follows its changes.

#![allow(clippy::disallowed_methods, reason = "reads the file at intervals")]

use std::sync::Arc;
use std::time::Duration;

use tokio::time::sleep;

use crate::config::text::keys_of_file;
use crate::error::{Error, Result, Status, shown};
use crate::model::event::Level;
use crate::runtime::host::blocking::Jobs;
use crate::runtime::host::text_file;
use crate::runtime::task::node_core::{Shared, TARGET};
use crate::seal::key::{KeyRing, has_key};

/// Interval of reading. Members may use different first keys meanwhile.
const INTERVAL: Duration = Duration::from_secs(2);

static READS: Jobs<Result<KeyRing>> = Jobs::new();

/// Reads the keys in the file `path`.
pub(crate) fn read(path: &str) -> Result<KeyRing> {
    let bad = |why: String| {
        let name = if has_key(path) { "a key instead of a path".into() } else { shown(path) };
        Error::new(Status::BadSetting, format!("keys_file: {name} {why}"))
    };
    let text = text_file::read(path.as_ref())
        .map_err(|e| bad(format!("cannot be read: {e}")).caused_by(e))?;
    keys_of_file(&text).map_err(bad)
}

/// Adopts the keys in the file whenever they change. Keys that would cut off a member are tried
/// again until the others have them too.
pub(crate) async fn follow(shared: Arc<Shared>, path: String) {
    let mut reported = None;
    loop {
        sleep(INTERVAL).await;
        let read = READS.join(&path, |path| Ok(read(path))).ended().await;
        let read = read.unwrap_or_else(|why| {
            Err(Error::new(Status::NoResources, format!("cannot read keys_file: {why}")))
        });
        let adopted = read.and_then(|keys| {
            if shared.settings.lock().keys == keys {
                return Ok(());
            }
            let ids = keys.ids();
            shared.reconfigure(|settings| {
                settings.keys = keys;
                Ok(())
            })?;
            shared.log(Level::Info, || format!("keys_file: the keys are now {ids}"));
            Ok(())
        });
        let error = adopted.err().map(|e| e.message().to_owned());
        if let Some(text) = &error {
            let text = format!("{text}; keeping the previous keys");
            // The log needs the fault once, but the dashboard for as long as it lasts.
            shared.store.alerts.raise("keys_file", &text);
            if error != reported {
                shared.store.warn("keys_file", Level::Warn, Status::BadSetting, TARGET, &text);
            }
        }
        reported = error;
    }
}
