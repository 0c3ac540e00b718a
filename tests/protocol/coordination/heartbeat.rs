//! Heartbeats with statistics, and bans for their absence.

use std::time::Duration;

use cluster_gossip::config::settings::Settings;
use cluster_gossip::error::Status;
use cluster_gossip::model::event::kind;
use cluster_gossip::model::keys::key;
use cluster_gossip::model::{MemberStatus, NodeState};
use cluster_gossip::store::events::hub::Filter;
use cluster_gossip::wire::proto::cluster::MemberHeartbeat;
use gossip_sim::run::{MS, SECOND, all_hold, at_rest, seeds, status};
use gossip_sim::world::{Network, Start, World};
use prost::Message;

use crate::helpers::{beat, listen, subscribe, taken, texts_of, until_all_hold};

const NEVER: Duration = Duration::from_secs(600);

#[test]
fn changed_statistics_are_published_at_interval() {
    let mut world = at_rest(1, Network::default(), 5);
    let seq = |w: &World| {
        w.nodes[4]
            .store
            .get(w.now, Some("m2"), key::HEARTBEAT, false)
            .first()
            .map(|v| v.entry.seq())
    };
    assert_eq!(seq(&world), None);
    world.nodes[2].store.set_statistic("echo", Some(3)).unwrap();
    world.call(2, |engine, now| engine.handle_dirty(now));
    world.run(SECOND);
    let first = seq(&world);
    assert!(first.is_some());
    for n in 0..50 {
        world.nodes[2].store.set_statistic("echo", Some(n)).unwrap();
        world.call(2, |engine, now| engine.handle_dirty(now));
        world.run(100 * MS);
    }
    assert_eq!(seq(&world), first, "published again within heartbeat_interval");
    world.run(10 * SECOND);
    let view = world.nodes[4].store.get(world.now, Some("m2"), key::HEARTBEAT, false);
    let beat = MemberHeartbeat::decode(view[0].entry.value()).unwrap();
    assert_eq!(beat.actor_statistics.unwrap().actor_count["echo"], 49);
    assert_eq!(
        world.nodes[2].store.set_statistic("", Some(1)).unwrap_err().status(),
        Status::InvalidArgument
    );
}

#[test]
fn statistics_that_are_set_in_a_row_appear_together() {
    let mut world = at_rest(1, Network::default(), 5);
    for round in 1..=2 {
        for name in ["carts", "orders", "users"] {
            world.nodes[2].store.set_statistic(name, Some(round)).unwrap();
            world.call(2, |engine, now| engine.handle_dirty(now));
            world.run(5 * MS);
        }
        world.run(200 * MS);
        let view = world.nodes[4].store.get(world.now, Some("m2"), key::HEARTBEAT, false);
        let beat = MemberHeartbeat::decode(view[0].entry.value()).unwrap();
        let counts: Vec<_> = beat.actor_statistics.unwrap().actor_count.into_values().collect();
        assert_eq!(counts, [round; 3]);
        world.run(30 * SECOND);
    }
}

