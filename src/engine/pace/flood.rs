//! Flood: the hosts of this node write faster than rumors can carry.
//!
//! The engine then takes their writes from the store at intervals. Meanwhile new values replace old
//! ones, and a key that is set and deleted leaves nothing. So the work of all members follows the
//! number of keys, and not the number of writes. Sync carries the entries, which takes a while if
//! they are many; the keys that are written most often are sent ahead of them.
//!
//! Once a member has caught up, the interval halves with each cut until rumors take over.
//! If the flood returns immediately, the next attempt backs off.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::time::Duration;

use crate::model::keys::is_reserved;
use crate::store::entries::dirty::Written;
use crate::time::Time;

/// Size in bytes of waiting entries that is too much for rumors. It fills about 50 datagrams, each
/// with acknowledgements of its own; a stream carries that more cheaply.
pub(in crate::engine) const WAITING_BYTES_MAX: usize = 64 * 1024;

/// Time until the first cut of a flood: the step of the runtime's timers. It doubles with each cut,
/// so that the last writes of a burst wait about as long as the burst has lasted.
const CUT_INTERVAL_MIN: Duration = Duration::from_millis(1);

/// Maximum time between two cuts. Each write may be this much later, so it is well below the
/// default gossip interval.
const CUT_INTERVAL_MAX: Duration = Duration::from_millis(100);

/// A flood that begins this soon after a recovery continues the previous flood.
const RELAPSE_TIME: Duration = CUT_INTERVAL_MAX.saturating_mul(2);

/// Maximum backoff between two attempts to recover. An attempt takes about [`CUT_INTERVAL_MAX`], so
/// a writer that stays too fast spends 5% of its time on them.
const BACKOFF_MAX: Duration = Duration::from_secs(2);

/// Overwritten or deleted writes per second from which cuts continue without congestion. Only a
/// tight loop reaches it, and rumors would turn its writes into work and tombstones everywhere.
const TIGHT_LOOP_RATE: f64 = 50e3;

/// Maximum number of keys of a cut that are sent ahead. Each needs a segment of its own, so more of
/// them would bring back the work that the cuts save.
const AHEAD_MAX: usize = 32;

/// Whether there is a flood, and the keys of the last cut that may be sent ahead.
#[derive(Debug, Default)]
pub(in crate::engine) struct Flood {
    /// Time of the next cut; `None` without a flood.
    next_cut: Option<Time>,
    /// Time from the last cut to the next.
    interval: Duration,
    /// When the flood began, not counting relapses.
    began: Time,
    /// Earliest time for the next attempt to recover.
    retry_at: Time,
    /// Until this time, a new flood is a relapse.
    relapse_until: Time,
    /// See [`Flood::backlog_end`]. `None` without rumors.
    backlog_end: Option<u64>,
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
    /// `backlog_end`: the last sequence number that rumors have skipped.
    pub(in crate::engine) fn begin(&mut self, now: Time, written: u64, backlog_end: Option<u64>) {
        if self.next_cut.is_some() {
            return;
        }
        if now >= self.relapse_until {
            self.began = now;
        }
        let age = now.since(self.began);
        self.retry_at = now + age.min(BACKOFF_MAX);
        self.backlog_end = backlog_end;
        self.plan_cut(now, age.clamp(CUT_INTERVAL_MIN, CUT_INTERVAL_MAX), written);
    }

    /// The sequence number up to which a member must hold all entries for the flood to end.
    pub(in crate::engine) fn backlog_end(&self) -> Option<u64> {
        self.next_cut.and(self.backlog_end)
    }

    /// Moves [`Flood::backlog_end`] to the latest write, `seq`, during the backoff, or if members
    /// take too long to reach it. A member that is a second behind reaches every number eventually,
    /// but has not caught up. `timeout`: time that a transfer needs without any queue.
    pub(in crate::engine) fn extend_backlog(&mut self, now: Time, seq: u64, timeout: Duration) {
        if self.is_backing_off(now) || now >= self.retry_at + CUT_INTERVAL_MAX + timeout {
            self.backlog_end = Some(seq);
            self.retry_at = self.retry_at.max(now);
        }
    }

    /// Whether it is too early for another attempt to recover.
    pub(in crate::engine) fn is_backing_off(&self, now: Time) -> bool {
        now < self.retry_at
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

    /// Notes that a cut begins. `writes`: number of writes since the last cut. `is_drained`: a
    /// member has reached [`Flood::backlog_end`].
    ///
    /// The flood also ends if the application has slowed down. Only the longest interval shows
    /// that, because a busy application may pause for a shorter time.
    pub(in crate::engine) fn on_cut(
        &mut self,
        now: Time,
        written: u64,
        writes: u64,
        is_drained: bool,
    ) {
        // The last cut's keys estimate how many of the new writes remain.
        let coalesced = writes.saturating_sub(self.keys) as f64;
        let is_tight_loop = coalesced >= TIGHT_LOOP_RATE * self.interval.as_secs_f64();
        (self.keys, self.writes) = (0, 0);
        self.busiest.clear();
        if self.next_cut.take_if(|at| *at <= now).is_none() {
            return;
        }
        if is_drained && !is_tight_loop {
            // Rumors that directly followed a large cut would queue behind it, and relapse.
            if self.interval > CUT_INTERVAL_MIN {
                self.plan_cut(now, self.interval / 2, written);
            }
            self.relapse_until = now + RELAPSE_TIME;
        } else if self.interval < CUT_INTERVAL_MAX
            || written - self.written >= WAITING_BYTES_MAX as u64
        {
            self.plan_cut(now, CUT_INTERVAL_MAX.min(2 * self.interval), written);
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
