//! What a subscription keeps of journals. `followed.rs` has the rules.

use crate::collections::hash::HashMap;
use crate::model::LifeRef;
use crate::store::events::queue::mark::JournalId;

/// Number of journals from which those of forgotten members are removed.
const PRUNE_AT: usize = 1024;

/// How far a subscription has read a journal.
pub(super) struct Place {
    /// Life of the owner.
    pub(super) life: LifeRef,
    /// Entries of a former life were missed, so that the next entry follows a gap.
    pub(super) has_missed: bool,
    /// Sequence number of the last entry that was delivered.
    pub(super) after: u64,
    /// Whether a mark waits.
    pub(super) marked: bool,
    /// Entries up to this number are delivered before other events get their turn. 0 until the
    /// mark's first entry is taken.
    pub(super) until: u64,
}

/// How far a subscription has read each journal.
#[derive(Default)]
pub(super) struct Followed(pub(super) HashMap<JournalId, Place>);

impl Followed {
    /// Forgets journals that this node has forgotten, if there are many.
    pub(super) fn prune(&mut self, is_known: impl Fn(&LifeRef, &str) -> bool) {
        if self.0.len() >= PRUNE_AT && self.0.len() == self.0.capacity() {
            self.0.retain(|(_, journal), place| place.marked || is_known(&place.life, journal));
        }
    }
}
