//! What a leaving node does before it announces its departure, and what its peers see.

use std::sync::Arc;
use std::time::Duration;

use cluster_gossip::model::NodeState;
use cluster_gossip::model::event::kind;
use cluster_gossip::store::events::Event;
use cluster_gossip::store::events::hub::Filter;
use cluster_gossip::store::events::queue::{Queue, ReaderMode};
use cluster_gossip::store::members::owners::Choice;
use cluster_gossip::store::messages::requests::Request;
use cluster_gossip::store::messages::sending::Outgoing;
use cluster_gossip::{ListenOptions, ReplyStatus, Status, To};
use gossip_sim::run::{MS, SECOND, cluster, converge, seeds};
use gossip_sim::world::World;

use crate::helpers::deployment;

const LISTENER: u64 = 1 << 40;
const ONE: Choice<'_> = Choice { count: 1, tag: None, zones: false };

fn synced_cluster(seed: u64, members: usize) -> World {
    println!("seed {seed}");
    let mut world = deployment(seed);
    cluster(&mut world, members);
    converge(&mut world, seed, 60 * SECOND);
    world.run(5 * SECOND);
    world
}

/// Lets a node's engine see what its application has just done.
fn run_engine(world: &mut World, node: usize) {
    if world.nodes[node].running() {
        world.call(node, |engine, now| engine.handle_dirty(now));
    }
}

/// A listener on the topic "work", which the test reads by hand.
struct Worker {
    node: usize,
    queue: Arc<Queue>,
}

impl Worker {
    fn start(world: &mut World, node: usize, mode: ReaderMode) -> Worker {
        let queue = Queue::new(0);
        queue.set_reader_mode(mode);
        let filter = Filter::listener("work", ListenOptions::new().replies());
        world.nodes[node].store.listen(world.now, filter, &queue, (LISTENER, 0)).unwrap();
        run_engine(world, node);
        world.run(SECOND);
        Worker { node, queue }
    }

    fn take(&self, world: &mut World) -> Vec<Event> {
        let now = world.now;
        let batch = self.queue.take(0, Some(Duration::ZERO), &|| now).unwrap_or_default();
        run_engine(world, self.node);
        batch
    }

    /// Starts the handler of an event, and returns whether it may run.
    fn begin(&self, world: &World, event: &Event) -> bool {
        self.queue.begin(request_id(event), &|| world.now)
    }

    fn count_gaps(&self, world: &mut World) -> usize {
        self.take(world).iter().filter(|event| event.entry.as_ref().unwrap().gap).count()
    }
}

fn request_id(event: &Event) -> u64 {
    event.entry.as_ref().unwrap().entry.seq()
}

