//! Joining through seeds, and the warnings if that fails.

use cluster_gossip::model::NodeState;
use cluster_gossip::model::event::kind;
use gossip_sim::run::{MS, SECOND, at_rest, converge, status};
use gossip_sim::world::{Network, Start, World};

use crate::helpers::warnings;

#[test]
fn silent_seed_gives_warning() {
    let mut world = World::new(1, Network::default());
    world.events = kind::WARNING;
    let gone = world.start("gone", &[], |_| ());
    let blocked = world.start("blocked", &[], |_| ());
    let lost = world.start("lost", &[], |_| ());
    world.kill(gone);
    world.nodes[blocked].udp_blocked = true;
    world.lose_host(lost);
    for (seed, expected) in
        [(gone, "refused"), (blocked, "UDP is blocked"), (lost, "over UDP or TCP")]
    {
        let node = world.start("newcomer", &[seed], |_| ());
        world.run(40 * SECOND);
        let texts = warnings(&world, node);
        let told =
            texts.iter().filter(|text| text.contains(expected) && text.contains("next in")).count();
        assert!((1..=3).contains(&told), "{expected}: {texts:?}");
        assert!(texts[0].ends_with("/docs/troubleshooting.md#seeds"), "{texts:?}");
        world.kill(node);
    }
}

#[test]
fn seed_name_without_address_gives_one_warning() {
    let mut world = World::new(1, Network::default());
    world.events = kind::WARNING;
    let seeds = vec!["db.example:1".to_owned()];
    let node = world.spawn(Start { id: "m0".into(), seeds, ..Start::default() }, |_| ());
    world.run(20 * SECOND);
    let texts = warnings(&world, node);
    assert!(matches!(&texts[..], [text] if text.contains("seed db.example:1")), "{texts:?}");
}

#[test]
fn wrong_advertised_address_is_named_on_both_sides() {
    let seeds_address = "10.0.0.0:4000";
    for wrong in
        ["10.9.9.9:4000", "127.0.0.1:4000", "10.0.0.1:5000", "[fd00::1]:4000", seeds_address]
    {
        let mut world = World::new(1, Network::default());
        world.events = kind::WARNING;
        let seed = world.start("seed", &[], |_| ());
        assert_eq!(world.nodes[seed].address.to_string(), seeds_address);
        let node = world.start("newcomer", &[seed], |_| ());
        world.call(node, |engine, now| engine.handle_address(now, wrong.parse().unwrap()));
        world.run(10 * SECOND);
        let (there, here) = (warnings(&world, seed), warnings(&world, node));
        let says =
            format!("a joining node at 10.0.0.1:4000 advertises {wrong}, which does not respond");
        assert_eq!(there.iter().filter(|text| text.contains(&says)).count(), 1, "{there:?}");
        let says = format!("cannot reach it at its advertised address {wrong}");
        assert!(here.iter().any(|text| text.contains(&says)), "{wrong}: {here:?}");
        assert_eq!(world.nodes[node].store.state(), NodeState::Starting, "{wrong}");
        // The address is corrected.
        world
            .call(node, |engine, now| engine.handle_address(now, "10.0.0.1:4000".parse().unwrap()));
        assert!(world.run_until(20 * SECOND, 10 * MS, World::converged), "{wrong}");
    }
}

#[test]
fn node_that_is_its_own_seed_is_alone() {
    let mut world = World::new(1, Network::default());
    let seeds = vec!["10.0.0.0:4000".to_owned()];
    let node = world.spawn(Start { id: "m0".into(), seeds, ..Start::default() }, |_| ());
    world.run(100 * MS);
    assert_eq!(world.nodes[node].store.state(), NodeState::Alone);
}

#[test]
fn lone_seed_finds_members_added_to_its_name() {
    let mut world = World::new(1, Network::default());
    let both: Vec<_> = (0..2).map(|n| ([10, 0, 0, n], 4000).into()).collect();
    world.partition(&[0]);
    for (n, address) in both.iter().enumerate() {
        world.dns.set("svc", vec![*address]);
        world.spawn(
            Start { id: format!("m{n}"), seeds: vec!["svc:4000".into()], ..Start::default() },
            |_| (),
        );
        world.run(SECOND);
        assert_eq!(world.nodes[n].store.state(), NodeState::Alone);
    }
    world.heal();
    world.dns.set("svc", both);
    let joined = |w: &World| w.nodes.iter().all(|n| n.store.members.present() == 2);
    assert!(world.run_until(7 * SECOND, 100 * MS, joined));
}

#[test]
fn member_over_limit_is_not_answered_forever() {
    let mut world = World::new(1, Network::default());
    for i in 0..6 {
        let seeds: Vec<usize> = if i == 0 { vec![] } else { vec![1.min(i - 1)] };
        world.start(&format!("m{i}"), &seeds, |s| {
            if i == 0 {
                (s.max_members, s.departed_grace) = (3, 5 * SECOND);
            }
        });
    }
    world.run(20 * SECOND);
    // A member that m0 knows is cut off, another one takes its place at m0, and the first one
    // returns.
    let known = (1..6).find(|n| status(&world, 0, &format!("m{n}")).is_some()).unwrap();
    world.partition(&[known]);
    world.run(60 * SECOND);
    world.heal();
    world.run(30 * SECOND);
    assert_eq!(world.violations, Vec::<String>::new());
}

/// The name of the seeds follows a member to another port.
#[test]
fn newcomer_joins_through_name_of_moved_member() {
    let mut world = at_rest(1, Network::default(), 2);
    let address = "10.0.0.0:5000".parse().expect("an address");
    world.move_to(0, address);
    world.dns.set("seeds.test", vec![address]);
    let seeds = vec!["seeds.test:4000".to_owned()];
    world.spawn(Start { id: "late".into(), seeds, ..Start::default() }, |_| ());
    converge(&mut world, 1, 10 * SECOND);
}
