//! Tracks who holds each candidate's term, so that a leaving node waits for work on another thread
//! or task, but never for the caller of `leave` itself.

use std::sync::{Arc, Weak};

use crate::lock::Mutex;
use crate::runtime::api::loops::Caller;
use crate::store::leaders::Seat;

/// The latest caller that has waited for a term of each candidate.
#[derive(Default)]
pub(in crate::runtime) struct Holders(Mutex<Vec<(Weak<Seat>, Caller)>>);

impl Holders {
    pub(super) fn note(&self, seat: &Arc<Seat>, holder: Caller) {
        let (mut all, seat) = (self.0.lock(), Arc::downgrade(seat));
        all.retain(|(other, _)| other.strong_count() > 0 && !other.ptr_eq(&seat));
        all.push((seat, holder));
    }

    /// Stops waiting for the work that cannot return while `leaver` waits.
    pub(super) fn release_blocked_by(&self, leaver: &Caller) {
        let all = self.0.lock();
        let blocked = all.iter().filter(|(_, holder)| !holder.can_continue_during(leaver));
        blocked.filter_map(|(seat, _)| seat.upgrade()).for_each(|seat| seat.stop_awaiting_work());
    }
}
