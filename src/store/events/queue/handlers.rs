//! The calls with which a queue's reader reports its progress, and a leaving node asks for it.

use std::sync::Arc;

use crate::store::events::queue::Queue;
use crate::store::events::queue::mailbox::Mailboxes;
use crate::store::events::queue::reader::ReaderMode;
use crate::store::events::queue::state::State;
use crate::store::events::queue::subscription::Ticket;
use crate::time::Time;

impl Queue {
    /// Sets what the reader promises from now on.
    pub fn set_reader_mode(&self, mode: ReaderMode) {
        let mut state = self.state.lock();
        let was_serving = state.reader.is_serving();
        state.reader.set_mode(mode);
        if was_serving && !state.reader.is_serving() {
            let listeners = state.subs.iter().flatten();
            let nodes = listeners.filter_map(|pending| pending.subscriber.mailboxes.as_ref());
            nodes.for_each(|node| node.on_work_finished());
        }
    }

    /// Notes that the reader is about to handle the next message of its batch, and has finished the
    /// previous one. `request` is the message's request ID, or 0. Returns false for a request that
    /// has expired or was refused; its handler must not run.
    pub fn begin(&self, request: u64, clock: &dyn Fn() -> Time) -> bool {
        let mut state = self.state.lock();
        !state.closed && state.reader.begin(request, clock)
    }

    /// Notes that the reader has handled its whole batch. A take and [`Queue::notify`] imply this.
    pub fn finish_batch(&self) {
        self.state.lock().reader.finish_batch();
    }

    /// Whether a serving reader has unread or unfinished messages of a listener.
    pub(in crate::store::events) fn is_busy_with(&self, listener: Ticket) -> bool {
        let state = self.state.lock();
        let has_unread = state.pending(listener).is_some_and(|it| it.unread_bytes() > 0);
        state.reader.is_serving() && (has_unread || state.reader.is_busy_with(listener))
    }

    /// Whether the reader's current batch calls the callback of a subscription.
    pub(in crate::store::events) fn is_calling(&self, subscription: Ticket) -> bool {
        self.state.lock().reader.is_calling(subscription)
    }

    /// Makes `node` wait for the reader's current batch if that calls the subscription's callback.
    pub(in crate::store::events) fn await_call(&self, subscription: Ticket, node: &Arc<Mailboxes>) {
        let reader = &mut self.state.lock().reader;
        if reader.is_calling(subscription) {
            reader.await_batch(node);
        }
    }

    /// Whether the reader has taken all events of a subscription, and finished its warnings.
    pub(in crate::store::events) fn has_handled_lines(&self, subscription: Ticket) -> bool {
        let state = self.state.lock();
        !state.reader.has_unfinished_lines()
            && state.pending(subscription).is_some_and(|pending| pending.live == 0)
    }

    /// Number of a listener's messages that are waiting or being handled, without requests.
    pub(in crate::store::events) fn count_unfinished(&self, listener: Ticket) -> usize {
        let state = self.state.lock();
        state.count_waiting(listener) + usize::from(state.reader.is_handling_message(listener))
    }

    /// Refuses the requests of a listener whose handlers have not started, now and later.
    pub(in crate::store::events) fn refuse_requests(&self, listener: Ticket) {
        let mut state = self.state.lock();
        state.reader.refuse_requests(listener);
        if let Some((pending, _)) = state.find(listener) {
            pending.refuse_requests();
        }
    }
}

impl State {
    /// Number of a listener's messages whose handlers have not started. A plain reader has none,
    /// because it does not say what it handles.
    fn count_waiting(&self, listener: Ticket) -> usize {
        let pending = self.pending(listener).filter(|_| self.reader.is_tracked());
        pending.map_or(0, |it| it.count_unread(&self.slab) + self.reader.count_waiting(listener))
    }

    /// Drops the batch of a listener that ends, and tells its node how many messages it discards.
    pub(super) fn discard_backlog(&mut self, listener: Ticket) {
        let count = self.count_waiting(listener);
        let node = self.pending(listener).and_then(|it| it.subscriber.mailboxes.as_ref());
        if let Some(node) = node.filter(|_| count > 0) {
            node.leave(|leftovers| leftovers.discarded += count);
        }
        self.reader.forget(listener);
    }
}
