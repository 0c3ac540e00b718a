//! Drains: an operator takes members out of service while they keep running and voting.
//!
//! A drain is a shared value. Each member that it names withdraws its own endpoints, jobs and keys.
//! Clients also drop its endpoints, because a member that is cut off never learns of its drain.

use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::{Duration, SystemTime};

use crate::lock::Mutex;
use crate::model::event::Level;
use crate::model::keys::{DRAIN_PREFIX, DRAIN_STATE_KEY};
use crate::model::{Contact, MemberId, system_time};
use crate::store::Store;
use crate::time::Time;
use crate::wire::order::Order;

/// The values of a member's confirmation.
const DRAINING: &str = "draining";
const DRAINED: &str = "drained";

/// What this node has applied. Only the engine writes it.
#[derive(Default)]
pub(super) struct Applied {
    is_drained: AtomicBool,
    /// The node has been synced, so it knows the drains.
    is_known: AtomicBool,
    /// The engine has given up the keys ahead of the next review.
    is_anticipated: AtomicBool,
    /// The targets of all drains. Offers use this copy, so that they never lock the shared values.
    targets: Mutex<Vec<String>>,
}

/// How far a member has followed a drain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DrainState {
    /// It has not confirmed a drain.
    Active,
    /// Its endpoints are withdrawn, but a job or a scheduled run has not returned yet.
    Draining,
    /// It has no endpoints, jobs or keys.
    Drained,
}

impl DrainState {
    /// The name in the CLI.
    pub fn word(self) -> &'static str {
        match self {
            DrainState::Active => "active",
            DrainState::Draining => DRAINING,
            DrainState::Drained => DRAINED,
        }
    }
}

/// A drain that is in force, as any member or observer sees it.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct DrainStatus {
    /// A host name, an IP address, or a member's name or ID.
    pub target: String,
    /// The author.
    pub by: String,
    /// The author's explanation; may be empty.
    pub reason: String,
    /// When it was ordered.
    pub at: SystemTime,
    /// Time until it ends by itself.
    pub left: Option<Duration>,
    /// The IDs and states of the present members that it names.
    pub members: Vec<(String, DrainState)>,
}

/// Whether the target of a drain names a member. The host of the name `web3/4242` is `web3`.
pub(crate) fn matches_target(target: &str, id: &str, name: &str, ip: IpAddr) -> bool {
    target == id
        || target == name
        || name.rsplit_once('/').is_some_and(|(host, _process)| host == target)
        || target.parse() == Ok(ip)
}

fn names(target: &str, member: &Contact) -> bool {
    matches_target(target, member.life.id.as_str(), &member.name, member.address.ip())
}

impl Store {
    /// The drains, each with its target.
    fn drain_orders(&self, now: Time) -> impl Iterator<Item = (String, Order)> {
        let all = self.orders(now, DRAIN_PREFIX, true).into_iter();
        let drains = all.filter(|it| it.order.action == Order::DRAIN);
        drains.map(|it| (it.key[DRAIN_PREFIX.len()..].to_owned(), it.order))
    }

    /// The drain that names a member.
    pub(super) fn drain_of(&self, now: Time, member: &Contact) -> Option<Order> {
        self.drain_orders(now).find(|(target, _)| names(target, member)).map(|(_, order)| order)
    }

    /// The drain that names this node.
    pub(super) fn own_drain(&self, now: Time) -> Option<Order> {
        let mut all = self.drain_orders(now).peekable();
        let own = all.peek().and_then(|_| self.members.get(self.own))?;
        all.find(|(target, _)| names(target, &own)).map(|(_, order)| order)
    }

    /// Applies the start or end of any member's drain to the offers of this node's clients.
    pub(crate) fn review_drain_targets(&self, now: Time) {
        let targets = Vec::from_iter(self.drain_orders(now).map(|(target, _)| target));
        let mut known = self.drain.targets.lock();
        if *known != targets {
            *known = targets;
            drop(known);
            self.update_all_offers(now);
        }
    }

    /// Whether this node's clients must not call a member.
    pub(super) fn is_drain_target(&self, member: &Contact) -> bool {
        self.drain.targets.lock().iter().any(|target| names(target, member))
    }

    /// Whether a node that is about to become synced must do so without keys. The next review then
    /// reports a change, so that the node gets its keys even if the drain has ended in between.
    pub(crate) fn anticipate_drain(&self, now: Time) -> bool {
        let is_drained = self.own_drain(now).is_some();
        self.drain.is_anticipated.fetch_or(is_drained, Relaxed);
        is_drained
    }

    /// Whether this node has applied a drain.
    pub(crate) fn is_drained(&self) -> bool {
        self.drain.is_drained.load(Relaxed)
    }

    /// Applies the start or end of a drain to endpoints and jobs, and publishes the progress.
    /// Returns whether the engine must give up this node's keys, or take them back.
    pub(crate) fn review_drain(&self, now: Time) -> bool {
        if self.is_starting() {
            return false;
        }
        let drain = self.own_drain(now);
        let has_changed = self.drain.is_drained.swap(drain.is_some(), Relaxed) != drain.is_some();
        if !self.drain.is_known.swap(true, Relaxed) || has_changed {
            self.review_services(now);
        }
        if has_changed {
            self.log(Level::Info, "store", || match &drain {
                Some(drain) => format!("this node is {}", drain_text(drain)),
                None => "this node is no longer drained".to_owned(),
            });
            self.drain_seats(drain.is_some());
        }
        if has_changed || drain.is_some() {
            let has_keys = self.members.get(self.own).is_some_and(|own| own.weight() > 0);
            let state = if has_keys || self.has_busy_seats() { DRAINING } else { DRAINED };
            // If this fails, the operator's command names this member.
            let _ = self.set_reserved_text(now, DRAIN_STATE_KEY, drain.map(|_| state));
        }
        self.drain.is_anticipated.swap(false, Relaxed) || has_changed
    }

    /// The IDs and states of the present members that a drain of `target` names or would name.
    pub(crate) fn drain_members(&self, now: Time, target: &str) -> Vec<(String, DrainState)> {
        let state = |id: &str| match self
            .get_of(now, id, DRAIN_STATE_KEY, false)
            .as_ref()
            .and_then(|it| it.text())
        {
            Some(DRAINED) => DrainState::Drained,
            Some(_) => DrainState::Draining,
            None => DrainState::Active,
        };
        let named = self.members.list(false).into_iter().filter(|member| names(target, member));
        named.map(|member| (member.id().to_owned(), state(member.id()))).collect()
    }

    /// The drains, ordered by target. A drain of a random ID is over when its member is gone.
    pub(crate) fn drains(&self, now: Time) -> Vec<DrainStatus> {
        let mut all = Vec::new();
        for stored in self.orders(now, DRAIN_PREFIX, true) {
            let Order { action, by, reason, at } = stored.order;
            let target = stored.key[DRAIN_PREFIX.len()..].to_owned();
            let members = self.drain_members(now, &target);
            let is_random = MemberId::new(&target).is_some_and(|id| id.short() != target);
            if action == Order::DRAIN && !(is_random && members.is_empty()) {
                let at = system_time(at);
                all.push(DrainStatus { target, by, reason, at, left: stored.left, members });
            }
        }
        all
    }
}

/// Such as `drained by ann@ops: disk swap`.
pub(super) fn drain_text(drain: &Order) -> String {
    let separator = if drain.reason.is_empty() { "" } else { ": " };
    format!("drained by {}{separator}{}", drain.by, drain.reason)
}
