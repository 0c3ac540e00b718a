//! Nodes over the loopback interface, through the Rust API.

use std::collections::BTreeMap;
use std::net::UdpSocket;
use std::pin::Pin;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, mpsc};
use std::time::{Duration, Instant};

use cluster_gossip::wire::proto::cluster::MemberHeartbeat;
use cluster_gossip::wire::proto::gossip::GossipState;
use cluster_gossip::{
    Changes, Config, Entry, ErrorKind, Event, EventKinds, Filter, MemberStatus, Node, NodeState,
    Query, SetOptions, Value,
};
use futures_core::Stream;
use prost::Message;

/// Timeout of every wait.
pub(crate) const LONG: Duration = Duration::from_secs(60);

fn config(settings: &[(&str, &str)]) -> Config {
    let mut config = Config::new();
    config.set("bind", "127.0.0.1:0").unwrap();
    for (name, value) in settings {
        config.set(name, value).unwrap();
    }
    config
}

pub(crate) fn open(settings: &[(&str, &str)]) -> Node {
    Node::open(&config(settings)).unwrap()
}

/// The node's metrics for Prometheus, without the label that every series has.
pub(crate) fn series(node: &Node) -> String {
    let label = format!("worker=\"{}\"", node.address().unwrap().port());
    let text = node.metrics().unwrap().to_string();
    text.replace(&format!(",{label}"), "").replace(&format!("{{{label}}}"), "")
}

pub(crate) fn until(what: &str, mut holds: impl FnMut() -> bool) {
    let start = Instant::now();
    while !holds() {
        assert!(start.elapsed() < LONG, "did not come to pass: {what}");
        std::thread::sleep(Duration::from_millis(2));
    }
}

/// Opens `n` nodes named `a`, `b`, ... and waits until they know each other.
fn cluster(name: &str, n: usize) -> Vec<Node> {
    let first = open(&[("cluster", name), ("id", "a")]);
    let seed = first.address().unwrap().to_string();
    let mut nodes = vec![first];
    for i in 1..n {
        let id = char::from(b'a' + i as u8).to_string();
        nodes.push(open(&[("cluster", name), ("id", &id), ("seeds", &seed)]));
    }
    for node in &nodes {
        node.wait_for_members(n, Some(LONG)).unwrap();
    }
    nodes
}

/// Returns the entry of an entry event. Panics for any other event.
fn entry(event: Option<Event>) -> Entry {
    event.expect("an event").entry().expect("an event of an entry").clone()
}

fn figure(node: &Node, name: &str) -> u64 {
    node.metrics().unwrap().get(name).unwrap_or_else(|| panic!("no figure {name}"))
}

/// One call of the engine may cause more packets than the driver sends in a turn. Debug builds
/// check that none is left behind.
#[test]
fn burst_of_large_writes_reaches_all_members() {
    let nodes = cluster("burst", 6);
    for i in 0..4000 {
        nodes[0].set(&format!("k{i}"), vec![1; 1000]).unwrap();
    }
    for node in &nodes[1..] {
        until("the last value is here", || !node.get("k3999").unwrap().is_empty());
    }
}

#[test]
fn two_nodes_read_each_other_and_follow_changes() {
    let nodes = cluster("two", 2);
    let (a, b) = (&nodes[0], &nodes[1]);
    b.wait_synced(Some(LONG)).unwrap();
    assert_eq!((a.state(), b.state()), (NodeState::Joined, NodeState::Joined));

    let values = [
        Value::from("grüße ✓"),
        Value::from(""),
        Value::from(true),
        Value::from(false),
        Value::from(i64::MIN),
        Value::from(0i64),
        Value::from(-0.1),
        Value::from(vec![0u8; 60_000]),
        Value::from(&b""[..]),
        Value::Message { type_url: "type.example.org/shop.Order".into(), bytes: vec![10, 0] },
    ];
    for (n, value) in values.iter().enumerate() {
        let key = format!("key {n} \u{1f511}");
        a.set(&key, value.clone()).unwrap();
        // `get` returns a value as soon as `set` has returned.
        assert_eq!(a.value("a", &key).unwrap().as_ref(), Some(value));
        until("the other reads it", || b.value("a", &key).unwrap().as_ref() == Some(value));
    }

    let mut changes = b.changes(Filter::entries().member("a")).unwrap();
    let seq = a.set("colour", b"red").unwrap();
    let Some(Event::EntryChanged(red)) = changes.next_timeout(LONG) else {
        panic!("a changed entry")
    };
    assert_eq!((red.member(), red.key(), red.seq()), ("a", "colour", seq));
    assert_eq!(
        (red.bytes(), red.type_url(), red.member_status()),
        (&b"red"[..], "", MemberStatus::Alive)
    );
    assert_eq!(a.set_with("colour", b"red", SetOptions::new().if_changed()).unwrap(), seq);
    a.delete("colour").unwrap();
    assert!(
        matches!(changes.next_timeout(LONG), Some(Event::EntryDeleted(e)) if e.value().is_none())
    );
    assert!(b.entry("a", "colour").unwrap().is_none());
    assert_eq!(a.delete("colour").unwrap_err().kind(), ErrorKind::NotFound);

    a.set_with("soon gone", 1i64, SetOptions::new().ttl(Duration::from_millis(50))).unwrap();
    until("it expires", || {
        b.value("a", "soon gone").unwrap().is_none() && a.get_own("soon gone").unwrap().is_none()
    });
}

