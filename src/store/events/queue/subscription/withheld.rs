//! Keeps the initial entries of members that are not present from the host.
//!
//! `get` does not return them, and no event would say that their owner is gone. They are delivered
//! if the owner comes back.

use crate::collections::hash::HashMap;
use crate::model::event::kind;
use crate::store::entries::entry::Entry;
use crate::store::events::queue::mark::{MarkKind, flag};
use crate::store::events::queue::subscription::{Lists, Pending, Withheld};
use crate::store::members::MemberView;

impl Pending {
    /// Takes the marks of the lives that are not present out of the initial events.
    pub(super) fn withhold_absent(&mut self, lists: &mut Lists<'_>, listed: &[MemberView]) {
        if self.merged.is_some() || self.view.is_some() || !self.is_initializing() {
            return;
        }
        let news = self.initial.iter().flat_map(|initial| initial.news.values().flatten());
        self.subscriber.members.with_status(|status| {
            for life in listed.iter().chain(news).map(|view| &view.life) {
                if status(life.nonce).is_some_and(|status| !status.is_present()) {
                    let withheld = Withheld { life: life.clone(), entries: HashMap::default() };
                    self.withheld.insert(life.id.clone(), withheld);
                }
            }
        });
        if self.withheld.is_empty() {
            return;
        }
        for at in self.index.iter().map(|place| place.at).collect::<Vec<_>>() {
            let mark = lists.slab.get(at);
            if let MarkKind::Entry(entry, flags) = &mark.what
                && self.withhold(
                    entry,
                    mark.hash,
                    !entry.head().deleted && flags & flag::EXPIRED == 0,
                )
            {
                self.remove(lists, at);
            }
        }
    }

    /// Keeps a version back if its life is withheld. Returns whether it is.
    pub(super) fn withhold(&mut self, entry: &Entry, hash: u32, is_visible: bool) -> bool {
        let life = &entry.head().life;
        if self.withheld.is_empty() {
            return false;
        }
        let Some(of) = self.withheld.get_mut(&life.id).filter(|of| of.life.nonce == life.nonce)
        else {
            return false;
        };
        if of.entries.get(entry.key()).is_some_and(|(held, _)| held.seq() > entry.seq()) {
            return true;
        }
        if is_visible {
            of.entries.insert(entry.key().into(), (entry.clone(), hash));
        } else {
            of.entries.remove(entry.key());
        }
        true
    }

    /// Delivers the withheld entries of a member that is back, and drops those of a removed life.
    pub(super) fn release(&mut self, lists: &mut Lists<'_>, event: u32, view: &MemberView) {
        let id = &view.life.id;
        let Some(life) = self.withheld.get(id).map(|of| &of.life) else { return };
        let is_over = match view.life.nonce == life.nonce {
            true => event == kind::MEMBER_REMOVED,
            false => view.life.rank() > life.rank(),
        };
        let is_back = self.subscriber.members.status(life.nonce).is_present();
        if !is_over && !is_back {
            return;
        }
        let Some(withheld) = self.withheld.remove(id) else { return };
        let wants = is_back && self.ended.is_none() && self.wants_entry(true);
        let mut entries: Vec<_> = withheld.entries.into_values().filter(|_| wants).collect();
        entries.sort_unstable_by_key(|(entry, _)| entry.seq());
        for (entry, hash) in entries {
            self.push_indexed(lists, hash, 1, MarkKind::Entry(entry, flag::FRESH));
        }
    }
}
