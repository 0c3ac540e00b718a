//! Services with health: this node's registrations, and discovery of all members' endpoints.
//!
//! A healthy endpoint is the text under `service:NAME`, which clients of any release can read.
//! Otherwise that entry is deleted, and `cluster:service/NAME` holds the state and the reason.
//!
//! Locks: the list of registrations, then one registration, then those of a write.

mod cache;
mod checks;
mod demand;
mod discovery;
mod exit;
mod health;
pub(crate) mod offer;
mod published;
#[cfg(test)]
mod report_tests;
mod state_age;

use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use crate::error::{Error, Result, Status, shown};
use crate::lock::Mutex;
use crate::model::event::Level;
use crate::model::keys::{SERVICE_PREFIX, SERVICE_STATE_PREFIX, check_name};
use crate::model::{EndpointState, ServiceAddress};
use crate::store::drains::drain_text;
use crate::store::redaction::error_text;
use crate::store::{SetRequest, Store};
use crate::time::Time;
use crate::wire::value::{self, Plain};
pub use checks::{CHECK_INTERVAL, CHECK_TIMEOUT};
pub use discovery::ServiceEndpoint;
use health::Health;

/// Part of the library that the log lines about services name.
const TARGET: &str = "store";

/// Maximum number of characters of a check's error, so that its entry fits in a datagram.
const ERROR_MAX: usize = 200;

/// The services of a node.
#[derive(Default)]
pub(super) struct Services {
    demand: demand::Demand,
    running: exit::Running,
    registrations: Mutex<Vec<Arc<Registration>>>,
    /// The node's shutdown has begun, so no endpoint is published any more.
    is_stopping: AtomicBool,
    clients: cache::Cache,
}

/// One endpoint of this node.
#[derive(Debug)]
pub struct Registration {
    /// The name of the service.
    pub name: String,
    /// The endpoint.
    pub address: ServiceAddress,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    health: Health,
    /// The state, the endpoint and the reason that the entries show.
    published: Option<(EndpointState, String, String)>,
    withdrawal: Option<Withdrawal>,
    is_ended: bool,
    /// Clients fail open only to an endpoint that has been published as healthy.
    was_healthy: bool,
}

/// When an endpoint was withdrawn for good.
#[derive(Clone, Copy, Debug)]
pub struct Withdrawal {
    /// The time of the first call.
    pub at: Time,
    /// The last write, if clients may have been using the endpoint.
    pub seq: Option<u64>,
}

impl Registration {
    /// Whether the application has withdrawn or deregistered the endpoint.
    pub fn is_withdrawn(&self) -> bool {
        let state = self.state.lock();
        state.withdrawal.is_some() || state.is_ended
    }

    /// The time until the next health check. Zero means that the caller starts it now.
    pub fn start_check_if_due(&self, now: Time) -> Duration {
        let checks = &mut self.state.lock().health.checks;
        checks.as_mut().map_or(CHECK_INTERVAL, |checks| checks.start_if_due(now))
    }
}

impl Store {
    /// The address at which the other members reach this node.
    pub(crate) fn own_ip(&self) -> IpAddr {
        self.members.get(self.own).map_or([127, 0, 0, 1].into(), |own| own.address.ip())
    }

    /// Registers an endpoint. If it `is_checked`, it needs [`Store::report_health`] regularly. If
    /// it `is_probed`, it needs [`Store::report_probe`] once.
    ///
    /// # Errors
    /// `InvalidArgument`: the name, or this node has registered it already. Those of
    /// [`Store::set`].
    pub fn register_service(
        &self,
        now: Time,
        (name, address): (&str, ServiceAddress),
        is_checked: bool,
        is_probed: bool,
    ) -> Result<Arc<Registration>> {
        check_name("service", name)?;
        self.check_writable()?;
        let mut all = self.services.registrations.lock();
        if all.iter().any(|other| other.name == name) {
            let text = format!("this node has already registered the service {}", shown(name));
            return Err(Error::new(Status::InvalidArgument, text));
        }
        let is_stopping = self.services.is_stopping.load(Ordering::Relaxed);
        let state = Mutex::new(State {
            health: Health::new(now, is_checked, is_probed),
            published: None,
            withdrawal: is_stopping.then_some(Withdrawal { at: now, seq: None }),
            is_ended: false,
            was_healthy: false,
        });
        let registration = Arc::new(Registration { name: name.to_owned(), address, state });
        self.publish_endpoint(now, &registration, &mut registration.state.lock())?;
        all.push(registration.clone());
        if registration.address.is_loopback() && !self.own_ip().is_loopback() {
            let text = "has a loopback address, which other hosts cannot use; leave out the host, \
                        as in \"http://:8080\"";
            self.warn_of_endpoint(&registration, text);
        }
        Ok(registration)
    }

    /// Notes the result of a health check.
    pub fn report_health(&self, now: Time, registration: &Registration, error: Option<&str>) {
        let error = error.map(|error| error_text(error, ERROR_MAX));
        self.update_endpoint(now, registration, |health| health.on_report(now, error));
    }

    /// Notes that the endpoint has accepted a connection, or why it has not for a long time.
    pub fn report_probe(&self, now: Time, registration: &Registration, error: Option<&str>) {
        let why = error.map(|error| format!("it accepts no connections: {error}"));
        if let Some(why) = &why {
            let remedy = "check its address, or turn the probe off if NAT prevents it";
            self.warn_of_endpoint(registration, &format!("is not published: {why}; {remedy}"));
        }
        self.update_endpoint(now, registration, |health| health.on_probe(why));
    }

