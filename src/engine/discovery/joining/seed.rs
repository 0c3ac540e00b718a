//! A seed: a `host:port` of the settings through which a node finds its cluster.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use crate::collections::hash::HashSet;
use crate::engine::context::Context;
use crate::engine::discovery::joining::bootstrap::addresses::{AddressTable, State};
use crate::engine::discovery::joining::look_up::LookUp;
use crate::engine::discovery::joining::sweep::{FEW, Sweep};
use crate::engine::link::outbox::Target;
use crate::model::LifeId;
use crate::time::Time;
use crate::wire::frame::Challenge;

/// Maximum number of addresses in the description of a seed, which may stand for thousands.
const SHOWN_MAX: usize = 16;

/// Answer of a seed to a newcomer that has left. The token of a real challenge is never 0.
pub(in crate::engine) const DEPARTURE_ACK: Challenge =
    Challenge { token: 0, generation: 0, padding: 0 };

/// A seed that may have admitted this node, because this node has answered its challenge.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Admission {
    /// The seed.
    pub to: Target,
    /// Token of its challenge.
    pub token: u64,
    /// Time of the answer.
    pub at: Time,
}

/// A seed and the state of its tries.
#[derive(Debug)]
pub(in crate::engine::discovery) struct Seed {
    /// Its text in the settings.
    pub name: String,
    /// Its addresses in ascending order, once the name is resolved.
    pub addresses: Vec<SocketAddr>,
    /// Why some hosts of its list are not among them.
    pub missing: Option<String>,
    /// The look-ups of its name.
    pub look_up: LookUp,
    /// Time of its last answer.
    pub answered: Option<Time>,
    /// The life that has sent that answer.
    pub answerer: LifeId,
    /// Those of its addresses that belong to this node.
    pub own_addresses: BTreeSet<SocketAddr>,
    /// Those of its addresses that pass packets back to this node, but are not of this host.
    pub balancers: BTreeSet<SocketAddr>,
    /// A member has answered for it, although none has one of its addresses.
    pub has_balanced: bool,
    /// Number of tries. While it has no address, each look-up is one.
    pub tries: u32,
    /// The rest of the last try.
    pub sweep: Sweep,
    /// When the first try that has reached its end has sent its last request.
    pub swept: Option<Time>,
    /// The last of the growing pauses between tries; zero before the first.
    pub backoff: Duration,
    /// Time of the next try.
    pub next: Time,
    /// It is tried at `seed_interval`.
    pub is_periodic: bool,
    /// An address to which the last try could not send, and why.
    pub send_error: Option<(SocketAddr, String)>,
    /// It stands for this node, and for other ports of its range on this host.
    pub is_own_range: bool,
    /// It has sent notice that it cannot reach this node, for this reason.
    pub notice: Option<String>,
    /// The host was warned of it.
    pub is_reported: bool,
    /// Number of its challenges that may get a larger answer, because this node has sent it a
    /// `JOIN`.
    pub expected_challenges: usize,
}

/// The addresses that need no request. An observer contacts members too, until one serves it.
pub(in crate::engine::discovery) fn present(cx: &Context) -> HashSet<SocketAddr> {
    let joins = cx.members.role().joins();
    let others = cx.members.others().filter(|(_, m)| m.is_present() && joins);
    others.map(|(_, m)| m.claim.address).collect()
}

impl Seed {
    /// A seed that is looked up at once.
    pub(in crate::engine::discovery) fn new(name: &str, now: Time) -> Seed {
        Seed {
            name: name.to_owned(),
            addresses: Vec::new(),
            missing: None,
            look_up: LookUp::new(now),
            answered: None,
            answerer: LifeId::NONE,
            own_addresses: BTreeSet::new(),
            balancers: BTreeSet::new(),
            has_balanced: false,
            tries: 0,
            sweep: Sweep::default(),
            swept: None,
            backoff: Duration::ZERO,
            next: now,
            is_periodic: false,
            send_error: None,
            is_own_range: false,
            notice: None,
            is_reported: false,
            expected_challenges: 0,
        }
    }

    /// When to try it next.
    pub(in crate::engine::discovery) fn next_try(&self) -> Time {
        if self.addresses.is_empty() || self.sweep.is_running() { Time::NEVER } else { self.next }
    }

    /// When there is something to do for it.
    pub(in crate::engine::discovery) fn next_timeout(&self) -> Time {
        self.next_try().min(self.sweep.next_timeout()).min(self.look_up.next)
    }

