//! Appends to this node's own journals, and reads those of all members. [`journals`] explains how
//! they are stored.

use crate::collections::allocation;
use crate::error::{Error, Result, Status, shown};
use crate::model::LifeId;
use crate::model::keys::{JOURNAL_MAX, check_journal, journal_slot};
use crate::store::entries::entry::Entry;
use crate::store::entries::entry::EntryView;
use crate::store::entries::journals::{self, Start, position};
use crate::store::entries::writer::Write;
use crate::store::members::MemberView;
use crate::store::{SetRequest, Store};
use crate::time::Time;
use crate::wire::codec::{Put, VARINT_MAX};

/// Number of entries that a journal keeps if the host does not say.
const KEEP: usize = 1000;

impl Store {
    /// Appends an entry to an own journal, and cuts off the oldest ones over `keep` (0: 1,000).
    /// Returns the position of the new entry. Never waits for the engine or the network.
    pub fn append(
        &self,
        now: Time,
        journal: &str,
        request: SetRequest<'_>,
        keep: usize,
    ) -> Result<u64> {
        check_journal(journal)?;
        let keep = if keep == 0 { KEEP } else { keep };
        if keep > JOURNAL_MAX {
            let message = format!("a journal can keep at most {JOURNAL_MAX} entries, not {keep}");
            return Err(Error::new(Status::InvalidArgument, message));
        }
        let mut value = allocation::with_capacity(VARINT_MAX + request.value.len())?;
        let mut own = self.appends.lock();
        let life = self.writer.lock().life.nonce;
        let (count, mut surplus) = self.hub.journals().surplus(life, journal, keep - 1);
        // A slot is free only while the journal grows.
        let is_free = |slot: &String| self.entry(slot, life).is_none_or(|e| e.head().deleted);
        let mut slots =
            (count..JOURNAL_MAX).chain(0..count).map(|slot| journal_slot(journal, slot));
        let slot = match surplus.pop() {
            Some(oldest) => oldest.key().to_owned(),
            None => {
                let emptied = own.free_slot(journal, is_free);
                emptied.or_else(|| slots.find(is_free)).unwrap_or_else(|| journal_slot(journal, 0))
            }
        };
        let newest = self.hub.journals().newest(life, journal);
        value.put_varint(if count == 0 { own.deleted.end(journal) } else { newest });
        value.extend_from_slice(request.value);
        let request = SetRequest { value: &value, ..request };
        let seq = self.set_evicting(now, &slot, request, &mut own)?;
        if count == 0 {
            own.deleted.forget(journal);
        }
        // Only after the bound was lowered. Eviction may have taken some of them.
        let is_kept =
            |old: &&Entry| self.entry(old.key(), life).is_some_and(|e| e.seq() == old.seq());
        for entry in surplus.iter().filter(is_kept) {
            self.write(now, entry.key(), Write::Delete)?;
        }
        Ok(position(life, seq))
    }

    /// Deletes an own journal with all its entries. Returns the sequence number of the last
    /// deletion.
    pub fn delete_journal(&self, now: Time, journal: &str) -> Result<u64> {
        check_journal(journal)?;
        let mut own = self.appends.lock();
        let life = self.writer.lock().life.nonce;
        let (_, entries) = self.hub.journals().surplus(life, journal, 0);
        let Some(last) = entries.last() else {
            let message = format!("this node has no journal {} to delete", shown(journal));
            return Err(Error::new(Status::NotFound, message));
        };
        own.deleted.note(journal, last.seq());
        own.free_slots.remove(journal);
        entries.iter().try_fold(0, |_, entry| self.write(now, entry.key(), Write::Delete))
    }

    /// Up to `max` entries of a member's journal behind the position `after`, oldest first. 0
    /// stands for the beginning. Also reads a member that has died or left, while its state is
    /// kept, but not a banned one. Empty while [`Store::is_position_open`].
    pub fn read_journal(
        &self,
        now: Time,
        member: &str,
        journal: &str,
        after: u64,
        max: usize,
    ) -> Vec<EntryView> {
        let Some(member) = self.journal_owner(member) else { return Vec::new() };
        let journals = self.hub.journals();
        let start = journals.start(&member.life, journal, after, member.is_self);
        let Some(Start { mut after, mut has_missed }) = start else { return Vec::new() };
        let entries = journals.read(member.life.nonce, journal, after, max);
        let view = |stored: &Entry| {
            let is_cut = journals::has_gap(stored, std::mem::replace(&mut after, stored.seq()));
            let gap = std::mem::take(&mut has_missed) || is_cut;
            EntryView { entry: journals::shown(stored), status: member.status, read_at: now, gap }
        };
        entries.iter().map(view).collect()
    }

    /// The member with this id, if hosts may read its journals.
    fn journal_owner(&self, id: &str) -> Option<MemberView> {
        let orphan = || {
            let claim = self.members.orphans.by_id(id)?;
            let (contact, status, since) = (claim.contact.clone(), claim.status, claim.since);
            Some(MemberView { contact, status, since, rtt_us: None, is_self: false, banned: false })
        };
        self.members.by_id(id).or_else(orphan).filter(|member| !member.banned)
    }

