//! `schedules`: lists schedules, and runs, pauses or resumes one.

use std::time::{Duration, SystemTime};

use clap::{Args, Subcommand};
use cluster_gossip::{
    Node, Order, OrderStatus, RunStatus, ScheduleStatus, Value, schedule_pause_key,
};
use serde_json::json;

use crate::commands::common::orders::{self, Pending, SILENT};
use crate::commands::services::not_found;
use crate::failure::{Failure, Outcome};
use crate::health::applications::Applications;
use crate::options::{Access, Options};
use crate::output::author;
use crate::output::directory::Directory;
use crate::output::events::timestamp;
use crate::output::schedules::relative;
use crate::output::text::escape;
use crate::output::{Output, time};
use crate::session::access::{observer, witness};

/// The arguments of `schedules`.
#[derive(Args, Debug)]
#[command(disable_help_subcommand = true)]
pub struct Schedules {
    /// List only this schedule, with its recent runs.
    name: Option<String>,
    #[command(subcommand)]
    pub action: Option<Action>,
}

#[derive(Debug, Subcommand)]
pub enum Action {
    /// Start one extra run now, even if the schedule is paused.
    ///
    /// The run waits for a run in progress, is not retried, and does not advance the schedule. The
    /// command does not wait for it to end.
    Run {
        /// Name of the schedule.
        name: String,
    },
    /// Start no scheduled run until `resume`. A run in progress continues.
    Pause {
        /// Name of the schedule.
        name: String,
        /// Human-readable reason, visible to all members.
        #[arg(long, value_name = "TEXT", value_parser = orders::reason)]
        reason: Option<String>,
    },
    /// End a pause. The slots that were missed do not run.
    Resume {
        /// Name of the schedule.
        name: String,
    },
}

pub fn run(options: &Options, out: &mut Output, args: &Schedules) -> Outcome {
    let access = &options.access;
    match (&args.name, &args.action) {
        (only, None) => list(access, out, only.as_deref()),
        (None, Some(Action::Run { name })) => request(access, out, name),
        (None, Some(Action::Pause { name, reason })) => pause(access, out, name, reason.as_deref()),
        (None, Some(Action::Resume { name })) => resume(access, out, name),
        (Some(name), Some(_)) => Err(Failure::Usage(format!(
            "unexpected argument {name:?}; the name follows the action, as in `schedules run NAME`"
        ))),
    }
}

fn list(access: &Access, out: &mut Output, only: Option<&str>) -> Outcome {
    let node = observer(access)?;
    let (mut all, directory) = (node.schedules()?, Directory::read(&node)?);
    all.retain(|schedule| only.is_none_or(|only| only == schedule.name));
    let applications = Applications::read(&node)?;
    let running = applications.running();
    if out.is_json() {
        out.json(&all.iter().map(|it| running.schedule_json(&directory, it)).collect())?;
    } else if !all.is_empty() {
        let row = |schedule: &ScheduleStatus| {
            let failure = schedule.last_failure.as_ref();
            [
                schedule.name.clone(),
                format!("{} ({})", schedule.expression, schedule.timezone),
                running.schedule_status(schedule).to_owned(),
                running.next_run(schedule).map_or("-".into(), relative),
                schedule.last_success.map_or("-".into(), relative),
                failure.map_or("-".into(), |(at, error)| format!("{}: {error}", relative(*at))),
            ]
        };
        let head = ["SCHEDULE", "EXPRESSION", "STATUS", "NEXT RUN", "LAST SUCCESS", "LAST FAILURE"];
        out.table(head, &all.iter().map(row).collect::<Vec<_>>())?;
        let mut notes =
            Vec::from_iter(all.iter().flat_map(|it| notes(&directory, it, only.is_some())));
        notes.extend(all.iter().filter(|it| running.is_drained(it)).map(|it| {
            format!("{} cannot run, because all its members are drained", escape(&it.name))
        }));
        if !notes.is_empty() {
            out.line(&format!("\n{}", notes.join("\n")))?;
        }
        if let Some(schedule) = only.and(all.first()).filter(|it| !it.runs.is_empty()) {
            let head = ["SLOT", "STARTED", "TOOK", "MEMBER", "REQUESTED BY", "OUTCOME"];
            out.line("")?;
            out.table(head, &schedule.runs.iter().map(run_row).collect::<Vec<_>>())?;
        }
    }
    if all.is_empty() { Err(not_found("schedule", only)) } else { Ok(()) }
}

