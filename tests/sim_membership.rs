//! Failure detection, healing and identity in the simulator. A failing run prints the command that
//! repeats it.

use std::net::SocketAddr;
use std::time::Duration;

use cluster_gossip::error::Status;
use cluster_gossip::model::event::kind;
use cluster_gossip::model::keys::key;
use cluster_gossip::model::{Cause, LifeId, MemberStatus, NodeState};
use cluster_gossip::store::SetRequest;
use cluster_gossip::store::events::Event;
use cluster_gossip::store::events::hub::Filter;
use cluster_gossip::store::events::queue::Queue;
use cluster_gossip::wire::compress::compress;
use cluster_gossip::wire::frame::{self, Join, Record};
use cluster_gossip::wire::packet::{self, Head};
use cluster_gossip::wire::proto::cluster::MemberHeartbeat;
use cluster_gossip::wire::segment::SegmentHead;
use gossip_sim::checks;
use gossip_sim::faults::forge::{self, Forger, raw, record_of_nobody, segment};
use gossip_sim::run::{MS, SECOND, all_hold, at_rest, converge, must, seeds, status};
use gossip_sim::world::{Network, Start, World};
use prost::Message;
use rand::Rng;

/// Runs until a member is dead at all others. Returns the time that this took, in seconds.
fn until_dead(world: &mut World, seed: u64, id: &str) -> f64 {
    let start = world.now;
    let known = world.run_until(60 * SECOND, 10 * MS, |w| all_hold(w, id, MemberStatus::Dead));
    assert!(known, "seed {seed}: {id} is not known to be dead everywhere");
    world.now.since(start).as_secs_f64()
}

fn print(what: &str, mut times: Vec<f64>) -> f64 {
    times.sort_by(f64::total_cmp);
    let at = |share: f64| times[((times.len() - 1) as f64 * share) as usize];
    println!(
        "{what}: p50 {:.2} s, p99 {:.2} s, worst {:.2} s of {}",
        at(0.5),
        at(0.99),
        at(1.0),
        times.len()
    );
    at(1.0)
}

#[test]
fn crash_is_known_to_all_within_seconds() {
    for (n, loss) in [(2, 0.0), (3, 0.0), (20, 0.0), (100, 0.0), (100, 0.05)] {
        for host in [false, true] {
            let mut times = Vec::new();
            for seed in seeds(4) {
                let mut world = at_rest(seed, Network { loss, ..Network::default() }, n);
                for victim in (1..n).rev().take(5.min(n / 2).max(1)) {
                    let pause = MS * world.rng.random_range(0..1000);
                    world.run(pause);
                    if host {
                        world.lose_host(victim)
                    } else {
                        world.kill(victim)
                    }
                    times.push(until_dead(&mut world, seed, &format!("m{victim}")));
                }
                must(seed, checks::order(&mut world));
            }
            let what = if host { "host lost" } else { "process killed" };
            let worst = print(&format!("{what}, {n} members, loss {loss}"), times);
            // Virtual time counts timeouts, so the bound does not depend on this machine's speed.
            let bound = match (n, host) {
                (2 | 3, true) => 6.5, // at most one other member can confirm
                (_, true) => 3.3,
                (_, false) if loss == 0.0 => 1.5,
                (_, false) => 2.5,
            };
            assert!(worst < bound, "{worst:.2} s");
        }
    }
}

