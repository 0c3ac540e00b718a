//! The entry `cluster:shares`, with which a member shows that it can inherit shared values.

use std::time::Duration;

use crate::model::LifeId;
use crate::model::keys::key;
use crate::store::Store;
use crate::store::entries::entry::Entry;
use crate::time::Time;
use crate::wire::value::{self, Plain};

const DOUBTS: i64 = 1;
const HAS_ORPHANS: i64 = 2;
const SAVES: i64 = 4;
const HAS_FILE: i64 = 8;

/// The bits above the flags have the age of the history in ms, plus 1.
const AGE_SHIFT: u32 = 8;

/// What an heir states.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Mark {
    /// It was cut off for so long that others may have deleted and forgotten its values.
    pub doubts: bool,
    /// It may hold versions that no entry carries, so a newcomer that equals it still lacks them.
    pub has_orphans: bool,
    /// It saves the values on a lasting disk.
    pub saves: bool,
    /// It is a long-running member whose `shared_file` has them, so the others keep no copies.
    pub has_file: bool,
    /// Since when it and the members that it has synced from have seen all deletions.
    pub history: Time,
}

impl Mark {
    /// Type URL and value of the entry.
    pub(crate) fn encode(self, now: Time) -> (&'static str, Vec<u8>) {
        let flags = i64::from(self.doubts) * DOUBTS
            + i64::from(self.has_orphans) * HAS_ORPHANS
            + i64::from(self.saves) * SAVES
            + i64::from(self.has_file) * HAS_FILE;
        let age = now.millis_since(self.history) as i64 + 1;
        value::encode(Plain::Int(age << AGE_SHIFT | flags))
    }
}

fn read(entry: &Entry) -> Mark {
    let flags = match value::read(entry.type_url(), entry.value(), false) {
        Plain::Int(flags) => flags,
        _ => 0,
    };
    let age = u64::try_from((flags >> AGE_SHIFT) - 1).unwrap_or(0);
    let history = entry.head().written().back(Duration::from_millis(age));
    let [doubts, has_orphans, saves, has_file] =
        [DOUBTS, HAS_ORPHANS, SAVES, HAS_FILE].map(|flag| flags & flag != 0);
    Mark { doubts, has_orphans, saves, has_file, history }
}

impl Store {
    /// The mark of a member, if it has one.
    pub(crate) fn mark_of(&self, life: LifeId) -> Option<Mark> {
        self.entry(key::SHARES, life).as_ref().map(read)
    }

    /// The marks of the present members.
    pub(crate) fn marks(&self, now: Time) -> impl Iterator<Item = Mark> {
        self.get(now, None, key::SHARES, false).into_iter().map(|view| read(&view.entry))
    }

    /// Whether this node may lack shared values although it equals a peer. The marks of all heirs
    /// count, because that peer may never have had a version that waits for a carrier.
    pub(crate) fn may_lack_shared(&self, now: Time) -> bool {
        self.marks(now).any(|mark| mark.has_orphans)
    }
}