#[test]
fn missing_heartbeat_bans_and_next_one_unbans() {
    let mut world = World::new(1, Network::default());
    for i in 0..5 {
        let seeds: Vec<usize> = if i == 0 { vec![] } else { vec![0] };
        world.start(&format!("m{i}"), &seeds, |s| {
            s.heartbeat_interval = SECOND;
            s.heartbeat_expiration = 5 * SECOND;
        });
    }
    assert!(world.run_until(10 * SECOND, 100 * MS, World::converged));
    world.run(20 * SECOND);
    assert!((0..5).all(|n| all_hold(&world, &format!("m{n}"), MemberStatus::Alive)));
    // m2 answers all probes and only stops sending heartbeats, so nothing else can cause the ban.
    let expiration = |world: &mut World, expiration| {
        let mut settings = (*world.nodes[2].settings).clone();
        settings.heartbeat_expiration = expiration;
        world.call(2, |engine, now| engine.reconfigure(now, settings.into()));
    };
    let stopped = world.now;
    let queue = listen(&world, 2, kind::NODE_STATE);
    expiration(&mut world, Duration::ZERO);
    assert!(world.run_until(20 * SECOND, 100 * MS, |w| all_hold(w, "m2", MemberStatus::Banned)));
    assert!(world.now.since(stopped) >= 4 * SECOND, "banned before its last heartbeat had expired");
    assert!([0, 1, 3, 4].iter().all(|n| all_hold(&world, &format!("m{n}"), MemberStatus::Alive)));
    world.run(10 * SECOND);
    assert!(all_hold(&world, "m2", MemberStatus::Banned), "lifted without a heartbeat");
    let why: Vec<_> = taken(&world, &queue).into_iter().filter_map(|e| e.text).collect();
    assert!(why.iter().any(|text| text.contains("its heartbeat")), "{why:?}");
    expiration(&mut world, 5 * SECOND);
    assert!(world.run_until(5 * SECOND, 100 * MS, |w| all_hold(w, "m2", MemberStatus::Alive)));
    assert_eq!((world.sum("suspicions"), world.sum("deaths")), (0, 0));
}

/// Starts a world in which m2 is banned because it sends no heartbeats.
fn without_beat() -> World {
    let mut world = World::new(1, Network::default());
    for i in 0..5 {
        let seeds: Vec<usize> = if i == 0 { vec![] } else { vec![0] };
        world.start(&format!("m{i}"), &seeds, |s| {
            s.heartbeat_interval = SECOND;
            s.heartbeat_expiration = if i == 2 { Duration::ZERO } else { 5 * SECOND };
        });
    }
    world.run(20 * SECOND);
    assert!(all_hold(&world, "m2", MemberStatus::Banned));
    world
}

fn beat_and_wait(world: &mut World) {
    beat(world, 1);
    world.run(2 * SECOND);
}

/// A process that stood still has received no heartbeats. That is its own fault.
#[test]
fn stopped_process_bans_nobody_for_its_own_pause() {
    for seed in seeds(4) {
        let mut world = World::new(seed, Network::default());
        for i in 0..5 {
            let seeds: Vec<usize> = if i == 0 { vec![] } else { vec![0] };
            world.start(&format!("m{i}"), &seeds, |s| {
                (s.heartbeat_interval, s.heartbeat_expiration) = (SECOND, 5 * SECOND);
            });
        }
        world.run(20 * SECOND);
        let queue = listen(&world, 2, kind::MEMBER_BANNED);
        world.pause(2, 10 * SECOND);
        world.run_until(30 * SECOND, 100 * MS, |w| {
            let banned = taken(w, &queue);
            let others = banned
                .iter()
                .filter_map(|e| e.member.as_ref())
                .filter(|m| m.life.id.as_str() != "m2");
            assert_eq!(others.count(), 0, "seed {seed}: {banned:?}");
            false
        });
        assert!((0..5).all(|n| all_hold(&world, &format!("m{n}"), MemberStatus::Alive)));
    }
}

#[test]
fn heartbeat_lifts_only_bans_for_its_absence() {
    let mut world = without_beat();
    beat_and_wait(&mut world);
    assert!(all_hold(&world, "m2", MemberStatus::Alive));
    assert_eq!(world.nodes[2].store.state(), NodeState::Joined);
    // A ban by a host stays.
    let mut world = without_beat();
    let host = world.start("m5", &[0], |s| {
        (s.heartbeat_interval, s.heartbeat_expiration) = (SECOND, 600 * SECOND)
    });
    world.run(2 * SECOND);
    world.call(host, |engine, now| engine.ban(now, "m2")).unwrap();
    world.run(2 * SECOND);
    beat_and_wait(&mut world);
    assert!(all_hold(&world, "m2", MemberStatus::Banned));
    assert_eq!(world.nodes[0].engine.bans_json(), r#"[{"by":"m5","id":"m2"}]"#);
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
