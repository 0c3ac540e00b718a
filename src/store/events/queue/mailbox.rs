//! Accounts for the unread messages of listeners. Unlike entries, messages cannot be conflated, so
//! their memory is counted and bounded.

use std::collections::VecDeque;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use crate::collections::hash::HashMap;
use crate::lock::Mutex;
use crate::model::LifeId;
use crate::store::entries::entry::Entry;

/// The part of a message's memory, in bytes, that each of its listeners needs: a mark and a slot.
pub(super) const SLOT_BYTES: usize = 64;

/// What all mailboxes of a node share.
pub(in crate::store) struct Mailboxes {
    /// Memory in bytes of all unread messages.
    pub unread: AtomicUsize,
    /// The node is leaving, so its engine waits for handlers and for `open_requests`.
    pub is_leaving: AtomicBool,
    /// Number of [`OpenRequest`] values.
    pub open_requests: AtomicUsize,
    /// Number of [`RunningBatch`] values.
    pub running_batches: AtomicUsize,
    has_leftovers: AtomicBool,
    /// No other lock is taken under this one.
    leftovers: Mutex<Leftovers>,
    wake_engine: Box<dyn Fn() + Send + Sync>,
}

/// Work that mailboxes leave to the store, because they run under a queue's lock.
#[derive(Default)]
pub(in crate::store) struct Leftovers {
    /// Topics that have lost a listener.
    pub topics: Vec<Box<str>>,
    /// Unread requests of listeners that have ended, or whose node is leaving.
    pub requests: Vec<u64>,
    /// Unread requests that a full receive buffer has dropped.
    pub overflowed: Vec<u64>,
    /// Number of messages that ended listeners had not handled.
    pub discarded: usize,
}

impl Mailboxes {
    pub(in crate::store) fn new(wake_engine: Box<dyn Fn() + Send + Sync>) -> Mailboxes {
        let (unread, is_leaving, open_requests, has_leftovers, leftovers) = Default::default();
        Mailboxes {
            unread,
            is_leaving,
            open_requests,
            running_batches: AtomicUsize::new(0),
            has_leftovers,
            leftovers,
            wake_engine,
        }
    }

    /// Lets a leaving node check whether its drain is finished.
    pub(super) fn on_work_finished(&self) {
        if self.is_leaving.load(Ordering::SeqCst) {
            (self.wake_engine)();
        }
    }

    pub(super) fn leave(&self, add: impl FnOnce(&mut Leftovers)) {
        add(&mut self.leftovers.lock());
        self.has_leftovers.store(true, Ordering::SeqCst);
        (self.wake_engine)();
    }

    /// Takes the leftovers. Costs one load if there are none.
    pub(in crate::store) fn take_leftovers(&self) -> Option<Leftovers> {
        let flag = &self.has_leftovers;
        (flag.load(Ordering::SeqCst) && flag.swap(false, Ordering::SeqCst))
            .then(|| std::mem::take(&mut *self.leftovers.lock()))
    }
}

/// Guard: a request of this node whose outcome the application has not read.
pub(in crate::store) struct OpenRequest(Arc<Mailboxes>);

impl OpenRequest {
    pub(in crate::store) fn new(mailboxes: &Arc<Mailboxes>) -> OpenRequest {
        mailboxes.open_requests.fetch_add(1, Ordering::SeqCst);
        OpenRequest(mailboxes.clone())
    }
}

impl Drop for OpenRequest {
    fn drop(&mut self) {
        self.0.open_requests.fetch_sub(1, Ordering::SeqCst);
        self.0.on_work_finished();
    }
}

impl fmt::Debug for OpenRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("OpenRequest")
    }
}

/// Guard: a batch of callbacks that this node lets finish before it announces its departure.
pub(super) struct RunningBatch(Arc<Mailboxes>);

impl RunningBatch {
    pub(super) fn new(mailboxes: &Arc<Mailboxes>) -> RunningBatch {
        mailboxes.running_batches.fetch_add(1, Ordering::SeqCst);
        RunningBatch(mailboxes.clone())
    }
}

impl Drop for RunningBatch {
    fn drop(&mut self) {
        self.0.running_batches.fetch_sub(1, Ordering::SeqCst);
        self.0.on_work_finished();
    }
}

/// Counts the one copy of a message against the receive buffer, while any listener holds it.
pub(in crate::store) struct Charge {
    all: Arc<Mailboxes>,
    bytes: usize,
}

impl Charge {
    pub(in crate::store) fn new(all: &Arc<Mailboxes>, message: &Entry) -> Arc<Charge> {
        let bytes = message.memory() - SLOT_BYTES;
        all.unread.fetch_add(bytes, Ordering::Relaxed);
        Arc::new(Charge { all: all.clone(), bytes })
    }
}

impl Drop for Charge {
    fn drop(&mut self) {
        self.all.unread.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}

/// One listener's reference to an unread message.
pub(super) struct Slot {
    pub mark: u32,
    /// The request's ID, or 0.
    pub request: u64,
    pub charge: Arc<Charge>,
}

impl Slot {
    /// The memory in bytes that only this slot keeps in use.
    pub(super) fn exclusive_bytes(&self) -> usize {
        SLOT_BYTES + if Arc::strong_count(&self.charge) == 1 { self.charge.bytes } else { 0 }
    }
}

/// What a listener has lost to a full receive buffer.
#[derive(Default)]
pub(in crate::store) struct Dropped {
    pub messages: usize,
    /// Memory in bytes, without the messages that other listeners still hold.
    pub freed: usize,
}

/// The unread messages of one listener.
pub(super) struct Mailbox {
    pub all: Arc<Mailboxes>,
    topic: Box<str>,
    /// The unread marks, oldest first. Excludes `leading_gaps`.
    pub marks: VecDeque<Slot>,
    /// Memory in bytes of `marks`, including what other listeners share.
    pub bytes: usize,
    /// The gap marks that replace dropped messages, by sender. They precede all of `marks`.
    pub leading_gaps: HashMap<LifeId, u32>,
    /// The gap marks that no message of their sender follows yet.
    pub trailing_gaps: HashMap<LifeId, u32>,
    /// The node is stopping. The requests among `marks` were refused, and new ones are too.
    pub refuses_requests: bool,
}

impl Mailbox {
    pub(super) fn new(all: Arc<Mailboxes>, topic: Box<str>) -> Mailbox {
        let (marks, leading_gaps, trailing_gaps) = Default::default();
        Mailbox {
            all,
            topic,
            marks,
            bytes: 0,
            leading_gaps,
            trailing_gaps,
            refuses_requests: false,
        }
    }
}

impl Drop for Mailbox {
    fn drop(&mut self) {
        self.all.unread.fetch_sub(self.marks.len() * SLOT_BYTES, Ordering::Relaxed);
        self.all.leave(|leftovers| {
            leftovers.topics.push(std::mem::take(&mut self.topic));
            leftovers
                .requests
                .extend(self.marks.iter().map(|slot| slot.request).filter(|id| *id != 0));
        });
    }
}
