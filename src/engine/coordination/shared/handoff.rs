//! The handoff rule for one shared key, as pure functions: [`classify`] names the key's state on
//! this node, and [`decide`] returns what to do in that state.
//!
//! For example, A writes a value and crashes. The key is `Orphaned` on B and C until B's turn comes
//! and B republishes it; then it is `Settled` on both. If C has republished it too, the key is
//! `Redundant` on one of them, which releases its copy.

use std::time::Duration;

use crate::engine::coordination::succession::TURN;
use crate::store::shared::index::Rank;
use crate::time::Time;

/// Time for which a copy stays after its write, even if it is outdated. The application has that
/// long to begin its wait for an acknowledgement, which the deletion of the copy would satisfy too.
const LINGER: Duration = Duration::from_secs(5);

/// Everything that the state of a key depends on.
#[derive(Clone, Copy, Debug)]
pub(super) struct Facts {
    pub now: Time,
    /// The state in which the key has been waiting.
    pub previous: State,
    pub winner: Option<Winner>,
    /// The rank of the best copy that a present member carries.
    pub carried: Option<Rank>,
    pub own: Option<OwnCopy>,
    /// This node is a synced member that may publish.
    pub can_write: bool,
    /// A carrier has come or gone, or this node has just become able to publish.
    pub is_reviewing: bool,
    /// This node has loaded versions from its file.
    pub has_restored: bool,
}

/// The highest version that this node knows.
#[derive(Clone, Copy, Debug)]
pub(super) struct Winner {
    pub rank: Rank,
    pub expires: Time,
    /// Some member, present or departed, has a copy of it.
    pub is_published: bool,
}

/// The copy that this node publishes.
#[derive(Clone, Copy, Debug)]
pub(super) struct OwnCopy {
    pub written: Time,
    pub is_tombstone: bool,
    /// No other present member's copy can replace it.
    pub is_best: bool,
    /// The application is waiting for its acknowledgement.
    pub is_awaited: bool,
}

/// The state of a key on this node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum State {
    /// There is nothing that this node could publish or delete.
    Settled,
    /// This node's copy is not needed after `from`.
    Redundant { from: Time },
    /// Only this node's file has the winner, and the members serve outdated state meanwhile.
    Restored,
    /// No present member carries the winner. Joining nodes wait for it.
    Orphaned { since: Time },
    /// The value has expired, and nobody carries its tombstone. Joining nodes read the same
    /// without it, so they do not wait.
    Expired { since: Time },
}

/// This node's place among the successors of a key.
#[derive(Clone, Copy, Debug)]
pub(super) struct Place {
    /// Time that it leaves to the successors before it.
    pub delay: Duration,
    pub was_carrier: bool,
    /// It is leaving, and may be the last member that has the winner.
    pub is_leaving: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Keep,
    Wait { until: Time },
    Republish,
    Release,
}

pub(super) fn classify(facts: &Facts) -> State {
    match (facts.winner, facts.own) {
        // A tombstone that the index had no room for must spread first, or others keep the value.
        (None, Some(own)) if own.is_tombstone => State::Redundant { from: own.written + LINGER },
        (None, Some(_)) => State::Redundant { from: facts.now },
        _ if !facts.can_write => State::Settled,
        (Some(winner), _) if facts.carried < Some(winner.rank) => classify_uncarried(facts, winner),
        (_, None | Some(OwnCopy { is_best: true, .. })) => State::Settled,
        (_, Some(own)) if own.is_awaited => State::Redundant { from: facts.now + LINGER },
        (_, Some(own)) => State::Redundant { from: own.written + LINGER },
    }
}

fn classify_uncarried(facts: &Facts, winner: Winner) -> State {
    let (stamp, writer, is_deleted) = winner.rank;
    let are_members_outdated = match facts.carried {
        Some((carried_stamp, ..)) => carried_stamp < stamp,
        None => facts.is_reviewing && !is_deleted,
    };
    if are_members_outdated && facts.has_restored && !winner.is_published {
        return State::Restored;
    }
    // The carrier deletes its copy when the value expires there, which may be a little earlier.
    let is_expiry = (is_deleted || winner.expires <= facts.now + TURN)
        && facts.carried.is_none_or(|carried| carried == (stamp, writer, false))
        && !winner.is_published;
    let (since, is_orphaned) = match facts.previous {
        State::Orphaned { since } => (since, true),
        State::Expired { since } => (since, !is_expiry),
        // A review finds the versions whose carrier has departed.
        _ => (facts.now, facts.is_reviewing || !is_expiry),
    };
    match (is_orphaned, is_deleted) {
        (true, _) => State::Orphaned { since },
        (false, true) => State::Expired { since },
        // The key is classified again when the value expires here too.
        (false, false) => State::Settled,
    }
}

