//! What rooms ask instead of reading the load and the surge.
//!
//! Only [`crate::engine::rumor`] reads these meters itself, because they choose the way of a rumor.
//! So this file and [`super::timeouts`] show all other effects of the two modes.

use std::time::Duration;

use crate::engine::pace::Pace;
use crate::time::Time;

impl Pace {
    /// Whether batches keep bringing newer entries, so that a peer is always a little ahead or
    /// behind. A transfer of the difference would never end.
    pub(in crate::engine) fn expects_batches(&self, now: Time) -> bool {
        self.load.is_high(now)
    }

    /// Time for which missing entries may still wait in queues. A sooner repair would make the
    /// queues longer.
    pub(in crate::engine) fn repair_delay(&self, now: Time) -> Duration {
        self.load.repair_delay(now).max(self.congestion.allowance(now))
    }

    /// Time that entries of this node need to spread in batches; zero while they do not use any.
    pub(in crate::engine) fn spread_time(&self, now: Time) -> Duration {
        self.load.queue_time(now)
    }

    /// Whether a difference is a reason to compare with more peers. Overloaded members always
    /// differ, and more comparisons would only add to their queues.
    pub(in crate::engine) fn may_compare_more(&self, now: Time) -> bool {
        !self.load.is_overload(now) && self.congestion.allowance(now).is_zero()
    }

    /// Whether comparisons of whole tables wait, because rumors are about to bring the difference.
    pub(in crate::engine) fn postpones_tables(&self, now: Time) -> bool {
        self.surge.is_spreading(now)
    }

    /// Whether groups carry new claims. They go on by themselves, and their senders wait for no
    /// row, so a record needs neither a rumor nor an acknowledgement of its own.
    pub(in crate::engine) fn expects_groups(&self, now: Time) -> bool {
        self.surge.is_high(now)
    }

    /// Whether newcomers are admitted one after the other, so that their records fill groups.
    pub(in crate::engine) fn queues_newcomers(&self, now: Time) -> bool {
        self.surge.is_high(now)
    }

    /// Whether accusations by newcomers are accepted without a probe. When many join at once, they
    /// make most accusations.
    pub(in crate::engine) fn trusts_newcomers(&self, now: Time) -> bool {
        self.surge.is_high(now)
    }
}
