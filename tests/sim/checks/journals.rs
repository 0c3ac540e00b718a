//! Checks what a follower of journals receives: each entry once, in order, and a gap where the
//! bound has cut some off.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use cluster_gossip::model::LifeId;
use cluster_gossip::model::event::kind;
use cluster_gossip::store::events::Event;
use cluster_gossip::store::events::hub::Filter;
use cluster_gossip::store::events::queue::Queue;

use crate::world::World;

/// Key of the journals that the tests write.
pub const JOURNAL: &str = "journal";

/// Number of entries that the adversary's journals keep. Few, so that entries are cut off during a
/// wait.
pub const KEEP: usize = 4;

/// A host that follows the journals of all members. [`World::append`] numbers the entries of each
/// life from 1.
pub struct Follower {
    /// Number of its node.
    pub node: usize,
    /// Id of its subscription: the number of its first node, because several may follow at one
    /// node.
    sub: u64,
    queue: Arc<Queue>,
    /// Position of the last entry, by member.
    positions: BTreeMap<String, u64>,
    /// Number in the last entry, by life.
    numbers: BTreeMap<LifeId, u64>,
    /// Number of entries that were cut off before it received them.
    pub missed: u64,
}

impl Follower {
    /// Follows from the beginning, at a node where no other follower has begun.
    pub fn new(world: &World, node: usize) -> Follower {
        let (sub, queue, (positions, numbers)) = (node as u64, Queue::new(0), Default::default());
        let mut follower = Follower { node, sub, queue, positions, numbers, missed: 0 };
        follower.subscribe(world);
        follower
    }

    /// Continues at another node, as a host does that was started anew.
    pub fn move_to(&mut self, world: &World, node: usize) {
        world.nodes[self.node].store.hub.unsubscribe(self.sub);
        (self.node, self.queue) = (node, Queue::new(0));
        self.subscribe(world);
    }

    fn subscribe(&mut self, world: &World) {
        let filter = Filter {
            kinds: kind::APPENDED,
            key: Some(JOURNAL.to_owned()),
            initial: true,
            positions: self.positions.iter().map(|(id, at)| (id.clone(), *at)).collect(),
            ..Filter::default()
        };
        let store = &world.nodes[self.node].store;
        store.subscribe(world.now, filter, &self.queue, self.sub, 0).expect("the hub is open");
    }

    /// Takes up to `max` events and checks them.
    pub fn take(&mut self, world: &World, max: usize) -> Result<(), String> {
        let events = self.queue.take(max, Some(Duration::ZERO), &|| world.now);
        events.unwrap_or_default().iter().try_for_each(|event| self.check(event))
    }

    /// Checks an event. Public for the test of the checker.
    pub fn check(&mut self, event: &Event) -> Result<(), String> {
        let Some(view) = event.entry.as_ref().filter(|_| event.kind == kind::APPENDED) else {
            return Ok(());
        };
        let (id, life) = (view.member().to_owned(), view.entry.head().life.nonce);
        let value = view.entry.value().first_chunk().copied();
        let number = u64::from_le_bytes(value.ok_or("appends: a value was cut")?);
        let last = self.numbers.insert(life, number).unwrap_or(0);
        self.positions.insert(id.clone(), view.seq());
        match number.checked_sub(last + 1) {
            None => Err(format!("appends: {number} of {id} came after {last}")),
            Some(0) if view.gap => Err(format!("appends: {number} of {id} came with a gap")),
            Some(missing) if missing > 0 && !view.gap => {
                Err(format!("appends: {missing} of {id} are lost after {last}"))
            }
            Some(missing) => {
                self.missed += missing;
                Ok(())
            }
        }
    }

    /// Checks that the last entries of all present members have come.
    pub fn complete(&self, world: &World) -> Result<(), String> {
        for n in world.members() {
            let node = &world.nodes[n];
            let last = self.numbers.get(&node.nonce).copied().unwrap_or(0);
            if last != node.appended {
                let (id, all) = (&node.id, node.appended);
                return Err(format!("appends: {last} of {all} of {id} have come"));
            }
        }
        Ok(())
    }
}
