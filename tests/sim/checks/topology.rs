//! Events of the topology against the list of members: each has the members of its version, and one
//! follows each change.

use std::sync::Arc;
use std::time::Duration;

use cluster_gossip::model::LifeId;
use cluster_gossip::model::event::kind;
use cluster_gossip::store::Store;
use cluster_gossip::store::events::hub::Filter;
use cluster_gossip::store::events::queue::Queue;
use cluster_gossip::store::members::MemberView;
use cluster_gossip::time::Time;

/// Number of the subscription, apart from those of tests.
const SUBSCRIPTION: u64 = 1 << 41;

/// Time without a change after which the event is due.
const STABLE: Duration = Duration::from_secs(1);

/// A version of the topology, and its lives in the order of their ids.
pub type Listed = (u64, Vec<LifeId>);

/// Compares the last event with the members of a node, which have been the same for `stable`.
pub fn is_reported(event: &Listed, members: &Listed, stable: Duration) -> Result<(), String> {
    let (reported, version) = (event.0, members.0);
    if reported > version || reported == version && event.1 != members.1 {
        return Err(format!("topology: the event of version {reported} has other members"));
    }
    if reported < version && stable > STABLE {
        return Err(format!(
            "topology: version {version} has lasted for {stable:.1?}, and the last event has \
             version {reported}"
        ));
    }
    Ok(())
}

/// A host that takes the events of the topology.
pub struct Topologies {
    queue: Arc<Queue>,
    /// The last event, or the members at the start.
    last: Listed,
    /// The present version, and since when.
    changed: (u64, Time),
}

impl Topologies {
    /// Subscribes at a node.
    pub fn new(store: &Store, now: Time) -> Topologies {
        let (queue, filter) =
            (Queue::new(0), Filter { kinds: kind::TOPOLOGY, ..Filter::default() });
        store.subscribe(now, filter, &queue, SUBSCRIPTION, 0).expect("the hub is open");
        Topologies { queue, last: listed(store), changed: (store.members.version(), now) }
    }

    /// Notes when the version changes. Call it after each call that has changed the members.
    pub fn note_change(&mut self, store: &Store, now: Time) {
        let version = store.members.version();
        if self.changed.0 != version {
            self.changed = (version, now);
        }
    }

    /// Checks the events since the last look. Call it while no timer of the node is due.
    pub fn look(&mut self, store: &Store, now: Time) -> Result<(), String> {
        let events = self.queue.take(0, Some(Duration::ZERO), &|| now).unwrap_or_default();
        match events.iter().rev().find_map(|event| event.topology.as_ref()) {
            Some(change) => self.last = (change.topology.version, lives(&change.topology.members)),
            None if self.last.0 == store.members.version() => return Ok(()),
            None if now.since(self.changed.1) <= STABLE => return Ok(()),
            None => {}
        }
        is_reported(&self.last, &listed(store), now.since(self.changed.1))
    }
}

fn listed(store: &Store) -> Listed {
    (store.members.version(), lives(&store.members.list(false)))
}

fn lives(members: &[MemberView]) -> Vec<LifeId> {
    members.iter().map(|member| member.life.nonce).collect()
}
