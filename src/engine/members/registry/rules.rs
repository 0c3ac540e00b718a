//! What the registry's answers allow, as a pure function. The model checker compiles this file too.
//!
//! The registry exists to explain silence. While every voter answers and every listed address is
//! accounted for, a stale, partial or missing answer therefore stops no leader.

use std::time::Duration;

/// What the latest answers say about this node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) enum Standing {
    /// No answer has listed it, so no member will count it as terminated.
    #[default]
    NeverListed,
    Listed,
    /// The last answer omits it, which a stale name server does too.
    Omitted,
    /// All answers for a TTL have omitted it.
    Unlisted,
    /// The last answer shows only some of the members.
    Unknown,
}

/// Everything that the rules depend on.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Situation {
    pub standing: Standing,
    /// The last answer is younger than the TTL plus one lookup interval.
    pub is_current: bool,
    /// The node has campaigned for that long, so only failed lookups can outdate its answer.
    pub is_polling: bool,
    /// A voter or a listed address does not respond.
    pub has_silence: bool,
    /// For how long no member can have been hidden at a listed address. `None` if one may be now.
    pub accounted_for: Option<Duration>,
}

/// How a node may take part in elections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Normal,
    /// The others may count it as terminated once they lose contact, so it needs all their grants.
    /// Suppose that A breaks the tie of A and B, and is dropped. Its own vote is a majority, and
    /// its failure detector may notice a partition only after B has replaced it.
    Unanimous,
    /// It neither leads nor votes, for this reason.
    Fenced(&'static str),
}

/// What a node may do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Permit {
    pub role: Role,
    reached_for: Option<Duration>,
}

/// The rules for seeds, which apply without a registry.
impl Default for Permit {
    fn default() -> Permit {
        Permit { role: Role::Normal, reached_for: Some(Duration::MAX) }
    }
}

impl Permit {
    /// Whether a current answer shows that no member has been hidden from this node for a lease.
    /// It needs that to start an election, to win a term without a majority, and to count an
    /// unlisted voter as terminated. A majority is not enough: a single hidden member may be the
    /// only voter, and lead.
    pub(crate) fn has_reached_all(self, lease: Duration) -> bool {
        self.reached_for.is_some_and(|time| time >= lease)
    }

    /// The same permit after `voter_timeout`, which ends the wait for silent addresses.
    pub(crate) fn without_wait(self) -> Permit {
        Permit { role: self.role, ..Permit::default() }
    }

    pub(crate) fn is_fenced(self) -> bool {
        matches!(self.role, Role::Fenced(_))
    }
}

/// Applies the rules of docs/reference/registry.md.
pub(crate) fn permit(situation: Situation) -> Permit {
    let Situation { standing, is_current, is_polling, has_silence, accounted_for } = situation;
    let in_doubt = |why| if has_silence { Role::Fenced(why) } else { Role::Unanimous };
    let (role, trusts_answer) = match standing {
        Standing::Unknown => return Permit::default(),
        Standing::NeverListed => (Role::Normal, false),
        Standing::Listed if is_polling && !is_current => {
            (in_doubt("it has lost contact with the registry, and with a member"), false)
        }
        Standing::Listed => (Role::Normal, true),
        Standing::Omitted => (in_doubt("the registry omits it, and a member is silent"), false),
        Standing::Unlisted => (Role::Fenced("the registry no longer lists it"), false),
    };
    Permit { role, reached_for: accounted_for.filter(|_| trusts_answer && is_current) }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LEASE: Duration = Duration::from_secs(3);

    const HEALTHY: Situation = Situation {
        standing: Standing::Listed,
        is_current: true,
        is_polling: true,
        has_silence: false,
        accounted_for: Some(LEASE),
    };

    #[test]
    fn doubt_fences_a_node_only_together_with_silence() {
        let omitted = Situation { standing: Standing::Omitted, ..HEALTHY };
        for doubt in [omitted, Situation { is_current: false, ..HEALTHY }] {
            assert_eq!(permit(doubt).role, Role::Unanimous);
            assert!(!permit(doubt).has_reached_all(LEASE));
            assert!(permit(Situation { has_silence: true, ..doubt }).is_fenced());
        }
        assert_eq!(permit(Situation { has_silence: true, ..HEALTHY }).role, Role::Normal);
        assert!(permit(Situation { standing: Standing::Unlisted, ..HEALTHY }).is_fenced());
    }

    /// The model checker proves safety with current answers, and relies on this.
    #[test]
    fn outdated_answer_allows_no_more() {
        use Standing::{Listed, NeverListed, Omitted, Unknown, Unlisted};
        let rights = |it: Permit| {
            let is_normal = it.role == Role::Normal;
            [is_normal, !it.is_fenced(), it.has_reached_all(LEASE)]
        };
        for standing in [NeverListed, Listed, Omitted, Unlisted, Unknown] {
            for case in 0..16 {
                let [is_current, is_polling, has_silence, is_accounted] =
                    [1, 2, 4, 8].map(|bit| case & bit != 0);
                let checked = Situation { standing, has_silence, ..HEALTHY };
                let accounted_for = is_accounted.then_some(LEASE);
                let other = Situation { is_current, is_polling, accounted_for, ..checked };
                let mut pairs = rights(permit(other)).into_iter().zip(rights(permit(checked)));
                assert!(pairs.all(|(right, limit)| limit || !right), "{other:?}");
            }
        }
    }

    #[test]
    fn unlisted_node_starts_no_election() {
        let outsider = Situation { standing: Standing::NeverListed, ..HEALTHY };
        assert!(!permit(outsider).has_reached_all(LEASE));
        assert!(permit(HEALTHY).has_reached_all(LEASE));
    }
}
