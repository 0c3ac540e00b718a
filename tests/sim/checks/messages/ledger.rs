//! The guarantees of messages and requests, checked against what applications sent and saw.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use cluster_gossip::ReplyStatus;

/// The node numbers of a sender and a receiver.
pub type Pair = (usize, usize);

#[derive(Default)]
struct Stream {
    /// The messages that the receiver is owed, ascending.
    owed: VecDeque<u64>,
    /// A gap since the last received message excuses the loss of messages up to this number.
    excused: u64,
    gaps: usize,
}

/// Records messages and requests by their numbers, which rise across all senders.
#[derive(Default)]
pub struct Ledger {
    streams: BTreeMap<Pair, Stream>,
    /// The first node has considered the second one dead or banned.
    separated: BTreeSet<Pair>,
    /// It has done so outside a `message_grace`.
    given_up: BTreeSet<Pair>,
    /// One of the two has first listed the other after some member had considered that one dead,
    /// or long after both were synced.
    met_late: BTreeSet<Pair>,
    /// The first node has broadcast without knowing that the second one was already listening.
    overlooked: BTreeSet<Pair>,
    /// The first node has seen a member with the second node's ID leave.
    left: BTreeSet<Pair>,
    /// It has seen that very process leave, and not only a successor with its ID.
    exits: BTreeSet<Pair>,
    /// The senders that have filled their send buffer.
    overflowed: BTreeSet<usize>,
    /// Messages for any one listener that have arrived.
    taken: BTreeSet<u64>,
    /// Senders that have lacked a listener's topic for a while.
    late: BTreeSet<Pair>,
    /// Requests with the nodes that have handled them, and that have refused them.
    handled: BTreeSet<(u64, usize)>,
    refused: BTreeSet<(u64, usize)>,
}

fn ensure(holds: bool, why: impl FnOnce() -> String) -> Result<(), String> {
    if holds { Ok(()) } else { Err(format!("messages: {}", why())) }
}

impl Ledger {
    pub fn owe(&mut self, pair: Pair, number: u64) {
        self.streams.entry(pair).or_default().owed.push_back(number);
    }

    pub fn separate(&mut self, pair: Pair) {
        self.separated.insert(pair);
    }

    pub fn overlook(&mut self, pair: Pair) {
        self.overlooked.insert(pair);
    }

    /// Notes that a listener may have stopped waiting for a sender. If that sender then leaves, the
    /// listener cannot tell whether it has sent anything.
    pub fn note_late(&mut self, pair: Pair) {
        self.late.insert(pair);
    }

    pub fn give_up(&mut self, pair: Pair) {
        self.given_up.extend([pair, (pair.1, pair.0)]);
    }

    pub fn has_given_up(&self, pair: Pair) -> bool {
        self.given_up.contains(&pair)
    }

    pub fn on_joined(&mut self, pair: Pair) {
        if self.was_absent(pair.1) {
            self.meet_late(pair);
        }
    }

    pub fn meet_late(&mut self, pair: Pair) {
        self.met_late.extend([pair, (pair.1, pair.0)]);
    }

    fn was_absent(&self, node: usize) -> bool {
        self.separated.iter().any(|pair| pair.1 == node)
    }

    /// Whether `node` has listed `other`, and has then considered it dead or banned.
    pub fn has_seen_absence(&self, node: usize, other: usize) -> bool {
        self.separated.contains(&(node, other))
    }

    pub fn has_seen_exit(&self, node: usize, leaver: usize) -> bool {
        self.exits.contains(&(node, leaver))
    }

    /// Whether `node` has seen or heard of the absence of a member that has left. It sends a gap in
    /// that member's place when it learns of the exit, which may cause no event.
    fn stands_in(&self, node: usize, has_left: &impl Fn(usize) -> bool) -> bool {
        let heard = self.met_late.iter().filter(|pair| self.was_absent(pair.1));
        self.separated.iter().chain(heard).any(|pair| pair.0 == node && has_left(pair.1))
    }

    pub fn on_left(&mut self, pair: Pair, is_this_instance: bool) {
        self.left.insert(pair);
        self.exits.extend(is_this_instance.then_some(pair));
    }

    pub fn on_overflow(&mut self, sender: usize) {
        self.overflowed.insert(sender);
    }

    pub fn has_overflowed(&self, sender: usize) -> bool {
        self.overflowed.contains(&sender)
    }

    pub fn were_separated(&self, (a, b): Pair) -> bool {
        self.separated.contains(&(a, b)) || self.separated.contains(&(b, a))
    }

    /// Number of gaps that a receiver has seen, and of messages that it is still owed.
    pub fn gaps_and_owed(&self, pair: Pair) -> (usize, usize) {
        self.streams.get(&pair).map_or((0, 0), |stream| (stream.gaps, stream.owed.len()))
    }

    pub fn on_gap(&mut self, pair: Pair) {
        let stream = self.streams.entry(pair).or_default();
        (stream.excused, stream.gaps) = (stream.owed.back().copied().unwrap_or(0), stream.gaps + 1);
    }

