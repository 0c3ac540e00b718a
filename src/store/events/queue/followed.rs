//! Events of appended entries: one for each entry, in order, once.
//!
//! A journal has one mark, however many entries wait. The entries are read from the store when the
//! host takes them, so that a slow host needs no memory, and misses only what the journal's bound
//! has cut off meanwhile.

use crate::model::MemberStatus;
use crate::model::event::kind;
use crate::store::entries::entry::EntryView;
use crate::store::entries::journals::{self, Appended, Start};
use crate::store::events::Event;
use crate::store::events::queue::batch::no_event;
use crate::store::events::queue::kept::Place;
use crate::store::events::queue::mark::{JournalId, MarkKind};
use crate::store::events::queue::subscription::{Lists, Pending, Subscriber};
use crate::time::Time;

impl Pending {
    /// Offers new entries of a journal.
    pub(super) fn appended(&mut self, lists: &mut Lists<'_>, appended: &Appended) {
        if self.ended.is_some() {
            return;
        }
        let id = (appended.life.nonce, appended.journal.clone());
        if !self.followed.places.contains_key(&id) {
            // The store offers the journal again when the start is certain.
            let Some(Start { after, has_missed }) = self.start(appended) else { return };
            let journals = &self.subscriber.journals;
            for at in self.followed.prune(|life, journal| journals.is_known(life, journal)) {
                self.remove(lists, at);
            }
            let place =
                Place { life: appended.life.clone(), has_missed, after, mark: None, until: 0 };
            self.followed.places.insert(id.clone(), place);
        }
        if self.skip_history(&id, appended) {
            self.mark_journal(lists, &id);
        }
    }

    /// Skips what a departed member appended before the subscription was made. Being synced covers
    /// only present members, so such entries can arrive later. Returns whether any may be left.
    fn skip_history(&mut self, id: &JournalId, Appended { life, journal, .. }: &Appended) -> bool {
        let Subscriber { journals, members, positions, initial, since, .. } = &self.subscriber;
        let wants_history = *initial || positions.contains_key(life.id.as_str());
        let Some(since) = since.filter(|_| !wants_history) else { return true };
        let Some((status, departed)) = members.departure(life.nonce) else { return true };
        let Some(place) = self.followed.places.get_mut(id) else { return true };
        // Write times appear later by the duration of their transfer, so the departure is the
        // better proof. But a member that is considered dead may still be appending.
        let had_left = status == MemberStatus::Left && departed < since;
        while let Some(entry) = journals.next(life.nonce, journal, place.after) {
            if !had_left && entry.head().written() >= since {
                return true;
            }
            (place.after, place.has_missed) = (entry.seq(), false);
        }
        false
    }

    /// Gives a journal a mark, unless one waits.
    fn mark_journal(&mut self, lists: &mut Lists<'_>, id: &JournalId) {
        if self.followed.places.get(id).is_some_and(|place| place.mark.is_none()) {
            let at = self.push(lists, 0, 1, MarkKind::Appended(Box::new(id.clone())));
            self.followed.places.get_mut(id).into_iter().for_each(|place| place.mark = Some(at));
        }
    }

    /// Where the subscription begins in a journal that it has not read in this life.
    fn start(&self, Appended { life, journal, before }: &Appended) -> Option<Start> {
        let Subscriber { journals, positions, initial, own, since, .. } = &self.subscriber;
        let given = positions.get(life.id.as_str()).copied();
        let former = journals.former(life, journal);
        let read = former
            .iter()
            .rev()
            .find_map(|end| self.followed.places.get(&(end.life.nonce, journal.clone())));
        let read = read.map(|place| journals::position(place.life.nonce, place.after));
        let at = given.filter(|at| journals::is_of(life.nonce, *at)).or(read).or(given);
        let Some(at) = at else {
            // All that the subscription would have read of an earlier instance may be lost.
            let has_missed = journals.incomplete(life).is_some_and(|(_, at)| *since <= Some(at));
            return Some(Start { after: if *initial { 0 } else { *before }, has_missed });
        };
        journals.start(life, journal, at, life.id.as_str() == &**own)
    }

    /// Takes the next entry of a journal whose mark is `at`. The event has no kind if there is
    /// none.
    pub(super) fn take_appended(
        &mut self,
        lists: &mut Lists<'_>,
        at: u32,
        id: &JournalId,
        now: Time,
    ) -> Event {
        let mut event = no_event(&self.subscriber, now);
        let journals = self.subscriber.journals.clone();
        let (life, journal) = (id.0, &*id.1);
        let is_banned = self.subscriber.members.is_banned(life);
        let Some(place) = self.followed.places.get_mut(id) else {
            self.remove(lists, at);
            return event;
        };
        if place.until == 0 {
            place.until = journals.newest(life, journal);
        }
        // After the ban the journal is offered again.
        let next = journals.next(life, journal, place.after).filter(|_| !is_banned);
        if let Some(entry) = next {
            let gap =
                std::mem::take(&mut place.has_missed) || journals::has_gap(&entry, place.after);
            place.after = entry.seq();
            event.kind = kind::APPENDED;
            let status = MemberStatus::Left;
            event.entry = Some(EntryView { entry, status, read_at: now, gap });
            if place.after < place.until {
                return event;
            }
        }
        place.until = 0;
        let goes_on = !is_banned && journals.next(life, journal, place.after).is_some();
        // Nothing follows the end of the subscription.
        if !(goes_on && self.ended.is_some()) {
            place.mark = None;
            self.remove(lists, at);
            if goes_on {
                // Other events get their turn before the entries that have come meanwhile.
                self.mark_journal(lists, id);
            }
        }
        event
    }
}
