//! Failure detection: members find the dead soon, and declare no running member dead.

use std::time::Duration;

use cluster_gossip::engine::Report;
use cluster_gossip::model::event::kind;
use cluster_gossip::model::{Cause, MemberStatus};
use cluster_gossip::wire::frame::{self, Record};
use gossip_sim::checks;
use gossip_sim::run::{MS, SECOND, all_hold, at_rest, cluster, converge, must, seeds, status};
use gossip_sim::world::{Latency, Network, Start, World};
use rand::RngExt;

use crate::helpers::{forged, known_record, listen, settled, taken, tell, until_dead, writes};

/// Number of deaths that members declared. Only for runs in which nobody dies.
fn false_deaths(world: &World) -> u64 {
    world.sum("deaths")
}

#[test]
fn late_connection_to_a_suspect_gives_the_warning_of_blocked_udp() {
    for seed in seeds(3) {
        let mut world = at_rest(seed, Network::default(), 5);
        let queues = [0, 1, 2, 3].map(|node| listen(&world, node, kind::WARNING));
        (world.nodes[4].udp_blocked, world.nodes[4].tcp_blocked) = (true, true);
        let is_suspect = |world: &World| {
            world.nodes[0].store.members.status(world.nodes[4].nonce) == MemberStatus::Suspect
        };
        assert!(world.run_until(5 * SECOND, MS, is_suspect), "seed {seed}");
        world.nodes[4].tcp_blocked = false;
        world.run(10 * SECOND);
        let mut texts = queues.iter().flat_map(|queue| taken(&world, queue)).filter_map(|e| e.text);
        assert!(texts.any(|text| text.contains("does not respond over UDP")), "seed {seed}");
    }
}

#[test]
fn running_member_under_loss_is_not_declared_dead() {
    for loss in [0.05, 0.2] {
        for seed in seeds(2) {
            let mut world = at_rest(seed, Network { loss, ..Network::default() }, 100);
            let before = world.sum("suspicions");
            world.run(60 * SECOND);
            let suspicions = world.sum("suspicions") - before;
            println!(
                "loss {loss}, seed {seed}: {suspicions} suspicions, {} deaths",
                false_deaths(&world)
            );
            assert_eq!(false_deaths(&world), 0, "seed {seed}, loss {loss}");
            assert!(
                world.converged(),
                "seed {seed}: {}",
                checks::difference(&world).unwrap_or_default()
            );
        }
    }
}

#[test]
#[ignore = "large"]
fn stopped_process_returns_without_being_declared_dead() {
    for (share, seed, loss) in [(1, 0, 0.01), (10, 1, 0.05), (25, 2, 0.05), (25, 3, 0.2)] {
        let mut world = at_rest(seed, Network { loss, ..Network::default() }, 100);
        for _ in 0..20 {
            for _ in 0..share {
                let node = world.rng.random_range(0..100);
                let d = MS * world.rng.random_range(1000..10_000);
                world.pause(node, d);
            }
            world.run(12 * SECOND);
        }
        println!(
            "{share} % stopped: {} suspicions, {} deaths",
            world.sum("suspicions"),
            false_deaths(&world)
        );
        assert_eq!(false_deaths(&world), 0, "seed {seed}");
        world.run(5 * SECOND);
        assert!(
            world.converged(),
            "seed {seed}: {}",
            checks::difference(&world).unwrap_or_default()
        );
        let are_alive =
            |w: &World| (0..100).all(|n| all_hold(w, &format!("m{n}"), MemberStatus::Alive));
        if loss >= 0.2 {
            // Such a loss causes new suspicions, whose refutation may be on its way.
            world.run_until(SECOND, 100 * MS, are_alive);
        }
        assert!(are_alive(&world), "seed {seed}");
    }
}

