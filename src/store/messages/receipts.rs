//! How far the receivers have acknowledged this node's envelopes.
//!
//! A *ticket* is the number of envelopes so far. The engine reports its progress only while a
//! caller has a ticket that some receiver has not reached.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::SeqCst;

use crate::lock::Mutex;
use crate::model::LifeId;

/// Each number counts the envelopes that precede the oldest unacknowledged envelope.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Progress {
    /// Number of envelopes that the engine has taken from the send buffer.
    pub taken: u64,
    /// For all present receivers.
    pub flushed: u64,
    /// For the responsive receivers.
    pub delivered: u64,
    /// For each receiver that has a backlog, and that an ordered send waits for.
    pub awaited: Vec<(LifeId, u64)>,
    /// For the unreachable receiver that is furthest behind.
    pub kept: Option<(LifeId, u64)>,
}

impl Progress {
    pub(crate) fn up_to(taken: u64) -> Progress {
        Progress { taken, flushed: taken, delivered: taken, awaited: Vec::new(), kept: None }
    }
}

#[derive(Default)]
struct State {
    /// The last report. Its `flushed` and `delivered` never fall, although a receiver may return.
    progress: Progress,
    /// How often messages have been dropped, and how many of these losses a wait has reported.
    losses: u64,
    reported: u64,
}

/// What has become of the messages of a ticket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Receipt {
    Pending,
    /// Only unreachable members lack them, such as this one.
    Kept(LifeId),
    Lost,
    Received,
}

#[derive(Default)]
pub(crate) struct Receipts {
    requested: AtomicU64,
    flushed: AtomicU64,
    /// Like `flushed`, but for the unreachable receivers too.
    received: AtomicU64,
    state: Mutex<State>,
}

impl Receipts {
    pub(super) fn request(&self, ticket: u64) {
        self.requested.store(ticket, SeqCst);
    }

    /// The highest ticket that the present receivers have not reached.
    pub(crate) fn open_flush(&self) -> Option<u64> {
        Some(self.requested.load(SeqCst)).filter(|ticket| *ticket > self.flushed.load(SeqCst))
    }

    /// Whether the engine must report its progress.
    pub(crate) fn is_open(&self) -> bool {
        self.requested.load(SeqCst) > self.received.load(SeqCst)
    }

    /// Returns whether anything has changed.
    pub(crate) fn confirm(&self, mut progress: Progress) -> bool {
        let mut state = self.state.lock();
        let received = progress.kept.map_or(progress.flushed, |kept| kept.1.min(progress.flushed));
        let has_received = self.received.fetch_max(received, SeqCst) < received;
        progress.flushed = progress.flushed.max(self.flushed.fetch_max(progress.flushed, SeqCst));
        progress.delivered = progress.delivered.max(state.progress.delivered);
        let former = std::mem::replace(&mut state.progress, progress);
        has_received || former != state.progress
    }

    /// Call it before dropping the messages for a member that may still run.
    pub(crate) fn note_loss(&self) {
        self.state.lock().losses += 1;
    }

    /// The number of losses that a new wait ignores.
    pub(crate) fn past_losses(&self, may_wait: bool) -> u64 {
        let state = self.state.lock();
        if may_wait { state.losses } else { state.reported }
    }

    pub(super) fn is_flushed(&self, ticket: u64) -> bool {
        self.flushed.load(SeqCst) >= ticket
    }

    pub(super) fn is_delivered(&self, ticket: u64) -> bool {
        self.state.lock().progress.delivered >= ticket
    }

    /// Whether an ordered send has nothing to wait for at these members.
    pub(super) fn is_ordered(&self, ticket: u64, receivers: &[LifeId]) -> bool {
        let progress = &self.state.lock().progress;
        let is_missing = |(life, at): &(LifeId, u64)| *at < ticket && receivers.contains(life);
        progress.taken >= ticket && !progress.awaited.iter().any(is_missing)
    }

    /// `is_idle`: the send buffer was empty just before this call.
    pub(super) fn receipt(&self, ticket: u64, past_losses: u64, is_idle: bool) -> Receipt {
        let mut state = self.state.lock();
        if state.losses > past_losses {
            state.reported = state.losses;
            return Receipt::Lost;
        }
        match state.progress.kept {
            _ if is_idle || self.received.load(SeqCst) >= ticket => Receipt::Received,
            Some((life, at)) if at < ticket && self.is_flushed(ticket) => Receipt::Kept(life),
            _ => Receipt::Pending,
        }
    }
}
