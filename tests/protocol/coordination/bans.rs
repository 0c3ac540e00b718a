//! Bans: who sees them, how long they last, and which events they defer.

use std::time::Duration;

use cluster_gossip::error::Status;
use cluster_gossip::model::event::kind;
use cluster_gossip::model::keys::key;
use cluster_gossip::model::{BanOptions, MemberStatus, NodeState};
use cluster_gossip::store::SetRequest;
use cluster_gossip::store::events::Event;
use cluster_gossip::store::events::hub::Filter;
use cluster_gossip::store::events::queue::Queue;
use cluster_gossip::wire::proto::cluster_gossip::Bans;
use gossip_sim::checks;
use gossip_sim::run::{MS, SECOND, all_hold, at_rest, cluster, converge, must, seeds, status};
use gossip_sim::world::{Latency, Network, Start, World};
use prost::Message;

use crate::helpers::{subscribe, texts_of, until_all_hold};

#[test]
fn banned_member_is_hidden_until_any_member_unbans() {
    for seed in seeds(4) {
        let mut world = at_rest(seed, Network { loss: 0.05, ..Network::default() }, 8);
        world.set(3, "k", b"before", None);
        world.run(SECOND);
        world.call(1, |engine, now| engine.ban(now, "m3")).unwrap();
        world.call(2, |engine, now| engine.ban(now, "m3")).unwrap();
        let hidden = |w: &World| {
            let at_all = (0..8)
                .all(|n| n == 3 || w.nodes[n].store.get(w.now, Some("m3"), "k", false).is_empty());
            at_all && all_hold(w, "m3", MemberStatus::Banned)
        };
        assert!(world.run_until(5 * SECOND, 10 * MS, hidden), "seed {seed}");
        let state = |w: &World| w.nodes[3].store.state();
        assert!(
            world.run_until(5 * SECOND, 10 * MS, |w| state(w) == NodeState::Banned),
            "seed {seed}"
        );
        let refused = world.nodes[3].store.set(world.now, "k", SetRequest::bytes(b"no"));
        assert_eq!(refused.unwrap_err().status(), Status::Banned);
        // The ban outlives its authors.
        world.kill(1);
        world.leave(2);
        world.run(30 * SECOND);
        let late = world.start("late", &[0], |_| ());
        world.run(5 * SECOND);
        assert!(
            hidden(&world) && status(&world, late, "m3") == Some(MemberStatus::Banned),
            "seed {seed}"
        );
        // Two members that ban each other are banned everywhere, and a third member can lift both
        // bans.
        world.call(3, |engine, now| engine.ban(now, "m4")).unwrap();
        world.run(5 * SECOND);
        assert!(all_hold(&world, "m4", MemberStatus::Banned), "seed {seed}");
        world.call(late, |engine, now| engine.unban(now, "m3")).unwrap();
        world.call(late, |engine, now| engine.unban(now, "m4")).unwrap();
        let back = |w: &World| {
            all_hold(w, "m3", MemberStatus::Alive) && all_hold(w, "m4", MemberStatus::Alive)
        };
        assert!(world.run_until(5 * SECOND, 10 * MS, back), "seed {seed}");
        assert!(
            world.run_until(5 * SECOND, 10 * MS, |w| state(w) == NodeState::Joined),
            "seed {seed}"
        );
        world.set(3, "k", b"after", None);
        assert!(world.run_until(5 * SECOND, 10 * MS, World::converged), "seed {seed}");
        must(seed, checks::order(&mut world));
    }
}

#[test]
fn banned_member_returns_after_partition() {
    let mut world = World::new(1, Network::default());
    for i in 0..5 {
        let seeds: Vec<usize> = if i == 0 { vec![] } else { vec![0] };
        world.start(&format!("m{i}"), &seeds, |s| {
            s.departed_grace = 10 * SECOND;
            s.departed_record = 30 * SECOND;
        });
    }
    world.run(10 * SECOND);
    world.call(1, |engine, now| engine.ban(now, "m3")).unwrap();
    world.run(5 * SECOND);
    // Longer than records are kept, so only m3 still knows an address of the others.
    world.partition(&[3]);
    world.run(120 * SECOND);
    world.heal();
    let back = |w: &World| {
        all_hold(w, "m3", MemberStatus::Banned) && w.nodes[3].store.members.present() == 4
    };
    assert!(world.run_until(120 * SECOND, 100 * MS, back), "{:?} at m0", status(&world, 0, "m3"));
}

