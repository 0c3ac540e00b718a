//! The table of Proto.Actor's `ConsensusEvaluatorTests`, and what a check reports.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use super::*;
use crate::config::settings::Settings;
use crate::model::{Contact, Life, LifeRef, MemberId, Tags};
use crate::store::Waker;
use crate::store::entries::entry::{EntryHead, Origin};
use crate::store::entries::writer::SetRequest;
use crate::store::events::hub::{Filter, Subject};
use crate::store::events::queue::Queue;
use crate::store::merge::Merge;
use crate::wire::value::{self, Plain};

const NOW: Time = Time::from_micros(1 << 40);

#[derive(Default)]
struct Wakes(AtomicUsize);

impl Waker for Wakes {
    fn wake_engine(&self) {}
    fn progress(&self) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }
}

/// A store of the member "a" with its peers.
struct Bench {
    store: Store,
    lives: Vec<LifeRef>,
}

impl Bench {
    fn new(members: &[&str]) -> Bench {
        let lives: Vec<LifeRef> = members.iter().zip(1..).map(|(id, n)| life(id, n)).collect();
        let store =
            Store::new(1, lives[0].clone(), Arc::new(Settings::default()), Arc::<Wakes>::default());
        let bench = Bench { store, lives };
        for id in members {
            bench.member(id, MemberStatus::Alive, &[]);
        }
        bench.store.set_synced();
        bench
    }

    fn life(&self, id: &str) -> LifeRef {
        self.lives.iter().find(|life| life.id.as_str() == id).unwrap().clone()
    }

    fn member(&self, id: &str, status: MemberStatus, tags: &[(&str, &str)]) {
        let tags: Tags = tags.iter().map(|(n, v)| ((*n).to_owned(), (*v).to_owned())).collect();
        let contact = Contact {
            life: self.life(id),
            address: ([10, 0, 0, 1], 1).into(),
            versions: (1, 1),
            tags: Arc::new(tags),
            name: Arc::default(),
            sealing: Default::default(),
            stage: Default::default(),
        };
        let view = MemberView {
            contact: triomphe::Arc::new(contact),
            status,
            since: NOW,
            rtt_us: None,
            is_self: id == "a",
            banned: status == MemberStatus::Banned,
        };
        let claim = crate::model::Claim::first(view.contact.clone(), view.since);
        self.store.put_member(&view, &claim.into(), NOW);
    }

    /// A member sets an integer, or deletes its entry.
    fn set(&self, id: &str, key: &str, seq: u64, number: Option<i64>) {
        let (type_url, bytes) = number.map(|n| value::encode(Plain::Int(n))).unwrap_or_default();
        if id == "a" {
            match number {
                Some(_) => {
                    let request = SetRequest { type_url, ..SetRequest::bytes(&bytes) };
                    self.store.set(NOW, key, request).unwrap();
                }
                None => _ = self.store.delete(NOW, key).unwrap(),
            }
            return;
        }
        let head = EntryHead {
            life: self.life(id),
            type_url: self.store.type_url(type_url),
            seq,
            received: NOW,
            origin: Origin::received(NOW),
            expires: Time::NEVER,
            key_len: key.len() as u8,
            deleted: number.is_none(),
        };
        self.store.apply(&Entry::new(head, key, &bytes), NOW);
    }

    fn check(&self, keys: &[&str], voters: Voters) -> Arc<Check> {
        let part = |key: &&str| KeyPart { key: (*key).to_owned(), part: Part::Whole };
        let check = self.store.add_check(NOW, 7, voters, part(&keys[0]), false);
        for key in &keys[1..] {
            check.add_key(&self.store, NOW, part(key));
        }
        check
    }

    /// The agreed value, with the number of the agreement.
    fn agreed(&self, check: &Check) -> Option<(u64, i64)> {
        let (round, view) = check.agreement(&self.store, NOW, 0)?;
        let entry = &view.entry;
        Some((round, value::read(entry.type_url(), entry.value(), false).as_int()?))
    }
}

fn life(id: &str, nonce: u64) -> LifeRef {
    LifeRef::new(Life { id: MemberId::new(id).unwrap(), generation: 1, nonce: LifeId(nonce) })
}

