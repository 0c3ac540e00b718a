//! Messages and requests between real nodes.

use std::time::Duration;

use cluster_gossip::{
    Changes, ErrorKind, Event, ListenOptions, Message, Node, ReplyStatus, To, Value,
};

use crate::alone::{alone, alone_with};
use crate::node::{LONG, open, until};

/// Is set in a child process to the address of its seed.
const SEED: &str = "CLUSTER_GOSSIP_TEST_SEED";
const DEADLINE: Duration = Duration::from_secs(60);

fn join(seed: &str, id: &str, more: &[(&str, &str)]) -> Node {
    let settings = [("cluster", "messages"), ("id", id), ("seeds", seed), ("leave_timeout", "60s")];
    let node = open(&[&settings, more].concat());
    node.wait_synced(Some(LONG)).unwrap();
    node
}

fn address(node: &Node) -> String {
    node.address().unwrap().to_string()
}

fn pair() -> (Node, Node) {
    let a = join("", "a", &[]);
    let b = join(&address(&a), "b", &[]);
    (a, b)
}

fn await_listeners(node: &Node, topic: &str, count: usize) {
    until("the listeners are known", || node.listeners(Some(topic)).unwrap().len() == count);
}

fn next(listener: &mut Changes) -> Message {
    match listener.next_timeout(LONG) {
        Some(Event::Message(message)) => message,
        other => panic!("expected a message, got {other:?}"),
    }
}

#[test]
fn delivered_message_precedes_a_later_message_of_another_member() {
    let (a, b) = pair();
    let mut listener = a.listen("t", ListenOptions::new()).unwrap();
    await_listeners(&b, "t", 1);
    for _ in 0..50 {
        b.send(To::All, "t", "result").unwrap();
        b.wait_delivered(Some(LONG)).unwrap();
        a.send(To::All, "t", "done").unwrap();
        for expected in ["result", "done"] {
            assert_eq!(next(&mut listener).value(), Some(expected.into()));
        }
    }
}

#[test]
fn values_keep_their_type_and_reach_the_chosen_listeners() {
    let (a, b) = pair();
    let [mut at_a, mut at_b] = [&a, &b].map(|node| node.listen("t", ListenOptions::new()).unwrap());
    let mut not_own = a.listen("t", ListenOptions::new().no_self()).unwrap();
    b.wait_listening(Some(LONG)).unwrap();
    await_listeners(&a, "t", 2);
    let protobuf = Value::Message { type_url: "example.org/Order".into(), bytes: vec![8, 1] };
    let large = Value::Bytes(vec![7; 4 << 20]);
    for value in ["".into(), 7.into(), 0.5.into(), Value::Json("[1]".into()), protobuf, large] {
        assert_eq!(a.send(To::All, "t", value.clone()), Ok(2));
        for message in [next(&mut at_a), next(&mut at_b)] {
            assert_eq!(
                (message.sender(), message.topic(), message.is_request()),
                ("a", "t", false)
            );
            assert!(message.value() == Some(value.clone()));
        }
    }
    for (n, to) in (0..).zip([To::Others, To::AnyOther, To::Member("b")]) {
        assert_eq!(a.send(to, "t", n), Ok(1));
        assert_eq!(next(&mut at_b).value(), Some(n.into()));
    }
    a.wait_sent(Some(LONG)).unwrap();
    assert!(at_a.next_timeout(Duration::ZERO).is_none());
    assert!(not_own.next_timeout(Duration::ZERO).is_none());
    drop(at_b);
    await_listeners(&a, "t", 1);
}

#[test]
fn burst_of_mixed_sizes_and_types_reaches_each_listener_in_order() {
    let (a, b) = pair();
    let listeners = [(); 2].map(|()| b.listen("t", ListenOptions::new()).unwrap());
    await_listeners(&a, "t", 1);
    let value = |n: usize| match n / 100 % 3 {
        0 => Value::Int(n as i64),
        1 => Value::Bytes(vec![n as u8; n % 1300]),
        _ => Value::Text("x".repeat(n % 3)),
    };
    (0..5000).for_each(|n| assert_eq!(a.send(To::All, "t", value(n)), Ok(1)));
    for mut listener in listeners {
        (0..5000).for_each(|n| assert_eq!(next(&mut listener).value(), Some(value(n))));
    }
    assert_eq!(b.metrics().unwrap().get("direct_message_receive_buffer_bytes"), Some(0));
}

