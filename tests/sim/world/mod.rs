//! The simulated world: engines exchange packets over a network with faults, in virtual time.

mod agenda;
mod balancer;
mod candidates;
mod jobs;
mod log;
mod multicast;
mod network;
mod pairs;
pub mod pool;
mod process;
mod proxy;
mod regions;
mod registry;
mod show;
mod wiretap;

use std::net::SocketAddr;
use std::time::Duration;

use cluster_gossip::config::settings::Settings;
use cluster_gossip::engine::drain::{Io, drain};
use cluster_gossip::engine::{
    Path, Progress, Reached, Remembered, Report, SendFailure, Tuning, largest_read,
};
use cluster_gossip::model::event::kind;
use cluster_gossip::model::{LifeId, SealMode};
use cluster_gossip::time::Time;
use cluster_gossip::wire::proto::cluster_gossip::SavedElections;
use cluster_gossip::wire::{packet, sealed};
use hashbrown::HashMap;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use agenda::{Agenda, SimEvent};
pub use balancer::{Balancer, Balancers};
pub use network::{Cuts, Dns, Firewall, Jitter, Latency, Network, Uplink};
use pairs::Pairs;
use process::SOCKET_BUFFER;
pub use process::{Disk, SimNode, Start};
pub use proxy::{Carries, Proxy};
pub use regions::Regions;
pub use registry::{NameServer, REGISTRY, Registry};
pub use wiretap::Sent;

use crate::checks::{self, Oracle, Seals};

/// Interval of reports about unfinished messages.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(1);

/// Time for which the runtime waits for the answer to a greeting.
const GREETING_TIMEOUT: Duration = Duration::from_secs(1);

/// Number of packets to print of a storm.
const STORM_SHOWN: u32 = 60;

/// Address of the attacker.
const ATTACKER: SocketAddr =
    SocketAddr::V4(std::net::SocketAddrV4::new(std::net::Ipv4Addr::new(10, 66, 66, 66), 666));

/// Maximum time after which the attacker sends a recorded packet.
const ATTACKED_AFTER: Duration = Duration::from_secs(60);

/// Start of virtual time. Far from the clock's origin, so that ages can reach back.
pub const START: Time = Time::from_micros(1 << 50);

/// Virtual seconds from [`START`] to `now`.
pub fn seconds(now: Time) -> f64 {
    now.since(START).as_secs_f64()
}

/// Figures of a run.
#[derive(Clone, Copy, Debug, Default)]
pub struct Traffic {
    pub datagrams: u64,
    pub datagram_bytes: u64,
    pub messages: u64,
    pub message_bytes: u64,
    /// Bytes of both kinds from one region to another.
    pub crossing_bytes: u64,
    pub lost: u64,
    /// Number of events that engines handled.
    pub steps: u64,
}

impl Traffic {
    pub fn bytes(&self) -> u64 {
        self.datagram_bytes + self.message_bytes
    }
}

/// Traffic to an address that no process has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Astray {
    /// Bytes in datagrams and messages.
    pub bytes: u64,
    /// Number of TCP connections that were tried.
    pub connections: u64,
}

/// Processes, their network, and all future events.
pub struct World {
    pub now: Time,
    pub rng: SmallRng,
    pub net: Network,
    pub regions: Regions,
    pub cuts: Cuts,
    /// Whether the network carries multicast.
    pub has_multicast: bool,
    pub dns: Dns,
    pub registry: Registry,
    pub balancers: Balancers,
    pub nodes: Vec<SimNode>,
    /// Contact data of members. All nodes share one copy, as nodes of one process do.
    contacts: std::sync::Arc<cluster_gossip::store::members::contacts::Contacts>,
    pub oracle: Oracle,
    /// Waits of hosts for proofs of delivery.
    pub proofs: checks::proofs::Proofs,
    /// What hosts were promised as leaders.
    pub leases: checks::leases::Leases,
    /// Records the voters of one election, unless it is `None`.
    pub voter_log: Option<checks::voters::VoterLog>,
    /// Checks nodes as they report synced or finish leaving. `None` turns that off.
    pub durability: Option<checks::durability::Durability>,
    /// Entries that are checked after each step.
    pub backwards: checks::backwards::Backwards,
    pub traffic: Traffic,
    /// Hash over the time of each event and the bytes of each packet. Equal seeds give equal
    /// hashes.
    pub trace: u64,
    /// Default settings of every process.
    pub base: Settings,
    /// The library version that new processes publish.
    pub version: Option<&'static str>,
    /// Thresholds of every process.
    pub tuning: Tuning,
    /// Kinds of event to which each node subscribes when it starts. 0: no subscription.
    pub events: u32,
    /// Key for which each node has a consensus check when it starts. Its events, and those of the
    /// topology, are checked after each step.
    pub vote: Option<&'static str>,
    /// Keeps all sent packets in `recorded`.
    pub record: bool,
    pub recorded: Vec<Vec<u8>>,
    /// Collects the sent packets with their senders and destinations, unless it is `None`.
    pub wiretap: Option<Vec<Sent>>,
    /// Checks that no key seals twice with one number.
    seals: Seals,
    /// Calls `Engine::check_invariants` after each step of an engine.
    pub invariants: bool,
    /// Errors that checks during the run have found.
    pub violations: Vec<String>,
    /// Maximum number of datagrams per second and member, as a mean over all members. More is a
    /// storm, which ends the run.
    pub most_datagrams: u64,
    /// Maximum number of datagrams per second between two members. More is a storm too.
    pub most_between_two: u64,
    /// Start of the current second, and the number of datagrams sent before it.
    second: (Time, u64),
    /// Datagrams of the current second.
    pairs: Pairs,
    /// Number of packets of a storm still to print, plus one. 0 before a storm begins.
    shows_storm: u32,
    by_address: HashMap<SocketAddr, usize>,
    astray: HashMap<SocketAddr, Astray>,
    /// Time until which earlier messages occupy the shared path to a member.
    taken: HashMap<SocketAddr, Time>,
    /// Arrival of the last message between two addresses.
    streams: HashMap<(SocketAddr, SocketAddr), Time>,
    uplinks: HashMap<usize, network::Backlog>,
    agenda: Agenda,
    out: Outgoing,
}

