//! Views: subscriptions whose events of entries add up to what `get` returns.
//!
//! A view has a row for each member id and key (`rows.rs`). A row has a mark while the host's entry
//! differs from the one that `get` returns, whatever the cause: a write, or the owner's death,
//! return, ban or restart. The event is decided when the mark is taken. So what comes and goes
//! unread leaves nothing behind.

use crate::model::MemberId;
use crate::model::event::{kind, view_change};
use crate::store::entries::entry::Entry;
use crate::store::events::queue::mark::{MarkKind, NIL};
use crate::store::events::queue::rows::{Owner, Owners, Row};
use crate::store::events::queue::subscription::{Lists, Pending};
use crate::time::Time;

impl Pending {
    /// Offers a version of an entry, which may be older than one that was offered before.
    pub(super) fn view_entry(&mut self, lists: &mut Lists<'_>, entry: &Entry, is_live: bool) {
        let life = &entry.head().life;
        self.with_owner(&life.id, |pending, owner| {
            if owner.life != life.nonce {
                pending.refresh(lists, owner, &life.id);
            }
            if owner.life != life.nonce {
                return;
            }
            let is_present = owner.is_present;
            let (row, is_new) = owner.row(entry);
            let is_same_life = !is_new && row.latest.head().life.nonce == life.nonce;
            // During the set-up, the store may be read after a version's end was offered. Later, a
            // life that was removed and is back offers its versions again.
            let is_final = row.is_live || pending.is_initializing();
            let is_old = (entry.seq(), !is_live) <= (row.latest.seq(), !row.is_live);
            if is_same_life && is_final && is_old {
                return;
            }
            (row.latest, row.is_live) = (entry.clone(), is_live);
            pending.mark_row(lists, row, is_present);
            if row.is_void() && !pending.is_initializing() {
                owner.remove(entry);
            }
        });
    }

    /// Follows a change of a member, which the table of members has already.
    pub(super) fn view_member(&mut self, lists: &mut Lists<'_>, id: &MemberId) {
        self.with_owner(id, |pending, owner| pending.refresh(lists, owner, id));
    }

    /// Drops the rows that only the set-up needed.
    pub(super) fn finish_view(&mut self) {
        let Some(owners) = &mut self.view else { return };
        owners.retain(|_, owner| {
            owner.rows.retain(|row| !row.is_void());
            !owner.rows.is_empty()
        });
    }

    /// Kind, code and entry of the event that the mark of a row becomes; `None` if the host need
    /// not be notified.
    pub(in crate::store::events::queue) fn take_row(
        &mut self,
        named: &Entry,
        now: Time,
    ) -> Option<(u32, i32, Entry)> {
        let owners = self.view.as_deref_mut()?;
        let id = &named.head().life.id;
        let owner = owners.get_mut(id)?;
        let is_present = owner.is_present;
        let (row, _) = owner.row(named);
        row.mark = NIL;
        row.is_live &= row.latest.is_visible(now);
        let shown = (is_present && row.is_live).then(|| row.latest.clone());
        let event = match (std::mem::replace(&mut row.delivered, shown.clone()), shown) {
            (None, Some(new)) => Some((kind::ENTRY_CHANGED, view_change::ADDED, new)),
            (Some(_), Some(new)) => Some((kind::ENTRY_CHANGED, view_change::CHANGED, new)),
            (Some(old), None) => Some((kind::ENTRY_DELETED, view_change::REMOVED, old)),
            (None, None) => None,
        };
        if row.is_void() {
            owner.remove(named);
        }
        drop_if_empty(owners, id);
        event
    }

    /// Calls `change` with the rows of a member id. Does nothing unless this is a view that still
    /// accepts changes.
    fn with_owner(&mut self, id: &MemberId, change: impl FnOnce(&mut Pending, &mut Owner)) {
        if self.ended.is_some() && !self.is_initializing() {
            return;
        }
        // Taken out, because `change` adds and removes marks meanwhile.
        let Some(mut owners) = self.view.take() else { return };
        match owners.get_mut(id) {
            Some(owner) => change(self, owner),
            None => change(self, owners.entry(id.clone()).or_default()),
        }
        drop_if_empty(&mut owners, id);
        self.view = Some(owners);
    }

    /// Marks all rows of an owner anew if its life or presence has changed.
    fn refresh(&mut self, lists: &mut Lists<'_>, owner: &mut Owner, id: &MemberId) {
        let life = owner.life;
        if !owner.refresh(&self.subscriber.members, id) {
            return;
        }
        let mut rows: Vec<&mut Row> = owner.rows.iter_mut().collect();
        rows.sort_unstable_by_key(|row| row.latest.seq());
        for row in rows {
            self.mark_row(lists, row, owner.is_present);
        }
        if life != owner.life || !self.is_initializing() {
            owner.rows.retain(|row| !row.is_void());
        }
    }

    /// Adds, counts or removes the mark of a row that has changed.
    fn mark_row(&mut self, lists: &mut Lists<'_>, row: &mut Row, is_present: bool) {
        match (row.is_settled(is_present), row.mark) {
            (true, NIL) => {}
            (true, at) => {
                self.remove(lists, at);
                row.mark = NIL;
            }
            (false, NIL) => row.mark = self.push(lists, 0, 1, MarkKind::Row(row.latest.clone())),
            (false, at) => {
                let mark = lists.slab.get_mut(at);
                // The newest version, so that the mark keeps no other one in memory.
                mark.what = MarkKind::Row(row.latest.clone());
                mark.count += 1;
            }
        }
    }
}

fn drop_if_empty(owners: &mut Owners, id: &MemberId) {
    if owners.get(id).is_some_and(|owner| owner.rows.is_empty()) {
        owners.remove(id);
    }
}
