//! The marks of a listener. A message is an entry whose key is the topic, and whose sequence number
//! is the request ID or 0. A gap is a deleted entry.
//!
//! A gap stays at the position of its loss, so only adjacent gaps of a sender are merged.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::{GONE_LIVES, Lists, Pending};
use crate::store::entries::entry::{Entry, EntryHead, TypeUrl};
use crate::store::events::queue::bundle::{Cursor, Unread};
use crate::store::events::queue::mailbox::{Charge, Dropped, SLOT_BYTES, Slot};
use crate::store::events::queue::mark::{MarkKind, Slab};

/// Number of marks for which an empty mailbox keeps memory.
const CAPACITY_KEPT: usize = 1024;

impl Pending {
    /// Appends messages and gaps. Returns false if the listener has ended, or refuses them.
    pub(in crate::store::events::queue) fn messages(
        &mut self,
        lists: &mut Lists<'_>,
        messages: &[Unread],
        charges: &[Arc<Charge>],
    ) -> bool {
        let is_refused = self.refuses_requests() && messages.iter().any(|(it, _)| it.seq() != 0);
        let Some(mut mailbox) = self.mailbox.take_if(|_| self.ended.is_none() && !is_refused)
        else {
            return false;
        };
        let before = mailbox.marks.len();
        for ((message, cursor), charge) in messages.iter().zip(charges) {
            let (sender, is_gap) = (message.head().life.nonce, message.head().deleted);
            if is_gap && mailbox.trailing_gaps.contains_key(&sender) {
                continue;
            }
            let at = self.push(lists, 0, 1, MarkKind::Message(message.clone(), *cursor));
            mailbox.marks.push_back(Slot {
                mark: at,
                request: message.seq(),
                charge: charge.clone(),
            });
            mailbox.bytes += message.memory();
            if is_gap {
                mailbox.trailing_gaps.insert(sender, at);
            } else if !mailbox.trailing_gaps.is_empty() {
                mailbox.trailing_gaps.remove(&sender);
            }
        }
        mailbox
            .all
            .unread
            .fetch_add((mailbox.marks.len() - before) * SLOT_BYTES, Ordering::Relaxed);
        self.mailbox = Some(mailbox);
        true
    }

    /// Stops accounting for a mark, which is a leading gap or the oldest message.
    pub(super) fn forget_message(&mut self, at: u32, message: &Entry) {
        // An ended listener loses its marks in any order. Dropping its mailbox accounts for them.
        let Some(mailbox) = self.mailbox.as_mut().filter(|_| !self.dead) else { return };
        if message.head().deleted {
            let sender = message.head().life.nonce;
            for gaps in [&mut mailbox.leading_gaps, &mut mailbox.trailing_gaps] {
                if gaps.get(&sender) == Some(&at) {
                    gaps.remove(&sender);
                }
            }
        }
        if mailbox.marks.front().is_some_and(|oldest| oldest.mark == at) {
            mailbox.marks.pop_front();
            mailbox.bytes -= message.memory();
            mailbox.all.unread.fetch_sub(SLOT_BYTES, Ordering::Relaxed);
        }
        if mailbox.marks.is_empty() {
            mailbox.marks.shrink_to(CAPACITY_KEPT);
            mailbox.all.on_work_finished();
        }
    }

    /// Refuses the unread requests and all later ones. Their marks stay, but yield no event.
    pub(in crate::store::events::queue) fn refuse_requests(&mut self) {
        let Some(mailbox) = self.mailbox.as_mut() else { return };
        mailbox.refuses_requests = true;
        let ids = mailbox.marks.iter_mut().map(|slot| std::mem::take(&mut slot.request));
        let requests: Vec<u64> = ids.filter(|id| *id != 0).collect();
        if !requests.is_empty() {
            mailbox.all.leave(|leftovers| leftovers.requests.extend(requests));
        }
    }

    pub(in crate::store::events::queue) fn refuses_requests(&self) -> bool {
        self.mailbox.as_ref().is_some_and(|mailbox| mailbox.refuses_requests)
    }

    /// Number of unread messages, without requests and gaps.
    pub(in crate::store::events::queue) fn count_unread(&self, slab: &Slab) -> usize {
        let marks = self.mailbox.iter().flat_map(|mailbox| &mailbox.marks);
        let count = |slot: &Slot| match &slab.get(slot.mark).what {
            MarkKind::Message(it, cursor) if it.seq() == 0 && !it.head().deleted => cursor.count(),
            _ => 0,
        };
        marks.map(count).sum()
    }

    /// Memory in bytes of the unread messages.
    pub(in crate::store::events::queue) fn unread_bytes(&self) -> usize {
        self.mailbox.as_ref().map_or(0, |mailbox| mailbox.bytes)
    }

    /// Replaces `bytes` of the oldest messages with gaps.
    pub(in crate::store::events::queue) fn drop_oldest(
        &mut self,
        lists: &mut Lists<'_>,
        bytes: usize,
    ) -> Dropped {
        let kept = self.unread_bytes().saturating_sub(bytes);
        let mut dropped = Dropped::default();
        while let Some(mailbox) = self.mailbox.as_mut().filter(|mailbox| mailbox.bytes > kept)
            && let Some(slot @ &Slot { mark: at, request, .. }) = mailbox.marks.front()
            && let MarkKind::Message(message, cursor) = &lists.slab.get(at).what
        {
            let (message, gaps) = (message.clone(), &mailbox.leading_gaps);
            let sender = message.head().life.nonce;
            dropped.freed += slot.exclusive_bytes();
            dropped.messages += if message.head().deleted { 0 } else { cursor.count() };
            if request != 0 {
                mailbox.all.leave(|leftovers| leftovers.overflowed.push(request));
            }
            if request != 0 || gaps.contains_key(&sender) || gaps.len() >= GONE_LIVES {
                self.remove(lists, at);
                continue;
            }
            self.forget_message(at, &message);
            self.mailbox.iter_mut().for_each(|mailbox| _ = mailbox.leading_gaps.insert(sender, at));
            let (life, type_url) = (message.head().life.clone(), TypeUrl::new(""));
            let head = EntryHead { life, type_url, deleted: true, ..*message.head() };
            lists.slab.get_mut(at).what =
                MarkKind::Message(Entry::new(head, message.key(), &[]), Cursor::default());
        }
        dropped
    }
}
