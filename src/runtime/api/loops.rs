//! Tracks who reads each listener, so that a leaving node waits for a loop on another thread or
//! task, but never for the caller of `leave` itself.

use std::sync::{Arc, Weak};
use std::task::Waker;

use crate::lock::Mutex;
use crate::store::events::queue::{Queue, ReaderMode};

thread_local! {
    /// Identifies a thread. Unlike a `ThreadId`, it also shows when the thread has ended.
    static THREAD: Arc<()> = Arc::default();
}

/// The thread, and perhaps the task, that makes a call.
pub(super) struct Caller {
    thread: Weak<()>,
    /// The address of the task's waker data. It is only compared.
    task: Option<usize>,
}

impl Caller {
    /// The current thread, which blocks during the call.
    pub(super) fn thread() -> Caller {
        Caller { thread: THREAD.try_with(Arc::downgrade).unwrap_or_default(), task: None }
    }

    /// The task that is being polled with `waker`.
    pub(super) fn task(waker: &Waker) -> Caller {
        Caller { task: Some(waker.data().addr()), ..Caller::thread() }
    }

    /// Whether this caller can go on while `leaver` waits.
    pub(super) fn can_continue_during(&self, leaver: &Caller) -> bool {
        match (self.task, leaver.task) {
            (Some(own), Some(other)) => own != other,
            _ => self.thread.strong_count() > 0 && !self.thread.ptr_eq(&leaver.thread),
        }
    }
}

/// The loop over one listener.
pub(super) struct Loop {
    queue: Arc<Queue>,
    /// The latest reader, while a leaving node would wait for it.
    reader: Mutex<Option<Caller>>,
}

impl Loop {
    /// Notes that `caller` asks for the next message.
    pub(super) fn note_reader(&self, caller: Caller) {
        let was_serving = self.reader.lock().replace(caller).is_some();
        if !was_serving {
            self.queue.set_reader_mode(ReaderMode::Serving);
        }
    }
}

/// The loops of a node's listeners.
#[derive(Default)]
pub(in crate::runtime) struct Loops(Mutex<Vec<Weak<Loop>>>);

impl Loops {
    /// Registers a listener's queue. The node does not wait for it before its first read.
    pub(super) fn add(&self, queue: Arc<Queue>) -> Arc<Loop> {
        queue.set_reader_mode(ReaderMode::Tracked);
        let added = Arc::new(Loop { queue, reader: Mutex::default() });
        let mut loops = self.0.lock();
        // Only when the vector is full, so that many listeners do not take quadratic time.
        if loops.len() == loops.capacity() {
            loops.retain(|each| each.strong_count() > 0);
        }
        loops.push(Arc::downgrade(&added));
        added
    }

    /// Stops waiting for the loops that cannot continue while `leaver` waits. Their next
    /// read resumes the waiting.
    pub(super) fn release_blocked_by(&self, leaver: &Caller) {
        let loops: Vec<Arc<Loop>> = self.0.lock().iter().filter_map(Weak::upgrade).collect();
        for each in loops {
            let mut reader = each.reader.lock();
            if reader.take_if(|reader| !reader.can_continue_during(leaver)).is_some() {
                each.queue.set_reader_mode(ReaderMode::Tracked);
            }
        }
    }
}
