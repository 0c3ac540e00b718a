//! Judges the history of an election's voters on a network that loses nothing.
//!
//! - A change never costs fault tolerance. If it removes a running voter, the new set has at least
//!   three voters, and none that has been silent for more than a lease.
//! - A change is abandoned only after one of its voters has stopped.
//! - A leader keeps its term for as long as a majority of its voters runs. A change that it has
//!   begun does not count until it has finished.

use std::collections::BTreeMap;
use std::time::Duration;

use cluster_gossip::model::{LifeId, Voters};
use cluster_gossip::time::Time;

use crate::world::seconds;

/// The number of voters that survives the loss of any one.
const VOTERS_MIN: usize = 3;

/// When each process has ended or begun to leave.
pub type Stops = BTreeMap<LifeId, Time>;

/// Whether more than half of a set runs, or half of it including the first voter.
pub fn has_majority(set: &[LifeId], stops: &Stops) -> bool {
    let runs = |life: &&LifeId| !stops.contains_key(life);
    2 * set.iter().filter(runs).count() + set.iter().take(1).filter(runs).count() > set.len()
}

/// The configurations of one election in ascending order, with the time of their first appearance.
#[derive(Debug)]
pub struct VoterLog {
    pub election: &'static str,
    lease: Duration,
    entries: Vec<(Time, Voters)>,
}

impl VoterLog {
    pub fn new(election: &'static str, lease: Duration) -> VoterLog {
        VoterLog { election, lease, entries: vec![Default::default()] }
    }

    /// Notes the configuration of any node.
    pub fn note(&mut self, now: Time, voters: &Voters) {
        if voters.version > self.newest().version {
            self.entries.push((now, voters.clone()));
        }
    }

    pub fn newest(&self) -> &Voters {
        &self.entries.last().expect("it begins with the empty configuration").1
    }

    /// The number of configurations so far.
    pub fn count(&self) -> usize {
        self.entries.len()
    }

    /// Checks each change that has begun or was abandoned.
    pub fn check_changes(&self, stops: &Stops) -> Result<(), String> {
        for [(_, old), (at, new)] in self.entries.array_windows() {
            let has_stopped = |life: LifeId| stops.get(&life).is_some_and(|stop| stop <= at);
            let is_same_term = old.version.term == new.version.term;
            let why = if !new.next.is_empty() && new.next != old.next {
                let removes = |life: &LifeId| !new.next.contains(life) && !has_stopped(*life);
                self.weakness(*at, new, stops).filter(|_| new.current.iter().any(removes))
            } else if is_same_term && !old.next.is_empty() && new.current == old.current {
                let mut others = old.iter().filter(|life| *life != old.version.leader);
                (!others.any(has_stopped)).then_some("a change was abandoned without a cause")
            } else {
                None
            };
            if let Some(why) = why {
                return Err(format!(
                    "voters: {why}: {old:?}, then {new:?} at {:.3} s",
                    seconds(*at)
                ));
            }
        }
        Ok(())
    }

    /// Why a new voter set is not worth the removal of a running voter, if it is not.
    fn weakness(&self, at: Time, change: &Voters, stops: &Stops) -> Option<&'static str> {
        // A leader judges silence from the start of its term, and at its next renewal.
        let first = self.entries.iter().find(|(_, it)| it.version.term == change.version.term)?;
        let is_silent =
            |life| stops.get(life).is_some_and(|stop| first.0.max(*stop) + self.lease * 4 / 3 < at);
        if change.next.len() < VOTERS_MIN {
            Some("a running voter was removed without a replacement")
        } else {
            change
                .next
                .iter()
                .any(is_silent)
                .then_some("a silent voter has outlasted a running one")
        }
    }

    /// Checks that a running leader had a cause to lose the term that it still held at `seen_at`.
    pub fn check_lost_term(
        &self,
        leader: LifeId,
        seen_at: Time,
        stops: &Stops,
    ) -> Result<(), String> {
        let oldest = self.entries.iter().rposition(|(at, _)| *at + self.lease <= seen_at);
        let issued = self.entries[oldest.unwrap_or(0)..].iter().map(|(_, voters)| voters);
        let lacks_majority = |voters: &Voters| {
            let first = self.entries.iter().find(|(_, it)| it.next == voters.next);
            let is_inherited = !voters.next.is_empty()
                && first.is_some_and(|(_, it)| it.version.term != voters.version.term);
            !has_majority(&voters.current, stops)
                || is_inherited && !has_majority(&voters.next, stops)
        };
        match issued.filter(|voters| voters.version.leader == leader).any(lacks_majority) {
            true => Ok(()),
            false => Err(format!("voters: {leader:?} has lost its term, but not its majority")),
        }
    }
}

#[cfg(test)]
mod tests {
    use cluster_gossip::model::VotersVersion;

    use super::*;
    use crate::run::SECOND;

    const LEADER: LifeId = LifeId(1);

    fn at(seconds: u32) -> Time {
        crate::world::START + seconds * SECOND
    }

    /// A log in which voters 1, 2 and 3 have begun a change at 10 s.
    fn log(changes: &[(&[u64], &[u64])]) -> VoterLog {
        let mut log = VoterLog::new("test", SECOND);
        let lives = |set: &[u64]| set.iter().copied().map(LifeId).collect();
        for (n, (current, next)) in [(&[1, 2, 3][..], &[][..])].iter().chain(changes).enumerate() {
            let version = VotersVersion { term: 1, leader: LEADER, changes: n as u64 };
            let voters = Voters { version, current: lives(current), next: lives(next) };
            log.note(at(10 * n.min(1) as u32), &voters);
        }
        log
    }

    fn stops(lives: &[u64], seconds: u32) -> Stops {
        lives.iter().map(|life| (LifeId(*life), at(seconds))).collect()
    }

    #[test]
    fn removal_of_a_running_voter_needs_a_full_and_responsive_set() {
        let (shrink, replace) = (log(&[(&[1, 2, 3], &[1, 2])]), log(&[(&[1, 2, 3], &[1, 2, 4])]));
        assert!(shrink.check_changes(&Stops::new()).unwrap_err().contains("replacement"));
        shrink.check_changes(&stops(&[3], 9)).unwrap();
        assert!(replace.check_changes(&stops(&[2], 5)).unwrap_err().contains("outlasted"));
        replace.check_changes(&stops(&[2], 9)).unwrap();
    }

    #[test]
    fn rollback_needs_a_stopped_voter_besides_the_leader() {
        let log = log(&[(&[1, 2, 3], &[1, 2, 3, 4]), (&[1, 2, 3], &[])]);
        assert!(log.check_changes(&stops(&[1], 10)).unwrap_err().contains("abandoned"));
        log.check_changes(&stops(&[4], 10)).unwrap();
    }

    #[test]
    fn own_unfinished_change_is_no_cause_to_lose_a_term() {
        let log = log(&[(&[1, 2, 3], &[1, 2, 4])]);
        assert!(log.check_lost_term(LEADER, at(10), &stops(&[2, 4], 10)).is_err());
        log.check_lost_term(LEADER, at(10), &stops(&[2, 3], 10)).unwrap();
    }
}
