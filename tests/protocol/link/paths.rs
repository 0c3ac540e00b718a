//! Networks that carry less than everything: no TCP, no large packets, little bandwidth, or only
//! one neighbor. Entries must arrive where there is a way, and warnings must name the cause.

use std::time::Duration;

use cluster_gossip::engine::{Path, Report, SendFailure};
use cluster_gossip::model::MemberStatus;
use cluster_gossip::model::event::kind;
use cluster_gossip::model::keys::key;
use cluster_gossip::store::events::Event;
use gossip_sim::checks;
use gossip_sim::faults::Fault;
use gossip_sim::faults::adversary::{self, Adversary};
use gossip_sim::run::{MS, SECOND, all_hold, at_rest, converge, must, seeds};
use gossip_sim::world::{Network, World};

use crate::helpers::{has, listen, noise, settled, taken, warnings, writes};

/// Number of small values that a newcomer must get.
const VALUES: usize = 3000;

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
                .is_some_and(|t| t.contains("responds over UDP but is unreachable over TCP"))
        };
        assert!(events.iter().any(warned), "seed {seed}");
        assert!(
            events.iter().all(|e| e.kind == kind::WARNING),
            "seed {seed}: somebody is held dead"
        );
    }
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
            events
                .iter()
                .all(|e| !e.text.as_ref().is_some_and(|t| t.contains("unreachable over TCP"))),
            "seed {seed}"
        );
    }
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
    assert!(texts.iter().any(|text| text.contains("responds over UDP")), "{texts:?}");
    assert!((0..3).all(|n| all_hold(&world, &format!("m{n}"), MemberStatus::Alive)));
}

/// Starts members whose hosts receive warnings only.
fn warned(seed: u64, net: Network, members: usize) -> World {
    let mut world = World::new(seed, net);
    world.events = kind::WARNING;
    gossip_sim::run::cluster(&mut world, members);
    converge(&mut world, seed, 60 * SECOND);
    world.run(5 * SECOND);
    world
}

/// Warnings of all members since the last call.
fn all_warnings(world: &World) -> Vec<String> {
    (0..world.nodes.len()).flat_map(|node| warnings(world, node)).collect()
}

fn set_many(world: &mut World, prefix: &str) {
    for i in 0..VALUES {
        world.set(0, &format!("{prefix}{i}"), &[7; 30], None);
    }
}

fn count(world: &World, node: usize, prefix: &str) -> usize {
    world.nodes[node].store.get_prefix(world.now, Some("m0"), prefix, false).len()
}

/// Runs until a node has all small values with a prefix.
fn arrive(world: &mut World, seed: u64, node: usize, prefix: &str, limit: Duration) {
    let start = world.now;
    let arrived = world.run_until(limit, 10 * MS, |w| count(w, node, prefix) == VALUES);
    let there = count(world, node, prefix);
    println!("seed {seed}: {there} of {VALUES} values after {:?}", world.now.since(start));
    assert!(arrived, "seed {seed}: {there} of {VALUES} values after {limit:?}");
}

/// A firewall passes UDP only. All values arrive, both at a newcomer and at members that were there
/// before, and the host learns the cause.
#[test]
#[ignore = "slow"]
fn values_of_all_sizes_arrive_without_tcp() {
    for (members, loss) in [(1, 0.0), (3, 0.0), (3, 0.1), (20, 0.0)] {
        for seed in seeds(3) {
            let mut world = warned(seed, Network { loss, ..Network::default() }, members);
            set_many(&mut world, "a");
            for i in 0..20 {
                world.set(0, &format!("large{i}"), &[i; 20_000], None);
                world.set(0, &format!("small{i}"), &[i; 20], None);
            }
            set_many(&mut world, "b");
            world.run(10 * SECOND);
            let late = world.start("late", &[0], |_| ());
            world.nodes[late].tcp_blocked = true;
            arrive(&mut world, seed, late, "a", 30 * SECOND);
            arrive(&mut world, seed, late, "b", 30 * SECOND);
            set_many(&mut world, "c");
            arrive(&mut world, seed, late, "c", 30 * SECOND);
            world.set(0, "larger", &[1; 200_000], None);
            converge(&mut world, seed, 60 * SECOND);
            // Before the warning, a connection is tried for some seconds.
            world.run(10 * SECOND);
            let texts = all_warnings(&world);
            let names = |part: &str| texts.iter().any(|text| text.contains(part));
            assert!(names("unreachable over TCP"), "seed {seed}: {texts:?}");
            assert!(!names("MTU"), "seed {seed}: {texts:?}");
            assert!(all_hold(&world, "late", MemberStatus::Alive));
        }
    }
}

