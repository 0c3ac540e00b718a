//! Explains the registry to people: its warning, the obstacle to an election, and its list.

use std::fmt::Write;

use super::answers::RECORDS_CAP;
use super::{Demand, Registry, coverage};
use crate::engine::context::Context;
use crate::engine::members::registry::rules::Standing;
use crate::engine::telemetry::warnings::WARNING_INTERVAL;
use crate::error::Status;
use crate::model::Listing;
use crate::time::Time;

impl Registry {
    /// Why the registry is of no use to this node. A rollout causes none of these for long.
    fn fault(&self, cx: &Context, is_candidate: bool) -> Option<String> {
        let (own, answers) = (&cx.members.local().claim, &self.answers);
        let is_lasting = |since| cx.now.since(since) > answers.lag(cx) + WARNING_INTERVAL;
        let is_fenced = cx.members.registry.permit.is_fenced();
        if is_fenced && answers.standing != Standing::Listed {
            Some(format!(
                "no longer lists this node at {}, so it neither leads nor votes; list it again, or \
                 stop it",
                own.address
            ))
        } else if answers.standing == Standing::Unknown {
            Some(format!(
                "answers with at most {RECORDS_CAP} addresses, as AWS Cloud Map and Route 53 do, \
                 so elections use it only as a seed; list all members in a file instead"
            ))
        } else if let Some(witness) = self.registrants.witness() {
            Some(format!(
                "has dropped {witness} while it was running, so elections do not trust it; make it \
                 list unhealthy members too, and then stop, restart or retire that member"
            ))
        } else if is_lasting(answers.received_at) {
            Some(self.no_answer())
        } else if is_candidate && !answers.was_listed() && is_lasting(own.since) {
            Some(format!(
                "has never listed this node at {}, so elections would wait for it if its host were \
                 lost; list the address that it advertises",
                own.address
            ))
        } else {
            None
        }
    }

    fn no_answer(&self) -> String {
        let why = self.answers.error.as_deref().unwrap_or("the lookup does not finish");
        format!("gives no complete answer: {why}")
    }

    /// What an election without a leader may be waiting for.
    fn delay(&self, cx: &Context, demand: &Demand) -> Option<String> {
        let absence = self.registrants.wait_left(&demand.voters, self.answers.lag(cx));
        let wait = self.coverage.wait_left(cx.now).max(absence);
        if let Some(at) = self.coverage.hidden(cx.now).next() {
            Some(format!(
                "still lists {at}, where no member answers; if it is gone, remove it there or run \
                 `cluster-gossip retire {at}`"
            ))
        } else if !self.answers.is_current(cx) {
            Some(self.no_answer())
        } else if !wait.is_zero() {
            Some(format!(
                "has dropped an address, which caches may list for another {} s; if changes reach \
                 all members sooner than the TTL of {} s, set registry_ttl",
                wait.as_secs() + 1,
                self.answers.ttl(cx).as_secs()
            ))
        } else {
            let own = cx.members.local().claim.address;
            (!self.answers.last.contains(own)).then(|| format!("does not list this node at {own}"))
        }
    }

    pub(super) fn warn(&self, cx: &mut Context, demand: &Demand) {
        let sentence = |rest: String| format!("the registry {} {rest}", self.name);
        let fault = self.fault(cx, demand.has_campaigned).map(sentence);
        if let Some(text) = &fault {
            cx.warn("registry", Status::BadSetting, || text.clone());
        }
        cx.members.registry.obstacle = fault.or_else(|| self.delay(cx, demand).map(sentence));
    }

    /// The last complete answer, and the error if a later lookup has failed.
    pub(crate) fn last_answer(&self) -> (Listing, Option<String>) {
        (self.answers.last.clone(), self.answers.error.clone())
    }

    /// Writes the whole list, for people and for monitoring.
    pub(crate) fn describe(&self, cx: &Context, now: Time, page: &mut String) -> std::fmt::Result {
        let listing = &self.answers.last;
        let count = listing.endpoints.len();
        let age = now.since(self.answers.received_at).as_secs_f64();
        let ttl = self.answers.ttl(cx).as_secs_f64();
        writeln!(page, "registry: {}: {count} listed {age:.1} s ago, TTL {ttl} s", self.name)?;
        if let Some(why) = &self.answers.error {
            writeln!(page, "  the last lookup failed: {why}")?;
        }
        if let Some(fault) = self.fault(cx, false) {
            writeln!(page, "  it {fault}")?;
        }
        let occupied = coverage::occupied(cx, listing);
        listing.endpoints.iter().try_for_each(|endpoint| {
            let state = if occupied.contains(endpoint) { "member" } else { "no live member" };
            writeln!(page, "  listed {endpoint}: {state}")
        })
    }
}
