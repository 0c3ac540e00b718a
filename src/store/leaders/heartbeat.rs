//! Whether the event loop that runs a job is responsive.
//!
//! The library renews leases on its own thread, so a job whose loop is blocked would lead forever.
//! The loop therefore reports regularly. All times are those of the steady clock.

use std::time::Duration;

use crate::model::HEALTH_TTL;
use crate::time::Time;

/// Silence after which a leader loses its term. A blocked loop cannot be told to stop, so its
/// current step may overlap with the successor. This leaves time for a slow synchronous call.
pub(super) const HANG_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug, Default)]
pub(super) struct Heartbeat {
    /// `None` for work that does not run in an event loop.
    last: Option<Time>,
    is_reported: bool,
}

impl Heartbeat {
    /// Returns whether the loop is new or was blocked, which changes the job's intent.
    pub(super) fn beat(&mut self, now: Time) -> bool {
        let is_news = self.last.is_none() || self.is_blocked(now);
        *self = Heartbeat { last: Some(now), is_reported: false };
        is_news
    }

    /// Whether the loop has been silent for long enough to withdraw a service.
    pub(super) fn is_blocked(&self, now: Time) -> bool {
        self.last.is_some_and(|last| last + HEALTH_TTL <= now)
    }

    /// When a leader loses its term, unless the loop reports again.
    pub(super) fn deadline(&self) -> Time {
        self.last.map_or(Time::NEVER, |last| last + HANG_TIMEOUT)
    }

    /// Whether the loop is blocked. True once for each time that it blocks.
    pub(super) fn take_report(&mut self, now: Time) -> bool {
        self.is_blocked(now) && !std::mem::replace(&mut self.is_reported, true)
    }

    pub(super) fn is_reported(&self) -> bool {
        self.is_reported
    }
}
