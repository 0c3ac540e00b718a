//! Finds the services and schedules that have lost their replicas.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::replica_set::Lost;
use super::service::ServiceState;
use crate::health::finding::{Finding, NAMES_MAX, Severity, first_of};
use crate::output::time;

/// The replicas by cause, because they usually share one.
fn causes(lost: &[Lost]) -> Vec<String> {
    let mut by_reason = BTreeMap::<String, Vec<&str>>::new();
    lost.iter().for_each(|each| by_reason.entry(each.reason()).or_default().push(&each.name));
    let causes = by_reason.iter().map(|(reason, names)| format!("{} {reason}", first_of(names)));
    causes.take(NAMES_MAX).collect()
}

/// `reported` are the dead members that have a finding of their own.
pub(super) fn of_service(
    name: &str,
    service: &ServiceState,
    reported: &BTreeSet<&str>,
    keep: Duration,
) -> Option<Finding> {
    let is_news = |lost: &Lost| lost.age < keep.as_secs_f64() && !reported.contains(&*lost.member);
    let (mut causes, keep) = (causes(&service.lost), time(keep));
    let finding = if service.is_down() {
        let withdrawn = service.endpoints.first().map(|endpoint| &endpoint.reason);
        causes
            .extend(withdrawn.map(|reason| format!("an endpoint is withdrawn, because {reason}")));
        causes.extend(service.demand());
        let text = format!("\"{name}\" has no endpoint to call: {}", causes.join("; "));
        let remedy = match service.has_failed {
            true => format!(
                "Check the logs of its replicas, and restart them. If it was retired, this ends \
                 {keep} after its last replica, unless clients still ask for it."
            ),
            false => {
                "Start or undrain the service, or correct its name in the clients. This ends a \
                      minute after their last lookup."
                    .to_owned()
            }
        };
        Finding::new("service_down", "Service is down", name, text, remedy)
    } else if service.healthy() > 0 && service.lost.iter().any(is_news) {
        let (healthy, expected) = (service.healthy(), service.expected());
        let text =
            format!("\"{name}\" has {healthy} of {expected} replicas: {}", causes.join("; "));
        let remedy = format!(
            "Check the logs of the lost replicas, and restart them. Otherwise this ends {keep} \
             after the last loss."
        );
        Finding::new("service_short", "Service has lost replicas", name, text, remedy)
            .with_severity(Severity::Warning)
    } else {
        return None;
    };
    Some(Finding { service: Some(name.to_owned()), ..finding })
}

pub(super) fn of_schedule(name: &str, lost: &[Lost], keep: Duration) -> Finding {
    let text = format!("no member runs \"{name}\" any more: {}", causes(lost).join("; "));
    let remedy = format!(
        "Check the logs of these members, and restart them. If the schedule was retired, this \
         ends {} after its last member.",
        time(keep)
    );
    let finding =
        Finding::new("schedule_down", "Schedule has lost its members", name, text, remedy);
    Finding { schedule: Some(name.to_owned()), ..finding }
}
