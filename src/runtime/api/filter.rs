//! Filters: the events that a subscription receives.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::{BitOr, BitOrAssign};

use crate::model::event::kind;
use crate::runtime::api::owners::OwnerOptions;
use crate::store::events::hub;
use crate::store::merge::Merge;

/// A set of event kinds, joined with `|`. Each kind stands for the variant of
/// [`Event`](crate::Event) with its name.
///
/// ```
/// # use cluster_gossip::{Config, Event, EventKinds, Node};
/// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
/// let mut changes = node.changes(EventKinds::MEMBER_DEAD | EventKinds::MEMBER_LEFT)?;
/// assert!(changes.next_timeout(std::time::Duration::ZERO).is_none());
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct EventKinds(u32);

macro_rules! kinds {
    ($($name:ident: $doc:literal;)*) => {
        impl EventKinds {
            $(#[doc = $doc] pub const $name: EventKinds = EventKinds(kind::$name);)*
        }
    };
}

kinds! {
    ENTRY_CHANGED: "A member set an entry.";
    ENTRY_DELETED: "A member deleted an entry, or the entry expired.";
    ENTRY_REFUSED: "This node did not keep an entry, because of its limits.";
    APPENDED: "A member has appended an entry to a journal.";
    MEMBER_JOINED: "A member is there.";
    MEMBER_SUSPECTED: "A member may be gone.";
    MEMBER_ALIVE: "A member is alive again.";
    MEMBER_DEAD: "A member was declared dead.";
    MEMBER_LEFT: "A member has left.";
    MEMBER_RESTARTED: "A member was started anew.";
    MEMBER_UPDATED: "Tags, name, address, seal mode or keys of a member have changed.";
    MEMBER_BANNED: "A member was banned.";
    MEMBER_UNBANNED: "The ban of a member was lifted.";
    MEMBER_REMOVED: "The state of a departed member was dropped.";
    NODE_STATE: "The state of this node has changed.";
    SYNCED: "This node has once held the same state as a peer.";
    TOPOLOGY: "The set of present members has changed.";
    WARNING: "Something is wrong that would otherwise go unnoticed.";
    LOG: "Log lines.";
    ENTRIES: "All events of entries.";
    MEMBERS: "All events of members.";
    NODE: "State, synchronisation and topology of this node.";
}

impl BitOr for EventKinds {
    type Output = EventKinds;

    fn bitor(self, other: EventKinds) -> EventKinds {
        EventKinds(self.0 | other.0)
    }
}

impl BitOrAssign for EventKinds {
    fn bitor_assign(&mut self, other: EventKinds) {
        self.0 |= other.0;
    }
}

impl EventKinds {
    /// Whether all kinds of `other` are among these.
    pub const fn contains(self, other: EventKinds) -> bool {
        self.0 & other.0 == other.0
    }
}

impl fmt::Debug for EventKinds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "EventKinds({:#x})", self.0)
    }
}

/// Selects the events of a subscription: kinds, and optionally one member and one key or prefix.
///
/// ```
/// # use cluster_gossip::{Config, Event, Filter, Node};
/// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
/// node.set("demo:greeting", "hello")?;
/// let mut changes = node.changes(Filter::entries().prefix("demo:").initial())?;
/// let first = changes.next();
/// assert!(matches!(first, Some(Event::EntryChanged(e)) if e.key() == "demo:greeting"));
/// assert!(matches!(changes.next(), Some(Event::InitialDone)));
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[must_use]
pub struct Filter {
    kinds: u32,
    member: Option<String>,
    key: Option<String>,
    prefix: bool,
    initial: bool,
    no_self: bool,
    positions: BTreeMap<String, u64>,
    subject: hub::Subject,
    view: bool,
}

impl Filter {
    /// Receives the events of these kinds, about all members and keys.
    pub fn new(kinds: EventKinds) -> Filter {
        Filter { kinds: kinds.0, ..Filter::default() }
    }

    /// Receives all events of entries.
    pub fn entries() -> Filter {
        Filter::new(EventKinds::ENTRIES)
    }

    /// Receives all events of members.
    pub fn members() -> Filter {
        Filter::new(EventKinds::MEMBERS)
    }

