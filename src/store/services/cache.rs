//! Computes each service's offer, keeps it until an entry, a member or a drain changes, and
//! notifies subscriptions if the new offer differs.
//!
//! An offer is recomputed at the next read, or immediately if the service has a subscription.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use super::offer::{Instance, InstanceState, Offer};
use super::published::{Published, keys_of, service_of};
use crate::error::{Status, shown};
use crate::lock::Mutex;
use crate::model::event::Level;
use crate::model::{ClaimRef, EndpointState, LifeId, is_loopback_endpoint};
use crate::store::Store;
use crate::store::entries::entry::{Entry, EntryView};
use crate::time::Time;

/// How long a client that has lost sight of all endpoints keeps using them. It outlasts a short
/// outage of the gossip network, and ends before their addresses are likely to be reused.
const LAST_KNOWN_TTL: Duration = Duration::from_secs(300);

/// Members that vanish together are declared dead within this time of each other.
const DEATH_SPREAD: Duration = Duration::from_secs(30);

/// The services of which this node has found an instance. Other names take no memory, because they
/// may come from a request's URL.
///
/// An offer is computed under this lock, and each write of a service's entry takes it afterwards.
/// So a reader never misses both entries of an endpoint that is changing its state.
#[derive(Default)]
pub(super) struct Cache(Mutex<BTreeMap<String, Cached>>);

struct Cached {
    offer: Arc<Offer>,
    /// When an entry expires, or the last known endpoints do. `None` after a change.
    valid_until: Option<Time>,
    /// Number of picks so far, plus an offset so that the nodes start at different endpoints.
    turn: u64,
    is_failing_open: bool,
}

/// A member and its current entry for a service.
pub(super) struct Registrant {
    pub member: ClaimRef,
    pub view: EntryView,
}

impl Registrant {
    /// The endpoint and its state, if a client at the address `own` could ever call it.
    fn usable(&self, own: IpAddr) -> Option<(InstanceState, &str)> {
        let published = Published::read(&self.view).filter(|it| it.was_healthy)?;
        let state = match published.state {
            EndpointState::Healthy => InstanceState::Healthy,
            EndpointState::Failing => InstanceState::Failing,
            EndpointState::Unresponsive => InstanceState::Unresponsive,
            _ => return None,
        };
        let is_elsewhere = !self.is_on_host(own) && is_loopback_endpoint(published.endpoint);
        (!is_elsewhere).then_some((state, published.endpoint))
    }

    /// A node that advertises a loopback address has members on its own host only.
    fn is_on_host(&self, own: IpAddr) -> bool {
        let ip = self.member.address.ip();
        ip == own || ip.is_loopback() || own.is_loopback()
    }
}

/// The instances in the most preferred state. Without a healthy instance, clients fail open: a
/// check that fails everywhere, as when a shared database is down, must not take down the requests
/// that still work.
fn best(registrants: &[Registrant], own: IpAddr) -> Vec<Instance> {
    let usable = || registrants.iter().filter_map(|it| Some((it, it.usable(own)?)));
    let best = usable().map(|(_, (state, _))| state).min();
    let instance = |(it, (state, url)): (&Registrant, _)| {
        let state = if it.member.status.is_present() { state } else { InstanceState::Unreachable };
        Instance::new(url, &it.member, state)
    };
    usable().filter(|(_, (state, _))| Some(*state) == best).map(instance).collect()
}

impl Store {
    /// The instances that a client may call now.
    pub(crate) fn offer(&self, now: Time, name: &str) -> Arc<Offer> {
        let mut all = self.services.clients.0.lock();
        self.refresh(&mut all, now, name).map(|it| it.offer.clone()).unwrap_or_default()
    }

    /// Like [`Store::offer`], for a caller that will use the endpoints. Advances the turn by
    /// `picks` and returns it. Warns when the node starts to fail open. `None` if the service has
    /// never had an instance.
    pub(super) fn use_offer(&self, now: Time, name: &str, picks: u64) -> Option<(Arc<Offer>, u64)> {
        let mut all = self.services.clients.0.lock();
        let cached = self.refresh(&mut all, now, name)?;
        cached.turn += picks;
        let (offer, turn) = (cached.offer.clone(), cached.turn);
        let Some(state) = offer.state() else { return Some((offer, turn)) };
        let is_failing_open = state != InstanceState::Healthy;
        let was_failing_open = std::mem::replace(&mut cached.is_failing_open, is_failing_open);
        drop(all);
        if is_failing_open && !was_failing_open {
            let text = format!(
                "the service {} has no healthy endpoint, so this node uses the endpoints that are \
                 failing or unreachable",
                shown(name)
            );
            self.warn("service_unhealthy", Level::Warn, Status::NotFound, "store", &text);
        }
        Some((offer, turn))
    }

    /// The names of the services of which this node has found an instance.
    pub(super) fn used_service_names(&self) -> BTreeSet<String> {
        self.services.clients.0.lock().keys().cloned().collect()
    }

