//! Carries out the engine's outputs: datagrams, streams, look-ups, attempts to connect.

#![allow(clippy::disallowed_methods, reason = "times out echoes and searches")]

use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use socket2::Protocol;
use tokio::sync::{mpsc, watch};
use tokio::time;

use crate::engine::drain::Io;
use crate::engine::{Path, Reached, Remembered, SendFailure};
use crate::model::LifeId;
use crate::runtime::host::{clock, interfaces};
use crate::runtime::net::echo::echo;
use crate::runtime::net::inbox::Input;
use crate::runtime::net::lan::{self, Lan};
use crate::runtime::net::seeds::{Finder, Found};
use crate::runtime::net::sidecar::Sidecar;
use crate::runtime::net::socket::is_too_big;
use crate::runtime::net::stats::Stats;
use crate::runtime::net::stream::{Greeted, Uploads, greet, reach};
use crate::runtime::net::tasks::Tasks;
use crate::runtime::net::udp::Udp;
use crate::runtime::net::users::Users;
use crate::runtime::net::{other_port, port_label, refusal};
use crate::wire::packet;
use crate::wire::proto::cluster_gossip::SavedElections;

/// Time for which a process that has accepted a connection may show that it is another one: as long
/// as the connection was allowed to take, within these limits. Short, because a member with too
/// many connections closes the oldest ones too.
const GREETING_TIMEOUT_MIN: Duration = Duration::from_secs(1);
const GREETING_TIMEOUT_MAX: Duration = Duration::from_secs(4);

/// Time for which the result of a connection waits for the search for a proxy. Short, because a
/// probe waits too. A proxy that is found later is reported as a second result.
const SEARCH_AWAITED: Duration = Duration::from_millis(150);

/// Time after which that search is given up.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(2);

/// Delay of a warning about a list of seeds. The first search may end before the host has
/// subscribed to warnings.
const WARNING_DELAY: Duration = Duration::from_secs(1);

/// The network of one node, as the engine's outputs use it.
#[derive(Debug)]
pub(crate) struct Net {
    pub udp: Arc<Udp>,
    pub uploads: Arc<Uploads>,
    pub tasks: Arc<Tasks>,
    pub inbox: mpsc::Sender<Input>,
    pub stats: Arc<Stats>,
    pub finder: Arc<Finder>,
    /// Leads to the task that sends and receives beacons. Dropping it ends the task.
    pub beacons: Option<mpsc::Sender<Vec<u8>>>,
    /// What the state file should hold.
    pub remembered: watch::Sender<Option<Remembered>>,
    pub sidecar: Arc<Sidecar>,
    pub users: Arc<Users>,
    /// The changes to the elections that are not saved yet.
    pub unsaved: watch::Sender<Option<SavedElections>>,
    /// Results that were known at once. The engine gets them after the drain.
    pub pending: Vec<Input>,
}

impl Net {
    fn failed(&mut self, to: SocketAddr, path: Path, why: SendFailure, error: String) {
        self.pending.push(Input::SendFailed { to, path, why, error });
    }
}

async fn warn_of_list(inbox: &mpsc::Sender<Input>, warning: Option<String>) {
    if let Some(text) = warning {
        time::sleep(WARNING_DELAY).await;
        // An error means that the node has ended.
        let _ = inbox.send(Input::SeedWarning(text)).await;
    }
}

