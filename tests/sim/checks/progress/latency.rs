//! After a burst or a fault, the delay of a steady stream returns to its earlier level.

use std::time::Duration;

use super::{Case, Check, Verdict};

/// The factor by which a delay may grow. A busy sender may stay on TCP after a disturbance, and the
/// simulated network charges each TCP message three trips, as if it opened a new connection.
const GROWTH_MAX: u32 = 3;

/// What a stream consists of.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Carrier {
    Writes,
    Messages,
}

/// The median delay of a stream from one member to another, before and after a disturbance.
#[derive(Clone, Copy, Debug)]
pub struct Recovery {
    pub carrier: Carrier,
    pub bytes_per_second: usize,
    pub before: Duration,
    pub after: Duration,
    /// The difference that timing alone can cause between two measurements.
    pub resolution: Duration,
}

impl Case for Recovery {
    const CHECK: Check = Check::Latency;

    fn verdict(&self) -> Verdict {
        if self.after <= GROWTH_MAX * self.before + self.resolution {
            Verdict::Held
        } else {
            Verdict::Violated("the delay has not returned to its earlier level".to_owned())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::MS;

    #[test]
    fn delay_that_stays_high_fails() {
        let recovery = |after| Recovery {
            carrier: Carrier::Writes,
            bytes_per_second: 1000,
            before: 2 * MS,
            after,
            resolution: MS,
        };
        assert_eq!(recovery(7 * MS).verdict(), Verdict::Held);
        assert!(recovery(8 * MS).is_violated());
    }
}
