//! Merged values in the Rust API: when there is a result, and what is said if there is none.

use std::sync::mpsc;
use std::time::Duration;

use cluster_gossip::{Changes, Config, ErrorKind, Event, EventKinds, Filter, Merge, Node, Value};

/// Timeout of every wait that must end for another reason.
const LONG: Duration = Duration::from_secs(60);

fn open(cluster: &str, id: &str, seed: Option<&Node>) -> Node {
    let seed = seed.map(|node| node.address().unwrap());
    Node::open(&Config::new().cluster(cluster).id(id).bind("127.0.0.1:0").seeds(seed)).unwrap()
}

fn next_result(results: &mut Changes) -> Option<Value> {
    loop {
        if let Event::Merged(entry) = results.next_timeout(LONG).expect("a result") {
            return entry.value();
        }
    }
}

#[test]
fn node_that_is_not_synced_has_no_result() {
    let (stranger, old) = (open("merged-other", "x", None), open("merged-late", "old", None));
    let new = open("merged-late", "new", Some(&stranger));
    old.set("v", 1).unwrap();
    new.set("v", 2).unwrap();
    for merge in Merge::ALL {
        assert_eq!(new.merged("v", merge), Ok(None), "{merge:?}");
    }
    let mut results = new.changes(Filter::merged("v", Merge::Version)).unwrap();
    assert_eq!(next_result(&mut results), None);
    let (sender, calls) = mpsc::channel();
    let report = sender.clone();
    let _fold = new.on_fold("v", |all| all.len(), move |n| _ = report.send(Some(*n))).unwrap();
    // Callbacks run in order, so the fold has had its turn when this one is called.
    let filter = Filter::new(EventKinds::ENTRIES).key("none").initial();
    let _behind = new.on_change(filter, move |_| _ = sender.send(None)).unwrap();
    assert_eq!(calls.recv_timeout(LONG), Ok(None));

    new.reconfigure("seeds", &old.address().unwrap().to_string()).unwrap();
    assert_eq!(next_result(&mut results), Some("1".into()));
    assert_eq!(calls.recv_timeout(LONG), Ok(Some(2)));
    assert_eq!(new.merged("v", Merge::Sum), Ok(Some(3.into())));
}

#[test]
fn value_that_is_no_version_is_named_once() {
    let node = open("merged-stray", "a", None);
    let mut warnings = node.changes(Filter::new(EventKinds::WARNING)).unwrap();
    let mut named = || {
        let all = std::iter::from_fn(|| warnings.next_timeout(Duration::ZERO));
        Vec::from_iter(all.map(|event| format!("{event:?}")).filter(|text| text.contains("#merge")))
    };
    node.set("v", "1.13.0-rc.1+b5").unwrap();
    let mut results = node.changes(Filter::merged("v", Merge::Version)).unwrap();
    assert_eq!(next_result(&mut results), Some("1.13.0-rc.1+b5".into()));
    node.set("v", "latest").unwrap();
    assert_eq!(next_result(&mut results), None);
    let lines = named();
    assert!(matches!(&lines[..], [line] if line.contains(r#"a has "latest""#)), "{lines:?}");
    node.set("v", "latest").unwrap();
    assert_eq!(node.merged("v", Merge::Version), Ok(None));
    assert_eq!(named(), [""; 0]);
    for build in 0..100 {
        node.set("v", f64::from(build) + 0.5).unwrap();
        assert_eq!(node.merged("v", Merge::Version), Ok(None));
    }
    let lines = named();
    assert!(lines.len() == 2 && lines[0].contains("a has the number 0.5"), "{lines:?}");
}

#[test]
fn union_in_another_spelling_is_no_new_result() {
    let node = open("merged-spelling", "a", None);
    node.set("u", Value::Json(r#"[1.0, {"a":1,"b":2}]"#.into())).unwrap();
    let mut results = node.changes(Filter::merged("u", Merge::Union)).unwrap();
    assert_eq!(next_result(&mut results), Some(Value::Json(r#"[1.0,{"a":1,"b":2}]"#.into())));
    node.set("u", Value::Json(r#"[{"b":2,"a":1}, 1]"#.into())).unwrap();
    let mut waiting = std::iter::from_fn(|| results.next_timeout(Duration::ZERO));
    assert!(waiting.all(|event| matches!(event, Event::InitialDone)));
    node.set("u", 0.5).unwrap();
    assert_eq!(next_result(&mut results), Some(Value::Json("[0.5]".into())));
}

#[test]
fn message_with_the_type_of_json_must_be_json() {
    let node = open("merged-json", "a", None);
    let message =
        |bytes: &[u8]| Value::Message { type_url: "application/json".into(), bytes: bytes.into() };
    for wrong in [&b"{"[..], b"", b"\"\xff\""] {
        for result in [node.set("k", message(wrong)), node.append("k", message(wrong), 0)] {
            assert_eq!(result.unwrap_err().kind(), ErrorKind::InvalidArgument);
        }
    }
    node.set("k", message(b"{}")).unwrap();
}

#[test]
fn numeric_kinds_merge_fractions_and_warn_about_nan() {
    let a = open("merged-real", "a", None);
    let [b, c] = ["b", "c"].map(|id| open("merged-real", id, Some(&a)));
    let mut warnings = a.changes(Filter::new(EventKinds::WARNING)).unwrap();
    let mut warned = || {
        let all = std::iter::from_fn(|| warnings.next_timeout(Duration::ZERO));
        Vec::from_iter(all.map(|event| format!("{event:?}")).filter(|text| text.contains("#merge")))
    };
    let mut sums = a.changes(Filter::merged("load", Merge::SumReal)).unwrap();
    let mut wait_for = |sum: f64| while next_result(&mut sums) != Some(sum.into()) {};
    a.set("load", 1).unwrap();
    b.set("load", 7.5).unwrap();
    wait_for(8.5);
    assert_eq!(a.merged("load", Merge::MaxReal), Ok(Some(7.5.into())));
    assert_eq!(a.merged("load", Merge::MinReal), Ok(Some(1.0.into())));
    let results = [Merge::Sum, Merge::Max, Merge::Min, Merge::Count]
        .map(|merge| a.merged("load", merge).unwrap().unwrap());
    assert_eq!(results, [8.5.into(), 7.5.into(), 1.into(), Value::from(2)]);
    assert_eq!(warned(), [""; 0]);

    // A running total would lose 8.5 to rounding here, and NaN would stay in it for good.
    c.set("load", 1e300).unwrap();
    wait_for(1e300);
    c.set("load", f64::NAN).unwrap();
    wait_for(8.5);
    let lines = warned();
    assert!(matches!(&lines[..], [line] if line.contains("c has the number NaN")), "{lines:?}");
}
