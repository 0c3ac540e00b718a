//! Surge: whether many members of a large cluster change at once. Claims travel in groups then, and
//! comparisons of whole tables wait.

use std::time::Duration;

use crate::engine::tuning::Tuning;
use crate::time::Time;

/// There is a surge after [`Tuning::surge_claims`] within this time, and it lasts as long again.
/// Two default probe intervals, so that the verdicts after one mass failure add up.
const CLAIMS_TIME: Duration = Duration::from_secs(2);

/// Time after a group or a revival in which the tables of members are expected to differ. It covers
/// the way of a group through its collector and down the tree.
const SPREAD_TIME: Duration = Duration::from_millis(300);

/// Maximum time that comparisons of tables wait, so that endless changes cannot stop repairs. It is
/// many times [`SPREAD_TIME`], so that most of a long surge is free of them.
const WAIT_MAX: Duration = Duration::from_secs(5);

/// Detects that many members change at once.
#[derive(Debug, Default)]
pub(in crate::engine) struct SurgeMeter {
    /// Number of claims, and the time of the first one.
    claims: usize,
    first: Time,
    high_until: Time,
    /// Start and end of the time in which comparisons of tables wait.
    wait_start: Time,
    wait_end: Time,
}

impl SurgeMeter {
    /// Notes claims that this node announces or has received as rumors.
    pub(in crate::engine) fn note_claims(
        &mut self,
        now: Time,
        claims: usize,
        members: usize,
        tuning: &Tuning,
    ) {
        if members < tuning.surge_members || claims == 0 {
            return;
        }
        if now.since(self.first) > CLAIMS_TIME {
            (self.claims, self.first) = (0, now);
        }
        self.claims += claims;
        if self.claims >= tuning.surge_claims {
            self.high_until = now + CLAIMS_TIME;
        }
    }

    /// Notes that many changes are on their way to all members.
    pub(in crate::engine) fn note_spreading(&mut self, now: Time) {
        // After the longest wait, comparisons have as long as a spread takes.
        if self.wait_end <= now || now.since(self.wait_start) > WAIT_MAX + SPREAD_TIME {
            self.wait_start = now;
        }
        self.wait_end = now + SPREAD_TIME;
    }

    /// Whether many members have changed lately.
    pub(in crate::engine) fn is_high(&self, now: Time) -> bool {
        now < self.high_until
    }

    /// Whether comparisons of tables wait, because rumors are about to bring the difference.
    pub(in crate::engine) fn is_spreading(&self, now: Time) -> bool {
        now < self.wait_end && now.since(self.wait_start) <= WAIT_MAX
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::testing::START;

    #[test]
    fn endless_changes_leave_time_for_comparisons() {
        let mut meter = SurgeMeter::default();
        let is_free = |step: &u32| {
            let now = START + Duration::from_millis(100) * *step;
            meter.note_spreading(now);
            !meter.is_spreading(now)
        };
        assert_eq!((0..110).filter(is_free).collect::<Vec<_>>(), [51, 52, 53, 105, 106, 107]);
    }
}
