//! Flow control: ordered sends, slow links, and senders that share a receiver.

use std::net::SocketAddr;
use std::time::Duration;

use cluster_gossip::{Status, To};
use gossip_sim::checks::messages::ORDERED;
use gossip_sim::run::{MS, SECOND, seeds};
use gossip_sim::world::{Latency, Start, Uplink};

use super::messages::{LARGE, Test};
use crate::helpers::deployment;

#[test]
fn delivered_message_is_queued_at_every_receiver() {
    for seed in seeds(2) {
        let mut test = Test::new(seed, 4, LARGE);
        test.world.net.loss = 0.05;
        for sent in 1..=40 {
            assert_eq!(test.send(To::All, [50, 100_000][sent % 2]), Ok(3));
            let ticket = test.request_acknowledgements();
            let store = test.world.nodes[0].store.clone();
            assert!(test.world.run_until(SECOND, MS / 10, |_| store.is_delivered(ticket)));
            assert_eq!(test.world.sum("direct_messages_received"), 3 * sent as u64);
        }
    }
}

#[test]
fn ordered_sends_wait_for_a_paused_receiver_only_once() {
    let mut test = Test::new(0, 3, LARGE);
    let store = test.world.nodes[0].store.clone();
    test.world.pause(2, 3 * SECOND);
    for expected in [250 * MS..400 * MS, MS..10 * MS, MS..10 * MS] {
        let start = test.world.now;
        assert_eq!(test.send(To::All, 8), Ok(2));
        let ticket = test.request_acknowledgements();
        test.world.run_until(SECOND, MS, |_| store.is_delivered(ticket));
        let waited = test.world.now.since(start);
        assert!(expected.contains(&waited) && !store.is_sent(ticket), "{waited:?}");
    }
    test.expect(6);
}

#[test]
fn ordered_send_waits_for_its_own_receivers_unless_they_are_behind() {
    let world = deployment(0);
    let mut test = Test::in_world(0, world, 3);
    let store = test.world.nodes[0].store.clone();
    let [fast, slow] = [1, 2].map(|node| test.world.nodes[node].nonce);
    assert_eq!(store.audience(ORDERED).len(), 2);
    test.world.nodes[2].tcp_blocked = true;
    // Node 2 runs only for an instant between pauses, in which it acknowledges one window.
    let run_slowly = |test: &mut Test| {
        test.world.pause(2, 200 * MS - MS / 100);
        test.run(200 * MS);
    };
    assert_eq!(test.send(To::Member("m2"), 1_000_000), Ok(1));
    (0..10).for_each(|_| run_slowly(&mut test));
    assert_eq!(test.send(To::All, 8), Ok(2));
    let ticket = test.request_acknowledgements();
    assert!(!store.is_ordered(ticket, &[fast]));
    run_slowly(&mut test);
    assert!(store.is_ordered(ticket, &[fast]) && !store.is_delivered(ticket));
    assert!(store.is_ordered(ticket, &[slow]));
    test.expect(3);
}

/// Awaits each send of a feed for 4 s. Returns the number of sends, and of those that skipped.
fn await_feed(test: &mut Test, size: usize, interval: Duration) -> (u32, u32) {
    let store = test.world.nodes[0].store.clone();
    let (start, audience) = (test.world.now, store.audience(ORDERED));
    let (mut sends, mut skips) = (0, 0);
    while test.world.now < start + 4 * SECOND {
        assert!(test.send(To::All, size).is_ok());
        let ticket = test.request_acknowledgements();
        assert!(test.world.run_until(5 * SECOND, MS, |_| store.is_ordered(ticket, &audience)));
        (sends, skips) = (sends + 1, skips + u32::from(!store.is_delivered(ticket)));
        test.run((start + interval * sends).since(test.world.now));
    }
    (sends, skips)
}

#[test]
fn slow_link_does_not_throttle_a_sender_that_awaits_each_send() {
    let world = deployment(0);
    let mut test = Test::in_world(0, world, 2);
    assert_eq!(await_feed(&mut test, 6000, 20 * MS), (200, 0));
    // Each message takes 50 ms, which is too short to count as falling behind.
    test.world.net.uplink = Some(Uplink { rate: 125_000.0, queue: 100 * MS });
    assert_eq!(await_feed(&mut test, 6000, 200 * MS), (20, 0), "the link is mostly idle");
    assert_eq!(await_feed(&mut test, 6000, 20 * MS).0, 200);
    test.world.net.uplink = None;
    test.expect(420);
    assert_eq!(await_feed(&mut test, 6000, 20 * MS), (200, 0));
}

