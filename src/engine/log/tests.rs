//! Property tests of merging. Segments of an owner arrive in any order and any number of times. The
//! receiver never returns to an older state, and ends with the owner's state.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use proptest::collection::vec;
use proptest::prelude::*;

use super::*;
use crate::config::settings::Settings;
use crate::engine::log::pieces::PIECE;
use crate::model::keys;
use crate::model::{Life, LifeId, MemberId};
use crate::store::Waker;
use crate::store::entries::writer::SetRequest;
use crate::wire::segment::{Segment, SegmentBuilder, WireEntry};

fn to_send(held: &Held, reset: Option<u64>, after: u64) -> serve::Receiver<'_> {
    serve::Receiver { held, reset, after, part: (0, 0), cuts: false, is_observer: false }
}

struct NoWaker;

impl Waker for NoWaker {
    fn wake_engine(&self) {}
    fn progress(&self) {}
}

const LIMITS: Limits =
    Limits { keys: 10_000, bytes: 1 << 20, value: 1 << 16, memory: usize::MAX, unread: 0 };
const OWNER: LifeId = LifeId(77);

fn at(ms: u64) -> Time {
    Time::from_micros((1 << 40) + ms * 1000)
}

fn life() -> LifeRef {
    LifeRef::new(Life { id: MemberId::new("owner").unwrap(), generation: 1, nonce: OWNER })
}

fn destination<'a>(store: &'a Store, limits: &'a Limits, now: Time) -> Destination<'a> {
    #[allow(clippy::disallowed_types, reason = "no test forks here")]
    static LIFE: std::sync::LazyLock<LifeRef> = std::sync::LazyLock::new(life);
    Destination { life: &LIFE, store, limits, now, began: now }
}

fn store() -> Store {
    Store::new(0, life(), Arc::new(Settings::default()), Arc::new(NoWaker))
}

/// The owner's side: its store and its log.
struct Owner {
    store: Store,
    log: Log,
}

impl Owner {
    fn new() -> Owner {
        Owner { store: store(), log: Log::default() }
    }

    fn drain(&mut self) {
        let to = self.store.drain_own(usize::MAX, |entry| self.log.put_own(entry));
        self.log.own_complete(to);
    }

    fn set(&mut self, key: &str, len: u16) {
        self.store.set(at(0), key, SetRequest::bytes(&vec![len as u8; usize::from(len)])).unwrap();
        self.drain();
    }

    fn step(&mut self, op: &Op, now: Time) {
        let key = format!("k{}", op.key);
        if op.delete {
            let _ = self.store.delete(now, &key); // does nothing if there is none
        } else {
            self.store.set(now, &key, SetRequest::bytes(&[op.value])).unwrap();
        }
        self.drain();
        if op.collect {
            self.log.collect(now, Duration::ZERO, usize::MAX, &self.store);
        }
    }
}

#[derive(Clone, Debug)]
struct Op {
    key: u8,
    value: u8,
    delete: bool,
    collect: bool,
}

fn op() -> impl Strategy<Value = Op> {
    (0u8..5, any::<u8>(), prop::bool::weighted(0.35), prop::bool::weighted(0.1))
        .prop_map(|(key, value, delete, collect)| Op { key, value, delete, collect })
}

/// The receiver's side.
struct Receiver {
    store: Store,
    log: Log,
}

impl Receiver {
    fn apply(&mut self, body: &[u8], now: Time) -> Applied {
        self.log.apply(&Segment::decode(body).unwrap(), &destination(&self.store, &LIMITS, now))
    }

    /// Applies what the receiver lacks while there is no memory for it.
    fn refuse_all(&mut self, from: &impl HasLog) {
        let limits = Limits { memory: 0, ..LIMITS };
        let receiver = to_send(self.log.held(), None, 0);
        let (body, _) = from.log().segment_for(OWNER, receiver, 1 << 20, at(0)).unwrap();
        let to = destination(&self.store, &limits, at(0));
        assert!(self.log.apply(&Segment::decode(&body).unwrap(), &to).is_full);
    }

    /// Applies segments until the receiver lacks nothing.
    fn take_all(&mut self, from: &impl HasLog, now: Time) {
        while let Some((body, _)) = from.log().segment_for(
            OWNER,
            to_send(self.log.held(), self.log.reset_pos(), 0),
            1200,
            now,
        ) {
            let before = (self.log.held().clone(), self.log.reset_pos());
            self.apply(&body, now);
            assert_ne!(
                before,
                (self.log.held().clone(), self.log.reset_pos()),
                "it must come to an end"
            );
        }
    }

