//! What a member publishes about the roster, and its form in an entry.

use prost::Message;

use crate::model::LifeId;
use crate::wire::proto::cluster_gossip as proto;

pub(super) const TYPE_URL: &str = "type.googleapis.com/cluster_gossip.RosterVote";

/// Generation and life of the member that has founded a roster. The lowest one absorbs the others.
pub(super) type Origin = (u64, LifeId);

/// Names one roll.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Version {
    pub origin: Origin,
    /// Number of decisions since the founding.
    pub epoch: u64,
}

/// The voters of a roster after one decision.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Roll {
    pub version: Version,
    /// In the order of their admission. The first one decides a tie.
    pub lives: Vec<LifeId>,
}

impl Roll {
    pub(super) fn has(&self, life: LifeId) -> bool {
        self.lives.contains(&life)
    }
}

/// One attempt to decide the next roll. A higher one outbids a lower one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Ballot {
    pub round: u64,
    pub by: LifeId,
}

/// All that one member states.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Vote {
    /// The latest roll that the member knows. It has the member.
    pub roll: Option<Roll>,
    /// The roll whose successor the member wants to be in.
    pub applies: Option<Version>,
    /// The member accepts no lower ballot for the successor of `roll`.
    pub promised: Option<Ballot>,
    /// The last successor that the member has accepted.
    pub accepted: Option<(Ballot, Vec<LifeId>)>,
    /// The member takes no part any more.
    pub is_excluded: bool,
}

impl Vote {
    /// The promised ballot and the accepted one.
    pub(super) fn ballots(&self) -> (Option<Ballot>, Option<Ballot>) {
        (self.promised, self.accepted.as_ref().map(|(ballot, _)| *ballot))
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        let numbers = |lives: &[LifeId]| lives.iter().map(|life| life.0).collect();
        let roll = |Version { origin, epoch }, lives: &[LifeId]| proto::Roll {
            generation: origin.0,
            founder: origin.1.0,
            epoch,
            lives: numbers(lives),
        };
        let ballot = |Ballot { round, by }, lives: &[LifeId]| proto::Ballot {
            round,
            by: by.0,
            lives: numbers(lives),
        };
        proto::RosterVote {
            roll: self.roll.as_ref().map(|own| roll(own.version, &own.lives)),
            applies: self.applies.map(|version| roll(version, &[])),
            promised: self.promised.map(|promised| ballot(promised, &[])),
            accepted: self.accepted.as_ref().map(|(accepted, lives)| ballot(*accepted, lives)),
            excluded: self.is_excluded,
        }
        .encode_to_vec()
    }

    /// Reads the vote of `owner`. `None` if it is malformed.
    pub(super) fn decode(owner: LifeId, bytes: &[u8]) -> Option<Vote> {
        let read = proto::RosterVote::decode(bytes).ok()?;
        let lives = |numbers: Vec<u64>| numbers.into_iter().map(LifeId).collect();
        let roll = |roll: proto::Roll| Roll {
            version: Version { origin: (roll.generation, LifeId(roll.founder)), epoch: roll.epoch },
            lives: lives(roll.lives),
        };
        let ballot = |ballot: proto::Ballot| {
            (Ballot { round: ballot.round, by: LifeId(ballot.by) }, lives(ballot.lives))
        };
        let vote = Vote {
            roll: read.roll.map(roll),
            applies: read.applies.map(|applies| roll(applies).version),
            promised: read.promised.map(|promised| ballot(promised).0),
            accepted: read.accepted.map(ballot),
            is_excluded: read.excluded,
        };
        let has_owner = vote.roll.as_ref().is_none_or(|roll| roll.has(owner));
        let has_voters = vote.accepted.as_ref().is_none_or(|(_, lives)| !lives.is_empty());
        (has_owner && has_voters).then_some(vote)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn vote_is_read_as_written_and_only_of_its_owner() {
        let version = Version { origin: (7, LifeId(u64::MAX)), epoch: 3 };
        let ballot = Ballot { round: 2, by: LifeId(5) };
        let vote = Vote {
            roll: Some(Roll { version, lives: vec![LifeId(5), LifeId(1)] }),
            applies: Some(Version { epoch: 0, ..version }),
            promised: Some(Ballot { round: 4, ..ballot }),
            accepted: Some((ballot, vec![LifeId(5)])),
            is_excluded: true,
        };
        assert_eq!(Vote::decode(LifeId(1), &vote.encode()), Some(vote.clone()));
        assert_eq!(Vote::decode(LifeId(2), &vote.encode()), None);
        assert_eq!(Vote::decode(LifeId(1), b"\xff"), None);
    }
}
