//! Waiting changes of shared values.
//!
//! Each key has one mark, whoever writes it. The store offers the versions of a key in order, and
//! under the lock under which it lists the initial ones. So nothing here is late or repeated.
//!
//! A key that is added and deleted unread leaves nothing in a view, whose events add up to the
//! state. Any other subscriber may have read the value directly, so it gets the deletion.

use crate::model::event::{kind, view_change};
use crate::store::entries::entry::{Entry, EntryHead, TypeUrl};
use crate::store::events::queue::mark::{MarkKind, SharedMark};
use crate::store::events::queue::subscription::bygone::BYGONE_MAX;
use crate::store::events::queue::subscription::{Lists, Pending};
use crate::time::Time;

/// A tombstone as subscribers see it. Its type URL only tells the store how the value has ended.
fn without_type(tombstone: Entry) -> Entry {
    if tombstone.type_url().is_empty() {
        return tombstone;
    }
    let head = tombstone.head();
    let head = EntryHead { life: head.life.clone(), type_url: TypeUrl::new(""), ..*head };
    Entry::new(head, tombstone.key(), &[])
}

impl Pending {
    /// Offers the version that replaces the value `former`.
    pub(in crate::store::events::queue) fn shared(
        &mut self,
        lists: &mut Lists<'_>,
        (latest, former): (&Entry, Option<&Entry>),
        hash: u32,
    ) {
        if self.ended.is_some() && !self.is_initializing() {
            return;
        }
        let is_it = |what: &MarkKind| matches!(what, MarkKind::Shared(mark) if mark.latest.key_bytes() == latest.key_bytes());
        let at = self.find(lists.slab, hash, is_it).unwrap_or_else(|| {
            let known = self.expired_shared.remove(latest.key()).unwrap_or_else(|| former.cloned());
            let mark = SharedMark { known, latest: latest.clone(), is_bygone: false };
            self.push_indexed(lists, hash, 0, MarkKind::Shared(Box::new(mark)))
        });
        let mark = lists.slab.get_mut(at);
        mark.count += 1;
        let MarkKind::Shared(waiting) = &mut mark.what else { return };
        waiting.latest = latest.clone();
        self.bygone -= usize::from(waiting.is_bygone);
        waiting.is_bygone = waiting.known.is_none() && latest.head().deleted;
        self.bygone += usize::from(waiting.is_bygone);
        // Beyond the limit, the deletions that are still waiting wake the subscriber.
        if waiting.is_bygone && (self.subscriber.view || self.bygone > BYGONE_MAX) {
            self.remove(lists, at);
        }
    }

    /// Kind, code and entry of the event that a mark becomes; `None` if it is not wanted.
    pub(in crate::store::events::queue) fn take_shared(
        &mut self,
        SharedMark { known, latest, .. }: SharedMark,
        now: Time,
    ) -> Option<(u32, i32, Entry)> {
        let is_set = !latest.head().deleted;
        if is_set && !latest.is_visible(now) {
            // After a pause the reader can run before the engine, which will offer the expiry.
            self.expired_shared.insert(latest.key().into(), known);
            return None;
        }
        let latest = if is_set { latest } else { without_type(latest) };
        let kind = if is_set { kind::ENTRY_CHANGED } else { kind::ENTRY_DELETED };
        let (code, entry) = match known {
            _ if !self.subscriber.view => (0, latest),
            None => (view_change::ADDED, latest),
            Some(_) if is_set => (view_change::CHANGED, latest),
            Some(known) => (view_change::REMOVED, known),
        };
        self.wants_entry(is_set).then_some((kind, code, entry))
    }
}
