//! Notices that nobody answers this node.
//!
//! Packets of others do not show that its own ones count there. Those of a process that was
//! restored from a snapshot look like replays, and only answers to its requests are missing.

use std::net::SocketAddr;
use std::time::Duration;

use crate::time::Time;
use crate::wire::frame::kind;

/// Time without an answer after which a request counts as lost. Shorter than the first stage of a
/// probe, so that the repeat of a probe is the first step.
const STEP_INTERVAL: Duration = Duration::from_millis(150);

/// Number of steps that follow each other quickly. Each guess of the salt goes four times as far,
/// so the last one reaches the maximum lead: 4^12 = 2^24 s.
const QUICK_STEPS: u32 = 13;

/// Interval of later steps. Such a silence has another cause, and each step costs a new salt.
const SLOW_INTERVAL: Duration = Duration::from_secs(10);

/// Maximum number of addresses whose request is remembered. A repeat to any one of them is enough,
/// and each request scans them.
const ASKED_MAX: usize = 8;

/// Requests since the last answer of anybody.
#[derive(Debug, Default)]
pub(in crate::engine) struct Silence {
    /// Addresses with the time of their first request.
    asked: Vec<(SocketAddr, Time)>,
    /// Number of times that this node has sent in vain, and the last of them.
    steps: u32,
    stepped: Time,
}

impl Silence {
    /// Notes a frame that leaves. Returns the number of steps if the silence has grown by one.
    pub(in crate::engine) fn on_sent(
        &mut self,
        now: Time,
        to: SocketAddr,
        kind: u8,
    ) -> Option<u32> {
        let is_step = match self.steps {
            0 => matches!(kind, kind::PING | kind::JOIN | kind::OBSERVE) && self.is_repeat(now, to),
            1..QUICK_STEPS => now.since(self.stepped) >= STEP_INTERVAL,
            _ => now.since(self.stepped) >= SLOW_INTERVAL,
        };
        is_step.then(|| {
            (self.steps, self.stepped) = (self.steps.saturating_add(1), now);
            self.steps
        })
    }

    /// Notes a request. Returns whether an earlier one to this address is lost.
    fn is_repeat(&mut self, now: Time, to: SocketAddr) -> bool {
        if let Some((_, first)) = self.asked.iter().find(|(address, _)| *address == to) {
            return now.since(*first) >= STEP_INTERVAL;
        }
        // The first ones stay, because a node may ask many addresses in turn.
        self.asked.truncate(ASKED_MAX - 1);
        self.asked.push((to, now));
        false
    }

    /// Notes a frame that has arrived.
    pub(in crate::engine) fn on_received(&mut self, kind: u8) {
        use kind::*;
        if matches!(kind, ACK | NACK | CHALLENGE | PROOF | WRONG_TARGET) {
            self.asked.clear();
            self.steps = 0;
        }
    }

    /// Whether a silence has begun a moment ago, so that a later salt may still end it.
    pub(in crate::engine) fn is_young(&self) -> bool {
        (1..QUICK_STEPS).contains(&self.steps)
    }

    /// Whether a silence is longer than one lost packet explains.
    pub(in crate::engine) fn is_long(&self) -> bool {
        self.steps > QUICK_STEPS / 2
    }
}