    fn state(&self, now: Time) -> BTreeMap<String, (u64, Vec<u8>)> {
        let mut state = BTreeMap::new();
        for key in (0..5).map(|k| format!("k{k}")) {
            if let Some(e) = self.store.entry(&key, OWNER).filter(|e| e.is_visible(now)) {
                state.insert(key, (e.seq(), e.value().to_vec()));
            }
        }
        state
    }
}

trait HasLog {
    fn log(&self) -> &Log;
}

impl HasLog for Owner {
    fn log(&self) -> &Log {
        &self.log
    }
}

impl HasLog for Receiver {
    fn log(&self) -> &Log {
        &self.log
    }
}

/// The entries that `from` has and `to` lacks, as segments of at most `room` bytes.
fn segments(from: &Log, to: &Log, room: usize, now: Time) -> Vec<Vec<u8>> {
    let mut out = Vec::new();
    let mut after = 0;
    while let Some((body, end)) =
        from.segment_for(OWNER, to_send(to.held(), to.reset_pos(), after), room, now)
    {
        out.push(body);
        after = end;
    }
    out
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 300, ..ProptestConfig::default() })]

    #[test]
    fn apply_ignores_order_and_repetition(
        ops in vec(op(), 1..60),
        picks in vec(
            (any::<prop::sample::Index>(), any::<prop::sample::Index>(), 60usize..400),
            0..40,
        ),
        order in any::<u64>(),
    ) {
        let mut owner = Owner::new();
        let mut sent: Vec<Vec<u8>> = Vec::new();
        let mut receiver = Receiver { store: store(), log: Log::default() };
        let mut rng = order;
        for (i, op) in ops.iter().enumerate() {
            let now = at(i as u64);
            owner.step(op, now);
            // Some segments are made now, for a receiver with any watermark. They arrive at any
            // later time.
            for (a, b, room) in &picks {
                if a.index(ops.len()) == i {
                    let theirs = Held { watermark: b.index(i + 1) as u64, above: vec![] };
                    let next = owner.log.segment_for(OWNER, to_send(&theirs, None, 0), *room, now);
                    sent.extend(next.map(|(body, _)| body));
                }
            }
            rng = rng.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            if !sent.is_empty() && rng >> 62 != 0 {
                // The segment stays in the list, because it may arrive again.
                let body = sent[(rng >> 33) as usize % sent.len()].clone();
                let before = receiver.log.held().clone();
                let floor = receiver.log.floor();
                receiver.apply(&body, now);
                prop_assert!(receiver.log.held().covers(&before), "what is held never shrinks");
                prop_assert!(receiver.log.floor() >= floor);
            }
        }
        let now = at(ops.len() as u64) + Duration::from_secs(1);
        for round in 0.. {
            prop_assert!(round < 50, "it must end: {:?}", receiver.log);
            let bodies = segments(&owner.log, &receiver.log, 200, now);
            if bodies.is_empty() {
                break;
            }
            for body in bodies {
                receiver.apply(&body, now);
            }
        }
        // Late segments change nothing.
        let want: BTreeMap<String, (u64, Vec<u8>)> = (0..5)
            .map(|k| format!("k{k}"))
            .filter_map(|key| owner.store.get_own(now, &key).map(|v| (key, v.entry)))
            .map(|(key, entry)| (key, (entry.seq(), entry.value().to_vec())))
            .collect();
        prop_assert_eq!(&receiver.state(now), &want);
        for body in &sent {
            receiver.apply(body, now);
            prop_assert_eq!(&receiver.state(now), &want, "an old segment brought something back");
        }
        prop_assert_eq!(receiver.log.held().watermark, owner.log.held().watermark);
        prop_assert_eq!(receiver.log.size(), owner.log.size());
    }

    #[test]
    fn returned_life_shows_nothing_older_than_known(
        ops in vec(op(), 1..60),
        (stale, gone) in (any::<prop::sample::Index>(), any::<prop::sample::Index>()),
        room in 60usize..400,
        newest_first in any::<bool>(),
    ) {
        let mut owner = Owner::new();
        let (gone, last) = (gone.index(ops.len()), at(ops.len() as u64));
        let stale = stale.index(gone + 1);
        let mut behind = Receiver { store: store(), log: Log::default() };
        let mut receiver = Receiver { store: store(), log: Log::default() };
        let (mut known, mut before) = (0, BTreeMap::new());
        for (i, op) in ops.iter().enumerate() {
            owner.step(op, at(i as u64));
            if i == stale {
                behind.take_all(&owner, at(i as u64));
            }
            if i == gone {
                receiver.take_all(&owner, at(i as u64));
                let dropped = receiver.log.known();
                (known, before) = (dropped.highest, receiver.state(at(i as u64)));
                receiver.log.clear(&receiver.store);
                prop_assert!(receiver.state(at(i as u64)).is_empty());
                receiver.log.quarantine_up_to(dropped);
            }
        }
        let right = |receiver: &Receiver| receiver.state(last).iter().all(|(key, shown)| {
            shown.0 > known || before.get(key) == Some(shown)
        });
        for body in segments(&behind.log, &receiver.log, room, last) {
            receiver.apply(&body, last);
            prop_assert!(right(&receiver), "{:?} is shown, {:?} was known: \
                {:?}", receiver.state(last), before, receiver.log);
        }
        let mut bodies = segments(&owner.log, &receiver.log, room, last);
        if newest_first {
            bodies.reverse(); // as with rumors
        }
        for body in &bodies {
            receiver.apply(body, last);
            prop_assert!(right(&receiver), "{:?} is shown, {:?} was known: \
                {:?}", receiver.state(last), before, receiver.log);
        }
        receiver.take_all(&owner, last);
        let mut newcomer = Receiver { store: store(), log: Log::default() };
        newcomer.take_all(&owner, last);
        prop_assert_eq!(receiver.state(last), newcomer.state(last));
        prop_assert_eq!(receiver.log.size(), owner.log.size());
        prop_assert!(receiver.log.quarantine.is_none());
    }
}

