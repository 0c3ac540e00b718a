//! The registry: an outside list of the running members, which tells a lost host from a partition.
//! docs/reference/registry.md has the rules. Elections read the results in `cx.members.registry`.
//!
//! | File | Job |
//! | --- | --- |
//! | this one | Schedules the lookups, draws the conclusions, and warns |
//! | [`standing`] | Whether the registry has dropped this node |
//! | [`registrants`] | Which other members it has dropped, and whether it can be trusted |
//! | [`coverage`] | Whether this node reaches everything that is listed |
//! | [`statement`] | The entry `cluster:registry` |
//!
//! Uses the timer `Registry`, and reads the registry report in `VOTERS`.

mod coverage;
mod registrants;
mod standing;
mod statement;

use std::collections::BTreeSet;
use std::fmt::Write;
use std::net::SocketAddr;
use std::time::Duration;

use xxhash_rust::xxh3::xxh3_64;

use crate::engine::context::Context;
use crate::engine::telemetry::warnings::WARNING_INTERVAL;
use crate::engine::timers::Timer;
use crate::engine::{Action, Reached};
use crate::error::Status;
use crate::model::{LifeId, Listing};
use crate::time::Time;
use crate::wire::frame::VotersUpdate;
use coverage::Coverage;
use registrants::{Answer, Registrants};
use standing::Standing;

/// The lookup interval of a node that has campaigned. Members rely on each other's interval, so no
/// release may lengthen it.
const INTERVAL: Duration = Duration::from_secs(1);

/// The lookup interval while an election has no leader, when each interval prolongs an outage.
const INTERVAL_VACANT: Duration = Duration::from_millis(250);

/// The lookup interval of other nodes, which only report the list.
const INTERVAL_IDLE: Duration = Duration::from_secs(10);

/// The TTL of a source that states none. It is the default of CoreDNS.
const TTL_ASSUMED: Duration = Duration::from_secs(5);

/// The lowest TTL, because even an uncached answer takes time to arrive.
const TTL_MIN: Duration = Duration::from_secs(1);

/// What this node's elections need from the registry.
#[derive(Debug, Default)]
pub(crate) struct Demand {
    pub has_campaigned: bool,
    pub lacks_leader: bool,
    /// The shortest lease of its elections.
    pub lease_min: Option<Duration>,
    /// The voters of all its elections.
    pub voters: BTreeSet<LifeId>,
}

/// This node's view of its registry.
#[derive(Debug, Default)]
pub(crate) struct Registry {
    name: String,
    /// The start of the last lookup.
    asked_at: Option<Time>,
    is_asking: bool,
    /// The last answer that was not empty, and when it came. The start of this node until then.
    listing: Listing,
    answered_at: Time,
    /// Why the last lookup failed.
    error: Option<String>,
    /// The highest TTL so far, because a cache reports only the time that remains.
    ttl_max: Option<Duration>,
    standing: Standing,
    registrants: Registrants,
    coverage: Coverage,
}

impl Registry {
    /// `None` without the setting.
    pub(crate) fn new(cx: &mut Context) -> Option<Box<Registry>> {
        if !cx.settings.has_registry() {
            return None;
        }
        cx.members.registry.incomplete_until = Some(Time::NEVER);
        let name = cx.settings.registry_name();
        cx.members.registry.name_hash = Some(xxh3_64(name.as_bytes()));
        let mut registry = Box::new(Registry { name, answered_at: cx.now, ..Registry::default() });
        registry.on_timeout(cx, &Demand::default());
        Some(registry)
    }

    /// The time after which every candidate knows of a change of the registry.
    fn lag(&self, cx: &Context) -> Duration {
        let explicit = Some(cx.settings.registry_ttl).filter(|ttl| !ttl.is_zero());
        INTERVAL + explicit.or(self.ttl_max).unwrap_or(TTL_ASSUMED).max(TTL_MIN)
    }

    /// Starts a lookup if one is due, and follows the members.
    pub(crate) fn on_timeout(&mut self, cx: &mut Context, demand: &Demand) {
        if !cx.is_staying() {
            return;
        }
        let interval = if demand.lacks_leader { INTERVAL_VACANT } else { INTERVAL };
        cx.timers.set(Timer::Registry, cx.now + interval);
        let has_waited = |time| self.asked_at.is_none_or(|at| at + time <= cx.now);
        if self.is_asking {
            if has_waited(INTERVAL) {
                cx.members.registry.all_reached_for = None;
            }
        } else if demand.has_campaigned || has_waited(INTERVAL_IDLE) {
            self.is_asking = true;
            self.asked_at = Some(cx.now);
            cx.actions.push_back(Action::ListRegistry(cx.settings.registry.clone()));
        }
        // After a pause, only the end of a new lookup moves the deadline.
        if cx.members.registry.review_by.is_some_and(|deadline| cx.now <= deadline) {
            cx.members.registry.review_by = Some(cx.now + self.lag(cx));
        }
        self.registrants.refresh(cx, &self.name, &demand.voters);
        self.publish(cx);
        self.warn(cx, demand);
    }

