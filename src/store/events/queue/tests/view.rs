//! Views, the initial entries of absent members, and keys that come and go unread.

use std::collections::BTreeMap;

use proptest::prelude::*;

use super::*;
use crate::config::settings::Settings;
use crate::model::event::view_change;
use crate::store::entries::ends::JOURNALS_MAX;
use crate::store::events::queue::subscription::bygone::BYGONE_MAX;
use crate::store::{SetRequest, Store, Waker};

struct Asleep;

impl Waker for Asleep {
    fn wake_engine(&self) {}
    fn progress(&self) {}
}

/// A store with one queue, changed as the engine does it.
struct Node {
    store: Store,
    queue: Arc<Queue>,
    now: Time,
    seq: u64,
}

impl Node {
    fn new() -> Node {
        let store = Store::new(7, life(OWN, 1), Arc::new(Settings::default()), Arc::new(Asleep));
        Node { store, queue: Queue::new(0), now: at(1), seq: 0 }
    }

    fn subscribe(&self, filter: Filter) {
        self.store.subscribe(self.now, filter, &self.queue, 1, 10).unwrap();
    }

    fn member(&self, event: u32, life: &LifeRef, status: MemberStatus) {
        let view = MemberView { banned: status == MemberStatus::Banned, ..view(life, status) };
        self.store.members.put(view.clone());
        self.store.member_changed(event, &view);
    }

    fn join(&self, id: &str) -> LifeRef {
        let life = life(id, 1);
        self.member(kind::MEMBER_JOINED, &life, MemberStatus::Alive);
        life
    }

    fn write(&mut self, life: &LifeRef, key: &str, value: Option<&str>, expires: Time) -> Entry {
        self.seq += 1;
        let entry = entry(life, key, self.seq, value, expires);
        self.store.apply(&entry, self.now);
        entry
    }

    fn set(&mut self, life: &LifeRef, key: &str) -> Entry {
        self.write(life, key, Some("v"), Time::NEVER)
    }

    /// Deletes a key, and collects the tombstone.
    fn erase(&mut self, life: &LifeRef, key: &str) {
        let tombstone = self.write(life, key, None, Time::NEVER);
        self.store.forget(&tombstone);
    }

    fn events(&self) -> Vec<Event> {
        self.queue.take(0, Some(Duration::ZERO), &|| self.now).unwrap_or_default()
    }

    fn take(&self) -> Vec<String> {
        self.events().iter().map(describe).collect()
    }
}

fn view_of(prefix: &str) -> Filter {
    Filter { key: Some(prefix.into()), prefix: true, view: true, ..Filter::default() }
}

#[test]
fn view_follows_death_return_and_ban_of_the_owner() {
    let mut node = Node::new();
    let m = node.join("m");
    node.set(&m, "k");
    node.subscribe(view_of("k"));
    assert_eq!(node.take(), ["changed m/k@1", "done"]);
    for (gone, status, back) in [
        (kind::MEMBER_DEAD, MemberStatus::Dead, kind::MEMBER_ALIVE),
        (kind::MEMBER_BANNED, MemberStatus::Banned, kind::MEMBER_UNBANNED),
    ] {
        node.member(gone, &m, status);
        let [removed] = &node.events()[..] else { panic!("one event") };
        assert_eq!((removed.kind, removed.code), (kind::ENTRY_DELETED, view_change::REMOVED));
        assert_eq!(removed.entry.as_ref().unwrap().entry.value(), b"v");
        node.member(back, &m, MemberStatus::Alive);
        assert_eq!(node.take(), ["changed m/k@1"]);
        node.member(gone, &m, status);
        node.member(back, &m, MemberStatus::Alive);
        assert_eq!(node.take(), [""; 0], "the host has what get returns");
    }
}

