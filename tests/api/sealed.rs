//! Sealed nodes with real sockets, and keys from a file.

use std::time::Duration;

use cluster_gossip::{
    Config, ErrorKind, Event, EventKinds, Filter, Level, Node, SealMode, Value, new_key,
};

/// Ends a wait that hangs.
const LIMIT: Option<Duration> = Some(Duration::from_secs(60));

fn config(cluster: &str) -> Config {
    Config::new().cluster(cluster).bind("127.0.0.1:0").seal(SealMode::Require)
}

/// Waits until `node` has this value of another member.
fn wait_for(node: &Node, key: &str, value: &Value) {
    let mut changes = node.changes(Filter::entries().key(key).initial()).unwrap();
    let has_value = |event: Event| match event {
        Event::EntryChanged(entry) => entry.value().as_ref() == Some(value),
        _ => false,
    };
    assert!(changes.any(has_value));
}

#[test]
fn sealed_nodes_exchange_values_of_any_size() {
    let config = config("sealed-values").keys(&new_key().unwrap()).unwrap();
    let first = Node::open(&config).unwrap();
    let second = Node::open(&config.clone().seeds([first.address().unwrap()])).unwrap();
    second.wait_for_members(2, LIMIT).unwrap();
    // Random enough to stay large, so that the message has many records.
    let bytes: Vec<u8> = (0..1_000_000u32).map(|i| (i.wrapping_mul(i) >> 7) as u8).collect();
    for (key, value) in [("small", Value::from("x")), ("large", Value::from(bytes))] {
        first.set(key, value.clone()).unwrap();
        wait_for(&second, key, &value);
    }
    let metrics = second.metrics().unwrap();
    for name in ["plain_received", "dropped_forged", "dropped_replayed", "tcp_receive_errors"] {
        assert_eq!(metrics.get(name), Some(0), "{name}");
    }
}

#[test]
fn nodes_follow_their_keys_file() {
    let old = new_key().unwrap();
    let new = new_key().unwrap();
    let path = format!("{}/keys", env!("CARGO_TARGET_TMPDIR"));
    let write = |keys: &[&String]| {
        let lines: String = keys.iter().map(|key| format!("{key}\n")).collect();
        // A reader must never see half of a file.
        std::fs::write(format!("{path}.new"), format!("# keys\n\n{lines}")).unwrap();
        std::fs::rename(format!("{path}.new"), &path).unwrap();
    };
    write(&[&old]);
    let filed = config("keys-file").keys_file(&path);
    let first = Node::open(&filed).unwrap();
    let seeds = [first.address().unwrap()];
    let second = Node::open(&filed.clone().seeds(seeds)).unwrap();
    second.wait_for_members(2, LIMIT).unwrap();
    assert_eq!(first.reconfigure("keys", &new).unwrap_err().kind(), ErrorKind::BadSetting);

    // Only a node that has adopted the new key admits this one.
    write(&[&old, &new]);
    let third = Node::open(&config("keys-file").keys(&new).unwrap().seeds(seeds)).unwrap();
    third.wait_for_members(3, LIMIT).unwrap();
    write(&[&new]);
    third.set("after", "all").unwrap();
    wait_for(&second, "after", &Value::from("all"));

    let missing = Node::open(&config("keys-file").keys_file("/no/such/file")).unwrap_err();
    assert!(missing.message().starts_with("keys_file: "), "{missing}");
}

#[test]
fn each_step_is_an_event_and_a_log_line() {
    let config = Config::new().bind("127.0.0.1:0").log_level(Some(Level::Info));
    let node = Node::open(&config).unwrap();
    let mut events = node.changes(EventKinds::MEMBER_UPDATED | EventKinds::LOG).unwrap();
    let [old, new] = [
        "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=",
        "/wECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=",
    ];
    let (install, used) = (format!("{old},{new}"), format!("{new},{old}"));
    let roll_out = [("keys", old), ("seal", "accept"), ("seal", "require")];
    let rotation = [("keys", &*install), ("keys", &*used), ("keys", new)];
    for (name, value) in roll_out.into_iter().chain(rotation) {
        node.reconfigure(name, value).unwrap();
        let seen: Vec<Event> = std::iter::from_fn(|| events.next_timeout(Duration::ZERO)).collect();
        let is_line = |e: &Event| matches!(e, Event::Log { text, .. } if text.contains("key ids"));
        assert!(seen.iter().any(is_line), "{name}: {seen:?}");
        assert!(seen.iter().any(|e| matches!(e, Event::MemberUpdated(_))), "{name}: {seen:?}");
    }
}
