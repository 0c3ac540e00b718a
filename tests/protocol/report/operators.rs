//! What operators learn without asking for it: crashes, bans, blocked paths, and unused keys.

use cluster_gossip::SealMode;
use cluster_gossip::config::settings::Settings;
use cluster_gossip::model::event::{Level, kind};
use cluster_gossip::model::keys::key;
use cluster_gossip::seal::key::KeyRing;
use cluster_gossip::store::events::queue::Queue;
use cluster_gossip::wire::value::{self, Plain};
use gossip_sim::run::{MS, SECOND, at_rest, cluster, seeds};
use gossip_sim::world::{Network, World};

use crate::helpers::{listen, lossy, taken, texts_of, until_dead};

/// Takes the lines that the default log has.
fn default_log(world: &World, queue: &Queue) -> Vec<String> {
    let lines = taken(world, queue).into_iter().filter(|line| line.code == Level::Warn as i32);
    lines.filter_map(|line| Some(line.text?.to_string())).collect()
}

/// The faults that the member `at` has read, each as "FROM KIND ADDRESS".
fn faults(world: &World, at: usize) -> Vec<String> {
    let mut faults = Vec::new();
    for view in world.nodes[at].store.get(world.now, None, key::PATHS, false) {
        let Plain::Text(text) = value::read(view.entry.type_url(), view.entry.value(), false)
        else {
            panic!("the faults are no text");
        };
        faults.extend(text.lines().map(|line| format!("{} {line}", view.member())));
    }
    faults
}

#[test]
fn crash_and_ban_reach_every_default_log_and_leaving_does_not() {
    for seed in seeds(2) {
        let mut world = at_rest(seed, Network::default(), 6);
        let logs: Vec<_> = (0..3).map(|n| listen(&world, n, kind::LOG)).collect();
        world.leave(5);
        world.run(5 * SECOND);
        world.kill(4);
        until_dead(&mut world, seed, "m4");
        world.call(0, |engine, now| engine.ban(now, "m3")).unwrap();
        world.run(5 * SECOND);
        for (n, log) in logs.iter().enumerate() {
            let lines = default_log(&world, log);
            let [dead, banned] = &lines[..] else { panic!("seed {seed}: m{n} has {lines:?}") };
            assert!(dead.contains("m4") && dead.contains("is dead"), "seed {seed}: {dead}");
            assert!(banned.contains("m3") && banned.contains("is banned"), "seed {seed}: {banned}");
            let counted = ["members_lost", "members_banned"].map(|m| world.nodes[n].metric(m));
            assert_eq!(counted, [1, 1], "seed {seed}: m{n}");
        }
    }
}

#[test]
fn observer_of_newcomer_sees_earlier_death_until_the_id_rejoins() {
    let accused_at = |world: &mut World, server| {
        let observer = world.start("observer", &[server], |s| s.observer = true);
        world.run(2 * SECOND);
        let accused = world.call(observer, |engine, now| engine.accusations(now));
        world.kill(observer);
        accused.into_iter().map(|accusation| accusation.member).collect::<Vec<_>>()
    };
    for seed in seeds(3) {
        let mut world = at_rest(seed, Network::default(), 3);
        world.kill(2);
        world.run(30 * SECOND);
        let mut newest = 0;
        for id in ["first", "second"] {
            newest = world.start(id, &[newest], |_| ());
            world.run(5 * SECOND);
            assert_eq!(accused_at(&mut world, newest), ["m2"], "seed {seed}, {id}");
            assert!(world.nodes[newest].store.members.by_id("m2").is_none(), "seed {seed}");
        }
        world.start("m2", &[0], |_| ());
        world.run(5 * SECOND);
        assert_eq!(accused_at(&mut world, newest), [""; 0], "seed {seed}");
    }
}