#[test]
fn initial_entries_of_an_absent_member_come_with_its_return() {
    let mut node = Node::new();
    let (dead, left) = (node.join("dead"), node.join("left"));
    for (life, key) in [(&dead, "a"), (&dead, "b"), (&left, "a")] {
        node.set(life, key);
    }
    node.member(kind::MEMBER_DEAD, &dead, MemberStatus::Dead);
    node.member(kind::MEMBER_LEFT, &left, MemberStatus::Left);
    node.subscribe(Filter { kinds: BOTH | kind::MEMBERS, initial: true, ..Filter::default() });
    node.erase(&dead, "b");
    node.set(&dead, "c");
    assert_eq!(node.take(), ["done"]);
    node.member(kind::MEMBER_ALIVE, &dead, MemberStatus::Alive);
    assert_eq!(node.take(), ["alive dead.1", "changed dead/a@1", "changed dead/c@5"]);
}

#[test]
fn unread_queue_keeps_few_keys_that_came_and_went_and_each_that_the_host_knows() {
    const KEYS: usize = 3 * BYGONE_MAX;
    let kinds = |kinds| Filter { kinds, ..Filter::default() };
    for (filter, spare) in
        [(kinds(BOTH), BYGONE_MAX), (kinds(kind::ENTRY_DELETED), BYGONE_MAX), (view_of(""), 0)]
    {
        let mut node = Node::new();
        let m = node.join("m");
        node.subscribe(filter);
        (0..KEYS).for_each(|n| drop(node.set(&m, &format!("known{n}"))));
        node.take();
        (0..KEYS).for_each(|n| node.erase(&m, &format!("known{n}")));
        for n in 0..KEYS {
            node.set(&m, &format!("deleted{n}"));
            node.erase(&m, &format!("deleted{n}"));
            // A reset drops an entry without a tombstone.
            let stale = node.set(&m, &format!("stale{n}"));
            node.store.forget(&stale);
            node.store.notify_expired(&stale, node.now);
        }
        let events = node.take();
        assert_eq!(events.iter().filter(|event| event.contains("known")).count(), KEYS);
        assert_eq!(events.len(), KEYS + spare);
    }
}

#[test]
fn unread_queue_keeps_few_entries_of_former_lives() {
    let mut node = Node::new();
    node.subscribe(Filter { kinds: BOTH, ..Filter::default() });
    for generation in 1..=5 {
        let m = life("m", generation);
        node.member(kind::MEMBER_RESTARTED, &m, MemberStatus::Alive);
        let entries: Vec<_> = (0..BYGONE_MAX).map(|n| node.set(&m, &n.to_string())).collect();
        node.store.members.remove(m.nonce);
        entries.iter().for_each(|entry| _ = node.store.forget(entry));
    }
    assert_eq!(node.take().len(), BYGONE_MAX);
}

#[test]
fn unread_queue_forgets_journals_with_the_node() {
    const JOURNALS: usize = 3 * JOURNALS_MAX;
    let node = Node::new();
    node.subscribe(Filter { kinds: kind::APPENDED, ..Filter::default() });
    let append = |key: &str| node.store.append(node.now, key, SetRequest::bytes(b"v"), 1).unwrap();
    append("kept");
    for key in (0..JOURNALS).map(|n| n.to_string()) {
        append(&key);
        node.store.delete_journal(node.now, &key).unwrap();
    }
    let marks = node.queue.state.lock().subs.iter().flatten().map(|sub| sub.live).sum::<usize>();
    assert!(marks < 2 * JOURNALS_MAX, "{marks}");
    assert_eq!(node.events().len(), 1);
}

