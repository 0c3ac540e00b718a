//! The state of this room. The context holds it, because every room above merges claims. Only this
//! room can reach its fields.

use std::collections::{BTreeMap, BTreeSet};

use crate::collections::hash::HashMap;
use crate::engine::log::Log;
use crate::model::{Claim, LifeId};
use crate::time::Time;
use crate::wire::frame::DigestRow;

/// The state of the room.
#[derive(Debug, Default)]
pub(in crate::engine) struct Membership {
    pub(super) backlog: Backlog,
    pub(super) following: Following,
    /// Members that died before this node joined; see [`super::deaths`].
    pub(super) earlier_deaths: Vec<Claim>,
    /// Leaves that servers have reported to this observer, including those of earlier writers.
    pub(super) earlier_writers: Vec<Claim>,
}

/// Large logs that have pieces left; see [`super::pieces`].
#[derive(Debug, Default)]
pub(super) struct Backlog {
    /// Members whose log is changed.
    pub changed: BTreeSet<LifeId>,
    /// Logs of removed members, whose entries leave the store. Readers do not see them any more.
    pub removed: BTreeMap<LifeId, Box<Log>>,
}

/// What an observer knows of its server; see [`super::follow`]. It stays empty at a member.
#[derive(Debug, Default)]
pub(super) struct Following {
    /// This node was sent from one member to another, or has lost its server. A further member
    /// serves it if it has room.
    pub is_handed_on: bool,
    /// Lives about which the server knows less than this node, and since when.
    pub doubts: HashMap<LifeId, Time>,
    /// While this node is not synced: rows that it must reach to have what the server once had.
    pub goal: Option<Vec<DigestRow>>,
}
