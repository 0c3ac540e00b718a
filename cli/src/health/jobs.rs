//! Finds leader jobs that have failed, and schedules that fail, are overdue or are ambiguous.

use std::collections::BTreeSet;
use std::time::Duration;

use cluster_gossip::{JobFailure, ScheduleStatus, ScheduleVariant};

use super::finding::{Finding, NAMES_MAX, Severity, first_of};
use super::replicas::ROLLOUT_TIME;
use crate::output::directory::Directory;
use crate::output::schedules::{relative, upcoming};
use crate::output::time;

/// How long a failure stays a warning, so that a job that fails every few minutes never looks
/// healthy. The alert `GossipJobFailing` has the same window.
const WARNING_TIME: Duration = Duration::from_secs(600);

/// A warning for each recent failure, or else a notice for the job's last failure.
pub(super) fn of_failures(directory: &Directory, failures: &[JobFailure]) -> Vec<Finding> {
    let mut failures = Vec::from_iter(failures);
    failures.sort_by_key(|failure| failure.age);
    let mut seen = BTreeSet::new();
    failures.retain(|failure| seen.insert(&failure.name) || failure.age < WARNING_TIME);
    let finding = |JobFailure { name, member, age, error, .. }: &JobFailure| {
        let (severity, title, end) = match *age < WARNING_TIME {
            true => (Severity::Warning, "A leader job is failing", "becomes a notice ten minutes"),
            false => (Severity::Notice, "A leader job has failed", "clears a day"),
        };
        let (label, age) = (directory.label(member), time(*age));
        let text = format!("{label} reports: the work for \"{name}\" failed {age} ago: {error}");
        let remedy =
            format!("Fix the cause that the error names. This {end} after the last failure.");
        let finding = Finding::new("job_failed", title, member, text, remedy);
        Finding { election: Some(name.clone()), ..finding.with_severity(severity) }
    };
    failures.into_iter().map(finding).collect()
}

/// A failing schedule soon becomes overdue too, which is not a second problem.
pub(super) fn of_schedule(schedule: &ScheduleStatus) -> Option<Finding> {
    let name = &schedule.name;
    let finding = if schedule.pause.is_some() {
        return None;
    } else if schedule.is_failing {
        let (at, error) = schedule.last_failure.as_ref()?;
        let success = schedule.last_success.map_or("never".into(), relative);
        let mut text =
            format!("\"{name}\" failed {}: {error}. Last success: {success}", relative(*at));
        if let Some(retry) = schedule.next_attempt {
            text += &format!(". Next attempt: {}", upcoming(retry));
        }
        let remedy = "Fix the cause that the error names. This clears when a run succeeds.";
        Finding::new("schedule_failing", "Schedule is failing", name, text, remedy)
    } else if schedule.is_overdue {
        let due = format!("\"{name}\" was due {}", relative(schedule.next_run?));
        let (text, remedy) = match schedule.running_since {
            Some(start) => (
                format!("{due}, but the run that started {} has not ended", relative(start)),
                "If that run hangs, restart the leader, and give the schedule a timeout.",
            ),
            None => (
                format!("{due}, but no run has started"),
                "Check that its election has a leader, and that the hosts' clocks are right.",
            ),
        };
        Finding::new("schedule_overdue", "Schedule is overdue", name, text, remedy)
    } else {
        return None;
    };
    Some(Finding { schedule: Some(name.clone()), ..finding })
}

/// Members that register different timetables. That is normal during a rollout.
pub(super) fn of_disagreement(directory: &Directory, schedule: &ScheduleStatus) -> Option<Finding> {
    let (name, age) = (&schedule.name, schedule.variants.get(1)?.age);
    let variant = |ScheduleVariant { expression, timezone, members, .. }: &ScheduleVariant| {
        let names = Vec::from_iter(members.iter().map(|id| directory.display_name(id)));
        format!("\"{expression}\" ({timezone}) on {}", first_of(&names))
    };
    let variants = Vec::from_iter(schedule.variants.iter().take(NAMES_MAX).map(variant));
    let text = format!("the members of \"{name}\" disagree: {}", variants.join("; "));
    let remedy = "Give all members the same expression and time zone. Until then, the times of the \
                  runs depend on which member leads.";
    let finding = Finding::new(
        "schedule_disagreement",
        "Schedule differs between members",
        name,
        text,
        remedy,
    );
    let severity =
        if age.as_secs_f64() < ROLLOUT_TIME { Severity::Notice } else { Severity::Warning };
    Some(Finding { schedule: Some(name.clone()), ..finding.with_severity(severity) })
}
