//! The state that all requests read, and the threads that keep it current.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use cluster_gossip::{Accusation, Changes, Event, Filter, Node};

use super::changes::SharedChanges;
use super::history::History;
use super::spread::Spread;
use crate::failure::Outcome;
use crate::health::activity::Activity;
use crate::health::candidates::or_empty;
use crate::health::services::Service;
use crate::health::{Finding, Monitor};
use crate::options::Access;
use crate::output::age;
use crate::session::access::observer_and_spare;

const DIAGNOSIS_INTERVAL: Duration = Duration::from_secs(1);

pub struct Site {
    pub node: Arc<Node>,
    activity: Mutex<Activity>,
    spread: Mutex<Spread>,
    history: Mutex<History>,
    findings: Mutex<Vec<Finding>>,
    services: Mutex<BTreeMap<String, Service>>,
    lost_members: Mutex<Vec<Accusation>>,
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
            findings: Mutex::default(),
            services: Mutex::default(),
            lost_members: Mutex::default(),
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

    /// The current findings, most severe first.
    pub fn findings(&self) -> Vec<Finding> {
        lock(&self.findings).clone()
    }

    pub fn services(&self) -> BTreeMap<String, Service> {
        lock(&self.services).clone()
    }

    /// The dead members that are still reported, although the member list has dropped them.
    pub fn lost_members(&self) -> Vec<Accusation> {
        lock(&self.lost_members).clone()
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
        let findings = monitor.poll().unwrap_or_else(|failure| {
            let text = failure.text().unwrap_or_default().to_owned();
            let remedy = "Restart `cluster-gossip serve`.";
            vec![Finding::new("disconnected", "The dashboard's node failed", "", text, remedy)]
        });
        self.history().track_findings(&findings);
        self.history().track_leaders(monitor.elections());
        // A failed node is already among the findings.
        let _ = self.shared_changes().name_writers(&self.node);
        lock(&self.services).clone_from(monitor.services());
        *lock(&self.lost_members) = monitor.lost_members();
        *lock(&self.findings) = findings;
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
