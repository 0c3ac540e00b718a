//! The roster of real nodes.

use std::time::Duration;

use cluster_gossip::{Config, ErrorKind, Node};

const LONG: Option<Duration> = Some(Duration::from_secs(60));

fn config() -> Config {
    Config::new().cluster("roster").bind("127.0.0.1:0").roster_key("member")
}

/// Waits until a node lists exactly these members.
fn lists(node: &Node, ids: &[&str]) {
    let mut roster = node.next_roster(0, LONG).unwrap();
    while !roster.entries().iter().map(|entry| entry.member()).eq(ids.iter().copied()) {
        roster = node.next_roster(roster.version(), LONG).unwrap();
    }
}

#[test]
fn member_that_deletes_its_entry_is_excluded() {
    let a = Node::open(&config().id("a")).unwrap();
    let b = Node::open(&config().id("b").seeds([a.address().unwrap()])).unwrap();
    [&a, &b].into_iter().for_each(|node| _ = node.set("member", node.id()).unwrap());
    lists(&a, &["a", "b"]);
    b.delete("member").unwrap();
    lists(&a, &["a"]);
    assert_eq!(b.next_roster(0, LONG).unwrap_err().kind(), ErrorKind::Excluded);
}

#[test]
fn errors_name_what_is_missing() {
    let late = Node::open(&config().roster_join_timeout(Duration::from_millis(1))).unwrap();
    let error = late.next_roster(0, LONG).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Excluded);
    assert!(error.message().contains("it has no entry \"member\""), "{error}");
    let plain = Node::open(&config().roster_key("")).unwrap();
    assert_eq!(plain.next_roster(0, LONG).unwrap_err().kind(), ErrorKind::BadSetting);
    let reserved = Node::open(&config().roster_key("cluster:member"));
    assert_eq!(reserved.err().map(|error| error.kind()), Some(ErrorKind::BadSetting));
}
