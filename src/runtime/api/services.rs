//! Services with health, in the Rust API. The C API shares the functions that are not public.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use crate::error::Result;
use crate::model::keys::{SERVICE_PREFIX, SERVICE_STATE_PREFIX};
use crate::model::{Holders, ServiceAddress};
use crate::runtime::api::background;
use crate::runtime::api::node::Node;
use crate::runtime::host::{clock, panics, signal_delay, worker};
use crate::runtime::net::probe;
use crate::runtime::task::node_core::Shared;
use crate::store::services::{self, ServiceEndpoint, Withdrawal};

/// Maximum time from the withdrawal of an endpoint until its server may close.
const WITHDRAWAL_TIMEOUT: Duration = Duration::from_secs(1);

/// Time after the acknowledgements in which a client that has already picked the endpoint connects.
const CONNECT_GRACE: Duration = Duration::from_millis(250);

type Check = Box<dyn FnMut() -> std::result::Result<(), String> + Send>;

/// How [`Node::register_service`] decides whether an endpoint is healthy.
#[derive(Default)]
#[must_use]
pub struct ServiceOptions {
    check: Option<Check>,
    skips_probe: bool,
}

impl fmt::Debug for ServiceOptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ServiceOptions").finish_non_exhaustive()
    }
}

impl ServiceOptions {
    /// No check: the endpoint is healthy once it has accepted a connection.
    pub fn new() -> ServiceOptions {
        ServiceOptions::default()
    }

    /// Calls `check` every 2 s on a thread of its own. A call fails if it returns an error, panics
    /// or takes more than 5 s. The endpoint is withdrawn while no call has succeeded for 10 s, but
    /// never for a single failure.
    pub fn check<E: Display>(
        mut self,
        mut check: impl FnMut() -> std::result::Result<(), E> + Send + 'static,
    ) -> ServiceOptions {
        self.check = Some(Box::new(move || check().map_err(|error| error.to_string())));
        self
    }

    /// Publishes the endpoint without connecting to it first, as is necessary behind NAT.
    pub fn no_probe(mut self) -> ServiceOptions {
        self.skips_probe = true;
        self
    }
}

/// This node's endpoint of a service. Dropping it withdraws the endpoint without waiting.
#[must_use = "dropping a registration withdraws the endpoint"]
pub struct Registration {
    node: Node,
    inner: Arc<services::Registration>,
}

impl fmt::Debug for Registration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Registration").field("name", &self.inner.name).finish_non_exhaustive()
    }
}

impl Registration {
    /// Withdraws the endpoint, and waits up to 1 s until clients have stopped using it. Close the
    /// server afterwards.
    pub fn withdraw(self) {
        let _ = self.node.withdraw_service(&self.inner);
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        if let Ok(store) = self.node.store() {
            store.deregister_service(clock::now(), &self.inner);
        }
    }
}

/// Services.
impl Node {
    /// Publishes `endpoint` under the service `name` while it is healthy.
    ///
    /// An endpoint without a host, such as `http://:8080`, gets this node's address. It is first
    /// published when it accepts a connection.
    ///
    /// ```no_run
    /// # use cluster_gossip::{Node, ServiceOptions};
    /// # fn ping_database() -> std::io::Result<()> { Ok(()) }
    /// let node = Node::join("shop")?;
    /// let options = ServiceOptions::new().check(ping_database);
    /// let web = node.register_service("web", "http://:8080", options)?;
    /// let url = node.service("orders").pick()?;
    /// # Ok::<(), cluster_gossip::Error>(())
    /// ```
    ///
    /// # Errors
    /// `InvalidArgument`: the name or the endpoint, or this node has registered the name already.
    /// Those of [`Node::set`].
    pub fn register_service(
        &self,
        name: &str,
        endpoint: &str,
        options: ServiceOptions,
    ) -> Result<Registration> {
        let inner =
            self.add_service(name, endpoint, options.check.is_some(), !options.skips_probe)?;
        let registration = Registration { node: self.clone(), inner: inner.clone() };
        if let Some(check) = options.check {
            let shared = self.shared().clone();
            background::spawn("gossip-check", move || run_checks(&shared, &inner, check))?;
        }
        Ok(registration)
    }

