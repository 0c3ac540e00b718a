//! Follows the messages of a batch from the take to their handlers.
//!
//! A binding takes many messages at once, but runs their handlers one at a time. If the library
//! counted the whole batch as read, it could neither refuse the waiting requests of a listener that
//! ends, nor tell a leaving node when the handlers have finished.

use std::collections::VecDeque;
use std::sync::Arc;

use crate::model::event::kind;
use crate::store::events::Event;
use crate::store::events::queue::mailbox::{Mailboxes, RunningBatch};
use crate::store::events::queue::subscription::{Pending, Ticket};
use crate::time::Time;

/// What the reader of a queue promises.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ReaderMode {
    /// Nothing. A message counts as handled once it is taken.
    #[default]
    Plain,
    /// It calls [`super::Queue::begin`] right before it handles each message.
    Tracked,
    /// Like `Tracked`, and it is a loop that returns to the queue after each batch. A leaving node
    /// waits for it.
    Serving,
    /// Like `Serving`, and it calls the application's callbacks. A leaving node also lets it finish
    /// its current batch, with events of any kind.
    Callbacks,
}

/// One request, or consecutive messages of one listener.
struct Taken {
    listener: Ticket,
    node: Arc<Mailboxes>,
    /// The request's ID, or 0 for messages.
    request: u64,
    expires: Time,
    count: usize,
}

/// The messages of the last batch that are not finished.
#[derive(Default)]
pub(super) struct Reader {
    mode: ReaderMode,
    /// Those whose handlers have not started, oldest first.
    waiting: VecDeque<Taken>,
    /// The listener whose handler is running.
    running: Option<(Ticket, Arc<Mailboxes>)>,
    is_handling_request: bool,
    /// The batch contains a warning or a log line.
    has_lines: bool,
    /// The subscriptions whose callbacks the batch calls, other than for warnings and log lines.
    called: Vec<Ticket>,
    /// One for each leaving node that waits for the end of the batch.
    awaited: Vec<RunningBatch>,
}

impl Reader {
    pub(super) fn set_mode(&mut self, mode: ReaderMode) {
        if mode == ReaderMode::Plain {
            self.finish_batch();
        }
        if mode != ReaderMode::Callbacks {
            self.awaited.clear();
        }
        self.mode = mode;
    }

    pub(super) fn is_tracked(&self) -> bool {
        self.mode != ReaderMode::Plain
    }

    pub(super) fn is_serving(&self) -> bool {
        matches!(self.mode, ReaderMode::Serving | ReaderMode::Callbacks)
    }

    /// Whether the batch calls the callback of a subscription.
    pub(super) fn is_calling(&self, subscription: Ticket) -> bool {
        self.mode == ReaderMode::Callbacks && self.called.contains(&subscription)
    }

    pub(super) fn await_batch(&mut self, node: &Arc<Mailboxes>) {
        self.awaited.push(RunningBatch::new(node));
    }

    pub(super) fn has_unfinished_lines(&self) -> bool {
        self.has_lines
    }

    /// Notes events that are being taken from a subscription.
    pub(super) fn on_taken(&mut self, pending: &Pending, events: &[Event]) {
        let is_line = |event: &Event| event.kind & (kind::WARNING | kind::LOG) != 0;
        self.has_lines |= events.iter().any(is_line);
        if self.mode == ReaderMode::Callbacks && !events.iter().all(is_line) {
            self.called.push(pending.ticket);
        }
        let Some(node) = pending.subscriber.mailboxes.as_ref() else { return };
        let is_tracked = self.mode != ReaderMode::Plain;
        let messages = events.iter().filter(|event| is_tracked && event.kind == kind::MESSAGE);
        for view in messages.filter_map(|event| event.entry.as_ref()) {
            let (listener, request) = (pending.ticket, view.entry.seq());
            match self.waiting.back_mut() {
                Some(last) if last.listener == listener && last.request == 0 && request == 0 => {
                    last.count += 1;
                }
                _ => {
                    let (node, expires) = (node.clone(), view.entry.head().expires);
                    self.waiting.push_back(Taken { listener, node, request, expires, count: 1 });
                }
            }
        }
    }

    /// Starts the next message, or the request with this ID. Returns whether its handler may run.
    pub(super) fn begin(&mut self, request: u64, now: impl FnOnce() -> Time) -> bool {
        if self.mode == ReaderMode::Plain {
            return true;
        }
        self.finish_running();
        let Some(at) = self.waiting.iter().position(|taken| taken.request == request) else {
            // A request that is missing here was refused.
            return request == 0;
        };
        let taken = &mut self.waiting[at];
        let is_wanted = request == 0 || now() < taken.expires;
        self.running = Some((taken.listener, taken.node.clone()));
        self.is_handling_request = request != 0;
        taken.count -= 1;
        if taken.count == 0 {
            self.waiting.remove(at);
        }
        is_wanted
    }

    /// Notes that the reader has returned to the queue.
    pub(super) fn finish_batch(&mut self) {
        self.has_lines = false;
        self.called.clear();
        self.awaited.clear();
        self.finish_running();
        self.waiting.drain(..).for_each(|taken| taken.node.on_work_finished());
    }

    fn finish_running(&mut self) {
        if let Some((_, node)) = self.running.take() {
            node.on_work_finished();
        }
    }

    /// Refuses the waiting requests of a listener.
    pub(super) fn refuse_requests(&mut self, listener: Ticket) {
        self.waiting.retain(|taken| {
            let is_refused = taken.listener == listener && taken.request != 0;
            if is_refused {
                taken.node.leave(|leftovers| leftovers.requests.push(taken.request));
            }
            !is_refused
        });
    }

    /// Drops the waiting messages of a listener that has ended, and refuses its requests.
    pub(super) fn forget(&mut self, listener: Ticket) {
        self.refuse_requests(listener);
        self.waiting.retain(|taken| taken.listener != listener);
    }

    /// Whether the batch has unfinished messages of a listener.
    pub(super) fn is_busy_with(&self, listener: Ticket) -> bool {
        self.running.as_ref().is_some_and(|(running, _)| *running == listener)
            || self.waiting.iter().any(|taken| taken.listener == listener)
    }

    /// Whether a serving reader is in the handler of a listener's message. A request counts as
    /// unfinished until it is answered instead.
    pub(super) fn is_handling_message(&self, listener: Ticket) -> bool {
        let is_running = self.running.as_ref().is_some_and(|(running, _)| *running == listener);
        is_running && self.is_serving() && !self.is_handling_request
    }

    /// Number of a listener's waiting messages, without requests.
    pub(super) fn count_waiting(&self, listener: Ticket) -> usize {
        let messages = self.waiting.iter().filter(|it| it.listener == listener && it.request == 0);
        messages.map(|taken| taken.count).sum()
    }
}
