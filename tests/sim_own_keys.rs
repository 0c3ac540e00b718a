//! Bans, heartbeats and the topology, which the library publishes under reserved keys, in the
//! simulator. A failing run prints its seed.

use std::sync::Arc;
use std::time::Duration;

use cluster_gossip::config::settings::Settings;
use cluster_gossip::error::Status;
use cluster_gossip::model::event::kind;
use cluster_gossip::model::keys::key;
use cluster_gossip::model::{BanOptions, MemberStatus};
use cluster_gossip::store::SetRequest;
use cluster_gossip::store::events::Event;
use cluster_gossip::store::events::hub::Filter;
use cluster_gossip::store::events::queue::Queue;
use cluster_gossip::time::Time;
use cluster_gossip::wire::proto::cluster_gossip::Bans;
use gossip_sim::run::{MS, SECOND, all_hold, at_rest, cluster, converge, seeds, status};
use gossip_sim::world::{Latency, Network, Start, World};
use prost::Message;

const NEVER: Duration = Duration::from_secs(600);

fn until_all_hold(world: &mut World, seed: u64, id: &str, wanted: MemberStatus) {
    let held = world.run_until(20 * SECOND, 10 * MS, |w| all_hold(w, id, wanted));
    assert!(held, "seed {seed}: {id} is not {} everywhere", wanted.word());
}

/// Starts five members with a heartbeat each second. `change` adjusts the settings of each one.
fn beating(seed: u64, change: impl Fn(usize, &mut Settings)) -> World {
    let mut world = World::new(seed, Network::default());
    for i in 0..5 {
        let seeds: Vec<usize> = if i == 0 { vec![] } else { vec![0] };
        world.start(&format!("m{i}"), &seeds, |s| {
            (s.heartbeat_interval, s.heartbeat_expiration) = (SECOND, NEVER);
            change(i, s);
        });
    }
    assert!(world.run_until(10 * SECOND, 100 * MS, World::converged), "seed {seed}");
    world
}

/// Starts a cluster in which only m0 bans for missing heartbeats. m2 sends none, so m0 bans it.
fn banned_by_one(seed: u64) -> World {
    let mut world = beating(seed, |i, s| match i {
        0 => s.heartbeat_expiration = 5 * SECOND,
        2 => s.heartbeat_expiration = Duration::ZERO,
        _ => {}
    });
    until_all_hold(&mut world, seed, "m2", MemberStatus::Banned);
    assert!(
        ["m1", "m3", "m4"].iter().all(|id| all_hold(&world, id, MemberStatus::Alive)),
        "seed {seed}"
    );
    world
}

/// Sets a statistic as the host of m2, which causes a heartbeat.
fn beat(world: &mut World, value: i64) {
    world.nodes[2].store.set_statistic("echo", Some(value)).unwrap();
    world.call(2, |engine, now| engine.handle_dirty(now));
}

/// Ends the process of a member and starts another one in its place.
fn restart(world: &mut World, node: usize, change: impl FnOnce(&mut Settings)) -> usize {
    world.kill(node);
    let (id, address) = (world.nodes[node].id.clone(), world.nodes[node].address);
    let seeds = vec![world.nodes[1].address.to_string()];
    world.spawn(Start { id, address: Some(address), seeds, back_ms: 0 }, change)
}

#[test]
fn heartbeat_ban_outlives_restart_of_its_author() {
    for seed in seeds(20) {
        for comes_again in [false, true] {
            let mut world = banned_by_one(seed);
            // The ban must not be lifted for a moment either.
            let queue = cluster_gossip::store::events::queue::Queue::new(0);
            let what = cluster_gossip::model::event::kind::MEMBER_UNBANNED;
            let filter = Filter { kinds: what, ..Filter::default() };
            world.nodes[1].store.subscribe(world.now, filter, &queue, 1 << 20, 0).unwrap();
            if comes_again {
                restart(&mut world, 0, |s| {
                    (s.heartbeat_interval, s.heartbeat_expiration) = (SECOND, 5 * SECOND)
                });
            } else {
                world.kill(0);
            }
            world.run(20 * SECOND);
            assert!(
                all_hold(&world, "m2", MemberStatus::Banned),
                "seed {seed}, back {comes_again}"
            );
            let now = world.now;
            assert!(
                queue.take(0, Some(Duration::ZERO), &|| now).is_err(),
                "seed {seed}: lifted for a while"
            );
            beat(&mut world, 1);
            until_all_hold(&mut world, seed, "m2", MemberStatus::Alive);
            let bans = world.nodes[1].engine.bans_json();
            assert_eq!(bans, "[]", "seed {seed}, back {comes_again}");
            // m0 bans again when the next heartbeat is missing.
            if comes_again {
                until_all_hold(&mut world, seed, "m2", MemberStatus::Banned);
            }
        }
    }
}

