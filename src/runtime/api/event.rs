//! Events in the Rust API.

use std::sync::Arc;

use crate::error::{Error, Status};
use crate::model::NodeState;
use crate::model::event::{Level, agreement, kind};
use crate::runtime::api::entry::Entry;
use crate::runtime::api::member::Member;
use crate::runtime::api::messaging::Message;
use crate::runtime::api::topology::Topology;
use crate::store::events::Event as Raw;

/// A change of the shared state, of the membership, or of this node.
///
/// ```
/// # use cluster_gossip::{Config, Event, Filter, Node};
/// # let node = Node::open(&Config::new().bind("127.0.0.1:0"))?;
/// let changes = node.changes(Filter::entries().initial())?;
/// node.set("load", 0.7)?;
/// for event in changes {
///     match event {
///         Event::EntryChanged(entry) => println!("{} set {}", entry.member(), entry.key()),
///         Event::EntryDeleted(entry) => println!("{} deleted {}", entry.member(), entry.key()),
///         _ => continue,
///     }
///     break;
/// }
/// # Ok::<(), cluster_gossip::Error>(())
/// ```
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Event {
    /// A member set an entry.
    EntryChanged(Entry),
    /// A member deleted an entry, or its time to live is over. The entry has no value, except in
    /// a [view](crate::Filter::view).
    EntryDeleted(Entry),
    /// A member has appended an entry to a journal. Comes once for each entry, in order.
    Appended(Entry),
    /// A message, request or gap. Only from [`Node::listen`](crate::Node::listen).
    Message(Message),
    /// The merged value of a key has changed; see [`Filter::merged`](crate::Filter::merged). The
    /// entry has the result, or no value if there is none any more.
    Merged(Entry),
    /// This node did not keep an entry of a member, because the entry exceeds a limit of this node.
    #[non_exhaustive]
    EntryRefused {
        /// Member that owns the entry.
        member: Member,
        /// Key of the entry.
        key: Arc<str>,
        /// Reason, for people.
        reason: Arc<str>,
    },
    /// A member has joined. Comes before its first entry.
    MemberJoined(Member),
    /// A member does not answer and may be gone.
    MemberSuspected(Member),
    /// A member is alive again after suspicion or death.
    MemberAlive(Member),
    /// A member was declared dead: it does not answer, and has not left.
    MemberDead(Member),
    /// A member has left the cluster.
    MemberLeft(Member),
    /// A member was started anew: same id, higher generation.
    MemberRestarted(Member),
    /// Tags, name, address, seal mode or keys of a member have changed.
    MemberUpdated(Member),
    /// A member was banned. No events about its entries come until the ban is lifted.
    MemberBanned(Member),
    /// The ban of a member was lifted. Changes of its entries during the ban follow.
    MemberUnbanned(Member),
    /// This node has dropped the state of a departed member. Comes after its last entry.
    MemberRemoved(Member),
    /// The state of this node has changed.
    #[non_exhaustive]
    NodeState {
        /// New state.
        state: NodeState,
        /// Reason, for people; may be empty.
        reason: Arc<str>,
    },
    /// This node has matched the state of a synced member, or has bootstrapped a new cluster.
    /// Comes again after the view was lost, as by an observer without a server.
    Synced,
    /// The set of present members has changed, and has been stable for a second.
    #[non_exhaustive]
    Topology {
        /// Number of present members, this node included.
        members: usize,
        /// Hash that is equal on all nodes that see the same members.
        hash: u64,
        /// The members, and how they differ from those of the last event.
        topology: Topology,
    },
    /// The owners of some keys may have changed; see [`Filter::owners`](crate::Filter::owners).
    Owners,
    /// The instances of a service have changed; see [`Filter::service`](crate::Filter::service).
    Service,
    /// All members agree on a value, and did not before. The entry has the value. Only from
    /// [`Consensus::changes`](crate::Consensus::changes), like the next two.
    ConsensusReached(Entry),
    /// All members agree on another value than before.
    ConsensusChanged(Entry),
    /// The members do not agree any more.
    ConsensusLost,
    /// Something is wrong that would otherwise go unnoticed. Rate-limited. Subscriptions without
    /// warnings get them as log lines.
    Warning(Error),
    /// A log line; see [`Config::log_level`](crate::Config::log_level). The newest 256 lines that
    /// nobody has received yet, such as those of opening, go to the first subscription.
    #[non_exhaustive]
    Log {
        /// Level.
        level: Level,
        /// Part of the library that wrote the line.
        target: Arc<str>,
        /// Text.
        text: Arc<str>,
    },
    /// All initial events of [`Filter::initial`](crate::Filter::initial) have been delivered.
    InitialDone,
    /// The last event of the subscription: the node has left, has failed or was closed, or the
    /// [`Consensus`](crate::Consensus) was dropped. The error has the kind `Left`, `Failed` or
    /// `Closed`. A subscription to warnings or log lines lasts until the node is closed.
    Closed(Error),
}

