//! The options of a question for owners in the Rust API.

use crate::store::members::owners::Choice;

/// Which owners of a key [`Node::owners_with`](crate::Node::owners_with) returns.
///
/// ```
/// # use cluster_gossip::{Config, Node, OwnerOptions};
/// let node = Node::open(&Config::new().bind("127.0.0.1:0").tag("role", "cache"))?;
/// let replicas = OwnerOptions::new().count(3).tag("role", "cache").zones();
/// assert_eq!(node.owners_with("user:7", &replicas)?.len(), 1);
/// assert_eq!(node.owner_place("user:7", &replicas)?, Some(1));
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[must_use]
pub struct OwnerOptions {
    count: usize,
    pub(in crate::runtime) tag: Option<String>,
    zones: bool,
}

impl Default for OwnerOptions {
    fn default() -> OwnerOptions {
        OwnerOptions { count: 1, tag: None, zones: false }
    }
}

impl OwnerOptions {
    /// One owner among all members.
    pub fn new() -> OwnerOptions {
        OwnerOptions::default()
    }

    /// Number of owners; there are fewer if there are fewer members.
    pub fn count(mut self, count: usize) -> OwnerOptions {
        self.count = count;
        self
    }

    /// Only members with this tag own keys.
    pub fn tag(mut self, name: &str, value: &str) -> OwnerOptions {
        self.tag = Some(format!("{name}={value}"));
        self
    }

    /// Spreads the owners over zones: none gets a second one before each has one.
    pub fn zones(mut self) -> OwnerOptions {
        self.zones = true;
        self
    }

    pub(in crate::runtime) fn choice(&self) -> Choice<'_> {
        Choice { count: self.count, tag: self.tag.as_deref(), zones: self.zones }
    }
}
