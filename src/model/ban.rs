//! Bans as hosts set and read them.

use std::time::Duration;

/// A ban in force.
///
/// ```
/// # use cluster_gossip::{Config, Node};
/// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
/// node.ban("worker-7")?;
/// assert_eq!(node.bans()?[0].member, "worker-7");
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Ban {
    /// Id of the banned member.
    pub member: String,
    /// Id of the member that has set the ban, or `cluster:heartbeat` if a missing heartbeat has
    /// caused it.
    pub by: String,
    /// Why the ban was set; empty if its author gave no reason.
    pub reason: String,
    /// Time until the ban ends, rounded up to milliseconds; `None` if it has no duration.
    pub left: Option<Duration>,
}

/// Options of `Node::ban_with`.
///
/// ```
/// # use cluster_gossip::{BanOptions, Config, Node};
/// # use std::time::Duration;
/// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
/// let hour = Duration::from_secs(3600);
/// node.ban_with("worker-7", BanOptions::new().reason("disk full").duration(hour))?;
/// assert_eq!(node.bans()?[0].reason, "disk full");
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
#[must_use]
pub struct BanOptions {
    pub(crate) reason: String,
    pub(crate) duration: Option<Duration>,
}

impl BanOptions {
    /// A ban without a reason, until a member lifts it.
    pub fn new() -> BanOptions {
        BanOptions::default()
    }

    /// A text for people, which all members can read: at most 255 bytes without control characters.
    pub fn reason(mut self, reason: impl Into<String>) -> BanOptions {
        self.reason = reason.into();
        self
    }

    /// Ends the ban after this time, also if its author is gone by then. Zero means no limit.
    pub fn duration(mut self, duration: Duration) -> BanOptions {
        self.duration = Some(duration);
        self
    }
}