fn message(to: To<'_>) -> Outgoing<'_> {
    Outgoing { to, topic: "work", type_url: "", value: b"value" }
}

fn send(world: &mut World, node: usize, to: To<'_>) -> Result<usize, Status> {
    let result = world.nodes[node].store.send(world.now, message(to));
    run_engine(world, node);
    result.map_err(|error| error.status())
}

fn request(world: &mut World, node: usize, to: To<'_>) -> Arc<Request> {
    let request = world.nodes[node].store.request(world.now, message(to), 30 * SECOND, 1).unwrap();
    run_engine(world, node);
    request
}

fn status_of(world: &mut World, node: usize, request: &Request) -> ReplyStatus {
    let status = world.nodes[node].store.outcomes(world.now, request)[0].status;
    run_engine(world, node);
    status
}

fn has_announced(world: &World, node: usize) -> bool {
    matches!(world.nodes[node].store.state(), NodeState::Leaving | NodeState::Left)
}

fn subscribe_to_warnings(world: &World, node: usize) -> impl Fn(&World) -> Vec<String> + use<> {
    let queue = Queue::new(0);
    let filter = Filter { kinds: kind::WARNING, ..Filter::default() };
    world.nodes[node].store.subscribe(world.now, filter, &queue, LISTENER + 1, 0).unwrap();
    move |world| {
        let events = queue.take(0, Some(Duration::ZERO), &|| world.now).unwrap_or_default();
        events.iter().filter_map(|event| Some(event.text.as_ref()?.to_string())).collect()
    }
}

#[test]
fn owner_of_a_key_has_its_handler_at_every_instant_of_a_leave() {
    for seed in seeds(8) {
        let mut world = synced_cluster(seed, 5);
        let _workers: Vec<_> =
            (0..5).map(|node| Worker::start(&mut world, node, ReaderMode::Plain)).collect();
        // The unanswered request keeps the node draining.
        let _open = request(&mut world, 1, To::Member("m0"));
        world.run(50 * MS);
        world.net.loss = 0.1;
        world.leave(0);
        for _ in 0..5000 {
            world.run(MS / 10);
            for peer in &world.nodes[1..] {
                let eligible = peer.store.members.owners(b"", &Choice { count: 5, ..ONE }, 1);
                let owns = eligible.unwrap().iter().any(|member| member.id() == "m0");
                let listeners = peer.store.listeners(world.now, Some("work"));
                let listens = listeners.iter().any(|listener| listener.member == "m0");
                assert!(listens || !owns, "{} finds an owner without a handler", peer.id);
            }
        }
        assert!(!has_announced(&world, 0));
        assert_eq!(world.nodes[1].store.listeners(world.now, Some("work")).len(), 4);
        let owned = world.nodes[0].store.members.owns(b"", &Choice { count: 5, ..ONE }, 1);
        assert!(owned.unwrap().is_some(), "its handlers must still find that it owns its keys");
        world.run(5 * SECOND);
        let departed = world.nodes[1].store.members.get(world.nodes[0].nonce).unwrap();
        assert!(departed.weight() == 1, "{:?}", departed.tags);
    }
}

#[test]
fn paused_peer_delays_a_withdrawal_once() {
    let mut world = synced_cluster(0, 4);
    let _worker = Worker::start(&mut world, 0, ReaderMode::Serving);
    world.pause(3, 10 * SECOND);
    world.leave(0);
    assert!(world.run_until(400 * MS, MS, |world| has_announced(world, 0)));
}

#[test]
fn only_owner_keeps_its_keys_and_its_handlers_reach_its_listeners() {
    let mut world = synced_cluster(0, 1);
    world.start("client", &[0], |settings| settings.weight = 0);
    let worker = Worker::start(&mut world, 0, ReaderMode::Serving);
    world.run(2 * SECOND);
    assert_eq!(send(&mut world, 1, To::All), Ok(1));
    world.run(50 * MS);
    world.leave(0);
    world.run(200 * MS);
    assert_eq!(world.nodes[0].store.members.owns(b"key", &ONE, 1), Ok(Some(1)));
    assert!(world.nodes[1].store.members.owners(b"key", &ONE, 1).is_ok());
    for to in [To::All, To::Any, To::Member("m0")] {
        assert_eq!(send(&mut world, 0, to), Ok(1));
    }
    assert_eq!(worker.take(&mut world).len(), 4);
}

#[test]
fn handler_can_send_and_request_until_its_backlog_is_finished() {
    let mut world = synced_cluster(0, 3);
    let worker = Worker::start(&mut world, 0, ReaderMode::Serving);
    let peer = Worker::start(&mut world, 1, ReaderMode::Plain);
    (0..10).for_each(|_| assert_eq!(send(&mut world, 2, To::Member("m0")), Ok(1)));
    world.run(50 * MS);
    let warnings = subscribe_to_warnings(&world, 0);
    world.leave(0);
    for event in worker.take(&mut world) {
        assert!(worker.begin(&world, &event));
        world.run(50 * MS);
        assert_eq!(send(&mut world, 0, To::Others), Ok(1));
    }
    let open = request(&mut world, 0, To::AnyOther);
    assert!(worker.take(&mut world).is_empty());
    assert_eq!(send(&mut world, 0, To::Others), Err(Status::Left), "no handler is busy");
    world.run(100 * MS);
    let received = peer.take(&mut world);
    assert_eq!(received.len(), 11);
    world.nodes[1].store.reply(world.now, request_id(&received[10]), "", b"done").unwrap();
    run_engine(&mut world, 1);
    world.run(100 * MS);
    assert!(!has_announced(&world, 0), "the application has not read the reply");
    assert_eq!(status_of(&mut world, 0, &open), ReplyStatus::Ok);
    world.run(50 * MS);
    assert_eq!(world.nodes[0].store.leave_result(), Some(true));
    assert_eq!(warnings(&world), [""; 0]);
}

#[test]
fn listener_that_no_loop_serves_does_not_delay_a_leave() {
    for mode in [ReaderMode::Plain, ReaderMode::Tracked] {
        let mut world = synced_cluster(0, 2);
        let _worker = Worker::start(&mut world, 0, mode);
        assert_eq!(send(&mut world, 1, To::All), Ok(1));
        world.run(50 * MS);
        world.leave(0);
        assert!(world.run_until(100 * MS, MS, |world| has_announced(world, 0)), "{mode:?}");
    }
}

#[test]
fn backlog_that_outlasts_leave_timeout_is_counted_and_its_requests_are_refused() {
    let mut world = synced_cluster(0, 2);
    let worker = Worker::start(&mut world, 0, ReaderMode::Serving);
    let mut requests = Vec::new();
    let mut send_work = |world: &mut World| {
        (0..20).for_each(|_| assert_eq!(send(world, 1, To::All), Ok(1)));
        requests.push(request(world, 1, To::Any));
        world.run(50 * MS);
    };
    send_work(&mut world);
    let batch = worker.take(&mut world);
    send_work(&mut world);
    batch[..5].iter().for_each(|event| assert!(worker.begin(&world, event)));
    let warnings = subscribe_to_warnings(&world, 0);
    world.leave(0);
    world.run(900 * MS);
    assert!(!has_announced(&world, 0));
    world.run(300 * MS);
    let warnings = warnings(&world);
    assert!(warnings[0].contains("38 received messages and requests"), "{warnings:?}");
    assert!(warnings[0].contains("leave_timeout (1 s)"), "{warnings:?}");
    for request in &requests {
        assert_eq!(status_of(&mut world, 1, request), ReplyStatus::Refused);
    }
    assert!(!worker.begin(&world, &batch[20]), "a refused request must not run");
    let rest = worker.queue.take(0, Some(Duration::ZERO), &|| world.now).unwrap();
    let messages = rest.iter().filter(|event| event.kind == kind::MESSAGE);
    assert_eq!(messages.map(request_id).collect::<Vec<_>>(), [0; 20]);
}

#[test]
fn backlog_of_a_loop_that_has_stopped_is_counted_in_a_warning() {
    for (unsubscribes, delay, is_reported) in
        [(false, 5 * SECOND, true), (true, 100 * MS, true), (true, 5 * SECOND, false)]
    {
        let mut world = synced_cluster(0, 2);
        let _worker = Worker::start(&mut world, 0, ReaderMode::Tracked);
        (0..20).for_each(|_| assert_eq!(send(&mut world, 1, To::All), Ok(1)));
        world.run(50 * MS);
        if unsubscribes {
            world.nodes[0].store.hub.unsubscribe(LISTENER);
            run_engine(&mut world, 0);
        }
        world.run(delay);
        let warnings = subscribe_to_warnings(&world, 0);
        world.leave(0);
        world.run(100 * MS);
        let has_warned = warnings(&world).iter().any(|text| text.contains("20 received messages"));
        assert_eq!(has_warned, is_reported, "unsubscribes: {unsubscribes}, after {delay:?}");
    }
}

#[test]
fn own_request_that_outlasts_leave_timeout_causes_a_warning() {
    let mut world = synced_cluster(0, 2);
    let _worker = Worker::start(&mut world, 1, ReaderMode::Plain);
    let _open = request(&mut world, 0, To::Any);
    let warnings = subscribe_to_warnings(&world, 0);
    world.leave(0);
    world.run(1200 * MS);
    assert!(warnings(&world)[0].contains("1 requests of this node got no reply"));
}

#[test]
fn listener_that_ends_refuses_the_requests_of_its_batch_that_have_not_begun() {
    let mut world = synced_cluster(0, 2);
    let worker = Worker::start(&mut world, 0, ReaderMode::Tracked);
    let requests: Vec<_> = (0..48).map(|_| request(&mut world, 1, To::Any)).collect();
    world.run(50 * MS);
    let batch = worker.take(&mut world);
    assert!(worker.begin(&world, &batch[0]));
    world.nodes[0].store.hub.unsubscribe(LISTENER);
    world.nodes[0].store.reply(world.now, request_id(&batch[0]), "", b"done").unwrap();
    run_engine(&mut world, 0);
    world.run(50 * MS);
    assert!(!worker.begin(&world, &batch[1]));
    let statuses: Vec<_> = requests.iter().map(|it| status_of(&mut world, 1, it)).collect();
    assert_eq!(statuses[0], ReplyStatus::Ok);
    assert_eq!(statuses[1..], [ReplyStatus::Refused; 47]);
}

#[test]
fn exit_and_close_refuse_waiting_requests_without_waiting_for_handlers() {
    for exits in [true, false] {
        let mut world = synced_cluster(0, 2);
        let _worker = Worker::start(&mut world, 0, ReaderMode::Serving);
        let waiting = request(&mut world, 1, To::Any);
        world.run(50 * MS);
        world.call(0, |engine, now| if exits { engine.exit(now) } else { engine.close(now) });
        world.run(100 * MS);
        assert_eq!(status_of(&mut world, 1, &waiting), ReplyStatus::Refused);
        let owners = world.nodes[1].store.members.list(false);
        assert_eq!(owners.len(), if exits { 1 } else { 2 }, "only an exit announces a departure");
    }
}

#[test]
fn listener_gets_a_gap_from_a_departure_that_only_a_third_member_reports() {
    for seed in seeds(4) {
        let mut world = synced_cluster(seed, 4);
        let missing = Worker::start(&mut world, 1, ReaderMode::Plain);
        let complete = Worker::start(&mut world, 2, ReaderMode::Plain);
        world.cuts.one_way(0, 1);
        world.cuts.one_way(1, 0);
        assert_eq!(send(&mut world, 0, To::All), Ok(2));
        world.leave(0);
        world.run(10 * SECOND);
        assert_eq!(missing.count_gaps(&mut world), 1);
        assert_eq!(complete.count_gaps(&mut world), 0);
    }
}

#[test]
fn listener_that_receives_the_rest_during_the_flush_gets_no_gap() {
    let mut world = synced_cluster(0, 3);
    let listener = Worker::start(&mut world, 1, ReaderMode::Plain);
    world.pause(1, 600 * MS);
    for _ in 0..300 {
        assert_eq!(send(&mut world, 0, To::All), Ok(1));
        world.run(MS / 10);
    }
    world.leave(0);
    assert!(world.run_until(500 * MS, MS, |world| has_announced(world, 0)));
    world.run(10 * SECOND);
    let received = listener.take(&mut world);
    assert_eq!(received.len(), 300);
    assert!(received.iter().all(|event| !event.entry.as_ref().unwrap().gap));
}

#[test]
fn listener_that_was_paused_for_a_publishers_whole_life_gets_a_gap() {
    for seed in seeds(4) {
        let mut world = synced_cluster(seed, 3);
        let listener = Worker::start(&mut world, 1, ReaderMode::Plain);
        world.pause(1, 4 * SECOND);
        let job = world.start("job", &[0], |_| ());
        assert!(world.run_until(2 * SECOND, MS, |world| world.nodes[job].store.is_synced()));
        assert_eq!(send(&mut world, job, To::All), Ok(1));
        world.leave(job);
        world.run(15 * SECOND);
        assert_eq!(listener.take(&mut world).len(), 1, "the message, or a gap");
    }
}