#[test]
fn unban_does_not_repeat_earlier_events() {
    let mut world = at_rest(1, Network::default(), 3);
    must(1, checks::order(&mut world));
    // An entry and a ban arrive at the same time, as when one wake-up reads several packets.
    world.partition(&[1]);
    world.record = true;
    world.set(2, "k", b"v", None);
    let sent = std::mem::take(&mut world.recorded);
    world.heal();
    let (from, target) = (world.nodes[2].address, world.nodes[1].nonce.to_le_bytes());
    for packet in sent.iter().filter(|packet| packet.windows(8).any(|w| w == target)) {
        world.inject(1, from, packet);
    }
    assert_eq!(world.nodes[1].store.get(world.now, Some("m2"), "k", false).len(), 1);
    must(1, checks::order(&mut world));
    world.call(1, |engine, now| engine.ban(now, "m2")).unwrap();
    world.run(SECOND);
    world.call(1, |engine, now| engine.unban(now, "m2")).unwrap();
    world.run(SECOND);
    must(1, checks::order(&mut world));
}

#[test]
fn ban_wins_over_records_of_its_authors_former_life() {
    // 0: restarts at once. An hour: restarts with a wall clock that was set back.
    for (seed, back_ms) in seeds(2).into_iter().flat_map(|seed| [(seed, 0), (seed, 3_600_000)]) {
        let mut world = at_rest(seed, Network::default(), 5);
        for _ in 0..3 {
            world.call(0, |engine, now| engine.ban(now, "m3")).unwrap();
            world.run(SECOND);
            world.call(1, |engine, now| engine.unban(now, "m3")).unwrap();
            world.run(SECOND);
        }
        world.kill(0);
        let address = Some(world.nodes[0].address);
        let seeds = vec![world.nodes[1].address.to_string()];
        let again = world.spawn(Start { id: "m0".into(), address, seeds, back_ms }, |_| ());
        // Ban at once, before the new life has contacted any member.
        world.call(again, |engine, now| engine.ban(now, "m3")).unwrap();
        until_all_hold(&mut world, seed, "m3", MemberStatus::Banned);
        world.run(20 * SECOND);
        assert!(all_hold(&world, "m3", MemberStatus::Banned), "seed {seed}, {back_ms} ms back");
        // Any member can lift the ban.
        world.call(4, |engine, now| engine.unban(now, "m3")).unwrap();
        until_all_hold(&mut world, seed, "m3", MemberStatus::Alive);
    }
}

/// Takes the waiting events about entries of m2. Returns their kinds and keys, sorted by key.
fn told_of(world: &World, queue: &Queue) -> Vec<(u32, String)> {
    let now = world.now;
    let events = queue.take(0, Some(Duration::ZERO), &|| now).unwrap_or_default();
    let of = |event: &Event| {
        let entry = event.entry.as_ref().map(|view| &view.entry)?;
        (entry.head().life.id.as_str() == "m2").then(|| (event.kind, entry.key().to_owned()))
    };
    let mut told: Vec<_> = events.iter().filter_map(of).collect();
    told.sort_by(|a, b| a.1.cmp(&b.1));
    told
}

fn told(kind: u32, keys: &[&str]) -> Vec<(u32, String)> {
    keys.iter().map(|key| (kind, (*key).to_owned())).collect()
}

#[test]
fn unban_reports_entries_deleted_during_ban() {
    for seed in seeds(4) {
        let mut world = World::new(seed, Network::default());
        for i in 0..4 {
            let seeds: Vec<usize> = if i == 0 { vec![] } else { vec![0] };
            world.start(&format!("m{i}"), &seeds, |s| s.tombstone_grace = 5 * SECOND);
        }
        assert!(world.run_until(10 * SECOND, 100 * MS, World::converged), "seed {seed}");
        for key in ["deleted", "set", "stays"] {
            world.set(2, key, b"before", None);
        }
        world.set(2, "ends", b"before", Some(3 * SECOND));
        world.run(SECOND);
        // Subscribe at another member and at the banned member itself.
        let queues: Vec<_> = [0, 2].map(|n| subscribe(&world, n, kind::ENTRIES)).into();
        for queue in &queues {
            assert_eq!(
                told_of(&world, queue),
                told(kind::ENTRY_CHANGED, &["deleted", "ends", "set", "stays"])
            );
        }
        // m2 is cut off, so its host writes before m2 learns of the ban. The others receive these
        // writes after the ban.
        world.partition(&[2]);
        world.call(1, |engine, now| engine.ban(now, "m2")).unwrap();
        world.run(500 * MS);
        world.delete(2, "deleted");
        world.set(2, "set", b"after", None);
        world.set(2, "short", b"after", Some(2 * SECOND));
        world.heal();
        until_all_hold(&mut world, seed, "m2", MemberStatus::Banned);
        world.run(SECOND);
        assert_eq!(told_of(&world, &queues[0]), [], "seed {seed}");
        told_of(&world, &queues[1]);
        // Members collect the tombstones in this time.
        world.run(20 * SECOND);
        for queue in &queues {
            assert_eq!(told_of(&world, queue), [], "seed {seed}");
        }
        world.call(3, |engine, now| engine.unban(now, "m2")).unwrap();
        until_all_hold(&mut world, seed, "m2", MemberStatus::Alive);
        world.run(SECOND);
        let gone = told(kind::ENTRY_DELETED, &["deleted", "ends"]);
        assert_eq!(
            told_of(&world, &queues[0]),
            [gone, told(kind::ENTRY_CHANGED, &["set"])].concat(),
            "seed {seed}"
        );
        // The subscription at m2 reported the host's writes until m2 learned of the ban.
        assert_eq!(
            told_of(&world, &queues[1]),
            told(kind::ENTRY_DELETED, &["ends", "short"]),
            "seed {seed}"
        );
    }
}