#[test]
#[ignore = "slow"]
fn slow_uplink_carries_messages_rather_than_retransmissions() {
    for has_tcp in [true, false] {
        let mut test = Test::new(0, 20, 256 << 10);
        test.world.nodes[0].tcp_blocked = !has_tcp;
        test.world.net.uplink = Some(Uplink { rate: 250_000.0, queue: 100 * MS });
        for _ in 0..800 {
            assert!(matches!(test.send(To::All, 10_000), Ok(19) | Err(Status::Limit)));
            test.run(50 * MS);
        }
        assert_eq!(test.world.sum("direct_messages_dropped"), 0);
        println!("{} copies of the 1,000 that fit the link; TCP: {has_tcp}", test.apps.received);
        assert!(test.apps.received > 500);
    }
}

/// One lane may fall back to datagrams, and then gets less of the link than the lane on TCP.
#[test]
fn lane_that_loses_the_shared_uplink_to_a_tcp_lane_keeps_its_backlog() {
    for seed in seeds(3) {
        let mut test = Test::new(seed, 3, 1 << 20);
        test.world.nodes[2].tcp_blocked = true;
        test.world.net.latency = Latency::constant(30 * MS);
        test.run(30 * SECOND);
        test.world.net.uplink = Some(Uplink { rate: 250_000.0, queue: 100 * MS });
        for _ in 0..600 {
            assert!(matches!(test.send(To::All, 50_000), Ok(2) | Err(Status::Limit)));
            test.run(50 * MS);
        }
        assert_eq!(test.world.sum("direct_messages_dropped"), 0, "seed {seed}");
    }
}

#[test]
fn receivers_on_the_senders_host_do_not_hide_its_slow_uplink() {
    let mut test = Test::new(0, 3, 1 << 20);
    let sender = test.world.nodes[0].address;
    for worker in 1..=3 {
        let address = Some(SocketAddr::new(sender.ip(), sender.port() + worker));
        let seeds = vec![sender.to_string()];
        let start = Start { id: format!("w{worker}"), seeds, address, ..Start::default() };
        let node = test.world.spawn(start, |_| ());
        test.apps.listen(&mut test.world, node);
    }
    test.run(5 * SECOND);
    test.world.net.uplink = Some(Uplink { rate: 250_000.0, queue: 100 * MS });
    for _ in 0..400 {
        assert!(matches!(test.send(To::All, 50_000), Ok(5) | Err(Status::Limit)));
        test.run(50 * MS);
    }
    assert_eq!(test.world.sum("direct_messages_dropped"), 0);
}

/// A large frame takes these receivers many RTTs, which must not look like a shared slow link.
#[test]
fn receivers_with_spare_capacity_do_not_wait_for_a_slow_receiver() {
    let mut test = Test::new(0, 5, 4 << 20);
    test.world.net.bandwidth = 3e6;
    test.world.nodes[1].tcp_blocked = true;
    let mut accepted = 0;
    for _ in 0..100 {
        // Node 1 runs only for an instant between pauses, in which it acknowledges one window.
        test.world.pause(1, 200 * MS - MS / 100);
        for _ in 0..4 {
            accepted += usize::from(test.send(To::All, 50_000).is_ok());
            test.run(50 * MS);
        }
    }
    assert_eq!(accepted, 400);
    test.run(30 * SECOND);
    assert_eq!(test.gaps_and_owed(2), (0, 0));
}

#[test]
fn stalled_receiver_keeps_a_backlog_that_a_slow_receiver_needs_too() {
    let mut test = Test::new(0, 3, 1 << 20);
    test.world.net.uplink = Some(Uplink { rate: 100_000.0, queue: 100 * MS });
    test.world.pause(2, 4 * SECOND);
    assert_eq!(test.send(To::All, 800_000), Ok(2));
    test.run(3 * SECOND);
    assert_eq!(test.send(To::All, 800_000), Err(Status::Limit));
    test.expect(2);
}

#[test]
fn streams_of_large_messages_leave_another_sender_its_turn() {
    for seed in seeds(2) {
        let mut test = Test::new(seed, 6, 16 << 20);
        test.world.net.uplink = Some(Uplink { rate: 5e6, queue: 20 * MS });
        for sender in (2..6).cycle().take(4 * 12) {
            test.apps.send(&mut test.world, sender, To::Member("m1"), 1 << 20).unwrap();
        }
        test.run(100 * MS);
        test.apps.request(&mut test.world, 0, To::Member("m1"), (100_000, SECOND)).unwrap();
        test.run(SECOND);
        assert_eq!(test.apps.outcomes, [("ok", 1)].into());
        assert!(test.apps.received < 40, "the streams must outlast the request");
        test.expect(48);
    }
}
