//! What a subscription keeps of journals. `followed.rs` has the rules.

use crate::collections::hash::HashMap;
use crate::model::LifeRef;
use crate::store::events::queue::mark::JournalId;

/// Number of journals from which those that the node has forgotten are removed.
const PRUNE_AT: usize = 1024;

/// How far a subscription has read a journal.
pub(super) struct Place {
    /// Life of the owner.
    pub(super) life: LifeRef,
    /// Entries of a former life were missed, so that the next entry follows a gap.
    pub(super) has_missed: bool,
    /// Sequence number of the last entry that was delivered.
    pub(super) after: u64,
    /// The mark that waits.
    pub(super) mark: Option<u32>,
    /// Entries up to this number are delivered before other events get their turn. 0 until the
    /// mark's first entry is taken.
    pub(super) until: u64,
}

/// How far a subscription has read each journal.
#[derive(Default)]
pub(super) struct Followed {
    pub(super) places: HashMap<JournalId, Place>,
    /// Number of places that the last pruning has left.
    kept: usize,
}

impl Followed {
    /// Forgets journals that this node has forgotten, if there are many. Returns their marks.
    pub(super) fn prune(&mut self, is_known: impl Fn(&LifeRef, &str) -> bool) -> Vec<u32> {
        // Many journals come between two walks over all.
        if self.places.len() < PRUNE_AT + self.kept * 3 / 2 {
            return Vec::new();
        }
        let gone = self.places.extract_if(|(_, journal), place| !is_known(&place.life, journal));
        let marks = gone.filter_map(|(_, place)| place.mark).collect();
        self.kept = self.places.len();
        marks
    }
}
