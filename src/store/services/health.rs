//! Decides whether a local endpoint is healthy. This is a state machine without locks or clocks.

use super::checks::{Checks, Verdict};
use crate::model::{EndpointState, HEALTH_TTL};
use crate::time::Time;

#[derive(Debug)]
pub(super) struct Health {
    /// `None` if the application does not report at all.
    pub checks: Option<Checks>,
    /// Why the endpoint accepts no connections.
    unreachable: Option<String>,
}

impl Health {
    pub(super) fn new(now: Time, is_checked: bool, is_probed: bool) -> Health {
        let unreachable = is_probed.then(|| "it has not accepted a connection yet".to_owned());
        Health { checks: is_checked.then(|| Checks::new(now)), unreachable }
    }

    pub(super) fn on_report(&mut self, now: Time, error: Option<String>) {
        if let Some(checks) = &mut self.checks {
            checks.on_report(now, error);
        }
    }

    pub(super) fn on_probe(&mut self, error: Option<String>) {
        self.unreachable = error;
    }

    /// The state, and the reason unless it is healthy.
    pub(super) fn state(&self, now: Time) -> (EndpointState, String) {
        if let Some(why) = &self.unreachable {
            return (EndpointState::Starting, why.clone());
        }
        match self.checks.as_ref().map_or(Verdict::Passing, |checks| checks.verdict(now)) {
            Verdict::Passing => (EndpointState::Healthy, String::new()),
            Verdict::Failing(error) => {
                (EndpointState::Failing, format!("its check fails: {error}"))
            }
            Verdict::Pending => {
                (EndpointState::Starting, "its first check has not returned yet".to_owned())
            }
            Verdict::Silent => {
                let seconds = HEALTH_TTL.as_secs();
                let why = format!("the application or its check has not responded for {seconds} s");
                (EndpointState::Unresponsive, why)
            }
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
