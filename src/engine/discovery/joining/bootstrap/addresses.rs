//! The address table: what this node has found at each address where a member may be, and the TCP
//! probe that finds it out.
//!
//! Silence over UDP says nothing. A TCP connection says more, because the kernel accepts or refuses
//! it even for a paused process, and only a running node of this cluster answers its greeting.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use crate::collections::hash::HashSet;
use crate::engine::Reached;
use crate::engine::context::Context;
use crate::engine::link::outbox::Target;
use crate::model::{LifeId, MemberStatus};
use crate::time::Time;

/// Timeout of a probe's connection. A reachable host answers within a round trip.
pub(in crate::engine::discovery) const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// Time after which a probe's result is lost, as when the process has no file descriptor left. It
/// covers the connection, the search for a proxy, and the greeting.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);

/// Minimum time from a probe or a response to the next probe. An admission takes far less.
const PROBE_INTERVAL: Duration = Duration::from_millis(500);

/// Maximum number of open probes. Each takes a file descriptor of the application.
const OPEN_MAX: usize = 64;

/// Maximum number of responses that are kept, because their source can be forged. One response is
/// enough to prevent a bootstrap.
const RESPONSES_MAX: usize = 32;

/// What is at an address. Of two probe results, the later variant says more about a silent seed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::engine::discovery) enum State {
    /// No probe has finished.
    #[default]
    Unknown,
    /// The connection was refused: no process has the port, or a firewall rejects it.
    Refused,
    /// The connection timed out.
    Silent,
    /// A proxy accepted the connection, and nothing behind it answered.
    Proxied,
    /// Another program, or a node with another cluster name or key.
    Foreign,
    /// The connection was accepted, but the process does not answer.
    Paused,
    /// A node of this cluster answers over TCP, but not over UDP.
    TcpOnly,
    /// A node has responded over UDP, but is not a member: it is full, cannot reach this node, has
    /// other keys, or is about to admit this node. If it stays, it responds again before `until`.
    Responding { until: Time },
    /// This node, or a present member.
    Member,
}

/// The outcome of the greeting on an accepted connection, or of the connection itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ProbeEvent {
    Connected(Reached),
    GreetingAnswered,
    GreetingUnanswered,
}

#[derive(Clone, Copy, Debug)]
struct Response {
    /// [`LifeId::NONE`] if the packet could not be decrypted.
    sender: LifeId,
    until: Time,
}

#[derive(Debug, Default)]
struct Row {
    /// What the probes have found. It is provisional until the first probe has finished.
    found: State,
    is_probed: bool,
    probe_after: Time,
    response: Option<Response>,
    is_udp_closed: bool,
}

/// See the [module](self).
#[derive(Debug, Default)]
pub(in crate::engine::discovery) struct AddressTable {
    rows: BTreeMap<SocketAddr, Row>,
    /// The open probes, and when each times out.
    open: BTreeMap<SocketAddr, Time>,
}

impl AddressTable {
    /// The state of an address that no member has.
    pub(super) fn state(&self, address: SocketAddr) -> State {
        match self.rows.get(&address) {
            Some(Row { response: Some(last), .. }) => State::Responding { until: last.until },
            Some(row) if row.is_probed => row.found,
            _ => State::Unknown,
        }
    }

    /// What the probes of an address have found so far, for a diagnosis.
    pub(in crate::engine::discovery) fn finding(&self, address: SocketAddr) -> State {
        self.rows.get(&address).map_or(State::Unknown, |row| row.found)
    }

    /// The addresses that are [`State::Responding`].
    pub(super) fn responders(&self) -> impl Iterator<Item = SocketAddr> {
        self.rows.iter().filter(|(_, row)| row.response.is_some()).map(|(address, _)| *address)
    }

    /// Whether the response at an address is only a packet that this node has rejected.
    pub(super) fn is_unverified(&self, address: SocketAddr) -> bool {
        let response = self.rows.get(&address).and_then(|row| row.response);
        response.is_some_and(|last| last.sender == LifeId::NONE)
    }

    pub(in crate::engine::discovery) fn is_udp_closed(&self, address: SocketAddr) -> bool {
        self.rows.get(&address).is_some_and(|row| row.is_udp_closed)
    }

    pub(super) fn is_probing(&self, address: SocketAddr) -> bool {
        self.open.contains_key(&address)
    }

    /// The number of further probes that may be open.
    pub(super) fn room(&self) -> usize {
        OPEN_MAX - self.open.len()
    }

