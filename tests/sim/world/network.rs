//! The simulated network: latency, loss, duplication, reordering, flipped bits, cuts and DNS names.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use cluster_gossip::time::Time;
use rand::RngExt;
use rand::rngs::SmallRng;

/// Random part of a packet's latency.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Jitter {
    /// Always zero.
    None,
    /// Exponential distribution with this mean.
    Exponential(Duration),
    /// Uniform distribution between zero and this.
    Uniform(Duration),
    /// Log-normal distribution with this median and this sigma of the logarithm. Most packets are
    /// fast, and a few take very long.
    LogNormal(Duration, f64),
}

/// Time from sending a packet until it arrives.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Latency {
    /// Minimum latency.
    pub base: Duration,
    /// Random time in addition to `base`.
    pub jitter: Jitter,
}

impl Latency {
    pub const fn constant(base: Duration) -> Latency {
        Latency { base, jitter: Jitter::None }
    }

    pub const fn exponential(base: Duration, mean: Duration) -> Latency {
        Latency { base, jitter: Jitter::Exponential(mean) }
    }

    pub const fn uniform(base: Duration, up_to: Duration) -> Latency {
        Latency { base, jitter: Jitter::Uniform(up_to) }
    }

    pub fn draw(&self, rng: &mut SmallRng) -> Duration {
        let open = |rng: &mut SmallRng| 1.0 - rng.random::<f64>(); // never 0
        self.base
            + match self.jitter {
                Jitter::None => Duration::ZERO,
                Jitter::Exponential(mean) => mean.mul_f64(-open(rng).ln()),
                Jitter::Uniform(up_to) => up_to.mul_f64(rng.random::<f64>()),
                Jitter::LogNormal(median, sigma) => {
                    // Box-Muller transform: one normal number from two uniform ones.
                    let radius = (-2.0 * open(rng).ln()).sqrt();
                    let normal = radius * (std::f64::consts::TAU * rng.random::<f64>()).cos();
                    median.mul_f64((sigma * normal).exp())
                }
            }
    }

    /// Reads milliseconds: `0.2`, `0.2+exp(0.3)`, `10+uniform(200)` or `1+lognormal(0.5,1)`.
    pub fn parse(text: &str) -> Result<Latency, String> {
        let bad = || {
            format!(
                "{text:?} is none of: 0.2  0.2+exp(0.3)  0.2+uniform(5)  0.2+lognormal(0.5,1) \
                 (milliseconds)"
            )
        };
        let ms = |s: &str| {
            let n: f64 = s.trim().parse().map_err(|_| bad())?;
            if (0.0..1e9).contains(&n) {
                Ok(Duration::from_secs_f64(n / 1000.0))
            } else {
                Err(bad())
            }
        };
        let Some((base, jitter)) = text.split_once('+') else {
            return Ok(Latency::constant(ms(text)?));
        };
        let (name, rest) = jitter.split_once('(').ok_or_else(bad)?;
        let inside = rest.trim_end().strip_suffix(')').ok_or_else(bad)?;
        let jitter = match (name.trim(), inside.split_once(',')) {
            ("exp", None) => Jitter::Exponential(ms(inside)?),
            ("uniform", None) => Jitter::Uniform(ms(inside)?),
            ("lognormal", Some((median, sigma))) => {
                Jitter::LogNormal(ms(median)?, sigma.trim().parse().map_err(|_| bad())?)
            }
            _ => return Err(bad()),
        };
        Ok(Latency { base: ms(base)?, jitter })
    }
}

/// Properties of the network.
#[derive(Clone, Debug)]
pub struct Network {
    pub latency: Latency,
    /// Share of datagrams that are lost.
    pub loss: f64,
    /// Share of datagrams that arrive twice.
    pub duplicate: f64,
    /// Share of datagrams that are delayed by up to `reorder_by`, so that later ones overtake them.
    pub reorder: f64,
    pub reorder_by: Duration,
    /// Share of datagrams in which a bit is flipped.
    pub corrupt: f64,
    /// Share of sealed packets that an attacker records and sends again, within a minute: as they
    /// are, to another member, cut, with a flipped bit, from its own address or that of a member,
    /// or back to the sender.
    pub attacked: f64,
    /// Share of the messages on streams that are lost with their connection. The sender has already
    /// written them, so it gets no error.
    pub resets: f64,
    /// Bandwidth of a stream in bytes per second.
    pub bandwidth: f64,
    /// Whether all streams to a member share `bandwidth`, one message after the other. If not, each
    /// message has all of it. If shared, messages that are still under way when their sender ends
    /// are lost.
    pub shared: bool,
    /// The link through which each host sends. `None`: it is infinitely fast.
    pub uplink: Option<Uplink>,
    /// Whether all hosts send through the same `uplink`, as behind one VPN gateway.
    pub shares_uplink: bool,
}

