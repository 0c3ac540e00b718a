//! Congestion control for the datagrams of a lane.
//!
//! The window shrinks if a datagram is lost while the lane's RTT shows a queue, as in TCP Veno.
//! Loss alone may be random, and delay alone may be a busy receiver. For example, A broadcasts to
//! 19 members over 2 Mbit/s. Their full windows would take 1.3 s to send, and would push the
//! failure detector's probes out of the link's queue.

use std::time::Duration;

use crate::engine::pace::timeouts::HOP_MIN;
use crate::time::Time;
use crate::wire::frame::FRAGMENTED_MAX;

/// Maximum bytes in flight as datagrams. Larger backlogs use TCP.
pub(super) const DATAGRAM_WINDOW: u64 = FRAGMENTED_MAX as u64;

/// While there is a queue, the window grows by one byte for this many acknowledged bytes. TCP's one
/// packet per round trip would double a window that holds a single packet.
const GROWTH_DIVISOR: u64 = 16;

#[derive(Clone, Copy, Debug)]
pub(super) struct Congestion {
    window: u64,
    /// The serial number and the send time of the frame whose round trip is being measured.
    timed: Option<(u64, Time)>,
    /// The last two samples. The lower one counts, so that one pause of the receiver has no effect.
    samples: [Duration; 2],
    rtt_min: Duration,
    /// Frames up to this serial number were sent before the window last shrank.
    recovery: u64,
}

impl Default for Congestion {
    fn default() -> Congestion {
        Congestion {
            window: DATAGRAM_WINDOW,
            timed: None,
            samples: [Duration::ZERO; 2],
            rtt_min: Duration::MAX,
            recovery: 0,
        }
    }
}

impl Congestion {
    /// The window in bytes. It always has room for one datagram of `datagram` bytes.
    pub(super) fn window(&self, datagram: u64) -> u64 {
        self.window.max(datagram).min(DATAGRAM_WINDOW)
    }

    /// The current RTT, including queues; zero until it is measured.
    pub(super) fn rtt(&self) -> Duration {
        self.samples[0].min(self.samples[1])
    }

    /// The RTT without queues; zero until it is measured.
    pub(super) fn rtt_min(&self) -> Duration {
        if self.rtt_min == Duration::MAX { Duration::ZERO } else { self.rtt_min }
    }

    /// The longest round trip that jitter and timers explain, once the RTT is measured.
    pub(super) fn rtt_limit(&self) -> Option<Duration> {
        (self.rtt_min != Duration::MAX).then(|| HOP_MIN + self.rtt_min * 3 / 2)
    }

    /// Whether packets wait in a queue.
    fn has_queue(&self) -> bool {
        self.rtt_limit().is_some_and(|limit| self.rtt() > limit)
    }

    /// Notes a datagram that the receiver acknowledges without delay.
    pub(super) fn on_urgent_datagram(&mut self, now: Time, serial: u64) {
        self.timed.get_or_insert((serial, now));
    }

    /// Handles an acknowledgement of `bytes` new bytes. `probed` is the failure detector's RTT,
    /// which may be the only sample from before the queue.
    pub(super) fn on_ack(&mut self, now: Time, serial: u64, bytes: u64, probed: Option<Duration>) {
        if let Some((timed, sent)) = self.timed.take_if(|timed| timed.0 <= serial) {
            let sample = now.since(sent);
            // The answer to a later frame gives only an upper bound.
            if timed == serial || sample < self.rtt() {
                self.samples = [self.samples[1], sample];
            }
            self.rtt_min = self.rtt_min.min(sample).min(probed.unwrap_or(sample));
        }
        let growth = if self.has_queue() { bytes / GROWTH_DIVISOR } else { bytes };
        self.window = DATAGRAM_WINDOW.min(self.window + growth);
    }

    /// Handles the loss of the frame `lost`, when `last` is the last frame sent.
    pub(super) fn on_loss(&mut self, lost: u64, last: u64) {
        if self.has_queue() && lost > self.recovery {
            self.window /= 2;
            self.recovery = last;
        }
    }

    /// Handles the fallback from TCP. Behind a queue, TCP is probably only slow, and still sending.
    pub(super) fn on_stream_late(&mut self) {
        if self.has_queue() {
            self.window = 0;
        }
    }
}
