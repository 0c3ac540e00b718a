//! What programs of the first release rely on: settings, names of the crate, metrics, and the
//! answer to its packets. The files in `tests/golden/former` are output of that release.

// Its programs may deny warnings.
#![deny(deprecated)]

use std::collections::BTreeMap;
use std::net::UdpSocket;
use std::sync::mpsc;
use std::time::{Duration, Instant};

use cluster_gossip::wire::packet;
use cluster_gossip::{
    Config, EntryView, Event, Filter, Format, MemberStatus, MemberView, Node, SetOptions, Status,
    Value, kind, new_key,
};
use serde_json::json;

/// A test that waits so long has hung.
const LONG: Duration = Duration::from_secs(60);

/// Kinds of frame whose counters have two names.
const FRAMES: [(&str, &str); 6] = [
    ("want_members", "members_request"),
    ("not_me", "wrong_target"),
    ("ping_for", "ping_req"),
    ("confirm", "suspect_query"),
    ("accuse", "suspect_vote"),
    ("coming", "transfer_begin"),
];

fn golden(name: &str) -> String {
    let path = format!("{}/tests/golden/former/{name}", env!("CARGO_MANIFEST_DIR"));
    std::fs::read_to_string(path).unwrap()
}

/// A packet of `packets.txt`. Its cluster is "former".
fn golden_packet(name: &str) -> Vec<u8> {
    let text = golden("packets.txt");
    let hex = text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' ')).unwrap();
    (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap()).collect()
}

fn open(settings: &str) -> Node {
    let text = format!("cluster=former\nbind=127.0.0.1:0\n{settings}");
    Node::open(&Config::from_text(&text).unwrap()).unwrap()
}

fn pair() -> (Node, Node) {
    let a = open("id=a\ntags=role=db");
    let b = open(&format!("id=b\nseeds={}", a.address().unwrap()));
    a.wait_for_members(2, Some(LONG)).unwrap();
    b.wait_for_members(2, Some(LONG)).unwrap();
    (a, b)
}

fn until(what: &str, mut holds: impl FnMut() -> bool) {
    let start = Instant::now();
    while !holds() {
        assert!(start.elapsed() < LONG, "never true: {what}");
        std::thread::sleep(Duration::from_millis(2));
    }
}

fn metric(node: &Node, name: &str) -> u64 {
    node.metrics().unwrap().get(name).unwrap_or_else(|| panic!("no metric {name}"))
}

fn send(node: &Node, bytes: &[u8]) -> UdpSocket {
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    socket.send_to(bytes, node.address().unwrap()).unwrap();
    socket
}

#[test]
fn each_setting_takes_its_default_and_its_bounds() {
    let text = golden("settings.txt");
    assert_eq!(text.lines().count(), 43);
    for line in text.lines() {
        let [name, live, default, bounds] = line.split('|').collect::<Vec<_>>()[..] else {
            panic!("{line}")
        };
        let bounds = bounds.split("..").flat_map(str::split_whitespace);
        for value in bounds.chain([default]) {
            Config::new().set(name, value).unwrap();
        }
        if live == "live" {
            open("").reconfigure(name, default).unwrap();
        }
    }
}

#[test]
fn duration_without_a_unit_is_milliseconds() {
    let node = open("gossip_interval=250");
    assert_eq!(node.setting("gossip_interval").unwrap(), "250ms");
    node.reconfigure("leave_timeout", "2000").unwrap();
    assert_eq!(node.setting("leave_timeout").unwrap(), "2s");
    // Whoever means seconds gets an error, unless the number is a valid time in milliseconds.
    for (value, why) in [("5", "outside the range 100ms to 1h"), ("0.5", "whole ms without a unit")]
    {
        let error = Config::new().set("probe_interval", value).unwrap_err();
        assert!(error.status() == Status::BadSetting && error.message().contains(why), "{error}");
    }
}

#[test]
fn join_counts_as_version_and_warns_with_the_remedy() {
    for settings in [String::new(), format!("keys={}\nseal=require", new_key().unwrap())] {
        let node = open(&settings);
        let mut warnings =
            node.changes(Filter { what: kind::WARNING, ..Filter::default() }).unwrap();
        let from = send(&node, &golden_packet("join")).local_addr().unwrap();
        let Some(Event::Warning(warning)) = warnings.next_timeout(LONG) else { panic!("none") };
        assert_eq!(warning.status(), Status::NotSupported);
        for part in [&format!("\"old\" at {from}"), "older release", "Upgrade", "#version"] {
            assert!(warning.message().contains(part), "{warning}");
        }
        let names = ["dropped_version", "dropped_malformed", "dropped_plain", "datagrams_sent"];
        assert_eq!(names.map(|name| metric(&node, name)), [1, 0, 0, 0]);
    }
}