#[test]
fn entry_over_limits_becomes_stub() {
    let mut owner = Owner::new();
    for (key, len) in [("a", 10), ("big", 2000), ("c", 10)] {
        owner.store.set(at(0), key, SetRequest::bytes(&vec![1; len])).unwrap();
    }
    let to = owner.store.drain_own(100, |entry| owner.log.put_own(entry));
    owner.log.own_complete(to);
    let mut receiver = Receiver { store: store(), log: Log::default() };
    let limits = Limits { value: 1000, ..LIMITS };
    let (body, _) =
        owner.log.segment_for(OWNER, to_send(&Held::default(), None, 0), 1 << 20, at(1)).unwrap();
    let applied = receiver
        .log
        .apply(&Segment::decode(&body).unwrap(), &destination(&receiver.store, &limits, at(1)));
    assert_eq!(applied.refused.len(), 1);
    assert!(
        applied.refused[0].1.contains("2000") && applied.refused[0].1.contains("1000"),
        "{:?}",
        applied.refused
    );
    assert_eq!(receiver.log.held().watermark, 3);
    assert!(
        receiver.store.entry("c", OWNER).is_some() && receiver.store.entry("big", OWNER).is_none()
    );

    // The receiver serves the entries that it has, and does not claim the missing one.
    let mut third = Receiver { store: store(), log: Log::default() };
    for body in segments(&receiver.log, &third.log, 1 << 20, at(2)) {
        third.apply(&body, at(2));
    }
    assert_eq!(third.log.held(), &Held { watermark: 1, above: vec![(2, 3)] });
    for body in segments(&owner.log, &third.log, 1 << 20, at(3)) {
        third.apply(&body, at(3));
    }
    assert_eq!(third.log.held().watermark, 3);
    assert_eq!(third.store.entry("big", OWNER).unwrap().value().len(), 2000);

    // The receiver accepts a smaller value of the same key.
    owner.store.set(at(4), "big", SetRequest::bytes(&[2; 5])).unwrap();
    let to = owner.store.drain_own(100, |entry| owner.log.put_own(entry));
    owner.log.own_complete(to);
    for body in segments(&owner.log, &receiver.log, 1 << 20, at(5)) {
        receiver.apply(&body, at(5));
    }
    assert_eq!(receiver.store.entry("big", OWNER).unwrap().value(), [2; 5]);
}

