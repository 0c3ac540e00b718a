//! The push window: how many bytes this node may have in flight to all members together.
//!
//! It estimates what the node's link delivers within [`QUEUE_DELAY_MAX`]. For example, A pushes
//! 4 kB to 19 members over 5 Mbit/s. The last copy has 76 kB ahead of it and is acknowledged 122 ms
//! late, so the window shrinks to 31 kB, and A sends its next value through four relays.

use std::time::Duration;

use crate::engine::pace::timeouts::{HOP_MIN, REQUEST_MIN};
use crate::time::Time;

/// Queueing delay that counts as congestion. A busy scheduler explains a shorter delay.
pub(in crate::engine) const QUEUE_DELAY_MAX: Duration = REQUEST_MIN;

/// Initial and maximum window in bytes: about what 1 Gbit/s delivers in that time and one RTT.
const WINDOW_MAX: usize = 8 << 20;

/// Minimum window in bytes: about TCP's initial window.
const WINDOW_MIN: usize = 16 << 10;

/// Number of samples whose median becomes the next window. They span two rumors of a narrow tree,
/// so that one slow member or lost packet has no effect.
const SAMPLES: usize = 9;

/// Factor by which a queue may have grown since it delayed the last acknowledgements.
const QUEUE_GROWTH: u32 = 3;

/// Cap on the allowance for queues. Few links queue packets for longer.
const QUEUE_TIME_MAX: Duration = Duration::from_secs(1);

/// Estimates the window from the delays of acknowledgements.
#[derive(Debug)]
pub(in crate::engine) struct Uplink {
    /// The window, and the bytes that count against it.
    bytes: usize,
    in_flight: usize,
    samples: Vec<usize>,
    /// The delays of the last acknowledgements, and the time of the latest.
    delays: ([Duration; 3], Time),
}

impl Default for Uplink {
    fn default() -> Uplink {
        Uplink { bytes: WINDOW_MAX, in_flight: 0, samples: Vec::new(), delays: Default::default() }
    }
}

impl Uplink {
    /// The unused bytes of the window.
    pub(in crate::engine) fn available(&self) -> usize {
        self.bytes.saturating_sub(self.in_flight)
    }

    pub(in crate::engine) fn in_flight(&self) -> usize {
        self.in_flight
    }

    /// Charges a push to the window.
    pub(in crate::engine) fn charge(&mut self, bytes: usize) {
        self.in_flight += bytes;
    }

    /// Returns the bytes of a push that was acknowledged or given up.
    pub(in crate::engine) fn release(&mut self, bytes: usize) {
        debug_assert!(bytes <= self.in_flight, "only charged bytes are released");
        self.in_flight = self.in_flight.saturating_sub(bytes);
    }

    /// Whether acknowledgements show a standing queue.
    pub(in crate::engine) fn is_queueing(&self, now: Time) -> bool {
        self.queue_allowance(now) >= HOP_MIN * QUEUE_GROWTH
    }

    /// Time to allow for the queue of this node's link. Retransmitting sooner would lengthen it.
    /// A queue delays every acknowledgement, so the shortest recent delay counts.
    pub(in crate::engine) fn queue_allowance(&self, now: Time) -> Duration {
        let (delays, at) = self.delays;
        let allowance = delays.into_iter().min().unwrap_or_default() * QUEUE_GROWTH;
        if now < at + allowance { allowance.min(QUEUE_TIME_MAX) } else { Duration::ZERO }
    }

    /// Like [`Uplink::add_sample`], for a push that has arrived.
    pub(in crate::engine) fn on_ack(&mut self, now: Time, queued: usize, delay: Duration) {
        let [_, second, third] = self.delays.0;
        self.delays = ([second, third, delay], now);
        self.add_sample(queued, delay);
    }

    /// Notes a push that was sent with `queued` bytes in flight, and took `delay` more than an RTT.
    pub(in crate::engine) fn add_sample(&mut self, queued: usize, delay: Duration) {
        let estimate = (queued as f64 * QUEUE_DELAY_MAX.div_duration_f64(delay)) as usize;
        // A timely push gives only a lower bound, because wakeups may explain its whole delay.
        self.samples.push(match delay < QUEUE_DELAY_MAX {
            true => estimate.clamp(self.bytes, 2 * self.bytes),
            false => estimate.min(self.bytes),
        });
        if self.samples.len() == SAMPLES {
            self.samples.sort_unstable();
            self.bytes = self.samples[SAMPLES / 2].clamp(WINDOW_MIN, WINDOW_MAX);
            self.samples.clear();
        }
    }
}
