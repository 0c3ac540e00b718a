//! Typed reads: conversions, last good values, and the values that a reader cannot use.

use std::sync::mpsc;
use std::time::Duration;

use cluster_gossip::{Changes, Config, EventKinds, Filter, Node, SetOptions, Value, ViewChange};
use prost_types::Duration as Delay;

const LONG: Duration = Duration::from_secs(60);

fn open() -> (Node, Changes) {
    let node = Node::open(&Config::new().id("a").bind("127.0.0.1:0")).unwrap();
    let warnings = node.changes(Filter::new(EventKinds::WARNING)).unwrap();
    (node, warnings)
}

fn take(warnings: &mut Changes) -> Vec<String> {
    let all = std::iter::from_fn(|| warnings.next_timeout(Duration::ZERO));
    all.map(|event| format!("{event:?}")).filter(|text| text.contains("is ignored")).collect()
}

fn delay(seconds: i64) -> Value {
    Value::message(&Delay { seconds, nanos: 0 })
}

#[test]
fn zero_and_one_are_booleans_and_a_fraction_fits_a_float() {
    let (node, mut warnings) = open();
    let json = |text: &str| Value::Json(text.into());
    for off in [0.into(), 0.0.into(), "0".into(), json("0"), json("false")] {
        node.share("switch", &off).unwrap();
        assert_eq!(node.shared_value("switch", true), Ok(false), "{off:?}");
        node.share("switch", 1).unwrap();
        assert_eq!(node.shared_value("switch", false), Ok(true));
    }
    for rate in [Value::from(0.1), "0.1".into()] {
        node.share("rate", rate).unwrap();
        assert_eq!(node.shared_value("rate", 0.5f32), Ok(0.1));
    }
    assert_eq!(take(&mut warnings), [""; 0]);
}

#[test]
fn reader_keeps_its_last_good_value_until_a_deletion() {
    let (node, mut warnings) = open();
    node.share("switch", "off").unwrap();
    assert_eq!(node.shared_value("switch", true), Ok(false));
    for unusable in 2..12 {
        node.share("switch", unusable).unwrap();
        assert_eq!(node.shared_value("switch", true), Ok(false));
        assert_eq!(node.shared_value("switch", true), Ok(false));
        assert_eq!(node.shared_value("switch", 0), Ok(unusable), "it fits another reader");
        assert_eq!(take(&mut warnings).len(), 1);
    }
    node.unshare("switch").unwrap();
    assert_eq!(node.shared_value("switch", true), Ok(true));
    node.share("switch", "flase").unwrap();
    assert_eq!(node.shared_value("switch", true), Ok(true));
}

#[test]
fn last_good_value_ends_with_its_ttl() {
    let (node, _warnings) = open();
    node.share("limit", 5).unwrap();
    assert_eq!(node.shared_value("limit", 1), Ok(5));
    let ttl = Duration::from_millis(300);
    node.share_with("limit", 9, SetOptions::new().ttl(ttl)).unwrap();
    node.shared_value("limit", 1).unwrap();
    node.share("limit", "many").unwrap();
    std::thread::sleep(2 * ttl);
    assert_eq!(node.shared_value("limit", 1), Ok(1));
}

#[test]
fn member_with_another_type_is_omitted_and_named_once() {
    let (node, mut warnings) = open();
    for text in ["soon", "later"] {
        node.set("delay", text).unwrap();
        assert!(node.get_state::<Delay>("delay").unwrap().is_empty());
    }
    let lines = take(&mut warnings);
    let is_helpful = |line: &str| {
        ["member \"a\"", "a string", "google.protobuf.Duration"].iter().all(|it| line.contains(it))
    };
    assert!(matches!(&lines[..], [line] if is_helpful(line)), "{lines:?}");
}

#[test]
fn typed_callbacks_get_only_messages_of_their_type() {
    let (node, mut warnings) = open();
    let (sender, calls) = mpsc::channel();
    let report = move |change, delay: Delay| {
        let step = match change {
            ViewChange::Added(_) => "added",
            ViewChange::Changed(_) => "changed",
            ViewChange::Removed(_) => "removed",
        };
        sender.send((step, delay.seconds)).unwrap();
    };
    let next = || calls.recv_timeout(LONG).unwrap();
    let _entries = node.view("delay").on_state(report.clone()).unwrap();
    let _shared = node.view_shared("delay").on_state(report).unwrap();

    node.set("delay", delay(1)).unwrap();
    assert_eq!(next(), ("added", 1));
    node.set("delay", "soon").unwrap();
    assert_eq!(next(), ("removed", 1));
    node.set("delay", delay(2)).unwrap();
    assert_eq!(next(), ("added", 2));
    assert_eq!(take(&mut warnings).len(), 1);

    node.share("delay", delay(3)).unwrap();
    assert_eq!(next(), ("added", 3));
    assert_eq!(node.shared_message("delay", Delay::default()).unwrap().seconds, 3);
    node.share("delay", "soon").unwrap();
    assert!(format!("{:?}", warnings.next_timeout(LONG)).contains("is ignored"));
    assert_eq!(node.shared_message("delay", Delay::default()).unwrap().seconds, 3);
    node.unshare("delay").unwrap();
    assert_eq!(next(), ("removed", 3));
}
