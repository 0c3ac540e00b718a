//! Sealed clusters: keys, their roll-out, and packets of outsiders.

use cluster_gossip::config::settings::Settings;
use cluster_gossip::model::{NodeState, SealMode};
use cluster_gossip::seal::key::KeyRing;
use cluster_gossip::wire::{packet, sealed};
use gossip_sim::faults::Fault;
use gossip_sim::faults::adversary::{self, Adversary};
use gossip_sim::faults::swarm::{KEYS, key};
use gossip_sim::run::{MS, SECOND, converge, must, seeds};
use gossip_sim::world::{Network, World};
use rand::RngExt;

/// Sets mode and keys.
pub(crate) fn seal(mode: SealMode, keys: &str) -> impl FnOnce(&mut Settings) {
    let keys = KeyRing::parse(keys).expect("good keys");
    move |settings| (settings.seal, settings.keys) = (mode, keys)
}

#[test]
fn sealed_cluster_agrees_and_shows_nothing() {
    let mut world = World::new(1, Network { loss: 0.05, ..Network::default() });
    world.record = true;
    for n in 0..5 {
        let seeds: &[usize] = if n == 0 { &[] } else { &[0] };
        world.start(&format!("secret-id-{n}"), seeds, |settings| {
            seal(SealMode::Require, KEYS[0])(settings);
            settings.tags.insert("zone".into(), "secret-tag".into());
        });
    }
    world.set(1, "secret-key", b"secret-value", None);
    world.set(2, "large", &b"secret-large".repeat(50_000), None);
    converge(&mut world, 1, 20 * SECOND);
    let (packets, secret) = (world.recorded.len(), b"secret-");
    assert!(packets > 100, "{packets} packets");
    for bytes in &world.recorded {
        assert!(sealed::is_sealed(bytes));
        assert!(!bytes.windows(secret.len()).any(|part| part == secret));
    }
    assert_eq!(world.sum("plain_received") + world.sum("dropped_forged"), 0);
    assert_eq!(world.violations, Vec::<String>::new());
}

#[test]
fn node_without_the_key_stays_outside_and_gets_no_answer() {
    let mut world = World::new(2, Network::default());
    world.start("a", &[], seal(SealMode::Require, KEYS[0]));
    world.start("b", &[0], seal(SealMode::Require, KEYS[0]));
    for (metric, mode, keys) in
        [("dropped_plain", SealMode::Off, ""), ("dropped_key", SealMode::Require, key(1))]
    {
        let stranger = world.start("stranger", &[0], seal(mode, keys));
        world.run(20 * SECOND);
        assert!(world.nodes[0].metric(metric) > 3, "{metric}");
        assert_eq!(world.nodes[0].store.members.present(), 2);
        assert_eq!(world.nodes[stranger].metric("datagrams_received"), 0);
        world.kill(stranger);
    }
}

/// Members of all modes that can take part together, and of both orders of keys.
#[test]
fn modes_and_keys_mix_during_a_roll_out() {
    let [first, second] = [KEYS[0], key(1)];
    let both = format!("{first},{second}");
    use SealMode::{Accept, Off, Require};
    let clusters = [
        vec![(Off, ""), (Off, first), (Accept, first), (Accept, first)],
        vec![(Off, first), (Accept, both.as_str()), (Accept, second), (Accept, second)],
        vec![(Accept, first), (Require, both.as_str()), (Require, first), (Accept, first)],
        vec![(Require, both.as_str()), (Require, first), (Require, first), (Accept, both.as_str())],
    ];
    for (seed, members) in (3..).zip(clusters) {
        for first in 0..members.len() {
            let mut world = World::new(seed, Network::default());
            for n in 0..members.len() {
                let (mode, keys) = members[(first + n) % members.len()];
                let seeds: &[usize] = if n == 0 { &[] } else { &[0] };
                world.start(&format!("m{n}"), seeds, seal(mode, keys));
            }
            world.set(1, "k", b"v", None);
            converge(&mut world, seed, 20 * SECOND);
            world.run(10 * SECOND);
            assert_eq!(world.sum("suspicions"), 0, "{members:?} from {first}");
            assert_eq!(world.violations, Vec::<String>::new());
        }
    }
}

