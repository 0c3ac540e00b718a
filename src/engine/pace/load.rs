//! Load: whether many owners write at once. Entries travel in batches then, and repairs wait.
//!
//! Batches save packets but add latency, so they start early only under strain: late timers or
//! late acknowledgements. Without strain, a rumor counts in proportion to the cluster's size.

use std::time::Duration;

use crate::engine::pace::health::LAG_MIN;
use crate::engine::tuning::Tuning;
use crate::model::LifeId;
use crate::time::Time;

/// There is load after [`Tuning::load_changes`] of the owner of arriving entries within this time.
/// A shorter one would take bursts for load, and a longer one would start batches late. One busy
/// owner is no load, because its entries share rumors anyway.
const CHANGES_TIME: Duration = Duration::from_millis(200);

/// A change weighs one more for each such lateness of timers: the smallest lag that is measured.
const LAG_STEP: Duration = LAG_MIN;

/// Maximum weight of a change. Load still needs several owners then.
const WEIGHT_MAX: u32 = 8;

/// Time for which load is expected to go on. It bridges the pauses between bursts; after the last
/// one, entries wait for batches in vain for as long.
const LOAD_KEPT: Duration = Duration::from_secs(1);

/// Minimum time that repairs wait under load. An entry waits for its batch and then goes down the
/// tree, and a sooner repair would send it twice.
const REPAIR_DELAY_MIN: Duration = Duration::from_millis(100);

/// Number of hops at which an entry may wait: one to its collector, and three down the tree.
const HOPS: u32 = 4;

/// Cap on the measured queue delay, so that a flood cannot postpone repairs forever.
const DELAY_MAX: Duration = Duration::from_millis(500);

/// Maximum time in queues that load explains: [`DELAY_MAX`] at each hop. After that a packet is
/// more likely lost.
const QUEUE_TIME_MAX: Duration = DELAY_MAX.saturating_mul(HOPS);

/// Maximum growth of the delay of acknowledgements beyond its double, so that it can rise from
/// zero. It is the step of the runtime's timers.
const ACK_DELAY_STEP: Duration = Duration::from_millis(1);

/// Detects that many owners write at once.
#[derive(Debug, Default)]
pub(in crate::engine) struct LoadMeter {
    owner: LifeId,
    /// Weighted changes of the owner, and the time of the first change.
    changes: (u32, Time),
    /// Time of the last change.
    changed: Time,
    high_until: Time,
    /// End of the time in which the last sign of strain is valid.
    strained_until: Time,
    /// Time that the last entries of this node have needed to return to it in a batch.
    return_time: Duration,
    /// Smoothed time until a batch is acknowledged. Probes are too rare to follow growing queues.
    ack_delay: Duration,
    /// The longest recent wait of a timer or a packet, and until when it is expected again.
    delay: (Duration, Time),
}

impl LoadMeter {
    /// Notes that a rumor of an owner has caused work. `peers`: number of other members. `lag`:
    /// how late timers fire.
    pub(in crate::engine) fn note(
        &mut self,
        now: Time,
        owner: LifeId,
        peers: usize,
        lag: Duration,
        tuning: &Tuning,
    ) {
        if lag >= LAG_STEP {
            self.note_strain(now);
        }
        if std::mem::replace(&mut self.owner, owner) == owner {
            return;
        }
        if now.since(self.changes.1) > CHANGES_TIME + lag * HOPS {
            self.changes = (0, now);
        }
        if !self.is_high(now) {
            self.return_time = Duration::ZERO;
        }
        // A node that is short of CPU time starts batching after fewer rumors.
        let weight = (lag.div_duration_f32(LAG_STEP) as u32).clamp(1, WEIGHT_MAX);
        self.changes.0 = self.changes.0.saturating_add(weight);
        self.changed = now;
        // The rumors that caused the strain count fully too, so batching starts at its first sign.
        let share = if self.is_strained(now) { 1.0 } else { tuning.load_share(peers) };
        if self.changes.0 as f32 * share >= tuning.load_changes as f32 {
            self.high_until = self.high_until.max(now + LOAD_KEPT);
        }
    }

    /// Notes a sign that this node or a peer does not keep up.
    pub(in crate::engine) fn note_strain(&mut self, now: Time) {
        self.strained_until = now + LOAD_KEPT;
    }

    /// Whether this node or a peer has recently failed to keep up.
    fn is_strained(&self, now: Time) -> bool {
        now < self.strained_until
    }

