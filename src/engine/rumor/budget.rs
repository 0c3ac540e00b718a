//! The limit on the bytes of one kind of rumor. Its second half is a reserve for repeats and for
//! quiet owners, so that one busy source cannot delay the others.
//!
//! Prompt acknowledgements of entries and batches return their bytes, so the budget works as a
//! congestion window. For example, B acknowledges A's rumors within 1 ms, and A can spend the same
//! bytes again every millisecond. Once B falls behind, A is left with the base rate.

use std::time::Duration;

use crate::collections::hash::HashMap;
use crate::collections::token_bucket::TokenBucket;
use crate::model::LifeId;
use crate::time::Time;

/// An owner is busy if it has sent a rumor within this time. It exceeds the longest pause between
/// the rumors of an owner that writes all the time.
const BUSY_TIME: Duration = Duration::from_millis(20);

/// Number of noted owners from which the quiet ones are removed. It trades memory against scans.
const OWNERS_KEPT: usize = 256;

/// Share of the bytes above the reserve that are left after a few rumors, but not during a burst.
const QUIET_SHARE: f64 = 0.75;

/// Share of the bytes above the reserve that refunds can restore. It is below [`QUIET_SHARE`], so
/// that a busy owner shares its work with relays instead of sending every copy itself.
const REFUNDED_SHARE: f64 = 0.5;

/// Bytes that may be sent now.
#[derive(Debug)]
pub(super) struct Budget {
    bucket: TokenBucket,
    reserve: f64,
    /// Time of the last rumor of each owner.
    spent: HashMap<LifeId, Time>,
}

impl Budget {
    /// A full budget. `rate` in bytes per second, `burst` in bytes.
    pub(super) fn new(now: Time, (rate, burst): (f64, f64)) -> Budget {
        let bucket = TokenBucket::new(now, rate, burst);
        Budget { bucket, reserve: burst / 2.0, spent: HashMap::default() }
    }

    /// Takes bytes out if enough are left. A busy owner may not use the reserve.
    pub(super) fn spend(&mut self, now: Time, owner: Option<LifeId>, bytes: usize) -> bool {
        let Some(owner) = owner else { return self.bucket.spend(now, bytes, 0.0) };
        let is_busy = self.spent.get(&owner).is_some_and(|at| *at + BUSY_TIME > now);
        if !is_busy && self.spent.len() >= OWNERS_KEPT {
            self.spent.retain(|_, at| *at + BUSY_TIME > now);
        }
        let is_allowed = self.bucket.spend(now, bytes, if is_busy { self.reserve } else { 0.0 });
        if is_allowed {
            self.spent.insert(owner, now);
        }
        is_allowed
    }

    /// Returns bytes that have left the network without meeting congestion.
    pub(super) fn refund(&mut self, bytes: usize) {
        self.bucket.refund(bytes, self.reserve * (1.0 + REFUNDED_SHARE));
    }

    /// Bytes that may be spent on a wider tree. None during a burst, whose later rumors would have
    /// to wait for them.
    pub(super) fn spare(&mut self, now: Time) -> usize {
        let spare = (self.reserve * QUIET_SHARE) as usize;
        if self.wait_for(now, spare).is_zero() { spare } else { 0 }
    }

    /// Time until bytes can be spent without the reserve.
    pub(super) fn wait_for(&mut self, now: Time, bytes: usize) -> Duration {
        self.bucket.spend(now, 0, 0.0); // Fills the bucket up to now.
        self.bucket.wait_for(bytes, self.reserve)
    }
}
