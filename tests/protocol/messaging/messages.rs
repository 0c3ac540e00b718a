//! Messages and requests under packet loss, pauses, partitions and full buffers.

use std::time::Duration;

use cluster_gossip::config::settings::Settings;
use cluster_gossip::store::events::hub::Filter;
use cluster_gossip::store::events::queue::Queue;
use cluster_gossip::wire::envelope::{Envelope, Kind};
use cluster_gossip::wire::frame::{Frame, Messages, MessagesAck};
use cluster_gossip::{ListenOptions, Status, To};
use gossip_sim::checks::messages::{Messengers, WORK};
use gossip_sim::faults::forge::{Forger, raw};
use gossip_sim::faults::forged_messages;
use gossip_sim::run::{MS, SECOND, cluster, converge, must, seeds};
use gossip_sim::world::{Carries, Firewall, Latency, Proxy, World};

use crate::helpers::{deployment, noise, until_dead, until_whole};

/// A cluster in which all members but the first listen.
pub(super) struct Test {
    pub seed: u64,
    pub world: World,
    pub apps: Messengers,
}

impl Test {
    pub(super) fn new(seed: u64, members: usize, buffer: usize) -> Test {
        let mut world = deployment(seed);
        world.base.max_message_buffer = buffer;
        world.base.departed_grace = 30 * SECOND;
        Test::in_world(seed, world, members)
    }

    pub(super) fn in_world(seed: u64, mut world: World, members: usize) -> Test {
        println!("seed {seed}");
        let mut apps = Messengers::default();
        cluster(&mut world, members);
        converge(&mut world, seed, 60 * SECOND);
        world.run(5 * SECOND);
        apps.start(&world, 0);
        (1..members).for_each(|node| apps.listen(&mut world, node));
        world.run(2 * SECOND);
        Test { seed, world, apps }
    }

    pub(super) fn send(&mut self, to: To<'_>, size: usize) -> Result<usize, Status> {
        self.apps.send(&mut self.world, 0, to, size).map_err(|error| error.status())
    }

    pub(super) fn request_acknowledgements(&mut self) -> u64 {
        let ticket = self.world.nodes[0].store.request_acknowledgements();
        self.world.call(0, |engine, now| engine.handle_dirty(now));
        ticket
    }

    pub(super) fn run(&mut self, time: Duration) {
        let end = self.world.now + time;
        while self.world.now < end {
            self.world.run(time.min(5 * MS));
            must(self.seed, self.apps.poll(&mut self.world));
        }
    }

    /// Runs until `count` messages have arrived, and checks that none is missing.
    pub(super) fn expect(&mut self, count: usize) {
        let start = self.world.now;
        while self.apps.received < count && self.world.now < start + 120 * SECOND {
            self.run(10 * MS);
        }
        println!("{count} messages after {:?}", self.world.now.since(start));
        self.run(3 * SECOND);
        assert_eq!(self.apps.received, count);
        must(self.seed, self.apps.at_rest(&self.world));
    }

    /// Lets member 1 ask member 0, and returns the ID with which member 0 can reply.
    fn open_request(&mut self) -> u64 {
        let queue = Queue::new(0);
        let filter = Filter::listener(WORK, ListenOptions::new().replies());
        self.world.nodes[0].store.listen(self.world.now, filter, &queue, (1 << 40, 0)).unwrap();
        self.world.call(0, |engine, now| engine.handle_dirty(now));
        self.run(SECOND);
        self.apps.request(&mut self.world, 1, To::Member("m0"), (8, 5 * SECOND)).unwrap();
        self.run(100 * MS);
        let now = self.world.now;
        let events = queue.take(0, Some(Duration::ZERO), &|| now).unwrap();
        events[0].entry.as_ref().unwrap().entry.seq()
    }

    fn forge(&mut self, from: usize, to: usize, frame: &Frame<'_>) {
        Forger::member(&self.world, from).send(&mut self.world, to, &[raw(frame)]);
    }

    pub(super) fn gaps_and_owed(&self, node: usize) -> (usize, usize) {
        self.apps.ledger.gaps_and_owed((0, node))
    }
}

pub(super) const LARGE: usize = 64 << 20;

