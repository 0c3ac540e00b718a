//! Outages with and without `message_grace`: which messages arrive, and who gets a gap.

use std::sync::Arc;
use std::time::Duration;

use cluster_gossip::store::events::hub::Filter;
use cluster_gossip::store::events::queue::Queue;
use cluster_gossip::store::messages::sending::Outgoing;
use cluster_gossip::{ListenOptions, Status, To};
use gossip_sim::checks::messages::ORDERED;
use gossip_sim::run::{MS, SECOND, seeds};
use gossip_sim::world::Latency;

use super::messages::{LARGE, Test};
use crate::helpers::{deployment, until_dead, until_whole};

const GRACE: Duration = Duration::from_secs(90);

impl Test {
    fn with_grace(seed: u64, grace: Duration, buffer: usize) -> Test {
        let mut world = deployment(seed);
        (world.base.message_grace, world.base.is_message_grace_explicit) = (grace, true);
        world.base.max_message_buffer = buffer;
        Test::in_world(seed, world, 4)
    }

    /// Partitions member 3 from the others until they consider it dead.
    fn cut_off(&mut self) {
        self.world.partition(&[3]);
        until_dead(&mut self.world, self.seed, "m3");
    }

    fn reunite(&mut self) {
        self.world.heal();
        until_whole(&mut self.world, self.seed, 120 * SECOND);
        self.run(5 * SECOND);
    }

    fn gaps_at(&self, node: usize) -> u64 {
        self.world.nodes[node].metric("direct_message_gaps")
    }

    fn listeners_with_grace(&self) -> usize {
        self.world.nodes[0].store.listeners_with_grace(self.world.now, ORDERED).len()
    }
}

#[test]
fn outage_or_pause_of_a_minute_loses_nothing_and_causes_no_gap() {
    for seed in seeds(4) {
        let mut test = Test::with_grace(seed, GRACE, LARGE);
        // The receivers have a part of this message when the outage begins.
        assert_eq!(test.send(To::All, 2 << 20), Ok(3));
        test.run(2 * MS);
        if seed & 2 == 0 {
            test.world.partition(&[2, 3]);
        } else {
            test.world.pause(3, 60 * SECOND);
        }
        let mut receivers = 3;
        for _ in 0..60 {
            receivers = test.send(To::All, 1000).unwrap();
            test.run(SECOND);
        }
        assert!(receivers < 3, "a member within its grace is not counted");
        test.reunite();
        test.expect(3 * 61);
        assert_eq!(test.world.sum("direct_message_gaps"), 0);
    }
}

#[test]
fn member_within_its_grace_gets_named_messages_but_no_work_and_delays_nobody() {
    let mut test = Test::with_grace(0, GRACE, LARGE);
    test.cut_off();
    assert_eq!(test.listeners_with_grace(), 3);
    assert_eq!(test.send(To::Member("m3"), 8), Ok(0));
    (0..6).for_each(|_| assert_eq!(test.send(To::Any, 8), Ok(1)));
    let request = test.apps.request(&mut test.world, 0, To::Member("m3"), (8, SECOND));
    assert_eq!(request.unwrap_err().status(), Status::NotFound);
    let ticket = test.request_acknowledgements();
    test.run(100 * MS);
    assert!(test.world.nodes[0].store.is_sent(ticket));
    assert_eq!(test.apps.received, 6);
    test.reunite();
    test.expect(7);
}

#[test]
fn backplane_queues_a_named_message_only_on_request() {
    let mut world = deployment(0);
    world.base.backplane = true;
    world.base.message_grace = GRACE;
    let mut test = Test::in_world(0, world, 4);
    test.cut_off();
    assert_eq!(test.send(To::Member("m3"), 8), Err(Status::NotFound));
    assert_eq!(test.send(To::MemberWithGrace("m3"), 8), Ok(0));
    test.reunite();
    test.expect(1);
}

/// Cuts member 3 off, sends a request before that is detected, and runs until it is dead.
fn request_into_outage(test: &mut Test, to: To<'_>) {
    test.world.partition(&[3]);
    test.apps.request(&mut test.world, 0, to, (8, 60 * SECOND)).unwrap();
    until_dead(&mut test.world, test.seed, "m3");
    test.run(SECOND);
}