impl World {
    pub fn new(seed: u64, net: Network) -> World {
        cluster_gossip::engine::fix_seed();
        World {
            now: START,
            rng: SmallRng::seed_from_u64(seed),
            net,
            regions: Regions::default(),
            cuts: Cuts::default(),
            has_multicast: true,
            dns: Dns::default(),
            registry: Registry::default(),
            balancers: Balancers::default(),
            nodes: Vec::new(),
            contacts: Default::default(),
            oracle: Oracle::default(),
            proofs: Default::default(),
            leases: Default::default(),
            voter_log: None,
            durability: None,
            backwards: Default::default(),
            traffic: Traffic::default(),
            trace: 0,
            base: Settings::default(),
            version: Some(env!("CARGO_PKG_VERSION")),
            tuning: Tuning::default(),
            events: kind::ENTRIES | kind::MEMBERS | kind::NODE,
            vote: None,
            record: false,
            recorded: Vec::new(),
            wiretap: None,
            seals: Seals::default(),
            invariants: false,
            violations: Vec::new(),
            most_datagrams: 5000,
            most_between_two: 5000,
            second: (START, 0),
            pairs: Pairs::default(),
            shows_storm: 0,
            by_address: HashMap::new(),
            astray: HashMap::new(),
            taken: HashMap::new(),
            streams: HashMap::new(),
            uplinks: HashMap::new(),
            agenda: Agenda::default(),
            out: Outgoing::default(),
        }
    }

    /// Virtual seconds since the beginning.
    pub fn seconds(&self) -> f64 {
        seconds(self.now)
    }

    /// Number of the node that has this address now.
    pub fn at(&self, address: SocketAddr) -> Option<usize> {
        self.by_address.get(&address).copied()
    }

    /// Sends the engine's pending output and schedules its next timer.
    pub(crate) fn after(&mut self, number: usize) {
        self.check_leases(number);
        let node = &mut self.nodes[number];
        node.note_clocks(self.now);
        let Some(engine) = node.engine.get_mut() else { return };
        if node.flags.take_dirty() {
            engine.handle_dirty(self.now);
        }
        static CHECK: std::sync::OnceLock<bool> = std::sync::OnceLock::new();
        if *CHECK.get_or_init(|| std::env::var_os("SIM_CHECK").is_some())
            && let Err(why) = engine.check_invariants()
        {
            panic!("{why}");
        }
        let mut out = std::mem::take(&mut self.out);
        while drain(engine, &mut out.with(&mut self.agenda, &mut self.rng, self.now), 1024) {}
        if self.invariants
            && let Err(why) = engine.check_invariants()
        {
            self.violations.push(format!("invariants: {why} (at {})", node.id));
        }
        node.largest_burst = node.largest_burst.max(out.packets.len());
        let due = engine.next_timeout().max(self.now + Duration::from_micros(1));
        if due < node.timer {
            node.timer = due;
            self.agenda.add(due, SimEvent::Timer { node: number });
        }
        if let Err(why) = node.check_answers(&self.oracle, self.now) {
            self.violations.push(format!("{why} (at {}, {:.3} s)", node.id, seconds(self.now)));
        }
        if let Err(why) = self.backwards.check(node) {
            self.violations.push(format!("{why} (at {:.3} s)", seconds(self.now)));
        }
        let limit = node.settings.max_packet;
        let ends = node.leaving && node.store.leave_result().is_some();
        for (to, segments, port, bytes) in out.packets.drain(..) {
            if segments.is_none() && bytes.len() > limit {
                let id = &self.nodes[number].id;
                self.violations.push(format!(
                    "packets: {id} sent a datagram of {} bytes, over its {limit}",
                    bytes.len()
                ));
            }
            self.send((number, port), to, segments, bytes);
        }
        self.look_up(number, &mut out);
        for (to, timeout, greeting) in out.connect.drain(..) {
            self.connect(number, to, timeout, &greeting);
        }
        self.after_search(number, &mut out);
        for (to, timeout) in out.echo.drain(..) {
            self.echo(number, to, timeout);
        }
        let asked = std::mem::take(&mut out.is_own);
        self.out = out;
        let node = &mut self.nodes[number];
        node.orphans.extend(node.store.members.orphans.lives());
        self.print_log(number);
        checks::proofs::after_step(self, number);
        checks::durability::after_step(self, number);
        if ends {
            self.kill(number);
        }
        for address in asked {
            let node = &self.nodes[number];
            let is_loopback = address.ip().is_loopback() && address.port() == node.address.port();
            if node.running() && (is_loopback || node.addresses().any(|own| own == address)) {
                self.call(number, |engine, now| engine.handle_own_address(now, address));
            }
        }
        self.poll_job(number);
    }

