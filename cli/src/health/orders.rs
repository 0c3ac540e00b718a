//! Reports what operators have ordered: drains and pauses. A forgotten order is easily mistaken for
//! a fault, so each is a notice, and a warning if members do not follow it.

use std::time::{Duration, SystemTime};

use cluster_gossip::{DrainState, DrainStatus, ScheduleStatus};

use super::finding::{Finding, Severity, first_of};
use crate::output::directory::Directory;
use crate::output::drains;
use crate::output::schedules::relative;

/// Time in which every member that knows the order confirms it.
const CONFIRMATION_TIME: Duration = Duration::from_secs(30);

pub(super) fn of_drain(directory: &Directory, drain: &DrainStatus) -> Vec<Finding> {
    let remedy = "Pass its name to `cluster-gossip undrain` when it should serve again.";
    let text = drains::text(directory, drain);
    let notice = Finding::new("drained", "Drained", &drain.target, text, remedy);
    let active = drain.members.iter().filter(|(_, state)| *state == DrainState::Active);
    let order = format!("the drain of {}", directory.label(&drain.target));
    let warning = unconfirmed(directory, (&order, drain.at), active.map(|(id, _)| id), &notice);
    warning.into_iter().chain([notice.with_severity(Severity::Notice)]).collect()
}

pub(super) fn of_pause(directory: &Directory, schedule: &ScheduleStatus) -> Vec<Finding> {
    let (name, Some(pause)) = (&schedule.name, &schedule.pause) else { return Vec::new() };
    let mut text = format!("\"{name}\" was paused {} by {}", relative(pause.at), pause.by);
    if !pause.reason.is_empty() {
        text += &format!(": {}", pause.reason);
    }
    if let Some((_, error)) = schedule.last_failure.as_ref().filter(|_| schedule.is_failing) {
        text += &format!(". Its last run failed: {error}");
    }
    let remedy = "Pass its name to `cluster-gossip schedules resume` when it should run again.";
    let notice = Finding::new("schedule_paused", "Schedule is paused", name, text, remedy);
    let notice = Finding { schedule: Some(name.clone()), ..notice };
    let order = format!("the pause of \"{name}\"");
    let warning = unconfirmed(directory, (&order, pause.at), pause.unconfirmed.iter(), &notice);
    warning.into_iter().chain([notice.with_severity(Severity::Notice)]).collect()
}

/// The warning that accompanies `notice` if some members ignore its order.
fn unconfirmed<'a>(
    directory: &Directory,
    (order, at): (&str, SystemTime),
    members: impl Iterator<Item = &'a String>,
    notice: &Finding,
) -> Option<Finding> {
    let names = Vec::from_iter(members.map(|id| directory.display_name(id)));
    if names.is_empty() || at.elapsed().unwrap_or_default() < CONFIRMATION_TIME {
        return None;
    }
    Some(Finding {
        severity: Severity::Warning,
        kind: "unconfirmed",
        title: "Members ignore an order",
        text: format!("{order} is not confirmed by {}", first_of(&names)),
        remedy: "Upgrade these members if they run an older release. Otherwise check whether they \
                 are stalled or cut off."
            .into(),
        ..notice.clone()
    })
}
