//! What a registry adds to the model: a running node can be dropped from it, and listed again.
//!
//! The engine's own rules say what a node may do. The model supplies their facts, and assumes that
//! an omitted node notices a partition within a lease after the others count it as terminated.

use std::time::Duration;

use crate::machine::Machine;
use crate::model::Voters;
use crate::rules::{Permit, Situation, Standing, permit};
use crate::time::Time;

/// A node's standing in the registry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Listing {
    Listed,
    /// Its answers omit it, but its failure detector suspects nobody until `notices_at`.
    Omitted {
        terminated_at: Time,
        notices_at: Time,
    },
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

    pub fn omitted(now: Time, lease: Duration) -> Listing {
        Listing::Omitted { terminated_at: now + lease, notices_at: now + 2 * lease }
    }

    /// What the engine allows the node. A current answer allows the most.
    pub fn permit(self, now: Time) -> Permit {
        let (standing, has_silence) = match self {
            Listing::Listed | Listing::Relisted { .. } => (Standing::Listed, true),
            Listing::Omitted { notices_at, .. } => (Standing::Omitted, notices_at <= now),
            Listing::Dropped { .. } => (Standing::Omitted, true),
        };
        permit(Situation {
            standing,
            is_current: true,
            is_polling: true,
            has_silence,
            accounted_for: Some(Duration::MAX),
        })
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
        self.permit(now).is_fenced()
            || matches!(self, Listing::Relisted { fenced_until } if now < fenced_until)
    }

    /// Whether the node's reply lets a node that was dropped resume.
    pub fn is_sponsor(self, now: Time, machine: &Machine) -> bool {
        machine.is_serving() && !self.is_fenced(now)
    }

    pub fn is_terminated(self, now: Time) -> bool {
        matches!(self, Listing::Omitted { terminated_at, .. } | Listing::Dropped { terminated_at } if terminated_at <= now)
    }
}
