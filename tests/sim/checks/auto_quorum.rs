//! Recognizes the exceptions that docs/leader.md states for the automatic quorum. Leases may
//! overlap only from an exception until all members share one configuration again.

use std::collections::BTreeMap;
use std::time::Duration;

use cluster_gossip::model::Voters;
use cluster_gossip::model::keys::{lead_key, voter_key};
use cluster_gossip::time::Time;

use super::leases::AUTO;
use crate::world::{SimNode, World};

/// The longest lease in adversarial runs.
pub const LEASE_MAX: Duration = Duration::from_millis(1500);

#[derive(Debug, Default)]
pub struct Exceptions {
    /// Each leader's last term, and its counter `terms_bootstrapped` at that time.
    leaders: BTreeMap<usize, (u64, u64)>,
    /// The lease of each process that has led.
    leases: BTreeMap<usize, Duration>,
    /// While an exception applies: when the members last had a reason to disagree.
    open: Option<Time>,
    /// Number of terms that began while no exception applied.
    pub terms_checked: u64,
    /// Number of the other terms.
    pub terms_excused: u64,
}

pub fn voters(node: &SimNode) -> Option<&Voters> {
    node.running().then(|| node.engine.voters(AUTO))?.filter(|voters| !voters.is_empty())
}

fn sees_participant(node: &SimNode, other: &SimNode) -> bool {
    let has = |key: String| node.store.entry(&key, other.nonce).is_some_and(|e| !e.head().deleted);
    node.store.members.status(other.nonce).is_present()
        && (has(lead_key(AUTO)) || has(voter_key(AUTO)))
}

/// Whether a running process counts as terminated, because it is banned or another has its id.
fn is_anyone_deposed(world: &World) -> bool {
    let running = || world.nodes.iter().filter(|node| node.running());
    running().any(|node| {
        running().any(|other| {
            other.store.members.is_banned(node.nonce)
                || other.id == node.id && other.nonce != node.nonce
        })
    })
}

impl Exceptions {
    pub fn applies(&self) -> bool {
        self.open.is_some()
    }

    /// Notes that members may take a running voter for terminated.
    pub fn raise(&mut self, now: Time) {
        self.open = Some(now);
    }

    /// Notes that a node leads. It is an exception if it has just won without a voter majority,
    /// while it could not see a process that has a configuration.
    pub fn on_lead(&mut self, world: &World, number: usize, term: u64, lease: Duration) {
        let (last_term, last_count) = self.leaders.get(&number).copied().unwrap_or_default();
        if term == last_term {
            return;
        }
        let node = &world.nodes[number];
        let count = node.metric("terms_bootstrapped");
        self.leaders.insert(number, (term, count));
        self.leases.insert(number, lease);
        let matters = |at: usize, other: &SimNode| match (other.ended, self.leases.get(&at)) {
            (None, _) => voters(other).is_some(),
            // The wait before a bootstrap covers only a lease that is older, and no longer.
            (Some(ended), Some(its)) => {
                let was_hidden =
                    node.started < ended && node.disturbed.max(other.disturbed) > node.started;
                world.now < ended + LEASE_MAX && (was_hidden || *its > lease)
            }
            (Some(_), None) => false,
        };
        let is_unseen = |(at, other)| matters(at, other) && !sees_participant(node, other);
        if count > last_count && world.nodes.iter().enumerate().any(is_unseen) {
            self.raise(world.now);
        }
        *(if self.applies() { &mut self.terms_excused } else { &mut self.terms_checked }) += 1;
    }

    /// Ends an exception once all processes have agreed on the leader for a lease period.
    pub fn review(&mut self, world: &World) {
        let Some(since) = self.open else { return };
        let mut terms = world.nodes.iter().filter_map(voters).map(|voters| voters.version.term);
        let first = terms.next();
        if terms.any(|term| Some(term) != first) || is_anyone_deposed(world) {
            self.raise(world.now);
        } else if since + LEASE_MAX < world.now {
            self.open = None;
        }
    }
}

/// Whether a node may be unable to lead, because half of one of its voter sets has stopped.
pub fn has_lost_majority(world: &World, node: &SimNode) -> bool {
    let runs = |life| world.nodes.iter().any(|other| other.nonce == life && other.takes_part());
    let sets = voters(node).into_iter().flat_map(Voters::sets);
    sets.into_iter().any(|set| 2 * set.iter().filter(|life| runs(**life)).count() <= set.len())
        && node.engine.explain_candidacy(AUTO).contains("cannot be reached")
}