/// Smaller packets end the losses, so the warning is not repeated although its cause lasts.
#[test]
fn mtu_warning_stays_published_while_packets_are_limited() {
    let mut world = warned(1, Network::default(), 1);
    set_many(&mut world, "a");
    world.set(0, "large", &[1; 300_000], None);
    world.run(10 * SECOND);
    let late = world.start("late", &[0], |_| ());
    world.nodes[late].datagram_max = 1252;
    world.run(300 * SECOND);
    let published = world.nodes[0].store.get(world.now, None, key::WARNINGS, false);
    assert!(published.iter().any(|it| String::from_utf8_lossy(it.entry.value()).contains("MTU")));
}

/// The network drops packets above the minimum MTU of IPv6 without notice. Everything arrives, in
/// smaller packets.
#[test]
fn black_hole_for_large_packets_delays_nothing_for_long() {
    for (members, loss) in [(1, 0.0), (3, 0.0), (3, 0.1), (20, 0.0)] {
        for seed in seeds(3) {
            let mut world = warned(seed, Network { loss, ..Network::default() }, members);
            set_many(&mut world, "a");
            world.set(0, "large", &[1; 300_000], None);
            world.run(10 * SECOND);
            let late = world.start("late", &[0], |_| ());
            world.nodes[late].datagram_max = 1252;
            arrive(&mut world, seed, late, "a", 30 * SECOND);
            set_many(&mut world, "b");
            arrive(&mut world, seed, late, "b", 30 * SECOND);
            converge(&mut world, seed, 30 * SECOND);
            let texts = all_warnings(&world);
            assert!(texts.iter().any(|text| text.contains("MTU")), "seed {seed}: {texts:?}");
            assert!(
                !texts.iter().any(|text| text.contains("blocks TCP")),
                "seed {seed}: {texts:?}"
            );
        }
    }
}

/// A value that fits no datagram goes on a stream. If that fails, the size of datagrams is not the
/// cause.
#[test]
fn lost_streams_are_not_taken_for_a_narrow_path() {
    for seed in seeds(3) {
        let mut world = warned(seed, Network::default(), 3);
        world.nodes[2].tcp_blocked = true;
        for i in 0..4 {
            world.set(0, &format!("medium{i}"), &[i; 3000], None);
        }
        converge(&mut world, seed, 30 * SECOND);
        world.run(10 * SECOND);
        let texts = all_warnings(&world);
        assert!(!texts.iter().any(|text| text.contains("MTU")), "seed {seed}: {texts:?}");
    }
}

/// A reset lists values again that the receiver holds already. That it holds them must not count as
/// an acknowledgement, because each datagram would then bring all that follow once more.
#[test]
fn reset_without_tcp_sends_large_value_once() {
    let mut world = World::new(1, Network::default());
    (world.base.tombstone_grace, world.base.max_packet) = (SECOND, 508);
    gossip_sim::run::cluster(&mut world, 2);
    converge(&mut world, 1, 20 * SECOND);
    world.set(0, "large", &[1; 100_000], None);
    world.set(0, "deleted", b"d", None);
    converge(&mut world, 1, 20 * SECOND);
    world.nodes[1].tcp_blocked = true;
    world.partition(&[1]);
    world.delete(0, "deleted");
    world.run(4 * SECOND);
    world.heal();
    let before = world.traffic.datagrams;
    converge(&mut world, 1, 60 * SECOND);
    let sent = world.traffic.datagrams - before;
    assert!(world.nodes[1].metric("resets_received") > 0);
    assert!(sent < 2000, "{sent} datagrams");
}

