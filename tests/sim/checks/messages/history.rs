//! Follows each accepted message until it arrives, for the progress checks.

use std::collections::{BTreeMap, BTreeSet};

use cluster_gossip::ReplyStatus;
use cluster_gossip::time::Time;

use super::ledger::{Ledger, Pair};
use crate::checks::progress::messages::{Limit, Missing, Sender};
use crate::world::World;

/// A message's number and its listener. The listener is `None` if any one may take the message.
pub type Delivery = (u64, Option<usize>);

struct Pending {
    sender: usize,
    /// The listeners that may receive it.
    listeners: Vec<usize>,
}

/// Message numbers rise across all senders, so they also serve as a clock.
#[derive(Default)]
pub struct History {
    pending: BTreeMap<Delivery, Pending>,
    /// The last message that a gap covers, by sender and listener, and by whether the topic is that
    /// of messages for any one listener.
    gaps: BTreeMap<(Pair, bool), u64>,
    /// The last message before or during a separation, by the two members in either order.
    separations: BTreeMap<Pair, u64>,
    /// Number of deliveries since the last [`History::close`].
    delivered: u64,
    /// The outcome of each request, by its number and handler.
    pub outcomes: BTreeMap<(u64, usize), ReplyStatus>,
    /// When the cluster was last known to be healthy, with no message in flight.
    pub healthy_at: Time,
    /// A listener that has lost all its peers at once and for good, and the last message before.
    pub isolated: Option<(usize, u64)>,
}

impl History {
    pub(super) fn on_accepted(&mut self, delivery: Delivery, sender: usize, listeners: Vec<usize>) {
        self.pending.insert(delivery, Pending { sender, listeners });
    }

    pub(super) fn on_message(&mut self, pair: Pair, number: u64, is_for_one: bool) {
        let listener = (!is_for_one).then_some(pair.1);
        self.delivered += u64::from(self.pending.remove(&(number, listener)).is_some());
        // A gap keeps its position among a sender's messages, so it covers no later loss.
        self.gaps.entry((pair, is_for_one)).and_modify(|last| *last = number.min(*last));
    }

    pub(super) fn on_gap(&mut self, pair: Pair, last_number: u64, is_for_one: bool) {
        self.gaps.insert((pair, is_for_one), last_number);
    }

    pub(super) fn on_separated(&mut self, pair: Pair, last_number: u64) {
        self.separations.insert(pair, last_number);
        self.separations.insert((pair.1, pair.0), last_number);
    }

    pub fn is_pending(&self, delivery: Delivery) -> bool {
        self.pending.contains_key(&delivery)
    }

    /// The messages that have not arrived, although all their listeners are among the `survivors`.
    pub fn missing(
        &self,
        world: &World,
        ledger: &Ledger,
        survivors: &BTreeSet<usize>,
    ) -> Vec<Missing> {
        let is_due = |pending: &Pending| {
            let sender = &world.nodes[pending.sender];
            // A banned sender owes its messages only once the ban is lifted.
            let is_banned = sender.takes_part() && !survivors.contains(&pending.sender);
            !is_banned && pending.listeners.iter().all(|listener| survivors.contains(listener))
        };
        let due = self.pending.iter().filter(|(_, pending)| is_due(pending));
        due.map(|(delivery, pending)| self.describe(world, ledger, *delivery, pending)).collect()
    }

    fn describe(
        &self,
        world: &World,
        ledger: &Ledger,
        delivery: Delivery,
        pending: &Pending,
    ) -> Missing {
        let number = delivery.0;
        let from = pending.sender;
        let any = |is: &dyn Fn(usize) -> bool| pending.listeners.iter().any(|node| is(*node));
        let covers = |last: Option<&u64>| last.is_some_and(|last| number <= *last);
        let has_gap = |pair: Pair| covers(self.gaps.get(&(pair, delivery.1.is_none())));
        let is_disturbed = |node: usize| world.nodes[node].disturbed >= self.healthy_at;
        let leave_result = world.nodes[from].store.leave_result();
        // A leave times out sooner than the failure detector declares anybody dead.
        let left_in_outage =
            |to| leave_result == Some(false) && world.nodes[from].cut_off_at_leave.contains(&to);
        let was_cut_off =
            any(&|to| covers(self.separations.get(&(from, to))) || left_in_outage(to));
        let is_heard = || world.members().into_iter().any(|node| ledger.has_seen_exit(node, from));
        // A survivor that has listed the sender has also seen it die or leave.
        let is_unknown = || !world.members().into_iter().any(|n| ledger.has_seen_absence(n, from));
        let sender = match leave_result {
            _ if world.nodes[from].running() => Sender::Running,
            Some(_) if (was_cut_off || is_unknown()) && !is_heard() => Sender::LeftUnheard,
            Some(_) => Sender::Left,
            None => Sender::Crashed,
        };
        let limit = if leave_result == Some(false) {
            Some(Limit::LeaveTimeout)
        } else if ledger.has_overflowed(from) {
            Some(Limit::SendBuffer)
        } else {
            // A sender that has ended could not wait for the end of a grace.
            let is_final = |pair| sender != Sender::Running || ledger.has_given_up(pair);
            any(&|to| ledger.were_separated((from, to)) && is_final((from, to)))
                .then_some(Limit::Separation)
        };
        // If the listener has missed the sender's exit, a member that has seen it reports the gap
        // in its own name.
        let is_witness =
            |node: usize| ledger.has_seen_exit(node, from) || ledger.were_separated((node, from));
        let has_proxy_gap = |to: usize| {
            sender == Sender::Left
                && !ledger.has_seen_exit(to, from)
                && (0..world.nodes.len()).any(|other| is_witness(other) && has_gap((other, to)))
        };
        // Such a listener hears nothing more, so one gap marks all losses since then.
        let isolated = self.isolated.filter(|(to, _)| pending.listeners.contains(to));
        let has_final_gap = isolated.is_some_and(|(to, before)| {
            self.gaps.iter().any(|((pair, _), last)| pair.1 == to && before < *last)
        });
        Missing {
            number,
            from,
            to: delivery.1,
            sender,
            // A node that cannot name the sender may report a gap in its own name.
            has_gap: has_final_gap
                || any(&|to| has_gap((from, to)) || has_gap((to, to)) || has_proxy_gap(to)),
            was_isolated: isolated.is_some(),
            limit,
            was_disturbed: is_disturbed(from) || any(&is_disturbed),
        }
    }

    /// Forgets the messages that were judged. Returns the number of deliveries since the last call.
    pub fn close(&mut self, judged: &[Missing]) -> u64 {
        for missing in judged {
            self.pending.remove(&(missing.number, missing.to));
        }
        std::mem::take(&mut self.delivered)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::cluster;
    use crate::world::Network;

    #[test]
    fn gap_covers_only_the_losses_before_the_next_message() {
        let mut world = World::new(0, Network::default());
        cluster(&mut world, 2);
        let mut history = History::default();
        (1..=3).for_each(|number| history.on_accepted((number, Some(1)), 0, vec![1]));
        history.on_gap((0, 1), 3, false);
        history.on_message((0, 1), 2, false);
        let missing = history.missing(&world, &Ledger::default(), &[0, 1].into());
        let gaps: Vec<_> = missing.iter().map(|one| (one.number, one.has_gap)).collect();
        assert_eq!(gaps, [(1, true), (3, false)]);
        assert!(history.missing(&world, &Ledger::default(), &[0].into()).is_empty());
    }
}
