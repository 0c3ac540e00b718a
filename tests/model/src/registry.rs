//! What a registry adds to the model: a running node can be dropped from it, and listed again.
//!
//! These rules restate those of the engine, which depend on DNS answers and the member table. The
//! model assumes that a node notices when it is dropped.

use std::time::Duration;

use crate::machine::Machine;
use crate::model::Voters;
use crate::time::Time;

/// A node's standing in the registry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Listing {
    Listed,
    /// The others count it as terminated from `terminated_at`.
    Dropped {
        terminated_at: Time,
    },
    /// The others see it again, but a lease that was won without it can last until `fenced_until`.
    Relisted {
        fenced_until: Time,
    },
}

impl Listing {
    pub fn dropped(now: Time, lease: Duration) -> Listing {
        Listing::Dropped { terminated_at: now + lease }
    }

    /// `configurations` are those of the nodes that it reaches.
    pub fn relisted(
        now: Time,
        lease: Duration,
        machine: &mut Machine,
        configurations: &[Voters],
    ) -> Listing {
        for voters in configurations {
            machine.adopt(voters);
        }
        Listing::Relisted { fenced_until: now + lease }
    }

    /// Whether the node neither requests nor grants.
    pub fn is_fenced(self, now: Time) -> bool {
        match self {
            Listing::Listed => false,
            Listing::Dropped { .. } => true,
            Listing::Relisted { fenced_until } => now < fenced_until,
        }
    }

    /// Whether the node's reply lets a node that was dropped resume.
    pub fn is_sponsor(self, now: Time, machine: &Machine) -> bool {
        machine.is_serving() && !self.is_fenced(now)
    }

    pub fn is_terminated(self, now: Time) -> bool {
        matches!(self, Listing::Dropped { terminated_at } if terminated_at <= now)
    }
}
