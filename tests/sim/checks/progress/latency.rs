//! After a burst or a fault, the delay of a steady stream returns to its earlier level.

use std::time::Duration;

use super::{Case, Check, Verdict};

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
        if self.after <= 2 * self.before + self.resolution {
            Verdict::Held
        } else {
            Verdict::Violated("the delay stays above twice its earlier level".to_owned())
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
        assert_eq!(recovery(5 * MS).verdict(), Verdict::Held);
        assert!(recovery(6 * MS).is_violated());
    }
}