    /// Answers a node's lookups of its seeds and of its registry.
    fn look_up(&mut self, node: usize, out: &mut Outgoing) {
        for seed in out.resolve.drain(..) {
            let result = match seed.as_str() {
                REGISTRY => self.registered_addresses(node).map(|(addresses, _)| addresses),
                _ => self.dns.resolve(&seed),
            };
            let at = self.lookup_end();
            self.agenda.add(at, SimEvent::Resolved { node, seed, result });
        }
        if std::mem::take(&mut out.lists_registry) {
            let answer = self.listing(node);
            let at = self.lookup_end();
            self.agenda.add(at, SimEvent::Listed { node, answer });
        }
    }

    fn lookup_end(&mut self) -> Time {
        self.now + self.dns.delay + Duration::from_micros(self.rng.random_range(300..3000))
    }

    /// Drives the engine after a write of the host, unless its process is stopped or busy.
    pub(crate) fn after_set(&mut self, number: usize) {
        if self.nodes[number].asleep_until <= self.now {
            self.after(number);
        }
    }

    /// Like [`World::after_set`], for the write of a shared value as the entry `seq`.
    pub(crate) fn after_share(&mut self, number: usize, seq: u64) {
        if self.nodes[number].running() && self.nodes[number].asleep_until <= self.now {
            self.call(number, |engine, now| engine.handle_shared_write(now, seq));
        }
    }

    fn note(&mut self, value: u64) {
        self.trace = self.trace.rotate_left(5).wrapping_mul(0x9e37_79b9_7f4a_7c15) ^ value;
    }

    /// Draws the time of a packet between two nodes.
    fn way(&mut self, from: usize, to: Option<usize>) -> Duration {
        self.net.latency.draw(&mut self.rng) + self.regions.between(from, to.unwrap_or(from))
    }

    /// Sends a datagram, or a message on a stream whose segments have the size of such datagrams.
    /// `port`: the source port, if it is not that of the sender.
    fn send(
        &mut self,
        (sender, port): (usize, Option<u16>),
        to: SocketAddr,
        segments: Option<usize>,
        mut bytes: Vec<u8>,
    ) {
        let stream = segments.is_some();
        if stream {
            self.traffic.messages += 1;
            self.traffic.message_bytes += bytes.len() as u64;
        } else {
            self.traffic.datagrams += 1;
            self.traffic.datagram_bytes += bytes.len() as u64;
        }
        self.note(xxhash_rust::xxh3::xxh3_64(&bytes));
        if self.record {
            self.recorded.push(bytes.clone());
        }
        if let Some(wiretap) = &mut self.wiretap {
            wiretap.push(Sent { sender, to, is_stream: stream, bytes: bytes.clone() });
        }
        if sealed::is_sealed(&bytes) {
            self.violations.extend(self.seals.check(stream, &bytes));
            self.attack(sender, to, stream, &bytes);
        } else if self.nodes[sender].settings.seal == SealMode::Require {
            let id = &self.nodes[sender].id;
            self.violations
                .push(format!("seals: {id} requires sealed packets, and sent a plain one"));
        }
        if self.shows_storm > 0 || show::is_wanted(self.seconds()) {
            self.show(sender, to, stream, &bytes);
        }
        let source = self.nodes[sender].source(to);
        let mut from = source.unwrap_or(self.nodes[sender].address);
        from.set_port(port.unwrap_or(from.port()));
        let (from, to) =
            if stream { (from, to) } else { self.balancers.translate((from, to), &mut self.rng) };
        let target = self.at(to);
        if target.is_none() {
            self.astray.entry(to).or_default().bytes += bytes.len() as u64;
        }
        let target = target.filter(|_| source.is_some());
        if let Some(target) = target.filter(|_| !stream) {
            self.pairs.add(sender, target);
        }
        let blocked = |n: &SimNode| if stream { n.tcp_blocked } else { n.udp_blocked };
        let passes = !blocked(&self.nodes[sender])
            && target.is_some_and(|n| self.cuts.passes(sender, n) && !blocked(&self.nodes[n]));
        let largest = bytes.len().min(segments.unwrap_or(usize::MAX));
        let vanishes = |n: &SimNode| largest > n.datagram_max;
        let vanishes = vanishes(&self.nodes[sender])
            || target.is_some_and(|target| vanishes(&self.nodes[target]));
        if target.is_some_and(|n| self.regions.of(n) != self.regions.of(sender)) {
            self.traffic.crossing_bytes += bytes.len() as u64;
        }
        let mut way = self.way(sender, target);
        if stream {
            let back = target.is_some_and(|n| self.cuts.passes(n, sender));
            let target = target.filter(|n| passes && back && !self.nodes[*n].host_lost);
            self.send_message((sender, from), (to, target), (way, vanishes), bytes);
            return;
        }
        if self.cuts.firewall == Firewall::Rejects
            && target.is_some_and(|n| !self.cuts.passes(sender, n))
        {
            self.agenda.add(self.now + way, SimEvent::Unreachable { node: sender, to });
        }
        let queued = self.uplink_delay(sender, to, bytes.len(), false);
        way += queued.unwrap_or_default();
        if !passes
            || vanishes
            || queued.is_none()
            || self.net.loss > 0.0 && self.rng.random_bool(self.net.loss)
        {
            self.traffic.lost += 1;
            self.agenda.give_back(bytes);
            return;
        }
        if self.net.duplicate > 0.0 && self.rng.random_bool(self.net.duplicate) {
            let later = way + self.net.reorder_by.mul_f64(self.rng.random());
            let copy = self.agenda.buffer(&bytes);
            self.agenda.add(self.now + later, SimEvent::Datagram { to, from, bytes: copy });
        }
        if self.net.reorder > 0.0 && self.rng.random_bool(self.net.reorder) {
            way += self.net.reorder_by.mul_f64(self.rng.random());
        }
        if self.net.corrupt > 0.0 && self.rng.random_bool(self.net.corrupt) {
            let bit = self.rng.random_range(0..bytes.len() * 8);
            bytes[bit / 8] ^= 1 << (bit % 8);
        }
        self.agenda.add(self.now + way, SimEvent::Datagram { to, from, bytes });
    }

