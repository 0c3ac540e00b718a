//! Load and pauses of this process. A node that runs late must not blame others for it.

use std::time::Duration;

use crate::time::Time;

/// Minimum lateness of timers that is taken for a pause: the process was stopped, or its host
/// suspended. It is longer than a busy scheduler makes a thread wait, and shorter than the default
/// `probe_timeout`, so that a pause fails no probe.
pub(in crate::engine) const PAUSE_MIN: Duration = Duration::from_millis(300);

/// Cap on the measured lag. A longer delay does not predict the next one, and each timeout grows by
/// a multiple of the lag.
const LAG_MAX: Duration = Duration::from_millis(200);

/// Minimum lateness that is taken for lag. Timers have steps of 1 ms, so an idle process is a few
/// of them late too.
pub(super) const LAG_MIN: Duration = Duration::from_millis(5);

/// Time for which a lag is expected again. It outlasts [`LAG_MAX`], so that one timer in time
/// between two late ones does not end the lag.
const LAG_KEPT: Duration = Duration::from_millis(300);

/// Time after a pause in which packets may have waited in the sockets since before it. It must
/// cover the reading of a full buffer; a longer one would delay the first proofs of delivery.
const QUEUE_DRAINED: Duration = Duration::from_millis(500);

/// Health of this process.
#[derive(Debug)]
pub(in crate::engine) struct LocalHealth {
    /// Lifeguard's local health multiplier, less one: 0 is healthy.
    score: u32,
    /// How late timers fire, or packets are read, at present. On an overloaded processor answers
    /// wait in sockets, and repeating requests makes it worse, so timeouts grow with it.
    lag: Duration,
    lag_seen: Time,
    /// End and length of the last pause.
    woke: Time,
    pause: Duration,
    /// When the socket last had a backlog, and for how long it had not been empty then.
    backlog_seen: Time,
    backlog: Duration,
}

impl LocalHealth {
    /// A healthy process.
    pub(in crate::engine) fn new(now: Time) -> LocalHealth {
        LocalHealth {
            score: 0,
            lag: Duration::ZERO,
            lag_seen: now,
            woke: Time::default(),
            pause: Duration::ZERO,
            backlog_seen: Time::default(),
            backlog: Duration::ZERO,
        }
    }

    /// Points against this node.
    pub(in crate::engine) fn score(&self) -> u32 {
        self.score
    }

    /// Changes the score within 0 and `max`.
    pub(in crate::engine) fn adjust(&mut self, points: i64, max: usize) {
        self.score = (i64::from(self.score) + points).clamp(0, max as i64) as u32;
    }

    /// How late timers fire, or packets are read, at present.
    pub(in crate::engine) fn lag(&self) -> Duration {
        self.lag
    }

    /// Notes how late a timer has fired, or a packet may be read.
    pub(in crate::engine) fn note_lateness(&mut self, now: Time, late: Duration) {
        let late = if late < LAG_MIN { Duration::ZERO } else { late.min(LAG_MAX) };
        if late >= self.lag || now.since(self.lag_seen) > LAG_KEPT {
            self.lag = late;
            self.lag_seen = now;
        }
    }

    /// End of the last pause.
    pub(in crate::engine) fn woke(&self) -> Time {
        self.woke
    }

    /// Notes a pause that has just ended.
    pub(in crate::engine) fn note_pause(&mut self, now: Time, pause: Duration) {
        (self.woke, self.pause) = (now, pause);
    }

    /// How long a packet may have waited in the sockets of this node.
    pub(in crate::engine) fn queued_time(&self, now: Time) -> Duration {
        if now.since(self.woke) < QUEUE_DRAINED { self.pause } else { Duration::ZERO }
    }

    /// Notes that the socket has not been empty since `since`.
    pub(in crate::engine) fn note_backlog(&mut self, now: Time, since: Time) {
        (self.backlog_seen, self.backlog) = (now, now.since(since));
    }

    /// Upper bound on the time that a packet has waited behind others. A process that is starved of
    /// CPU can read its packets seconds late without ever being paused.
    pub(in crate::engine) fn backlog_time(&self, now: Time) -> Duration {
        if now.since(self.backlog_seen) < QUEUE_DRAINED { self.backlog } else { Duration::ZERO }
    }
}
