//! What elections need to know of the registry. Only `coordination/registry` writes it.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use crate::model::LifeId;
use crate::time::Time;
use crate::wire::frame::{RegistryReport, VoterIdentity};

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
    /// For how long no listed member can have been hidden from this node. `None` if one may be
    /// hidden now, or if the last lookup proves nothing.
    pub all_reached_for: Option<Duration>,
    /// Until when a member that this node could not reach may consider itself listed. `NEVER` while
    /// it is listed, and until the first answer.
    pub incomplete_until: Option<Time>,
    /// The registry has listed this node, and no longer does.
    pub is_dropped: bool,
    /// It has listed this node for so long since the last drop that no cache still omits it.
    pub is_listed_everywhere: bool,
    /// How often the registry has dropped this node, or may have done so during a pause.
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
        self.drops - u64::from(self.is_dropped)
    }

    /// Whether a dead voter with this lease counts as terminated.
    pub(crate) fn has_ended(&self, life: LifeId, lease: Duration) -> bool {
        self.unlisted.get(&life).is_some_and(|time| *time >= lease) && self.has_reached_all(lease)
    }

    /// Whether this node has been in touch with everything that is listed for a lease.
    pub(crate) fn has_reached_all(&self, lease: Duration) -> bool {
        self.all_reached_for.is_some_and(|time| time >= lease)
    }

    /// Whether this node may start an election of which it knows no voters. A pod that starts
    /// behind a partition knows none either, but it sees that a listed member is out of reach.
    /// A majority is not enough: the single hidden member may be the only voter, and lead.
    pub(crate) fn may_bootstrap(&self, now: Time, lease: Duration) -> bool {
        self.incomplete_until.is_none_or(|until| until + lease <= now)
    }

    /// Whether this node was paused for so long that the others may count it as terminated.
    pub(crate) fn is_outdated(&self, now: Time, lease: Duration) -> bool {
        self.review_by.is_some_and(|deadline| deadline + lease < now)
    }
}
