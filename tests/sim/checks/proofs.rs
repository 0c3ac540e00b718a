//! Checks each proof of delivery against the stores of the members, at the moment at which it is
//! given.

use std::time::Duration;

use cluster_gossip::engine::Outcome;
use cluster_gossip::model::keys::journal_slot;
use cluster_gossip::model::{Holders, LifeId};
use cluster_gossip::store::entries::journals::position;
use cluster_gossip::time::Time;

use super::agreement::present;
use super::journals::JOURNAL;
use crate::world::{SimNode, World};

/// What a host has written.
#[derive(Clone, Debug)]
pub enum Written {
    /// A set or a delete of a key, with its sequence number.
    Key(String, u64),
    /// An entry of the journal, with its position.
    Appended(u64),
}

/// A wait of a host.
struct Wait {
    id: u64,
    node: usize,
    written: Written,
    holders: Holders,
    since: Time,
    outcome: Outcome,
    /// The members that its node saw before its last step, and the store's count of them.
    seen: (Vec<LifeId>, usize),
    /// The nodes whose hosts could read the appended entry after some step.
    readers: Vec<LifeId>,
}

/// The open waits of all hosts.
#[derive(Default)]
pub struct Proofs {
    open: Vec<Wait>,
    begun: u64,
    /// Number of proofs that were checked.
    pub checked: u64,
}

impl World {
    /// Waits for a proof as the host of a node. A false one is noted in [`World::violations`].
    pub fn wait_held(&mut self, node: usize, written: Written, holders: Holders) -> Outcome {
        let (Written::Key(_, number) | Written::Appended(number)) = written;
        let (outcome, since, at) = (Outcome::default(), self.now, &self.nodes[node]);
        let seen = (present(at), at.store.members.present());
        // Above the numbers of other watches.
        let id = (1 << 32) + self.proofs.begun;
        self.proofs.begun += 1;
        let (wanted, noted) = ((number, holders.clone()), outcome.clone());
        let (readers, shared) = (Vec::new(), outcome.clone());
        let wait = Wait { id, node, written, holders, since, outcome: shared, seen, readers };
        self.proofs.open.push(wait);
        if let Err(error) = self.call(node, |e, now| e.add_delivery(now, id, wanted, noted)) {
            self.violations.push(format!("proofs: the wait for {number} is refused: {error}"));
        }
        outcome
    }

    /// Ends the waits that have lasted for `timeout`.
    pub fn end_waits(&mut self, timeout: Duration) {
        let before = self.now.back(timeout);
        let over: Vec<Wait> = self.proofs.open.extract_if(.., |w| w.since <= before).collect();
        for Wait { id, node, .. } in over {
            // A stopped process must send nothing.
            if let Some(engine) = self.nodes[node].engine.get_mut() {
                engine.remove_delivery(id);
                self.after_set(node);
            }
        }
    }
}

/// Checks the proofs that a node has given in its last step.
pub(crate) fn after_step(world: &mut World, node: usize) {
    let mut open = std::mem::take(&mut world.proofs.open);
    open.retain_mut(|wait| {
        let at = &world.nodes[node];
        if wait.node != node {
            if let Written::Appended(position) = &wait.written
                && !wait.readers.contains(&at.nonce)
                && journal(world, at, &world.nodes[wait.node]).contains(position)
            {
                wait.readers.push(at.nonce);
            }
            return true;
        }
        let Some(outcome) = wait.outcome.get() else {
            if at.store.members.present() != wait.seen.1 {
                wait.seen = (present(at), at.store.members.present());
            }
            return true;
        };
        if outcome.is_none() {
            let wanted = (&wait.written, &wait.holders);
            let checked = check(world, node, wanted, &wait.seen.0, &wait.readers);
            world.violations.extend(checked.err());
            world.proofs.checked += 1;
        }
        false
    });
    world.proofs.open = open;
}

/// Checks a proof that the node `owner` has just given. `before`: the members that it saw before
/// that step. One that has come or gone in the step may be no part of the proof. `readers`: the
/// nodes whose hosts could read an appended entry at some time.
pub fn check(
    world: &World,
    owner: usize,
    (written, holders): (&Written, &Holders),
    before: &[LifeId],
    readers: &[LifeId],
) -> Result<(), String> {
    let owner = &world.nodes[owner];
    let mut counted = present(owner);
    counted.retain(|life| before.contains(life));
    let is_asked = |node: &&SimNode| match holders {
        Holders::Members(ids) => {
            ids.contains(&node.id) && owner.store.members.get(node.nonce).is_some()
        }
        Holders::All | Holders::Present => counted.contains(&node.nonce),
        _ => true,
    };
    let asked = world.nodes.iter().filter(is_asked);
    let (holding, lacking): (Vec<_>, Vec<_>) = asked.partition(|node| {
        holds(world, node, owner, written)
            || readers.contains(&node.nonce) && is_cut_off_at(node, owner, written)
    });
    let needed = match holders {
        Holders::Members(ids) => ids.len(),
        Holders::Count(count) => *count,
        Holders::Majority => counted.len() / 2 + 1,
        _ => holding.len() + lacking.len(),
    };
    if holding.len() >= needed {
        return Ok(());
    }
    let lacking: Vec<&str> = lacking.iter().map(|node| node.id.as_str()).collect();
    Err(format!(
        "proofs: at {:.3} s {} has a proof of {written:?} for {holders:?}, but {lacking:?} lack it",
        world.seconds(),
        owner.id
    ))
}

/// Whether the host of `holder` can read a write of `owner`, or a later state of its key. The store
/// of a process that has ended is as it was then.
fn holds(world: &World, holder: &SimNode, owner: &SimNode, written: &Written) -> bool {
    let known = holder.store.members.by_id(&owner.id);
    // The owner cannot know at once that it is banned, or that a later life has replaced it.
    let rank = owner.store.members.get(owner.nonce).map(|own| own.life.rank());
    if known.as_ref().is_some_and(|known| known.banned || Some(known.life.rank()) > rank) {
        return true;
    }
    match written {
        Written::Key(key, seq) => match holder.store.entry(key, owner.nonce) {
            Some(entry) => entry.seq() >= *seq && known.is_some(),
            None => world.oracle.has_ended(owner.nonce, key, *seq, world.now),
        },
        Written::Appended(position) => {
            let read = |node| journal(world, node, owner);
            let (there, is_cut_off) = (read(holder), !read(owner).contains(position));
            there.contains(position) || is_cut_off && there.last() > Some(position)
        }
    }
}

/// The positions in the journal of `owner` that the host of `reader` can read.
fn journal(world: &World, reader: &SimNode, owner: &SimNode) -> Vec<u64> {
    let all = reader.store.read_journal(world.now, &owner.id, JOURNAL, 0, usize::MAX);
    all.iter().map(|view| view.seq()).collect()
}

/// Whether later entries of the journal have taken the place of an appended one at `holder`. They
/// stay hidden while a lower number is missing, so its host may read neither for a moment.
fn is_cut_off_at(holder: &SimNode, owner: &SimNode, written: &Written) -> bool {
    let Written::Appended(appended) = written else { return false };
    let slots = (0..).map(|slot| journal_slot(JOURNAL, slot));
    let used = slots.take_while(|slot| owner.store.entry(slot, owner.nonce).is_some());
    let entries = used.filter_map(|slot| holder.store.entry(&slot, owner.nonce));
    let kept: Vec<u64> = entries.map(|entry| position(owner.nonce, entry.seq())).collect();
    !kept.contains(appended) && kept.iter().any(|at| at > appended)
}
