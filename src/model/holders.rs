//! The members that must hold an entry before a host goes on.

/// The members that must hold an entry; see [`Node::wait_held`](crate::Node::wait_held).
///
/// Members that are leaving, banned or dead do not count.
///
/// ```
/// # use cluster_gossip::{Config, Holders, Node};
/// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
/// let seq = node.set("schema", 2)?;
/// node.wait_held(seq, Holders::Majority, None)?;
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Holders {
    /// All members that are present when the wait ends.
    All,
    /// More than half of them, this node included. No quorum: a node that is cut off is soon its
    /// own majority. Use [`Holders::Count`] for one.
    Majority,
    /// This number of members, this node included.
    Count(usize),
    /// The members with these ids.
    Members(Vec<String>),
}
