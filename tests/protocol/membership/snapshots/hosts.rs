//! A few engines on virtual machines. Unlike in the simulator's world, each has clocks of its own,
//! and two may have one life.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use cluster_gossip::config::settings::Settings;
use cluster_gossip::engine::drain::{Io, drain};
use cluster_gossip::engine::{Engine, Identity, Path, Reached, Remembered};
use cluster_gossip::model::event::kind;
use cluster_gossip::model::{LifeId, MemberId};
use cluster_gossip::store::events::hub::Filter;
use cluster_gossip::store::events::queue::Queue;
use cluster_gossip::store::{SetRequest, Store, Waker};
use cluster_gossip::time::Time;
use cluster_gossip::wire::proto::cluster_gossip::SavedElections;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

/// Time of one step, and of a packet on its way.
const TICK: Duration = Duration::from_millis(10);
const START: Time = Time::from_micros(1 << 50);

pub(super) fn address(host: usize) -> SocketAddr {
    ([10, 0, 0, host as u8 + 1], 4000).into()
}

struct NoWaker;

impl Waker for NoWaker {
    fn wake_engine(&self) {}
    fn progress(&self) {}
}

/// A machine with one node.
pub(super) struct Machine {
    pub engine: Engine,
    pub store: Arc<Store>,
    /// Where it is, whatever its node advertises.
    pub address: SocketAddr,
    /// Its monotonic clock, and the wall clock with it.
    pub now: Time,
    events: Arc<Queue>,
}

impl Machine {
    pub(super) fn set(&self, key: &str, value: &str) -> bool {
        self.store.set(self.now, key, SetRequest::bytes(value.as_bytes())).is_ok()
    }

    pub(super) fn reads(&self, member: &str, key: &str) -> Option<String> {
        let view = self.store.get_of(self.now, member, key, false)?;
        String::from_utf8(view.entry.value().to_vec()).ok()
    }

    pub(super) fn metric(&self, name: &str) -> u64 {
        self.engine.metrics().iter().find(|m| m.name == name).expect("a metric").value
    }

    /// Takes the texts of its warnings.
    pub(super) fn warnings(&self) -> Vec<String> {
        let events = self.events.take(0, Some(Duration::ZERO), &|| self.now).unwrap_or_default();
        events.iter().filter_map(|event| Some(event.text.as_ref()?.to_string())).collect()
    }
}

#[derive(Clone)]
pub(super) struct Packet {
    pub from: SocketAddr,
    pub to: SocketAddr,
    pub path: Path,
    pub bytes: Vec<u8>,
}

/// What one machine does in one step.
struct Output<'a> {
    from: SocketAddr,
    now: Time,
    rng: &'a mut SmallRng,
    packets: Vec<Packet>,
    names: Vec<String>,
    greetings: Vec<(SocketAddr, Vec<u8>)>,
}

impl Io for Output<'_> {
    fn echo(&mut self, _: SocketAddr, _: Duration) {}
    fn datagram(&mut self, to: SocketAddr, bytes: &[u8]) {
        let bytes = bytes.to_vec();
        self.packets.push(Packet { from: self.from, to, path: Path::Datagram, bytes });
    }
    fn stream(&mut self, to: SocketAddr, bytes: Vec<u8>, _: usize) {
        self.packets.push(Packet { from: self.from, to, path: Path::Stream, bytes });
    }
    fn resolve(&mut self, seed: String) {
        self.names.push(seed);
    }
    fn connect(&mut self, to: SocketAddr, _: Duration, greeting: Vec<u8>) {
        self.greetings.push((to, greeting));
    }
    fn list_registry(&mut self, _: String) {}
    fn unreached(&mut self, _: SocketAddr) {}
    fn datagram_from_other_port(&mut self, _: SocketAddr, _: &[u8]) {}
    fn is_own(&mut self, _: SocketAddr) {}
    fn neighbor(&mut self, _: SocketAddr) {}
    fn listen(&mut self, _: Vec<u16>) {}
    fn beacon(&mut self, _: Vec<u8>) {}
    fn remember(&mut self, _: Remembered) {}
    fn save_elections(&mut self, _: SavedElections) {}
    fn salt(&mut self) -> Option<u64> {
        let seconds = 1_700_000_000 + self.now.since(START).as_secs();
        Some(seconds << 32 | u64::from(self.rng.random::<u32>()))
    }
}

