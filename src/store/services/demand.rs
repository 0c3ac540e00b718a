//! Publishes which services this node's clients ask for in vain.
//!
//! A service without members leaves no trace in the cluster. Only its clients can tell an outage
//! from a service that was retired.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::lock::Mutex;
use crate::model::keys::{SERVICE_PREFIX, WANTED_PREFIX};
use crate::store::Store;
use crate::time::Time;

/// How long a lookup counts as demand.
const DEMAND_TTL: Duration = Duration::from_secs(60);

/// Bounds the entries if an application derives service names from its input.
const WANTED_MAX: usize = 32;

/// The time of the last failed lookup of each service. No other lock is taken under this one.
#[derive(Default)]
pub(super) struct Demand(Mutex<BTreeMap<String, Time>>);

impl Store {
    /// Notes that the application has asked for a service that has no healthy endpoint.
    pub(super) fn note_demand(&self, now: Time, name: &str) {
        let is_observer = self.settings().observer;
        let mut wanted = self.services.demand.0.lock();
        if let Some(asked_at) = wanted.get_mut(name) {
            *asked_at = now;
            return;
        }
        // An observer publishes nothing, so no review makes room.
        if is_observer {
            wanted.retain(|_, asked_at| now.since(*asked_at) < DEMAND_TTL);
        }
        if wanted.len() < WANTED_MAX {
            wanted.insert(name.to_owned(), now);
        }
    }

    /// The services that the application has recently asked for in vain.
    pub(crate) fn wanted_services(&self, now: Time) -> Vec<String> {
        let wanted = self.services.demand.0.lock();
        let recent = wanted.iter().filter(|(_, asked_at)| now.since(**asked_at) < DEMAND_TTL);
        recent.map(|(name, _)| name.clone()).collect()
    }

    /// Updates the entries. Lookups do not write them, so that a brief gap causes no traffic.
    pub(super) fn publish_demand(&self, now: Time) {
        let wanted = self.services.demand.0.lock().clone();
        for (name, asked_at) in wanted {
            let is_wanted = now.since(asked_at) < DEMAND_TTL
                && self.get(now, None, &[SERVICE_PREFIX, &name].concat(), false).is_empty();
            let key = [WANTED_PREFIX, &name].concat();
            // A banned node cannot write. The next review tries again.
            if self.set_reserved_text(now, &key, is_wanted.then_some("")).is_ok() && !is_wanted {
                self.services.demand.0.lock().remove(&name);
            }
        }
    }
}
