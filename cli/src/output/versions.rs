//! The library versions that members publish.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use cluster_gossip::{Entry, Member, MemberStatus, Node, Query, Result, Value};

/// The key under which members publish their version.
const KEY: &str = "cluster:version";

/// Age at which a member's version has arrived, even if joining members have delayed it.
pub const PUBLISHED_WITHIN: Duration = Duration::from_secs(7);

/// Maximum wait for versions. A member publishes within a second once all members are synced.
const WAIT_MAX: Duration = Duration::from_secs(2);

/// Interval at which the command checks for missing versions.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Versions by member id.
pub struct Versions(BTreeMap<String, String>);

impl Versions {
    /// Reads the versions of all members, departed ones included.
    pub fn read(node: &Node) -> Result<Versions> {
        let pair = |entry: &Entry| match entry.value()? {
            Value::Text(version) => Some((entry.member().to_owned(), version.to_string())),
            _ => None,
        };
        Ok(Versions(node.get(Query::key(KEY).departed())?.iter().filter_map(pair).collect()))
    }

    /// Removes and returns the version of a member.
    pub fn take(&mut self, id: &str) -> Option<String> {
        self.0.remove(id)
    }
}

/// Waits for the versions of members that have just started, and publish theirs a moment later.
pub fn await_newcomers(node: &Node) -> Result<()> {
    let deadline = Instant::now() + WAIT_MAX;
    loop {
        let Versions(known) = Versions::read(node)?;
        let is_pending = |member: &Member| {
            member.status() == MemberStatus::Alive
                && member.status_age() < PUBLISHED_WITHIN
                && !known.contains_key(member.id())
        };
        if !node.members()?.iter().any(is_pending) || Instant::now() >= deadline {
            return Ok(());
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}