impl Io for Net {
    fn datagram(&mut self, to: SocketAddr, bytes: &[u8]) {
        let Some(address) = self.udp.addresses().map(to) else {
            self.stats.udp_send_errors.one();
            let error = self.udp.addresses().refusal();
            return self.failed(to, Path::Datagram, SendFailure::NoConnection, error);
        };
        if !self.users.may_send(Protocol::UDP, to, bytes) {
            return;
        }
        match self.udp.send(bytes, address) {
            Ok(_) => {
                self.stats.udp_sent_packets.one();
                self.stats.udp_sent_bytes.add(bytes.len());
            }
            // Counts as a lost packet, which the protocol repeats if it matters.
            Err(e) if e.kind() == io::ErrorKind::WouldBlock => self.stats.udp_send_dropped.one(),
            Err(e) => {
                self.stats.udp_send_errors.one();
                let error = match self.udp.is_loopback() && !to.ip().is_loopback() {
                    true => "this node is bound to loopback, which reaches only this host".into(),
                    false => e.to_string(),
                };
                let why = match is_too_big(&e) {
                    true => SendFailure::TooBig,
                    false => SendFailure::NoConnection,
                };
                self.failed(to, Path::Datagram, why, error);
            }
        }
    }

    fn datagram_from_other_port(&mut self, to: SocketAddr, bytes: &[u8]) {
        if !self.users.may_send(Protocol::UDP, to, bytes) {
            return;
        }
        let (local, to) = (self.udp.local().ok(), self.udp.addresses().map(to));
        match local.zip(to).map(|(local, to)| other_port::send(local, to, bytes)) {
            Some(Ok(_)) => {
                self.stats.udp_sent_packets.one();
                self.stats.udp_sent_bytes.add(bytes.len());
            }
            Some(Err(_)) | None => self.stats.udp_send_errors.one(),
        }
    }

    fn stream(&mut self, to: SocketAddr, bytes: Vec<u8>, datagram_max: usize) {
        if !self.users.may_send(Protocol::TCP, to, &bytes) {
            let error = "the port belongs to another user".to_owned();
            return self.failed(to, Path::Stream, SendFailure::NoConnection, error);
        }
        if let Err((why, error)) = self.uploads.offer(&self.tasks, to, bytes, datagram_max) {
            self.failed(to, Path::Stream, why, error);
        }
    }

    fn resolve(&mut self, seed: String) {
        if let Some(result) = self.finder.known(&seed) {
            return self.pending.push(Input::Resolved { seed, result, missing: None });
        }
        let (finder, inbox, stats) = (self.finder.clone(), self.inbox.clone(), self.stats.clone());
        self.tasks.spawn(async move {
            let Found { addresses: result, missing, warning } = finder.find(&seed).await;
            if result.is_err() {
                stats.resolve_errors.one();
            }
            // An error means that the node has ended.
            let _ = inbox.send(Input::Resolved { seed, result, missing }).await;
            warn_of_list(&inbox, warning).await;
        });
    }

    fn list_registry(&mut self, registry: String) {
        let finder = self.finder.clone();
        let inbox = self.inbox.clone();
        self.tasks.spawn(async move {
            let (listing, warning) = finder.list_registry(&registry).await;
            // An error means that the node has ended.
            let _ = inbox.send(Input::Listed(listing)).await;
            warn_of_list(&inbox, warning).await;
        });
    }

    fn unreached(&mut self, by: SocketAddr) {
        self.pending.push(Input::Unreached(by));
    }

    fn neighbor(&mut self, at: SocketAddr) {
        self.pending.push(Input::Neighbor(at));
    }

    fn listen(&mut self, ports: Vec<u16>) {
        self.beacons = (!ports.is_empty()).then(|| {
            let (beacons, waiting) = mpsc::channel(lan::WAITING_MAX);
            let lan = Lan::new(ports, self.udp.clone(), self.stats.clone());
            self.tasks.spawn(lan.run(waiting, self.inbox.clone()));
            beacons
        });
    }

    fn beacon(&mut self, bytes: Vec<u8>) {
        if self.beacons.as_ref().is_some_and(|beacons| beacons.try_send(bytes).is_err()) {
            self.stats.udp_send_dropped.one();
        }
    }

    fn remember(&mut self, state: Remembered) {
        self.remembered.send_replace(Some(state));
    }

    fn save_elections(&mut self, change: SavedElections) {
        self.unsaved.send_modify(|unsaved| unsaved.get_or_insert_default().merge_newer(change));
    }