#[test]
fn hundred_thousand_messages_arrive_once_and_in_order_at_20_percent_loss() {
    for seed in seeds(2) {
        let mut test = Test::new(seed, 2, LARGE);
        // The simulator's streams lose nothing, so even seeds must do without them.
        test.world.nodes[1].tcp_blocked = seed % 2 == 0;
        let net = &mut test.world.net;
        (net.loss, net.duplicate, net.reorder, net.reorder_by) = (0.2, 0.02, 0.05, 2 * MS);
        for _ in 0..2000 {
            (0..50).for_each(|_| assert_eq!(test.send(To::All, 100), Ok(1)));
            test.run(MS);
        }
        test.expect(100_000);
        assert_eq!(test.gaps_and_owed(1), (0, 0));
        assert!(test.world.sum("direct_message_retransmits") > 0);
    }
}

#[test]
fn reordering_alone_causes_few_retransmissions() {
    let mut test = Test::new(0, 2, LARGE);
    test.world.net.latency = Latency::exponential(MS / 5, 3 * MS);
    test.world.nodes[1].tcp_blocked = true;
    test.run(60 * SECOND);
    assert_eq!(test.send(To::All, 2 << 20), Ok(1));
    test.expect(1);
    let [all, repeated] =
        ["frames_sent_messages", "direct_message_retransmits"].map(|name| test.world.sum(name));
    assert!(repeated < all / 4, "{repeated} of {all}");
}

#[test]
fn largest_message_arrives_with_tcp_and_through_an_mtu_black_hole() {
    for (seed, datagram_max) in [(0, usize::MAX), (2, 600)] {
        let mut test = Test::new(seed, 2, LARGE);
        test.world.nodes[1].datagram_max = datagram_max;
        assert_eq!(test.send(To::All, (4 << 20) + 1), Err(Status::ValueTooLarge));
        assert_eq!(test.send(To::All, 4 << 20), Ok(1));
        test.expect(1);
    }
}

#[test]
fn frame_lost_on_tcp_is_retransmitted_while_later_frames_arrive() {
    let mut test = Test::new(0, 2, LARGE);
    assert_eq!(test.send(To::All, 8), Ok(1));
    test.expect(1);
    test.world.nodes[0].proxy = Some(Proxy { carries: Carries::Closes, is_local: false });
    assert_eq!(test.send(To::All, 20_000), Ok(1));
    test.world.nodes[0].proxy = None;
    for _ in 0..40 {
        assert_eq!(test.send(To::All, 8), Ok(1));
        test.run(50 * MS);
    }
    assert_eq!(test.apps.received, 42);
}

#[test]
fn paused_receivers_delay_nobody_and_catch_up() {
    for seed in seeds(2) {
        let mut test = Test::new(seed, 21, LARGE);
        (1..=4).for_each(|node| test.world.pause(node, 2 * SECOND));
        for sent in 1..=300 {
            assert_eq!(test.send(To::All, 1000), Ok(20));
            test.run(5 * MS);
            assert_eq!(test.apps.received, 16 * sent);
        }
        (0..32).for_each(|_| assert_eq!(test.send(To::Any, 8), Ok(1)));
        test.run(5 * MS);
        assert_eq!(test.apps.received, 16 * 300 + 32, "To::Any avoids paused members");
        test.expect(20 * 300 + 32);
    }
}

#[test]
fn full_send_buffer_pushes_back_and_then_drops_only_the_stalled_receiver() {
    let mut test = Test::new(0, 3, 256 << 10);
    test.world.pause(1, 3 * SECOND);
    while test.send(To::All, 4000).is_ok() {
        test.run(MS);
    }
    assert_eq!(test.send(To::All, 4000), Err(Status::Limit));
    assert_eq!(test.send(To::Member("m2"), 4000), Ok(1), "the reserve serves other members");
    assert!(test.world.nodes[0].metric("direct_message_send_buffer_bytes") <= 256 << 10);
    while test.send(To::All, 4000).is_err() {
        test.run(10 * MS);
    }
    assert!(test.world.is_paused(1));
    test.run(5 * SECOND);
    assert!(matches!(test.gaps_and_owed(1), (1.., 0)));
    assert_eq!(test.gaps_and_owed(2), (0, 0));
}

#[test]
fn receiver_that_lags_behind_the_others_is_dropped_but_a_lone_one_pushes_back() {
    for members in [3, 2] {
        let mut test = Test::new(0, members, 4 << 20);
        test.world.nodes[1].tcp_blocked = true;
        for _ in 0..20 {
            // Node 1 runs only for an instant between pauses, in which it acknowledges one window.
            test.world.pause(1, 200 * MS - MS / 100);
            for _ in 0..40 {
                assert!(matches!(test.send(To::All, 20_000), Ok(_) | Err(Status::Limit)));
                test.run(5 * MS);
            }
        }
        test.run(10 * SECOND);
        let (gaps, owed) = test.gaps_and_owed(1);
        assert_eq!((gaps > 0, owed), (members == 3, 0), "{members} members");
        assert_eq!(test.gaps_and_owed(members - 1), (0, 0));
    }
}