/// Escaped lines about what the table has no room for.
fn notes(directory: &Directory, schedule: &ScheduleStatus, is_detailed: bool) -> Vec<String> {
    let line = |what: &str, order: &OrderStatus| {
        let separator = if order.reason.is_empty() { "" } else { ": " };
        format!("{what} {} by {}{separator}{}", relative(order.at), order.by, order.reason)
    };
    let resumption = schedule.resumption.iter().filter(|_| is_detailed);
    let mut all = Vec::from_iter(schedule.pause.iter().map(|it| line("was paused", it)));
    all.extend(resumption.map(|it| line("was resumed", it)));
    all.extend(schedule.requests.iter().map(|it| line("has a waiting run, requested", it)));
    for variant in schedule.variants.iter().filter(|_| schedule.variants.len() > 1) {
        let members = Vec::from_iter(variant.members.iter().map(|id| directory.display_name(id)));
        let (expression, zone) = (&variant.expression, &variant.timezone);
        all.push(format!("is registered as {expression} ({zone}) on {}", members.join(", ")));
    }
    all.iter().map(|line| escape(&format!("{} {line}", schedule.name))).collect()
}

fn run_row(run: &RunStatus) -> [String; 6] {
    let took = run.ended.map(|ended| ended.duration_since(run.started).unwrap_or_default());
    let separator = if run.error.is_empty() { "" } else { ": " };
    [
        timestamp(run.slot),
        relative(run.started),
        took.map_or("-".into(), time),
        run.member.clone(),
        run.requested_by.clone().unwrap_or("-".into()),
        format!("{}{separator}{}", run.outcome, run.error),
    ]
}

fn find(node: &Node, name: &str) -> Outcome<ScheduleStatus> {
    let found = node.schedules()?.into_iter().find(|schedule| schedule.name == name);
    found.ok_or_else(|| not_found("schedule", Some(name)))
}

/// Stores a pause or its end, and waits until all members of the schedule have confirmed it.
fn switch(access: &Access, witness: &Node, before: ScheduleStatus, order: &Order) -> Outcome {
    let name = &before.name;
    orders::store(access, witness, (&schedule_pause_key(name), order), None)?;
    let pending = || {
        let schedule = find(witness, name)?;
        let stored =
            if order.action == Order::PAUSE { schedule.pause } else { schedule.resumption };
        let missing = stored.map_or(schedule.members, |stored| stored.unconfirmed);
        Ok(missing.into_iter().map(|id| (id, SILENT)).collect())
    };
    match orders::await_members(witness, access.timeout, before.members.clone(), pending)? {
        None => Ok(()),
        Some(lines) => Err(Failure::Other(format!(
            "the order to {} {name:?} is stored, but not all members follow it:{lines}",
            order.action
        ))),
    }
}

fn pause(access: &Access, out: &mut Output, name: &str, reason: Option<&str>) -> Outcome {
    let witness = witness(access)?;
    let order = orders::new(Order::PAUSE, reason);
    switch(access, &witness, find(&witness, name)?, &order)?;
    let mut text = format!("{} is paused", escape(name));
    if let Some(start) = find(&witness, name)?.running_since {
        text += &format!("; the run that started {} continues", relative(start));
    }
    out.result(&text, &json!({ "schedule": name, "paused": true, "by": order.by }))
}