#[test]
fn five_nodes_agree_and_see_one_leave() {
    let nodes = cluster("five", 5);
    for (n, node) in nodes.iter().enumerate() {
        node.set("number", n as i64).unwrap();
    }
    for node in &nodes {
        until("all numbers are everywhere", || node.get("number").unwrap().len() == 5);
        let read: BTreeMap<String, i64> = node
            .get("number")
            .unwrap()
            .iter()
            .map(|entry| (entry.member().to_owned(), entry.value().unwrap().as_int().unwrap()))
            .collect();
        assert_eq!(read.into_values().collect::<Vec<_>>(), [0, 1, 2, 3, 4]);
    }
    let mut changes = nodes[0].changes(Filter::members().member("e")).unwrap();
    nodes[4].leave(Some(LONG)).unwrap();
    assert_eq!(nodes[4].state(), NodeState::Left);
    assert_eq!(nodes[4].set("number", 9i64).unwrap_err().kind(), ErrorKind::Left);
    // A second call of `leave` succeeds.
    nodes[4].leave(Some(LONG)).unwrap();
    nodes[4].close().unwrap();
    loop {
        if let Event::MemberLeft(_) = changes.next_timeout(LONG).expect("the others get an event") {
            break;
        }
    }
    for node in &nodes[..4] {
        until("it is gone from the lists", || node.members().unwrap().len() == 4);
        assert_eq!(node.get("number").unwrap().len(), 4);
        assert_eq!(node.get(Query::key("number").departed()).unwrap().len(), 5);
    }
}

#[test]
fn large_value_arrives_over_stream() {
    let nodes = cluster("large", 3);
    let value: Vec<u8> = (0..5 << 20).map(|i: u32| (i ^ (i >> 11)) as u8).collect();
    nodes[1].set("large", value.clone()).unwrap();
    for node in &nodes {
        until("the value is there", || {
            node.value("b", "large").unwrap() == Some(Value::Bytes(value.clone()))
        });
    }
    assert!(figure(&nodes[1], "tcp_sent_messages") > 0);
    let too_large = vec![0; (16 << 20) + 1];
    assert_eq!(nodes[0].set("x", too_large).unwrap_err().kind(), ErrorKind::ValueTooLarge);
}

#[test]
fn nodes_join_over_ipv6_and_dual_stack() {
    if UdpSocket::bind("[::1]:0").is_err() {
        eprintln!("skipped: this host has no IPv6");
        return;
    }
    let a = open(&[("cluster", "six"), ("bind", "[::1]:0")]);
    assert!(a.address().unwrap().is_ipv6());
    let b = open(&[
        ("cluster", "six"),
        ("bind", "[::]:0"),
        ("seal", "off"),
        ("seeds", &a.address().unwrap().to_string()),
    ]);
    b.wait_for_members(2, Some(LONG)).unwrap();
    a.wait_for_members(2, Some(LONG)).unwrap();

    // A node that is bound to all addresses of both families announces an IPv4 address if its seed
    // has one.
    let c = open(&[("cluster", "four"), ("bind", "127.0.0.1:0")]);
    let d = open(&[
        ("cluster", "four"),
        ("bind", "[::]:0"),
        ("seal", "off"),
        ("seeds", &c.address().unwrap().to_string()),
    ]);
    assert_eq!(d.address().unwrap().ip().to_string(), "127.0.0.1");
    c.wait_for_members(2, Some(LONG)).unwrap();
    d.wait_for_members(2, Some(LONG)).unwrap();
    d.set("large", vec![7u8; 100_000]).unwrap();
    let id = d.id().to_owned();
    until("a large value comes over IPv4", || c.value(&id, "large").unwrap().is_some());
}

#[test]
fn seed_given_by_name_is_resolved() {
    let a = open(&[("cluster", "name")]);
    let seed = format!("localhost:{}", a.address().unwrap().port());
    // A node that is bound to a wildcard address announces the address that fits its seeds.
    let b = open(&[("cluster", "name"), ("bind", "0.0.0.0:0"), ("seal", "off"), ("seeds", &seed)]);
    b.wait_for_members(2, Some(LONG)).unwrap();
    until("it is known by loopback", || b.address().unwrap().ip().is_loopback());
    until("the other has its address", || {
        a.members().unwrap().iter().any(|m| m.id() == b.id() && m.address() == b.address().unwrap())
    });
}