/// For `time`, keeps `share` of the members stopped, each for 1 to 30 s. Returns each event that
/// reports a running member as dead, or a member that was stopped for up to 10 s.
fn wronged(world: &mut World, seed: u64, share: f64, time: Duration) -> Vec<String> {
    let n = world.nodes.len();
    must(seed, checks::order(world));
    world.nodes.iter_mut().for_each(|node| node.subscriber.changes.clear());
    // Time until which each member is stopped, and whether for more than 10 s.
    let mut until = vec![(world.now, false); n];
    let mut wronged = Vec::new();
    let end = world.now + time;
    while world.now < end {
        while until.iter().filter(|(at, _)| *at > world.now).count() < (n as f64 * share) as usize {
            let one = world.rng.random_range(0..n);
            if until[one].0 <= world.now {
                let pause = MS * world.rng.random_range(1000..30_000);
                world.pause(one, pause);
                until[one] = (world.now + pause, pause > 10 * SECOND);
            }
        }
        world.run(100 * MS);
        must(seed, checks::order(world));
        for observer in 0..n {
            for change in std::mem::take(&mut world.nodes[observer].subscriber.changes) {
                let Some(subject) = world.oracle.node(change.nonce) else { continue };
                let (at, long) = until[subject];
                // Claims from the time of the pause may arrive a little later.
                let rightly = long && at + 5 * SECOND > world.now;
                if change.kind == kind::MEMBER_DEAD && !rightly {
                    wronged.push(format!("{} at m{observer}, {:.1} s", change.id, world.seconds()));
                }
            }
        }
    }
    wronged
}

#[test]
#[ignore = "large"]
fn woken_process_does_not_believe_stale_packets() {
    // Includes loss, because a lost connection attempt does not prove that the host is gone.
    for (loss, share) in [(0.0, 0.25), (0.05, 0.25), (0.2, 0.1)] {
        for seed in seeds(3) {
            let mut world = at_rest(seed, Network { loss, ..Network::default() }, 100);
            let wronged = wronged(&mut world, seed, share, 150 * SECOND);
            assert_eq!(wronged, Vec::<String>::new(), "seed {seed}, loss {loss}");
        }
    }
}

#[test]
fn contacting_dead_members_costs_same_at_any_size() {
    for n in [10, 100] {
        let mut world = at_rest(1, Network::default(), n);
        world.lose_host(n - 1);
        until_dead(&mut world, 1, &format!("m{}", n - 1));
        let calls = |w: &World| w.sum("frames_sent_members_request");
        let (at_death, grace) = (calls(&world), world.base.message_grace);
        world.run(grace);
        // Within the grace, each member also contacts one dead member every second.
        let (before, seconds) = (calls(&world) - at_death, grace.as_secs());
        assert!(before <= n as u64 * (seconds + seconds / 7) + 5, "{n} members: {before} calls");
        world.run(60 * SECOND);
        let called = calls(&world) - at_death - before;
        println!("{n} members: a dead one was called on {called} times in 60 s");
        // Each member contacts it every 7 to 13 s.
        assert!(called >= 1 && called <= n as u64 * 60 / 7 + 5, "{n} members: {called} calls");
    }
}

#[test]
fn member_that_only_sends_is_dead_and_accuses_nobody() {
    for seed in seeds(4) {
        let mut world = at_rest(seed, Network::default(), 20);
        for other in (0..20).filter(|n| *n != 5) {
            world.cuts.one_way(other, 5);
        }
        world.run(30 * SECOND);
        let others: Vec<usize> = (0..20).filter(|n| *n != 5).collect();
        for n in &others {
            assert_eq!(status(&world, *n, "m5"), Some(MemberStatus::Dead), "seed {seed}: at m{n}");
            for m in &others {
                let held = status(&world, *n, &format!("m{m}"));
                assert_eq!(held, Some(MemberStatus::Alive), "seed {seed}: m{m} at m{n}");
            }
        }
        world.heal();
        assert!(world.run_until(60 * SECOND, 100 * MS, World::converged), "seed {seed}");
    }
}

#[test]
fn member_back_from_isolation_declares_nobody_dead() {
    for seed in seeds(24) {
        let mut world = at_rest(seed, Network::default(), 7);
        world.partition(&[5]);
        until_dead(&mut world, seed, "m5");
        // Heal right after m5 has declared another member dead, while this claim is still new.
        let others = (0..7).filter(|n| *n != 5);
        let mistaken = |w: &World| {
            others.clone().any(|n| status(w, 5, &format!("m{n}")) == Some(MemberStatus::Dead))
        };
        assert!(world.run_until(60 * SECOND, 10 * MS, mistaken), "seed {seed}");
        let queues: Vec<_> =
            others.clone().map(|n| (n, listen(&world, n, kind::MEMBER_DEAD))).collect();
        world.heal();
        assert!(world.run_until(60 * SECOND, 10 * MS, World::converged), "seed {seed}");
        for (n, queue) in &queues {
            for event in taken(&world, queue) {
                let of = event.member.map(|m| m.id().to_owned());
                assert_eq!(of.as_deref(), Some("m5"), "seed {seed}: told dead at m{n}");
            }
        }
        must(seed, checks::order(&mut world));
    }
}

