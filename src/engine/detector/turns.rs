//! When the regular probes start. Lifeguard: a node in bad health probes less often.

use std::time::Duration;

use rand::RngExt;

use crate::engine::context::Context;
use crate::time::Time;

/// Times of the next probe of the successor on the ring, and of the next one in random order.
#[derive(Debug)]
pub(super) struct Turns {
    ring: Time,
    random: Time,
}

impl Turns {
    /// No further turn.
    pub(super) const NONE: Turns = Turns { ring: Time::NEVER, random: Time::NEVER };

    /// The first turns come after a random part of their intervals, so that members that start
    /// together do not probe in step. An observer has none.
    pub(super) fn new(cx: &mut Context) -> Turns {
        let (ring, random) = (cx.settings.probe_interval, cx.settings.probe_random_interval);
        let turns = Turns {
            ring: cx.now + ring.mul_f64(cx.rng.random()),
            random: cx.now + random.mul_f64(cx.rng.random_range(0.5..1.0)),
        };
        if cx.members.role().follows_server() { Turns::NONE } else { turns }
    }

    /// Time of the next turn of the ring.
    pub(super) fn ring(&self) -> Time {
        self.ring
    }

    /// Time of the next turn of either kind.
    pub(super) fn next(&self) -> Time {
        self.ring.min(self.random)
    }

    /// Returns whether the ring has its turn, and plans the next one then.
    pub(super) fn take_ring(&mut self, cx: &Context) -> bool {
        take(cx, &mut self.ring, cx.settings.probe_interval)
    }

    /// The same for the random order.
    pub(super) fn take_random(&mut self, cx: &Context) -> bool {
        let mut interval = cx.settings.probe_random_interval;
        // The predecessor of a member may lack its IP version. Then only these probes reach it.
        if cx.members.mixes_ip_versions() {
            interval = interval.min(cx.settings.probe_interval);
        }
        take(cx, &mut self.random, interval)
    }
}

fn take(cx: &Context, turn: &mut Time, interval: Duration) -> bool {
    let is_due = *turn <= cx.now;
    if is_due {
        *turn = cx.now + interval * (cx.pace.health.score() + 1);
    }
    is_due
}
