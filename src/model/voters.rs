//! The voter configuration of an election with an automatic quorum.

use std::time::Duration;

use crate::model::LifeId;

/// Maximum size of a voter set. It bounds renewal traffic, and lets two sets fit one datagram.
pub const VOTERS_MAX: usize = 32;

/// Orders the configurations of an election. The default precedes all others.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct VotersVersion {
    /// The term of the leader that issued the configuration.
    pub term: u64,
    /// That leader. Two sides that bootstrap during a partition can choose the same term.
    pub leader: LifeId,
    /// Number of changes within the term.
    pub changes: u64,
}

/// The members whose grants elect a leader. The first voter of a set breaks ties.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Voters {
    /// A node keeps only the configuration with the highest version.
    pub version: VotersVersion,
    /// The voter set. Empty until the election is bootstrapped.
    pub current: Vec<LifeId>,
    /// The set that replaces it. Empty except in a joint configuration.
    pub next: Vec<LifeId>,
}

impl Voters {
    /// Whether no leader has issued a configuration yet.
    pub fn is_empty(&self) -> bool {
        self.current.is_empty()
    }

    /// The sets that must each provide a quorum.
    pub fn sets(&self) -> impl Iterator<Item = &[LifeId]> {
        [&self.current[..], &self.next[..]].into_iter().filter(|set| !set.is_empty())
    }

    /// The voters of both sets, each once.
    pub fn iter(&self) -> impl Iterator<Item = LifeId> + '_ {
        let added = self.next.iter().filter(|life| !self.current.contains(life));
        self.current.iter().chain(added).copied()
    }

    /// Whether a member is in either set.
    pub fn contains(&self, life: LifeId) -> bool {
        self.current.contains(&life) || self.next.contains(&life)
    }
}

/// A leaving voter's irrevocable statement that it grants whatever another voter grants.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Delegation {
    /// The voter that leaves.
    pub voter: LifeId,
    /// In each voter set, the first of these members that the set contains casts the vote.
    pub delegates: Vec<LifeId>,
    /// The highest term that the voter knew.
    pub highest_term: u64,
    /// The member that got the voter's last grant, or the voter itself if none did.
    pub grantee: LifeId,
    /// The time that is left of that grant. Until it ends, only the grantee can count the vote.
    pub grant_left: Duration,
}

impl Delegation {
    /// A joint configuration can need one delegate for each of its sets.
    pub const DELEGATES_MAX: usize = 2;
}
