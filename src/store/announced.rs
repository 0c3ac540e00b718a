//! Requests of the application to wait until all peers have this node's current record.
//!
//! Each wait takes a ticket. The engine confirms tickets in order, so two counters are enough.

use std::sync::atomic::{AtomicU64, Ordering};

use crate::store::Store;

/// The highest ticket that was taken, and the highest that is confirmed.
#[derive(Debug, Default)]
pub(super) struct Tickets {
    taken: AtomicU64,
    confirmed: AtomicU64,
}

impl Store {
    /// Takes a ticket for the record as it is now, and wakes the engine.
    pub fn request_announcement(&self) -> u64 {
        let ticket = self.announcements.taken.fetch_add(1, Ordering::SeqCst) + 1;
        self.wake_engine();
        ticket
    }

    /// The highest ticket that was taken.
    pub(crate) fn announcement_requested(&self) -> u64 {
        self.announcements.taken.load(Ordering::SeqCst)
    }

    /// Whether all peers have the record of this ticket.
    pub fn is_announced(&self, ticket: u64) -> bool {
        self.announcements.confirmed.load(Ordering::SeqCst) >= ticket
    }

    /// Ends the waits up to this ticket.
    pub(crate) fn confirm_announcement(&self, ticket: u64) {
        self.announcements.confirmed.fetch_max(ticket, Ordering::SeqCst);
        self.check_goals();
    }
}
