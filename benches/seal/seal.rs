//! Compares sealed clusters with plain ones: `cargo bench -p gossip-sim --bench seal`.
//!
//! Plain and sealed clusters take turns, so that other load on the machine distorts both alike. The
//! traffic of idle members is simulated, everything else uses real sockets.

#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "it measures real time")]

use std::net::{SocketAddr, UdpSocket};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};
use std::thread::sleep;
use std::time::{Duration, Instant};

use cluster_gossip::config::settings::Settings;
use cluster_gossip::engine::{Engine, Identity};
use cluster_gossip::model::{LifeId, MemberId};
use cluster_gossip::seal::key::KeyRing;
use cluster_gossip::store::{Store, Waker};
use cluster_gossip::time::Time;
use cluster_gossip::wire::{packet, sealed};
use cluster_gossip::{Config, Event, Filter, Node, SealMode, new_key};
use gossip_sim::run::{SECOND, cluster, converge};
use gossip_sim::world::{Network, World};
use rand::SeedableRng;
use rand::distr::{Alphanumeric, SampleString};
use rand::rngs::SmallRng;

const MEMBERS: usize = 100;
/// Number and size in bytes of the entries that a newcomer gets.
const ENTRIES: (usize, usize) = (10_000, 1024);
/// Number of forged packets in each millisecond of a flood, and its length.
const FORGED: usize = 100;
const FLOOD: Duration = Duration::from_secs(10);

fn main() {
    println!(
        "| measurement | plain | sealed | ratio | goal |\n| --- | ---: | ---: | ---: | ---: |"
    );
    for size in [100, 1350] {
        let nanos = nanos_of_forged(size);
        println!("| forged packet of {size} B, ns | - | {nanos:.0} | - | 1,000 |");
    }
    flood();
    row("idle traffic sent per member, B/s", [false, true].map(idle_bytes), "170 B/s");
    row("idle processor time per member, ms/s", medians(3, idle_time), "1.2");
    let pairs = [false, true].map(|is_sealed| Members::open(2, is_sealed));
    row("set of 64 B, ns", medians(15, |is_sealed| pairs[usize::from(is_sealed)].set()), "1");
    row("get of one member, ns", medians(15, |is_sealed| pairs[usize::from(is_sealed)].get()), "1");
    let owners = [false, true].map(Owner::open);
    let newcomer = |is_sealed| owners[usize::from(is_sealed)].newcomer();
    row("10,000 entries of 1 KiB to a newcomer, ms", medians(15, newcomer), "60 ms");
    drop((pairs, owners));
    let clusters = [false, true].map(|is_sealed| Members::open(MEMBERS, is_sealed));
    let spread = |is_sealed| clusters[usize::from(is_sealed)].spread();
    row("1 KiB at all 100 members, ms", medians(100, spread), "1.15");
}

/// Medians of `count` plain and `count` sealed runs.
fn medians(count: usize, measure: impl Fn(bool) -> f64) -> [f64; 2] {
    let mut all = [const { Vec::new() }; 2];
    for _ in 0..count {
        all[0].push(measure(false));
        all[1].push(measure(true));
    }
    all.map(median)
}

fn row(name: &str, [plain, sealed]: [f64; 2], goal: &str) {
    println!("| {name} | {plain:.2} | {sealed:.2} | {:.2} | {goal} |", sealed / plain);
}

fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}

fn settings(keys: &str) -> Settings {
    let keys = KeyRing::parse(keys).expect("a good key");
    Settings { keys, seal: SealMode::Require, ..Settings::default() }
}

struct NoWaker;

impl Waker for NoWaker {
    fn wake_engine(&self) {}
    fn progress(&self) {}
}

/// Nanoseconds that an engine spends on a forged packet with the id of its key and a new salt.
fn nanos_of_forged(size: usize) -> f64 {
    let settings = Arc::new(settings(&new_key().expect("random numbers")));
    let address: SocketAddr = ([127, 0, 0, 1], 1).into();
    let id = MemberId::new("me").expect("a good id");
    let identity = Identity {
        id,
        generation: 1,
        nonce: LifeId(1),
        address,
        rng_seed: 1,
        token_key: 1,
        version: None,
    };
    let now = Time::from_micros(1 << 50);
    let store = Arc::new(Store::new(0, identity.life(), settings.clone(), Arc::new(NoWaker)));
    let key = settings.keys.ids().as_slice()[0];
    let mut engine = Engine::new(settings.clone(), identity, store, now);
    let cluster = packet::cluster_tag(&settings.cluster);
    let mut bytes = sealed::begin(key, cluster, LifeId(2), LifeId(1));
    bytes.resize(size, 7);
    let rounds = (0..15).map(|_| {
        let start = Instant::now();
        for _ in 0..20_000 {
            engine.handle_datagram(now, address, &bytes);
        }
        start.elapsed().as_nanos() as f64 / 20_000.0
    });
    let nanos = median(rounds.collect());
    assert_eq!(engine.counters().dropped_forged, 300_000);
    nanos
}

/// Bytes that an idle member sends in a second.
fn idle_bytes(is_sealed: bool) -> f64 {
    let mut world = World::new(1, Network::default());
    if is_sealed {
        world.base = settings(&new_key().expect("random numbers"));
    }
    cluster(&mut world, 20);
    converge(&mut world, 1, 60 * SECOND);
    world.run(10 * SECOND);
    let before = world.traffic.bytes();
    world.run(60 * SECOND);
    (world.traffic.bytes() - before) as f64 / 60.0 / 20.0
}

