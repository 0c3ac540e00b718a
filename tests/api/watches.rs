//! Watches for conditions of the node, through the C functions.
#![allow(unsafe_code)]

use std::ffi::{CStr, CString, c_char};
use std::ptr::{null, null_mut};

use cluster_gossip::error::Status;
use cluster_gossip::ffi::events::*;
use cluster_gossip::ffi::node::*;
use cluster_gossip::ffi::queue::*;
use cluster_gossip::ffi::topology::*;
use cluster_gossip::ffi::types::*;
use cluster_gossip::ffi::watch::*;
use cluster_gossip::{Config, Node};

/// Timeout of every wait that must end for another reason, in milliseconds.
const LONG: i32 = 60_000;

/// Makes a call that takes an errbuf, and returns its status and message.
fn call(call: impl FnOnce(*mut c_char, usize) -> gossip_status) -> (Status, String) {
    let mut errbuf = [0; GOSSIP_ERRBUF];
    let status = Status::from_code(call(errbuf.as_mut_ptr(), errbuf.len())).unwrap();
    // SAFETY: the library ends the message with a NUL.
    (status, unsafe { CStr::from_ptr(errbuf.as_ptr()) }.to_str().unwrap().to_owned())
}

fn open(settings: &str) -> gossip_node {
    let text = CString::new(format!("bind=127.0.0.1:0\ncluster=watches\n{settings}")).unwrap();
    let mut node = gossip_node { id: 0 };
    // SAFETY: the text has a NUL, and the node a place.
    assert_eq!(unsafe { gossip_open_text(text.as_ptr(), &mut node, null_mut(), 0) }, 0);
    node
}

/// A node of the C interface, and the synced member that is its seed.
fn pair(settings: &str) -> (gossip_node, Node) {
    let seed = Node::open(&Config::new().bind("127.0.0.1:0").cluster("watches")).unwrap();
    let node = open(&format!("seeds={}\n{settings}", seed.address().unwrap()));
    let synced = watch(node, GOSSIP_WAIT_SYNCED, 0);
    assert_eq!(wait(synced, 0, LONG).0, Status::Ok);
    assert_eq!(gossip_watch_free(synced), 0);
    (node, seed)
}

fn watch(node: gossip_node, wait: i32, number: u64) -> gossip_watch {
    let mut watch = gossip_watch { id: 0 };
    // SAFETY: the watch has a place.
    let status =
        unsafe { gossip_watch_node(node, wait, number, null(), &mut watch, null_mut(), 0) };
    assert_eq!(status, 0);
    watch
}

fn wait(watch: gossip_watch, flags: u32, timeout_ms: i32) -> (Status, String) {
    // SAFETY: the errbuf has that length.
    call(|at, len| unsafe { gossip_watch_wait(watch, flags, timeout_ms, null_mut(), at, len) })
}

/// Runs `cause`, and returns the code of the event `HELD` that the watch reports then.
fn reported(watch: gossip_watch, cause: impl FnOnce()) -> Status {
    let (mut queue, mut sub, mut events) =
        (gossip_queue { id: 0 }, gossip_sub { id: 0 }, null_mut());
    // SAFETY: all results have a place, and the events are freed after their last use.
    unsafe {
        assert_eq!(gossip_queue_new(0, &mut queue), 0);
        assert_eq!(gossip_watch_subscribe_queue(watch, GOSSIP_EVENT_HELD, queue, 0, &mut sub), 0);
        cause();
        assert_eq!(gossip_queue_take(queue, 1, LONG, &mut events), 0);
        let event = gossip_events_at(events, 0);
        assert_eq!(gossip_event_kind(event), GOSSIP_EVENT_HELD);
        let code = gossip_event_code(event);
        gossip_events_free(events);
        assert_eq!(gossip_queue_free(queue), 0);
        Status::from_code(code).unwrap()
    }
}

fn end(node: gossip_node, watches: &[gossip_watch]) {
    assert_eq!(gossip_close(node), 0);
    for &watch in watches {
        assert_eq!(wait(watch, 0, LONG).0, Status::Closed);
        assert_eq!(gossip_watch_free(watch), 0);
    }
}

