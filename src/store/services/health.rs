//! Decides whether a local endpoint is healthy. This is a state machine without locks or clocks.
//!
//! There is one rule: an endpoint stays healthy for [`HEALTH_TTL`] after the application has last
//! confirmed it. That covers a failing check, a hanging check and a hanging application alike.

use std::time::Duration;

use crate::model::{EndpointState, HEALTH_TTL};
use crate::time::Time;

/// Time between the end of one check and the start of the next.
pub const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// Time after which a check that can be canceled counts as failed.
pub const CHECK_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(super) struct Health {
    /// Whether the application reports at all.
    is_checked: bool,
    /// Why the endpoint has not accepted a connection yet.
    unreachable: Option<String>,
    confirmed_at: Option<Time>,
    /// The time of the latest report, or of the registration.
    reported_at: Time,
    /// The error of the first of the checks that have failed since the last success. Later errors
    /// often differ only in a number, and publishing each would cause steady traffic.
    error: Option<String>,
}

impl Health {
    pub(super) fn new(now: Time, is_checked: bool, is_probed: bool) -> Health {
        let unreachable = is_probed.then(|| "it has not accepted a connection yet".to_owned());
        Health { is_checked, unreachable, confirmed_at: None, reported_at: now, error: None }
    }

    pub(super) fn on_report(&mut self, now: Time, error: Option<String>) {
        self.reported_at = now;
        if error.is_none() {
            self.confirmed_at = Some(now);
        }
        self.error = error.map(|latest| self.error.take().unwrap_or(latest));
    }

    pub(super) fn on_probe(&mut self, error: Option<String>) {
        self.unreachable = error;
    }

    /// The state, and the reason unless it is healthy.
    pub(super) fn state(&self, now: Time) -> (EndpointState, String) {
        let is_recent = |time: Time| now.since(time) < HEALTH_TTL;
        if let Some(why) = &self.unreachable {
            (EndpointState::Starting, why.clone())
        } else if !self.is_checked || self.confirmed_at.is_some_and(is_recent) {
            (EndpointState::Healthy, String::new())
        } else if !is_recent(self.reported_at) {
            let seconds = HEALTH_TTL.as_secs();
            let why = format!("the application or its check has not responded for {seconds} s");
            (EndpointState::Unresponsive, why)
        } else if let Some(error) = &self.error {
            (EndpointState::Failing, format!("its check fails: {error}"))
        } else {
            (EndpointState::Starting, "its first check has not returned yet".to_owned())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use EndpointState::{Failing, Healthy, Starting, Unresponsive};

    fn at(seconds: u64) -> Time {
        Time::from_micros(seconds * 1_000_000)
    }

    #[test]
    fn endpoint_needs_a_connection_and_a_check_before_it_is_healthy() {
        let mut health = Health::new(at(0), true, true);
        health.on_report(at(0), None);
        assert_eq!(health.state(at(1)).0, Starting);
        health.on_probe(None);
        assert_eq!(health.state(at(1)).0, Healthy);
        assert_eq!(Health::new(at(0), true, false).state(at(1)).0, Starting);
        assert_eq!(Health::new(at(0), false, false).state(at(1000)).0, Healthy);
    }

    #[test]
    fn single_check_that_times_out_withdraws_nothing() {
        let mut health = Health::new(at(0), true, false);
        health.on_report(at(0), None);
        let failed_at = at(0) + CHECK_INTERVAL + CHECK_TIMEOUT;
        health.on_report(failed_at, Some("timeout".into()));
        assert_eq!(health.state(failed_at + CHECK_INTERVAL).0, Healthy);
    }

    #[test]
    fn lasting_failure_differs_from_a_hang_and_keeps_its_first_error() {
        let mut health = Health::new(at(0), true, false);
        health.on_report(at(0), None);
        assert_eq!(health.state(at(10)).0, Unresponsive);
        health.on_report(at(11), Some("attempt 1".into()));
        health.on_report(at(13), Some("attempt 2".into()));
        assert_eq!(health.state(at(14)), (Failing, "its check fails: attempt 1".into()));
        assert_eq!(health.state(at(23)).0, Unresponsive);
        health.on_report(at(24), None);
        assert_eq!(health.state(at(24)).0, Healthy);
    }
}