/// Changes the member `m` of `lives`, or one of its keys.
fn step_of_cluster(node: &mut Node, lives: &mut [LifeRef], (what, m, key): (u8, usize, u8)) {
    let (owner, key) = (lives[m].clone(), format!("k{key}"));
    let entries = |node: &Node| -> Vec<Entry> {
        (0..3).filter_map(|key| node.store.entry(&format!("k{key}"), owner.nonce)).collect()
    };
    let is_known = node.store.members.get(owner.nonce).is_some();
    match what {
        _ if !is_known => node.member(kind::MEMBER_JOINED, &owner, MemberStatus::Alive),
        0..=2 => drop(node.set(&owner, &key)),
        3 => drop(node.write(&owner, &key, Some("ttl"), node.now + Duration::from_millis(1))),
        4 => node.erase(&owner, &key),
        5 => node.member(kind::MEMBER_DEAD, &owner, MemberStatus::Dead),
        6 => node.member(kind::MEMBER_BANNED, &owner, MemberStatus::Banned),
        7 | 8 => node.member(kind::MEMBER_ALIVE, &owner, MemberStatus::Alive),
        9 | 10 => {
            let gone = node.store.members.remove(owner.nonce).unwrap();
            if what == 9 {
                node.store.member_changed(kind::MEMBER_REMOVED, &gone);
            } else {
                lives[m] = life(owner.id.as_str(), owner.generation + 1);
                node.member(kind::MEMBER_RESTARTED, &lives[m], MemberStatus::Alive);
            }
            entries(node).iter().for_each(|entry| _ = node.store.forget(entry));
        }
        _ => {
            let ending = node.store.get_prefix(node.now, None, "", true);
            node.now += Duration::from_millis(1);
            let ended = ending.iter().filter(|view| !view.entry.is_visible(node.now));
            ended.for_each(|view| node.store.notify_expired(&view.entry, node.now));
        }
    }
}

proptest! {
    #[test]
    fn view_events_add_up_to_get(
        steps in prop::collection::vec(((0..12u8, 0..2usize, 0..3u8), 0..4u8), 1..80),
        begins in 0..20usize,
    ) {
        let mut node = Node::new();
        let mut lives = [node.join("a"), node.join("b")];
        let mut table = BTreeMap::new();
        let row = |entry: &Entry| {
            let life = &entry.head().life;
            ((life.id.as_str().to_owned(), entry.key().to_owned()), (life.nonce, entry.seq()))
        };
        for (n, (step, reads)) in steps.into_iter().enumerate() {
            step_of_cluster(&mut node, &mut lives, step);
            if n == begins {
                node.subscribe(view_of("k"));
            }
            if n < begins || reads != 0 {
                continue;
            }
            for event in node.events() {
                let Some((name, version)) = event.entry.map(|view| row(&view.entry)) else {
                    continue;
                };
                match event.code {
                    view_change::ADDED => prop_assert_eq!(table.insert(name, version), None),
                    view_change::CHANGED => {
                        prop_assert!(table.insert(name, version).is_some_and(|old| old != version));
                    }
                    _ => prop_assert_eq!(table.remove(&name), Some(version)),
                }
            }
            let got = node.store.get_prefix(node.now, None, "k", false);
            prop_assert_eq!(&table, &got.iter().map(|view| row(&view.entry)).collect());
        }
    }
}

#[test]
fn change_visits_only_the_subscriptions_that_name_it_oldest_first() {
    let b = Bench::new();
    let filters = [
        (Some("ab"), true, None),
        (Some("abc"), false, None),
        (None, false, Some("m")),
        (None, false, None),
        (Some("a"), true, None),
        (Some("abcd"), true, None),
        (Some("ab"), false, None),
        (None, false, Some("other")),
    ];
    for (sub, (key, prefix, member)) in (1..).zip(filters) {
        let (key, member) = (key.map(String::from), member.map(String::from));
        b.subscribe_with(sub, Filter { kinds: BOTH, key, prefix, member, ..Filter::default() });
    }
    assert_eq!(b.hub.candidates("m", "abc"), [1, 2, 3, 4, 5]);
    assert!([1, 3, 4].into_iter().all(|sub| b.hub.unsubscribe(sub)));
    assert_eq!(b.hub.candidates("m", "abc"), [2, 5]);
    assert_eq!(b.hub.candidates("m", "x"), [0; 0]);
}
