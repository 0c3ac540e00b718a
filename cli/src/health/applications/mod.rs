//! What runs where: the registered services and schedules, including the replicas that are gone.
//!
//! `check` updates this once, so it knows only the errors that members have reported, and what
//! clients ask for. A [`Monitor`](super::Monitor) also sees crashes, failed checks and clean stops.

mod exits;
mod findings;
mod replica_set;
mod service;

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant, SystemTime};

use cluster_gossip::{
    Accusation, Config, EndpointState, MemberStatus, Node, Query, SCHEDULE_RECORD_PREFIX,
    ScheduleStatus, ServiceEndpoint,
};

use super::candidates::or_empty;
use super::endpoints::{is_healthy, is_unhealthy};
use super::finding::Finding;
use crate::failure::Outcome;
use crate::output::directory::Directory;
use crate::output::events::timestamp;
use crate::output::{age, drains, schedules};
pub use replica_set::Lost;
use replica_set::{Accused, Condition, Context, Exit, ReplicaSet, Sighting};
pub use service::ServiceState;

/// The entries by which members register a schedule.
const SCHEDULE_PREFIX: &str = "cluster:schedule/";

/// The entries that name a service for which a member's clients ask in vain.
const WANTED_PREFIX: &str = "cluster:wanted/";

type ByName<T> = BTreeMap<String, T>;

/// The result of the last update.
#[derive(Clone, Default)]
pub struct Running {
    pub services: ByName<ServiceState>,
    /// The schedules whose last member was not stopped cleanly, with the members that they lack.
    pub lost_schedules: ByName<Vec<Lost>>,
    /// The members that have confirmed a drain.
    drained: BTreeSet<String>,
}

impl Running {
    /// A schedule's status, which tells a lost schedule from one that was stopped.
    pub fn schedule_status(&self, schedule: &ScheduleStatus) -> &'static str {
        match schedules::status(schedule) {
            _ if self.lost_schedules.contains_key(&schedule.name) => "down",
            "waiting" if self.is_drained(schedule) => "drained",
            status => status,
        }
    }

    /// Whether a schedule has members, but all of them are drained.
    pub fn is_drained(&self, schedule: &ScheduleStatus) -> bool {
        !schedule.members.is_empty() && schedule.members.iter().all(|id| self.drained.contains(id))
    }

    /// A schedule's next run, if any member can start it.
    pub fn next_run(&self, schedule: &ScheduleStatus) -> Option<SystemTime> {
        schedules::next_run(schedule).filter(|_| !self.is_drained(schedule))
    }

    /// A schedule as JSON, with the status and the next run from above.
    pub fn schedule_json(
        &self,
        directory: &Directory,
        schedule: &ScheduleStatus,
    ) -> serde_json::Value {
        let mut json = schedules::json(directory, schedule);
        json["status"] = self.schedule_status(schedule).into();
        json["next_run"] = self.next_run(schedule).map(timestamp).into();
        json
    }
}

pub struct Applications {
    began: Instant,
    keep: Duration,
    services: ByName<ReplicaSet>,
    schedules: ByName<ReplicaSet>,
    running: Running,
    has_history: bool,
}

impl Applications {
    pub fn new(node: &Node) -> Outcome<Applications> {
        Ok(Applications {
            began: Instant::now(),
            keep: Config::parse_duration(&node.setting("departed_grace")?).unwrap_or_default(),
            services: ByName::new(),
            schedules: ByName::new(),
            running: Running::default(),
            has_history: false,
        })
    }

    /// The state at this moment, for a command that has no history.
    pub fn read(node: &Node) -> Outcome<Applications> {
        exits::await_arrival(node)?;
        let mut applications = Applications::new(node)?;
        applications.update(node, &[], |_| None)?;
        Ok(applications)
    }

    pub fn running(&self) -> &Running {
        &self.running
    }

