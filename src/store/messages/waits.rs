//! Remembers when the waits for this node's listeners have ended, and which peers confirmed them.
//!
//! A wait covers the topics that were published before its goal, a sequence number. A topic is
//! identified by the last sequence number that precedes it.

use std::collections::VecDeque;

use crate::collections::hash::HashMap;
use crate::model::LifeId;
use crate::time::Time;

/// Number of waits whose end is remembered. A report on an older topic may cause a needless gap.
const REMEMBERED: usize = 64;

#[derive(Default)]
pub(super) struct Waits {
    /// The goal of the last wait that has ended.
    goal: u64,
    /// The preceding goal and the end of the latest waits, oldest first.
    ends: VecDeque<(u64, Time)>,
    /// The peers that have confirmed every wait since a goal, each with that goal.
    confirming_since: HashMap<LifeId, u64>,
}

impl Waits {
    pub(super) fn end(&mut self, now: Time, goal: u64, confirming: impl Iterator<Item = LifeId>) {
        let previous = std::mem::replace(&mut self.goal, goal);
        if self.ends.len() == REMEMBERED {
            self.ends.pop_front();
        }
        self.ends.push_back((previous, now));
        let since = |peer| self.confirming_since.get(&peer).copied().unwrap_or(previous);
        self.confirming_since = confirming.map(|peer| (peer, since(peer))).collect();
    }

    /// If the wait for a topic has ended without the peer's confirmation, a lower bound on its end.
    pub(super) fn ended_without(&self, peer: LifeId, preceding: u64) -> Option<Time> {
        let is_confirmed = self.confirming_since.get(&peer).is_some_and(|goal| *goal <= preceding);
        let wait = self.ends.iter().rfind(|(previous, _)| *previous <= preceding);
        (preceding < self.goal && !is_confirmed).then(|| wait.map_or_else(Time::default, |it| it.1))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_peer_that_has_confirmed_the_wait_of_a_topic_counts_as_knowing_it() {
        let [steady, late, newcomer] = [1, 2, 3].map(LifeId);
        let [first, second] = [100, 200].map(Time::from_micros);
        let mut waits = Waits::default();
        assert_eq!(waits.ended_without(late, 0), None, "the wait has not ended");
        waits.end(first, 5, [steady].into_iter());
        waits.end(second, 9, [steady, late].into_iter());

        let ends = |peer| [4, 5, 9].map(|preceding| waits.ended_without(peer, preceding));
        assert_eq!(ends(steady), [None, None, None]);
        assert_eq!(ends(late), [Some(first), None, None]);
        assert_eq!(ends(newcomer), [Some(first), Some(second), None]);

        (10..).take(REMEMBERED).for_each(|goal| waits.end(second, goal, [steady].into_iter()));
        assert_eq!(waits.ended_without(steady, 4), None);
        assert_eq!(waits.ended_without(newcomer, 4), Some(Time::default()));
    }
}