/// Number of deaths that members declared. Only for runs in which nobody dies.
fn false_deaths(world: &World) -> u64 {
    world.sum("deaths")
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
fn prober_of_killed_processes_keeps_its_health() {
    for seed in seeds(4) {
        let mut world = at_rest(seed, Network::default(), 30);
        for victim in 20..30 {
            world.kill(victim);
            let took = until_dead(&mut world, seed, &format!("m{victim}"));
            assert!(took < 1.5, "seed {seed}: m{victim} after {took:.2} s");
        }
    }
}

#[test]
fn returning_dead_member_is_synced_within_a_second() {
    for seed in seeds(8) {
        let mut world = at_rest(seed, Network::default(), 50);
        world.set(7, "k", b"before", None);
        world.run(SECOND);
        let back = world.now + 40 * SECOND;
        world.pause(7, 40 * SECOND);
        until_dead(&mut world, seed, "m7");
        world.set(3, "k", b"meanwhile", None);
        let rest = back.since(world.now);
        world.run(rest);
        let done = world.run_until(SECOND, 10 * MS, |w| {
            w.converged() && all_hold(w, "m7", MemberStatus::Alive)
        });
        let why = checks::difference(&world).unwrap_or_default();
        assert!(done, "seed {seed}: not whole a second after its return: {why}");
        must(seed, checks::order(&mut world));
    }
}

#[test]
fn partition_of_any_length_heals() {
    // Shorter than a suspicion, about as long, longer than the grace, and longer than records are
    // kept.
    for length in [2, 8, 30, 90] {
        for seed in seeds(3) {
            let mut world = World::new(seed, Network::default());
            for i in 0..20 {
                let seeds: Vec<usize> = if i == 0 { vec![] } else { vec![0] };
                world.start(&format!("m{i}"), &seeds, |s| {
                    s.departed_grace = 15 * SECOND;
                    s.departed_record = 60 * SECOND;
                });
            }
            assert!(world.run_until(60 * SECOND, 100 * MS, World::converged), "seed {seed}");
            let side: Vec<usize> = (10..20).collect();
            world.partition(&side);
            world.run(SECOND);
            world.set(2, "k", b"on one side", None);
            world.set(12, "k", b"on the other", None);
            world.run(length * SECOND);
            let false_before = false_deaths_within(&world, &side);
            world.heal();
            let done = world.run_until(120 * SECOND, 100 * MS, World::converged);
            let why = checks::difference(&world).unwrap_or_default();
            assert!(done, "seed {seed}, partition of {length} s: {why}");
            // No member on this side may declare another one dead, neither during the partition nor
            // because of claims from the other side.
            assert_eq!(
                (false_before, false_deaths_within(&world, &side)),
                (0, 0),
                "seed {seed}, {length} s"
            );
            must(seed, checks::order(&mut world));
        }
    }
}

#[test]
fn pair_split_briefly_reconnects_soon() {
    for seed in seeds(12) {
        let mut world = at_rest(seed, Network::default(), 2);
        world.partition(&[0]);
        let apart = |w: &World| {
            all_hold(w, "m0", MemberStatus::Dead) && all_hold(w, "m1", MemberStatus::Dead)
        };
        assert!(world.run_until(20 * SECOND, 10 * MS, apart), "seed {seed}");
        world.run(SECOND);
        world.heal();
        // Members contact each other 1, 3, 7 and 15 s after the death.
        let whole = |w: &World| w.converged() && all_hold(w, "m0", MemberStatus::Alive);
        assert!(
            world.run_until(4 * SECOND, 10 * MS, whole),
            "seed {seed}: not healed 4 s after the partition"
        );
        must(seed, checks::order(&mut world));
    }
}

#[test]
fn contacting_dead_members_costs_same_at_any_size() {
    for n in [10, 100] {
        let mut world = at_rest(1, Network::default(), n);
        world.lose_host(n - 1);
        until_dead(&mut world, 1, &format!("m{}", n - 1));
        let calls = |w: &World| w.sum("frames_sent_members_request");
        let before = calls(&world);
        world.run(60 * SECOND);
        let called = calls(&world) - before;
        println!("{n} members: a dead one was called on {called} times in 60 s");
        // Each member contacts it every 7 to 13 s. The member that declared the death contacts it
        // four more times.
        assert!(called >= 1 && called <= n as u64 * 60 / 7 + 5, "{n} members: {called} calls");
    }
}

/// Number of pairs on the same side of a partition in which a member does not know the other as
/// alive.
fn false_deaths_within(world: &World, side: &[usize]) -> usize {
    let of_side = |n: usize| side.contains(&n);
    let wrong = |at: usize, of: usize| {
        let held = status(world, at, &world.nodes[of].id);
        matches!(held, Some(MemberStatus::Dead | MemberStatus::Suspect) | None)
    };
    let all = 0..world.nodes.len();
    all.clone()
        .flat_map(|a| all.clone().map(move |b| (a, b)))
        .filter(|(a, b)| of_side(*a) == of_side(*b) && wrong(*a, *b))
        .count()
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

/// Subscribes to events of these kinds at a node, from now on.
fn listen(world: &World, node: usize, what: u32) -> std::sync::Arc<Queue> {
    let queue = Queue::new(0);
    let filter = Filter { kinds: what, ..Filter::default() };
    world.nodes[node].store.subscribe(world.now, filter, &queue, 1 << 20, 0).unwrap();
    queue
}

fn taken(world: &World, queue: &Queue) -> Vec<Event> {
    let now = world.now;
    queue.take(0, Some(std::time::Duration::ZERO), &move || now).unwrap_or_default()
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
            let part = if n < 6 { "has IPv4 only" } else { "has IPv6 only" };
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

/// A member with IPv6 only sends to one that advertises IPv4 where that sends from. A forged packet
/// does not change that.
#[test]
fn forged_packet_does_not_redirect_detour() {
    let mut world = World::new(1, Network::default());
    let v6 = |n: u16| SocketAddr::from(([0xfd00, 0, 0, 0, 0, 0, 0, n], 4000));
    world.start("m0", &[], |_| ());
    world.set_other_address(0, Some(v6(0)));
    let (id, seeds) = ("m1".into(), vec![v6(0).to_string()]);
    let only_v6 = world.spawn(Start { id, address: Some(v6(1)), seeds, back_ms: 0 }, |_| ());
    world.set_other_address(only_v6, None);
    assert!(world.run_until(10 * SECOND, 10 * MS, World::converged));
    let forger = Forger { life: world.nodes[0].nonce, address: v6(9) };
    let mut sent = 0;
    for round in 0..50 {
        sent += forger.send(&mut world, only_v6, &[raw(&frame::Frame::Padding(20))]);
        world.set(only_v6, "k", &[round; 200], None);
        world.run(100 * MS);
    }
    let astray = world.astray(forger.address).bytes;
    assert!(astray <= sent as u64, "{astray} B for {sent} B");
}

#[test]
fn blocked_tcp_with_working_udp_gives_warning() {
    for seed in seeds(4) {
        let mut world = at_rest(seed, Network::default(), 5);
        let queues: Vec<_> =
            (0..5).map(|n| listen(&world, n, kind::WARNING | kind::MEMBER_DEAD)).collect();
        world.nodes[3].tcp_blocked = true;
        world.set(0, "large", &vec![7; 300_000], None);
        world.run(30 * SECOND);
        let events: Vec<_> = queues.iter().flat_map(|queue| taken(&world, queue)).collect();
        let warned = |e: &Event| {
            e.text
                .as_ref()
                .is_some_and(|t| t.contains("answers UDP packets but can not be reached by TCP"))
        };
        assert!(events.iter().any(warned), "seed {seed}");
        assert!(
            events.iter().all(|e| e.kind == kind::WARNING),
            "seed {seed}: somebody is held dead"
        );
    }
}

#[test]
fn refused_entries_give_one_log_line_and_all_events() {
    let mut world = at_rest(1, Network::default(), 1);
    let strict = world.start("strict", &[0], |s| s.max_value_size = 100);
    converge(&mut world, 1, 10 * SECOND);
    let queues = [kind::LOG, kind::ENTRY_REFUSED].map(|what| listen(&world, strict, what));
    for i in 0..20 {
        world.set(0, &format!("k{i}"), &[0; 900], None);
        world.run(100 * MS);
    }
    assert_eq!(queues.map(|queue| taken(&world, &queue).len()), [1, 20]);
}

#[test]
fn death_during_transfer_gives_no_tcp_warning() {
    for seed in seeds(4) {
        let mut world = at_rest(seed, Network::default(), 5);
        let queues: Vec<_> = (0..5).map(|n| listen(&world, n, kind::WARNING)).collect();
        world.set(0, "large", &vec![7; 300_000], None);
        world.run(MS);
        world.kill(3);
        world.run(30 * SECOND);
        let events: Vec<_> = queues.iter().flat_map(|queue| taken(&world, queue)).collect();
        assert!(
            events.iter().all(|e| !e.text.as_ref().is_some_and(|t| t.contains("by TCP"))),
            "seed {seed}"
        );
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
fn lost_host_is_known_to_all_in_seconds_despite_heavy_loss() {
    let mut world = at_rest(1, Network::default(), 100);
    world.net.loss = 0.2;
    let lose = |victim| {
        world.run(3 * SECOND);
        world.lose_host(victim);
        until_dead(&mut world, 1, &format!("m{victim}"))
    };
    let mut times: Vec<f64> = (80..100).map(lose).collect();
    times.sort_by(f64::total_cmp);
    assert!(times[17] < 2.7, "{times:?}");
}

/// A member that misses every try of the rumor learns of a death only at a later comparison.
#[test]
fn rumor_of_death_reaches_all_despite_heavy_loss() {
    let (mut late, mut deaths) = (Vec::new(), 0);
    for seed in seeds(10) {
        let mut world = at_rest(seed, Network::default(), 100);
        world.net.loss = 0.2;
        for victim in 60..100 {
            world.run(2 * SECOND);
            world.lose_host(victim);
            let life = world.nodes[victim].nonce;
            let is_known = |w: &World| {
                (0..victim).any(|n| !w.nodes[n].store.members.status(life).is_present())
            };
            assert!(world.run_until(60 * SECOND, 10 * MS, is_known), "seed {seed}: m{victim}");
            if until_dead(&mut world, seed, &format!("m{victim}")) > 0.6 {
                late.push((seed, victim));
            }
            deaths += 1;
        }
    }
    println!("{} of {deaths} deaths were late", late.len());
    assert!(late.len() <= usize::div_ceil(deaths, 100), "seeds and members: {late:?}");
}

#[test]
fn few_members_that_are_cut_off_know_it_in_seconds() {
    let mut world = at_rest(1, Network::default(), 150);
    let few = [7, 8, 9];
    world.partition(&few);
    let know = |w: &World| few.iter().all(|n| w.nodes[*n].store.members.present() == few.len());
    assert!(world.run_until(12 * SECOND, 100 * MS, know));
}

/// Random voters are all behind the partition.
#[test]
fn members_that_are_cut_off_vote_for_each_other() {
    let mut world = at_rest(1, Network::default(), 300);
    let few: Vec<usize> = (10..16).collect();
    world.partition(&few);
    let know = |w: &World| few.iter().all(|n| w.nodes[*n].store.members.present() == few.len());
    assert!(world.run_until(10 * SECOND, 100 * MS, know));
    assert!(few.iter().map(|n| world.nodes[*n].metric("confirmations")).sum::<u64>() > 150);
}

#[test]
fn idle_traffic_per_member_is_same_at_any_size() {
    for n in [2, 10, 100] {
        let mut world = at_rest(1, Network::default(), n);
        world.run(10 * SECOND);
        let before = world.traffic.bytes();
        world.run(60 * SECOND);
        let each = (world.traffic.bytes() - before) / 60 / n as u64;
        println!("{n} idle members: {each} B/s each");
        assert!(each <= 86, "{n} members: {each} B/s each");
    }
}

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
fn equal_views_publish_equal_topology_hash() {
    let mut world = at_rest(1, Network::default(), 10);
    let hashes = |w: &World| -> Vec<Vec<u8>> {
        let all = w.nodes[0].store.get(w.now, None, key::TOPOLOGY, false);
        all.iter().map(|v| v.entry.value().to_vec()).collect()
    };
    let before = hashes(&world);
    assert_eq!(before.len(), 10);
    assert!(before.windows(2).all(|w| w[0] == w[1]));
    world.kill(7);
    world.run(10 * SECOND);
    let after = hashes(&world);
    assert_eq!(after.len(), 9);
    assert!(after.windows(2).all(|w| w[0] == w[1]) && after[0] != before[0]);
    // Reserved keys are returned only if the prefix names them.
    assert!(world.nodes[0].store.get_prefix(world.now, None, "", false).is_empty());
    assert_eq!(world.nodes[0].store.get_prefix(world.now, None, "cluster:", false).len(), 9);
}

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

#[test]
fn leaving_member_notes_it_in_its_state() {
    let mut world = at_rest(1, Network::default(), 5);
    world.leave(3);
    world.run(2 * SECOND);
    assert_eq!(world.nodes[0].store.get(world.now, Some("m3"), key::LEFT, true).len(), 1);
    assert!(all_hold(&world, "m3", MemberStatus::Left));
}

/// Takes the waiting events of a node and returns the texts of its warnings.
fn warnings(world: &World, node: usize) -> Vec<String> {
    let now = world.now;
    let mut texts = Vec::new();
    while let Ok(events) = world.nodes[node].queue.take(0, Some(std::time::Duration::ZERO), &|| now)
    {
        let warned = events.into_iter().filter(|e| e.kind == kind::WARNING).filter_map(|e| e.text);
        texts.extend(warned.map(|text| text.to_string()));
    }
    texts
}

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
        [(gone, "refused"), (blocked, "UDP is blocked"), (lost, "nor to a TCP connection")]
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
        let says = format!("a newcomer at 10.0.0.1:4000 advertises {wrong}, which does not answer");
        assert_eq!(there.iter().filter(|text| text.contains(&says)).count(), 1, "{there:?}");
        let says = format!("cannot reach it at {wrong}");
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
fn failing_tcp_gives_warning() {
    let mut world = World::new(1, Network::default());
    world.events = kind::WARNING;
    for i in 0..3 {
        let seeds: Vec<usize> = if i == 0 { vec![] } else { vec![0] };
        world.start(&format!("m{i}"), &seeds, |_| ());
    }
    assert!(world.run_until(20 * SECOND, 100 * MS, World::converged));
    world.nodes[1].tcp_blocked = true;
    world.set(0, "large", &vec![7; 100_000], None);
    world.run(20 * SECOND);
    let texts = warnings(&world, 0);
    assert!(texts.iter().any(|text| text.contains("answers UDP packets")), "{texts:?}");
    assert!((0..3).all(|n| all_hold(&world, &format!("m{n}"), MemberStatus::Alive)));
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

/// Builds a packet that seems to come from `sender`.
fn forged(sender: LifeId, target: LifeId, frames: &[(u8, Vec<u8>)]) -> Vec<u8> {
    forge::packet(Head { cluster: packet::cluster_tag("default"), sender, target }, frames)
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
fn lone_seed_finds_members_added_to_its_name() {
    let mut world = World::new(1, Network::default());
    let both: Vec<_> = (0..2).map(|n| ([10, 0, 0, n], 4000).into()).collect();
    for (n, address) in both.iter().enumerate() {
        world.dns.set("svc", vec![*address]);
        world.spawn(
            Start { id: format!("m{n}"), seeds: vec!["svc:4000".into()], ..Start::default() },
            |_| (),
        );
        world.run(SECOND);
        assert_eq!(world.nodes[n].store.state(), NodeState::Alone);
    }
    world.dns.set("svc", both);
    let joined = |w: &World| w.nodes.iter().all(|n| n.store.members.present() == 2);
    assert!(world.run_until(45 * SECOND, 100 * MS, joined));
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
fn reply_to_one_datagram_is_no_larger() {
    let mut world = at_rest(1, Network::default(), 2);
    let record = record_of_nobody("x", LifeId(4711), ([10, 9, 9, 9], 999).into());
    let join =
        (frame::kind::JOIN, frame::Frame::Join(Join { token: 0, record: record.clone() }).encode());
    let mut plain = Vec::new();
    (0..8000).for_each(|_| packet::put_frame(&mut plain, join.0, &join.1));
    let bomb = vec![(frame::kind::COMPRESSED, compress(&plain).unwrap())];
    for frames in [vec![join.clone()], vec![join; 30], bomb] {
        let bytes = forged(LifeId(4711), LifeId::NONE, &frames);
        let before = world.traffic.datagram_bytes;
        world.inject(0, record.address, &bytes);
        let answer = world.traffic.datagram_bytes - before;
        assert!(answer <= bytes.len() as u64, "{answer} B for {} B", bytes.len());
    }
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
    world.nodes[2].store.set_statistic("echo", Some(1)).unwrap();
    world.call(2, |engine, now| engine.handle_dirty(now));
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
fn topology_event_comes_despite_constant_tag_changes() {
    let mut world = at_rest(1, Network::default(), 5);
    let hash = |w: &World| {
        w.nodes[1].store.get(w.now, Some("m1"), key::TOPOLOGY, false)[0].entry.value().to_vec()
    };
    let before = hash(&world);
    world.kill(4);
    for i in 0..30 {
        let mut settings = (*world.nodes[2].settings).clone();
        settings.tags.insert("load".into(), i.to_string());
        world.call(2, |engine, now| engine.reconfigure(now, settings.into()));
        world.run(500 * MS);
    }
    assert_ne!(before, hash(&world));
}

#[test]
fn members_leaving_together_do_not_block_each_other() {
    for n in [2, 8] {
        let mut world = at_rest(1, Network::default(), n);
        (0..n).for_each(|node| world.leave(node));
        world.run(2 * SECOND);
        assert!(
            world.nodes.iter().all(|node| node.store.leave_result() == Some(true)),
            "{n} members"
        );
    }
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

#[test]
fn member_away_for_long_revives_no_departed() {
    for seed in seeds(4) {
        let mut world = World::new(seed, Network::default());
        for i in 0..8 {
            let seeds: Vec<usize> = if i == 0 { vec![] } else { vec![0] };
            world.start(&format!("m{i}"), &seeds, |s| {
                s.departed_grace = 15 * SECOND;
                s.departed_record = 60 * SECOND;
            });
        }
        assert!(world.run_until(20 * SECOND, 100 * MS, World::converged), "seed {seed}");
        world.set(5, "k", b"mine", None);
        world.set(3, "k", b"of one that dies", None);
        world.run(2 * SECOND);
        world.pause(5, 300 * SECOND);
        world.run(40 * SECOND);
        world.kill(3);
        world.run(258 * SECOND);
        for _ in 0..400 {
            world.run(100 * MS);
            let back = world
                .members()
                .iter()
                .find(|n| **n != 5 && status(&world, **n, "m3").is_some())
                .copied();
            assert_eq!(back, None, "seed {seed}: m3 is back");
        }
        assert!(world.run_until(20 * SECOND, 100 * MS, World::converged), "seed {seed}");
        assert_eq!(
            world.nodes[0].store.get(world.now, Some("m5"), "k", false).len(),
            1,
            "seed {seed}"
        );
        must(seed, checks::order(&mut world));
    }
}

#[test]
fn new_member_at_dead_address_ends_grace() {
    let mut world = at_rest(1, Network::default(), 5);
    let address = world.nodes[3].address;
    world.set(3, "k", b"v", None);
    world.kill(3);
    until_dead(&mut world, 1, "m3");
    assert_eq!(world.nodes[1].store.get(world.now, Some("m3"), "k", true).len(), 1);
    let start = gossip_sim::world::Start {
        id: "other".into(),
        address: Some(address),
        seeds: vec![world.nodes[0].address.to_string()],
        back_ms: 0,
    };
    world.spawn(start, |_| ());
    world.run(3 * SECOND);
    assert!(world.members().iter().all(|n| status(&world, *n, "m3").is_none()));
    assert!(all_hold(&world, "other", MemberStatus::Alive));
}

/// The record of a member, as the member `at` knows it.
fn known_record(world: &World, at: usize, id: &str) -> Record {
    let member = world.nodes[at].store.members.by_id(id).unwrap();
    let record = record_of_nobody(id, member.life.nonce, member.address);
    Record { generation: member.life.generation, ..record }
}

/// Sends a forged record from `sender` to `to`: as a claim for the whole hash ring, and as an
/// answer.
fn tell(world: &mut World, sender: usize, to: usize, record: &Record) {
    let mut members = Vec::new();
    record.put(&mut members);
    let mut claims = [5u64.to_le_bytes(), 4u64.to_le_bytes()].concat(); // the whole ring
    claims.extend_from_slice(&members);
    for frame in [(frame::kind::CLAIMS, claims), (frame::kind::MEMBERS, members)] {
        let bytes = forged(world.nodes[sender].nonce, world.nodes[to].nonce, &[frame]);
        let from = world.nodes[sender].address;
        world.inject(to, from, &bytes);
    }
}

#[test]
fn unproven_record_does_not_change_address() {
    for (seed, elsewhere) in [(1, None), (2, Some(3)), (3, None)] {
        let mut world = at_rest(seed, Network::default(), 8);
        let home = world.nodes[1].address;
        // The forged address belongs to nobody, or to another member.
        let elsewhere =
            elsewhere.map_or(([10, 7, 7, 7], 7).into(), |n: usize| world.nodes[n].address);
        for status in [MemberStatus::Alive, MemberStatus::Suspect, MemberStatus::Dead] {
            let record = known_record(&world, 0, "m1");
            let record = Record {
                incarnation: 50,
                address: elsewhere,
                status,
                accuser: world.nodes[2].nonce,
                ..record
            };
            tell(&mut world, 2, 0, &record);
            for _ in 0..300 {
                world.run(10 * MS);
                for n in 0..8 {
                    let at = world.nodes[n].store.members.by_id("m1").map(|m| m.address);
                    assert_eq!(at, Some(home), "seed {seed}: at m{n}, {status:?}");
                }
            }
        }
        assert!(world.run_until(10 * SECOND, 100 * MS, |w| w.converged()
            && all_hold(w, "m1", MemberStatus::Alive)));
        // The member really moves, and all others must learn the new address soon.
        let address = ([10, 1, 1, 1], 5000).into();
        world.move_to(1, address);
        let followed = |w: &World| {
            (0..8)
                .all(|n| w.nodes[n].store.members.by_id("m1").is_some_and(|m| m.address == address))
        };
        assert!(world.run_until(SECOND, 10 * MS, followed), "seed {seed}");
        assert!(
            (0..8).all(|n| all_hold(&world, &format!("m{n}"), MemberStatus::Alive)),
            "seed {seed}"
        );
    }
}

#[test]
fn huge_incarnation_does_not_silence_member() {
    for incarnation in [1 << 40, (1 << 53) - 1, (1 << 63) - 1, u64::MAX] {
        for status in [MemberStatus::Alive, MemberStatus::Dead] {
            let mut world = at_rest(1, Network::default(), 5);
            let record = Record {
                incarnation,
                status,
                accuser: world.nodes[2].nonce,
                ..known_record(&world, 0, "m1")
            };
            for to in [0, 1] {
                let (dropped, doubted) =
                    (world.sum("dropped_malformed"), world.sum("claims_implausible"));
                tell(&mut world, 2, to, &record);
                assert!(
                    world.sum("dropped_malformed") + world.sum("claims_implausible")
                        > dropped + doubted
                );
            }
            world.run(2 * SECOND);
            assert!(all_hold(&world, "m1", MemberStatus::Alive), "{incarnation}, {status:?}");
            // Others must still accept the member's own records, and notice its end.
            let mut settings = (*world.nodes[1].settings).clone();
            settings.tags.insert("a".into(), "b".into());
            world.call(1, |engine, now| engine.reconfigure(now, settings.into()));
            let heard = |w: &World| {
                (0..5).all(|n| {
                    w.nodes[n].store.members.by_id("m1").is_some_and(|m| m.tags.len() == 1)
                })
            };
            assert!(world.run_until(5 * SECOND, 100 * MS, heard), "{incarnation}, {status:?}");
            world.kill(1);
            assert!(until_dead(&mut world, 1, "m1") < 3.0, "{incarnation}, {status:?}");
        }
    }
}

#[test]
fn huge_generation_does_not_lock_member_out() {
    let mut world = at_rest(1, Network::default(), 5);
    let record = Record {
        id: "late".into(),
        nonce: LifeId(4711),
        status: MemberStatus::Dead,
        ..known_record(&world, 0, "m1")
    };
    for generation in [(1 << 63) - 1, u64::MAX] {
        let dropped = world.sum("dropped_malformed");
        tell(&mut world, 2, 0, &Record { generation, ..record.clone() });
        assert_eq!(world.sum("dropped_malformed"), dropped + 2);
    }
    world.start("late", &[0], |_| ());
    assert!(world.run_until(10 * SECOND, 100 * MS, |w| w.converged()
        && all_hold(w, "late", MemberStatus::Alive)));
}

/// The member starts a new log then. Its deleted and collected entries must stay deleted, even if
/// old segments still arrive.
#[test]
fn raised_generation_keeps_tombstones_collected() {
    let mut world = World::new(1, Network::default());
    world.base.tombstone_grace = SECOND;
    gossip_sim::run::cluster(&mut world, 5);
    let goes = world.set(0, "goes", b"old", None).unwrap();
    world.set(0, "stays", b"s", None);
    converge(&mut world, 1, 10 * SECOND);
    world.delete(0, "goes");
    converge(&mut world, 1, 10 * SECOND);
    world.run(5 * SECOND);
    assert!(world.nodes[0].metric("tombstone_collections") > 0, "the floor did not rise");
    let record = known_record(&world, 1, "m0");
    let generation = record.generation + 5;
    tell(
        &mut world,
        2,
        0,
        &Record { generation, nonce: LifeId(4711), status: MemberStatus::Dead, ..record.clone() },
    );
    let raised =
        |w: &World| w.nodes[1].store.members.by_id("m0").unwrap().life.generation > generation;
    assert!(world.run_until(10 * SECOND, MS / 10, raised), "the generation was not raised");
    // A member that missed the delete would send this segment. It arrives before anything of the
    // new log.
    let owner = record.nonce;
    let head = SegmentHead { owner, reset: false, floor: 0, from: 0, to: goes, end: 0 };
    let late = [segment(head, &[(goes, "goes", b"old")])];
    for to in 1..5 {
        Forger::member(&world, 3).send(&mut world, to, &late);
    }
    world.run(10 * SECOND);
    assert!(world.converged(), "{:?}", checks::difference(&world));
    assert!(
        (0..5).all(|n| world.nodes[n].store.get(world.now, Some("m0"), "goes", true).is_empty())
    );
    must(1, checks::order(&mut world));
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

/// A stopped process wakes up and finds that a later process has its id. That one counts as dead
/// only because it is stopped now.
#[test]
fn mutually_dead_lives_leave_one_alive() {
    for seed in seeds(8) {
        let mut world = at_rest(seed, Network::default(), 8);
        world.pause(4, 60 * SECOND);
        world.run(5 * SECOND);
        let seeds = vec![world.nodes[1].address.to_string()];
        let twin = world.spawn(Start { id: "m4".into(), seeds, ..Start::default() }, |_| ());
        world.run(5 * SECOND);
        let pause = SECOND * world.rng.random_range(40..70);
        world.pause(twin, pause);
        world.run(90 * SECOND);
        must(seed, checks::order(&mut world));
        let running: Vec<usize> =
            [4, twin].into_iter().filter(|n| world.nodes[*n].takes_part()).collect();
        assert_eq!(running.len(), 1, "seed {seed}: one of the two takes part");
        world.set(running[0], "k", b"v", None);
        assert!(world.run_until(30 * SECOND, 100 * MS, World::converged), "seed {seed}");
        must(seed, checks::order(&mut world));
    }
}
