//! `gossip_queue_notify`: one queue reports that others are ready.
#![allow(unsafe_code)]

use std::ptr::null_mut;
use std::sync::Barrier;

use cluster_gossip::error::Status::{Closed, Interrupted, InvalidArgument, InvalidHandle};
use cluster_gossip::ffi::events::*;
use cluster_gossip::ffi::node::gossip_close;
use cluster_gossip::ffi::queue::*;
use cluster_gossip::ffi::status::GOSSIP_ERR_TIMEOUT;
use cluster_gossip::ffi::sub::gossip_unsubscribe;
use cluster_gossip::ffi::types::gossip_queue;

use crate::ffi::{is, node, ok, queue, set_text, subscribe_queue};

const READY: u32 = GOSSIP_EVENT_READY;
const CHANGED: u32 = GOSSIP_EVENT_ENTRY_CHANGED;

/// Ends a test whose notification was lost.
const PATIENCE_MS: i32 = 60_000;

/// Rounds of a race. More find rarer faults, but each costs a time slice on a busy machine.
const ROUNDS: u64 = 200;

/// Kind, tag and count of the events that come within the timeout.
fn take(queue: gossip_queue, timeout_ms: i32) -> Vec<(u32, u64, u64)> {
    let mut batch = null_mut();
    // SAFETY: `batch` is a place for the result, and its events are read before it is freed.
    unsafe {
        match gossip_queue_take(queue, 100, timeout_ms, &mut batch) {
            GOSSIP_ERR_TIMEOUT => return Vec::new(),
            status => ok(status),
        }
        let events = (0..gossip_events_len(batch))
            .map(|index| gossip_events_at(batch, index))
            .map(|e| (gossip_event_kind(e), gossip_event_tag(e), gossip_event_conflated(e)))
            .collect();
        gossip_events_free(batch);
        events
    }
}

/// Takes the wake-up of a queue, after which it is not ready.
fn take_wake(queue: gossip_queue) {
    // SAFETY: the pointer is a place for the result.
    is(unsafe { gossip_queue_take(queue, 1, 0, &mut null_mut()) }, Interrupted);
}

fn free(queues: impl IntoIterator<Item = gossip_queue>) {
    queues.into_iter().for_each(|queue| ok(gossip_queue_free(queue)));
}

/// Runs two calls on two threads at the same moment.
fn race(first: impl FnOnce() + Send, second: impl FnOnce()) {
    let start = Barrier::new(2);
    std::thread::scope(|threads| {
        threads.spawn(|| {
            start.wait();
            first();
        });
        start.wait();
        second();
    });
}

#[test]
fn request_is_delivered_once_and_leaves_the_events() {
    let (node, source, other) = (node(), queue(), queue());
    subscribe_queue(node, CHANGED, 0, source, 1);
    ok(gossip_queue_notify(source, other, u64::MAX));
    assert_eq!(take(other, 0), []);
    ok(set_text(node, "key", "1"));
    assert_eq!(take(other, 0), [(READY, u64::MAX, 1)]);
    assert_eq!(take(source, 0), [(CHANGED, 1, 1)]);

    ok(set_text(node, "key", "2"));
    assert_eq!(take(other, 0), [], "without a new request");
    ok(gossip_queue_notify(source, other, 0));
    assert_eq!(take(other, 0), [(READY, 0, 1)], "for an event that waits already");
    ok(gossip_close(node));
    free([source, other]);
}

#[test]
fn new_request_replaces_the_former_one() {
    let (source, first, second) = (queue(), queue(), queue());
    ok(gossip_queue_notify(source, first, 1));
    ok(gossip_queue_notify(source, second, 2));
    ok(gossip_queue_wake(source));
    assert_eq!((take(first, 0), take(second, 0)), (vec![], vec![(READY, 2, 1)]));
    free([source, first, second]);
}