#[test]
fn lifted_heartbeat_ban_waits_for_next_expiry() {
    for seed in seeds(4) {
        let mut world = banned_by_one(seed);
        world.call(3, |engine, now| engine.unban(now, "m2")).unwrap();
        until_all_hold(&mut world, seed, "m2", MemberStatus::Alive);
        restart(&mut world, 0, |s| {
            (s.heartbeat_interval, s.heartbeat_expiration) = (SECOND, 5 * SECOND)
        });
        for _ in 0..200 {
            world.run(100 * MS);
            assert_eq!(
                status(&world, 1, "m2"),
                Some(MemberStatus::Alive),
                "seed {seed}: banned again"
            );
        }
        beat(&mut world, 1);
        world.run(2 * SECOND);
        until_all_hold(&mut world, seed, "m2", MemberStatus::Banned);
    }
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

fn subscribe(world: &World, node: usize, what: u32) -> Arc<Queue> {
    let queue = Queue::new(0);
    let filter = Filter { kinds: what, initial: true, ..Filter::default() };
    world.nodes[node].store.subscribe(world.now, filter, &queue, 7, 0).unwrap();
    queue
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
fn shorter_heartbeat_interval_applies_at_once() {
    let mut world = at_rest(1, Network::default(), 3);
    let seq = |w: &World| {
        w.nodes[0]
            .store
            .get(w.now, Some("m2"), key::HEARTBEAT, false)
            .first()
            .map(|v| v.entry.seq())
    };
    let interval = |world: &mut World, interval| {
        let mut settings = (*world.nodes[2].settings).clone();
        settings.heartbeat_interval = interval;
        world.call(2, |engine, now| engine.reconfigure(now, settings.into()));
    };
    interval(&mut world, 3600 * SECOND);
    beat(&mut world, 1);
    world.run(SECOND);
    let first = seq(&world);
    beat(&mut world, 2);
    world.run(5 * SECOND);
    assert_eq!(seq(&world), first);
    interval(&mut world, SECOND);
    world.run(SECOND);
    assert_ne!(seq(&world), first, "it waits for the interval that is no more");
}

#[test]
fn statistics_are_published_in_ban_and_after_refusal() {
    let mut world = at_rest(1, Network::default(), 3);
    let seq = |w: &World, id: &str| {
        w.nodes[0].store.get(w.now, Some(id), key::HEARTBEAT, true).first().map(|v| v.entry.seq())
    };
    world.call(1, |engine, now| engine.ban(now, "m2")).unwrap();
    world.run(SECOND);
    beat(&mut world, 1);
    world.run(SECOND);
    assert!(seq(&world, "m2").is_some());
    world.call(0, |engine, now| engine.unban(now, "m2")).unwrap();
    world.run(SECOND);
    // The store refuses writes for a while, whatever the reason.
    world.nodes[2].store.refuse_writes(Some(Status::Failed));
    let before = seq(&world, "m2");
    world.run(20 * SECOND);
    beat(&mut world, 2);
    world.run(SECOND);
    assert_eq!(seq(&world, "m2"), before);
    world.nodes[2].store.refuse_writes(None);
    world.run(2 * SECOND);
    assert!(seq(&world, "m2") > before, "what was refused once is lost");
}

#[test]
fn reserved_keys_do_not_count_against_host_limits() {
    let mut world = World::new(1, Network::default());
    for i in 0..3 {
        let seeds: Vec<usize> = if i == 0 { vec![] } else { vec![0] };
        world.start(&format!("m{i}"), &seeds, |s| {
            (s.max_keys_per_member, s.max_state_size_per_member, s.max_value_size) = (1, 1024, 1);
        });
    }
    assert!(world.run_until(20 * SECOND, 100 * MS, World::converged));
    world.run(5 * SECOND);
    world.call(2, |engine, now| engine.ban(now, "x")).unwrap();
    beat(&mut world, 1);
    assert!(world.set(2, "a", b"1", None).is_some(), "the only key that this host may have");
    assert_eq!(
        world.nodes[2].store.set(world.now, "b", SetRequest::bytes(b"1")).unwrap_err().status(),
        Status::Limit
    );
    assert_eq!(
        world.nodes[2].store.set(world.now, "a", SetRequest::bytes(b"12")).unwrap_err().status(),
        Status::ValueTooLarge
    );
    world.run(5 * SECOND);
    for at in 0..3 {
        for key in ["a", key::TOPOLOGY, key::HEARTBEAT, key::BANNED] {
            let held = world.nodes[at].store.get(world.now, Some("m2"), key, false).len();
            assert_eq!(held, 1, "{key} at m{at}");
        }
    }
    assert_eq!(world.sum("entries_refused"), 0);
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

/// Times at which each member published its current topology, as seen at a node.
fn topologies(world: &World, at: usize) -> Vec<Time> {
    let all = world.nodes[at].store.get(world.now, None, key::TOPOLOGY, false);
    all.iter().map(|view| view.entry.head().written()).collect()
}

#[test]
fn topology_over_limit_is_withdrawn() {
    for live in [false, true] {
        let mut world = World::new(1, Network::default());
        world.base.topology_members = 5;
        gossip_sim::run::cluster(&mut world, 5);
        assert!(world.run_until(20 * SECOND, 100 * MS, World::converged));
        world.run(5 * SECOND);
        assert_eq!(topologies(&world, 0).len(), 5);
        if live {
            for n in 0..5 {
                let mut settings = (*world.nodes[n].settings).clone();
                settings.topology_members = 4;
                world.call(n, |engine, now| engine.reconfigure(now, settings.into()));
            }
        } else {
            world.start("m5", &[0], |_| ());
        }
        world.run(10 * SECOND);
        assert_eq!(topologies(&world, 0).len(), 0, "the old one is still read");
        if !live {
            world.leave(5);
            world.run(10 * SECOND);
            assert_eq!(topologies(&world, 0).len(), 5, "few enough again");
        }
    }
}

#[test]
fn members_joining_together_spread_topology_updates() {
    let mut world = World::new(1, Network::default());
    world.base.topology_members = 1000;
    gossip_sim::run::cluster(&mut world, 100);
    assert!(world.run_until(60 * SECOND, 100 * MS, World::converged));
    world.run(20 * SECOND);
    let mut times = topologies(&world, 0);
    assert_eq!(times.len(), 100);
    times.sort();
    let most = times
        .iter()
        .map(|from| times.iter().filter(|t| **t >= *from && t.since(*from) < 100 * MS).count())
        .max();
    println!("{most:?} of 100 within 100 ms");
    assert!(most < Some(40), "{most:?} of 100 within 100 ms");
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

/// Takes the texts of all waiting events.
fn texts_of(world: &World, queue: &Queue) -> Vec<String> {
    let events = queue.take(0, Some(Duration::ZERO), &|| world.now).unwrap_or_default();
    events.iter().filter_map(|event| Some(event.text.as_ref()?.to_string())).collect()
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

#[test]
fn forgotten_member_stays_away_until_it_returns() {
    for seed in seeds(6) {
        let mut world = at_rest(seed, Network::default(), 4);
        world.invariants = true;
        world.set(2, "k", b"v", None);
        world.run(SECOND);
        let forget = |world: &mut World| world.call(0, |engine, now| engine.forget(now, "m2"));
        assert_eq!(forget(&mut world).unwrap_err().status(), Status::InvalidArgument);
        world.partition(&[2]);
        until_all_hold(&mut world, seed, "m2", MemberStatus::Dead);
        let has_entry = |w: &World| w.nodes[0].store.get_of(w.now, "m2", "k", true).is_some();
        assert!(has_entry(&world), "seed {seed}");
        forget(&mut world).unwrap();
        let before = world.traffic.datagrams;
        world.run(10 * SECOND);
        assert!(world.traffic.datagrams - before < 500, "seed {seed}: the others keep sending it");
        assert!(!has_entry(&world) && status(&world, 0, "m2").is_none(), "seed {seed}");
        assert_eq!(status(&world, 1, "m2"), Some(MemberStatus::Dead), "seed {seed}");
        world.heal();
        converge(&mut world, seed, 60 * SECOND);
        assert!(has_entry(&world) && world.violations.is_empty(), "seed {seed}");
    }
}

#[test]
fn expiry_without_heartbeat_bans_warns_once() {
    let mut world = beating(1, |i, s| match i {
        0 => (s.heartbeat_expiration, s.heartbeat_bans) = (5 * SECOND, false),
        2 => s.heartbeat_expiration = Duration::ZERO,
        _ => {}
    });
    let warnings = subscribe(&world, 0, kind::WARNING);
    for expiry in 0..2 {
        world.run(20 * SECOND);
        let texts = texts_of(&world, &warnings);
        assert!(texts.len() == 1 && texts[0].contains("\"m2\" has expired"), "{texts:?}");
        assert!(all_hold(&world, "m2", MemberStatus::Alive));
        beat(&mut world, expiry);
    }
}
