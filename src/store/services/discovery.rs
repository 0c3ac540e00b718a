//! The client's side of a service: which endpoints it may call. Everything is read from memory.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::error::{Error, Result, Status, shown};
use crate::lock::Mutex;
use crate::model::EndpointState;
use crate::model::event::Level;
use crate::model::keys::{SERVICE_PREFIX, SERVICE_STATE_PREFIX, check_name};
use crate::store::Store;
use crate::store::entries::entry::EntryView;
use crate::time::Time;

/// How long a client that has lost sight of all endpoints keeps using them. It outlasts a short
/// outage of the gossip network, and ends before their addresses are likely to be reused.
const LAST_KNOWN_TTL: Duration = Duration::from_secs(300);

/// Members that vanish together are declared dead within this time of each other.
const DEATH_SPREAD: Duration = Duration::from_secs(30);

/// One member's endpoint of a service.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ServiceEndpoint {
    /// The ID of the member.
    pub member: String,
    /// The text that clients get.
    pub endpoint: String,
    /// Whether clients get it.
    pub state: EndpointState,
    /// Why it is withdrawn; empty if it is healthy.
    pub reason: String,
    /// How long it has been in this state.
    pub age: Duration,
}

/// The services that this node has found endpoints of. No other lock is taken under this one.
#[derive(Default)]
pub(super) struct Clients(Mutex<BTreeMap<String, Client>>);

struct Client {
    /// Number of picks so far, plus an offset so that the nodes start at different endpoints.
    turn: u64,
    is_failing_open: bool,
}

/// The state, the endpoint and the reason in an entry under either of a service's keys.
fn read(view: &EntryView) -> Option<(EndpointState, &str, &str)> {
    if view.key().starts_with(SERVICE_PREFIX) {
        return Some((EndpointState::Healthy, view.text()?, ""));
    }
    let mut lines = view.text()?.split('\n');
    let word = lines.next()?;
    let state = EndpointState::ALL.into_iter().find(|state| state.word() == word)?;
    Some((state, lines.next()?, lines.next()?))
}

/// The entries that have the most preferred state among those that clients may call.
fn best(mut views: Vec<EntryView>) -> Vec<EntryView> {
    let state =
        |view: &EntryView| read(view).map(|it| it.0).filter(|it| *it < EndpointState::Starting);
    let best = views.iter().filter_map(state).min();
    views.retain(|view| best.is_some() && state(view) == best);
    views
}

/// The distinct endpoints in order. Several workers may share one.
fn distinct(views: &[EntryView]) -> Vec<&str> {
    let mut endpoints: Vec<&str> = views.iter().filter_map(|view| Some(read(view)?.1)).collect();
    endpoints.sort_unstable();
    endpoints.dedup();
    endpoints
}

impl Store {
    /// The endpoints that a client should call, and whether they are healthy.
    ///
    /// # Errors
    /// `InvalidArgument`: the name.
    pub fn endpoints(&self, now: Time, name: &str) -> Result<(Vec<String>, bool)> {
        let (views, is_healthy) = self.offered(now, name)?;
        let endpoints: Vec<String> = distinct(&views).into_iter().map(str::to_owned).collect();
        // A name that this node has never found may be an ordinary host that a client is testing.
        if !is_healthy && self.services.clients.0.lock().contains_key(name) {
            self.note_demand(now, name);
        }
        if !endpoints.is_empty() {
            self.note_use(name, is_healthy, 0);
        }
        Ok((endpoints, is_healthy))
    }

    /// The next of [`Store::endpoints`], in turn.
    ///
    /// # Errors
    /// `NotFound`: there is none. `NotReady`: there is none, and the node is not synced.
    pub fn pick_endpoint(&self, now: Time, name: &str) -> Result<String> {
        let (views, is_healthy) = self.offered(now, name)?;
        if !is_healthy {
            self.note_demand(now, name);
        }
        let endpoints = distinct(&views);
        if endpoints.is_empty() {
            self.check_synced()?;
            let text = match self.service_endpoints(now, name).first() {
                Some(one) => {
                    format!("{} is withdrawn, because {}", shown(&one.endpoint), one.reason)
                }
                None => "no present member has registered it".to_owned(),
            };
            let text = format!("the service {} has no endpoint: {text}", shown(name));
            return Err(Error::new(Status::NotFound, text));
        }
        let turn = self.note_use(name, is_healthy, 1);
        Ok(endpoints[(turn % endpoints.len() as u64) as usize].to_owned())
    }

