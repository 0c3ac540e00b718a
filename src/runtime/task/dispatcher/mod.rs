//! The thread that calls the callbacks of a node, one at a time, with no lock held.
//!
//! A callback may end subscriptions and close nodes, which waits for callbacks.
//! [`Dispatcher::wait_for`] finds waits that would never end, also across nodes, so that the call
//! fails instead. Called by `api` and by the end of a node; takes events from the store.

use std::cell::RefCell;
use std::collections::HashMap;
use std::mem::ManuallyDrop;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;

use crate::error::{Error, Result, Status, node_closed};
use crate::lock::{Condvar, Mutex};
use crate::model::event::{Level, kind};
use crate::runtime::host::panics::caught;
use crate::runtime::host::{clock, floats, fork, signals};
use crate::store::Store;
use crate::store::consensus::Check;
use crate::store::events::Event;
use crate::store::events::hub::{Filter, Subject};
use crate::store::events::queue::{Queue, ReaderMode, TakeError};

/// Number of events taken from the queue at a time.
const BATCH: usize = 64;
/// Number of warnings and log lines kept for a subscription whose callback is slow.
const LINES: usize = 1024;

thread_local! {
    /// Dispatchers, by address, that wait for this thread: its own, and those whose callbacks it is
    /// dropping, which may run code of the host.
    ///
    /// Has no destructor, because a callback may call `exit`: that first ends the thread-local
    /// variables, then runs the host's handlers, which may close the node.
    static HERE: ManuallyDrop<RefCell<Vec<usize>>> =
        const { ManuallyDrop::new(RefCell::new(Vec::new())) };
}

/// Waits between dispatchers, by address. (a, b): a waits for a thread that waits for b.
static WAITS: fork::PerProcess<Mutex<Vec<(usize, usize)>>> = fork::PerProcess::new();

/// Guard: marks this thread as waiting for a dispatcher.
pub(crate) struct Waiting(Vec<(usize, usize)>);

impl Drop for Waiting {
    fn drop(&mut self) {
        if self.0.is_empty() {
            return;
        }
        let mut waits = WAITS.get(Mutex::default).lock();
        for edge in &self.0 {
            if let Some(i) = waits.iter().position(|other| other == edge) {
                waits.swap_remove(i);
            }
        }
    }
}

/// Whether a chain of waits leads from `from` to one of `ends`.
fn reaches(waits: &[(usize, usize)], from: usize, ends: &[usize]) -> bool {
    let mut seen = vec![from];
    let mut next = 0;
    while let Some(&at) = seen.get(next) {
        if ends.contains(&at) {
            return true;
        }
        next += 1;
        for &(_, to) in waits.iter().filter(|(waiting, _)| *waiting == at) {
            if !seen.contains(&to) {
                seen.push(to);
            }
        }
    }
    false
}

/// Guard: marks this thread as running a callback of a dispatcher, for which it must therefore not
/// wait.
struct Within;

impl Within {
    fn new(dispatcher: usize) -> Within {
        HERE.with(|here| here.borrow_mut().push(dispatcher));
        Within
    }
}

impl Drop for Within {
    fn drop(&mut self) {
        HERE.with(|here| {
            let mut here = here.borrow_mut();
            here.pop();
            if here.is_empty() {
                // Nothing else frees it.
                *here = Vec::new();
            }
        });
    }
}

/// A callback in its dispatcher's table, which it leaves once it was dropped.
struct Slot {
    state: Mutex<SlotState>,
    dropped: Condvar,
}

struct SlotState {
    /// `None` while it runs.
    callback: Option<Callback>,
    /// Set when the callback must not be called any more.
    ended: bool,
    is_dropped: bool,
}

impl Slot {
    fn new(callback: Callback) -> Slot {
        let state = SlotState { callback: Some(callback), ended: false, is_dropped: false };
        Slot { state: Mutex::new(state), dropped: Condvar::new() }
    }

    /// Takes the callback out to call it.
    fn begin(&self) -> Option<Callback> {
        let mut state = self.state.lock();
        if state.ended {
            return None;
        }
        state.callback.take()
    }

    /// Puts the callback back after a call; returns it, to be dropped, if it was ended meanwhile.
    fn finish(&self, callback: Callback) -> Option<Callback> {
        let mut state = self.state.lock();
        if state.ended {
            return Some(callback);
        }
        state.callback = Some(callback);
        None
    }

    /// Ends the calls. If the callback runs now, the dispatcher's thread drops it afterwards.
    fn end(&self) -> SlotEnd {
        let mut state = self.state.lock();
        if std::mem::replace(&mut state.ended, true) {
            return SlotEnd::Before;
        }
        state.callback.take().map_or(SlotEnd::Running, SlotEnd::Idle)
    }

    fn wait_dropped(&self) {
        let mut state = self.state.lock();
        while !state.is_dropped {
            state = self.dropped.wait(state);
        }
    }
}