impl Event {
    /// The event in the Rust API; `None` for a kind without a variant.
    pub(in crate::runtime) fn new(raw: &Raw) -> Option<Event> {
        let text = || raw.text.clone().unwrap_or_default();
        let entry = || raw.entry.clone().map(|view| Entry::conflated(view, raw.conflated));
        let member = || raw.member.clone().map(|view| Member::new(view, raw.taken_at));
        Some(match raw.kind {
            kind::ENTRY_CHANGED => Event::EntryChanged(entry()?),
            kind::ENTRY_DELETED => Event::EntryDeleted(entry()?),
            kind::APPENDED => Event::Appended(entry()?),
            kind::MESSAGE => Event::Message(Message(entry()?)),
            kind::MERGED => Event::Merged(entry()?),
            kind::ENTRY_REFUSED => {
                let key = raw.target.clone().unwrap_or_default();
                Event::EntryRefused { member: member()?, key, reason: text() }
            }
            kind::MEMBER_JOINED => Event::MemberJoined(member()?),
            kind::MEMBER_SUSPECTED => Event::MemberSuspected(member()?),
            kind::MEMBER_ALIVE => Event::MemberAlive(member()?),
            kind::MEMBER_DEAD => Event::MemberDead(member()?),
            kind::MEMBER_LEFT => Event::MemberLeft(member()?),
            kind::MEMBER_RESTARTED => Event::MemberRestarted(member()?),
            kind::MEMBER_UPDATED => Event::MemberUpdated(member()?),
            kind::MEMBER_BANNED => Event::MemberBanned(member()?),
            kind::MEMBER_UNBANNED => Event::MemberUnbanned(member()?),
            kind::MEMBER_REMOVED => Event::MemberRemoved(member()?),
            kind::NODE_STATE => Event::NodeState { state: node_state(raw.code)?, reason: text() },
            kind::SYNCED => Event::Synced,
            kind::OWNERS => Event::Owners,
            kind::SERVICE => Event::Service,
            kind::TOPOLOGY => {
                let topology = Topology::new(raw.topology.clone()?, raw.taken_at);
                let (members, hash) = (topology.members().len(), topology.hash());
                Event::Topology { members, hash, topology }
            }
            kind::CONSENSUS => match raw.code {
                agreement::REACHED => Event::ConsensusReached(entry()?),
                agreement::CHANGED => Event::ConsensusChanged(entry()?),
                _ => Event::ConsensusLost,
            },
            kind::WARNING => Event::Warning(Error::new(Status::from_code(raw.code)?, &*text())),
            kind::LOG => {
                let target = raw.target.clone().unwrap_or_default();
                Event::Log { level: level(raw.code)?, target, text: text() }
            }
            kind::INITIAL_DONE => Event::InitialDone,
            kind::CLOSED => {
                let (status, text) = (Status::from_code(raw.code)?, text());
                let error =
                    if text.is_empty() { status.into() } else { Error::new(status, &*text) };
                Event::Closed(error)
            }
            _ => return None,
        })
    }

    /// Name of the variant in snake case, as `entry_changed`: for logs and labels.
    pub fn name(&self) -> &'static str {
        match self {
            Event::EntryChanged(_) => "entry_changed",
            Event::EntryDeleted(_) => "entry_deleted",
            Event::Appended(_) => "appended",
            Event::Message(_) => "message",
            Event::Merged(_) => "merged",
            Event::EntryRefused { .. } => "entry_refused",
            Event::MemberJoined(_) => "member_joined",
            Event::MemberSuspected(_) => "member_suspected",
            Event::MemberAlive(_) => "member_alive",
            Event::MemberDead(_) => "member_dead",
            Event::MemberLeft(_) => "member_left",
            Event::MemberRestarted(_) => "member_restarted",
            Event::MemberUpdated(_) => "member_updated",
            Event::MemberBanned(_) => "member_banned",
            Event::MemberUnbanned(_) => "member_unbanned",
            Event::MemberRemoved(_) => "member_removed",
            Event::NodeState { .. } => "node_state",
            Event::Synced => "synced",
            Event::Owners => "owners",
            Event::Service => "service",
            Event::Topology { .. } => "topology",
            Event::ConsensusReached(_) => "consensus_reached",
            Event::ConsensusChanged(_) => "consensus_changed",
            Event::ConsensusLost => "consensus_lost",
            Event::Warning(_) => "warning",
            Event::Log { .. } => "log",
            Event::InitialDone => "initial_done",
            Event::Closed(_) => "closed",
        }
    }

    /// Entry that the event is about, if it is about one.
    pub fn entry(&self) -> Option<&Entry> {
        match self {
            Event::EntryChanged(entry)
            | Event::EntryDeleted(entry)
            | Event::Appended(entry)
            | Event::Message(Message(entry))
            | Event::Merged(entry)
            | Event::ConsensusReached(entry)
            | Event::ConsensusChanged(entry) => Some(entry),
            _ => None,
        }
    }

    /// Member that the event is about, for events of the membership and for refused entries.
    pub fn member(&self) -> Option<&Member> {
        match self {
            Event::EntryRefused { member, .. }
            | Event::MemberJoined(member)
            | Event::MemberSuspected(member)
            | Event::MemberAlive(member)
            | Event::MemberDead(member)
            | Event::MemberLeft(member)
            | Event::MemberRestarted(member)
            | Event::MemberUpdated(member)
            | Event::MemberBanned(member)
            | Event::MemberUnbanned(member)
            | Event::MemberRemoved(member) => Some(member),
            _ => None,
        }
    }
}

fn node_state(code: i32) -> Option<NodeState> {
    use NodeState::{Alone, Banned, Failed, Joined, Leaving, Left, Starting};
    let states = [Starting, Joined, Alone, Leaving, Left, Banned, Failed];
    states.into_iter().find(|state| *state as i32 == code)
}

fn level(code: i32) -> Option<Level> {
    let levels = [Level::Error, Level::Warn, Level::Info, Level::Debug, Level::Trace];
    levels.into_iter().find(|level| *level as i32 == code)
}
