//! Members find and repair their differences, and send little while there is none.

use cluster_gossip::model::LifeId;
use cluster_gossip::wire::frame::{self, ContentQuery, Frame};
use cluster_gossip::wire::packet;
use cluster_gossip::wire::segment::SegmentHead;
use gossip_sim::checks;
use gossip_sim::faults::forge::{Forger, raw, segment};
use gossip_sim::run::{MS, SECOND, at_rest, cluster, converge, must, seeds};
use gossip_sim::world::{Latency, Network, World};
use rand::RngExt;

use crate::helpers::{equal_cluster, has, lossy, noise, settled, writes};

/// Proto.Actor's test of `GossipMaxSend`: a member gets all states, a few in each message.
#[test]
fn max_send_limits_the_states_in_a_message() {
    let most_segments = |max_send| {
        let mut world = World::new(1, Network::default());
        (world.base.gossip_max_send, world.base.rumors) = (max_send, false);
        cluster(&mut world, 8);
        converge(&mut world, 1, 60 * SECOND);
        world.partition(&[0]);
        for node in 1..8 {
            // Too large for datagrams. Random, so that messages are not compressed.
            let value: Vec<u8> = (0..20_000).map(|_| world.rng.random()).collect();
            world.set(node, "k", &value, None);
        }
        world.run(SECOND);
        world.heal();
        world.record = true;
        converge(&mut world, 1, 60 * SECOND);
        let segments = |bytes: &Vec<u8>| {
            let frames = packet::frames(&bytes[packet::HEAD..]).flatten();
            frames.filter(|(kind, _)| *kind == frame::kind::SEGMENT).count()
        };
        let messages = world.recorded.iter().filter(|bytes| bytes.len() > world.base.max_packet);
        messages.map(segments).max()
    };
    assert_eq!(most_segments(2), Some(2));
    assert!(most_segments(50) > Some(2));
}

#[test]
fn two_members_see_each_others_values() {
    let mut world = World::new(1, Network::default());
    cluster(&mut world, 2);
    world.set(0, "colour", b"red", None);
    world.set(1, "colour", b"blue", None);
    converge(&mut world, 1, 10 * SECOND);
    let seen = world.nodes[1].store.get(world.now, None, "colour", false);
    assert_eq!(seen.iter().map(|v| v.entry.value()).collect::<Vec<_>>(), [&b"red"[..], b"blue"]);
    must(1, checks::order(&mut world));
    assert!(world.nodes.iter().all(|n| n.store.is_synced()));
}

#[test]
fn quiet_cluster_sends_no_state() {
    let mut world = World::new(4, Network::default());
    cluster(&mut world, 20);
    for n in 0..20 {
        world.set(n, "k", &[n as u8; 100], None);
    }
    converge(&mut world, 4, 30 * SECOND);
    world.run(5 * SECOND);
    let segments = world.sum("segments_sent");
    let bytes = world.traffic.datagram_bytes;
    world.run(10 * SECOND);
    assert_eq!(world.sum("segments_sent"), segments);
    let idle = (world.traffic.datagram_bytes - bytes) / 20 / 10;
    println!("idle: {idle} B/s a member");
    assert!(idle < 300, "{idle} B/s a member while nothing happens");
}

#[test]
fn change_in_large_state_costs_little() {
    let mut world = World::new(5, Network::default());
    cluster(&mut world, 10);
    for i in 0..10_000 {
        world.set(0, &format!("key-{i}"), &[1; 64], None);
    }
    converge(&mut world, 5, 60 * SECOND);
    world.run(5 * SECOND);
    let before = world.traffic.bytes();
    world.set(0, "key-5000", &[2; 64], None);
    converge(&mut world, 5, 10 * SECOND);
    let each = (world.traffic.bytes() - before) / 10;
    println!("one change among 10,000 entries: {each} B a member");
    assert!(each < 2000, "{each} B a member");
}