    /// When all slow links have delivered what they have queued. Queued bytes keep the rate at
    /// which they were queued, so a slow link outlasts its fault until then.
    pub fn links_drained(&self) -> Time {
        let uplinks = self.uplinks.values().map(network::Backlog::end);
        uplinks.chain(self.taken.values().copied()).fold(START, Time::max)
    }

    /// Time that a packet spends on its sender's uplink; `None` if it is dropped there.
    fn uplink_delay(
        &mut self,
        sender: usize,
        to: SocketAddr,
        bytes: usize,
        is_stream: bool,
    ) -> Option<Duration> {
        let leaves_host = to.ip() != self.nodes[sender].address.ip();
        let Some(link) = self.net.uplink.filter(|_| leaves_host) else {
            return Some(Duration::ZERO);
        };
        let host = if self.net.shares_uplink { 0 } else { sender };
        self.uplinks.entry(host).or_default().add(self.now, link, bytes, is_stream)
    }

    /// Sends a message to the node `target`, if it is reached. `vanishes`: the network drops its
    /// packets.
    fn send_message(
        &mut self,
        (sender, from): (usize, SocketAddr),
        (to, target): (SocketAddr, Option<usize>),
        (way, vanishes): (Duration, bool),
        bytes: Vec<u8>,
    ) {
        if self.nodes[sender].proxy.is_some_and(|proxy| proxy.carries != Carries::All)
            || self.net.resets > 0.0 && self.rng.random_bool(self.net.resets)
        {
            return;
        }
        let Some(node) = target.map(|n| &self.nodes[n]) else {
            let failure = (SendFailure::NoConnection, "unreachable");
            return self.fail(sender, to, Duration::from_secs(1), failure);
        };
        // The runtime checks the length before it reads the message.
        if bytes.len() > largest_read(node.settings.max_value_size) + (1 << 20) {
            return self.fail(sender, to, way * 3, (SendFailure::NoConnection, "too long"));
        }
        if !node.running() {
            return self.fail(sender, to, way * 2, (SendFailure::NoConnection, "refused"));
        }
        if vanishes {
            let failure = (SendFailure::NoProgress, "no progress");
            return self.fail(sender, to, Duration::from_secs(5), failure);
        }
        let length = Duration::from_secs_f64(bytes.len() as f64 / self.net.bandwidth);
        let queued = self.uplink_delay(sender, to, bytes.len(), true).unwrap_or_default();
        let mut at = self.now + way * 3 + length + queued;
        if self.net.shared {
            let taken = self.taken.entry(to).or_insert(START);
            at = at.max(*taken + length);
            *taken = at;
        }
        // Messages from one node to another arrive in order.
        let last = self.streams.entry((from, to)).or_insert(START);
        at = at.max(*last);
        *last = at;
        let began = at.back(length);
        self.agenda.add(at, SimEvent::Stream { to, from, began, bytes });
        // Connections share a path, so that all of them make some progress.
        self.move_bytes((sender, from), to, (self.now, at));
    }

