//! Decides the successor of one roll, by single-decree Paxos.
//!
//! Every voter proposes, accepts and learns. Its messages are its [`Vote`], which all others read,
//! so none needs to be repeated. Knows no engine and no rule about who should stay.

use std::time::Duration;

use crate::engine::coordination::roster::vote::{Ballot, Vote};
use crate::model::LifeId;
use crate::time::Time;

/// Limits the factors of the wait before a voter outbids another. More would only delay a decision
/// that no other voter wants.
const TURNS_MAX: u64 = 8;

/// Whether some members may decide for all `voters`: they are more than half, or half with the
/// first one, or all that have not ended. Any two such sets share a member, unless all of one have
/// ended.
pub(super) fn is_quorum(
    voters: &[LifeId],
    has_ended: impl Fn(LifeId) -> bool,
    is_with: impl Fn(LifeId) -> bool,
) -> bool {
    let running = || voters.iter().copied().filter(|life| !has_ended(*life));
    let with = running().filter(|life| is_with(*life)).count();
    let has_first = voters.first().is_some_and(|first| !has_ended(*first) && is_with(*first));
    2 * with + usize::from(has_first) > voters.len() || with == running().count()
}

/// What this voter sees and wants at one moment.
pub(super) struct Situation<'a> {
    pub now: Time,
    pub me: LifeId,
    /// The present roll.
    pub voters: &'a [LifeId],
    /// The votes of the other voters that have this roll, ordered by life.
    pub votes: Vec<(LifeId, &'a Vote)>,
    /// Voters whose answer is not needed, in order.
    pub excused: Vec<LifeId>,
    /// Voters that should go, in order.
    pub going: Vec<LifeId>,
    /// Members that should come, in order.
    pub coming: Vec<LifeId>,
    /// Voters that are alive, in the order of the roll.
    pub alive: Vec<LifeId>,
    /// Time in which a ballot should succeed.
    pub patience: Duration,
}

impl Situation<'_> {
    fn is_quorum(&self, is_with: impl Fn(LifeId) -> bool) -> bool {
        is_quorum(self.voters, |life| self.excused.binary_search(&life).is_ok(), is_with)
    }

    /// Whether the vote of a member satisfies `is`. This voter's own does.
    fn states(&self, life: LifeId, is: impl Fn(&Vote) -> bool) -> bool {
        let found = self.votes.binary_search_by_key(&life, |(life, _)| *life);
        life == self.me || found.is_ok_and(|index| is(self.votes[index].1))
    }
}

/// What a voter keeps besides its vote until the next roll is decided.
#[derive(Debug, Default)]
pub(super) struct Decision {
    /// Since when this voter has wanted a change while no new ballot has begun.
    waits_since: Option<Time>,
    /// The members that wanted to come when this voter's ballot began. An answer to the ballot
    /// shows that a voter still ran then, so it is not the former process of one of them.
    applicants: Vec<LifeId>,
}

impl Decision {
    /// Whether this voter waits for a decision.
    pub(super) fn is_open(&self) -> bool {
        self.waits_since.is_some()
    }

    /// Takes all steps that are possible. Returns the voters of the next roll once it is decided.
    pub(super) fn advance(&mut self, own: &mut Vote, at: &Situation<'_>) -> Option<Vec<LifeId>> {
        debug_assert!(at.voters.contains(&at.me), "only a voter takes part in a decision");
        debug_assert!(
            at.excused.is_sorted() && at.going.is_sorted() && at.coming.is_sorted(),
            "the lists are searched by bisection"
        );
        let promised = own.promised;
        answer(own, at);
        // An accepted roll may be decided. It must not lie there and take effect much later.
        let wants = !at.going.is_empty() || !at.coming.is_empty() || own.accepted.is_some();
        let since = self.waits_since.filter(|_| promised == own.promised).unwrap_or(at.now);
        self.waits_since = wants.then_some(since);
        if wants && self.is_turn(own, at, since) {
            let round = own.promised.map_or(0, |ballot| ballot.round).saturating_add(1);
            own.promised = Some(Ballot { round, by: at.me });
            self.applicants.clone_from(&at.coming);
        }
        self.propose(own, at);
        debug_assert!(own.promised >= promised, "a voter never withdraws a promise");
        let (ballot, lives) = own.accepted.as_ref()?;
        let has_accepted = |vote: &Vote| vote.accepted.as_ref().is_some_and(|(b, _)| b == ballot);
        let is_with = |life| at.states(life, has_accepted);
        // A quorum is not enough for an admission. Voter A alone is a quorum of {A, B}. If A
        // admitted C and left before B heard of it, B would decide on a different roll than C has.
        let admits = lives.iter().any(|life| !at.voters.contains(life));
        let mut staying = at.voters.iter().filter(|life| at.going.binary_search(life).is_err());
        let is_decided = at.is_quorum(is_with) && (!admits || staying.all(|life| is_with(*life)));
        is_decided.then(|| lives.clone())
    }

