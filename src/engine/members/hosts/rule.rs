//! When the members on one side of a partition know that no other side can start a term. The model
//! checker compiles this file too.

use std::collections::BTreeSet;

use crate::model::VOTERS_MAX;

/// What a node knows about one host of a list that all sides share, such as the seeds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Presence {
    /// It has a live member.
    Live,
    /// It refuses connections or was retired, so no member runs there.
    Vacant,
    /// A member that this node cannot reach may run there.
    Hidden,
}

/// Whether more than half of the hosts are live.
pub(crate) fn is_live_majority(hosts: &[Presence]) -> bool {
    2 * count(hosts, Presence::Live) > hosts.len()
}

/// Whether a new leader is safe: a majority of the hosts is live, or none is hidden.
///
/// A vacant host never counts towards the majority, because both sides can see its refusal.
pub(crate) fn excludes_rival(hosts: &[Presence]) -> bool {
    has_majority(hosts, Presence::Live) || !hosts.contains(&Presence::Hidden)
}

/// Whether a leader may stay, because the hidden hosts are too few to satisfy [`excludes_rival`].
pub(crate) fn keeps_rival_out(hosts: &[Presence]) -> bool {
    !has_majority(hosts, Presence::Hidden)
}

/// Whether the voters span as many hosts as a majority of the seeds. `all` are the hosts of the
/// voters, and `reached` are the hosts of those that respond.
///
/// `former` are hosts of removed voters that may still run. Suppose that A, B and C vote, and A to
/// E are the seeds. A and B are cut off, and remove C. C still knows that it needs A or B, so it
/// keeps C, D and E from electing a leader, exactly as if it had not been removed.
pub(crate) fn covers_seeds<H: Ord + Clone>(
    seeds: &[H],
    all: &BTreeSet<H>,
    former: &BTreeSet<H>,
    reached: &BTreeSet<H>,
) -> bool {
    spans_majority(seeds, all, reached) || spans_majority(seeds, &(all | former), reached)
}

fn spans_majority<H: Ord>(seeds: &[H], all: &BTreeSet<H>, reached: &BTreeSet<H>) -> bool {
    // A leader that wins the tie needs no answers, so its voters may have restarted unnoticed.
    let hosts = if 2 * reached.len() > all.len() { all } else { reached };
    // The first of two seeds may start alone, so voters on the second host do not cover them.
    let wins_tie = seeds.first().is_none_or(|first| hosts.contains(first));
    2 * hosts.len() + usize::from(wins_tie) > seeds.len().min(VOTERS_MAX)
}

/// The first host breaks ties.
fn has_majority(hosts: &[Presence], state: Presence) -> bool {
    2 * count(hosts, state) + usize::from(hosts.first() == Some(&state)) > hosts.len()
}

fn count(hosts: &[Presence], state: Presence) -> usize {
    hosts.iter().filter(|host| **host == state).count()
}

#[cfg(test)]
mod tests {
    use super::Presence::{Hidden, Live, Vacant};
    use super::*;

    /// How the two sides can see one host: it has members of either side, or it has none, and then
    /// each side may or may not get its refusal.
    const VIEWS: [[Presence; 2]; 6] = [
        [Live, Hidden],
        [Hidden, Live],
        [Vacant, Vacant],
        [Vacant, Hidden],
        [Hidden, Vacant],
        [Hidden, Hidden],
    ];

    #[test]
    fn no_partition_of_up_to_seven_hosts_satisfies_both_sides() {
        for count in 1..=7 {
            for case in 0..VIEWS.len().pow(count) {
                let view = |host| VIEWS[case / VIEWS.len().pow(host) % VIEWS.len()];
                let sides = [0, 1].map(|side| Vec::from_iter((0..count).map(|at| view(at)[side])));
                let have_members = sides.iter().all(|hosts| hosts.contains(&Live));
                let may_stay = excludes_rival(&sides[0]) || keeps_rival_out(&sides[0]);
                let both_may_lead = may_stay && excludes_rival(&sides[1]);
                assert!(!(have_members && both_may_lead), "{sides:?}");
            }
        }
    }

    #[test]
    fn majority_or_refusals_suffice() {
        assert!(excludes_rival(&[]));
        assert!(excludes_rival(&[Hidden, Live, Live]));
        assert!(excludes_rival(&[Vacant, Vacant, Live]));
        assert!(excludes_rival(&[Live, Hidden]));
        assert!(!excludes_rival(&[Hidden, Live]));
        assert!(!excludes_rival(&[Live, Vacant, Hidden]));
        assert!(keeps_rival_out(&[Live, Vacant, Hidden]));
    }
}