#[test]
fn simultaneous_deaths_are_all_detected() {
    for seed in seeds(3) {
        let mut world = at_rest(seed, Network::default(), 60);
        for n in 30..55 {
            if n % 2 == 0 { world.lose_host(n) } else { world.kill(n) }
        }
        let start = world.now;
        let dead = |w: &World| (30..55).all(|n| all_hold(w, &format!("m{n}"), MemberStatus::Dead));
        assert!(world.run_until(60 * SECOND, 50 * MS, dead), "seed {seed}");
        println!("25 of 60 at once: {:.1} s", world.now.since(start).as_secs_f64());
        let living: Vec<usize> = (0..30).chain(55..60).collect();
        assert!(
            living.iter().all(|n| all_hold(&world, &format!("m{n}"), MemberStatus::Alive)),
            "seed {seed}"
        );
    }
}

#[test]
fn late_timer_is_not_taken_for_pause() {
    // A name server that answers late.
    let mut world = World::new(1, Network::default());
    (world.dns.down, world.dns.delay) = (true, 5 * SECOND);
    world.start("m0", &[], |_| ());
    let seeds = vec!["10.0.0.0:4000".into(), "gone:4000".into()];
    world.spawn(Start { id: "m1".into(), seeds, ..Start::default() }, |_| ());
    world.run(60 * SECOND);
    assert_eq!(world.sum("pauses"), 0);
    // A more certain cause shortens a suspicion. It arrives after the shorter time is already over.
    let mut world = at_rest(1, Network::default(), 3);
    world.pause(2, 60 * SECOND);
    let (to, accuser) = (world.nodes[0].nonce, world.nodes[1].nonce);
    for cause in [Cause::Silent, Cause::Refused] {
        let record = Record {
            incarnation: 5,
            status: MemberStatus::Suspect,
            cause,
            accuser,
            ..known_record(&world, 0, "m2")
        };
        let mut body = Vec::new();
        record.put(&mut body);
        let from = world.nodes[1].address;
        world.inject(0, from, &forged(accuser, to, &[(frame::kind::MEMBERS, body)]));
        world.run(3 * SECOND);
    }
    assert_eq!(world.nodes[0].metric("pauses"), 0);
}

#[test]
fn often_paused_member_still_detects_death() {
    let mut world = at_rest(1, Network::default(), 2);
    world.lose_host(1);
    for _ in 0..30 {
        world.pause(0, 500 * MS);
        world.run(3 * SECOND);
    }
    assert_eq!(status(&world, 0, "m1"), Some(MemberStatus::Dead));
}

#[test]
fn indirect_probe_over_long_link_answers_in_time() {
    for rtt in [80, 120, 160] {
        let net = Network {
            latency: gossip_sim::world::Latency::constant(MS * rtt / 2),
            ..Network::default()
        };
        let mut world = at_rest(1, net, 12);
        world.run(60 * SECOND);
        for victim in [9, 10, 11] {
            let (nacks, before) = (world.sum("frames_received_nack"), world.now);
            world.lose_host(victim);
            let took = until_dead(&mut world, 1, &format!("m{victim}"));
            println!("{rtt} ms: {took:.2} s");
            assert!(world.sum("frames_received_nack") > nacks);
            // The relays must send their NACK in time. Without it, a member counts points against
            // its local health, and uses longer timeouts from then on.
            let health: Vec<u64> =
                world.members().iter().map(|n| world.nodes[*n].metric("health")).collect();
            assert!(health.iter().all(|points| *points == 0), "{rtt} ms: {health:?} {:?}", before);
        }
    }
}

/// Ends up to five members, one after the other. Returns the longest time until all knew of one.
pub(crate) fn slowest_death(seed: u64, n: usize, loss: f64, is_host_lost: bool) -> f64 {
    let mut world = at_rest(seed, Network { loss, ..Network::default() }, n);
    let mut worst: f64 = 0.0;
    for victim in (1..n).rev().take(5.min(n / 2).max(1)) {
        let pause = MS * world.rng.random_range(0..1000);
        world.run(pause);
        if is_host_lost {
            world.lose_host(victim)
        } else {
            world.kill(victim)
        }
        worst = worst.max(until_dead(&mut world, seed, &format!("m{victim}")));
    }
    must(seed, checks::order(&mut world));
    worst
}