#[test]
fn open_request_to_one_member_rides_out_an_outage() {
    for seed in seeds(2) {
        let mut test = Test::in_world(seed, deployment(seed), 4);
        request_into_outage(&mut test, To::Member("m3"));
        assert!(test.apps.outcomes.is_empty(), "seed {seed}");
        test.reunite();
        assert_eq!(test.apps.outcomes, [("ok", 1)].into(), "seed {seed}");
    }
}

#[test]
fn request_that_times_out_during_an_outage_is_never_handled() {
    for (seed, size) in seeds(2).into_iter().zip([8, 100_000]) {
        let mut test = Test::with_grace(seed, GRACE, LARGE);
        let request = |test: &mut Test, timeout| {
            let to = To::MemberWithGrace("m3");
            test.apps.request(&mut test.world, 0, to, (size, timeout)).unwrap();
        };
        test.world.partition(&[3]);
        // The first is sent and lost. The last waits in the lane, because the receiver is silent.
        request(&mut test, SECOND);
        request(&mut test, 60 * SECOND);
        test.run(2500 * MS);
        request(&mut test, SECOND);
        test.run(5 * SECOND);
        assert_eq!(test.send(To::Member("m3"), 8).map(drop), Ok(()));
        test.reunite();
        assert_eq!(test.apps.outcomes, [("ok", 1), ("silent", 2)].into(), "seed {seed}");
        assert_eq!(test.world.nodes[3].metric("direct_messages_received"), 2, "seed {seed}");
        assert_eq!(test.gaps_at(3), 0, "seed {seed}");
    }
}

#[test]
fn open_request_ends_with_the_grace() {
    let mut test = Test::with_grace(0, 10 * SECOND, LARGE);
    request_into_outage(&mut test, To::Member("m3"));
    test.run(12 * SECOND);
    assert_eq!(test.apps.outcomes, [("departed", 1)].into());
}

#[test]
fn request_to_all_members_ends_at_a_death_within_the_grace() {
    let mut test = Test::with_grace(0, GRACE, LARGE);
    request_into_outage(&mut test, To::Others);
    assert_eq!(test.apps.outcomes, [("departed", 1), ("ok", 2)].into());
}

#[test]
fn backplane_keeps_a_request_open_only_with_an_explicit_grace() {
    for is_explicit in [false, true] {
        let mut world = deployment(0);
        world.base.backplane = true;
        world.base.message_grace = GRACE;
        world.base.is_message_grace_explicit = is_explicit;
        let mut test = Test::in_world(0, world, 4);
        request_into_outage(&mut test, To::Member("m3"));
        assert_eq!(test.apps.outcomes.contains_key("departed"), !is_explicit);
    }
}

#[test]
fn requests_with_grace_ride_out_an_outage_whenever_they_start() {
    let mut world = deployment(0);
    world.base.backplane = true;
    world.base.message_grace = GRACE;
    let mut test = Test::in_world(0, world, 4);
    request_into_outage(&mut test, To::OthersWithGrace);
    for to in [To::MemberWithGrace("m3"), To::AllWithGrace] {
        test.apps.request(&mut test.world, 0, to, (8, 60 * SECOND)).unwrap();
    }
    test.run(SECOND);
    test.reunite();
    assert_eq!(test.apps.outcomes, [("ok", 3 + 1 + 3)].into());
}

#[test]
fn outage_beyond_the_grace_frees_the_buffer_and_causes_a_gap() {
    let mut test = Test::with_grace(0, 10 * SECOND, LARGE);
    test.cut_off();
    assert_eq!(test.send(To::All, 8), Ok(2));
    test.run(12 * SECOND);
    assert_eq!(test.world.nodes[0].metric("direct_message_send_buffer_bytes"), 0);
    assert_eq!(test.send(To::Member("m3"), 8), Err(Status::NotFound));
    test.reunite();
    assert!(matches!(test.gaps_and_owed(3), (1.., 1)));
}