#[test]
fn slow_listener_loses_its_oldest_messages_behind_one_gap() {
    let mut test = Test::new(0, 2, 256 << 10);
    let settings =
        Settings { max_message_buffer: LARGE, ..(*test.world.nodes[0].settings).clone() };
    test.world.call(0, |engine, now| engine.reconfigure(now, settings.into()));
    for _ in 0..1000 {
        assert_eq!(test.send(To::All, 1000), Ok(1));
        // Fast enough that some messages arrive in bundles.
        test.world.run(MS / 100);
    }
    test.world.run(SECOND);
    assert!(test.world.nodes[1].metric("direct_message_receive_buffer_bytes") <= 256 << 10);
    test.run(SECOND);
    assert_eq!(test.gaps_and_owed(1), (1, 0));
    assert_eq!(test.world.sum("direct_messages_dropped") as usize + test.apps.received, 1000);
}

#[test]
fn large_messages_of_many_senders_take_turns_in_a_small_receive_buffer() {
    let mut test = Test::new(0, 9, 1 << 20);
    for node in 2..9 {
        test.apps.send(&mut test.world, node, To::Member("m1"), 300_000).unwrap();
    }
    test.expect(7);
}

#[test]
fn partition_causes_a_gap_whether_or_not_messages_follow() {
    for seed in seeds(8) {
        // Within a grace, the messages would arrive instead.
        let mut world = deployment(seed);
        (world.base.message_grace, world.base.max_message_buffer) = (Duration::ZERO, LARGE);
        world.base.departed_grace = 30 * SECOND;
        let mut test = Test::in_world(seed, world, 4);
        assert_eq!(test.send(To::All, 8), Ok(3));
        test.expect(3);
        test.world.partition(&[3]);
        until_dead(&mut test.world, seed, "m3");
        assert_eq!(test.send(To::All, 8), Ok(2));
        assert_eq!(test.send(To::Member("m3"), 8), Err(Status::NotFound));
        // After departed_grace, the sender must first get the listener's topics again.
        test.world.run(if seed & 2 == 0 { SECOND } else { 60 * SECOND });
        test.world.heal();
        while seed & 4 == 0 && test.send(To::All, 8) != Ok(3) {
            let is_back = |w: &World| w.nodes[0].store.members.present() == 4;
            test.world.run_until(SECOND, MS / 5, is_back);
            test.run(MS / 10);
        }
        until_whole(&mut test.world, seed, 120 * SECOND);
        test.run(5 * SECOND);
        assert!(test.gaps_and_owed(3).0 > 0);
        must(seed, test.apps.at_rest(&test.world));
    }
}

#[test]
fn publisher_that_leaves_right_after_syncing_loses_nothing() {
    for seed in seeds(10) {
        let mut test = Test::new(seed, 6, LARGE);
        test.world.net.loss = 0.05;
        let node = test.world.start("publisher", &[0], |_| ());
        assert!(test.world.run_until(30 * SECOND, MS / 10, |w| w.nodes[node].store.is_synced()));
        // This member may first hear of the publisher after it has left.
        test.world.pause(5, 600 * MS);
        for _ in 0..100 {
            assert_eq!(test.apps.send(&mut test.world, node, To::All, 1000), Ok(5));
        }
        test.world.leave(node);
        test.expect(500);
    }
}

#[test]
fn flush_outlasts_leave_timeout_only_for_receivers_that_make_progress() {
    let mut test = Test::new(0, 3, LARGE);
    (test.world.net.loss, test.world.nodes[1].tcp_blocked) = (0.2, true);
    test.world.pause(2, 20 * SECOND);
    (0..100).for_each(|_| assert_eq!(test.send(To::All, 200_000), Ok(2)));
    test.world.leave(0);
    test.run(1200 * MS);
    assert!(test.apps.received < 100);
    test.run(15 * SECOND);
    assert_eq!(test.apps.received, 100);
    assert!(test.world.nodes[0].store.state_and_why().1.contains("lost: m2 did not acknowledge"));
    test.run(20 * SECOND);
    assert_eq!(test.gaps_and_owed(2), (1, 100));
}