#[test]
fn warning_is_published_while_its_cause_lasts() {
    let mut world = at_rest(1, Network::default(), 3);
    let published = |world: &World| world.nodes[2].store.get(world.now, None, key::WARNINGS, false);
    world.run(10 * SECOND);
    assert!(published(&world).is_empty());
    let stranger = world.start("stranger", &[0], |s| s.cluster = "staging".into());
    world.run(5 * SECOND);
    let first = published(&world).remove(0);
    let text = String::from_utf8_lossy(first.entry.value());
    assert!(text.contains(&world.nodes[stranger].address.to_string()), "{text}");
    assert!(!world.run_until(300 * SECOND, SECOND, |w| published(w).is_empty()));
    // The message changes, because the stranger also retries from other ports.
    assert!(published(&world)[0].seq() - first.seq() <= 300 / 30);
    world.kill(stranger);
    world.run(65 * SECOND);
    assert!(published(&world).is_empty());
}

#[test]
fn refusal_is_published_while_the_entry_is_missing() {
    let mut world = at_rest(1, Network::default(), 2);
    world.start("strict", &[0], |s| s.max_value_size = 100);
    for (size, expected) in [(500, 1), (50, 0)] {
        world.set(0, "catalog", &vec![1; size], None);
        world.run(100 * SECOND);
        assert_eq!(world.nodes[1].store.get(world.now, None, key::WARNINGS, false).len(), expected);
    }
}

#[test]
fn cut_between_two_members_is_published_while_it_lasts() {
    for seed in seeds(2) {
        let mut world = at_rest(seed, Network::default(), 5);
        world.cuts.one_way(1, 2);
        let both = [(1, 2), (2, 1)].map(|(a, b)| format!("m{a} udp {}", world.nodes[b].address));
        let is_known = world.run_until(120 * SECOND, SECOND, |w| faults(w, 0) == both);
        assert!(is_known, "seed {seed}: {:?}", faults(&world, 0));
        assert_eq!(world.sum("path_faults"), 2, "seed {seed}");
        world.heal();
        let is_gone = world.run_until(6 * SECOND, 100 * MS, |w| faults(w, 0).is_empty());
        assert!(is_gone, "seed {seed}: {:?}", faults(&world, 0));
    }
}

#[test]
fn blocked_tcp_is_published_while_it_lasts() {
    for seed in seeds(2) {
        let mut world = at_rest(seed, Network::default(), 2);
        world.nodes[1].tcp_blocked = true;
        world.set(0, "large", &vec![7; 300_000], None);
        let fault = [format!("m0 tcp {}", world.nodes[1].address)];
        assert!(world.run_until(60 * SECOND, SECOND, |w| faults(w, 1) == fault), "seed {seed}");
        world.nodes[1].tcp_blocked = false;
        assert!(world.run_until(60 * SECOND, SECOND, |w| faults(w, 1).is_empty()), "seed {seed}");
    }
}

#[test]
fn lost_packets_are_no_fault_of_a_path() {
    for seed in seeds(2) {
        let mut world = at_rest(seed, Network::default(), 8);
        world.net = lossy(0.2);
        let is_blamed = world.run_until(120 * SECOND, SECOND, |w| w.sum("path_faults") > 0);
        assert!(!is_blamed, "seed {seed}");
    }
}

#[test]
fn keys_without_seal_give_a_repeated_warning() {
    let keys = KeyRing::parse("AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=").unwrap();
    for (seal, warned, unenforced) in
        [(SealMode::Off, 4, 1), (SealMode::Accept, 0, 1), (SealMode::Require, 0, 0)]
    {
        let mut world = World::new(1, Network::default());
        world.base = Settings { keys: keys.clone(), seal, ..world.base.clone() };
        cluster(&mut world, 1);
        let queue = listen(&world, 0, kind::WARNING);
        world.run(100 * SECOND);
        let texts = texts_of(&world, &queue);
        assert_eq!(texts.iter().filter(|text| text.contains("seal=off")).count(), warned);
        assert_eq!(world.nodes[0].metric("keys_unenforced"), unenforced);
    }
}