#[test]
fn crashed_or_banned_member_has_no_grace() {
    let mut test = Test::with_grace(0, GRACE, LARGE);
    test.world.kill(2);
    until_dead(&mut test.world, 0, "m2");
    test.cut_off();
    assert_eq!(test.listeners_with_grace(), 2);
    assert_eq!(test.send(To::All, 8), Ok(1));
    test.world.call(0, |engine, now| engine.ban(now, "m3").unwrap());
    test.run(SECOND);
    assert_eq!(test.listeners_with_grace(), 1);
    assert_eq!(test.world.nodes[0].metric("direct_message_send_buffer_bytes"), 0);
}

#[test]
fn full_buffer_drops_kept_messages_instead_of_blocking_the_sender() {
    let mut test = Test::with_grace(0, GRACE, 256 << 10);
    test.cut_off();
    for _ in 0..200 {
        assert_eq!(test.send(To::All, 4000), Ok(2));
        test.run(5 * MS);
    }
    test.reunite();
    assert!(matches!(test.gaps_and_owed(3), (1.., 0)));
    assert_eq!(test.gaps_at(1), 0);
}

#[test]
fn job_that_comes_and_goes_during_an_absence_causes_a_gap() {
    for grace in [Duration::ZERO, GRACE] {
        let mut test = Test::with_grace(0, grace, LARGE);
        test.world.pause(3, 40 * SECOND);
        test.run(25 * SECOND);
        let job = test.world.start("job", &[0], |_| ());
        test.run(SECOND);
        assert_eq!(test.apps.send(&mut test.world, job, To::All, 8), Ok(2));
        test.world.leave(job);
        test.run(20 * SECOND);
        assert!(test.gaps_and_owed(3).0 > 0, "member 0 is a witness; grace {grace:?}");
    }
}

#[test]
fn sender_that_ends_with_kept_messages_causes_a_gap() {
    for has_left in [true, false] {
        let mut test = Test::with_grace(0, 30 * SECOND, LARGE);
        test.cut_off();
        assert_eq!(test.send(To::All, 8), Ok(2));
        if has_left {
            test.world.leave(0);
        } else {
            test.world.lose_host(0);
        }
        test.run(SECOND);
        assert!(!test.world.nodes[0].running());
        test.world.heal();
        test.run(45 * SECOND);
        assert!(test.gaps_and_owed(3).0 > 0, "has left: {has_left}");
    }
}

#[test]
fn isolated_listener_gets_a_gap_although_no_witness_survives() {
    for has_left in [true, false] {
        let mut test = Test::with_grace(0, 30 * SECOND, LARGE);
        test.cut_off();
        assert_eq!(test.send(To::All, 8), Ok(2));
        for node in 0..3 {
            if has_left {
                test.world.leave(node);
            } else {
                test.world.lose_host(node);
            }
        }
        test.run(90 * SECOND);
        assert!(test.gaps_and_owed(3).0 > 0, "has left: {has_left}");
        assert_eq!(test.apps.at_rest(&test.world), Ok(()));
    }
}

#[test]
fn lost_host_causes_no_gap() {
    let mut test = Test::with_grace(0, 10 * SECOND, LARGE);
    assert_eq!(test.send(To::All, 8), Ok(3));
    test.expect(3);
    test.world.lose_host(0);
    test.run(30 * SECOND);
    assert_eq!(test.world.sum("direct_message_gaps"), 0);
}

#[test]
fn reunion_with_a_member_without_a_grace_causes_gaps_on_both_sides() {
    let mut test = Test::with_grace(0, GRACE, LARGE);
    let other = test.world.start("other", &[0], |it| it.message_grace = Duration::ZERO);
    test.apps.listen(&mut test.world, other);
    test.run(10 * SECOND);
    test.world.partition(&[other]);
    test.run(30 * SECOND);
    test.reunite();
    assert!(test.gaps_at(1) > 0 && test.gaps_at(other) > 0);
}

#[test]
fn topic_that_is_opened_during_an_outage_gets_a_gap() {
    let mut test = Test::with_grace(0, GRACE, LARGE);
    test.world.partition(&[0]);
    until_dead(&mut test.world, 0, "m0");
    test.apps.listen(&mut test.world, 0);
    test.run(5 * SECOND);
    assert_eq!(test.apps.send(&mut test.world, 1, To::Others, 8), Ok(2));
    test.reunite();
    assert!(test.apps.ledger.gaps_and_owed((1, 0)).0 > 0);
}