#[test]
fn last_messages_outlast_a_rejecting_firewall_or_are_reported_as_lost() {
    for (outage, arrives) in [(300 * MS, true), (3 * SECOND, false)] {
        let mut test = Test::new(0, 3, LARGE);
        test.world.cuts.firewall = Firewall::Rejects;
        test.world.partition(&[2]);
        assert_eq!(test.send(To::All, 100), Ok(2));
        test.world.leave(0);
        test.run(outage);
        test.world.heal();
        test.run(20 * SECOND);
        assert_eq!(test.world.nodes[0].store.leave_result(), Some(arrives));
        assert_eq!(test.gaps_and_owed(2).1, usize::from(!arrives));
        assert_eq!(test.gaps_and_owed(2).0 == 0, arrives);
    }
}

#[test]
fn senders_that_stop_together_do_not_wait_for_each_other() {
    for seed in seeds(25) {
        let mut test = Test::new(seed, 4, LARGE);
        for node in 0..4 {
            for sender in node..4 {
                _ = test.apps.send(&mut test.world, sender, To::All, 100);
            }
            test.world.leave(node);
            test.run(MS / 5 * (seed % 25) as u32);
        }
        test.run(900 * MS);
        for node in &test.world.nodes {
            assert_eq!(node.store.leave_result(), Some(true), "seed {seed}");
        }
    }
}

#[test]
fn rolling_restart_fails_no_request() {
    for seed in seeds(4) {
        let mut test = Test::new(seed, 4, LARGE);
        for step in 0..600 {
            if step % 200 == 0 {
                let new = test.world.start(&format!("new{step}"), &[0], |_| ());
                test.apps.listen(&mut test.world, new);
            } else if step % 200 == 100 {
                test.world.leave(1 + step / 200);
            }
            test.apps.request(&mut test.world, 0, To::Any, (100, SECOND)).unwrap();
            test.run(MS / 5);
        }
        test.expect(0);
        assert_eq!(test.apps.outcomes, [("failed", 120), ("ok", 480)].into());
    }
}

#[test]
fn request_tells_who_replied_departed_and_stayed_silent() {
    let mut test = Test::new(0, 4, LARGE);
    test.world.kill(1);
    test.world.pause(2, 4 * SECOND);
    test.apps.request(&mut test.world, 0, To::All, (8, 3 * SECOND)).unwrap();
    test.run(5 * SECOND);
    assert_eq!(test.apps.outcomes, [("departed", 1), ("ok", 1), ("silent", 1)].into());
}

#[test]
fn wait_for_listeners_skips_a_paused_peer() {
    let mut test = Test::new(0, 6, LARGE);
    test.world.pause(5, 3 * SECOND);
    test.apps.listen(&mut test.world, 0);
    let ticket = test.world.nodes[0].store.request_listening();
    test.world.call(0, |engine, now| engine.handle_dirty(now));
    let is_known = |world: &World| world.nodes[0].store.is_listening(ticket);
    assert!(!test.world.run_until(200 * MS, MS, is_known));
    assert!(test.world.run_until(80 * MS, MS, is_known));
    for node in 1..5 {
        assert_eq!(test.apps.send(&mut test.world, node, To::Member("m0"), 8), Ok(1));
    }
}

#[test]
fn stall_of_a_shared_host_does_not_get_a_peer_skipped() {
    for stall in (200..400).step_by(20).map(|millis| millis * MS) {
        let mut test = Test::new(0, 2, LARGE);
        let store = test.world.nodes[0].store.clone();
        test.world.pause(1, stall + 20 * MS);
        assert_eq!(test.send(To::All, 8), Ok(1));
        let sent = test.request_acknowledgements();
        test.apps.listen(&mut test.world, 0);
        let listening = store.request_listening();
        test.world.call(0, |engine, now| engine.handle_dirty(now));
        test.world.pause(0, stall);
        test.world.run(stall + 15 * MS);
        let ends = || (store.is_listening(listening), store.is_delivered(sent));
        assert_eq!(ends(), (false, false), "after {stall:?}");
        assert!(test.world.run_until(SECOND, MS, |_| ends() == (true, true)));
    }
}

#[test]
fn joining_node_waits_for_a_paused_peer_only_once() {
    for seed in seeds(24) {
        let members = [2, 3, 6][seed as usize % 3];
        let mut test = Test::new(seed, members, LARGE);
        test.world.pause(1, 3 * SECOND);
        let node = test.world.start("new", &[0], |_| ());
        test.apps.listen(&mut test.world, node);
        let store = test.world.nodes[node].store.clone();
        let ticket = store.request_listening();
        assert!(!test.world.run_until(240 * MS, MS, |_| store.is_listening(ticket)));
        assert!(test.world.run_until(60 * MS, MS, |_| store.is_listening(ticket)));
        assert_eq!(test.send(To::Member("new"), 8), Ok(1));
    }
}