#[test]
fn lost_acknowledgement_commits_nothing() {
    let mut world = World::new(7, Network::default());
    cluster(&mut world, 2);
    converge(&mut world, 7, 10 * SECOND);
    world.run(5 * SECOND);
    // Packets from m0 arrive, but answers of m1 do not.
    world.cuts.one_way(1, 0);
    let seq = world.set(0, "k", b"v", None).expect("it is set");
    world.run(5 * SECOND);
    let offsets: serde_json::Value = world.nodes[0].engine.offsets_json().parse().unwrap();
    assert!(offsets["m1"]["m0"].as_u64().unwrap_or(0) < seq, "{offsets}");
    world.heal();
    // Each member may count the other as dead by now. They reconnect.
    converge(&mut world, 7, 30 * SECOND);
    world.run(3 * SECOND);
    let offsets: serde_json::Value = world.nodes[0].engine.offsets_json().parse().unwrap();
    // m0 has published its topology again too, so the offset may be higher.
    assert!(offsets["m1"]["m0"].as_u64().is_some_and(|offset| offset >= seq), "{offsets}");
    must(7, checks::offsets(&world, &[0, 1], true));
}

#[test]
fn difference_missing_in_rows_is_found_by_buckets() {
    const N: usize = 200;
    let mut world = equal_cluster(13, lossy(0.0), N);
    // While m7 is cut off, more owners change than one answer has rows for.
    world.partition(&[7]);
    for i in 0..150 {
        world.set(if i == 7 { 160 } else { i }, "k", b"v", None);
        world.run(20 * MS);
    }
    world.run(SECOND);
    let (before, rows) = (world.traffic.bytes(), world.sum("frame_bytes_sent_statement"));
    world.heal();
    let start = world.now;
    let all =
        |w: &World| (0..150).all(|i| has(w, 7, &format!("m{}", if i == 7 { 160 } else { i }), "k"));
    assert!(world.run_until(30 * SECOND, 10 * MS, all));
    let buckets = world.sum("frames_sent_buckets");
    println!(
        "150 of {N} owners repaired in {:?}, {} B, {} B of them statements, {buckets} times by \
         buckets",
        world.now.since(start),
        world.traffic.bytes() - before,
        world.sum("frame_bytes_sent_statement") - rows,
    );
    assert!(buckets > 0);
}

#[test]
fn corrupted_entry_is_fetched_again_from_its_owner() {
    let mut world = equal_cluster(14, lossy(0.0), 5);
    world.set(0, "other", b"value", None);
    world.run(5 * SECOND);
    // Before the owner sets the key, another member sends m1 a wrong value for it, and a key that
    // never existed.
    let held = world.nodes[0].engine.held_json();
    let held: serde_json::Value = held.parse().unwrap();
    let seq = held["m0"].as_u64().unwrap();
    let owner = world.nodes[0].nonce;
    let head = SegmentHead { owner, reset: false, floor: 0, from: seq, to: seq + 2, end: 0 };
    let wrong = segment(head, &[(seq + 1, "never", b"wrong"), (seq + 2, "k", b"wrong")]);
    Forger::member(&world, 3).send(&mut world, 1, &[wrong]);
    // m1 misses the rumor, which would show it the difference at once.
    (0..5).filter(|n| *n != 1).for_each(|n| world.cuts.one_way(n, 1));
    world.set(0, "k", b"overwritten", None);
    assert_eq!(world.set(0, "k", b"right", None), Some(seq + 2));
    world.run(SECOND);
    world.heal();
    world.run(30 * SECOND);
    // All digests are equal, although the content differs.
    assert!((1..5).all(|n| world.nodes[n].engine.digest() == world.nodes[0].engine.digest()));
    assert!(!world.converged());
    assert!(
        world.run_until(40 * 60 * SECOND, SECOND, World::converged),
        "{:?}",
        checks::difference(&world)
    );
    assert!(world.sum("content_differences") > 0 && world.sum("contents_compared") > 0);
    // Later comparisons must find no difference.
    world.run(5 * SECOND);
    let found = world.sum("content_differences");
    let compared = world.sum("contents_compared");
    world.run(30 * 60 * SECOND);
    assert_eq!(world.sum("content_differences"), found);
    assert!(world.sum("contents_compared") > compared + 5);
}

