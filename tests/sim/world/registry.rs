//! The platform's list of running members, as a headless Service with caching name servers has it.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::ops::Range;
use std::time::Duration;

use cluster_gossip::model::{Endpoint, Listing};
use cluster_gossip::time::Time;
use rand::RngExt;
use rand::seq::IndexedRandom;

use super::World;

/// The value of the `registry` setting.
pub const REGISTRY: &str = "members.test:4000";

/// A caching name server.
#[derive(Clone, Debug, Default)]
pub struct NameServer {
    /// It keeps its answer beyond the TTL, like a replica that has lost its watch on the platform.
    pub is_stale: bool,
    /// The answer, and when it expires.
    cached: Option<(Vec<SocketAddr>, Time)>,
}

#[derive(Clone, Debug)]
pub struct Registry {
    /// Without `servers`, each answer shows a random moment within this time, so answers can go
    /// back and forth.
    pub ttl: Duration,
    /// Each node asks these in turn. They are on side 0 of a partition, or else on both sides.
    pub servers: Vec<NameServer>,
    pub spans_partitions: bool,
    /// Each node always asks the same server instead, like a cache on its own host.
    pub is_local: bool,
    /// A server caches a random choice of this many records, and does not flag a truncation.
    pub records_max: usize,
    /// The number of answers that each node has had.
    pub turns: BTreeMap<usize, usize>,
    /// How long a process stays listed after it has ended.
    pub removal_delay: Duration,
    /// The shares of the lookups that fail, and of those that return nothing.
    pub failed: f64,
    pub empty: f64,
    /// When each of these nodes is omitted although it runs, like a force-deleted pod.
    pub omitted: BTreeMap<usize, Range<Time>>,
    /// For each node, the processes that it can know to have been listed: from its own answers, or
    /// from a listed member. An outage that outlasts all of those nodes erases the knowledge.
    pub witnessed: BTreeMap<usize, BTreeSet<usize>>,
}

impl Default for Registry {
    fn default() -> Registry {
        Registry {
            ttl: Duration::from_secs(2),
            servers: Vec::new(),
            spans_partitions: false,
            is_local: false,
            records_max: usize::MAX,
            turns: BTreeMap::new(),
            removal_delay: Duration::from_secs(8),
            failed: 0.1,
            empty: 0.05,
            omitted: BTreeMap::new(),
            witnessed: BTreeMap::new(),
        }
    }
}

impl World {
    fn is_listed(&self, number: usize, at: Time) -> bool {
        let node = &self.nodes[number];
        let removed = node.ended.map_or(Time::NEVER, |end| end + self.registry.removal_delay);
        (node.started..removed).contains(&at)
            && !node.settings.observer
            && !self.registry.omitted.get(&number).is_some_and(|time| time.contains(&at))
    }

    fn addresses_at(&self, at: Time) -> Vec<SocketAddr> {
        let listed = (0..self.nodes.len()).filter(|node| self.is_listed(*node, at));
        let addresses: BTreeSet<SocketAddr> = listed.map(|node| self.nodes[node].address).collect();
        addresses.into_iter().collect()
    }

    /// A server's answer, with the rest of its TTL.
    fn ask_server(&mut self, number: usize) -> (Vec<SocketAddr>, Duration) {
        let (now, ttl) = (self.now, self.registry.ttl);
        let NameServer { is_stale, cached } = self.registry.servers[number].clone();
        let (addresses, expiry) = match cached {
            Some((addresses, expiry)) if now < expiry => (addresses, expiry),
            Some((addresses, _)) if is_stale => (addresses, now + ttl),
            _ => {
                let all = self.addresses_at(now);
                let count = self.registry.records_max.min(all.len());
                (all.sample(&mut self.rng, count).copied().collect(), now + ttl)
            }
        };
        self.registry.servers[number].cached = Some((addresses.clone(), expiry));
        (addresses, Duration::from_secs(expiry.since(now).as_secs_f64().ceil() as u64))
    }

    /// Draws an answer for a node, with its TTL.
    pub(super) fn registered_addresses(
        &mut self,
        asker: usize,
    ) -> Result<(Vec<SocketAddr>, Duration), String> {
        let (servers, ttl) = (self.registry.servers.len(), self.registry.ttl);
        let is_cut_off =
            servers > 0 && !self.registry.spans_partitions && self.cuts.side(asker) != 0;
        if self.dns.down || is_cut_off || self.rng.random_bool(self.registry.failed) {
            return Err("the name server does not answer".into());
        }
        if self.rng.random_bool(self.registry.empty) {
            return Ok((Vec::new(), ttl));
        }
        if servers > 0 {
            let turns = self.registry.turns.get(&asker).filter(|_| !self.registry.is_local);
            let turn = turns.copied().unwrap_or_default();
            return Ok(self.ask_server((asker + turn) % servers));
        }
        let at = self.now.back(ttl.mul_f64(self.rng.random()));
        Ok((self.addresses_at(at), ttl))
    }

    pub(super) fn listing(&mut self, asker: usize) -> Result<Listing, String> {
        let endpoint = |address: SocketAddr| Endpoint { address, last_port: Some(address.port()) };
        let (addresses, ttl) = self.registered_addresses(asker)?;
        *self.registry.turns.entry(asker).or_default() += 1;
        self.note_witnessed(asker, &addresses);
        let endpoints = addresses.into_iter().map(endpoint).collect();
        Ok(Listing { endpoints, ttl: Some(ttl) })
    }

    fn note_witnessed(&mut self, asker: usize, listed: &[SocketAddr]) {
        let mut witnessed = self.registry.witnessed.remove(&asker).unwrap_or_default();
        for (number, node) in self.nodes.iter().enumerate() {
            let known = self.nodes[asker].store.members.get(node.nonce);
            if known.is_some_and(|it| it.address == node.address && listed.contains(&it.address)) {
                witnessed.insert(number);
                // An ended process stays listed, but tells nothing to those that start later.
                if node.ended.is_none_or(|end| end > self.nodes[asker].started) {
                    witnessed.extend(self.registry.witnessed.get(&number).into_iter().flatten());
                }
            }
        }
        self.registry.witnessed.insert(asker, witnessed);
    }
}