    /// Reports the progress of a message once a second at both ends.
    fn move_bytes(
        &mut self,
        (sender, from): (usize, SocketAddr),
        to: SocketAddr,
        (mut at, end): (Time, Time),
    ) {
        let Some(target) = self.at(to) else { return };
        let received = Progress::Received { sender: self.nodes[sender].nonce, from };
        while at + PROGRESS_INTERVAL < end {
            at += PROGRESS_INTERVAL;
            for (node, other, progress) in
                [(sender, target, Progress::Sent(to)), (target, sender, received)]
            {
                if node != sender || self.nodes[sender].proxy.is_none() {
                    self.agenda.add(at, SimEvent::Progress { node, other, progress });
                }
            }
        }
    }

    /// Reports later that a message could not be sent.
    fn fail(
        &mut self,
        node: usize,
        to: SocketAddr,
        after: Duration,
        (why, error): (SendFailure, &'static str),
    ) {
        self.agenda.add(self.now + after, SimEvent::StreamFailed { node, to, why, error });
    }

    /// Lets the attacker send a packet again, as [`Network::attacked`] says.
    fn attack(&mut self, sender: usize, to: SocketAddr, stream: bool, bytes: &[u8]) {
        if self.net.attacked == 0.0 || !self.rng.random_bool(self.net.attacked) {
            return;
        }
        let (mut to, mut from) = (to, self.nodes[sender].address);
        let mut bytes = self.agenda.buffer(bytes);
        match self.rng.random_range(0..7) {
            0 => {}
            1 => to = self.nodes[self.rng.random_range(0..self.nodes.len())].address,
            2 => bytes.truncate(self.rng.random_range(0..bytes.len())),
            3 => {
                let bit = self.rng.random_range(0..bytes.len() * 8);
                bytes[bit / 8] ^= 1 << (bit % 8);
            }
            4 => from = ATTACKER,
            5 => from = self.nodes[self.rng.random_range(0..self.nodes.len())].address,
            // A joining node cannot tell a reflection from hairpin NAT, and bootstraps. The threat
            // model in docs/securing.md states that, so the durability checks do not cover it.
            _ if self.durability.is_some() && !self.nodes[sender].store.is_synced() => {}
            _ => (to, from) = (from, to),
        }
        let at = self.now + ATTACKED_AFTER.mul_f64(self.rng.random::<f64>().powi(4));
        let what = match stream {
            true => SimEvent::Stream { to, from, began: at, bytes },
            false => SimEvent::Datagram { to, from, bytes },
        };
        self.agenda.add(at, what);
    }

    /// Opens a TCP connection. The kernel accepts it for a stopped process too. It refuses it for a
    /// dead process, unless the host is lost. A running process closes it if `greeting` is not for
    /// it.
    fn connect(&mut self, node: usize, to: SocketAddr, timeout: Duration, greeting: &[u8]) {
        if sealed::is_sealed(greeting) {
            self.violations.extend(self.seals.check(true, greeting));
        }
        let target = self.at(to);
        if target.is_none() {
            self.astray.entry(to).or_default().connections += 1;
        }
        let target = target.filter(|_| self.nodes[node].source(to).is_some());
        let passes = !self.nodes[node].tcp_blocked
            && target.is_some_and(|n| {
                self.cuts.passes(node, n) && self.cuts.passes(n, node) && !self.nodes[n].tcp_blocked
            });
        let reached = match target {
            Some(n) if passes && !self.nodes[n].host_lost => {
                if self.nodes[n].running() || self.nodes[n].port_taken {
                    Reached::Accepted
                } else {
                    Reached::Refused
                }
            }
            Some(n) if !self.cuts.passes(node, n) => match self.cuts.firewall {
                Firewall::Drops => Reached::Silent,
                Firewall::Rejects => {
                    let (at, reached) = (self.now + self.way(node, None), Reached::Silent);
                    return self.agenda.add(at, SimEvent::Connected { node, to, reached });
                }
                Firewall::Resets => Reached::Refused,
            },
            None if to.ip() == self.nodes[node].address.ip() => Reached::Refused,
            _ => Reached::Silent,
        };
        if let Some(proxy) = self.nodes[node].proxy {
            return self.connect_by_proxy((node, proxy), to, (reached, target));
        }
        // SYN and its answer. TCP repeats a lost one after a second.
        let lost = self.rng.random_bool(1.0 - (1.0 - self.net.loss).powi(2));
        let there = self.way(node, target) + self.way(node, target);
        let way = there + if lost { Duration::from_secs(1) } else { Duration::ZERO };
        let silent = reached == Reached::Silent || way > timeout;
        let (way, reached) = if silent { (timeout, Reached::Silent) } else { (way, reached) };
        self.agenda.add(self.now + way, SimEvent::Connected { node, to, reached });
        let is_other = |n: usize| {
            let (node, head) = (&self.nodes[n], packet::head_of(greeting).expect("a packet"));
            let is_expected = [LifeId::NONE, node.nonce].contains(&head.target);
            !is_expected
                || node
                    .settings
                    .cluster_names()
                    .all(|name| packet::cluster_tag(name) != head.cluster)
                || !node.engine.gate().admits(&node.store.settings(), greeting, greeting.len())
        };
        let Some(target) = target.filter(|_| reached == Reached::Accepted) else { return };
        if !self.nodes[target].running() || self.is_paused(target) {
            let at = self.now + way + GREETING_TIMEOUT;
            self.agenda.add(at, SimEvent::GreetingUnanswered { node, to });
        } else if is_other(target) {
            let reached = Reached::Other;
            self.agenda.add(self.now + way * 2, SimEvent::Connected { node, to, reached });
        } else {
            self.agenda.add(self.now + way * 2, SimEvent::GreetingAnswered { node, to });
        }
    }

    /// Handles a datagram to a process that has ended. Its kernel reports this to the sender,
    /// unless the host is lost.
    fn refuse(&mut self, ended: usize, to: SocketAddr, from: SocketAddr) {
        let Some(sender) = self.at(from).filter(|n| self.cuts.passes(ended, *n)) else { return };
        let node = &self.nodes[ended];
        if node.host_lost
            || node.udp_blocked
            || self.net.loss > 0.0 && self.rng.random_bool(self.net.loss)
        {
            return;
        }
        let way = self.way(ended, Some(sender));
        self.agenda.add(self.now + way, SimEvent::Unreachable { node: sender, to });
    }

    /// Runs for `d` of virtual time.
    pub fn run(&mut self, d: Duration) {
        let until = self.now + d;
        while self.agenda.next().is_some_and(|at| at <= until) && !self.storm() {
            self.step();
        }
        self.now = until;
    }

    /// Starts a new second of [`World::busiest_pair`].
    pub fn begin_second(&mut self) {
        self.second = (self.now, self.traffic.datagrams);
        self.pairs.clear();
    }

    /// Returns the ids of the two members with the most datagrams between them in the current
    /// second, and their number.
    pub fn busiest_pair(&self) -> ((&str, &str), u64) {
        self.busiest_pair_among(|_| true)
    }

    /// Like [`World::busiest_pair`], but only among the nodes that `include` accepts.
    pub fn busiest_pair_among(&self, include: impl Fn(usize) -> bool) -> ((&str, &str), u64) {
        let ((a, b), sent) = self.pairs.busiest(include);
        let id = |n: usize| self.nodes.get(n).map_or("", |node| &node.id);
        ((id(a), id(b)), sent)
    }

    /// Whether members send each other packets without end. This can happen if an answer causes
    /// another answer.
    fn storm(&mut self) -> bool {
        let (since, before) = self.second;
        if self.now.since(since) >= Duration::from_secs(1) {
            let ((a, b), sent) = self.busiest_pair();
            if sent > self.most_between_two && self.violations.is_empty() {
                let why = format!("storm: {sent} datagrams between {a} and {b} within a second");
                self.violations.push(format!("{why} at {:.1} s", self.seconds()));
            }
            self.begin_second();
            return false;
        }
        let sent = self.traffic.datagrams - before;
        if sent < 10_000 || sent < self.most_datagrams * self.nodes.len() as u64 {
            return false;
        }
        if self.violations.is_empty()
            && std::env::var_os("SIM_DESCRIBE").is_some()
            && self.shows_storm == 0
        {
            // The next few packets show the cause.
            self.shows_storm = STORM_SHOWN;
        }
        if self.shows_storm > 1 {
            return false;
        }
        if self.violations.is_empty() {
            let kinds = checks::kinds(self);
            self.violations.push(format!(
                "storm: {sent} datagrams within a second at {:.1} s, {} things to happen; frames \
                 since the start: {kinds}",
                self.seconds(),
                self.agenda.len(),
            ));
        }
        true
    }

    /// Runs until `done` returns true, for at most `limit` of virtual time. Checks `done` at
    /// intervals of `every`. Returns false if the limit was reached.
    pub fn run_until(
        &mut self,
        limit: Duration,
        every: Duration,
        mut done: impl FnMut(&World) -> bool,
    ) -> bool {
        let until = self.now + limit;
        loop {
            if done(self) {
                return true;
            }
            if self.now >= until {
                return false;
            }
            self.run(every);
        }
    }

    fn step(&mut self) {
        let Some((at, mut what)) = self.agenda.pop() else { return };
        self.now = at;
        self.note(at.as_micros());
        let number = match &what {
            SimEvent::Datagram { to, .. } | SimEvent::Stream { to, .. } => self.at(*to),
            SimEvent::StreamFailed { node, .. } | SimEvent::Resolved { node, .. } => Some(*node),
            SimEvent::Connected { node, .. } | SimEvent::Unreachable { node, .. } => Some(*node),
            SimEvent::Awake { node } | SimEvent::Timer { node } => Some(*node),
            SimEvent::GreetingUnanswered { node, .. } => Some(*node),
            SimEvent::Beacon { node, .. } | SimEvent::Listed { node, .. } => Some(*node),
            SimEvent::GreetingAnswered { node, .. } | SimEvent::Echo { node, .. } => Some(*node),
            SimEvent::Progress { node, other, .. } => self.nodes[*other].running().then_some(*node),
        };
        if let (SimEvent::Datagram { to, from, .. }, Some(ended)) =
            (&what, number.filter(|n| !self.nodes[*n].running()))
        {
            self.refuse(ended, *to, *from);
        }
        let Some(number) = number.filter(|n| self.nodes[*n].running()) else { return };
        if let SimEvent::Stream { from, .. } = &what
            && self.net.shared
            && !self.at(*from).is_some_and(|n| self.nodes[n].running())
        {
            return;
        }
        if let SimEvent::Awake { .. } = what {
            self.awake(number);
            return;
        }
        let node = &mut self.nodes[number];
        if node.asleep_until > at || !node.inbox.is_empty() {
            // Packets wait in the socket, and timers fire late.
            if let SimEvent::Datagram { bytes, .. } = &what {
                if node.inbox_bytes + bytes.len() > SOCKET_BUFFER {
                    self.traffic.lost += 1;
                    return;
                }
                node.inbox_bytes += bytes.len();
            }
            if let SimEvent::Stream { began, .. } = &mut what {
                *began = Time::NEVER; // the process reads it when it is awake
            }
            node.inbox.push_back(what);
            return;
        }
        self.happen(number, what);
        self.busy(number);
    }

    /// Keeps a slow process busy after an event.
    fn busy(&mut self, number: usize) {
        let node = &mut self.nodes[number];
        if !node.work.is_zero() {
            node.asleep_until = self.now + node.work;
            self.agenda.add(node.asleep_until, SimEvent::Awake { node: number });
        }
    }

    fn awake(&mut self, number: usize) {
        if self.nodes[number].asleep_until > self.now {
            return; // another fault made the pause longer
        }
        if self.nodes[number].work.is_zero() {
            self.note_stale_members(number);
        }
        if let Some(key) = self.nodes[number].due_write.take() {
            self.set(number, key, b"awake", None);
        }
        // After a pause, the late timer may fire before or after the process reads the waiting
        // packets.
        let timer_first = self.rng.random_bool(0.5);
        if timer_first && self.nodes[number].timer <= self.now {
            self.happen(number, SimEvent::Timer { node: number });
        }
        while let Some(what) = self.nodes[number].inbox.pop_front() {
            if let SimEvent::Datagram { bytes, .. } = &what {
                self.nodes[number].inbox_bytes -= bytes.len();
            }
            self.happen(number, what);
            if !self.nodes[number].work.is_zero() {
                self.busy(number);
                return;
            }
        }
        self.after(number);
    }

    fn happen(&mut self, number: usize, what: SimEvent) {
        let now = self.now;
        let node = &mut self.nodes[number];
        node.note_clocks(now);
        let Some(engine) = node.engine.get_mut() else { return };
        self.traffic.steps += 1;
        match what {
            SimEvent::Datagram { from, bytes, .. } => {
                if node.inbox_bytes == 0 {
                    node.backlog_since = None;
                } else {
                    engine.note_backlog(now, *node.backlog_since.get_or_insert(now));
                }
                engine.handle_datagram(now, from, &bytes);
                self.agenda.give_back(bytes);
            }
            SimEvent::Stream { from, began, bytes, .. } => {
                _ = engine.handle_stream(now, began, from, &bytes);
            }
            SimEvent::StreamFailed { to, why, error, .. } => {
                engine.handle_send_failed(now, to, Path::Stream, why, error)
            }
            SimEvent::Beacon { from, bytes, .. } => engine.handle_beacon(now, from, &bytes),
            SimEvent::Progress { progress, .. } => engine.handle_progress(now, progress),
            SimEvent::Connected { to, reached, .. } => engine.handle_connected(now, to, reached),
            SimEvent::GreetingUnanswered { to, .. } => engine.handle_greeting_unanswered(now, to),
            SimEvent::GreetingAnswered { to, .. } => engine.handle_greeting_answered(now, to),
            SimEvent::Echo { to, is_answered, .. } => engine.handle_echo(now, to, is_answered),
            SimEvent::Unreachable { to, .. } => engine.handle_report(now, to, Report::PortClosed),
            SimEvent::Resolved { seed, result, .. } => engine.handle_resolved(now, &seed, result),
            SimEvent::Listed { answer, .. } => engine.handle_listing(now, answer),
            SimEvent::Timer { .. } => {
                if node.timer > now {
                    return; // an earlier timer, which was replaced
                }
                node.timer = Time::NEVER;
                if engine.next_timeout() <= now {
                    engine.handle_timeout(now);
                }
            }
            SimEvent::Awake { .. } => {}
        }
        self.after(number);
    }

    /// Delivers a datagram that no node has sent.
    pub fn inject(&mut self, node: usize, from: SocketAddr, bytes: &[u8]) {
        let now = self.now;
        if let Some(engine) = self.nodes[node].engine.get_mut() {
            engine.handle_datagram(now, from, bytes);
        }
        self.after(node);
    }

    /// Delivers a message on a stream that no node has sent.
    pub fn inject_stream(&mut self, node: usize, from: SocketAddr, bytes: &[u8]) {
        let now = self.now;
        if let Some(engine) = self.nodes[node].engine.get_mut() {
            engine.handle_stream(now, now, from, bytes);
        }
        self.after(node);
    }

    /// Traffic to an address that no process has.
    pub fn astray(&self, to: SocketAddr) -> Astray {
        self.astray.get(&to).copied().unwrap_or_default()
    }

    /// Cuts all traffic between `side` and all other nodes, in both directions.
    pub fn partition(&mut self, side: &[usize]) {
        self.cuts.partition(side);
        self.disturb_all();
    }

    /// Ends all cuts.
    pub fn heal(&mut self) {
        self.cuts.heal();
        for node in &mut self.nodes {
            (node.udp_blocked, node.tcp_blocked, node.work) = (false, false, Duration::ZERO);
            node.datagram_max = usize::MAX;
        }
        self.disturb_all();
    }

    pub fn disturb_all(&mut self) {
        (0..self.nodes.len()).for_each(|n| self.disturb(n));
    }

    /// With `SIM_DESCRIBE=1` in the environment, prints the status page of every running node.
    pub fn describe(&self) {
        if std::env::var_os("SIM_DESCRIBE").is_some() {
            for node in self.nodes.iter().filter(|n| n.running()) {
                println!("--- {} ({:?})\n{}", node.id, node.nonce, node.engine.describe(self.now));
            }
        }
    }

    /// Whether every running member sees every running member's entries as they are there, and
    /// nothing else of them.
    pub fn converged(&self) -> bool {
        checks::difference(self).is_none()
    }
}

/// Destination, size of the segments of a stream, another source port, and the bytes.
type Packet = (SocketAddr, Option<usize>, Option<u16>, Vec<u8>);

/// Outputs of an engine.
#[derive(Default)]
struct Outgoing {
    packets: Vec<Packet>,
    is_own: Vec<SocketAddr>,
    resolve: Vec<String>,
    lists_registry: bool,
    listen: Option<Vec<u16>>,
    beacons: Vec<Vec<u8>>,
    remembered: Vec<Remembered>,
    saved_elections: Vec<SavedElections>,
    connect: Vec<(SocketAddr, Duration, Vec<u8>)>,
    echo: Vec<(SocketAddr, Duration)>,
}

impl Outgoing {
    fn with<'a>(
        &'a mut self,
        agenda: &'a mut Agenda,
        rng: &'a mut SmallRng,
        now: Time,
    ) -> Gather<'a> {
        Gather { out: self, agenda, rng, now }
    }
}