#[test]
fn ban_of_dead_member_defers_events_until_lifted() {
    for seed in seeds(4) {
        let mut world = at_rest(seed, Network::default(), 5);
        let queue = subscribe(&world, 0, kind::ENTRIES);
        world.call(1, |engine, now| engine.ban(now, "m2")).unwrap();
        until_all_hold(&mut world, seed, "m2", MemberStatus::Banned);
        // A member that does not know of its ban accepts writes of its host.
        world.partition(&[2]);
        world.nodes[2].store.refuse_writes(None);
        world.set(2, "k", b"v", None);
        assert!(
            world.run_until(30 * SECOND, 100 * MS, |w| status(w, 0, "m2")
                == Some(MemberStatus::Dead))
        );
        assert!(world.nodes[0].store.members.is_banned(world.nodes[2].nonce));
        world.heal();
        until_all_hold(&mut world, seed, "m2", MemberStatus::Banned);
        world.run(5 * SECOND);
        assert_eq!(
            world.nodes[0].store.get(world.now, Some("m2"), "k", true).len(),
            1,
            "seed {seed}: it is there"
        );
        assert_eq!(told_of(&world, &queue), [], "seed {seed}");
        world.call(3, |engine, now| engine.unban(now, "m2")).unwrap();
        until_all_hold(&mut world, seed, "m2", MemberStatus::Alive);
        world.run(SECOND);
        assert_eq!(told_of(&world, &queue), told(kind::ENTRY_CHANGED, &["k"]), "seed {seed}");
    }
}

#[test]
fn subscriber_during_ban_gets_entries_after_unban() {
    let mut world = at_rest(1, Network::default(), 4);
    world.set(2, "k", b"v", None);
    world.set(2, "other", b"v", None);
    world.run(SECOND);
    let early = subscribe(&world, 0, kind::ENTRIES);
    assert_eq!(told_of(&world, &early), told(kind::ENTRY_CHANGED, &["k", "other"]));
    world.call(1, |engine, now| engine.ban(now, "m2")).unwrap();
    until_all_hold(&mut world, 1, "m2", MemberStatus::Banned);
    let late = Queue::new(0);
    let filter =
        Filter { kinds: kind::ENTRIES | kind::MEMBERS, initial: true, ..Filter::default() };
    world.nodes[0].store.subscribe(world.now, filter, &late, 8, 0).unwrap();
    let now = world.now;
    let events = late.take(0, Some(Duration::ZERO), &|| now).unwrap();
    let banned = events
        .iter()
        .filter_map(|e| e.member.as_ref())
        .find(|m| m.id() == "m2")
        .expect("it is here");
    assert_eq!(banned.status, MemberStatus::Banned);
    assert!(
        events
            .iter()
            .filter_map(|e| e.entry.as_ref())
            .all(|v| v.entry.head().life.id.as_str() != "m2")
    );
    world.call(3, |engine, now| engine.unban(now, "m2")).unwrap();
    until_all_hold(&mut world, 1, "m2", MemberStatus::Alive);
    world.run(SECOND);
    assert_eq!(told_of(&world, &late), told(kind::ENTRY_CHANGED, &["k", "other"]));
    assert_eq!(told_of(&world, &early), []);
    // A further ban and its end report nothing, because nothing has changed.
    world.call(1, |engine, now| engine.ban(now, "m2")).unwrap();
    until_all_hold(&mut world, 1, "m2", MemberStatus::Banned);
    world.call(3, |engine, now| engine.unban(now, "m2")).unwrap();
    until_all_hold(&mut world, 1, "m2", MemberStatus::Alive);
    assert_eq!(told_of(&world, &late), []);
}

