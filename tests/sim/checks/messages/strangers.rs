//! Broadcasts between members that have never met, because one of them started during a partition.
//! The listener must get each such message, or a gap.

use std::collections::{BTreeMap, BTreeSet};

use cluster_gossip::time::Time;

use super::ledger::Pair;
use crate::run::SECOND;

#[derive(Default)]
pub struct Strangers {
    /// Since when each node has been a synced listener.
    serving_since: BTreeMap<usize, Time>,
    /// The messages that each listener has not got, with their senders.
    sent: BTreeMap<(usize, u64), usize>,
    /// Those among them that still need a gap.
    owed: BTreeSet<(usize, u64)>,
    /// Number of messages that have been owed.
    pub cases: usize,
}

impl Strangers {
    pub fn on_serving(&mut self, now: Time, node: usize) {
        self.serving_since.entry(node).or_insert(now);
    }

    /// Notes a broadcast whose sender does not know the listener's topic. Nothing is owed without a
    /// grace, or to a listener whose topic may still be on its way.
    pub fn on_send(&mut self, now: Time, (sender, listener): Pair, number: u64, has_grace: bool) {
        self.sent.insert((listener, number), sender);
        if has_grace && self.serving_since.get(&listener).is_some_and(|at| *at + SECOND <= now) {
            self.owed.insert((listener, number));
            self.cases += 1;
        }
    }

    /// Returns whether this is the first arrival of such a message.
    pub fn on_message(&mut self, listener: usize, number: u64) -> bool {
        self.owed.remove(&(listener, number));
        self.sent.remove(&(listener, number)).is_some()
    }

    /// A gap covers every sender, because the listener may never hear of some.
    pub fn on_gap(&mut self, listener: usize) {
        self.owed.retain(|(other, _)| *other != listener);
    }

    /// `can_report`: whether a surviving member can know of a loss between these two.
    pub fn at_rest(&self, can_report: impl Fn(Pair) -> bool) -> Result<(), String> {
        let mut losses = self.owed.iter().map(|key| ((self.sent[key], key.0), key.1));
        losses.find(|(pair, _)| can_report(*pair)).map_or(Ok(()), |(pair, number)| {
            Err(format!("messages: {number} was lost without a gap on {pair:?}, which had not met"))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loss_fails_unless_the_message_or_a_later_gap_arrives() {
        let (mut strangers, start) = (Strangers::default(), Time::default());
        strangers.on_serving(start, 1);
        strangers.on_gap(1);
        (1..=2).for_each(|number| strangers.on_send(start + SECOND, (0, 1), number, true));
        assert!(strangers.on_message(1, 1) && !strangers.on_message(1, 1));
        assert!(strangers.at_rest(|_| true).unwrap_err().contains("2 was lost"));
        strangers.on_gap(1);
        strangers.at_rest(|_| true).unwrap();
    }
}