    /// Handles the end of a lookup.
    pub(crate) fn on_answer(
        &mut self,
        cx: &mut Context,
        answer: Result<Listing, String>,
        demand: &Demand,
    ) {
        let Some(asked_at) = self.asked_at.filter(|_| self.is_asking) else { return };
        self.is_asking = false;
        // A member that this node has just met may be in the previous answer only.
        self.registrants.refresh(cx, &self.name, &demand.voters);
        self.note_listing(cx);
        self.error = match answer {
            Ok(listing) if listing.endpoints.is_empty() => Some("it lists nobody".to_owned()),
            Ok(listing) => {
                self.ttl_max = self.ttl_max.max(listing.ttl);
                self.listing = listing;
                self.answered_at = cx.now;
                None
            }
            Err(why) => Some(why),
        };
        let lag = self.lag(cx);
        if self.error.is_none() && cx.members.role().is_listed() {
            self.standing.on_answer(cx, &self.listing, lag);
            self.coverage.on_answer(cx, &self.listing, lag);
        }
        if self.standing.was_listed() {
            let findings = &cx.members.registry;
            if findings.review_by.is_none_or(|deadline| deadline < asked_at) {
                // No answer shows whether this node was dropped and listed again during its pause.
                if demand.lease_min.is_some_and(|lease| findings.is_outdated(cx.now, lease)) {
                    self.standing.count_drop(cx);
                }
                cx.members.registry.review_by = Some(cx.now + lag);
            }
        }
        self.note_listing(cx);
        if self.error.is_none() && self.listing.contains(cx.members.local().claim.address) {
            self.standing.confirm(cx, asked_at, lag);
            self.registrants.on_answer(cx, &self.listing, asked_at, lag);
            cx.members.registry.all_reached_for = self.coverage.complete_for(cx.now);
        } else {
            self.registrants.on_inconclusive(cx.now);
            cx.members.registry.all_reached_for = None;
        }
        cx.members.registry.unlisted = self.registrants.unlisted(&demand.voters, lag);
        let was_dropped = demand.has_campaigned && cx.members.registry.drops > 0;
        if was_dropped || demand.lacks_leader || !cx.members.registry.unlisted.is_empty() {
            self.coverage.probe(cx);
        }
        self.publish(cx);
    }

    /// Handles the result of a TCP probe.
    pub(crate) fn on_connected(&mut self, cx: &Context, to: SocketAddr, reached: Reached) {
        self.coverage.on_connected(cx, to, reached);
    }

    /// Handles the part of `VOTERS` that concerns the registry.
    pub(crate) fn on_voters(&mut self, cx: &mut Context, from: LifeId, update: &VotersUpdate) {
        let answer = Answer { listing: &self.listing, is_recent: self.has_recent_answer(cx) };
        self.registrants.on_voters(cx, from, update, answer);
    }

    /// Handles a request to retire the members with these IDs.
    pub(crate) fn on_members_retired(&mut self, cx: &Context, ids: &[String]) {
        self.registrants.on_retired(cx, ids);
    }

    fn has_recent_answer(&self, cx: &Context) -> bool {
        cx.now <= self.answered_at + self.lag(cx)
    }

    fn note_listing(&mut self, cx: &Context) {
        let answer = Answer { listing: &self.listing, is_recent: self.has_recent_answer(cx) };
        self.registrants.note_listing(answer);
    }

    fn publish(&self, cx: &mut Context) {
        cx.members.registry.registrations = self.registrants.registrations();
        if cx.members.role().writes() && cx.is_staying() {
            statement::publish(cx, &self.name);
        }
    }

    /// Why the registry is of no use to this node. A rollout causes none of these for long.
    fn fault(&self, cx: &Context, is_candidate: bool) -> Option<String> {
        let own = &cx.members.local().claim;
        let is_lasting = |since| cx.now.since(since) > self.lag(cx) + WARNING_INTERVAL;
        if cx.members.registry.is_dropped {
            Some(format!(
                "no longer lists this node at {}, so it neither leads nor votes; list it again, or \
                 stop it",
                own.address
            ))
        } else if let Some(witness) = self.registrants.witness() {
            Some(format!(
                "has dropped {witness} while it was running, so elections do not trust it; make it \
                 list unhealthy members too, and then stop, restart or retire that member"
            ))
        } else if is_lasting(self.answered_at) {
            let why = self.error.as_deref().unwrap_or("the lookup does not finish");
            Some(format!("gives no complete answer: {why}"))
        } else if is_candidate && !self.standing.was_listed() && is_lasting(own.since) {
            Some(format!(
                "has never listed this node at {}, so elections would wait for it if its host were \
                 lost; list the address that it advertises",
                own.address
            ))
        } else {
            None
        }
    }

    fn warn(&self, cx: &mut Context, demand: &Demand) {
        let sentence = |rest: String| format!("the registry {} {rest}", self.name);
        let fault = self.fault(cx, demand.has_campaigned).map(sentence);
        if let Some(text) = &fault {
            cx.warn("registry", Status::BadSetting, || text.clone());
        }
        let hidden = self.coverage.hidden(cx.now).next();
        let hidden = hidden.map(|at| {
            format!("still lists {at}, where no member answers; remove it there if it is gone")
        });
        cx.members.registry.obstacle = fault.or(hidden.map(sentence));
    }

    /// The last complete answer, and the error if a later lookup has failed.
    pub(crate) fn last_answer(&self) -> (Listing, Option<String>) {
        (self.listing.clone(), self.error.clone())
    }

    /// Writes the whole list, for people and for monitoring.
    pub(crate) fn describe(&self, cx: &Context, now: Time, page: &mut String) -> std::fmt::Result {
        let count = self.listing.endpoints.len();
        let age = now.since(self.answered_at).as_secs_f64();
        let ttl = (self.lag(cx) - INTERVAL).as_secs_f64();
        writeln!(page, "registry: {}: {count} listed {age:.1} s ago, TTL {ttl} s", self.name)?;
        if let Some(why) = &self.error {
            writeln!(page, "  the last lookup failed: {why}")?;
        }
        if let Some(fault) = self.fault(cx, false) {
            writeln!(page, "  it {fault}")?;
        }
        let occupied = coverage::occupied(cx, &self.listing);
        self.listing.endpoints.iter().try_for_each(|endpoint| {
            let state = if occupied.contains(endpoint) { "member" } else { "no live member" };
            writeln!(page, "  listed {endpoint}: {state}")
        })
    }
}