    /// Whether a member's journal has entries, and it is open whether they come after a position.
    /// Asks the engine then.
    pub fn is_position_open(&self, member: &str, journal: &str, at: u64) -> bool {
        let journals = self.hub.journals();
        self.journal_owner(member).is_some_and(|member| {
            journals.newest(member.life.nonce, journal) > 0
                && journals.start(&member.life, journal, at, member.is_self).is_none()
        })
    }

    /// Like [`Store::is_position_open`], but false if a reader has named the life of this position
    /// before.
    pub fn ask_about_position(&self, member: &str, journal: &str, at: u64) -> bool {
        let is_new = |member: MemberView| !self.hub.journals().is_asked(member.life.nonce, at);
        self.journal_owner(member).is_some_and(is_new) && self.is_position_open(member, journal, at)
    }

    /// Takes the lives of which readers must know whether they are the latest of their member.
    pub fn take_questioned_lives(&self) -> Vec<LifeId> {
        self.hub.journals().take_questions()
    }

    /// Notes that a life was the latest of its member at some time after it was last taken by
    /// [`Store::take_questioned_lives`]. Its journals are offered to the readers that have waited.
    pub fn confirm_latest_life(&self, life: LifeId) {
        let journals = self.hub.journals();
        journals.confirm(life);
        journals.list(Some(life)).iter().for_each(|appended| self.hub.appended(appended));
        self.waker.progress();
    }

    /// The lives that have journals here, in no order.
    pub fn journal_owners(&self) -> Vec<LifeId> {
        self.hub.journals().owners()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::Duration;

    use prost::Message;
    use prost_types::Any;

    use super::*;
    use crate::config::settings::Settings;
    use crate::model::event::kind;
    use crate::model::{Contact, Life, LifeRef, MemberId, MemberStatus};
    use crate::store::Waker;
    use crate::store::events::hub::Filter;
    use crate::store::events::queue::Queue;
    use crate::wire::proto::gossip::GossipDeltaValue;

    struct NoWaker;

    impl Waker for NoWaker {
        fn wake_engine(&self) {}
        fn progress(&self) {}
    }

    const NOW: Time = Time::from_micros(1 << 40);

    fn store() -> Store {
        let id = MemberId::new("me").unwrap();
        let life = LifeRef::new(Life { id, generation: 1, nonce: LifeId(u64::MAX / 3) });
        let store = Store::new(1, life.clone(), Arc::new(Settings::default()), Arc::new(NoWaker));
        let contact = triomphe::Arc::new(Contact {
            life,
            address: ([127, 0, 0, 1], 1).into(),
            versions: (1, 1),
            tags: Arc::default(),
            name: Arc::default(),
            sealing: Default::default(),
            stage: Default::default(),
        });
        let (status, since) = (MemberStatus::Alive, NOW);
        let view =
            MemberView { contact, status, since, rtt_us: None, is_self: true, banned: false };
        store.members.put(view);
        store
    }

    fn append_all(store: &Store, values: &str, keep: usize) {
        values.split(' ').for_each(|value| _ = append(store, value, keep));
    }

    fn append(store: &Store, value: &str, keep: usize) -> u64 {
        store.append(NOW, "log", SetRequest::bytes(value.as_bytes()), keep).unwrap()
    }

    /// Values, with a `!` before each that follows a gap.
    fn texts<'a>(entries: impl IntoIterator<Item = &'a EntryView>) -> String {
        let text = |view: &EntryView| {
            assert_eq!((view.key(), view.member()), ("log", "me"));
            format!("{}{}", if view.gap { "!" } else { "" }, view.entry.value().escape_ascii())
        };
        entries.into_iter().map(text).collect::<Vec<_>>().join(" ")
    }

    fn read(store: &Store, after: u64) -> String {
        texts(&store.read_journal(NOW, "me", "log", after, 100))
    }

    fn follow(store: &Store, positions: &[(&str, u64)]) -> Arc<Queue> {
        let queue = Queue::new(0);
        let positions = positions.iter().map(|(id, at)| ((*id).to_owned(), *at)).collect();
        let key = Some("log".to_owned());
        let filter =
            Filter { kinds: kind::APPENDED, key, initial: true, positions, ..Filter::default() };
        store.subscribe(NOW, filter, &queue, store.hub.count() as u64, 0).unwrap();
        queue
    }

