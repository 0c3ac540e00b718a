//! Recognizes the exceptions that docs/reference/elections.md states for the automatic quorum, and
//! records them in the [`Lineage`] of the election's terms.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use cluster_gossip::model::keys::{lead_key, voter_key};
use cluster_gossip::model::{LifeId, MemberStatus, Voters};

use super::leases::AUTO;
use super::lineage::{Lineage, Term};
use crate::world::{SimNode, World};

/// The longest lease in adversarial runs.
pub const LEASE_MAX: Duration = Duration::from_millis(1500);

/// For how long a node may rely on a refusal from a host on which a member has started since.
const REFUSAL_TTL: Duration = Duration::from_secs(5);

/// What the last steps of a process have shown.
#[derive(Debug, Default)]
struct Participant {
    /// Its configuration before the current step.
    voters: Voters,
    /// Its counter `terms_bootstrapped` when its last term began.
    wins_without_majority: u64,
    /// The number of its last term, or 0.
    term: u64,
    /// The lease of that term.
    lease: Duration,
}

#[derive(Debug, Default)]
pub struct Exceptions {
    pub lineage: Lineage,
    participants: BTreeMap<usize, Participant>,
    /// Processes that were banned, or shared their ID, while they ran.
    deposed: BTreeSet<LifeId>,
}

pub fn voters(node: &SimNode) -> Option<&Voters> {
    node.running().then(|| node.engine.voters(AUTO))?.filter(|voters| !voters.is_empty())
}

fn is_running(world: &World, life: LifeId) -> bool {
    world.oracle.node(life).is_some_and(|node| world.nodes[node].running())
}

fn is_majority(set: &[LifeId], counts: impl Fn(LifeId) -> bool) -> bool {
    let count = set.iter().filter(|life| counts(**life)).count();
    2 * count + usize::from(set.first().is_some_and(|first| counts(*first))) > set.len()
}

fn sees_participant(node: &SimNode, other: &SimNode) -> bool {
    let has = |key: String| node.store.entry(&key, other.nonce).is_some_and(|e| !e.head().deleted);
    node.store.members.status(other.nonce).is_present()
        && (has(lead_key(AUTO)) || has(voter_key(AUTO)))
}

/// Whether a node has a current or deleted election entry of another process.
fn has_met_participant(node: &SimNode, other: &SimNode) -> bool {
    [lead_key(AUTO), voter_key(AUTO)].iter().any(|key| node.store.entry(key, other.nonce).is_some())
}

/// Whether `other` is no voter of the configuration under which the voter `node` has won. It then
/// needs the grant of `node`, or an exception of its own, so `node` need not have seen it.
fn needs_grant_of(node: &SimNode, other: &SimNode, its: &Voters, former: &Voters) -> bool {
    its.version == former.version
        && !its.contains(other.nonce)
        && its.sets().all(|set| set.contains(&node.nonce))
}

impl Exceptions {
    /// Notes that members may take the running processes with this ID for terminated.
    pub fn depose(&mut self, processes: &[SimNode], id: &str) {
        let running = processes.iter().filter(|node| node.running() && node.id == id);
        self.deposed.extend(running.map(|node| node.nonce));
    }

    /// Notes the running processes that are banned somewhere, or whose ID another process uses.
    pub fn review(&mut self, processes: &[SimNode]) {
        let running = || processes.iter().filter(|node| node.running());
        let is_deposed = |node: &&SimNode| {
            running().any(|other| {
                other.store.members.is_banned(node.nonce)
                    || other.id == node.id && other.nonce != node.nonce
            })
        };
        self.deposed.extend(running().filter(is_deposed).map(|node| node.nonce));
    }

    /// Notes a node's configuration. Call it at the end of each step.
    pub fn after_step(&mut self, number: usize, node: &SimNode) {
        if let Some(voters) = voters(node) {
            let known = &mut self.participants.entry(number).or_default().voters;
            if known.version != voters.version {
                known.clone_from(voters);
            }
        }
    }

    /// Notes that a node leads in a term, with this lease.
    pub fn on_lead(&mut self, world: &World, term: Term, lease: Duration) {
        let node = &world.nodes[term.node];
        let mut participant = self.participants.remove(&term.node).unwrap_or_default();
        let former = &participant.voters;
        if !self.lineage.contains(term) {
            let wins = node.metric("terms_bootstrapped");
            let is_exception = wins > participant.wins_without_majority
                && !self.can_know_of_other_side(world, node)
                && self.misses_a_participant(world, node, former, lease)
                && self.has_remaining_voters(world, node, former);
            let issuer = world.oracle.node(former.version.leader);
            let parent = issuer.map(|node| Term { number: former.version.term, node });
            self.lineage.begin(term, parent, is_exception);
            participant.wins_without_majority = wins;
            participant.term = term.number;
            participant.lease = lease;
        }
        // A leader can drop a banned voter within one step, so the former configuration counts too.
        if voters(node).into_iter().chain([former]).any(|v| self.needs_deposed_voter(world, v)) {
            self.lineage.note_dropped_voter(term);
        }
        self.participants.insert(term.node, participant);
    }

