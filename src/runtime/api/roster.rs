//! The roster in the Rust API.

use crate::runtime::api::entry::Entry;

/// The members that stay, as a node saw them at one time. The setting `roster_key` turns it on.
///
/// ```
/// # use cluster_gossip::{Config, Node};
/// let node = Node::open(&Config::new().bind("127.0.0.1:0").roster_key("shop:member"))?;
/// node.set("shop:member", "10.0.0.7:8090")?;
/// let roster = node.next_roster(0, None)?;
/// assert_eq!(roster.entries()[0].member(), node.id());
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
#[derive(Clone, Debug)]
pub struct Roster {
    pub(in crate::runtime) version: u64,
    pub(in crate::runtime) entries: Vec<Entry>,
}

impl Roster {
    /// Grows with each change at this node, from 1. Other nodes count differently.
    pub fn version(&self) -> u64 {
        self.version
    }

    /// The entry under `roster_key` of each member, ordered by member id.
    pub fn entries(&self) -> &[Entry] {
        &self.entries
    }
}
