//! The state that all requests read, and the threads that keep it current.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use cluster_gossip::{Changes, Event, Filter, Node};

use super::changes::SharedChanges;
use super::history::History;
use super::spread::Spread;
use crate::failure::Outcome;
use crate::health::activity::Activity;
use crate::health::candidates::or_empty;
use crate::health::{Finding, Monitor, Snapshot};
use crate::options::Access;
use crate::output::age;
use crate::session::access::observer_and_spare;

const DIAGNOSIS_INTERVAL: Duration = Duration::from_secs(1);

pub struct Site {
    pub node: Arc<Node>,
    activity: Mutex<Activity>,
    spread: Mutex<Spread>,
    history: Mutex<History>,
    snapshot: Mutex<Arc<Snapshot>>,
    shared_changes: Mutex<SharedChanges>,
}

impl Site {
    /// Connects to the cluster, and follows it until the process exits.
    pub fn open(access: &Access) -> Outcome<Arc<Site>> {
        let (node, spare) = observer_and_spare(access)?;
        let changes = node.changes(Activity::filter())?;
        let site = Arc::new(Site {
            node: Arc::new(node),
            activity: Mutex::new(Activity::new(Instant::now())),
            spread: Mutex::new(Spread::new(Instant::now())),
            history: Mutex::default(),
            snapshot: Mutex::default(),
            shared_changes: Mutex::default(),
        });
        site.follow_shared()?;
        let mut monitor = Monitor::new(access, site.node.clone(), spare.as_deref())?;
        site.diagnose(&mut monitor);
        let (follower, examiner) = (site.clone(), site.clone());
        std::thread::spawn(move || follower.follow(changes));
        std::thread::spawn(move || {
            loop {
                std::thread::sleep(DIAGNOSIS_INTERVAL);
                examiner.diagnose(&mut monitor);
            }
        });
        Ok(site)
    }

    pub fn activity(&self) -> MutexGuard<'_, Activity> {
        lock(&self.activity)
    }

    pub fn spread(&self) -> MutexGuard<'_, Spread> {
        lock(&self.spread)
    }

    pub fn history(&self) -> MutexGuard<'_, History> {
        lock(&self.history)
    }

    /// The result of the last diagnosis.
    pub fn snapshot(&self) -> Arc<Snapshot> {
        lock(&self.snapshot).clone()
    }

    pub fn shared_changes(&self) -> MutexGuard<'_, SharedChanges> {
        lock(&self.shared_changes)
    }

    fn follow_shared(self: &Arc<Site>) -> Outcome {
        let mut versions = or_empty(self.node.shared_versions())?;
        versions.sort_by_key(age);
        versions.iter().rev().for_each(|version| self.shared_changes().add(version));
        let events = self.node.changes(Filter::shared().initial())?;
        let site = self.clone();
        std::thread::spawn(move || {
            for entry in events.filter_map(|event| event.entry().cloned()) {
                site.shared_changes().add(&entry);
            }
        });
        Ok(())
    }

    fn follow(&self, changes: Changes) {
        for event in changes {
            match &event {
                Event::EntryChanged(entry) => self.spread().add(entry, Instant::now()),
                Event::EntryDeleted(_) => {}
                other => self.history().add_event(other),
            }
            self.activity().add(event, Instant::now());
        }
    }

    fn diagnose(&self, monitor: &mut Monitor) {
        let snapshot = monitor.poll().unwrap_or_else(|failure| {
            let text = failure.text().unwrap_or_default().to_owned();
            let remedy = "Restart `cluster-gossip serve`.";
            let title = "The dashboard's node failed";
            let findings = vec![Finding::new("disconnected", title, "", text, remedy)];
            Snapshot { findings, ..Snapshot::default() }
        });
        self.history().track(&snapshot);
        // A failed node is already among the findings.
        let _ = self.shared_changes().name_writers(&self.node);
        *lock(&self.snapshot) = Arc::new(snapshot);
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