/// How [`Slot::end`] found the callback.
enum SlotEnd {
    /// Ended before.
    Before,
    /// It runs now.
    Running,
    /// The caller must drop it.
    Idle(Callback),
}

/// A host's function, called for each event of one subscription.
pub(crate) type Callback = Box<dyn FnMut(&Event) + Send>;

/// A function that is called once, when something has ended.
pub(crate) type AtEnd = Box<dyn FnOnce() + Send>;

struct Inner {
    store: Arc<Store>,
    queue: Arc<Queue>,
    slots: Mutex<HashMap<u64, Arc<Slot>>>,
    ending: AtomicBool,
    end: Mutex<End>,
}

/// The end of the thread, and the function to call then. Whichever comes last of the two makes the
/// call.
#[derive(Default)]
struct End {
    /// The thread makes no calls any more.
    reached: bool,
    at_end: Option<AtEnd>,
}

#[derive(Default)]
struct Thread {
    started: bool,
    handle: Option<JoinHandle<()>>,
    /// Set when no thread may be started any more.
    closed: bool,
}

/// Calls the callbacks of one node. The first subscription starts its thread.
pub(crate) struct Dispatcher {
    inner: Arc<Inner>,
    thread: Mutex<Thread>,
}

impl Dispatcher {
    /// A dispatcher without a thread.
    pub(crate) fn new(store: Arc<Store>) -> Dispatcher {
        let inner = Inner {
            store,
            queue: Queue::new(LINES),
            slots: Mutex::default(),
            ending: AtomicBool::new(false),
            end: Mutex::default(),
        };
        inner.queue.set_reader_mode(ReaderMode::Callbacks);
        Dispatcher { inner: Arc::new(inner), thread: Mutex::default() }
    }

    /// Returns a guard to hold while this thread waits for the dispatcher. `None` if the wait would
    /// never end, because this thread runs or drops a callback for which the dispatcher waits,
    /// directly or through other dispatchers.
    pub(crate) fn wait_for(&self) -> Option<Waiting> {
        let here = HERE.with(|here| here.borrow().clone());
        if here.is_empty() {
            return Some(Waiting(Vec::new())); // no dispatcher waits for this thread
        }
        let me = self.inner.address();
        // Checked and noted under one lock, so that of two threads that would wait for each other
        // one gets `None`.
        let mut waits = WAITS.get(Mutex::default).lock();
        if reaches(&waits, me, &here) {
            return None;
        }
        let edges: Vec<_> = here.into_iter().map(|waiting| (waiting, me)).collect();
        waits.extend_from_slice(&edges);
        Some(Waiting(edges))
    }

    /// Keeps a leaving node from waiting for callbacks that are blocked by the calling thread.
    pub(crate) fn stop_serving_if_blocked(&self) {
        if self.wait_for().is_none() {
            self.inner.queue.set_reader_mode(ReaderMode::Tracked);
        }
    }

    /// Whether a callback computes parts of values for a consensus check.
    pub(crate) fn computes(&self, check: &Check) -> bool {
        check.is_computed_by(&self.inner.store, &self.inner.queue)
    }

    /// Whether `sub` has a callback that was not dropped yet.
    pub(crate) fn has(&self, sub: u64) -> bool {
        self.inner.slots.lock().contains_key(&sub)
    }

    /// Number of callbacks.
    pub(crate) fn count(&self) -> usize {
        self.inner.slots.lock().len()
    }

    /// Subscribes `callback`. On failure it is returned, and was not called.
    pub(crate) fn subscribe(
        &self,
        filter: Filter,
        sub: u64,
        callback: Callback,
    ) -> std::result::Result<(), (Error, Callback)> {
        if let Err(e) = self.start() {
            return Err((e, callback));
        }
        // Held until the subscription is made: its first events must find the callback, and an
        // ending dispatcher must not drop callbacks meanwhile.
        let mut slots = self.inner.slots.lock();
        let (store, queue, now) = (&self.inner.store, &self.inner.queue, clock::now());
        let subscribed = match filter.subject {
            Subject::Topic(_) => store.listen(now, filter, queue, (sub, sub)),
            _ => store.subscribe(now, filter, queue, sub, sub).map_err(|_| node_closed()),
        };
        match subscribed {
            Ok(()) => {
                slots.insert(sub, Arc::new(Slot::new(callback)));
                Ok(())
            }
            Err(error) => Err((error, callback)),
        }
    }

    fn start(&self) -> Result<()> {
        let mut thread = self.thread.lock();
        if thread.closed {
            return Err(node_closed());
        }
        if thread.started {
            return Ok(());
        }
        let inner = self.inner.clone();
        let builder = std::thread::Builder::new().name("gossip-events".into());
        let handle =
            signals::with_quiet_mask(|| builder.spawn(move || inner.run())).map_err(|e| {
                Error::new(Status::NoResources, format!("cannot start the callback thread: {e}"))
                    .caused_by(e)
            })?;
        *thread = Thread { started: true, handle: Some(handle), closed: false };
        Ok(())
    }