/// A bottleneck that all packets of one host share.
#[derive(Clone, Copy, Debug)]
pub struct Uplink {
    /// Bytes per second.
    pub rate: f64,
    /// Length of its queue. Datagrams that do not fit are dropped. Streams wait at the sender
    /// instead, and keep the queue half full.
    pub queue: Duration,
}

/// The times at which an uplink has sent all of its datagrams, and all of its traffic.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Backlog {
    datagrams: Time,
    all: Time,
}

impl Backlog {
    /// When the last queued byte has left.
    pub(super) fn end(&self) -> Time {
        self.all
    }

    /// Queues a packet. Returns the time until it has been sent, or `None` if it is dropped.
    pub(super) fn add(
        &mut self,
        now: Time,
        link: Uplink,
        bytes: usize,
        is_stream: bool,
    ) -> Option<Duration> {
        let length = Duration::from_secs_f64(bytes as f64 / link.rate);
        let start = self.datagrams.max(self.all.clamp(now, now + link.queue / 2));
        if !is_stream {
            if start > now + link.queue {
                return None;
            }
            self.datagrams = start + length;
        }
        self.all = self.all.max(now) + length;
        Some(if is_stream { self.all } else { self.datagrams }.since(now))
    }
}

impl Default for Network {
    fn default() -> Network {
        Network {
            latency: Latency::exponential(Duration::from_micros(200), Duration::from_micros(300)),
            loss: 0.0,
            duplicate: 0.0,
            reorder: 0.0,
            reorder_by: Duration::from_millis(20),
            corrupt: 0.0,
            attacked: 0.0,
            resets: 0.0,
            bandwidth: 100e6,
            shared: false,
            uplink: None,
            shares_uplink: false,
        }
    }
}

/// What happens to the packets that a cut stops.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Firewall {
    #[default]
    Drops,
    /// Each packet gets an ICMP "port unreachable", which is the default of `REJECT` in iptables.
    /// The runtime can tell that from a closed TCP port, but not from a closed UDP port.
    Rejects,
    /// Connections get a TCP reset, exactly as from a closed port.
    Resets,
}

/// Pairs of hosts that cannot reach each other.
#[derive(Clone, Debug, Default)]
pub struct Cuts {
    /// Side of the partition by node number. Nodes beyond the end are on side 0.
    sides: Vec<u8>,
    one_way: BTreeSet<(usize, usize)>,
    pub firewall: Firewall,
}

impl Cuts {
    /// Separates the nodes `side` from all others. Replaces the partition before.
    pub fn partition(&mut self, side: &[usize]) {
        self.sides.clear();
        self.sides.resize(side.iter().max().map_or(0, |n| n + 1), 0);
        side.iter().for_each(|n| self.sides[*n] = 1);
    }

    /// Moves one node to a side of the partition.
    pub fn put(&mut self, node: usize, side: u8) {
        if self.sides.len() <= node {
            self.sides.resize(node + 1, 0);
        }
        self.sides[node] = side;
    }

    /// Cuts traffic from `from` to `to`, but not the other direction.
    pub fn one_way(&mut self, from: usize, to: usize) {
        self.one_way.insert((from, to));
    }

    /// Ends the partition. One-way cuts stay.
    pub fn join(&mut self) {
        self.sides.clear();
    }

    pub fn heal(&mut self) {
        self.sides.clear();
        self.one_way.clear();
    }

    pub fn is_empty(&self) -> bool {
        self.one_way.is_empty() && self.sides.iter().all(|s| *s == 0)
    }

    pub fn side(&self, node: usize) -> u8 {
        self.sides.get(node).copied().unwrap_or(0)
    }

    pub fn passes(&self, from: usize, to: usize) -> bool {
        self.side(from) == self.side(to)
            && (self.one_way.is_empty() || !self.one_way.contains(&(from, to)))
    }
}

/// Names with their addresses, which tests can change. A name carries the port of each address,
/// because simulated hosts move to other ports.
#[derive(Clone, Debug, Default)]
pub struct Dns {
    names: BTreeMap<String, Vec<SocketAddr>>,
    /// If true, look-ups of names fail.
    pub down: bool,
    /// Additional time of a look-up.
    pub delay: Duration,
}

impl Dns {
    /// Sets the addresses of `name` (without a port).
    pub fn set(&mut self, name: &str, addresses: Vec<SocketAddr>) {
        self.names.insert(name.to_owned(), addresses);
    }

    /// Resolves `host:port`. An address resolves to itself, a name to its addresses with their own
    /// ports.
    pub fn resolve(&self, seed: &str) -> Result<Vec<SocketAddr>, String> {
        if let Ok(address) = seed.parse() {
            return Ok(vec![address]);
        }
        if self.down {
            return Err("the name server does not answer".into());
        }
        let name = seed.rsplit_once(':').map_or(seed, |(name, _)| name);
        self.names.get(name).cloned().ok_or_else(|| format!("the name {name} is not known"))
    }
}