/// Floods a sealed member with forged packets, and prints how often the others suspected it.
fn flood() {
    let members = Members::open(5, true);
    let victim = &members.nodes[1];
    let key = members.keys.ids().as_slice()[0];
    let mut bytes = sealed::begin(key, packet::cluster_tag(&members.name), LifeId(2), LifeId::NONE);
    bytes.resize(200, 7);
    let socket = UdpSocket::bind("127.0.0.1:0").expect("a free port");
    let (to, start) = (victim.address().expect("it is open"), Instant::now());
    while start.elapsed() < FLOOD {
        for _ in 0..FORGED {
            socket.send_to(&bytes, to).expect("the member has the port");
        }
        let next = start + Duration::from_millis(1 + start.elapsed().as_millis() as u64);
        sleep(next.saturating_duration_since(Instant::now()));
    }
    let rate = figure(victim, "dropped_forged") as f64 / start.elapsed().as_secs_f64();
    let suspicions: u64 = members.nodes.iter().map(|node| figure(node, "suspicions")).sum();
    println!("| suspicions under {rate:.0} forged packets/s | - | {suspicions} | - | 0 |");
}

/// Processor time of this process.
fn processor_time() -> Duration {
    let tasks = std::fs::read_dir("/proc/self/task").expect("Linux has /proc");
    let time = |task: std::io::Result<std::fs::DirEntry>| {
        let text = std::fs::read_to_string(task.ok()?.path().join("schedstat")).ok()?;
        text.split(' ').next()?.parse::<u64>().ok()
    };
    Duration::from_nanos(tasks.filter_map(time).sum())
}

/// Milliseconds of processor time that an idle member takes in a second.
fn idle_time(is_sealed: bool) -> f64 {
    let members = Members::open(MEMBERS, is_sealed);
    sleep(Duration::from_secs(3));
    let (before, start) = (processor_time(), Instant::now());
    sleep(Duration::from_secs(8));
    let used = (processor_time() - before).as_secs_f64() / start.elapsed().as_secs_f64();
    used * 1000.0 / members.nodes.len() as f64
}

fn figure(node: &Node, name: &str) -> u64 {
    node.metrics().expect("it is open").get(name).expect("there is such a figure")
}

/// A member with a large state.
struct Owner {
    node: Node,
    config: Config,
}

impl Owner {
    fn open(is_sealed: bool) -> Owner {
        let Members { mut nodes, config, .. } = Members::open(1, is_sealed);
        let node = nodes.remove(0);
        let mut rng = SmallRng::seed_from_u64(1);
        for i in 0..ENTRIES.0 {
            let text = Alphanumeric.sample_string(&mut rng, ENTRIES.1);
            node.set(&format!("entry-{i}"), text).expect("it is open");
        }
        while figure(&node, "keys") < ENTRIES.0 as u64 {
            sleep(Duration::from_millis(1));
        }
        Owner { node, config }
    }

    /// Milliseconds until a new member has the whole state.
    fn newcomer(&self) -> f64 {
        let config = self.config.clone().seeds([self.node.address().expect("it is open")]);
        let start = Instant::now();
        let new = Node::open(&config).expect("a free port");
        while figure(&new, "keys") < ENTRIES.0 as u64 {
            sleep(Duration::from_micros(200));
        }
        start.elapsed().as_secs_f64() * 1000.0
    }
}

/// A cluster in this process.
struct Members {
    name: String,
    keys: KeyRing,
    config: Config,
    nodes: Vec<Node>,
    /// One message for each member that a value has reached.
    reached: Receiver<()>,
}

impl Members {
    fn open(count: usize, is_sealed: bool) -> Members {
        let name = format!("bench-{count}-{is_sealed}");
        let key = new_key().expect("random numbers");
        let mut config = Config::new().cluster(&name).bind("127.0.0.1:0");
        if is_sealed {
            config = config.keys(&key).expect("a good key").seal(SealMode::Require);
        }
        let (tell, reached) = channel();
        let mut nodes = vec![Node::open(&config).expect("a free port")];
        let seeded = config.clone().seeds([nodes[0].address().expect("it is open")]);
        for _ in 1..count {
            let node = Node::open(&seeded).expect("a free port");
            let tell = tell.clone();
            let on_event = move |event: Event| {
                if matches!(event, Event::EntryChanged(_)) {
                    _ = tell.send(()); // an error means that the benchmark has ended
                }
            };
            node.on_change(Filter::entries().key("value"), on_event).expect("it is open").detach();
            nodes.push(node);
        }
        for node in &nodes {
            node.wait_for_members(count, Some(Duration::from_secs(60))).expect("all join");
        }
        Members { name, keys: KeyRing::parse(&key).expect("a good key"), config, nodes, reached }
    }

    /// Milliseconds until a value has reached all members.
    fn spread(&self) -> f64 {
        let start = Instant::now();
        self.nodes[0].set("value", vec![7; 1024]).expect("it is open");
        for _ in 1..self.nodes.len() {
            self.reached.recv_timeout(Duration::from_secs(60)).expect("it arrives");
        }
        start.elapsed().as_secs_f64() * 1000.0
    }

    fn set(&self) -> f64 {
        nanos(10_000, |i| {
            self.nodes[0].set(&format!("k{}", i % 100), &[7; 64]).expect("it is open")
        })
    }

    fn get(&self) -> f64 {
        nanos(10_000, |_| self.nodes[1].get("k0").expect("it is open"))
    }
}

/// Mean time of a call.
fn nanos<R>(count: usize, call: impl Fn(usize) -> R) -> f64 {
    let start = Instant::now();
    (0..count).for_each(|i| _ = std::hint::black_box(call(i)));
    start.elapsed().as_nanos() as f64 / count as f64
}