    /// Begins an orderly shutdown. Call it at SIGTERM, before you close your servers.
    ///
    /// It withdraws all endpoints, and waits up to 1 s until clients have stopped using them. It
    /// also stops all jobs: no scheduled run starts, and the time in which work must return begins.
    /// The node stays a member until [`Node::leave`].
    ///
    /// # Errors
    /// As [`Node::get`].
    pub fn withdraw(&self) -> Result<()> {
        let store = self.store()?;
        self.stop_jobs(Some(Duration::ZERO));
        self.await_clients(&store.withdraw_services(clock::now()));
        Ok(())
    }

    /// The endpoints of all services by name, with those that are withdrawn. For the dashboard.
    #[doc(hidden)]
    pub fn services(&self) -> Result<BTreeMap<String, Vec<ServiceEndpoint>>> {
        let (store, now) = (self.current_store(false)?, clock::now());
        let names = [SERVICE_PREFIX, SERVICE_STATE_PREFIX].map(|it| store.names_under(now, it));
        let names: BTreeSet<String> = names.into_iter().flatten().collect();
        let all = names.into_iter().map(|name| (store.service_endpoints(now, &name), name));
        Ok(all.filter(|(found, _)| !found.is_empty()).map(|(found, name)| (name, found)).collect())
    }

    pub(crate) fn add_service(
        &self,
        name: &str,
        endpoint: &str,
        is_checked: bool,
        probes: bool,
    ) -> Result<Arc<services::Registration>> {
        let (shared, address) = (self.open_shared()?, ServiceAddress::parse(endpoint)?);
        let store = &shared.store;
        signal_delay::review();
        let is_probed = probes && address.tcp_target(store.own_ip()).is_some();
        let registration =
            store.register_service(clock::now(), (name, address), is_checked, is_probed)?;
        if is_probed && let Some(core) = shared.core.lock().as_ref() {
            core.net.tasks.spawn(probe::watch_port(store.clone(), registration.clone()));
        }
        Ok(registration)
    }

    /// The time until the next check, which the caller starts if that is zero. Fails once no
    /// further check is needed.
    pub(crate) fn next_check(&self, registration: &services::Registration) -> Result<Duration> {
        let why = self.shared().why_unchecked(registration);
        why.map_or_else(|| Ok(registration.start_check_if_due(clock::now())), Err)
    }

    /// Notes the result of a check. Fails once no further check is needed.
    pub(crate) fn report_health(
        &self,
        registration: &services::Registration,
        error: Option<&str>,
    ) -> Result<()> {
        self.store()?.report_health(clock::now(), registration, error);
        self.shared().why_unchecked(registration).map_or(Ok(()), Err)
    }

    pub(crate) fn withdraw_service(&self, registration: &services::Registration) -> Result<()> {
        self.await_clients(&[self.store()?.withdraw_service(clock::now(), registration)]);
        Ok(())
    }

    /// Waits until no client is about to connect to the withdrawn endpoints.
    pub(super) fn await_clients(&self, withdrawals: &[Withdrawal]) {
        let latest = withdrawals.iter().filter_map(|it| Some((it.seq?, it.at))).max();
        let Some((seq, withdrawn_at)) = latest.filter(|_| !worker::serves_nodes()) else { return };
        let left = || (withdrawn_at + WITHDRAWAL_TIMEOUT).since(clock::now());
        let shared = self.shared();
        // A signal has usually waited already, and the application then withdraws once more.
        let is_done = seq <= self.handles().withdrawn_seq.load(Ordering::Relaxed);
        if shared.store.members.present() > 1 && !left().is_zero() && !is_done {
            // A member that does not acknowledge in time must not hold up the shutdown.
            let _ = self.wait_held(seq, Holders::Present, Some(left()));
            shared.signals.wait(Some(left().min(CONNECT_GRACE)), || shared.check().err());
            self.handles().withdrawn_seq.fetch_max(seq, Ordering::Relaxed);
        }
    }
}

/// Holds no handle of the node, so that a check that hangs does not keep the node open.
fn run_checks(shared: &Shared, registration: &services::Registration, mut check: Check) {
    let has_ended = || shared.why_unchecked(registration);
    let mut pause = Duration::ZERO;
    while shared.signals.wait(Some(pause), has_ended).is_none() {
        pause = registration.start_check_if_due(clock::now());
        if pause.is_zero() {
            let result =
                panics::caught(&mut check).unwrap_or_else(|it| Err(format!("panic: {it}")));
            shared.store.report_health(clock::now(), registration, result.err().as_deref());
        }
    }
}
