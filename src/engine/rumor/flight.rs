//! Flow control of an owner under load.
//!
//! The owner sends a few segments, a flight, and waits until they return to it in a batch. They
//! pass the same queues in which they wait for other members. So owners send only as fast as the
//! cluster reads (self-clocking; Jacobson, 1988).

use std::time::Duration;

use rand::Rng;

use crate::engine::context::Context;
use crate::engine::pace::timeouts::{FLIGHT_MIN, Wait};
use crate::engine::rumor::policy::{RATE, RUMOR_BYTES_MAX};
use crate::engine::rumor::tree::TREE_FANOUT;
use crate::time::Time;

/// Maximum number of segments in a flight while there are queues. More would carry a burst of one
/// owner sooner, and make the collector's queue longer for all others.
const SEGMENTS_MAX: u32 = 3;

/// The same without queues: as many segments as a collector of any release keeps for one owner.
const SEGMENTS_PROMPT_MAX: u32 = 8;

/// Time without entries of several owners that ends the pause after a flight: the queues are empty.
/// It is the longest time between two batches of a collector.
const QUIET_TIME: Duration = Duration::from_millis(100);

/// The last flight of this node.
#[derive(Debug, Default)]
pub(super) struct Flight {
    sent: Time,
    segments: u32,
    /// Number of segments that it may have: one more than the flight before, if that has returned.
    allowed: u32,
    /// It has returned without waiting in a queue.
    was_prompt: bool,
    /// Number of its last entry, until it has returned.
    awaited: Option<u64>,
    /// Earliest time of the next flight.
    next: Time,
    /// When entries that wait should try again, after it has returned.
    end: Option<Time>,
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
            if self.awaited.is_some() && cx.now < self.next + FLIGHT_MIN {
                cx.pace.note_lost_flight(cx.now);
                self.segments = 0;
            }
            let was_prompt = std::mem::take(&mut self.was_prompt);
            let max = if was_prompt { SEGMENTS_PROMPT_MAX } else { SEGMENTS_MAX };
            self.allowed = max.min(self.segments + 1);
            (self.sent, self.segments) = (cx.now, 0);
        }
        self.segments += 1;
        self.awaited = Some(to);
        self.next = cx.now + timeout(cx);
    }

    /// Limits the wait for this flight to the current timeout.
    pub(super) fn shorten_deadline(&mut self, cx: &Context) {
        self.next = self.next.min(cx.now + timeout(cx));
    }

    /// Notes that a segment has returned, whose last number is `to`.
    pub(super) fn on_returned(&mut self, cx: &mut Context, to: u64) {
        if self.awaited.take_if(|awaited| *awaited == to).is_none() {
            return;
        }
        // A collector gets its own segments back at once. Other members are about two hops away.
        let time_min = cx.pace.load.ack_delay() * 2;
        let rtt = cx.members.usual_rtt(cx.me()).unwrap_or_default();
        cx.pace.load.note_return(cx.now, cx.now.since(self.sent).max(time_min), rtt);
        cx.times.note_acknowledged(cx.now, to);
        self.was_prompt = cx.pace.load.queue_time(cx.now) < cx.timeout(cx.me(), Wait::Path);
        // If there are queues, send one segment per return time, so that they hold one of each
        // owner on average. The random part keeps owners from sending together.
        let paced = if self.was_prompt { 1 } else { self.segments.min(SEGMENTS_MAX) };
        let pauses = f64::from(paced - 1) * cx.rng.random_range(0.5..1.5);
        self.next = cx.now.max(self.sent + cx.pace.load.queue_time(cx.now).mul_f64(1.0 + pauses));
        self.end = Some(self.next.min(cx.now + QUIET_TIME));
    }

    /// Returns once after the flight has returned: the time at which waiting entries try again.
    pub(super) fn take_end(&mut self) -> Option<Time> {
        self.end.take()
    }
}

/// Time after which a flight counts as lost.
fn timeout(cx: &Context) -> Duration {
    // The collector may have a segment of each member to send first.
    let bytes = cx.members.peer_count() * RUMOR_BYTES_MAX * TREE_FANOUT;
    cx.pace.flight_timeout(cx.now, Duration::from_secs_f64(bytes as f64 / RATE))
}
