//! Merged views: subscriptions that report how the values of all members under one key merge.
//!
//! Such a subscription receives the changes of entries and members, but keeps no mark for them. It
//! notes them, and has one mark while its result may have changed.

use std::sync::atomic::Ordering;

use crate::model::event::kind;
use crate::store::entries::entry::Entry;
use crate::store::events::queue::mark::MarkKind;
use crate::store::events::queue::merging::{Source, Unmerged};
use crate::store::events::queue::subscription::{Lists, Pending};
use crate::store::members::MemberView;

impl Pending {
    /// Merges a version of an entry.
    pub(super) fn merge_entry(&mut self, lists: &mut Lists<'_>, entry: &Entry, is_visible: bool) {
        let status = self.subscriber.members.status(entry.head().life.nonce);
        if let Some(view) = &mut self.merged {
            view.values.set(entry, is_visible, status.is_present());
        }
        self.mark_merged(lists);
    }

    /// Merges a change of a member.
    pub(super) fn merge_status(&mut self, lists: &mut Lists<'_>, event: u32, member: &MemberView) {
        if let Some(view) = &mut self.merged {
            if event == kind::MEMBER_REMOVED {
                view.values.remove(&member.life);
            } else {
                view.values.set_present(&member.life, member.status.is_present());
            }
        }
        self.mark_merged(lists);
    }

    /// Notes that the result may have changed.
    pub(super) fn mark_merged(&mut self, lists: &mut Lists<'_>) {
        if self.ended.is_none()
            && let Some(view) = &mut self.merged
            && !std::mem::replace(&mut view.marked, true)
        {
            self.push(lists, 0, 1, MarkKind::Merged);
        }
    }

    /// What the taken mark stands for.
    pub(super) fn take_merged(&mut self) -> Option<Unmerged> {
        let subscriber = &self.subscriber;
        let view = self.merged.as_mut()?;
        view.marked = false;
        if subscriber.members.is_changing.load(Ordering::SeqCst) {
            return None; // the end of the change leaves a new mark
        }
        Some(view.take_changes(Source {
            members: subscriber.members.clone(),
            is_synced: subscriber.is_synced.load(Ordering::SeqCst),
            warner: subscriber.owner.clone(),
            own: subscriber.own.clone(),
            key: subscriber.key.clone(),
        }))
    }
}
