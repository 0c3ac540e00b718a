//! A queue of events, taken in batches: at most one event per key and member waits, with the newest
//! version.
//!
//! A queue serves any number of subscriptions of any number of nodes. Its waiting events are
//! *marks* (`mark.rs`): a mark holds the newest version of an entry or view of a member, and counts
//! the changes that it stands for. So a queue never outgrows the state, however slow the host is,
//! and nothing is lost. `subscription` has the rules.
//!
//! The hub offers to it; the runtime and the C ABI take from it. May use the store's entries and
//! members. Under its lock the queue calls signals, and reads the members and the journals.

mod batch;
pub(in crate::store) mod bundle;
mod delivered;
mod followed;
mod handlers;
mod kept;
mod mailbox;
mod mark;
mod member_mark;
mod merged;
pub(in crate::store) mod merging;
mod notify;
mod reader;
mod rows;
mod state;
mod subscription;
#[cfg(test)]
pub(in crate::store) mod tests;

use std::sync::Arc;
use std::time::Duration;

use crate::lock::{Condvar, Mutex, MutexGuard};
use crate::store::entries::entry::Entry;
use crate::store::entries::journals::Appended;
use crate::store::events::Event;
use crate::store::events::queue::batch::Batch;
pub(in crate::store) use crate::store::events::queue::mailbox::{
    Charge, Dropped, Mailboxes, OpenRequest,
};
use crate::store::events::queue::mark::MarkList;
pub(in crate::store) use crate::store::events::queue::mark::Note;
use crate::store::events::queue::notify::{Notified, Request};
pub use crate::store::events::queue::reader::ReaderMode;
pub use crate::store::events::queue::state::Signal;
use crate::store::events::queue::state::{State, Wake};
pub(super) use crate::store::events::queue::subscription::{
    Change, End, Subscriber, Subscriptions, Ticket,
};
use crate::store::events::queue::subscription::{Lists, Pending};
use crate::store::members::{MemberView, Members};
use crate::time::Time;

/// Maximum number of events in one batch if a take is called with `max` 0.
pub const BATCH_MAX: usize = 65_536;

/// A batch ends with the event that brings its values to this number of bytes. Bindings copy a
/// batch, and 256 values of 15 MiB are more than most processes have room for.
const BATCH_BYTES: usize = 1 << 20;

/// Number of lines kept for each subscription if a queue is made with `lines` 0.
pub const DEFAULT_LINES: usize = 1024;

/// Number of marks moved under one hold of the lock, which bounds how long an offer waits.
const STRIDE: usize = 256;

/// A queue of events.
///
/// Hubs offer to it and one thread at a time takes from it. All calls may be made from any thread;
/// only [`Queue::take`] waits.
pub struct Queue {
    state: Mutex<State>,
    changed: Condvar,
    lines: usize,
}

/// Why a take returned no events.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TakeError {
    /// No event came in time.
    Timeout,
    /// [`Queue::wake`] was called.
    Interrupted,
    /// Another thread is taking from the queue.
    Busy,
    /// The queue was closed.
    Closed,
}

impl Queue {
    /// An empty queue that keeps the newest `lines` warnings, log lines and refusals of each
    /// subscription; 0 stands for [`DEFAULT_LINES`].
    pub fn new(lines: usize) -> Arc<Queue> {
        let lines = if lines == 0 { DEFAULT_LINES } else { lines };
        Arc::new(Queue { state: Mutex::default(), changed: Condvar::new(), lines })
    }

    /// Adds a signal, which the queue keeps until it is dropped. Raises it at once if a take would
    /// return at once.
    pub fn add_signal(&self, signal: Box<dyn Signal>) {
        let mut state = self.state.lock();
        if state.raised {
            signal.raise();
        }
        state.signals = state.signals.iter().cloned().chain([Arc::from(signal)]).collect();
    }

    /// Gives `other` one event `READY` with `tag` as soon as a take of this queue would return at
    /// once, which may be now. Replaces an earlier request that is not due yet.
    pub fn notify(&self, other: &Arc<Queue>, tag: u64) {
        let other = Arc::<Queue>::downgrade(other);
        let mut state = self.state.lock();
        state.request = Some(Request { other, tag });
        state.reader.finish_batch();
        notify::deliver(self.unlock(state));
    }