#[test]
fn own_death_causes_a_gap_also_for_a_listener_that_skips_its_own_node() {
    let mut test = Test::with_grace(0, Duration::ZERO, LARGE);
    let queue = Queue::new(0);
    let filter = Filter::listener("t", ListenOptions::new().no_self());
    test.world.nodes[0].store.listen(test.world.now, filter, &queue, (1 << 40, 0)).unwrap();
    test.world.pause(0, 25 * SECOND);
    test.run(30 * SECOND);
    let events = queue.take(0, Some(Duration::ZERO), &|| test.world.now).unwrap();
    assert!(events[0].entry.as_ref().is_some_and(|view| view.gap && view.member() == "m0"));
}

#[test]
fn topic_that_is_opened_during_a_brief_outage_gets_a_gap_only_from_its_senders() {
    for seed in seeds(4) {
        let mut test = Test::with_grace(seed, GRACE, LARGE);
        assert_eq!(test.apps.send(&mut test.world, 2, To::Others, 8), Ok(2));
        test.run(100 * MS);
        test.world.partition(&[0]);
        test.apps.listen(&mut test.world, 0);
        let ticket = test.world.nodes[0].store.request_listening();
        test.world.call(0, |engine, now| engine.handle_dirty(now));
        test.run(600 * MS);
        assert!(test.world.nodes[0].store.is_listening(ticket));
        assert_eq!(test.apps.send(&mut test.world, 1, To::Others, 8), Ok(2));
        test.reunite();
        let gaps = [1, 2, 3].map(|sender| test.apps.ledger.gaps_and_owed((sender, 0)).0);
        assert_eq!(gaps, [1, 0, 0]);
        assert_eq!(test.apps.at_rest(&test.world), Ok(()));
    }
}

#[test]
fn topic_that_waits_in_the_socket_of_a_paused_sender_gets_a_gap() {
    for seed in seeds(4) {
        let mut test = Test::with_grace(seed, GRACE, LARGE);
        test.world.pause(1, 2 * SECOND);
        test.run(100 * MS);
        test.apps.listen(&mut test.world, 0);
        test.run(1800 * MS);
        // The application runs before the engine has read its socket.
        assert_eq!(test.apps.send(&mut test.world, 1, To::Others, 8), Ok(2));
        test.reunite();
        assert_eq!(test.apps.ledger.gaps_and_owed((1, 0)).0, 1, "seed {seed}");
    }
}

/// Unlike a paused sender, this one fires its timers on time.
#[test]
fn topic_that_waits_in_the_socket_of_a_starved_sender_gets_a_gap() {
    for seed in seeds(4) {
        let mut test = Test::with_grace(seed, GRACE, LARGE);
        test.world.slow(1, 40 * MS);
        for _ in 0..100 {
            assert!(test.apps.send(&mut test.world, 2, To::Others, 8).is_ok());
            test.run(2 * MS);
        }
        test.apps.listen(&mut test.world, 0);
        test.run(SECOND);
        assert_eq!(test.apps.send(&mut test.world, 1, To::Others, 8), Ok(2), "seed {seed}");
        test.run(5 * SECOND);
        test.world.slow(1, Duration::ZERO);
        test.reunite();
        assert_eq!(test.apps.ledger.gaps_and_owed((1, 0)).0, 1, "seed {seed}");
    }
}

/// The newcomer's entries wait in the sender's socket, so they look as new as the broadcast.
#[test]
fn member_that_joins_during_a_senders_pause_gets_a_gap() {
    for seed in seeds(64) {
        let mut test = Test::with_grace(seed, GRACE, LARGE);
        let newcomer = test.world.start("newcomer", &[0, 1], |_| ());
        test.apps.listen(&mut test.world, newcomer);
        test.world.run(MS / 4 * (seed % 16) as u32);
        test.world.pause(1, 1500 * MS);
        test.world.run(1500 * MS + MS / 4 * (seed / 16) as u32);
        let receivers = test.apps.send(&mut test.world, 1, To::Others, 8).unwrap();
        test.reunite();
        assert!(receivers == 3 || test.gaps_at(newcomer) > 0, "seed {seed}");
    }
}