#[test]
fn process_that_was_paused_seals_under_a_new_salt() {
    let mut world = World::new(7, Network::default());
    world.start("a", &[], seal(SealMode::Require, KEYS[0]));
    world.start("b", &[0], seal(SealMode::Require, KEYS[0]));
    converge(&mut world, 7, 20 * SECOND);
    world.record = true;
    let salts = |world: &mut World| {
        world.recorded.clear();
        world.run(5 * SECOND);
        let sender = world.nodes[1].nonce.to_le_bytes();
        let sent = world.recorded.iter().filter(|bytes| bytes[8..16] == sender);
        let mut salts: Vec<Vec<u8>> = sent.map(|bytes| bytes[24..32].to_vec()).collect();
        salts.dedup();
        salts
    };
    let before = salts(&mut world);
    assert_eq!(before.len(), 1);
    world.pause(1, 3 * SECOND);
    let after = salts(&mut world);
    assert!(!after.is_empty(), "the member sends nothing after its pause");
    assert_ne!(after.last(), before.last());
    assert_eq!(world.sum("dropped_replayed"), 0);
}

/// Messages are under way for longer than their sender has one salt.
#[test]
fn pauses_of_sender_repeat_no_transfer() {
    let net = Network { bandwidth: 50e3, shared: true, ..Network::default() };
    let mut world = World::new(1, net);
    world.start("a", &[], seal(SealMode::Require, KEYS[0]));
    world.start("b", &[0], seal(SealMode::Require, KEYS[0]));
    converge(&mut world, 1, 20 * SECOND);
    let keys: Vec<String> = (0..8).map(|n| format!("k{n}")).collect();
    for key in &keys {
        let value: Vec<u8> = (0..200_000).map(|_| world.rng.random()).collect();
        world.set(0, key, &value, None);
    }
    let before = world.traffic.message_bytes;
    let has =
        |w: &World| keys.iter().all(|k| w.nodes[1].store.get_of(w.now, "a", k, false).is_some());
    for _ in 0..60 {
        world.pause(0, 400 * MS);
        world.run(SECOND);
    }
    assert!(has(&world), "1.6 MB at 50 kB/s take longer than a minute");
    let sent = world.traffic.message_bytes - before;
    assert!(sent < 2_000_000, "{sent} bytes for 1,600,000");
    assert_eq!(world.sum("dropped_replayed"), 0);
}

/// Changes mode and keys of the running node `n`, as its host would.
pub(crate) fn reseal(
    world: &mut World,
    n: usize,
    mode: SealMode,
    keys: &str,
) -> Result<(), String> {
    let mut settings = (*world.nodes[n].store.settings()).clone();
    seal(mode, keys)(&mut settings);
    world.call(n, |engine, now| {
        engine.check_sealing(&settings).map_err(|e| e.message().to_owned())?;
        engine.reconfigure(now, settings.into());
        Ok(())
    })
}

/// Roll-out and rotation on a running cluster that loses packets, with time for a step or without.
#[test]
fn roll_out_and_rotation_lose_no_member() {
    use SealMode::{Accept, Off, Require};
    let [first, second] = [KEYS[0], key(1)];
    let (install, remove) = (format!("{first},{second}"), format!("{second},{first}"));
    for seed in seeds(6) {
        let mut world = World::new(seed, Network { loss: 0.05, ..Network::default() });
        for n in 0..5 {
            let seeds: &[usize] = if n == 0 { &[] } else { &[0] };
            world.start(&format!("m{n}"), seeds, |_| ());
        }
        converge(&mut world, seed, 20 * SECOND);
        let steps = [
            (Off, first),
            (Accept, first),
            (Require, first),
            (Require, install.as_str()),
            (Require, remove.as_str()),
            (Require, second),
        ];
        for (mode, keys) in steps {
            for n in 0..5 {
                // A step is refused until all members have done the one before.
                let mut refused = String::new();
                for _ in 0..200 {
                    match reseal(&mut world, n, mode, keys) {
                        Ok(()) => {
                            refused.clear();
                            break;
                        }
                        Err(why) => refused = why,
                    }
                    world.run(100 * MS);
                }
                assert_eq!(refused, "", "seed {seed}: m{n}, {mode:?}");
                world.set(n, "step", keys.as_bytes(), None);
                world.run(300 * MS * (seed % 3) as u32);
            }
        }
        converge(&mut world, seed, 20 * SECOND);
        assert_eq!(world.sum("deaths"), 0, "seed {seed}");
        assert_eq!(world.sum("members_unsealed"), 0);
        assert_eq!(world.violations, Vec::<String>::new());
    }
}

#[test]
fn unsafe_step_is_refused_and_names_the_members() {
    let mut world = World::new(9, Network::default());
    for (id, mode) in [("a", SealMode::Accept), ("b", SealMode::Off), ("c", SealMode::Accept)] {
        let seeds: &[usize] = if id == "a" { &[] } else { &[0] };
        world.start(id, seeds, seal(mode, KEYS[0]));
    }
    converge(&mut world, 9, 20 * SECOND);
    assert_eq!(world.nodes[0].metric("members_unsealed"), 1);
    let why = reseal(&mut world, 0, SealMode::Require, KEYS[0]).unwrap_err();
    assert!(why.contains("cut off 1 members: \"b\""), "{why}");
    let why = reseal(&mut world, 0, SealMode::Accept, key(1)).unwrap_err();
    assert!(why.contains("\"c\"") && !why.contains("\"b\""), "{why}");
    assert_eq!(world.nodes[0].store.settings().seal, SealMode::Accept);
}

