//! When the name of a seed is looked up. Look-ups have their own schedule, so that known addresses
//! are tried while one takes long.

use std::time::Duration;

use crate::config::seed::awaited;
use crate::engine::telemetry::warnings::WARNING_INTERVAL;
use crate::time::Time;

/// Duration of a look-up after which the host is warned. Resolvers turn to their second name server
/// after 5 s, and then mostly succeed.
const SLOW: Duration = Duration::from_secs(7);

/// The look-ups of one name.
#[derive(Debug)]
pub(in crate::engine::discovery) struct LookUp {
    /// Start of the one that is running.
    pub since: Option<Time>,
    /// Start of the next one. While one is running: when it is reported as slow.
    pub next: Time,
    /// Pause after the last one; zero before the first result.
    pub pause: Duration,
    /// Why the last one has failed.
    pub error: Option<String>,
    /// The name is an address, so another look-up would have the same result.
    pub is_final: bool,
}

impl LookUp {
    /// The first look-up is due.
    pub(in crate::engine::discovery) fn new(now: Time) -> LookUp {
        LookUp { since: None, next: now, pause: Duration::ZERO, error: None, is_final: false }
    }

    /// Whether any look-up has ended.
    pub(in crate::engine::discovery) fn has_result(&self) -> bool {
        !self.pause.is_zero()
    }

    /// Starts a look-up, because `next` has come. Returns false if one is still running.
    pub(in crate::engine::discovery) fn begin(&mut self, now: Time) -> bool {
        let is_idle = self.since.is_none();
        self.since.get_or_insert(now);
        self.next = now + if is_idle { SLOW } else { WARNING_INTERVAL };
        is_idle
    }

    /// Notes the end of a look-up. The next one follows after `pause`, multiplied by `jitter`.
    pub(in crate::engine::discovery) fn end(&mut self, now: Time, pause: Duration, jitter: f64) {
        (self.since, self.pause) = (None, pause);
        self.next = if self.is_final { Time::NEVER } else { now + pause.mul_f64(jitter) };
    }

    /// Looks the name up at `at` at the latest.
    pub(in crate::engine::discovery) fn hasten(&mut self, at: Time) {
        if self.since.is_none() && !self.is_final {
            self.next = self.next.min(at);
        }
    }

    /// Why the name has no address, or perhaps an outdated one.
    pub(in crate::engine::discovery) fn fault(&self, name: &str, now: Time) -> Option<String> {
        let running = self.since.map(|since| now.since(since));
        match running.filter(|running| *running >= SLOW || !self.has_result()) {
            Some(running) => Some(format!(
                "its lookup has not finished after {:.1} s: {} is slow or unreachable",
                running.as_secs_f64(),
                awaited(name)
            )),
            None => self.error.clone(),
        }
    }
}
