//! Follows the replicas of one service or schedule, and decides which of them are missing.
//!
//! The cluster forgets a registration with its member, so it cannot tell "1 of 1" from "1 of 3".

use std::collections::BTreeMap;

use crate::health::history::Seconds;
use crate::health::replicas::ROLLOUT_TIME;

/// Ages that were read at different moments, or from different members, differ by this much.
const AGE_ERROR: Seconds = 2.0;

/// How a replica has ended.
#[derive(Clone, Debug, PartialEq)]
pub enum End {
    Stopped,
    /// Its member was declared dead.
    Crashed,
    /// Its application has exited with this error.
    Error(String),
    /// It was stopped while it was unhealthy for this reason, as a liveness probe does.
    Unhealthy(String),
}

/// The condition of a replica that is registered now.
#[derive(Clone, PartialEq)]
pub(super) enum Condition {
    Healthy,
    Unhealthy(String),
    /// It serves no clients, although nothing is wrong with it.
    Idle,
    Stopping,
}

pub(super) struct Sighting {
    pub member: String,
    pub name: String,
    pub endpoint: String,
    pub condition: Condition,
    /// When this condition began.
    pub since: Seconds,
    /// When the replica began to run. Only its first sighting counts.
    pub started: Seconds,
}

/// A member's report of the error that has ended it.
#[derive(Clone)]
pub(super) struct Exit {
    pub member: String,
    pub name: String,
    pub error: String,
    pub started: Seconds,
    pub at: Seconds,
}

/// What is known about a suspect or dead member.
pub(super) struct Accused {
    pub since: Seconds,
    pub is_dead: bool,
    /// The member that seems to have taken its place.
    pub successor: Option<String>,
}

/// The facts that all replica sets share.
pub(super) struct Context {
    pub now: Seconds,
    /// How long an end is remembered.
    pub keep: Seconds,
    pub accused: BTreeMap<String, Accused>,
}

/// A replica that has ended without being told to.
#[derive(Clone)]
pub struct Lost {
    pub member: String,
    pub name: String,
    pub endpoint: String,
    pub end: End,
    pub age: Seconds,
}

struct Ending {
    how: End,
    at: Seconds,
    /// When the registration vanished, which for a crash is much later.
    noticed: Seconds,
    is_replaced: bool,
}

struct Replica {
    /// The last sighting before it began to stop.
    last: Sighting,
    started: Seconds,
    is_withdrawn: bool,
    suspected: Option<Seconds>,
    is_successor: bool,
    ending: Option<Ending>,
}

impl Replica {
    fn new(last: Sighting) -> Replica {
        let (started, suspected, ending) = (last.started, None, None);
        Replica { last, started, is_withdrawn: false, suspected, is_successor: false, ending }
    }

    /// Whether it leaves a gap that a new replica must fill.
    fn is_missing(&self) -> bool {
        let is_loss = |ending: &Ending| matches!(ending.how, End::Crashed | End::Error(_));
        self.ending.as_ref().is_some_and(|ending| is_loss(ending) && !ending.is_replaced)
    }
}

#[derive(Default)]
pub(super) struct ReplicaSet {
    replicas: BTreeMap<String, Replica>,
    /// When clients last had a replica to call.
    served: Option<Seconds>,
}

impl ReplicaSet {
    pub(super) fn update(&mut self, seen: Vec<Sighting>, exits: &[Exit], cx: &Context) {
        self.record(seen, cx);
        exits.iter().filter(|exit| cx.now - exit.at < cx.keep).for_each(|exit| self.blame(exit));
        self.assign_successors(cx);
        let is_recent = |it: &Replica| {
            it.ending.as_ref().is_none_or(|ending| cx.now - ending.noticed < cx.keep)
        };
        // A dead member stays in the total for as long as it is reported.
        let is_alive = self.replicas.values().any(is_recent);
        self.replicas.retain(|id, it| {
            is_recent(it) || is_alive && it.is_missing() && cx.accused.contains_key(id)
        });
    }

