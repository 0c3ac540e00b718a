//! A leaving node finishes the messages that it has received, and never waits in vain.

use std::sync::mpsc::channel;
use std::task::{Context, Waker};
use std::thread;

use cluster_gossip::{Changes, ErrorKind, Event, EventKinds, Filter, ListenOptions, Node, To};
use tokio::runtime::Builder;

use crate::alone::alone;
use crate::node::{LONG, open, until};

const BACKLOG: usize = 100;

/// Waiting in vain outlasts `LONG`, and so fails the test.
fn patient_node(seed: Option<&Node>) -> Node {
    let seed = seed.map(|seed| seed.address().unwrap().to_string()).unwrap_or_default();
    let node = open(&[("cluster", "drain"), ("seeds", &seed), ("leave_timeout", "10m")]);
    node.wait_synced(Some(LONG)).unwrap();
    node
}

fn await_listeners(node: &Node, topic: &str, count: usize) {
    until("the listeners are known", || node.listeners(Some(topic)).unwrap().len() == count);
}

fn send_backlog(node: &Node) {
    (0..BACKLOG).for_each(|_| assert_eq!(node.send(To::All, "jobs", "job").unwrap(), 1));
    node.wait_sent(Some(LONG)).unwrap();
}

/// `start` runs the handler for each job, and returns what keeps it running.
fn check_backlog<T>(start: impl FnOnce(&Node, Box<dyn Fn() + Send>) -> T) {
    let client = patient_node(None);
    let worker = patient_node(Some(&client));
    let mut done = client.listen("done", ListenOptions::new()).unwrap();
    let (started, has_started) = channel();
    let (observer, node) = (client.clone(), worker.clone());
    let handler = move || {
        let _ = started.send(());
        await_listeners(&observer, "jobs", 0);
        node.send(To::All, "done", "done").unwrap();
    };
    let _running = start(&worker, Box::new(handler));
    await_listeners(&client, "jobs", 1);
    await_listeners(&worker, "done", 1);
    send_backlog(&client);
    has_started.recv().unwrap();
    worker.leave(Some(LONG)).unwrap();
    worker.close().unwrap();
    for _ in 0..BACKLOG {
        assert!(matches!(done.next_timeout(LONG), Some(Event::Message(it)) if !it.is_gap()));
    }
}

#[test]
fn callback_finishes_its_backlog_and_can_send() {
    check_backlog(|node, handle| node.on_message("jobs", ListenOptions::new(), move |_| handle()));
}

#[test]
fn iterator_finishes_its_backlog_and_can_send() {
    check_backlog(|node, handle| {
        let jobs = node.listen("jobs", ListenOptions::new()).unwrap();
        thread::spawn(move || {
            jobs.filter(|it| matches!(it, Event::Message(_))).for_each(|_| handle())
        })
    });
}

#[test]
fn task_finishes_its_backlog_and_can_send() {
    check_backlog(|node, handle| {
        let mut jobs = node.listen("jobs", ListenOptions::new()).unwrap();
        let serve = async move {
            while let Some(Event::Message(_)) = jobs.next_async().await {
                handle();
            }
        };
        thread::spawn(move || Builder::new_current_thread().build().unwrap().block_on(serve))
    });
}

#[test]
fn leave_does_not_wait_for_a_reader_that_cannot_continue() {
    let readers: [fn(Changes) -> Changes; 3] = [
        |unread| unread,
        |mut jobs| jobs.next().map(|_| jobs).unwrap(),
        |mut jobs| thread::spawn(move || jobs.next().map(|_| jobs).unwrap()).join().unwrap(),
    ];
    for read in readers {
        let node = patient_node(None);
        let jobs = node.listen("jobs", ListenOptions::new()).unwrap();
        send_backlog(&node);
        let _jobs = read(jobs);
        node.leave(Some(LONG)).unwrap();
    }
}

#[test]
fn leave_async_does_not_wait_for_its_own_task() {
    let node = patient_node(None);
    let mut jobs = node.listen("jobs", ListenOptions::new()).unwrap();
    send_backlog(&node);
    Builder::new_current_thread().enable_time().build().unwrap().block_on(async {
        jobs.next_async().await.unwrap();
        tokio::time::timeout(LONG, node.leave_async()).await.unwrap().unwrap();
    });
}