/// A process that only stands still is dead after 15 s.
#[test]
fn crash_is_known_sooner_than_a_stall() {
    for seed in seeds(4) {
        for (n, is_host_lost) in [2, 3, 20].into_iter().flat_map(|n| [(n, false), (n, true)]) {
            let worst = slowest_death(seed, n, 0.0, is_host_lost);
            assert!(worst < 10.0, "seed {seed}, {n} members, host lost {is_host_lost}: {worst} s");
        }
    }
}

/// Reports of the network that an address is unreachable prove nothing. A member that answers must
/// stay alive.
#[test]
fn unreachable_report_of_answering_member_is_ignored() {
    // High latency, so that probes are pending when the reports arrive.
    let net = Network { latency: Latency::uniform(40 * MS, 60 * MS), ..Network::default() };
    let mut world = at_rest(1, net, 10);
    let (to, while_joining) = (world.nodes[7].address, world.sum("suspicions"));
    for _ in 0..200 {
        for n in 0..7 {
            world.call(n, |engine, now| engine.handle_report(now, to, Report::PortClosed));
        }
        world.run(50 * MS);
    }
    assert!(world.sum("probes_indirect") > 0, "no probe went round");
    assert_eq!((world.sum("suspicions"), world.sum("deaths")), (while_joining, 0));
    settled(&mut world, 1);
}

/// A host that slept must not suspect others because of packets that it missed.
#[test]
fn host_after_sleep_accuses_nobody() {
    let mut world = at_rest(1, Network::default(), 10);
    for _ in 0..20 {
        world.pause(4, 3 * SECOND);
        world.run(3 * SECOND);
        world.call(4, |engine, now| engine.handle_sleep(now, 3 * SECOND));
        writes(&mut world, 5, 20 * MS);
        world.run(SECOND);
    }
    assert_eq!((world.nodes[4].metric("deaths"), world.sum("deaths")), (0, 0));
    converge(&mut world, 1, 10 * SECOND);
    settled(&mut world, 1);
}

/// A leaves a member that keeps refuting to its predecessor on the ring. That is now a newcomer,
/// which never admits the vanished member, and cannot become synced while A lists it.
#[test]
fn member_that_has_refuted_and_vanished_does_not_block_newcomers() {
    for seed in seeds(8) {
        let mut world = at_rest(seed, Network::default(), 3);
        world.cuts.one_way(0, 1);
        world.cuts.one_way(1, 0);
        for incarnation in [2, 3] {
            let record = known_record(&world, 0, "m1");
            let (status, cause) = (MemberStatus::Suspect, Cause::Silent);
            tell(&mut world, 2, 0, &Record { status, cause, incarnation, ..record });
            world.run(2 * SECOND);
        }
        let newcomers: Vec<usize> =
            (0..4).map(|n| world.start(&format!("n{n}"), &[0], |_| ())).collect();
        (1..3).for_each(|node| world.lose_host(node));
        let are_synced = |w: &World| newcomers.iter().all(|n| w.nodes[*n].store.is_synced());
        assert!(world.run_until(60 * SECOND, 100 * MS, are_synced), "seed {seed}");
    }
}

/// With equal intervals, a random probe of the only peer can be open at every ring turn.
#[test]
fn lost_host_that_has_refuted_is_found_by_the_random_probes_of_its_predecessor() {
    for seed in seeds(8) {
        let mut world = World::new(seed, Network::default());
        world.base.probe_random_interval = world.base.probe_interval;
        cluster(&mut world, 3);
        converge(&mut world, seed, 60 * SECOND);
        world.cuts.one_way(0, 1);
        world.cuts.one_way(1, 0);
        for incarnation in [2, 3] {
            let record = known_record(&world, 0, "m1");
            let (status, cause) = (MemberStatus::Suspect, Cause::Silent);
            tell(&mut world, 2, 0, &Record { status, cause, incarnation, ..record });
            world.run(2 * SECOND);
        }
        (1..3).for_each(|node| world.lose_host(node));
        let is_dead = |w: &World| status(w, 0, "m1") == Some(MemberStatus::Dead);
        assert!(world.run_until(120 * SECOND, 100 * MS, is_dead), "seed {seed}");
    }
}