#[test]
fn wait_ends_by_timeout_or_close() {
    let node = open(&[("cluster", "waits"), ("seeds", "127.0.0.1:9")]);
    assert_eq!(
        node.wait_for_members(2, Some(Duration::ZERO)).unwrap_err().kind(),
        ErrorKind::Timeout
    );
    assert_eq!(
        node.wait_for_members(2, Some(Duration::from_millis(10))).unwrap_err().kind(),
        ErrorKind::Timeout
    );
    assert_eq!(
        node.wait_synced(Some(Duration::from_millis(10))).unwrap_err().kind(),
        ErrorKind::Timeout
    );
    node.wait_for_members(1, Some(LONG)).unwrap();
    let waiters: Vec<_> = (0..3)
        .map(|n| {
            let node = node.clone();
            std::thread::spawn(move || {
                if n == 0 { node.wait_synced(None) } else { node.wait_for_members(5, None) }
            })
        })
        .collect();
    node.close().unwrap();
    for waiter in waiters {
        assert_eq!(waiter.join().unwrap().unwrap_err().kind(), ErrorKind::Closed);
    }
    let alone = open(&[("cluster", "waits")]);
    alone.wait_synced(Some(LONG)).unwrap();
    assert_eq!(alone.state(), NodeState::Alone);
}

#[test]
fn async_wait_does_not_block_executor() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async {
        let a = open(&[("cluster", "async"), ("id", "a")]);
        let b = open(&[
            ("cluster", "async"),
            ("id", "b"),
            ("seeds", &a.address().unwrap().to_string()),
        ]);
        let both = async {
            a.wait_for_members_async(2).await.unwrap();
            b.wait_for_members_async(2).await.unwrap();
            b.wait_synced_async().await.unwrap();
            let mut changes = b.changes(Filter::entries().member("a")).unwrap();
            for n in 0..20i64 {
                a.set("n", n).unwrap();
                assert_eq!(entry(changes.next_async().await).value(), Some(Value::Int(n)));
            }
            let mut stream = b.changes(Filter::entries().key("n").initial()).unwrap().into_stream();
            let mut next = async || {
                std::future::poll_fn(|context| Pin::new(&mut stream).poll_next(context)).await
            };
            assert_eq!(entry(next().await).value(), Some(Value::Int(19)));
            assert!(matches!(next().await, Some(Event::InitialDone)));
            let (later, _) = tokio::join!(next(), async { a.set("n", 20).unwrap() });
            assert_eq!(entry(later).value(), Some(Value::Int(20)));
            b.leave_async().await.unwrap();
            let end = async {
                while let Some(event) = changes.next_async().await {
                    if let Event::Closed(_) = event {
                        return;
                    }
                }
                panic!("the end is told as an event");
            };
            let (closed, ()) = tokio::join!(b.close_async(), end);
            closed.unwrap();
            assert!(changes.next_async().await.is_none());
            assert!(changes.has_ended());
            a.close_async().await.unwrap();
        };
        tokio::time::timeout(LONG, both).await.unwrap();
    });
}

#[test]
fn closed_node_answers_closed() {
    let node = open(&[("cluster", "closed")]);
    let copy = node.clone();
    let changes = node.changes(Filter::entries().initial()).unwrap();
    node.set("k", 1i64).unwrap();
    let address = node.address().unwrap();
    node.close().unwrap();
    // The port must be free again.
    drop(open(&[("cluster", "closed"), ("bind", &address.to_string())]));
    let closed = |result: Result<(), cluster_gossip::Error>| {
        assert_eq!(result.unwrap_err().kind(), ErrorKind::Closed)
    };
    closed(copy.set("k", 2i64).map(drop));
    closed(copy.delete("k").map(drop));
    closed(copy.get("k").map(drop));
    closed(copy.get_own("k").map(drop));
    closed(copy.all_members().map(drop));
    closed(copy.me().map(drop));
    closed(copy.reconfigure("tags", "a=b"));
    closed(copy.setting("tags").map(drop));
    closed(copy.leave(None));
    closed(copy.leave_nowait());
    closed(copy.wait_synced(None));
    closed(copy.wait_for_members(1, None));
    closed(copy.describe().map(drop));
    closed(copy.snapshot().map(drop));
    closed(copy.offsets().map(drop));
    closed(copy.metrics().map(drop));
    closed(copy.bans().map(drop));
    closed(copy.changes(Filter::entries()).map(drop));
    closed(copy.on_change(Filter::entries(), |_| ()).map(drop));
    copy.close().unwrap();
    copy.close_nowait().unwrap();
    assert_eq!(copy.state(), NodeState::Alone);
    assert!(matches!(changes.last(), Some(Event::Closed(_))));
}

#[test]
fn open_on_taken_port_or_bad_settings_explains_itself() {
    let node = open(&[]);
    let address = node.address().unwrap().to_string();
    let error = Node::open(&config(&[("bind", &address)])).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Bind);
    assert!(error.message().contains(&address), "{error}");
    let error = Node::open(&config(&[
        ("bind", "0.0.0.0:0"),
        ("seal", "off"),
        ("seeds", "[2001:db8::1]:1"),
    ]))
    .unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Advertise);
    let error = Node::open(&config(&[("join_retry", "10s")])).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::BadSetting);
}

