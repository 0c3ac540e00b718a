//! Keeps a node out of an election while the others may count it as terminated, because the
//! registry has dropped it.
//!
//! Being listed again is not enough. Suppose that the voters are A and B, and that A breaks ties. A
//! is partitioned and dropped, and B becomes the only voter. With its old configuration, A would
//! still be a majority. So A must first reach all listed members, and ask for their configurations.

use std::collections::BTreeSet;

use super::field::LEASES;
use super::granter::round_time;
use super::peers::Peers;
use crate::engine::context::Context;
use crate::model::LifeId;
use crate::time::Time;

/// How far a node that is listed again has come. All times are those of the steady clock.
#[derive(Debug)]
enum Recovery {
    NotStarted,
    Asking {
        replied: BTreeSet<LifeId>,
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
    recovery: Recovery,
}

impl Fence {
    pub(super) fn new(cx: &Context) -> Fence {
        Fence { recovered: cx.members.registry.returns(), recovery: Recovery::NotStarted }
    }

    /// Why this node must neither lead nor grant, if it must not.
    pub(super) fn reason(&self, cx: &Context, peers: &Peers) -> Option<&'static str> {
        let registry = &cx.members.registry;
        if registry.is_dropped {
            Some("the registry no longer lists it")
        } else if self.recovered < registry.drops {
            Some("it was paused or unlisted, and has not reached all listed members since")
        } else if registry.is_outdated(cx.now, peers.lease_max()) {
            Some("it was paused, and must check that the registry still lists it")
        } else {
            None
        }
    }

    pub(super) fn on_reply(&mut self, from: LifeId) {
        if let Recovery::Asking { replied, .. } = &mut self.recovery {
            replied.insert(from);
        }
    }

    /// Advances the recovery. Returns the members to ask for their configuration.
    pub(super) fn step(&mut self, cx: &Context, peers: &Peers) -> Vec<LifeId> {
        let registry = &cx.members.registry;
        let now = cx.clocks.steady;
        // An election that this node has not entered yet knows no lease.
        let lease = peers.lease_max().max(*LEASES.start());
        match &mut self.recovery {
            _ if registry.is_dropped || self.recovered == registry.drops => {
                self.recovery = Recovery::NotStarted;
            }
            Recovery::NotStarted if registry.has_reached_all(lease) => {
                self.recovery = Recovery::Asking { replied: BTreeSet::new(), ask_at: now };
            }
            Recovery::Asking { replied, ask_at } if *ask_at <= now => {
                *ask_at = now + round_time(lease);
                let holders = peers.iter().filter(|(_, peer)| peer.is_present() && peer.has_voters);
                let missing: Vec<LifeId> =
                    holders.map(|(life, _)| life).filter(|life| !replied.contains(life)).collect();
                if missing.is_empty() && registry.has_reached_all(lease) {
                    self.recovery = Recovery::Waiting { until: now + lease };
                }
                return missing;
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
