//! What a log keeps for one sequence number.

use crate::store::entries::entry::Entry;

/// Content of a sequence number in the log.
#[derive(Clone, Debug)]
pub(super) enum Item {
    /// An entry.
    Entry(Entry),
    /// An entry over the limits. Its number counts as held, but it cannot be sent to others.
    Stub,
}
