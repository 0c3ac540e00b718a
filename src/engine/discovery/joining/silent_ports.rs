//! Keeps a backplane's publisher from bootstrapping while a paused worker may exist.
//!
//! For example, worker A is paused when script B starts. If B bootstrapped, it would send to nobody
//! and exit successfully. The kernel still answers for A, so B can tell A from other processes:
//!
//! | At the address | UDP | TCP | Silent? |
//! | --- | --- | --- | --- |
//! | No process | Port closed | Refused | No |
//! | Another program's TCP server | Port closed | Accepted | No |
//! | A node of another cluster | No reply | Closed after the greeting | No |
//! | A paused node | No reply | Accepted, no reply | Yes |
//! | A seed host that is down | No reply | No reply | No; `bootstrap_timeout` applies |
//!
//! A node that knows a listener only warns. It has clients to serve, and merges with A later.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use crate::engine::Reached;
use crate::engine::context::Context;
use crate::engine::discovery::joining::seed::{CONNECT_TIMEOUT, Seed, present};
use crate::engine::link::outbox::Target;
use crate::error::Status;
use crate::model::LifeId;
use crate::time::Time;

/// Maximum wait after the start, because a paused node may belong to another cluster. It is twice
/// the adapters' send timeout, so that a script fails with an error first.
const WAIT_MAX: Duration = Duration::from_secs(30);

/// Interval of the check for a first listener, for which a client may be waiting.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Maximum number of connections at a time. Each takes a file descriptor of the application.
const CONNECTIONS_MAX: usize = 64;

/// The ports of this node's range, and the seed addresses, that may have a member.
#[derive(Debug, Default)]
pub(super) struct SilentPorts {
    addresses: BTreeSet<SocketAddr>,
    /// End of the wait. `None` afterwards, and without `backplane`.
    until: Option<Time>,
    connect_at: Time,
    has_warned: bool,
}

impl SilentPorts {
    pub(super) fn new(cx: &Context) -> SilentPorts {
        if !cx.settings.backplane {
            return SilentPorts::default();
        }
        let own = cx.members.local().claim.address;
        let range = cx.settings.port_range().filter(|ports| ports.contains(&own.port()));
        let ports = range.into_iter().flatten().filter(|port| *port != own.port());
        let addresses = ports.take(CONNECTIONS_MAX).map(|port| (own.ip(), port).into()).collect();
        SilentPorts { addresses, until: Some(cx.now + WAIT_MAX), ..SilentPorts::default() }
    }

    /// Checks the addresses. If this node must not bootstrap yet, returns when to call again.
    pub(super) fn advance(&mut self, cx: &mut Context, seeds: &[Seed]) -> Option<Time> {
        // A group shares the deadline of its oldest member, or each newcomer would extend the wait.
        let peers = cx.members.others().filter(|(_, member)| member.is_present());
        let until = peers.map(|(_, peer)| peer.claim.since + WAIT_MAX).fold(self.until?, Time::min);
        let members = present(cx);
        self.addresses.retain(|address| !members.contains(address));
        if until <= cx.now {
            if let Some(why) = self.describe() {
                let text = format!("{why}. If this node bootstraps now, its messages may be lost");
                cx.warn_now("silent_port", Status::Timeout, text);
            }
            *self = SilentPorts::default();
            return None;
        }
        if self.connect_at <= cx.now {
            self.connect_at = cx.now + CONNECT_TIMEOUT;
            for &address in self.addresses.iter().take(CONNECTIONS_MAX) {
                cx.connect(Target { address, nonce: LifeId::NONE }, CONNECT_TIMEOUT);
            }
        }
        let is_certain = self.addresses.is_empty() && seeds.iter().all(|seed| seed.is_surveyed);
        (!is_certain && cx.store.listeners(cx.now, None).is_empty()).then(|| cx.now + POLL_INTERVAL)
    }

    /// Handles the result of a TCP connection. `seed` has the address, if any seed does.
    pub(super) fn on_connected(
        &mut self,
        cx: &Context,
        seed: Option<&Seed>,
        to: SocketAddr,
        reached: Reached,
    ) {
        let own = cx.members.local().claim.address;
        let address = seed.map_or(to, |seed| seed.advertised(to, own.ip()));
        if reached != Reached::Accepted {
            self.addresses.remove(&address);
        } else if seed.is_some() && address != own && self.is_active(cx) && !cx.store.is_synced() {
            self.addresses.insert(address);
        }
    }

    pub(super) fn on_port_closed(&mut self, address: SocketAddr) {
        self.addresses.remove(&address);
    }

    /// Warns once. A node with listeners has already bootstrapped at this point.
    pub(super) fn on_greeting_unanswered(&mut self, cx: &Context, to: SocketAddr) {
        let is_new = self.is_active(cx) && !self.has_warned && self.addresses.contains(&to);
        if is_new && !present(cx).contains(&to) {
            self.has_warned = true;
            let text = format!(
                "the process at {to} does not respond. If it is a paused worker, this node cannot \
                 send to its clients until it resumes"
            );
            cx.warn_now("silent_port", Status::Timeout, text);
        }
    }

    /// Names a silent address, once the addresses have been checked.
    pub(super) fn describe(&self) -> Option<String> {
        let address = self.addresses.first().filter(|_| self.connect_at != Time::default())?;
        Some(format!("{address} does not respond, and may be a paused worker"))
    }

    fn is_active(&self, cx: &Context) -> bool {
        self.until.is_some_and(|until| cx.now < until)
    }
}