/// Collects outputs in buffers that are used again.
struct Gather<'a> {
    out: &'a mut Outgoing,
    agenda: &'a mut Agenda,
    rng: &'a mut SmallRng,
    now: Time,
}

impl Io for Gather<'_> {
    fn datagram(&mut self, to: SocketAddr, bytes: &[u8]) {
        let bytes = self.agenda.buffer(bytes);
        self.out.packets.push((to, None, None, bytes));
    }
    fn datagram_from_other_port(&mut self, to: SocketAddr, bytes: &[u8]) {
        let (port, bytes) = (self.rng.random_range(32768..61000), self.agenda.buffer(bytes));
        self.out.packets.push((to, None, Some(port), bytes));
    }
    fn is_own(&mut self, address: SocketAddr) {
        self.out.is_own.push(address);
    }
    fn stream(&mut self, to: SocketAddr, bytes: Vec<u8>, datagram_max: usize) {
        self.out.packets.push((to, Some(datagram_max), None, bytes));
    }
    fn resolve(&mut self, seed: String) {
        self.out.resolve.push(seed);
    }
    fn list_registry(&mut self, _: String) {
        self.out.lists_registry = true;
    }
    fn connect(&mut self, to: SocketAddr, timeout: Duration, greeting: Vec<u8>) {
        self.out.connect.push((to, timeout, greeting));
    }
    fn echo(&mut self, to: SocketAddr, timeout: Duration) {
        self.out.echo.push((to, timeout));
    }
    // Simulated hosts have no other address to advertise.
    fn unreached(&mut self, _: SocketAddr) {}
    fn neighbor(&mut self, _: SocketAddr) {}
    fn listen(&mut self, ports: Vec<u16>) {
        self.out.listen = Some(ports);
    }
    fn beacon(&mut self, bytes: Vec<u8>) {
        self.out.beacons.push(bytes);
    }
    fn remember(&mut self, state: Remembered) {
        self.out.remembered.push(state);
    }
    fn save_elections(&mut self, change: SavedElections) {
        self.out.saved_elections.push(change);
    }
    fn salt(&mut self) -> Option<u64> {
        Some(self.now.since(START).as_secs() << 32 | u64::from(self.rng.random::<u32>()))
    }
}