#[test]
fn live_setting_changed_is_read_back() {
    let nodes = cluster("settings", 2);
    let (a, b) = (&nodes[0], &nodes[1]);
    assert_eq!(a.setting("bind").unwrap(), a.address().unwrap().to_string());
    assert_eq!(a.setting("advertise").unwrap(), a.address().unwrap().to_string());
    assert_eq!(
        (a.setting("id").unwrap(), a.setting("gossip_fanout").unwrap()),
        ("a".into(), "3".into())
    );
    a.reconfigure("tags", "role=db").unwrap();
    assert_eq!(a.setting("tags").unwrap(), "role=db");
    until("the other sees the tags", || {
        b.members().unwrap().iter().any(|m| m.tags().get("role").is_some_and(|role| role == "db"))
    });
    assert_eq!(a.reconfigure("bind", "127.0.0.1:1").unwrap_err().kind(), ErrorKind::NotLive);
    assert_eq!(a.reconfigure("no such", "").unwrap_err().kind(), ErrorKind::UnknownSetting);
    assert_eq!(a.reconfigure("gossip_fanout", "none").unwrap_err().kind(), ErrorKind::BadSetting);
    a.reconfigure("max_value_size", "2kB")
        .or_else(|_| a.reconfigure("max_value_size", "2000"))
        .unwrap();
    assert_eq!(a.set("k", &[0; 4000]).unwrap_err().kind(), ErrorKind::ValueTooLarge);
}

#[test]
fn misuse_gives_matching_status() {
    let node = open(&[]);
    let set = |key: &str| node.set(key, 1i64).unwrap_err().kind();
    assert_eq!(set(""), ErrorKind::InvalidKey);
    assert_eq!(set(&"k".repeat(256)), ErrorKind::InvalidKey);
    assert_eq!(set("cluster:heartbeat"), ErrorKind::ReservedKey);
    node.set(&"k".repeat(255), 1i64).unwrap();
    assert!(node.get("no such key").unwrap().is_empty());
    assert!(node.entry("no such member", "k").unwrap().is_none());
}

#[test]
fn node_describes_itself_as_page_metrics_and_snapshot() {
    let nodes = cluster("told", 2);
    let a = &nodes[0];
    a.set("k", "text").unwrap();
    let page = a.describe().unwrap();
    for part in [
        env!("CARGO_PKG_VERSION"),
        "joined",
        &a.address().unwrap().to_string(),
        "cluster = told",
        "(b) alive",
    ] {
        assert!(page.contains(part), "{part} in\n{page}");
    }
    until("figures count", || {
        figure(a, "udp_received_packets") > 0 && figure(a, "udp_sent_bytes") > 0
    });
    assert_eq!(figure(a, "members_present"), 2);
    let text = series(a);
    for line in text.lines().filter(|line| !line.starts_with("# ")) {
        let (name, number) = line.rsplit_once(' ').unwrap();
        let is_good = name.starts_with("cluster_gossip_") && number.parse::<f64>().is_ok();
        assert!(is_good, "{line}");
    }
    for line in [
        "cluster_gossip_members{status=\"alive\"} 2",
        "cluster_gossip_state{state=\"joined\"} 1",
        "# TYPE cluster_gossip_frames_total counter",
        "# TYPE cluster_gossip_rtt_seconds histogram",
    ] {
        assert_eq!(text.matches(line).count(), 1, "{line} in\n{text}");
    }
    let snapshot = GossipState::decode(&*a.snapshot().unwrap()).unwrap();
    assert!(snapshot.members["a"].values.contains_key("k"), "{snapshot:?}");
    until("b is known to hold it", || {
        let offsets = a.offsets().unwrap();
        offsets.get("b").and_then(|owners| owners.get("a")).is_some_and(|offset| *offset > 0)
    });
}

#[test]
fn queue_age_counts_changes_but_no_initial_entries() {
    let node = open(&[]);
    node.set("old", 1).unwrap();
    let mut changes = node.changes(Filter::new(EventKinds::ENTRIES).initial()).unwrap();
    while !matches!(changes.next_timeout(LONG).unwrap(), Event::InitialDone) {}
    node.set("new", 1).unwrap();
    let age = || node.get_own("new").unwrap().unwrap().age();
    until("the event has waited", || age() > Duration::from_millis(30));
    assert!(changes.next_timeout(LONG).is_some());
    let text = series(&node);
    for line in ["queue_age_seconds_count 1\n", "queue_age_seconds_bucket{le=\"0.01\"} 0\n"] {
        assert!(text.contains(line), "{line} in\n{text}");
    }
}

/// Names of metrics in a text, without the endings of histograms.
fn metrics_in(text: &str) -> Vec<&str> {
    let is_part = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let names = text.split(|c| !is_part(c)).filter(|word| word.starts_with("cluster_gossip_"));
    let names = names.map(|name| name.strip_suffix("_bucket").unwrap_or(name));
    names.filter(|name| *name != "cluster_gossip_").collect()
}

