//! The platform's list of running members, as a headless Service with caching name servers has it.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::ops::Range;
use std::time::Duration;

use cluster_gossip::model::{Endpoint, Listing};
use cluster_gossip::time::Time;
use rand::Rng;

use super::World;

/// The value of the `registry` setting.
pub const REGISTRY: &str = "members.test:4000";

#[derive(Clone, Debug)]
pub struct Registry {
    /// Each answer shows a random moment within this time, so answers can go back and forth.
    pub ttl: Duration,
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

    /// Draws an answer for a node.
    pub(super) fn registered_addresses(&mut self, asker: usize) -> Result<Vec<SocketAddr>, String> {
        // The manual promises nothing if a dropped member runs on without answers.
        let may_fail = !self.registry.omitted.contains_key(&asker);
        if self.dns.down || may_fail && self.rng.random_bool(self.registry.failed) {
            return Err("the name server does not answer".into());
        }
        if may_fail && self.rng.random_bool(self.registry.empty) {
            return Ok(Vec::new());
        }
        let at = self.now.back(self.registry.ttl.mul_f64(self.rng.random()));
        let listed = (0..self.nodes.len()).filter(|node| self.is_listed(*node, at));
        let mut addresses: Vec<SocketAddr> = listed.map(|node| self.nodes[node].address).collect();
        addresses.sort();
        addresses.dedup();
        Ok(addresses)
    }

    pub(super) fn listing(&mut self, asker: usize) -> Result<Listing, String> {
        let endpoint = |address: SocketAddr| Endpoint { address, last_port: Some(address.port()) };
        let addresses = self.registered_addresses(asker)?;
        self.note_witnessed(asker, &addresses);
        let endpoints = addresses.into_iter().map(endpoint).collect();
        Ok(Listing { endpoints, ttl: Some(self.registry.ttl) })
    }

    fn note_witnessed(&mut self, asker: usize, listed: &[SocketAddr]) {
        let mut witnessed = self.registry.witnessed.remove(&asker).unwrap_or_default();
        for (number, node) in self.nodes.iter().enumerate() {
            let known = self.nodes[asker].store.members.get(node.nonce);
            if known.is_some_and(|member| listed.contains(&member.address)) {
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