    /// Takes up to `max` events, oldest first; 0 stands for [`BATCH_MAX`]. Returns fewer if their
    /// values are large.
    ///
    /// Waits up to `timeout` for the first event; without one, for ever. `clock` gives the present
    /// time for expiry and for `taken_at` of the events; it is called without a lock held. One
    /// thread takes at a time.
    ///
    /// After [`Queue::wake`] one more take may return events; the take after it returns
    /// `Interrupted` in any case, so that a busy queue does not hide the wake-up.
    pub fn take(
        &self,
        max: usize,
        timeout: Option<Duration>,
        clock: &dyn Fn() -> Time,
    ) -> Result<Vec<Event>, TakeError> {
        let max = if max == 0 { BATCH_MAX } else { max };
        {
            let mut state = self.state.lock();
            if state.closed {
                return Err(TakeError::Closed);
            }
            if std::mem::replace(&mut state.taking, true) {
                return Err(TakeError::Busy);
            }
            state.reader.finish_batch();
        }
        let _turn = Turn(self);
        let mut now = clock();
        let deadline = timeout.map(|timeout| now + timeout);
        loop {
            let mut state = self.state.lock();
            if state.closed {
                return Err(TakeError::Closed);
            }
            if state.wake == Wake::Due {
                return self.interrupted(&mut state);
            }
            if !state.ready.is_empty() {
                let mut batch = Batch::default();
                state = self.fill(&mut batch, state, max, now);
                if state.wake == Wake::Requested && !batch.events.is_empty() {
                    state.wake = Wake::Due;
                }
                self.settle(&mut state);
                if !batch.events.is_empty() {
                    drop(state);
                    let events = batch.finish(now);
                    if !events.is_empty() {
                        return Ok(events);
                    }
                    now = clock();
                    if deadline.is_some_and(|deadline| deadline <= now) {
                        return Err(TakeError::Timeout);
                    }
                    continue;
                }
                if state.closed {
                    return Err(TakeError::Closed);
                }
            }
            if state.wake != Wake::No {
                return self.interrupted(&mut state);
            }
            // An event may have come while `fill` released the lock.
            if !state.answers_at_once() {
                let left = deadline.map(|deadline| deadline.since(now));
                state.is_waiting = left != Some(Duration::ZERO);
                let (after, over) = match left {
                    None => (self.changed.wait(state), false),
                    Some(Duration::ZERO) => (state, true),
                    Some(left) => self.changed.wait_for(state, left),
                };
                state = after;
                state.is_waiting = false;
                if over && !state.answers_at_once() {
                    return Err(TakeError::Timeout);
                }
            }
            drop(state);
            now = clock();
        }
    }

