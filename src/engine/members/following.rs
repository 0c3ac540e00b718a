//! What an observer knows of the member that serves it. See [`crate::engine::membership::follow`].

use crate::collections::hash::HashMap;
use crate::model::LifeId;
use crate::time::Time;
use crate::wire::frame::DigestRow;

/// What an observer knows of its server.
#[derive(Debug, Default)]
pub(in crate::engine) struct Following {
    /// The member that serves this node; 0 if there is none.
    pub server: LifeId,
    /// This node was sent from one member to another, or has lost its server. A further member
    /// serves it if it has room.
    pub is_handed_on: bool,
    /// Lives about which the server knows less than this node, and since when.
    pub doubts: HashMap<LifeId, Time>,
    /// While this node is not synced: rows that it must reach to have what the server once had.
    pub goal: Option<Vec<DigestRow>>,
}