#[test]
fn late_version_before_a_refused_one_is_not_shown() {
    let mut receiver = Receiver { store: store(), log: Log::default() };
    let limits = Limits { value: 10, ..LIMITS };
    for (seq, value) in [(2, &[1; 20][..]), (1, b"old")] {
        let mut builder = SegmentBuilder::new(OWNER, 0, seq - 1, false);
        let (deleted, key, type_url, age_ms, ttl_ms) = (false, "k", "", 0, None);
        builder.push(&WireEntry { seq, deleted, key, type_url, value, age_ms, ttl_ms });
        let body = builder.finish(seq);
        let to = destination(&receiver.store, &limits, at(0));
        receiver.log.apply(&Segment::decode(&body).unwrap(), &to);
    }
    assert_eq!(receiver.log.held().watermark, 2);
    assert!(receiver.store.entry("k", OWNER).is_none());
}

/// Two keys, of which the receiver has refused the second one for lack of memory.
fn short_of_memory() -> (Owner, Receiver) {
    let mut owner = Owner::new();
    let mut receiver = Receiver { store: store(), log: Log::default() };
    owner.set("k0", 1);
    receiver.take_all(&owner, at(0));
    owner.set("k1", 1000);
    receiver.refuse_all(&owner);
    assert!(receiver.log.lacks_entries());
    (owner, receiver)
}

#[test]
fn refused_entries_are_lacking_until_repair_is_complete() {
    let (mut owner, mut receiver) = short_of_memory();
    assert!(receiver.log.begin_repair());
    receiver.log.end_repair();
    assert!(receiver.log.lacks_entries(), "the repair was given up");

    assert!(receiver.log.begin_repair());
    owner.set("k2", 1000);
    receiver.refuse_all(&owner);
    receiver.take_all(&owner, at(1));
    assert!(!receiver.log.is_repairing());
    assert!(receiver.log.lacks_entries(), "another entry was refused meanwhile");

    assert!(receiver.log.begin_repair());
    receiver.take_all(&owner, at(2));
    assert!(!receiver.log.lacks_entries());
    assert_eq!(receiver.log.checksum(OWNER), owner.log.checksum(OWNER));
}

#[test]
fn refused_entries_are_lacking_after_ordinary_reset() {
    let (mut owner, mut receiver) = short_of_memory();
    owner.set("k2", 1);
    owner.store.delete(at(1), "k2").unwrap();
    owner.drain();
    owner.log.collect(at(1), Duration::ZERO, usize::MAX, &owner.store);
    receiver.take_all(&owner, at(1));
    assert_eq!(receiver.log.held(), owner.log.held());
    assert!(receiver.log.lacks_entries());
}

#[test]
fn tombstone_above_gap_is_kept_without_memory() {
    let mut receiver = Receiver { store: store(), log: Log::default() };
    let mut delete = SegmentBuilder::new(OWNER, 0, 4, false);
    delete.push(&WireEntry { deleted: true, value: b"", ..wire("k1", 5) });
    let limits = Limits { memory: 0, ..LIMITS };
    let to = destination(&receiver.store, &limits, at(1));
    receiver.log.apply(&Segment::decode(&delete.finish(5)).unwrap(), &to);
    receiver.apply(&of_entries(0, 4, &[("k1", 3)]), at(2));
    assert!(receiver.state(at(2)).is_empty(), "the deleted key is back");
}

#[test]
fn dropped_tombstones_return_with_repair() {
    let mut owner = Owner::new();
    let mut receiver = Receiver { store: store(), log: Log::default() };
    for i in 0..2 * STUBS_MAX {
        let key = format!("deleted{i}");
        owner.set(&key, 1);
        owner.store.delete(at(0), &key).unwrap();
    }
    owner.drain();
    receiver.take_all(&owner, at(0));
    for i in 1..=6 {
        owner.set(&format!("k{i}"), 1000);
        receiver.refuse_all(&owner);
        let left = 2 * STUBS_MAX - i * (PIECE + 1);
        assert_eq!(receiver.log.tombstones.len(), left, "a bounded number is dropped at a time");
    }
    assert!(receiver.log.serve_after > 0);
    assert!(receiver.log.begin_repair());
    receiver.take_all(&owner, at(1));
    assert_eq!((receiver.log.serve_after, receiver.log.stubs.len()), (0, 0));
    assert_eq!(receiver.log.tombstones, owner.log.tombstones);
    assert_eq!(receiver.log.checksum(OWNER), owner.log.checksum(OWNER));
}