    /// Moves up to `max` events into `batch`. Releases the lock from time to time.
    fn fill<'a>(
        &'a self,
        batch: &mut Batch,
        mut state: MutexGuard<'a, State>,
        max: usize,
        now: Time,
    ) -> MutexGuard<'a, State> {
        let mut moved = 0;
        while batch.events.len() < max && batch.bytes < BATCH_BYTES && !state.ready.is_empty() {
            batch.pop(&mut state, max, now);
            moved += 1;
            if moved % STRIDE == 0 {
                state = self.after_others(state);
            }
        }
        state
    }

    /// Lets waiting offers go first.
    fn after_others<'a>(&'a self, state: MutexGuard<'a, State>) -> MutexGuard<'a, State> {
        drop(state);
        self.state.let_others_in();
        self.state.lock()
    }

    fn interrupted(&self, state: &mut State) -> Result<Vec<Event>, TakeError> {
        state.wake = Wake::No;
        self.settle(state);
        Err(TakeError::Interrupted)
    }

    /// Makes the waiting take return `Interrupted`, or the next one if none waits; see
    /// [`Queue::take`].
    pub fn wake(&self) {
        let mut state = self.state.lock();
        if state.wake == Wake::No {
            state.wake = Wake::Requested;
        }
        notify::deliver(self.unlock(state));
    }

    /// Closes the queue: takes return `Closed`, waiting events are dropped, its subscriptions end.
    /// Signals stay raised.
    pub fn close(&self) {
        let mut state = self.state.lock();
        if std::mem::replace(&mut state.closed, true) {
            return;
        }
        let tickets: Vec<Ticket> = state.subs.iter().flatten().map(|it| it.ticket).collect();
        tickets.into_iter().for_each(|ticket| state.discard_backlog(ticket));
        let subs = std::mem::take(&mut state.subs);
        let slab = std::mem::take(&mut state.slab);
        state.ready = MarkList::default();
        state.free = Vec::new();
        state.ready_tags = Default::default();
        notify::deliver(self.unlock(state));
        drop(slab);
        for pending in subs.into_iter().flatten() {
            if let Some(owner) = pending.subscriber.owner.upgrade() {
                owner.forget(pending.subscriber.sub);
            }
        }
    }

    /// Whether a take would return at once, with events or an error.
    #[cfg(test)]
    pub fn is_ready(&self) -> bool {
        self.state.lock().answers_at_once()
    }

    /// Whether [`Queue::close`] was called.
    pub fn is_closed(&self) -> bool {
        self.state.lock().closed
    }

    /// Notifies the signals if the queue has become ready, or is no longer ready.
    fn settle(&self, state: &mut State) {
        let now = state.answers_at_once();
        if now != state.raised {
            state.raised = now;
            for signal in state.signals.iter() {
                if now {
                    signal.raise();
                } else {
                    signal.clear();
                }
            }
        }
    }

    /// Ends a change that may have made the queue ready: settles it and releases the lock. Returns
    /// the request of [`Queue::notify`] if that is due.
    #[must_use]
    fn unlock(&self, mut state: MutexGuard<'_, State>) -> Option<Request> {
        let rises = state.answers_at_once() && !std::mem::replace(&mut state.raised, true);
        let signals = (rises && !state.signals.is_empty()).then(|| state.signals.clone());
        self.settle(&mut state);
        if !state.raised {
            return None;
        }
        let (request, is_waiting) = (state.request.take(), std::mem::take(&mut state.is_waiting));
        // First, because the woken thread would otherwise wait again, for the lock.
        drop(state);
        if is_waiting {
            self.changed.notify_all();
        }
        if let Some(signals) = signals {
            signals.iter().for_each(|signal| signal.raise());
            // A take may have emptied the queue, and cleared the signals before they were raised.
            let state = self.state.lock();
            if !state.raised {
                signals.iter().for_each(|signal| signal.clear());
            }
        }
        request
    }

    /// Adds a subscription; `None` if the queue is closed.
    pub(super) fn register(&self, subscriber: Subscriber) -> Option<Ticket> {
        let mut state = self.state.lock();
        if state.closed {
            return None;
        }
        state.serial += 1;
        let slot = match state.free.pop() {
            Some(slot) => slot,
            None => {
                state.subs.push(None);
                (state.subs.len() - 1) as u32
            }
        };
        let ticket = Ticket { slot, serial: state.serial };
        state.subs[slot as usize] = Some(Box::new(Pending::new(ticket, subscriber, self.lines)));
        Some(ticket)
    }

    /// Removes a subscription and its waiting events. Returns whether it was there.
    pub(super) fn unregister(&self, ticket: Ticket) -> bool {
        let mut state = self.state.lock();
        let Some((pending, _)) = state.find(ticket) else { return false };
        pending.dead = true;
        state.discard_backlog(ticket);
        let mut page = 0;
        // A page at a time, because the whole state may wait.
        while state.pending(ticket).is_some_and(|p| p.live > 0) && page < state.slab.pages() {
            let mut removed = Vec::new();
            for at in state.slab.owned_in(page, ticket.slot) {
                removed.extend(state.remove_dead(ticket.slot, at));
            }
            page += 1;
            // A take that finds the queue empty now must be notified of the next event.
            self.settle(&mut state);
            drop(state);
            drop(removed);
            state = self.state.lock();
        }
        if state.pending(ticket).is_some() {
            state.release(ticket.slot);
        }
        self.settle(&mut state);
        true
    }

    /// Offers a change of an entry.
    pub(super) fn offer_entry(
        &self,
        ticket: Ticket,
        entry: &Entry,
        hash: u32,
        change: Change,
        now: Time,
    ) {
        self.offer(ticket, |pending, lists| pending.entry(lists, entry, hash, change, now));
    }

    /// Like [`Queue::offer_entry`], but wakes nobody. If it returns true, the caller must call
    /// [`Queue::announce`] soon.
    pub(super) fn offer_entry_quietly(
        &self,
        ticket: Ticket,
        (entry, hash): (&Entry, u32),
        change: Change,
        now: Time,
    ) -> bool {
        let mut state = self.state.lock();
        let Some((pending, mut lists)) = state.find(ticket) else { return false };
        pending.entry(&mut lists, entry, hash, change, now);
        !std::mem::replace(&mut state.is_unannounced, true)
    }

    /// Wakes the host for the events that were offered quietly.
    pub(super) fn announce(&self) {
        let mut state = self.state.lock();
        state.is_unannounced = false;
        notify::deliver(self.unlock(state));
    }

    /// Offers the version of a shared value, with the value that it replaces.
    pub(super) fn offer_shared(&self, ticket: Ticket, change: (&Entry, Option<&Entry>), hash: u32) {
        self.offer(ticket, |pending, lists| pending.shared(lists, change, hash));
    }

    /// Offers new entries of a journal.
    pub(super) fn offer_appended(&self, ticket: Ticket, appended: &Appended) {
        self.offer(ticket, |pending, lists| pending.appended(lists, appended));
    }

    /// Offers messages, each with its charge, to a listener. Returns false if it has ended.
    pub(super) fn offer_messages(
        &self,
        ticket: Ticket,
        messages: &[bundle::Unread],
        charges: &[Arc<Charge>],
    ) -> bool {
        self.offer(ticket, |pending, lists| pending.messages(lists, messages, charges))
            == Some(true)
    }

    /// Memory in bytes of a listener's unread messages.
    pub(super) fn unread_bytes(&self, ticket: Ticket) -> usize {
        self.state.lock().pending(ticket).map_or(0, Pending::unread_bytes)
    }

    /// Drops `bytes` of a listener's oldest messages.
    pub(super) fn drop_oldest(&self, ticket: Ticket, bytes: usize) -> Dropped {
        self.offer(ticket, |pending, lists| pending.drop_oldest(lists, bytes)).unwrap_or_default()
    }

    /// Offers a change of a member.
    pub(super) fn offer_member(&self, ticket: Ticket, event: u32, view: &MemberView, hash: u32) {
        self.offer(ticket, |pending, lists| pending.member(lists, event, view, hash));
    }

    /// Offers an event in words.
    pub(super) fn offer_note(&self, ticket: Ticket, note: &Note) {
        self.offer(ticket, |pending, lists| pending.note(lists, note));
    }

    /// Offers `SYNCED`.
    pub(super) fn offer_synced(&self, ticket: Ticket) {
        self.offer(ticket, |pending, lists| pending.synced(lists));
    }

    /// Notes that the merged result of a subscription may have changed.
    pub(super) fn offer_merged(&self, ticket: Ticket) {
        self.offer(ticket, |pending, lists| pending.mark_merged(lists));
    }

    /// Adds initial entries to a subscription that is being set up. Returns whether it is still
    /// there: a host may end it, its queue or its node meanwhile.
    pub(super) fn collect<'a>(
        &self,
        ticket: Ticket,
        entries: impl Iterator<Item = (&'a Entry, u32)>,
    ) -> bool {
        let mut entries = entries.peekable();
        let mut is_there = true;
        while is_there && entries.peek().is_some() {
            let added = self.offer(ticket, |pending, lists| {
                for (entry, hash) in entries.by_ref().take(STRIDE) {
                    pending.collect(lists, entry, hash);
                }
            });
            is_there = added.is_some();
        }
        is_there
    }

    /// Ends the set-up of a subscription: makes its initial entries takeable, after the present
    /// members. `hash` gives a member's hash if the member is wanted. Returns whether the
    /// subscription was still there.
    pub(super) fn finish(
        &self,
        ticket: Ticket,
        members: &Members,
        hash: impl Fn(&MemberView) -> Option<u32>,
    ) -> bool {
        self.offer(ticket, |pending, _| pending.begin_listing());
        // Not under the queue's lock, because a large table takes long to list.
        let listed = members.list(true);
        self.offer(ticket, |pending, lists| pending.finish(lists, listed, hash)).is_some()
    }

    /// Ends a subscription of a node from which nothing will come any more: its waiting events can
    /// still be taken, then `CLOSED`.
    pub(super) fn end(&self, ticket: Ticket, end: &End) {
        self.offer(ticket, |pending, lists| pending.end(lists, end));
    }

    fn offer<R>(
        &self,
        ticket: Ticket,
        put: impl FnOnce(&mut Pending, &mut Lists<'_>) -> R,
    ) -> Option<R> {
        let mut state = self.state.lock();
        let (pending, mut lists) = state.find(ticket)?;
        let result = put(pending, &mut lists);
        notify::deliver(self.unlock(state));
        Some(result)
    }
}

impl Notified for Queue {
    fn put_ready(&self, tag: u64) -> Option<Request> {
        let mut state = self.state.lock();
        if !state.closed {
            state.mark_ready(tag);
        }
        self.unlock(state)
    }
}

/// Guard: ends a take, also after a panic.
struct Turn<'a>(&'a Queue);

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        self.0.state.lock().taking = false;
    }
}