    /// Whether it has this address.
    pub(in crate::engine::discovery) fn has(&self, address: SocketAddr) -> bool {
        self.addresses.binary_search(&address).is_ok()
    }

    /// Adopts the result of a look-up. Returns the addresses that are new.
    pub(in crate::engine::discovery) fn set_addresses(
        &mut self,
        mut addresses: Vec<SocketAddr>,
    ) -> Vec<SocketAddr> {
        addresses.sort_unstable();
        addresses.dedup();
        let new = addresses.iter().copied().filter(|address| !self.has(*address)).collect();
        let stays = |address: &SocketAddr| addresses.binary_search(address).is_ok();
        self.own_addresses.retain(stays);
        self.balancers.retain(stays);
        self.sweep.left.retain(stays);
        self.look_up.is_final = matches!(addresses[..], [only] if only.to_string() == self.name);
        self.has_balanced &= addresses == self.addresses;
        self.addresses = addresses;
        new
    }

    /// Whether the seed is this node itself.
    pub(in crate::engine::discovery) fn is_self(&self) -> bool {
        self.missing.is_none() && self.has_only_own()
    }

    fn has_only_own(&self) -> bool {
        !self.addresses.is_empty() && self.own_addresses.len() == self.addresses.len()
    }

    /// Whether other nodes may find this one through the seed.
    pub(in crate::engine::discovery) fn includes_self(&self) -> bool {
        !self.own_addresses.is_empty() || !self.balancers.is_empty()
    }

    /// Whether a packet to this address has come back to this node.
    pub(in crate::engine::discovery) fn leads_back(&self, address: SocketAddr) -> bool {
        self.own_addresses.contains(&address) || self.balancers.contains(&address)
    }

    /// The address that a node at one of its addresses advertises, if this node advertises `own`.
    /// Debian lists the name of a host at 127.0.1.1.
    pub(in crate::engine::discovery) fn advertised(
        &self,
        address: SocketAddr,
        own: IpAddr,
    ) -> SocketAddr {
        let ip = address.ip();
        // Nodes that advertise loopback may have one address of it each.
        let is_alias = (ip.is_loopback() || ip.is_unspecified())
            && (!own.is_loopback() || self.own_addresses.iter().any(|at| at.ip() == ip));
        if is_alias { SocketAddr::new(own, address.port()) } else { address }
    }

    /// Whether one of its addresses is on this host, which advertises `own`.
    pub(in crate::engine::discovery) fn is_local(&self, address: SocketAddr, own: IpAddr) -> bool {
        let ip = address.ip();
        ip.is_loopback() || ip == own || self.own_addresses.iter().any(|at| at.ip() == ip)
    }

    /// Whether a member has one of its addresses. `present`: see [`present`].
    pub(in crate::engine::discovery) fn is_taken(
        &self,
        address: SocketAddr,
        own: IpAddr,
        present: &HashSet<SocketAddr>,
    ) -> bool {
        present.contains(&address) || present.contains(&self.advertised(address, own))
    }

    /// The probe result that says most about its silence, and the address that gave it.
    pub(super) fn finding(&self, table: &AddressTable) -> Option<(State, SocketAddr)> {
        let others = self.addresses.iter().filter(|at| !self.leads_back(**at));
        let best = others.map(|at| (table.finding(*at), *at)).max();
        best.filter(|(state, _)| *state != State::Unknown)
    }

    /// Whether it may be a load balancer. One has an address for each IP version or zone, at most.
    pub(in crate::engine::discovery) fn may_balance(&self) -> bool {
        self.addresses.len() <= FEW || !self.balancers.is_empty()
    }

    /// Notes that an address is this node's own, if the seed has it.
    pub(in crate::engine::discovery) fn add_own_address(&mut self, address: SocketAddr) {
        if self.has(address) {
            self.balancers.remove(&address);
            self.own_addresses.insert(address);
        }
    }

    /// Notes that an address has passed a packet back to this node. Returns whether that is new.
    pub(in crate::engine::discovery) fn add_balancer(&mut self, address: SocketAddr) -> bool {
        self.has(address) && !self.leads_back(address) && self.balancers.insert(address)
    }

    /// Notes a challenge of the life `from`.
    pub(in crate::engine::discovery) fn note_answer(&mut self, now: Time, from: LifeId) {
        (self.answered, self.answerer) = (Some(now), from);
        self.send_error = None;
        self.notice = None;
    }

    /// Whether it was tried without an answer.
    pub(in crate::engine::discovery) fn is_silent(&self) -> bool {
        self.tries > 0 && self.answered.is_none() && !self.addresses.is_empty() && !self.is_self()
    }

