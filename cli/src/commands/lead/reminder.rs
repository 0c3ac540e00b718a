//! Repeats a warning during a wait that has no time limit.

use std::time::{Duration, Instant};

/// Keeps the wait visible in a log without filling it.
const INTERVAL: Duration = Duration::from_secs(30);

/// A longer graceful stop causes a warning. It precedes Docker's SIGKILL, which comes after 10 s.
pub const SLOW_STOP: Duration = Duration::from_secs(5);

pub fn slow_stop_warning(seconds: u64) -> String {
    format!(
        "the program has been stopping for {seconds} s, and no other member can lead until it \
         exits; pass --stop-timeout to limit the wait"
    )
}

pub struct Reminder {
    started: Instant,
    next: Duration,
}

impl Reminder {
    pub fn after(first: Duration) -> Reminder {
        Reminder { started: Instant::now(), next: first }
    }

    /// The length of the wait in seconds, if a warning is due.
    pub fn take_due(&mut self, now: Instant) -> Option<u64> {
        let waited = now.duration_since(self.started);
        if waited < self.next {
            return None;
        }
        self.next = waited + INTERVAL;
        Some(waited.as_secs())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn warning_repeats_at_intervals() {
        let mut reminder = Reminder::after(SLOW_STOP);
        let start = reminder.started;
        let due = [4, 5, 34, 35].map(|at| reminder.take_due(start + Duration::from_secs(at)));
        assert_eq!(due, [None, Some(5), None, Some(35)]);
    }
}
