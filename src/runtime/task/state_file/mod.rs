//! The state file: addresses of members and the generation, from one run of a node to the next.
//!
//! The engine chooses content and time. Several processes may share the file, and the path may be a
//! mistake. So each write reads the file first.

#![allow(clippy::disallowed_methods, reason = "repeats a write that has failed")]

pub(super) mod disk;
mod format;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::timeout;

use crate::config::settings::Settings;
use crate::engine::{GENERATION_AHEAD_MAX, Identity, Remembered};
use crate::error::{Status, shown};
use crate::lock::Mutex;
use crate::model::event::Level;
use crate::runtime::host::blocking::Job;
use crate::runtime::host::clock;
use crate::runtime::net::io::Net;
use crate::store::Store;
use format::{Content, Foreign};

/// Part of the library that the warnings name.
const TARGET: &str = "runtime";

/// Pause before a write that has failed is repeated, and between two checks of the file.
const RETRY: Duration = Duration::from_secs(10);

/// Maximum time for which the start and the end of a node wait for the disk.
pub(crate) const DISK_WAIT: Duration = Duration::from_secs(1);

/// The state file of one node.
#[derive(Debug)]
pub(crate) struct StateFile {
    /// Absolute, because the process may change its directory.
    path: PathBuf,
    cluster: String,
    /// The setting `cluster_alias`. A file with that name is this cluster's too.
    alias: String,
    /// Makes the name of the temporary file unique.
    unique: u64,
    /// Only a node with a fixed ID needs its generation saved.
    has_fixed_id: bool,
    /// Locked during a write.
    progress: Mutex<Progress>,
}

#[derive(Debug, Default)]
struct Progress {
    /// The last write of the node was made. An earlier one that comes late must not undo it.
    has_ended: bool,
    /// The problem that the host knows of.
    reported: Option<String>,
}

/// What opening a node has found.
#[derive(Debug, Default)]
pub(crate) struct Opened {
    file: Option<Arc<StateFile>>,
    pub addresses: Vec<std::net::SocketAddr>,
    warning: Option<String>,
}

impl Opened {
    /// Reads the file of the settings, if they name one. Raises the generation of a fixed id over
    /// that of the last run, because the clock may have gone back.
    pub(crate) fn read(settings: &Settings, identity: &mut Identity) -> Opened {
        if settings.state_file.is_empty() {
            return Opened::default();
        }
        let given = PathBuf::from(&settings.state_file);
        let file = Arc::new(StateFile {
            path: std::path::absolute(&given).unwrap_or(given),
            cluster: settings.cluster.clone(),
            alias: settings.cluster_alias.clone(),
            unique: identity.nonce.0,
            has_fixed_id: !settings.id.is_empty(),
            progress: Mutex::default(),
        });
        let reading = file.clone();
        let found = Job::start(move || reading.read()).wait(DISK_WAIT).unwrap_or_else(|| {
            Err("cannot be read: the disk is not responding; the node starts without it".to_owned())
        });
        let warning = match &found {
            Ok(Some(content)) if content.is_damaged => Some(format!(
                "is empty or damaged; the node uses the {} addresses that it can read",
                content.addresses.len()
            )),
            Ok(Some(_)) => None,
            // The first write names the cause.
            Ok(None) if !settings.observer && !file.path.parent().is_some_and(|p| p.is_dir()) => {
                None
            }
            Ok(None) => Some(
                "does not exist. This is expected on the first start; otherwise choose a path that \
                 survives a restart"
                    .to_owned(),
            ),
            Err(why) => Some(why.clone()),
        };
        file.progress.lock().reported = warning.clone();
        let content = found.ok().flatten().unwrap_or_default();
        if !settings.id.is_empty() {
            identity.generation = identity.generation.max(content.generation + 1);
        }
        let warning = warning.map(|why| file.named(&why));
        Opened { file: Some(file), addresses: content.addresses, warning }
    }

    /// Warns the host of what was wrong with the file, and starts the task that writes it.
    pub(crate) fn start(self, store: &Arc<Store>, net: &Net) -> Option<Arc<StateFile>> {
        if let Some(text) = &self.warning {
            warn(store, text);
        }
        let file = self.file?;
        net.tasks.spawn(file.clone().follow(store.clone(), net.remembered.subscribe()));
        Some(file)
    }
}