#[test]
fn content_comparison_follows_interval_and_its_change() {
    let mut world = World::new(15, lossy(0.0));
    world.base.content_interval = 10 * SECOND;
    gossip_sim::run::cluster(&mut world, 3);
    world.run(120 * SECOND);
    let compared = |w: &World| w.sum("contents_compared");
    let first = compared(&world);
    assert!(
        (24..=48).contains(&first),
        "{first} comparisons of 3 members in 120 s, at one in 10 s"
    );
    let set = |world: &mut World, interval| {
        for n in 0..3 {
            let mut settings = (*world.nodes[n].settings).clone();
            settings.content_interval = interval;
            world.call(n, |engine, now| engine.reconfigure(now, settings.into()));
        }
    };
    set(&mut world, 24 * 3600 * SECOND);
    world.run(600 * SECOND);
    assert!(compared(&world) <= first + 3, "the former interval counts on");
    let before = compared(&world);
    set(&mut world, 5 * SECOND);
    world.run(60 * SECOND);
    assert!(compared(&world) >= before + 24, "a day is waited for");
}

/// A content request is small, but its answer costs a hash of all held entries.
#[test]
fn content_requests_cost_bounded_work() {
    let mut world = equal_cluster(15, lossy(0.0), 3);
    for i in 0..10_000 {
        world.set(0, &format!("key-{i}"), &noise(i, 1024), None);
    }
    world.run(20 * SECOND);
    let answers = |w: &World| {
        w.nodes[1]
            .engine
            .metrics()
            .iter()
            .find(|m| m.name == "frames_sent_content_rows")
            .unwrap()
            .value
    };
    let before = answers(&world);
    let digest = world.nodes[1].engine.digest();
    let query = |sum| ContentQuery { digest, range: (LifeId::NONE, LifeId::MAX), sum };
    let queries: Vec<_> = (0..30).map(|wrong| raw(&Frame::Content(query(wrong)))).collect();
    Forger::member(&world, 2).send(&mut world, 1, &queries);
    let answered = answers(&world) - before;
    assert!(
        (1..8).contains(&answered),
        "{answered} of 30 questions about 10 MB were answered at once"
    );
}

#[test]
fn cluster_with_20_percent_loss_converges() {
    for seed in seeds(8) {
        let mut world = at_rest(seed, Network { loss: 0.2, ..Network::default() }, 30);
        for _ in 0..20 {
            writes(&mut world, 20, 20 * MS);
            must(seed, checks::order(&mut world));
        }
        converge(&mut world, seed, 20 * SECOND);
        settled(&mut world, seed);
    }
}

#[test]
fn cluster_with_reordered_packets_converges() {
    for seed in seeds(8) {
        let net = Network {
            latency: Latency::uniform(MS, 200 * MS),
            reorder: 0.1,
            reorder_by: 400 * MS,
            ..Network::default()
        };
        let mut world = at_rest(seed, net, 30);
        for _ in 0..20 {
            writes(&mut world, 20, 20 * MS);
            must(seed, checks::order(&mut world));
        }
        converge(&mut world, seed, 20 * SECOND);
        settled(&mut world, seed);
    }
}

#[test]
fn corrupted_packets_are_dropped_and_spread_nowhere() {
    for seed in seeds(8) {
        let mut world = at_rest(seed, Network { corrupt: 0.2, ..Network::default() }, 20);
        for _ in 0..20 {
            writes(&mut world, 20, 20 * MS);
            // Subscribers must see only what an owner wrote. This check compares the values.
            must(seed, checks::order(&mut world));
        }
        converge(&mut world, seed, 20 * SECOND);
        settled(&mut world, seed);
        let dropped = world.sum("dropped_checksum") + world.sum("dropped_malformed");
        assert!(dropped > 100, "seed {seed}: {dropped} packets were dropped");
    }
}
