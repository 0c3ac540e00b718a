//! Shared values at real nodes.

use std::time::Duration;

use cluster_gossip::{Changes, Config, ErrorKind, Event, Filter, Holders, Node, SetOptions, Value};

use crate::node::until;

const LONG: Option<Duration> = Some(Duration::from_secs(60));

fn config() -> Config {
    Config::new().cluster("shared").bind("127.0.0.1:0")
}

fn join(id: &str, seed: &Node) -> Node {
    let node = Node::open(&config().id(id).seeds([seed.address().unwrap()])).unwrap();
    node.wait_synced(LONG).unwrap();
    node
}

/// The next event: its name, key, writer and value.
fn next(changes: &mut Changes) -> String {
    let event = changes.next_timeout(LONG.unwrap()).unwrap();
    let entry = event.entry().map(|e| format!(" {} {} {:?}", e.key(), e.member(), e.value()));
    format!("{}{}", event.name(), entry.unwrap_or_default())
}

#[test]
fn value_stays_without_an_event_when_its_writer_goes() {
    let a = Node::open(&config().id("a")).unwrap();
    let b = join("b", &a);
    let mut changes = a.changes(Filter::shared()).unwrap();
    let mut ordinary = a.changes(Filter::entries()).unwrap();
    b.wait_held(b.share("flag", true).unwrap(), Holders::All, LONG).unwrap();
    assert_eq!(next(&mut changes), "entry_changed flag b Some(Bool(true))");
    b.leave(LONG).unwrap();
    let c = join("c", &a);
    let mut late = c.changes(Filter::shared().initial()).unwrap();
    let mut first = [next(&mut late), next(&mut late)];
    first.sort();
    assert_eq!(first, ["entry_changed flag b Some(Bool(true))", "initial_done"]);
    c.unshare("flag").unwrap();
    assert_eq!(next(&mut changes), "entry_deleted flag c None");
    assert!(a.get_shared("flag").unwrap().is_none() && a.get("flag").unwrap().is_empty());
    assert!(ordinary.next_timeout(Duration::ZERO).is_none(), "the spaces of keys are apart");
}

#[test]
fn slow_reader_gets_one_event_for_each_key() {
    let node = Node::open(&config().id("a")).unwrap();
    node.share("f/old", 1).unwrap();
    let mut view = node.changes(Filter::shared().prefix("f/").view()).unwrap();
    assert_eq!(
        [next(&mut view), next(&mut view)],
        ["entry_changed f/old a Some(Int(1))", "initial_done"]
    );
    for n in 0..100 {
        ["f/kept", "f/brief", "f/old", "other"]
            .iter()
            .for_each(|key| _ = node.share(key, n).unwrap());
    }
    ["f/brief", "f/old"].iter().for_each(|key| _ = node.unshare(key).unwrap());
    assert_eq!(next(&mut view), "entry_changed f/kept a Some(Int(99))");
    assert_eq!(next(&mut view), "entry_deleted f/old a Some(Int(1))");
    node.share_with("f/kept", 99, SetOptions::new().if_changed()).unwrap();
    assert!(view.next_timeout(Duration::ZERO).is_none());
    assert_eq!(node.view_shared("f/").entries().unwrap().len(), 1);
    node.share_with("f/kept", 1, SetOptions::new().ttl(Duration::from_millis(20))).unwrap();
    assert!(view.any(|event| matches!(event, Event::EntryDeleted(_))));
}

#[test]
fn write_beyond_a_limit_changes_nothing() {
    let node = Node::open(&config().max_shared_size(1024).max_value_size(2000)).unwrap();
    node.share("a", vec![0u8; 800]).unwrap();
    for (error, kind, part) in [
        (node.share("b", vec![0u8; 200]), ErrorKind::Limit, "max_shared_size is 1024"),
        (node.share("a", vec![0u8; 1990]), ErrorKind::ValueTooLarge, "max_value_size"),
        (node.share(&"k".repeat(247), 1), ErrorKind::InvalidKey, "1 to 246"),
        (node.get_shared(&"k".repeat(247)).map(|_| 0), ErrorKind::InvalidKey, "1 to 246"),
        (node.unshare("b"), ErrorKind::NotFound, "\"b\""),
        (
            node.changes(Filter::shared().no_self()).map(|_| 0),
            ErrorKind::InvalidArgument,
            "do not belong to a member",
        ),
    ] {
        let error = error.unwrap_err();
        assert!(error.kind() == kind && error.message().contains(part), "{error}");
    }
    let all = node.get_shared_prefix("").unwrap();
    assert_eq!(Vec::from_iter(all.iter().map(|e| e.value())), [Some(Value::from(vec![0u8; 800]))]);
    node.unshare("a").unwrap();
    node.share("b", vec![0u8; 200]).unwrap();
}

#[test]
fn plain_subscriber_gets_the_deletion_of_a_key_that_came_and_went_unread() {
    let node = Node::open(&config().id("a")).unwrap();
    let mut changes = node.changes(Filter::shared()).unwrap();
    node.share("brief", 1).unwrap();
    node.unshare("brief").unwrap();
    assert_eq!(next(&mut changes), "entry_deleted brief a None");

    // The queue stays bounded, and has room again once it was read.
    for _ in 0..2 {
        for key in (0..1100).map(|n| n.to_string()) {
            node.share(&key, 1).unwrap();
            node.unshare(&key).unwrap();
        }
        assert_eq!(std::iter::from_fn(|| changes.next_timeout(Duration::ZERO)).count(), 1024);
    }
}

fn share_briefly(node: &Node, key: &str) {
    node.share_with(key, "brief", SetOptions::new().ttl(Duration::from_millis(100))).unwrap();
}

#[test]
fn default_returns_in_a_running_process_when_a_value_expires() {
    let app = Node::open(&config().id("app")).unwrap();
    app.share_default("mode", "default").unwrap();
    let operator = join("operator", &app);
    let mut changes = app.changes(Filter::shared()).unwrap();
    for _ in 0..2 {
        share_briefly(&operator, "mode");
        let is_default = |event: Event| {
            assert!(!matches!(event, Event::EntryDeleted(_)), "the key always has a value");
            event.entry().unwrap().value() == Some("default".into())
        };
        assert!(std::iter::from_fn(|| changes.next_timeout(LONG.unwrap())).any(is_default));
        until("the operator sees the default", || {
            operator.shared_value("mode", String::new()).unwrap() == "default"
        });
    }
    operator.unshare("mode").unwrap();
    assert_eq!(next(&mut changes), "entry_deleted mode operator None");
    assert_eq!(app.share_default("mode", "default").unwrap(), None);
}

#[test]
fn default_of_a_later_process_replaces_an_expiry_but_no_deletion() {
    let operator = Node::open(&config().id("operator")).unwrap();
    let mut changes = operator.changes(Filter::shared().key("expired")).unwrap();
    operator.share("deleted", 1).and_then(|_| operator.unshare("deleted")).unwrap();
    share_briefly(&operator, "expired");
    let expiry = changes.find(|event| matches!(event, Event::EntryDeleted(_))).unwrap();
    assert_eq!(expiry.entry().unwrap().type_url(), "");

    // The tombstones pass through another member, which outlives their writer.
    let heir = join("heir", &operator);
    operator.leave(LONG).unwrap();
    let app = join("app", &heir);
    assert!(app.share_default("expired", "default").unwrap().is_some());
    assert!(app.share_default("deleted", "default").unwrap().is_none());
    until("the default has spread", || heir.get_shared("expired").unwrap().is_some());
}
