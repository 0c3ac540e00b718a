//! Tells the `--on-change` command when the agent itself is cut off, so that the command does not
//! mistake a partition for the failure of every other member.

use std::time::{Duration, Instant};

use cluster_gossip::Node;

/// After a partition heals, members return one by one for about this long.
const RECOVERY_TIME: Duration = Duration::from_secs(5);

/// Interval of the check while nothing else changes.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Default)]
pub struct Isolation {
    checked_at: Option<Instant>,
    /// When the node was last isolated; `None` once it has recovered.
    isolated_at: Option<Instant>,
}

impl Isolation {
    /// Whether the node is isolated, or is still recovering.
    pub fn check(&mut self, node: &Node) -> bool {
        self.checked_at = Some(Instant::now());
        if node.metrics().is_ok_and(|metrics| metrics.get("isolated") == Some(1)) {
            self.isolated_at = self.checked_at;
        }
        self.isolated_at.take_if(|at| at.elapsed() >= RECOVERY_TIME);
        self.is_isolated()
    }

    /// The result of the last check.
    pub fn is_isolated(&self) -> bool {
        self.isolated_at.is_some()
    }

    /// Checks again if a check is due, and returns whether the result has changed.
    pub fn has_changed(&mut self, node: &Node) -> bool {
        self.checked_at.is_none_or(|at| at.elapsed() >= CHECK_INTERVAL)
            && self.is_isolated() != self.check(node)
    }
}
