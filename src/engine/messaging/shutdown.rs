//! What the lifecycle of a stopping node needs to know about its messages.

use std::time::Duration;

use crate::engine::context::Context;
use crate::engine::coordination::confirmation::names;
use crate::engine::messaging::lanes::is_reachable;
use crate::engine::messaging::sender::LATE;
use crate::engine::messaging::{Messaging, Sending, undelivered};
use crate::engine::pace::timeouts::Wait;
use crate::engine::timers::Timer;
use crate::model::{LifeId, Tags};

impl Messaging {
    /// Takes the messages that wait for a batch, and asks for immediate acknowledgements.
    pub(crate) fn send_now(&mut self, cx: &Context, sending: Sending) {
        self.take_messages(cx, sending);
        self.lanes.touch_busy();
    }

    /// The peers that are not known to be late with their confirmations.
    pub(crate) fn responsive_peers(&self, cx: &Context) -> Vec<LifeId> {
        let peers = cx.members.ring.iter().copied().filter(|life| *life != cx.me());
        peers.filter(|life| is_reachable(cx, *life) && !self.listening.is_late(*life)).collect()
    }

    /// Skips a peer in all further confirmations, so that a paused peer delays a shutdown once.
    pub(crate) fn stop_awaiting(&mut self, life: LifeId) {
        self.listening.stop_awaiting(life);
    }

    /// Starts to confirm a change of the topics that was made during this engine call.
    pub(crate) fn confirm_topics(&mut self, cx: &mut Context) {
        self.listening.advance(cx);
        cx.timers.hasten(Timer::Messages, self.listening.due());
    }

    /// How long a request may still be in flight after its sender has confirmed something.
    pub(crate) fn straggler_delay(&self, cx: &Context) -> Duration {
        let senders = self.lanes.recent_senders(cx.now);
        senders.map(|(life, _)| cx.timeout(life, Wait::Path)).max().unwrap_or_default()
    }

    /// Whether no message is half received, and responsive receivers have all that was sent. That
    /// includes the markers that they would ignore, because a missing one causes a gap.
    pub(crate) fn is_settled(&self, cx: &Context) -> bool {
        !self.lanes.recent_senders(cx.now).any(|(_, lane)| lane.is_incomplete())
            && !cx.store.messages.buffer.is_due()
            && self.lanes.busy().all(|(life, lane)| lane.is_stuck(cx, life, LATE))
    }

    /// Whether a receiver that lacks messages has made progress within `leave_timeout`.
    pub(crate) fn has_receiver_to_await(&self, cx: &Context) -> bool {
        let timeout = cx.settings.leave_timeout;
        self.lanes.unacknowledged().any(|(life, lane)| !lane.is_stuck(cx, life, timeout))
    }

    pub(crate) fn unacknowledged_receivers(&self) -> impl Iterator<Item = LifeId> {
        self.lanes.unacknowledged().map(|(life, _)| life)
    }

    pub(crate) fn has_unacknowledged(&self) -> bool {
        self.unacknowledged_receivers().next().is_some()
    }

    /// Names the members that have not acknowledged all messages.
    pub(crate) fn describe(&self, cx: &Context) -> String {
        let kept = self.lanes.kept().map(|(life, _)| life).filter(|_| !self.has_unacknowledged());
        match names(cx, self.unacknowledged_receivers().chain(kept)) {
            names if names.is_empty() => "their receivers".to_owned(),
            names => names,
        }
    }

    /// Warns if this node stops with messages for members that are within their grace.
    pub(crate) fn warn_of_kept_messages(&self, cx: &Context) {
        let names = names(cx, self.lanes.kept().map(|(life, _)| life));
        if !names.is_empty() {
            let text = format!(
                "this node stops while it cannot reach {names}, so the messages that it has kept \
                 during message_grace are dropped"
            );
            cx.store.warn_of_unfinished_work("stalled_receiver", text);
        }
    }

    /// Tells the receivers that lack messages of this node's departure, over TCP.
    pub(crate) fn notify_receivers(&mut self, cx: &mut Context) {
        self.lanes.send_ends(cx);
    }

    /// The tags with which this node departs: those of its settings, and one more if receivers lack
    /// messages.
    pub(crate) fn tags_of_departure(&self, cx: &Context) -> Tags {
        let may_run = |life: LifeId| self.reunions.may_run(cx, life);
        let mut skipped = self.reunions.skipped(cx);
        skipped.retain(|life| may_run(*life));
        let ends = self.lanes.unacknowledged_ends().filter(|(life, _)| may_run(*life));
        // A skipped member must not reach its end. Unlike `skipped`, the ends are never left out.
        let ends: Vec<_> =
            ends.map(|(life, end)| (life, end + u64::from(skipped.contains(&life)))).collect();
        skipped.retain(|life| ends.iter().all(|(listed, _)| listed != life));
        let tags = cx.settings.published_tags();
        undelivered::add_tag(&tags, ends.into_iter(), &skipped).unwrap_or(tags)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::settings::Settings;
    use crate::engine::testing::{START, engine, record};
    use crate::model::MemberStatus;
    use crate::wire::frame::Record;

    #[test]
    fn departure_names_a_receiver_whose_id_was_taken_while_it_may_still_run() {
        let first = record(LifeId(2), 1, MemberStatus::Alive);
        for (has_left, keeps_address, is_named) in
            [(false, false, true), (true, false, false), (false, true, false)]
        {
            let mut engine = engine(Settings::default());
            engine.merge_for_test(START, LifeId(2), first.clone());
            if has_left {
                engine.merge_for_test(START, LifeId(2), record(LifeId(2), 1, MemberStatus::Left));
            }
            let second = record(LifeId(3), 1, MemberStatus::Alive);
            let address = if keeps_address { first.address } else { "10.9.9.9:1".parse().unwrap() };
            let (id, generation) = (first.id.clone(), first.generation + 1);
            engine.merge_for_test(START, LifeId(3), Record { id, generation, address, ..second });
            engine.cx.store.messages.counters.direct_messages_sent.add(1);
            let tags = engine.messaging.tags_of_departure(&engine.cx);
            assert_eq!(undelivered::end_for(&tags, LifeId(2)).is_some(), is_named);
        }
    }
}