    fn record(&mut self, seen: Vec<Sighting>, cx: &Context) {
        let mut before = std::mem::take(&mut self.replicas);
        for sighting in seen {
            let id = sighting.member.clone();
            match sighting.condition {
                Condition::Stopping => {
                    before.entry(id).and_modify(|known| known.is_withdrawn = true);
                    continue;
                }
                Condition::Healthy | Condition::Unhealthy(_) => self.served = Some(cx.now),
                Condition::Idle => {}
            }
            let mut replica = match before.remove(&id) {
                Some(known @ Replica { ending: None, .. }) => Replica { last: sighting, ..known },
                // A member that returns takes its own place.
                known => Replica { is_successor: known.is_some(), ..Replica::new(sighting) },
            };
            let accused = cx.accused.get(&id);
            replica.suspected = accused.map(|it| replica.suspected.unwrap_or(it.since));
            self.replicas.insert(id, replica);
        }
        for (id, mut replica) in before {
            let ending = replica.ending.get_or_insert_with(|| {
                let how = match &replica.last.condition {
                    Condition::Unhealthy(reason) => End::Unhealthy(reason.clone()),
                    _ => End::Stopped,
                };
                // It has ended since the last update, and its successor may be running already.
                Ending { how, at: cx.now - AGE_ERROR, noticed: cx.now, is_replaced: false }
            });
            // A process that is killed after its withdrawal has only been slow to stop.
            let is_cause = |it: &&Accused| {
                it.is_dead && it.since < ending.noticed + AGE_ERROR && !replica.is_withdrawn
            };
            if let Some(death) = cx.accused.get(&id).filter(is_cause)
                && !matches!(ending.how, End::Error(_) | End::Crashed)
            {
                (ending.how, ending.at) = (End::Crashed, replica.suspected.unwrap_or(death.since));
            }
            self.replicas.insert(id, replica);
        }
    }

    /// The report can arrive after the replica has vanished, or without it ever being seen.
    fn blame(&mut self, exit: &Exit) {
        let Exit { member, name, error, started, at } = exit.clone();
        let replica = self.replicas.entry(member.clone()).or_insert_with(|| {
            let (endpoint, condition) = (String::new(), Condition::Idle);
            let ending = Some(Ending { how: End::Stopped, at, noticed: at, is_replaced: false });
            let last = Sighting { member, name, endpoint, condition, since: at, started };
            Replica { ending, ..Replica::new(last) }
        });
        // With a fixed ID, the report may be that of an earlier process.
        if let Some(ending) = &mut replica.ending
            && replica.last.since < at + AGE_ERROR
            && !matches!(ending.how, End::Error(_))
        {
            (ending.how, ending.at) = (End::Error(error), at);
        }
    }

    /// Lets each new replica replace the one that ended last before it. So if A crashes and B is
    /// then restarted, the new B does not hide the loss of A.
    fn assign_successors(&mut self, cx: &Context) {
        let unassigned = self.replicas.iter().filter(|(_, it)| !it.is_successor);
        let mut new: Vec<_> = unassigned.map(|(id, it)| (it.started, id.clone())).collect();
        new.sort_by(|a, b| a.0.total_cmp(&b.0));
        for (started, id) in new {
            let endings = self.replicas.iter_mut().filter(|(old, _)| **old != id);
            let open = endings.filter_map(|(old, replica)| {
                let is_missing = replica.is_missing();
                let ending = replica.ending.as_mut().filter(|it| !it.is_replaced)?;
                // A supervisor can restart a process before the cluster has noticed its crash.
                let successor = cx.accused.get(old).and_then(|it| it.successor.as_ref());
                let follows = started > ending.at || is_missing && successor == Some(&id);
                (follows && (is_missing || started - ending.at < ROLLOUT_TIME)).then_some(ending)
            });
            if let Some(ending) = open.max_by(|a, b| a.at.total_cmp(&b.at)) {
                ending.is_replaced = true;
                self.replicas.entry(id).and_modify(|it| it.is_successor = true);
            }
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.replicas.is_empty()
    }

    /// Whether nothing serves any more, and the last replica was not stopped cleanly.
    pub(super) fn is_down(&self, cx: &Context) -> bool {
        let endings = self.replicas.values().filter_map(|it| it.ending.as_ref());
        let is_loss = |ending: &Ending| ending.how != End::Stopped;
        let last = endings
            .max_by(|a, b| a.noticed.total_cmp(&b.noticed).then(is_loss(a).cmp(&is_loss(b))));
        last.is_some_and(|last| {
            is_loss(last)
                && cx.now - last.noticed < cx.keep
                && self.served.is_none_or(|served| served < last.noticed)
        })
    }

    /// The replicas that have not been replaced. One that was stopped while it was unhealthy counts
    /// only in an outage, because a rollout that repairs it starts its successor first.
    pub(super) fn lost(&self, cx: &Context) -> Vec<Lost> {
        let is_down = self.is_down(cx);
        let lost = |replica: &Replica| {
            let ending = replica.ending.as_ref().filter(|it| !it.is_replaced)?;
            (replica.is_missing() || is_down && ending.how != End::Stopped).then(|| Lost {
                member: replica.last.member.clone(),
                name: replica.last.name.clone(),
                endpoint: replica.last.endpoint.clone(),
                end: ending.how.clone(),
                age: (cx.now - ending.at).max(0.0),
            })
        };
        let mut all = Vec::from_iter(self.replicas.values().filter_map(lost));
        all.sort_by(|a, b| a.name.cmp(&b.name));
        all
    }
}

#[cfg(test)]
mod tests;