#[test]
fn stubs_are_bounded() {
    let mut log = Log::default();
    for seq in 1..=10_000 {
        log.insert_stub(seq, &seq.to_string());
    }
    assert_eq!(log.stubs.len(), STUBS_MAX);
    assert_eq!(log.items.values().count(), STUBS_MAX);
    assert_eq!(log.serve_after, 10_000 - STUBS_MAX as u64);
}

#[test]
fn collect_raises_floor_in_steps() {
    let (store, mut log, grace) = (store(), Log::default(), Duration::from_secs(80));
    let mut rises = Vec::new();
    for second in 0..300 {
        let now = at(second * 1000);
        let key = format!("k{second}");
        store.set(now, &key, SetRequest::bytes(b"v")).unwrap();
        store.drain_own(100, |key| log.put_own(key));
        store.delete(now, &key).unwrap();
        let to = store.drain_own(100, |entry| log.put_own(entry));
        log.own_complete(to);
        if log.collect(now, grace, 1000, &store) {
            rises.push(second);
        }
        assert!(log.tombstones.len() <= 91, "{}", log.tombstones.len());
    }
    assert_eq!(rises.first(), Some(&90));
    assert!(rises.windows(2).all(|w| w[1] - w[0] >= 10), "{rises:?}");

    // Too many tombstones are collected in steps as well.
    let before = log.floor();
    for i in 0..80 {
        let (now, key) = (at(300_000), format!("more{i}"));
        store.set(now, &key, SetRequest::bytes(b"v")).unwrap();
        store.drain_own(100, |key| log.put_own(key));
        store.delete(now, &key).unwrap();
        let to = store.drain_own(100, |entry| log.put_own(entry));
        log.own_complete(to);
        log.collect(now, grace, 100, &store);
        assert!(log.tombstones.len() <= 112, "{}", log.tombstones.len());
    }
    assert!(log.floor() > before);
}

/// The owner sets "stays" and "goes", and the receiver takes both. Then "goes" is deleted and
/// collected, other keys are set, and "stays" is set again.
fn behind() -> (Owner, Receiver) {
    let mut owner = Owner::new();
    let mut receiver = Receiver { store: store(), log: Log::default() };
    owner.set("stays", 1);
    owner.set("goes", 1);
    receiver.take_all(&owner, at(0));
    owner.store.delete(at(1), "goes").unwrap();
    owner.drain();
    assert!(owner.log.collect(at(2), Duration::ZERO, 0, &owner.store));
    for i in 0..12 {
        owner.set(&format!("more{i}"), 900);
    }
    owner.set("stays", 2);
    (owner, receiver)
}

#[test]
fn reset_keeps_keys_that_may_return() {
    let (owner, mut receiver) = behind();
    let mut third = Receiver { store: store(), log: Log::default() };
    let mut pieces = 0;
    loop {
        let (theirs, reset) = (receiver.log.held().clone(), receiver.log.reset_pos());
        let Some((body, _)) = owner.log.segment_for(OWNER, to_send(&theirs, reset, 0), 1200, at(3))
        else {
            break;
        };
        receiver.apply(&body, at(3));
        pieces += 1;
        assert!(
            receiver.store.entry("stays", OWNER).is_some_and(|e| e.is_visible(at(3))),
            "it was never deleted"
        );
        // Entries in doubt are not sent on, because the next member might never learn that they
        // were deleted.
        for body in segments(&receiver.log, &third.log, 1200, at(3)) {
            third.apply(&body, at(3));
        }
        assert!(
            third.log.held().watermark < third.log.floor()
                || third.store.entry("goes", OWNER).is_none(),
            "a deleted key was passed on"
        );
    }
    assert!(pieces > 3, "it must come in pieces");
    assert_eq!(receiver.log.held(), owner.log.held());
    assert_eq!(receiver.store.entry("stays", OWNER).unwrap().value(), [2; 2]);
    assert!(receiver.store.entry("goes", OWNER).is_none());
    assert_eq!(receiver.log.size(), owner.log.size());
    third.take_all(&receiver, at(4));
    assert_eq!(third.log.size(), owner.log.size());
}