    /// The values of up to `max` events; a dot stands for the end of the initial ones.
    fn take(queue: &Queue, max: usize) -> String {
        let events = queue.take(max, Some(Duration::ZERO), &|| NOW).unwrap_or_default();
        let text = |event: &crate::store::events::Event| match &event.entry {
            Some(view) => texts([view]),
            None => ".".to_owned(),
        };
        events.iter().map(text).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn journal_keeps_newest_entries_in_order() {
        let store = store();
        let positions = ["a", "b", "c", "d", "e"].map(|value| append(&store, value, 3));
        assert!(positions.is_sorted());
        assert_eq!(read(&store, 0), "!c d e");
        assert_eq!(read(&store, positions[2]), "d e");
        assert_eq!(read(&store, positions[0]), "!c d e");
        assert_eq!(read(&store, positions[4]), "");
        assert_eq!(store.own_size().0, 3);
        assert!(store.get_prefix(NOW, None, "", false).is_empty(), "slots are hidden");
    }

    #[test]
    fn snapshot_has_journal_as_delta_value() {
        let store = store();
        append_all(&store, "a b", 3);
        let state = store.snapshot(NOW, 5).unwrap();
        let value = state.members["me"].values["log"].value.clone().unwrap();
        assert!(value.type_url.ends_with("/cluster.gossip.GossipDeltaValue"));
        let entries = GossipDeltaValue::decode(&*value.value).unwrap().entries;
        let data = entries.iter().map(|entry| Any::decode(&*entry.data).unwrap().value);
        assert_eq!(data.collect::<Vec<_>>(), [b"a", b"b"]);
    }

    #[test]
    fn journal_with_another_bound_keeps_its_order() {
        let store = store();
        append_all(&store, "a b c d", 4);
        append(&store, "e", 2);
        assert_eq!((read(&store, 0), store.own_size().0), ("!d e".into(), 2));
        append_all(&store, "f g h", 4);
        assert_eq!((read(&store, 0), store.own_size().0), ("!e f g h".into(), 4));
        store.delete_journal(NOW, "log").unwrap();
        assert_eq!((read(&store, 0), store.own_size().0), (String::new(), 0));
        assert_eq!(store.delete_journal(NOW, "log").unwrap_err().status(), Status::NotFound);
        append(&store, "i", 4);
        assert_eq!(read(&store, 0), "!i");
    }

    #[test]
    fn deleted_journal_leaves_a_gap_for_those_that_had_not_read_it() {
        let store = store();
        let first = append(&store, "a", 10);
        let [slow, fast] = [(); 2].map(|()| follow(&store, &[]));
        assert_eq!(take(&slow, 9), "a .");
        let last = append(&store, "b", 10);
        assert_eq!(take(&fast, 9), "a b .");
        store.delete_journal(NOW, "log").unwrap();
        append_all(&store, "c d", 10);
        assert_eq!([take(&slow, 9), read(&store, first)], ["!c d"; 2]);
        assert_eq!([take(&fast, 9), read(&store, last)], ["c d"; 2]);
    }

    #[test]
    fn append_checks_key_and_bound() {
        let store = store();
        let status = |key: &str, keep| {
            store.append(NOW, key, SetRequest::bytes(b"v"), keep).map_err(|e| e.status())
        };
        assert_eq!(status("", 1), Err(Status::InvalidKey));
        assert_eq!(status("cluster:x", 1), Err(Status::ReservedKey));
        assert_eq!(status(&"k".repeat(241), 1), Err(Status::InvalidKey));
        assert_eq!(status("k", JOURNAL_MAX + 1), Err(Status::InvalidArgument));
        assert!(status(&"k".repeat(240), JOURNAL_MAX).is_ok());
    }

    #[test]
    fn followers_get_each_entry_once() {
        let store = store();
        let first = append(&store, "a", 10);
        append_all(&store, "b c", 10);
        let queue = follow(&store, &[]);
        assert_eq!(take(&queue, 2), "a b");
        // Comes after the end of the initial entries, however slow the host is.
        append(&store, "d", 10);
        assert_eq!(take(&queue, 9), "c . d");
        assert_eq!(take(&queue, 9), "");
        append(&store, "e", 10);
        assert_eq!(take(&queue, 9), "e");
        assert_eq!(take(&follow(&store, &[("me", first)]), 9), "b c d e .");
    }

    #[test]
    fn find_looks_only_at_its_journals_and_the_next_one() {
        let store = store();
        for n in 0..500 {
            store.append(NOW, &format!("j{n:03}"), SetRequest::bytes(b"v"), 1).unwrap();
        }
        for (prefix, count) in [("j250", 1), ("j25", 10), ("i", 0)] {
            let looks = std::cell::Cell::new(0);
            let found = store.hub.journals().find(prefix, |key| {
                looks.set(looks.get() + 1);
                key.starts_with(prefix)
            });
            assert_eq!((found.len(), looks.get()), (count, count + 1), "{prefix}");
        }
    }

    #[test]
    fn slow_follower_sees_a_gap() {
        let store = store();
        append(&store, "a", 2);
        let queue = follow(&store, &[]);
        assert_eq!(take(&queue, 9), "a .");
        append_all(&store, "b c d e", 2);
        assert_eq!(take(&queue, 9), "!d e");
    }
}