fn has_pause(node: &Node, name: &str) -> bool {
    let Ok(Some(entry)) = node.get_shared(&schedule_pause_key(name)) else { return false };
    let Some(Value::Json(text)) = entry.value() else { return false };
    Order::decode(&text).is_some_and(|order| order.action == Order::PAUSE)
}

fn resume(access: &Access, out: &mut Output, name: &str) -> Outcome {
    let witness = witness(access)?;
    let schedule = match find(&witness, name) {
        // The pause has outlived its schedule, and would apply to the next one of that name.
        Err(Failure::NotFound(_)) if has_pause(&witness, name) => {
            orders::delete(access, &witness, &schedule_pause_key(name))?;
            let result = json!({ "schedule": name, "paused": false, "by": author::current() });
            let text = format!("the pause of {} is removed; no member registers it", escape(name));
            return out.result(&text, &result);
        }
        found => found?,
    };
    // Resuming a schedule that is not paused would drop a slot that is being retried.
    if schedule.pause.is_none() {
        let result = json!({ "schedule": name, "paused": false, "by": null });
        return out.result(&format!("{} is not paused", escape(name)), &result);
    }
    let order = orders::new(Order::RESUME, None);
    switch(access, &witness, schedule, &order)?;
    let result = json!({ "schedule": name, "paused": false, "by": order.by });
    out.result(&format!("{} is resumed", escape(name)), &result)
}

fn requested_run(schedule: &ScheduleStatus, slot: SystemTime) -> Option<&RunStatus> {
    schedule.runs.iter().find(|run| run.requested_by.is_some() && run.slot == slot)
}

/// Who keeps a requested run from starting. Nobody, if it only waits for a run in progress.
fn delaying(schedule: ScheduleStatus, slot: SystemTime) -> Pending {
    let request = schedule.requests.iter().find(|request| request.at == slot);
    let has_confirmed = |id: &String| request.is_some_and(|it| !it.unconfirmed.contains(id));
    match &schedule.leader {
        _ if requested_run(&schedule, slot).is_some() => Pending::new(),
        Some(leader) if !has_confirmed(leader) => [(leader.clone(), SILENT)].into(),
        Some(_) if schedule.running_since.is_some() => Pending::new(),
        Some(leader) => [(leader.clone(), "is the leader, but has not started the run")].into(),
        None => {
            let why = "is not the leader; it may be drained, or `check` says why nobody leads";
            schedule.members.into_iter().map(|id| (id, why)).collect()
        }
    }
}

fn request(access: &Access, out: &mut Output, name: &str) -> Outcome {
    let witness = witness(access)?;
    if find(&witness, name)?.members.is_empty() {
        let text = format!("no running member registers the schedule {name:?}, so it cannot run");
        return Err(Failure::NotFound(text));
    }
    let (key, order) = witness.draft_run_request(name, &author::current())?;
    let slot = SystemTime::UNIX_EPOCH + Duration::from_millis(order.at.unsigned_abs());
    orders::store(access, &witness, (&key, &order), None)?;
    let pending = || Ok(delaying(find(&witness, name)?, slot));
    if let Some(lines) = orders::await_members(&witness, access.timeout, [], pending)? {
        // Otherwise the job would run at some later time, when nobody expects it.
        orders::delete(access, &witness, &key)?;
        let text = format!("no run of {name:?} has started, so the request is withdrawn:{lines}");
        return Err(Failure::Other(text));
    }
    let schedule = find(&witness, name)?;
    let member = requested_run(&schedule, slot).map(|run| &run.member);
    let state = member.map_or("is waiting for the run in progress".into(), |member| {
        format!("has started on {}", escape(member))
    });
    let (shown, slot) = (escape(name), timestamp(slot));
    let text = format!("the run for {slot} {state}; `schedules {shown}` shows its outcome");
    out.result(&text, &json!({ "schedule": name, "slot": slot, "by": order.by, "member": member }))
}