/// After a leak, a member that nobody can reconfigure must not keep the key in use.
#[test]
fn forced_key_removal_loses_only_members_without_another() {
    let [old, new] = [KEYS[0], key(1)];
    let mut world = World::new(11, Network::default());
    for n in 0..5 {
        let seeds: &[usize] = if n == 0 { &[] } else { &[0] };
        let keys = if n == 4 { old.to_owned() } else { format!("{new},{old}") };
        world.start(&format!("m{n}"), seeds, seal(SealMode::Require, &keys));
    }
    converge(&mut world, 11, 20 * SECOND);
    for n in 0..4 {
        let why = reseal(&mut world, n, SealMode::Require, new).unwrap_err();
        assert!(why.contains("\"m4\"") && why.contains("seal_force"), "{why}");
        let mut settings = (*world.nodes[n].store.settings()).clone();
        settings.seal_force = true;
        world.call(n, |engine, now| engine.reconfigure(now, settings.into()));
        reseal(&mut world, n, SealMode::Require, new).expect("it is forced");
    }
    let sees_four = |world: &World, n: usize| world.nodes[n].store.members.present() == 4;
    assert!(world.run_until(60 * SECOND, SECOND, |w| (0..4).all(|n| sees_four(w, n))));
    world.kill(4);
    converge(&mut world, 11, 20 * SECOND);
}

/// A node takes a seed for itself if its own packets come back from there. Somebody on the path can
/// cause that for a while.
#[test]
fn reflected_join_does_not_hide_a_seed_for_good() {
    let mut world = World::new(10, Network::default());
    let seed = world.start("seed", &[], seal(SealMode::Require, KEYS[0]));
    world.nodes[seed].udp_blocked = true;
    world.record = true;
    let newcomer = world.start("newcomer", &[seed], seal(SealMode::Require, KEYS[0]));
    world.run(100 * MS);
    let sender = world.nodes[newcomer].nonce.to_le_bytes();
    let join = world.recorded.iter().find(|bytes| bytes[8..16] == sender).cloned();
    let from = world.nodes[seed].address;
    world.inject(newcomer, from, &join.expect("the newcomer contacts its seed"));
    assert_eq!(world.nodes[newcomer].store.state(), NodeState::Alone);
    world.nodes[seed].udp_blocked = false;
    converge(&mut world, 10, 60 * SECOND);
}

/// What an attacker sends must have no effect that any check sees.
#[test]
fn recorded_packets_are_dropped() {
    let mut world = World::new(3, Network::default());
    world.start("a", &[], seal(SealMode::Require, KEYS[0]));
    world.start("b", &[0], seal(SealMode::Require, KEYS[0]));
    world.run(10 * SECOND);
    world.record = true;
    world.set(1, "key", b"value", None);
    world.run(10 * SECOND);
    let (b, from) = (world.nodes[1].nonce, world.nodes[1].address);
    let of_b = |bytes: &Vec<u8>| {
        let cluster = packet::head_of(bytes).map_or(0, |head| head.cluster);
        sealed::read_head(bytes, cluster).is_ok_and(|head| head.sender == b)
    };
    let recorded: Vec<Vec<u8>> = world.recorded.drain(..).filter(of_b).collect();
    assert!(recorded.len() > 10, "{} packets", recorded.len());
    for bytes in &recorded {
        world.inject(0, from, bytes);
    }
    assert_eq!(world.nodes[0].metric("dropped_replayed"), recorded.len() as u64);
}

#[test]
fn attacker_without_the_key_has_no_effect() {
    let settings = [("keys", KEYS[1]), ("seal", "require")]
        .map(|(name, value)| (name.to_owned(), value.to_owned()));
    let how = Adversary {
        members: 6,
        time: 120 * SECOND,
        faults: 20,
        only: vec![Fault::Attacker],
        settings: settings.into(),
        ..Adversary::default()
    };
    how.check().expect("valid settings");
    for seed in seeds(4) {
        must(seed, adversary::run(seed, &how));
    }
}

#[test]
fn sealed_clusters_agree_after_all_faults() {
    let how = Adversary { members: 8, time: 200 * SECOND, faults: 70, ..Adversary::default() };
    for seed in seeds(9) {
        must(seed, adversary::run(seed, &how.swarm(seed).sealed(seed)));
    }
}
