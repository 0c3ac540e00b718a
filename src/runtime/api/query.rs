//! Queries: the entries that a read returns.

/// Selects the entries that [`Node::get`](crate::Node::get) returns: one key or all keys with a
/// prefix, of one member or of all.
///
/// ```
/// # use cluster_gossip::{Config, Node, Query};
/// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
/// node.set("disk:a", 10)?;
/// node.set("disk:b", 20)?;
/// assert_eq!(node.get("disk:a")?.len(), 1); // a text is a key
/// assert_eq!(node.get(Query::prefix("disk:").member(node.id()))?.len(), 2);
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[must_use]
pub struct Query<'a> {
    pub(in crate::runtime) key: &'a str,
    pub(in crate::runtime) is_prefix: bool,
    pub(in crate::runtime) member: Option<&'a str>,
    pub(in crate::runtime) departed: bool,
}

impl<'a> Query<'a> {
    /// Entries under `key`.
    pub fn key(key: &'a str) -> Query<'a> {
        Query { key, is_prefix: false, member: None, departed: false }
    }

    /// Entries under all keys that begin with `prefix`.
    ///
    /// Keys of the library begin with `cluster:`. They are returned only for a prefix that begins
    /// so.
    pub fn prefix(prefix: &'a str) -> Query<'a> {
        Query { is_prefix: true, ..Query::key(prefix) }
    }

    /// Only entries of the member with this id.
    pub fn member(mut self, id: &'a str) -> Query<'a> {
        self.member = Some(id);
        self
    }

    /// Also entries of members that are dead, left or banned, as long as this node keeps them.
    pub fn departed(mut self) -> Query<'a> {
        self.departed = true;
        self
    }
}

/// A text is the key.
impl<'a, T: AsRef<str> + ?Sized> From<&'a T> for Query<'a> {
    fn from(key: &'a T) -> Query<'a> {
        Query::key(key.as_ref())
    }
}
