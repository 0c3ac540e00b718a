//! Flood: the hosts of this node write faster than rumors can carry.
//!
//! The engine then takes their writes from the store at intervals. Meanwhile new values replace old
//! ones, and a key that is set and deleted leaves nothing. So the work of all members follows the
//! number of keys, and not the number of writes. Sync carries the entries, which takes a while if
//! they are many; the keys that are written most often are sent ahead of them.
//!
//! The interval doubles while the controller waits for acknowledgements, and halves otherwise.
//! Below its minimum, the flood ends.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::time::Duration;

use crate::model::keys::is_reserved;
use crate::store::entries::dirty::Written;
use crate::time::Time;

/// A flood also ends if the application writes fewer bytes than this in the longest interval.
const SLOW_BYTES: u64 = 64 * 1024;

/// Time until the first cut of a flood: the step of the runtime's timers.
const CUT_INTERVAL_MIN: Duration = Duration::from_millis(1);

/// Maximum time between two cuts. Each write may be this much later, so it is well below the
/// default gossip interval.
const CUT_INTERVAL_MAX: Duration = Duration::from_millis(100);

/// Overwritten or deleted writes per second from which cuts continue without congestion. Only a
/// tight loop reaches it, and rumors would turn its writes into work and tombstones everywhere.
const TIGHT_LOOP_RATE: f64 = 50e3;

/// Maximum number of keys of a cut that are sent ahead. Each needs a segment of its own, so more of
/// them would bring back the work that the cuts save.
const AHEAD_MAX: usize = 32;

/// The state of the writes when a cut is due.
#[derive(Clone, Copy, Debug)]
pub(in crate::engine) struct Cut {
    /// Total bytes that the application has written.
    pub written: u64,
    /// Number of writes since the last cut.
    pub writes: u64,
    /// Whether members have not kept up with the earlier cuts.
    pub is_late: bool,
}

/// Whether there is a flood, and the keys of the last cut that may be sent ahead.
#[derive(Debug, Default)]
pub(in crate::engine) struct Flood {
    /// Time of the next cut; `None` without a flood.
    next_cut: Option<Time>,
    /// Time from the last cut to the next.
    interval: Duration,
    /// No cut at all is due, so that members catch up for a proof of delivery.
    is_held: bool,
    /// The same for good, because a leaving node is handing off its entries.
    is_held_forever: bool,
    /// Bytes that hosts had written in all at the last cut.
    written: u64,
    /// Number of keys of the last cut, and of their writes.
    keys: u64,
    writes: u64,
    /// The keys with the most writes: that count, and their sequence number.
    busiest: BinaryHeap<Reverse<(u32, u64)>>,
}

impl Flood {
    /// Notes that entries are too many for rumors. `written`: bytes that hosts have written in all.
    pub(in crate::engine) fn begin(&mut self, now: Time, written: u64) {
        if self.next_cut.is_none() {
            self.plan_cut(now, CUT_INTERVAL_MIN, written);
        }
    }

    fn plan_cut(&mut self, now: Time, interval: Duration, written: u64) {
        (self.next_cut, self.interval, self.written) = (Some(now + interval), interval, written);
    }

    /// Time before which writes stay in the store; `None` without a flood.
    pub(in crate::engine) fn next_cut(&self) -> Option<Time> {
        self.next_cut
    }

    /// Whether new writes may be taken from the store.
    pub(in crate::engine) fn is_cut_due(&self, now: Time) -> bool {
        !self.is_held && !self.is_held_forever && self.next_cut.is_none_or(|at| at <= now)
    }

    /// Keeps all new writes in the store, or lets them go on.
    pub(in crate::engine) fn hold(&mut self, is_held: bool) {
        self.is_held = is_held;
    }

    /// Keeps all new writes in the store, whatever [`Flood::hold`] says from now on.
    pub(in crate::engine) fn hold_forever(&mut self) {
        self.is_held_forever = true;
    }

    /// Forgets the keys of the last cut, because the next cut begins.
    pub(in crate::engine) fn clear_keys(&mut self) {
        (self.keys, self.writes) = (0, 0);
        self.busiest.clear();
    }

    /// Plans the cut after the one that is due, or ends the flood.
    pub(in crate::engine) fn on_cut_due(&mut self, now: Time, cut: Cut) {
        // The last cut's keys estimate how many of the new writes remain.
        let coalesced = cut.writes.saturating_sub(self.keys) as f64;
        let is_tight_loop = coalesced >= TIGHT_LOOP_RATE * self.interval.as_secs_f64();
        let interval = if cut.is_late || is_tight_loop {
            CUT_INTERVAL_MAX.min(2 * self.interval)
        } else {
            self.interval / 2
        };
        // Only the longest interval shows this, because a busy application may pause briefly.
        let has_slowed_down =
            self.interval == CUT_INTERVAL_MAX && cut.written - self.written < SLOW_BYTES;
        if interval < CUT_INTERVAL_MIN || has_slowed_down {
            self.next_cut = None;
        } else {
            self.plan_cut(now, interval, cut.written);
        }
    }

    /// Notes a key of the cut. Reserved keys come first, because heartbeats and bans are urgent.
    pub(in crate::engine) fn note(&mut self, key: &Written) {
        self.keys += 1;
        self.writes += u64::from(key.writes);
        let rank = if is_reserved(key.entry.key()) { u32::MAX } else { key.writes };
        if rank > 1 {
            self.busiest.push(Reverse((rank, key.entry.seq())));
            if self.busiest.len() > AHEAD_MAX {
                self.busiest.pop();
            }
        }
    }

    /// Takes the sequence numbers of the keys that were written more often than the average key of
    /// the last cut, the busiest first.
    pub(in crate::engine) fn take_busy(&mut self) -> Vec<u64> {
        let average = self.writes / self.keys.max(1);
        let keys = std::mem::take(&mut self.busiest).into_sorted_vec().into_iter().map(|key| key.0);
        keys.filter(|(rank, _)| u64::from(*rank) > average).map(|(_, seq)| seq).collect()
    }
}
