//! Proxies between this node and members. A connection through one shows nothing about the member:
//! the proxy accepts it for a lost host too, and may close it although the member runs.
//!
//! The runtime finds a proxy on this host. Another one shows itself when it ends a connection to a
//! member that answers datagrams. So a closed connection counts against a silent member only after
//! a *control*: a greeting to a member that is alive.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use crate::collections::recent::RecentKeys;
use crate::time::Time;

/// Time for which a proxy is assumed after its last sign. Proxies rarely go away, and forgetting
/// one risks a false death.
const KEPT: Duration = Duration::from_secs(600);

/// Maximum time for a control: a connection, and a probe if it is closed. Each of them has the
/// default `probe_timeout`.
const CONTROL_TIMEOUT: Duration = Duration::from_secs(1);

/// Time for which an answered control stays valid. Many members may be replaced at once, and should
/// share one control; a proxy that appears meanwhile is missed.
const CONTROL_KEPT: Duration = Duration::from_secs(10);

/// Maximum number of addresses with a proxy. Each note scans them. A control finds a proxy in front
/// of all members without this table.
const ADDRESSES_MAX: usize = 1024;

/// What is known of proxies.
#[derive(Debug)]
pub(super) struct Proxies {
    /// Addresses behind a proxy.
    before: RecentKeys<SocketAddr>,
    /// Until when a proxy counts for all addresses.
    before_all: Time,
    /// Address and end of the control that is under way.
    control: Option<(SocketAddr, Time)>,
    /// Until when no further control is needed.
    controlled: Time,
    /// Addresses whose closed connections wait for the control.
    waiting: BTreeSet<SocketAddr>,
}

impl Proxies {
    /// No proxy is known.
    pub(super) fn new() -> Proxies {
        Proxies {
            before: RecentKeys::new(KEPT, ADDRESSES_MAX),
            before_all: Time::default(),
            control: None,
            controlled: Time::default(),
            waiting: BTreeSet::new(),
        }
    }

    /// Notes a proxy on the way to an address.
    pub(super) fn note(&mut self, now: Time, address: SocketAddr) {
        self.before.note(now, address);
    }

    /// Notes that a proxy has closed the connection of a control.
    pub(super) fn note_for_all(&mut self, now: Time) {
        self.before_all = now + KEPT;
    }

    /// Whether a proxy is on the way to an address.
    pub(super) fn hides(&self, now: Time, address: SocketAddr) -> bool {
        now < self.before_all || self.before.has(now, address)
    }

    /// Whether a closed connection needs a control.
    pub(super) fn needs_control(&self, now: Time) -> bool {
        self.controlled <= now
    }

    /// The address of the control that is under way.
    pub(super) fn control(&self) -> Option<SocketAddr> {
        self.control.map(|(address, _)| address)
    }

    /// Lets the closed connection to `closed` wait for the control at an address.
    pub(super) fn wait(&mut self, now: Time, closed: SocketAddr, control: SocketAddr) {
        self.control.get_or_insert((control, now + CONTROL_TIMEOUT));
        self.waiting.insert(closed);
    }

    /// Ends the control. Returns the addresses that have waited for it.
    pub(super) fn end_control(&mut self, now: Time, is_answered: bool) -> BTreeSet<SocketAddr> {
        self.control = None;
        if is_answered {
            self.controlled = now + CONTROL_KEPT;
        }
        std::mem::take(&mut self.waiting)
    }

    /// Forgets old signs. Returns whether the time of the control is over.
    pub(super) fn prune(&mut self, now: Time) -> bool {
        self.before.prune(now);
        self.control.is_some_and(|(_, until)| until <= now)
    }
}