#[test]
fn unread_notifications_are_conflated_and_keep_their_place_among_events() {
    let (node, source, other) = (node(), queue(), queue());
    subscribe_queue(node, CHANGED, 0, other, 1);
    let ended = subscribe_queue(node, CHANGED, 0, other, 2);
    ok(gossip_queue_wake(source));
    ok(gossip_queue_notify(source, other, 9));
    ok(set_text(node, "key", "1"));
    for tag in [8, 9, 9] {
        ok(gossip_queue_notify(source, other, tag));
    }
    ok(gossip_unsubscribe(ended));
    assert_eq!(take(other, 0), [(READY, 9, 3), (CHANGED, 1, 1), (READY, 8, 1)]);
    ok(gossip_close(node));
    free([source, other]);
}

#[test]
fn either_queue_may_be_freed_first() {
    let (source, other) = (queue(), queue());
    ok(gossip_queue_notify(source, other, 1));
    free([source]);
    assert_eq!(take(other, 0), [(READY, 1, 1)]);

    let source = queue();
    ok(gossip_queue_notify(source, other, 2));
    free([other]);
    ok(gossip_queue_wake(source));
    take_wake(source);
    free([source]);
}

#[test]
fn wrong_queues_are_refused_and_keep_the_request() {
    let (node, source, other, freed) = (node(), queue(), queue(), queue());
    free([freed]);
    ok(gossip_queue_notify(source, other, 1));
    is(gossip_queue_notify(source, source, 2), InvalidArgument);
    for (id, status) in [(freed.id, Closed), (0, InvalidHandle), (node.id, InvalidHandle)] {
        is(gossip_queue_notify(source, gossip_queue { id }, 2), status);
        is(gossip_queue_notify(gossip_queue { id }, other, 2), status);
    }
    free([source]);
    assert_eq!(take(other, 0), [(READY, 1, 1)]);
    ok(gossip_close(node));
    free([other]);
}

#[test]
fn long_circle_is_notified_once_around_on_a_small_stack() {
    let circle: Vec<_> = (0..2_000).map(|_| queue()).collect();
    for (index, queue) in circle.iter().enumerate() {
        ok(gossip_queue_notify(*queue, circle[(index + 1) % circle.len()], 7));
    }
    let first = circle[0];
    let small = std::thread::Builder::new().stack_size(64 << 10);
    small.spawn(move || ok(gossip_queue_wake(first))).unwrap().join().unwrap();
    assert!(circle.iter().all(|queue| take(*queue, 0) == [(READY, 7, 1)]));
    free(circle);
}

#[test]
fn request_that_races_with_an_event_is_not_lost() {
    let (node, source, other) = (node(), queue(), queue());
    subscribe_queue(node, CHANGED, 0, source, 0);
    for tag in 0..ROUNDS {
        race(|| ok(set_text(node, "key", "value")), || ok(gossip_queue_notify(source, other, tag)));
        assert_eq!(take(other, 0), [(READY, tag, 1)]);
        assert_eq!(take(source, 0).len(), 1);
    }
    ok(gossip_close(node));
    free([source, other]);
}

#[test]
fn request_that_races_with_a_free_is_delivered_or_refused() {
    let other = queue();
    for tag in 0..ROUNDS {
        let source = queue();
        let wait = || match gossip_queue_notify(source, other, tag) {
            0 => assert_eq!(take(other, PATIENCE_MS), [(READY, tag, 1)]),
            status => is(status, Closed),
        };
        race(|| free([source]), wait);
    }
    assert_eq!(take(other, 0), []);
    free([other]);
}

#[test]
fn queues_that_notify_each_other_do_not_deadlock() {
    for _ in 0..ROUNDS {
        let (left, right) = (queue(), queue());
        ok(gossip_queue_notify(left, right, 1));
        ok(gossip_queue_notify(right, left, 2));
        race(|| ok(gossip_queue_wake(left)), || free([right]));
        assert_eq!(take(left, 0), [(READY, 2, 1)]);
        free([left]);
    }
}