#[test]
fn alerts_dashboard_and_docs_name_existing_metrics() {
    let forms = ["off", "on"].map(|flat| open(&[("prometheus_flat", flat)]).metrics().unwrap());
    let metrics = forms.map(|form| form.to_string()).concat();
    let read = |file: &str| {
        std::fs::read_to_string(format!("{}/docs/{file}", env!("CARGO_MANIFEST_DIR"))).unwrap()
    };
    let dashboard: serde_json::Value =
        serde_json::from_str(&read("prometheus/dashboard.json")).unwrap();
    assert!(dashboard["panels"].as_array().is_some_and(|panels| !panels.is_empty()));
    let pages = ["metrics.md", "reference/metrics.md"];
    for file in ["prometheus/dashboard.json", "prometheus/alerts.yml"].into_iter().chain(pages) {
        let text = read(file);
        let names = metrics_in(&text);
        assert!(names.len() > 5, "{file}: {names:?}");
        for name in names {
            // The .NET hosting package adds this gauge, and its tests check the name.
            let is_added = name == "cluster_gossip_config_rejected_keys";
            // `serve` adds these, and tests/repo/test_monitoring.py checks them.
            let is_served = ["finding", "service_members"].iter().any(|part| name.contains(part));
            // These need a registration, and that file checks them too.
            let is_registered = name.contains("_service_endpoints") || name.contains("_schedule_");
            // This one needs a drain, and cli/tests/command/drain.rs checks it.
            let is_drain = name == "cluster_gossip_drained_members";
            let exists = is_added
                || is_drain
                || is_served
                || is_registered
                || metrics.contains(&format!("# TYPE {name} "));
            assert!(exists, "{file} names {name}");
        }
    }
    let (alerts, docs) = (read("prometheus/alerts.yml"), read("metrics.md"));
    for alert in alerts.lines().filter_map(|line| line.trim().strip_prefix("- alert: ")) {
        assert!(docs.contains(&format!("### {alert}\n")), "{alert} is not explained");
    }
}

#[test]
fn name_is_shown_to_all_members_beside_the_id() {
    let a = open(&[("cluster", "names"), ("name", "till 7"), ("id", "a"), ("log_level", "info")]);
    let seed = a.address().unwrap().to_string();
    let b = open(&[("cluster", "names"), ("seeds", &seed)]);
    a.wait_for_members(2, Some(LONG)).unwrap();
    b.wait_for_members(2, Some(LONG)).unwrap();
    let name_at = |at: &Node, of: &Node| {
        let members = at.members().unwrap();
        members.iter().find(|m| m.id() == of.id()).unwrap().name().to_owned()
    };
    assert_eq!((a.name().unwrap().as_str(), name_at(&b, &a).as_str()), ("till 7", "till 7"));
    assert_eq!(b.setting("name").unwrap(), b.name().unwrap());
    let chosen = name_at(&a, &b);
    assert!(chosen.ends_with(&format!("/{}", std::process::id())), "{chosen}");

    let label = format!("{chosen} ({})", &b.id()[..8]);
    assert!(a.describe().unwrap().contains(&label), "{}", a.describe().unwrap());
    let metrics = a.metrics().unwrap().to_string();
    assert!(metrics.contains("{id=\"a\",name=\"till 7\",cluster=\"names\""), "{metrics}");
    let mut log = a.changes(EventKinds::LOG).unwrap();
    let mut lines = std::iter::from_fn(|| log.next_timeout(LONG));
    let is_joined =
        |event: Event| matches!(event, Event::Log { text, .. } if text.contains(&label));
    assert!(lines.any(is_joined), "the log names the member");

    a.reconfigure("name", "till 8").unwrap();
    until("the other sees the new name", || name_at(&b, &a) == "till 8");
    a.reconfigure("name", "").unwrap();
    until("the name is the default", || name_at(&b, &a) == chosen);
}

#[test]
fn first_log_subscription_gets_each_line_since_opening_once() {
    let node = open(&[("cluster", "log"), ("log_level", "info"), ("seeds", "127.0.0.1:1")]);
    let kinds = EventKinds::LOG | EventKinds::WARNING;
    let mut first = node.changes(kinds).unwrap();
    let mut second = node.changes(kinds).unwrap();
    node.close().unwrap();
    let lines = |changes: &mut Changes| {
        let line = |event| match event {
            Event::Log { target, text, .. } => format!("{target}: {text}"),
            Event::Warning(error) => error.to_string(),
            Event::Closed(_) => "closed".to_owned(),
            other => panic!("{other:?}"),
        };
        changes.map(line).collect::<Vec<_>>()
    };
    let (first, second) = (lines(&mut first), lines(&mut second));
    assert!(first[0].starts_with("runtime: open: ") && first[0].contains(node.id()), "{first:?}");
    assert!(
        first.iter().any(|line| line == "runtime: close: the node is shutting down"),
        "{first:?}"
    );
    let mut once = first.clone();
    once.sort();
    once.dedup();
    assert_eq!(once.len(), first.len(), "{first:?}");
    assert!(!second.iter().any(|line| line.contains("open: ")), "{second:?}");
}

