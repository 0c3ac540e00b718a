//! The file `elections` in the state directory, which all workers of a host share.

#![allow(clippy::disallowed_methods, reason = "paces the saves")]

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use prost::Message;
use tokio::sync::{mpsc, watch};

use crate::error::Status;
use crate::model::event::Level;
use crate::runtime::host::blocking::Job;
use crate::runtime::host::file_lock::FileLock;
use crate::runtime::net::inbox::Input;
use crate::runtime::net::io::Net;
use crate::runtime::task::state_dir::StateDir;
use crate::runtime::task::state_file::disk;
use crate::store::Store;
use crate::wire::proto::cluster_gossip::SavedElections;

const TARGET: &str = "runtime";

/// More than the largest content: 256 elections, each with two sets of 32 IPv6 addresses.
const SIZE_MAX: usize = 2 << 20;

/// Delay between a change and its save. A handoff causes several changes on every voter, and a save
/// at the first would compete with the remaining rounds for the CPU, and miss their result.
const DELAY: Duration = Duration::from_millis(10);

/// Pause after a save, so that an application that wins many terms does not keep the disk busy.
const PAUSE: Duration = Duration::from_millis(100);

/// Pause before a failed save is retried, and the maximum wait for the lock.
const RETRY: Duration = Duration::from_secs(1);

/// The saved elections of one node.
pub(crate) struct ElectionFile {
    directory: Arc<StateDir>,
    path: PathBuf,
    store: Arc<Store>,
    /// A random number of this node. It names the temporary file, and a new directory.
    unique: u64,
    unsaved: watch::Sender<Option<SavedElections>>,
}

impl ElectionFile {
    /// Reads the file, and starts the task that saves changes. Nothing is created before the first.
    pub(crate) fn start(
        directory: Arc<StateDir>,
        store: Arc<Store>,
        net: &Net,
        unique: u64,
    ) -> (Arc<ElectionFile>, SavedElections) {
        let (path, unsaved) = (directory.election_file(), net.unsaved.clone());
        let file = Arc::new(ElectionFile { directory, path, store, unique, unsaved });
        let content = file.read().unwrap_or_else(|error| {
            file.warn(&format!("cannot be read: {error}"));
            SavedElections::default()
        });
        net.tasks.spawn(file.clone().follow(net.inbox.clone(), content.disk_id));
        (file, content)
    }

    fn read(&self) -> io::Result<SavedElections> {
        let bytes = disk::read(&self.path, SIZE_MAX)?.unwrap_or_default();
        SavedElections::decode(&bytes[..])
            .map_err(|e| io::Error::new(io::ErrorKind::InvalidData, e))
    }

    fn warn(&self, problem: &str) {
        let text = format!(
            "{:?} {problem}. Without it, a restart during a partition can produce a second leader",
            self.path
        );
        self.store.warn("state_dir", Level::Warn, Status::NoResources, TARGET, &text);
    }

    /// Starts to save the queued changes, if there are any. The job returns the directory's ID.
    pub(crate) fn save(self: &Arc<Self>) -> Option<Job<u64>> {
        let (file, change) = (self.clone(), self.unsaved.borrow().clone()?);
        Some(Job::start(move || {
            let disk_id = file.merge(change.clone()).map_err(|error| error.to_string())?;
            file.unsaved.send_modify(|unsaved| _ = unsaved.take_if(|it| *it == change));
            Ok(disk_id)
        }))
    }

    fn merge(&self, change: SavedElections) -> io::Result<u64> {
        self.directory.create(&self.store.settings())?;
        let _lock = FileLock::wait(&self.path.with_extension("lock"), RETRY)?
            .ok_or_else(|| io::Error::other("another process holds its lock"))?;
        let old = match self.read() {
            Err(error) if error.kind() == io::ErrorKind::InvalidData => SavedElections::default(),
            other => other?,
        };
        let disk_id = if old.disk_id == 0 { self.unique } else { old.disk_id };
        let mut new = SavedElections { disk_id, ..old.clone() };
        new.merge_newer(change);
        if new != old {
            disk::replace(&self.path, &new.encode_to_vec(), self.unique)?;
        }
        Ok(disk_id)
    }

    /// Saves changes until the node ends. `disk_id`: the ID that the engine knows.
    async fn follow(self: Arc<Self>, inbox: mpsc::Sender<Input>, mut disk_id: u64) {
        let (mut changes, mut has_failed) = (self.unsaved.subscribe(), false);
        loop {
            let Some(save) = self.save() else {
                // This task keeps the sender alive.
                let _ = changes.changed().await;
                tokio::time::sleep(DELAY).await;
                continue;
            };
            let outcome = save.ended().await;
            match &outcome {
                Ok(id) if std::mem::replace(&mut disk_id, *id) != *id => {
                    // An error means that the node has ended.
                    let _ = inbox.send(Input::DiskId(*id)).await;
                }
                Err(why) if !has_failed => self.warn(&format!("cannot be saved: {why}")),
                _ => {}
            }
            has_failed = outcome.is_err();
            tokio::time::sleep(if has_failed { RETRY } else { PAUSE }).await;
        }
    }
}
