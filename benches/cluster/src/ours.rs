//! This library.

use std::collections::BTreeMap;
use std::time::Duration;

use cluster_gossip::{Config, Metrics, Node};

use crate::cluster::Cluster;

struct Member {
    node: Node,
    id: String,
    crashed: bool,
}

/// A cluster of this library's nodes.
pub struct Ours {
    name: String,
    seed: Option<String>,
    members: Vec<Member>,
}

impl Ours {
    fn metrics(&self, at: usize) -> Metrics {
        self.members[at].node.metrics().expect("the node is open")
    }

    fn here(&self) -> impl Iterator<Item = usize> {
        (0..self.members.len()).filter(|&at| !self.members[at].crashed)
    }
}

/// Returns the metric `name`. Panics if it does not exist, because then it was renamed.
fn figure(metrics: &Metrics, name: &str) -> u64 {
    metrics.get(name).unwrap_or_else(|| panic!("no metric {name}"))
}

impl Cluster for Ours {
    const NAME: &'static str = "ours";
    const LOOK: Duration = Duration::from_micros(100);
    const SETTLE: Duration = Duration::from_millis(1500);

    fn new(name: &str, seed: Option<&str>) -> Ours {
        Ours { name: name.to_owned(), seed: seed.map(str::to_owned), members: Vec::new() }
    }

    fn add(&mut self) -> usize {
        let config = Config::new().cluster(&self.name).bind("127.0.0.1:0").seeds(&self.seed);
        let node = Node::open(&config).expect("a node can be opened on loopback");
        if self.seed.is_none() {
            self.seed = Some(node.address().expect("the node is open").to_string());
        }
        let id = node.id().to_owned();
        self.members.push(Member { node, id, crashed: false });
        self.members.len() - 1
    }

    fn address(&self) -> String {
        self.members[0].node.address().expect("the node is open").to_string()
    }

    fn alive(&self, at: usize) -> usize {
        self.members[at].node.members().expect("the node is open").len()
    }

    fn misses(&self, at: usize, other: usize) -> bool {
        let id = self.members[other].id.as_str();
        let members = self.members[at].node.members().expect("the node is open");
        members.iter().all(|m| m.id() != id)
    }

    fn set(&mut self, at: usize, key: &str, value: &str) {
        self.members[at].node.set(key, value.as_bytes()).expect("the value can be set");
    }

    fn get(&self, at: usize, owner: usize, key: &str) -> Option<String> {
        let entry =
            self.members[at].node.entry(&self.members[owner].id, key).expect("the node is open");
        String::from_utf8(entry?.bytes().to_vec()).ok()
    }

    fn reads(&self, at: usize, owner: usize, key: &str, value: &str) -> bool {
        let entry =
            self.members[at].node.entry(&self.members[owner].id, key).expect("the node is open");
        entry.is_some_and(|entry| entry.bytes() == value.as_bytes())
    }

    fn keys(&self, at: usize) -> usize {
        // Counts only entries that the engine has taken over, so that its work after a set is
        // included.
        figure(&self.metrics(at), "keys") as usize
    }

    fn sent(&self) -> u64 {
        let both =
            |m: Metrics| figure(&m, "datagram_bytes_sent") + figure(&m, "message_bytes_sent");
        self.here().map(|at| both(self.metrics(at))).sum()
    }

    fn packets(&self) -> u64 {
        let both = |m: Metrics| figure(&m, "datagrams_sent") + figure(&m, "messages_sent");
        self.here().map(|at| both(self.metrics(at))).sum()
    }

    fn sent_by_kind(&self) -> Vec<(String, u64)> {
        let mut sums = BTreeMap::new();
        for metrics in self.here().map(|at| self.metrics(at)) {
            for metric in &metrics {
                let counted = ["frame", "datagram", "message"]
                    .iter()
                    .any(|kind| metric.name.starts_with(kind));
                if counted && metric.name.contains("_sent") {
                    *sums.entry(metric.name.to_owned()).or_insert(0) += metric.value;
                }
            }
        }
        sums.into_iter().collect()
    }

    fn crash(&mut self, at: usize) {
        self.members[at].node.close().expect("not called in a callback");
        self.members[at].crashed = true;
    }

    fn close(self) {
        for member in &self.members {
            let _ = member.node.close_nowait();
        }
        for member in &self.members {
            member.node.close().expect("not called in a callback");
        }
    }
}
