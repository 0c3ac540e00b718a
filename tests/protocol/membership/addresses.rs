//! Members that move, have one IP version only, or cannot reach each other.

use std::net::SocketAddr;

use cluster_gossip::model::event::kind;
use gossip_sim::checks;
use gossip_sim::run::{MS, SECOND, at_rest, converge, must, seeds};
use gossip_sim::world::{Network, SimNode, Start, World};

use crate::helpers::{forgotten, listen, new_address, taken, until_dead, warnings};

#[test]
fn members_of_one_and_both_ip_versions_form_one_cluster() {
    for seed in seeds(8) {
        let mut world = World::new(seed, Network::default());
        let v6 = |n: u16| SocketAddr::from(([0xfd00, 0, 0, 0, 0, 0, 0, n], 4000));
        // Members 0 to 2 have both versions, 3 to 5 only IPv4, 6 to 8 only IPv6.
        let mut queues = Vec::new();
        for n in 0..9 {
            let seeds = match n {
                0 => vec![],
                1..6 => vec![world.nodes[0].address.to_string()],
                _ => vec![v6(0).to_string()],
            };
            let address = (n >= 6).then(|| v6(n));
            let node =
                world.spawn(Start { id: format!("m{n}"), address, seeds, back_ms: 0 }, |_| {});
            world.set_other_address(node, (n < 3).then(|| v6(n)));
            queues.push(listen(&world, node, kind::WARNING | kind::MEMBER_SUSPECTED));
        }
        let whole = world.run_until(60 * SECOND, 100 * MS, World::converged);
        let why = checks::difference(&world).unwrap_or_default();
        assert!(whole, "seed {seed}: {why}");
        for n in 0..9 {
            world.set(n, "k", b"v", None);
        }
        world.run(60 * SECOND);
        let why = checks::difference(&world).unwrap_or_default();
        assert!(world.converged(), "seed {seed}: {why}");
        for (n, queue) in queues.iter().enumerate() {
            let events = taken(&world, queue);
            let suspected: Vec<_> =
                events.iter().filter(|e| e.kind == kind::MEMBER_SUSPECTED).collect();
            assert!(suspected.is_empty(), "seed {seed}: m{n} reported {suspected:?}");
            let part = if n < 6 { "has only IPv4" } else { "has only IPv6" };
            let is_warned =
                events.iter().any(|e| e.text.as_ref().is_some_and(|t| t.contains(part)));
            assert_eq!(is_warned, n >= 3, "seed {seed}: m{n}");
        }
        must(seed, checks::order(&mut world));
        // The death of a member that only some others reach is detected too.
        for victim in [5, 8] {
            world.kill(victim);
            let took = until_dead(&mut world, seed, &format!("m{victim}"));
            println!("seed {seed}: m{victim} is dead after {took:.1} s");
        }
    }
}

/// A newcomer cannot prove its address to a member without a way to it. Others vouch for it.
#[test]
fn newcomer_that_one_member_cannot_reach_is_known_to_all() {
    for seed in seeds(8) {
        let mut world = at_rest(seed, Network::default(), 5);
        world.cuts.one_way(2, 5);
        world.cuts.one_way(5, 2);
        world.start("m5", &[0], |_| ());
        let whole = world.run_until(3 * SECOND, 10 * MS, World::converged);
        let why = checks::difference(&world).unwrap_or_default();
        assert!(whole, "seed {seed}: {why}");
    }
}

/// Nobody else can prove its address, so its predecessor on the ring does not probe it. Its random
/// turn at the seed may take minutes.
#[test]
fn seed_drops_a_lost_newcomer_that_nobody_else_knows() {
    for seed in seeds(8) {
        let mut world = at_rest(seed, Network::default(), 20);
        let newcomer = world.start("m20", &[0], |_| ());
        let listed = |w: &World| w.nodes[0].store.members.present();
        assert!(world.run_until(SECOND, MS / 10, |w| listed(w) == 21), "seed {seed}");
        world.lose_host(newcomer);
        let within = world.nodes[0].settings.suspicion_silent + 3 * SECOND;
        assert!(world.run_until(within, 100 * MS, |w| listed(w) == 20), "seed {seed}");
        converge(&mut world, seed, 10 * SECOND);
        must(seed, checks::quiet(&mut world));
    }
}

/// Members behind one address translation may reach only those outside.
#[test]
fn members_that_reach_only_the_seed_know_each_other() {
    for seed in seeds(4) {
        let mut world = World::new(seed, Network::default());
        world.start("m0", &[], |_| ());
        for n in 1..5 {
            for other in 1..n {
                world.cuts.one_way(n, other);
                world.cuts.one_way(other, n);
            }
            world.start(&format!("m{n}"), &[0], |_| ());
            let is_known = |w: &World| w.nodes.iter().all(|m| m.store.members.present() == n + 1);
            assert!(world.run_until(5 * SECOND, 10 * MS, is_known), "seed {seed}: m{n}");
        }
    }
}

/// A network is renumbered. Two members that have both moved can prove each other's new address
/// only by packets to that address.
#[test]
fn members_moving_together_keep_contact() {
    for (members, moving) in [(3, 1..3), (6, 1..3), (20, 1..20), (20, 0..19)] {
        for seed in seeds(3) {
            let mut world = at_rest(seed, Network::default(), members);
            for n in moving.clone() {
                world.move_to(n, new_address(n));
                world.run(MS);
            }
            let known = |w: &World, at: usize, of: &SimNode| {
                w.nodes[at].store.members.by_id(&of.id).map(|m| m.address) == Some(of.address)
            };
            let all = |w: &World| (0..members).all(|n| w.nodes.iter().all(|of| known(w, n, of)));
            assert!(
                world.run_until(60 * SECOND, 100 * MS, all),
                "seed {seed}: {moving:?} of {members} members are not found at their new addresses"
            );
            converge(&mut world, seed, 60 * SECOND);
            world.run(5 * SECOND);
            for n in 0..members {
                must(seed, checks::at_once(&mut world, n));
            }
        }
    }
}