#[test]
fn dropped_listener_refuses_the_requests_of_its_batch() {
    let node = patient_node(None);
    let mut jobs = node.listen("jobs", ListenOptions::new().replies()).unwrap();
    let mut callers: Vec<_> =
        (0..48).map(|_| Box::pin(node.request_async(To::Any, "jobs", "job", LONG))).collect();
    for caller in &mut callers {
        assert!(caller.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
    }
    node.wait_sent(Some(LONG)).unwrap();
    let Some(Event::Message(first)) = jobs.next() else { panic!("a request") };
    drop(jobs);
    node.reply(&first, "done").unwrap();
    let runtime = Builder::new_current_thread().build().unwrap();
    let errors = callers.into_iter().filter_map(|caller| runtime.block_on(caller).err());
    let kinds: Vec<_> = errors.map(|error| error.kind()).collect();
    assert_eq!(kinds, [ErrorKind::NotFound; 47]);
}

/// Leaves while a loop is stuck in its first message. Returns the subscription of `subscribe`.
fn leave_with_stuck_loop<T>(subscribe: impl FnOnce(&Node) -> T) -> T {
    let node = open(&[("leave_timeout", "50ms")]);
    node.wait_synced(Some(LONG)).unwrap();
    let subscription = subscribe(&node);
    let mut jobs = node.listen("jobs", ListenOptions::new()).unwrap();
    send_backlog(&node);
    jobs.next().unwrap();
    thread::scope(|scope| scope.spawn(|| node.leave(None)).join().unwrap().unwrap());
    node.close().unwrap();
    subscription
}

const WARNING: &str = "100 received messages and requests were not handled within leave_timeout";

#[test]
fn warning_that_a_subscription_has_not_delivered_goes_to_standard_error() {
    let unread = |node: &Node| node.changes(Filter::new(EventKinds::WARNING)).unwrap();
    let Some(errors) = alone(|| drop(leave_with_stuck_loop(unread))) else { return };
    assert_eq!(errors.matches(WARNING).count(), 1, "{errors}");
}

#[test]
fn warning_is_seen_once_by_a_program_that_prints_warnings() {
    let print = |node: &Node| {
        node.on_change(Filter::new(EventKinds::WARNING), |event| eprintln!("{event:?}")).unwrap()
    };
    let Some(errors) = alone(|| drop(leave_with_stuck_loop(print))) else { return };
    assert_eq!(errors.matches(WARNING).count(), 1, "{errors}");
}

/// Leaves while a callback is running that outlasts the default `leave_timeout`, and then writes.
fn check_slow_callback<T>(start: impl FnOnce(&Node, Box<dyn Fn() + Send>) -> T) {
    let peer = patient_node(None);
    let mut done = peer.listen("done", ListenOptions::new()).unwrap();
    let node = open(&[("cluster", "drain"), ("seeds", &peer.address().unwrap().to_string())]);
    node.wait_synced(Some(LONG)).unwrap();
    let ((started, has_started), (finished, result), own) = (channel(), channel(), node.clone());
    let callback = move || {
        let _ = started.send(());
        thread::sleep(std::time::Duration::from_millis(1500));
        let _ = finished.send(own.share("last", 1).and_then(|_| own.send(To::All, "done", 1)));
    };
    let _running = start(&node, Box::new(callback));
    has_started.recv().unwrap();
    node.leave(Some(LONG)).unwrap();
    assert_eq!(result.recv().unwrap().unwrap(), 1);
    assert!(peer.get_shared("last").unwrap().is_some());
    assert!(matches!(done.next_timeout(LONG), Some(Event::Message(it)) if !it.is_gap()));
}

#[test]
fn running_message_handler_can_write_until_it_returns() {
    check_slow_callback(|node, call| {
        let handler = node.on_message("jobs", ListenOptions::new(), move |_| call());
        node.send(To::All, "jobs", "job").unwrap();
        handler
    });
}

#[test]
fn running_change_callback_can_write_until_it_returns() {
    check_slow_callback(|node, call| {
        let callback = node.on_change(Filter::entries().key("key"), move |event| {
            if matches!(event, Event::EntryChanged(_)) {
                call();
            }
        });
        node.set("key", 1).unwrap();
        callback
    });
}

#[test]
fn stream_of_changes_does_not_prolong_the_shutdown() {
    let node = patient_node(None);
    let (own, (started, has_started)) = (node.clone(), channel());
    let endless = move |_| _ = (started.send(()), own.set("key", 1));
    let _callback = node.on_change(Filter::entries(), endless).unwrap();
    node.set("key", 1).unwrap();
    has_started.recv().unwrap();
    node.leave(Some(LONG)).unwrap();
}
