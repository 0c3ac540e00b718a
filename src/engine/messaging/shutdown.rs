//! What a node that uses messages does before it stops.
//!
//! 1. *Drain.* A leaving node withdraws its topics, and delays its departure notice until peers
//!    know that, its handlers have answered, and responsive receivers have its messages. Otherwise
//!    each rolling restart would fail the requests in flight.
//! 2. *Flush.* It then retransmits until each receiver has acknowledged everything, or has made
//!    no progress for `leave_timeout`.
//!
//! A node that closes without leaving only flushes.

use crate::engine::context::Context;
use crate::engine::coordination::confirmation::names;
use crate::engine::messaging::lanes::Lanes;
use crate::engine::messaging::sender::LATE;
use crate::engine::pace::timeouts::Wait;
use crate::engine::timers::Timer;
use crate::error::Status;
use crate::time::Time;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Shutdown {
    #[default]
    NotStarted,
    /// Peers may not know yet that the topics are withdrawn.
    Withdrawing {
        until: Time,
        flush_until: Time,
    },
    Draining {
        /// Until then, a request that a peer's confirmation has overtaken may still arrive.
        stragglers: Option<Time>,
        until: Time,
        flush_until: Time,
    },
    Flushing {
        until: Time,
    },
    Done,
}

/// Names the members that have not acknowledged all messages.
pub(super) fn describe(cx: &Context, lanes: &Lanes) -> String {
    match names(cx, lanes.unacknowledged().map(|(life, _)| life)) {
        names if names.is_empty() => "their receivers".to_owned(),
        names => names,
    }
}

impl Shutdown {
    pub(super) fn start(cx: &Context, is_leaving: bool) -> Shutdown {
        cx.store.flush.begin_messages();
        let flush_until = cx.now + cx.store.flush_time_max();
        if !is_leaving {
            return Shutdown::Flushing { until: flush_until };
        }
        cx.store.withdraw_interests(cx.now);
        Shutdown::Withdrawing { until: cx.now + cx.settings.leave_timeout, flush_until }
    }

    pub(super) fn due(self) -> Time {
        match self {
            Shutdown::Draining { stragglers, until, .. } => stragglers.unwrap_or(until),
            Shutdown::Withdrawing { until, .. } | Shutdown::Flushing { until } => until,
            Shutdown::NotStarted | Shutdown::Done => Time::NEVER,
        }
    }

    /// Returns true once, when the node must announce its departure.
    pub(super) fn end_drain(&mut self, cx: &mut Context, lanes: &Lanes) -> bool {
        let messages = &cx.store.messages;
        if let Shutdown::Withdrawing { until, flush_until } = *self
            && (messages.interest.unconfirmed().is_none()
                || !cx.store.is_synced()
                || until <= cx.now)
        {
            let delay =
                lanes.recent_senders(cx.now).map(|(life, _)| cx.timeout(life, Wait::Path)).max();
            let stragglers = delay.map(|delay| until.min(cx.now + delay));
            *self = Shutdown::Draining { stragglers, until, flush_until };
            cx.timers.hasten(Timer::Messages, self.due());
        }
        let Shutdown::Draining { ref mut stragglers, until, flush_until } = *self else {
            return false;
        };
        stragglers.take_if(|end| *end <= cx.now);
        let is_drained = stragglers.is_none()
            && !lanes.recent_senders(cx.now).any(|(_, lane)| lane.is_incomplete())
            && (messages.reception.is_closed() || !messages.requests.has_incoming(cx.now))
            && !messages.buffer.is_due()
            && lanes.unacknowledged().all(|(life, lane)| lane.is_stuck(cx, life, LATE));
        let is_over = is_drained || until <= cx.now;
        if is_over {
            *self = Shutdown::Flushing { until: flush_until };
        }
        is_over
    }

    /// Returns true once, when the flush has ended.
    pub(super) fn end_flush(&mut self, cx: &Context, lanes: &Lanes) -> bool {
        let Shutdown::Flushing { until } = *self else { return false };
        let is_flushed = lanes.unacknowledged().next().is_none();
        let timeout = cx.settings.leave_timeout;
        if cx.now < until
            && lanes.unacknowledged().any(|(life, lane)| !lane.is_stuck(cx, life, timeout))
        {
            return false;
        }
        let failure = (!is_flushed).then(|| {
            format!(
                "its last messages may be lost: {} did not acknowledge them in time \
                 (leave_timeout is {} s)",
                describe(cx, lanes),
                timeout.as_secs_f64()
            )
        });
        if let Some(why) = &failure {
            cx.warn_now("stalled_receiver", Status::Timeout, format!("this node stops, and {why}"));
        }
        cx.store.end_message_flush(failure);
        *self = Shutdown::Done;
        true
    }
}