    /// The applicants of this voter's ballot that still want to come.
    fn admitted<'a>(&'a self, at: &'a Situation<'_>) -> impl Iterator<Item = LifeId> + 'a {
        self.applicants.iter().copied().filter(|life| at.coming.binary_search(life).is_ok())
    }

    /// Whether this voter should begin a ballot. Voters take turns, in the order of the roll.
    fn is_turn(&self, own: &Vote, at: &Situation<'_>, since: Time) -> bool {
        let open = own.promised.filter(|ballot| at.alive.contains(&ballot.by));
        if open.is_some_and(|ballot| ballot.by == at.me) {
            let has_purpose = !at.going.is_empty() || self.admitted(at).next().is_some();
            return !has_purpose && own.accepted.is_none();
        }
        let place = at.alive.iter().take_while(|life| **life != at.me).count() as u64;
        // The wait grows, so that ballots of a slow network end before they are outbid.
        let rounds = open.map_or(1, |ballot| ballot.round.clamp(1, TURNS_MAX));
        let turns = (place + u64::from(open.is_some())).min(TURNS_MAX) * rounds;
        at.now.since(since) >= at.patience * turns as u32
            && at.is_quorum(|life| at.alive.contains(&life))
    }

    /// Proposes a roll if enough voters have promised to follow this voter's ballot.
    fn propose(&self, own: &mut Vote, at: &Situation<'_>) {
        let Some(ballot) = own.promised.filter(|ballot| ballot.by == at.me) else { return };
        let has_promised = |life| at.states(life, |vote| vote.promised == Some(ballot));
        let is_proposed = own.accepted.as_ref().is_some_and(|(accepted, _)| *accepted == ballot);
        if is_proposed || !at.is_quorum(has_promised) {
            return;
        }
        let accepted = at.votes.iter().filter_map(|(_, vote)| vote.accepted.as_ref());
        if let Some((_, lives)) = accepted.chain(&own.accepted).max_by_key(|(ballot, _)| *ballot) {
            // It may be decided already.
            own.accepted = Some((ballot, lives.clone()));
            return;
        }
        let mut lives = at.voters.to_vec();
        lives.retain(|life| at.going.binary_search(life).is_err());
        if lives.iter().all(|life| has_promised(*life)) {
            // The former voters stay a quorum, in case the newcomers are cut off at this moment.
            lives.extend(self.admitted(at).take(lives.len()));
        }
        if lives != at.voters {
            own.accepted = Some((ballot, lives));
        }
    }
}

/// Accepts the latest proposal unless a promise forbids it, and promises to follow the latest
/// ballot.
fn answer(own: &mut Vote, at: &Situation<'_>) {
    let proposals = at.votes.iter().filter_map(|(_, vote)| vote.accepted.as_ref());
    let latest = proposals.max_by_key(|(ballot, _)| *ballot);
    if let Some(proposal) = latest.filter(|(ballot, _)| Some(*ballot) >= own.promised) {
        (own.promised, own.accepted) = (Some(proposal.0), Some(proposal.clone()));
    }
    own.promised = at.votes.iter().map(|(_, vote)| vote.promised).fold(own.promised, Ord::max);
}

#[cfg(test)]
mod tests {
    use rand::rngs::SmallRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    #[test]
    fn two_quorums_share_a_voter() {
        for count in 1..=6 {
            let voters: Vec<LifeId> = (0..count).map(LifeId).collect();
            let is = |set: &u64| is_quorum(&voters, |_| false, |life| set >> life.0 & 1 == 1);
            let quorums: Vec<u64> = (0..1 << count).filter(is).collect();
            assert_eq!(quorums.len(), 1 << (count - 1), "one side of each partition");
            assert!(quorums.iter().all(|a| quorums.iter().all(|b| a & b != 0)));
        }
    }

    #[test]
    fn former_voters_stay_a_quorum_after_an_admission() {
        let at = Situation {
            now: Time::from_micros(1),
            me: LifeId(9),
            voters: &[LifeId(9)],
            votes: Vec::new(),
            excused: Vec::new(),
            going: Vec::new(),
            coming: vec![LifeId(1), LifeId(2)],
            alive: vec![LifeId(9)],
            patience: Duration::from_secs(1),
        };
        let lives = Decision::default().advance(&mut Vote::default(), &at).unwrap();
        assert!(lives.len() > 1 && is_quorum(&lives, |_| false, |life| life == at.me));
    }

    /// Each voter wants to drop its neighbor, outbids at once, and reads late votes.
    #[test]
    fn rival_voters_decide_the_same_roll() {
        let mut decisions = 0;
        for seed in 0..400 {
            let rng = &mut SmallRng::seed_from_u64(seed);
            let count = rng.random_range(2..=5);
            let voters: Vec<LifeId> = (0..count as u64).map(LifeId).collect();
            let mut own = vec![Vote::default(); count];
            let mut seen = vec![own.clone(); count];
            let mut states: Vec<Decision> = voters.iter().map(|_| Decision::default()).collect();
            let mut first = None;
            for step in 0..150 {
                let (me, other) = (rng.random_range(0..count), rng.random_range(0..count));
                seen[me][other] = own[other].clone();
                let votes = voters.iter().copied().zip(&seen[me]);
                let at = Situation {
                    now: Time::from_micros(1 + step),
                    me: voters[me],
                    voters: &voters,
                    votes: votes.filter(|(life, _)| *life != voters[me]).collect(),
                    excused: Vec::new(),
                    going: vec![voters[(me + 1) % count]],
                    coming: Vec::new(),
                    alive: voters.clone(),
                    patience: Duration::from_micros(rng.random_range(0..20)),
                };
                if let Some(lives) = states[me].advance(&mut own[me], &at) {
                    assert_eq!(&lives, first.get_or_insert_with(|| lives.clone()), "seed {seed}");
                }
            }
            decisions += usize::from(first.is_some());
        }
        assert!(decisions > 200, "only {decisions} runs have decided");
    }
}