#[test]
fn damaged_join_stays_malformed() {
    let node = open("");
    let mut bytes = golden_packet("join");
    // The sender is not the member in the record.
    bytes[12] ^= 1;
    packet::finish(&mut bytes);
    send(&node, &bytes);
    until("it is dropped", || metric(&node, "dropped_malformed") == 1);
    assert_eq!(metric(&node, "dropped_version"), 0);
}

#[test]
fn each_family_and_flat_name_has_its_value() {
    let (a, _b) = pair();
    a.reconfigure("prometheus_flat", "on").unwrap();
    let metrics = a.metrics().unwrap();
    let (text, former) = (metrics.to_string(), golden("metrics.txt"));
    assert_eq!(former.lines().count(), 162);
    for line in former.lines() {
        let (family, kind) = line.split_once(' ').unwrap();
        let name = family.strip_prefix("cluster_gossip_").unwrap();
        let name = if kind == "counter" { name.strip_suffix("_total").unwrap() } else { name };
        let value = metrics.get(name).unwrap_or_else(|| panic!("no metric {name}"));
        let lines = format!("# TYPE {line}\n{family}{{member=\"a\"}} {value}\n");
        assert_eq!(text.matches(&lines).count(), 1, "{lines} in\n{text}");
    }
    for line in ["state{member=\"a\"} 2\n", "members_present{member=\"a\"} 2\n"] {
        assert!(text.contains(line), "{line} in\n{text}");
    }
}