/// The simulator's streams lose nothing, so the test reports the stalls that real TCP would have.
#[test]
fn stream_stalled_by_packet_loss_is_not_taken_for_a_narrow_path() {
    for seed in seeds(3) {
        let mut world = warned(seed, Network { loss: 0.1, ..Network::default() }, 3);
        let to = world.nodes[1].address;
        for _ in 0..10 {
            world.call(0, |engine, now| {
                engine.handle_send_failed(now, to, Path::Stream, SendFailure::NoProgress, "stalled")
            });
            world.run(5 * SECOND);
        }
        let texts = all_warnings(&world);
        assert!(!texts.iter().any(|text| text.contains("MTU")), "seed {seed}: {texts:?}");
        assert!(texts.iter().any(|text| text.contains("packet loss")), "seed {seed}: {texts:?}");
    }
}

/// Warnings name missing file descriptors and a slow network as such, and entries still arrive.
#[test]
fn own_failure_to_send_is_not_taken_for_a_firewall() {
    for (why, error, part) in [
        (SendFailure::NoResources, "too many open files", "too many open files"),
        (SendFailure::QueueFull, "900 messages wait", "too slow"),
    ] {
        let mut world = warned(1, Network::default(), 3);
        let to = world.nodes[1].address;
        world.call(0, |engine, now| engine.handle_send_failed(now, to, Path::Stream, why, error));
        world.set(0, "large", &[1; 100_000], None);
        converge(&mut world, 1, 30 * SECOND);
        world.run(10 * SECOND);
        let texts = all_warnings(&world);
        assert!(texts.iter().any(|text| text.contains(part)), "{texts:?}");
        assert!(!texts.iter().any(|text| text.contains("blocks TCP")), "{texts:?}");
    }
}

/// A member exchanges packets with one other only. Members do not suspect each other for this again
/// and again, entries arrive, and that member alone is warned.
#[test]
fn member_with_one_neighbor_causes_no_flood_of_suspicions() {
    for members in [5, 7, 30] {
        for seed in seeds(3) {
            let mut world = warned(seed, Network::default(), members);
            let lone = members - 1;
            for n in 1..lone {
                world.cuts.one_way(lone, n);
                world.cuts.one_way(n, lone);
            }
            world.run(60 * SECOND);
            let before = world.sum("suspicions");
            world.run(180 * SECOND);
            let more = world.sum("suspicions") - before;
            println!(
                "seed {seed}, {members} members: {before} suspicions in the first minute, then \
                 {more}"
            );
            assert!(more <= 3, "seed {seed}, {members} members: {more} suspicions in 3 minutes");
            let texts = warnings(&world, lone);
            let is_told = |text: &String| text.contains("only through others");
            assert!(texts.iter().any(is_told), "seed {seed}, {members} members: {texts:?}");
            assert!(
                !all_warnings(&world).iter().any(is_told),
                "seed {seed}: another member is warned"
            );
            world.set(lone, "from", b"lone", None);
            world.set(lone - 1, "to", b"lone", None);
            // It compares with its only neighbor when their turn comes.
            converge(&mut world, seed, 120 * SECOND);
            world.kill(lone);
            let id = format!("m{lone}");
            let dead = |w: &World| all_hold(w, &id, MemberStatus::Dead);
            assert!(
                world.run_until(30 * SECOND, 100 * MS, dead),
                "seed {seed}: its death is missed"
            );
        }
    }
}

/// Loss alone must not look like a path that drops large packets, or like a firewall.
#[test]
fn loss_is_not_taken_for_a_narrow_path() {
    for seed in seeds(3) {
        let mut world = warned(seed, Network { loss: 0.2, ..Network::default() }, 10);
        for round in 0..20u8 {
            for i in 0..100 {
                world.set(usize::from(round) % 10, &format!("k{i}"), &[round; 100], None);
            }
            world.run(SECOND);
        }
        converge(&mut world, seed, 30 * SECOND);
        let texts = all_warnings(&world);
        for wrong in ["MTU", "unreachable over TCP", "only through others"] {
            assert!(!texts.iter().any(|text| text.contains(wrong)), "seed {seed}: {texts:?}");
        }
    }
}