/// The restarted author repeats its ban, while a partitioned member lifts the former one.
#[test]
fn new_ban_of_a_restarted_author_outranks_a_concurrent_unban() {
    for seed in seeds(2) {
        let mut world = at_rest(seed, Network::default(), 3);
        world.call(1, |engine, now| engine.ban(now, "x")).unwrap();
        world.run(SECOND);
        world.kill(1);
        let author = world.start("m1", &[0], |_| ());
        world.run(5 * SECOND);
        world.partition(&[2]);
        world.call(2, |engine, now| engine.unban(now, "x")).unwrap();
        world.call(author, |engine, now| engine.ban(now, "x")).unwrap();
        world.heal();
        world.run(10 * SECOND);
        assert_eq!(
            [0, 2, author].map(|n| world.nodes[n].engine.bans().len()),
            [1; 3],
            "seed {seed}"
        );
    }
}

/// The author is away for so long that the others forget that they have lifted its ban.
#[test]
fn lifted_ban_stays_lifted_when_its_author_returns_very_late() {
    for seed in seeds(2) {
        let mut world = World::new(seed, Network::default());
        world.base.tombstone_grace = 5 * SECOND;
        world.base.departed_grace = 5 * SECOND;
        world.base.departed_record = 60 * SECOND;
        cluster(&mut world, 3);
        world.run(5 * SECOND);
        world.call(2, |engine, now| engine.ban(now, "x")).unwrap();
        world.run(SECOND);
        world.partition(&[2]);
        world.call(0, |engine, now| engine.unban(now, "x")).unwrap();
        world.run(200 * SECOND);
        world.heal();
        converge(&mut world, seed, 60 * SECOND);
        world.run(5 * SECOND);
        assert_eq!([0, 1, 2].map(|n| world.nodes[n].engine.bans().len()), [0; 3], "seed {seed}");
    }
}

/// Number of bans that members publish, lifted ones included.
fn published(world: &World) -> usize {
    let count = |n: usize| {
        let own = world.nodes[n].store.get_own(world.now, key::BANNED);
        own.map_or(0, |v| Bans::decode(v.entry.value()).unwrap().bans.len())
    };
    world.members().into_iter().map(count).sum()
}

#[test]
fn lifted_ban_is_collected_and_stays_lifted() {
    for seed in seeds(3) {
        let mut world = World::new(seed, Network::default());
        for i in 0..6 {
            let seeds: Vec<usize> = if i == 0 { vec![] } else { vec![0] };
            world.start(&format!("m{i}"), &seeds, |s| {
                (s.tombstone_grace, s.departed_grace, s.departed_record) =
                    (30 * SECOND, 40 * SECOND, 120 * SECOND);
            });
        }
        assert!(world.run_until(20 * SECOND, 100 * MS, World::converged), "seed {seed}");
        for n in 0..50 {
            world.call(1, |engine, now| engine.ban(now, &format!("x{n}"))).unwrap();
        }
        world.call(1, |engine, now| engine.ban(now, "m5")).unwrap();
        until_all_hold(&mut world, seed, "m5", MemberStatus::Banned);
        // The author of the bans does not learn that they were lifted. It is away for longer than
        // others keep tombstones and its state.
        world.partition(&[1]);
        for n in 0..50 {
            world.call(2, |engine, now| engine.unban(now, &format!("x{n}"))).unwrap();
        }
        world.call(2, |engine, now| engine.unban(now, "m5")).unwrap();
        world.run(80 * SECOND);
        world.heal();
        let whole = |w: &World| {
            w.nodes[0].store.members.present() == 6 && all_hold(w, "m5", MemberStatus::Alive)
        };
        assert!(world.run_until(60 * SECOND, 100 * MS, whole), "seed {seed}");
        for _ in 0..1400 {
            world.run(100 * MS);
            assert!(
                all_hold(&world, "m5", MemberStatus::Alive),
                "seed {seed}: the old ban is back"
            );
        }
        assert_eq!(published(&world), 0, "seed {seed}: lifted bans are remembered for ever");
        assert_eq!(world.nodes[4].engine.bans_json(), "[]", "seed {seed}");
    }
}

