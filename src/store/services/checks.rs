//! The timing of an endpoint's health checks, for all languages: when a check is due, when it is
//! late, and what the results add up to. This is a state machine without locks or clocks.

use std::time::Duration;

use crate::model::HEALTH_TTL;
use crate::time::Time;

/// Time between the end of one check and the start of the next.
pub const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// Time after which a check has failed, whatever it returns later.
pub const CHECK_TIMEOUT: Duration = Duration::from_secs(5);

/// Number of consecutive failures that a withdrawal needs. Time alone is not enough: a check of
/// 3 s that follows one timeout succeeds only 12 s after the previous success.
const FAILURES_MIN: u32 = 2;

/// What the checks so far say about an endpoint.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Verdict<'a> {
    /// The first check has not returned yet.
    Pending,
    Passing,
    Failing(&'a str),
    /// No check has started or returned for [`HEALTH_TTL`].
    Silent,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Waiting {
        due: Time,
    },
    Running {
        deadline: Time,
    },
    /// The running check has already been counted as a failure.
    Late,
}

#[derive(Debug)]
pub(super) struct Checks {
    phase: Phase,
    passed_at: Option<Time>,
    /// When a check last started or returned, or else the time of the registration.
    active_at: Time,
    failures: u32,
    /// The error of the first of the checks that have failed since the last success. Later errors
    /// often differ only in a number, and publishing each would cause steady traffic.
    error: Option<String>,
}

impl Checks {
    pub(super) fn new(now: Time) -> Checks {
        let phase = Phase::Waiting { due: now };
        Checks { phase, passed_at: None, active_at: now, failures: 0, error: None }
    }

    /// The time until the next check. Zero means that the caller starts it now.
    pub(super) fn start_if_due(&mut self, now: Time) -> Duration {
        self.advance(now);
        match self.phase {
            Phase::Waiting { due } if due <= now => {
                (self.phase, self.active_at) =
                    (Phase::Running { deadline: now + CHECK_TIMEOUT }, now);
                Duration::ZERO
            }
            Phase::Waiting { due } => due.since(now),
            // Further checks would pile up behind a check that hangs.
            Phase::Running { .. } | Phase::Late => CHECK_INTERVAL,
        }
    }

    /// Notes the result of a check. A C program may also report without asking when to start.
    pub(super) fn on_report(&mut self, now: Time, error: Option<String>) {
        self.advance(now);
        match error {
            _ if self.phase == Phase::Late => {}
            Some(error) => self.fail(error),
            None => (self.passed_at, self.failures, self.error) = (Some(now), 0, None),
        }
        (self.phase, self.active_at) = (Phase::Waiting { due: now + CHECK_INTERVAL }, now);
    }

    /// Notes the failures that only the passing of time shows.
    pub(super) fn advance(&mut self, now: Time) {
        if matches!(self.phase, Phase::Running { deadline } if deadline <= now) {
            self.phase = Phase::Late;
            self.fail(format!("it has not returned within {} s", CHECK_TIMEOUT.as_secs()));
        }
        // After a hang, only a success publishes the endpoint again.
        if self.active_at + HEALTH_TTL <= now {
            self.failures = self.failures.max(FAILURES_MIN);
        }
    }

    fn fail(&mut self, error: String) {
        self.failures = self.failures.saturating_add(1);
        self.error.get_or_insert(error);
    }

    pub(super) fn verdict(&self, now: Time) -> Verdict<'_> {
        let is_recent = |time: Time| now < time + HEALTH_TTL;
        if !is_recent(self.active_at) {
            Verdict::Silent
        } else if self.passed_at.is_some_and(|at| is_recent(at) || self.failures < FAILURES_MIN) {
            Verdict::Passing
        } else if let Some(error) = &self.error {
            Verdict::Failing(error)
        } else if self.failures > 0 {
            Verdict::Silent
        } else {
            Verdict::Pending
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Verdict::{Failing, Passing, Pending, Silent};
    use super::*;

    const TOO_SLOW: Verdict = Failing("it has not returned within 5 s");

    fn at(seconds: u64) -> Time {
        Time::from_micros(seconds * 1_000_000)
    }

    /// Runs a check, and returns whether the endpoint was passing just before it returned.
    fn run(checks: &mut Checks, start: u64, end: u64, error: Option<&str>) -> bool {
        assert_eq!(checks.start_if_due(at(start)), Duration::ZERO);
        checks.advance(at(end));
        let was_passing = checks.verdict(at(end)) == Passing;
        checks.on_report(at(end), error.map(str::to_owned));
        was_passing
    }

    fn passing() -> Checks {
        let mut checks = Checks::new(at(0));
        assert_eq!(checks.verdict(at(0)), Pending);
        run(&mut checks, 0, 0, None);
        checks
    }

    #[test]
    fn checks_never_overlap_and_pause_after_each_result() {
        let mut checks = passing();
        assert_eq!(checks.start_if_due(at(1)), Duration::from_secs(1));
        assert_eq!(checks.start_if_due(at(2)), Duration::ZERO);
        assert!([3, 8, 60].iter().all(|now| !checks.start_if_due(at(*now)).is_zero()));
        checks.on_report(at(61), None);
        assert_eq!(checks.start_if_due(at(61)), CHECK_INTERVAL);
    }

    #[test]
    fn single_timeout_of_a_slow_check_withdraws_nothing() {
        for end in [7, 11] {
            let mut checks = passing();
            assert!(run(&mut checks, 2, end, Some("canceled")));
            assert!(run(&mut checks, end + 2, end + 6, None));
        }
    }

    #[test]
    fn late_success_is_a_failure() {
        let mut checks = passing();
        run(&mut checks, 2, 9, None);
        run(&mut checks, 11, 18, None);
        assert_eq!(checks.verdict(at(18)), TOO_SLOW);
    }

    #[test]
    fn quick_failures_withdraw_after_the_ttl_and_keep_the_first_error() {
        let mut checks = passing();
        for now in [2, 4, 6, 8] {
            run(&mut checks, now, now, Some(&format!("attempt {now}")));
        }
        assert_eq!(checks.verdict(at(9)), Passing);
        assert_eq!(checks.verdict(at(10)), Failing("attempt 2"));
        run(&mut checks, 10, 10, None);
        assert_eq!(checks.verdict(at(10)), Passing);
    }

    #[test]
    fn only_a_success_ends_a_hang() {
        let mut checks = passing();
        assert_eq!(checks.verdict(at(10)), Silent);
        assert_eq!(checks.start_if_due(at(20)), Duration::ZERO);
        assert_eq!(checks.verdict(at(20)), Silent);
        checks.on_report(at(40), None);
        assert_eq!(checks.verdict(at(40)), TOO_SLOW);
        run(&mut checks, 42, 42, None);
        assert_eq!(checks.verdict(at(42)), Passing);
    }
}
