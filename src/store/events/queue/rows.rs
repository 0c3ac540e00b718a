//! What a view keeps: for each member and key, the entry that `get` returns and the one that the
//! host has. `subscription/view.rs` has the rules.

use std::hash::BuildHasher;

use hashbrown::HashTable;

use crate::collections::hash::{HashMap, HashState};
use crate::model::{LifeId, MemberId};
use crate::store::entries::entry::Entry;
use crate::store::events::queue::mark::NIL;
use crate::store::members::Members;

/// The rows of a view, by member id. An id without rows is not kept.
pub(super) type Owners = HashMap<MemberId, Owner>;

/// One key of one member id.
pub(super) struct Row {
    /// The newest version. Names the key even if it is no longer visible.
    pub(super) latest: Entry,
    /// Whether `latest` is of the owner's life, and neither deleted nor expired.
    pub(super) is_live: bool,
    /// The entry that the host was given last, unless it was told of its removal.
    pub(super) delivered: Option<Entry>,
    /// The mark that waits, or [`NIL`].
    pub(super) mark: u32,
}

impl Row {
    /// Whether the host has what `get` returns.
    pub(super) fn is_settled(&self, is_present: bool) -> bool {
        let write = |entry: &Entry| (entry.head().life.nonce, entry.seq());
        (is_present && self.is_live).then(|| write(&self.latest))
            == self.delivered.as_ref().map(write)
    }

    /// Whether the row says nothing any more.
    pub(super) fn is_void(&self) -> bool {
        !self.is_live && self.delivered.is_none() && self.mark == NIL
    }
}

/// The rows of one member id.
#[derive(Default)]
pub(super) struct Owner {
    /// The latest life of the id; [`LifeId::NONE`] if it was removed.
    pub(super) life: LifeId,
    pub(super) is_present: bool,
    pub(super) rows: HashTable<Row>,
}

impl Owner {
    /// Reads life and status from the table of members. Returns whether one of them has changed.
    pub(super) fn refresh(&mut self, members: &Members, id: &MemberId) -> bool {
        let found = members.find(id.as_str()).map(|(life, status)| (life, status.is_present()));
        let (life, is_present) = found.unwrap_or((LifeId::NONE, false));
        let has_changed = (life, is_present) != (self.life, self.is_present);
        if life != self.life {
            self.rows.iter_mut().for_each(|row| row.is_live = false);
        }
        (self.life, self.is_present) = (life, is_present);
        has_changed
    }

    /// The row of an entry's key, which is added if there is none.
    pub(super) fn row(&mut self, entry: &Entry) -> (&mut Row, bool) {
        let key = entry.key_bytes();
        let slot = self.rows.entry(hash(entry), |row| row.latest.key_bytes() == key, rehash);
        let mut is_new = false;
        let row = slot.or_insert_with(|| {
            is_new = true;
            Row { latest: entry.clone(), is_live: false, delivered: None, mark: NIL }
        });
        (row.into_mut(), is_new)
    }

    /// Removes the row of an entry's key.
    pub(super) fn remove(&mut self, entry: &Entry) {
        let key = entry.key_bytes();
        if let Ok(row) = self.rows.find_entry(hash(entry), |row| row.latest.key_bytes() == key) {
            row.remove();
        }
        if self.rows.len() * 8 < self.rows.capacity() {
            self.rows.shrink_to(self.rows.len() * 2, rehash);
        }
    }
}

fn hash(entry: &Entry) -> u64 {
    HashState.hash_one(entry.key_bytes())
}

fn rehash(row: &Row) -> u64 {
    hash(&row.latest)
}
