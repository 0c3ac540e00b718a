//! Events: the subscriptions of a node ([`hub`]), and the events that wait for a host ([`queue`]).
//!
//! May use the store's entries and members. The store offers changes; the runtime and the C ABI
//! subscribe and take events. Locks: the subscription table's, then a queue's. No timer.

mod callbacks;
mod filter;
pub mod hub;
pub mod lines;
pub(super) mod listeners;
pub mod queue;
mod registry;
mod table;
mod topics;

use std::sync::Arc;

use crate::store::entries::entry::EntryView;
use crate::store::members::MemberView;
use crate::store::members::topology::Topology;
use crate::time::Time;

/// A topology, with the one that the subscriber knew before.
#[derive(Clone, Debug)]
pub struct TopologyChange {
    /// The present members.
    pub topology: Arc<Topology>,
    /// Those of the last event; at first, those at the time of the subscription.
    pub before: Arc<Topology>,
}

/// An event, as taken from a queue.
#[derive(Clone, Debug)]
pub struct Event {
    /// One of [`kind`](crate::model::event::kind).
    pub kind: u32,
    /// The subscription's tag.
    pub tag: u64,
    /// Id of the node.
    pub node: u64,
    /// Id of the subscription.
    pub sub: u64,
    /// Number of changes that the event stands for, at least 1.
    pub conflated: u64,
    /// `NODE_STATE`: the state. `WARNING`, `CLOSED`: a status. `LOG`: the level. `TOPOLOGY`: the
    /// number of present members. `CONSENSUS`: one of
    /// [`agreement`](crate::model::event::agreement). Entries of a view: one of
    /// [`view_change`](crate::model::event::view_change).
    pub code: i32,
    /// `NODE_STATE`, `WARNING`, `LOG`, `ENTRY_REFUSED`, `CLOSED`: the event in words. `TOPOLOGY`:
    /// the hash in hex.
    pub text: Option<Arc<str>>,
    /// `WARNING`, `LOG`: the part of the library that writes. `ENTRY_REFUSED`: the key.
    pub target: Option<Arc<str>>,
    /// The entry, for entry events. `CONSENSUS`: an entry with the agreed value.
    pub entry: Option<EntryView>,
    /// The member, for member events.
    pub member: Option<MemberView>,
    /// The members, for `TOPOLOGY`.
    pub topology: Option<TopologyChange>,
    /// Time at which the event was taken from the queue.
    pub taken_at: Time,
}