#[test]
fn flat_text_escapes_the_member_id() {
    let text = open("id=a\"b\\c\nprometheus_flat=on").metrics_as(Format::Prometheus).unwrap();
    assert!(text.contains(r#"cluster_gossip_keys{member="a\"b\\c"}"#), "{text}");
}

#[test]
fn aliases_count_their_frames_but_not_in_families() {
    let node = open("");
    let head = packet::head_of(&golden_packet("join")).unwrap();
    // Each kind comes another number of times, so that a swap shows. The numbers of the frames are
    // those of the release, and a frame is counted before it is decoded.
    for (times, number) in (1..).zip([4, 7, 11, 13, 14, 23]) {
        let mut bytes = packet::begin(head);
        (0..times).for_each(|_| packet::put_frame(&mut bytes, number, &[1; 8]));
        packet::finish(&mut bytes);
        send(&node, &bytes);
    }
    until("all have arrived", || metric(&node, "datagrams_received") == 6);
    let metrics = node.metrics().unwrap();
    for (times, (alias, name)) in (1..).zip(FRAMES) {
        assert_eq!(metrics.get(&format!("frames_received_{alias}")), Some(times), "{alias}");
        for prefix in ["frames_sent", "frame_bytes_sent"] {
            let get = |kind| metrics.get(&format!("{prefix}_{kind}")).unwrap();
            assert_eq!(get(alias), get(name));
        }
        assert!(!metrics.to_string().contains(&format!("kind=\"{alias}\"")));
    }
    assert!(metric(&node, "frames_sent_want_members") > 0, "it asks who the stranger is");
}

#[test]
fn callbacks_counts_only_subscriptions_with_a_callback() {
    let node = open("");
    let _queue = node.changes(Filter::entries()).unwrap();
    let first = node.on_change(Filter::entries(), |_| {}).unwrap();
    let second = node.on_change(Filter::entries(), |_| {}).unwrap();
    assert_eq!(metric(&node, "callbacks"), 2);
    node.end(first).unwrap();
    assert_eq!(metric(&node, "callbacks"), 1);
    node.end_nowait(second).unwrap();
    until("the second has ended", || metric(&node, "callbacks") == 0);
}

#[test]
fn entries_and_members_have_their_calls_and_fields() {
    let (a, b) = pair();
    let seq = a.set_value("load", 0.5).unwrap();
    let options = SetOptions { ttl: None, if_changed: true };
    assert_eq!(a.set_value_with("load", 0.5, options).unwrap(), seq);
    let options = SetOptions { ttl: Some(Duration::from_millis(1)), ..SetOptions::default() };
    a.set_value_with("brief", 1, options).unwrap();
    until("it has expired", || a.entries("brief").unwrap().is_empty());

    until("b has it", || !b.entries("load").unwrap().is_empty());
    let view: EntryView = b.entries("load").unwrap().remove(0);
    assert_eq!((view.entry.key(), view.status), ("load", MemberStatus::Alive));
    assert!(view.read_at <= b.now());
    let value = Some(&view).and_then(Value::of).unwrap();
    assert_eq!(value, Value::Double(0.5));
    assert_eq!(value.encode(), (view.entry.type_url(), view.entry.value().to_vec()));

    let me: MemberView = a.me().unwrap();
    assert_eq!((me.address, me.status), (a.address().unwrap(), MemberStatus::Alive));
    assert_eq!((me.life.id.as_str(), me.life.generation), ("a", me.generation()));
    assert!(me.is_self && !me.banned && me.tags["role"] == "db" && me.since <= a.now());
    assert_eq!(me.rtt_us, None);

    a.leave(Some(LONG)).unwrap();
    until("b knows", || b.get_of("a", "load", false).unwrap().is_none());
    assert_eq!(b.get_of("a", "load", true).unwrap().unwrap().status, MemberStatus::Left);
}

#[test]
fn filter_is_a_struct_with_fields() {
    let (a, b) = pair();
    for (node, key) in [(&a, "demo:a"), (&a, "other"), (&b, "demo:b")] {
        node.set_value(key, 1).unwrap();
    }
    until("a has it", || !a.entries("demo:b").unwrap().is_empty());
    let keys = |filter| -> Vec<String> {
        let changes = a.changes(filter).unwrap();
        let mut keys: Vec<_> = changes.map_while(|e| Some(e.entry()?.key().to_owned())).collect();
        keys.sort();
        keys
    };
    let key = Some("demo:".into());
    let demo =
        Filter { what: kind::ENTRIES, key, prefix: true, initial: true, ..Filter::default() };
    assert_eq!(keys(demo.clone()), ["demo:a", "demo:b"]);
    assert_eq!(keys(Filter { no_self: true, ..demo.clone() }), ["demo:b"]);
    assert_eq!(keys(Filter { member: Some("a".into()), ..demo.clone() }), ["demo:a"]);
    assert!(keys(Filter { what: kind::CONSENSUS, ..demo }).is_empty());
    assert_eq!(kind::VALID, 0x3f_3ff7);
}

#[test]
fn numbered_callback_runs_until_unsubscribed_or_is_returned() {
    let node = Node::open_with_id(&Config::new().bind("127.0.0.1:0"), 1).unwrap();
    let subscribe = |number| {
        let (sender, events) = mpsc::channel();
        let callback = Box::new(move |event: &Event| _ = sender.send(event.clone()));
        (node.subscribe_callback(Filter::entries(), number, callback), events)
    };
    let ((first, events), (second, others)) = (subscribe(7), subscribe(8));
    assert!(first.is_ok() && second.is_ok());
    node.set_value("k", 1).unwrap();
    assert!(matches!(events.recv_timeout(LONG), Ok(Event::EntryChanged(_))));
    node.unsubscribe(7).unwrap();
    assert!(matches!(events.try_recv(), Err(mpsc::TryRecvError::Disconnected)));
    assert_eq!(node.unsubscribe(7).unwrap_err().status(), Status::NotFound);
    node.unsubscribe_nowait(8).unwrap();
    until("it is dropped", || matches!(others.try_recv(), Err(mpsc::TryRecvError::Disconnected)));

    node.close().unwrap();
    let (Err((error, mut callback)), events) = subscribe(9) else { panic!("it is closed") };
    assert_eq!(error.status().name(), "GOSSIP_ERR_CLOSED");
    callback(&Event::Synced);
    assert!(matches!(events.try_recv(), Ok(Event::Synced)));
}

#[test]
fn reports_come_in_their_formats() {
    let node = open("id=a");
    let key = "k\"\\\n\u{1}é";
    let seq = node.set_value(key, b"\x01\xff").unwrap();
    node.ban("x\"y").unwrap();
    let parse = |bytes: &[u8]| serde_json::from_slice::<serde_json::Value>(bytes).unwrap();
    assert_eq!(parse(node.bans_json().unwrap().as_bytes()), json!([{ "id": "x\"y", "by": "a" }]));

    let mut entry = parse(&node.snapshot_as(Format::Json).unwrap())["members"]["a"][key].take();
    assert!(entry["local_timestamp_unix_milliseconds"].take().as_u64().unwrap() > 1 << 40);
    let expected = json!({
        "sequence_number": seq,
        "type_url": "",
        "value_hex": "01ff",
        "local_timestamp_unix_milliseconds": null,
    });
    assert_eq!(entry, expected);
    let protobuf = node.snapshot_as(Format::Protobuf).unwrap();
    assert!(protobuf.windows(key.len()).any(|part| part == key.as_bytes()));

    let metrics: BTreeMap<String, u64> =
        serde_json::from_str(&node.metrics_as(Format::Json).unwrap()).unwrap();
    assert_eq!(metrics["members_present"], 1);
    assert_eq!(metrics.len(), node.metrics().unwrap().iter().len());
    assert_eq!(node.metrics_as(Format::Protobuf).unwrap_err().status(), Status::InvalidArgument);
    assert_eq!(node.snapshot_as(Format::Prometheus).unwrap_err().status(), Status::InvalidArgument);
}
