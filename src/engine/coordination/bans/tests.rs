//! Bans in one engine.

use super::own::TYPE_URL;
use super::registers::{decode, encode};
use super::*;
use crate::config::settings::Settings;
use crate::engine::effects::Effect;
use crate::engine::testing::{START, engine, record};
use crate::model::{LifeId, MemberStatus, NodeState};
use crate::store::entries::entry::{Entry, EntryHead, Origin, TypeUrl};

/// The entry in which a member publishes its bans.
fn published(cx: &Context, author: LifeId, bans: &Registers) -> Entry {
    let head = EntryHead {
        life: cx.members.get(author).unwrap().claim.life.clone(),
        type_url: TypeUrl::new(TYPE_URL),
        seq: 1,
        received: cx.now,
        origin: Origin::received(cx.now),
        expires: Time::NEVER,
        key_len: key::BANNED.len() as u8,
        deleted: false,
    };
    Entry::new(head, key::BANNED, &encode(cx.now, bans))
}

fn ban_of(id: String) -> (Place, Register) {
    let rank = Rank { generation: 1, version: 1, lifted: false };
    ((id, "m2".to_owned()), Register::new(rank, START))
}

#[test]
fn banned_node_stays_banned_after_raising_its_generation() {
    let now = START;
    let mut engine = engine(Settings::default());
    engine.merge_for_test(now, LifeId(2), record(LifeId(2), 1, MemberStatus::Alive));
    let bans = Registers::from_iter([ban_of("me".to_owned())]);
    engine.cx.store.apply(&published(&engine.cx, LifeId(2), &bans), now);
    engine.handle_dirty(now);
    let me = engine.cx.me();
    let banned = |cx: &Context| (cx.store.state(), cx.store.members.status(me));
    assert_eq!(banned(&engine.cx), (NodeState::Banned, MemberStatus::Banned));
    engine.cx.effects.push(Effect::GenerationSeen(5));
    engine.handle_dirty(now);
    assert_eq!(engine.cx.members.local().claim.life.generation, 6);
    assert_eq!(banned(&engine.cx), (NodeState::Banned, MemberStatus::Banned));
}

/// Bytes that a node publishes in all while it sets and lifts this many bans.
fn bytes_published(count: usize) -> usize {
    let mut engine = engine(Settings::default());
    let (mut bytes, mut last) = (0, 0);
    for step in 0..2 * count {
        let (id, bans) = (format!("x{:05}", step % count), step < count);
        if bans { engine.ban(START, &id) } else { engine.unban(START, &id) }.unwrap();
        assert_eq!(engine.cx.members.banned.contains(&id), bans, "it counts here at once");
        let entry = engine.cx.store.entry(key::BANNED, LifeId(1)).unwrap();
        if std::mem::replace(&mut last, entry.seq()) != entry.seq() {
            bytes += entry.size();
        }
    }
    bytes
}

#[test]
fn work_of_all_bans_grows_linearly() {
    let (few, many) = (bytes_published(100), bytes_published(1000));
    assert!(many < 2 * 10 * few, "{few} bytes, then {many}");
}

#[test]
fn waiting_bans_are_published_soon_or_when_the_node_leaves() {
    for leaves in [false, true] {
        let mut engine = engine(Settings::default());
        (0..200).for_each(|n| engine.ban(START, &format!("x{n}")).unwrap());
        let store = engine.cx.store.clone();
        let published = || decode(&store.entry(key::BANNED, LifeId(1)).unwrap()).len();
        assert!(published() < 200 && engine.bans().len() == 200, "some wait");
        if leaves {
            engine.leave(START);
            assert_eq!(engine.ban(START, "late").unwrap_err().status(), Status::Left);
        } else {
            engine.handle_timeout(START + Duration::from_millis(10));
        }
        assert_eq!(published(), 200);
    }
}

#[test]
fn orphans_are_bounded_and_a_successor_publishes_those_that_fit() {
    let mut engine = engine(Settings::default());
    let (cx, bans) = (&mut engine.cx, &mut engine.bans);
    for n in 0..9 {
        let many = (0..2000).map(|i| ban_of(format!("{n}-{i}-{}", "x".repeat(200))));
        bans.lists.add_orphans(cx, many.collect());
    }
    assert!(bans.lists.orphan_bytes() < lists::ORPHAN_BYTES_MAX + RESERVED_VALUE);
    let kept = bans.lists.registers().count();
    bans.update(cx);
    let published = decode(&cx.store.entry(key::BANNED, cx.me()).unwrap()).len();
    assert!((2000..kept).contains(&published), "{published} of {kept}");
    assert_eq!(bans.list(cx).len(), kept, "the others stay in force");
    bans.check_invariants(cx).unwrap();
}
