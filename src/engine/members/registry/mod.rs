//! What elections need to know of the registry. Only `coordination/registry` writes it.

pub(in crate::engine) mod rules;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use crate::model::LifeId;
use crate::time::Time;
use crate::wire::frame::{RegistryReport, VoterIdentity};
use rules::{Permit, Role};

/// Another member that obeys this node's registry.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Registration {
    pub address: SocketAddr,
    pub was_listed: bool,
}

/// The conclusions from the registry's answers. The default applies without a registry.
#[derive(Debug, Default)]
pub(crate) struct Findings {
    /// The hash of the registry's name.
    pub name_hash: Option<u64>,
    pub registrations: BTreeMap<LifeId, Registration>,
    /// The voters that the registry has dropped, and for how long each must have known that.
    pub unlisted: BTreeMap<LifeId, Duration>,
    /// What the answers allow this node to do.
    pub permit: Permit,
    /// It has listed this node for so long since the last drop that no cache still omits it.
    pub is_listed_everywhere: bool,
    /// How often the registry has fenced this node, or may have dropped it during a pause.
    pub drops: u64,
    /// When the others would expect this node to know of a drop. It passes only in a process pause.
    pub review_by: Option<Time>,
    /// Why the registry cannot release a lost voter now, for the `no_leader` warning.
    pub obstacle: Option<String>,
}

impl Findings {
    /// Whether this node has a registry, and does not know that a member obeys it.
    pub(crate) fn lacks(&self, life: LifeId) -> bool {
        self.name_hash.is_some() && !self.registrations.contains_key(&life)
    }

    /// What this node tells another participant about these voters. `None` without a registry.
    pub(crate) fn report(
        &self,
        voters: &[VoterIdentity],
        is_sponsor: bool,
    ) -> Option<RegistryReport> {
        let name_hash = self.name_hash?;
        let mut report = RegistryReport { name_hash, is_sponsor, obeying: 0, listed: 0 };
        for (index, voter) in voters.iter().enumerate() {
            let known = self.registrations.get(&voter.life);
            if let Some(known) = known.filter(|known| known.address == voter.address) {
                report.obeying |= 1 << index;
                report.listed |= u64::from(known.was_listed) << index;
            }
        }
        Some(report)
    }

    /// How often the registry has listed this node again after a drop.
    pub(crate) fn returns(&self) -> u64 {
        self.drops - u64::from(self.permit.is_fenced())
    }

    /// Whether a dead voter with this lease counts as terminated.
    pub(crate) fn has_ended(&self, life: LifeId, lease: Duration) -> bool {
        self.unlisted.get(&life).is_some_and(|time| *time >= lease)
            && self.permit.has_reached_all(lease)
    }

    /// Whether this node's rounds need the grants of all participants.
    pub(crate) fn needs_all(&self) -> bool {
        self.permit.role == Role::Unanimous
    }

    /// Whether this node was paused for so long that the others may count it as terminated.
    pub(crate) fn is_outdated(&self, now: Time, lease: Duration) -> bool {
        self.review_by.is_some_and(|deadline| deadline + lease < now)
    }
}
