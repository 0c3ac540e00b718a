//! The state that all requests read, and the threads that keep it current.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use cluster_gossip::{Changes, Event, Node};

use super::history::History;
use super::spread::Spread;
use crate::failure::Outcome;
use crate::health::activity::Activity;
use crate::health::{Finding, Monitor};
use crate::options::Access;
use crate::session::access::observer_and_spare;

const DIAGNOSIS_INTERVAL: Duration = Duration::from_secs(1);

pub struct Site {
    pub node: Arc<Node>,
    activity: Mutex<Activity>,
    spread: Mutex<Spread>,
    history: Mutex<History>,
    findings: Mutex<Vec<Finding>>,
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
        });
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
        *lock(&self.findings) = findings;
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