#[test]
fn any_alternates_between_the_listeners_of_a_node() {
    let node = join("", "a", &[]);
    let mut listeners = [(); 2].map(|()| node.listen("t", ListenOptions::new()).unwrap());
    (0..4).for_each(|n| assert_eq!(node.send(To::Any, "t", n), Ok(1)));
    for n in 0..4 {
        assert_eq!(next(&mut listeners[n as usize % 2]).value(), Some(Value::Int(n)));
    }
}

#[test]
fn invalid_calls_fail_and_send_nothing() {
    let node = join("", "a", &[("max_keys_per_member", "1")]);
    let mut listener = node.listen("t", ListenOptions::new()).unwrap();
    let observer = join(&address(&node), "o", &[("observer", "on")]);
    await_listeners(&observer, "t", 1);
    let silent = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    let unsynced = open(&[("seeds", &silent.local_addr().unwrap().to_string())]);
    for (error, kind) in [
        (unsynced.send(To::All, "t", 1).err(), ErrorKind::NotReady),
        (node.send(To::All, "", 1).err(), ErrorKind::InvalidKey),
        (node.send(To::All, &"t".repeat(247), 1).err(), ErrorKind::InvalidKey),
        (node.send(To::All, "t", vec![0u8; (4 << 20) + 1]).err(), ErrorKind::ValueTooLarge),
        (node.send(To::Member("b"), "t", 1).err(), ErrorKind::NotFound),
        (node.request(To::Any, "t", 1, DEADLINE).err(), ErrorKind::NotFound),
        (node.request(To::All, "t", 1, DEADLINE).err(), ErrorKind::InvalidArgument),
        (node.request(To::Any, "t", 1, 2 * DEADLINE).err(), ErrorKind::InvalidArgument),
        (node.listen("second", ListenOptions::new()).err(), ErrorKind::Limit),
        (observer.listen("t", ListenOptions::new()).err(), ErrorKind::Observer),
        (observer.send(To::All, "t", 1).err(), ErrorKind::Observer),
    ] {
        assert_eq!(error.as_ref().map(|error| error.kind()), Some(kind), "{error:?}");
    }
    assert_eq!(node.send(To::All, "second", 1), Ok(0));
    assert!(listener.next_timeout(Duration::ZERO).is_none());
    node.leave(None).unwrap();
    assert_eq!(node.send(To::All, "t", 1).unwrap_err().kind(), ErrorKind::Left);
}

#[test]
fn sender_with_a_small_buffer_waits_for_room_and_loses_nothing() {
    let a = join("", "a", &[]);
    let mut listener = a.listen("t", ListenOptions::new()).unwrap();
    let b = join(&address(&a), "b", &[("max_message_buffer", "64KiB")]);
    for n in 0..=255u8 {
        while let Err(error) = b.send(To::All, "t", vec![n; 20_000]) {
            assert_eq!(error.kind(), ErrorKind::Limit);
            b.wait_send_room(20_000, Some(LONG)).unwrap();
        }
    }
    (0..=255u8).for_each(|n| assert_eq!(next(&mut listener).bytes().first(), Some(&n)));
}

#[test]
fn request_reports_each_members_reply_or_error() {
    let (a, b) = pair();
    let _echo = a.on_request("t", |request| request.value().ok_or("no value")).unwrap();
    let _fail = b.on_request("t", |_| Err::<Value, _>("over quota")).unwrap();
    await_listeners(&b, "t", 2);
    await_listeners(&a, "t", 2);
    assert_eq!(b.request(To::AnyOther, "t", 7, DEADLINE).unwrap().value(), Some(7.into()));
    let error = a.request(To::Member("b"), "t", 7, DEADLINE).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::RequestFailed);
    assert_eq!(error.message(), r#"member "b" failed the request on topic "t": over quota"#);
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    let task = runtime.spawn(async move { a.request_all_async(To::All, "t", 7, DEADLINE).await });
    let replies = runtime.block_on(task).unwrap().unwrap();
    let seen: Vec<_> =
        replies.iter().map(|r| (r.member(), r.status(), r.value(), r.reason())).collect();
    assert_eq!(
        seen,
        [
            ("a", ReplyStatus::Ok, Some(7.into()), ""),
            ("b", ReplyStatus::Failed, None, "over quota")
        ]
    );
}