impl StateFile {
    /// The content; `None` if there is no file. The error says why the file must not be replaced.
    fn read(&self) -> Result<Option<Content>, String> {
        let left = |why: String| {
            format!("{why}; the node will not use or overwrite it. Choose another path")
        };
        let bytes = disk::read(&self.path, format::SIZE_MAX);
        let Some(bytes) = bytes.map_err(|e| left(format!("cannot be read: {e}")))? else {
            return Ok(None);
        };
        let decoded = format::decode(&bytes, &self.cluster).or_else(|foreign| match foreign {
            Foreign::Cluster(name) if name == self.alias => format::decode(&bytes, &name),
            other => Err(other),
        });
        let mut content = decoded.map_err(|foreign| {
            let why = match foreign {
                Foreign::NoStateFile => "is not a state file".to_owned(),
                Foreign::Version(version) => {
                    format!("has format version {version}, which this library cannot read")
                }
                Foreign::Cluster(name) => format!("belongs to the cluster {}", shown(&name)),
            };
            left(why) + ", or delete it"
        })?;
        let clock = u64::try_from(clock::wall_ms()).unwrap_or(0);
        if content.generation > clock.saturating_add(GENERATION_AHEAD_MAX) {
            (content.generation, content.is_damaged) = (0, true);
        }
        Ok(Some(content))
    }

    fn replace(&self, new: &Remembered) -> Result<(), String> {
        let old = self.read()?;
        let mut addresses = new.addresses.clone();
        let mut generation = new.generation;
        if let Some(old) = &old {
            generation = generation.max(old.generation);
            // A node that is alone knows no better than another one that shares the file.
            if new.is_alone {
                addresses.retain(|address| !old.addresses.contains(address));
                addresses.splice(..0, old.addresses.iter().copied());
                addresses.truncate(Remembered::ADDRESSES_MAX);
            }
        }
        let text = format::encode(&self.cluster, generation, &addresses);
        // Every start has a new generation, and a write can make a file watcher restart the node.
        let is_current = |old: Content| {
            !old.is_damaged
                && old.addresses == addresses
                && (old.generation == generation || !self.has_fixed_id)
        };
        if old.is_some_and(is_current) {
            return Ok(());
        }
        disk::replace(&self.path, text.as_bytes(), self.unique).map_err(|e| {
            format!(
                "cannot be written: {e}; a restart will not find the current members. Choose a \
                 path in an existing directory that this process can write to"
            )
        })
    }

    /// Starts to write the file. The job shows whether that has worked.
    pub(crate) fn write(
        self: Arc<Self>,
        store: Arc<Store>,
        new: Remembered,
        is_last: bool,
    ) -> Job<bool> {
        Job::start(move || {
            let mut progress = self.progress.lock();
            if progress.has_ended && !is_last {
                return Ok(true);
            }
            progress.has_ended = is_last;
            let problem = self.replace(&new).err();
            if let Some(why) = problem.as_ref().filter(|_| problem != progress.reported) {
                warn(&store, &self.named(why));
            }
            progress.reported = problem;
            Ok(progress.reported.is_none())
        })
    }

    fn named(&self, why: &str) -> String {
        format!("state_file: {:?} {why}", self.path)
    }

    /// Whether the file has lost what this node wrote, and warns if so. Other addresses do not
    /// count, because workers that share the file would then take turns to rewrite it.
    fn is_lost(&self, store: &Store, written: &Remembered) -> bool {
        let what = match self.read() {
            Ok(None) => "deleted",
            Ok(Some(content)) if content.is_damaged => "damaged",
            Ok(Some(content)) => return content.generation < written.generation,
            // The write reports why the file must be left alone.
            Err(_) => return true,
        };
        let why = format!(
            "was {what} while the node was running, and is written again; choose a path that \
             deployments and cleanup jobs leave alone"
        );
        warn(store, &self.named(&why));
        true
    }

    /// Writes what the engine requests, and restores a lost file, until the node ends.
    async fn follow(
        self: Arc<Self>,
        store: Arc<Store>,
        mut requests: watch::Receiver<Option<Remembered>>,
    ) {
        let mut is_written = false;
        loop {
            let new = requests.borrow_and_update().clone();
            if let Some(new) = new {
                if is_written {
                    let file = self.clone();
                    let store = store.clone();
                    let written = new.clone();
                    let check = Job::start(move || Ok(file.is_lost(&store, &written)));
                    is_written = check.ended().await != Ok(true);
                }
                if !is_written {
                    let write = self.clone().write(store.clone(), new, false);
                    is_written = write.ended().await == Ok(true);
                }
            }
            match timeout(RETRY, requests.changed()).await {
                Ok(Ok(())) => is_written = false,
                Ok(Err(_)) => return,
                Err(_) => {}
            }
        }
    }
}

fn warn(store: &Store, text: &str) {
    store.warn("state_file", Level::Warn, Status::BadSetting, TARGET, text);
}