/// The predecessor of a dead member may lack its IP version, so others must probe it.
#[test]
#[ignore = "slow"]
fn members_with_one_ip_version_pass_other_faults() {
    use Fault::*;
    for seed in seeds(16) {
        let only = vec![OneVersion, Kill, Restart, Join, Leave, Pause, Partition, Loss, LoseHost];
        must(seed, adversary::run(seed, &Adversary { members: 8, only, ..Adversary::default() }));
    }
}

#[test]
fn cluster_with_576_byte_packets_converges() {
    for seed in seeds(4) {
        let mut world = World::new(seed, Network { loss: 0.05, ..Network::default() });
        for i in 0..40 {
            let seeds: Vec<usize> = if i == 0 { vec![] } else { vec![0] };
            world.start(&format!("m{i}"), &seeds, |s| {
                s.max_packet = 576;
                s.tags = [("role".to_owned(), "x".repeat(100))].into();
            });
        }
        converge(&mut world, seed, 60 * SECOND);
        for (i, size) in [0, 100, 500, 540, 576, 1200, 1400, 30_000].into_iter().enumerate() {
            world.set(i, &format!("size{size}"), &vec![i as u8; size], None);
        }
        writes(&mut world, 300, 10 * MS);
        converge(&mut world, seed, 30 * SECOND);
        settled(&mut world, seed);
    }
}

/// The network or the system reports that a path carries less. Only that path gets smaller
/// datagrams, and only for a while.
#[test]
fn datagram_above_path_mtu_shrinks_those_of_its_path() {
    let mut world = at_rest(1, Network::default(), 4);
    let (to, why) = (world.nodes[3].address, SendFailure::TooBig);
    let usual = world.nodes[0].metric("datagram_limit");
    for limit in [1232, 972, 508] {
        world.nodes[3].datagram_max = limit;
        world.call(0, |engine, now| match limit {
            1232 => engine.handle_send_failed(now, to, Path::Datagram, why, "too long"),
            972 => (0..5).for_each(|_| engine.handle_report(now, to, Report::TooBig(limit))),
            _ => engine.handle_report(now, to, Report::TooBig(0)),
        });
        assert_eq!(world.nodes[0].metric("paths_narrow"), 1);
        assert_eq!(world.nodes[0].metric("datagram_limit"), usual);
        world.set(0, "large", &[limit as u8; 50_000], None);
        converge(&mut world, 1, 3 * SECOND);
        must(1, checks::order(&mut world));
    }
    world.nodes[3].datagram_max = usize::MAX;
    world.run(605 * SECOND);
    assert_eq!(world.nodes[0].metric("paths_narrow"), 0);
    settled(&mut world, 1);
}

#[test]
fn observer_behind_a_small_mtu_gets_large_values() {
    for seed in seeds(2) {
        for size in [2_000, 40_000] {
            let mut world = at_rest(seed, Network::default(), 3);
            let observer = world.start("observer", &[0], |settings| settings.observer = true);
            world.nodes[observer].datagram_max = 1300;
            world.run(5 * SECOND);
            world.set(0, "large", &noise(0, size), None);
            let has_value = |w: &World| has(w, observer, "m0", "large");
            assert!(world.run_until(60 * SECOND, 100 * MS, has_value), "seed {seed}: {size} B");
        }
    }
}

/// The stream fails just after the transfer has begun. The receiver has its announcement, and would
/// not repeat the request for 3 s.
#[test]
fn transfer_falls_back_to_datagrams_as_soon_as_its_stream_fails() {
    for seed in seeds(2) {
        let mut world = at_rest(seed, Network::default(), 1);
        let observer = world.start("observer", &[0], |settings| settings.observer = true);
        world.run(5 * SECOND);
        world.nodes[observer].tcp_blocked = true;
        let before = world.traffic.messages;
        world.set(0, "large", &noise(0, 40_000), None);
        assert!(world.run_until(SECOND, MS / 10, |w| w.traffic.messages > before), "seed {seed}");
        let (to, why) = (world.nodes[observer].address, SendFailure::NoConnection);
        world.call(0, |engine, now| {
            engine.handle_send_failed(now, to, Path::Stream, why, "refused")
        });
        let has_value = |w: &World| has(w, observer, "m0", "large");
        assert!(world.run_until(500 * MS, MS, has_value), "seed {seed}");
    }
}
