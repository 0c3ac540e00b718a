//! What an observer answers, against its cluster: it lists no member that all others have given up,
//! shows no replaced value, and does not claim a view while it has no server.

use std::collections::HashMap;
use std::time::Duration;

use cluster_gossip::model::{LifeId, NodeState};
use cluster_gossip::time::Time;

use super::{observers, takes_part};
use crate::world::{SimNode, World};

/// Time without any packet after which an observer must report that it has no server.
const UNSERVED_MAX: Duration = Duration::from_secs(5);

/// Time in which an observer notices the loss of its server, and adopts the members of another.
const GHOST_MAX: Duration = Duration::from_secs(10);

/// Highest share of lost packets at which that time holds.
const LOSS_MAX: f64 = 0.05;

/// Checks an observer that has received no packet for `silence`.
pub fn admits_silence(
    id: &str,
    (state, is_synced): (NodeState, bool),
    silence: Duration,
) -> Result<(), String> {
    if silence > UNSERVED_MAX && (is_synced || state == NodeState::Joined) {
        let state = state.word();
        return Err(format!(
            "unserved: {id} has received nothing for {silence:.1?}, and is {state}, synced: \
             {is_synced}"
        ));
    }
    Ok(())
}

/// Checks for how long an observer with a server has listed a member that no member lists.
pub fn drops_ghost(id: &str, ghost: &str, listed: Duration) -> Result<(), String> {
    if listed > GHOST_MAX {
        return Err(format!("ghosts: {id} has listed {ghost} for {listed:.1?}, and nobody else"));
    }
    Ok(())
}

/// Checks that a node shows no value that its running owner has replaced. For a cluster at rest.
pub fn is_current(world: &World, reader: usize) -> Result<(), String> {
    let reader = &world.nodes[reader];
    for view in reader.store.get_prefix(world.now, None, "", false) {
        let (life, key) = (&view.entry.head().life, view.entry.key());
        if !world.oracle.now(life.nonce, world.now).contains(&(key, view.entry.seq())) {
            let (id, owner) = (&reader.id, life.id.as_str());
            return Err(format!("outdated: {id} shows a former value of {key:?} of {owner}"));
        }
    }
    Ok(())
}

/// Checks that all observers are synced, and see what the members see. For a cluster at rest.
pub fn at_rest(world: &World) -> Result<(), String> {
    let Some(member) = world.members().first().copied() else { return Ok(()) };
    for n in observers::running(world) {
        observers::difference(world, n, member).map_or(Ok(()), Err)?;
        let node = &world.nodes[n];
        if !node.store.is_synced() || node.store.state() != NodeState::Joined {
            return Err(format!("observers: {} has no view of the cluster", node.id));
        }
    }
    Ok(())
}

/// Remembers from look to look since when something is so at each observer.
#[derive(Default)]
pub struct Observing {
    /// Number of packets and pauses of each observer, and since when.
    received: HashMap<usize, (u64, Time)>,
    /// Ended lives that only an observer lists.
    ghosts: HashMap<(usize, LifeId), Time>,
}

impl Observing {
    /// Checks all observers whose process runs.
    pub fn look(&mut self, world: &World) -> Result<(), String> {
        let (now, before) = (world.now, std::mem::take(self));
        for n in observers::running(world).into_iter().filter(|n| !world.is_paused(*n)) {
            let node = &world.nodes[n];
            let count = node.metric("datagrams_received") + node.metric("pauses");
            let same = before.received.get(&n).filter(|(known, _)| *known == count);
            let since = same.map_or(now, |(_, since)| *since);
            self.received.insert(n, (count, since));
            let state = node.store.state();
            admits_silence(&node.id, (state, node.store.is_synced()), now.since(since))?;
            if state != NodeState::Joined || !is_calm(world) {
                continue;
            }
            for ghost in ghosts(world, node) {
                let since = before.ghosts.get(&(n, ghost.nonce)).map_or(now, |since| *since);
                self.ghosts.insert((n, ghost.nonce), since);
                drops_ghost(&node.id, &ghost.id, now.since(since.max(node.disturbed)))?;
            }
        }
        Ok(())
    }
}

/// Whether each member can serve an observer now.
fn is_calm(world: &World) -> bool {
    let serves = |n: usize| {
        let node = &world.nodes[n];
        !world.is_paused(n) && node.work.is_zero() && !node.udp_blocked
    };
    world.cuts.is_empty() && world.net.loss <= LOSS_MAX && world.members().into_iter().all(serves)
}

/// The ended processes that are present at an observer, and at no member.
fn ghosts<'a>(world: &'a World, observer: &'a SimNode) -> impl Iterator<Item = &'a SimNode> {
    let lists =
        |at: &SimNode, life| at.store.members.get(life).is_some_and(|m| takes_part(m.status));
    let members = world.members();
    world.nodes.iter().filter(move |node| {
        !node.running()
            && lists(observer, node.nonce)
            && !members.iter().any(|n| lists(&world.nodes[*n], node.nonce))
    })
}