#[test]
fn reset_that_arrives_in_reverse_order_needs_no_retransmission() {
    let (mut owner, mut receiver) = behind();
    // The floor rises above all earlier writes, so the reset spans several datagrams.
    owner.store.delete(at(3), "more11").unwrap();
    owner.drain();
    assert!(owner.log.collect(at(4), Duration::ZERO, 0, &owner.store));
    let bodies = segments(&owner.log, &receiver.log, 1200, at(4));
    assert!(bodies.len() > 3, "it must come in pieces");
    bodies.iter().rev().for_each(|body| _ = receiver.apply(body, at(4)));
    assert_eq!(receiver.log.held(), owner.log.held());
    assert!(receiver.store.entry("goes", OWNER).is_none());
    assert_eq!(receiver.log.size(), owner.log.size());
}

#[test]
fn reset_served_by_two_members_completes() {
    let (mut owner, mut receiver) = behind();
    let mut other = Receiver { store: store(), log: Log::default() };
    other.take_all(&owner, at(3));
    let (body, _) =
        owner.log.segment_for(OWNER, to_send(receiver.log.held(), None, 0), 1200, at(3)).unwrap();
    receiver.apply(&body, at(3));
    owner.set("stays", 3);
    owner.store.delete(at(4), "more0").unwrap();
    owner.drain();
    assert!(owner.log.collect(at(5), Duration::ZERO, 0, &owner.store));
    // A member that does not know the new floor continues the reset. Then the owner ends it.
    for body in segments(&other.log, &receiver.log, 1200, at(5)) {
        receiver.apply(&body, at(5));
        assert!(
            receiver.store.entry("stays", OWNER).is_some_and(|e| e.is_visible(at(5))),
            "it was never deleted"
        );
    }
    receiver.take_all(&owner, at(6));
    assert_eq!(receiver.log.held(), owner.log.held());
    assert_eq!(receiver.store.entry("stays", OWNER).unwrap().value(), [3; 3]);
    assert!(
        receiver.store.entry("goes", OWNER).is_none()
            && receiver.store.entry("more0", OWNER).is_none()
    );
    assert_eq!(receiver.log.size(), owner.log.size());
}

#[test]
fn busy_key_is_below_the_watermark_after_each_cut() {
    let mut owner = Owner::new();
    let write = |owner: &Owner, key| owner.store.set(at(0), key, SetRequest::bytes(b"v")).unwrap();
    let busy = ["busy", "a", "b", "c", "busy"].map(|key| write(&owner, key))[4];
    // The host writes all keys again while the engine takes one.
    for _ in 0..4 {
        let to = owner.store.drain_own(1, |key| owner.log.put_own(key));
        owner.log.own_complete(to);
        _ = ["a", "b", "c", "busy"].map(|key| write(&owner, key));
    }
    assert_eq!(owner.log.held().watermark, busy);
    assert_eq!(owner.log.entry(busy).map(Entry::key), Some("busy"));
    owner.drain();
    assert_eq!((owner.log.held().watermark, owner.log.size().0), (owner.store.last_seq(), 4));
}

#[test]
fn only_a_key_that_the_log_has_leaves_a_tombstone() {
    let mut owner = Owner::new();
    owner.set("sent", 1);
    for key in ["unsent", "sent", "unsent", "sent"] {
        owner.store.set(at(0), key, SetRequest::bytes(b"v")).unwrap();
        owner.store.delete(at(0), key).unwrap();
    }
    assert!(owner.store.entry("unsent", OWNER).is_none());
    owner.drain();
    let entries: Vec<_> = owner.log.entries().map(|e| (e.key(), e.head().deleted)).collect();
    assert_eq!((entries, owner.log.held().watermark), (vec![("sent", true)], 9));
}