    /// Starts a probe if the limits allow it, and returns whether they did.
    pub(in crate::engine::discovery) fn probe(&mut self, cx: &mut Context, to: SocketAddr) -> bool {
        self.expire_probes(cx.now);
        if self.room() == 0 || self.is_probing(to) {
            return false;
        }
        let row = self.rows.entry(to).or_default();
        if cx.now < row.probe_after {
            return false;
        }
        row.probe_after = cx.now + PROBE_INTERVAL;
        self.open.insert(to, cx.now + PROBE_TIMEOUT);
        cx.connect(Target { address: to, nonce: LifeId::NONE }, CONNECT_TIMEOUT);
        true
    }

    /// Records the progress of an open probe.
    pub(super) fn on_probe_event(&mut self, cx: &Context, to: SocketAddr, event: ProbeEvent) {
        use ProbeEvent::{Connected, GreetingAnswered, GreetingUnanswered};
        let row = self.rows.entry(to).or_default();
        let found = match event {
            GreetingAnswered => State::TcpOnly,
            Connected(Reached::Refused) => State::Refused,
            Connected(Reached::Silent) => State::Silent,
            Connected(Reached::Proxy) => State::Proxied,
            // A proxy closes or holds connections for many reasons.
            _ if row.found == State::Proxied => State::Proxied,
            Connected(Reached::Other) => State::Foreign,
            Connected(Reached::Accepted) | GreetingUnanswered => State::Paused,
        };
        let is_finished = !matches!(event, Connected(Reached::Accepted | Reached::Proxy));
        if is_finished || !row.is_probed {
            row.found = found;
        }
        if is_finished {
            row.is_probed = true;
            self.open.remove(&to);
        }
        // In a reload, an old worker may answer a new worker, and exit before it admits it.
        if found == State::Refused && is_local(cx, to) {
            row.response = None;
        }
        // A node with other keys would accept the connection, so the packet was late or damaged.
        if matches!(found, State::Refused | State::Silent)
            && let Some(last) = row.response.as_mut().filter(|last| last.sender == LifeId::NONE)
        {
            last.until = cx.now;
        }
    }

    /// Records a response over UDP, which counts until `until`.
    pub(super) fn on_response(&mut self, now: Time, from: Target, until: Time) {
        if self.responders().filter(|other| *other != from.address).count() < RESPONSES_MAX {
            let row = self.rows.entry(from.address).or_default();
            row.response = Some(Response { sender: from.nonce, until });
            row.probe_after = now + PROBE_INTERVAL;
            row.is_udp_closed = false;
        }
    }

    pub(super) fn on_udp_closed(&mut self, address: SocketAddr) {
        self.rows.entry(address).or_default().is_udp_closed = true;
    }

    /// Forgets the addresses of members, which state their own stage, and of nodes that have
    /// stopped responding. Returns when the last of those responses expired.
    pub(super) fn expire(&mut self, cx: &Context, members: &HashSet<SocketAddr>) -> Option<Time> {
        self.expire_probes(cx.now);
        let has_joined = |response: Response| {
            let status = cx.members.claim(response.sender).map(|claim| claim.status);
            status.is_some_and(|status| status.is_present() || status == MemberStatus::Left)
        };
        self.rows.retain(|at, row| !members.contains(at) && !row.response.is_some_and(has_joined));
        let expiry = |row: &Row| row.response.map(|last| last.until).filter(|end| *end <= cx.now);
        let last_expiry = self.rows.values().filter_map(expiry).max();
        self.rows.retain(|_, row| expiry(row).is_none());
        last_expiry
    }

    fn expire_probes(&mut self, now: Time) {
        for (address, _) in self.open.iter().filter(|(_, timeout)| **timeout <= now) {
            let row = self.rows.entry(*address).or_default();
            row.found = State::Silent;
            row.is_probed = true;
        }
        self.open.retain(|_, timeout| *timeout > now);
    }

    pub(super) fn forget(&mut self, address: SocketAddr) {
        self.rows.remove(&address);
    }

    /// Forgets the other addresses, unless they are responding.
    pub(super) fn retain(&mut self, keep: impl Fn(SocketAddr) -> bool) {
        self.rows.retain(|address, row| row.response.is_some() || keep(*address));
    }
}

/// Whether an address is on this host.
pub(super) fn is_local(cx: &Context, address: SocketAddr) -> bool {
    address.ip().is_loopback() || address.ip() == cx.members.local().claim.address.ip()
}