    /// The healthy endpoints. If there are none, it fails open: a check that fails everywhere, as
    /// when a shared database is down, must not take down the requests that still work.
    fn offered(&self, now: Time, name: &str) -> Result<(Vec<EntryView>, bool)> {
        check_name("service", name)?;
        let mut healthy = self.get(now, None, &[SERVICE_PREFIX, name].concat(), false);
        healthy.retain(|view| view.text().is_some());
        if !healthy.is_empty() {
            return Ok((healthy, true));
        }
        let (present, departed): (Vec<_>, Vec<_>) = self
            .service_entries(now, name, true)
            .into_iter()
            .partition(|it| it.status.is_present());
        let live = best(present);
        // An endpoint may have recovered between the two reads.
        let is_healthy = live.iter().any(|view| view.key().starts_with(SERVICE_PREFIX));
        Ok((if live.is_empty() { self.last_known(now, departed) } else { live }, is_healthy))
    }

    /// The endpoints that this node lost sight of last, without a sign that they have ended.
    fn last_known(&self, now: Time, mut departed: Vec<EntryView>) -> Vec<EntryView> {
        let claim = |view: &EntryView| self.members.claim(view.entry.head().life.nonce);
        let latest = departed.iter().filter_map(claim).map(|claim| claim.since).max();
        let Some(latest) = latest.filter(|latest| now.since(*latest) < LAST_KNOWN_TTL) else {
            return Vec::new();
        };
        departed.retain(|view| {
            claim(view).is_some_and(|it| it.is_cut_off() && latest.since(it.since) < DEATH_SPREAD)
                && !self.members.is_banned(view.entry.head().life.nonce)
        });
        best(departed)
    }

    /// The entries under both keys. Those under `service:` are read last, because an endpoint that
    /// recovers sets that entry before it deletes the other.
    fn service_entries(&self, now: Time, name: &str, departed: bool) -> Vec<EntryView> {
        let get = |prefix: &str| self.get(now, None, &[prefix, name].concat(), departed);
        [get(SERVICE_STATE_PREFIX), get(SERVICE_PREFIX)].concat()
    }

    /// Advances the turn by `picks` and returns it. Warns when the client starts to fail open.
    fn note_use(&self, name: &str, is_healthy: bool, picks: u64) -> u64 {
        let mut clients = self.services.clients.0.lock();
        let client = match clients.get_mut(name) {
            Some(client) => client,
            None => {
                let client = Client { turn: self.own.0 >> 32, is_failing_open: false };
                clients.entry(name.to_owned()).or_insert(client)
            }
        };
        client.turn += picks;
        let was_failing_open = std::mem::replace(&mut client.is_failing_open, !is_healthy);
        let turn = client.turn;
        drop(clients);
        if !is_healthy && !was_failing_open {
            let text = format!(
                "the service {} has no healthy endpoint, so this node uses the endpoints that are \
                 failing or unreachable",
                shown(name)
            );
            self.warn("service_unhealthy", Level::Warn, Status::NotFound, "store", &text);
        }
        turn
    }

    /// The endpoint of each present member that has registered a service, ordered by member ID.
    pub fn service_endpoints(&self, now: Time, name: &str) -> Vec<ServiceEndpoint> {
        let entries = self.service_entries(now, name, false);
        let describe = |view: &EntryView| {
            let ((state, endpoint, reason), head) = (read(view)?, view.entry.head());
            let (endpoint, reason) = (endpoint.to_owned(), reason.to_owned());
            let (member, age) = (head.life.id.as_str().to_owned(), now.since(head.written()));
            Some((member.clone(), ServiceEndpoint { member, endpoint, state, reason, age }))
        };
        entries.iter().filter_map(describe).collect::<BTreeMap<_, _>>().into_values().collect()
    }

    /// The names of the services that this node has registered or used.
    pub(crate) fn own_service_names(&self) -> BTreeSet<String> {
        let mut names: BTreeSet<_> = self.services.clients.0.lock().keys().cloned().collect();
        names.extend(self.services.registrations.lock().iter().map(|it| it.name.clone()));
        names
    }
}
