//! Limits the rate of warnings. Operators must find each fault, crash and ban in the default log,
//! but a lasting fault or a partition of thousands must not flood it.

use std::time::Duration;

use crate::collections::hash::HashMap;
use crate::collections::token_bucket::TokenBucket;
use crate::model::event::Level;
use crate::time::Time;

/// Minimum interval between two equal warnings. A lasting fault stays visible in a log without
/// filling it.
pub(in crate::engine) const WARNING_INTERVAL: Duration = Duration::from_secs(30);

/// Number of lines about crashes and bans at the level `warn` in a row: a screenful. One more is
/// allowed each second.
const LINES_MAX: f64 = 20.0;

/// The warnings that may still be sent.
#[derive(Debug)]
pub(in crate::engine) struct Warnings {
    /// Earliest time of the next warning with each cause.
    next: HashMap<&'static str, Time>,
    /// Budget of the lines about crashes and bans.
    lines: TokenBucket,
    /// Number of lines that got the level `info` since the last summary.
    lowered: u64,
    /// Budget of the warnings about elections without a leader, of which there may be thousands.
    vacancies: TokenBucket,
}

impl Warnings {
    /// No line yet.
    pub(in crate::engine) fn new(now: Time) -> Warnings {
        Warnings {
            next: HashMap::default(),
            lines: TokenBucket::new(now, 1.0, LINES_MAX),
            lowered: 0,
            vacancies: TokenBucket::new(now, 1.0, LINES_MAX),
        }
    }

    /// Returns whether a warning with this cause is due, and notes it as sent.
    pub(in crate::engine) fn allow(&mut self, now: Time, cause: &'static str) -> bool {
        let next = self.next.entry(cause).or_insert(now);
        let is_due = *next <= now;
        if is_due {
            *next = now + WARNING_INTERVAL;
        }
        is_due
    }

    /// Returns whether one more election may warn that it has no leader.
    pub(in crate::engine) fn allow_vacancy(&mut self, now: Time) -> bool {
        self.vacancies.spend(now, 1, 0.0)
    }

    /// Whether a warning with this cause was ever sent.
    #[cfg(test)]
    pub(in crate::engine) fn has_sent(&self, cause: &str) -> bool {
        self.next.contains_key(cause)
    }

    /// The level of the next line about a crash or a ban.
    pub(in crate::engine) fn level_of_loss(&mut self, now: Time) -> Level {
        if self.lines.spend(now, 1, 0.0) {
            return Level::Warn;
        }
        self.lowered += 1;
        Level::Info
    }

    /// A line for the crashes and bans that got the level `info`, if there are any.
    pub(in crate::engine) fn take_summary(&mut self) -> Option<String> {
        let more = Some(std::mem::take(&mut self.lowered)).filter(|more| *more > 0)?;
        Some(format!("{more} more members are dead or banned; set log_level=info to log each one"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::testing::START;

    #[test]
    fn many_losses_end_in_one_summary() {
        let mut warnings = Warnings::new(START);
        let warned = (0..500).filter(|_| warnings.level_of_loss(START) == Level::Warn).count();
        assert_eq!(warned, 20);
        assert!(warnings.take_summary().unwrap().starts_with("480 more"));
        assert_eq!(warnings.take_summary(), None);
    }
}
