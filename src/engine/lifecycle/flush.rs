//! The flush of a stopping node: the handoff of its entries and the delivery of its last messages,
//! which run side by side.

use crate::engine::context::Context;
use crate::engine::lifecycle::handoff::Handoff;
use crate::engine::messaging::{Messaging, Sending};
use crate::engine::sync::Sync;
use crate::error::Status;
use crate::time::Time;

/// The parts of the flush that have not ended.
#[derive(Debug)]
pub(crate) struct Flush {
    handoff: Option<Box<Handoff>>,
    /// When the node gives up on its messages, even if their receivers make progress.
    messages_until: Option<Time>,
}

impl Flush {
    pub(super) fn new(handoff: Option<Handoff>, messages_until: Time) -> Flush {
        Flush { handoff: handoff.map(Box::new), messages_until: Some(messages_until) }
    }

    /// The flush of a node that closes without leaving. It hands off no entries.
    pub(super) fn at_close(cx: &Context) -> Flush {
        debug_assert!(cx.store.messages.reception.is_closed(), "no handler runs after a close");
        cx.store.flush.begin_messages();
        Flush::new(None, cx.now + cx.store.flush_time_max())
    }

    pub(super) fn handoff(&mut self) -> Option<&mut Handoff> {
        self.handoff.as_deref_mut()
    }

    pub(super) fn sending(&self) -> Sending {
        if self.messages_until.is_some() { Sending::Urgent } else { Sending::Ended }
    }

    pub(super) fn due(&self) -> Time {
        let handoff = self.handoff.as_ref().map_or(Time::NEVER, |handoff| handoff.due());
        handoff.min(self.messages_until.unwrap_or(Time::NEVER))
    }

    pub(super) fn has_ended(&self) -> bool {
        self.handoff.is_none() && self.messages_until.is_none()
    }

    /// Continues both parts. `is_announcing`: the node also waits for acknowledgements.
    pub(super) fn advance(
        &mut self,
        cx: &mut Context,
        messaging: &Messaging,
        sync: &mut Sync,
        is_announcing: bool,
    ) {
        if let Some(handoff) = self.handoff.take_if(|handoff| handoff.advance(cx, is_announcing)) {
            // This node may be the last one from which they can become synced.
            handoff.unsynced_holders().for_each(|peer| sync.confirm_flush(cx, peer));
        }
        let is_over = |until: &mut Time| *until <= cx.now || !messaging.has_receiver_to_await(cx);
        if self.messages_until.take_if(is_over).is_some() {
            end_messages(cx, messaging);
        }
    }

    pub(super) fn describe(&self, cx: &Context, messaging: &Messaging) -> String {
        if self.messages_until.is_some() {
            format!("its last messages are on their way to {}", messaging.describe(cx))
        } else {
            "its last writes are still being flushed".to_owned()
        }
    }
}

fn end_messages(cx: &Context, messaging: &Messaging) {
    let failure = messaging.has_unacknowledged().then(|| {
        format!(
            "its last messages may be lost: {} did not acknowledge them in time (leave_timeout \
             is {} s)",
            messaging.describe(cx),
            cx.settings.leave_timeout.as_secs_f64()
        )
    });
    if let Some(reason) = &failure {
        cx.warn_now("stalled_receiver", Status::Timeout, format!("this node stops, and {reason}"));
    }
    messaging.warn_of_kept_messages(cx);
    cx.store.end_message_flush(failure);
}
