//! Hosts that write and read shared values, and the checks that none is lost or revived.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use cluster_gossip::Result as Written;
use cluster_gossip::model::event::view_change;
use cluster_gossip::store::SetRequest;
use cluster_gossip::store::events::hub::{Filter, Subject};
use cluster_gossip::store::events::queue::Queue;
use cluster_gossip::store::shared::index::{Rank, rank};

use crate::world::World;

/// Values by key.
pub type Table = BTreeMap<String, Vec<u8>>;

/// One host: the versions that it has read, and what the events of its view add up to.
struct Reader {
    ranks: BTreeMap<String, Rank>,
    queue: Arc<Queue>,
    view: Table,
}

/// All hosts.
#[derive(Default)]
pub struct Sharers {
    readers: BTreeMap<usize, Reader>,
    /// For each key, the highest version that most members have held at one time.
    settled: BTreeMap<String, Rank>,
}

/// Writes a shared value as the host of a node; `None` deletes it.
pub fn write(
    world: &mut World,
    node: usize,
    key: &str,
    value: Option<(&[u8], Option<Duration>)>,
) -> Written<u64> {
    let (now, store) = (world.now, &world.nodes[node].store);
    let wall_us = world.nodes[node].clocks(now).wall_us;
    let seq = match value {
        Some((value, ttl)) => {
            store.share(now, wall_us, key, SetRequest { ttl, ..SetRequest::bytes(value) })
        }
        None => store.unshare(now, wall_us, key),
    };
    match seq {
        Ok(seq) => world.after_share(node, seq),
        Err(_) => world.after_set(node),
    }
    seq
}

/// The shared values that the host of a node reads; none if the node is not synced.
pub fn read(world: &World, node: usize) -> Table {
    let views = world.nodes[node].store.get_shared(world.now, "", true).unwrap_or_default();
    views.iter().map(|view| (view.key().to_owned(), view.entry.value().to_vec())).collect()
}

/// Number of running members with a copy of a key, as `node` sees them.
pub fn carriers(world: &World, node: usize, key: &str) -> usize {
    let (store, members) = (&world.nodes[node].store, world.members());
    let runs = |life| members.iter().any(|member| world.nodes[*member].nonce == life);
    store.shared_copies(key).iter().filter(|copy| runs(copy.head().life.nonce)).count()
}

impl Reader {
    fn new(world: &World, node: usize) -> Reader {
        let (queue, filter) = (Queue::new(0), Filter { view: true, ..Filter::of(Subject::Shared) });
        let store = &world.nodes[node].store;
        store.subscribe(world.now, filter, &queue, 1 << 31, 0).expect("the node is open");
        Reader { ranks: BTreeMap::new(), queue, view: Table::new() }
    }

    /// Notes a version that the host reads. It must not be older than one that it has read.
    fn note(&mut self, key: &str, rank: Rank) -> Result<(), String> {
        match self.ranks.insert(key.to_owned(), rank) {
            Some(former) if former > rank => {
                Err(format!("revived: {key:?} from {former:?} to {rank:?}"))
            }
            _ => Ok(()),
        }
    }

    fn take_events(&mut self, world: &World) -> Result<(), String> {
        let events = self.queue.take(0, Some(Duration::ZERO), &|| world.now).unwrap_or_default();
        for (code, view) in events.iter().filter_map(|e| Some((e.code, e.entry.as_ref()?))) {
            let (key, value) = (view.key().to_owned(), view.entry.value().to_vec());
            let is_right = match code {
                view_change::REMOVED => self.view.remove(&key) == Some(value),
                _ => self.view.insert(key, value).is_none() == (code == view_change::ADDED),
            };
            if !is_right {
                return Err(format!("shared events: {code} of {:?} does not fit", view.key()));
            }
        }
        Ok(())
    }
}

impl Sharers {
    /// Lets each running host read. No version may go back.
    pub fn look(&mut self, world: &World) -> Result<(), String> {
        let members = world.members();
        self.readers.retain(|node, _| members.contains(node));
        let mut held: BTreeMap<Box<str>, Vec<Rank>> = BTreeMap::new();
        for &node in &members {
            let reader = self.readers.entry(node).or_insert_with(|| Reader::new(world, node));
            let store = &world.nodes[node].store;
            for key in store.shared_keys() {
                let Some(version) = store.shared_version(&key) else { continue };
                reader.note(&key, rank(&version)).map_err(|why| format!("{why} (at {node})"))?;
                held.entry(key).or_default().push(rank(&version));
            }
            let is_lost =
                |(key, rank): &(&String, &Rank)| !rank.2 && store.shared_version(key).is_none();
            if let Some((key, _)) = reader.ranks.iter().find(is_lost) {
                return Err(format!("lost: {node} no longer has any version of {key:?}"));
            }
            reader.take_events(world)?;
        }
        for (key, mut ranks) in held {
            ranks.sort_by(|a, b| b.cmp(a));
            if let Some(rank) = ranks.get(members.len() / 2) {
                let settled = self.settled.entry(key.into()).or_insert(*rank);
                *settled = (*settled).max(*rank);
            }
        }
        Ok(())
    }

    /// Stops expecting the settled versions whose holders have all ended.
    pub fn forget_lost(&mut self, world: &World) {
        let members = world.members();
        self.settled.retain(|key, settled| {
            let held = |node: &usize| world.nodes[*node].store.shared_version(key);
            members.iter().filter_map(held).any(|version| rank(&version) >= *settled)
        });
    }

    /// Checks, after all faults, that all hosts read the same, that no settled version is lost, and
    /// that each has one carrier.
    pub fn at_rest(&mut self, world: &World) -> Result<(), String> {
        self.look(world)?;
        let first = self.readers.keys().next().map(|node| read(world, *node));
        for (&node, reader) in &self.readers {
            if Some(read(world, node)) != first || Some(&reader.view) != first.as_ref() {
                return Err(format!("shared: {node} or its view differs from the first member"));
            }
            for (key, settled) in &self.settled {
                let held = world.nodes[node].store.shared_version(key).as_ref().map(rank);
                if held < Some(*settled) {
                    return Err(format!("lost: {node} has {held:?} of {key:?}, not {settled:?}"));
                }
                if carriers(world, node, key) != 1 {
                    return Err(format!("carriers: {key:?} has {}", carriers(world, node, key)));
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use cluster_gossip::model::LifeId;

    use super::*;
    use crate::run::{SECOND, at_rest};
    use crate::world::Network;

    #[test]
    fn lost_and_revived_values_are_found() {
        let (mut world, mut sharers) = (at_rest(0, Network::default(), 1), Sharers::default());
        write(&mut world, 0, "k", Some((b"v", None))).unwrap();
        sharers.at_rest(&world).unwrap();
        assert!(sharers.readers.get_mut(&0).unwrap().note("k", (1, LifeId(1), false)).is_err());
        world.kill(0);
        world.start("next", &[], |_| ());
        world.run(SECOND);
        assert!(sharers.at_rest(&world).unwrap_err().starts_with("lost"));
    }
}