/// Collects the events of a callback.
#[derive(Clone, Default)]
struct Told(Arc<Mutex<Vec<Event>>>);

impl Told {
    fn lock(&self) -> MutexGuard<'_, Vec<Event>> {
        self.0.lock().unwrap()
    }
}

#[test]
fn callback_may_call_node() {
    let node = open(&[("cluster", "callbacks")]);
    let told = Told::default();
    let (inner, log) = (node.clone(), told.clone());
    let (statuses, results) = mpsc::channel();
    let sub = node
        .on_change(Filter::entries().key("go"), move |event| {
            let is_change = matches!(event, Event::EntryChanged(_));
            log.lock().push(event);
            if !is_change {
                return;
            }
            // A callback may call everything except functions that wait for this callback.
            inner.set("from within", 1i64).unwrap();
            assert!(inner.get_own("from within").unwrap().is_some());
            let nested = inner.on_change(Filter::entries(), |_| ()).unwrap();
            statuses.send(nested.end()).unwrap();
            statuses.send(inner.close()).unwrap();
            inner.describe().unwrap();
        })
        .unwrap();
    node.set("go", 1i64).unwrap();
    for _ in 0..2 {
        assert_eq!(
            results.recv_timeout(LONG).unwrap().unwrap_err().kind(),
            ErrorKind::WouldDeadlock
        );
    }
    sub.end().unwrap();
    node.set("go", 2i64).unwrap();
    node.close().unwrap();
    assert!(
        matches!(&told.lock()[..], [Event::EntryChanged(entry)] if entry.value() == Some(1.into()))
    );
}

#[test]
fn subscription_ends_when_dropped_unless_detached() {
    let node = open(&[]);
    let (dropped, detached) = (Told::default(), Told::default());
    let note = |told: &Told| {
        let told = told.clone();
        move |event| told.lock().push(event)
    };
    drop(node.on_change(Filter::entries(), note(&dropped)).unwrap());
    node.on_change(Filter::entries(), note(&detached)).unwrap().detach();
    node.set("k", 1).unwrap();
    node.close().unwrap();
    assert!(dropped.lock().is_empty());
    assert!(matches!(&detached.lock()[..], [Event::EntryChanged(_), Event::Closed(_)]));
}

#[test]
fn callback_may_close_its_node() {
    let node = open(&[("cluster", "callbacks")]);
    let told = Told::default();
    let (inner, log) = (node.clone(), told.clone());
    let end = move |event| {
        log.lock().push(event);
        inner.close_nowait().unwrap();
    };
    node.on_change(Filter::entries(), end).unwrap().detach();
    node.set("go", 1i64).unwrap();
    until("the last event is Closed", || matches!(told.lock().last(), Some(Event::Closed(_))));
    // This call waits for the callback, on the test's own thread.
    node.close().unwrap();
    assert_eq!(told.lock().len(), 2);
}

#[test]
fn callbacks_closing_each_others_node_get_would_deadlock() {
    let nodes = [open(&[("cluster", "callbacks-0")]), open(&[("cluster", "callbacks-1")])];
    let both = Arc::new(std::sync::Barrier::new(2));
    let (statuses, results) = mpsc::channel();
    for (i, node) in nodes.iter().enumerate() {
        let (other, both, statuses) = (nodes[1 - i].clone(), both.clone(), statuses.clone());
        let close = move |event| {
            if let Event::EntryChanged(_) = event {
                both.wait();
                statuses.send(other.close()).unwrap();
            }
        };
        node.on_change(Filter::entries(), close).unwrap().detach();
    }
    for node in &nodes {
        node.set("go", 1i64).unwrap();
    }
    let told: Vec<_> =
        (0..2).map(|_| results.recv_timeout(LONG).expect("both wait for each other")).collect();
    let refused: Vec<_> =
        told.into_iter().filter_map(std::result::Result::err).map(|e| e.kind()).collect();
    assert_eq!(refused, [ErrorKind::WouldDeadlock]);
    nodes.iter().for_each(|node| node.close().unwrap());
}

#[test]
fn panicking_callback_harms_no_other() {
    let nodes = cluster("panics", 2);
    let calls = Arc::new(AtomicUsize::new(0));
    let count = calls.clone();
    let mut lines = nodes[0].changes(EventKinds::LOG).unwrap();
    let subscription = nodes[0]
        .on_change(Filter::entries().member("b"), move |event| {
            if matches!(event, Event::EntryChanged(_)) && count.fetch_add(1, Ordering::SeqCst) == 0
            {
                panic!("this callback does so on purpose");
            }
        })
        .unwrap();
    nodes[1].set("one", 1i64).unwrap();
    until("the first call", || calls.load(Ordering::SeqCst) == 1);
    nodes[1].set("two", 1i64).unwrap();
    until("the second call", || calls.load(Ordering::SeqCst) == 2);
    let line = next_line(&mut lines);
    assert!(line.contains("this callback does so on purpose"), "{line}");
    nodes[0].set("three", 1i64).unwrap();
    subscription.end().unwrap();
    nodes[0].close().unwrap();
}