#[test]
fn table_of_single_and_several_keys() {
    type Entries<'a> = &'a [(&'a str, &'a str, i64)];
    let rows: [(&str, &[&str], Entries<'_>, Option<i64>); 9] = [
        ("nothing", &["k"], &[], None),
        ("agreeing", &["k"], &[("a", "k", 1), ("b", "k", 1)], Some(1)),
        ("default values", &["k"], &[("a", "k", 0), ("b", "k", 0)], Some(0)),
        ("missing member", &["k"], &[("a", "k", 1)], None),
        ("conflicting", &["k"], &[("a", "k", 1), ("b", "k", 2)], None),
        (
            "several keys agreeing",
            &["k", "l"],
            &[("a", "k", 1), ("a", "l", 1), ("b", "k", 1), ("b", "l", 1)],
            Some(1),
        ),
        ("several keys, missing", &["k", "l"], &[("a", "k", 1), ("a", "l", 1)], None),
        (
            "several keys, one missing",
            &["k", "l"],
            &[("a", "k", 1), ("a", "l", 1), ("b", "k", 1)],
            None,
        ),
        (
            "several keys conflicting",
            &["k", "l"],
            &[("a", "k", 1), ("a", "l", 1), ("b", "k", 1), ("b", "l", 2)],
            None,
        ),
    ];
    for (name, keys, entries, expected) in rows {
        for first in [false, true] {
            let bench = Bench::new(&["a", "b"]);
            // The check must find the same, whether it comes before the entries or after them.
            let early = first.then(|| bench.check(keys, Voters::default()));
            for (seq, (member, key, number)) in (1..).zip(entries) {
                bench.set(member, key, seq, Some(*number));
            }
            let check = early.unwrap_or_else(|| bench.check(keys, Voters::default()));
            let agreed = bench.agreed(&check).map(|(_, value)| value);
            assert_eq!(agreed, expected, "{name}, check first: {first}");
        }
    }
}

#[test]
fn agreement_is_lost_at_once_and_returns_with_next_number() {
    let bench = Bench::new(&["a", "b"]);
    let queue = Queue::new(0);
    let check = bench.check(&["k"], Voters::default());
    let filter = Filter { kinds: kind::WATCH, ..Filter::of(Subject::Watch(7)) };
    bench.store.subscribe(NOW, filter, &queue, 1, 0).unwrap();
    let reported = || {
        let events = queue.take(9, Some(Duration::ZERO), &|| NOW).unwrap_or_default();
        events.iter().map(|e| (e.code, e.entry.is_some(), e.conflated)).collect::<Vec<_>>()
    };
    bench.set("a", "k", 1, Some(1));
    bench.set("b", "k", 1, Some(1));
    assert_eq!(bench.agreed(&check), Some((1, 1)));
    assert_eq!(reported(), [(agreement::REACHED, true, 1)]);
    bench.set("a", "k", 2, Some(2));
    assert_eq!(bench.agreed(&check), None, "an own set counts before it returns");
    assert_eq!(reported(), [(agreement::LOST, false, 1)]);
    assert_eq!(check.explain(&bench.store, false), "1 of 2 has a different value: b");
    bench.set("b", "k", 2, Some(2));
    bench.set("b", "k", 3, None);
    assert_eq!(check.explain(&bench.store, false), "1 of 2 has no entry \"k\": b");
    assert_eq!(reported(), [(agreement::LOST, false, 2)], "only the latest event waits");
    bench.set("b", "k", 4, Some(2));
    assert_eq!(bench.agreed(&check), Some((3, 2)));
    assert!(check.agreement(&bench.store, NOW, check.after(true)).is_some(), "not received yet");
    check.note_read(3);
    assert!(check.agreement(&bench.store, NOW, check.after(true)).is_none(), "still to come");
    assert!(check.agreement(&bench.store, NOW, check.after(false)).is_some());
    bench.set("b", "k", 5, Some(2));
    assert_eq!(bench.agreed(&check), Some((3, 2)), "the same value set again");
    bench.store.remove_check(&check);
    bench.set("b", "k", 6, Some(3));
    assert_eq!(reported(), [(agreement::LOST, false, 2)], "the end, and nothing after it");
}

#[test]
fn only_members_that_take_part_count() {
    let bench = Bench::new(&["a", "b", "c"]);
    let web = Voters { tag: Some(("role".into(), "web".into())), ..Voters::default() };
    let check = bench.check(&["k"], Voters { min: 2, ..Voters::default() });
    let tagged = bench.check(&["k"], web);
    bench.set("a", "k", 1, Some(1));
    bench.set("b", "k", 1, Some(1));
    assert_eq!(bench.agreed(&check), None, "c lacks the key");
    for status in [MemberStatus::Leaving, MemberStatus::Banned, MemberStatus::Dead] {
        bench.member("c", status, &[]);
        assert!(bench.agreed(&check).is_some(), "{status:?}");
        bench.member("c", MemberStatus::Suspect, &[]);
        assert!(bench.agreed(&check).is_none(), "suspected members count");
    }
    bench.store.remove_member(LifeId(3), NOW);
    assert!(bench.agreed(&check).is_some());
    bench.member("b", MemberStatus::Dead, &[]);
    assert!(bench.agreed(&check).is_none(), "too few members");
    assert_eq!(check.explain(&bench.store, false), "1 of 2 members are present");
    assert_eq!(
        tagged.explain(&bench.store, false),
        "0 of 1 members with the tag \"role=web\" are present"
    );
    bench.member("b", MemberStatus::Alive, &[("role", "web")]);
    assert!(bench.agreed(&tagged).is_some());
}

#[test]
fn node_without_a_complete_view_sees_no_agreement() {
    let life = life("a", 1);
    let store = Store::new(1, life.clone(), Arc::new(Settings::default()), Arc::<Wakes>::default());
    let bench = Bench { store, lives: vec![life] };
    bench.member("a", MemberStatus::Alive, &[]);
    let check = bench.check(&["k"], Voters::default());
    bench.set("a", "k", 1, Some(1));
    assert!(bench.agreed(&check).is_none(), "it has not met anybody");
    bench.store.set_synced();
    assert!(bench.agreed(&check).is_some());
    bench.store.set_state(NodeState::Banned, "");
    assert!(bench.agreed(&check).is_none());
    bench.store.set_state(NodeState::Joined, "");
    assert!(bench.agreed(&check).is_some());
}

#[test]
fn node_that_is_no_longer_synced_withdraws_agreement_and_merged_result() {
    let bench = Bench::new(&["a"]);
    let (check, queue) = (bench.check(&["k"], Voters::default()), Queue::new(0));
    let key = Some("k".into());
    let subject = Subject::Merged(Merge::Sum);
    let filter = Filter { key, subject, initial: true, ..Filter::default() };
    bench.store.subscribe(NOW, filter, &queue, 1, 0).unwrap();
    let number = |view: EntryView| {
        value::read(view.entry.type_url(), view.entry.value(), view.entry.head().deleted).as_int()
    };
    let answers = || {
        let events = queue.take(9, Some(Duration::ZERO), &|| NOW).unwrap_or_default();
        let reported = Vec::from_iter(events.into_iter().filter_map(|e| e.entry).map(number));
        let merged = bench.store.merged(NOW, "k", Merge::Sum).and_then(number);
        (reported, merged, bench.agreed(&check).map(|(_, value)| value))
    };
    bench.set("a", "k", 1, Some(1));
    assert_eq!(answers(), (vec![Some(1)], Some(1), Some(1)));
    bench.store.set_unsynced();
    assert_eq!(answers(), (vec![None], None, None));
    bench.set("a", "k", 2, Some(2));
    assert_eq!(answers(), (vec![], None, None));
    bench.store.set_synced();
    assert_eq!(answers(), (vec![Some(2)], Some(2), Some(2)));
}

#[test]
fn version_has_no_result_between_a_departure_and_its_event() {
    let bench = Bench::new(&["a", "b", "c"]);
    let queue = Queue::new(0);
    let key = Some("k".into());
    let subject = Subject::Merged(Merge::Version);
    let filter = Filter { key, subject, initial: true, ..Filter::default() };
    bench.store.subscribe(NOW, filter, &queue, 1, 0).unwrap();
    bench.set("a", "k", 1, Some(1));
    bench.set("b", "k", 1, Some(1));
    // Two values and two members, but "c" has none.
    bench.member("b", MemberStatus::Dead, &[]);
    let events = queue.take(9, Some(Duration::ZERO), &|| NOW).unwrap();
    assert!(events[0].entry.as_ref().unwrap().entry.head().deleted);
}

#[test]
fn host_computes_parts_of_each_new_entry_once() {
    let bench = Bench::new(&["a", "b"]);
    let key = KeyPart { key: "k".into(), part: Part::Host };
    let check = bench.store.add_check(NOW, 7, Voters::default(), key, false);
    bench.set("a", "k", 1, Some(12));
    bench.set("b", "k", 1, Some(15));
    let answer = || {
        let asked = check.asked(NOW);
        for view in &asked {
            let number = value::read(view.entry.type_url(), view.entry.value(), false).as_int();
            let tens = number.filter(|n| *n >= 0).map(|n| [(n / 10) as u8]);
            check.answer(&bench.store, &view.entry, tens.as_ref().map(|part| &part[..]));
        }
        asked.len()
    };
    assert!(bench.agreed(&check).is_none());
    assert_eq!(answer(), 2);
    assert!(bench.agreed(&check).is_some());
    bench.member("b", MemberStatus::Suspect, &[]);
    assert!(bench.agreed(&check).is_some(), "the answer still holds");
    bench.set("b", "k", 2, Some(-1));
    assert!(bench.agreed(&check).is_none());
    assert_eq!(answer(), 1);
    assert_eq!(
        check.explain(&bench.store, false),
        "1 of 2 has an entry \"k\" without that part: b"
    );
}

#[test]
fn check_that_has_ended_reports_no_agreement() {
    let bench = Bench::new(&["a"]);
    let queue = Queue::new(0);
    let key = KeyPart { key: "k".into(), part: Part::Host };
    let check = bench.store.add_check(NOW, 7, Voters::default(), key, false);
    bench.set("a", "k", 1, Some(1));
    let asked = check.asked(NOW);
    let filter = Filter { kinds: kind::CONSENSUS, ..Filter::of(Subject::Watch(7)) };
    bench.store.subscribe(NOW, filter, &queue, 1, 0).unwrap();
    bench.store.remove_check(&check);
    // The host was still computing.
    check.answer(&bench.store, &asked[0].entry, Some(b"part"));
    assert!(bench.agreed(&check).is_none());
    let events = queue.take(9, Some(Duration::ZERO), &|| NOW).unwrap();
    assert_eq!(events.iter().map(|event| event.code).collect::<Vec<_>>(), [agreement::LOST]);
}

#[test]
fn write_touches_no_check_of_another_key() {
    let bench = Bench::new(&["a", "b"]);
    let check = bench.check(&["k", "l", "k"], Voters::default());
    let count = |key: &str| bench.store.checks.of_key(key.as_bytes()).len();
    assert_eq!((count("k"), count("l"), count("other")), (1, 1, 0));
    std::thread::scope(|scope| {
        // A write that looked at the check would wait for this lock.
        let locked = check.state.lock();
        let (done, is_done) = std::sync::mpsc::channel();
        let bench = &bench;
        scope.spawn(move || {
            bench.set("a", "other", 1, Some(1));
            bench.set("b", "other", 1, Some(1));
            done.send(())
        });
        let result = is_done.recv_timeout(Duration::from_secs(60));
        drop(locked);
        result.expect("the writes have waited for the check");
    });
    bench.store.remove_check(&check);
    check.add_key(&bench.store, NOW, KeyPart { key: "m".into(), part: Part::Whole });
    assert_eq!(Arc::strong_count(&check), 1, "no key keeps a check that has ended");
}

#[test]
fn same_value_in_another_encoding_is_the_same_agreement() {
    let bench = Bench::new(&["a"]);
    let key = KeyPart { key: "k".into(), part: Part::Field(FieldPath::parse("1").unwrap()) };
    let check = bench.store.add_check(NOW, 7, Voters::default(), key, false);
    let rounds =
        [&b"\x08\x01\x08\x02"[..], b"\x0a\x02\x01\x02", b"\x0a\x02\x02\x01"].map(|value| {
            let request = SetRequest { type_url: "x/shop.Config", ..SetRequest::bytes(value) };
            bench.store.set(NOW, "k", request).unwrap();
            check.agreement(&bench.store, NOW, 0).map(|(round, _)| round)
        });
    assert_eq!(rounds, [Some(1), Some(1), Some(2)]);
}