/// Member 0 never listens.
#[test]
fn idle_cluster_and_members_without_listeners_get_no_message_frames() {
    let mut test = Test::new(0, 4, LARGE);
    let frames = |w: &World| w.sum("frames_sent_messages") + w.sum("frames_sent_messages_ack");
    let split_and_heal = |test: &mut Test| {
        test.world.partition(&[0]);
        until_dead(&mut test.world, 0, "m0");
        test.world.heal();
        until_whole(&mut test.world, 0, 120 * SECOND);
        test.run(5 * SECOND);
    };
    split_and_heal(&mut test);
    assert_eq!(frames(&test.world), 0);
    assert_eq!(test.apps.send(&mut test.world, 1, To::Others, 8), Ok(2));
    split_and_heal(&mut test);
    test.world.run(60 * SECOND);
    assert_eq!(frames(&test.world), 4, "one frame and one acknowledgement per receiver");
}

fn data_frame(offset: u64, bytes: &[u8]) -> Frame<'_> {
    Frame::Messages(Messages { is_urgent: false, serial: offset + 1, base: 0, offset, bytes })
}

#[test]
fn frame_full_of_gap_markers_reports_one_gap() {
    let (mut test, mut bytes) = (Test::new(0, 2, LARGE), Vec::new());
    Envelope { kind: Kind::Gap, topic: "", type_url: "", value: &[] }.put(&mut bytes);
    test.forge(0, 1, &data_frame(0, &bytes.repeat(100)));
    test.world.run(SECOND);
    assert_eq!(test.world.nodes[1].metric("direct_message_gaps"), 1);
}

#[test]
fn lane_keeps_a_bounded_number_of_out_of_order_frames() {
    let mut test = Test::new(0, 2, LARGE);
    let [first, second] = [1..5000, 5000..5100].map(|numbers| {
        for number in numbers {
            test.forge(0, 1, &data_frame(2 * number, &[0]));
            test.world.run(MS / 10);
        }
        test.world.nodes[1].metric("direct_message_receive_buffer_bytes")
    });
    assert!(first > 0);
    assert_eq!(first, second);
}

#[test]
fn bytes_that_the_receiver_acknowledged_but_lacks_are_retransmitted() {
    let mut test = Test::new(0, 2, LARGE);
    test.world.net.loss = 1.0;
    assert_eq!(test.send(To::All, 100), Ok(1));
    test.run(MS);
    test.world.net.loss = 0.0;
    let ranges = std::iter::once(0..1000).collect();
    let ack = MessagesAck { is_full: false, serial: 1, next: 0, ranges };
    test.forge(1, 0, &Frame::MessagesAck(ack));
    test.expect(1);
}

#[test]
fn failure_fits_after_messages_have_filled_the_send_buffer() {
    let mut test = Test::new(0, 5, 64 << 10);
    let request = test.open_request();
    // The first backlog fills the buffer, and the others fill its reserve.
    for node in 2..5 {
        test.world.pause(node, SECOND);
        while test.send(To::Member(&format!("m{node}")), 8).is_ok() {
            test.world.run(MS / 10);
        }
    }
    let (store, now) = (&test.world.nodes[0].store, test.world.now);
    let error = store.reply(now, request, "", &[0; 100]).unwrap_err();
    assert_eq!(store.reply_error(now, request, error.message()), Ok(()));
    assert!(error.message().starts_with("the reply does not fit"), "{error}");
}

#[test]
fn reply_after_the_flush_is_dropped_whole() {
    let mut test = Test::new(0, 2, LARGE);
    let request = test.open_request();
    test.world.leave(0);
    // The drain ends after leave_timeout, and the node then repeats its departure notice.
    test.world.pause(1, 3 * SECOND);
    let timeout = test.world.nodes[0].settings.leave_timeout;
    test.world.run(timeout + 5 * MS);
    test.world.nodes[0].store.reply(test.world.now, request, "", &[0; 100_000]).unwrap();
    test.world.call(0, |engine, now| engine.handle_dirty(now));
    test.run(10 * SECOND);
    assert_eq!(test.world.nodes[0].metric("direct_messages_dropped"), 1);
    assert_eq!(test.gaps_and_owed(1), (0, 0));
}

#[test]
fn arbitrary_frames_harm_only_their_own_lane() {
    for seed in seeds(40) {
        // Small bytes are likely to be valid lengths, kinds and offsets.
        let mask = [0x07, 0x0f, 0x87, 0xff][seed as usize % 4];
        let input: Vec<u8> = noise(seed as usize, 1000).iter().map(|byte| byte & mask).collect();
        must(seed, forged_messages::play(&input));
    }
}