#[test]
fn bad_input_is_named_and_makes_no_watch() {
    let node = open("");
    let mut made = gossip_watch { id: 0 };
    let start = |node, wait, name, out| {
        // SAFETY: the name has a NUL or is NULL, and `out` is a place or NULL.
        call(|at, len| unsafe { gossip_watch_node(node, wait, 0, name, out, at, len) })
    };
    for (wait, name, out, named) in [
        (0, null(), &raw mut made, "GOSSIP_WAIT_"),
        (i32::MAX, null(), &raw mut made, "GOSSIP_WAIT_"),
        (GOSSIP_WAIT_SYNCED, c"web".as_ptr(), &raw mut made, "name"),
        (GOSSIP_WAIT_SYNCED, null(), null_mut(), "NULL"),
    ] {
        let (status, message) = start(node, wait, name, out);
        assert_eq!(status, Status::InvalidArgument);
        assert!(message.contains(named), "{message}");
    }
    let synced = watch(node, GOSSIP_WAIT_SYNCED, 0);
    assert_eq!(wait(synced, 4, 0).0, Status::InvalidArgument);
    // SAFETY: the result has a place.
    let asked = unsafe { gossip_watch_asked(synced, &mut null_mut()) };
    assert_eq!(asked, Status::InvalidArgument.code());
    end(node, &[synced]);
    assert_eq!(start(node, GOSSIP_WAIT_SYNCED, null(), &raw mut made).0, Status::Closed);
    assert_eq!(made.id, 0);
}

#[test]
fn timeout_is_explained_unless_brief_and_other_errors_always() {
    let node = open("");
    let many = watch(node, GOSSIP_WAIT_MEMBERS, 3);
    let (status, message) = wait(many, 0, 1);
    assert_eq!(status, Status::Timeout);
    assert!(message.starts_with("1 of 3 members are present after "), "{message}");
    let (status, message) = wait(many, GOSSIP_WATCH_BRIEF, 1);
    assert_eq!((status, message.contains("members")), (Status::Timeout, false));
    assert_eq!(reported(many, || assert_eq!(gossip_leave(node, LONG), 0)), Status::Left);
    let (status, message) = wait(many, GOSSIP_WATCH_BRIEF, LONG);
    assert_eq!((status, message.contains("leave was called")), (Status::Left, true));
    end(node, &[many]);
}

#[test]
fn result_stays_after_its_condition_has_ended() {
    let (node, seed) = pair("");
    let mut topology = null_mut();
    // SAFETY: the topology has a place, and is freed after its last use.
    let version = unsafe {
        assert_eq!(gossip_topology_get(node, &mut topology), 0);
        let version = gossip_topology_version(topology);
        gossip_topology_free(topology);
        version
    };
    let two = watch(node, GOSSIP_WAIT_MEMBERS, 2);
    let changed = watch(node, GOSSIP_WAIT_TOPOLOGY, version);
    assert_eq!(wait(changed, 0, 0).0, Status::Timeout);
    assert_eq!(reported(changed, || seed.leave_nowait().unwrap()), Status::Ok);
    assert_eq!(gossip_wait_for_members(node, 2, 0), Status::Timeout.code());
    assert_eq!(wait(two, 0, 0).0, Status::Ok);
    end(node, &[two, changed]);
}

#[test]
fn unacknowledged_departure_differs_from_not_yet() {
    // Shorter than the time in which the node finds that its only peer has crashed.
    let (node, seed) = pair("leave_timeout=0ms");
    let left = watch(node, GOSSIP_WAIT_LEFT, 0);
    assert_eq!(wait(left, GOSSIP_WATCH_BRIEF, 0).0, Status::Timeout);
    let leave = || {
        seed.close().unwrap();
        assert_eq!(gossip_leave_nowait(node), 0);
    };
    assert_eq!(reported(left, leave), Status::Left);
    let (status, message) = wait(left, 0, LONG);
    assert_eq!(status, Status::Left);
    assert!(message.contains("0 of 1 members"), "{message}");
    assert_eq!(gossip_leave(node, LONG), Status::Timeout.code());
    end(node, &[left]);
}

#[test]
fn freed_watch_ends_its_waits_and_subscriptions() {
    let node = open("");
    let never = watch(node, GOSSIP_WAIT_MEMBERS, u64::MAX);
    let waiting = std::thread::spawn(move || wait(never, 0, -1).0);
    assert_eq!(reported(never, || assert_eq!(gossip_watch_free(never), 0)), Status::Closed);
    assert_eq!(waiting.join().unwrap(), Status::Closed);
    end(node, &[]);
}
