//! Flow control of an owner under load.
//!
//! The owner sends a few segments, a flight, and waits until they return to it in a batch. They
//! pass the same queues in which they wait for other members. So owners send only as fast as the
//! cluster reads (self-clocking; Jacobson, 1988).

use std::time::Duration;

use rand::Rng;

use crate::engine::context::Context;
use crate::engine::rumor::tree::TREE_FANOUT;
use crate::engine::rumor::{RATE, RUMOR_BYTES_MAX};
use crate::engine::timers::Timer;
use crate::time::Time;

/// Maximum number of segments in a flight.
const SEGMENTS_MAX: u32 = 3;

/// Minimum time after which a flight counts as lost.
const RETURN_TIMEOUT_MIN: Duration = Duration::from_millis(250);

/// Time without entries of several owners that ends the pause after a flight: the queues are empty.
const QUIET_TIME: Duration = Duration::from_millis(100);

/// The last flight of this node.
#[derive(Debug, Default)]
pub(super) struct Flight {
    sent: Time,
    segments: u32,
    /// Number of segments that it may have: one more than the flight before, if that has returned.
    allowed: u32,
    /// Number of its last entry, until it has returned.
    awaited: Option<u64>,
    /// Earliest time of the next flight.
    next: Time,
    /// Number of flights in a row before it that have not returned.
    pub lost: u32,
}

impl Flight {
    /// Time until which further segments must wait, unless the flight returns before.
    pub(super) fn blocked_until(&self, cx: &Context) -> Option<Time> {
        let has_room = self.sent == cx.now && self.segments < self.allowed;
        let quiet = cx.pace.load.last_change() + QUIET_TIME + cx.pace.health.lag() * 2;
        let next = if self.awaited.is_none() { self.next.min(quiet) } else { self.next };
        (!has_room && cx.now < next).then_some(next)
    }

    /// Notes a segment that is sent. `to`: its last number.
    pub(super) fn add(&mut self, cx: &mut Context, to: u64) {
        if self.sent != cx.now {
            self.lost = if self.awaited.is_some() { self.lost + 1 } else { 0 };
            if self.awaited.is_some() && cx.now < self.next + RETURN_TIMEOUT_MIN {
                // Wait longer for the next one, in case that queues are the cause.
                cx.pace.load.note_return(
                    cx.now,
                    RETURN_TIMEOUT_MIN.max(cx.pace.load.queue_time(cx.now) * 2),
                );
                self.segments = 0;
            }
            self.allowed = SEGMENTS_MAX.min(self.segments + 1);
            (self.sent, self.segments) = (cx.now, 0);
        }
        self.segments += 1;
        self.awaited = Some(to);
        // The collector may have a segment of each member to send first.
        let bytes = cx.members.peer_count() * RUMOR_BYTES_MAX * TREE_FANOUT;
        let timeout = Duration::from_secs_f64(bytes as f64 / RATE).max(RETURN_TIMEOUT_MIN);
        self.next = cx.now + timeout + cx.pace.load.queue_time(cx.now) * 3;
    }

    /// Notes that a segment has returned, whose last number is `to`. `time_min`: time that it needs
    /// to other members at least.
    pub(super) fn on_returned(&mut self, cx: &mut Context, to: u64, time_min: Duration) {
        if self.awaited.take_if(|awaited| *awaited == to).is_none() {
            return;
        }
        cx.pace.load.note_return(cx.now, cx.now.since(self.sent).max(time_min));
        cx.times.note_acknowledged(cx.now, to);
        // One segment for each return time, so that queues hold one of each owner on average. The
        // random part keeps owners from sending together.
        let pauses = f64::from(self.segments - 1) * cx.rng.random_range(0.5..1.5);
        self.next = cx.now.max(self.sent + cx.pace.load.queue_time(cx.now).mul_f64(1.0 + pauses));
        if cx.timers.get(Timer::LocalRumor) != Time::NEVER {
            cx.timers.set(Timer::LocalRumor, self.next.min(cx.now + QUIET_TIME));
        }
    }
}
