//! Instances, conditional picks and change callbacks among real nodes.

use std::sync::mpsc::channel;
use std::time::Duration;

use cluster_gossip::{
    ErrorKind, Instance, InstanceState, Node, PickOptions, Registration, ServiceOptions, SetOptions,
};

use crate::node::{LONG, open, until};

/// One node for each zone.
fn cluster<const N: usize>(zones: [&str; N]) -> [Node; N] {
    let mut seed = String::new();
    let nodes = std::array::from_fn(|index| {
        let place = [("zone", zones[index]), ("seeds", &seed)];
        let node = open(&[&[("cluster", "discovery"), ("profile", "local")], &place[..]].concat());
        seed = node.address().unwrap().to_string();
        node
    });
    nodes.iter().for_each(|node| node.wait_for_members(N, Some(LONG)).unwrap());
    nodes
}

fn register(node: &Node, endpoint: &str) -> Registration {
    node.register_service("web", endpoint, ServiceOptions::new().no_probe()).unwrap()
}

fn until_instances(client: &Node, count: usize) {
    until("all instances have arrived", || {
        client.service("web").instances().unwrap().len() == count
    });
}

#[test]
fn instances_have_one_record_per_member() {
    let [first, second] = cluster(["a", "b"]);
    let _registrations = [register(&first, "shared"), register(&second, "shared")];
    until_instances(&first, 2);
    let web = first.service("web");
    assert_eq!(web.endpoints().unwrap(), ["shared"]);
    let instances = web.instances().unwrap();
    let it = instances.iter().find(|it| it.member() == second.id()).unwrap();
    assert_eq!((it.url(), it.zone(), it.state()), ("shared", "b", InstanceState::Healthy));
    assert_eq!((it.name(), &*it.tags()["zone"]), (second.me().unwrap().name(), "b"));
}

#[test]
fn retries_with_exclusion_do_not_send_all_first_attempts_to_the_dead_endpoint() {
    let [dead, alive] = cluster(["a", "a"]);
    let _registrations = [register(&dead, "dead"), register(&alive, "alive")];
    until_instances(&alive, 2);
    let (web, mut failures) = (alive.service("web"), 0);
    for _ in 0..10 {
        if web.pick().unwrap() == "dead" {
            failures += 1;
            assert_eq!(web.pick_with(&PickOptions::new().exclude("dead")).unwrap(), "alive");
        }
    }
    assert_eq!(failures, 5);
}

#[test]
fn all_nodes_agree_on_a_key_and_conditions_that_nothing_meets_are_named() {
    let nodes = cluster(["a", "a", "b"]);
    let _registrations = [0, 1, 2].map(|n| register(&nodes[n], &format!("web{n}")));
    nodes.iter().for_each(|node| until_instances(node, 3));
    for key in ["", "alice", "bob", "carol"] {
        let options = PickOptions::new().key(key).tag("zone", "a");
        let picks = nodes.each_ref().map(|node| node.service("web").pick_with(&options).unwrap());
        assert!(picks.iter().all(|it| *it == picks[0] && it != "web2"), "{key}: {picks:?}");
    }
    let options = PickOptions::new().tag("zone", "b").exclude("web2");
    let error = nodes[0].service("web").pick_with(&options).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::NotFound);
    assert!(error.message().ends_with(r#"with the tags "zone=b" other than "web2""#), "{error}");
}

#[test]
fn callback_follows_registrations_tags_expiry_and_death() {
    let [server, client] = cluster(["a", "a"]);
    let (sender, lists) = channel();
    let _changes = client.service("web").on_change(move |all| drop(sender.send(all))).unwrap();
    let next = || -> Vec<Instance> { lists.recv_timeout(LONG).unwrap() };
    assert_eq!(next(), []);

    // Neither of these changes the list, so the next call must be that of the registration.
    server.set("service:other", "x").unwrap();
    server.set("load", 1).unwrap();
    let web = register(&server, "first");
    assert_eq!(next()[0].url(), "first");
    server.reconfigure("tags", "model=large").unwrap();
    assert_eq!(next()[0].tags()["model"], "large");
    web.withdraw();
    assert_eq!(next(), []);

    let ttl = SetOptions::new().ttl(Duration::from_secs(1));
    client.set_with("service:web", "brief", ttl).unwrap();
    while !next().is_empty() {}

    let _web = register(&server, "second");
    while next().is_empty() {}
    server.close().unwrap();
    while !next().is_empty() {}
}

#[test]
fn callback_does_not_keep_its_node_open() {
    let [watcher, peer] = cluster(["a", "a"]);
    watcher.service("web").on_change(drop).unwrap().detach();
    drop(watcher);
    until("the node is gone", || peer.members().unwrap().len() == 1);
}
