//! The members that must hold an entry before a host goes on.

/// The members that must hold an entry; see [`Node::wait_held`](crate::Node::wait_held).
///
/// Members that are leaving or banned do not count. A member that is dead only because it is silent
/// may be running behind a partition, so it counts against a majority.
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
    /// All members that are present when the wait ends, and at least a [`Holders::Majority`].
    All,
    /// More than half of the present members, and a member on more than half of the hosts. Only one
    /// side of a partition can have that.
    Majority,
    /// All members that are present when the wait ends, however few. A node that is cut off soon
    /// needs only itself.
    Present,
    /// This number of members, this node included.
    Count(usize),
    /// The members with these ids.
    Members(Vec<String>),
}
