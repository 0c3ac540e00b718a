//! Keeps the processes of different Unix users apart.
//!
//! Without a secret or an explicit `seal`, only the cluster name admits a process, and two users of
//! one host may choose the same name. Such a node is *private*: it exchanges packets only with
//! sockets of its own user, and answers root, whose CLI may visit it.
//!
//! A packet that names the node's instance ID needs no lookup. That ID is random, and the node
//! sends it to no other user.

use std::net::SocketAddr;
use std::time::Duration;

use socket2::Protocol;
use tokio::sync::watch;

use crate::collections::hash::HashMap;
use crate::config::address::{Host, HostPort};
use crate::config::defaults::loopback_for;
use crate::config::settings::Settings;
use crate::error::{Error, Result, Status};
use crate::lock::Mutex;
use crate::model::{LifeId, SealMode};
use crate::runtime::host::clock;
use crate::runtime::net::port_label::{is_of_cluster, is_of_other_cluster, is_private};
use crate::runtime::net::socket_owner::{User, lookup, of_receiver};
use crate::time::Time;
use crate::wire::packet;

const ROOT: User = 0;

/// Time for which a destination's owner is cached. A lookup costs about as much as a send, and a
/// port that changes hands is noticed before most programs have started.
const OWNER_TTL: Duration = Duration::from_millis(100);

/// An address, and whether its TCP port is meant.
type Destination = (SocketAddr, bool);

/// Why a process of this host and this node stay apart.
#[derive(Clone, Debug)]
pub(crate) struct Refusal {
    pub text: String,
    /// Whether that process has this node's cluster name, so that the user may expect them to meet.
    pub is_same_cluster: bool,
}

/// Decides which sockets of this host a node exchanges packets with.
#[derive(Debug)]
pub(crate) struct Users {
    /// The node's address, and its instance ID.
    local: SocketAddr,
    me: LifeId,
    /// The owner of the node's sockets, if it sends plaintext and the system tells.
    own: Option<User>,
    /// The user whose processes a private node accepts.
    only: Option<User>,
    /// The owners of recent destinations, and when they expire.
    owners: Mutex<(HashMap<Destination, User>, Time)>,
    pub refusal: watch::Sender<Option<Refusal>>,
}

impl Users {
    /// The rule for a node that is bound to `local`.
    ///
    /// # Errors
    /// `BadSetting`: root's CLI would have to guess between the clusters of several users.
    pub(crate) fn new(settings: &Settings, (local, me): (SocketAddr, LifeId)) -> Result<Users> {
        let own = (settings.seal != SealMode::Require).then(|| owner(loopback(local))).flatten();
        let only = match own.filter(|_| !settings.is_seal_explicit && !settings.has_secret()) {
            Some(own) if settings.is_visitor => visited_user(settings, own)?,
            only => only,
        };
        let (owners, refusal) = Default::default();
        Ok(Users { local, me, own, only, owners, refusal })
    }

    /// Whether the node accepts the processes of one user only.
    pub(crate) fn is_private(&self) -> bool {
        self.only.is_some()
    }

    /// Whether the node takes a datagram.
    pub(crate) fn accepts_datagram(&self, from: SocketAddr, packet: &[u8]) -> bool {
        !self.applies_to(from)
            || packet::head_of(packet).is_some_and(|head| head.target == self.me)
            || owner(from).is_none_or(|user| self.answers(user))
    }

    /// Whether the node takes a connection.
    pub(crate) fn accepts_connection(&self, from: SocketAddr, at: SocketAddr) -> bool {
        // Workers that drop their privileges after `join` connect as the new user.
        let is_accepted = |user| self.answers(user) || Some(user) == current_user(at);
        !self.applies_to(from) || of_receiver(Protocol::TCP, at, from).is_none_or(is_accepted)
    }

    /// Whether the node may send a packet. A closed port may get any, so that it can refuse it.
    pub(crate) fn may_send(&self, protocol: Protocol, to: SocketAddr, packet: &[u8]) -> bool {
        let is_search = || packet::head_of(packet).is_none_or(|head| head.target == LifeId::NONE);
        if to.ip().is_loopback() && is_search() {
            return !self.is_apart(protocol, to, packet);
        }
        !self.applies_to(to) || self.cached_owner(protocol, to).is_none_or(|it| self.answers(it))
    }