    /// Notes the time that entries of this node have needed to return to it in a batch. `rtt`: the
    /// usual RTT, half of which each hop takes even without queues.
    pub(in crate::engine) fn note_return(&mut self, now: Time, time: Duration, rtt: Duration) {
        self.note_queue_time(time);
        // Overloaded members pass on few entries. That must not look like the end of the load.
        if time >= REPAIR_DELAY_MIN + rtt * HOPS / 2 && now.since(self.changed) <= time {
            self.note_strain(now);
            self.high_until = self.high_until.max(now + LOAD_KEPT + self.return_time * HOPS);
        }
    }

    /// Notes the time that the last entries of this node have needed, on any route.
    pub(in crate::engine) fn note_queue_time(&mut self, time: Duration) {
        self.return_time = time.min(QUEUE_TIME_MAX);
    }

    /// Notes the time until a batch was acknowledged. The average has the weights of RFC 6298.
    pub(in crate::engine) fn note_ack_delay(&mut self, delay: Duration) {
        if delay < QUEUE_TIME_MAX {
            // Limit the effect of one delay, because a single member may be slow.
            let delay = delay.min(self.ack_delay * 2 + ACK_DELAY_STEP);
            self.ack_delay = (self.ack_delay * 7 + delay) / 8;
        }
    }

    /// Time that the acknowledgement of a batch takes at present.
    pub(in crate::engine) fn ack_delay(&self) -> Duration {
        self.ack_delay
    }

    /// Notes how long a timer or a packet may have waited for this node.
    pub(in crate::engine) fn note_delay(&mut self, now: Time, time: Duration) {
        let time = time.min(DELAY_MAX);
        if time >= self.delay(now) {
            self.delay = (time, now + time * HOPS);
        }
        // The load is not over while its packets wait.
        if time >= REPAIR_DELAY_MIN && self.is_high(now) {
            self.high_until = self.high_until.max(self.changed + LOAD_KEPT + time * HOPS);
        }
    }

    fn delay(&self, now: Time) -> Duration {
        if now < self.delay.1 { self.delay.0 } else { Duration::ZERO }
    }

    /// Time that entries need to spread under load; zero without load, or if this node sets none.
    pub(in crate::engine) fn queue_time(&self, now: Time) -> Duration {
        if self.is_high(now) { self.return_time } else { Duration::ZERO }
    }

    /// Whether many owners have written lately.
    pub(in crate::engine) fn is_high(&self, now: Time) -> bool {
        now < self.high_until
    }

    /// Whether entries wait long in queues.
    pub(in crate::engine) fn is_overload(&self, now: Time) -> bool {
        self.queue_time(now) >= REPAIR_DELAY_MIN
    }

    /// Time for which missing entries may still wait in queues; zero without load. Sending them
    /// again sooner would make the queues longer.
    pub(in crate::engine) fn repair_delay(&self, now: Time) -> Duration {
        if self.is_high(now) {
            REPAIR_DELAY_MIN + (self.return_time * 2).max(self.delay(now) * HOPS)
        } else {
            Duration::ZERO
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::testing::START;

    #[test]
    fn first_sign_of_strain_starts_batching_for_writers_that_are_already_busy() {
        let mut meter = LoadMeter::default();
        let tuning = Tuning::default();
        for n in 0..100 {
            meter.note(START, LifeId(1 + n % 3), 8, Duration::ZERO, &tuning);
        }
        assert!(!meter.is_high(START));
        meter.note(START, LifeId(4), 8, LAG_STEP, &tuning);
        assert!(meter.is_high(START));
    }

    #[test]
    fn load_needs_several_fast_owners_and_ends() {
        for (owners, pause_ms, is_high) in [(1, 1, false), (50, 10, false), (50, 1, true)] {
            let (mut meter, mut now) = (LoadMeter::default(), START);
            for n in 0..500 {
                now += Duration::from_millis(pause_ms);
                meter.note_strain(now);
                meter.note(now, LifeId(1 + n % owners), 50, Duration::ZERO, &Tuning::default());
            }
            assert_eq!(meter.is_high(now), is_high, "{owners} owners, {pause_ms} ms");
            meter.note_return(now + LOAD_KEPT, LOAD_KEPT / 2, Duration::ZERO);
            assert!(!meter.is_high(now + LOAD_KEPT), "a long path alone is no load");
        }
    }
}