#[test]
fn checksum_is_none_after_refused_interval() {
    let mut owner = Owner::new();
    let mut receiver = Receiver { store: store(), log: Log::default() };
    owner.set("k", 1);
    receiver.take_all(&owner, at(0));
    assert_eq!(receiver.log.checksum(OWNER), owner.log.checksum(OWNER));
    // Every other number arrives, until there is no room for another gap. The last one is a new
    // version of "k".
    let gaps = crate::model::INTERVALS_MAX as u64;
    for i in 0..gaps {
        owner.set(&format!("lost{i}"), 1);
        owner.set(&format!("comes{i}"), 1);
    }
    owner.set("lost", 1);
    owner.set("k", 2);
    let end = owner.log.held().watermark;
    let intervals = |seqs: &mut dyn Iterator<Item = u64>| {
        let mut held = Held { watermark: 1, above: vec![] };
        seqs.for_each(|seq| _ = held.add(seq - 1, seq));
        held
    };
    for i in 0..gaps {
        let seq = 3 + 2 * i;
        let theirs = Held { watermark: seq - 1, above: vec![(seq, end)] };
        let (body, _) =
            owner.log.segment_for(OWNER, to_send(&theirs, None, 0), 1200, at(0)).unwrap();
        receiver.apply(&body, at(0));
    }
    let theirs = Held { watermark: end - 1, above: vec![] };
    let (body, _) = owner.log.segment_for(OWNER, to_send(&theirs, None, 0), 1200, at(0)).unwrap();
    receiver.apply(&body, at(0));
    assert_eq!(receiver.log.held(), &intervals(&mut (0..gaps).map(|i| 3 + 2 * i)));
    assert_eq!(
        receiver.store.entry("k", OWNER).unwrap().seq(),
        end,
        "the entry is taken in, its interval is not"
    );
    assert_eq!(receiver.log.checksum(OWNER), None);
    receiver.take_all(&owner, at(1));
    assert_eq!(receiver.log.checksum(OWNER), owner.log.checksum(OWNER));
    assert!(owner.log.checksum(OWNER).is_some());
}

fn wire(key: &str, seq: u64) -> WireEntry<'_> {
    WireEntry { seq, deleted: false, key, type_url: "", value: b"v", age_ms: 0, ttl_ms: None }
}

fn of_entries(from: u64, to: u64, entries: &[(&str, u64)]) -> Vec<u8> {
    let mut builder = SegmentBuilder::new(OWNER, 0, from, false);
    entries.iter().for_each(|(key, seq)| builder.push(&wire(key, *seq)));
    builder.finish(to)
}

/// An owner's statement of its last number may be older than an entry that arrived during a reset.
#[test]
fn entry_beside_reset_outlives_older_statement() {
    let mut receiver = Receiver { store: store(), log: Log::default() };
    let reset = |from, to, key, seq| {
        let mut builder = SegmentBuilder::new(OWNER, 3, from, true);
        builder.push(&wire(key, seq));
        builder.set_end(4);
        builder.finish(to)
    };
    receiver.apply(&reset(0, 2, "k1", 1), at(1));
    receiver.apply(&of_entries(4, 5, &[("k3", 5)]), at(1));
    receiver.apply(&reset(2, 4, "k2", 4), at(1));
    assert_eq!(receiver.log.held().watermark, 5);
    receiver.log.restart_above(4, &receiver.store, at(2));
    assert_eq!(receiver.state(at(2)).len(), 3, "the latest entry is gone");
}

/// The end of a reset arrives before its beginning. Then the reset and a statement of the owner
/// arrive that are both older than the last entry.
#[test]
fn entry_ahead_of_reset_outlives_older_statement() {
    let mut receiver = Receiver { store: store(), log: Log::default() };
    let reset = |from, to, key, seq| {
        let mut builder = SegmentBuilder::new(OWNER, 3, from, true);
        builder.push(&wire(key, seq));
        builder.set_end(to);
        builder.finish(to)
    };
    // A gap remains below this entry, so the reset ends without counting it.
    receiver.apply(&reset(5, 6, "k2", 6), at(1));
    // The highest entry would count as held, unless a higher number does.
    receiver.apply(&of_entries(9, 10, &[]), at(1));
    receiver.apply(&reset(0, 4, "k1", 4), at(1));
    assert_eq!(receiver.log.held().watermark, 4);
    receiver.log.restart_above(4, &receiver.store, at(2));
    assert_eq!(receiver.state(at(2)).len(), 2, "the latest entry is gone");
    receiver.log.restart_above(4, &receiver.store, at(10_000));
    assert_eq!(receiver.state(at(10_000)).len(), 1, "an entry with a wrong number stays for ever");
}