    /// Checks that a message arrives once and in order, and that a gap precedes it after a loss.
    pub fn on_message(&mut self, pair: Pair, number: u64) -> Result<(), String> {
        let stream = self.streams.entry(pair).or_default();
        let Ok(at) = stream.owed.binary_search(&number) else {
            return ensure(false, || {
                format!("{number} is repeated, late or misrouted on {pair:?}")
            });
        };
        let skipped = stream.owed.drain(..=at).rev().nth(1).unwrap_or(0);
        ensure(skipped <= std::mem::take(&mut stream.excused), || {
            format!("{skipped} was skipped without a gap on {pair:?}")
        })
    }

    pub fn on_message_for_one(&mut self, number: u64) -> Result<(), String> {
        ensure(self.taken.insert(number), || format!("{number} reached more than one listener"))
    }

    pub fn on_request(&mut self, number: u64, node: usize) -> Result<(), String> {
        let is_first =
            self.handled.insert((number, node)) && !self.refused.contains(&(number, node));
        ensure(is_first, || {
            format!("node {node} handled request {number} again, or after refusing")
        })
    }

    pub fn on_outcome(
        &mut self,
        pair: Pair,
        number: u64,
        status: ReplyStatus,
    ) -> Result<(), String> {
        let was_handled = self.handled.contains(&(number, pair.1));
        let is_true = match status {
            ReplyStatus::Ok | ReplyStatus::Failed => was_handled,
            ReplyStatus::Refused => self.refused.insert((number, pair.1)) && !was_handled,
            ReplyStatus::Departed => self.separated.contains(&pair) || self.left.contains(&pair),
            _ => true,
        };
        ensure(is_true, || format!("request {number} has the false outcome {status:?} on {pair:?}"))
    }

    /// Checks that running receivers got everything or a gap, and a gap only with a cause.
    pub fn at_rest(
        &self,
        runs: impl Fn(usize) -> bool,
        leave_result: impl Fn(usize) -> Option<bool>,
    ) -> Result<(), String> {
        let has_left = |node| leave_result(node).is_some();
        let has_flushed = |node| leave_result(node) == Some(true);
        for (pair, stream) in self.streams.iter().filter(|(pair, _)| runs(pair.1)) {
            let is_unbroken = !self.separated.contains(pair);
            if runs(pair.0) || has_flushed(pair.0) && is_unbroken {
                let last = stream.owed.back().copied().unwrap_or(0);
                ensure(last <= stream.excused, || {
                    format!("{last} was lost without a gap on {pair:?}")
                })?;
            }
            let has_failed = !runs(pair.0) && !has_flushed(pair.0);
            let has_cause = has_failed
                || self.were_separated(*pair)
                || self.has_overflowed(pair.0)
                || self.stands_in(pair.0, &has_left)
                || self.overlooked.contains(pair)
                || self.met_late.contains(pair)
                || self.late.contains(pair) && !runs(pair.0)
                || pair.0 == pair.1 && self.was_absent(pair.1);
            ensure(stream.gaps == 0 || has_cause, || {
                format!("a gap on {pair:?}, although both were always present")
            })?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAIR: Pair = (0, 1);

    /// A ledger in which message 1 has arrived, and 2 and 3 are owed.
    fn ledger() -> Ledger {
        let mut ledger = Ledger::default();
        (1..=3).for_each(|number| ledger.owe(PAIR, number));
        ledger.on_message(PAIR, 1).unwrap();
        ledger
    }

    #[track_caller]
    fn fails(result: Result<(), String>, why: &str) {
        assert!(result.as_ref().is_err_and(|text| text.contains(why)), "{result:?}");
    }

    #[test]
    fn duplicate_misrouted_and_skipped_messages_fail() {
        fails(ledger().on_message(PAIR, 1), "repeated");
        fails(ledger().on_message((0, 2), 2), "misrouted");
        fails(ledger().on_message(PAIR, 3), "2 was skipped");
        let mut ledger = ledger();
        ledger.on_message_for_one(4).unwrap();
        fails(ledger.on_message_for_one(4), "more than one");
    }

    #[test]
    fn gap_excuses_only_earlier_losses_and_needs_a_cause() {
        let mut ledger = ledger();
        ledger.on_gap(PAIR);
        fails(ledger.at_rest(|_| true, |_| None), "always present");
        ledger.separate(PAIR);
        ledger.at_rest(|_| true, |_| None).unwrap();
        ledger.owe(PAIR, 4);
        fails(ledger.at_rest(|_| true, |_| None), "4 was lost");
    }

    #[test]
    fn loss_after_a_clean_exit_fails_but_not_after_a_crash() {
        fails(ledger().at_rest(|node| node == 1, |_| Some(true)), "3 was lost");
        ledger().at_rest(|node| node == 1, |_| None).unwrap();
    }

    #[test]
    fn false_outcomes_and_repeated_requests_fail() {
        let mut ledger = ledger();
        fails(ledger.on_outcome(PAIR, 5, ReplyStatus::Ok), "false outcome");
        fails(ledger.on_outcome(PAIR, 5, ReplyStatus::Departed), "false outcome");
        ledger.on_request(5, 1).unwrap();
        fails(ledger.on_request(5, 1), "again");
        fails(ledger.on_outcome(PAIR, 5, ReplyStatus::Refused), "false outcome");
        ledger.on_outcome(PAIR, 6, ReplyStatus::Refused).unwrap();
        fails(ledger.on_request(6, 1), "after refusing");
    }
}