    /// Ends a subscription without waiting for a running callback. Returns false if it has ended
    /// before or never was.
    pub(crate) fn unsubscribe_nowait(&self, sub: u64) -> bool {
        self.inner.slot(sub).is_some_and(|slot| self.end_one(sub, &slot))
    }

    /// Ends a subscription and waits until its callback was dropped, also if another call ended it.
    /// Returns whether this call ended it.
    pub(crate) fn unsubscribe(&self, sub: u64) -> bool {
        let Some(slot) = self.inner.slot(sub) else { return false };
        let first = self.end_one(sub, &slot);
        slot.wait_dropped();
        first
    }

    fn end_one(&self, sub: u64, slot: &Slot) -> bool {
        let end = slot.end();
        if matches!(end, SlotEnd::Before) {
            return false;
        }
        self.inner.store.hub.unsubscribe(sub);
        if let SlotEnd::Idle(callback) = end {
            self.inner.drop_callback(sub, slot, callback);
        }
        true
    }

    /// Ends the thread after the hub was closed: it delivers the waiting events, drops all
    /// callbacks and calls `at_end`.
    pub(crate) fn end(&self, at_end: AtEnd) {
        let started = {
            let mut thread = self.thread.lock();
            thread.closed = true;
            thread.started
        };
        if !started {
            self.inner.queue.close();
            return at_end();
        }
        {
            let mut end = self.inner.end.lock();
            if !end.reached {
                end.at_end = Some(at_end);
                drop(end);
                self.inner.ending.store(true, Ordering::SeqCst);
                self.inner.queue.wake();
                return;
            }
        }
        at_end();
    }

    /// Waits for the thread, after [`Dispatcher::end`] has called back.
    pub(crate) fn join(&self) {
        let handle = self.thread.lock().handle.take();
        if let Some(handle) = handle {
            // Joining panics if the host has ended the thread by other means.
            let _ = caught(|| handle.join());
        }
    }
}

impl Inner {
    fn run(self: Arc<Self>) {
        floats::reset();
        let within = Within::new(self.address());
        // If the loop panics, the callbacks still end, so that closing the node does not wait for
        // ever.
        if let Err(panic) = caught(|| self.deliver_all()) {
            self.store
                .log(Level::Error, "runtime", || format!("the callback thread died: {panic}"));
        }
        let _ = caught(|| self.queue.close());
        let slots: Vec<_> =
            self.slots.lock().iter().map(|(sub, slot)| (*sub, slot.clone())).collect();
        for (sub, slot) in slots {
            match slot.end() {
                SlotEnd::Idle(callback) => self.drop_callback(sub, &slot, callback),
                // Another thread is dropping it.
                SlotEnd::Before | SlotEnd::Running => slot.wait_dropped(),
            }
        }
        drop(within);
        let at_end = {
            let mut end = self.end.lock();
            end.reached = true;
            end.at_end.take()
        };
        if let Some(at_end) = at_end {
            at_end();
        }
    }

    fn deliver_all(&self) {
        loop {
            // Read before taking, so that events offered before the end are taken after it.
            let ending = self.ending.load(Ordering::SeqCst);
            let timeout = if ending { Some(std::time::Duration::ZERO) } else { None };
            match self.queue.take(BATCH, timeout, &clock::now) {
                Ok(events) => events.iter().for_each(|event| self.deliver(event)),
                Err(TakeError::Timeout) if ending => return,
                Err(TakeError::Closed) => return,
                Err(TakeError::Timeout | TakeError::Interrupted | TakeError::Busy) => {}
            }
        }
    }

    fn deliver(&self, event: &Event) {
        let Some(slot) = self.slot(event.sub) else { return };
        let Some(mut callback) = slot.begin() else { return };
        let request = event.entry.as_ref().map_or(0, |view| view.entry.seq());
        let is_wanted = event.kind != kind::MESSAGE || self.queue.begin(request, &clock::now);
        let result = if is_wanted { caught(|| callback(event)) } else { Ok(()) };
        if let Some(ended) = slot.finish(callback) {
            self.drop_callback(event.sub, &slot, ended);
        }
        if let Err(panic) = result {
            // A log line about a log line would reach the same callback again, without end.
            if event.kind != kind::LOG {
                self.store
                    .log(Level::Error, "runtime", || format!("a callback has panicked: {panic}"));
            }
        }
    }

    fn slot(&self, sub: u64) -> Option<Arc<Slot>> {
        self.slots.lock().get(&sub).cloned()
    }

    /// Drops a callback, which runs code of the host. Calls that end the subscription or the node
    /// wait for it.
    fn drop_callback(&self, sub: u64, slot: &Slot, callback: Callback) {
        let within = Within::new(self.address());
        // A panic in it must not end the thread.
        let _ = caught(|| drop(callback));
        drop(within);
        self.slots.lock().remove(&sub);
        slot.state.lock().is_dropped = true;
        slot.dropped.notify_all();
    }

    fn address(&self) -> usize {
        std::ptr::from_ref(self) as usize
    }
}

#[cfg(test)]
mod tests;
