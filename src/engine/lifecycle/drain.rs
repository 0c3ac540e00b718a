//! Lets a leaving node finish the work that it has accepted.
//!
//! The drain comes before the announcement, because a departure ends all requests to this node, and
//! because handlers cannot write or send afterwards.

use crate::engine::context::Context;
use crate::engine::lifecycle::handoff;
use crate::engine::messaging::Messaging;
use crate::time::Time;

/// The deadlines of a shutdown. All count from the call of `leave`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Drain {
    /// The end of the withdrawal and the drain together.
    until: Time,
    /// The end of the wait for the callbacks that are running at the end of the drain.
    callbacks_until: Time,
    /// The end of the message flush that follows.
    messages_until: Time,
    /// The application's own timeout has ended the drain.
    is_cut_short: bool,
}

impl Drain {
    pub(super) fn start(cx: &Context) -> Drain {
        cx.store.begin_leaving();
        Drain {
            until: cx.now + cx.settings.leave_timeout,
            callbacks_until: cx.now + cx.settings.job_stop_time(),
            messages_until: cx.now + cx.store.flush_time_max(),
            is_cut_short: false,
        }
    }

    /// Ends the withdrawal and the drain at `now`.
    pub(super) fn cut_short(&mut self, now: Time) {
        self.is_cut_short |= now < self.until;
        self.until = self.until.min(now);
        self.callbacks_until = self.callbacks_until.min(now);
    }

    pub(super) fn due(self) -> Time {
        self.until
    }

    pub(super) fn has_timed_out(self, now: Time) -> bool {
        self.until <= now
    }

    pub(super) fn callbacks_due(self) -> Time {
        self.callbacks_until
    }

    /// Whether the departure must wait for a running callback, which may still write and send.
    pub(super) fn waits_for_callbacks(self, cx: &Context) -> bool {
        cx.store.has_awaited_callbacks()
            && cx.now < self.callbacks_until
            && !cx.store.messages.reception.is_closed()
    }

    /// Whether the callbacks have returned, and their replies have arrived. A departure that
    /// overtakes a reply would fail its request.
    pub(super) fn have_callbacks_finished(&mut self, cx: &Context, messaging: &Messaging) -> bool {
        if self.waits_for_callbacks(cx) {
            return false;
        }
        self.callbacks_until = self.callbacks_until.min(cx.now + cx.settings.leave_timeout);
        messaging.is_settled(cx) || self.callbacks_until <= cx.now
    }

    /// Gives the last messages of slow callbacks time to arrive.
    pub(super) fn after_callbacks(self, cx: &Context) -> Drain {
        Drain {
            messages_until: self.messages_until.max(cx.now + cx.settings.leave_timeout),
            ..self
        }
    }

    pub(super) fn messages_until(self) -> Time {
        self.messages_until
    }

    pub(super) fn is_finished(cx: &mut Context, messaging: &Messaging) -> bool {
        // Nobody waits for an application that has closed the node or is exiting. Its journals and
        // bans cannot wait for a cluster either, so the flush reports their loss instead.
        let waits_for_application = !cx.store.messages.reception.is_closed()
            && (cx.store.has_busy_handlers(cx.now)
                || cx.store.has_open_requests()
                || handoff::needs_join(cx));
        // In this order, because a handler queues its last message before it stops being busy.
        !waits_for_application && messaging.is_settled(cx)
    }

    /// Reports the messages that no loop was left to handle.
    pub(super) fn finish(cx: &Context) {
        let unhandled = cx.store.unhandled_messages(cx.now);
        // After a close, callbacks still get their messages.
        let is_closed = cx.store.messages.reception.is_closed() && !cx.store.is_frozen();
        if unhandled > 0 && !is_closed {
            let text = format!(
                "{unhandled} received messages and requests were not handled, because their \
                 handlers had stopped; close the node before you stop its listeners or exit"
            );
            cx.store.warn_of_unfinished_work("leave", text);
        }
    }

    /// Reports the unfinished work, and refuses the requests that no handler has started.
    pub(super) fn give_up(self, cx: &Context) {
        debug_assert!(self.has_timed_out(cx.now), "handlers get all of leave_timeout");
        if cx.store.messages.reception.is_closed() {
            return Drain::finish(cx);
        }
        let timeout = cx.settings.leave_timeout.as_secs_f64();
        let limit = match self.is_cut_short {
            true => "the timeout of leave; raise it".to_owned(),
            false => format!("leave_timeout ({timeout} s); raise leave_timeout"),
        };
        // A running callback gets more time.
        let running =
            if self.waits_for_callbacks(cx) { cx.store.count_awaited_callbacks() } else { 0 };
        let unfinished = [
            (
                cx.store.unhandled_messages(cx.now).saturating_sub(running),
                "received messages and requests were not handled",
            ),
            (cx.store.count_requests_in_flight(), "requests of this node got no reply"),
        ];
        for (count, what) in unfinished.into_iter().filter(|(count, _)| *count > 0) {
            let text = format!("{count} {what} within {limit}, or make the handlers faster");
            cx.store.warn_of_unfinished_work("leave", text);
        }
        cx.store.refuse_waiting_requests(cx.now);
    }

    pub(super) fn describe(cx: &Context, messaging: &Messaging) -> String {
        if cx.store.has_busy_handlers(cx.now) {
            "its handlers have not finished the messages that it has received".to_owned()
        } else if cx.store.has_open_requests() {
            "its own requests are still open".to_owned()
        } else {
            format!("its last messages are on their way to {}", messaging.describe(cx))
        }
    }
}
