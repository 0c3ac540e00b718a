//! Hosts that wait for proofs of delivery while faults last. [`crate::checks::proofs`] checks each.

use std::time::Duration;

use cluster_gossip::model::Holders;
use rand::RngExt;

use super::Fault;
use super::adversary::Run;
use crate::checks::journals::KEEP;
use crate::checks::proofs::Written;
use crate::run::{MS, SECOND};

/// Time after which a host gives up.
const TIMEOUT: Duration = Duration::from_secs(10);

impl Run<'_> {
    /// Now and then a host writes and waits for the proof.
    pub(super) fn wait_for_proofs(&mut self) {
        self.world.end_waits(TIMEOUT);
        // Wrong numbers of a broken member can prove anything.
        if self.how.only.contains(&Fault::Lie) || !self.world.rng.random_bool(0.3) {
            return;
        }
        let (node, other) = (self.any(), self.any());
        let holders = match self.world.rng.random_range(0..5) {
            0 => Holders::Majority,
            1 => Holders::Count(2),
            2 => Holders::Members(vec![self.world.nodes[other].id.clone()]),
            3 => Holders::Present,
            _ => Holders::All,
        };
        let key = format!("k{}", self.world.rng.random_range(0..12));
        let is_journal = self.world.rng.random_bool(0.25);
        let key = (!is_journal).then_some(key.as_str());
        // The rumor of this write delays that of the next ones, so that they replace each other.
        self.world.set(node, "k0", b"first", None);
        let Some(written) = self.write_once(node, key) else { return };
        let [before, during] = [(); 2].map(|()| [0, 0, 1, 1, 6][self.world.rng.random_range(0..5)]);
        (0..before).for_each(|_| _ = self.write_once(node, key));
        self.world.wait_held(node, written, holders);
        for _ in 0..during {
            self.write_once(node, key);
            self.advance(MS / 2);
        }
    }

    /// Sets or deletes a key; without one, appends to the journal.
    fn write_once(&mut self, node: usize, key: Option<&str>) -> Option<Written> {
        let world = &mut self.world;
        let size = if world.rng.random_bool(0.3) { 5000 } else { 8 };
        let Some(key) = key else { return world.append(node, KEEP, size).map(Written::Appended) };
        let seq = if world.rng.random_bool(0.2) {
            let last = world.nodes[node].store.last_seq();
            world.delete(node, key).then_some(last + 1)?
        } else {
            let ttl = world.rng.random_bool(0.1).then_some(SECOND / 3);
            world.set(node, key, &vec![7; size], ttl)?
        };
        Some(Written::Key(key.to_owned(), seq))
    }
}
