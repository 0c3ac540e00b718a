//! Appends to this node's own journals; [`journals`] explains how they are stored.

use crate::collections::allocation;
use crate::error::{Error, Result, Status, shown};
use crate::model::keys::{JOURNAL_MAX, check_journal, journal_slot};
use crate::store::entries::entry::Entry;
use crate::store::entries::entry::EntryView;
use crate::store::entries::journals::{self, position, seq_after};
use crate::store::entries::writer::Write;
use crate::store::{SetRequest, Store};
use crate::time::Time;
use crate::wire::codec::Put;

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
            let message = format!("a journal keeps up to {JOURNAL_MAX} entries, not {keep}");
            return Err(Error::new(Status::InvalidArgument, message));
        }
        allocation::check(2 * request.value.len())?;
        let _turn = self.appends.lock();
        let life = self.writer.lock().life.nonce;
        let (count, mut surplus) = self.hub.journals().surplus(life, journal, keep - 1);
        // A slot is free only while the journal grows.
        let is_free = |slot: &String| self.entry(slot, life).is_none_or(|e| e.head().deleted);
        let mut slots =
            (count..JOURNAL_MAX).chain(0..count).map(|slot| journal_slot(journal, slot));
        let slot = match surplus.pop() {
            Some(oldest) => oldest.key().to_owned(),
            None => slots.find(is_free).unwrap_or_else(|| journal_slot(journal, 0)),
        };
        let mut value = Vec::with_capacity(request.value.len() + 5);
        value.put_varint(self.hub.journals().newest(life, journal));
        value.extend_from_slice(request.value);
        let request = SetRequest { value: &value, ..request };
        let seq = self.write(now, &slot, Write::Set(request))?;
        // Only after the bound was lowered.
        for entry in surplus {
            self.write(now, entry.key(), Write::Delete)?;
        }
        Ok(position(life, seq))
    }

    /// Deletes an own journal with all its entries.
    pub fn delete_journal(&self, now: Time, journal: &str) -> Result<()> {
        check_journal(journal)?;
        let _turn = self.appends.lock();
        let life = self.writer.lock().life.nonce;
        let (_, entries) = self.hub.journals().surplus(life, journal, 0);
        if entries.is_empty() {
            let message = format!("this node has no journal {} to delete", shown(journal));
            return Err(Error::new(Status::NotFound, message));
        }
        for entry in entries {
            self.write(now, entry.key(), Write::Delete)?;
        }
        Ok(())
    }

    /// Up to `max` entries of a member's journal behind the position `after`, oldest first. 0
    /// stands for the beginning. Also reads a member that has died or left, while its state is
    /// kept, but not a banned one.
    pub fn read_journal(
        &self,
        now: Time,
        member: &str,
        journal: &str,
        after: u64,
        max: usize,
    ) -> Vec<EntryView> {
        let Some(member) = self.members.by_id(member).filter(|member| !member.banned) else {
            return Vec::new();
        };
        let life = member.life.nonce;
        let journals = self.hub.journals();
        let mut after = seq_after(life, after, journals.newest(life, journal));
        let entries = journals.read(life, journal, after, max);
        let view = |stored: &Entry| {
            let gap = journals::has_gap(stored, std::mem::replace(&mut after, stored.seq()));
            let entry = journals::shown(stored);
            EntryView { entry, status: member.status, read_at: now, gap }
        };
        entries.iter().map(view).collect()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::Duration;

    use prost::Message;

    use super::*;
    use crate::config::settings::Settings;
    use crate::model::event::kind;
    use crate::model::{Contact, Life, LifeId, LifeRef, MemberId, MemberStatus};
    use crate::store::Waker;
    use crate::store::events::hub::Filter;
    use crate::store::events::queue::Queue;
    use crate::store::members::MemberView;
    use crate::wire::proto::Any;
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
        store.subscribe(NOW, filter, &queue, 1, 0).unwrap();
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
        assert_eq!(read(&store, 0), "i");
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
