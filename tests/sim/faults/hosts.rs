//! Takes an election on fixed hosts through a random history of restarts and partitions.
//!
//! Each host is a seed and each member campaigns, so the manual allows no second leader. The world
//! checks after each step that no two leases overlap and that terms grow, without any exception.
//! Once all hosts are back and connected, there must be a leader.

use std::net::SocketAddr;
use std::time::Duration;

use cluster_gossip::LeaderOptions;
use rand::RngExt;
use rand::seq::IndexedRandom;

use super::adversary::Report;
use crate::run::{MS, SECOND};
use crate::world::{Firewall, Network, Start, World};

const NAME: &str = "report";

/// The ports that applications take on each host. The seeds list both.
const PORTS: [u16; 2] = [4711, 4712];

/// Covers two contacts with the seeds, the slowest failure detection and an election.
const RECOVERY_TIME: Duration = Duration::from_secs(90);

/// Time without events in which a second leader would show.
const CALM_TIME: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, Debug)]
enum Event {
    /// A member starts on a free port.
    Start,
    /// Another application starts on a free port.
    StartOtherApplication,
    Kill,
    Leave,
    Pause,
    /// The host is powered off, and falls silent.
    LoseHost,
    /// The host is powered off and on, and a member starts there.
    Reboot,
    /// The same, with an empty state directory.
    ReplaceDisk,
    /// The host moves to the other side of a partition.
    SwitchSide,
    Heal,
}

const WEIGHTS: [(Event, u32); 10] = [
    (Event::Start, 6),
    (Event::StartOtherApplication, 1),
    (Event::Kill, 2),
    (Event::Leave, 2),
    (Event::Pause, 1),
    (Event::LoseHost, 1),
    (Event::Reboot, 3),
    (Event::ReplaceDisk, 1),
    (Event::SwitchSide, 5),
    (Event::Heal, 1),
];

#[derive(Clone, Debug, Default)]
struct Host {
    is_up: bool,
    side: u8,
    /// The last process on each port.
    processes: [Option<usize>; PORTS.len()],
    /// The last member that has used the state directory.
    disk: Option<usize>,
}

struct Hosts {
    world: World,
    hosts: Vec<Host>,
    has_disks: bool,
    /// Another application starts at each reboot, and races the member for the first port.
    has_neighbors: bool,
}

fn address(host: usize, slot: usize) -> SocketAddr {
    SocketAddr::from(([10, 9, 0, 1 + host as u8], PORTS[slot]))
}

/// Runs a history with this many events. The seed draws the number of hosts.
pub fn run(seed: u64, events: usize) -> Result<Report, String> {
    let mut world = World::new(seed, Network::default());
    let hosts =
        vec![Host::default(); *[2, 3, 3, 4, 5].choose(&mut world.rng).expect("it has values")];
    let has_disks = world.rng.random_bool(0.75);
    if world.rng.random_bool(0.3) {
        world.cuts.firewall = Firewall::Rejects;
    }
    let has_neighbors = world.rng.random_bool(0.3);
    let mut hosts = Hosts { world, hosts, has_disks, has_neighbors };
    hosts.run(events)?;
    let world = hosts.world;
    Ok(Report { processes: world.nodes.len(), trace: world.trace, ..Report::default() })
}

impl Hosts {
    fn run(&mut self, events: usize) -> Result<(), String> {
        for host in 0..self.hosts.len() {
            match self.world.rng.random_range(0..8) {
                0 => {}
                1 => self.boot(host),
                _ => self.start_member(host),
            }
        }
        // Each run omits some kinds of event, because one kind can hide the effect of another.
        let mut weights = WEIGHTS;
        for (_, weight) in &mut weights[1..] {
            *weight *= self.world.rng.random_range(0..3);
        }
        for _ in 0..events {
            self.wait()?;
            let rng = &mut self.world.rng;
            let event = weights.choose_weighted(rng, |it| it.1).expect("it has weights").0;
            let host = rng.random_range(0..self.hosts.len());
            self.world.log(format_args!("event: {event:?} on {}", address(host, 0).ip()));
            self.apply(event, host);
        }
        self.world.run(CALM_TIME);
        self.recover()
    }

    /// Runs for a random time, or until just after a transition of the protocol.
    fn wait(&mut self) -> Result<(), String> {
        let world = &mut self.world;
        let limit =
            *[10 * MS, SECOND, 5 * SECOND, 20 * SECOND].choose(&mut world.rng).expect("set");
        if world.rng.random_bool(0.5) {
            let before = phase(world);
            world.run_until(limit, MS, |world| phase(world) != before);
        } else {
            let time = limit.mul_f64(world.rng.random());
            world.run(time);
        }
        self.check()
    }

    fn check(&self) -> Result<(), String> {
        self.world.violations.first().cloned().map_or(Ok(()), Err)
    }

    fn apply(&mut self, event: Event, host: usize) {
        let running: Vec<usize> = self.running(host).collect();
        match (event, running.choose(&mut self.world.rng).copied()) {
            (Event::Start, _) => self.start_member(host),
            (Event::StartOtherApplication, _) => _ = self.start(host, Some("blog")),
            (Event::Kill, Some(process)) => self.world.kill(process),
            (Event::Leave, Some(process)) if !self.world.is_paused(process) => {
                self.world.leave(process)
            }
            (Event::Pause, Some(process)) => {
                let time = MS * self.world.rng.random_range(100..10_000);
                self.world.pause(process, time);
            }
            (Event::Kill | Event::Leave | Event::Pause, _) => {}
            (Event::LoseHost, _) => self.power_off(host),
            (Event::Reboot | Event::ReplaceDisk, _) => {
                self.power_off(host);
                self.hosts[host].disk.take_if(|_| matches!(event, Event::ReplaceDisk));
                if self.has_neighbors && self.world.rng.random_bool(0.5) {
                    self.start(host, Some("blog"));
                }
                self.start_member(host);
            }
            (Event::SwitchSide, _) => self.put(host, 1 - self.hosts[host].side),
            (Event::Heal, _) => (0..self.hosts.len()).for_each(|host| self.put(host, 0)),
        }
    }