#[test]
fn sender_that_leaves_without_ever_receiving_a_topic_causes_a_gap() {
    for seed in seeds(4) {
        let mut test = Test::with_grace(seed, GRACE, LARGE);
        (0..4).filter(|node| *node != 1).for_each(|node| test.world.cuts.one_way(node, 1));
        test.apps.listen(&mut test.world, 0);
        test.apps.await_listening(&mut test.world, 0);
        test.run(400 * MS);
        assert_eq!(test.apps.send(&mut test.world, 1, To::Others, 8), Ok(2));
        test.world.leave(1);
        test.run(10 * SECOND);
        assert!(test.apps.ledger.gaps_and_owed((1, 0)).0 > 0, "seed {seed}");
    }
}

/// The listener has declared the sender dead, and may have removed it from its member table.
#[test]
fn sender_that_wakes_and_leaves_without_meeting_a_newcomer_causes_a_gap() {
    for seed in seeds(4) {
        let mut world = deployment(seed);
        world.base.message_grace = GRACE;
        world.base.departed_grace = if seed % 2 == 0 { 3 * SECOND } else { GRACE };
        let mut test = Test::in_world(seed, world, 4);
        test.world.pause(1, 40 * SECOND);
        let newcomer = test.world.start("newcomer", &[0], |_| ());
        test.apps.listen(&mut test.world, newcomer);
        test.apps.await_listening(&mut test.world, newcomer);
        test.world.cuts.one_way(newcomer, 1);
        test.world.cuts.one_way(1, newcomer);
        test.run(40 * SECOND);
        let gaps = test.gaps_at(newcomer);
        test.apps.send(&mut test.world, 1, To::Others, 8).unwrap();
        test.world.leave(1);
        test.run(10 * SECOND);
        assert!(test.gaps_at(newcomer) > gaps, "seed {seed}");
    }
}

#[test]
fn sender_that_leaves_names_a_listener_whose_topics_it_has_removed() {
    for seed in seeds(4) {
        let mut world = deployment(seed);
        (world.base.message_grace, world.base.departed_grace) = (GRACE, 3 * SECOND);
        let mut test = Test::in_world(seed, world, 4);
        test.world.pause(3, 30 * SECOND);
        // This message waits in the listener's socket, so the lane itself loses nothing.
        assert_eq!(test.send(To::All, 8), Ok(3));
        test.run(28 * SECOND);
        assert_eq!(test.send(To::All, 8), Ok(2));
        test.world.leave(0);
        test.run(15 * SECOND);
        assert!(test.gaps_and_owed(3).0 > 0, "seed {seed}");
    }
}

#[test]
fn joining_a_busy_topic_causes_no_gap() {
    for seed in seeds(4) {
        let mut test = Test::with_grace(seed, GRACE, LARGE);
        let newcomer = test.world.start("newcomer", &[0], |_| ());
        for node in [0, newcomer] {
            test.apps.listen(&mut test.world, node);
            test.world.nodes[node].store.request_listening();
            test.world.call(node, |engine, now| engine.handle_dirty(now));
        }
        for _ in 0..500 {
            test.apps.send(&mut test.world, 1, To::Others, 8).unwrap();
            test.run(2 * MS);
        }
        assert_eq!(test.listeners_with_grace(), 5);
        assert_eq!(test.world.sum("direct_message_gaps"), 0);
    }
}

/// When a broadcast is sent, relative to the call that opens a listener.
#[derive(Clone, Copy, PartialEq)]
enum Sent {
    Before,
    During,
    After,
}

impl Test {
    fn broadcast_on_new_topic(&mut self, node: usize) {
        let message = Outgoing { to: To::All, topic: "new", type_url: "", value: &[] };
        assert_eq!(self.world.nodes[node].store.send(self.world.now, message), Ok(0));
        self.world.call(node, |engine, now| engine.handle_dirty(now));
    }

    fn listen_on_new_topic(&mut self, node: usize, options: ListenOptions, sub: u64) -> Arc<Queue> {
        let (filter, queue) = (Filter::listener("new", options), Queue::new(0));
        self.world.nodes[node].store.listen(self.world.now, filter, &queue, (sub, 0)).unwrap();
        self.world.call(node, |engine, now| engine.handle_dirty(now));
        queue
    }
}