fn next_line(lines: &mut Changes) -> String {
    let Some(Event::Log { text, .. }) = lines.next_timeout(LONG) else { panic!("a log line") };
    text.to_string()
}

#[test]
fn restart_at_same_address_replaces_crashed_node() {
    let a = open(&[("cluster", "restart"), ("id", "a")]);
    let seeds = a.address().unwrap().to_string();
    let b = open(&[("cluster", "restart"), ("id", "b"), ("seeds", &seeds)]);
    b.set("life", 1i64).unwrap();
    until("the first life is read", || a.value("b", "life").unwrap() == Some(Value::Int(1)));
    let address = b.address().unwrap().to_string();
    b.close().unwrap();
    let b = open(&[("cluster", "restart"), ("id", "b"), ("seeds", &seeds), ("bind", &address)]);
    b.set("life", 2i64).unwrap();
    until("the second life is read", || a.value("b", "life").unwrap() == Some(Value::Int(2)));
    assert_eq!(a.members().unwrap().len(), 2);
}

#[test]
fn node_reports_bans_statistics_topology_and_death() {
    let a = open(&[("cluster", "bans"), ("id", "a"), ("heartbeat_interval", "50ms")]);
    let mut changes = a.changes(EventKinds::TOPOLOGY | EventKinds::MEMBER_DEAD).unwrap();
    let b = open(&[("cluster", "bans"), ("id", "b"), ("seeds", &a.address().unwrap().to_string())]);
    b.set("k", 1i64).unwrap();
    until("it is read", || a.value("b", "k").unwrap() == Some(Value::Int(1)));
    let mut topology = |expected: usize, mut dead: usize| loop {
        match changes.next_timeout(LONG).expect("an event") {
            Event::MemberDead(member) if member.id() == "b" && dead > 0 => dead -= 1,
            Event::Topology { members, hash, .. } if members == expected => {
                assert_eq!(dead, 0);
                return hash;
            }
            Event::Topology { .. } => {}
            other => panic!("{other:?}"),
        }
    };
    let two = topology(2, 0);

    a.set_statistic("actors", Some(i64::MIN)).unwrap();
    a.set_statistic("rooms", Some(7)).unwrap();
    let statistics = || {
        let entry = b.entry("a", "cluster:heartbeat").unwrap()?;
        let beat = MemberHeartbeat::decode(entry.bytes()).unwrap();
        Some(beat.actor_statistics?.actor_count.into_iter().collect::<Vec<_>>())
    };
    until("both are read", || {
        statistics() == Some(vec![("actors".into(), i64::MIN), ("rooms".into(), 7)])
    });
    a.set_statistic("actors", None).unwrap();
    until("one is gone", || statistics() == Some(vec![("rooms".into(), 7)]));
    assert_eq!(a.set_statistic("", Some(1)).unwrap_err().kind(), ErrorKind::InvalidArgument);
    // Reserved keys are returned only if the query names them.
    assert_eq!(a.get(Query::prefix("")).unwrap().len(), 1);
    assert!(a.get(Query::prefix("cluster:").member("a")).unwrap().len() >= 2);

    let mut bans = a.changes(EventKinds::MEMBER_BANNED | EventKinds::MEMBER_UNBANNED).unwrap();
    let banned =
        || a.bans().unwrap().into_iter().map(|ban| (ban.member, ban.by)).collect::<Vec<_>>();
    assert_eq!(a.ban("a").unwrap_err().kind(), ErrorKind::InvalidArgument);
    for id in ["", "x\0", &"x".repeat(256)] {
        assert_eq!(a.ban(id).unwrap_err().kind(), ErrorKind::InvalidArgument);
        assert_eq!(a.unban(id).unwrap_err().kind(), ErrorKind::InvalidArgument);
    }
    a.ban("b").unwrap();
    assert_eq!(banned(), [("b".to_owned(), "a".to_owned())]);
    assert!(matches!(bans.next_timeout(LONG), Some(Event::MemberBanned(_))));
    assert!(a.value("b", "k").unwrap().is_none());
    until("the banned one knows it", || b.state() == NodeState::Banned);
    assert_eq!(b.set("k", 2i64).unwrap_err().kind(), ErrorKind::Banned);
    b.unban("b").unwrap();
    assert!(matches!(bans.next_timeout(LONG), Some(Event::MemberUnbanned(_))));
    assert_eq!(a.value("b", "k").unwrap(), Some(Value::Int(1)));
    drop(bans);

    b.close().unwrap();
    assert_ne!(topology(1, 1), two);
    assert!(a.value("b", "k").unwrap().is_none());
    assert_eq!(
        a.all_members().unwrap().iter().find(|m| m.id() == "b").unwrap().status(),
        MemberStatus::Dead
    );

    // A ban that the node cannot publish has no effect at this node either.
    a.ban("x").unwrap();
    a.leave(Some(LONG)).unwrap();
    assert_eq!(a.ban("y").unwrap_err().kind(), ErrorKind::Left);
    assert_eq!(a.unban("x").unwrap_err().kind(), ErrorKind::Left);
    assert_eq!(banned(), [("x".to_owned(), "a".to_owned())]);
}

