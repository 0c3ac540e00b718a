//! `test_cut` among real nodes.

use std::time::Duration;

use cluster_gossip::{
    Cause, Config, ErrorKind, Event, EventKinds, Filter, Holders, LeaderOptions, Node,
};

use crate::node::{LONG, open, until};

fn cluster(name: &str, size: usize, more: &[(&str, &str)]) -> Vec<Node> {
    let mut nodes: Vec<Node> = Vec::new();
    for id in (0..size).map(|n| n.to_string()) {
        let seeds = addresses(&nodes);
        let own = [("cluster", name), ("id", &id), ("profile", "local"), ("seeds", &seeds)];
        nodes.push(open(&[&own[..], more].concat()));
    }
    nodes.iter().for_each(|node| node.wait_for_members(size, Some(LONG)).unwrap());
    nodes
}

fn addresses(nodes: &[Node]) -> String {
    nodes.iter().map(|node| node.address().unwrap().to_string()).collect::<Vec<_>>().join(",")
}

fn cut(from: &[Node], to: &[Node]) {
    from.iter().for_each(|node| node.reconfigure("test_cut", &addresses(to)).unwrap());
}

fn until_sides_list_only_themselves(sides: &[&[Node]]) {
    until("each side lists only itself", || {
        sides.iter().all(|side| side.iter().all(|n| n.members().unwrap().len() == side.len()))
    });
}

#[test]
fn cut_warns_is_described_and_counts_drops() {
    let nodes = cluster("cut-reports", 2, &[]);
    let (a, b) = nodes.split_at(1);
    let mut warnings = a[0].changes(Filter::new(EventKinds::WARNING)).unwrap();
    cut(a, b);
    let is_about_cut = |event| match event {
        Event::Warning(error) => {
            error.message().contains("test_cut is set") && error.message().contains(&addresses(b))
        }
        _ => false,
    };
    assert!(std::iter::from_fn(|| warnings.next_timeout(Duration::ZERO)).any(is_about_cut));
    let line = format!("test_cut: nothing is sent to {}", addresses(b));
    assert!(a[0].describe().unwrap().contains(&line));

    let seq = a[0].set("key", 1).unwrap();
    until("drops are counted", || a[0].metrics().unwrap().get("dropped_test_cut") > Some(3));
    assert_eq!(b[0].value("0", "key").unwrap(), None);

    cut(a, &[]);
    assert!(!a[0].describe().unwrap().contains("test_cut: "));
    a[0].wait_held(seq, Holders::All, Some(LONG)).unwrap();
    until("the value arrives", || b[0].value("0", "key").unwrap().is_some());
}

#[test]
fn only_addresses_of_members_are_accepted() {
    let mut config = Config::new();
    for wrong in ["db1:4711", "127.0.0.1", "127.0.0.1:0", "0.0.0.0:4711", "127.0.0.1:1,,[::1]:2"] {
        let error = config.set("test_cut", wrong).unwrap_err();
        assert!(
            error.kind() == ErrorKind::BadSetting && error.message().contains("write "),
            "{error}"
        );
    }
    config.set("test_cut", "[::ffff:127.0.0.1]:1, 127.0.0.1:1; [::1]:2").unwrap();
    assert_eq!(config.get("test_cut").unwrap(), "127.0.0.1:1,[::1]:2");
}

#[test]
#[ignore = "slow"]
fn partitioned_members_look_unreachable_and_return() {
    let nodes = cluster("cut-members", 5, &[]);
    let (three, two) = nodes.split_at(3);
    cut(three, two);
    cut(two, three);
    until_sides_list_only_themselves(&[three, two]);
    for node in &nodes {
        let causes: Vec<Cause> = node.accusations().unwrap().iter().map(|a| a.cause).collect();
        assert!(!causes.is_empty() && causes.iter().all(|c| *c == Cause::Silent), "{causes:?}");
    }
    cut(&nodes, &[]);
    until_sides_list_only_themselves(&[&nodes]);
}

#[test]
#[ignore = "slow"]
fn leader_in_the_minority_is_replaced() {
    let mut nodes = cluster("cut-leader", 5, &[]);
    let options = LeaderOptions::new().quorum(3).lease(Duration::from_secs(2));
    let candidates: Vec<_> = nodes.iter().map(|n| n.candidate("cron", options).unwrap()).collect();
    let leader_except = |former: Option<usize>| {
        let mut found = None;
        until("a candidate leads", || {
            let mut others = (0..5).filter(|at| Some(*at) != former);
            found =
                others.find_map(|at| Some((at, candidates[at].lead(Some(Duration::ZERO)).ok()?)));
            found.is_some()
        });
        found.unwrap()
    };
    let (at, first) = leader_except(None);
    nodes.swap(0, at);
    let (two, three) = nodes.split_at(2);
    cut(three, two);
    cut(two, three);
    let (successor, second) = leader_except(Some(at));
    assert!(!first.is_held() && second.term() > first.term());
    assert!(three.iter().any(|node| node.id() == successor.to_string()));
}

#[test]
#[ignore = "slow"]
fn roster_excludes_the_minority() {
    let nodes = cluster("cut-roster", 5, &[("roster_key", "member"), ("roster_timeout", "3s")]);
    nodes.iter().for_each(|node| _ = node.set("member", node.id()).unwrap());
    let listed = |node: &Node| -> Vec<String> {
        let roster = node.next_roster(0, Some(LONG)).unwrap();
        roster.entries().iter().map(|entry| entry.member().to_owned()).collect()
    };
    until("all are admitted", || nodes.iter().all(|node| listed(node).len() == 5));
    // The minority has the oldest voters, so that no tie-break explains the result.
    let (two, three) = nodes.split_at(2);
    cut(three, two);
    cut(two, three);
    until("the majority goes on", || three.iter().all(|node| listed(node) == ["2", "3", "4"]));
    for node in two {
        assert_eq!(node.next_roster(0, Some(LONG)).unwrap_err().kind(), ErrorKind::Excluded);
    }
}
