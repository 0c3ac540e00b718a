//! The set-up of a subscription with `Filter::initial`: collects everything that exists, while
//! changes come in.
//!
//! Marks wait in a list of their own, *aside*, until [`Pending::finish`] puts the present members
//! before them and `INITIAL_DONE` behind them.

use crate::model::MemberStatus;
use crate::model::event::kind;
use crate::store::entries::entry::Entry;
use crate::store::events::queue::mark::{MarkKind, MemberNews, flag};
use crate::store::events::queue::subscription::{Lists, Pending};
use crate::store::members::MemberView;

impl Pending {
    /// Notes that the table of members is about to be read; all entries were.
    pub(in crate::store::events::queue) fn begin_listing(&mut self) {
        if let Some(initial) = &mut self.initial {
            initial.listing = true;
        }
    }

    /// Adds an initial entry, as read from the store.
    pub(in crate::store::events::queue) fn collect(
        &mut self,
        lists: &mut Lists<'_>,
        entry: &Entry,
        hash: u32,
    ) {
        if !self.is_initializing() {
            return;
        }
        if self.view.is_some() {
            return self.view_entry(lists, entry, true);
        }
        if self.merged.is_some() {
            return self.merge_entry(lists, entry, true);
        }
        match self.find_entry(lists.slab, hash, entry) {
            None => {
                let what = MarkKind::Entry(entry.clone(), flag::FRESH | flag::UNCONFIRMED);
                self.push_indexed(lists, hash, 0, what);
            }
            Some(at) => {
                if let MarkKind::Entry(held, flags) = &mut lists.slab.get_mut(at).what
                    && entry.version() > held.version()
                {
                    self.bygone -= usize::from(*flags & flag::BYGONE != 0);
                    (*held, *flags) = (entry.clone(), flag::FRESH | flag::UNCONFIRMED);
                }
            }
        }
    }

    /// Ends the set-up: makes the marks aside takeable, after the present members and before
    /// `INITIAL_DONE`. `listed` is the table of members, and `hash` gives a member's hash if the
    /// member is wanted.
    pub(in crate::store::events::queue) fn finish(
        &mut self,
        lists: &mut Lists<'_>,
        listed: Vec<MemberView>,
        hash: impl Fn(&MemberView) -> Option<u32>,
    ) {
        self.mark_merged(lists);
        self.finish_view();
        self.withhold_absent(lists, &listed);
        let Some(aside) = self.aside.take() else { return };
        if self.merged.is_none()
            && let Some(initial) = &mut self.initial
        {
            let mut news = std::mem::take(&mut initial.news);
            let mut all: Vec<MemberView> = Vec::with_capacity(listed.len());
            for view in listed {
                match news.remove(&view.life.nonce) {
                    None => all.push(view),
                    Some(Some(newer)) => all.push(newer),
                    Some(None) => {}
                }
            }
            let known = all.len();
            all.extend(news.into_values().flatten());
            all[known..]
                .sort_by(|a, b| (&a.life.id, a.life.rank()).cmp(&(&b.life.id, b.life.rank())));
            for view in &all {
                initial.gone.note(&view.life, false);
            }
            all.retain(|view| !initial.gone.has(&view.life));
            let wants_joined = self.subscriber.kinds & kind::MEMBER_JOINED != 0;
            for view in all {
                let Some(hash) = hash(&view) else { continue };
                // Banned members are listed too, because a newcomer that is banned is delivered as
                // joined.
                let here = view.status.is_present() || view.status == MemberStatus::Banned;
                let joined = wants_joined && here;
                self.delivered.list(&view.life, joined);
                if joined {
                    // Goes to the queue's list, before the marks aside, which are appended below.
                    let news = MemberNews {
                        kind: kind::MEMBER_JOINED,
                        view: &view,
                        hash,
                        known: false,
                        again: false,
                    };
                    self.push_member(lists, news.kind, &news);
                }
            }
        }
        lists.ready.append(lists.slab, aside);
        self.push(lists, 0, 1, MarkKind::InitialDone);
        if self.ended.is_some() {
            self.push(lists, 0, 1, MarkKind::Closed);
        }
    }

    /// Notes that all initial events were taken.
    pub(in crate::store::events::queue) fn initial_taken(&mut self) {
        self.initial = None;
    }

    /// Whether the host has not taken all initial events yet.
    pub(in crate::store::events::queue) fn is_initial(&self) -> bool {
        self.initial.is_some()
    }
}