    fn is_own(&mut self, address: SocketAddr) {
        let ip = address.ip();
        // The system takes the unspecified address for this host.
        let is_here = || {
            ip.is_loopback()
                || ip.is_unspecified()
                || interfaces::addresses().iter().any(|a| a.ip == ip)
        };
        if self.udp.local().is_ok_and(|local| local.port() == address.port()) && is_here() {
            self.pending.push(Input::OwnAddress(address));
        }
    }

    fn salt(&mut self) -> Option<u64> {
        clock::salt().ok()
    }

    fn echo(&mut self, to: SocketAddr, timeout: Duration) {
        // ICMP has no socket for both IP versions.
        let address = if to.is_ipv4() { Some(to) } else { self.udp.addresses().map(to) };
        let Some(address) = address else { return };
        let inbox = self.inbox.clone();
        self.tasks.spawn(async move {
            let is_answered = matches!(time::timeout(timeout, echo(address)).await, Ok(Ok(())));
            // An error means that the node has ended.
            let _ = inbox.send(Input::Echo { to, is_answered }).await;
        });
    }

    fn connect(&mut self, to: SocketAddr, timeout: Duration, greeting: Vec<u8>) {
        let Some(address) = self.udp.addresses().map(to) else {
            return self.pending.push(Input::Connected { to, reached: Reached::Silent });
        };
        self.stats.tcp_probes.one();
        let (inbox, sidecar) = (self.inbox.clone(), self.sidecar.clone());
        let users = self.users.clone();
        self.tasks.spawn(async move {
            // An error means that the node has ended.
            let report = async |input| _ = inbox.send(input).await;
            let connected = |reached| Input::Connected { to, reached };
            let connection = match reach(address, timeout).await {
                Ok(connection) => connection,
                Err(failure) => {
                    let is_rejected = failure.1.kind() == io::ErrorKind::ConnectionRefused
                        && !Box::pin(refusal::is_port_closed(address, timeout)).await;
                    let input = if is_rejected {
                        connected(Reached::Silent)
                    } else {
                        not_connected(to, failure)
                    };
                    return report(input).await;
                }
            };
            // Before the greeting, at which a proxy may drop its end of the connection.
            let mut search = pin!(sidecar.has_accepted(connection.local(), address));
            let found = time::timeout(SEARCH_AWAITED, &mut search).await;
            report(connected(if found == Ok(true) { Reached::Proxy } else { Reached::Accepted }))
                .await;
            if found.is_err() && time::timeout(SEARCH_TIMEOUT, search).await == Ok(true) {
                report(connected(Reached::Proxy)).await;
            }
            // A paused node cannot close the connection itself. Members are not judged by a label.
            let to_anyone = packet::head_of(&greeting).filter(|head| head.target == LifeId::NONE);
            if users.is_apart(Protocol::TCP, to, &greeting)
                || to_anyone.is_some_and(|head| port_label::is_of_other_cluster(to, head.cluster))
            {
                return report(connected(Reached::Other)).await;
            }
            let timeout = timeout.clamp(GREETING_TIMEOUT_MIN, GREETING_TIMEOUT_MAX);
            let input = match greet(connection, &greeting, timeout).await {
                Greeted::Member => Input::GreetingAnswered(to),
                Greeted::Other => Input::GreetingRejected(to),
                Greeted::Nobody => Input::GreetingUnanswered(to),
            };
            report(input).await;
        });
    }
}

/// What the engine learns from a connection that was not opened.
fn not_connected(to: SocketAddr, (why, e): (SendFailure, io::Error)) -> Input {
    let reached = match why {
        // Nothing was tried, which says nothing about the other side.
        SendFailure::NoResources => {
            return Input::SendFailed { to, path: Path::Stream, why, error: e.to_string() };
        }
        SendFailure::Broken => Reached::Other,
        _ if e.kind() == io::ErrorKind::ConnectionRefused => Reached::Refused,
        _ => Reached::Silent,
    };
    Input::Connected { to, reached }
}
