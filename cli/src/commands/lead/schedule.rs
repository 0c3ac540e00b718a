//! When to stop the program as its lease runs out.
//!
//! The leader trusts a lease of length T for 0.9 T and renews it every T/3, so at least 0.567 T
//! remains while renewals succeed. A pause of T/2 can leave as little as 0.067 T, so the guard must
//! wait beyond that point before it sends SIGTERM. If `lead` is running and sees its renewals fail,
//! it stops the program earlier, which gives the program more time to shut down.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::job::Job;
use crate::failure::{Failure, Outcome};

/// Poll interval while a renewal is due. A pause before the guard learns of a renewal wastes it.
const RENEWAL_POLL_INTERVAL: Duration = Duration::from_millis(2);

/// Longest sleep between two readings of the clock. Timers do not count a host's suspension.
pub const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Default time between SIGTERM and SIGKILL for processes that the program leaves behind.
pub const LEFTOVER_TIMEOUT: Duration = Duration::from_secs(1);

/// When all processes get SIGTERM and SIGKILL, on the guard's clock.
#[derive(Clone, Copy, Deserialize, Serialize)]
pub struct Deadlines {
    pub terminate: Duration,
    pub kill: Duration,
}

/// Why a run ended.
#[derive(Clone, Copy, PartialEq)]
pub enum Cause {
    Exited,
    Signaled,
    LeaseLost,
    Unhealthy,
    Drained,
}

/// Rejects a grace period that leaves too little time for a normal renewal.
pub fn check(job: &Job) -> Outcome {
    match job.lease_grace {
        Some(grace) if grace > job.lease / 5 * 2 => Err(Failure::Usage(format!(
            "--lease-grace must be at most 40% of the {:?} lease, got {grace:?}; use a longer \
             --lease",
            job.lease
        ))),
        _ => Ok(()),
    }
}

pub struct Schedule {
    lease: Duration,
    grace: Option<Duration>,
    polled_at: Duration,
    /// The end of the last pause of this process.
    awake_since: Duration,
}

impl Schedule {
    pub fn new(lease: Duration, grace: Option<Duration>) -> Schedule {
        Schedule { lease, grace, polled_at: Duration::ZERO, awake_since: Duration::ZERO }
    }

    /// The deadlines for a lease that has `left` to run at `now`.
    pub fn deadlines(&mut self, now: Duration, left: Duration) -> Deadlines {
        if now - self.polled_at > self.lease / 10 {
            self.awake_since = now;
        }
        self.polled_at = now;
        let is_failing = left <= self.lease / 3 && now - self.awake_since >= self.lease / 5;
        let default_grace = if is_failing { self.lease / 3 } else { self.lease * 3 / 100 };
        // The margin lets the kernel end the processes before the lease does.
        let kill = (now + left).saturating_sub(self.lease / 50);
        Deadlines { terminate: kill.saturating_sub(self.grace.unwrap_or(default_grace)), kill }
    }

    /// How long to sleep before reading the lease again.
    pub fn poll_interval(&self, left: Duration) -> Duration {
        let longest = POLL_INTERVAL.min(self.lease / 50);
        if left.is_zero() {
            return longest;
        }
        let left_at_renewal = self.lease * 9 / 10 - self.lease / 3;
        left.saturating_sub(left_at_renewal).clamp(RENEWAL_POLL_INTERVAL, longest)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn ms(count: u64) -> Duration {
        Duration::from_millis(count)
    }

    /// Polls a 3 s lease that was last renewed at time 0.
    fn poll(schedule: &mut Schedule, now: u64) -> Deadlines {
        schedule.deadlines(ms(now), ms(2700 - now))
    }

    #[test]
    fn pause_of_half_a_lease_is_survived_at_every_phase() {
        for start in (0..=1000).step_by(10) {
            let mut schedule = Schedule::new(ms(3000), None);
            let resumed = start + 1500;
            for now in (0..=start).chain(resumed..resumed + 40) {
                assert!(poll(&mut schedule, now).terminate > ms(resumed + 40), "{start} {now}");
            }
        }
    }

    #[test]
    fn failing_renewals_leave_time_to_shut_down() {
        for (grace, expected) in [(None, 1700), (Some(ms(100)), 2540), (Some(ms(1200)), 1440)] {
            let mut schedule = Schedule::new(ms(3000), grace);
            let at = (0..2700).find(|now| poll(&mut schedule, *now).terminate <= ms(*now));
            assert_eq!(at, Some(expected));
            assert_eq!(poll(&mut schedule, expected).kill, ms(2640));
        }
    }
}
