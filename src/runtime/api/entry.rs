//! Entries in the Rust API.

use std::fmt;
use std::time::Duration;

use crate::model::MemberStatus;
use crate::runtime::api::value::Value;
use crate::store::entries::entry::EntryView;
use crate::time::Time;

/// An entry of a member, as it stood when it was read. Cheap to clone.
///
/// ```
/// # use cluster_gossip::{Config, Node};
/// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
/// node.set("load", 0.7)?;
/// for entry in node.get("load")? {
///     println!("{} has {:?}, set {:?} ago", entry.member(), entry.value(), entry.age());
/// }
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
#[derive(Clone)]
pub struct Entry {
    view: EntryView,
    changes: u64,
}

impl Entry {
    pub(in crate::runtime) fn new(view: EntryView) -> Entry {
        Entry::conflated(view, 1)
    }

    pub(in crate::runtime) fn conflated(view: EntryView, changes: u64) -> Entry {
        Entry { view, changes }
    }

    /// Id of the member that owns the entry.
    pub fn member(&self) -> &str {
        self.view.member()
    }

    /// Status of that member.
    pub fn member_status(&self) -> MemberStatus {
        self.view.status
    }

    /// Key.
    pub fn key(&self) -> &str {
        self.view.key()
    }

    /// Value; `None` for a deleted entry.
    pub fn value(&self) -> Option<Value> {
        Value::of_view(&self.view)
    }

    /// Type URL of the encoded value, as in `google.protobuf.Any`; empty for plain bytes.
    pub fn type_url(&self) -> &str {
        self.view.entry.type_url()
    }

    /// Encoded value, without a copy; empty for a deleted entry.
    pub fn bytes(&self) -> &[u8] {
        self.view.entry.value()
    }

    /// Sequence number: counts the sets and deletes of its member, from 1 at each start of it.
    ///
    /// For an entry of a journal, its position: [`Node::read_journal`](crate::Node::read_journal)
    /// and [`Filter::after`](crate::Filter::after) continue behind it.
    pub fn seq(&self) -> u64 {
        self.view.seq()
    }

    /// Generation of the member that wrote the entry. A restart has a higher one.
    pub fn generation(&self) -> u64 {
        self.view.entry.head().life.generation
    }

    /// Time from the entry's arrival at this node, or from its set, to the read.
    pub fn age(&self) -> Duration {
        self.view.age()
    }

    /// Time that the entry waited at its owner and at other members before it arrived at this node.
    ///
    /// Each member adds whole milliseconds, so no clocks are compared. The time of packets in the
    /// network is missing. Zero for an entry of this node.
    pub fn delay(&self) -> Duration {
        let head = self.view.entry.head();
        head.received.since(head.written())
    }

    /// Remaining time to live (TTL) when the entry was read; `None` if it does not expire or has
    /// no value.
    pub fn ttl(&self) -> Option<Duration> {
        let head = self.view.entry.head();
        let expires = head.expires != Time::NEVER && !head.deleted;
        expires.then(|| head.expires.since(self.view.read_at))
    }

    /// Whether entries before this one are missing, because they have left their journal or never
    /// arrived. Always false for an entry that belongs to no journal.
    pub fn gap(&self) -> bool {
        self.view.gap
    }

    /// Number of changes that an event with this entry stands for, because changes that nobody took
    /// in between become one event. 1 for an entry that was read.
    pub fn changes(&self) -> u64 {
        self.changes
    }
}

impl fmt::Debug for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Entry")
            .field("member", &self.member())
            .field("key", &self.key())
            .field("value", &self.value())
            .field("seq", &self.seq())
            .finish_non_exhaustive()
    }
}