    /// Notes that the endpoint, which was listening, has refused a connection.
    pub fn report_closed_port(&self, now: Time, registration: &Registration) {
        let why = "its port has closed";
        self.warn_of_endpoint(registration, &format!("is withdrawn, because {why}"));
        self.update_endpoint(now, registration, |health| health.on_probe(Some(why.to_owned())));
    }

    /// Withdraws the endpoints whose confirmation has expired. Call it about once a second.
    pub(crate) fn review_services(&self, now: Time) {
        self.note_running(now);
        self.publish_demand(now);
        for registration in self.services.registrations.lock().iter() {
            self.update_endpoint(now, registration, |_| {});
        }
    }

    /// Withdraws an endpoint for good. Further calls return the same result.
    pub fn withdraw_service(&self, now: Time, registration: &Registration) -> Withdrawal {
        let mut state = registration.state.lock();
        if let Some(withdrawal) = state.withdrawal {
            return withdrawal;
        }
        let was_offered = state.published.as_ref().is_some_and(|it| it.0 < EndpointState::Starting);
        let mut withdrawal = *state.withdrawal.insert(Withdrawal { at: now, seq: None });
        if self.publish_endpoint(now, registration, &mut state).is_ok() && was_offered {
            withdrawal.seq = Some(self.last_seq());
            state.withdrawal = Some(withdrawal);
        }
        drop(state);
        self.waker.progress();
        withdrawal
    }

    /// Withdraws all endpoints, and those that are registered later.
    pub(crate) fn withdraw_services(&self, now: Time) -> Vec<Withdrawal> {
        let all = self.services.registrations.lock();
        self.services.is_stopping.store(true, Ordering::Relaxed);
        all.iter().map(|registration| self.withdraw_service(now, registration)).collect()
    }

    /// Whether [`Store::withdraw_services`] was called.
    pub(crate) fn is_stopping(&self) -> bool {
        self.services.is_stopping.load(Ordering::Relaxed)
    }

    /// Removes a registration and its entries.
    pub fn deregister_service(&self, now: Time, registration: &Registration) {
        self.note_running(now);
        let mut all = self.services.registrations.lock();
        if !std::mem::replace(&mut registration.state.lock().is_ended, true) {
            all.retain(|other| !std::ptr::eq(&**other, registration));
            for prefix in [SERVICE_PREFIX, SERVICE_STATE_PREFIX] {
                // Fails only if the entries of this node no longer count.
                let _ = self.delete_reserved(now, &[prefix, &registration.name].concat());
            }
        }
        drop(all);
        self.waker.progress();
    }

    fn update_endpoint(&self, now: Time, of: &Registration, change: impl FnOnce(&mut Health)) {
        let mut state = of.state.lock();
        change(&mut state.health);
        state.health.checks.iter_mut().for_each(|checks| checks.advance(now));
        // A banned node cannot write. The next review tries again.
        let _ = self.publish_endpoint(now, of, &mut state);
    }

    /// Makes the entries show the endpoint's current state.
    fn publish_endpoint(&self, now: Time, of: &Registration, state: &mut State) -> Result<()> {
        let (health, reason) = match state.withdrawal {
            Some(_) => (EndpointState::Stopping, "its application is shutting down".to_owned()),
            None if let Some(drain) = self.own_drain(now) => {
                (EndpointState::Drained, format!("it is {}", drain_text(&drain)))
            }
            // A member that restarts on a drained host learns of the drain when it syncs.
            None if self.is_starting() => {
                (EndpointState::Starting, "its node has not synced with the cluster yet".to_owned())
            }
            None => state.health.state(now),
        };
        let current = (health, of.address.published(self.own_ip()), reason);
        if state.is_ended || state.published.as_ref() == Some(&current) {
            return Ok(());
        }
        let (_, endpoint, reason) = &current;
        let [key, state_key] =
            [SERVICE_PREFIX, SERVICE_STATE_PREFIX].map(|it| [it, &of.name].concat());
        // One of the two entries exists at all times, so that a client can always fail open.
        if health == EndpointState::Healthy {
            let (type_url, value) = value::encode(Plain::Text(endpoint));
            self.set(now, &key, SetRequest::if_changed(type_url, &value))?;
            self.delete_reserved(now, &state_key)?;
            state.was_healthy = true;
            self.log(Level::Info, TARGET, || {
                format!("the service {} is published as {}", shown(&of.name), shown(endpoint))
            });
        } else {
            let text = published::state_text(health, endpoint, reason, state.was_healthy);
            let since = self.state_start(now, &state_key, health);
            self.set_reserved_text(since, &state_key, Some(&text))?;
            self.delete_reserved(now, &key)?;
            if health < EndpointState::Starting {
                self.warn_of_endpoint(of, &format!("is withdrawn, because {reason}"));
            }
        }
        state.published = Some(current);
        Ok(())
    }

    fn warn_of_endpoint(&self, of: &Registration, text: &str) {
        let text = format!("this node's endpoint of the service {} {text}", shown(&of.name));
        self.warn("service_endpoint", Level::Warn, Status::Failed, TARGET, &text);
    }
}
