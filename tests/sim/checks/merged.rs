//! Checks that a merged view agrees with the values that it merges.

use std::sync::Arc;
use std::time::Duration;

use cluster_gossip::model::event::kind;
use cluster_gossip::store::events::hub::{Filter, Subject};
use cluster_gossip::store::events::queue::Queue;
use cluster_gossip::store::merge::Merge;

use crate::world::World;

/// Type URL and value of a result; `None` if there is none.
type Outcome = Option<(String, Vec<u8>)>;

/// A host that subscribes to a merged value.
pub struct MergedView {
    pub node: usize,
    key: &'static str,
    merge: Merge,
    queue: Arc<Queue>,
    /// The last result that was reported.
    pub last: Outcome,
    pub events: usize,
}

impl MergedView {
    /// Subscribes at a node. `sub` must be unique there.
    pub fn new(world: &World, node: usize, sub: u64, merge: Merge) -> MergedView {
        let (queue, key) = (Queue::new(0), "n");
        let filter = Filter {
            key: Some(key.to_owned()),
            initial: true,
            ..Filter::of(Subject::Merged(merge))
        };
        let store = &world.nodes[node].store;
        store.subscribe(world.now, filter, &queue, sub, 0).expect("the hub is open");
        MergedView { node, key, merge, queue, last: None, events: 0 }
    }

    /// Takes all results. Fails if one is reported twice.
    pub fn take(&mut self, world: &World) -> Result<(), String> {
        let events = self.queue.take(0, Some(Duration::ZERO), &|| world.now).unwrap_or_default();
        for view in
            events.iter().filter(|e| e.kind == kind::MERGED).filter_map(|e| e.entry.as_ref())
        {
            let entry = &view.entry;
            let is_there = !entry.head().deleted;
            let outcome = is_there.then(|| (entry.type_url().to_owned(), entry.value().to_vec()));
            if self.events > 0 && outcome == self.last {
                return Err(format!("merged: {:?} was reported twice", self.merge));
            }
            (self.last, self.events) = (outcome, self.events + 1);
        }
        Ok(())
    }

    /// Compares the last result with the merged values of the store. Call it at rest, after
    /// [`MergedView::take`].
    pub fn check(&self, world: &World) -> Result<(), String> {
        let node = &world.nodes[self.node];
        let merged = node.store.merged(world.now, self.key, self.merge);
        let merged = merged.map(|v| (v.entry.type_url().to_owned(), v.entry.value().to_vec()));
        self.agrees(merged).map_err(|e| format!("{e} (at {})", node.id))
    }

    /// Compares the last result with what it must be.
    pub fn agrees(&self, merged: Outcome) -> Result<(), String> {
        if self.last == merged {
            return Ok(());
        }
        let (merge, last) = (self.merge, &self.last);
        Err(format!(
            "merged: {merge:?} was reported as {last:?}, and the values merge to {merged:?}"
        ))
    }
}