/// Member 3 opens these listeners on a new topic, whose packets take `transit`, and member 0
/// broadcasts on it. Returns whether member 3 gets a gap.
fn has_gap(
    (seed, grace): (u64, Duration),
    listeners: &[ListenOptions],
    sent: Sent,
    transit: Duration,
) -> bool {
    let mut test = Test::with_grace(seed, grace, LARGE);
    if sent == Sent::Before {
        test.broadcast_on_new_topic(0);
        test.run(50 * MS);
    }
    let usual = std::mem::replace(&mut test.world.net.latency, Latency::constant(transit));
    let arrival = test.world.now + transit;
    let queues = listeners.iter().zip(1..).map(|(it, sub)| test.listen_on_new_topic(3, *it, sub));
    let _queues: Vec<_> = queues.collect();
    if listeners == [ListenOptions::new()] {
        let ticket = test.world.nodes[3].store.request_listening();
        test.world.call(3, |engine, now| engine.handle_dirty(now));
        test.run(100 * MS);
        if sent == Sent::During {
            test.broadcast_on_new_topic(0);
        }
        assert!(test.world.run_until(SECOND, MS, |it| it.nodes[3].store.is_listening(ticket)));
    }
    if sent == Sent::After {
        test.broadcast_on_new_topic(0);
    }
    // The delay ends just before the topic arrives, so that no other packet overtakes it by much.
    test.run(arrival.since(test.world.now).saturating_sub(MS));
    test.world.net.latency = usual;
    test.run(3 * SECOND);
    test.gaps_at(3) > 0
}

fn with_and_without_grace() -> impl Iterator<Item = (u64, Duration)> {
    seeds(4).into_iter().zip([GRACE, Duration::ZERO].into_iter().cycle())
}

#[test]
fn listener_that_does_not_wait_gets_a_gap_only_for_a_broadcast_after_its_start() {
    let listeners = [ListenOptions::new().no_wait()];
    for case in with_and_without_grace() {
        for transit in [MS, 700 * MS] {
            assert!(has_gap(case, &listeners, Sent::After, transit), "{case:?}, {transit:?}");
            assert!(!has_gap(case, &listeners, Sent::Before, transit), "{case:?}, {transit:?}");
        }
    }
}

#[test]
fn listener_that_does_not_wait_gets_a_gap_although_an_earlier_listener_is_not_in_effect() {
    let [later, no_wait] = [ListenOptions::new().wait_later(), ListenOptions::new().no_wait()];
    for case in with_and_without_grace() {
        assert!(!has_gap(case, &[later], Sent::After, MS), "{case:?}");
        assert!(has_gap(case, &[later, no_wait], Sent::After, MS), "{case:?}");
    }
}

/// The sender sees a topic that seems new, because an entry's age excludes its time in transit.
#[test]
fn listener_whose_wait_ends_during_a_latency_spike_gets_a_gap_only_for_a_later_broadcast() {
    for case in with_and_without_grace() {
        let gaps = [Sent::Before, Sent::During, Sent::After]
            .map(|sent| has_gap(case, &[ListenOptions::new()], sent, 700 * MS));
        assert_eq!(gaps, [false, false, true], "{case:?}");
    }
}

#[test]
fn sender_that_leaves_repeats_a_lost_report_instead_of_causing_a_gap() {
    for seed in seeds(4) {
        let mut test = Test::with_grace(seed, GRACE, LARGE);
        let job = test.world.start("job", &[0], |_| ());
        test.run(3 * SECOND);
        test.broadcast_on_new_topic(job);
        test.run(SECOND);

        test.world.cuts.one_way(job, 3);
        let _queue = test.listen_on_new_topic(3, ListenOptions::new().no_wait(), 1);
        assert!(test.world.run_until(SECOND, MS, |world| {
            !world.nodes[job].store.listeners(world.now, Some("new")).is_empty()
        }));
        test.world.leave(job);
        test.run(50 * MS);
        test.world.heal();
        test.run(10 * SECOND);
        assert_eq!(test.gaps_at(3), 0, "seed {seed}");
    }
}
