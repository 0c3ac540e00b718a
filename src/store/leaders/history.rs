//! What a job's recent runs imply: the backoff after failures, and the warning about work that
//! keeps returning immediately. All times are those of the steady clock.

use std::time::Duration;

use crate::collections::backoff::Backoff;
use crate::time::Time;

/// Bounds the delay after an outage. It is shorter than the time for which a warning stays
/// published, so the dashboard shows a failing job without interruption.
const RETRY_DELAY_MAX: Duration = Duration::from_secs(30);

/// The first delay is long enough for a healthy replica to take over.
const RETRY_DELAYS: Backoff = Backoff::new(Duration::from_secs(1)).up_to(RETRY_DELAY_MAX);

/// Work that returns sooner than this has probably only started something in the background.
const SHORT_RUN: Duration = Duration::from_secs(1);

/// Number of consecutive short runs that cause a warning. Fewer may be deliberate handovers.
const SHORT_RUNS_MAX: u32 = 3;

/// Minimum interval between two warnings about short runs, as for the engine's warnings.
const WARNING_INTERVAL: Duration = Duration::from_secs(30);

#[derive(Debug, Default)]
pub(super) struct History {
    /// The last backoff; zero after a success.
    delay: Duration,
    retry_at: Option<Time>,
    short_runs: u32,
    warned_at: Option<Time>,
}

impl History {
    /// Starts the backoff after a failed run, and returns its length.
    pub(super) fn back_off(&mut self, now: Time, run_time: Duration) -> Duration {
        // Most work never returns, so a long run is the only sign that it has recovered.
        if run_time >= RETRY_DELAY_MAX {
            self.delay = Duration::ZERO;
        }
        self.delay = RETRY_DELAYS.after(self.delay);
        self.retry_at = Some(now + self.delay);
        self.short_runs = 0;
        self.delay
    }

    pub(super) fn is_backing_off(&self) -> bool {
        self.retry_at.is_some()
    }

    /// Ends the backoff if it is due, and returns whether it did.
    pub(super) fn end_backoff(&mut self, now: Time) -> bool {
        self.retry_at.take_if(|at| *at <= now).is_some()
    }

    /// Records a run that returned without an error. Returns whether to warn of short runs.
    pub(super) fn record_success(&mut self, now: Time, run_time: Duration, leads: bool) -> bool {
        self.delay = Duration::ZERO;
        let is_short = leads && run_time < SHORT_RUN;
        self.short_runs = if is_short { self.short_runs.saturating_add(1) } else { 0 };
        let is_due = self.short_runs >= SHORT_RUNS_MAX
            && self.warned_at.is_none_or(|at| now.since(at) >= WARNING_INTERVAL);
        if is_due {
            self.warned_at = Some(now);
        }
        is_due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const INSTANT: Duration = Duration::ZERO;

    fn at(seconds: u64) -> Time {
        Time::from_micros(seconds * 1_000_000)
    }

    #[test]
    fn backoff_doubles_until_a_run_succeeds_or_lasts() {
        let mut history = History::default();
        let delays = [(); 7].map(|()| history.back_off(at(0), INSTANT).as_secs());
        assert_eq!(delays, [1, 2, 4, 8, 16, 30, 30]);
        assert_eq!(history.back_off(at(0), RETRY_DELAY_MAX).as_secs(), 1);
        history.record_success(at(0), INSTANT, true);
        assert_eq!(history.back_off(at(0), INSTANT).as_secs(), 1);
    }

    #[test]
    fn consecutive_short_runs_warn_at_intervals() {
        let mut history = History::default();
        let warned = [0, 0, 0, 29, 30].map(|now| history.record_success(at(now), INSTANT, true));
        assert_eq!(warned, [false, false, true, false, true]);
    }

    #[test]
    fn long_or_canceled_runs_do_not_warn() {
        let mut history = History::default();
        assert!(!(0..9).any(|now| history.record_success(at(now), SHORT_RUN, true)));
        assert!(!(9..18).any(|now| history.record_success(at(now), INSTANT, false)));
    }
}