#[test]
fn unknown_name_to_advertise_leaves_the_bound_address() {
    let name = "no-such-host.invalid";
    let node = open(&[("advertise", name)]);
    assert!(node.address().unwrap().ip().is_loopback());
    // The first look-up has probably failed already. The host must learn of it all the same.
    std::thread::sleep(Duration::from_millis(100));
    let mut warnings = node.changes(EventKinds::WARNING).unwrap();
    let Some(Event::Warning(warning)) = warnings.next_timeout(LONG) else { panic!("a warning") };
    let address = node.address().unwrap().to_string();
    assert!(warning.message().contains(name), "{warning:?}");
    assert!(warning.message().contains(&address), "{warning:?}");
}

#[test]
fn every_form_of_bind_opens() {
    for bind in [":0", "127.0.0.1", "0.0.0.0", "localhost:0", "localhost"] {
        let node = open(&[("bind", bind), ("seal", "off")]);
        assert_ne!(node.address().unwrap().port(), 0, "{bind}");
    }
    for bind in ["127.255.255.255:0", "no-such-host.invalid:0"] {
        let error = Node::open(&config(&[("bind", bind)])).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::BadSetting, "{error}");
    }
    for bind in ["224.0.0.1:0", "255.255.255.255:0", "[ff02::1]:0"] {
        let error = Config::new().set("bind", bind).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::BadSetting, "{error}");
    }
}

#[test]
fn packets_of_strangers_are_dropped_and_reported() {
    let node = open(&[("cluster", "mine")]);
    let mut warnings = node.changes(EventKinds::WARNING).unwrap();
    let other = open(&[("cluster", "theirs"), ("seeds", &node.address().unwrap().to_string())]);
    let Some(Event::Warning(warning)) = warnings.next_timeout(LONG) else { panic!("a warning") };
    assert!(warning.message().contains("another cluster"), "{warning:?}");
    assert!(figure(&node, "dropped_cluster") > 0);
    assert_eq!((node.members().unwrap().len(), other.members().unwrap().len()), (1, 1));
    let stranger = UdpSocket::bind("127.0.0.1:0").unwrap();
    for size in [0, 1, 7, 100, 1400] {
        stranger.send_to(&vec![0xa5; size], node.address().unwrap()).unwrap();
    }
    until("they are counted", || figure(&node, "udp_received_packets") >= 5);
    node.set("still", "alive").unwrap();
    assert_eq!(node.state(), NodeState::Alone);
}

#[test]
fn log_lines_go_to_tracing() {
    use tracing::field::{Field, Visit};
    use tracing::{Metadata, span};

    #[derive(Clone, Default)]
    struct Lines(Arc<Mutex<Vec<String>>>);

    impl Visit for Lines {
        fn record_debug(&mut self, field: &Field, value: &dyn std::fmt::Debug) {
            self.0.lock().unwrap().push(format!("{field} {value:?}"));
        }
    }

    impl tracing::Subscriber for Lines {
        fn enabled(&self, metadata: &Metadata<'_>) -> bool {
            metadata.target() == "cluster_gossip"
        }
        fn new_span(&self, _: &span::Attributes<'_>) -> span::Id {
            span::Id::from_u64(1)
        }
        fn record(&self, _: &span::Id, _: &span::Record<'_>) {}
        fn record_follows_from(&self, _: &span::Id, _: &span::Id) {}
        fn event(&self, event: &tracing::Event<'_>) {
            event.record(&mut self.clone());
        }
        fn enter(&self, _: &span::Id) {}
        fn exit(&self, _: &span::Id) {}
    }

    let lines = Lines::default();
    // The thread that opens the node writes the log line about it.
    let node = tracing::subscriber::with_default(lines.clone(), || {
        open(&[("id", "a"), ("log_level", "info")])
    });
    let lines = lines.0.lock().unwrap().join("\n");
    let address = node.address().unwrap();
    assert!(lines.contains(&format!("advertised as {address}")), "{lines}");
    assert!(lines.contains("member \"a\""), "{lines}");
}

#[test]
fn settings_that_node_chooses_are_not_listed_as_given() {
    let node = Node::open(&Config::new().bind("127.0.0.1:0")).unwrap();
    let chosen = node.setting("max_state_size").unwrap();
    assert_ne!(chosen, "0");
    assert!(!node.describe().unwrap().contains("max_state_size"));
    node.reconfigure("max_state_size", "7MiB").unwrap();
    assert_eq!(node.setting("max_state_size").unwrap(), "7MiB");
    assert!(node.describe().unwrap().contains("max_state_size"));
    node.reconfigure("max_state_size", "0").unwrap();
    assert_eq!(node.setting("max_state_size").unwrap(), chosen);
}