    /// `lost` are the deaths that the node no longer lists. `successor` estimates which member has
    /// replaced a dead one.
    pub(super) fn update(
        &mut self,
        node: &Node,
        lost: &[Accusation],
        successor: impl Fn(&str) -> Option<String>,
    ) -> Outcome {
        let (endpoints, registrations) =
            (node.services()?, node.get(Query::prefix(SCHEDULE_PREFIX))?);
        // Read second, so that a member that dies in between is not taken to have stopped.
        let accusations = [node.accusations()?, lost.to_vec()].concat();
        let (directory, now) = (Directory::read(node)?, self.began.elapsed().as_secs_f64());
        let accused = accusations.into_iter().map(|Accusation { member, status, age, .. }| {
            let (since, is_dead) = (now - age.as_secs_f64(), status == MemberStatus::Dead);
            let accused = Accused { since, is_dead, successor: successor(&member) };
            (member, accused)
        });
        let cx = Context { now, keep: self.keep.as_secs_f64(), accused: accused.collect() };
        let exits = exits::read(node, now)?;
        let uptimes = self.initial_uptimes(node)?;
        let sighting = |member: &str, endpoint: &str, condition, age: Duration| Sighting {
            member: member.to_owned(),
            name: directory.display_name(member).to_owned(),
            endpoint: endpoint.to_owned(),
            condition,
            since: now - age.as_secs_f64(),
            started: now - uptimes.get(member).map_or(age, |it| age.max(*it)).as_secs_f64(),
        };

        let of_endpoint =
            |it: &ServiceEndpoint| sighting(&it.member, &it.endpoint, condition(it), it.age);
        let seen = endpoints.iter().map(|(name, all)| (name.clone(), all.iter().map(of_endpoint)));
        let seen = seen.map(|(name, all)| (name, all.collect())).collect();
        update_all(&mut self.services, seen, ("service ", &exits), &cx);
        let mut services = ByName::<ServiceState>::new();
        for (name, set) in &self.services {
            let service = services.entry(name.clone()).or_default();
            (service.lost, service.has_failed) = (set.lost(&cx), set.is_down(&cx));
        }
        for (name, endpoints) in endpoints {
            services.entry(name).or_default().endpoints = endpoints;
        }
        for entry in node.get(Query::prefix(WANTED_PREFIX))? {
            let service = services.entry(entry.key()[WANTED_PREFIX.len()..].into()).or_default();
            service.clients.push(directory.display_name(entry.member()).to_owned());
        }
        services.values_mut().filter(|it| it.status() == "stopped").for_each(|it| it.lost.clear());

        let mut seen = ByName::<Vec<_>>::new();
        for entry in &registrations {
            let replicas = seen.entry(entry.key()[SCHEDULE_PREFIX.len()..].into()).or_default();
            replicas.push(sighting(entry.member(), "", Condition::Healthy, age(entry)));
        }
        update_all(&mut self.schedules, seen, ("schedule ", &exits), &cx);
        let down = self.schedules.iter().filter(|(_, set)| set.is_down(&cx));
        let mut lost_schedules =
            ByName::from_iter(down.map(|(name, set)| (name.clone(), set.lost(&cx))));
        // Deleting its record retires a schedule. One that has never had a leader has no record.
        if !lost_schedules.is_empty() {
            for deleted in
                or_empty(node.shared_versions())?.iter().filter(|it| it.value().is_none())
            {
                deleted
                    .key()
                    .strip_prefix(SCHEDULE_RECORD_PREFIX)
                    .and_then(|name| lost_schedules.remove(name));
            }
        }
        let drained = drains::confirmed_members(&node.drains()?);
        self.running = Running { services, lost_schedules, drained };
        Ok(())
    }

    /// The members' uptimes at the first update, and nothing later. An endpoint's age restarts with
    /// each change of its state, so it dates only the replicas that appear between two updates.
    fn initial_uptimes(&mut self, node: &Node) -> Outcome<BTreeMap<String, Duration>> {
        if std::mem::replace(&mut self.has_history, true) {
            return Ok(BTreeMap::new());
        }
        Ok(node.members()?.iter().map(|it| (it.id().to_owned(), it.status_age())).collect())
    }

    /// `reported` are the dead members that have a finding of their own.
    pub fn findings(&self, reported: &BTreeSet<&str>) -> Vec<Finding> {
        let Running { services, lost_schedules, .. } = &self.running;
        let of_service =
            |(name, it): (&String, _)| findings::of_service(name, it, reported, self.keep);
        let of_schedule =
            |(name, lost): (&String, &Vec<Lost>)| findings::of_schedule(name, lost, self.keep);
        services
            .iter()
            .filter_map(of_service)
            .chain(lost_schedules.iter().map(of_schedule))
            .collect()
    }
}

fn condition(endpoint: &ServiceEndpoint) -> Condition {
    match endpoint.state {
        _ if is_healthy(endpoint) => Condition::Healthy,
        _ if is_unhealthy(endpoint) => Condition::Unhealthy(endpoint.reason.clone()),
        EndpointState::Stopping => Condition::Stopping,
        _ => Condition::Idle,
    }
}

/// `kind` begins the keys of `exits` that belong to these sets.
fn update_all(
    sets: &mut ByName<ReplicaSet>,
    mut seen: ByName<Vec<Sighting>>,
    (kind, exits): (&str, &ByName<Vec<Exit>>),
    cx: &Context,
) {
    let failed = exits.keys().filter_map(|line| line.strip_prefix(kind));
    for name in seen.keys().map(String::as_str).chain(failed) {
        sets.entry(name.to_owned()).or_default();
    }
    sets.retain(|name, set| {
        let exits = exits.get(&[kind, name].concat()).map_or(&[][..], Vec::as_slice);
        set.update(seen.remove(name).unwrap_or_default(), exits, cx);
        !set.is_empty()
    });
}