    /// Whether the process at `to` and this node refuse each other. Records the reason.
    pub(crate) fn is_apart(&self, protocol: Protocol, to: SocketAddr, packet: &[u8]) -> bool {
        let Some(own) = self.own.filter(|_| to.ip().is_loopback()) else { return false };
        let Some(user) = self.cached_owner(protocol, to) else { return false };
        let head = packet::head_of(packet);
        // Root's applications are strangers too, so root is answered but never searched for.
        let is_answer = self.answers(user) && head.is_some_and(|it| it.target != LifeId::NONE);
        let refuses = self.only.is_some_and(|only| user != only) && !is_answer;
        let is_refused = user != own && own != ROOT && is_private(to);
        if !refuses && !is_refused {
            return false;
        }
        let is_same_cluster = head.is_some_and(|head| is_of_cluster(to, head.cluster));
        let text = format!(
            "the process at {to} belongs to another user (UID {user}), and without a secret a node \
             accepts only its own user's processes. To connect them, run both as one user, or give \
             both the same secret (CLUSTER_GOSSIP_SECRET)"
        );
        self.refusal.send_if_modified(|known| {
            let is_news = known.as_ref().is_none_or(|it| is_same_cluster && !it.is_same_cluster);
            if is_news {
                *known = Some(Refusal { text, is_same_cluster });
            }
            is_news
        });
        true
    }

    fn applies_to(&self, peer: SocketAddr) -> bool {
        self.is_private() && peer.ip().is_loopback()
    }

    fn answers(&self, user: User) -> bool {
        user == ROOT || Some(user) == self.only
    }

    fn cached_owner(&self, protocol: Protocol, to: SocketAddr) -> Option<User> {
        let (now, key) = (clock::now(), (to, protocol == Protocol::TCP));
        let (owners, expiry) = &mut *self.owners.lock();
        if now >= *expiry {
            (*owners, *expiry) = (HashMap::default(), now + OWNER_TTL);
        }
        owners.get(&key).copied().or_else(|| {
            let from = SocketAddr::new(to.ip(), self.local.port());
            of_receiver(protocol, from, to).inspect(|user| _ = owners.insert(key, *user))
        })
    }
}

/// The address at which this host reaches a socket that is bound to `local`.
fn loopback(local: SocketAddr) -> SocketAddr {
    if local.ip().is_unspecified() { ([127, 0, 0, 1], local.port()).into() } else { local }
}

/// The owner of the UDP socket at `address`.
fn owner(address: SocketAddr) -> Option<User> {
    owners()(address)
}

/// Returns [`owner`] for many calls.
fn owners() -> impl Fn(SocketAddr) -> Option<User> {
    let lookup = lookup();
    move |address| lookup(Protocol::UDP, address, address)
}

/// The owner of a socket that this process opens now, on the interface of `near`.
fn current_user(near: SocketAddr) -> Option<User> {
    let socket = std::net::UdpSocket::bind((near.ip(), 0)).ok()?;
    owner(socket.local_addr().ok()?)
}

/// Whether the node at `address` is private, and does not answer this process.
pub(crate) fn refuses_this_process(address: SocketAddr) -> bool {
    let is_stranger = |own| own != ROOT && Some(own) != owner(address);
    is_private(address) && current_user(address).is_some_and(is_stranger)
}

/// The addresses at which a UDP socket may be. A socket of this process is bound to `own`, and so
/// reveals whether the system tells.
pub(crate) fn without_closed_ports(addresses: &[SocketAddr], own: SocketAddr) -> Vec<SocketAddr> {
    let owner = owners();
    let is_told = owner(loopback(own)).is_some();
    let is_closed = |at: SocketAddr| is_told && at.ip().is_loopback() && owner(at).is_none();
    addresses.iter().copied().filter(|at| !is_closed(*at)).collect()
}

/// The addresses of a seed on loopback.
fn loopback_addresses(seed: &str, settings: &Settings) -> Option<Vec<SocketAddr>> {
    let HostPort { host, ports } = HostPort::parse(seed).ok()?;
    let ip = match host {
        Host::Ip(ip) => ip.to_canonical(),
        _ => loopback_for(seed)?.parse().ok()?,
    };
    let ports = ports.unwrap_or(settings.seed_ports()).all();
    ip.is_loopback().then(|| ports.map(|port| SocketAddr::new(ip, port)).collect())
}

/// The user whose cluster a CLI command visits; `None` if that cluster is open to all users.
fn visited_user(settings: &Settings, own: User) -> Result<Option<User>> {
    let seeds =
        settings.seed_names().filter_map(|seed| loopback_addresses(seed, settings)).flatten();
    let cluster = packet::cluster_tag(&settings.cluster);
    let owner = owners();
    let members = seeds.filter_map(|seed| Some((seed, owner(seed)?)));
    let members = members.filter(|(seed, _)| !is_of_other_cluster(*seed, cluster));
    let (private, open): (Vec<_>, Vec<_>) = members.partition(|(seed, _)| is_private(*seed));
    if private.iter().any(|(_, user)| *user == own) {
        return Ok(Some(own));
    }
    let Some((first, user)) = private.first().filter(|_| own == ROOT) else {
        return Ok(open.is_empty().then_some(own));
    };
    let Some((second, other)) = private.iter().find(|(_, other)| other != user) else {
        return Ok(Some(*user));
    };
    let text = format!(
        "several users run a cluster named {:?}: UID {user} at {first}, and UID {other} at \
         {second}; choose one with --address",
        settings.cluster
    );
    Err(Error::new(Status::BadSetting, text))
}
