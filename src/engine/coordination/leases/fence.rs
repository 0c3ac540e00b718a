//! Keeps a node out of an election while the others may count it as terminated, because the
//! registry has dropped it.
//!
//! Being listed again is not enough. Suppose that the voters are A and B, and that A breaks ties. A
//! is partitioned and dropped, and B becomes the only voter. With its old configuration, A would
//! still be a majority. So A must first ask for the configurations of all listed members, or of a
//! *sponsor*: a voter that stayed in the election, and without which nobody could replace A.

use std::collections::BTreeSet;
use std::time::Duration;

use super::field::LEASES;
use super::granter::round_time;
use super::peers::Peers;
use super::quorum::is_sponsored;
use crate::engine::context::Context;
use crate::engine::members::registry::rules::Role;
use crate::model::{LifeId, Voters};
use crate::time::Time;

/// How far a node that is listed again has come. All times are those of the steady clock.
#[derive(Debug)]
enum Recovery {
    NotStarted,
    Asking {
        /// The members that have replied while this node reached all listed members.
        replied: BTreeSet<LifeId>,
        sponsors: BTreeSet<LifeId>,
        ask_at: Time,
    },
    /// A lease that was won without this node may last until then.
    Waiting {
        until: Time,
    },
}

#[derive(Debug)]
pub(super) struct Fence {
    /// The number of drops that this node has recovered from.
    recovered: u64,
    /// The number of drops that `recovery` covers.
    recovering: u64,
    recovery: Recovery,
}

/// An election that this node has not entered yet knows no lease.
fn lease(peers: &Peers) -> Duration {
    peers.lease_max().max(*LEASES.start())
}

impl Fence {
    pub(super) fn new(cx: &Context) -> Fence {
        let recovered = cx.members.registry.returns();
        Fence { recovered, recovering: recovered, recovery: Recovery::NotStarted }
    }

    /// Why this node must neither lead nor grant, if it must not.
    pub(super) fn reason(&self, cx: &Context, peers: &Peers) -> Option<&'static str> {
        let registry = &cx.members.registry;
        if let Role::Fenced(why) = registry.permit.role {
            Some(why)
        } else if self.recovered < registry.drops {
            Some("it was paused or unlisted, and must reach an active voter or all listed members")
        } else if registry.is_outdated(cx.now, peers.lease_max()) {
            Some("it was paused, and must check that the registry still lists it")
        } else {
            None
        }
    }

    pub(super) fn on_reply(&mut self, cx: &Context, peers: &Peers, from: LifeId, is_sponsor: bool) {
        let registry = &cx.members.registry;
        if let Recovery::Asking { replied, sponsors, .. } = &mut self.recovery {
            replied.extend(registry.permit.has_reached_all(lease(peers)).then_some(from));
            sponsors.extend((is_sponsor && registry.is_listed_everywhere).then_some(from));
        }
    }

    /// Advances the recovery. Returns the members to ask for their configuration.
    pub(super) fn step(&mut self, cx: &Context, peers: &Peers, voters: &Voters) -> Vec<LifeId> {
        let registry = &cx.members.registry;
        let now = cx.clocks.steady;
        let lease = lease(peers);
        if std::mem::replace(&mut self.recovering, registry.drops) != registry.drops {
            self.recovery = Recovery::NotStarted;
        }
        let has_reached_all = registry.permit.has_reached_all(lease);
        match &mut self.recovery {
            _ if registry.permit.is_fenced() || self.recovered == registry.drops => {}
            Recovery::NotStarted if has_reached_all || registry.is_listed_everywhere => {
                let none = BTreeSet::new;
                self.recovery = Recovery::Asking { replied: none(), sponsors: none(), ask_at: now };
            }
            Recovery::Asking { replied, sponsors, ask_at } if *ask_at <= now => {
                *ask_at = now + round_time(lease);
                let holders = peers.iter().filter(|(_, peer)| peer.is_present() && peer.has_voters);
                let holders: Vec<LifeId> = holders.map(|(life, _)| life).collect();
                let knows_all = has_reached_all && holders.iter().all(|of| replied.contains(of));
                if !knows_all && !is_sponsored(voters, sponsors) {
                    let is_needed = |of: &LifeId| voters.contains(*of) || !replied.contains(of);
                    return holders.into_iter().filter(is_needed).collect();
                }
                self.recovery = Recovery::Waiting { until: now + lease };
            }
            Recovery::Waiting { until } if *until <= now => *self = Fence::new(cx),
            _ => {}
        }
        Vec::new()
    }

    /// When [`Fence::step`] is due.
    pub(super) fn next_timeout(&self) -> Time {
        match self.recovery {
            Recovery::NotStarted => Time::NEVER,
            Recovery::Asking { ask_at, .. } => ask_at,
            Recovery::Waiting { until } => until,
        }
    }
}