    /// Whether a node's registry or seeds show that it may be cut off, so that it must not start an
    /// election: it reaches a minority of its seed hosts, and a member has long run on another one.
    fn can_know_of_other_side(&self, world: &World, node: &SimNode) -> bool {
        // A name may resolve to other hosts than when the node last looked it up.
        let seeds =
            node.settings.seeds.iter().map(|seed| seed.parse().map(|at: SocketAddr| at.ip()));
        let hosts: BTreeSet<IpAddr> = seeds.collect::<Result<_, _>>().unwrap_or_default();
        let listed = node.store.members.list(false).into_iter().map(|member| member.address.ip());
        let reached: BTreeSet<IpAddr> = listed.filter(|ip| hosts.contains(ip)).collect();
        let is_hidden = |other: &SimNode| {
            hosts.contains(&other.address.ip())
                && !reached.contains(&other.address.ip())
                && other.takes_part()
                && !other.has_moved
                && !self.deposed.contains(&other.nonce)
                && other.started + REFUSAL_TTL < world.now
        };
        node.settings.has_registry()
            || 2 * reached.len() < hosts.len() && world.nodes.iter().any(is_hidden)
    }

    /// Whether a node cannot see a process that has a configuration, or whose lease may still run.
    /// If it sees them all, their grants or its wait for their leases rule out a second leader.
    fn misses_a_participant(
        &self,
        world: &World,
        node: &SimNode,
        former: &Voters,
        lease: Duration,
    ) -> bool {
        let matters = |at: usize, other: &SimNode| {
            let Some(ended) = other.ended else {
                return voters(other).is_some_and(|its| !needs_grant_of(node, other, its, former));
            };
            // The wait before a bootstrap covers only a lease that is older, and no longer.
            let missed = self.participants.get(&at).filter(|its| its.term > former.version.term);
            missed.is_some_and(|its| {
                let was_hidden =
                    node.started < ended && node.disturbed.max(other.disturbed) > node.started;
                // A node that has met the process waits for one lease from when it lost contact.
                let listed = node.store.members.get(other.nonce);
                let was_dead =
                    listed.is_some_and(|it| it.status == MemberStatus::Dead && it.since < ended);
                world.now < ended + LEASE_MAX
                    && (was_dead && former.is_empty() || !has_met_participant(node, other))
                    && (was_hidden || its.lease > lease)
            })
        };
        let mut others = world.nodes.iter().enumerate();
        others.any(|(at, other)| matters(at, other) && !sees_participant(node, other))
    }

    /// Whether a node reaches all voters that are running and not deposed, in each set of which it
    /// reaches no majority. No exception lets it ignore a voter that is merely unreachable.
    fn has_remaining_voters(&self, world: &World, node: &SimNode, voters: &Voters) -> bool {
        let is_reached = |life| node.store.members.status(life).is_present();
        let is_accounted_for = |life: &LifeId| {
            let is_staying = world.oracle.node(*life).is_some_and(|n| world.nodes[n].takes_part());
            is_reached(*life) || !is_staying || self.deposed.contains(life)
        };
        voters.sets().all(|set| is_majority(set, is_reached) || set.iter().all(is_accounted_for))
    }

    /// Whether a set has a deposed voter that still runs, and no majority without such voters.
    fn needs_deposed_voter(&self, world: &World, voters: &Voters) -> bool {
        voters.sets().any(|set| {
            set.iter().any(|life| self.deposed.contains(life) && is_running(world, *life))
                && !is_majority(set, |life| {
                    is_running(world, life) && !self.deposed.contains(&life)
                })
        })
    }
}

/// Whether a node may be unable to lead, because half of one of its voter sets has stopped.
pub fn has_lost_majority(world: &World, node: &SimNode) -> bool {
    let runs = |life| world.nodes.iter().any(|other| other.nonce == life && other.takes_part());
    let sets = voters(node).into_iter().flat_map(Voters::sets);
    sets.into_iter().any(|set| 2 * set.iter().filter(|life| runs(**life)).count() <= set.len())
        && node.engine.explain_candidacy(AUTO).contains("cannot be reached")
}

/// Whether a node waits for silent hosts, and all of these really have no member.
pub fn waits_for_lost_hosts(world: &World, node: &SimNode, election: &str) -> bool {
    let why = node.engine.explain_candidacy(election);
    let named: Vec<IpAddr> = why.split([' ', ',']).filter_map(|word| word.parse().ok()).collect();
    let is_silent = |ip: &IpAddr| {
        let last = world.nodes.iter().rfind(|other| other.address.ip() == *ip);
        last.is_none_or(|last| {
            let hides_refusal = node.proxy.is_some() || !node.settings.tcp_probes;
            !last.takes_part() && (last.host_lost || last.port_taken || hides_refusal)
        })
    };
    why.contains("cannot reach a majority") && !named.is_empty() && named.iter().all(is_silent)
}