/// `place` is a function, because it ranks all members, and few states need it.
pub(super) fn decide(now: Time, state: State, place: impl FnOnce() -> Place) -> Step {
    let at = |until: Time, step: Step| if now < until { Step::Wait { until } } else { step };
    match state {
        State::Settled => Step::Keep,
        State::Redundant { from } => at(from, Step::Release),
        // No other successor has the version, so there is no turn to wait for.
        State::Restored => Step::Republish,
        State::Orphaned { since } => match place() {
            Place { is_leaving: true, .. } => Step::Republish,
            Place { delay, .. } => at(since + delay, Step::Republish),
        },
        // The carrier goes first. Otherwise one member's expiring values would keep all members
        // writing, and no joining node would ever match a peer.
        State::Expired { since } => match place() {
            Place { is_leaving: true, .. } | Place { was_carrier: true, .. } => Step::Republish,
            Place { delay, .. } => at(since + TURN + delay, Step::Republish),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::State::{Expired, Orphaned, Redundant, Restored, Settled};
    use super::*;
    use crate::model::LifeId;

    const fn second(seconds: u64) -> Time {
        Time::from_micros(seconds * 1_000_000)
    }

    const NOW: Time = second(10);
    const EARLIER: Time = second(9);
    const OLDER: Option<Rank> = Some((6, LifeId(1), false));
    const VALUE: Winner =
        Winner { rank: (7, LifeId(1), false), expires: Time::NEVER, is_published: true };
    const COPY: OwnCopy =
        OwnCopy { written: EARLIER, is_tombstone: false, is_best: false, is_awaited: false };
    const CARRIED: Facts = Facts {
        now: NOW,
        previous: Settled,
        winner: Some(VALUE),
        carried: Some(VALUE.rank),
        own: None,
        can_write: true,
        is_reviewing: false,
        has_restored: false,
    };

    #[test]
    fn states_of_an_own_copy() {
        for (winner, own, expected) in [
            (Some(VALUE), OwnCopy { is_best: true, ..COPY }, Settled),
            (Some(VALUE), COPY, Redundant { from: EARLIER + LINGER }),
            (Some(VALUE), OwnCopy { is_awaited: true, ..COPY }, Redundant { from: NOW + LINGER }),
            (None, COPY, Redundant { from: NOW }),
            (None, OwnCopy { is_tombstone: true, ..COPY }, Redundant { from: EARLIER + LINGER }),
        ] {
            let facts = Facts { winner, own: Some(own), ..CARRIED };
            assert_eq!(classify(&facts), expected, "{facts:?}");
        }
    }

    #[test]
    fn states_of_a_winner() {
        let unpublished = Winner { is_published: false, ..VALUE };
        let tombstone = Winner { rank: (7, LifeId(1), true), ..unpublished };
        let lost = Facts { carried: None, ..CARRIED };
        let loaded = Facts { winner: Some(unpublished), has_restored: true, ..lost };
        let expired = Facts { winner: Some(tombstone), ..CARRIED };
        let old_orphan = Orphaned { since: EARLIER };
        let old_expiry = Expired { since: EARLIER };
        for (facts, expected) in [
            (Facts { previous: old_orphan, ..CARRIED }, Settled),
            (lost, Orphaned { since: NOW }),
            (Facts { can_write: false, ..lost }, Settled),
            (Facts { previous: old_orphan, ..lost }, old_orphan),
            (
                Facts { winner: Some(Winner { expires: NOW + TURN, ..unpublished }), ..lost },
                Settled,
            ),
            (Facts { is_reviewing: true, ..loaded }, Restored),
            (Facts { carried: OLDER, ..loaded }, Restored),
            (Facts { carried: OLDER, has_restored: true, ..lost }, Orphaned { since: NOW }),
            (expired, Expired { since: NOW }),
            (Facts { is_reviewing: true, ..expired }, Orphaned { since: NOW }),
            (Facts { is_reviewing: true, previous: old_expiry, ..expired }, old_expiry),
            (Facts { carried: OLDER, previous: old_expiry, ..expired }, old_orphan),
            (Facts { previous: old_orphan, ..expired }, old_orphan),
        ] {
            assert_eq!(classify(&facts), expected, "{facts:?}");
        }
    }

    #[test]
    fn steps() {
        let next = Place { delay: TURN, was_carrier: false, is_leaving: false };
        for (state, place, expected) in [
            (Settled, next, Step::Keep),
            (Redundant { from: second(11) }, next, Step::Wait { until: second(11) }),
            (Redundant { from: NOW }, next, Step::Release),
            (Restored, next, Step::Republish),
            (Orphaned { since: NOW }, next, Step::Wait { until: second(11) }),
            (Orphaned { since: EARLIER }, next, Step::Republish),
            (Orphaned { since: NOW }, Place { is_leaving: true, ..next }, Step::Republish),
            (Expired { since: NOW }, next, Step::Wait { until: second(12) }),
            (Expired { since: NOW }, Place { was_carrier: true, ..next }, Step::Republish),
            (Expired { since: NOW }, Place { is_leaving: true, ..next }, Step::Republish),
        ] {
            assert_eq!(decide(NOW, state, || place), expected, "{state:?}, {place:?}");
        }
    }
}