    /// Call it after an entry was stored or removed.
    pub(in crate::store) fn invalidate_offer(&self, entry: &Entry) {
        if let Some(name) = service_of(entry.key_bytes())
            && let Some(cached) = self.services.clients.0.lock().get_mut(name)
        {
            cached.valid_until = None;
        }
    }

    /// Notifies the subscriptions of the entry's service, if its offer has changed.
    pub(in crate::store) fn report_offer(&self, entry: &Entry, now: Time) {
        if let Some(changed) = service_of(entry.key_bytes()) {
            self.report_offers(now, |name| name == changed);
        }
    }

    /// Notifies the subscriptions of the services whose offer has changed. Call it for all
    /// services about once a second, because offers also expire.
    pub(crate) fn report_offers(&self, now: Time, is_affected: impl Fn(&str) -> bool) {
        for name in self.hub.services(is_affected) {
            self.offer(now, &name);
        }
    }

    /// Call it after a change that may affect any service.
    pub(in crate::store) fn update_all_offers(&self, now: Time) {
        for cached in self.services.clients.0.lock().values_mut() {
            cached.valid_until = None;
        }
        self.report_offers(now, |_| true);
    }

    /// Call it after these members have changed.
    pub(in crate::store) fn update_offers_of(
        &self,
        lives: impl Iterator<Item = LifeId> + Clone,
        now: Time,
    ) {
        let is_affected = |name: &str| {
            let keys = keys_of(name);
            let has_entry = |life| keys.iter().any(|key| self.entry(key, life).is_some());
            // This node's address decides which loopback endpoints it gets.
            lives.clone().any(|life| life == self.own || has_entry(life))
        };
        for (name, cached) in self.services.clients.0.lock().iter_mut() {
            cached.valid_until = cached.valid_until.filter(|_| !is_affected(name));
        }
        for name in self.hub.services(|_| true).iter().filter(|name| is_affected(name)) {
            self.offer(now, name);
        }
    }

    /// Brings a service's offer up to date. `None` if it has never had an instance.
    fn refresh<'a>(
        &self,
        all: &'a mut BTreeMap<String, Cached>,
        now: Time,
        name: &str,
    ) -> Option<&'a mut Cached> {
        if all.get(name).and_then(|it| it.valid_until).is_some_and(|end| now < end) {
            return all.get_mut(name);
        }
        let (offer, valid_until) = self.compute_offer(now, name);
        if offer.instances().is_empty() && !all.contains_key(name) {
            return None;
        }
        let cached = all.entry(name.to_owned()).or_insert_with(|| Cached {
            offer: Arc::default(),
            valid_until: None,
            turn: self.own.0 >> 32,
            is_failing_open: false,
        });
        cached.valid_until = Some(valid_until);
        if cached.offer.instances() != offer.instances() {
            cached.offer = Arc::new(offer);
            self.hub.service(name);
        }
        Some(cached)
    }

    /// The offer, and the time at which it may change without any write.
    fn compute_offer(&self, now: Time, name: &str) -> (Offer, Time) {
        let (mut all, own) = (self.registrants(now, name), self.own_ip());
        all.retain(|it| !self.is_drain_target(&it.member));
        let expiry = all.iter().map(|it| it.view.entry.head().expires).min().unwrap_or(Time::NEVER);
        let (present, mut departed): (Vec<_>, Vec<_>) =
            all.into_iter().partition(|it| it.member.status.is_present());
        let live = best(&present, own);
        let latest = departed.iter().map(|it| it.member.since).max();
        let recent = latest.filter(|latest| now.since(*latest) < LAST_KNOWN_TTL);
        let Some(latest) = recent.filter(|_| live.is_empty()) else {
            return (Offer::new(live), expiry);
        };
        // The members that this node lost sight of last, without a sign that they have ended.
        departed.retain(|it| {
            it.member.is_cut_off()
                && latest.since(it.member.since) < DEATH_SPREAD
                && !self.members.is_banned(it.member.nonce)
        });
        (Offer::new(best(&departed, own)), expiry.min(latest + LAST_KNOWN_TTL))
    }

    /// The members that have registered a service, including departed members, ordered by ID.
    pub(super) fn registrants(&self, now: Time, name: &str) -> Vec<Registrant> {
        let mut views = keys_of(name).map(|key| self.get(now, None, &key, true)).concat();
        // While an endpoint changes its state, it has both entries, and the newer entry counts.
        views.sort_by(|a, b| {
            let (a, b) = (a.entry.head(), b.entry.head());
            (&a.life.id, a.life.nonce, b.seq).cmp(&(&b.life.id, b.life.nonce, a.seq))
        });
        views.dedup_by_key(|view| view.entry.head().life.nonce);
        let with_member = |view: EntryView| {
            Some(Registrant { member: self.members.claim(view.entry.head().life.nonce)?, view })
        };
        views.into_iter().filter_map(with_member).collect()
    }
}
