//! A service with a random layout of workers, hosts and zones, for the election histories.

use std::net::SocketAddr;
use std::time::Duration;

use rand::RngExt;
use rand::seq::IndexedRandom;

use super::adversary::Report;
use crate::run::MS;
use crate::world::{Latency, Network, Start, World};

/// The name of the service's election.
pub(super) const NAME: &str = "report";

/// The zone settings that a service draws from. The empty zone is the default.
const ZONES: [&[&str]; 3] = [&[""], &["a", "b", "c"], &["", "a", "b", "c"]];

/// The network loses nothing, so each failure of the election has an injected cause.
pub(super) struct Fleet {
    pub world: World,
    /// The numbers of the hosts that are up.
    pub hosts: Vec<u8>,
    last_host: u8,
    zones: &'static [&'static str],
}

impl Fleet {
    /// Starts the only seed, which never campaigns or fails. The host rule then stops nobody.
    pub(super) fn new(seed: u64, hosts_min: u8) -> Fleet {
        let mut world = World::new(seed, Network::default());
        let base = MS * world.rng.random_range(0..5);
        world.net.latency = Latency::exponential(base + MS / 5, MS / 4);
        world.start("agent", &[], |_| ());
        let last_host = world.rng.random_range(hosts_min..=5);
        let zones = *ZONES.choose(&mut world.rng).expect("it has values");
        Fleet { world, hosts: (1..=last_host).collect(), last_host, zones }
    }

    /// The workers that run and are not leaving.
    pub(super) fn workers(&self) -> Vec<usize> {
        self.world.members().split_off(1)
    }

    /// Draws a host. The first hosts are more likely, so that most layouts are uneven.
    pub(super) fn draw_host(&mut self) -> u8 {
        let [a, b] = [(); 2].map(|()| self.world.rng.random_range(0..self.hosts.len()));
        self.hosts[a.min(b)]
    }

    pub(super) fn start_worker(&mut self, host: u8) -> usize {
        let number = self.world.nodes.len();
        let address = Some(SocketAddr::from(([10, 9, 0, host], 4100 + number as u16)));
        let seeds = vec![self.world.nodes[0].address.to_string()];
        let zone = *self.zones.choose(&mut self.world.rng).expect("it has values");
        let start = Start { id: format!("h{host}w{number}"), address, seeds, ..Start::default() };
        self.world.spawn(start, |settings| settings.zone = zone.to_owned())
    }

    /// Powers a worker's host off, and adds an empty host in its place.
    pub(super) fn replace_host_of(&mut self, worker: usize) {
        let ip = self.world.nodes[worker].address.ip();
        self.world.lose_all_workers(ip);
        self.last_host += 1;
        let lost =
            self.hosts.iter_mut().find(|host| ip == std::net::IpAddr::from([10, 9, 0, **host]));
        *lost.expect("a running worker's host is up") = self.last_host;
    }

    /// Runs for some time, and returns the first violation that the world has found.
    pub(super) fn idle(&mut self, time: Duration) -> Result<(), String> {
        self.world.run(time);
        self.world.violations.first().cloned().map_or(Ok(()), Err)
    }

    /// Why the candidates do not lead, in their own words.
    pub(super) fn explain(&self) -> String {
        let candidates = self.workers().into_iter().map(|node| &self.world.nodes[node]);
        let candidates = candidates.filter(|node| !node.seats.is_empty());
        let reasons: Vec<_> = candidates.map(|node| node.engine.explain_candidacy(NAME)).collect();
        reasons.join(" | ")
    }

    pub(super) fn finish(self, result: Result<(), String>) -> Result<Report, String> {
        let world = self.world;
        result.map_err(|why| format!("{why} (at {:.3} s)", world.seconds()))?;
        let auto_terms = [world.leases.terms(NAME) as u64, 0];
        let (processes, trace) = (world.nodes.len(), world.trace);
        Ok(Report { processes, trace, auto_terms, ..Report::default() })
    }
}
