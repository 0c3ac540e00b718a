//! The metrics of services and schedules. Their series carry the application's names as labels.

use std::collections::BTreeSet;
use std::time::{SystemTime, UNIX_EPOCH};

use crate::model::EndpointState;
use crate::model::metric::{Place, Reading};
use crate::runtime::api::prometheus::Series;
use crate::runtime::host::clock;
use crate::store::Store;
use crate::store::drains::{DrainState, DrainStatus};
use crate::store::leaders::schedule::ScheduleStatus;
use crate::store::services::ServiceEndpoint;

/// The state of all schedules, and of the services that this node registers or uses. Listing the
/// other services would need an index of all keys.
#[derive(Clone, Debug)]
pub(super) struct AppMetrics {
    pub services: Vec<(String, Vec<ServiceEndpoint>)>,
    schedules: Vec<ScheduleStatus>,
    drains: Vec<DrainStatus>,
}

fn seconds(time: Option<SystemTime>) -> f64 {
    time.and_then(|time| time.duration_since(UNIX_EPOCH).ok()).unwrap_or_default().as_secs_f64()
}

/// The name, help and value of a family that has one series per schedule.
type ScheduleFamily = (&'static str, &'static str, fn(&ScheduleStatus) -> f64);

const SCHEDULE_FAMILIES: [ScheduleFamily; 8] = [
    ("schedule_members", "Members that register the schedule", |it| it.members.len() as f64),
    ("schedule_failing", "1 if no run has succeeded since the last failure", |it| {
        it.is_failing.into()
    }),
    ("schedule_overdue", "1 if a slot has been waiting for more than a minute", |it| {
        it.is_overdue.into()
    }),
    ("schedule_paused", "1 if an operator has paused the schedule", |it| it.pause.is_some().into()),
    ("schedule_expressions", "Different timetables that the members register", |it| {
        it.variants.len() as f64
    }),
    ("schedule_next_run_timestamp_seconds", "The next slot to start", |it| seconds(it.next_run)),
    ("schedule_last_success_timestamp_seconds", "When a run last succeeded, or 0", |it| {
        seconds(it.last_success)
    }),
    ("schedule_last_failure_timestamp_seconds", "When a run last failed, or 0", |it| {
        seconds(it.last_failure.as_ref().map(|failure| failure.0))
    }),
];

impl AppMetrics {
    pub(super) fn read(store: &Store) -> AppMetrics {
        let now = clock::now();
        let with_endpoints = |name: String| (name.clone(), store.service_endpoints(now, &name));
        let (mut names, wanted) = (store.own_service_names(), store.wanted_services(now));
        names.extend(wanted.iter().cloned());
        let mut services: Vec<_> = names.into_iter().map(with_endpoints).collect();
        // The series of a retired service must end, or its alert would fire for ever.
        services.retain(|(name, endpoints)| !endpoints.is_empty() || wanted.contains(name));
        AppMetrics {
            services,
            schedules: store.schedules((now, clock::wall_ms()), BTreeSet::new()),
            drains: store.drains(now),
        }
    }

    /// Totals for the flat lists, which have no labels.
    pub(super) fn readings(&self) -> [Reading; 5] {
        let count =
            |is: fn(&ScheduleStatus) -> bool| self.schedules.iter().filter(|it| is(it)).count();
        let endpoints = self.services.iter().flat_map(|(_, endpoints)| endpoints);
        let is_unhealthy = |it: &&ServiceEndpoint| {
            matches!(it.state, EndpointState::Failing | EndpointState::Unresponsive)
        };
        [
            (
                "service_endpoints_unhealthy",
                "Failing or unresponsive endpoints of the services that this node registers or uses",
                endpoints.filter(is_unhealthy).count(),
            ),
            ("schedules_failing", "Schedules whose last run has failed", count(|it| it.is_failing)),
            ("schedules_overdue", "Schedules whose run is overdue", count(|it| it.is_overdue)),
            ("schedules_paused", "Schedules that are paused", count(|it| it.pause.is_some())),
            ("drains", "Drains that are in force", self.drains.len()),
        ]
        .map(|(name, help, value)| Reading::gauge(name, help, value as u64).placed(Place::FlatOnly))
    }

    pub(super) fn series(&self) -> Vec<Series> {
        let mut all = Vec::new();
        for (name, endpoints) in &self.services {
            all.extend(EndpointState::ALL.map(|state| {
                let count = endpoints.iter().filter(|it| it.state == state).count();
                let help = "Members that register the service, by the state of their endpoint";
                let series = Series::gauge("service_endpoints", help, count as f64);
                // Prometheus on Kubernetes uses the label `service` for the scraped target.
                series.with("service_name", name).with("state", state.word())
            }));
        }
        for (name, help, value) in SCHEDULE_FAMILIES {
            let series = |it: &ScheduleStatus| Series::gauge(name, help, value(it));
            all.extend(self.schedules.iter().map(|it| series(it).with("schedule", &it.name)));
        }
        all.extend(self.drains.iter().map(|drain| {
            let drained = drain.members.iter().filter(|it| it.1 == DrainState::Drained).count();
            let help = "Members that a drain has taken out of service";
            Series::gauge("drained_members", help, drained as f64).with("target", &drain.target)
        }));
        all
    }
}