    fn running(&self, host: usize) -> impl Iterator<Item = usize> {
        let processes = self.hosts[host].processes.into_iter().flatten();
        processes.filter(|process| self.world.nodes[*process].running())
    }

    fn put(&mut self, host: usize, side: u8) {
        self.hosts[host].side = side;
        for process in self.hosts[host].processes.into_iter().flatten() {
            self.world.cuts.put(process, side);
        }
    }

    fn power_off(&mut self, host: usize) {
        self.hosts[host].is_up = false;
        self.world.lose_all_workers(address(host, 0).ip());
    }

    /// The world refuses connections only at the address of a process that has ended.
    fn boot(&mut self, host: usize) {
        if !std::mem::replace(&mut self.hosts[host].is_up, true) {
            for slot in 0..PORTS.len() {
                let process = self.spawn((host, slot), Vec::new(), Some("boot"));
                self.world.kill(process);
            }
        }
    }

    fn spawn(&mut self, at: (usize, usize), seeds: Vec<String>, cluster: Option<&str>) -> usize {
        let (host, number) = (&mut self.hosts[at.0], self.world.nodes.len());
        self.world.cuts.put(number, host.side);
        host.processes[at.1] = Some(number);
        let (id, address) = (format!("h{}p{number}", 1 + at.0), Some(address(at.0, at.1)));
        self.world.spawn(Start { id, address, seeds, ..Start::default() }, |settings| {
            cluster.into_iter().for_each(|name| settings.cluster = name.into());
        })
    }

    /// Starts a process on the host's first free port, if it has one.
    fn start(&mut self, host: usize, cluster: Option<&str>) -> Option<usize> {
        self.boot(host);
        let is_free =
            |process: &Option<usize>| process.is_none_or(|n| !self.world.nodes[n].running());
        let slot = self.hosts[host].processes.iter().position(is_free)?;
        let ports = |host| (0..PORTS.len()).map(move |slot| address(host, slot).to_string());
        let seeds = (0..self.hosts.len()).flat_map(ports).collect();
        Some(self.spawn((host, slot), seeds, cluster))
    }

    fn start_member(&mut self, host: usize) {
        let Some(member) = self.start(host, None) else { return };
        if self.has_disks {
            self.world.mount(member, self.hosts[host].disk.replace(member));
        }
        let options = LeaderOptions::new().auto_quorum();
        self.world.stand(member, NAME, options).expect("a new member can campaign");
    }

    fn is_candidate(&self, process: usize) -> bool {
        let node = &self.world.nodes[process];
        node.takes_part() && !node.seats.is_empty()
    }

    /// Connects all hosts, and gives each a member.
    fn recover(&mut self) -> Result<(), String> {
        self.world.log(format_args!("event: all hosts return"));
        for host in 0..self.hosts.len() {
            self.put(host, 0);
            if !self.running(host).any(|process| self.is_candidate(process)) {
                // Other applications may have taken both ports.
                let last = self.running(host).nth(PORTS.len() - 1);
                last.into_iter().for_each(|process| self.world.kill(process));
                self.start_member(host);
            }
        }
        let members =
            (0..self.world.nodes.len()).filter(|n| self.is_candidate(*n)).collect::<Vec<_>>();
        self.world.run_until(RECOVERY_TIME, SECOND, |world| {
            let is_whole = |n: &usize| world.nodes[*n].store.members.present() == members.len();
            members.iter().all(is_whole) && !world.leaders(NAME).is_empty()
        });
        self.world.run(CALM_TIME);
        self.check()?;
        if self.world.leaders(NAME).is_empty() {
            self.retire_unidentified_voters();
        }
        if self.world.leaders(NAME).is_empty() {
            let reasons = self.reasons();
            return Err(format!("elections: all hosts are back, but nobody leads: {reasons:?}"));
        }
        self.check()
    }

    fn reasons(&self) -> Vec<(usize, String)> {
        let candidates = (0..self.world.nodes.len()).filter(|n| self.is_candidate(*n));
        candidates.map(|n| (n, self.world.nodes[n].engine.explain_candidacy(NAME))).collect()
    }

    /// Follows the advice for the one history in which the manual needs an operator.
    fn retire_unidentified_voters(&mut self) {
        for (candidate, why) in self.reasons() {
            let parts = why.split(", which needs --exact-id").collect::<Vec<_>>();
            let named = parts.iter().rev().skip(1).filter_map(|it| it.rsplit([' ', '(']).next());
            let ids: Vec<String> = named.map(str::to_owned).collect();
            if !ids.is_empty() {
                let retired = self.world.call(candidate, |engine, now| engine.retire(now, &ids));
                retired.expect("a member can retire others");
                return self.world.run(RECOVERY_TIME);
            }
        }
    }
}

/// Changes with each sync, departure, reunion, election and change of the voters.
fn phase(world: &World) -> Vec<impl PartialEq + use<>> {
    let running = world.nodes.iter().filter(|node| node.running());
    running
        .map(|node| {
            let term = node.leads(world.now, NAME).map(|(term, _)| term);
            let voters = node.engine.voters(NAME).map(|voters| voters.version);
            (node.store.is_synced(), node.store.members.present(), term, voters)
        })
        .collect()
}