/// A newcomer on a slow network must come to an end although the owner goes on deleting keys.
#[test]
fn reset_goes_on_after_deletes_that_have_arrived() {
    let mut receiver = Receiver { store: store(), log: Log::default() };
    let segment = |floor, is_reset, (from, to)| {
        let mut builder = SegmentBuilder::new(OWNER, floor, from, is_reset);
        builder.set_end(to);
        builder.finish(to)
    };
    receiver.apply(&segment(10, true, (0, 5)), at(1));
    for seq in 10..20 {
        receiver.apply(&segment(10, false, (seq, seq + 1)), at(1));
    }
    receiver.apply(&segment(15, false, (20, 21)), at(2));
    assert_eq!(receiver.log.reset_pos(), Some(5));
    receiver.apply(&segment(18, true, (5, 19)), at(3));
    assert_eq!(receiver.log.held().watermark, 21);

    receiver.apply(&segment(30, true, (0, 5)), at(4));
    receiver.apply(&segment(40, false, (50, 51)), at(4));
    assert_eq!(receiver.log.reset_pos(), Some(0), "deletes up to 40 are unknown here");
}

#[test]
fn quarantine_ends_at_owners_last_number() {
    let mut receiver = Receiver { store: store(), log: Log::default() };
    receiver.apply(&of_entries(0, 1, &[("k1", 1)]), at(1));
    receiver.apply(&of_entries(1 << 60, (1 << 60) + 1, &[]), at(1));
    let known = receiver.log.known();
    receiver.log.clear(&receiver.store);
    receiver.log.quarantine_up_to(known);
    receiver.apply(&of_entries(0, 2, &[("k1", 1), ("k2", 2)]), at(2));
    assert!(receiver.state(at(2)).is_empty(), "numbers up to 2^60 + 1 are awaited");
    assert!(!receiver.log.note_end(3, &receiver.store, at(3)), "the owner has a third one");
    receiver.apply(&of_entries(2, 3, &[("k3", 3)]), at(4));
    assert_eq!(receiver.state(at(4)).len(), 3);
    assert!(!receiver.log.is_quarantined() && !receiver.log.note_end(3, &receiver.store, at(4)));
}

#[test]
fn superseded_entry_of_a_returned_owner_is_never_shown_again() {
    let mut receiver = Receiver { store: store(), log: Log::default() };
    receiver.apply(&of_entries(0, 15, &[("kept", 3), ("k", 15)]), at(1));
    let known = receiver.log.known();
    let mut receiver = Receiver { store: store(), log: Log::default() };
    receiver.log.quarantine_up_to(known);
    receiver.apply(&of_entries(0, 9, &[("kept", 3), ("k", 9)]), at(2));
    receiver.apply(&of_entries(9, 15, &[]), at(3));
    assert!(receiver.store.entry("kept", OWNER).is_some());
    assert!(receiver.store.entry("k", OWNER).is_none());
    receiver.apply(&of_entries(15, 17, &[("k", 17)]), at(4));
    assert_eq!(receiver.store.entry("k", OWNER).map(|entry| entry.seq()), Some(17));
}

#[test]
fn hidden_entries_that_are_gone_are_forgotten() {
    let mut receiver = Receiver { store: store(), log: Log::default() };
    receiver.log.quarantine_up_to(Known::up_to(10_000));
    for seq in (1..5000).step_by(2) {
        let key = format!("k{seq}");
        let mut builder = SegmentBuilder::new(OWNER, 0, seq - 1, false);
        builder.push(&wire(&key, seq));
        builder.push(&WireEntry { deleted: true, value: b"", ..wire(&key, seq + 1) });
        receiver.apply(&builder.finish(seq + 1), at(seq));
        receiver.log.raise_floor(seq + 1, &receiver.store);
    }
    assert_eq!((receiver.log.entries().count(), receiver.log.is_quarantined()), (0, true));
    assert!(receiver.log.hidden_keys() < 100, "{}", receiver.log.hidden_keys());
}

#[test]
fn hidden_reserved_keys_do_not_count() {
    let mut receiver = Receiver { store: store(), log: Log::default() };
    receiver.log.quarantine_up_to(Known::up_to(10));
    let limits = Limits { keys: 1, ..LIMITS };
    let body = of_entries(0, 10, &[(keys::key::TOPOLOGY, 1), (keys::key::HEARTBEAT, 2), ("k1", 5)]);
    let applied = receiver
        .log
        .apply(&Segment::decode(&body).unwrap(), &destination(&receiver.store, &limits, at(1)));
    assert_eq!((applied.new, applied.refused), (3, vec![]));
}
