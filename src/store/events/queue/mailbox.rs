//! Accounts for the unread messages of listeners. Unlike entries, messages cannot be conflated, so
//! their memory is counted and bounded.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use crate::collections::hash::HashMap;
use crate::lock::Mutex;
use crate::model::LifeId;

/// What all mailboxes of a node share.
pub(in crate::store) struct Mailboxes {
    /// Memory in bytes of all unread messages.
    pub unread: AtomicUsize,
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
    /// Requests that were dropped unread.
    pub requests: Vec<u64>,
}

impl Mailboxes {
    pub(in crate::store) fn new(wake_engine: Box<dyn Fn() + Send + Sync>) -> Mailboxes {
        let (unread, has_leftovers, leftovers) = Default::default();
        Mailboxes { unread, has_leftovers, leftovers, wake_engine }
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

/// The unread messages of one listener.
pub(super) struct Mailbox {
    pub all: Arc<Mailboxes>,
    topic: Box<str>,
    /// Each unread mark with its request ID or 0, oldest first. Excludes `leading_gaps`.
    pub marks: VecDeque<(u32, u64)>,
    /// Memory in bytes of `marks`.
    pub bytes: usize,
    /// The gap marks that replace dropped messages, by sender. They precede all of `marks`.
    pub leading_gaps: HashMap<LifeId, u32>,
    /// The gap marks that no message of their sender follows yet.
    pub trailing_gaps: HashMap<LifeId, u32>,
}

impl Mailbox {
    pub(super) fn new(all: Arc<Mailboxes>, topic: Box<str>) -> Mailbox {
        let (marks, leading_gaps, trailing_gaps) = Default::default();
        Mailbox { all, topic, marks, bytes: 0, leading_gaps, trailing_gaps }
    }
}

impl Drop for Mailbox {
    fn drop(&mut self) {
        self.all.unread.fetch_sub(self.bytes, Ordering::Relaxed);
        self.all.leave(|leftovers| {
            leftovers.topics.push(std::mem::take(&mut self.topic));
            leftovers.requests.extend(self.marks.iter().map(|mark| mark.1).filter(|id| *id != 0));
        });
    }
}
