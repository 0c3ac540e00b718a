//! Waiting changes of entries.
//!
//! Each (life, key) has one mark with the newest version; the mark keeps its place when a newer
//! version comes. When the mark is taken, the newest version decides the kind: `ENTRY_CHANGED` if a
//! reader would see it, otherwise `ENTRY_DELETED`. Where only one of the two kinds is wanted, a
//! version that calls for the other removes the mark.

use std::cmp::Ordering;

use crate::model::LifeId;
use crate::model::event::kind;
use crate::store::entries::entry::Entry;
use crate::store::events::queue::mark::{MarkKind, flag};
use crate::store::events::queue::subscription::{Change, Lists, Pending, is_unnoticed_expiry};
use crate::time::Time;

impl Pending {
    pub(super) fn wants_entry(&self, visible: bool) -> bool {
        self.subscriber.kinds & if visible { kind::ENTRY_CHANGED } else { kind::ENTRY_DELETED } != 0
    }

    /// Offers a change of an entry.
    pub(in crate::store::events::queue) fn entry(
        &mut self,
        lists: &mut Lists<'_>,
        entry: &Entry,
        hash: u32,
        change: Change,
        now: Time,
    ) {
        let visible = matches!(change, Change::Added | Change::Written) && entry.is_visible(now);
        if self.view.is_some() {
            return self.view_entry(lists, entry, visible);
        }
        if self.withhold(entry, hash, visible) {
            return;
        }
        if change == Change::Forgotten {
            self.forgotten(lists, entry, hash);
        } else if self.merged.is_some() {
            self.merge_entry(lists, entry, visible);
        } else {
            self.mark_entry(lists, entry, hash, change, visible);
        }
    }

    fn mark_entry(
        &mut self,
        lists: &mut Lists<'_>,
        entry: &Entry,
        hash: u32,
        change: Change,
        visible: bool,
    ) {
        let expired = change == Change::Expired;
        if self.ended.is_some() || self.delivered.has(entry, hash, expired) {
            return;
        }
        let initializing = self.is_initializing();
        let wanted = self.wants_entry(visible);
        let mut flags = if expired { flag::EXPIRED } else { 0 };
        let Some(at) = self.find_entry(lists.slab, hash, entry) else {
            // During the set-up every version gets a mark, because an older one may still be read
            // from the store.
            if initializing {
                flags |= flag::FRESH;
            }
            let is_untold = self.take_untold(entry, hash) || change == Change::Added;
            if is_untold {
                flags |= flag::UNTOLD;
            }
            if wanted || initializing {
                self.push_indexed(lists, hash, 1, MarkKind::Entry(entry.clone(), flags));
            } else if is_untold && visible {
                self.note_untold(entry, hash);
            }
            return;
        };
        let mark = lists.slab.get_mut(at);
        let MarkKind::Entry(held, held_flags) = &mut mark.what else { return };
        let (fresh, untold) = (*held_flags & flag::FRESH, *held_flags & flag::UNTOLD);
        match entry.version().cmp(&held.version()) {
            Ordering::Less => return,
            Ordering::Equal => {
                *held_flags &= !flag::UNCONFIRMED;
                if !expired || *held_flags & flag::EXPIRED != 0 {
                    return;
                }
                *held_flags |= flag::EXPIRED;
            }
            Ordering::Greater => {
                self.bygone -= usize::from(*held_flags & flag::BYGONE != 0);
                mark.what = MarkKind::Entry(entry.clone(), flags | fresh | untold);
            }
        }
        mark.count += 1;
        if !initializing && (!wanted || fresh != 0 && !visible) {
            self.remove(lists, at);
            self.after_remove();
        }
    }

    /// The kind of event that an entry's mark becomes when it is taken; `None` if the host need not
    /// be notified.
    pub(in crate::store::events::queue) fn take_entry(
        &mut self,
        entry: &Entry,
        flags: u8,
        hash: u32,
        now: Time,
    ) -> Option<u32> {
        let visible = flags & flag::EXPIRED == 0 && entry.is_visible(now);
        let early = is_unnoticed_expiry(entry, flags, now);
        let fresh = flags & flag::FRESH != 0;
        let life = &entry.head().life;
        if fresh && self.initial.as_ref().is_some_and(|i| i.gone.has(life)) {
            return None;
        }
        let again = if visible { flags & flag::UNCONFIRMED != 0 } else { early };
        if again && self.wants_entry(visible) {
            // Nothing more is offered of a removed life.
            if !self.gone.has(life) {
                self.delivered.note(entry, hash, early);
            }
        }
        match visible {
            true if self.wants_entry(true) => Some(kind::ENTRY_CHANGED),
            false if self.wants_entry(false) && !fresh => Some(kind::ENTRY_DELETED),
            _ => None,
        }
    }

    /// Removes the waiting entries of a removed life that is back, because its mark comes after
    /// them and its entries are offered anew. Also used if the life ended before the host was
    /// notified of its return.
    pub(in crate::store::events::queue) fn forget_entries(
        &mut self,
        lists: &mut Lists<'_>,
        nonce: LifeId,
    ) {
        let of_life = |at: &u32| {
            let mark = &lists.slab.get(*at).what;
            matches!(mark, MarkKind::Entry(e, _) if e.head().life.nonce == nonce)
        };
        let over: Vec<u32> = self.index.iter().map(|p| p.at).filter(of_life).collect();
        for at in over {
            self.remove(lists, at);
        }
    }
}
