//! Which listener gets a message: routing keys, many listeners on one node, and missing paths.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use cluster_gossip::store::entries::entry::EntryView;
use cluster_gossip::store::events::hub::Filter;
use cluster_gossip::store::events::queue::Queue;
use cluster_gossip::store::members::owners::Choice;
use cluster_gossip::store::messages::requests::Request;
use cluster_gossip::store::messages::sending::Outgoing;
use cluster_gossip::{ListenOptions, ReplyStatus, Status, To};
use gossip_sim::run::{MS, SECOND, cluster, converge, seeds};
use gossip_sim::world::World;

use crate::helpers::{deployment, warnings};

const TIMEOUT: Duration = Duration::from_secs(10);

/// A cluster whose member 0 sends, and whose listeners the test reads by hand.
struct Test {
    world: World,
    /// Each listener with its node.
    listeners: Vec<(usize, Arc<Queue>)>,
}

fn message<'a>(to: To<'a>, value: &'a [u8]) -> Outgoing<'a> {
    Outgoing { to, topic: "work", type_url: "", value }
}

impl Test {
    fn new(seed: u64, members: usize, listening: &[usize]) -> Test {
        println!("seed {seed}");
        let mut world = deployment(seed);
        world.base.max_message_buffer = 1 << 20;
        cluster(&mut world, members);
        converge(&mut world, seed, 60 * SECOND);
        let mut test = Test { world, listeners: Vec::new() };
        listening.iter().for_each(|node| test.listen(*node));
        test.world.run(5 * SECOND);
        test
    }

    fn run_engine(&mut self, node: usize) {
        if self.world.nodes[node].running() {
            self.world.call(node, |engine, now| engine.handle_dirty(now));
        }
    }

    fn listen(&mut self, node: usize) {
        let queue = Queue::new(0);
        let filter = Filter::listener("work", ListenOptions::new().replies());
        let sub = (1 << 40) + self.listeners.len() as u64;
        self.world.nodes[node].store.listen(self.world.now, filter, &queue, (sub, 0)).unwrap();
        self.listeners.push((node, queue));
        self.run_engine(node);
    }

    fn close_listener(&mut self, node: usize) {
        self.listeners.iter().filter(|(at, _)| *at == node).for_each(|(_, queue)| queue.close());
        self.run_engine(node);
    }

    /// All eligible members in the order of `owners`, whether they listen or not.
    fn ranking(&self, key: &str) -> Vec<usize> {
        let all = Choice { count: usize::MAX, tag: None, zones: false };
        let owners = self.world.nodes[0].store.owners(key.as_bytes(), &all).unwrap();
        owners.iter().map(|owner| self.world.at(owner.address).unwrap()).collect()
    }

    fn send(&mut self, to: To<'_>, value: &[u8]) -> usize {
        let count = self.world.nodes[0].store.send(self.world.now, message(to, value)).unwrap();
        self.run_engine(0);
        count
    }

    fn request(&mut self, to: To<'_>, value: &[u8]) -> Result<Arc<Request>, Status> {
        let sent =
            self.world.nodes[0].store.request(self.world.now, message(to, value), TIMEOUT, 1);
        self.run_engine(0);
        sent.map_err(|error| error.status())
    }

    fn status(&self, request: &Request) -> ReplyStatus {
        self.world.nodes[0].store.outcomes(self.world.now, request)[0].status
    }

    fn take(&self, listener: usize) -> Vec<EntryView> {
        let take = || self.listeners[listener].1.take(0, Some(Duration::ZERO), &|| self.world.now);
        std::iter::from_fn(|| take().ok()).flatten().filter_map(|event| event.entry).collect()
    }

    /// Runs for a while, and then answers all requests. Returns what each node has received.
    fn serve(&mut self, after: Duration) -> Vec<(usize, EntryView)> {
        self.world.run(after);
        let mut received = Vec::new();
        for listener in 0..self.listeners.len() {
            let node = self.listeners[listener].0;
            for view in self.take(listener) {
                if view.seq() != 0 {
                    self.world.nodes[node]
                        .store
                        .reply(self.world.now, view.seq(), "", b"")
                        .unwrap();
                    self.run_engine(node);
                }
                received.push((node, view));
            }
        }
        received
    }

    fn receivers(&mut self) -> Vec<usize> {
        self.serve(100 * MS).into_iter().map(|(node, _)| node).collect()
    }
}

#[test]
fn key_goes_to_its_first_owner_that_listens() {
    let mut test = Test::new(0, 4, &[0, 1]);
    let heavy = test.world.start("heavy", &[0], |settings| settings.weight = 3);
    let drained = test.world.start("drained", &[0], |settings| settings.weight = 0);
    test.listen(heavy);
    test.listen(drained);
    test.world.run(5 * SECOND);
    for key in (0..50).map(|number| format!("user:{number}")) {
        let ranking = test.ranking(&key);
        let first_of = |nodes: &[usize]| *ranking.iter().find(|it| nodes.contains(it)).unwrap();
        assert_eq!(test.send(To::key(&key), b""), 1);
        test.request(To::key(&key), b"").unwrap();
        assert_eq!(test.receivers(), [first_of(&[0, 1, heavy]); 2]);
        test.send(To::OtherByKey(key.as_bytes()), b"");
        assert_eq!(test.receivers(), [first_of(&[1, heavy])]);
    }
    [0, 1, heavy].into_iter().for_each(|node| test.close_listener(node));
    test.world.run(SECOND);
    assert_eq!(test.send(To::key(""), b""), 0);
    assert_eq!(test.request(To::key(""), b"").err(), Some(Status::NotFound));
}