/// The machines and their network. Two with the same seed do the same.
pub(super) struct Hosts {
    pub machines: Vec<Machine>,
    /// All packets so far.
    pub recorded: Vec<Packet>,
    pub under_way: Vec<Packet>,
    rng: SmallRng,
}

impl Hosts {
    /// Starts the members `m0`, `m1` and so on. The first is the seed.
    pub(super) fn new(seed: u64, members: usize, settings: &Settings) -> Hosts {
        cluster_gossip::engine::fix_seed();
        let mut rng = SmallRng::seed_from_u64(seed);
        let machine = |n: usize| {
            let seeds = if n == 0 { Vec::new() } else { vec![address(0).to_string()] };
            let settings =
                Arc::new(Settings { seeds, advertise: address(n).to_string(), ..settings.clone() });
            let identity = Identity {
                id: MemberId::new(&format!("m{n}")).expect("an id"),
                generation: 1,
                nonce: LifeId(rng.random_range(1..u64::MAX)),
                address: address(n),
                rng_seed: rng.random(),
                token_key: rng.random(),
                version: Some(env!("CARGO_PKG_VERSION")),
            };
            let store =
                Arc::new(Store::new(0, identity.life(), settings.clone(), Arc::new(NoWaker)));
            let (events, filter) =
                (Queue::new(0), Filter { kinds: kind::WARNING, ..Filter::default() });
            store.subscribe(START, filter, &events, 1, 0).expect("the hub is open");
            let engine = Engine::new(settings, identity, store.clone(), START);
            Machine { engine, store, address: address(n), now: START, events }
        };
        let machines = (0..members).map(machine).collect();
        Hosts { machines, recorded: Vec::new(), under_way: Vec::new(), rng }
    }

    pub(super) fn run(&mut self, time: Duration) {
        self.run_until(time, |_| false);
    }

    /// The pages of all nodes, for a test that fails.
    pub(super) fn describe(&self) -> String {
        self.machines.iter().map(|machine| machine.engine.describe(machine.now)).collect()
    }

    /// Returns whether the condition has held within the time.
    pub(super) fn run_until(&mut self, time: Duration, holds: impl Fn(&Hosts) -> bool) -> bool {
        (0..time.as_millis() / TICK.as_millis()).any(|_| {
            self.step();
            holds(self)
        })
    }

    fn at(&self, address: SocketAddr) -> Option<usize> {
        self.machines.iter().position(|machine| machine.address == address)
    }

    fn step(&mut self) {
        let arrived = std::mem::take(&mut self.under_way);
        for n in 0..self.machines.len() {
            let Machine { engine, store, now, .. } = &mut self.machines[n];
            *now += TICK;
            if store.is_dirty() {
                engine.handle_dirty(*now);
            }
            if engine.next_timeout() <= *now {
                engine.handle_timeout(*now);
            }
            self.send(n);
        }
        for Packet { from, to, path, bytes } in arrived {
            let Some(n) = self.at(to) else { continue };
            let Machine { engine, now, .. } = &mut self.machines[n];
            match path {
                Path::Datagram => engine.handle_datagram(*now, from, &bytes),
                Path::Stream => _ = engine.handle_stream(*now, *now, from, &bytes),
            }
            self.send(n);
        }
    }

    /// Carries out the outputs of a machine.
    fn send(&mut self, n: usize) {
        while self.machines[n].engine.has_output() || self.machines[n].engine.needs_salt() {
            let Machine { engine, address: from, now, .. } = &mut self.machines[n];
            let (from, now, (packets, names, greetings)) = (*from, *now, Default::default());
            let mut out = Output { from, now, rng: &mut self.rng, packets, names, greetings };
            drain(engine, &mut out, usize::MAX);
            let Output { packets, names, greetings, .. } = out;
            for name in names {
                engine.handle_resolved(now, &name, Ok(vec![name.parse().expect("an address")]));
            }
            self.recorded.extend(packets.iter().cloned());
            self.under_way.extend(packets);
            for (to, greeting) in greetings {
                let admits = |at: &Machine| {
                    at.engine.gate().admits(&at.store.settings(), &greeting, greeting.len())
                };
                let results: &[Reached] = match self.at(to).map(|at| admits(&self.machines[at])) {
                    None => &[Reached::Silent],
                    Some(true) => &[Reached::Accepted],
                    Some(false) => &[Reached::Accepted, Reached::Other],
                };
                for reached in results {
                    self.machines[n].engine.handle_connected(now, to, *reached);
                }
            }
        }
    }
}