    /// Whether its name was looked up without a result.
    pub(in crate::engine::discovery) fn is_unresolved(&self) -> bool {
        self.addresses.is_empty() && self.look_up.has_result()
    }

    /// Whether its first try has yet to reach some of its addresses.
    pub(super) fn is_in_first_try(&self) -> bool {
        self.tries == 1 && self.sweep.is_running()
    }

    /// Why it does not answer, as far as its notice, the look-up and the connection have shown.
    fn silence(&self, now: Time, table: &AddressTable) -> String {
        if let Some(why) = self.notice.clone().or_else(|| self.look_up.fault(&self.name, now)) {
            return why;
        }
        if let Some(why) = self.missing.as_ref().filter(|_| self.has_only_own()) {
            return why.clone();
        }
        if let Some(address) = self.balancers.first() {
            let it = if self.look_up.is_final { "it".to_owned() } else { address.to_string() };
            return format!(
                "{it} sends this node's packets back to it, so it is a load balancer or a virtual \
                 IP, and retries from other ports found no other member behind it. Prefer a name \
                 that lists the members, such as a headless Service"
            );
        }
        let (at, why) = match (&self.send_error, self.finding(table)) {
            (Some((to, error)), None) => (*to, error.as_str()),
            (Some((to, error)), Some((state, _))) if table.finding(*to) == state => {
                (*to, error.as_str())
            }
            (_, Some((state, at))) => (at, self.meaning(state)),
            (None, None) => return "no answer".to_owned(),
        };
        match self.addresses.len() {
            1 => why.to_owned(),
            _ => format!("at {at}, for example, {why}"),
        }
    }

    /// What the result of a TCP connection means, in words.
    fn meaning(&self, state: State) -> &'static str {
        match state {
            State::Silent if self.addresses.len() == 1 => {
                "no answer over UDP or TCP: the host is down, a firewall blocks it, or it is a \
                 load balancer with no other member behind it"
            }
            State::Silent => "no answer over UDP or TCP: the host is down, or a firewall blocks it",
            State::Refused => {
                "no answer, and a TCP connection is refused: no process listens there"
            }
            State::Paused | State::TcpOnly => {
                "no answer over UDP, though it accepts TCP connections: UDP is blocked, the \
                 process is paused, or it runs an incompatible version"
            }
            State::Proxied => {
                "no answer over UDP: no process listens there, or UDP is blocked. TCP cannot tell \
                 which, because a proxy on this host accepts the connections"
            }
            State::Foreign => {
                "no answer, and the process that accepts TCP connections there is another program, \
                 a member of another cluster, or a member with different keys"
            }
            State::Unknown | State::Responding { .. } | State::Member => "no answer",
        }
    }

    /// Its name, and why it does not answer.
    pub(super) fn fault(&self, now: Time, table: &AddressTable) -> String {
        let why = self.silence(now, table);
        // Errors of look-ups begin with the name.
        if why.starts_with(&self.name) && self.look_up.error.is_some() {
            return format!("seed {why} ({} tries)", self.tries);
        }
        format!("seed {}: {why} ({} tries)", self.name, self.tries)
    }

    /// Its name, and the result of the tries so far.
    pub(super) fn summary(&self, now: Time, table: &AddressTable) -> String {
        if self.answered.is_some() || self.is_self() {
            return format!("seed {}: {}", self.name, self.result(now, table));
        }
        self.fault(now, table)
    }

    fn result(&self, now: Time, table: &AddressTable) -> String {
        match self.answered {
            _ if self.is_self() => "this node itself".to_owned(),
            Some(at) => format!("answered {:.1} s ago", now.since(at).as_secs_f64()),
            None => self.silence(now, table),
        }
    }

    /// One line for people.
    pub(super) fn describe(&self, now: Time, table: &AddressTable) -> String {
        let shown = self.addresses.iter().take(SHOWN_MAX).map(ToString::to_string);
        let known = match (shown.collect::<Vec<_>>().join(" "), self.addresses.len()) {
            (_, 0) => "not resolved".to_owned(),
            (shown, all) if all > SHOWN_MAX => format!("{shown} and {} more", all - SHOWN_MAX),
            (shown, _) => shown,
        };
        let next = if self.addresses.is_empty() { self.look_up.next } else { self.next };
        let (result, next) = (self.result(now, table), next.since(now).as_secs_f64());
        format!("{} ({known}): {result}; {} tries, next in {next:.1} s", self.name, self.tries)
    }
}
