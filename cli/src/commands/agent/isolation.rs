//! Tells the `--on-change` command when the agent itself is cut off, so that the command does not
//! mistake a partition for the failure of every other member.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use cluster_gossip::{Cause, MemberStatus, Node};

/// After a partition heals, members return one by one for about this long.
const RECOVERY_TIME: Duration = Duration::from_secs(5);

/// How long a death may still turn out to be the start of a partition. A minority side declares the
/// first members dead before it suspects the majority.
const DOUBT_TIME: Duration = Duration::from_secs(15);

/// Interval of the check while nothing else changes.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Default)]
pub struct Isolation {
    checked_at: Option<Instant>,
    /// When the node was last isolated; `None` once it has recovered.
    isolated_at: Option<Instant>,
    unreachable: BTreeSet<String>,
}

impl Isolation {
    /// Whether the node is isolated, or is still recovering.
    pub fn check(&mut self, node: &Node) -> bool {
        self.checked_at = Some(Instant::now());
        if node.metrics().is_ok_and(|metrics| metrics.get("partitioned") == Some(1)) {
            self.isolated_at = self.checked_at;
        }
        self.isolated_at.take_if(|at| at.elapsed() >= RECOVERY_TIME);
        let mut dead = node.accusations().unwrap_or_default();
        dead.retain(|each| {
            each.status == MemberStatus::Dead
                && !matches!(each.cause, Cause::Refused | Cause::Replaced)
                && (self.is_isolated() || each.age < DOUBT_TIME)
        });
        self.unreachable = dead.into_iter().map(|each| each.member).collect();
        self.is_isolated()
    }

    /// Whether a member was dead at the last check, but may be running behind a partition.
    pub fn is_unreachable(&self, id: &str) -> bool {
        self.unreachable.contains(id)
    }

    /// The result of the last check.
    pub fn is_isolated(&self) -> bool {
        self.isolated_at.is_some()
    }

    /// Checks again if a check is due, and returns whether the result has changed.
    pub fn has_changed(&mut self, node: &Node) -> bool {
        if self.checked_at.is_some_and(|at| at.elapsed() < CHECK_INTERVAL) {
            return false;
        }
        let unreachable = std::mem::take(&mut self.unreachable);
        self.is_isolated() != self.check(node) || unreachable != self.unreachable
    }
}