/// A member lifts a ban and leaves. The notice of its departure arrives before the lifted ban,
/// which has waited for other entries.
#[test]
fn ban_lifted_by_leaving_member_stays_lifted() {
    let latency = Latency::constant(5 * MS);
    let mut world = World::new(1, Network { latency, ..Network::default() });
    for i in 0..5 {
        let seeds: Vec<usize> = if i == 0 { vec![] } else { vec![0] };
        world.start(&format!("m{i}"), &seeds, |s| s.departed_grace = 20 * SECOND);
    }
    assert!(world.run_until(10 * SECOND, 100 * MS, World::converged));
    world.call(1, |engine, now| engine.ban(now, "m3")).unwrap();
    until_all_hold(&mut world, 1, "m3", MemberStatus::Banned);
    world.run(SECOND);
    world.set(2, "k", b"v", None);
    world.call(2, |engine, now| engine.unban(now, "m3")).unwrap();
    world.leave(2);
    until_all_hold(&mut world, 1, "m3", MemberStatus::Alive);
    world.run(60 * SECOND);
    assert_eq!(status(&world, 0, "m2"), None, "its state is removed");
    assert!(all_hold(&world, "m3", MemberStatus::Alive), "the ban is back");
}

#[test]
fn ban_over_limit_is_refused_and_others_stand() {
    let mut world = at_rest(1, Network::default(), 2);
    let id = |n: usize| format!("{n:0>255}");
    let refused = (0..4000).find_map(|n| {
        let result = world.call(1, |engine, now| engine.ban(now, &id(n)));
        result.err().map(|error| (n, error))
    });
    let (count, error) = refused.expect("bans without end");
    assert_eq!(error.status(), Status::Limit, "{error}");
    world.run(5 * SECOND);
    let known: Vec<serde_json::Value> =
        serde_json::from_str(&world.nodes[0].engine.bans_json()).unwrap();
    assert_eq!(known.len(), count);
    // Lifting a ban works even if there is no room for another ban.
    world.call(0, |engine, now| engine.unban(now, &id(0))).unwrap();
    world.run(5 * SECOND);
    assert!(!world.nodes[1].engine.bans_json().contains(&id(0)));
}

/// Lets m1 ban m2 for a while.
fn ban_for(world: &mut World, duration: Duration) {
    let options = BanOptions::new().reason("disk full").duration(duration);
    world.call(1, |engine, now| engine.ban_with(now, "m2", options)).unwrap();
}

/// The end is the same at heirs, at a newcomer, at an observer and at the banned member.
#[test]
fn ban_with_duration_ends_in_time_without_its_author() {
    for seed in seeds(6) {
        let mut world = at_rest(seed, Network::default(), 6);
        let states = subscribe(&world, 2, kind::NODE_STATE);
        ban_for(&mut world, 60 * SECOND);
        world.run(SECOND);
        world.kill(1);
        world.run(20 * SECOND);
        world.call(0, |engine, now| engine.forget(now, "m1")).unwrap();
        let late = world.start("late", &[0], |_| ());
        let observer = world.start("observer", &[0], |s| s.observer = true);
        let nodes = [0, 2, 3, 4, 5, late, observer];
        world.run(38_900 * MS);
        for node in nodes {
            assert_eq!(status(&world, node, "m2"), Some(MemberStatus::Banned), "seed {seed}");
            assert_eq!(world.nodes[node].engine.bans()[0].reason, "disk full", "seed {seed}");
        }
        let why = texts_of(&world, &states).pop().unwrap();
        assert!(why.ends_with("has banned this node for 60s: disk full"), "{why}");
        world.run(200 * MS);
        for node in nodes {
            assert_eq!(status(&world, node, "m2"), Some(MemberStatus::Alive), "seed {seed}");
        }
        assert!(world.set(2, "k", b"v", None).is_some(), "seed {seed}");
    }
}

#[test]
fn later_ban_replaces_duration_and_is_collected() {
    let mut world = World::new(1, Network::default());
    (world.base.departed_record, world.base.tombstone_grace) = (60 * SECOND, 60 * SECOND);
    cluster(&mut world, 3);
    converge(&mut world, 1, 20 * SECOND);
    for _ in 0..2 {
        ban_for(&mut world, SECOND);
        world.call(1, |engine, now| engine.ban(now, "m2")).unwrap();
        world.run(5 * SECOND);
        assert!(all_hold(&world, "m2", MemberStatus::Banned));
        ban_for(&mut world, SECOND);
        until_all_hold(&mut world, 1, "m2", MemberStatus::Alive);
    }
    world.run(120 * SECOND);
    assert_eq!(published(&world), 0);
}
