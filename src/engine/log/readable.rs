//! Numbers that a log holds although readers cannot see their entries: stubs, and entries in
//! quarantine. Their owner must not take them for a proof of delivery.

use std::ops::Bound::{Excluded, Included};

use crate::engine::log::Log;
use crate::engine::log::item::Item;
use crate::wire::frame::Readable;

impl Log {
    /// Whether readers may be unable to see the entry of a number that is held.
    pub(crate) fn withholds(&self) -> bool {
        !self.stubs.is_empty() || self.serve_after > 0 || self.is_quarantined()
    }

    /// What readers see of the numbers above `from`.
    pub(crate) fn readable_above(&self, from: u64) -> Readable {
        // Forgotten stubs may be anywhere below.
        let from = from.max(self.serve_after);
        let mut to = self.shown_to().max(from);
        let mut refused: Vec<(u64, u64)> = Vec::new();
        for seq in self.stubs.between(from, to) {
            // One interval covers stubs with no entry between them.
            let is_joined =
                |end: u64| self.items.range((Excluded(end), Excluded(seq))).next().is_none();
            let is_full = refused.len() == Readable::REFUSED_MAX;
            match refused.last_mut().filter(|(_, end)| is_joined(*end)) {
                Some((_, end)) => *end = seq,
                None if is_full => {
                    to = seq - 1;
                    break;
                }
                None => refused.push((seq - 1, seq)),
            }
        }
        Readable { is_whole: !self.withholds(), range: (from, to), refused }
    }

    /// Whether an entry that is not deleted has a number in (from, to].
    pub(crate) fn has_value_in(&self, from: u64, to: u64) -> bool {
        let mut items = self.items.range((Excluded(from), Included(to)));
        items.any(|(_, item)| matches!(item, Item::Entry(entry) if !entry.head().deleted))
    }
}