/// Members with IPv6 only cannot try the new IPv4 address of another one, and know nobody who can.
#[test]
fn new_ipv4_address_reaches_members_with_ipv6_only() {
    let mut world = World::new(1, Network::default());
    let v6 = |n: u16| SocketAddr::from(([0xfd00, 0, 0, 0, 0, 0, 0, n], 4000));
    world.start("m0", &[], |_| ());
    world.set_other_address(0, Some(v6(0)));
    for n in 1..3 {
        let (id, seeds) = (format!("m{n}"), vec![v6(0).to_string()]);
        let node = world.spawn(Start { id, address: Some(v6(n)), seeds, back_ms: 0 }, |_| ());
        world.set_other_address(node, None);
    }
    converge(&mut world, 1, 20 * SECOND);
    world.move_to(0, new_address(0));
    let is_known = |w: &World, n: usize| {
        w.nodes[n].store.members.by_id("m0").map(|m| m.address) == Some(new_address(0))
    };
    let all = |w: &World| (1..3).all(|n| is_known(w, n));
    assert!(world.run_until(30 * SECOND, 100 * MS, all));
    world.run(5 * SECOND);
    must(1, checks::quiet(&mut world));
    must(1, checks::at_once(&mut world, 0));
}

/// A member that advertises IPv6 was cut off and forgotten. One of the others has IPv4 only, so the
/// life cannot answer it, and the others must vouch for it.
#[test]
fn member_with_other_ip_version_returns() {
    let v6 = |n: usize| SocketAddr::from(([0xfd00, 0, 0, 0, 0, 0, 0, n as u16], 4000));
    for other in [None, Some(new_address(3))] {
        for has_later_life in [false, true] {
            let mut world = World::new(2, Network::default());
            world.base.departed_grace = SECOND;
            for n in 0..4 {
                let seeds = match n {
                    0 => vec![],
                    3 => vec![v6(0).to_string()],
                    _ => vec![world.nodes[0].address.to_string()],
                };
                let address = (n == 3).then(|| v6(3));
                let start = Start { id: format!("m{n}"), address, seeds, back_ms: 0 };
                let node = world.spawn(start, |_| ());
                let second = match n {
                    2 => None,
                    3 => other,
                    _ => Some(v6(n)),
                };
                world.set_other_address(node, second);
            }
            converge(&mut world, 2, 60 * SECOND);
            world.partition(&[3]);
            world.run(60 * SECOND);
            if has_later_life {
                let later = world.start("m3", &[0], |_| ());
                world.run(5 * SECOND);
                world.kill(later);
                world.run(30 * SECOND);
            }
            world.heal();
            converge(&mut world, 2, 600 * SECOND);
        }
    }
}

/// Each of two members only remembers the other as departed. One has moved and contacts the other,
/// whose answer must reach the new address.
#[test]
fn member_that_moved_while_departed_returns() {
    for moved in [0, 1] {
        let mut world = forgotten(1, 2);
        world.move_to(moved, new_address(moved));
        world.heal();
        converge(&mut world, 1, 300 * SECOND);
    }
}

/// A member advertises an address that is not its own, as a stale name gives it.
#[test]
fn move_to_wrong_address_is_named_on_both_sides() {
    for size in [2, 3, 10] {
        let mut world = World::new(1, Network::default());
        world.events = kind::WARNING;
        world.start("m0", &[], |_| ());
        for n in 1..size {
            world.start(&format!("m{n}"), &[0], |_| ());
        }
        converge(&mut world, 1, 20 * SECOND);
        let (right, wrong) = (world.nodes[1].address, new_address(1));
        world.call(1, |engine, now| engine.handle_address(now, wrong));
        world.run(15 * SECOND);
        let here = warnings(&world, 1);
        let says = format!("cannot reach it at its advertised address {wrong}");
        assert!(matches!(&here[..], [text] if text.contains(&says)), "{size}: {here:?}");
        let says = format!("at {right} advertises {wrong}, which does not respond");
        let mut there = (0..size).flat_map(|n| warnings(&world, n));
        assert!(there.any(|text| text.contains(&says)), "{size}");
        world.call(1, |engine, now| engine.handle_address(now, right));
        converge(&mut world, 1, 20 * SECOND);
    }
}

/// All members learn the new address of a member, also members that it cannot reach itself.
#[test]
fn member_with_new_address_is_followed() {
    for seed in seeds(8) {
        let mut world = at_rest(seed, Network { loss: 0.1, ..Network::default() }, 10);
        let address = "10.1.1.1:5000".parse().expect("an address");
        world.move_to(4, address);
        converge(&mut world, seed, 60 * SECOND);
        world.set(4, "moved", b"yes", None);
        converge(&mut world, seed, 10 * SECOND);
        let known = |w: &World, n: usize| w.nodes[n].store.members.by_id("m4").map(|m| m.address);
        let followed = |w: &World| (0..10).all(|n| known(w, n) == Some(address));
        assert!(world.run_until(10 * SECOND, 100 * MS, followed), "seed {seed}");
    }
}
