//! Chooses the log level of crashes and bans. Operators must find them in the default log, but a
//! partition of thousands must not flood it.

use crate::collections::token_bucket::TokenBucket;
use crate::model::event::Level;
use crate::time::Time;

/// Number of lines at the level `warn` in a row: a screenful. One more is allowed each second.
const LINES_MAX: f64 = 20.0;

/// The lines that may still have the level `warn`.
#[derive(Debug)]
pub(in crate::engine) struct Losses {
    lines: TokenBucket,
    /// Number of lines that got the level `info` since the last summary.
    lowered: u64,
}

impl Losses {
    /// No line yet.
    pub(in crate::engine) fn new(now: Time) -> Losses {
        Losses { lines: TokenBucket::new(now, 1.0, LINES_MAX), lowered: 0 }
    }

    /// The level of the next line about a crash or a ban.
    pub(in crate::engine) fn level(&mut self, now: Time) -> Level {
        if self.lines.spend(now, 1, 0.0) {
            return Level::Warn;
        }
        self.lowered += 1;
        Level::Info
    }

    /// A line for those that got the level `info`, if there are any.
    pub(in crate::engine) fn take_summary(&mut self) -> Option<String> {
        let more = Some(std::mem::take(&mut self.lowered)).filter(|more| *more > 0)?;
        Some(format!("{more} more members are dead or banned; log_level=info names each"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::testing::START;

    #[test]
    fn many_losses_end_in_one_summary() {
        let mut losses = Losses::new(START);
        let warned = (0..500).filter(|_| losses.level(START) == Level::Warn).count();
        assert_eq!(warned, 20);
        assert!(losses.take_summary().unwrap().starts_with("480 more"));
        assert_eq!(losses.take_summary(), None);
    }
}