#[test]
fn unread_request_times_out_or_is_refused_when_its_listener_ends() {
    let (a, b) = pair();
    let listener = b.listen("t", ListenOptions::new().replies()).unwrap();
    await_listeners(&a, "t", 1);
    let error = a.request(To::Any, "t", 1, Duration::from_millis(20)).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Timeout);
    let caller = std::thread::spawn(move || a.request_all(To::All, "t", 2, DEADLINE).unwrap());
    until("both arrive", || b.metrics().unwrap().get("direct_messages_received") == Some(2));
    drop(listener);
    assert_eq!(caller.join().unwrap()[0].status(), ReplyStatus::Refused);
}

#[test]
fn only_the_first_valid_reply_counts() {
    let (a, b) = pair();
    let mut listener = b.listen("t", ListenOptions::new().replies()).unwrap();
    await_listeners(&a, "t", 1);
    let caller = std::thread::spawn(move || a.request(To::Any, "t", 1, DEADLINE).unwrap());
    let request = next(&mut listener);
    assert_eq!(b.reply(&request, vec![0u8; 5 << 20]).unwrap_err().kind(), ErrorKind::ValueTooLarge);
    b.reply(&request, "first").unwrap();
    assert_eq!(b.reply(&request, "second").unwrap_err().kind(), ErrorKind::Timeout);
    assert_eq!(caller.join().unwrap().value(), Some("first".into()));
}

/// Sends far more than the first window.
fn publisher(seed: &str) -> Node {
    let node = join(seed, "publisher", &[]);
    (0..=255u8).for_each(|n| assert_eq!(node.send(To::All, "t", vec![n; 10_000]), Ok(1)));
    node
}

fn receives_everything(publish: impl FnOnce(&str)) {
    let node = join("", "a", &[]);
    let mut listener = node.listen("t", ListenOptions::new()).unwrap();
    publish(&address(&node));
    (0..=255u8).for_each(|n| assert_eq!(next(&mut listener).bytes().first(), Some(&n)));
}

#[test]
fn every_way_to_end_a_node_flushes_its_messages() {
    let ends: [fn(Node); 5] = [
        drop,
        |node| node.close().unwrap(),
        |node| node.leave(None).unwrap(),
        |node| node.leave_flush().unwrap(),
        |node| node.leave_nowait().and(node.close()).unwrap(),
    ];
    ends.into_iter().for_each(|end| receives_everything(|seed| end(publisher(seed))));
}

#[test]
#[cfg(any(target_os = "linux", target_os = "macos"))]
fn process_that_publishes_and_exits_at_once_loses_nothing() {
    let node = join("", "a", &[]);
    let mut listener = node.listen("t", ListenOptions::new()).unwrap();
    let publish = || std::mem::forget(publisher(&std::env::var(SEED).unwrap()));
    let Some(errors) = alone_with(&[(SEED, &address(&node))], publish) else { return };
    assert!(!errors.contains("may be lost"), "{errors}");
    (0..=255u8).for_each(|n| assert_eq!(next(&mut listener).bytes().first(), Some(&n)));
}

#[test]
fn listener_gets_the_messages_that_follow_the_call() {
    alone(|| {
        // The call skips a peer that is late, so the scheduler must not starve A without B.
        let a = join("", "a", &[("worker_threads", "1")]);
        let b = join(&address(&a), "b", &[]);
        for topic in (0..100).map(|n| format!("result/{n}")) {
            let mut listener = b.listen(&topic, ListenOptions::new()).unwrap();
            assert_eq!(a.send(To::All, &topic, "done").unwrap(), 1);
            assert_eq!(next(&mut listener).value(), Some("done".into()));

            let topic = format!("{topic}/2");
            let _handler = b.on_message(&topic, ListenOptions::new(), drop).unwrap();
            assert_eq!(a.send(To::Any, &topic, "done").unwrap(), 1);
        }
    });
}

#[test]
fn listener_on_an_event_loop_gets_the_message_or_a_gap() {
    let (a, b) = pair();
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    for topic in (0..200).map(|n| format!("result/{n}")) {
        let mut listener = runtime.block_on(async { b.listen(&topic, ListenOptions::new()) });
        let receivers = a.send(To::All, &topic, "done").unwrap();
        assert!(next(listener.as_mut().unwrap()).is_gap() || receivers == 1);
    }
}