    /// Receives the entries of a journal: all that exist, then new ones.
    pub fn journal(key: impl Into<String>) -> Filter {
        Filter::new(EventKinds::APPENDED).key(key).initial()
    }

    /// Receives how the values of all present members under a key merge: the present result, then
    /// each that differs from the one before. `Event::InitialDone` follows the first one.
    ///
    /// ```
    /// # use cluster_gossip::{Config, Event, Filter, Merge, Node};
    /// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
    /// node.set("free slots", 7)?;
    /// let mut results = node.changes(Filter::merged("free slots", Merge::Sum))?;
    /// let Some(Event::Merged(sum)) = results.next() else { panic!("a result") };
    /// assert_eq!(sum.value(), Some(7.into()));
    /// # Ok::<(), cluster_gossip::Error>(())
    /// ```
    pub fn merged(key: impl Into<String>, merge: Merge) -> Filter {
        let mut filter = Filter::new(EventKinds(kind::MERGED)).key(key).initial();
        filter.subject = hub::Subject::Merged(merge);
        filter
    }

    /// Receives the changes of shared values, whoever writes them. [`Filter::key()`],
    /// [`Filter::prefix()`], [`Filter::initial()`] and [`Filter::view()`] apply.
    pub fn shared() -> Filter {
        let mut filter = Filter::entries();
        filter.subject = hub::Subject::Shared;
        filter
    }

    /// Receives [`Event::Owners`](crate::Event::Owners) when the owners of any key may have
    /// changed, and once at the start if the node is synced. Only the tag of `options` counts.
    pub fn owners(options: &OwnerOptions) -> Filter {
        let (subject, key) = (hub::Subject::Owners, options.tag.clone());
        Filter { kinds: kind::OWNERS, key, subject, ..Filter::default() }
    }

    pub(in crate::runtime) fn service(name: &str) -> Filter {
        let (subject, key) = (hub::Subject::Service, Some(name.to_owned()));
        Filter { kinds: kind::SERVICE, key, subject, ..Filter::default() }
    }

    /// Continues a member's journals behind the entry at `position`: the
    /// [sequence number](crate::Entry::seq) of the last entry that was handled.
    pub fn after(mut self, member: impl Into<String>, position: u64) -> Filter {
        self.positions.insert(member.into(), position);
        self
    }

    /// Leaves out events about other members and their entries.
    pub fn member(mut self, id: impl Into<String>) -> Filter {
        self.member = Some(id.into());
        self
    }

    /// Leaves out events of entries under other keys. Events of members are not affected.
    pub fn key(mut self, key: impl Into<String>) -> Filter {
        self.key = Some(key.into());
        self.prefix = false;
        self
    }

    /// Leaves out events of entries whose key does not begin with `prefix`.
    ///
    /// Keys of the library begin with `cluster:`. Their events come only for a prefix or key that
    /// begins so.
    pub fn prefix(mut self, prefix: impl Into<String>) -> Filter {
        self.key = Some(prefix.into());
        self.prefix = true;
        self
    }

    /// Begins with the members and entries that exist, followed by
    /// [`Event::InitialDone`](crate::Event::InitialDone). Changes follow without gap or repetition.
    pub fn initial(mut self) -> Filter {
        self.initial = true;
        self
    }

    /// Makes the events of entries add up to what [`Node::get`](crate::Node::get) returns: an entry
    /// also goes when its owner dies, leaves, is banned or restarts, and comes back with the owner.
    ///
    /// Implies [`Filter::initial()`], and both changed and deleted entries. A deleted entry has the
    /// last value that was delivered. [`View`](crate::View) is built on it.
    pub fn view(mut self) -> Filter {
        self.view = true;
        self
    }

    /// Leaves out events about this node's own entries and membership.
    pub fn no_self(mut self) -> Filter {
        self.no_self = true;
        self
    }

    pub(in crate::runtime) fn into_raw(self) -> hub::Filter {
        let Filter { kinds, member, key, prefix, initial, no_self, positions, subject, view } =
            self;
        hub::Filter {
            subject,
            kinds,
            member,
            key,
            prefix,
            initial,
            no_self,
            view,
            positions,
            since: None,
        }
    }
}

impl From<EventKinds> for Filter {
    fn from(kinds: EventKinds) -> Filter {
        Filter::new(kinds)
    }
}