#[test]
fn keyed_request_passes_closing_listeners_with_its_value_and_deadline() {
    // The sender takes each place in the ranking.
    for place in 0..3 {
        let mut test = Test::new(0, 3, &[0, 1, 2]);
        let key = (0..99).map(|n| n.to_string()).find(|key| test.ranking(key)[place] == 0).unwrap();
        let ranking = test.ranking(&key);
        let deadline = test.world.now + TIMEOUT;
        let keyed = test.request(To::key(&key), b"value").unwrap();
        let named = test.request(To::Member(&format!("m{}", ranking[0])), b"").unwrap();
        test.world.run(SECOND);
        test.close_listener(ranking[0]);
        test.close_listener(ranking[1]);
        let [(node, view)] = &test.serve(SECOND)[..] else { panic!("not exactly one request") };
        assert_eq!((*node, view.entry.value()), (ranking[2], &b"value"[..]));
        assert!(view.entry.head().expires < deadline + 100 * MS);
        test.world.run(SECOND);
        assert_eq!(test.status(&keyed), ReplyStatus::Ok);
        assert_eq!(test.status(&named), ReplyStatus::Refused);

        let last = test.request(To::key(&key), b"").unwrap();
        test.close_listener(ranking[2]);
        test.world.run(SECOND);
        assert_eq!(test.status(&last), ReplyStatus::Refused);
    }
}

#[test]
fn keyed_request_that_outlasts_a_drain_goes_to_the_next_owner() {
    let mut test = Test::new(0, 3, &[1, 2]);
    let owner = test.ranking("k").into_iter().find(|node| *node != 0).unwrap();
    let request = test.request(To::key("k"), b"").unwrap();
    test.world.leave(owner);
    test.world.run(test.world.base.leave_timeout + SECOND);
    assert_eq!(test.receivers(), [3 - owner]);
    test.world.run(SECOND);
    assert_eq!(test.status(&request), ReplyStatus::Ok);
}

#[test]
fn keyed_request_is_not_retried_after_an_overflow_or_a_crash() {
    let mut test = Test::new(0, 3, &[1, 2]);
    let owner = test.ranking("k").into_iter().find(|node| *node != 0).unwrap();
    let mut requests = Vec::new();
    for _ in 0..12 {
        requests.push(test.request(To::key("k"), &[0; 100_000]).unwrap());
        test.world.run(100 * MS);
    }
    test.world.kill(owner);
    test.world.run(5 * SECOND);
    assert_eq!(test.status(&requests[0]), ReplyStatus::Refused);
    assert_eq!(test.status(&requests[11]), ReplyStatus::Departed);
    assert_eq!(test.world.nodes[3 - owner].metric("direct_messages_received"), 0);
}

#[test]
fn keyed_requests_are_handled_exactly_once_through_a_rollout() {
    for seed in seeds(20) {
        let mut test = Test::new(seed, 4, &[1, 2, 3]);
        test.world.net.loss = 0.02;
        let mut requests = Vec::new();
        let mut handled = Vec::new();
        for step in 0..1200_usize {
            let key = step.to_le_bytes();
            requests.push(test.request(To::Key(&key), &key).unwrap());
            let old = 1 + step / 200;
            if step % 200 == 0 {
                let new = test.world.start(&format!("new{old}"), &[0], |_| ());
                test.listen(new);
            } else if step % 200 == 100 {
                // Some applications stop their handler first.
                if old % 2 == 0 {
                    test.close_listener(old);
                }
                test.world.leave(old);
            }
            test.world.run(2 * MS);
            // Rarely, so that a listener closes with a backlog.
            if step % 20 == 1 {
                handled.extend(test.serve(Duration::ZERO));
            }
        }
        handled.extend(test.serve(SECOND));
        test.world.run(SECOND);
        requests.iter().for_each(|request| assert_eq!(test.status(request), ReplyStatus::Ok));
        let distinct: BTreeSet<_> = handled.iter().map(|(_, view)| view.entry.value()).collect();
        assert_eq!([handled.len(), distinct.len()], [requests.len(); 2]);
    }
}

#[test]
fn listeners_share_one_copy_and_only_stalled_ones_get_a_gap() {
    let mut test = Test::new(0, 2, &[1; 1000]);
    let used = |test: &Test| test.world.nodes[1].metric("direct_message_receive_buffer_bytes");
    test.send(To::All, &[7; 100_000]);
    assert_eq!(test.serve(SECOND).iter().filter(|(_, view)| !view.gap).count(), 1000);
    assert_eq!(used(&test), 0);
    for _ in 0..20 {
        test.send(To::All, &[7; 100_000]);
        test.world.run(SECOND);
        assert!(used(&test) <= 1 << 20);
        assert!(matches!(&test.take(0)[..], [view] if !view.gap));
    }
    assert!(matches!(&test.take(1)[..], [first, .., last] if first.gap && !last.gap));
    test.close_listener(1);
    assert_eq!(used(&test), 0);
}

#[test]
fn message_without_a_direct_path_warns_but_a_pause_does_not() {
    let has_warned =
        |test: &Test| warnings(&test.world, 0).iter().any(|text| text.contains("#no_direct_path"));
    for (seed, members) in seeds(4).into_iter().zip([3, 20].into_iter().cycle()) {
        let mut test = Test::new(seed, members, &[1]);
        test.world.pause(1, 5 * SECOND);
        test.send(To::All, b"");
        assert_eq!(test.serve(10 * SECOND).len(), 1);
        assert!(!has_warned(&test));
        test.world.cuts.one_way(0, 1);
        test.world.cuts.one_way(1, 0);
        test.send(To::All, b"");
        assert!(test.serve(10 * SECOND).is_empty());
        assert!(has_warned(&test));
        test.world.heal();
        assert_eq!(test.serve(5 * SECOND).len(), 1);
    }
}
